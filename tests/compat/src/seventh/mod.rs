//! A user's program, written against commit 3204522f, the seventh release. It must keep compiling unchanged.

pub(crate) mod progress;
pub(crate) mod submission;
