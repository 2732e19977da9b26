//! The entry points that run one search each, with no defaults and no refusals. A [`Query`](crate::Query) combines them.

use std::slice;

use framework::testing::{Predicate, guard};

pub use crate::query::keep_going::{Findings, keep_going};
pub use crate::strategy::dfs::{RandomDfs, random_dfs};
pub use crate::strategy::exhaustive::{BreadthFirst, Searched};
pub use crate::strategy::guided::{GUIDED_STEPS, Guided, guided};

use crate::analysis::liveness::trap::{CanFinish, FinishAnswer};
use crate::analysis::liveness::{self, Answer, Answers, Liveness, Questions};
use crate::config::Config;
use crate::model::state::State;
use crate::results::{Budget, Results, Verdict};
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

/// Decides whether a goal is reachable from every reachable state. See [`FinishAnswer`] and `docs/liveness.md`.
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

/// As [`can_always_finish_from`], with a [limit on handler calls](crate::BreadthFirst::max_handler_calls).
pub fn can_always_finish_within(
    starts: &[State],
    settings: &Settings,
    goal: &Predicate,
    max_handler_calls: u64,
) -> CanFinish {
    let settings = without_ends(settings);
    let search = BreadthFirst::new(&settings).max_handler_calls(max_handler_calls).run(starts).results;
    if !search.verdict.is_without_finding() {
        return CanFinish { answer: FinishAnswer::preempted(&search.verdict), search };
    }
    let (results, mut answers) = ask(starts, &settings, Liveness::CanFinish(goal.clone()), max_handler_calls);
    let answer = match answers.properties.pop().map(|it| it.answer) {
        Some(Answer::Finish(answer)) => answer,
        _ => FinishAnswer::preempted(&results.verdict),
    };
    CanFinish { answer, search }
}

/// Looks for a fair run that never reaches the goal. Invariants are checked too, and the goals of the settings ignored.
/// `docs/liveness.md` defines fairness.
///
/// | verdict | meaning |
/// |---|---|
/// | `Livelock`, `Stuck` | There is such a run. This is certain even if a limit cut the search. |
/// | `Exhausted` | Every fair run reaches the goal. It is `GoalFound` if the goal holds at the start. |
/// | `BudgetSpent` | Not decided. A prune that cuts a run before the goal counts as the limit on states. |
pub fn livelock(start: &State, settings: &Settings, goal: &Predicate) -> Results {
    let (starts, settings) = (slice::from_ref(start), without_ends(settings));
    let config = Config::new(&settings.clone().goal(goal.clone()), starts, &[]);
    if guard::catch(|| config.goals[0].check(&start.view()).is_ok()) == Ok(true) {
        return bfs(start, &config);
    }
    if config.ignored.liveness {
        return bfs(start, &settings);
    }
    // Runs end where they reach the goal.
    let mut until_goal = settings.clone();
    until_goal.prunes.insert(0, config.goals[0].clone());
    let mut safety = bfs(start, &until_goal);
    safety.coverage.prunes.drain(..safety.coverage.prunes.len().min(1));
    if !safety.verdict.is_without_finding() {
        return safety;
    }
    let (results, answers) = ask(starts, &settings, Liveness::Eventually(goal.clone()), u64::MAX);
    let verdict = match answers.properties.first().map(|it| &it.answer) {
        None | Some(Answer::Violated) => return results,
        Some(Answer::Holds) => return safety,
        Some(Answer::Pruned(_)) if results.verdict == Verdict::Exhausted => {
            Verdict::BudgetSpent(Budget::States)
        }
        Some(_) => results.verdict,
    };
    safety.coverage.exhausted = false;
    Results { verdict, ..safety }
}

/// Returns the settings of a search that visits all states.
fn without_ends(settings: &Settings) -> Settings {
    Settings { goals: Vec::new(), stuck: None, explain_missed: false, symmetry: false, ..settings.clone() }
}

fn ask(
    starts: &[State],
    settings: &Settings,
    property: Liveness,
    max_handler_calls: u64,
) -> (Results, Answers) {
    let questions = Questions {
        stuck: None,
        end: None,
        properties: &[property],
        losses: 0,
        max_handler_calls,
        seed: 0,
        stops_early: false,
        announce_drops: None,
    };
    liveness::check(starts, &Config::new(settings, starts, &[]), questions)
}
