//! Decides whether the reduction is sound for a search, and whether it pays.

use ahash::AHashSet;
use framework::testing::{Predicate, guard};

use super::effects;
use crate::config::Config;
use crate::model::state::State;
use crate::model::zone::TIMED;
use crate::storage::visited::{SHARDS, mix};
use crate::strategy::bfs::Bfs;
use crate::strategy::engine::Engine;

/// The number of states from which a search looks how many it has for each tuple.
pub(crate) const FIRST_LOOK: u64 = 1_000;

/// The number of states for each tuple from which the reduction pays. It must make up for slower steps, but grows with the depth.
pub(crate) const STATES_PER_TUPLE: u64 = 3;

/// Returns the reason why a search needs every state, if it does.
pub(crate) fn obstacle(starts: &[State], settings: &Config) -> Option<&'static str> {
    let is_reliable = !starts.first()?.links().may_lose();
    obstacle_on_any_links(starts, settings).or(is_reliable.then_some("reliable links cannot lose a message"))
}

/// Returns such a reason that weaker links would not remove.
pub(crate) fn obstacle_on_any_links(starts: &[State], settings: &Config) -> Option<&'static str> {
    if settings.stuck.is_some() {
        Some("a dominated state may be deadlocked")
    } else if settings.max_depth.is_some() {
        Some("a depth limit counts every event")
    } else if settings.capacity.is_some() {
        Some("more messages may fill a link")
    } else {
        starts.first()?.zone.as_ref().map(|_| TIMED)
    }
}

/// Returns whether a proof may be tried on weaker links. A view need not be exact there, and would keep impossible objects.
pub(crate) fn may_weaken(start: &State) -> bool {
    start.links().consume() && !start.has_views()
}

/// Returns whether the reduction would have stayed on in all that a plain search has seen, and would have had states to drop. Reliable
/// links have to be weakened for that.
pub(crate) fn would_apply(engine: &Engine<'_>, starts: &[State]) -> bool {
    engine.space.is_reducible() && obstacle_so_far(engine, starts).is_none()
}

/// Returns the reason why the reduction would not have stayed on in all that a plain search has seen, on any links.
pub(crate) fn obstacle_so_far(engine: &Engine<'_>, starts: &[State]) -> Option<String> {
    let Engine { settings, space, properties, .. } = engine;
    let cuts_start = |prune: &&Predicate| {
        starts.iter().any(|start| guard::catch(|| prune.check(&start.view()).is_ok()) != Ok(false))
    };

    if let Some(reason) = obstacle_on_any_links(starts, settings) {
        Some(reason.to_owned())
    } else if let Some(name) = properties.network_reader() {
        Some(format!("the predicate `{name}` reads the network"))
    } else if space.messages.len() >= effects::messages_max(space) {
        Some("the nodes send too many different messages".to_owned())
    } else {
        settings
            .prunes
            .iter()
            .find(cuts_start)
            .map(|it| format!("the prune `{}` holds at the start", it.name()))
    }
}

/// Estimates the mean number of states of a tuple in a plain search in memory, rounded down.
pub(crate) fn states_per_tuple(bfs: &Bfs<'_>) -> u64 {
    // A sample by hash keeps the set small.
    let (space, sample) = (&bfs.engine.space, 1 + (bfs.states >> 14));
    let has_only_queues = space.has_only_queues();
    let mut tuples = AHashSet::new();
    for shard in 0..SHARDS {
        bfs.for_each_state_of(shard, |state| {
            let locals = state.ids.iter().take(space.len()).enumerate();
            let rest = if has_only_queues {
                0
            } else {
                space.rest_hash(state.ids).wrapping_sub(space.outboxes_hash(state.ids))
            };
            let hash = locals
                .fold(rest, |hash, (node, id)| mix(hash ^ u64::from(space.local_of(node, *id)) ^ 1 << 32));
            tuples.extend(hash.is_multiple_of(sample).then_some(hash));
        });
    }
    bfs.states / (sample * tuples.len() as u64).max(1)
}
