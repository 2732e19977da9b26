//! Compiles and tests submissions in a sandbox, and appends their results to the log.

pub(super) mod build;
mod dependencies;
pub(super) mod exam;
pub(super) mod facts;
pub(super) mod lines;
pub(super) mod one;
pub(super) mod pending;
pub(super) mod prepare;
pub(super) mod settle;
pub(super) mod slot;
pub(super) mod sources;
pub(super) mod time;
pub(super) mod traces;
pub(super) mod uploads;
