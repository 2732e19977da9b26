//! Breadth-first search, level by level, in rounds of a fixed size.
//!
//! A round expands some states of the frontier (in parallel, nothing changes), works out the steps that are not known
//! yet, sorts the reached states into the shards of the visited set (in parallel), and checks the new ones (in
//! parallel). Everything that depends on an order depends on the order of states, which does not depend on the threads.
//!
//! If states rest in a file, several rounds collect states before it is known which of them are new. Then these are counted and
//! checked round by round, as if they had been in memory.

mod check;
mod expand;
pub(crate) mod explored;
mod findings;
mod ignoring;
pub(crate) mod persistent;
mod recheck;
mod resume;
mod storage;
mod waiting;

use std::ops::Range;

use framework::order;
use host::supervisor::Progress;
use serde::{Deserialize, Serialize};

use self::expand::{Expander, Output};
use self::findings::{LevelFindings, keep_least};
use self::persistent::PersistentSets;
use self::storage::Storage;
use crate::model::state::State;
use crate::results::{Budget, Results, Verdict};
use crate::storage::failure::{Fallible, IN_MEMORY};
use crate::storage::peers::Peers;
use crate::storage::visited::{LevelPart, SHARDS, Shard, StateIndex, mix};
use crate::strategy::checkpoint::Files;
use crate::strategy::engine::limits::Limits;
use crate::strategy::engine::{Ending, Engine, Found, Path};
use crate::strategy::properties::{Changed, Finding, Role};
use crate::strategy::work::{NODES_PER_STEP, PERSISTENT_STEP, PLAIN_STEP, QUEUE_STEP, Work};

/// The states that are expanded by one thread at a time.
const BLOCK: u32 = 512;

/// The blocks of a round.
const ROUND: usize = 64;

/// A round with fewer states than this is done by one thread: waking the others would take longer.
const SMALL: usize = 256;

/// A breadth-first search, and its tables after it has [run](Bfs::run).
pub(crate) struct Bfs<'s> {
    pub(crate) engine: Engine<'s>,
    pub(crate) storage: Storage<'s>,
    /// The rounds whose new states are not known yet.
    rounds: Vec<Round>,
    pub(crate) levels: Vec<u64>,
    pub(crate) digests: Vec<u64>,
    pub(crate) generated: u64,
    pub(crate) states: u64,
    /// The sum of the hashes of the pruned states, by which a resumed search notices that a prune has changed.
    pruned: u64,
    /// Whether it has resumed a checkpoint that has pruned states, and is too old to have their hash.
    pub(crate) has_trusted_prunes: bool,
    /// `None` unless it expands only [persistent sets](persistent).
    pub(crate) persistent_sets: Option<PersistentSets>,
}

/// The place that a search has reached, between two rounds.
#[derive(Serialize, Deserialize)]
pub(crate) struct Position {
    /// The starts that are deeper, by number, the next one last.
    pending: Vec<usize>,
    /// The depth of the frontier.
    depth: u32,
    /// The states of that depth, by shard.
    pub(crate) frontier: Vec<LevelPart>,
    /// The number of blocks of the frontier that were expanded.
    expanded: usize,
    /// Whether the search left states out because they are too deep.
    depth_spent: bool,
    findings: LevelFindings,
}

impl Position {
    /// The beginning of a search.
    pub(crate) fn new(starts: &[State]) -> Self {
        let mut pending: Vec<usize> = (0..starts.len()).collect();
        order::sort_by_key(&mut pending, |number| std::cmp::Reverse((starts[*number].depth(), *number)));
        Self {
            pending,
            depth: starts.iter().map(State::depth).min().unwrap_or(0),
            frontier: vec![LevelPart::default(); SHARDS],
            expanded: 0,
            depth_spent: false,
            findings: LevelFindings::default(),
        }
    }

    /// Returns the number of states in the frontier that will be expanded.
    fn expandable(&self) -> u64 {
        self.frontier.iter().map(|part| part.open).sum()
    }

