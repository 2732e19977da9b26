//! Reads from the tables of a search what its capacity has cut.

use std::collections::BTreeMap;

use framework::testing::{Links, guard};
use tracefile::numbers::counted;

use super::Space;
use super::outboxes::{Message, OutboxId, longest_link};

/// The greatest number of steps that are reported.
const STEPS_MAX: usize = 3;

/// The effect of a capacity on a search.
#[derive(Clone, Debug, Default)]
pub struct Crowding {
    /// Whether some step has found a link full.
    pub has_cut: bool,
    pub never_fitting: Vec<Crowded>,
}

/// A step whose messages have found no room in any state.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Crowded {
    /// Its messages in words.
    pub sends: String,
    /// The least capacity with which they would have fitted.
    needed: usize,
}

impl Crowded {
    pub fn warning(&self, links: Links) -> String {
        let Self { sends, needed } = self;
        let effect = if links.may_lose() { "the link always loses a message" } else { "it never happens" };
        format!(
            "the step that sends {sends} finds no room in any state, so {effect}; raise `capacity` to {needed}"
        )
    }
}

/// The steps that count as one.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    /// Those of a node that send the same messages.
    Same(usize, OutboxId),
    /// With symmetry, a step may fit only at another node or towards another. So this has all that send equally many messages.
    Alike(usize),
}

impl Space {
    /// Returns the effect of the capacity so far. Unless the search `is_complete`, a step may still find room in a later state.
    pub(crate) fn crowding(&self, is_complete: bool) -> Crowding {
        let Some(capacity) = self.capacity.map(|capacity| usize::from(capacity.messages)) else {
            return Crowding::default();
        };

        let mut has_cut = false;
        let mut least: BTreeMap<Group, (usize, usize, OutboxId)> = BTreeMap::new();
        for (node, outboxes) in self.outboxes.iter().enumerate() {
            for (before, sent) in outboxes.appends() {
                let sends = self.sends(node, sent);
                let step = (room_needed(outboxes.content(before).as_slice(), sends), node, sent);
                has_cut |= step.0 > capacity;

                let group =
                    if self.symmetry.is_some() { Group::Alike(sends.len()) } else { Group::Same(node, sent) };
                least.entry(group).and_modify(|known| *known = step.min(*known)).or_insert(step);
            }
        }

        let mut never_fitting = Vec::new();
        for (needed, node, sent) in least.into_values() {
            let sends = self.sends(node, sent);
            if needed > capacity && (is_complete || longest_link(sends) > capacity) {
                never_fitting.push(Crowded { sends: self.describe_sends(node, sends), needed });
            }
        }
        framework::order::sort_by(&mut never_fitting, Ord::cmp);
        never_fitting.truncate(STEPS_MAX);
        Crowding { has_cut, never_fitting }
    }

    /// Describes some messages of a node by the first on their longest link.
    fn describe_sends(&self, node: usize, sends: &[Message]) -> String {
        let longest = sends.chunk_by(|a, b| a.0 == b.0).max_by_key(|link| link.len());
        let (to, number) = longest.expect("the step sends something")[0];
        let envelope = self.messages.envelope(node, to.into(), number as usize);

        let message =
            guard::catch(|| format!("`{:?}`", envelope.message)).unwrap_or_else(|_| "a message".to_owned());
        let first = format!("{message} from {} to {}", envelope.from, envelope.to);
        match sends.len() as u64 - 1 {
            0 => first,
            more => format!("{first} and {}", counted(more, "further message")),
        }
    }
}

/// Returns the length of the longest link that some messages are added to.
fn room_needed(outbox: &[Message], sends: &[Message]) -> usize {
    let waiting = |to: u16| outbox.iter().filter(|(receiver, _)| *receiver == to).count();
    sends.chunk_by(|a, b| a.0 == b.0).map(|link| link.len() + waiting(link[0].0)).max().unwrap_or(0)
}
