//! The last steps to the states of one level.

use std::ops::RangeTo;

use serde::{Deserialize, Serialize};

use crate::storage::space::{ComponentId, NODES_MAX};

/// The last step to a state of the frontier: the node that moved and its component before. It shows which events need
/// not be tried there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Moved {
    pub(crate) node: u8,
    pub(crate) before: ComponentId,
}

impl Moved {
    /// A state from which the search started: every event is tried.
    pub(crate) const START: Self = Self { node: 0, before: 0 };
    /// The node of a state that is not expanded.
    pub(crate) const SKIP: u8 = u8::MAX;
}

const _: () = assert!(NODES_MAX <= Moved::SKIP as usize, "every node has a number below the mark");

/// The last steps to states that follow one another. Half of all states may be in the last level, so each takes five bytes, and
/// there is never much more room than needed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Steps {
    nodes: Vec<u8>,
    before: Vec<ComponentId>,
}

impl Steps {
    pub(crate) fn len(&self) -> usize {
        self.nodes.len()
    }

    #[inline]
    pub(crate) fn get(&self, place: usize) -> Option<Moved> {
        Some(Moved { node: *self.nodes.get(place)?, before: self.before[place] })
    }

    #[inline]
    pub(crate) fn push(&mut self, Moved { node, before }: Moved) {
        if self.nodes.len() == self.nodes.capacity() {
            self.grow();
        }
        self.nodes.push(node);
        self.before.push(before);
    }

    #[cold]
    fn grow(&mut self) {
        let more = (self.len() / 4).max(16);
        self.nodes.reserve_exact(more);
        self.before.reserve_exact(more);
    }

    /// Notes that a state will not be expanded.
    pub(crate) fn skip(&mut self, place: usize) {
        self.nodes[place] = Moved::SKIP;
    }

    /// Puts one of them in the place of an earlier one.
    pub(crate) fn replace(&mut self, earlier: usize, place: usize) {
        self.nodes[earlier] = self.nodes[place];
        self.before[earlier] = self.before[place];
    }

    pub(crate) fn truncate(&mut self, len: usize) {
        self.nodes.truncate(len);
        self.before.truncate(len);
    }

    /// Removes the first ones, and frees their memory.
    pub(crate) fn forget(&mut self, first: RangeTo<usize>) {
        *self = self.after(first.end);
    }

    /// Returns those from `first` on.
    pub(crate) fn after(&self, first: usize) -> Self {
        Self { nodes: self.nodes[first..].to_vec(), before: self.before[first..].to_vec() }
    }

    /// Returns the number of states, among the first ones, that will be expanded.
    pub(crate) fn open(&self, first: RangeTo<usize>) -> u64 {
        self.nodes[first].iter().filter(|node| **node != Moved::SKIP).count() as u64
    }

    pub(crate) fn bytes(&self) -> u64 {
        (self.nodes.capacity() + self.before.capacity() * size_of::<ComponentId>()) as u64
    }
}