    /// Returns the place without what the file has.
    pub(crate) fn for_checkpoint(&self, shards: &[Shard]) -> Self {
        Self {
            pending: self.pending.clone(),
            frontier: self
                .frontier
                .iter()
                .zip(shards)
                .map(|(part, shard)| part.for_checkpoint(shard))
                .collect(),
            findings: self.findings.clone(),
            ..*self
        }
    }
}

/// A round that has ended.
#[derive(Default)]
struct Round {
    generated: u64,
    findings: LevelFindings,
    /// The reason why the search ends before the reached states are added.
    ending: Option<Ending>,
    /// Whether one thread is enough.
    small: bool,
}

impl<'s> Bfs<'s> {
    /// Prepares a search in the memory of one process.
    pub(crate) fn new(engine: Engine<'s>) -> Self {
        Self::stored(engine, Peers::none(), None)
    }

    /// Prepares a search that may share its states with other processes, or spill them to disk.
    pub(crate) fn stored(mut engine: Engine<'s>, peers: &'s Peers, files: Option<&'s mut Files>) -> Self {
        if files.as_ref().is_some_and(|files| !files.allows_sorting()) {
            engine.space.stop_sorting();
        }

        Self {
            storage: Storage::new(&engine.space, peers, files),
            engine,
            rounds: Vec::new(),
            levels: Vec::new(),
            digests: Vec::new(),
            generated: 0,
            states: 0,
            pruned: 0,
            has_trusted_prunes: false,
            persistent_sets: None,
        }
    }

    /// Returns the work so far.
    pub(crate) fn work(&self) -> Work {
        self.engine.work(self.generated, self.step_work())
    }

    /// Returns the work of one step.
    pub(crate) fn step_work(&self) -> Work {
        let space = &self.engine.space;
        let width = (space.len() / NODES_PER_STEP).max(1) as Work;
        match self.persistent_sets {
            Some(_) => PERSISTENT_STEP * width,
            None if space.has_only_queues() && space.symmetry.is_none() => QUEUE_STEP * width,
            None => PLAIN_STEP,
        }
    }

    /// Visits the states of a search in memory. Returns how it ended.
    pub(crate) fn run(&mut self, starts: &[State]) -> Ending {
        self.run_from(Position::new(starts), starts, &mut |_| true).expect(IN_MEMORY)
    }

    /// Reports how a search in memory ended.
    pub(crate) fn finish(&mut self, ending: Ending, starts: &[State]) -> Results {
        self.try_finish(ending, starts).expect(IN_MEMORY)
    }

    /// Visits the states that are left at some place. After each round it asks `goes_on`, and ends as canceled if that fails.
    pub(crate) fn run_from(
        &mut self,
        mut at: Position,
        starts: &[State],
        goes_on: &mut dyn FnMut(&Self) -> bool,
    ) -> Fallible<Ending> {
        let mut outputs: Vec<Output> = Vec::new();
        loop {
            // A checkpoint is never at the beginning of a level.
            if at.expanded == 0
                && let Some(ending) = self.begin_level(&mut at, starts)?
            {
                return Ok(ending);
            }
            let depth = at.depth + 1;
            self.make_level(depth);
            if let Some(ending) = self.expand_level(&mut at, &mut outputs, goes_on)? {
                // A finding from before the budget was spent still counts.
                let found = match ending {
                    Ending::Verdict(..) => at.findings.ending(&self.engine, &self.storage)?,
                    Ending::Found(_) => None,
                };
                return Ok(found.unwrap_or(ending));
            }
            (at.depth, at.expanded) = (depth, 0);
            tracing::debug!(depth, new = self.levels[depth as usize], states = self.states, "level");
        }
    }

