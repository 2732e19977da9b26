//! Expands states on links that consume messages, by [three lookups for each step](crate::storage::space::Lookup).

use framework::testing::Action;

use super::{Expander, Head, Output, Waiting};
use crate::storage::space::{Change, ComponentId, Enabled, Lookup, Miss};
use crate::storage::visited::{StateIndex, shard_of_hash};
use crate::strategy::bfs::persistent::{Chooser, Outlook};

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
    /// Expands some states of a system that has [only queues](crate::storage::space::Space::has_only_queues).
    pub(super) fn expand_queues(&self, states: impl Iterator<Item = StateIndex>, output: &mut Output) {
        let space = &self.engine.space;
        let settings = self.engine.settings;
        let is_plain =
            space.symmetry.is_none() && space.capacity.is_none() && settings.step_invariants.is_empty();

        // With these, even a state that has steps may be a deadlock.
        let mut actions = space.nodes.iter().flat_map(|node| node.locals[0].local.actions());
        let has_idle_steps = space.has_choices() || actions.any(Action::is_optional);

        let mut enabled = Vec::new();
        let mut moves = Vec::new();
        let mut chooser = Chooser::default();
        for state in states {
            let ids = self.storage.components(state);
            let source = Source { state, ids, hash: space.hash_of(ids) };
            space.list_enabled(ids, &mut enabled);
            let is_complete = self.look_up_all(source, &enabled, &mut moves, output);

            if settings.stuck.is_some() && (moves.is_empty() || has_idle_steps) {
                output.still.push(state);
            }

            if let Some(outlook) = self.outlook {
                if !is_complete {
                    continue;
                }
                self.keep_persistent(source, outlook, &mut chooser, &mut moves, &mut output.after);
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

    /// Keeps only the moves of a persistent set, if there is one of which some move leads to a deeper level.
    fn keep_persistent(
        &self,
        source: Source<'_>,
        outlook: &Outlook,
        chooser: &mut Chooser,
        moves: &mut Vec<Move>,
        after: &mut Vec<ComponentId>,
    ) {
        let movers = moves.iter().map(|it| usize::from(it.event.node));
        let Some(set) = chooser.choose(&self.engine.space, outlook, source.ids, movers) else { return };
        let is_inside = |it: &Move| set.contains(it.event.node.into());

        // The cycle proviso: otherwise the nodes outside the set could be put off forever.
        if moves.iter().any(|it| is_inside(it) && self.leads_deeper(source, it.change, after)) {
            moves.retain(is_inside);
        }
    }

    /// Returns whether a step leads to a state that is new, or belongs to the next level.
    fn leads_deeper(&self, source: Source<'_>, change: Change, after: &mut Vec<ComponentId>) -> bool {
        source.ids.clone_into(after);
        change.apply(after, self.engine.space.len());

        let hash = source.hash.wrapping_add(change.hash);
        let shard = &self.storage.shards[shard_of_hash(hash)];
        shard.find(hash, after).is_none_or(|record| record >= shard.first_of_level())
    }
}
