//! A search that drops dominated states.
//!
//! No message has to arrive, and a handler sees one local state and one event. So a state simulates every state that has the
//! same *tuple* (local states, fault counters, monitors) and a subset of its messages. History variables and shared budgets are
//! functions of the tuple and the event, so they keep this true. Three reductions follow: saturation (`network`), subsumption
//! (`antichain`), and classes of interchangeable messages (`classes`, `histories`). On links that consume messages, `lossy` takes the
//! place of saturation and of subsets.
//!
//! When the search is exhausted, the starts and all successors of undominated states are dominated. By induction, so is every
//! reachable state: all reachable tuples, and all steps between them, were checked. [`closure`] confirms that before the verdict.
//!
//! **Precondition:** no property depends on more than that. [`obstacle`] checks the settings. Predicates see an empty network,
//! and the first that reads it stops the search before any finding counts.

mod antichain;
mod applies;
mod certificate;
mod classes;
mod closure;
mod effects;
mod expand;
mod histories;
mod inboxes;
mod lossy;
mod network;
mod path;
mod resume;
mod round;
mod speculation;
mod stability;
mod stop;

use framework::order;
use host::supervisor::Progress;
use serde::{Deserialize, Serialize};

use self::antichain::{Origin, Rank, Shard, shard_for};
pub(crate) use self::applies::{
    FIRST_LOOK, STATES_PER_TUPLE, may_weaken, obstacle, obstacle_on_any_links, obstacle_so_far,
    states_per_tuple, would_apply,
};
use self::effects::{Effects, Input};
use self::histories::Histories;
pub(crate) use self::lossy::LinkKinds;
use self::lossy::Lossy;
use self::lossy::inclusion::Placed;
use self::round::{Admitted, Candidate, Hit, Unseen, Worker};
pub(crate) use self::stop::Stop;
use crate::model::state::State;
use crate::results::{Budget, Verdict};
use crate::storage::peers::{Lost, Peers, Share};
use crate::storage::space::FaultKind;
use crate::storage::space::pile::Pile;
use crate::storage::visited::{SHARD_MAX, SHARDS, mix, state_index};
use crate::strategy::checkpoint::Files;
use crate::strategy::engine::{Ending, Engine, Found, Path};
use crate::strategy::work::{LOSSY_STEP, REDUCED_STEP, Work};

/// The states of a shard that one round expands.
const BLOCK: usize = 256;

/// The states that a thread expands at a time.
const TASK: usize = 32;

/// A phase with fewer states than this runs on one thread.
const SMALL: usize = 48;

/// Without speculation, the states before the first refinement. So early, most messages are untried only because no state has got that far.
const FIRST_REFINEMENT: u64 = 100;

/// A reduced search.
pub(crate) struct Reduced<'s> {
    pub(crate) engine: Engine<'s>,
    /// The emptied lists of each shard's candidates, whose memory the next round reuses.
    spare_lists: Vec<Vec<Candidate>>,
    peers: &'s Peers,
    files: Option<&'s mut Files>,
    visited: Visited,
    histories: Histories,
    /// `None` if the system's links are duplicating.
    kinds: Option<LinkKinds>,
    /// Whether those kinds are weaker than the system's, so that no finding counts.
    has_weaker_links: bool,
    /// The work of comparing networks on lossy links.
    comparisons: Work,
}

/// Everything that a search knows between two rounds.
#[derive(Default, Serialize, Deserialize)]
struct Visited {
    effects: Effects,
    starts: Vec<Candidate>,
    shards: Vec<Shard>,
    levels: Vec<Level>,
    states: u64,
    /// The number of states when the classes were last refined.
    refined_at: u64,
    /// The steps that this process has taken.
    generated: u64,
}

/// The numbers of one depth.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Level {
    states: u64,
    represented: u64,
    digest: u64,
}

impl<'s> Reduced<'s> {
    pub(crate) fn new(engine: Engine<'s>, peers: &'s Peers, files: Option<&'s mut Files>) -> Self {
        let links = engine.space.links;
        let kinds = links.consume().then(|| LinkKinds::new(engine.space.len(), |_, _| links));
        Self { peers, files, ..Self::alone(engine, kinds) }
    }

    /// Returns a search that can only end in a proof, or give up.
    pub(crate) fn on_weaker_links(engine: Engine<'s>, kinds: LinkKinds) -> Self {
        Self { has_weaker_links: true, ..Self::alone(engine, Some(kinds)) }
    }

