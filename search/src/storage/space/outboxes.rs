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
type Message = (u16, u32);

/// The number of an outbox among those of its node.
type OutboxId = u32;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Change {
    Deliver(Message),
    /// Appends the messages of one handler call, which are interned as an outbox too.
    Send(OutboxId),
}

struct Entry {
    outbox: Arc<Outbox<u16, u32>>,
    deliverable: Box<[Message]>,
    /// The same on every machine.
    hash: u64,
}

/// The outboxes of one node.
#[derive(Default)]
pub(super) struct Outboxes {
    entries: Vec<Entry>,
    by_content: AHashMap<Arc<Outbox<u16, u32>>, OutboxId>,
    changes: AHashMap<(OutboxId, Change), OutboxId>,
    /// The messages of each known step that sends any.
    sends: AHashMap<(ComponentId, EventId), OutboxId>,
    /// A hash of `sends`.
    digest: u64,
    bytes: usize,
}

impl Space {
    /// Returns the place of a node's outbox in a state.
    pub(crate) fn outbox_word(&self, node: usize) -> usize {
        self.len() + usize::from(self.faults.is_some()) + node
    }

    fn outbox(&self, ids: &[ComponentId], node: usize) -> &Entry {
        &self.outboxes[node].entries[ids[self.outbox_word(node)] as usize]
    }

    /// Returns the messages in flight from a node.
    pub(crate) fn in_flight(&self, ids: &[ComponentId], node: usize) -> &[Message] {
        self.outbox(ids, node).outbox.as_slice()
    }

    /// Returns the messages that a known step sends.
    pub(crate) fn sent_in(&self, node: usize, component: ComponentId, event: EventId) -> &[Message] {
        let table = &self.outboxes[node];
        table
            .sends
            .get(&(component, event))
            .map_or(&[], |sent| table.entries[*sent as usize].outbox.as_slice())
    }

    /// Returns the contents of a node's outboxes, by number.
    pub(crate) fn outboxes_of(&self, node: usize) -> impl Iterator<Item = &[Message]> {
        self.outboxes[node].entries.iter().map(|entry| entry.outbox.as_slice())
    }

    /// Returns the mask of those of the 64 deliveries from `first` on that can happen at a node.
    pub(super) fn deliverable(&self, ids: &[ComponentId], node: usize, first: EventId) -> u64 {
        let messages = self.outbox(ids, self.base_group(first)).deliverable.iter();
        let own =
            messages.filter(|(to, bit)| usize::from(*to) == node && *bit as usize / 64 == first.bit() / 64);
        own.fold(0, |mask, (_, bit)| mask | 1 << (bit % 64))
    }

    /// Returns the sender and the message that an event takes out of the network.
    pub(super) fn consumed(&self, node: usize, event: EventId) -> Option<(usize, Message)> {
        let from = self.base_group(event);
        (from < self.outboxes.len()).then(|| (from, (node as u16, event.bit() as u32)))
    }

    /// Returns whether a delivery drops earlier messages of its link.
    pub(crate) fn loses_messages(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        let overtakes = |(from, message)| self.outbox(ids, from).outbox.overtakes(self.links, &message);
        self.consumed(node, event).is_some_and(overtakes)
    }

    /// Returns whether a link has held a message that it [may drop unseen](framework::model::Links::may_drop_unseen).
    pub(crate) fn has_unseen_drops(&self) -> bool {
        let mut outboxes = (0..self.outboxes.len()).flat_map(|node| self.outboxes_of(node));
        outboxes.any(|outbox| (0..outbox.len()).any(|place| self.links.may_drop_unseen(outbox, place)))
    }

    /// Returns whether a known step only sends a node's message to itself again.
    pub(super) fn restores_outbox(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        if self.consumed(node, event).is_none_or(|(from, _)| from != node) {
            return false;
        }
        let before = &*self.outbox(ids, node).outbox;
        let changes = self.changes(node, ids[node], event);
        changes.fold(before.clone(), |outbox, (_, change)| self.changed(node, outbox, change)) == *before
    }

    /// Returns the changes of a known step, each with the node whose outbox it changes.
    fn changes(
        &self,
        node: usize,
        component: ComponentId,
        event: EventId,
    ) -> impl Iterator<Item = (usize, Change)> + use<> {
        let delivered = self.consumed(node, event).map(|(from, message)| (from, Change::Deliver(message)));
        let sent = self.outboxes.get(node).and_then(|table| table.sends.get(&(component, event)));
        delivered.into_iter().chain(sent.map(|sent| (node, Change::Send(*sent))))
    }

