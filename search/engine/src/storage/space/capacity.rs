//! Bounds the number of messages on each link, so that a system which sends forever has finitely many states.
//!
//! A capacity only leaves executions out. A step that waits has not happened yet, and a message that a full link loses is one that never
//! arrives. So every path within the capacity is a path of the system.
//!
//! A full lossy link loses one message, and the search tries each. That covers every execution that fits by losing messages earlier, since
//! a loss can be put off until the room is needed.

use std::collections::BTreeSet;

use ahash::AHashMap;
use framework::model::Outbox;

use super::outboxes::{Message, OutboxId, longest_link, pair};
use super::{ComponentId, EventId, Space};
use crate::config::{Capacity, Overflow};

/// The greatest number of outboxes to which one step may lead. A search that needs more counts as out of memory.
const OUTCOMES_MAX: usize = 20_000;

/// The ways in which full links have lost messages.
#[derive(Default)]
pub(super) struct Losses {
    /// By node, outbox and sends, the outboxes that keep some of the messages which did not fit.
    others: AHashMap<(usize, u64), Box<[OutboxId]>>,
    has_too_many: bool,
    pub(super) bytes: usize,
}

impl Space {
    /// Returns whether full links lose messages.
    pub(crate) fn loses_overflow(&self) -> bool {
        self.capacity.is_some_and(|capacity| capacity.overflow == Overflow::Loses)
    }

    /// Returns whether a full link could lose some of a node's sends, so that they matter even if its outbox stays the same.
    #[inline]
    pub(crate) fn may_lose_sends(&self, node: usize, sent: OutboxId) -> bool {
        self.loses_overflow() && !self.sends(node, sent).is_empty()
    }

    pub(crate) fn merges_overflow(&self) -> bool {
        self.capacity.is_some_and(|capacity| capacity.overflow == Overflow::Merges)
    }

    /// Returns whether a link from a node holds more than its capacity, so that the step to this state has to wait.
    pub(crate) fn is_overfull(&self, ids: &[ComponentId], node: usize) -> bool {
        self.capacity
            .is_some_and(|capacity| longest_link(self.in_flight(ids, node)) > capacity.messages.into())
    }

    /// Returns whether a known step would make a link overfull.
    pub(crate) fn has_to_wait(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        self.capacity.is_some() && {
            let mut after = ids.to_vec();
            self.advance_outboxes(&mut after, node, event) && self.is_overfull(&after, node)
        }
    }

    /// Returns the receiver whose link from a node is the longest, and its length.
    pub(crate) fn fullest_link(&self, ids: &[ComponentId], node: usize) -> Option<(usize, usize)> {
        let links = self.in_flight(ids, node).chunk_by(|a, b| a.0 == b.0);
        links.map(|link| (usize::from(link[0].0), link.len())).max_by_key(|(_, len)| *len)
    }

    /// Returns the further outboxes that a node may have after a known step, besides the one that has lost the newest messages.
    pub(crate) fn other_losses(&self, ids: &[ComponentId], node: usize, event: EventId) -> &[OutboxId] {
        if !self.loses_overflow() {
            return &[];
        }
        let Some(before) = self.outbox_before_sends(ids, node, event) else { return &[] };
        let key = (node, pair(before, self.sent_id(node, ids[node], event)));
        self.losses.others.get(&key).map_or(&[], |others| others)
    }

    /// Returns whether some step has more outcomes than the tables hold.
    pub(crate) fn has_too_many_losses(&self) -> bool {
        self.losses.has_too_many
    }

    /// Computes the outboxes after some sends, and returns the one that has lost the newest messages.
    ///
    /// A full link may lose any of its messages. If it only ever lost the new one, a message could not arrive after a series of lost ones.
    /// Losing more than needed adds nothing, since the link can still do that later.
    pub(super) fn learn_losses(&mut self, node: usize, before: OutboxId, sent: OutboxId) -> OutboxId {
        let Capacity { messages: capacity, .. } = self.capacity.expect("the links have a capacity");
        let is_full = |outbox: &[Message], to: u16| {
            outbox.iter().filter(|(receiver, _)| *receiver == to).count() >= capacity.into()
        };

        let mut oldest = self.outboxes[node].content(before).clone();
        let mut all = BTreeSet::from([oldest.as_slice().to_vec()]);
        for &message @ (to, _) in &self.sends(node, sent).to_vec() {
            if !is_full(oldest.as_slice(), to) {
                oldest.send(self.links, [message]);
            }

            for outbox in std::mem::take(&mut all) {
                if !is_full(&outbox, to) {
                    all.insert(self.with_message(outbox, message));
                    continue;
                }
                for lost in (0..outbox.len()).filter(|place| outbox[*place].0 == to) {
                    all.insert(self.with_message([&outbox[..lost], &outbox[lost + 1..]].concat(), message));
                }
                all.insert(outbox);
            }

            if all.len() > OUTCOMES_MAX {
                self.losses.has_too_many = true;
                all.clear();
            }
        }

        all.remove(oldest.as_slice());
        let mut others = Vec::new();
        for messages in all {
            others.push(self.intern_reached_outbox(node, self.outbox_of(messages)));
        }
        if !others.is_empty() {
            self.losses.bytes += 48 + size_of_val(&others[..]);
            self.losses.others.insert((node, pair(before, sent)), others.into());
        }
        self.intern_reached_outbox(node, oldest)
    }

    /// Returns the outbox after some sends on links that [merge](Overflow::Merges). A retry then never crowds out another message.
    pub(super) fn learn_merges(&mut self, node: usize, before: OutboxId, sent: OutboxId) -> OutboxId {
        let Capacity { messages: capacity, .. } = self.capacity.expect("the links have a capacity");
        let mut messages = self.outboxes[node].content(before).as_slice().to_vec();

        for &message @ (to, _) in self.sends(node, sent) {
            messages.push(message);
            let link = Vec::from_iter((0..messages.len()).filter(|place| messages[*place].0 == to));
            if link.len() > capacity.into() {
                let copy = link.iter().rfind(|place| messages[..**place].contains(&messages[**place]));
                if let Some(copy) = copy {
                    messages.remove(*copy);
                }
            }
        }
        self.intern_reached_outbox(node, self.outbox_of(messages))
    }

    fn with_message(&self, mut messages: Vec<Message>, message: Message) -> Vec<Message> {
        messages.push(message);
        self.outbox_of(messages).as_slice().to_vec()
    }

    fn outbox_of(&self, messages: Vec<Message>) -> Outbox<u16, u32> {
        let mut outbox = Outbox::default();
        outbox.send(self.links, messages);
        outbox
    }
}