    /// Completes the states of a depth, and makes them the frontier. If there is nothing to expand, continues with the depth of the
    /// next start. Returns how the search ended, if it did.
    fn begin_level(&mut self, at: &mut Position, starts: &[State]) -> Fallible<Option<Ending>> {
        loop {
            let depth = at.depth;
            self.make_level(depth);
            // The states of this depth: those that were reached, and the starts at this depth.
            while at.pending.last().is_some_and(|number| starts[*number].depth() == depth) {
                let number = at.pending.pop().expect("it was just looked at");
                if let Some(ending) = self.add_start(number, &starts[number], at)? {
                    return Ok(Some(ending));
                }
            }
            if let Some(ending) = std::mem::take(&mut at.findings).ending(&self.engine, &self.storage)? {
                return Ok(Some(ending));
            }
            self.storage.take_frontier(&mut at.frontier, depth)?;
            let at_limit = self.engine.settings.max_depth.is_some_and(|max| depth >= max);
            if at.expandable() > 0 && !at_limit {
                return Ok(None);
            }
            at.depth_spent |= at.expandable() > 0;
            // Later starts are checked also if they are deeper than the search goes.
            let Some(next) = at.pending.last() else {
                let verdict =
                    if at.depth_spent { Verdict::BudgetSpent(Budget::Depth) } else { Verdict::Exhausted };
                return Ok(Some(Ending::Verdict(verdict, Some(self.deepest()))));
            };
            at.depth = starts[*next].depth();
        }
    }

    fn make_level(&mut self, depth: u32) {
        self.levels.resize(depth as usize + 1, 0);
        self.digests.resize(depth as usize + 1, 0);
    }

    /// Returns the depth of the deepest state.
    fn deepest(&self) -> u32 {
        let last = self.levels.iter().rposition(|states| *states > 0).unwrap_or(0);
        u32::try_from(last).expect("a depth fits 32 bits")
    }

    /// Adds a state from which the search starts and checks it.
    fn add_start(&mut self, number: usize, start: &State, at: &mut Position) -> Fallible<Option<Ending>> {
        let Some(state) = self.storage.add_start(&self.engine, number, &at.frontier)? else {
            return Ok(None);
        };
        let (space, ids) = (&self.engine.space, &self.engine.starts[number]);
        let hash = space.hash_of(ids);
        self.states += 1;
        let depth = start.depth() as usize;
        self.levels[depth] += 1;
        self.digests[depth] = self.digests[depth].wrapping_add(mix(hash));
        let properties = &self.engine.properties;
        let finding = properties.with_evaluator(|evaluator| {
            evaluator.check(properties, space, ids, Changed::Everything, Role::Start)
        });
        self.engine.properties.settle();
        let findings = &mut at.findings;
        let Some(finding) = finding else { return Ok(None) };
        match finding {
            Finding::Violates(invariant) => keep_least(&mut findings.violated, (invariant, hash, state)),
            Finding::Matches(goal) => findings.goals.push((goal, hash, state)),
            Finding::Pruned(_) => {}
            Finding::Panics(predicate, panic) => {
                return Ok(Some(Ending::Found(Found::PredicatePanic {
                    predicate,
                    panic,
                    at: self.path(state)?,
                })));
            }
        }
        Ok(None)
    }

    fn expand_level(
        &mut self,
        at: &mut Position,
        outputs: &mut Vec<Output>,
        goes_on: &mut dyn FnMut(&Self) -> bool,
    ) -> Fallible<Option<Ending>> {
        let blocks: Vec<(usize, Range<u32>)> = at
            .frontier
            .iter()
            .enumerate()
            .flat_map(|(shard, part)| {
                let end = part.first + part.len;
                let from = (part.first..end).step_by(BLOCK as usize);
                from.map(move |from| (shard, from..(from + BLOCK).min(end)))
            })
            .collect();
        let size_of = |blocks: &[(usize, Range<u32>)]| blocks.iter().map(|(_, range)| range.len()).sum();
        let mut expanded: usize = size_of(&blocks[..at.expanded]);
        while at.expanded < blocks.len() {
            // Many short blocks make a round as well as a few long ones.
            let mut end = at.expanded;
            let mut size = 0;
            while end < blocks.len() && size < ROUND * BLOCK as usize {
                size += blocks[end].1.len();
                end += 1;
            }
            let round = self.round(at, &blocks[at.expanded..end], size, outputs)?;
            at.expanded = end;
            expanded += size;
            let ended = round.ending.is_some();
            self.rounds.push(round);

            let ends_level = end == blocks.len();
            if ended || ends_level || !self.storage.collects(&self.engine) {
                let ending = self.settle(at)?;
                if ending.is_some() {
                    return Ok(ending);
                }

                let spent = self.storage.budget_spent(&self.engine)?;
                let is_deepest = self.engine.settings.max_depth.is_some_and(|max| at.depth + 1 >= max);
                self.save(at, spent.is_some() || (ends_level && is_deepest))?;
                if let Some(verdict) = spent {
                    return Ok(Some(Ending::Verdict(verdict, Some(at.depth))));
                }
            }

            self.engine.report(
                |bytes| Progress {
                    states: self.states,
                    depth: at.depth + 1,
                    frontier: at.expandable(),
                    expanded: expanded as u64,
                    probes: 0,
                    bytes,
                    max_bytes: self.engine.max_memory(),
                    elapsed: self.engine.begun.elapsed(),
                },
                &self.storage.shards,
            );
            if !goes_on(self) {
                return Ok(Some(Ending::Verdict(Verdict::Canceled, Some(at.depth))));
            }
        }
        Ok(None)
    }

