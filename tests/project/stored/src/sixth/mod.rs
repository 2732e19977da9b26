//! The nodes and searches of the files that commit 889adbf7, the sixth release, has stored.
//!
//! Its async trace is of the service in `fifth/asynchronous.rs`, which replays it.

pub(crate) mod progress;
mod transfer;
