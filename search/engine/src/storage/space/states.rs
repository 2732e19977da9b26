//! Turns a vector of components back into a state, or shows it to a predicate.

use std::ops::ControlFlow;
use std::sync::Arc;

use framework::Address;
use framework::testing::{Envelope, Event, Local, Locals};

use super::{ComponentId, LocalId, Space};
use crate::model::state::State;

impl Space {
    /// Returns a view of a state.
    pub(crate) fn state_ref<'a>(&'a self, ids: &'a [ComponentId]) -> StateRef<'a> {
        StateRef { space: self, ids }
    }

    /// Returns the local of a component.
    #[inline]
    pub(crate) fn local_of(&self, i: usize, component: ComponentId) -> LocalId {
        self.nodes[i].components.local(component)
    }

    /// Returns the content of that local.
    pub(crate) fn local(&self, i: usize, component: ComponentId) -> &Local {
        &self.nodes[i].locals[self.local_of(i, component) as usize].local
    }

    /// Returns the whole state, in the form that callers get, reached from `start` by `events`.
    pub(crate) fn to_state(&self, ids: &[ComponentId], start: &State, events: &[Event]) -> State {
        let locals = ids[..self.len()].iter().enumerate().map(|(i, component)| {
            Arc::clone(&self.nodes[i].locals[self.local_of(i, *component) as usize].local)
        });
        let sent = (0..self.len()).map(|i| {
            let mut sent = Vec::new();
            self.for_each_sent(i, ids, &mut |envelope| {
                sent.push((envelope.to, envelope.message.clone()));
                ControlFlow::Continue(())
            });
            sent
        });
        let mut state = start.assemble(locals.collect(), sent.collect(), events);
        state.zone = self.zone(ids).cloned();
        state
    }

    fn for_each_sent(
        &self,
        i: usize,
        ids: &[ComponentId],
        visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>,
    ) -> bool {
        if self.links.consume() {
            let mut messages = self.in_flight(ids, i).iter();
            return messages
                .any(|(to, bit)| visit(self.messages.envelope(i, (*to).into(), *bit as usize)).is_break());
        }
        let layout = &self.layouts[i];
        let record = self.nodes[i].components.record(layout, ids[i]);
        for receiver in 0..=self.len() {
            for (w, word) in record[layout.out(receiver)].iter().enumerate() {
                let mut bits = *word;
                while bits != 0 {
                    let bit = w * 64 + bits.trailing_zeros() as usize;
                    bits &= bits - 1;
                    if visit(self.messages.envelope(i, receiver, bit)).is_break() {
                        return true;
                    }
                }
            }
        }
        false
    }
}

/// A state in product representation, as predicates see it.
pub(crate) struct StateRef<'a> {
    space: &'a Space,
    ids: &'a [ComponentId],
}

impl Locals for StateRef<'_> {
    fn has_overdue_lease(&self) -> bool {
        self.space.zone(self.ids).is_some_and(|zone| zone.has_overdue_lease())
    }
    fn history_variable(&self, id: usize) -> Option<Vec<u8>> {
        self.space.history_variable(self.ids, id)
    }
    fn consumes_messages(&self) -> bool {
        self.space.links.consume()
    }
    fn len(&self) -> usize {
        self.space.len()
    }
    #[inline]
    fn address(&self, i: usize) -> Address {
        self.space.addresses[i]
    }
    #[inline(always)]
    fn local(&self, i: usize) -> &Local {
        &self.space.nodes[i].locals[self.space.local_of(i, self.ids[i]) as usize].local
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        for i in 0..self.space.len() {
            if self.space.for_each_sent(i, self.ids, visit) {
                return;
            }
        }
    }
}
