// INSTRUCTOR ONLY
//! The events of a run depend on its seed, and for each design on its messages. So a test that fails the
//! reference for one in a hundred seeds fails one correct student in a hundred. Here the correct designs run
//! with many seeds.

use std::env;

use libtest_mimic::Failed;
use testkit::Judgement;

use crate::judge::{self, Only};

/// The variable with the number of seeds.
const COUNT: &str = "RAFT_SUITES_SEEDS";

/// The default number of seeds: some seconds for most parts.
const DEFAULT: u64 = 5;

/// The seeds to try: `RAFT_SUITES_SEEDS` of them, different for every commit.
pub(crate) fn chosen(commit: usize) -> impl Iterator<Item = u64> + Clone {
    let count = env::var(COUNT).ok().and_then(|count| count.parse().ok()).unwrap_or(DEFAULT);
    // No test has such a small number as its own seed.
    let first = commit as u64 * 1000;
    first..first + count
}

/// Checks that a correct design passes each selection of a part's tests.
pub(crate) fn right(
    design: &str,
    part: &str,
    selections: impl Iterator<Item = Only<'static>>,
) -> Result<(), Failed> {
    let mut failed = Vec::new();
    for only in selections {
        let records = judge::run(design, part, only)?;
        if records.is_empty() {
            return Err(format!("no test of {part} is among {only:?}").into());
        }
        let not_passed = records.iter().filter(|test| test.verdict != Judgement::Pass);
        failed
            .extend(not_passed.map(|test| format!("{} in {only:?}:\n{}", test.test, test.block.join("\n"))));
    }
    if failed.is_empty() {
        return Ok(());
    }
    Err(format!("a correct design does not pass, so the suite is wrong\n{}", failed.join("\n")).into())
}
