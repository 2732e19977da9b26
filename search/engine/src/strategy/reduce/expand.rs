//! The first phase of a round: finds the successors of states, and drops those that are known to be dominated.
//!
//! Looking up a successor follows a chain of pointers that all miss the cache: the hash table, the tuple, its keys. So the steps of a
//! whole batch are collected first, and each link of the chain is fetched for all of them before the next.

use super::antichain::{Origin, Shard, shard_for};
use super::effects::{MessageId, successor};
use super::inboxes::Inboxes;
use super::lossy::inclusion::{Inclusion, Placed};
use super::lossy::{Entry, Lossy};
use super::network::Bits;
use super::round::{Candidate, Hit, Unseen, Worker, canonical};
use crate::storage::space::{ComponentId, EventId, Miss};
use crate::storage::visited::{StateIndex, record_of, shard_of};
use crate::strategy::engine::Engine;
use crate::strategy::work::Work;

/// The number of states whose successors are looked up together.
const BATCH: usize = 8;

/// The result of expanding some states.
#[derive(Default)]
pub(super) struct Expanded {
    pub(super) candidates: Vec<Candidate>,
    pub(super) hits: Vec<(Hit, Origin)>,
    pub(super) unseen: Vec<Unseen>,
    pub(super) generated: u64,
    /// The work of comparing networks on lossy links.
    pub(super) work: Work,
}

/// A step whose successor has not been looked up yet.
struct Step<'a> {
    /// The place of its state in the batch.
    state: usize,
    origin: Origin,
    node: usize,
    to: ComponentId,
    sent: &'a [MessageId],
    /// Of the image that stands for the successor.
    hash: u64,
    permutation: usize,
    orbit: u8,
    shard: &'a Shard,
    /// The tuple that it probably has, if it is known.
    guess: Option<u32>,
}

/// A state of a batch.
#[derive(Default)]
struct Source<'a> {
    ids: &'a [ComponentId],
    messages: &'a [MessageId],
    depth: u32,
    inboxes: Inboxes,
}

/// The memory of a batch, which the next one reuses.
#[derive(Default)]
struct Batch<'a> {
    sources: [Source<'a>; BATCH],
    steps: Vec<Step<'a>>,
    /// The tuples to which the steps lead, one after the other.
    tuples: Vec<ComponentId>,
    after: Vec<ComponentId>,
    hashes: Vec<u64>,
    key: Bits,
    network: Vec<Entry>,
    inclusion: Inclusion,
}

impl<'a> Worker<'a> {
    /// Returns the successors of states, except those that this process knows to be dominated.
    pub(super) fn expand(&mut self, shards: &'a [Shard], states: &[StateIndex]) -> Expanded {
        let (mut out, mut batch) = (Expanded::default(), Batch::default());
        for states in states.chunks(BATCH) {
            batch.steps.clear();
            batch.tuples.clear();
            states.iter().for_each(|state| shards[shard_of(*state)].prefetch_state(record_of(*state)));
            for state in states.iter().copied().enumerate() {
                self.collect_steps(shards, state, &mut batch, &mut out);
            }
            for step in &mut batch.steps {
                step.guess = step.shard.prefetch_tuple(step.hash);
            }
            for step in &batch.steps {
                step.guess.inspect(|tuple| step.shard.tuples[*tuple as usize].prefetch());
            }
            out.generated += batch.steps.len() as u64;
            match self.lossy {
                None => self.keep_undominated(&mut batch, &mut out.candidates),
                Some(lossy) => self.keep_undominated_on(lossy, &mut batch, &mut out.candidates),
            }
        }
        out.work = batch.inclusion.work;
        out
    }

    /// Adds the steps of a state to a batch, in which it has the place `state`.
    fn collect_steps(
        &mut self,
        shards: &'a [Shard],
        (state, from): (usize, StateIndex),
        Batch { sources, steps, tuples, after, hashes, key, .. }: &mut Batch<'a>,
        out: &mut Expanded,
    ) {
        let (space, effects, shard) = (&self.engine.space, self.effects, &shards[shard_of(from)]);
        let record = &shard.records[record_of(from) as usize];
        let Some(messages) = &record.messages else { return };
        let (source, ids) = (&mut sources[state], shard.ids(record.tuple));
        (source.ids, source.messages, source.depth) = (ids, messages, record.depth);
        let lossy = self.lossy;
        match lossy {
            None => source.inboxes.fill(effects, ids, messages, key),
            Some(_) => source.inboxes.fill_lossy(effects, ids, messages),
        }
        source.inboxes.for_each_step((space, effects), ids, |node, event, to, sent| {
            if !space.allows(ids, event) || space.coupling.is_some() && space.is_blocked(ids, node, event) {
                return;
            }
            let origin = Origin::Step { from, node: node as u8, event };
            let step = Miss { node: node as u32, component: ids[node], event };
            let Some(to) = to else {
                let fault = &effects.faults[&step];
                return out.hits.push((Hit::Fault(fault.kind, fault.problem.clone()), origin));
            };
            let stutters = || {
                space.sees_all && lossy.is_none() && space.stutters(ids, node, event, successor(space, step))
            };
            if !self.engine.settings.step_invariants.is_empty() && !stutters() {
                out.hits.extend(self.check_step(ids, (node, event), to).map(|hit| (hit, origin)));
            }
            let is_idle = to == ids[node]
                && match lossy {
                    None => !sent.iter().any(|id| source.inboxes.lacks(*id)),
                    Some(lossy) => sent.iter().all(|id| lossy.absorbs(messages, *id)),
                };
            if is_idle && !space.sees_all {
                return;
            }
            ids.clone_into(after);
            if !space.advance_tuple(after, node, event, to) {
                return out.unseen.push((origin, ids.to_vec(), node, event, to));
            }
            if is_idle && after == ids {
                return;
            }
            let (hash, permutation, orbit) = canonical(space, after, hashes, tuples);
            let shard = &shards[shard_for(hash)];
            steps.push(Step { state, origin, node, to, sent, hash, permutation, orbit, shard, guess: None });
        });
    }

