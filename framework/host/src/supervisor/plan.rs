//! The plan that a supervisor writes to the standard input of the process that it starts.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::supervisor::supervision::FatalInput;

/// One line of JSON, read before any student code runs. Nothing in it is in the environment or on the command line.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Plan {
    /// The path of the journal.
    pub(crate) journal: PathBuf,
    /// The word before the result. It is new for every run, and only the process itself receives it.
    pub(crate) nonce: String,
    /// The request, in the process's own terms.
    pub(crate) request: String,
    /// The bytes of address space that the process may have.
    pub(crate) memory: Option<u64>,
    pub(crate) fatal: Vec<FatalInput>,
    pub(crate) pass_over_fatal: bool,
    pub(crate) thorough: bool,
    pub(crate) try_debug: bool,
    pub(crate) keep_traces: bool,
}

/// The line after the plan that asks the process to end.
pub(crate) const CANCEL: &str = "cancel";

/// The environment variable that is set for a process with a supervisor. Such a process reads its plan from its
/// standard input.
pub(crate) const SUPERVISED: &str = "SEARCH_SUPERVISED";

impl Plan {
    /// Returns the file for the result, on a system that needs one.
    pub(crate) fn spool(&self) -> PathBuf {
        self.journal.with_extension("result")
    }
}
