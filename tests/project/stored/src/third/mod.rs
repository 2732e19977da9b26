//! The nodes and searches of the files that commit 247cc4df, the third release, has stored.

pub(crate) mod protocols;
