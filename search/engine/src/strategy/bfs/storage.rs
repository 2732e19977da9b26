//! State storage: the shards of the visited set, in memory, spilled to disk, or owned by other processes.

use std::cell::RefCell;
use std::ops::Range;

use crate::results::Verdict;
use crate::storage::failure::Fallible;
use crate::storage::peers::Peers;
use crate::storage::space::{ComponentId, Space};
use crate::storage::visited::{
    LevelPart, Moved, NO_PREDECESSOR, SHARDS, Shard, StateIndex, candidate, mix, record_of, shard_of,
    shard_of_hash, state_index,
};
use crate::strategy::checkpoint::Files;
use crate::strategy::engine::{Engine, Path};

thread_local! {
    /// The candidates of one shard. Freeing them would return their pages to the system, which interrupts every other thread.
    static CANDIDATES: RefCell<Vec<u32>> = const { RefCell::new(Vec::new()) };
}

/// The visited states of a search.
pub(crate) struct Storage<'s> {
    /// The processes that have the other shards.
    pub(crate) peers: &'s Peers,
    pub(crate) shards: Vec<Shard>,
    /// The files, if the search has a folder.
    pub(super) files: Option<&'s mut Files>,
    /// Whether states were spilled to disk.
    pub(super) spilled: bool,
    /// The states from which the search started, with the number of their start.
    pub(crate) roots: Vec<(StateIndex, usize)>,
    /// For each shard the depths of its states: the first record of each depth that has any. Those of the depth that is
    /// being filled are not in it.
    pub(crate) first_of_depth: Vec<Vec<(u32, u32)>>,
    /// The states that a state budget has cut, sorted: they stand in the table, but count as never reached.
    pub(crate) cut_off: Vec<StateIndex>,
}

impl<'s> Storage<'s> {
    pub(super) fn new(space: &Space, peers: &'s Peers, files: Option<&'s mut Files>) -> Self {
        Self {
            peers,
            shards: (0..SHARDS).map(|_| Shard::new(space.width(), space.symmetry.is_some())).collect(),
            files,
            spilled: false,
            roots: Vec::new(),
            first_of_depth: vec![Vec::new(); SHARDS],
            cut_off: Vec::new(),
        }
    }

    /// Returns the components of a state that is in memory.
    #[inline(always)]
    pub(crate) fn components(&self, state: StateIndex) -> &[ComponentId] {
        self.shards[shard_of(state)].components(record_of(state))
    }

    /// Returns whether all states are in the memory of this process, and nowhere else.
    pub(crate) fn is_in_memory(&self) -> bool {
        self.files.is_none() && self.peers.is_alone()
    }

    /// Returns the records of a shard that have a depth, once the search is exhausted.
    pub(crate) fn records_at(&self, shard: usize, depth: u32) -> Range<u32> {
        let firsts = &self.first_of_depth[shard];
        let Ok(place) = firsts.binary_search_by_key(&depth, |(_, depth)| *depth) else { return 0..0 };
        firsts[place].0..firsts.get(place + 1).map_or(self.shards[shard].len(), |(first, _)| *first)
    }

    /// Returns the number of states that this process owns.
    pub(crate) fn owned(&self) -> u64 {
        self.shards.iter().map(|shard| u64::from(shard.len())).sum::<u64>() - self.cut_off.len() as u64
    }

    /// Returns the verdict if a budget other than depth and states is spent in any process.
    pub(super) fn budget_spent(&self, engine: &Engine<'_>) -> Fallible<Option<Verdict>> {
        Ok(self.peers.first_spent(engine.budget_spent(&self.shards, self.files.is_some()))?)
    }

    /// Returns the same [within a round](Engine::budget_spent_in_round).
    pub(super) fn budget_spent_in_round(&self, engine: &Engine<'_>) -> Fallible<Option<Verdict>> {
        Ok(self.peers.first_spent(engine.budget_spent_in_round(&self.shards, self.files.is_some()))?)
    }

    /// Adds a start. Returns it unless it was visited before.
    pub(super) fn add_start(
        &mut self,
        engine: &Engine<'_>,
        number: usize,
        frontier: &[LevelPart],
    ) -> Fallible<Option<StateIndex>> {
        let (space, ids) = (&engine.space, &engine.starts[number]);
        let hash = space.hash_of(ids);
        let shard = shard_of_hash(hash);
        let first = self.shards[shard].len();
        let mut words = vec![0; candidate::HEAD];
        #[expect(clippy::cast_possible_truncation, reason = "the low half is what is wanted")]
        {
            words[candidate::HASH_LOW] = hash as u32;
        }
        words[candidate::HASH_HIGH] = (hash >> 32) as u32;
        words[candidate::PREDECESSOR] = NO_PREDECESSOR;
        words[candidate::MOVED] = Moved::START.node.into();
        words[candidate::COMPONENT_BEFORE] = Moved::START.before;
        words.extend_from_slice(ids);
        if space.symmetry.is_some() {
            // Only servers that are alike at every start exchange their places, so it stands for itself.
            words.extend_from_slice(ids);
        }
        let (hash_of, covers) = (space.hasher(), space.covering());
        let mut own = None;
        if self.peers.has(shard) {
            let states = &mut self.shards[shard];
            states.insert_uncovered(&words, &hash_of, covers.as_deref());
            states.end_round();
            if self.spilled {
                states.forget_known(&hash_of, covers.as_deref())?;
            }
            states.select_round(0);
            states.end_rounds();
            states.take_digest();
            let is_new = states.len() > first;
            if let Some(files) = self.files.as_ref().filter(|_| self.spilled && is_new) {
                states.rest(&files.store, &frontier[shard])?;
            }
            own = Some(is_new.then(|| state_index(shard, first)));
        }
        let state = self.peers.only(own)?;
        self.roots.extend(state.map(|state| (state, number)));
        Ok(state)
    }

