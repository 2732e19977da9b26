//! Finds the node where the causes of two blamed fields meet: it contributed to both, and changed in between.
//!
//! A contradiction between two nodes is seldom their own fault. Two leaders were elected because a server voted twice; two values
//! were chosen because an acceptor broke a promise. The causal pasts of the two fields lead there: a node whose last steps in the
//! two pasts differ has contributed to both.

use super::super::Model;
use super::super::diff::{self, FieldChange};
use super::{Blamed, Race};

/// The largest number of meetings.
const MEETINGS_MAX: usize = 8;
/// The largest number of fields that are compared.
const FIELDS_MAX: usize = 12;
/// The largest number of changes between the two steps.
const CHANGES_MAX: usize = 10;

/// A node on which two blamed fields depend, each through a different step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Meeting {
    /// The node.
    pub node: usize,
    /// The last of its steps on which one field depends.
    pub first: usize,
    /// The index of that field among the blamed ones.
    pub first_for: usize,
    /// The last of its steps on which the other field depends; later than `first`.
    pub second: usize,
    /// The index of the other field.
    pub second_for: usize,
    /// The changes of the node from the first step to the second.
    pub changes: Vec<FieldChange>,
}

/// The nodes that contributed to two of the blamed fields. Those whose two steps could have happened in the other order come
/// first, then the earlier ones.
pub(super) fn meetings(model: &Model, blamed: &[Blamed], races: &[Race]) -> Vec<Meeting> {
    let last_of_each = |since: usize| -> Vec<Option<usize>> {
        let past = model.past(&[since]);
        let last = |node| model.steps_of(node).iter().rev().find(|step| past[**step]).copied();
        (0..model.nodes()).map(last).collect()
    };
    let set = blamed.iter().enumerate().filter(|(_, blamed)| blamed.since > 0).take(FIELDS_MAX);
    let fields: Vec<(usize, Vec<Option<usize>>)> =
        set.map(|(place, blamed)| (place, last_of_each(blamed.since))).collect();
    let mut meetings: Vec<Meeting> = Vec::new();
    for (i, (one, lasts)) in fields.iter().enumerate() {
        for (other, other_lasts) in &fields[i + 1..] {
            for node in 0..model.nodes() {
                let (Some(a), Some(b)) = (lasts[node], other_lasts[node]) else { continue };
                let (first, first_for, second, second_for) =
                    if a < b { (a, *one, b, *other) } else { (b, *other, a, *one) };
                // If the later step sets the field itself, no other node is involved.
                let same = first == second || second == blamed[second_for].since;
                if same || meetings.iter().any(|m| (m.first, m.second) == (first, second)) {
                    continue;
                }
                let changes = diff::changes(model, node, first, second, CHANGES_MAX);
                if !changes.is_empty() {
                    meetings.push(Meeting { node, first, first_for, second, second_for, changes });
                }
            }
        }
    }
    let races = |m: &Meeting| races.iter().any(|race| (race.first, race.second) == (m.first, m.second));
    meetings.sort_by_key(|meeting| (!races(meeting), meeting.second, meeting.first));
    meetings.truncate(MEETINGS_MAX);
    meetings
}
