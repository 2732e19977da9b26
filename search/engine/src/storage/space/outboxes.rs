//! The messages in flight on links that consume them: one more word of a state for each sender.
//!
//! Components then have empty sent sets. A step changes the outbox of its message's sender and that of its node, and both
//! changes are cached.

use std::sync::Arc;

use ahash::AHashMap;
use framework::model::Outbox;
use xxhash_rust::xxh3::xxh3_64;

use super::{ComponentId, EventId, Space};

/// A message of some sender: its receiver, and its number on that link.
pub(super) type Message = (u16, u32);

/// The number of an outbox among those of its node.
pub(crate) type OutboxId = u32;

/// Stands for an outbox that was not computed yet, and for the sends of a step that has none.
pub(crate) const NO_OUTBOX: OutboxId = OutboxId::MAX;

/// A message of an outbox that can arrive next.
#[derive(Clone, Copy)]
pub(super) struct Arrival {
    pub(super) to: u16,
    pub(super) bit: u32,
    /// The outbox afterwards, or [`NO_OUTBOX`].
    pub(super) after: OutboxId,
}

/// The outboxes of one node. The inner loop reads only the flat tables.
pub(super) struct Outboxes {
    contents: Vec<Arc<Outbox<u16, u32>>>,
    /// The same on every machine.
    pub(super) hashes: Vec<u64>,
    /// The arrivals of outbox `i` are those from `first_arrival[i]` to `first_arrival[i + 1]`.
    first_arrival: Vec<u32>,
    arrivals: Vec<Arrival>,
    by_content: AHashMap<Arc<Outbox<u16, u32>>, OutboxId>,
    /// By an outbox and the messages of one handler call, which are interned as an outbox too, the outbox that has both.
    appended: AHashMap<u64, OutboxId>,
    /// A hash of the messages of all known steps.
    digest: u64,
    bytes: usize,
}

impl Outboxes {
    pub(super) fn new() -> Self {
        Self {
            contents: Vec::new(),
            hashes: Vec::new(),
            first_arrival: vec![0],
            arrivals: Vec::new(),
            by_content: AHashMap::new(),
            appended: AHashMap::new(),
            digest: 0,
            bytes: 0,
        }
    }

    pub(super) fn content(&self, id: OutboxId) -> &Outbox<u16, u32> {
        &self.contents[id as usize]
    }

    #[inline]
    pub(super) fn arrivals(&self, id: OutboxId) -> &[Arrival] {
        let id = id as usize;
        &self.arrivals[self.first_arrival[id] as usize..self.first_arrival[id + 1] as usize]
    }

    /// Returns each outbox that a known step has added messages to, with those messages. The order is arbitrary.
    pub(super) fn appends(&self) -> impl Iterator<Item = (OutboxId, OutboxId)> {
        self.appended.keys().map(|pair| ((pair >> 32) as OutboxId, *pair as OutboxId))
    }

    /// Returns the place of a message among all arrivals, if it can arrive next.
    fn place_of(&self, id: OutboxId, message: Message) -> Option<usize> {
        let place = self.arrivals(id).iter().position(|arrival| (arrival.to, arrival.bit) == message)?;
        Some(self.first_arrival[id as usize] as usize + place)
    }

    /// Returns an outbox after a delivery, if that is known. A search that keeps the messages itself delivers some that are not there.
    fn after_arrival(&self, id: OutboxId, message: Message) -> Option<OutboxId> {
        let after = self.place_of(id, message).map_or(id, |place| self.arrivals[place].after);
        (after != NO_OUTBOX).then_some(after)
    }

    /// Returns an outbox after a handler's sends, if that is known.
    #[inline]
    pub(super) fn after_sends(&self, id: OutboxId, sent: OutboxId) -> Option<OutboxId> {
        if sent == NO_OUTBOX { Some(id) } else { self.appended.get(&pair(id, sent)).copied() }
    }
}

/// Returns two numbers as one key, which is hashed in one step.
#[inline]
pub(super) fn pair(id: OutboxId, sent: OutboxId) -> u64 {
    u64::from(id) << 32 | u64::from(sent)
}

impl Space {
    /// Returns the place of a node's outbox in a state.
    #[inline]
    pub(crate) fn outbox_word(&self, node: usize) -> usize {
        self.len() + usize::from(self.faults.is_some()) + node
    }

    fn outbox(&self, ids: &[ComponentId], node: usize) -> &Outbox<u16, u32> {
        self.outboxes[node].content(ids[self.outbox_word(node)])
    }

    /// Returns the messages in flight from a node.
    pub(crate) fn in_flight(&self, ids: &[ComponentId], node: usize) -> &[Message] {
        self.outbox(ids, node).as_slice()
    }

    /// Returns the messages of a [`Successor`](super::Successor) of a node.
    pub(crate) fn sends(&self, node: usize, sent: OutboxId) -> &[Message] {
        if sent == NO_OUTBOX { &[] } else { self.outboxes[node].content(sent).as_slice() }
    }

