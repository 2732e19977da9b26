//! Decides whether the goal can be reached from every state, and if not, finds the event that lost it.

mod graph;
mod healed;

use framework::testing::Predicate;
use graph::Graph;

use crate::config::Config;
use crate::model::state::State;
use crate::results::{Budget, Results, Trace, Verdict};
use crate::settings::Settings;
use crate::strategy::bfs::Bfs;
use crate::strategy::engine::{Ending, Engine};

/// The greatest number of states from which a healed network is tried.
const SAMPLES: usize = 64;

/// The greatest number of events of one such run.
const RUN_EVENTS: usize = 2_000;

/// Whether a system can always still finish.
#[derive(Clone, Debug)]
pub struct CanFinish {
    /// The answer.
    pub answer: FinishAnswer,
    /// The search that visited the states.
    pub search: Results,
}

/// The answer to whether the goal can be reached from every state.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum FinishAnswer {
    /// Yes: every state was visited, and the goal can be reached from each.
    Always {
        /// The number of states that satisfy the goal.
        goal_states: u64,
    },
    /// No: there are states from which the goal cannot be reached any more.
    Trap(Box<Trap>),
    /// The search could not decide it.
    NotDecided {
        /// The reason.
        reason: String,
        /// The outcome of runs from the states at which a budget ended the search. This is evidence, not a proof.
        probe: Option<Probe>,
    },
}

/// States from which the goal cannot be reached any more.
#[derive(Clone, Debug)]
pub struct Trap {
    /// The one with the least depth; of several, the first by content.
    pub state: State,
    /// The way there. Its last event is the one that loses the goal. It has no events if the goal is out of reach from
    /// the start of the search.
    pub trace: Trace,
    /// The number of such states that were found.
    pub traps: u64,
    /// The number of them in which nothing can happen any more. From the others the system moves, but not towards the
    /// goal.
    pub at_rest: u64,
    /// The number of states that satisfy the goal.
    pub goal_states: u64,
    /// Whether every state was visited, so that the numbers apply to the whole system.
    pub exhausted: bool,
}

/// The outcome of runs with a healed network, from states at which the search had to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Probe {
    /// The number of states that were tried.
    pub sampled: usize,
    /// The number of them from which the goal was reached.
    pub reached: usize,
    /// The number of runs that ended because no event was left.
    pub at_rest: usize,
    /// The number of events after which a run was given up.
    pub events_max: usize,
}

/// As [`can_always_finish_from`](crate::can_always_finish_from), with a [limit on handler calls](crate::BreadthFirst::max_handler_calls).
pub fn can_always_finish_within(
    starts: &[State],
    settings: &Settings,
    goal: &Predicate,
    max_handler_calls: u64,
) -> CanFinish {
    let searched = Settings {
        goals: Vec::new(),
        stuck: None,
        explain_missed: false,
        symmetry: false,
        ..settings.clone()
    };
    let undecided = |reason: String| FinishAnswer::NotDecided { reason, probe: None };
    let searched = Config::new(&searched, starts, &[]);
    let starts = &State::with_crashes_in_init(starts, &searched);
    let mut engine = match Engine::new(starts, &searched) {
        Ok(engine) => engine,
        Err(search) => {
            return CanFinish { answer: undecided(other_finding(&search.verdict)), search: *search };
        }
    };
    engine.max_handler_calls = max_handler_calls;
    let mut bfs = Bfs::new(engine);
    let ending = bfs.run(starts);
    let exhausted = matches!(ending, Ending::Verdict(Verdict::Exhausted, _));
    let decidable = match &ending {
        Ending::Verdict(verdict, _) => matches!(verdict, Verdict::Exhausted | Verdict::BudgetSpent(_)),
        Ending::Found(_) => false,
    };
    if !decidable {
        let search = bfs.finish(ending, starts);
        return CanFinish { answer: undecided(other_finding(&search.verdict)), search };
    }
    let graph = Graph::of(&mut bfs, goal);
    let mut samples = Vec::new();
    let answer = match graph {
        Err(reason) => undecided(reason),
        Ok(graph) => match graph.least_trap {
            Some(state) => {
                let (trace, state) = bfs.way_to(state, starts);
                FinishAnswer::Trap(Box::new(Trap {
                    state,
                    trace,
                    traps: graph.traps,
                    at_rest: graph.traps_at_rest,
                    goal_states: graph.goal_states,
                    exhausted,
                }))
            }
            None if exhausted && graph.unknown == 0 => {
                FinishAnswer::Always { goal_states: graph.goal_states }
            }
            None => {
                let reason = if exhausted {
                    format!(
                        "prunes hide the successors of {} states, so it is unknown whether these reach the goal",
                        graph.open_unfinished
                    )
                } else {
                    format!(
                        "the search was not complete: the successors of {} of its states are unknown",
                        graph.open
                    )
                };
                samples = graph.samples.iter().map(|state| bfs.way_to(*state, starts).1).collect();
                undecided(reason)
            }
        },
    };
    let search = bfs.finish(ending, starts);
    let answer = match answer {
        FinishAnswer::NotDecided { reason, .. } if !samples.is_empty() => {
            let probe = healed::probe(&samples, &searched, goal, RUN_EVENTS);
            FinishAnswer::NotDecided { reason, probe: Some(probe) }
        }
        answer => answer,
    };
    CanFinish { answer, search }
}

fn other_finding(verdict: &Verdict) -> String {
    match verdict {
        Verdict::BudgetSpent(Budget::Memory) => "the memory limit was reached".to_owned(),
        verdict => format!("the search ended with something else: {verdict}"),
    }
}
