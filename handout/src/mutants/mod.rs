//! Mutation testing: small mechanical changes of a reference solution, each of which a test must kill or an argument must justify.

mod journal;
mod quantities;
mod rewrite;
mod seeded;
#[cfg(test)]
#[expect(dead_code, reason = "compiled here only for the lints")]
mod switch;
mod trials;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, Result, bail, ensure};
use format::{Selection, hash};

use crate::console::{count, listed, note, say};
use crate::generate;
use crate::manifest::{self, Suite};
use crate::markers::{self, Applied};
use crate::parallel::in_jobs;
use crate::place::{Place, is_built};
use crate::reference::solved;
use crate::tree::Tree;

use journal::Failure;
use quantities::Quantities;
use rewrite::{Mutant, Scope};
use seeded::Seeded;
use trials::{Fate, Trials};

/// The causes of failures that show a wrong step or a proven stall. Any other may be a false alarm.
const CERTAIN: [&str; 6] =
    ["violated", "check-failed", "panicked", "handler-panicked", "livelock", "stack-overflow"];

/// Run a lab's suites on mechanical mutants of its reference, and list those that survive
///
/// The exit code is 1 unless each mutant is either killed, or argued to be correct in `handout/mutants/<lab>.toml`. An interrupted
/// run resumes.
#[derive(Debug, clap::Args)]
pub(crate) struct Mutants {
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    pub(crate) source: Option<PathBuf>,
    /// The lab
    lab: String,
    /// Only the mutants whose file or name contains one of these texts
    #[arg(value_name = "TEXT")]
    filters: Vec<String>,
    /// Mutate the comparisons in the lab's seeded bugs instead, and run the suite of each bug
    #[arg(long, conflicts_with = "seconds")]
    bugs: bool,
    /// Leave out the mutants that are argued to be correct, which take the longest
    #[arg(long)]
    skip_argued: bool,
    /// Give up on a mutant once it has passed tests that take this long on the reference; most are killed early
    #[arg(long, value_name = "N")]
    seconds: Option<u16>,
    /// Only this number of them, chosen by the seed
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    sample: Option<u16>,
    /// A text that chooses the sample, such as a commit
    #[arg(long, value_name = "TEXT", default_value = "", requires = "sample")]
    seed: String,
    /// The seed of all tests [default: each test's own]
    #[arg(long, value_name = "N")]
    test_seed: Option<u64>,
    /// The number of mutants at a time
    #[arg(long, default_value_t = 1)]
    jobs: usize,
}

/// The arguments for the survivors of a lab, by file and by the name of a mutant.
///
/// The name of a function, or `*` for the whole file, covers those of its mutants that make no difference in any test.
#[derive(Debug)]
struct Arguments(BTreeMap<String, BTreeMap<String, String>>);

impl Arguments {
    /// Reads a list, which must be about these mutants.
    fn read(source: &Tree, list: &str, mutants: &[Mutant]) -> Result<Self> {
        let path = format!("handout/mutants/{list}.toml");
        let text = if source.0.contains_key(&path) { source.text(&path)? } else { "" };
        let arguments = Self(toml_edit::de::from_str(text).with_context(|| format!("cannot read `{path}`"))?);
        for (file, (key, argument)) in
            arguments.0.iter().flat_map(|(file, all)| all.iter().map(move |one| (file, one)))
        {
            let mut of_file = mutants.iter().filter(|mutant| mutant.file == *file);
            let exists = of_file.any(|mutant| [&mutant.name, &mutant.function, "*"].contains(&&**key));
            ensure!(exists, "{path}: `{file}` has no mutant \"{key}\"; remove or rename the line");
            ensure!(!argument.trim().is_empty(), "{path}: \"{key}\" has no argument");
        }
        Ok(arguments)
    }

    fn has(&self, mutant: &Mutant, key: &str) -> bool {
        self.0.get(&mutant.file).is_some_and(|all| all.contains_key(key))
    }

    fn verdict(&self, mutant: &Mutant, fate: &Fate) -> Verdict {
        match (fate, self.has(mutant, &mutant.name)) {
            (Fate::Killed { .. }, true) => Verdict::FalseAlarm,
            (Fate::Killed { is_free: true, .. }, false) => Verdict::Free,
            (Fate::Killed { failure, .. }, false) if CERTAIN.contains(&&*failure.cause) => Verdict::Killed,
            (Fate::Killed { .. }, false) => Verdict::MissedGoal,
            (Fate::Undecided, true) => Verdict::Untried,
            (Fate::Undecided, false) => Verdict::Undecided,
            (_, true) => Verdict::Argued,
            (Fate::Unreached, _) if self.has(mutant, &mutant.function) || self.has(mutant, "*") => {
                Verdict::Unused
            }
            (Fate::Unreached, _) => Verdict::Unreached,
            (Fate::Survived, _) => Verdict::Survived,
        }
    }
}

