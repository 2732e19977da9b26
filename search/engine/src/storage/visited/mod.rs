//! The set of visited states. It is exact: every state is stored as its components and the state it was reached from.
//!
//! The set is split by hash into shards that are filled independently. A shard is a table of 4-byte slots (some bits of
//! the hash, and the number of a record) and the records. If the bits of a slot agree, the record itself is compared,
//! so two states are never mistaken for one. When the table grows, hardly any record is read.

mod at_rest;
mod moved;
mod packing;
mod records;
mod store;

use std::ops::Range;

use moved::Steps;
use records::Records;
use serde::{Deserialize, Serialize};

use crate::storage::disk::DiskError;
use crate::storage::prefetch::prefetch;
use crate::storage::space::{ComponentId, Covers};
pub(crate) use at_rest::ShardParts;
pub(crate) use moved::Moved;
pub(crate) use store::{Section, Store};

/// The number of shards. It affects the order in which states are numbered, so it does not depend on the threads.
pub(crate) const SHARDS: usize = 64;

/// The bits of a state's number that select the record in its shard.
const INDEX_BITS: u32 = 26;

/// The number of a state: its shard and its record.
pub(crate) type StateIndex = u32;

/// Takes the place of the predecessor for a state from which the search started.
pub(crate) const NO_PREDECESSOR: StateIndex = u32::MAX;

/// The number of states at which a shard is full: a round may still add some before that is noticed.
pub(crate) const SHARD_MAX: u32 = (1 << INDEX_BITS) - (1 << 23);

#[inline]
pub(crate) fn shard_of_hash(hash: u64) -> usize {
    usize::try_from(hash >> 58).expect("six bits")
}

#[inline]
pub(crate) fn state_index(shard: usize, record: u32) -> StateIndex {
    u32::try_from(shard).expect("64 shards") << INDEX_BITS | record
}

#[inline]
pub(crate) fn shard_of(state: StateIndex) -> usize {
    (state >> INDEX_BITS) as usize
}

pub(crate) fn record_of(state: StateIndex) -> u32 {
    state & ((1 << INDEX_BITS) - 1)
}

/// A state that was reached, in words: hash (low, high), predecessor, the node that moved, its component before, then
/// the components of all nodes, and, if some states stand for others, those of the state that stands for it. The hash is that
/// of the last ones.
pub(crate) mod candidate {
    /// The words before the components.
    pub(crate) const HEAD: usize = 5;
    pub(crate) const HASH_LOW: usize = 0;
    pub(crate) const HASH_HIGH: usize = 1;
    pub(crate) const PREDECESSOR: usize = 2;
    pub(crate) const MOVED: usize = 3;
    pub(crate) const COMPONENT_BEFORE: usize = 4;
}

#[inline]
fn hash_of(candidate: &[u32]) -> u64 {
    u64::from(candidate[candidate::HASH_HIGH]) << 32 | u64::from(candidate[candidate::HASH_LOW])
}

/// One part of the visited set.
pub(crate) struct Shard {
    slots: Vec<u32>,
    /// The first state that the slots know. All states before it are at rest.
    base: u32,
    records: Records,
    /// The first state of the level that is being filled.
    level: u32,
    /// The last steps to the states of that level; if states are at rest, to the last ones. Those of the frontier are with the
    /// search.
    moved: Steps,
    /// The bytes of the last steps to the states of the frontier, which the search has.
    frontier: u64,
    /// The number of states of that level that will be expanded, of those whose last steps are only in the file.
    open: u64,
    /// The sum of the scrambled hashes of the states that this round has added.
    digest: u64,
    /// The rounds whose new states are not known yet.
    rounds: Vec<RoundEnd>,
    /// The new states of a round, while they are counted and checked.
    pub(crate) new: Range<u32>,
}

/// The number of states at the end of a round, and the digest of those that it added.
#[derive(Clone, Copy)]
struct RoundEnd {
    len: u32,
    digest: u64,
}

/// The states of one level in a shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LevelPart {
    pub(crate) first: u32,
    pub(crate) len: u32,
    /// The number of those that will be expanded.
    pub(crate) open: u64,
    /// The steps by which they were reached. The steps to the first ones may only be in the file.
    moved: Steps,
}

