//! Remembered answers of predicates: for whole states by the locals that they read, for parts by one local or two.

use framework::testing::ReadSet;

use super::table::Table;
use crate::storage::space::{ComponentId, LocalId, Space};

/// Remembered answers of one predicate over whole states.
pub(crate) struct WholeMemory<A = bool> {
    /// Everything that the predicate has ever read in this evaluator; `None` before the first evaluation.
    pub(super) read: Option<ReadSet>,
    answers: Table<A>,
    lookups: u64,
    hits: u64,
}

impl<A> Default for WholeMemory<A> {
    fn default() -> Self {
        Self { read: None, answers: Table::default(), lookups: 0, hits: 0 }
    }
}

/// The number of lookups after which a memory must have proved useful.
const TRIAL_LOOKUPS: u64 = 1 << 14;

/// The number of lookups that cost about as much as one evaluation.
const LOOKUPS_PER_HIT: u64 = 4;

impl<A: Copy> WholeMemory<A> {
    /// Returns the remembered answer for a state, or else the one from `evaluate`, which also reports what it read.
    pub(crate) fn answer_or(
        &mut self,
        key: &mut Vec<LocalId>,
        space: &Space,
        ids: &[ComponentId],
        evaluate: impl FnOnce() -> (A, ReadSet),
    ) -> A {
        let useful = self.is_useful();
        if useful {
            key_of(key, space, ids, self.read.unwrap_or_default());
            if let Some(answer) = self.answer(key) {
                return answer;
            }
        }
        let (answer, read) = evaluate();
        self.note_read(read);
        if useful && self.is_useful() {
            key_of(key, space, ids, self.read.unwrap_or_default());
            self.remember(key, answer);
        }
        answer
    }

    /// Returns whether answers are worth remembering. They are not if the network is read, which hardly repeats, or if
    /// the nodes that are read do not repeat.
    pub(super) fn is_useful(&self) -> bool {
        !self.read.is_some_and(ReadSet::network)
            && (self.lookups < TRIAL_LOOKUPS || self.hits * LOOKUPS_PER_HIT >= self.lookups)
    }

    /// Returns the answer for a key made of the locals in `read`.
    #[inline]
    pub(super) fn answer(&mut self, key: &[LocalId]) -> Option<A> {
        self.lookups += 1;
        let answer = self.answers.get(key);
        self.hits += u64::from(answer.is_some());
        answer
    }

    /// Notes what an evaluation read.
    pub(super) fn note_read(&mut self, read: ReadSet) {
        let read = Some(self.read.unwrap_or_default().union(read));
        if read != self.read {
            // The keys of older answers have fewer locals.
            self.answers = Table::default();
            self.read = read;
        }
        if !self.is_useful() && !self.answers.is_empty() {
            self.answers = Table::default();
        }
    }

    pub(super) fn remember(&mut self, key: &[LocalId], answer: A) {
        self.answers.insert(key, answer);
    }
}

/// The remembered answer about one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Known {
    Nothing,
    Holds,
    Fails,
}

/// Answers about one node, by its local.
#[derive(Default)]
pub(super) struct NodeMemory(Vec<u8>);

impl NodeMemory {
    pub(super) fn get(&self, local: LocalId) -> Known {
        match self.0.get(local as usize) {
            Some(1) => Known::Holds,
            Some(2) => Known::Fails,
            _ => Known::Nothing,
        }
    }

    pub(super) fn set(&mut self, local: LocalId, holds: bool) {
        let place = local as usize;
        if self.0.len() <= place {
            self.0.resize((place + 1).next_power_of_two(), 0);
        }
        self.0[place] = if holds { 1 } else { 2 };
    }
}

/// The slots of a [`PairMemory`] at first, and at most: it should stay in the cache.
const SLOTS_MIN: usize = 1 << 8;
const SLOTS_MAX: usize = 1 << 17;

/// The pairs of locals for which all properties of two nodes hold: a table in which a new pair may replace an older one.
pub(super) struct PairMemory {
    /// Both locals in one number, or [`FREE`].
    slots: Vec<u64>,
    replaced: usize,
}

/// The mark of a free slot. No node has so many locals.
const FREE: u64 = u64::MAX;

impl Default for PairMemory {
    fn default() -> Self {
        Self { slots: vec![FREE; SLOTS_MIN], replaced: 0 }
    }
}

impl PairMemory {
    /// Returns the slot of a pair. Locals that are numbered one after the other often occur together, so they have neighboring
    /// slots.
    fn place(&self, pair: u64) -> usize {
        let (a, b) = (pair >> 32, pair & u64::from(u32::MAX));
        (a.wrapping_mul(0x9e37_79b9).wrapping_add(b)) as usize & (self.slots.len() - 1)
    }

    pub(super) fn holds(&self, a: LocalId, b: LocalId) -> bool {
        let pair = u64::from(a) << 32 | u64::from(b);
        self.slots[self.place(pair)] == pair
    }

    pub(super) fn remember(&mut self, a: LocalId, b: LocalId) {
        self.put(u64::from(a) << 32 | u64::from(b));
        if self.replaced > self.slots.len() / 2 && self.slots.len() < SLOTS_MAX {
            let grown = vec![FREE; self.slots.len() * 4];
            let pairs = std::mem::replace(&mut self.slots, grown);
            pairs.into_iter().filter(|pair| *pair != FREE).for_each(|pair| self.put(pair));
            self.replaced = 0;
        }
    }

    fn put(&mut self, pair: u64) {
        let place = self.place(pair);
        self.replaced += usize::from(self.slots[place] != FREE);
        self.slots[place] = pair;
    }
}

/// Writes the locals of the nodes in `read` to `key`.
pub(super) fn key_of(key: &mut Vec<LocalId>, space: &Space, ids: &[ComponentId], read: ReadSet) {
    key.clear();
    let mut nodes = read.nodes();
    while nodes != 0 {
        let i = nodes.trailing_zeros() as usize;
        nodes &= nodes - 1;
        key.push(space.local_of(i, ids[i]));
    }
}

/// Writes the locals of all nodes to `key`.
#[inline]
pub(super) fn locals_of(key: &mut Vec<LocalId>, space: &Space, ids: &[ComponentId]) {
    key.clear();
    for (i, node) in space.nodes.iter().enumerate() {
        key.push(node.components.local(ids[i]));
    }
}