    /// Expands some blocks and adds the states that they lead to.
    fn round(
        &mut self,
        at: &Position,
        blocks: &[(usize, Range<u32>)],
        size: usize,
        outputs: &mut Vec<Output>,
    ) -> Fallible<Round> {
        while outputs.len() < blocks.len() {
            outputs.push(Output::new());
        }
        let outputs = &mut outputs[..blocks.len()];
        let mut round = Round { small: size < SMALL, ..Round::default() };
        let limits = self.engine.limits();
        self.expander().expand(&at.frontier, blocks, outputs, round.small, &limits)?;
        round.ending = self.complete(outputs, at.depth, &mut round, &limits)?;
        if round.ending.is_none() {
            let reached = outputs.iter_mut().map(|output| &mut output.reached).collect();
            self.storage.insert(&self.engine, reached, round.small)?;
        }
        for of_shard in blocks.chunk_by(|(a, _), (b, _)| a == b) {
            let (shard, last) = &of_shard[of_shard.len() - 1];
            self.storage.shards[*shard].release(last.end);
        }
        self.storage.shards.iter_mut().for_each(Shard::end_round);
        Ok(round)
    }

    /// Takes the steps of a round that were not known, and collects its findings.
    fn complete(
        &mut self,
        outputs: &mut [Output],
        depth: u32,
        round: &mut Round,
        limits: &Limits,
    ) -> Fallible<Option<Ending>> {
        if let Some(ending) = self.resolve(outputs, depth, round.small, &mut round.findings, limits)? {
            return Ok(Some(ending));
        }
        if let Some(ending) = self.note_stuck(outputs, &mut round.findings)? {
            return Ok(Some(ending));
        }
        let mut panicked = None;
        for (block, output) in outputs.iter_mut().enumerate() {
            round.generated += output.generated;
            output.violated_steps.drain(..).for_each(|violated| round.findings.add_step(violated));
            panicked = panicked.or(output.predicate_panic.take().map(|panicked| (block, panicked)));
        }
        if self.engine.settings.step_invariants.is_empty() {
            return Ok(None);
        }
        let found = self.storage.peers.all((round.findings.violated_step, panicked))?;
        let (violated, panicked): (Vec<_>, Vec<_>) = found.into_iter().unzip();
        violated.into_iter().flatten().for_each(|violated| round.findings.add_step(violated));
        let panicked = panicked.into_iter().flatten().min_by_key(|(block, _)| *block);
        let Some((_, ((predicate, panic), state, node, event))) = panicked else { return Ok(None) };
        let (start, mut path) = self.path(state)?;
        path.push((node, event));
        Ok(Some(Ending::Found(Found::PredicatePanic { predicate, panic, at: (start, path) })))
    }

