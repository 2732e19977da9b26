//! A user's program, written against commit 247cc4df, the third release. It must keep compiling unchanged.
//!
//! `asynchronous.rs` belongs to it, but needs a flag for tokio, so the test `tickets` of `everyorder` includes it.

pub(crate) mod protocols;
pub(crate) mod queries;
