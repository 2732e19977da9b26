//! Seeded bugs: mistakes put into the reference on purpose, and the tests that must find each of them.

mod hunt;
mod locate;
mod matrix;
mod runs;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};

use crate::console::{count, say};
use crate::generate;
use crate::patched::{Expectation, Filter, Header, Patched, sample};
use crate::results::Record;
use crate::suite::Outcome;

pub(crate) use hunt::Effort;
use matrix::{Matrix, Origin};
pub(crate) use runs::{How, run_all};

/// One seeded bug, with the tests that must fail.
pub(crate) type Bug = Patched<Vec<Expected>>;

/// A test that must fail, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Expected {
    pub(crate) test: String,
    pub(crate) cause: String,
    pub(crate) detector: Option<String>,
}

/// The result of running a bug.
#[derive(Debug)]
pub(crate) struct Kill {
    pub(crate) bug: Bug,
    pub(crate) outcome: Outcome,
    pub(crate) seconds: f64,
}

impl Expectation for Vec<Expected> {
    const NOUN: &str = "seeded bug";
    const FOLDER: &str = "handout/bugs";
    const KEYS: &[&str] = &["bug", "part", "kill"];
    const QUESTION: &str = "what is wrong?";

    fn parse(header: &Header<'_>) -> Result<Self> {
        let mut kills = Vec::new();
        for field in header.all("kill") {
            let pieces = Vec::from_iter(field.value.split(" | ").map(str::trim));
            let (test, cause, detector) = match pieces[..] {
                [test, cause] => (test, cause, None),
                [test, cause, detector] => (test, cause, Some(detector.to_owned())),
                _ => bail!(
                    "line {}: write `# kill: test | cause` or `# kill: test | cause | detector`",
                    field.line
                ),
            };
            kills.push(Expected { test: test.to_owned(), cause: cause.to_owned(), detector });
        }

        if kills.is_empty() {
            bail!("no `# kill: test | cause`: which test must find it?");
        }
        Ok(kills)
    }
}

impl Kill {
    /// The records of all tests; none if it does not compile.
    pub(crate) fn records(&self) -> &[Record] {
        match &self.outcome {
            Outcome::Ran(records) => records,
            Outcome::DoesNotCompile(_) => &[],
        }
    }

    /// Returns what differs from the bug's header, in words.
    pub(crate) fn problem(&self) -> Option<String> {
        if let Outcome::DoesNotCompile(why) = &self.outcome {
            return Some(format!("{}: does not compile:\n{why}", self.bug.name));
        }
        let problems: Vec<String> =
            self.bug.expected.iter().filter_map(|expected| self.misses(expected)).collect();
        if problems.is_empty() { None } else { Some(format!("{}: {}", self.bug.name, problems.join("; "))) }
    }

    fn misses(&self, expected: &Expected) -> Option<String> {
        let Expected { test, cause, detector } = expected;
        let Some(record) = self.records().iter().find(|record| record.test == *test) else {
            return Some(format!("the suite `{}` has no test `{test}`", self.bug.part));
        };
        if record.passes() {
            return Some(format!("`{test}` passes"));
        }
        if record.cause.as_ref() != Some(cause) {
            let found = record.cause.as_deref().unwrap_or("no cause");
            return Some(format!("`{test}` ends with `{found}`, not `{cause}`"));
        }
        let is_meant = |given: &String| {
            record.detector.as_ref().is_some_and(|name| name == given || *name == renamed::property(given))
        };
        if !detector.as_ref().is_none_or(is_meant) {
            let found = record.detector.as_deref().unwrap_or("nothing");
            return Some(format!(
                "in `{test}` it is found by `{found}`, not `{}`",
                detector.as_deref().unwrap_or_default()
            ));
        }
        None
    }
}

/// The bugs to run, and how.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) source: std::path::PathBuf,
    pub(crate) filter: Filter,
    /// The size of a sample of them, which the seed chooses.
    pub(crate) sample: Option<usize>,
    pub(crate) seed: String,
    pub(crate) jobs: usize,
    pub(crate) named: bool,
    pub(crate) fresh: bool,
    pub(crate) locate: bool,
    pub(crate) time_to_bug: Option<Effort>,
    /// The number of bugs to run: those that the matrices in `out` know least, or longest ago.
    pub(crate) oldest: Option<usize>,
    /// The folder with the matrices to bring up to date, in place of new ones in `target/handout-bugs`.
    pub(crate) out: Option<std::path::PathBuf>,
}

/// Runs the selected bugs; prints and saves the kill matrix. True if each is killed as it says.
pub(crate) fn run(options: &Options) -> Result<bool> {
    let root = options.source.canonicalize().with_context(|| format!("no `{}`", options.source.display()))?;
    let all = Bug::read_all(&generate::read_source(&root)?)?;
    let mut bugs = options.filter.select(&all)?;
    if let (Some(count), Some(folder)) = (options.oldest, &options.out) {
        bugs = oldest(bugs, count, folder)?;
    }
    if let Some(count) = options.sample {
        bugs = sample(bugs, count, &options.seed);
    }
    if let Some(effort) = &options.time_to_bug {
        return hunt::run(&root, &bugs, effort, options.jobs);
    }
    if options.locate {
        return locate::run(&root, &bugs, options.named);
    }
    let how =
        How { jobs: options.jobs, named: options.named, fresh: options.fresh, reference: true, quiet: false };
    let kills = run_all(&root, &bugs, how)?;
    let folder = options.out.clone().unwrap_or_else(|| root.join("target/handout-bugs"));
    save(&kills, &folder, options, &all, &Origin::of(&root))?;
    let problems: Vec<String> = kills.iter().filter_map(Kill::problem).collect();
    for problem in &problems {
        say(format!("FAIL  {problem}"));
    }
    say(format!(
        "{}, {} not killed as expected; the matrix is in {}",
        count(kills.len(), "seeded bug"),
        problems.len(),
        folder.display()
    ));
    Ok(problems.is_empty())
}

