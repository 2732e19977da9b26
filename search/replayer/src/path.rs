//! A path of a system, in the form in which explaining rules judge it.

use std::collections::BTreeMap;

use framework::testing::predicate::Execution;
use framework::testing::{Envelope, Event};
use search::record::new_messages;
use search::{Delivery, State};

/// The largest number of events that are followed.
const EVENTS_MAX: usize = 10_000;

/// Events from an initial state, with the state before and after each.
#[derive(Clone)]
pub(super) struct Path {
    states: Vec<State>,
    pub(super) events: Vec<Event>,
    /// The event that first sent each message.
    sent_at: BTreeMap<Envelope, usize>,
}

impl Path {
    /// Follows events as far as they are possible.
    pub(super) fn along(initial: State, events: &[Event]) -> Self {
        let sent_at = initial.network().into_iter().map(|sent| (sent, 0)).collect();
        let mut path = Self { states: vec![initial], events: Vec::new(), sent_at };
        path.follow(events);
        path
    }

    /// Continues with those of `events` that come after its own.
    pub(super) fn follow(&mut self, events: &[Event]) {
        events.iter().take(EVENTS_MAX).skip(self.events.len()).try_for_each(|event| self.push(event));
    }

    pub(super) fn push(&mut self, event: &Event) -> Option<()> {
        let (before, from) = (self.states.last()?, event.node());
        let after = before.step(event, &Delivery::default()).ok()?;
        for (to, message) in new_messages(before, &after, from) {
            self.sent_at.entry(Envelope { from, to, message }).or_insert(self.states.len());
        }
        self.states.push(after);
        self.events.push(event.clone());
        Some(())
    }

    pub(super) fn execution(&self) -> Execution<'_> {
        let mut path = Execution::new(self.states[0].view());
        for (event, after) in self.events.iter().zip(&self.states[1..]) {
            let handled = match event {
                Event::Crash { during: Some(interrupted), .. } => &*interrupted.event,
                event => event,
            };
            let sent = if let Event::Deliver(envelope) = handled {
                self.sent_at.get(envelope).copied()
            } else {
                None
            };
            path.push(event, sent, after.view());
        }
        path
    }
}
