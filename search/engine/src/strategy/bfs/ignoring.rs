//! Checks for the *ignoring problem*: a search with persistent sets may follow a cycle of some nodes, and put the others off forever.
//!
//! That cannot have happened if every visited state can reach a fully expanded one, as it can in a system without cycles.

use super::Bfs;
use crate::storage::space::{ComponentId, Space};
use crate::storage::visited::{SHARDS, StateIndex, record_of, shard_of};

/// A step that the search has taken.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edge {
    pub(super) to: StateIndex,
    pub(super) from: StateIndex,
}

#[derive(Default)]
pub(super) struct ReducedGraph {
    pub(super) fully_expanded: Vec<StateIndex>,
    /// The steps of the other states.
    pub(super) edges: Vec<Edge>,
}

/// Returns whether the known steps of a node have no cycle, apart from deliveries without any effect. If that holds for all nodes, the
/// system has no cycle, since those deliveries only shorten queues.
fn is_acyclic(space: &Space, node: usize) -> bool {
    let components = &space.nodes[node].components;
    let mut successors = vec![Vec::new(); components.len()];
    let mut predecessors = vec![0_usize; components.len()];
    for id in 0..components.len() as ComponentId {
        components.for_each_in_row(&space.layouts[node], id, |event, next| {
            let only_consumes =
                next.id == id && event.group() < space.len() && space.sends(node, next.sent).is_empty();
            if !only_consumes {
                successors[id as usize].push(next.id as usize);
                predecessors[next.id as usize] += 1;
            }
        });
    }

    // Removes the components in topological order. Those on a cycle remain.
    let mut sources = Vec::from_iter((0..components.len()).filter(|id| predecessors[*id] == 0));
    while let Some(id) = sources.pop() {
        for &next in &successors[id] {
            predecessors[next] -= 1;
            sources.extend((predecessors[next] == 0).then_some(next));
        }
    }
    predecessors.iter().all(|count| *count == 0)
}

impl Bfs<'_> {
    /// Returns whether an exhausted search in memory has put off no node forever.
    pub(crate) fn ignores_no_node(&self) -> bool {
        let Some(sets) = self.persistent_sets.as_ref().filter(|sets| !sets.has_proviso) else { return true };
        let space = &self.engine.space;
        if (0..space.len()).all(|node| is_acyclic(space, node)) {
            return true;
        }

        let mut pending = Vec::new();
        let mut edges_into = vec![Vec::new(); SHARDS];
        for part in self.engine.pool.map(false, 0..SHARDS, |shard| self.expander().reduced_graph(shard, sets))
        {
            pending.extend(part.fully_expanded);
            part.edges.into_iter().for_each(|edge| edges_into[shard_of(edge.to)].push(edge));
        }
        self.engine.pool.map(false, &mut edges_into, |edges: &mut Vec<Edge>| edges.sort_unstable());

        // Searches backwards from the fully expanded states.
        let shards = self.storage.shards.iter();
        let mut is_found = Vec::from_iter(shards.map(|shard| vec![false; shard.len() as usize]));
        while let Some(state) = pending.pop() {
            if std::mem::replace(&mut is_found[shard_of(state)][record_of(state) as usize], true) {
                continue;
            }
            let edges = &edges_into[shard_of(state)];
            let first = edges.partition_point(|edge| edge.to < state);
            pending.extend(edges[first..].iter().take_while(|edge| edge.to == state).map(|edge| edge.from));
        }
        is_found.iter().flatten().all(|is_found| *is_found)
    }
}
