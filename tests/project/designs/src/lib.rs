//! Tests of graded suites themselves: every other correct design gets all points, a worthless solution gets almost none, and the
//! page about a suite has a table of its tests.
//!
//! A suite with a test that fails a correct design is wrong, whatever the reference does. So a lab has a `[[test]]` target
//! `suites` that runs its suites on other designs, each in a process of its own:
//!
//! ```no_run
//! use std::process::ExitCode;
//!
//! use designs::Case;
//! use testkit::Part;
//!
//! fn part<D>() -> Part {
//!     Part::new("pingpong", "pingpong", "Lab 0: ping-pong") // …with tests for any design
//! }
//!
//! struct Handout;
//! struct Polite;
//! struct Silent;
//!
//! fn main() -> ExitCode {
//!     designs::main(&[
//!         Case::table("docs/pingpong.md", part::<Handout>),
//!         Case::right("polite::pingpong", part::<Polite>),
//!         Case::worthless("silent::pingpong", part::<Silent>, 0),
//!     ])
//! }
//! ```
//!
//! By default one case of each slow kind runs, chosen by [`sample`], and all tables and explanations are compared.
//! `-- --include-ignored` runs everything, `DESIGNS_SEED=7` with another seed.

mod judge;
mod run;
mod situations;
mod table;

use std::env;
use std::mem::discriminant;
use std::process::{Command, ExitCode};

use format::Technique;
use libtest_mimic::{Arguments, Failed, Trial};
use testkit::{Part, TestRecord};

pub use run::Ran;
use run::{CASE, Suite, TWIN};

/// The sample has one in so many of the [killed](Case::killed) cases. A prime spreads it over the rows and columns of a table.
const KILLED_STEP: usize = 23;

/// A suite with a design, and the expected result.
#[derive(Clone, Debug)]
pub struct Case {
    name: String,
    part: fn() -> Part,
    expected: Expected,
    variable: Option<(&'static str, String)>,
    is_long: bool,
    missing: Option<Vec<&'static str>>,
}

/// The expected result of a case.
#[derive(Clone, Copy, Debug)]
enum Expected {
    /// Every test passes.
    AllPoints,
    /// The tests with one of these words in their names pass with this many seeds.
    AnySeed(&'static [&'static str], u64),
    /// The guided tests meet the listed situations.
    Situations,
    /// The solution earns this, and no more.
    Points(u32),
    /// This test fails because of this property or goal.
    Detected(&'static str, &'static str),
    /// Some test fails with each of three seeds. Those with these words in their names are tried first.
    Killed(&'static [&'static str]),
    /// This test fails, and its block has these words.
    Explained(&'static str, &'static str),
    /// The function accepts the result of this test, or of all.
    Judged(Option<&'static str>, Judge),
    /// This twin of the suite has the same results and traces, in one test or in all.
    Alike(Option<&'static str>, fn() -> Part),
    /// The page called like the case has the table of the tests.
    Table,
}

/// Judges what a suite did in the case with this name.
pub type Judge = fn(&str, &Ran) -> Result<(), Failed>;

impl Case {
    fn new(name: &str, part: fn() -> Part, expected: Expected) -> Self {
        Self { name: name.to_owned(), part, expected, variable: None, is_long: false, missing: None }
    }

    /// A correct design, which has to pass every test. The name is that of the design and of the suite.
    pub fn right(name: &str, part: fn() -> Part) -> Self {
        Self::new(name, part, Expected::AllPoints)
    }

    /// A correct design, which has to pass the tests with one of these words in their names with `count` other seeds. A test that
    /// fails for one seed in a hundred fails one correct student in a hundred.
    pub fn seeds(name: &str, part: fn() -> Part, words: &'static [&'static str], count: u64) -> Self {
        Self::new(name, part, Expected::AnySeed(words, count))
    }

    /// The reference, on which the guided tests have to meet the situations that `handout/requirements/situations.md` lists for the suite.
    /// The name is `situations::` and that of the suite.
    pub fn situations(name: &str, part: fn() -> Part) -> Self {
        Self::new(name, part, Expected::Situations).with("TESTKIT_NOTES", "1")
    }

    /// A worthless solution, which gets exactly these points.
    pub fn worthless(name: &str, part: fn() -> Part, deserves: u32) -> Self {
        Self::new(name, part, Expected::Points(deserves))
    }

    /// A design with a mistake, for which a test violates this property or misses this goal.
    pub fn detected(name: &str, part: fn() -> Part, test: &'static str, detector: &'static str) -> Self {
        Self::new(name, part, Expected::Detected(test, detector))
    }

    /// A design with a harmful mistake, which has to fail some test of the suite with each of three seeds. To save time, the tests
    /// with one of the words of `likely` in their names run first.
    pub fn killed(name: &str, part: fn() -> Part, likely: &'static [&'static str]) -> Self {
        Self::new(name, part, Expected::Killed(likely))
    }

    /// A design with a mistake, for which a test fails with these words of an explaining rule.
    pub fn explained(name: &str, part: fn() -> Part, test: &'static str, words: &'static str) -> Self {
        Self::new(name, part, Expected::Explained(test, words))
    }

    /// A design on which one test, or the whole suite, runs for a judge of the lab's own.
    pub fn judged(name: &str, part: fn() -> Part, test: Option<&'static str>, judge: Judge) -> Self {
        Self::new(name, part, Expected::Judged(test, judge))
    }

    /// Two forms of a design, on which one test, or the whole suite, has to give equal results and traces.
    pub fn alike(name: &str, part: fn() -> Part, twin: fn() -> Part, test: Option<&'static str>) -> Self {
        Self::new(name, part, Expected::Alike(test, twin))
    }

    /// The page of a suite, in the folder of the lab, with a table of its tests.
    pub fn table(page: &str, part: fn() -> Part) -> Self {
        Self::new(page, part, Expected::Table)
    }

    /// Sets one variable for the suite's process. A type that reads it stands for many designs, and the suite is compiled once for them.
    #[must_use]
    pub fn with(self, variable: &'static str, value: &str) -> Self {
        Self { variable: Some((variable, value.to_owned())), ..self }
    }

    /// Lists the situations that a correct design cannot reach, although a test was written for them. It has to reach all others.
    #[must_use]
    pub fn missing(self, situations: Vec<&'static str>) -> Self {
        Self { missing: Some(situations), ..self }
    }

    /// Leaves the case out of every sample.
    #[must_use]
    pub fn long(self) -> Self {
        Self { is_long: true, ..self }
    }

    /// Whether it runs by default: a sample has one case of each slow kind, and several of those that are quickly killed.
    fn is_sampled(&self, number: usize, all: &[Self], sample: usize) -> bool {
        if matches!(self.expected, Expected::Explained(..) | Expected::Judged(..) | Expected::Table) {
            return !self.is_long;
        }
        let is_alike =
            |other: &Self| !other.is_long && discriminant(&other.expected) == discriminant(&self.expected);
        let alike: Vec<usize> = (0..all.len()).filter(|other| is_alike(&all[*other])).collect();
        if self.is_long {
            return false;
        }
        let step = if matches!(self.expected, Expected::Killed(_)) { KILLED_STEP } else { alike.len() };
        alike.iter().skip(sample % step).step_by(step).any(|other| *other == number)
    }

    /// Runs the suite in a process of its own and judges the result, or compares the table.
    fn check(&self, number: usize, sample: usize) -> Result<(), Failed> {
        let suite = Suite { number, variable: self.variable.clone() };
        match self.expected {
            Expected::AllPoints => {
                let ran = suite.run_correct(&[], None)?;
                judge::passes(&ran)?;
                self.missing
                    .as_ref()
                    .map_or(Ok(()), |missing| situations::are_reached(&ran.situations, missing))
            }
            Expected::Killed(likely) => (1..=3).try_for_each(|seed| {
                judge::fails(&suite.run_to_failure(likely, seed)?, seed)
                    .or_else(|_| judge::fails(&suite.run_to_failure(&[], seed)?, seed))
            }),
            Expected::AnySeed(words, count) => {
                // No test has such a small number as its own seed.
                let first = sample as u64 * 1000;
                (first..first + count)
                    .try_for_each(|seed| judge::passes(&suite.run_correct(words, Some(seed))?))
            }
            Expected::Situations => (1..=3).try_for_each(|seed| {
                let ran = suite.run_correct(&[Technique::GUIDED_FILTER], Some(seed))?;
                judge::passes(&ran).and_then(|()| {
                    situations::are_met(self.name.trim_start_matches("situations::"), seed, &ran.situations)
                })
            }),
            Expected::Points(points) => judge::earns(&suite.run(None)?, points),
            Expected::Detected(test, detector) => judge::detects(&suite.run(Some(test))?, detector),
            Expected::Explained(test, words) => explains(&suite.run(Some(test))?.records, words),
            Expected::Judged(test, judge) => judge(&self.name, &suite.run(test)?),
            Expected::Alike(test, _) => judge::agree(&suite.run(test)?, &suite.run_twin(test)?),
            Expected::Table => table::compare(&self.name, &(self.part)()),
        }
    }
}

