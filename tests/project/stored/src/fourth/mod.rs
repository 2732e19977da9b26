//! The nodes and searches of the files that commit 4e79fd66, the fourth release, has stored.

pub(crate) mod explanations;
pub(crate) mod ledger;
pub(crate) mod progress;
pub(crate) mod suite;

type Fallible = Result<(), Box<dyn std::error::Error>>;
