//! The optional top-level field `disabled`: the pending events that a spent budget or an overdue lease rules out.
//!
//! A viewer derives the other reasons from the recorded states. These two need the nodes' actions and the zone of the clocks.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{TraceFile, within};

/// The largest size of the field in bytes.
const DISABLED_MAX: usize = 32 << 10;
/// The largest number of entries that are read. No more fit into a field of that size.
const ENTRIES_MAX: usize = 1_000;

/// Events at one node that are not enabled in some consecutive states. Each state is given by the number of events before it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Disabled {
    /// The first state.
    pub first: usize,
    /// The last state.
    pub last: usize,
    /// The number of the node, from 0.
    pub node: usize,
    /// The place of a timer among those of the node; missing for the messages to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timer: Option<usize>,
    /// The reason.
    pub reason: String,
}

impl Disabled {
    /// An entry for one state.
    pub fn new(state: usize, node: usize, timer: Option<usize>, reason: String) -> Self {
        Self { first: state, last: state, node, timer, reason }
    }

    /// The entry for one of its states; `None` for any other.
    pub fn at(&self, state: usize) -> Option<Self> {
        (self.first..=self.last).contains(&state).then(|| Self { first: state, last: state, ..self.clone() })
    }
}

impl TraceFile {
    /// The events that are pending, but disabled for a reason that the states do not show. A malformed field counts as missing.
    pub fn disabled(&self) -> Vec<Disabled> {
        let end = self.history.len() + self.steps.len();
        let known = self.optional.disabled.iter().flatten().take(ENTRIES_MAX).filter(|it| it.first <= end);
        known.map(|it| Disabled { last: it.last.min(end), ..it.clone() }).collect()
    }

    /// Whether there were too many disabled events to record. The list is then there, but empty.
    pub fn lacks_disabled(&self) -> bool {
        self.optional.disabled.as_ref().is_some_and(Vec::is_empty)
    }

    /// Replaces the [disabled events](Self::disabled), and joins the entries of consecutive states. A trace that
    /// [lacks](Self::lacks_disabled) them stays as it is.
    pub fn set_disabled(&mut self, mut entries: Vec<Disabled>) {
        if self.lacks_disabled() {
            return;
        }
        entries.sort_by_key(|entry| entry.first);
        let (mut joined, mut latest) = (Vec::<Disabled>::new(), BTreeMap::<_, usize>::new());
        for entry in entries {
            match latest.get(&(entry.node, entry.timer)).map(|place| &mut joined[*place]) {
                Some(open) if open.last + 1 >= entry.first && open.reason == entry.reason => {
                    open.last = open.last.max(entry.last);
                }
                _ => {
                    latest.insert((entry.node, entry.timer), joined.len());
                    joined.push(entry);
                }
            }
        }
        self.optional.disabled =
            (!joined.is_empty()).then(|| within(DISABLED_MAX, Some(joined)).unwrap_or_default());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_that_is_too_long_is_known_to_be_missing() {
        let mut file = TraceFile::default();
        let entries =
            |nodes| (0..nodes).map(|node| Disabled::new(0, node, None, "spent".to_owned())).collect();
        for (nodes, expected) in [(0, (0, false)), (2, (2, false)), (1_000, (0, true)), (0, (0, true))] {
            file.set_disabled(entries(nodes));
            assert_eq!((file.disabled().len(), file.lacks_disabled()), expected, "{nodes}");
        }
    }
}