/// The `main` of a lab's target `suites`.
pub fn main(cases: &[Case]) -> ExitCode {
    let number = env::var(CASE).ok().and_then(|number| number.parse::<usize>().ok());
    if let Some(case) = number.and_then(|number| cases.get(number)) {
        let part = match case.expected {
            Expected::Alike(_, twin) if env::var_os(TWIN).is_some() => twin,
            _ => case.part,
        };
        return testkit::main(part());
    }
    let sample = sample();
    let trials = cases.iter().cloned().enumerate().map(|(number, case)| {
        let runs = case.is_sampled(number, cases, sample);
        Trial::test(case.name.clone(), move || case.check(number, sample)).with_ignored_flag(!runs)
    });
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}

/// Checks that the block of a failed test has some words, wherever its lines are broken.
///
/// # Errors
///
/// When no block has them.
pub fn explains(records: &[TestRecord], words: &str) -> Result<(), Failed> {
    let lines: Vec<&str> = records.iter().flat_map(|record| &record.block).map(String::as_str).collect();
    let text: Vec<&str> = lines.iter().flat_map(|line| line.split_whitespace()).collect();
    if text.join(" ").contains(words) {
        return Ok(());
    }
    Err(format!("no failure says `{words}`\n{}", lines.join("\n")).into())
}

/// Returns the number that selects the default sample of cases, and prints how to repeat it.
///
/// It comes from `LAB_SAMPLE` (a commit hash, or any text), or else from the current commit. Pin it to bisect a failure.
pub fn sample() -> usize {
    let name = env::var("LAB_SAMPLE").unwrap_or_else(|_| {
        let head = Command::new("git").args(["rev-parse", "HEAD"]).output();
        head.ok().and_then(|out| String::from_utf8(out.stdout).ok()).unwrap_or_default()
    });
    let name = name.trim();
    eprintln!("repeat this sample with LAB_SAMPLE={name}");
    name.bytes().fold(0, |sum, byte| (sum * 31 + usize::from(byte)) % (1 << 24))
}
