//! Exit codes and calls of cargo, for the commands and for the harness.
//!
//! `shell` re-exports them. The harness cannot depend on that crate, which is compiled again in every copy of the workspace.

pub mod cargo;
mod exit_code;
mod reminder;

pub use exit_code::ExitCode;
pub use reminder::Reminder;

/// The reason why a command fails, with its exit code.
pub type Problem = (ExitCode, String);
