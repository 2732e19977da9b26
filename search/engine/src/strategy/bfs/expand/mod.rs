//! Expansion: finds the successors of a block of states. It only reads the tables, so threads need no locks.
//!
//! There are three ways to find the steps of a state, and all of them find the same ones:
//!
//! | system | way |
//! |---|---|
//! | duplicating links | [`masks`] intersects sets of events, 64 at a time |
//! | links that consume messages, and nothing else | [`queues`] follows the messages that can arrive next |
//! | any other [coupled](crate::model::state::State::coupling) one | [`Expander::expand_coupled`] asks about each event |
//!
//! A step that the tables know becomes a *candidate*: the words of its successor, in the list of the shard that may have it. Any other
//! step *waits* until the round has run its handler, and then goes through [`Expander::reach`].

mod masks;
mod queues;

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::persistent::PersistentSets;
use super::storage::Storage;
use crate::storage::disk::DiskError;
use crate::storage::space::{ComponentId, EventId, Miss, Successor};
use crate::storage::visited::{LevelPart, Moved, SHARDS, StateIndex, candidate, shard_of_hash, state_index};
use crate::strategy::engine::Engine;
use crate::strategy::engine::limits::Limits;

/// Expands states of the frontier.
pub(super) struct Expander<'a> {
    pub(super) engine: &'a Engine<'a>,
    pub(super) storage: &'a Storage<'a>,
    pub(super) persistent_sets: Option<&'a PersistentSets>,
}

/// Some neighboring states of the frontier.
struct Block<'a> {
    shard: usize,
    records: Range<u32>,
    /// The part of the frontier that is in the shard.
    part: &'a LevelPart,
}

/// A step whose handler has run.
#[derive(Clone, Copy)]
struct Step {
    state: StateIndex,
    /// The hash of the state without the component that changes.
    others: u64,
    node: usize,
    event: EventId,
    successor: Successor,
}

/// The words of a candidate that come before its state.
#[derive(Clone, Copy)]
struct Head {
    hash: u64,
    predecessor: StateIndex,
    /// The node that has moved, and its component before that.
    node: usize,
    before: ComponentId,
}

/// A step that has to be worked out before it can be taken.
pub(super) struct Waiting {
    pub(super) state: StateIndex,
    pub(super) miss: Miss,
}

/// A step that was taken, and the hash of the state after it.
struct Unchecked {
    step: Step,
    hash: u64,
}

/// A step that violates a step invariant.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct ViolatedStep {
    pub(super) invariant: usize,
    pub(super) hash: u64,
    pub(super) state: StateIndex,
    pub(super) node: usize,
    pub(super) event: EventId,
}

/// The results of expanding one block.
pub(super) struct Output {
    pub(super) reached: [Vec<u32>; SHARDS],
    pub(super) waiting: Vec<Waiting>,
    /// Steps whose outboxes or monitors have to be computed before they can be taken.
    pub(super) observing: Vec<Waiting>,
    /// The states that may be stuck, if such states are looked for.
    pub(super) still: Vec<StateIndex>,
    pub(super) generated: u64,
    /// The steps that the step invariants have not seen yet.
    unchecked: Vec<Unchecked>,
    pub(super) violated_steps: Vec<ViolatedStep>,
    pub(super) predicate_panic: Option<((String, String), StateIndex, usize, EventId)>,
    /// Memory for the state that the current step leads to.
    after: Vec<u32>,
    /// Memory for the hashes of its images.
    hashes: Vec<u64>,
}

impl Output {
    /// Returns the number of steps that cannot be taken yet.
    pub(super) fn unfinished(&self) -> usize {
        self.waiting.len() + self.observing.len()
    }

    pub(super) fn new() -> Self {
        Self {
            reached: [const { Vec::new() }; SHARDS],
            waiting: Vec::new(),
            observing: Vec::new(),
            still: Vec::new(),
            generated: 0,
            unchecked: Vec::new(),
            violated_steps: Vec::new(),
            predicate_panic: None,
            after: Vec::new(),
            hashes: Vec::new(),
        }
    }