    fn alone(mut engine: Engine<'s>, kinds: Option<LinkKinds>) -> Self {
        (engine.commutation, engine.is_reduced) = (false, true);
        engine.space.stop_sorting();
        let shards = (0..SHARDS).map(|_| Shard::new(engine.space.width())).collect();
        let visited =
            Visited { effects: Effects::new(&engine, kinds.as_ref()), shards, ..Visited::default() };
        Self {
            engine,
            spare_lists: Vec::new(),
            peers: Peers::none(),
            files: None,
            visited,
            histories: Histories::default(),
            kinds,
            has_weaker_links: false,
            comparisons: 0,
        }
    }

    /// Returns the work so far.
    pub(crate) fn work(&self) -> Work {
        let step = if self.kinds.is_some() { LOSSY_STEP } else { REDUCED_STEP };
        self.engine.work(self.visited.generated, step) + self.comparisons
    }

    pub(crate) fn states(&self) -> u64 {
        self.visited.states
    }

    /// Returns the mean number of states of a tuple in this process, rounded down.
    pub(crate) fn states_per_tuple(&self) -> u64 {
        let tuples: usize = self.visited.shards.iter().map(|shard| shard.tuples.len()).sum();
        (self.states() / tuples.max(1) as u64).max(1)
    }

    /// Returns whether so many states differ only in their messages that weaker links may have fewer.
    pub(crate) fn is_redundant(&self) -> bool {
        self.states() >= FIRST_LOOK && self.states_per_tuple() >= applies::STATES_PER_TUPLE
    }

    /// Returns the largest pile of messages in the latest states.
    pub(crate) fn pile(&self) -> Pile {
        let mut pile = Pile::default();
        let Some(kinds) = &self.kinds else { return pile };
        let lossy = Lossy { kinds, effects: &self.visited.effects };
        for shard in &self.visited.shards {
            for record in shard.records.iter().rev().take(BLOCK) {
                let network = record.messages.as_deref().unwrap_or_default();
                pile.add(Placed { lossy, ids: shard.ids(record.tuple), network }.live_deliveries());
            }
        }
        pile
    }

    /// Runs one round or one refinement, unless the search ends.
    pub(crate) fn advance(&mut self, starts: &[State]) -> Result<(), Stop> {
        if self.visited.starts.is_empty() && !self.resume()? {
            self.split_starts(starts)?;
            self.admit_starts()?;
        }

        let own = self.visited.shards.iter().filter_map(Shard::next_rank).min();
        match self.peers.all(own)?.into_iter().flatten().min() {
            // Refining on the way, too, keeps a search that never ends from missing shallow states.
            Some(rank) if self.visited.states <= self.next_refinement() => self.round(rank)?,
            rank => {
                let Visited { effects, shards, .. } = &mut self.visited;
                self.histories.read((&self.engine.space, self.peers), shards, effects)?;
                if rank.is_none() && effects.dirty.is_empty() {
                    self.check_proof()?;
                    return Err(Verdict::Exhausted.into());
                }
                self.refine()?;
            }
        }
        self.end_round()
    }

    /// Returns the number of states beyond which the classes are refined, although states are still queued.
    fn next_refinement(&self) -> u64 {
        let Visited { effects, refined_at, .. } = &self.visited;
        let speculates = (0..effects.rows.len()).all(|node| effects.speculation.is_unrestricted(node));
        let first = if speculates { 0 } else { FIRST_REFINEMENT };
        first.max(refined_at * 2)
    }

    fn split_starts(&mut self, starts: &[State]) -> Result<(), Stop> {
        for ((number, start), mut ids) in (0..).zip(starts).zip(self.engine.starts.clone()) {
            let mut messages = Vec::new();
            for (node, id) in ids.iter_mut().take(self.engine.space.len()).enumerate() {
                let (bare, sent) = self.visited.effects.split(&mut self.engine, (node, *id))?;
                *id = bare;
                messages.extend(sent);
            }

            // All tuples get the same outboxes, since the search keeps the messages itself.
            if let Some(kinds) = &self.kinds {
                let space = &self.engine.space;
                for node in 0..space.len() {
                    let sent = self.visited.effects.deliverable(space, node, space.in_flight(&ids, node))?;
                    Lossy { kinds, effects: &self.visited.effects }.send(&mut messages, &sent);
                    ids[space.outbox_word(node)] = 0;
                }
            }

            let (origin, depth, hash) =
                (Origin::Start(number), start.depth(), self.engine.space.hash_of(&ids));
            self.visited.starts.push(Candidate {
                origin,
                depth,
                hash,
                orbit: 1,
                ids,
                messages,
                edge: None,
                changed: None,
            });
        }
        Ok(())
    }

