//! The messages that a node may have sent on its way to each class of its states, in any round.

use std::collections::BTreeSet;

use ahash::{AHashMap, AHashSet};
use fixedbitset::FixedBitSet;

use crate::events::EventId;
use crate::nodes::StateId;

#[derive(Default)]
pub(crate) struct History {
    sent: AHashMap<StateId, FixedBitSet>,
    steps: AHashSet<(StateId, StateId)>,
    successors: AHashMap<StateId, Vec<StateId>>,
    /// The classes whose successors may lack some of their messages.
    unsettled: BTreeSet<StateId>,
}

impl History {
    /// Records a step between two classes.
    pub(crate) fn add(&mut self, from: StateId, to: StateId, messages: impl Iterator<Item = EventId>) {
        if from != to && self.steps.insert((from, to)) {
            self.successors.entry(from).or_default().push(to);
            self.unsettled.insert(from);
        }

        let sent = self.sent.entry(to).or_default();
        for message in messages {
            if !sent.contains(message as usize) {
                sent.grow_and_insert(message as usize);
                self.unsettled.insert(to);
            }
        }
    }

    /// Returns the messages of any of these classes.
    pub(crate) fn of(&mut self, classes: impl IntoIterator<Item = StateId>) -> FixedBitSet {
        self.settle();

        let mut all = FixedBitSet::new();
        for sent in classes.into_iter().filter_map(|class| self.sent.get(&class)) {
            all.union_with(sent);
        }
        all
    }

    fn settle(&mut self) {
        while let Some(class) = self.unsettled.pop_first() {
            let earlier = self.sent.get(&class).cloned().unwrap_or_default();
            for next in self.successors.get(&class).into_iter().flatten() {
                let later = self.sent.entry(*next).or_default();
                if !earlier.is_subset(later) {
                    later.union_with(&earlier);
                    self.unsettled.insert(*next);
                }
            }
        }
    }
}