    fn clear(&mut self) {
        self.reached.iter_mut().for_each(Vec::clear);
        self.waiting.clear();
        self.observing.clear();
        self.still.clear();
        self.generated = 0;
    }

    /// Adds a candidate. Returns its copy of the words, so that the caller can change some.
    #[inline(always)]
    fn push_candidate(&mut self, head: Head, words: &[ComponentId]) -> &mut [ComponentId] {
        let Head { hash, predecessor, node, before } = head;
        self.generated += 1;

        let reached = &mut self.reached[shard_of_hash(hash)];
        let start = reached.len() + candidate::HEAD;
        reached.extend_from_slice(&[hash as u32, (hash >> 32) as u32, predecessor, node as u32, before]);
        reached.extend_from_slice(words);
        &mut reached[start..]
    }
}

impl Expander<'_> {
    /// Expands each block into its output, until a limit is reached.
    pub(super) fn expand(
        &self,
        frontier: &[LevelPart],
        blocks: &[(usize, Range<u32>)],
        outputs: &mut [Output],
        small: bool,
        limits: &Limits,
    ) -> Result<(), DiskError> {
        let space = &self.engine.space;
        let tables = if space.coupling.is_none() { masks::tables(space) } else { Vec::new() };

        let expand = |(output, (shard, records)): (&mut Output, &(usize, Range<u32>))| {
            output.clear();
            if !self.storage.peers.has(*shard) || limits.is_reached() {
                return Ok(());
            }

            let states = &self.storage.shards[*shard];
            let block = Block { shard: *shard, records: records.clone(), part: &frontier[*shard] };
            states.load_frontier(block.part, records.clone())?;
            if space.is_audited() {
                records.clone().for_each(|record| space.audit(states.components(record)));
            }

            if space.coupling.is_none() {
                self.expand_by_masks(&tables, &block, output);
            } else if space.has_only_queues() {
                self.expand_queues(self.open_states(&block), output);
            } else {
                self.expand_coupled(&block, output);
            }
            self.check_steps(output);
            limits.look_after(output.generated as usize + output.unfinished());
            Ok(())
        };
        self.engine.pool.try_each(small, outputs.iter_mut().zip(blocks), expand)
    }

    /// Returns the states of a block, without those at which the search does not continue. Each has the node that has moved last.
    fn open_states(&self, block: &Block<'_>) -> impl Iterator<Item = (StateIndex, u8)> {
        let states = &self.storage.shards[block.shard];
        let with_node = |record| (state_index(block.shard, record), states.moved_in(block.part, record).node);
        block.records.clone().map(with_node).filter(|(_, node)| *node != Moved::SKIP)
    }

    /// Expands a block event by event, because the masks of components do not say which events are enabled.
    fn expand_coupled(&self, block: &Block<'_>, output: &mut Output) {
        let space = &self.engine.space;
        for (state, _) in self.open_states(block) {
            let ids = self.storage.components(state);
            let hash = space.hash_of(ids);
            space.for_each_step(ids, |node, event, _| {
                if !self.take(ids, hash, (state, node, event), output) {
                    let miss = Miss { node: node as u32, component: ids[node], event };
                    output.waiting.push(Waiting { state, miss });
                }
                true
            });
            output.still.extend(self.engine.settings.stuck.is_some().then_some(state));
        }
    }

    /// Takes the steps that have waited, now that the tables know them.
    pub(super) fn take_waiting(&self, output: &mut Output) {
        let mut waiting = std::mem::take(&mut output.waiting);
        waiting.append(&mut output.observing);

        // A persistent set is chosen among all steps of a state, so none of them was taken.
        if self.persistent_sets.is_some() {
            let mut states = Vec::from_iter(waiting.iter().map(|waiting| waiting.state));
            states.sort_unstable();
            states.dedup();
            self.expand_queues(states.into_iter().map(|state| (state, Moved::START.node)), output);
            assert!(output.waiting.is_empty() && output.observing.is_empty(), "all steps were worked out");
            return;
        }

        for Waiting { state, miss } in waiting {
            let ids = self.storage.components(state);
            // A step without a successor has turned out to change nothing.
            self.take(ids, self.engine.space.hash_of(ids), (state, miss.node as usize, miss.event), output);
        }
        self.check_steps(output);
    }

    /// Takes a step from the state with these words and this hash. Returns `false` if it has no known successor.
    fn take(
        &self,
        ids: &[ComponentId],
        hash: u64,
        (state, node, event): (StateIndex, usize, EventId),
        output: &mut Output,
    ) -> bool {
        let space = &self.engine.space;
        let components = &space.nodes[node].components;
        let Some(successor) = components.step(&space.layouts[node], ids[node], event) else { return false };

        let others = hash.wrapping_sub(components.hash(ids[node]));
        self.reach(ids, Step { state, others, node, event, successor }, output);
        true
    }

    /// Adds the states to which a step leads, in any system.
    #[inline]
    fn reach(&self, ids: &[ComponentId], step: Step, output: &mut Output) {
        let space = &self.engine.space;
        let Step { state, node, event, successor, .. } = step;
        if ids.len() == space.len() && space.symmetry.is_none() {
            let hash = step.others.wrapping_add(successor.hash);
            let head = Head { hash, predecessor: state, node, before: ids[node] };
            output.push_candidate(head, ids)[node] = successor.id;
            self.note_step(ids, step, hash, output);
            return;
        }

        let mut after = std::mem::take(&mut output.after);
        after.clear();
        after.extend_from_slice(ids);
        if !space.advance(&mut after, node, event, successor.id) {
            let miss = Miss { node: node as u32, component: ids[node], event };
            output.observing.push(Waiting { state, miss });
        } else if !space.is_overfull(&after, node) {
            self.add(ids, step, &after, output);
            for outbox in space.other_losses(ids, node, event) {
                after[space.outbox_word(node)] = *outbox;
                self.add(ids, step, &after, output);
            }
        }
        output.after = after;
    }

    /// Adds the state `after` a step, unless nothing has changed.
    #[inline]
    fn add(&self, ids: &[ComponentId], step: Step, after: &[ComponentId], output: &mut Output) {
        let space = &self.engine.space;
        let Step { state, node, successor, .. } = step;
        if successor.id == ids[node] && after == ids && !space.may_lose_sends(node, successor.sent) {
            return;
        }

        if let Some(symmetry) = &space.symmetry {
            let representative = space.representative(symmetry, after, &mut output.hashes);
            let hash = representative.hash;
            output.push_candidate(Head { hash, predecessor: state, node, before: ids[node] }, after);
            let reached = &mut output.reached[shard_of_hash(hash)];
            space.push_image(symmetry, after, representative.permutation, reached);
            self.note_step(ids, step, hash, output);
            return;
        }

        let rest = space.rest_hash(after).wrapping_sub(space.rest_hash(ids));
        let hash = step.others.wrapping_add(successor.hash).wrapping_add(rest);
        output.push_candidate(Head { hash, predecessor: state, node, before: ids[node] }, after);
        self.note_step(ids, step, hash, output);
    }

    /// Keeps a step to the state with this hash for the step invariants, if there are any.
    #[inline]
    fn note_step(&self, ids: &[ComponentId], step: Step, hash: u64, output: &mut Output) {
        let Engine { space, settings, .. } = self.engine;
        let Step { node, event, successor, .. } = step;
        if !settings.step_invariants.is_empty() && !space.stutters(ids, node, event, Some(successor.id)) {
            output.unchecked.push(Unchecked { step, hash });
        }
    }

    /// Checks the step invariants on the steps that were kept.
    fn check_steps(&self, output: &mut Output) {
        if output.unchecked.is_empty() {
            return;
        }

        let Engine { space, properties, .. } = self.engine;
        properties.with_evaluator(|evaluator| {
            for Unchecked { step, hash } in output.unchecked.drain(..) {
                let Step { state, node, event, successor, .. } = step;
                let ids = self.storage.components(state);
                match evaluator.check_step(properties, space, ids, (node, event), successor.id) {
                    None => {}
                    Some(Ok(invariant)) => {
                        output.violated_steps.push(ViolatedStep { invariant, hash, state, node, event });
                    }
                    Some(Err(panic)) => {
                        output.predicate_panic.get_or_insert((panic, state, node, event));
                    }
                }
            }
        });
    }
}
