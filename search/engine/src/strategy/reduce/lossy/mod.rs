//! Dominance on links that consume messages, and may lose them.
//!
//! Such a link can lose whatever it has too much of. So a state simulates every state with the same tuple whose messages are a
//! sub-multiset of its own, or a subsequence where links keep the order ([`inclusion`]). An ignored delivery only leads to such a state.
//!
//! Retries would still make ever larger networks. So a network can hold *unlimited copies* of messages, and gets those of all that a node
//! can send in a loop ([`loops`]). A trace repeats the loop as often as it needs to ([`unroll`]).
//!
//! Source: the simple regular expressions of Abdulla, Collomb-Annichini, Bouajjani and Jonsson, "Using forward reachability analysis for
//! verification of lossy channel systems" (FMSD 2004).

pub(super) mod inclusion;
pub(super) mod loops;
#[cfg(test)]
mod tests;
mod unroll;

use std::ops::Range;

use framework::testing::Links;

use super::effects::{Effects, Message, MessageId};

/// A message in flight, with two flags. A network lists its entries in the order of sending.
pub(super) type Entry = u16;

/// The flag of an entry that stands for any number of copies.
pub(super) const UNLIMITED: Entry = 1 << 15;

/// The flag of an unlimited entry that forms a *group* with the one before it. The copies of a group are mixed in every order.
pub(super) const JOINED: Entry = 1 << 14;

#[inline]
pub(super) fn message_of(entry: Entry) -> MessageId {
    entry & !(UNLIMITED | JOINED)
}

#[inline]
fn is_unlimited(entry: Entry) -> bool {
    entry & UNLIMITED != 0
}

/// The kind that a search assumes for each link.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct LinkKinds {
    nodes: usize,
    by_link: Vec<Links>,
    has_order: bool,
    has_duplicates: bool,
}

impl LinkKinds {
    /// Asks for the kind of each link, by the numbers of its two nodes.
    pub(crate) fn new(nodes: usize, kind: impl Fn(usize, usize) -> Links) -> Self {
        let by_link = Vec::from_iter((0..nodes * nodes).map(|link| kind(link % nodes, link / nodes)));
        assert!(
            by_link.iter().all(|kind| kind.may_lose()),
            "on a reliable link, a message can block another"
        );
        Self {
            nodes,
            has_order: by_link.iter().any(|kind| kind.keep_order()),
            has_duplicates: by_link.contains(&Links::Duplicating),
            by_link,
        }
    }

    pub(super) fn between(&self, from: usize, to: usize) -> Links {
        self.by_link[to * self.nodes + from]
    }
}

/// The operations on networks.
#[derive(Clone, Copy)]
pub(super) struct Lossy<'a> {
    pub(super) kinds: &'a LinkKinds,
    pub(super) effects: &'a Effects,
}

impl Lossy<'_> {
    #[inline]
    fn message(self, entry: Entry) -> Message {
        self.effects.messages[usize::from(message_of(entry))]
    }

    #[inline]
    fn link(self, entry: Entry) -> usize {
        let message = self.message(entry);
        usize::from(message.to) * self.kinds.nodes + message.event.group()
    }

    #[inline]
    fn kind(self, entry: Entry) -> Links {
        self.kinds.by_link[self.link(entry)]
    }

    /// Returns whether sending a message would add nothing, since unlimited copies of it are where it would go.
    #[inline]
    pub(super) fn absorbs(self, network: &[Entry], id: MessageId) -> bool {
        if !self.kind(id).keep_order() {
            return network.contains(&(id | UNLIMITED));
        }
        network[self.last_group(network, id)].iter().any(|entry| entry & !JOINED == id | UNLIMITED)
    }

    /// Returns the places of the last group or single entry on the link of a message.
    fn last_group(self, network: &[Entry], id: MessageId) -> Range<usize> {
        let link = self.link(id);
        match network.iter().rposition(|entry| self.link(*entry) == link) {
            Some(last) => start_of_group(network, last)..last + 1,
            None => 0..0,
        }
    }

    /// Adds the messages of a step.
    #[inline]
    pub(super) fn send(self, network: &mut Vec<Entry>, sent: &[MessageId]) {
        for &id in sent {
            if !self.absorbs(network, id) {
                network.push(if self.kind(id).consume() { id } else { id | UNLIMITED });
            }
        }
    }

    /// Adds unlimited copies of different messages of one link, in place of the entries that they make redundant.
    fn send_unlimited(self, network: &mut Vec<Entry>, ids: &[MessageId]) {
        let is_among = |entry: &Entry| ids.contains(&message_of(*entry));
        if !self.kind(ids[0]).keep_order() {
            network.retain(|entry| !is_among(entry));
            network.extend(ids.iter().map(|id| id | UNLIMITED));
            return;
        }

        while let last = self.last_group(network, ids[0])
            && !last.is_empty()
            && network[last.clone()].iter().all(is_among)
        {
            network.drain(last);
        }
        network.push(ids[0] | UNLIMITED);
        network.extend(ids[1..].iter().map(|id| id | UNLIMITED | JOINED));
    }

    /// Delivers the first copy of a message, which leaves the most. Returns whether there is one.
    #[inline]
    pub(super) fn deliver(self, network: &mut Vec<Entry>, id: MessageId) -> bool {
        let Some(place) = network.iter().position(|entry| message_of(*entry) == id) else { return false };
        let start = start_of_group(network, place);
        if !is_unlimited(network[place]) {
            network.remove(place);
        }

        if self.kind(id).keep_order() {
            let link = self.link(id);
            network.extract_if(..start, |entry| self.link(*entry) == link).for_each(drop);
        }
        true
    }

    /// Returns whether the entry at a place can be delivered without changing the network.
    fn is_inexhaustible(self, network: &[Entry], place: usize) -> bool {
        let entry = network[place];
        let overtakes = || {
            let earlier = &network[..start_of_group(network, place)];
            self.kind(entry).keep_order() && earlier.iter().any(|it| self.link(*it) == self.link(entry))
        };
        is_unlimited(entry) && !overtakes()
    }
}

#[inline]
fn start_of_group(network: &[Entry], mut place: usize) -> usize {
    while network[place] & JOINED != 0 {
        place -= 1;
    }
    place
}
