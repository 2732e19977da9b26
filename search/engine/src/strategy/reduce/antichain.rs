//! Subsumption: the visited set keeps, for each tuple of local states, the networks that no other contains.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use hashbrown::HashTable;
use serde::{Deserialize, Serialize};

use super::effects::{Effects, MessageId};
use super::lossy::inclusion::{Inclusion, Placed};
use super::lossy::{LinkKinds, Lossy};
use super::network::Network;
use crate::storage::prefetch::{prefetch, prefetch_all};
use crate::storage::space::{ComponentId, EventId, Space};
use crate::storage::visited::{StateIndex, mix, shard_of_hash};
use crate::strategy::work::{KEY_WORDS_PER_WORK, Work};

/// The step to a state, or the number of the start that it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Origin {
    Start(u32),
    Step { from: StateIndex, node: u8, event: EventId },
}

/// The order of expansion: by depth, and within a depth the larger networks first, whose successors dominate more.
pub(super) type Rank = (u32, Reverse<usize>);

/// A visited state.
#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) origin: Origin,
    pub(super) tuple: u32,
    pub(super) depth: u32,
    pub(super) is_queued: bool,
    /// `None` once another state dominates it. The record stays, for the traces of its successors.
    pub(super) messages: Option<Box<[MessageId]>>,
}

/// The undominated states of one tuple.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Antichain {
    /// Whether the tuple has a finding or is pruned: then its messages do not matter.
    pub(super) is_closed: bool,
    words: u32,
    /// For each state the number of its record, and the `words` of its key.
    entries: Vec<u64>,
}

impl Antichain {
    fn stride(&self) -> usize {
        self.words as usize + 1
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Brings the key that is compared first into the cache.
    #[inline]
    pub(super) fn prefetch(&self) {
        self.entries.last().inspect(|word| prefetch(*word));
    }

    /// Returns whether some state has all classes of a key.
    #[inline]
    pub(super) fn covers(&self, key: &[u64]) -> bool {
        self.covers_if(key, |_| true)
    }

    /// Returns whether one of those states passes a further test.
    #[inline]
    fn covers_if(&self, key: &[u64], mut passes: impl FnMut(u32) -> bool) -> bool {
        let has_all = |entry: &[u64]| key.iter().zip(&entry[1..]).all(|(wanted, has)| wanted & !has == 0);
        key.len() < self.stride()
            && self
                .entries
                .rchunks_exact(self.stride())
                .any(|entry| has_all(entry) && passes(entry[0] as u32))
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len() / self.stride()
    }

    /// Adds a state. Calls `evict` with those whose keys it has, which returns whether they are dominated.
    fn insert(&mut self, record: u32, key: &[u64], mut evict: impl FnMut(u32) -> bool) {
        if key.len() >= self.stride() {
            let padding = std::iter::repeat_n(0, key.len() + 1 - self.stride());
            let entries = self.entries.chunks_exact(self.stride());
            self.entries = entries.flat_map(|entry| entry.iter().copied().chain(padding.clone())).collect();
            self.words = key.len() as u32;
        }
        let stride = self.stride();
        let key = key.iter().copied().chain(std::iter::repeat(0)).take(stride - 1);
        let mut kept = 0;
        for at in (0..self.entries.len()).step_by(stride) {
            let has_key = self.entries[at + 1..].iter().zip(key.clone()).all(|(old, new)| old & !new == 0);
            if !(has_key && evict(self.entries[at] as u32)) {
                if kept < at {
                    self.entries.copy_within(at..at + stride, kept);
                }
                kept += stride;
            }
        }
        self.entries.truncate(kept);
        self.entries.extend(std::iter::once(record.into()).chain(key));
    }

    fn records(&self) -> impl Iterator<Item = u32> {
        self.entries.iter().step_by(self.stride()).map(|record| *record as u32)
    }
}

/// Returns the shard of a tuple. The hash is mixed, because the least hash of an orbit is not uniform.
pub(super) fn shard_for(hash: u64) -> usize {
    shard_of_hash(mix(!hash))
}

/// The tuples of one shard, with their states.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Shard {
    width: usize,
    ids: Vec<ComponentId>,
    pub(super) tuples: Vec<Antichain>,
    #[serde(skip)]
    table: HashTable<u32>,
    pub(super) records: Vec<Record>,
    /// The states to expand, by rank.
    queue: BTreeMap<Rank, Vec<u32>>,
    /// The approximate bytes of keys and messages.
    heap: usize,
}

