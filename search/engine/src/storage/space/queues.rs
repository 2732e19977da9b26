//! The steps of a state on links that consume messages, read from the tables without scanning any link.
//!
//! An outbox lists the messages that can arrive next, and a step changes at most three words. Say that server1 has `Ping` and `Stop` in
//! flight to server2, which answers with `Pong`:
//!
//! ```text
//!                      server1  server2  outbox of server1   outbox of server2
//! before               c0       c0       o2: [Ping, Stop]    o0: []
//! the arrivals of o2                     o1: [Stop]
//! the row of c0                 c1                           (sends o3: [Pong])
//! o0 followed by o3                                          o3: [Pong]
//! ```
//!
//! So a step takes three lookups. A state's hash is the sum of those of its words, and changes by three differences.

use super::outboxes::{NO_OUTBOX, OutboxId};
use super::{ComponentId, EventId, Space};

/// An event that may change a state.
#[derive(Clone, Copy)]
pub(crate) struct Enabled {
    pub(crate) node: u16,
    /// The node whose outbox has the message; the node itself for its own events.
    sender: u16,
    pub(crate) event: EventId,
    /// That outbox without the message, or [`NO_OUTBOX`].
    delivered: OutboxId,
}

/// The words that a step changes.
#[derive(Clone, Copy)]
pub(crate) struct Change {
    node: u16,
    sender: u16,
    component: ComponentId,
    outbox_of_sender: OutboxId,
    outbox_of_node: OutboxId,
    /// The amount by which it changes the hash of the state.
    pub(crate) hash: u64,
}

/// The entry of the tables for an enabled event.
#[derive(Clone, Copy)]
pub(crate) enum Lookup {
    /// Its handler has not run on this component.
    Unresolved,
    /// The outboxes after it were not computed.
    Unlearned,
    /// It changes nothing: the node is down, say, or only sends itself the message that it has received.
    Stutters,
    Changes(Change),
}

impl Enabled {
    /// Returns whether it delivers a message of another node.
    #[inline]
    pub(crate) fn is_from_other(self) -> bool {
        self.sender != self.node
    }
}

impl Change {
    /// Turns the words of a state into those of its successor. `outboxes` is the place of the first outbox.
    #[inline(always)]
    pub(crate) fn apply(&self, words: &mut [ComponentId], outboxes: usize) {
        words[usize::from(self.node)] = self.component;
        words[outboxes + usize::from(self.sender)] = self.outbox_of_sender;
        words[outboxes + usize::from(self.node)] = self.outbox_of_node;
    }
}

impl Space {
    /// Returns whether a state consists of components and outboxes alone, and a node's own events depend on its component alone.
    pub(crate) fn has_only_queues(&self) -> bool {
        self.links.consume() && self.width() == 2 * self.len() && !self.shares_budget
    }

    /// Returns whether messages from one node can reach another.
    #[inline]
    pub(crate) fn is_connected(&self, from: usize, to: usize) -> bool {
        self.connected[from * self.len() + to]
    }

    /// Returns the receivers for which a node has a message in flight, perhaps with repetitions.
    #[inline]
    pub(crate) fn awaiting(&self, ids: &[ComponentId], from: usize) -> impl Iterator<Item = usize> {
        self.outboxes[from].arrivals(ids[self.outbox_word(from)]).iter().map(|arrival| arrival.to.into())
    }

    /// Replaces `enabled` by the events that may change a state of a system that has [only queues](Self::has_only_queues). They are in
    /// the order of [`for_each_step`](Self::for_each_step).
    ///
    /// Of the nodes before `last_moved`, it lists only the deliveries of that node's messages. Their other events were enabled before its
    /// step, and commute with that. Returns one of those that delivers a message of another node.
    #[inline]
    pub(crate) fn list_enabled(
        &self,
        ids: &[ComponentId],
        last_moved: usize,
        enabled: &mut Vec<Enabled>,
    ) -> Option<Enabled> {
        let nodes = self.len();
        let mut skipped = None;
        enabled.clear();

        for sender in 0..nodes {
            let outbox = ids[nodes + sender];
            for arrival in self.outboxes[sender].arrivals(outbox) {
                let node = usize::from(arrival.to);
                let waits = self.has_choices() && self.local(node, ids[node]).is_choosing();
                let event = EventId::new(sender, arrival.bit as usize);
                if !self.is_connected(sender, node) || waits {
                    continue;
                }

                let delivery =
                    Enabled { node: arrival.to, sender: sender as u16, event, delivered: arrival.after };
                if node >= last_moved || sender == last_moved {
                    enabled.push(delivery);
                } else if sender != node {
                    skipped = Some(delivery);
                }
            }
            if sender < last_moved {
                continue;
            }

            let layout = &self.layouts[sender];
            let record = self.nodes[sender].components.record(layout, ids[sender]);
            let no_ops = layout.no_op(self.own_group());
            for (word, timers) in record[layout.timers()].iter().enumerate() {
                let mut bits = timers & !record[no_ops + word];
                while bits != 0 {
                    let event = EventId::new(self.own_group(), word * 64 + bits.trailing_zeros() as usize);
                    bits &= bits - 1;
                    let node = sender as u16;
                    enabled.push(Enabled { node, sender: node, event, delivered: outbox });
                }
            }
        }

        enabled.sort_unstable_by_key(|it| u64::from(it.node) << 32 | u64::from(it.event.0));
        skipped
    }

    /// Looks up the effect of an enabled event.
    #[inline(always)]
    pub(crate) fn look_up(&self, ids: &[ComponentId], enabled: Enabled) -> Lookup {
        let Enabled { node, sender, event, delivered } = enabled;
        let i = usize::from(node);
        let components = &self.nodes[i].components;
        let Some(successor) = components.step(&self.layouts[i], ids[i], event) else {
            let is_ignored = components.ignores(&self.layouts[i], ids[i], event);
            return if is_ignored { Lookup::Stutters } else { Lookup::Unresolved };
        };
        if delivered == NO_OUTBOX {
            return Lookup::Unlearned;
        }

        let outboxes = &ids[self.len()..];
        let before_sends = if sender == node { delivered } else { outboxes[i] };
        let Some(outbox_of_node) = self.outboxes[i].after_sends(before_sends, successor.sent) else {
            return Lookup::Unlearned;
        };
        // A full link could also have lost another message than the new one.
        if sender == node
            && successor.id == ids[i]
            && outbox_of_node == outboxes[i]
            && !self.may_lose_sends(i, successor.sent)
        {
            return Lookup::Stutters;
        }

        let difference = |hashes: &[u64], before: u32, after: u32| {
            hashes[after as usize].wrapping_sub(hashes[before as usize])
        };
        let of_node = successor.hash.wrapping_sub(components.hash(ids[i]));
        let from = usize::from(sender);
        let of_delivery = difference(&self.outboxes[from].hashes, outboxes[from], delivered);
        let of_sends = difference(&self.outboxes[i].hashes, before_sends, outbox_of_node);
        Lookup::Changes(Change {
            node,
            sender,
            component: successor.id,
            outbox_of_sender: delivered,
            outbox_of_node,
            hash: of_node.wrapping_add(of_delivery).wrapping_add(of_sends),
        })
    }
}