    fn admit_starts(&mut self) -> Result<(), Stop> {
        let own = self.visited.starts.iter().filter(|start| self.peers.has(shard_for(start.hash)));
        self.admit(Vec::from_iter(own.cloned()))
    }

    /// Expands some states of a rank, and admits their successors.
    fn round(&mut self, rank: Rank) -> Result<(), Stop> {
        let dequeue = |(number, shard): (usize, &mut Shard)| {
            Vec::from_iter(shard.dequeue(rank, BLOCK).into_iter().map(|record| state_index(number, record)))
        };
        let is_small = self.visited.states < (SHARDS * BLOCK) as u64;
        let states =
            self.engine.pool.map(is_small, self.visited.shards.iter_mut().enumerate(), dequeue).concat();

        let mut expanded = loop {
            let (engine, Visited { effects, shards, .. }) = (&self.engine, &self.visited);
            let kinds = self.kinds.as_ref();
            let mut expanded = engine.pool.map(states.len() < SMALL, states.chunks(TASK), |states| {
                engine.properties.with_evaluator(|evaluator| {
                    Worker::new(engine, effects, kinds, evaluator).expand(shards, states)
                })
            });
            let mut unseen =
                self.peers.concat(expanded.iter_mut().flat_map(|block| block.unseen.drain(..)).collect())?;
            if unseen.is_empty() {
                break expanded;
            }
            order::sort_by_key(&mut unseen, |(origin, ..)| *origin);
            for (origin, ids, node, event, to) in unseen {
                if let Err((monitor, reason)) = self.engine.learn_step(&ids, node, event, to) {
                    return self.judge(vec![(Hit::Panic(monitor, reason), origin)]);
                }
            }
        };

        let mut hits = Vec::new();
        for block in &mut expanded {
            self.visited.generated += block.generated;
            self.comparisons += block.work;
            hits.append(&mut block.hits);
        }
        self.judge(self.peers.concat(hits)?)?;

        let candidates = expanded.into_iter().flat_map(|block| block.candidates);
        if self.peers.is_alone() {
            return self.admit(candidates);
        }
        self.admit(self.peers.route(candidates.collect(), |candidate| shard_for(candidate.hash))?)
    }

    /// Adds the undominated candidates, and runs the handlers that their saturation needs.
    fn admit(&mut self, candidates: impl IntoIterator<Item = Candidate>) -> Result<(), Stop> {
        // A predicate is skipped at a candidate by what it has read at the state before, which has to be known by now.
        self.share_reads()?;

        let mut waiting = std::mem::take(&mut self.spare_lists);
        waiting.resize_with(SHARDS, Vec::new);
        for candidate in candidates {
            waiting[shard_for(candidate.hash)].push(candidate);
        }

        let mut active: Vec<usize> = (0..SHARDS).collect();
        while !active.is_empty() {
            // The shards share what is left of the budget, so that it is spent exactly, in the same way on every machine.
            let left =
                self.engine.settings.max_states.unwrap_or(u64::MAX).saturating_sub(self.visited.states);
            let (mut room, count) = ([0; SHARDS], active.len() as u64);
            for (place, shard) in (0..).zip(active.drain(..)) {
                room[shard] = left / count + u64::from(place < left % count);
            }
            let small = waiting.iter().map(Vec::len).sum::<usize>() < SMALL;
            let (engine, effects) = (&self.engine, &self.visited.effects);
            let kinds = self.kinds.as_ref();
            let work = self
                .visited
                .shards
                .iter_mut()
                .zip(&mut waiting)
                .enumerate()
                .filter(|(_, (_, candidates))| !candidates.is_empty());
            let admitted = engine.pool.map(small, work, |(number, (shard, candidates))| {
                engine.properties.with_evaluator(|evaluator| {
                    (
                        number,
                        Worker::new(engine, effects, kinds, evaluator).admit(shard, candidates, room[number]),
                    )
                })
            });
            let mut admitted = self.peers.concat(admitted)?;
            order::sort_by_key(&mut admitted, |(shard, _)| *shard);
            let (mut hits, mut unknown, mut unseen) = (Vec::new(), Vec::new(), Vec::new());
            for (shard, admitted) in admitted {
                self.note(&admitted);
                active.extend(admitted.waits.then_some(shard));
                hits.extend(admitted.hits);
                unknown.extend(admitted.unknown);
                unseen.extend(admitted.unseen);
            }
            self.judge(hits)?;
            if left == 0 && unknown.is_empty() && unseen.is_empty() && !active.is_empty() {
                return Err(Verdict::BudgetSpent(Budget::States).into());
            }
            self.learn(&unknown)?;
            self.show_silent(unseen)?;
        }

        self.spare_lists = waiting;
        Ok(())
    }

