//! Persistent sets on reliable FIFO links: the nodes whose steps are enough to expand a state.
//!
//! A step of one node never disables an event of another, and the two commute. It can only enable one, by sending on an empty link. So
//! a set of nodes is *persistent* if it contains everybody who may still send on an empty link into it: whatever the others do first
//! could as well be done afterwards.
//!
//! Handlers are black boxes, so "may still send" is read from the steps seen so far. A search counts only if the [`PossibleSends`] at its
//! end are [covered](PersistentSets::covers) by those that it has used. `docs/engine.md` argues why that is enough.

use crate::storage::space::{ComponentId, NODES_MAX, Space};

/// A set of node numbers.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct NodeSet([u64; NODES_MAX.div_ceil(64)]);

impl NodeSet {
    #[inline]
    pub(super) fn contains(&self, node: usize) -> bool {
        self.0[node / 64] >> (node % 64) & 1 == 1
    }

    #[inline]
    fn insert(&mut self, node: usize) {
        self.0[node / 64] |= 1 << (node % 64);
    }

    #[inline]
    fn remove(&mut self, node: usize) {
        self.0[node / 64] &= !(1 << (node % 64));
    }

    #[inline]
    fn union(self, other: Self) -> Self {
        Self(std::array::from_fn(|word| self.0[word] | other.0[word]))
    }

    #[inline]
    fn without(self, other: Self) -> Self {
        Self(std::array::from_fn(|word| self.0[word] & !other.0[word]))
    }

    #[inline]
    fn first(self) -> Option<usize> {
        let word = self.0.iter().position(|word| *word != 0)?;
        Some(word * 64 + self.0[word].trailing_zeros() as usize)
    }
}

/// The rules by which one search chooses its persistent sets.
#[derive(Default)]
pub(crate) struct PersistentSets {
    pub(crate) sends: PossibleSends,
    /// By node and component, whether it may be part of a violation. A set in which it moves is not used.
    pub(crate) suspects: Vec<Vec<bool>>,
    /// Whether a set is used only if one of its steps leads to a deeper level. Otherwise the search has to
    /// [check afterwards](super::Bfs::ignores_no_node) that it has put off no node forever.
    pub(crate) has_proviso: bool,
}

impl PersistentSets {
    /// Returns whether it allows all these sends, and has all these suspects.
    pub(crate) fn covers(&self, sends: &PossibleSends, suspects: &[Vec<bool>]) -> bool {
        let has_receivers = sends.receivers.iter().enumerate().all(|(node, sets)| {
            (0..).zip(sets).all(|(id, set)| set.without(self.sends.receivers(node, id)).first().is_none())
        });
        let has_suspects = suspects.iter().enumerate().all(|(node, suspects)| {
            (0..).zip(suspects).all(|(id, is_suspect)| !is_suspect || self.is_suspect(node, id))
        });
        has_receivers && has_suspects
    }

    #[inline]
    fn is_suspect(&self, node: usize, component: ComponentId) -> bool {
        self.suspects.get(node).and_then(|suspects| suspects.get(component as usize)) == Some(&true)
    }
}

/// The nodes to which each node may still send. By default, no node ever sends.
#[derive(Default)]
pub(crate) struct PossibleSends {
    /// By node and component, the receivers of all later messages.
    receivers: Vec<Vec<NodeSet>>,
    /// By node, the receivers that are assumed for a component which was not known yet: those of all its components.
    neighbors: Vec<NodeSet>,
}

impl PossibleSends {
    /// Returns those that the known steps show.
    pub(crate) fn of(space: &Space) -> Self {
        let receivers = Vec::from_iter((0..space.len()).map(|node| later_receivers(space, node)));
        let all = |sets: &Vec<NodeSet>| sets.iter().copied().fold(NodeSet::default(), NodeSet::union);
        Self { neighbors: receivers.iter().map(all).collect(), receivers }
    }

    /// Assumes instead that a node may always send to all its neighbors, as Spin does. Later steps seldom contradict that.
    pub(crate) fn coarsen(&mut self) {
        self.receivers.fill(Vec::new());
    }

