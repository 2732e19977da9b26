//! A user's program, written against commit 4e79fd66, the fourth release. It must keep compiling unchanged.
//!
//! `asynchronous.rs` belongs to it, but needs a flag for tokio, so the test `tickets` of `everyorder` includes it.

mod explanations;
pub(crate) mod ledger;
mod progress;
mod queries;
pub(crate) mod suite;

type Fallible = Result<(), Box<dyn std::error::Error>>;

/// Runs one group of assertions in the folder of the release's files.
pub(crate) fn ask(group: &str) -> Fallible {
    match group {
        "explanations" => explanations::ask(),
        "progress" => progress::resume(),
        _ => queries::ask(),
    }
}
