//! The optional top-level field `ending`: the state in which a path has stalled, which may be long after the saved steps.

use serde::{Deserialize, Serialize};

use super::picture::bounded;
use super::{Column, TraceFile, VerdictKind, within};

/// The largest size of the field in bytes.
const ENDING_MAX: usize = 32 << 10;
/// The largest number of remarks.
const REMARKS_MAX: usize = 12;

/// The end of a stall. Events are numbered from 1, those of the history first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ending {
    /// The last event.
    pub event: usize,
    /// The row of each node after it; `null` for a node that is down.
    pub rows: Vec<Option<Vec<Column>>>,
    /// The last event that changed a row, unless rows kept changing; 0 if none did.
    pub settled: Option<usize>,
    /// Sentences about what has blocked progress.
    pub remarks: Vec<String>,
    /// The event to look at first, which is a guess.
    pub suspect: Option<usize>,
}

/// The end of a stall, and the path that it belongs to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct StoredEnding {
    /// The number of events in the trace.
    saved: usize,
    /// The kind of its verdict.
    #[cfg_attr(test, schemars(with = "String"))]
    verdict: VerdictKind,
    #[serde(flatten)]
    ending: Ending,
}

impl TraceFile {
    /// The end of the stall. It counts as missing if it is malformed, or if the file now has another path, such as a viewer's branch.
    pub fn ending(&self) -> Option<Ending> {
        let StoredEnding { saved, verdict, mut ending } = self.optional.ending.clone()?;
        if saved != self.history.len() + self.steps.len()
            || verdict != self.verdict.kind
            || ending.rows.len() != self.nodes.len()
        {
            return None;
        }

        for row in ending.rows.iter_mut().flatten() {
            *row = bounded(row.drain(..)).to_vec();
        }
        ending.remarks.truncate(REMARKS_MAX);
        ending.suspect = ending.suspect.filter(|event| (1..=saved).contains(event));
        Some(ending)
    }

    /// Replaces the [end of the stall](Self::ending).
    pub fn set_ending(&mut self, ending: Option<Ending>) {
        let saved = self.history.len() + self.steps.len();
        let stored = ending.map(|ending| StoredEnding { saved, verdict: self.verdict.kind, ending });
        self.optional.ending = within(ENDING_MAX, stored);
    }
}