/// The meaning of a mutant's fate, from good to bad.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Killed,
    Argued,
    Untried,
    Unused,
    MissedGoal,
    Free,
    Undecided,
    Unreached,
    Survived,
    FalseAlarm,
}

impl Verdict {
    fn text(self) -> &'static str {
        match self {
            Self::Killed => "killed",
            Self::Argued => "argued to be correct",
            Self::Untried => "argued to be correct, and run on only some tests",
            Self::Undecided => "NOT KILLED in the time given",
            Self::Unused => "in code that no test is meant to run",
            Self::MissedGoal => "killed by a missed goal or a limit, which may be a false alarm",
            Self::Free => "killed only by a test without points or of an optional part",
            Self::Unreached => "NOT KILLED: no test reaches a state in which it makes a difference",
            Self::Survived => "NOT KILLED",
            Self::FalseAlarm => "KILLED, although argued to be correct",
        }
    }
}

/// Puts all mutants of a lab's solution into the tree, and returns them.
fn mutate(source: &Tree, tree: &mut Tree, lab: &str) -> Result<Vec<Mutant>> {
    let quantities = Quantities::read(source, lab)?;
    let (folder, mut mutants) = (format!("labs/{lab}/src/"), Vec::new());
    let paths = Vec::from_iter(tree.0.keys().filter(|path| path.ends_with(".rs")).cloned());
    for (path, file) in paths.iter().filter_map(|path| Some((path, path.strip_prefix(&folder)?))) {
        let text = tree.text(path)?;
        let regions = match markers::apply(path, text)? {
            Applied::Unmarked => continue,
            Applied::Gone { .. } => None,
            Applied::Skeleton(skeleton) => Some(skeleton.regions),
        };
        let is_solution = |line: usize| {
            let has_line =
                |region: &markers::Region| (region.line..region.line + region.original.len()).contains(&line);
            regions.as_ref().is_none_or(|regions| regions.iter().any(has_line))
        };
        let scope = Scope { mutable: &is_solution, quantities: &quantities, only_comparisons: false };
        let text = rewrite::rewrite(file, text, scope, &mut mutants)?;
        tree.add_text(path, text);
    }
    Ok(mutants)
}

impl Mutants {
    /// Runs the selected mutants, and prints those that someone should read. True if each is killed or argued.
    pub(crate) fn run(&self, source: &std::path::Path) -> Result<bool> {
        let root = source.canonicalize().with_context(|| format!("no `{}`", source.display()))?;
        let handout = generate::build(&root, &Selection::default())?;
        let (lab, labs) = (&self.lab, &handout.description.labs);
        ensure!(labs.contains(lab), "unknown lab `{lab}`; known labs: {}", labs.join(", "));

        let reference = solved(&handout)?;
        let mut suites = manifest::suites(&reference)?;
        suites.retain(|suite| suite.folder == format!("labs/{lab}"));
        let place = Place::of_job(&root, 0)?;

        let results = if self.bugs {
            self.run_seeded(&handout.source, &reference, &suites, &place)?
        } else {
            self.run_reference(&handout.source, reference, &suites, &place)?
        };
        Ok(report(results))
    }

    /// Runs the mutants of the reference, which share one build.
    fn run_reference(
        &self,
        source: &Tree,
        mut tree: Tree,
        suites: &[Suite],
        place: &Place,
    ) -> Result<Vec<Judged>> {
        let mut mutants = mutate(source, &mut tree, &self.lab)?;
        let arguments = Arguments::read(source, &self.lab, &mutants)?;
        self.select(&mut mutants, &arguments, suites)?;

        tree.sync(&place.work, &is_built)?;
        note(format!(
            "building {} with all mutants, and running the reference",
            count(suites.len(), "suite")
        ));
        let mut trials = Trials::build(place, suites, self.test_seed)?;
        trials.run_reference(self.jobs)?;

        mutants.retain(|mutant| trials.exists(mutant));
        ensure!(
            !mutants.is_empty(),
            "the selected comparisons have no mutants, because their operands have no order"
        );
        self.take_sample(&mut mutants);

        let judge = Judge { arguments, total: mutants.len(), finished: AtomicUsize::new(0) };
        in_jobs(&mutants, self.jobs, |_, mutant| {
            let origin = format!("labs/{}/src/{}:{}", self.lab, mutant.file, mutant.line);
            Ok(judge.judge(&origin, mutant, trials.fate(mutant, self.seconds)?))
        })
    }

