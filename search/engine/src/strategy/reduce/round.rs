//! The types of a round, and its second parallel phase, which admits successors to the visited set.

use serde::{Deserialize, Serialize};

use super::antichain::{Origin, Shard};
use super::effects::{Effects, Input, MessageId, Place};
use super::lossy::inclusion::{Inclusion, Placed};
use super::lossy::loops::{Accelerator, Lacking};
use super::lossy::{Entry, LinkKinds, Lossy};
use super::network::{Bits, Network};
use crate::storage::space::{ComponentId, EventId, FaultKind, Space};
use crate::strategy::engine::Engine;
use crate::strategy::properties::{Changed, Evaluator, Finding, Role};
use crate::strategy::work::Work;

/// On lossy links, the greatest number of undominated networks of one tuple. Each step is compared with all of them.
const NETWORKS_MAX: usize = 2_000;

/// The greatest [backlog](Inclusion::backlog) of a network. Beyond it, messages are likely to pile up forever.
const BACKLOG_MAX: usize = 200;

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
    /// The only node at which it differs from a tuple without a finding. Checkpoints have no room for it, and it only saves work.
    #[serde(skip)]
    pub(super) changed: Option<u8>,
}

/// A step that the monitors have not seen: the tuple before it, the node, the event, and the next local state.
pub(super) type Unseen = (Origin, Vec<ComponentId>, usize, EventId, ComponentId);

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
    Crowded(String),
}

/// The result of admitting candidates to a shard. All processes need it.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Admitted {
    /// The depth, the hash and the orbit of each new state.
    pub(super) states: Vec<(u32, u64, u8)>,
    pub(super) pruned: Vec<usize>,
    pub(super) hits: Vec<(Hit, Origin)>,
    pub(super) edges: Vec<(Place, ComponentId)>,
    /// The handlers that have to run, each with a candidate that can call it at once, if there is one.
    pub(super) unknown: Vec<(Input, Option<Origin>)>,
    /// The steps that only send unless they change a history variable, each with a candidate that can take it.
    pub(super) unseen: Vec<Unseen>,
    /// Whether candidates wait for those handlers and steps, or for room in the budget.
    pub(super) waits: bool,
    /// The work of comparing networks on lossy links.
    pub(super) work: Work,
}

/// Appends the image of a tuple that stands for its orbit. Returns its hash, the permutation, and the size of the orbit.
#[inline]
pub(super) fn canonical(
    space: &Space,
    ids: &[ComponentId],
    hashes: &mut Vec<u64>,
    image: &mut Vec<ComponentId>,
) -> (u64, usize, u8) {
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
    /// `None` on duplicating links.
    pub(super) lossy: Option<Lossy<'a>>,
}

/// The memory for admitting candidates on lossy links.
struct Entrance<'a> {
    lossy: Lossy<'a>,
    accelerator: Accelerator<'a>,
    inclusion: Inclusion,
    key: Bits,
    network: Vec<Entry>,
    /// The number of states that may be added.
    room: u64,
}