impl Record {
    pub(super) fn network(&self) -> &[MessageId] {
        self.messages.as_deref().expect("it is not dominated")
    }

    fn rank(&self) -> Rank {
        (self.depth, Reverse(self.messages.as_ref().map_or(0, |messages| messages.len())))
    }

    fn heap(&self) -> usize {
        self.messages.as_ref().map_or(0, |messages| messages.len() * size_of::<MessageId>() + 56)
    }
}

impl Shard {
    pub(super) fn new(width: usize) -> Self {
        Self { width, ..Self::default() }
    }

    #[inline]
    pub(super) fn ids(&self, tuple: u32) -> &[ComponentId] {
        &self.ids[tuple as usize * self.width..][..self.width]
    }

    #[inline]
    pub(super) fn find(&self, hash: u64, ids: &[ComponentId]) -> Option<u32> {
        self.table.find(mix(hash), |tuple| self.ids(*tuple).iter().zip(ids).all(|(a, b)| a == b)).copied()
    }

    /// Brings the first tuple into the cache that may have a hash, and returns it. With `None`, no tuple has the hash.
    #[inline]
    pub(super) fn prefetch_tuple(&self, hash: u64) -> Option<u32> {
        let tuple = *self.table.find(mix(hash), |_| true)?;
        prefetch_all(self.ids(tuple));
        prefetch(&self.tuples[tuple as usize].words);
        Some(tuple)
    }

    /// Brings the tuple and the messages of a state into the cache.
    #[inline]
    pub(super) fn prefetch_state(&self, record: u32) {
        let Record { tuple, messages, .. } = &self.records[record as usize];
        prefetch_all(self.ids(*tuple));
        prefetch_all(messages.as_deref().unwrap_or_default());
    }

    pub(super) fn add_tuple(&mut self, space: &Space, ids: &[ComponentId], is_closed: bool) -> u32 {
        self.ids.extend_from_slice(ids);
        self.tuples.push(Antichain { is_closed, ..Antichain::default() });
        self.index(space);
        self.tuples.len() as u32 - 1
    }

    /// Enters the tuples that the hash table lacks.
    pub(super) fn index(&mut self, space: &Space) {
        let hash = |tuple: &u32| mix(space.hash_of(&self.ids[*tuple as usize * self.width..][..self.width]));
        for tuple in self.table.len() as u32..self.tuples.len() as u32 {
            self.table.insert_unique(hash(&tuple), tuple, hash);
        }
    }

    /// Returns whether some state of a tuple includes a [loaded](Inclusion::load) network.
    #[inline]
    pub(super) fn includes(
        &self,
        tuple: u32,
        key: &[u64],
        inclusion: &mut Inclusion,
        own: Placed<'_>,
    ) -> bool {
        let antichain = &self.tuples[tuple as usize];
        inclusion.work += (antichain.entries.len() / KEY_WORDS_PER_WORK) as Work;
        antichain
            .covers_if(key, |record| inclusion.is_within(own, || self.records[record as usize].network()))
    }

    /// Adds a state that none dominates, and queues it.
    pub(super) fn add_state(
        &mut self,
        tuple: u32,
        (origin, depth): (Origin, u32),
        messages: &[MessageId],
        key: &[u64],
    ) {
        let record = self.add_record(tuple, origin, depth, messages);
        self.enter(tuple, record, key, |_| true);
        self.enqueue(record);
    }

    /// Does the same on lossy links, where `evicts` decides on each state whose key it has. Returns the depth at which it is queued.
    ///
    /// It takes the turn of a queued state that it evicts. Where messages pile up, each state would otherwise evict the one before it,
    /// and none would be expanded. A depth gains no state that way, so it is still finished.
    pub(super) fn add_lossy_state(
        &mut self,
        tuple: u32,
        (origin, mut depth): (Origin, u32),
        messages: &[MessageId],
        key: &[u64],
        mut evicts: impl FnMut(&Record) -> bool,
    ) -> u32 {
        let record = self.add_record(tuple, origin, depth, messages);
        self.enter(tuple, record, key, |other| {
            let is_dominated = evicts(other);
            if is_dominated && other.is_queued {
                depth = depth.min(other.depth);
            }
            is_dominated
        });

        self.records[record as usize].depth = depth;
        self.enqueue(record);
        depth
    }

