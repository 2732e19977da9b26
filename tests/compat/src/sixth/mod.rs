//! A user's program, written against commit 889adbf7, the sixth release. It must keep compiling unchanged.
//!
//! Its async trace is of the service in `fifth/asynchronous.rs`, which replays it.

pub(crate) mod progress;
mod transfer;
