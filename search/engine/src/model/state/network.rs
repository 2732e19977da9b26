//! The network of a [`State`]: sending, consuming and dropping messages.

use std::sync::Arc;

use framework::Address;
use framework::order;
use framework::sorted::SortedMap;
use framework::testing::{Envelope, Event, Links, Payload};

use super::{Sent, State};

impl State {
    /// Returns the guarantees of the system's links.
    pub fn links(&self) -> Links {
        self.links
    }

    /// Returns the messages in the network, sorted; those of a link that keeps their order are in that order.
    pub fn network(&self) -> Vec<Envelope> {
        let of_sender = |(i, &from)| {
            self.in_flight(i).map(move |(to, message)| Envelope { from, to: *to, message: message.clone() })
        };
        let mut network: Vec<Envelope> = self.addresses.iter().enumerate().flat_map(of_sender).collect();
        order::sort_by_key(&mut network, |envelope| envelope.from);
        network
    }

    /// Returns the messages from node `i`, in canonical order.
    pub(crate) fn in_flight(&self, i: usize) -> Box<dyn Iterator<Item = &(Address, Payload)> + '_> {
        match self.outboxes.get(i) {
            Some(outbox) => Box::new(outbox.as_slice().iter()),
            None => Box::new(self.sent[i].iter()),
        }
    }

    /// Returns the most messages on one link, if links consume them.
    pub fn longest_link(&self) -> usize {
        let links = self.outboxes.iter().flat_map(|outbox| outbox.as_slice().chunk_by(|a, b| a.0 == b.0));
        links.map(<[_]>::len).max().unwrap_or(0)
    }

    /// Returns the message that has to arrive before one from node `i`.
    pub(super) fn blocker(&self, i: usize, message: &(Address, Payload)) -> Option<&Payload> {
        self.outboxes.get(i)?.blocker(self.links, message)
    }

    /// Adds messages from node `i`.
    pub(crate) fn send(&mut self, i: usize, mut sent: Vec<(Address, Payload)>) {
        if let Some(outbox) = self.outboxes.get_mut(i).filter(|_| !sent.is_empty()) {
            // Messages to unknown addresses would pile up forever.
            sent.retain(|(to, _)| self.addresses.contains(to));
            Arc::make_mut(outbox).send(self.links, sent.iter().cloned());
        }
        if sent.iter().any(|message| !self.sent[i].contains(message)) {
            self.sent[i].extend(sent);
        }
    }

    /// Removes the message of an event, if links consume messages.
    pub(crate) fn consume(&mut self, event: &Event) {
        match event {
            Event::Crash { during: Some(interrupted), .. } => self.consume(&interrupted.event),
            Event::Deliver(Envelope { from, to, message }) if self.links.consume() => {
                let Some(i) = self.addresses.iter().position(|address| address == from) else { return };
                Arc::make_mut(&mut self.outboxes[i]).deliver(self.links, &(*to, message.clone()));
                self.sent[i] = self.in_flight(i).cloned().collect();
            }
            _ => {}
        }
    }

    /// Removes all messages of node `i`.
    pub(super) fn unsend(&mut self, i: usize) {
        self.sent[i] = Sent::default();
        self.outboxes.get_mut(i).into_iter().for_each(|outbox| *outbox = Arc::default());
    }

    pub(super) fn clear_network(&mut self) {
        self.sent.fill(Sent::default());
        self.outboxes.fill(Arc::default());
    }

    /// Takes every message out of the network. A message that is sent again afterwards is in the network again.
    /// (DSLabs `dropPendingMessages`)
    pub fn drop_pending_messages(&mut self) {
        self.drop_messages(|_| true);
    }

    /// Takes the messages out of the network for which `which` is true.
    pub fn drop_messages(&mut self, which: impl Fn(&Envelope) -> bool) {
        let (gone, kept): (Vec<Envelope>, Vec<Envelope>) = self.network().into_iter().partition(which);
        if gone.is_empty() {
            return;
        }
        Arc::make_mut(&mut self.past).drops.extend(gone.iter().map(|it| (self.depth, it.clone())));
        let dropped = Arc::make_mut(&mut self.dropped);
        dropped.extend(gone);
        if !self.links.consume() {
            order::sort_by(dropped, Ord::cmp);
            dropped.dedup();
        }
        self.clear_network();
        for i in 0..self.addresses.len() {
            let own = kept.iter().filter(|it| it.from == self.addresses[i]);
            self.send(i, own.map(|it| (it.to, it.message.clone())).collect());
        }
    }

    /// Returns the messages that were dropped and not put back.
    pub(crate) fn dropped(&self) -> impl Iterator<Item = &Envelope> {
        self.dropped.iter()
    }

    /// Puts back the dropped messages for which `which` is true, as if they were sent again. Returns their number.
    pub fn undrop(&mut self, which: impl Fn(&Envelope) -> bool) -> usize {
        let back: Vec<Envelope> = Arc::make_mut(&mut self.dropped).extract_if(.., |e| which(e)).collect();
        let mut is_back = SortedMap::new();
        back.iter().for_each(|envelope| *is_back.entry(envelope).or_insert(0_usize) += 1);
        // A message that was dropped at several depths comes back from the last of them.
        let drops = &mut Arc::make_mut(&mut self.past).drops;
        drops.reverse();
        drops
            .retain(|(_, it)| is_back.get_mut(it).filter(|left| **left > 0).map(|left| *left -= 1).is_none());
        drops.reverse();
        for envelope in &back {
            if let Some(i) = self.addresses.iter().position(|a| *a == envelope.from) {
                self.send(i, vec![(envelope.to, envelope.message.clone())]);
            }
        }
        back.len()
    }

    /// Puts back all dropped messages and returns their number. (DSLabs `undropMessages`)
    pub fn undrop_messages(&mut self) -> usize {
        self.undrop(|_| true)
    }

    /// Puts back the dropped messages of one sender and returns their number. (DSLabs `undropMessagesFrom`)
    pub fn undrop_messages_from(&mut self, from: Address) -> usize {
        self.undrop(|envelope| envelope.from == from)
    }

    /// Puts back the dropped messages to one receiver and returns their number. (DSLabs `undropMessagesTo`)
    pub fn undrop_messages_to(&mut self, to: Address) -> usize {
        self.undrop(|envelope| envelope.to == to)
    }
}