    /// Returns the messages that a known step sends.
    pub(crate) fn sent_in(&self, node: usize, component: ComponentId, event: EventId) -> &[Message] {
        self.sends(node, self.sent_id(node, component, event))
    }

    pub(super) fn sent_id(&self, node: usize, component: ComponentId, event: EventId) -> OutboxId {
        let step = self.nodes[node].components.step(&self.layouts[node], component, event);
        step.map_or(NO_OUTBOX, |successor| successor.sent)
    }

    /// Returns the contents of a node's outboxes, by number.
    pub(crate) fn outboxes_of(&self, node: usize) -> impl Iterator<Item = &[Message]> {
        self.outboxes[node].contents.iter().map(|outbox| outbox.as_slice())
    }

    /// Returns the mask of those of the 64 deliveries from `first` on that can happen at a node.
    pub(super) fn deliverable(&self, ids: &[ComponentId], node: usize, first: EventId) -> u64 {
        let from = self.base_group(first);
        let arrivals = self.outboxes[from].arrivals(ids[self.outbox_word(from)]).iter();
        let own =
            arrivals.filter(|it| usize::from(it.to) == node && it.bit as usize / 64 == first.bit() / 64);
        own.fold(0, |mask, arrival| mask | 1 << (arrival.bit % 64))
    }

    /// Returns the sender and the message that an event takes out of the network.
    pub(super) fn consumed(&self, node: usize, event: EventId) -> Option<(usize, Message)> {
        let from = self.base_group(event);
        (from < self.outboxes.len()).then(|| (from, (node as u16, event.bit() as u32)))
    }

    /// Returns whether a delivery drops earlier messages of its link.
    pub(crate) fn loses_messages(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        let overtakes = |(from, message)| self.outbox(ids, from).overtakes(self.links, &message);
        self.consumed(node, event).is_some_and(overtakes)
    }

    /// Returns whether a link has held a message that it [may drop unseen](framework::model::Links::may_drop_unseen).
    pub(crate) fn has_unseen_drops(&self) -> bool {
        let mut outboxes = (0..self.outboxes.len()).flat_map(|node| self.outboxes_of(node));
        outboxes.any(|outbox| (0..outbox.len()).any(|place| self.links.may_drop_unseen(outbox, place)))
    }

    /// Returns whether a known step only sends a node's message to itself again.
    pub(super) fn restores_outbox(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        let Some((_, message)) = self.consumed(node, event).filter(|(from, _)| *from == node) else {
            return false;
        };

        let before = self.outbox(ids, node);
        let mut after = before.clone();
        after.deliver(self.links, &message);
        after.send(self.links, self.sent_in(node, ids[node], event).iter().copied());
        after == *before
    }

    /// Returns a node's outbox between the delivery and the sends of a step, if that is known.
    pub(super) fn outbox_before_sends(
        &self,
        ids: &[ComponentId],
        node: usize,
        event: EventId,
    ) -> Option<OutboxId> {
        let own = ids[self.outbox_word(node)];
        match self.consumed(node, event) {
            Some((from, message)) if from == node => self.outboxes[node].after_arrival(own, message),
            _ => Some(own),
        }
    }

    /// Applies a step to the outboxes of a state. Returns `false` if it has to be [learned](Self::learn_outboxes) first.
    pub(super) fn advance_outboxes(&self, ids: &mut [ComponentId], node: usize, event: EventId) -> bool {
        if self.outboxes.is_empty() {
            return true;
        }

        if let Some((from, message)) = self.consumed(node, event) {
            let word = &mut ids[self.outbox_word(from)];
            let Some(after) = self.outboxes[from].after_arrival(*word, message) else { return false };
            *word = after;
        }

        let sent = self.sent_id(node, ids[node], event);
        let word = &mut ids[self.outbox_word(node)];
        let Some(after) = self.outboxes[node].after_sends(*word, sent) else { return false };
        *word = after;
        true
    }

    /// Computes and caches the outboxes after a step. Checkpoints rely on the order in which this numbers them.
    pub(super) fn learn_outboxes(&mut self, ids: &[ComponentId], node: usize, event: EventId) {
        if self.outboxes.is_empty() {
            return;
        }

        if let Some((from, message)) = self.consumed(node, event) {
            self.learn_arrival(from, ids[self.outbox_word(from)], message);
        }

        let before = self.outbox_before_sends(ids, node, event).expect("the delivery was just learned");
        self.learn_sends(node, before, self.sent_id(node, ids[node], event));
    }

    fn learn_arrival(&mut self, from: usize, before: OutboxId, message: Message) {
        let table = &self.outboxes[from];
        let place = table.place_of(before, message);
        let Some(place) = place.filter(|place| table.arrivals[*place].after == NO_OUTBOX) else { return };

        let mut outbox = table.content(before).clone();
        outbox.deliver(self.links, &message);
        self.outboxes[from].arrivals[place].after = self.intern_reached_outbox(from, outbox);
    }

