//! The states of single nodes, with their rounds, views and classes.

use std::ops::Index;
use std::sync::Arc;

use ahash::AHashMap;
use framework::Address;
use framework::model::CrashPoints;
use framework::testing::{Event, Local, Stimulus, guard};

use crate::events::{Mail, NOTHING};
use crate::intern::Interner;
use crate::problem::{Problem, Protocol, Standing};

/// The number of a [`NodeState`]. States of different nodes have different numbers.
pub(crate) type StateId = u32;

/// The round of clients: their steps come after those of all servers.
pub(crate) const CLIENTS: u32 = u32::MAX;

/// The further bit of [`Reads`](crate::Reads) stands for the whole state.
const FACETS_MAX: usize = 31;

/// The history variables of a server. They survive whatever it forgets.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Marks {
    /// The greatest round that it has shown.
    pub(crate) round: u32,
    pub(crate) decided: u64,
    /// The last messages that it sent in this round from a handler which a crash then interrupted.
    pub(crate) unsaved: Mail,
}

pub(crate) struct NodeState {
    pub(crate) node: usize,
    pub(crate) local: Arc<Local>,
    pub(crate) bytes: Arc<[u8]>,
    pub(crate) marks: Marks,
    /// Whether it exceeds a bound. It is checked, but takes no step, and its last messages never arrive.
    pub(crate) is_pruned: bool,
    /// The number of its [reign](Standing::reign).
    pub(crate) reign: Option<u32>,
    /// A number for the value of each facet, beginning with [its kind](crate::Reads::KIND).
    pub(crate) facets: Vec<u32>,
    /// The first state with the same facets.
    pub(crate) view: StateId,
    /// The first state with the same facets and marks.
    pub(crate) class: StateId,
}

impl NodeState {
    /// Returns whether it is a running server. Any other node has only a kind, which is its whole state.
    pub(crate) fn has_view(&self) -> bool {
        self.facets.len() > 1
    }

    /// Returns the facets that its view determines, as bits.
    pub(crate) fn known_facets(&self) -> u32 {
        if self.has_view() { (1 << self.facets.len()) - 1 } else { u32::MAX }
    }
}

pub(crate) struct Nodes {
    pub(crate) addresses: Vec<Address>,
    pub(crate) protocol: Arc<dyn Protocol>,
    max_round: u32,
    states: Vec<NodeState>,
    /// The state that a local becomes if a node reaches it with some marks.
    known: AHashMap<(usize, Marks, Arc<[u8]>), StateId>,
    /// The values of facets and reigns.
    values: Interner<Vec<u8>>,
    views: AHashMap<(usize, Vec<u32>), StateId>,
    classes: AHashMap<(StateId, Marks, bool), StateId>,
}

/// Returns whether properties see a node as up.
pub(crate) fn is_running(local: &Local) -> bool {
    local.up && !matches!(local.suspended(), Some(Stimulus::Init | Stimulus::Restart))
}

impl Nodes {
    pub(crate) fn new(problem: &Problem, addresses: &[Address]) -> Self {
        Self {
            addresses: addresses.to_vec(),
            protocol: Arc::clone(&problem.protocol),
            max_round: problem.max_round,
            states: Vec::new(),
            known: AHashMap::new(),
            values: Interner::default(),
            views: AHashMap::new(),
            classes: AHashMap::new(),
        }
    }

    pub(crate) fn ids(&self) -> std::ops::Range<StateId> {
        0..self.states.len() as StateId
    }

    /// Returns the initial tuple. The first state of each node has the node's number.
    pub(crate) fn initial(&self) -> Vec<StateId> {
        (0..self.addresses.len() as StateId).collect()
    }

    pub(crate) fn is_client(&self, node: usize) -> bool {
        self.states[node].marks.round == CLIENTS
    }

    /// Adds the first state of the next node. As in a search, it is never pruned. Returns `None` if the lab's code panics.
    pub(crate) fn add_initial(&mut self, local: &Local) -> Option<StateId> {
        let is_server = self.protocol.reads(local.node.as_ref()).is_some();
        let marks = Marks { round: if is_server { 0 } else { CLIENTS }, ..Marks::default() };
        let standing = guard::catch(|| self.standing(local)).ok()?;
        let bytes = guard::catch(|| local.encode()).ok()?.ok()?;

        let standing = Standing { is_pruned: false, ..standing };
        Some(self.insert(self.states.len(), marks, Arc::new(local.clone()), bytes.into(), standing))
    }

