//! The graded tests of step 2 of lab 4: a key-value store whose shards move between groups.
//!
//! Stages name nodes, links and the timers of nodes, never a message of a solution.
//!
//! Source: DSLabs `ShardStorePart1Test`, with simulated time instead of time limits and states in place of seconds. It has no
//! servers that restart, and does not check that results are linearizable.

#[path = "shardedstore/runs.rs"]
mod runs;
#[path = "shardedstore/searches.rs"]
mod searches;

use std::process::ExitCode;

use shardedstore::{Design, Handout};
use shardkit::guided;
use storekit::{GUIDED_CLAIM, WITHOUT_SCENARIO};
use testkit::{Part, Test};

fn main() -> ExitCode {
    testkit::main(part::<Handout>())
}

/// The suite for any design.
pub(crate) fn part<D: Design>() -> Part {
    searches::tests::<D>(runs::tests::<D>(
        shardkit::part("shardedstore", "Lab 4, step 2: shards move between groups")
            .hint("\"A protocol between groups\" in labs/shardedstore/docs/shardedstore.md"),
    ))
    .section(WITHOUT_SCENARIO)
    .test(Test::search(17, "guided", GUIDED_CLAIM, guided::movement::<D, false>).points(12).states(60_000))
    .test(
        Test::search(18, "guided_failover", guided::FAILOVER_CLAIM, guided::failover::<D, false>)
            .points(8)
            .states(100_000),
    )
}

/// Adds tests to a part.
fn add(part: Part, tests: impl IntoIterator<Item = Test>) -> Part {
    tests.into_iter().fold(part, Part::test)
}