    /// Merges what the predicates have read on all threads and in all processes.
    fn share_reads(&mut self) -> Result<(), Lost> {
        let properties = &mut self.engine.properties;
        properties.settle();
        properties.join(self.peers.all(properties.reads.clone())?);
        Ok(())
    }

    fn note(&mut self, admitted: &Admitted) {
        let Visited { effects, levels, states, .. } = &mut self.visited;
        self.comparisons += admitted.work;
        *states += admitted.states.len() as u64;
        for &(depth, hash, orbit) in &admitted.states {
            levels.resize(levels.len().max(depth as usize + 1), Level::default());
            let level = &mut levels[depth as usize];
            level.states += 1;
            level.represented += u64::from(orbit);
            level.digest = level.digest.wrapping_add(mix(hash));
        }
        admitted.pruned.iter().for_each(|prune| self.engine.pruned[*prune] += 1);
        admitted.edges.iter().for_each(|(from, to)| effects.add_edge(&self.engine.space, *from, *to));
    }

    /// Runs handlers that candidates can call.
    fn learn(&mut self, unknown: &[(Input, Option<Origin>)]) -> Result<(), Stop> {
        let effects = &mut self.visited.effects;
        let inputs = unknown.iter().map(|(input, _)| *input).collect();
        let Some(fatal) = effects.learn(&mut self.engine, self.peers, inputs)? else { return Ok(()) };
        let caller =
            unknown.iter().find_map(|(input, caller)| caller.filter(|_| effects.step(*input) == fatal.miss));
        let mut ancestry = self.ancestry(caller.ok_or_else(fatal_on_speculation)?)?;
        ancestry.1.push((fatal.miss.node as usize, fatal.miss.event));
        Err(Stop::Ended(Ending::Found(fault_at(fatal.kind, fatal.problem, self.unfold(ancestry)?))))
    }

    /// Shows the monitors the steps that candidates can take without changing a local state.
    fn show_silent(&mut self, unseen: Vec<Unseen>) -> Result<(), Stop> {
        for (origin, ids, node, event, to) in unseen {
            if let Err((predicate, panic)) = self.engine.learn_step(&ids, node, event, to) {
                // The step may lie inside a loop, to which the ancestry does not lead.
                if self.kinds.is_some() {
                    return Err(Stop::Unsound(format!("the monitor `{predicate}` cannot judge a step")));
                }
                let mut ancestry = self.ancestry(origin)?;
                ancestry.1.push((node, event));
                let found = Found::PredicatePanic { predicate, panic, at: self.unfold(ancestry)? };
                return Err(Stop::Ended(Ending::Found(found)));
            }
        }
        Ok(())
    }

    /// Corrects the classes of messages, and queues the states whose successors were dropped by wrong ones.
    fn refine(&mut self) -> Result<(), Stop> {
        let Visited { effects, shards, states, refined_at, .. } = &mut self.visited;
        *refined_at = *states;
        if effects.learn(&mut self.engine, self.peers, classes::missing_inputs(effects))?.is_some() {
            return Err(fatal_on_speculation());
        }
        classes::reopen_earlier_rows(effects);
        let by_history = self.histories.classes(&mut self.engine, self.peers, effects)?;
        let places = classes::refine(effects, &self.engine.space, &by_history);
        if places.is_empty() {
            return Ok(());
        }
        let mut changed: Vec<Vec<bool>> = effects.rows.iter().map(|rows| vec![false; rows.len()]).collect();
        let mut affected = changed.clone();
        for place @ (node, local) in places {
            changed[node][local as usize] = true;
            // A successor is looked up as one of its images, and the guess may have been wrong for that image alone.
            for permutation in 0..self.engine.space.permutations() {
                let image @ (node, local) = self.engine.space.component_image(place, permutation);
                for local in effects.row(image).previous.iter().chain([&local]) {
                    affected[node][*local as usize] = true;
                }
            }
        }
        self.engine.pool.map(*states < SMALL as u64, shards, |shard| {
            self.engine.settings.supervision.still_works();
            shard.revise(effects, self.kinds.as_ref(), &changed, &affected);
        });
        self.admit_starts()
    }

