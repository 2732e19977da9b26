//! Validates that a handout is complete and leaks no solution.

pub(crate) mod leaks;
mod published;
mod shared;
mod skeleton;
pub(crate) mod undeclared;
mod vendored;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context, Result, bail};
use format::{CHANGES, Selection, sections};

use crate::bugs;
use crate::console::{count, say};
use crate::generate::{self, NewHandout};
use crate::manifest::{self, Suite};
use crate::patched;
use crate::place::{Place, is_built};
use crate::reference;
use crate::steps::Step;
use crate::suite;
use crate::tree::Tree;

/// The handout to check, and the extent of the check.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) source: PathBuf,
    pub(crate) selection: Selection,
    pub(crate) extent: Extent,
    pub(crate) jobs: usize,
}

/// The extent of a check. Properties that need no compiler are always checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Extent {
    /// Nothing else.
    NoBuild,
    /// One suite, on the skeleton and on the reference, and one seeded bug. The content of the handout chooses them.
    Sample,
    /// All suites on the skeleton alone.
    Skeleton,
    /// All suites on both, all their seeded bugs, and the handout with its dependencies in it.
    Whole,
}

/// Runs the checks one after the other and prints a line for each; true if all hold.
pub(crate) fn run(options: &Options) -> Result<bool> {
    let root = options.source.canonicalize().with_context(|| format!("no `{}`", options.source.display()))?;
    let mut report = Report { failed: 0, started: Instant::now() };

    let handout = generate::build(&root, &options.selection)?;
    say(format!("handout {}, {}", handout.description.edition.name(), count(handout.tree.0.len(), "file")));
    for path in generate::unknown_to_git(&root) {
        say(format!("note  `{path}` is not handed out: git does not know it; `git add` it"));
    }
    report.step("generation is reproducible", || {
        let again = generate::build(&root, &options.selection)?;
        same_bytes(&handout.source, &again.source).context("the repository was edited during the check")?;
        same_bytes(&handout.tree, &again.tree)?;
        let archive = crate::archive::tar_gz(&handout.tree, "handout")?;
        if archive != crate::archive::tar_gz(&again.tree, "handout")? {
            bail!("the archives differ although the files do not");
        }
        Ok(String::new())
    });
    report.step("no solution, marker, instructors' file or history is in it", || {
        let found = handout.leaks(&root);
        if !found.is_empty() {
            bail!("{}", found.join("\n"));
        }
        Ok(format!("searched for {}", count(leaks::secret_lines(&handout.source), "line")))
    });
    if handout.source.0.contains_key("visualizer/everyorder/Cargo.toml") {
        report.step("nor in the crates that can be published", || {
            published::leak_nothing(&root, &handout.source)
        });
    }
    let solved = report.step_with("restoring the solutions reproduces the repository", || {
        let solved = reference::solved(&handout)?;
        Ok((format!("{} marked files", handout.skeletons.len()), solved))
    });

    let all = manifest::suites(&handout.source)?;
    let is_given = |lab: &str| handout.tree.0.keys().any(|path| path.starts_with(&format!("labs/{lab}/")));
    let mut seeded = bugs::Bug::read_all(&handout.source)?;
    seeded.retain(|bug| is_given(&bug.lab));
    if let Some(solved) = &solved {
        report.step("every seeded bug fits the reference", || {
            patched::fit(&seeded, &all, solved)?;
            Ok(count(seeded.len(), "bug"))
        });
        report.step("every step fits the reference", || {
            let mut steps = Step::read_all(&handout.source)?;
            steps.retain(|step| is_given(&step.lab));
            patched::fit(&steps, &all, solved)?;
            Ok(count(steps.len(), "step"))
        });
    }

    report.step("the students' changelog has this version", || says_what_is_new(&handout));
    let suites = manifest::suites(&handout.tree)?;
    let stubs = report.step_with("every stub names its part and its documentation", || {
        let stubs = skeleton::Stubs::read(&handout, &suites)?;
        Ok((count(stubs.len(), "stub"), stubs))
    });
    let stubs = stubs.unwrap_or_default();
    let expected = skeleton::Expected::read(&handout.source)?;
    report.step("the suites listed as passing on the skeleton exist", || expected.check_suites(&all));
    if options.extent == Extent::NoBuild {
        return Ok(report.finish("the handout's files are valid; nothing was compiled or run"));
    }

    let place = Place::of_job(&root, 0)?;
    let cargo = place.cargo();
    handout.tree.sync(&place.work, &is_built)?;
    report.step("the skeleton compiles without warnings, offline, with its lock file", || {
        skeleton::compiles(&cargo)
    });
    report.step("`cargo lab` reuses the build of the tests", || shared::compiled_once(&cargo));
    report.step("the skeleton is formatted", || skeleton::is_formatted(&cargo));

    if options.extent == Extent::Whole {
        report.compiles_vendored(&handout, &place);
    }

    let chosen = if options.extent == Extent::Sample { sample(&suites, &handout) } else { suites };
    report.step("the labs' unit tests pass on the skeleton", || {
        skeleton::units_pass(&cargo, &handout.description.labs)
    });
    for suite in &chosen {
        report.step(&format!("{}: the skeleton passes what is listed and no more", suite.name), || {
            skeleton::passes_as_listed(&place, suite, &expected, &stubs)
        });
    }
    if let Some(solved) = solved.filter(|_| options.extent != Extent::Skeleton) {
        solved.sync(&place.work, &is_built)?;
        for suite in &chosen {
            report.step(&format!("{}: the reference passes inside the handout", suite.name), || {
                reference_passes(&place, suite)
            });
        }
        bugs(&mut report, options, &root, &handout, seeded, &chosen)?;
    }
    Ok(report.finish("the handout is valid"))
}

