//! A path of a system, in the form in which explaining rules judge it.

use std::collections::BTreeMap;

use framework::Address;
use framework::testing::predicate::Execution;
use framework::testing::{Envelope, Event, Payload};
use search::record::new_messages;
use search::{Delivery, State};

/// The largest number of events that are followed.
const EVENTS_MAX: usize = 10_000;

/// Events from an initial state, with the state before and after each.
#[derive(Clone)]
pub(super) struct Path {
    /// The number of events that were [forgotten](Self::slide).
    first: usize,
    states: Vec<State>,
    pub(super) events: Vec<Event>,
    /// The event that first sent each message.
    sent_at: BTreeMap<Envelope, usize>,
}

impl Path {
    /// Follows events as far as they are possible.
    pub(super) fn along(initial: State, events: &[Event]) -> Self {
        let sent_at = initial.network().into_iter().map(|sent| (sent, 0)).collect();
        let mut path = Self { first: 0, states: vec![initial], events: Vec::new(), sent_at };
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
        let sent = new_messages(before, &after, from);
        self.append(event, sent, after);
        Some(())
    }

    /// Continues with those of `events` that come after its own, whose handlers are known to return. Keeps only the last `kept` events.
    pub(super) fn slide(&mut self, events: &[Event], kept: usize) {
        for event in events.iter().skip(self.last()) {
            let mut state = self.states[self.events.len()].clone();
            let Some(sent) = state.repeat(event) else { break };
            self.append(event, sent, state);
        }

        let forgotten = self.events.len().saturating_sub(kept);
        self.states.drain(..forgotten);
        self.events.drain(..forgotten);
        self.first += forgotten;
    }

    fn append(&mut self, event: &Event, sent: Vec<(Address, Payload)>, after: State) {
        self.states.push(after);
        self.events.push(event.clone());

        let number = self.last();
        for (to, message) in sent {
            self.sent_at.entry(Envelope { from: event.node(), to, message }).or_insert(number);
        }
    }

    /// The number of the last event.
    pub(super) fn last(&self) -> usize {
        self.first + self.events.len()
    }

    pub(super) fn execution(&self) -> Execution<'_> {
        let mut path = Execution::window(self.first, self.states[0].view());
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