    #[inline]
    fn receivers(&self, node: usize, component: ComponentId) -> NodeSet {
        let Some(known) = self.receivers.get(node) else { return NodeSet::default() };
        known.get(component as usize).copied().unwrap_or(self.neighbors[node])
    }
}

/// Returns for each component of a node the receivers of the messages that any series of known steps sends from there.
fn later_receivers(space: &Space, node: usize) -> Vec<NodeSet> {
    let components = &space.nodes[node].components;
    let mut receivers = vec![NodeSet::default(); components.len()];
    let mut predecessors = vec![Vec::new(); components.len()];
    for (id, own) in receivers.iter_mut().enumerate() {
        components.for_each_in_row(&space.layouts[node], id as ComponentId, |_, successor| {
            predecessors[successor.id as usize].push(id);
            for (to, _) in space.sends(node, successor.sent) {
                if space.is_connected(node, usize::from(*to)) {
                    own.insert(usize::from(*to));
                }
            }
        });
    }

    let mut changed = Vec::from_iter(0..components.len());
    while let Some(id) = changed.pop() {
        for &earlier in &predecessors[id] {
            let more = receivers[earlier].union(receivers[id]);
            if more != receivers[earlier] {
                receivers[earlier] = more;
                changed.push(earlier);
            }
        }
    }
    receivers
}

/// Chooses persistent sets. Its memory is reused from one state to the next.
#[derive(Default)]
pub(super) struct Chooser {
    /// For each node, those that may enable a new event there.
    feeders: Vec<NodeSet>,
    /// For each node, the number of its steps.
    steps: Vec<usize>,
}

impl Chooser {
    /// Returns the persistent set with the fewest steps, if one has some steps and not all. `movers` has the node of each step.
    pub(super) fn choose(
        &mut self,
        space: &Space,
        sets: &PersistentSets,
        ids: &[ComponentId],
        movers: impl Iterator<Item = usize>,
    ) -> Option<NodeSet> {
        self.steps.clear();
        self.steps.resize(space.len(), 0);
        movers.for_each(|node| self.steps[node] += 1);
        self.find_feeders(space, &sets.sends, ids);

        let mut best = None;
        let mut fewest: usize = self.steps.iter().sum();
        for seed in (0..space.len()).filter(|seed| self.steps[*seed] > 0) {
            if let Some((set, steps)) = self.close(seed, fewest, |node| sets.is_suspect(node, ids[node])) {
                best = Some(set);
                fewest = steps;
            }
        }
        best
    }

    fn find_feeders(&mut self, space: &Space, sends: &PossibleSends, ids: &[ComponentId]) {
        self.feeders.clear();
        self.feeders.resize(space.len(), NodeSet::default());
        for sender in 0..space.len() {
            // A message behind another one enables nothing until its receiver has moved.
            let mut receivers = sends.receivers(sender, ids[sender]);
            space.awaiting(ids, sender).for_each(|receiver| receivers.remove(receiver));

            while let Some(receiver) = receivers.first() {
                receivers.remove(receiver);
                self.feeders[receiver].insert(sender);
            }
        }

        // A node with an open choice receives nothing until it has moved.
        if space.has_choices() {
            for node in (0..space.len()).filter(|node| space.local(*node, ids[*node]).is_choosing()) {
                self.feeders[node] = NodeSet::default();
            }
        }
    }

    /// Returns the least persistent set with a node, and its number of steps, unless that reaches `limit`.
    ///
    /// No suspect may move in it: the other nodes must be able to reach the rest of a violation while the suspect stays.
    fn close(
        &self,
        seed: usize,
        limit: usize,
        is_suspect: impl Fn(usize) -> bool,
    ) -> Option<(NodeSet, usize)> {
        let mut set = NodeSet::default();
        let mut done = NodeSet::default();
        let mut steps = 0;
        set.insert(seed);

        while let Some(node) = set.without(done).first() {
            steps += self.steps[node];
            if steps >= limit || self.steps[node] > 0 && is_suspect(node) {
                return None;
            }
            done.insert(node);
            set = set.union(self.feeders[node]);
        }
        Some((set, steps))
    }
}