    fn learn_sends(&mut self, node: usize, before: OutboxId, sent: OutboxId) {
        let table = &self.outboxes[node];
        if table.after_sends(before, sent).is_some() {
            return;
        }

        let after = if self.loses_overflow() {
            self.learn_losses(node, before, sent)
        } else if self.merges_overflow() {
            self.learn_merges(node, before, sent)
        } else {
            let mut outbox = table.content(before).clone();
            outbox.send(self.links, self.sends(node, sent).iter().copied());
            self.intern_reached_outbox(node, outbox)
        };
        self.outboxes[node].appended.insert(pair(before, sent), after);
    }

    /// Interns what a step sends. Returns [`NO_OUTBOX`] if that is nothing.
    pub(super) fn note_sends(&mut self, node: usize, sent: &[Message]) -> OutboxId {
        let id = self.outbox_with(node, sent);
        let table = &mut self.outboxes[node];
        table.digest = mix(table.digest ^ table.hashes[id as usize]);

        let messages = table.content(id).as_slice();
        self.longest_burst = self.longest_burst.max(longest_link(messages));
        if messages.is_empty() { NO_OUTBOX } else { id }
    }

    /// Interns the outbox that has these messages, except those to unknown addresses.
    pub(super) fn outbox_with(&mut self, node: usize, sent: &[Message]) -> OutboxId {
        let mut outbox = Outbox::default();
        outbox.send(self.links, sent.iter().copied().filter(|(to, _)| usize::from(*to) < self.len()));
        self.intern_outbox(node, outbox)
    }

    /// Interns the outbox of a state, with its images under symmetry.
    pub(super) fn intern_reached_outbox(&mut self, node: usize, outbox: Outbox<u16, u32>) -> OutboxId {
        let id = self.intern_outbox(node, outbox);
        self.include_reached_outbox(node, id);
        id
    }

    fn intern_outbox(&mut self, node: usize, outbox: Outbox<u16, u32>) -> OutboxId {
        let table = &mut self.outboxes[node];
        if let Some(id) = table.by_content.get(&outbox) {
            return *id;
        }

        // An unordered outbox is sorted by numbers, which are not content.
        let hash = mix(outbox.as_slice().iter().fold(self.nodes[node].salt, |hash, (to, bit)| {
            let message = self.messages.hash(node, usize::from(*to), *bit as usize);
            message.wrapping_add(if self.links.keep_order() { mix(hash) } else { hash })
        }));
        table.hashes.push(hash);

        let arrivals = outbox.deliverable(self.links).map(|&(to, bit)| Arrival { to, bit, after: NO_OUTBOX });
        table.arrivals.extend(arrivals);
        table.first_arrival.push(u32::try_from(table.arrivals.len()).expect("fewer than 2^32 arrivals"));

        let id = OutboxId::try_from(table.contents.len()).expect("fewer than 2^32 outboxes");
        table.bytes += 120 + 2 * size_of_val(outbox.as_slice());
        let outbox = Arc::new(outbox);
        table.by_content.insert(Arc::clone(&outbox), id);
        table.contents.push(outbox);
        id
    }

    /// Returns the part of a state's hash that comes from its outboxes.
    #[inline]
    pub(crate) fn outboxes_hash(&self, ids: &[ComponentId]) -> u64 {
        let words = &ids[self.outbox_word(0)..];
        let mut sum = 0_u64;
        for (node, table) in self.outboxes.iter().enumerate() {
            sum = sum.wrapping_add(table.hashes[words[node] as usize]);
        }
        sum
    }

    /// Returns whether the tables have the outboxes of a state.
    pub(crate) fn has_outboxes(&self, ids: &[ComponentId]) -> bool {
        let mut words = self.outboxes.iter().zip(&ids[self.outbox_word(0)..]);
        words.all(|(table, id)| (*id as usize) < table.contents.len())
    }

    /// Returns for each node a hash of what its known steps send, then one of what they do to zones.
    pub(crate) fn sends_hashes(&self) -> impl Iterator<Item = u64> {
        self.outboxes.iter().map(|table| table.digest).chain(self.zones.as_ref().map(|zones| zones.digest()))
    }

    pub(super) fn outbox_bytes(&self) -> usize {
        let bytes = |table: &Outboxes| {
            table.bytes + table.arrivals.capacity() * size_of::<Arrival>() + table.appended.capacity() * 20
        };
        self.outboxes.iter().map(bytes).sum::<usize>() + self.losses.bytes
    }
}

/// Returns the greatest number of messages that one receiver has in an outbox.
pub(super) fn longest_link(messages: &[Message]) -> usize {
    messages.chunk_by(|a, b| a.0 == b.0).map(<[Message]>::len).max().unwrap_or(0)
}

fn mix(hash: u64) -> u64 {
    xxh3_64(&hash.to_le_bytes())
}
