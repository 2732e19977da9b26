//! The graded tests of step 3 of lab 4: transactions on keys of several groups.
//!
//! Source: DSLabs `ShardStorePart2Test`, with simulated time instead of time limits and states in place of seconds. It compares results
//! with expected ones where these tests check that all results are strictly serializable, and has no test for deadlocks.

#[path = "transactions/runs.rs"]
mod runs;
#[path = "transactions/searches.rs"]
mod searches;

use std::process::ExitCode;

use shardedstore::{Design, Handout, StoreParser, StoreWorkload};
use shardkit::guided;
use storekit::{GUIDED_CLAIM, WITHOUT_SCENARIO};
use testkit::{Part, Test};

fn main() -> ExitCode {
    testkit::main(part::<Handout>())
}

/// The suite for any design.
pub(crate) fn part<D: Design>() -> Part {
    searches::tests::<D>(runs::tests::<D>(
        shardkit::part("transactions", "Lab 4, step 3: transactions")
            .hint("\"Two phases\" in labs/shardedstore/docs/transactions.md"),
    ))
    .section(WITHOUT_SCENARIO)
    .test(Test::search(17, "guided", GUIDED_CLAIM, guided::movement::<D, true>).points(12).states(120_000))
    .test(
        Test::search(18, "guided_failover", guided::FAILOVER_CLAIM, guided::failover::<D, true>)
            .points(8)
            .states(120_000),
    )
}

/// Adds tests to a part.
fn add(part: Part, tests: impl IntoIterator<Item = Test>) -> Part {
    tests.into_iter().fold(part, Part::test)
}

/// The workload of these commands, each with its result.
fn expecting<const N: usize>(steps: [(&str, &str); N]) -> StoreWorkload {
    let (commands, results): (Vec<&str>, Vec<&str>) = steps.into_iter().unzip();
    StoreWorkload::parse_expecting(StoreParser, commands, results).expect("the texts of the suite parse")
}

/// The workload of these commands, with any results.
fn commands<const N: usize>(commands: [&str; N]) -> StoreWorkload {
    StoreWorkload::parse(StoreParser, commands).expect("the texts of the suite parse")
}
