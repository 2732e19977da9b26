//! The messages that were sent, by the numbers under which the logs name them.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};

use framework::Address;
use framework::testing::{Envelope, Links, Sent};

use super::origin::Recording;
use super::tape::Next;
use crate::log::LogError;
use crate::record::Event;
use crate::transport::Order;

/// The name of a message in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct MessageId {
    /// The number of the sender.
    pub(super) sender: usize,
    /// The start of the sender in which it was sent.
    pub(super) start: u64,
    /// Its place among all messages since then, from 1.
    pub(super) number: u64,
}

/// A message that a node got in the run, and that was not sent again yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Awaited {
    pub(super) id: MessageId,
    /// The number of changes that the sender had saved then.
    pub(super) saved: u64,
}

/// The messages that will still arrive, and some that will not.
#[derive(Debug)]
pub(super) struct Network {
    pub(super) links: Links,
    order: Order,
    /// The messages that have arrived and will again, although the links forbid it.
    repeated: HashSet<MessageId>,
    /// The number of times that each message still arrives. So a message is kept exactly as long as it is needed.
    expected: HashMap<MessageId, u32>,
    /// The messages on their way, and the event that sent each.
    sent: HashMap<MessageId, (Envelope, u64)>,
    /// Messages between nodes that never arrived in the run. In the model they still may.
    lost: VecDeque<(Envelope, u64)>,
}

impl Network {
    /// Reads from the logs which messages arrive.
    pub(super) fn expecting(
        logs: &BTreeMap<Address, Recording>,
        numbers: &BTreeMap<Address, usize>,
        links: Links,
    ) -> Result<Self, LogError> {
        let mut expected = HashMap::new();
        for recording in logs.values() {
            let mut tape = recording.tape()?;
            loop {
                let batch = match tape.next()? {
                    Next::File { .. } => continue,
                    Next::Batch(batch) => batch,
                    Next::End => break,
                };
                for event in batch.events {
                    if let Event::Deliver { from, start, number, .. } = event
                        && let Some(sender) = numbers.get(&from)
                    {
                        *expected.entry(MessageId { sender: *sender, start, number }).or_insert(0) += 1;
                    }
                }
            }
        }
        Ok(Self {
            links,
            order: Order::new(links),
            repeated: HashSet::new(),
            expected,
            sent: HashMap::new(),
            lost: VecDeque::new(),
        })
    }

    /// Adds what a node has sent in an event. `before` is its last message before that.
    pub(super) fn send(&mut self, from: Address, before: MessageId, sent: Vec<Sent>, event: u64) {
        for (number, (to, message)) in (before.number + 1..).zip(sent) {
            let id = MessageId { number, ..before };
            let envelope = Envelope { from, to, message };
            if self.expected.contains_key(&id) {
                self.sent.insert(id, (envelope, event));
            } else {
                self.lost.push_back((envelope, event));
            }
        }
    }

    /// Returns a message that arrives, and the event that sent it; `None` if it was not sent.
    pub(super) fn deliver(&mut self, id: MessageId) -> Option<(Envelope, u64)> {
        let left = self.expected.get_mut(&id).filter(|_| self.sent.contains_key(&id))?;
        *left -= 1;
        if *left > 0 {
            return self.sent.get(&id).cloned();
        }
        self.expected.remove(&id);
        self.sent.remove(&id)
    }

    /// Returns how the arrival that [`deliver`](Self::deliver) just made breaks the guarantees of the links, if it does.
    pub(super) fn breach(&mut self, id: MessageId, envelope: &Envelope) -> Option<&'static str> {
        if self.repeated.contains(&id) {
            return Some("twice");
        }
        if self.links.consume() && self.expected.contains_key(&id) {
            self.repeated.insert(id);
        }
        (!self.order.admits(envelope.from, envelope.to, id.start, id.number)).then_some("after a later one")
    }

    /// The messages that were sent up to an event and will still arrive, in each sender's order.
    pub(super) fn still_arriving(&self, event: u64) -> impl Iterator<Item = &Envelope> {
        let sorted: BTreeMap<_, _> = self.sent.iter().filter(|(id, _)| !self.repeated.contains(id)).collect();
        sorted.into_values().filter(move |(_, sent_at)| *sent_at <= event).map(|(envelope, _)| envelope)
    }

    /// Forgets lost messages that were sent before an event.
    pub(super) fn forget_lost(&mut self, event: u64) {
        let old = self.lost.partition_point(|(_, sent_at)| *sent_at < event);
        self.lost.drain(..old);
    }

    /// The messages that were sent before an event and have not arrived, with the time when they were sent.
    pub(super) fn on_their_way(&self) -> impl Iterator<Item = &(Envelope, u64)> {
        self.sent.values().chain(&self.lost)
    }
}