    /// Stops the search if a predicate has read the network, or at the most serious hit.
    fn judge(&mut self, mut hits: Vec<(Hit, Origin)>) -> Result<(), Stop> {
        let reader = self.engine.properties.network_reader().map(str::to_owned);
        if let Some(name) = self.peers.all(reader)?.into_iter().flatten().min() {
            return Err(Stop::Unsound(format!("the predicate `{name}` reads the network")));
        }
        order::sort_by(&mut hits, Ord::cmp);
        let Some((hit, origin)) = hits.first().cloned() else { return Ok(()) };
        let found = match hit {
            Hit::Asymmetry(difference) => {
                self.engine.space.note_difference(difference);
                return Err(Verdict::Canceled.into());
            }
            Hit::Unsound(reason) => return Err(Stop::Unsound(reason)),
            Hit::Crowded(reason) => return Err(Stop::Crowded(reason)),
            Hit::Fault(kind, problem) => fault_at(kind, problem, self.unfold(self.ancestry(origin)?)?),
            Hit::Panic(predicate, panic) => {
                Found::PredicatePanic { predicate, panic, at: self.unfold(self.ancestry(origin)?)? }
            }
            Hit::Violation(invariant) => Found::Violation { invariant, at: self.path_to(origin)? },
            Hit::Goal(goal) => {
                hits.retain(|(hit, _)| matches!(hit, Hit::Goal(_)));
                hits.truncate(self.engine.settings.max_goal_states.max(1));
                let at = hits.iter().map(|(_, origin)| self.path_to(*origin)).collect::<Result<_, _>>()?;
                Found::Goals { goal, at }
            }
        };
        Err(Stop::Ended(Ending::Found(found)))
    }

    pub(crate) fn bytes(&self) -> u64 {
        let Visited { effects, shards, .. } = &self.visited;
        let own = effects.bytes + self.histories.bytes;
        self.engine.space.bytes() + own as u64 + shards.iter().map(Shard::bytes).sum::<u64>()
    }

    /// Reports progress, writes a checkpoint, and checks the budgets.
    fn end_round(&mut self) -> Result<(), Stop> {
        let (engine, Visited { shards, levels, states, .. }) = (&self.engine, &self.visited);
        let (bytes, max_bytes) = (self.bytes(), engine.max_memory());
        let progress = |_| Progress {
            states: *states,
            depth: levels.len().saturating_sub(1) as u32,
            frontier: shards.iter().map(Shard::queued).sum(),
            expanded: 0,
            probes: 0,
            bytes,
            max_bytes,
            elapsed: engine.begun.elapsed(),
        };
        engine.report(progress, &[]);
        let is_full =
            bytes >= max_bytes || shards.iter().any(|shard| shard.records.len() >= SHARD_MAX as usize);
        let spent =
            engine.budget_spent(&[], false).or(is_full.then_some(Verdict::BudgetSpent(Budget::Memory)));
        let spent = self.peers.first_spent(spent)?;
        self.save(spent.is_some())?;
        spent.map_or(Ok(()), |verdict| Err(verdict.into()))
    }

    /// Gives the engine the numbers of the search. Returns the number of tuples, and the part of each process.
    pub(crate) fn count(&mut self) -> Result<(u64, Vec<Share>), Lost> {
        self.share_reads()?;
        let Visited { shards, levels, states, generated, .. } = &self.visited;
        self.engine.stats.bytes = self.peers.sum(self.bytes())?;
        let Engine { stats, begun, .. } = &mut self.engine;
        (stats.states, stats.generated) = (*states, self.peers.sum(*generated)?);
        stats.depth = levels.len().saturating_sub(1) as u32;
        (stats.levels, stats.represented, stats.digests) =
            levels.iter().map(|level| (level.states, level.represented, level.digest)).collect();
        let tuples = self.peers.sum(shards.iter().map(|shard| shard.tuples.len() as u64).sum())?;
        Ok((tuples, self.peers.shares(shards.iter().map(Shard::states).sum(), begun.elapsed())?))
    }
}

/// Returns the finding for a handler that is faulty in the last step of a path.
fn fault_at(kind: FaultKind, problem: String, at: Path) -> Found {
    let (node, event) = *at.1.last().expect("a handler runs in a step");
    Found::Fault { kind, problem, node, event, at }
}

fn fatal_on_speculation() -> Stop {
    Stop::Unsound("a handler hangs or kills the process on an input that may be unreachable".to_owned())
}