    fn changed(&self, node: usize, mut outbox: Outbox<u16, u32>, change: Change) -> Outbox<u16, u32> {
        match change {
            Change::Deliver(message) => outbox.deliver(self.links, &message),
            Change::Send(sent) => {
                let sent = self.outboxes[node].entries[sent as usize].outbox.as_slice();
                outbox.send(self.links, sent.iter().copied());
            }
        }
        outbox
    }

    /// Applies a step to the outboxes of a state. Returns `false` if it has to be [learned](Self::learn_outboxes) first.
    pub(super) fn advance_outboxes(&self, ids: &mut [ComponentId], node: usize, event: EventId) -> bool {
        self.changes(node, ids[node], event).all(|(owner, change)| {
            let word = &mut ids[self.outbox_word(owner)];
            self.outboxes[owner].changes.get(&(*word, change)).map(|next| *word = *next).is_some()
        })
    }

    /// Computes and caches the outboxes after a step.
    pub(super) fn learn_outboxes(&mut self, ids: &[ComponentId], node: usize, event: EventId) {
        let mut last = None;
        for (owner, change) in self.changes(node, ids[node], event) {
            let before = match last {
                Some((of, outbox)) if of == owner => outbox,
                _ => ids[self.outbox_word(owner)],
            };
            let known = self.outboxes[owner].changes.get(&(before, change)).copied();
            let after = known.unwrap_or_else(|| {
                let outbox = Outbox::clone(&self.outboxes[owner].entries[before as usize].outbox);
                self.intern_outbox(owner, self.changed(owner, outbox, change))
            });
            self.outboxes[owner].changes.insert((before, change), after);
            last = Some((owner, after));
        }
    }

    /// Records what a step sends. Returns whether that is anything.
    pub(super) fn note_sends(&mut self, node: usize, step: (ComponentId, EventId), sent: &[Message]) -> bool {
        let id = self.outbox_with(node, sent);
        let table = &mut self.outboxes[node];
        let Entry { outbox, hash, .. } = &table.entries[id as usize];
        table.digest = mix(table.digest ^ hash);
        let sends = !outbox.as_slice().is_empty();
        table.sends.extend(sends.then_some((step, id)));
        sends
    }

    /// Interns the outbox that has these messages, except those to unknown addresses.
    pub(super) fn outbox_with(&mut self, node: usize, sent: &[Message]) -> OutboxId {
        let mut outbox = Outbox::default();
        outbox.send(self.links, sent.iter().copied().filter(|(to, _)| usize::from(*to) < self.len()));
        self.intern_outbox(node, outbox)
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
        let id = OutboxId::try_from(table.entries.len()).expect("fewer than 2^32 outboxes");
        table.bytes += 160 + 3 * size_of_val(outbox.as_slice());
        let (deliverable, outbox) = (outbox.deliverable(self.links).copied().collect(), Arc::new(outbox));
        table.by_content.insert(Arc::clone(&outbox), id);
        table.entries.push(Entry { outbox, deliverable, hash });
        id
    }

    /// Returns the part of a state's hash that comes from its outboxes.
    pub(crate) fn outboxes_hash(&self, ids: &[ComponentId]) -> u64 {
        (0..self.outboxes.len()).map(|node| self.outbox(ids, node).hash).fold(0, u64::wrapping_add)
    }

    /// Returns whether the tables have the outboxes of a state.
    pub(crate) fn has_outboxes(&self, ids: &[ComponentId]) -> bool {
        let mut words = self.outboxes.iter().zip(&ids[self.outbox_word(0)..]);
        words.all(|(table, id)| (*id as usize) < table.entries.len())
    }

    /// Returns for each node a hash of what its known steps send, then one of what they do to zones.
    pub(crate) fn sends_hashes(&self) -> impl Iterator<Item = u64> {
        self.outboxes.iter().map(|table| table.digest).chain(self.zones.as_ref().map(|zones| zones.digest()))
    }

    pub(super) fn outbox_bytes(&self) -> usize {
        let bytes =
            |table: &Outboxes| table.bytes + table.changes.capacity() * 24 + table.sends.capacity() * 16;
        self.outboxes.iter().map(bytes).sum()
    }
}

fn mix(hash: u64) -> u64 {
    xxh3_64(&hash.to_le_bytes())
}