    /// Returns the state of a node that had these marks before, or `None` if the lab's code panics.
    pub(crate) fn add(
        &mut self,
        node: usize,
        before: Marks,
        local: Arc<Local>,
        bytes: Arc<[u8]>,
    ) -> Option<StateId> {
        if let Some(known) = self.known.get(&(node, before, Arc::clone(&bytes))) {
            return Some(*known);
        }

        let mut standing = guard::catch(|| self.standing(&local)).ok()?;
        standing.is_pruned |= standing.round > self.max_round;
        let round = match local.is_choosing() {
            true => guard::catch(|| self.round_after_choice(node, &local)).unwrap_or_default(),
            false => standing.round,
        };
        let round = before.round.max(round.min(self.max_round + u32::from(standing.is_pruned)));
        let unsaved = if round == before.round { before.unsaved } else { NOTHING };
        let marks = Marks { round, decided: before.decided.max(standing.decided), unsaved };

        let id = match self.known.get(&(node, marks, Arc::clone(&bytes))) {
            Some(known) => *known,
            None => self.insert(node, marks, local, bytes, standing),
        };
        self.known.insert((node, before, Arc::clone(&self[id].bytes)), id);
        Some(id)
    }

    /// Returns whether the restart of a node that is down leads to a state beyond the last round, and cannot be interrupted on the way.
    pub(crate) fn restarts_beyond_last_round(&self, node: usize, local: &Local) -> bool {
        let address = self.addresses[node];
        let restart = Event::Restart { node: address };
        let is_beyond = || {
            let mut local = local.clone();
            let is_atomic = local
                .apply_among(address, restart.transition(), CrashPoints::BeyondLoss)
                .is_ok_and(|it| it.crash_points == 0);
            is_atomic && self.standing(&local).round > self.max_round
        };
        guard::catch(is_beyond).unwrap_or(false)
    }

    /// Returns the standing of a running server, and an empty one for any other node.
    fn standing(&self, local: &Local) -> Standing {
        is_running(local).then(|| self.protocol.standing(local.node.as_ref())).flatten().unwrap_or_default()
    }

    /// A handler that waits for a choice has changed nothing yet, but belongs to the round in which it will end. A guess is enough.
    fn round_after_choice(&self, node: usize, local: &Local) -> u32 {
        const CHOICES_MAX: usize = 8;
        let address = self.addresses[node];
        let mut local = local.clone();
        for _ in 0..CHOICES_MAX {
            let Some(option) = local.timers.offers().first() else { break };
            let event = Event::Fire { node: address, timer: option.clone() };
            if local.apply(address, event.transition()).is_err() {
                break;
            }
        }
        self.standing(&local).round
    }

    fn insert(
        &mut self,
        node: usize,
        marks: Marks,
        local: Arc<Local>,
        bytes: Arc<[u8]>,
        standing: Standing,
    ) -> StateId {
        let id = self.states.len() as StateId;
        let is_pruned = standing.is_pruned;
        let reign = standing.reign.map(|reign| self.values.add(reign));

        let kind = if standing.view.is_empty() { bytes.to_vec() } else { Vec::new() };
        let facets = Vec::from_iter(
            [kind].into_iter().chain(standing.view).take(FACETS_MAX).map(|it| self.values.add(it)),
        );
        let view = *self.views.entry((node, facets.clone())).or_insert(id);
        let class = *self.classes.entry((view, marks, is_pruned)).or_insert(id);

        self.known.insert((node, marks, Arc::clone(&bytes)), id);
        self.states.push(NodeState { node, local, bytes, marks, is_pruned, reign, facets, view, class });
        id
    }
}

impl Index<StateId> for Nodes {
    type Output = NodeState;

    fn index(&self, id: StateId) -> &NodeState {
        &self.states[id as usize]
    }
}