    /// Makes the level that was just filled the frontier. The memory of the previous frontier is reused.
    pub(super) fn take_frontier(&mut self, frontier: &mut [LevelPart], depth: u32) -> Fallible<()> {
        let shards = self.shards.iter_mut().zip(&mut self.first_of_depth);
        for ((shard, depths), part) in shards.zip(&mut *frontier) {
            shard.take_level(part);
            if part.len > 0 {
                depths.push((part.first, depth));
            }
        }
        let sizes = frontier.iter().map(|part| (part.first, part.len, part.open)).collect();
        for (part, sizes) in frontier.iter_mut().zip(self.peers.by_shard(self.peers.all(sizes)?)) {
            (part.first, part.len, part.open) = sizes;
        }
        Ok(())
    }

    /// Returns whether there is room for the states of more rounds before it has to be known which are new. A
    /// checkpoint at a limit has to know.
    pub(super) fn collects(&self, engine: &Engine<'_>) -> bool {
        self.spilled
            && !engine.memory.is_full(engine.bytes(&self.shards), true)
            && engine.budget_spent(&self.shards, true).is_none()
            && !self.files.as_ref().is_some_and(|files| files.nears_limit(engine, self.owned()))
    }

    /// Adds the states that each block has reached, in the processes that own them.
    pub(super) fn insert(
        &mut self,
        engine: &Engine<'_>,
        mut reached: Vec<&mut [Vec<u32>; SHARDS]>,
        small: bool,
    ) -> Fallible<()> {
        self.peers.deliver(&mut reached)?;
        let (hash_of, covers) = (engine.space.hasher(), engine.space.covering());
        // One long list for each shard: while one candidate is looked up, the memory for later ones is fetched.
        let insert = |(number, shard): (usize, &mut Shard)| {
            CANDIDATES.with_borrow_mut(|all| {
                all.clear();
                reached.iter().for_each(|block| all.extend_from_slice(&block[number]));
                engine.space.order_by_zone(all, candidate::HEAD);
                shard.insert_uncovered(all, &hash_of, covers.as_deref());
            });
        };
        engine.pool.map(small, self.shards.iter_mut().enumerate(), insert);
        Ok(())
    }

    /// Removes the latest states that are also on disk.
    pub(super) fn remove_duplicates(&mut self, engine: &Engine<'_>) -> Fallible<()> {
        if self.spilled {
            let forget = |shard: &mut Shard| {
                engine.settings.supervision.still_works();
                shard.forget_known(
                    &|ids: &[ComponentId]| engine.space.hash_of(ids),
                    engine.space.covering().as_deref(),
                )
            };
            engine.pool.try_each(false, &mut self.shards, forget)?;
        }
        Ok(())
    }

    /// Spills all states to disk, if the search has a folder and memory has been full.
    pub(super) fn spill(&mut self, engine: &Engine<'_>, frontier: &[LevelPart]) -> Fallible<()> {
        if let Some(files) = &self.files
            && (self.spilled || engine.memory.is_full(engine.bytes(&self.shards), false))
        {
            self.spilled = true;
            let rest = |(shard, part): (&mut Shard, &LevelPart)| {
                engine.settings.supervision.still_works();
                shard.rest(&files.store, part)
            };
            engine.pool.try_each(false, self.shards.iter_mut().zip(frontier), rest)?;
        }
        Ok(())
    }

    /// Keeps only the `room` new states with the least hashes: the same ones on every machine. The others stay in the
    /// table, but count as never reached, also in the digest of their level.
    pub(super) fn cut(&mut self, engine: &Engine<'_>, room: u64, digest: &mut u64) -> Fallible<()> {
        let new_states = |(number, shard): (usize, &Shard)| {
            Vec::from_iter(
                shard.new.clone().map(|record| (engine.space.hash_of(shard.key(record)), number, record)),
            )
        };
        let added = engine.pool.map(false, self.shards.iter().enumerate(), new_states).concat();
        let mut added = self.peers.concat(added)?;

        let room = usize::try_from(room).expect("it is less than the new states");
        added.select_nth_unstable(room);
        for &(hash, number, record) in &added[room..] {
            *digest = digest.wrapping_sub(mix(hash));
            if self.peers.has(number) {
                self.shards[number].skip(record);
                self.cut_off.push(state_index(number, record));
            }
        }
        self.cut_off.sort_unstable();
        Ok(())
    }

    /// Returns the way to a state: the number of the start, and the events.
    pub(super) fn path(&self, engine: &Engine<'_>, state: StateIndex) -> Fallible<Path> {
        let mut path = Vec::new();
        let mut here = state;
        let (mut to, mut before) = self.record(here)?;
        while before != NO_PREDECESSOR {
            let (from, earlier) = self.record(before)?;
            path.push(engine.space.step_between(&from, &to));
            (here, to, before) = (before, from, earlier);
        }
        path.reverse();
        let start =
            self.roots.iter().find(|(root, _)| *root == here).expect("every path begins at a start").1;
        Ok((start, path))
    }

    /// Returns the components and the predecessor of a state, whichever process has it.
    fn record(&self, state: StateIndex) -> Fallible<(Vec<ComponentId>, StateIndex)> {
        let (shard, record) = (shard_of(state), record_of(state));
        let own = self.peers.has(shard).then(|| self.shards[shard].read(record)).transpose()?;
        Ok(self.peers.only(own)?)
    }
}
