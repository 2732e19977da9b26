//! The result of a command that runs in a process of its own: it prints nothing itself.

use serde::{Deserialize, Serialize};

/// The exit code and the output of a command, for the process that started it to print.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The number of the [`ExitCode`](crate::shell::ExitCode).
    pub code: u8,
    /// The standard output.
    pub out: String,
    /// The standard error output.
    pub err: String,
}

/// An answer, with what the supervisor has to know about the options of a search.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SearchAnswer {
    /// The exit code and the output.
    #[serde(flatten)]
    pub answer: Answer,
    /// Whether the search was to stop at a goal, so that it may pass before it gets to code that has ended an earlier attempt.
    #[serde(default)]
    pub ends_at_goal: bool,
}
