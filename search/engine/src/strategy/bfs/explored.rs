//! Walks over the states that a breadth-first search has visited, for the analyses that come after it.

use std::sync::{Mutex, PoisonError};

use framework::testing::Event;

use crate::model::state::State;
use crate::results::Trace;
use crate::storage::failure::{Fallible, IN_MEMORY};
use crate::storage::space::ComponentId;
use crate::storage::visited::{SHARDS, StateIndex, state_index};
use crate::strategy::bfs::Bfs;

/// A visited state.
#[derive(Clone, Copy)]
pub(crate) struct Visit<'a> {
    pub(crate) state: StateIndex,
    pub(crate) depth: u32,
    /// The components of every node, and the state's other words.
    pub(crate) ids: &'a [ComponentId],
}

impl Bfs<'_> {
    /// Calls `visit` with every state of a shard, in the order in which they were found.
    pub(crate) fn for_each_state_of(&self, shard: usize, visit: impl FnMut(Visit<'_>)) {
        self.try_for_each_state_of(shard, visit).expect(IN_MEMORY);
    }

    /// Does the same for states that may be on disk.
    pub(crate) fn try_for_each_state_of(
        &self,
        shard: usize,
        mut visit: impl FnMut(Visit<'_>),
    ) -> Fallible<()> {
        let states = &self.storage.shards[shard];
        // The states of an unfinished level, if there is one, come last.
        let filling = states.first_of_level();
        let last_depth = u32::try_from(self.levels.len().saturating_sub(1)).expect("a depth fits 32 bits");
        let mut depths = self.storage.first_of_depth[shard].iter().peekable();
        let mut depth = 0;
        states.for_each(|record, ids| {
            while let Some((_, of)) = depths.next_if(|(first, _)| *first <= record) {
                depth = *of;
            }
            let depth = if record >= filling { last_depth } else { depth };
            let state = state_index(shard, record);
            if self.storage.cut_off.binary_search(&state).is_err() {
                visit(Visit { state, depth, ids });
            }
        })?;
        Ok(())
    }

    /// Returns the way by which the search found a state, and the whole state.
    pub(crate) fn try_way_to(&self, state: StateIndex, starts: &[State]) -> Fallible<(Trace, State)> {
        let path = self.path(state)?;
        let events: Vec<Event> =
            path.1.iter().map(|(node, event)| self.engine.space.event(*node, *event)).collect();
        let whole = self.engine.walk(&path, starts, &events);
        Ok((Trace { start: starts[path.0].clone(), found_len: events.len(), events }, whole))
    }

    /// Calls `work` for every shard, on all threads, each with its own `T`. Returns every `T`.
    pub(crate) fn try_for_each_shard<T: Send>(
        &self,
        make: impl Fn() -> T + Sync,
        work: impl Fn(&mut T, usize) -> Fallible<()> + Sync,
    ) -> Fallible<Vec<T>> {
        let idle: Mutex<Vec<T>> = Mutex::new(Vec::new());
        let lock = || idle.lock().unwrap_or_else(PoisonError::into_inner);
        self.engine.pool.try_each(false, 0..SHARDS, |shard| {
            let lent = lock().pop();
            let mut own = lent.unwrap_or_else(&make);
            work(&mut own, shard).map(|()| lock().push(own))
        })?;
        Ok(idle.into_inner().unwrap_or_else(PoisonError::into_inner))
    }
}
