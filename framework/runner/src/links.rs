//! The state of links with guarantees: the order of arrivals, and the messages that the model still has in its network.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;

use framework::Address;
use framework::testing::{Envelope, Links, Payload};

use crate::traffic::Slot;

/// The messages on their way over FIFO links. Each arrival takes the oldest of its link, so pauses and cuts cannot reorder them.
#[derive(Debug, Default)]
pub(crate) struct Queues(BTreeMap<(Address, Address), Queue>);

#[derive(Debug, Default)]
struct Queue {
    messages: VecDeque<(Envelope, Slot)>,
    last_arrival: u64,
}

impl Queues {
    /// Adds a message that is due at `at`, and returns when it arrives: not before those ahead of it.
    pub(crate) fn push(&mut self, envelope: &Envelope, slot: Slot, at: u64) -> u64 {
        let queue = self.0.entry((envelope.from, envelope.to)).or_default();
        queue.messages.push_back((envelope.clone(), slot));
        queue.last_arrival = queue.last_arrival.max(at);
        queue.last_arrival
    }

    pub(crate) fn pop(&mut self, from: Address, to: Address) -> Option<(Envelope, Slot)> {
        self.0.get_mut(&(from, to))?.messages.pop_front()
    }
}

/// The network that predicates see if deliveries consume messages. As in the model, a lost message is one that has not arrived yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Undelivered(BTreeMap<(Address, Address), VecDeque<Payload>>);

impl Undelivered {
    pub(crate) fn send(&mut self, envelope: &Envelope) {
        self.0.entry((envelope.from, envelope.to)).or_default().push_back(envelope.message.clone());
    }

    pub(crate) fn deliver(&mut self, envelope: &Envelope, links: Links) {
        let Some(link) = self.0.get_mut(&(envelope.from, envelope.to)) else { return };
        let is_equal = |message: &Payload| *message == envelope.message;
        // Without an order any copy will do, and the last is found sooner: lost messages pile up at the front.
        let place =
            if links.keep_order() { link.iter().position(is_equal) } else { link.iter().rposition(is_equal) };
        link.drain(place.map_or(0..0, |place| links.removed_by(place)));
    }

    /// Visits the messages whose receivers exist.
    pub(crate) fn visit(
        &self,
        exists: impl Fn(Address) -> bool,
        visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>,
    ) {
        let _stopped =
            self.0.iter().filter(|((_, to), _)| exists(*to)).try_for_each(|(&(from, to), link)| {
                link.iter().try_for_each(|message| visit(&Envelope { from, to, message: message.clone() }))
            });
    }
}