impl<'a> Worker<'a> {
    pub(super) fn new(
        engine: &'a Engine<'a>,
        effects: &'a Effects,
        kinds: Option<&'a LinkKinds>,
        evaluator: &'a mut Evaluator,
    ) -> Self {
        Self { engine, effects, evaluator, lossy: kinds.map(|kinds| Lossy { kinds, effects }) }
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
        let mut entrance = self.lossy.map(|lossy| Entrance {
            lossy,
            accelerator: Accelerator::new(self.engine, lossy),
            inclusion: Inclusion::default(),
            key: Bits::default(),
            network: Vec::new(),
            room,
        });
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
                    let is_closed = self.check(candidate, &mut out);
                    out.states.extend(is_closed.then_some((depth, hash, orbit)));
                    shard.add_tuple(space, ids, is_closed)
                }
            };
            let antichain = &shard.tuples[tuple as usize];
            if antichain.is_closed {
                return false;
            }
            out.edges.extend(candidate.edge.take());
            if let Some(entrance) = &mut entrance {
                return !self.admit_lossy(entrance, (shard, tuple), candidate, &mut out);
            }
            if !antichain.is_empty()
                && network.classify(effects, ids, &candidate.messages)
                && antichain.covers(&network.key.0)
            {
                return false;
            }
            messages.clone_from(&candidate.messages);
            network.saturate((space, effects), ids, &mut messages, &mut unknown, |_, _| {});
            if !unknown.is_empty() || !network.unseen.is_empty() {
                out.unknown.extend(unknown.drain(..).map(|input| (input, Some(origin))));
                let step = |(node, event): (usize, EventId)| (origin, ids.clone(), node, event, ids[node]);
                out.unseen.extend(network.unseen.drain(..).map(step));
                return true;
            }
            if !is_full {
                shard.add_state(tuple, (origin, depth), &messages, &network.key.0);
                out.states.push((depth, hash.wrapping_add(messages.len() as u64), orbit));
            }
            is_full
        });
        out.waits = !candidates.is_empty();
        out.work = entrance.map_or(0, |entrance| entrance.inclusion.work);
        out
    }

    /// Adds a candidate on lossy links, accelerated, unless it is dominated. Returns `false` if it has to wait.
    fn admit_lossy(
        &mut self,
        entrance: &mut Entrance<'a>,
        (shard, tuple): (&mut Shard, u32),
        candidate: &Candidate,
        out: &mut Admitted,
    ) -> bool {
        let Entrance { lossy, accelerator, inclusion, key, network, room } = entrance;
        let Candidate { origin, depth, hash, ref ids, ref messages, .. } = *candidate;
        let own = Placed { lossy: *lossy, ids, network: messages };
        let is_known = inclusion.load(own, key);
        if is_known && shard.includes(tuple, &key.0, inclusion, own) {
            return true;
        }

        network.clone_from(messages);
        accelerator.accelerate(self.evaluator, origin, ids, network);
        let own = Placed { network, ..own };
        let is_known = if network == messages { is_known } else { inclusion.load(own, key) };

        let Lacking { mut unknown, unseen, panicked } = std::mem::take(&mut accelerator.lacking);
        if let Some(predicate) = panicked {
            out.hits.push((Hit::Unsound(format!("the predicate `{predicate}` panics")), origin));
        }
        if !is_known {
            unknown.extend(own.unknown_inputs());
        }
        if !unknown.is_empty() || !unseen.is_empty() || out.states.len() as u64 >= *room {
            for input @ ((node, local), _) in unknown {
                out.unknown.push((input, (ids[node] == local).then_some(origin)));
            }
            out.unseen.extend(unseen);
            return false;
        }

        let depth = shard.add_lossy_state(tuple, (origin, depth), network, &key.0, |other| {
            inclusion.includes(own, other.network())
        });
        out.states.push((depth, hash.wrapping_add(network.len() as u64), 1));
        if inclusion.backlog > BACKLOG_MAX {
            out.hits.push((Hit::Crowded(format!("more than {BACKLOG_MAX} messages are in flight")), origin));
        } else if shard.tuples[tuple as usize].len() > NETWORKS_MAX {
            let reason = format!("more than {NETWORKS_MAX} states with the same nodes had to be kept");
            out.hits.push((Hit::Crowded(reason), origin));
        }
        true
    }

    /// Checks a new tuple. Returns whether it has a finding or is pruned.
    fn check(&mut self, candidate: &Candidate, out: &mut Admitted) -> bool {
        let (ids, origin) = (&candidate.ids, candidate.origin);
        let changed = candidate.changed.map_or(Changed::Everything, |node| Changed::Local(node.into()));
        let Engine { properties, space, settings, .. } = self.engine;
        let finding = self.evaluator.check(properties, space, ids, changed, Role::Reached);
        if let Some(symmetry) = space.symmetry.as_deref() {
            let difference =
                self.evaluator.difference(properties, (space, symmetry), ids, changed, finding.as_ref());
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
