//! A view of a state that shows which nodes a predicate is about.

use std::ops::ControlFlow;

use framework::testing::{AnyNode, Envelope, PendingTimer, Source};
use framework::{Address, Durable};

/// A state in which every node counts as up. A property of all nodes skips those that are down at the start, or that wait for a choice
/// in `init`, although it applies to them later.
pub struct AllUp<'a>(pub &'a dyn Source);

impl Source for AllUp<'_> {
    fn len(&self) -> usize {
        self.0.len()
    }
    fn address(&self, i: usize) -> Address {
        self.0.address(i)
    }
    fn node(&self, i: usize) -> &dyn AnyNode {
        self.0.node(i)
    }
    fn timers(&self, i: usize) -> &[PendingTimer] {
        self.0.timers(i)
    }
    fn durable(&self, i: usize) -> Option<&Durable> {
        self.0.durable(i)
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        self.0.messages(visit);
    }
}
