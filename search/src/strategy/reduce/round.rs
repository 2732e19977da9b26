//! The two parallel phases of a round: expanding states, and admitting their successors to the visited set.

use serde::{Deserialize, Serialize};

use super::antichain::{Origin, Shard, shard_for};
use super::effects::{Effects, Input, MessageId, Place};
use super::network::Network;
use crate::storage::space::{ComponentId, EventId, FaultKind, Miss, Space};
use crate::storage::visited::state_index;
use crate::strategy::engine::Engine;
use crate::strategy::properties::{Changed, Evaluator, Finding, Role};

/// A state that was reached, and may be new. With symmetry, it is the image with the least hash.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Candidate {
    pub(super) origin: Origin,
    pub(super) depth: u32,
    pub(super) hash: u64,
    /// The number of images of its tuple.
    pub(super) orbit: u8,
    pub(super) ids: Vec<ComponentId>,
    pub(super) messages: Vec<MessageId>,
    /// The step between local states that led to it, unless that is noted already.
    pub(super) edge: Option<(Place, ComponentId)>,
}

/// A reason to end the search, the most serious first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Hit {
    /// Servers that looked symmetric are not.
    Asymmetry(String),
    Unsound(String),
    Fault(FaultKind, String),
    /// A predicate that panicked, and the message.
    Panic(String, String),
    Violation(usize),
    Goal(usize),
}

/// A step that the monitors have not seen: the tuple before it, the node, the event, and the next local state.
pub(super) type Unseen = (Origin, Vec<ComponentId>, usize, EventId, ComponentId);

/// The result of expanding some states of a shard.
#[derive(Default)]
pub(super) struct Expanded {
    pub(super) candidates: Vec<Candidate>,
    pub(super) hits: Vec<(Hit, Origin)>,
    pub(super) unseen: Vec<Unseen>,
    pub(super) generated: u64,
}

/// The result of admitting candidates to a shard. All processes need it.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Admitted {
    /// The depth, the hash and the orbit of each new state.
    pub(super) states: Vec<(u32, u64, u8)>,
    pub(super) pruned: Vec<usize>,
    pub(super) hits: Vec<(Hit, Origin)>,
    pub(super) edges: Vec<(Place, ComponentId)>,
    /// The handlers that have to run, each with a candidate that can call it.
    pub(super) unknown: Vec<(Input, Origin)>,
    /// Whether candidates wait for those handlers, or for room in the budget.
    pub(super) waits: bool,
}

/// Writes the image of a tuple that stands for its orbit. Returns its hash, the permutation, and the size of the orbit.
#[inline]
pub(super) fn canonical(
    space: &Space,
    ids: &[ComponentId],
    hashes: &mut Vec<u64>,
    image: &mut Vec<ComponentId>,
) -> (u64, usize, u8) {
    image.clear();
    let Some(symmetry) = &space.symmetry else {
        image.extend_from_slice(ids);
        return (space.hash_of(ids), 0, 1);
    };
    let least = space.representative(symmetry, ids, hashes);
    space.push_image(symmetry, ids, least.permutation, image);
    (least.hash, least.permutation, least.orbit as u8)
}

/// One thread's access to the tables during a phase.
pub(super) struct Worker<'a> {
    pub(super) engine: &'a Engine<'a>,
    pub(super) effects: &'a Effects,
    pub(super) evaluator: &'a mut Evaluator,
}

