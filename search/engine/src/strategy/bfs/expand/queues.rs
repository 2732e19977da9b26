//! Expands states on links that consume messages, by [three lookups for each step](crate::storage::space::Lookup).

use framework::testing::Action;

use super::{Expander, Head, Output, Waiting};
use crate::storage::space::{Change, ComponentId, Enabled, Lookup, Miss};
use crate::storage::visited::{StateIndex, record_of, shard_of, shard_of_hash, state_index};
use crate::strategy::bfs::ignoring::{Edge, ReducedGraph};
use crate::strategy::bfs::persistent::{Chooser, PersistentSets};

/// The state that is being expanded.
#[derive(Clone, Copy)]
struct Source<'a> {
    state: StateIndex,
    ids: &'a [ComponentId],
    hash: u64,
}

/// An event that changes a state.
#[derive(Clone, Copy)]
struct Move {
    event: Enabled,
    change: Change,
}

impl Expander<'_> {
    /// Expands some states of a system that has [only queues](crate::storage::space::Space::has_only_queues). Each comes with the node
    /// that has moved last.
    pub(super) fn expand_queues(&self, states: impl Iterator<Item = (StateIndex, u8)>, output: &mut Output) {
        let space = &self.engine.space;
        let settings = self.engine.settings;
        let is_plain =
            space.symmetry.is_none() && space.capacity.is_none() && settings.step_invariants.is_empty();

        // With these, even a state that has steps may be a deadlock, unless one takes a message off a link.
        let mut actions = space.nodes.iter().flat_map(|node| node.locals[0].local.actions());
        let has_idle_steps = space.has_choices() || actions.any(Action::is_optional);

        let commutes = self.engine.commutation && self.persistent_sets.is_none();

        let mut enabled = Vec::new();
        let mut moves = Vec::new();
        let mut chooser = Chooser::default();
        for (state, last_moved) in states {
            let ids = self.storage.components(state);
            let source = Source { state, ids, hash: space.hash_of(ids) };
            let skipped = space.list_enabled(ids, if commutes { last_moved.into() } else { 0 }, &mut enabled);
            let is_complete = self.look_up_all(source, &enabled, &mut moves, output);

            let may_be_idle = |it: &Move| has_idle_steps && !it.event.is_from_other();
            let stutters = |event| matches!(space.look_up(ids, event), Lookup::Stutters);
            if settings.stuck.is_some() && moves.iter().all(may_be_idle) && skipped.is_none_or(stutters) {
                output.still.push(state);
            }

            if let Some(sets) = self.persistent_sets {
                if !is_complete {
                    continue;
                }
                self.keep_persistent(source, sets, &mut chooser, &mut moves, &mut output.after);
            }

            for Move { event, change } in &moves {
                let node = usize::from(event.node);
                if is_plain {
                    let hash = source.hash.wrapping_add(change.hash);
                    let head = Head { hash, predecessor: state, node, before: ids[node] };
                    change.apply(output.push_candidate(head, ids), space.len());
                } else {
                    self.take(ids, source.hash, (state, node, event.event), output);
                }
            }
        }
    }

    /// Replaces `moves` by the known steps of some events, and lets the others wait. Returns whether all are known.
    #[inline(always)]
    fn look_up_all(
        &self,
        source: Source<'_>,
        enabled: &[Enabled],
        moves: &mut Vec<Move>,
        output: &mut Output,
    ) -> bool {
        let mut is_complete = true;
        moves.clear();
        for &event in enabled {
            let list = match self.engine.space.look_up(source.ids, event) {
                Lookup::Changes(change) => {
                    moves.push(Move { event, change });
                    continue;
                }
                Lookup::Stutters => continue,
                Lookup::Unresolved => &mut output.waiting,
                Lookup::Unlearned => &mut output.observing,
            };

            let component = source.ids[usize::from(event.node)];
            let miss = Miss { node: event.node.into(), component, event: event.event };
            list.push(Waiting { state: source.state, miss });
            is_complete = false;
        }
        is_complete
    }

    /// Keeps only the moves of a persistent set, if there is one. Returns whether that leaves some out.
    fn keep_persistent(
        &self,
        source: Source<'_>,
        sets: &PersistentSets,
        chooser: &mut Chooser,
        moves: &mut Vec<Move>,
        after: &mut Vec<ComponentId>,
    ) -> bool {
        let movers = moves.iter().map(|it| usize::from(it.event.node));
        let Some(set) = chooser.choose(&self.engine.space, sets, source.ids, movers) else { return false };
        let is_inside = |it: &Move| set.contains(it.event.node.into());

        let is_deeper = |state| record_of(state) >= self.storage.shards[shard_of(state)].first_of_level();
        let mut leads_deeper = |it: &Move| self.find(source, it.change, after).is_none_or(is_deeper);
        if sets.has_proviso && !moves.iter().any(|it| is_inside(it) && leads_deeper(it)) {
            return false;
        }

        moves.retain(is_inside);
        true
    }

    /// Returns the state to which a step leads, if it was visited.
    fn find(&self, source: Source<'_>, change: Change, after: &mut Vec<ComponentId>) -> Option<StateIndex> {
        source.ids.clone_into(after);
        change.apply(after, self.engine.space.len());

        let hash = source.hash.wrapping_add(change.hash);
        let shard = shard_of_hash(hash);
        Some(state_index(shard, self.storage.shards[shard].find(hash, after)?))
    }

    /// Returns the part of the reduced graph that begins in a shard, after an exhausted search without the proviso.
    pub(in crate::strategy::bfs) fn reduced_graph(
        &self,
        shard: usize,
        sets: &PersistentSets,
    ) -> ReducedGraph {
        let space = &self.engine.space;
        let mut graph = ReducedGraph::default();
        let mut enabled = Vec::new();
        let mut moves = Vec::new();
        let mut chooser = Chooser::default();
        let mut output = Output::new();

        for record in 0..self.storage.shards[shard].len() {
            let state = state_index(shard, record);
            let ids = self.storage.components(state);
            let source = Source { state, ids, hash: space.hash_of(ids) };
            space.list_enabled(ids, 0, &mut enabled);
            assert!(self.look_up_all(source, &enabled, &mut moves, &mut output), "the state was expanded");

            if !self.keep_persistent(source, sets, &mut chooser, &mut moves, &mut output.after) {
                graph.fully_expanded.push(state);
                continue;
            }
            for it in &moves {
                let to = self.find(source, it.change, &mut output.after).expect("the search took this step");
                graph.edges.push(Edge { to, from: state });
            }
        }
        graph
    }
}
