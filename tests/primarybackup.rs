//! The graded tests of steps 2 and 3 of lab 2: a key-value store with a primary and a backup.
//!
//! Stages name nodes, links and the timers of nodes, never a message of a solution. Servers that fail are cut off in searches, and
//! removed in runs; only those of step 3 return with what they have persisted.
//!
//! Source: DSLabs `PrimaryBackupTest`, with simulated time instead of time limits and states in place of seconds. It has no
//! servers that restart.

#[path = "primarybackup/guided.rs"]
mod guided;
#[path = "primarybackup/restarts.rs"]
mod restarts;
#[path = "primarybackup/runs.rs"]
mod runs;
#[path = "primarybackup/searches.rs"]
mod searches;

use std::process::ExitCode;

use framework::Address;
use framework::testing::predicate::none_decided;
use primarybackup::{Design, Handout, View};
use testkit::{Failed, Part, Test, check};

fn main() -> ExitCode {
    testkit::main(part::<Handout>())
}

/// The suite for any design.
pub(crate) fn part<D: Design>() -> Part {
    guided::tests::<D>(restarts::tests::<D>(searches::tests::<D>(runs::tests::<D>(
        Part::new("primarybackup", "primarybackup", "Lab 2, steps 2 and 3: primary and backup")
            .hint("\"The protocol\" in labs/primarybackup/docs/primarybackup.md"),
    ))))
}

/// A view.
const fn view(number: u64, primary: Address, backup: Option<Address>) -> View {
    View { number, primary: Some(primary), backup }
}

/// Checks that no client has a response before the first event: only servers have the store.
fn check_undecided(start: &framework::testing::View<'_>) -> Result<(), Failed> {
    let outcome = none_decided().check(start);
    check!(outcome.is_ok(), "no message has arrived yet, but {}", outcome.reason());
    Ok(())
}

/// Adds tests to a part.
fn add(part: Part, tests: impl IntoIterator<Item = Test>) -> Part {
    tests.into_iter().fold(part, Part::test)
}
