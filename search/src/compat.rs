//! The entry points that run one search each, with no defaults and no refusals. A [`Query`](crate::Query) combines them.

use std::slice;

use framework::testing::Predicate;

pub use crate::analysis::livelock::livelock;
pub use crate::analysis::trap::can_always_finish_within;
pub use crate::query::keep_going::{Findings, keep_going};
pub use crate::strategy::exhaustive::{BreadthFirst, Searched};
pub use crate::strategy::guided::{GUIDED_STEPS, Guided, guided};
pub use crate::strategy::walk::{RandomDfs, random_dfs};

use crate::analysis::trap::CanFinish;
use crate::model::state::State;
use crate::results::Results;
use crate::settings::Settings;
use crate::storage::disk::{Disk, DiskError};
use crate::storage::peers::{Lost, Peers, Share};

/// Searches from one state.
///
/// Visits the states in order of depth, so the trace to a violation or a goal is one of the shortest.
///
/// Source: DSLabs `Search.bfs`.
pub fn bfs(start: &State, settings: &Settings) -> Results {
    bfs_from(slice::from_ref(start), settings)
}

/// Searches from several states at once, such as all goal states of a stage before. They must be states of one system.
///
/// # Panics
///
/// Panics if `starts` is empty, or if its states belong to different systems.
pub fn bfs_from(starts: &[State], settings: &Settings) -> Results {
    BreadthFirst::new(settings).run(starts).results
}

/// Searches together with other processes, which all call this with the same arguments. Returns the results, which are those of
/// [`bfs`] in each of them, and the share of each process. See `docs/large-searches.md`.
///
/// # Errors
///
/// When another process is lost, or computes something else.
pub fn bfs_with(peers: &Peers, start: &State, settings: &Settings) -> Result<(Results, Vec<Share>), Lost> {
    let searched = BreadthFirst::new(settings).run_with(slice::from_ref(start), peers)?;
    Ok((searched.results, searched.shares))
}

/// Searches like [`bfs_from`], with a folder: states that memory has no room for go to files, and the search can continue from its
/// last checkpoint after its process has ended. The results are the same.
///
/// # Errors
///
/// When the files cannot be used, or the search in the folder is not this one.
///
/// # Panics
///
/// As [`bfs_from`].
pub fn bfs_on_disk(starts: &[State], settings: &Settings, disk: &Disk) -> Result<Results, DiskError> {
    BreadthFirst::new(settings).run_on_disk(starts, disk).map(|searched| searched.results)
}

/// Decides whether a goal is reachable from every reachable state. See [`FinishAnswer`](crate::FinishAnswer) and `docs/liveness.md`.
///
/// Goals and stuck states of the settings are ignored; invariants are checked as always.
pub fn can_always_finish(start: &State, settings: &Settings, goal: &Predicate) -> CanFinish {
    can_always_finish_from(slice::from_ref(start), settings, goal)
}

/// Like [`can_always_finish`], from several states.
///
/// # Panics
///
/// Panics if `starts` is empty, or if its states belong to different systems.
pub fn can_always_finish_from(starts: &[State], settings: &Settings, goal: &Predicate) -> CanFinish {
    can_always_finish_within(starts, settings, goal, u64::MAX)
}