    fn add_record(&mut self, tuple: u32, origin: Origin, depth: u32, messages: &[MessageId]) -> u32 {
        let record = Record { origin, tuple, depth, is_queued: false, messages: Some(messages.into()) };
        self.heap += record.heap();
        self.records.push(record);
        self.records.len() as u32 - 1
    }

    fn enter(&mut self, tuple: u32, record: u32, key: &[u64], mut evicts: impl FnMut(&Record) -> bool) {
        self.tuples[tuple as usize].insert(record, key, |other| {
            let other = &mut self.records[other as usize];
            let is_dominated = evicts(other);
            if is_dominated {
                self.heap -= other.heap();
                other.messages = None;
            }
            is_dominated
        });
    }

    fn enqueue(&mut self, number: u32) {
        let record = &mut self.records[number as usize];
        if !std::mem::replace(&mut record.is_queued, true) {
            self.queue.entry(record.rank()).or_default().push(number);
        }
    }

    /// Returns the least rank in the queue.
    pub(super) fn next_rank(&self) -> Option<Rank> {
        self.queue.keys().next().copied()
    }

    pub(super) fn queued(&self) -> u64 {
        self.queue.values().map(|records| records.len() as u64).sum()
    }

    /// Takes at most `count` states of a rank from the queue.
    pub(super) fn dequeue(&mut self, rank: Rank, count: usize) -> Vec<u32> {
        let Some(queued) = self.queue.get_mut(&rank) else { return Vec::new() };
        let taken = queued.split_off(queued.len().saturating_sub(count));
        if queued.is_empty() {
            self.queue.remove(&rank);
        }
        taken.iter().for_each(|record| self.records[*record as usize].is_queued = false);
        taken
    }

    /// Follows a refinement: computes the keys again at `changed` local states, and queues the states at `affected` ones, whose
    /// successors may no longer be dominated. Both are indexed by node and local state.
    pub(super) fn revise(
        &mut self,
        effects: &Effects,
        kinds: Option<&LinkKinds>,
        changed: &[Vec<bool>],
        affected: &[Vec<bool>],
    ) {
        let mut network = Network::default();
        let mut inclusion = Inclusion::default();
        for tuple in 0..self.tuples.len() as u32 {
            let has = |marked: &[Vec<bool>]| {
                marked.iter().zip(self.ids(tuple)).any(|(marked, id)| marked[*id as usize])
            };
            if !has(affected) {
                continue;
            }
            let records: Vec<u32> = self.tuples[tuple as usize].records().collect();
            if has(changed) {
                self.tuples[tuple as usize].entries.clear();
                for &record in &records {
                    let messages = self.records[record as usize].network();
                    if let Some(kinds) = kinds {
                        let ids = &self.ids(tuple).to_vec();
                        let own =
                            Placed { lossy: Lossy { kinds, effects }, ids, network: &Vec::from(messages) };
                        inclusion.load(own, &mut network.key);
                        self.enter(tuple, record, &network.key.0, |other| {
                            inclusion.includes(own, other.network())
                        });
                    } else {
                        network.classify(effects, self.ids(tuple), messages);
                        self.enter(tuple, record, &network.key.0, |_| true);
                    }
                }
            }
            records.into_iter().for_each(|record| self.enqueue(record));
        }
    }

    /// Returns the number of states. A closed tuple counts as one.
    pub(super) fn states(&self) -> u64 {
        (self.records.len() + self.tuples.iter().filter(|tuple| tuple.is_closed).count()) as u64
    }

    pub(super) fn bytes(&self) -> u64 {
        let tuples = self.tuples.len() * (size_of::<Antichain>() + self.width * 4 + 8);
        (tuples + self.records.len() * size_of::<Record>() + self.heap) as u64
    }
}
