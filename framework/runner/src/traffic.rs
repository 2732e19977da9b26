//! Counts messages and bytes, by sender, receiver and kind.

use std::collections::BTreeMap;
use std::ops::{AddAssign, SubAssign};

use framework::Address;
use framework::order;
use framework::sorted::SortedMap;
use framework::testing::Envelope;

/// Numbers of messages, by their fate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Count {
    /// The number of messages that were sent.
    pub sent: u64,
    /// The number of deliveries; a message that arrives twice counts twice.
    pub delivered: u64,
    /// The number of messages that did not arrive, or arrived at a node that was down; a lost copy counts even if
    /// another arrives.
    pub lost: u64,
    /// The number of messages that the network duplicated.
    pub duplicated: u64,
    /// The bytes that were sent: those of the messages, without addresses.
    pub bytes: u64,
}

impl AddAssign for Count {
    fn add_assign(&mut self, other: Self) {
        self.sent += other.sent;
        self.delivered += other.delivered;
        self.lost += other.lost;
        self.duplicated += other.duplicated;
        self.bytes += other.bytes;
    }
}

impl SubAssign for Count {
    fn sub_assign(&mut self, earlier: Self) {
        self.sent -= earlier.sent;
        self.delivered -= earlier.delivered;
        self.lost -= earlier.lost;
        self.duplicated -= earlier.duplicated;
        self.bytes -= earlier.bytes;
    }
}

/// All messages of a run so far, including those to oneself.
///
/// Source: DSLabs `RunState.numMessagesSentTo` and `numMessagesSent`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    slots: BTreeMap<(Address, Address), Vec<(String, Slot)>>,
    counts: Vec<Count>,
}

/// The index of the count for one sender, receiver and kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Slot(usize);

impl Traffic {
    /// Counts a message that is sent.
    pub(crate) fn sent(&mut self, envelope: &Envelope) -> Slot {
        let kind = envelope.message.kind();
        let kinds = self.slots.entry((envelope.from, envelope.to)).or_default();
        let slot = match kinds.iter().find(|(known, _)| *known == kind) {
            Some((_, slot)) => *slot,
            None => {
                let slot = Slot(self.counts.len());
                self.counts.push(Count::default());
                kinds.push((kind, slot));
                slot
            }
        };
        let count = self.at(slot);
        count.sent += 1;
        count.bytes += envelope.message.bytes().len() as u64;
        slot
    }

    /// The count of a message that was sent.
    pub(crate) fn at(&mut self, slot: Slot) -> &mut Count {
        &mut self.counts[slot.0]
    }

    fn sum(&self, which: impl Fn(Address, Address, &str) -> bool) -> Count {
        let mut sum = Count::default();
        for ((from, to), kinds) in &self.slots {
            for (_, slot) in kinds.iter().filter(|(kind, _)| which(*from, *to, kind)) {
                sum += self.counts[slot.0];
            }
        }
        sum
    }

    /// All messages.
    pub fn total(&self) -> Count {
        self.sum(|_, _, _| true)
    }

    /// The messages that `node` sent.
    pub fn sent_by(&self, node: Address) -> Count {
        self.sum(|from, _, _| from == node)
    }

    /// The messages that were sent to `node`.
    pub fn sent_to(&self, node: Address) -> Count {
        self.sum(|_, to, _| to == node)
    }

    /// The messages from one node to another.
    pub fn between(&self, sender: Address, receiver: Address) -> Count {
        self.sum(|from, to, _| from == sender && to == receiver)
    }

    /// The other nodes, each with the messages of `node` to it and its messages to `node`.
    pub(crate) fn of(&self, node: Address) -> Vec<(Address, Count, Count)> {
        let mut others: SortedMap<Address, (Count, Count)> = SortedMap::new();
        for ((from, to), kinds) in self.slots.iter().filter(|((from, to), _)| from != to) {
            let counts = kinds.iter().map(|(_, slot)| self.counts[slot.0]);
            if *from == node {
                let sum = &mut others.entry(*to).or_default().0;
                counts.for_each(|count| *sum += count);
            } else if *to == node {
                let sum = &mut others.entry(*from).or_default().1;
                counts.for_each(|count| *sum += count);
            }
        }
        others.into_iter().map(|(other, (to, from))| (other, to, from)).collect()
    }

    /// The messages of one kind: the variant, such as `RequestVote`.
    pub fn of_kind(&self, wanted: &str) -> Count {
        self.sum(|_, _, kind| kind == wanted)
    }

    /// The messages whose sender, receiver and kind match.
    pub fn matching(&self, which: impl Fn(Address, Address, &str) -> bool) -> Count {
        self.sum(which)
    }

    /// Each sender, receiver and kind with its count, in order.
    pub fn entries(&self) -> impl Iterator<Item = (Address, Address, &str, Count)> {
        self.slots.iter().flat_map(|((from, to), kinds)| {
            let mut kinds: Vec<_> = kinds.iter().collect();
            order::sort_by(&mut kinds, |a, b| a.0.cmp(&b.0));
            kinds.into_iter().map(|(kind, slot)| (*from, *to, kind.as_str(), self.counts[slot.0]))
        })
    }

    /// The sender, receiver and kind with the most messages.
    pub(crate) fn busiest(&self) -> Option<(Address, Address, &str, Count)> {
        self.entries().reduce(|most, next| if next.3.sent > most.3.sent { next } else { most })
    }
}
