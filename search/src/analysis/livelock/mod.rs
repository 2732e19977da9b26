//! Looks for runs that never reach a goal although no event is postponed forever.

pub(crate) mod components;
mod region;

use std::sync::atomic::{AtomicBool, Ordering};

use framework::testing::{Event, Outcome, Predicate};

use crate::analysis::predecessors::{Numbers, Predecessors, Problem, for_each_where};
use crate::config::Config;
use crate::model::state::State;
use crate::results::{Budget, Results, Trace, Verdict};
use crate::settings::Settings;
use crate::strategy::bfs::Bfs;
use crate::strategy::engine::{Ending, Engine};
use crate::strategy::exhaustive::BreadthFirst;
use framework::testing::guard;
use region::{Region, Round};

/// Looks for a run that never reaches the goal under weak fairness. Invariants are checked too, and the goals of the settings ignored.
/// `docs/liveness.md` defines fairness.
///
/// | verdict | meaning |
/// |---|---|
/// | `Livelock`, `Stuck` | There is such a run. This is certain even if a limit cut the search. |
/// | `Exhausted` | Every fair run reaches the goal. It is `GoalFound` if the goal holds at the start. |
/// | `BudgetSpent` | Not decided. A prune that cuts a run before the goal counts as the limit on states. |
pub fn livelock(start: &State, settings: &Settings, goal: &Predicate) -> Results {
    let settings = Settings {
        goals: Vec::new(),
        stuck: None,
        symmetry: false,
        explain_missed: false,
        ..settings.clone()
    };
    let starts = std::slice::from_ref(start);
    if guard::catch(|| goal.check(&start.view()).is_ok()).unwrap_or(false) {
        return BreadthFirst::new(&settings.goal(goal.clone())).run(starts).results;
    }
    if settings.faults.ignored.liveness {
        return BreadthFirst::new(&settings).run(starts).results;
    }
    // Runs end where they reach the goal.
    let mut settings = settings.stuck_unless(goal.clone());
    settings.prunes.insert(0, goal.clone());
    let settings = Config::new(&settings, starts, &[]);
    let starts = &State::with_crashes_in_init(starts, &settings);
    let engine = match Engine::new(starts, &settings) {
        Ok(engine) => engine,
        Err(results) => return *results,
    };
    let mut bfs = Bfs::new(engine);
    let ending = bfs.run(starts);
    let found = match &ending {
        Ending::Verdict(Verdict::Exhausted | Verdict::BudgetSpent(_), _) => least_round(&bfs),
        _ => Ok(None),
    };
    let round = found.map(|round| round.map(|round| lasso(&bfs, &round, starts, goal)));
    let mut results = bfs.finish(ending, starts);
    // The goal: the caller did not ask to prune it.
    results.coverage.prunes.drain(..results.coverage.prunes.len().min(1));
    if results.verdict == Verdict::Exhausted && bfs.engine.pruned[1..].iter().any(|states| *states > 0) {
        (results.verdict, results.coverage.exhausted) = (Verdict::BudgetSpent(Budget::States), false);
    }
    match round {
        Ok(None) => results,
        Ok(Some((verdict, trace))) => Results { verdict, trace: Some(trace), ..results },
        Err(Problem::Memory(_)) => Results { verdict: Verdict::BudgetSpent(Budget::Memory), ..results },
        Err(Problem::Panicked(predicate, panic)) => {
            Results { verdict: Verdict::PredicatePanicked { predicate, panic }, ..results }
        }
    }
}

/// Returns a round that can repeat forever: of all, one whose beginning has the least depth.
fn least_round(bfs: &Bfs<'_>) -> Result<Option<Round>, Problem> {
    let numbers = Numbers::new(bfs)?;
    let left: Vec<AtomicBool> = (0..numbers.count).map(|_| AtomicBool::new(false)).collect();
    for_each_where(bfs, &bfs.engine.settings.prunes, |here| {
        // The first state is expanded in any case.
        let is_first = here.ids == bfs.engine.starts[0];
        left[numbers.of(here.state) as usize].store(!is_first, Ordering::Relaxed);
    })?;
    let left: Vec<bool> = left.into_iter().map(AtomicBool::into_inner).collect();
    // A link that drops a message in every round is not fair.
    let predecessors = Predecessors::of(bfs, &numbers, components::BYTES, false, |_, _| ())?;
    let components = components::of(&predecessors, &left);
    drop(predecessors);
    Ok(Region::least_fair(bfs, &numbers, &components).map(|region| region.round()))
}

/// Returns the verdict about a round, and the trace that leads to it and then once around.
fn lasso(bfs: &Bfs<'_>, round: &Round, starts: &[State], goal: &Predicate) -> (Verdict, Trace) {
    let (mut trace, state) = bfs.way_to(round.begin, starts);
    let events: Vec<Event> =
        round.events.iter().map(|(node, event)| bfs.engine.space.event(*node, *event)).collect();
    let outcome = guard::catch(|| goal.explained(&state.view())).unwrap_or_else(|_| Outcome::default());
    let verdict = Verdict::Livelock { goal: goal.name().to_owned(), outcome, round: events.len() };
    trace.events.extend(events);
    trace.found_len = trace.events.len();
    (verdict, trace)
}