fn bugs(
    report: &mut Report,
    options: &Options,
    root: &Path,
    handout: &NewHandout,
    mut bugs: Vec<bugs::Bug>,
    suites: &[Suite],
) -> Result<()> {
    let wanted: BTreeSet<&str> = suites.iter().map(|suite| suite.name.as_str()).collect();
    bugs.retain(|bug| wanted.contains(bug.part.as_str()));
    if options.extent == Extent::Sample {
        bugs = patched::sample(bugs, 1, &handout.description.edition.hash);
    }
    if bugs.is_empty() {
        say("skip  seeded bugs: these suites have none");
        return Ok(());
    }
    report.step(&format!("{} killed as expected", count(bugs.len(), "seeded bug")), || {
        // That the reference passes was seen above.
        let how = bugs::How { jobs: options.jobs, named: true, fresh: false, reference: false, quiet: true };
        let kills = bugs::run_all(root, &bugs, how)?;
        let survivors: Vec<String> = kills.iter().filter_map(bugs::Kill::problem).collect();
        if !survivors.is_empty() {
            bail!("{}", survivors.join("\n"));
        }
        Ok(String::new())
    });
    Ok(())
}

/// One of the suites, chosen by the content.
fn sample(suites: &[Suite], handout: &NewHandout) -> Vec<Suite> {
    match suites.len() {
        0 => Vec::new(),
        len => {
            let number = usize::from_str_radix(&handout.description.edition.hash[..8], 16).unwrap_or(0);
            vec![suites[number % len].clone()]
        }
    }
}

/// The steps of a check, printed as they end.
struct Report {
    failed: usize,
    started: Instant,
}

impl Report {
    /// Prints the last line, and returns whether all checks hold.
    fn finish(self, success: &str) -> bool {
        let seconds = self.started.elapsed().as_secs();
        if self.failed == 0 {
            say(format!("{success} ({seconds} s)"));
        } else {
            say(format!("{} failed ({seconds} s)", count(self.failed, "check")));
        }
        self.failed == 0
    }

    fn step(&mut self, name: &str, check: impl FnOnce() -> Result<String>) {
        self.step_with(name, || check().map(|details| (details, ())));
    }

    /// Checks the handout for students without a network.
    fn compiles_vendored(&mut self, handout: &NewHandout, place: &Place) {
        let name = "with its dependencies in it, it compiles on a machine that has neither network nor cache";
        match vendored::compiles(handout, place) {
            Ok(vendored::Outcome::OutOfReach(why)) => {
                say(format!("skip  {name}: cargo cannot get them: {why}"))
            }
            other => self.step(name, || other.map(|_| String::new())),
        }
    }

    fn step_with<T>(&mut self, name: &str, check: impl FnOnce() -> Result<(String, T)>) -> Option<T> {
        match check() {
            Ok((details, value)) => {
                let details = if details.is_empty() { details } else { format!(" ({details})") };
                say(format!("ok    {name}{details}"));
                Some(value)
            }
            Err(error) => {
                self.failed += 1;
                say(format!("FAIL  {name}"));
                for line in format!("{error:#}").lines() {
                    say(format!("      {line}"));
                }
                None
            }
        }
    }
}

fn says_what_is_new(handout: &NewHandout) -> Result<String> {
    let version = &handout.description.edition.version;
    match sections(handout.tree.text(CHANGES)?).first() {
        Some((newest, text)) if newest == version && !text.is_empty() => Ok(version.clone()),
        Some((newest, _)) if newest != version => {
            bail!("handout/template/{CHANGES} begins with `## {newest}`, and handout/VERSION is `{version}`")
        }
        _ => bail!("handout/template/{CHANGES} has nothing below `## {version}`"),
    }
}

fn same_bytes(a: &Tree, b: &Tree) -> Result<()> {
    let paths: BTreeSet<&String> = a.0.keys().chain(b.0.keys()).collect();
    let different: Vec<&str> =
        paths.into_iter().filter(|path| a.0.get(*path) != b.0.get(*path)).map(String::as_str).collect();
    if different.is_empty() { Ok(()) } else { bail!("these differ: {}", different.join(", ")) }
}

fn reference_passes(place: &Place, suite: &Suite) -> Result<String> {
    suite::run(place, suite, &[])?.all_pass()
}
