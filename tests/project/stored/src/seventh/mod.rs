//! The nodes and searches of the files that commit 3204522f, the seventh release, has stored.

pub(crate) mod progress;