impl Worker<'_> {
    /// Returns the successors of states of a shard, except those that this process knows to be dominated.
    pub(super) fn expand(&mut self, shards: &[Shard], number: usize, records: &[u32]) -> Expanded {
        let (space, effects, shard) = (&self.engine.space, self.effects, &shards[number]);
        let mut out = Expanded::default();
        let (mut before, mut network) = (Network::default(), Network::default());
        let (mut steps, mut after, mut hashes, mut image, mut messages) =
            (Vec::new(), Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for &record in records {
            let (from, record) = (state_index(number, record), &shard.records[record as usize]);
            let Some(sent) = &record.messages else { continue };
            let ids = shard.ids(record.tuple);
            before.steps(effects, ids, sent, &mut steps);
            for (node, event, effect) in steps.drain(..) {
                let event = space.in_layer(event, effect.layer.into());
                if !space.allows(ids, event) {
                    continue;
                }
                let origin = Origin::Step { from, node: node as u8, event };
                let Some(to) = effect.to else {
                    let fault = &effects.faults[&Miss { node: node as u32, component: ids[node], event }];
                    out.hits.push((Hit::Fault(fault.kind, fault.problem.clone()), origin));
                    continue;
                };
                if !self.engine.settings.step_invariants.is_empty() {
                    out.hits.extend(self.check_step(ids, (node, event), to).map(|hit| (hit, origin)));
                }
                if to == ids[node] && !effect.sent.iter().any(|id| before.lacks(*id)) {
                    continue;
                }
                after.clear();
                after.extend_from_slice(ids);
                if !space.advance(&mut after, node, event, to) {
                    out.unseen.push((origin, ids.to_vec(), node, event, to));
                    continue;
                }
                out.generated += 1;
                let (hash, permutation, orbit) = canonical(space, &after, &mut hashes, &mut image);
                let target = &shards[shard_for(hash)];
                let known = target.find(hash, &image).map(|tuple| &target.tuples[tuple as usize]);
                if known.is_some_and(|tuple| tuple.is_closed) {
                    continue;
                }
                let images = &effects.images[permutation];
                messages.clear();
                messages.extend(sent.iter().map(|id| images[usize::from(*id)]));
                for &id in &effect.sent {
                    if before.lacks(id) {
                        messages.push(images[usize::from(id)]);
                    }
                }
                let edge = Some(((node, ids[node]), to)).filter(|(from, to)| !effects.has_edge(*from, *to));
                let is_dominated = known.is_some_and(|tuple| {
                    network.classify(effects, &image, &messages) && tuple.covers(&network.key.0)
                });
                if edge.is_some() || !is_dominated {
                    let (depth, ids, messages) = (record.depth + 1, image.clone(), messages.clone());
                    out.candidates.push(Candidate { origin, depth, hash, orbit, ids, messages, edge });
                }
            }
        }
        out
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
            Hit::Unsound(format!("the predicate `{name}` rejects a step that only sends messages"))
        } else {
            hit
        })
    }

    /// Adds at most `room` undominated candidates to a shard, saturated. Leaves those that have to wait.
    pub(super) fn admit(
        &mut self,
        shard: &mut Shard,
        candidates: &mut Vec<Candidate>,
        room: u64,
    ) -> Admitted {
        let (space, effects) = (&self.engine.space, self.effects);
        let mut out = Admitted::default();
        let (mut network, mut messages, mut unknown) = (Network::default(), Vec::new(), Vec::new());
        // Larger networks first: they dominate the others.
        candidates
            .sort_by_cached_key(|candidate| (std::cmp::Reverse(candidate.messages.len()), candidate.origin));
        candidates.retain_mut(|candidate| {
            let Candidate { origin, depth, hash, orbit, ref ids, .. } = *candidate;
            let is_full = out.states.len() as u64 >= room;
            let tuple = match shard.find(hash, ids) {
                Some(tuple) => tuple,
                None if is_full => return true,
                None => {
                    let is_closed = self.check(ids, origin, &mut out);
                    out.states.extend(is_closed.then_some((depth, hash, orbit)));
                    shard.add_tuple(space, ids, is_closed)
                }
            };
            let antichain = &shard.tuples[tuple as usize];
            if antichain.is_closed {
                return false;
            }
            out.edges.extend(candidate.edge.take());
            if network.classify(effects, ids, &candidate.messages) && antichain.covers(&network.key.0) {
                return false;
            }
            messages.clone_from(&candidate.messages);
            network.saturate((space, effects), ids, &mut messages, &mut unknown, |_, _| {});
            if !unknown.is_empty() {
                out.unknown.extend(unknown.drain(..).map(|input| (input, origin)));
                return true;
            }
            if !is_full {
                shard.add_state(tuple, (origin, depth), &messages, &network.key.0);
                out.states.push((depth, hash.wrapping_add(messages.len() as u64), orbit));
            }
            is_full
        });
        out.waits = !candidates.is_empty();
        out
    }

    /// Checks a new tuple. Returns whether it has a finding or is pruned.
    fn check(&mut self, ids: &[ComponentId], origin: Origin, out: &mut Admitted) -> bool {
        let Engine { properties, space, settings, .. } = self.engine;
        let finding = self.evaluator.check(properties, space, ids, Changed::Everything, Role::Reached);
        if let Some(symmetry) = space.symmetry.as_deref() {
            let difference = self.evaluator.difference(
                properties,
                (space, symmetry),
                ids,
                Changed::Everything,
                finding.as_ref(),
            );
            out.hits.extend(difference.map(|difference| (Hit::Asymmetry(difference), origin)));
        }
        let is_start = matches!(origin, Origin::Start(_));
        let hit = match finding {
            None => return false,
            // A start is never pruned, but the states that dominate it would be.
            Some(Finding::Pruned(prune)) if is_start => {
                Hit::Unsound(format!("the prune `{}` holds at the start", settings.prunes[prune].name()))
            }
            Some(Finding::Panics(predicate, _)) if is_start => {
                Hit::Unsound(format!("the predicate `{predicate}` panics at the start"))
            }
            Some(Finding::Pruned(prune)) => {
                out.pruned.push(prune);
                return true;
            }
            Some(Finding::Violates(invariant)) => Hit::Violation(invariant),
            Some(Finding::Matches(goal)) => Hit::Goal(goal),
            Some(Finding::Panics(predicate, panic)) => Hit::Panic(predicate, panic),
        };
        out.hits.push((hit, origin));
        true
    }
}