/// Returns the bugs that the matrices in a folder lack, and then those that ran longest ago.
fn oldest(mut bugs: Vec<Bug>, count: usize, folder: &Path) -> Result<Vec<Bug>> {
    let suites: BTreeSet<String> = bugs.iter().map(|bug| bug.part.clone()).collect();
    let mut matrices = BTreeMap::new();
    for suite in suites {
        matrices.insert(suite.clone(), Matrix::read(folder, &suite)?);
    }
    bugs.sort_by_cached_key(|bug| {
        matrices[&bug.part].as_ref().and_then(|matrix| matrix.day(&bug.name)).map(str::to_owned)
    });
    bugs.truncate(count);
    Ok(bugs)
}

/// Writes and prints a page for each suite, and writes the same as data.
fn save(kills: &[Kill], folder: &Path, options: &Options, existing: &[Bug], origin: &Origin) -> Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("cannot make `{}`", folder.display()))?;
    let suites: BTreeSet<&str> = kills.iter().map(|kill| &*kill.bug.part).collect();
    for suite in suites {
        let of_it: Vec<&Kill> = kills.iter().filter(|kill| kill.bug.part == suite).collect();
        let mut matrix = Matrix::new(suite, &of_it, origin, !options.named);
        if options.out.is_some()
            && let Some(older) = Matrix::read(folder, suite)?
        {
            matrix.keep(older, existing);
        }
        say(matrix.write(folder, existing)?);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIFF: &str = "\n--- a/labs/x\n+++ b/labs/x\n@@ -1 +1 @@\n-a\n+b\n";

    #[test]
    fn a_header_says_which_test_must_find_the_bug() {
        let bug = Bug::parse("raft", "votes-twice", &format!("# bug: it votes twice: in one term\n# part: part2\n# kill: t07_search | violated | election-safety\n# kill: t08_run | timed-out\n{DIFF}")).unwrap();
        assert_eq!((bug.about.as_str(), bug.part.as_str()), ("it votes twice: in one term", "part2"));
        assert_eq!(bug.expected[0].detector.as_deref(), Some("election-safety"));
        assert_eq!(
            bug.expected[1],
            Expected { test: "t08_run".to_owned(), cause: "timed-out".to_owned(), detector: None }
        );
        assert_eq!(bug.patch.paths().collect::<Vec<_>>(), ["labs/x"]);
    }

    #[test]
    fn a_sample_depends_on_the_seed_alone() {
        let bugs: Vec<Bug> = (0..20)
            .map(|number| {
                Bug::parse(
                    "a",
                    &format!("bug-{number:02}"),
                    &format!("# bug: x\n# part: x\n# kill: a | b\n{DIFF}"),
                )
            })
            .collect::<Result<_>>()
            .unwrap();
        let names = |seed: &str, bugs: &[Bug]| -> Vec<String> {
            sample(bugs.to_vec(), 3, seed).into_iter().map(|bug| bug.name).collect()
        };
        let backwards: Vec<Bug> = bugs.iter().rev().cloned().collect();
        assert_eq!(names("c0ffee", &bugs), names("c0ffee", &backwards));
        assert_ne!(names("c0ffee", &bugs), names("c0ffef", &bugs));
        // In the long run every bug has its turn.
        let seen: BTreeSet<String> = (0..100).flat_map(|seed| names(&seed.to_string(), &bugs)).collect();
        assert_eq!(seen.len(), bugs.len());
    }

    #[test]
    fn errors_say_what_the_header_lacks() {
        let refusal =
            |header: &str| format!("{:#}", Bug::parse("a", "b", &format!("{header}{DIFF}")).unwrap_err());
        insta::assert_snapshot!(refusal("# part: x\n# kill: a | violated\n"), @"no `# bug: …`: what is wrong?");
        insta::assert_snapshot!(refusal("# bug: x\n# kill: a | violated\n"), @"no `# part: …`: which suite tests it?");
        insta::assert_snapshot!(refusal("# bug: x\n# part: x\n"), @"no `# kill: test | cause`: which test must find it?");
        insta::assert_snapshot!(refusal("# bug: x\n# bug: y\n"), @"line 2: a second `bug`");
        insta::assert_snapshot!(refusal("# bug: x\n# part: x\n# kill: a\n"), @"line 3: write `# kill: test | cause` or `# kill: test | cause | detector`");
        insta::assert_snapshot!(refusal("# kills: a\n"), @"line 1: `kills` is not one of `bug`, `part`, `kill`");
        insta::assert_snapshot!(refusal("# a note\n"), @"line 1: `# a note`: the header has lines `# bug: …`, `# part: …` and `# kill: …`");
    }
}