    /// Runs the mutants of the seeded bugs, with one build for each bug.
    fn run_seeded(
        &self,
        source: &Tree,
        reference: &Tree,
        suites: &[Suite],
        place: &Place,
    ) -> Result<Vec<Judged>> {
        let seeded = seeded::mutate(source, reference, &self.lab)?;
        let mut selected = Vec::from_iter(seeded.iter().flat_map(|it| it.mutants.clone()));
        let arguments = Arguments::read(source, &format!("{}.bugs", self.lab), &selected)?;
        self.select(&mut selected, &arguments, suites)?;
        self.take_sample(&mut selected);

        let judge = Judge { arguments, total: selected.len(), finished: AtomicUsize::new(0) };
        let mut results = Vec::new();
        for Seeded { bug, files, mut mutants } in seeded {
            mutants.retain(|mutant| selected.contains(mutant));
            if mutants.is_empty() {
                continue;
            }

            let suite = suites.iter().find(|suite| suite.name == bug.part);
            let suite = suite.with_context(|| format!("{}: unknown suite `{}`", bug.name, bug.part))?;
            let mut tree = reference.clone();
            tree.0.extend(files.0);
            tree.sync(&place.work, &is_built)?;
            let trials = Trials::build(place, std::slice::from_ref(suite), self.test_seed);
            let trials = trials.with_context(|| bug.name.clone())?;

            results.extend(in_jobs(&mutants, self.jobs, |_, mutant| {
                let origin = format!("handout/bugs/{}/{}", self.lab, mutant.file);
                Ok(judge.judge(&origin, mutant, trials.fate_of_seeded(mutant, &bug)?))
            })?);
        }
        Ok(results)
    }

    /// Keeps the mutants that the filters and `--skip-argued` ask for.
    fn select(&self, mutants: &mut Vec<Mutant>, arguments: &Arguments, suites: &[Suite]) -> Result<()> {
        let lab = &self.lab;
        let has = |mutant: &Mutant, text: &String| mutant.file.contains(text) || mutant.name.contains(text);
        let unused = Vec::from_iter(
            self.filters.iter().filter(|text| !mutants.iter().any(|mutant| has(mutant, text))),
        );
        ensure!(unused.is_empty(), "no mutant of `{lab}` matches: {}", listed(unused));

        mutants.retain(|mutant| self.filters.is_empty() || self.filters.iter().any(|text| has(mutant, text)));
        mutants.retain(|mutant| !(self.skip_argued && arguments.has(mutant, &mutant.name)));
        if mutants.is_empty() || suites.is_empty() {
            bail!(
                "`{lab}` has {} to run and {}",
                count(mutants.len(), "mutant"),
                count(suites.len(), "suite")
            );
        }
        Ok(())
    }

    fn take_sample(&self, mutants: &mut Vec<Mutant>) {
        if let Some(sample) = self.sample {
            mutants.sort_by_cached_key(|mutant| {
                hash(format!("{} {} {}", self.seed, mutant.file, mutant.name).as_bytes())
            });
            mutants.truncate(sample.into());
        }
    }
}

/// The verdict on a mutant, and its line in the report.
type Judged = (Verdict, String);

/// Gives mutants their verdicts, and prints the progress.
struct Judge {
    arguments: Arguments,
    total: usize,
    finished: AtomicUsize,
}

impl Judge {
    fn judge(&self, origin: &str, mutant: &Mutant, fate: Fate) -> Judged {
        let verdict = self.arguments.verdict(mutant, &fate);
        let mut text = format!("{origin}: {}", mutant.name);
        if let Fate::Killed { test, failure: Failure { cause, detector }, .. } = fate {
            let detector = detector.map(|detector| format!(", `{detector}`")).unwrap_or_default();
            text += &format!(" [{} {}: {cause}{detector}]", test.suite, test.name);
        }

        let number = self.finished.fetch_add(1, Ordering::Relaxed) + 1;
        note(format!("[{number}/{}] {text}: {}", self.total, verdict.text()));
        (verdict, text)
    }
}

/// Prints the mutants that need attention, and the totals. Returns whether none is a failure.
fn report(results: Vec<Judged>) -> bool {
    let (total, mut groups) = (results.len(), BTreeMap::<Verdict, Vec<String>>::new());
    for (verdict, text) in results {
        groups.entry(verdict).or_default().push(text);
    }
    for (verdict, texts) in groups.range(Verdict::MissedGoal..) {
        say(format!("{}:\n  {}\n", verdict.text(), texts.join("\n  ")));
    }
    say(count(total, "mutant"));
    for (verdict, texts) in &groups {
        say(format!("{:>6} {}", texts.len(), verdict.text()));
    }
    groups.range(Verdict::Undecided..).next().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_argument_is_about_a_mutant_that_exists() {
        let root = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("..");
        let handout = generate::build(&root, &Selection::default()).unwrap();
        for lab in ["primarybackup", "paxos", "raft"] {
            let mutants = mutate(&handout.source, &mut solved(&handout).unwrap(), lab).unwrap();
            assert!(!Arguments::read(&handout.source, lab, &mutants).unwrap().0.is_empty(), "{lab}");
        }

        let seeded = seeded::mutate(&handout.source, &solved(&handout).unwrap(), "raft").unwrap();
        let mutants = Vec::from_iter(seeded.into_iter().flat_map(|it| it.mutants));
        assert!(!Arguments::read(&handout.source, "raft.bugs", &mutants).unwrap().0.is_empty());
    }
}