    /// Counts and checks the new states of the rounds since the last time. Returns how the search ended, if it did.
    fn settle(&mut self, at: &mut Position) -> Fallible<Option<Ending>> {
        self.storage.remove_duplicates(&self.engine)?;
        let mut ending = None;
        for (number, round) in std::mem::take(&mut self.rounds).into_iter().enumerate() {
            self.storage.shards.iter_mut().for_each(|shard| shard.select_round(number));
            ending = self.settle_round(round, at.depth + 1, &mut at.findings)?;
            if ending.is_some() {
                break;
            }
        }
        self.storage.shards.iter_mut().for_each(Shard::end_rounds);
        // The states of the last level are not expanded. (A search on disk may be continued to a greater depth.)
        if self.storage.files.is_none() && self.engine.settings.max_depth == Some(at.depth + 1) {
            self.storage.shards.iter_mut().for_each(Shard::forget_steps);
        }
        if ending.is_some() {
            return Ok(ending);
        }
        self.storage.spill(&self.engine, &at.frontier)?;
        Ok(None)
    }

    fn settle_round(
        &mut self,
        round: Round,
        depth: u32,
        findings: &mut LevelFindings,
    ) -> Fallible<Option<Ending>> {
        self.generated += round.generated;
        findings.add(round.findings);
        if round.ending.is_some() {
            return Ok(round.ending);
        }
        let mut added =
            self.storage.peers.sum(self.storage.shards.iter().map(|shard| shard.new.len() as u64).sum())?;
        let room = self.engine.settings.max_states.map(|max| max.saturating_sub(self.states));
        let cut = room.filter(|room| *room < added);
        if let Some(room) = cut {
            self.storage.cut(&self.engine, room, &mut self.digests[depth as usize])?;
            added = room;
        }
        self.states += added;
        self.levels[depth as usize] += added;
        if let Some(ending) = self.check(depth, round.small, findings)? {
            return Ok(Some(ending));
        }
        Ok(cut.map(|_| Ending::Verdict(Verdict::BudgetSpent(Budget::States), depth.checked_sub(1))))
    }

    fn expander(&self) -> Expander<'_> {
        Expander {
            engine: &self.engine,
            storage: &self.storage,
            persistent_sets: self.persistent_sets.as_ref(),
        }
    }

    /// Returns the path to a state.
    pub(crate) fn path(&self, state: StateIndex) -> Fallible<Path> {
        self.storage.path(&self.engine, state)
    }

    /// Returns for each depth the number of states that the visited ones stand for.
    fn represented(&self) -> Fallible<Vec<u64>> {
        let space = &self.engine.space;
        let Some(symmetry) = &space.symmetry else { return Ok(self.levels.clone()) };
        let start = || (vec![0; self.levels.len()], Vec::new());
        let parts = self.try_for_each_shard(start, |(represented, hashes), shard| {
            self.try_for_each_state_of(shard, |visit| {
                represented[visit.depth as usize] += space.representative(symmetry, visit.ids, hashes).orbit;
            })
        })?;

        let mut all = vec![0; self.levels.len()];
        for part in self.storage.peers.concat(parts.into_iter().map(|(part, _)| part).collect())? {
            all.iter_mut().zip(part).for_each(|(all, part)| *all += part);
        }
        Ok(all)
    }

    /// Reports how the search ended. Its tables stay, for analyses.
    pub(crate) fn try_finish(&mut self, ending: Ending, starts: &[State]) -> Fallible<Results> {
        let bytes = self.storage.peers.sum(self.engine.bytes(&self.storage.shards))?;
        self.generated = self.storage.peers.sum(self.generated)?;
        let stats = &mut self.engine.stats;
        stats.bytes = bytes;
        stats.states = self.states;
        stats.generated = self.generated;
        // The level of the finding is the last one, even if it has no other states.
        self.engine.complete_before_finding =
            u32::try_from(self.levels.len()).ok().and_then(|levels| levels.checked_sub(2));
        let (mut levels, mut digests) = (self.levels.clone(), self.digests.clone());
        let mut represented = self.represented()?;
        while levels.last() == Some(&0) {
            levels.pop();
            digests.pop();
            represented.pop();
        }
        let stats = &mut self.engine.stats;
        stats.represented = represented;
        stats.depth = u32::try_from(levels.len().saturating_sub(1)).unwrap_or(u32::MAX);
        (stats.levels, stats.digests) = (levels, digests);
        Ok(self.engine.finish(ending, starts))
    }
}
