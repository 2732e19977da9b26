//! Queries that run one search, so that a test can state its counts.

use framework::testing::{Guidance, Predicate};
use search::{
    CanFinish, Disk, DiskError, Liveness, Query, QueryError, Report, Results, Settings, State, Strategy,
};

/// Returns a query for a breadth-first search that is not repeated with lazy clients.
pub fn query(settings: &Settings) -> Query {
    let mut query = Query::new(settings.clone());
    query.keeps_pace = true;
    query
}

/// Searches breadth first.
pub fn bfs(start: &State, settings: &Settings) -> Results {
    query(settings).run(start).unwrap().results
}

/// Searches breadth first from several states.
pub fn bfs_from(starts: &[State], settings: &Settings) -> Results {
    query(settings).run(&starts).unwrap().results
}

/// Searches breadth first, and drops dominated states.
pub fn reduced(starts: &[State], settings: &Settings) -> Report {
    let mut query = query(settings);
    query.reduce = true;
    query.run(&starts).unwrap()
}

/// Searches breadth first, with checkpoints, and perhaps with the reduction.
///
/// # Errors
///
/// When the files cannot be used, or the search in the folder is not this one.
pub fn run_on_disk(
    settings: &Settings,
    reduce: bool,
    starts: &[State],
    disk: &Disk,
) -> Result<Report, DiskError> {
    let mut query = query(settings);
    query.reduce = reduce;
    query.disk = Some(disk.clone());
    query.run(&starts).map_err(|error| match error {
        QueryError::Disk(error) => error,
        other => panic!("{other}"),
    })
}

/// Searches breadth first, with checkpoints.
///
/// # Errors
///
/// As [`run_on_disk`].
pub fn bfs_on_disk(starts: &[State], settings: &Settings, disk: &Disk) -> Result<Results, DiskError> {
    Ok(run_on_disk(settings, false, starts, disk)?.results)
}

/// Takes random walks: this many, or until another budget is spent.
pub fn random_dfs(start: &State, settings: &Settings, seed: u64, probes: Option<u64>) -> Results {
    let mut query = query(settings);
    query.strategy = Strategy::Random;
    query.seed = seed;
    query.probes = probes;
    query.run(start).unwrap().results
}

/// Takes guided walks.
pub fn guided(start: &State, settings: &Settings, guidance: &Guidance, seed: u64) -> Report {
    let mut query = query(settings);
    query.strategy = Strategy::Guided;
    query.guidance = guidance.clone();
    query.seed = seed;
    query.run(start).unwrap()
}

/// Decides whether the goal is reachable from every state.
pub fn can_always_finish(start: &State, settings: &Settings, goal: &Predicate) -> CanFinish {
    let mut query = query(settings);
    query.liveness.push(Liveness::CanFinish(goal.clone()));
    query.run(start).unwrap().can_finish.remove(0).1
}
