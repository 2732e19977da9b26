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
//! By default one correct design and one trivial solution run, chosen by [`sample`], and all tables and explanations are compared.
//! `-- --include-ignored` runs everything, `DESIGNS_SEED=7` with another seed.

mod table;

use std::env;
use std::fs;
use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Failed, Trial};
use testkit::{Judgement, Part, TestRecord};

/// The variable with the number of the case that a process runs.
const CASE: &str = "DESIGNS_CASE";

/// A suite with a design, and the expected result.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    name: &'static str,
    part: fn() -> Part,
    expected: Expected,
}

/// The expected result of a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expected {
    /// Every test passes.
    AllPoints,
    /// The solution earns this, and no more.
    Points(u32),
    /// The page called like the case has the table of the tests.
    Table,
    /// This test fails, and its block has these words.
    Explained(&'static str, &'static str),
}

impl Case {
    /// A correct design, which has to pass every test. The name is that of the design and of the suite.
    pub const fn right(name: &'static str, part: fn() -> Part) -> Self {
        Self { name, part, expected: Expected::AllPoints }
    }

    /// A worthless solution, which gets exactly these points.
    pub const fn worthless(name: &'static str, part: fn() -> Part, deserves: u32) -> Self {
        Self { name, part, expected: Expected::Points(deserves) }
    }

    /// A design with a mistake, for which a test fails with these words of an explaining rule.
    pub const fn explained(
        name: &'static str,
        part: fn() -> Part,
        test: &'static str,
        words: &'static str,
    ) -> Self {
        Self { name, part, expected: Expected::Explained(test, words) }
    }

    fn is_sampled(self) -> bool {
        matches!(self.expected, Expected::AllPoints | Expected::Points(_))
    }

    /// The page of a suite, in the folder of the lab, with a table of its tests.
    pub const fn table(page: &'static str, part: fn() -> Part) -> Self {
        Self { name: page, part, expected: Expected::Table }
    }

    /// Runs the suite in a process of its own and judges the result, or compares the table.
    fn check(self, number: usize) -> Result<(), Failed> {
        if let Expected::Explained(test, words) = self.expected {
            return explains(&run(number, false, Some(test))?, words);
        }
        let part = (self.part)();
        if self.expected == Expected::Table {
            return table::compare(self.name, &part);
        }
        let (records, all) = (run(number, self.expected == Expected::AllPoints, None)?, part.points());
        let earned: u32 = records.iter().map(|test| test.earned).sum();
        if records.is_empty() {
            return Err("the suite has no tests".into());
        }
        match self.expected {
            Expected::Points(points) if points != earned => {
                let earning = records.iter().filter(|test| test.earned > 0);
                let with: Vec<String> =
                    earning.map(|test| format!("{} for {}", test.earned, test.test)).collect();
                let with = with.join(", ");
                Err(format!(
                    "a worthless solution earns {earned} of {all} points instead of {points}: {with}"
                )
                .into())
            }
            Expected::AllPoints if records.iter().any(|test| test.verdict != Judgement::Pass) => {
                let failed = records.iter().filter(|test| test.verdict != Judgement::Pass);
                let failed: Vec<String> = failed.map(|test| test.block.join("\n")).collect();
                let failed = failed.join("\n");
                Err(format!("a correct design does not pass, so the suite is wrong\n{failed}").into())
            }
            _ => Ok(()),
        }
    }
}

/// The `main` of a lab's target `suites`.
pub fn main(cases: &[Case]) -> ExitCode {
    let number = env::var(CASE).ok().and_then(|number| number.parse::<usize>().ok());
    if let Some(case) = number.and_then(|number| cases.get(number)) {
        return testkit::main((case.part)());
    }
    let (right, others): (Vec<_>, Vec<_>) = cases
        .iter()
        .copied()
        .enumerate()
        .filter(|(_, case)| case.is_sampled())
        .partition(|(_, case)| case.expected == Expected::AllPoints);
    let sample = sample();
    let chosen =
        [right, others].map(|cases| cases.get(sample % cases.len().max(1)).map(|(number, _)| *number));
    let trials = cases.iter().copied().enumerate().map(|(number, case)| {
        let runs = !case.is_sampled() || chosen.contains(&Some(number));
        Trial::test(case.name, move || case.check(number)).with_ignored_flag(!runs)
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

/// Runs the suite of a case, or one test of it, in a process of its own. On a correct design, no explaining rule may fire.
fn run(number: usize, is_correct: bool, test: Option<&str>) -> Result<Vec<TestRecord>, Failed> {
    let out = env::temp_dir().join(format!("designs-{}-{number}", std::process::id()));
    let mut command = Command::new(env::current_exe()?);
    command.env(CASE, number.to_string()).env("TESTKIT_OUT", &out).env("TESTKIT_FAILURES", "off");
    command.args(test).envs(is_correct.then_some(("TESTKIT_AUDIT", "1")));
    // Failures as on a terminal.
    command.env("COLUMNS", "100");
    if let Ok(seed) = env::var("DESIGNS_SEED") {
        command.env("TESTKIT_SEED", seed);
    }
    let output = command.output()?;
    let results = fs::read_to_string(out.join("results.jsonl"));
    fs::remove_dir_all(&out)?;
    let results = results.map_err(|error| {
        format!("the suite left no results ({error}): {}", String::from_utf8_lossy(&output.stderr))
    })?;
    let records = results.lines().skip(1).map(serde_json::from_str);
    Ok(records.collect::<Result<_, _>>()?)
}

/// Returns the number that selects the default sample of cases, and prints how to repeat it.
///
/// It comes from `LAB_SAMPLE` (a commit hash, or any text), or else from the current commit. Pin it to bisect a failure.
#[expect(clippy::print_stderr, reason = "a failed run must say which sample it took")]
pub fn sample() -> usize {
    let name = env::var("LAB_SAMPLE").unwrap_or_else(|_| {
        let head = Command::new("git").args(["rev-parse", "HEAD"]).output();
        head.ok().and_then(|out| String::from_utf8(out.stdout).ok()).unwrap_or_default()
    });
    let name = name.trim();
    eprintln!("repeat this sample with LAB_SAMPLE={name}");
    name.bytes().fold(0, |sum, byte| (sum * 31 + usize::from(byte)) % (1 << 24))
}
