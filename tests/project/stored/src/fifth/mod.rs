//! The nodes and searches of the files that commit 892dd6c7, the fifth release, has stored.
//!
//! `asynchronous.rs` belongs to them, but needs a flag for tokio, so the test `tickets` of `everyorder` includes it.

pub(crate) mod progress;
pub(crate) mod votes;
