//! Decides whether one network includes another, by the classes of their messages at a tuple.

use super::{Entry, Lossy, is_unlimited, message_of, start_of_group};
use crate::storage::space::{ComponentId, EventId};
use crate::strategy::reduce::effects::{Cause, Class, DEAD, Input, UNKNOWN};
use crate::strategy::reduce::network::Bits;
use crate::strategy::work::{ENTRIES_PER_WORK, Work};

/// An entry whose message is not dead. In sorted order, a sub-multiset is a subsequence, so one test serves all links.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Item {
    to: u16,
    /// The sender, if its link keeps the order. The other links to a node form one pool.
    from: Option<u8>,
    /// The place of its group on an ordered link. In a pool, each class is a group.
    group: u32,
    is_single: bool,
    class: Class,
}

/// One network, prepared for comparisons with others at the same tuple.
#[derive(Default)]
pub(in crate::strategy::reduce) struct Inclusion {
    /// Whether every network with the bits of its key includes it, because neither order nor numbers matter.
    is_key_exact: bool,
    /// The number of live entries that the key does not describe.
    pub(in crate::strategy::reduce) backlog: usize,
    /// Empty until a comparison needs it.
    own: Vec<Item>,
    other: Vec<Item>,
    /// The work of all comparisons.
    pub(in crate::strategy::reduce) work: Work,
}

/// A network at a tuple.
#[derive(Clone, Copy)]
pub(in crate::strategy::reduce) struct Placed<'a> {
    pub(in crate::strategy::reduce) lossy: Lossy<'a>,
    pub(in crate::strategy::reduce) ids: &'a [ComponentId],
    pub(in crate::strategy::reduce) network: &'a [Entry],
}

impl Placed<'_> {
    #[inline]
    fn class(self, entry: Entry) -> Class {
        let message = self.lossy.message(entry);
        let node = usize::from(message.to);
        self.lossy.effects.row((node, self.ids[node])).class(message.slot.into())
    }

    /// Returns the deliveries whose handlers have not run.
    pub(in crate::strategy::reduce) fn unknown_inputs(self) -> impl Iterator<Item = Input> {
        self.network.iter().filter(move |entry| self.class(**entry) == UNKNOWN).map(move |entry| {
            let node = usize::from(self.lossy.message(*entry).to);
            ((node, self.ids[node]), Cause::Message(message_of(*entry)))
        })
    }

    /// Returns the receiver and the event of each entry that is not dead.
    pub(in crate::strategy::reduce) fn live_deliveries(self) -> Vec<(usize, EventId)> {
        let live = self.network.iter().filter(|entry| self.class(**entry) != DEAD);
        live.map(|entry| self.lossy.message(*entry)).map(|it| (it.to.into(), it.event)).collect()
    }

    fn list(self, items: &mut Vec<Item>) {
        items.clear();
        for (place, &entry) in self.network.iter().enumerate() {
            let class = self.class(entry);
            if class == DEAD {
                continue;
            }

            let message = self.lossy.message(entry);
            let from = self.lossy.kind(entry).keep_order().then_some(message.event.group() as u8);
            let group =
                if from.is_some() { start_of_group(self.network, place) as u32 } else { class.into() };
            items.push(Item { to: message.to, from, group, is_single: !is_unlimited(entry), class });
        }
        items.sort_unstable();
    }
}

impl Inclusion {
    /// Computes the key of a network, which the other methods then get as `own`. Returns whether all its messages have classes.
    ///
    /// A key has two bits for each class: whether the network has it, and whether it has unlimited copies.
    pub(in crate::strategy::reduce) fn load(&mut self, own: Placed<'_>, key: &mut Bits) -> bool {
        key.0.clear();
        self.own.clear();
        self.backlog = 0;

        for &entry in own.network {
            let bit = match own.class(entry) {
                UNKNOWN => return false,
                DEAD => continue,
                class => 2 * own.lossy.effects.key_bit(own.lossy.message(entry).to.into(), class),
            };
            let is_first = key.insert(bit);
            if is_unlimited(entry) {
                key.insert(bit + 1);
            }
            if own.lossy.kind(entry).keep_order() || !is_first && !is_unlimited(entry) {
                self.backlog += 1;
            }
        }
        self.is_key_exact = self.backlog == 0 && !own.lossy.kinds.has_order;
        true
    }

    /// Returns whether a network whose key has all bits of this one includes it.
    #[inline]
    pub(in crate::strategy::reduce) fn is_within<'a>(
        &mut self,
        own: Placed<'a>,
        other: impl FnOnce() -> &'a [Entry],
    ) -> bool {
        if self.is_key_exact {
            return true;
        }
        self.list(own, other());
        is_subsequence(&self.own, &self.other)
    }

    /// Returns whether it includes another network.
    pub(in crate::strategy::reduce) fn includes(&mut self, own: Placed<'_>, other: &[Entry]) -> bool {
        self.list(own, other);
        is_subsequence(&self.other, &self.own)
    }

    fn list(&mut self, own: Placed<'_>, other: &[Entry]) {
        if self.own.is_empty() {
            own.list(&mut self.own);
        }
        Placed { network: other, ..own }.list(&mut self.other);
        self.work += 1 + (other.len() / ENTRIES_PER_WORK) as Work;
    }
}

/// Matches each group of `small` with the earliest group of `large` that has it. Only a single entry is used up by that.
fn is_subsequence(small: &[Item], large: &[Item]) -> bool {
    let are_joined = |a: &Item, b: &Item| !a.is_single && Item { class: a.class, ..*b } == *a;
    let has = |offered: &[Item], wanted: &[Item]| {
        (offered[0].to, offered[0].from) == (wanted[0].to, wanted[0].from)
            && (wanted[0].is_single || !offered[0].is_single)
            && wanted.iter().all(|item| offered.iter().any(|other| other.class == item.class))
    };

    let mut offers = large.chunk_by(are_joined).peekable();
    for wanted in small.chunk_by(are_joined) {
        while offers.next_if(|offered| !has(offered, wanted)).is_some() {}
        if offers.peek().is_none() {
            return false;
        }
        offers.next_if(|offered| offered[0].is_single);
    }
    true
}
