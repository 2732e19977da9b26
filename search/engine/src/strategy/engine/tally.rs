//! The handlers, messages and timers of a search, counted by kind. A report derives from them what never happened.

use std::collections::BTreeSet;

use framework::sorted::{SortedMap, SortedSet};
use framework::testing::PendingTimer;

use super::actions::Performed;
use crate::model::state::State;
use crate::results::{Coverage, HandlerCoverage};
use crate::storage::space::Space;

/// The counts. Nodes are numbered; one past the last stands for the node itself as the source of its own events, and for
/// all unknown addresses as receivers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    /// By node, source and handler, the number of inputs on which the handler ran, and of those on which it had an effect.
    pub(crate) runs: SortedMap<(usize, usize, String), (u64, u64)>,
    /// By sender, receiver and kind, the number of different messages.
    pub(crate) messages: SortedMap<(usize, usize, String), u64>,
    /// By node and kind, the number of different timers that were pending.
    pub(crate) timers: SortedMap<(usize, String), u64>,
    /// Messages to addresses that no node has: `Ping to server9`.
    pub(crate) unknown_receivers: SortedSet<String>,
    /// The actions that walks have performed.
    pub(crate) actions: Performed,
}

impl Tally {
    /// Counts what the tables of a search contain.
    pub(crate) fn of(space: &Space) -> Self {
        let mut tally = Self::default();
        for i in 0..space.len() {
            for (event, inputs, effective) in
                space.nodes[i].runs().filter(|(event, ..)| !space.is_crash(*event))
            {
                let handler = space.event(i, event).handler();
                let runs = tally.runs.entry((i, space.base_group(event), handler)).or_default();
                *runs = (runs.0 + inputs, runs.1 + effective);
            }
            for to in 0..=space.len() {
                for envelope in space.messages.between(i, to) {
                    let kind = envelope.message.kind();
                    if to == space.len() {
                        tally.unknown_receivers.insert(format!("{kind} to {}", envelope.to));
                    }
                    *tally.messages.entry((i, to, kind)).or_default() += 1;
                }
            }
            // A queue of timers stands in many locals; each timer counts once.
            let mut pending: BTreeSet<&PendingTimer> = BTreeSet::new();
            for entry in &space.nodes[i].locals {
                pending.extend(entry.local.timers.as_slice());
            }
            for timer in pending.into_iter().filter(|timer| !timer.is_choice()) {
                *tally.timers.entry((i, timer.timer.kind())).or_default() += 1;
            }
        }
        tally
    }

    /// Adds the counts of another part of a search.
    pub(crate) fn add(&mut self, other: Self) {
        for (key, (inputs, effective)) in other.runs {
            let runs = self.runs.entry(key).or_default();
            *runs = (runs.0 + inputs, runs.1 + effective);
        }
        for (key, count) in other.messages {
            *self.messages.entry(key).or_default() += count;
        }
        for (key, count) in other.timers {
            *self.timers.entry(key).or_default() += count;
        }
        self.unknown_receivers.extend(other.unknown_receivers);
        self.actions.extend(other.actions);
    }

    /// Returns whether a message of this kind was delivered.
    fn was_delivered(&self, from: usize, to: usize, kind: &str) -> bool {
        self.runs.contains_key(&(to, from, format!("on_message({kind})")))
    }

    /// Returns the part of a coverage report that follows from the counts.
    pub(crate) fn coverage(&self, start: &State) -> Coverage {
        let mut handlers: SortedMap<(&str, &str), (u64, u64)> = SortedMap::new();
        for ((node, _, handler), (inputs, effective)) in &self.runs {
            let count = handlers.entry((start.local(*node).node.type_name(), handler)).or_default();
            *count = (count.0 + inputs, count.1 + effective);
        }
        let handlers =
            handlers.into_iter().map(|((node_type, handler), (inputs, effective))| HandlerCoverage {
                node_type: node_type.to_owned(),
                handler: handler.to_owned(),
                inputs,
                effective,
            });
        let addresses = start.addresses();
        let silent = self
            .messages
            .keys()
            .filter(|(from, to, kind)| *to < addresses.len() && !self.was_delivered(*from, *to, kind));
        let silent =
            silent.map(|(from, to, kind)| format!("{kind} from {} to {}", addresses[*from], addresses[*to]));
        Coverage {
            handlers: handlers.collect(),
            never_delivered: SortedSet::from_iter(silent).into_iter().collect(),
            unknown_receivers: self.unknown_receivers.iter().cloned().collect(),
            ..Coverage::default()
        }
    }
}
