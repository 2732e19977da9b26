//! Decides where the reduction may *speculate*: run a handler on a local state at which no visited state holds its message.
//!
//! That shows sooner which messages are dead or interchangeable. It is safe on a duplicating link, whose receiver has to expect any old
//! message at any time. On other links, correct code may rely on the order, or on getting a message once, and may then fill the memory.
//! A [view](framework::testing::AnyNode::is_view) would keep the impossible object, and the search would continue with it.

use super::lossy::LinkKinds;
use crate::storage::space::Space;

/// The links whose messages may be delivered speculatively.
#[derive(Default)]
pub(super) struct Speculation {
    /// By receiver and sender.
    allowed: Vec<Vec<bool>>,
}

impl Speculation {
    /// `kinds` is `None` on duplicating links.
    pub(super) fn new(space: &Space, kinds: Option<&LinkKinds>) -> Self {
        let to_node = |to: usize| {
            let is_view = space.local(to, 0).node.is_view();
            let consumes = |from| kinds.is_some_and(|kinds| kinds.between(from, to).consume());
            Vec::from_iter((0..space.len()).map(|from| !is_view && !consumes(from)))
        };
        Self { allowed: (0..space.len()).map(to_node).collect() }
    }

    pub(super) fn is_allowed(&self, from: usize, to: usize) -> bool {
        self.allowed[to][from]
    }

    /// Returns whether it is allowed on all links to a node.
    pub(super) fn is_unrestricted(&self, to: usize) -> bool {
        !self.allowed[to].contains(&false)
    }
}