    /// Makes candidates of the successors in a batch that may be new, or whose step between local states is.
    fn keep_undominated(&self, batch: &mut Batch<'_>, candidates: &mut Vec<Candidate>) {
        let (space, effects) = (&self.engine.space, self.effects);
        for (step, tuple) in batch.steps.iter().zip(batch.tuples.chunks_exact(space.width().max(1))) {
            let Step { origin, node, to, sent, hash, permutation, orbit, shard, .. } = *step;
            let Source { ids, messages, depth, inboxes } = &batch.sources[step.state];
            let known =
                step.guess.and_then(|_| shard.find(hash, tuple)).map(|tuple| &shard.tuples[tuple as usize]);
            if known.is_some_and(|known| known.is_closed) {
                continue;
            }
            let images = &effects.images[permutation];
            let edge = Some(((node, ids[node]), to)).filter(|(from, to)| !effects.has_edge(*from, *to));
            if let Some(known) = known.filter(|_| edge.is_none())
                && inboxes.key_after(effects, (node, sent), (tuple, images), &mut batch.key).is_some()
                && known.covers(&batch.key.0)
            {
                continue;
            }
            let mut all = Vec::with_capacity(messages.len() + sent.len());
            all.extend_from_slice(messages);
            all.extend(sent.iter().filter(|id| inboxes.lacks(**id)));
            if permutation != 0 {
                all.iter_mut().for_each(|id| *id = images[usize::from(*id)]);
            }
            let changed = Some(space.component_image((node, to), permutation).0 as u8);
            let (depth, ids) = (depth + 1, tuple.to_vec());
            candidates.push(Candidate { origin, depth, hash, orbit, ids, messages: all, edge, changed });
        }
    }

    /// Does the same on lossy links, which have no symmetry.
    fn keep_undominated_on(&self, lossy: Lossy<'_>, batch: &mut Batch<'_>, candidates: &mut Vec<Candidate>) {
        let space = &self.engine.space;
        let Batch { sources, steps, tuples, key, network, inclusion, .. } = batch;
        for (step, ids) in steps.iter().zip(tuples.chunks_exact(space.width().max(1))) {
            let Step { origin, node, to, hash, shard, .. } = *step;
            let known = step.guess.and_then(|_| shard.find(hash, ids));
            if known.is_some_and(|tuple| shard.tuples[tuple as usize].is_closed) {
                continue;
            }

            let source = &sources[step.state];
            source.messages.clone_into(network);
            if let Origin::Step { event, .. } = origin
                && let Some(id) = source.inboxes.delivered_by(self.effects, node, space.layer_of(event).1)
            {
                lossy.deliver(network, id);
            }
            lossy.send(network, step.sent);

            let from = (node, source.ids[node]);
            let edge = (!self.effects.has_edge(from, to)).then_some((from, to));
            let own = Placed { lossy, ids, network };
            if let Some(tuple) = known.filter(|_| edge.is_none())
                && inclusion.load(own, key)
                && shard.includes(tuple, &key.0, inclusion, own)
            {
                continue;
            }

            candidates.push(Candidate {
                origin,
                depth: source.depth + 1,
                hash,
                orbit: 1,
                ids: ids.to_vec(),
                messages: network.clone(),
                edge,
                changed: Some(node as u8),
            });
        }
    }

    fn check_step(&mut self, ids: &[ComponentId], step: (usize, EventId), to: ComponentId) -> Option<Hit> {
        let Engine { properties, space, settings, .. } = self.engine;
        let (name, hit) = match self.evaluator.check_step(properties, space, ids, step, to)? {
            Ok(number) => (
                settings.step_invariants[number].name().to_owned(),
                Hit::Violation(settings.invariants.len() + number),
            ),
            Err((predicate, panic)) => (predicate.clone(), Hit::Panic(predicate, panic)),
        };
        // Such a step counts only where its messages are new, and those states were dropped.
        let is_silent = to == ids[step.0];
        Some(if is_silent {
            Hit::Unsound(format!("the predicate `{name}` rejects a step that changes no node"))
        } else {
            hit
        })
    }
}
