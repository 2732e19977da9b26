//! Checks for the *ignoring problem*: a search with persistent sets may follow a cycle of some nodes, and put the others off forever.
//!
//! That cannot have happened if every visited state can reach a fully expanded one.

use super::Bfs;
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

impl Bfs<'_> {
    /// Returns whether an exhausted search in memory has put off no node forever.
    pub(crate) fn ignores_no_node(&self) -> bool {
        let Some(sets) = self.persistent_sets.as_ref().filter(|sets| !sets.has_proviso) else { return true };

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
