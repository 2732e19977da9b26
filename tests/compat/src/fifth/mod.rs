//! A user's program, written against commit 892dd6c7, the fifth release. It must keep compiling unchanged.
//!
//! `asynchronous.rs` belongs to it, but needs a flag for tokio, so the test `tickets` of `everyorder` includes it.

pub(crate) mod progress;
pub(crate) mod votes;
