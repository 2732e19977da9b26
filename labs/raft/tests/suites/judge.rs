// INSTRUCTOR ONLY
//! Runs a suite on a design, in a process of its own, and compares the result with the expected one.

use std::env;
use std::fs;
use std::process::Command;

use libtest_mimic::Failed;
use testkit::{Judgement, TestRecord};

use crate::chosen::DESIGN;
use crate::flawed::Flawed;
use crate::record::Record;
use crate::{PART, reference};

/// The points of worthless solutions, with the reasons why they deserve them. All others earn nothing.
const EARNED: [(&str, &str, u32); 8] = [
    // A group of one needs no replication, so they do everything that part 1 requires.
    ("one-server", "part1", 40),
    ("silent", "part1", 40),
    // It elects leaders, and follows the latest term; but there may be a second leader in a term.
    ("always-grants", "part2", 9),
    // The credit for a first leader, and for paths that start with one.
    ("always-grants", "part6", 2),
    // Credits for stages before the first snapshot, read or transfer.
    ("naive+IgnoresOptions", "part5", 2),
    ("naive+IgnoresOptions", "part6", 4),
    // Also, plain Raft lets a server with a later term rejoin.
    ("naive+IgnoresOptions", "part7", 11),
    // It makes no entries, and its answers are correct until another leader is elected, or if it is alone.
    ("naive+ReadsLocally", "part6", 14),
];

/// The selection of tests.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Only<'t> {
    /// Everything.
    All,
    /// This test.
    Test(&'t str),
    /// All runs, on any network, with this seed instead of their own.
    RunsWith(u64),
    /// The guided tests, with this seed.
    GuidedWith(u64),
}

/// Runs the suite of a part on a design.
pub(crate) fn run(design: &str, part: &str, only: Only<'_>) -> Result<Vec<TestRecord>, Failed> {
    Ok(run_printing(design, part, only)?.0)
}

/// The same, and returns what the suite printed, too.
pub(crate) fn run_printing(
    design: &str,
    part: &str,
    only: Only<'_>,
) -> Result<(Vec<TestRecord>, String), Failed> {
    let what = match only {
        Only::All => "all".to_owned(),
        Only::Test(test) => test.to_owned(),
        Only::RunsWith(seed) => seed.to_string(),
        Only::GuidedWith(seed) => format!("guided-{seed}"),
    };
    // Two tests may run the same design at the same time.
    let name = format!("raft-suites-{}-{design}-{part}-{what}", std::process::id());
    let out = env::temp_dir().join(name);
    let mut command = Command::new(env::current_exe()?);
    command.env(DESIGN, design).env(PART, part).env("TESTKIT_OUT", &out).env("TESTKIT_FAILURES", "off");
    // On a correct design, no explaining rule may fire.
    command.envs(
        (!design.contains('+') && !crate::chosen::is_worthless(design)).then_some(("TESTKIT_AUDIT", "1")),
    );
    // Failures as on a terminal.
    command.env("COLUMNS", "100");
    match only {
        Only::All => {}
        Only::Test(test) => {
            command.args(["--exact", test]);
        }
        Only::RunsWith(seed) => {
            command.env("TESTKIT_SEED", seed.to_string()).args(["_run_", "_unreliable_"]);
        }
        Only::GuidedWith(seed) => {
            command.env("TESTKIT_SEED", seed.to_string()).arg("_guided");
        }
    }
    let output = command.output()?;
    let results = fs::read_to_string(out.join("results.jsonl"));
    fs::remove_dir_all(&out)?;
    let results = results.map_err(|error| {
        format!("the suite left no results ({error}): {}", String::from_utf8_lossy(&output.stderr))
    })?;
    let records = results.lines().skip(1).map(serde_json::from_str);
    Ok((records.collect::<Result<_, _>>()?, String::from_utf8(output.stdout)?))
}

/// Checks that a correct design gets all points and passes all tests.
pub(crate) fn right(design: &str, part: &str, record: &Record) -> Result<(), Failed> {
    let records = run(design, part, Only::All)?;
    let failed: Vec<String> = records
        .iter()
        .filter(|test| test.verdict != Judgement::Pass)
        .map(|test| test.block.join("\n"))
        .collect();
    let earned: u32 = records.iter().map(|test| test.earned).sum();
    if !failed.is_empty() || earned != reference(part).points() {
        return Err(
            format!("a correct design does not pass, so the suite is wrong\n{}", failed.join("\n")).into()
        );
    }
    record.note(design, part, &records);
    Ok(())
}

/// Checks that a worthless solution earns only the points that are known and explained.
pub(crate) fn worthless(design: &str, part: &str, record: &Record) -> Result<(), Failed> {
    let records = run(design, part, Only::All)?;
    let earned: u32 = records.iter().map(|test| test.earned).sum();
    let known = EARNED.iter().find(|(other, of, _)| (*other, *of) == (design, part));
    let expected = known.map_or(0, |(_, _, points)| *points);
    record.note(design, part, &records);
    if earned == expected && !records.is_empty() {
        return Ok(());
    }
    let with: Vec<String> = records
        .iter()
        .filter(|test| test.earned > 0)
        .map(|test| format!("  {} of {} for {}", test.earned, test.points, test.test))
        .collect();
    Err(format!("a worthless solution earns {earned} points instead of {expected}:\n{}", with.join("\n"))
        .into())
}

/// Checks that the stated test fails for the stated reason.
pub(crate) fn flawed(flaw: &Flawed) -> Result<(), Failed> {
    let records = run(flaw.design, flaw.part, Only::Test(flaw.test))?;
    let record = records.first().ok_or_else(|| format!("unknown test `{}`", flaw.test))?;
    let about_it = matches!(record.cause.as_deref(), Some("violated" | "goal-not-found"));
    if about_it && record.detector.as_deref() == Some(flaw.detector) {
        return Ok(());
    }
    let found = (record.word(), record.detector.as_deref().unwrap_or_default());
    Err(format!("`{}` ends with {found:?} instead of with `{}`", flaw.test, flaw.detector).into())
}
