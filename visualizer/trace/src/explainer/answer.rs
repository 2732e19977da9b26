//! The answer of a driver, whose traces the process that started it explains.

use crate::TraceFile;
use serde::{Deserialize, Serialize};

/// The result of a supervised command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Answer<Rest> {
    /// Its exit code, and the output that follows the explanations.
    #[serde(flatten)]
    pub rest: Rest,
    /// The traces to explain.
    #[serde(default)]
    pub found: Vec<Found>,
}

/// A trace that a search has found.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Found {
    /// The lines of the report before its explanation.
    pub report: Vec<String>,
    /// The trace.
    #[serde(deserialize_with = "crate::file::embedded")]
    pub trace: TraceFile,
    /// Its path, if it was saved.
    pub saved: Option<String>,
}
