//! Helpers that the tests of the engine share.

#![expect(clippy::unwrap_used, clippy::print_stderr, reason = "only tests call these functions")]

pub mod dice;
pub mod disk;
pub mod faults;
pub mod processes;
pub mod queries;
pub mod raft;
pub mod results;
pub mod sample;
pub mod times;