impl LevelPart {
    /// Returns the step to a state, if it is in memory.
    #[inline]
    fn moved(&self, record: u32) -> Option<Moved> {
        let place =
            (record.wrapping_sub(self.first) as usize + self.moved.len()).checked_sub(self.len as usize)?;
        self.moved.get(place)
    }
}

/// Scrambles a state's hash for the digest of its level: without it, exchanging components between two states would not
/// show.
#[inline]
pub(crate) fn mix(hash: u64) -> u64 {
    let mut mixed = hash;
    mixed = (mixed ^ (mixed >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
    mixed = (mixed ^ (mixed >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    mixed ^ (mixed >> 33)
}

/// Returns zeros in pages that were written to. Otherwise reading a page maps the system's shared page of zeros, and the first write
/// has to interrupt every other thread to replace that.
pub(crate) fn written_zeros(len: usize) -> Vec<u32> {
    let mut zeros = Vec::with_capacity(len);
    zeros.resize(len, std::hint::black_box(0));
    zeros
}

/// The least number of slots.
const SLOTS_MIN: usize = 32;

/// The number of candidates for which room is made together.
const BATCH: usize = 1024;

/// The number of candidates between the one that is looked up and the one whose record is fetched. The slots are fetched as much
/// earlier.
const AHEAD: usize = 12;

impl Shard {
    /// `has_keys` says whether some states stand for others.
    pub(crate) fn new(nodes: usize, has_keys: bool) -> Self {
        Self {
            slots: vec![0; SLOTS_MIN],
            base: 0,
            records: Records::new(nodes, has_keys),
            level: 0,
            moved: Steps::default(),
            frontier: 0,
            open: 0,
            digest: 0,
            rounds: Vec::new(),
            new: 0..0,
        }
    }

    /// Returns the number of states.
    pub(crate) fn len(&self) -> u32 {
        self.records.len()
    }

    /// Returns whether no more states can be numbered.
    pub(crate) fn is_full(&self) -> bool {
        self.len() >= SHARD_MAX
    }

    /// Returns the components of a state.
    #[inline]
    pub(crate) fn components(&self, record: u32) -> &[ComponentId] {
        self.records.components(record)
    }

    /// Returns the components of the state that stands for a state, which may be the state itself.
    pub(crate) fn key(&self, record: u32) -> &[ComponentId] {
        self.records.key(record)
    }

    /// Returns the state from which a state was reached.
    pub(crate) fn predecessor(&self, record: u32) -> StateIndex {
        self.records.predecessor(record)
    }

    /// Returns the first state of the level that is being filled.
    pub(crate) fn first_of_level(&self) -> u32 {
        self.level
    }

    /// Returns the last step to a state of the level that is being filled. It must be in memory.
    #[inline]
    pub(crate) fn moved(&self, record: u32) -> Moved {
        self.moved.get(self.place_in_level(record)).expect("it is in memory")
    }

    /// Notes that a state of the level that is being filled will not be expanded. Its last step must be in memory.
    pub(crate) fn skip(&mut self, record: u32) {
        self.moved.skip(self.place_in_level(record));
    }

    /// Frees the memory of the last steps to the states of the level that is being filled.
    pub(crate) fn forget_steps(&mut self) {
        self.open += self.moved.open(..self.moved.len());
        self.moved.truncate(0);
    }

    fn place_in_level(&self, record: u32) -> usize {
        self.moved.len() - (self.len() - record) as usize
    }

    /// Returns the bytes in use.
    pub(crate) fn bytes(&self) -> u64 {
        self.slots.capacity() as u64 * 4 + self.records.bytes() + self.moved.bytes() + self.frontier
    }

    /// Adds the candidates that are not there yet, in order. `hash_of_state` is needed when the table grows.
    pub(crate) fn insert(&mut self, candidates: &[u32], hash_of_state: &impl Fn(&[ComponentId]) -> u64) {
        // The words of the states of most systems. With others the same code is slower.
        match self.records.words() {
            3 if !self.records.has_keys() => self.insert_all::<3>(candidates, hash_of_state),
            4 if !self.records.has_keys() => self.insert_all::<4>(candidates, hash_of_state),
            5 if !self.records.has_keys() => self.insert_all::<5>(candidates, hash_of_state),
            6 if !self.records.has_keys() => self.insert_all::<6>(candidates, hash_of_state),
            _ => self.insert_all::<0>(candidates, hash_of_state),
        }
    }

    /// As [`insert`](Self::insert), but also leaves out each candidate that a state with the same hash `covers`, if there is such a test.
    pub(crate) fn insert_uncovered(
        &mut self,
        candidates: &[u32],
        hash_of_state: &impl Fn(&[ComponentId]) -> u64,
        covers: Option<&Covers<'_>>,
    ) {
        let Some(covers) = covers else { return self.insert(candidates, hash_of_state) };
        for candidate in candidates.chunks_exact(candidate::HEAD + self.records.words()) {
            let is_covered = |record| covers(self.components(record), &candidate[candidate::HEAD..]);
            if !self.alike(hash_of(candidate)).any(is_covered) {
                self.insert(candidate, hash_of_state);
            }
        }
    }

    /// Returns the records that may have a hash.
    fn alike(&self, hash: u64) -> impl Iterator<Item = u32> {
        let places = Places::of(self.slots.len());
        let probes = std::iter::successors(Some((places.home(hash), places.tag(hash))), move |(at, tag)| {
            Some(places.next(*at, *tag))
        });
        let filled = probes.map(|(at, tag)| (self.slots[at], tag)).take_while(|(slot, _)| *slot != 0);
        filled.filter_map(move |(slot, tag)| Some(self.base + places.record(slot, tag)?))
    }

    /// Adds the candidates. `W` is the number of words of a state, which is recognized by all of them, or 0 if the compiler does
    /// not know it.
    fn insert_all<const W: usize>(
        &mut self,
        candidates: &[u32],
        hash_of_state: &impl Fn(&[ComponentId]) -> u64,
    ) {
        let words = if W == 0 { self.records.words() } else { W };
        let stride = candidate::HEAD + words;
        for batch in candidates.chunks(BATCH * stride) {
            self.reserve(batch.len() / stride, hash_of_state);
            let places = Places::of(self.slots.len());
            let mut slots = batch.chunks_exact(stride);
            let mut records = batch.chunks_exact(stride);
            slots.by_ref().take(2 * AHEAD).for_each(|candidate| self.prefetch_slot(places, candidate));
            records.by_ref().take(AHEAD).for_each(|candidate| self.prefetch_record(places, candidate, words));
            for candidate in batch.chunks_exact(stride) {
                slots.next().into_iter().for_each(|later| self.prefetch_slot(places, later));
                records.next().into_iter().for_each(|soon| self.prefetch_record(places, soon, words));
                self.insert_one::<W>(places, candidate);
            }
        }
    }

    /// Returns the record of a state, if it is there.
    pub(crate) fn find(&self, hash: u64, components: &[ComponentId]) -> Option<u32> {
        let places = Places::of(self.slots.len());
        let (mut at, mut tag) = (places.home(hash), places.tag(hash));
        loop {
            let slot = self.slots[at];
            if slot == 0 {
                return None;
            }
            if let Some(record) = places.record(slot, tag)
                && self.records.is(self.base + record, self.records.words(), components)
            {
                return Some(self.base + record);
            }
            (at, tag) = places.next(at, tag);
        }
    }

    /// Brings the first slot for a candidate into the cache.
    #[inline]
    fn prefetch_slot(&self, places: Places, candidate: &[u32]) {
        prefetch(&self.slots[places.home(hash_of(candidate))]);
    }

    /// Brings the record into the cache that the first slot for a candidate names, if it may be the same state.
    #[inline(always)]
    fn prefetch_record(&self, places: Places, candidate: &[u32], words: usize) {
        let hash = hash_of(candidate);
        if let Some(record) = places.record(self.slots[places.home(hash)], places.tag(hash)) {
            self.records.prefetch(self.base + record, words);
        }
    }

    // Always, so that the compiler knows the number of words here, too.
    #[inline(always)]
    fn insert_one<const W: usize>(&mut self, places: Places, candidate: &[u32]) {
        let hash = hash_of(candidate);
        let (head, words) = candidate.split_at(candidate::HEAD);
        let (words, key) =
            if W == 0 { (words, self.records.key_of(words)) } else { (&words[..W], &words[..W]) };
        let (mut at, mut tag) = (places.home(hash), places.tag(hash));
        loop {
            let slot = self.slots[at];
            if slot == 0 {
                break;
            }
            if let Some(record) = places.record(slot, tag)
                && self.records.is(self.base + record, words.len(), key)
            {
                return;
            }
            (at, tag) = places.next(at, tag);
        }
        let record = self.records.push(words, head[candidate::PREDECESSOR]);
        self.slots[at] = places.slot(record - self.base, tag);
        self.digest = self.digest.wrapping_add(mix(hash));
        #[expect(clippy::cast_possible_truncation, reason = "at most 250 nodes")]
        let node = head[candidate::MOVED] as u8;
        self.moved.push(Moved { node, before: head[candidate::COMPONENT_BEFORE] });
    }

    /// Makes room for `more` states: the table stays at most four fifths full.
    fn reserve(&mut self, more: usize, hash_of_state: &impl Fn(&[ComponentId]) -> u64) {
        let needed = (self.len() - self.base) as usize + more;
        if needed * 5 <= self.slots.len() * 4 {
            return;
        }
        let old = self.make_slots(needed);
        let (before, places) = (Places::of(old.len()), Places::of(self.slots.len()));
        for (at, slot) in old.into_iter().enumerate() {
            if slot == 0 {
                continue;
            }
            let record = before.record_of(slot);
            let hash = before.hash(at, slot);
            let hash = hash.unwrap_or_else(|| hash_of_state(self.records.key(self.base + record)));
            self.fill_slot(places, hash, record);
        }
    }

    /// Makes free slots for `needed` states, and returns those from before.
    fn make_slots(&mut self, needed: usize) -> Vec<u32> {
        let mut len = self.slots.len();
        while needed * 5 > len * 4 {
            len *= 2;
        }
        std::mem::replace(&mut self.slots, written_zeros(len))
    }

    /// Puts the number of a record into the first free slot for it.
    #[inline]
    fn fill_slot(&mut self, places: Places, hash: u64, record: u32) {
        let (mut at, mut tag) = (places.home(hash), places.tag(hash));
        while self.slots[at] != 0 {
            (at, tag) = places.next(at, tag);
        }
        self.slots[at] = places.slot(record, tag);
    }

    /// Makes slots for all states, and fills them.
    fn fill_slots(&mut self, hash_of_state: &impl Fn(&[ComponentId]) -> u64) {
        self.make_slots((self.len() - self.base) as usize);
        let places = Places::of(self.slots.len());
        for record in self.base..self.len() {
            self.fill_slot(places, hash_of_state(self.records.key(record)), record - self.base);
        }
    }

    /// Ends the level that is being filled, and returns its states. The memory of an earlier one is reused.
    pub(crate) fn take_level(&mut self, part: &mut LevelPart) {
        part.moved.truncate(0);
        std::mem::swap(&mut self.moved, &mut part.moved);
        let open = part.moved.open(..part.moved.len());
        (part.first, part.len) = (self.level, self.len() - self.level);
        part.open = std::mem::take(&mut self.open) + open;
        self.level = self.len();
        self.frontier = part.moved.bytes();
    }

    /// Returns the step by which a state of the frontier was reached.
    #[inline]
    pub(crate) fn moved_in(&self, frontier: &LevelPart, record: u32) -> Moved {
        frontier.moved(record).unwrap_or_else(|| self.records.moved(record))
    }

    /// Calls `visit` with the components of each state, in order.
    pub(crate) fn for_each(&self, mut visit: impl FnMut(u32, &[ComponentId])) -> Result<(), DiskError> {
        let nodes = self.records.nodes();
        self.records.for_each(self.len(), |record, words| visit(record, &words[..nodes]))
    }

    /// Notes that all states of a round are there.
    pub(crate) fn end_round(&mut self) {
        self.rounds.push(RoundEnd { len: self.len(), digest: std::mem::take(&mut self.digest) });
    }

    /// Selects the new states of a round, by its number among those that are not settled.
    pub(crate) fn select_round(&mut self, round: usize) {
        let RoundEnd { len, digest } = self.rounds[round];
        (self.new, self.digest) = (self.new.end..len, digest);
    }

    /// Returns the sum of the scrambled hashes of the selected states.
    pub(crate) fn take_digest(&mut self) -> u64 {
        std::mem::take(&mut self.digest)
    }

    /// Ends the selection of rounds. If a search ends with one, the states after it count as never reached.
    pub(crate) fn end_rounds(&mut self) {
        self.rounds.clear();
        let more = (self.len() - self.new.end) as usize;
        if more > 0 {
            self.moved.truncate(self.moved.len() - more);
            self.records.truncate(self.new.end);
        }
    }
}

/// The layout of a table with a power of two of slots, and of a slot. The low bits of a state's hash name its home. If another state is
/// there, the next free slot takes it. The highest bits of a slot are the distance from the home, the next ones are bits of the hash, at
/// the same places as there, and the others are the number of the record (plus one, so that 0 is a free slot).
#[derive(Clone, Copy)]
struct Places {
    number_mask: u32,
}

/// The bits of a distance.
const DISTANCE_BITS: u32 = 4;

/// The first bit of a distance. The bits of the hash are below it.
const DISTANCE: u32 = 1 << (32 - DISTANCE_BITS);

/// This distance, or a longer one.
const FAR: u32 = u32::MAX << (32 - DISTANCE_BITS);

impl Places {
    fn of(slots: usize) -> Self {
        let last = u32::try_from(slots - 1).expect("a shard has fewer than four billion slots");
        Self { number_mask: last }
    }

    #[inline]
    fn home(self, hash: u64) -> usize {
        #[expect(clippy::cast_possible_truncation, reason = "the low bits are what is wanted")]
        let low = hash as u32;
        (low & self.number_mask) as usize
    }

    /// Returns a slot without a record for a state that is at home.
    #[inline]
    fn tag(self, hash: u64) -> u32 {
        #[expect(clippy::cast_possible_truncation, reason = "the low bits are what is wanted")]
        let low = hash as u32;
        low & !self.number_mask & !FAR
    }

    /// Returns the next slot, and the tag for a state that is there.
    #[inline]
    fn next(self, at: usize, tag: u32) -> (usize, u32) {
        let farther = if tag < FAR { tag + DISTANCE } else { tag };
        ((at + 1) & self.number_mask as usize, farther)
    }

    /// Returns the record of a slot, if its tag is this one.
    #[inline]
    fn record(self, slot: u32, tag: u32) -> Option<u32> {
        if (slot ^ tag) & !self.number_mask == 0 { (slot & self.number_mask).checked_sub(1) } else { None }
    }

    /// Returns the record of a slot that is not free.
    fn record_of(self, slot: u32) -> u32 {
        (slot & self.number_mask) - 1
    }

    /// Returns the low bits of the hash of the state in a slot, all that the places in any table need; `None` if it is far from home.
    fn hash(self, at: usize, slot: u32) -> Option<u64> {
        let distance = (slot / DISTANCE) as usize;
        let home = at.wrapping_sub(distance) & self.number_mask as usize;
        (slot < FAR).then(|| u64::from(slot & !self.number_mask & !FAR) | home as u64)
    }

    /// The table is never full, so the number of a record and one fits.
    #[inline]
    fn slot(self, record: u32, tag: u32) -> u32 {
        tag | (record + 1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// This also holds with a hash so bad that most states share their slot and their tag.
        #[test]
        fn keeps_each_state_once_in_order(
            states in proptest::collection::vec((0_u32..40, 0_u32..40), 0..3000),
            hash_bits in 0_u32..64,
        ) {
            let hash = |components: &[u32]| {
                let mixed = (u64::from(components[0]) << 32 | u64::from(components[1])).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                mixed >> (63 - hash_bits)
            };
            let mut shard = Shard::new(2, false);
            let mut candidates = Vec::new();
            for (a, b) in &states {
                let hash = hash(&[*a, *b]);
                candidates.extend([hash as u32, (hash >> 32) as u32, 7, 1, 9, *a, *b]);
            }
            shard.insert(&candidates, &hash);
            let mut seen = BTreeSet::new();
            let expected: Vec<(u32, u32)> = states.into_iter().filter(|state| seen.insert(*state)).collect();
            prop_assert_eq!(shard.len() as usize, expected.len());
            for (record, (a, b)) in (0..).zip(expected) {
                prop_assert_eq!(shard.components(record), &[a, b]);
                prop_assert_eq!(shard.predecessor(record), 7);
                prop_assert_eq!(shard.moved(record), Moved { node: 1, before: 9 });
            }
        }
    }
}
