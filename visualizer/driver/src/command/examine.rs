//! The command `doctor`: runs its searches, and prints the diagnosis.

use framework::testing::{Lab, Outcome, Predicate};
use host::shell::{Console, ExitCode};
use job::Job;
use search::{Profile, Query, Settings, State, Strategy, Verdict};

use super::output::print_json;
use crate::doctor::{Diagnosis, Examined, Later};
use crate::ending::exit_code;
use crate::fault::Fault;
use crate::growth::{self, Growth};
use crate::options::Request;
use crate::profile;

/// Prints the problems of the nodes that do not depend on what they compute, and the parts that multiply their states.
pub(super) fn run(lab: &dyn Lab, request: &Request, job: &Job, console: &mut Console<'_>) -> ExitCode {
    let mut query = job.complete_query().expect("the job was validated");
    let mut notes = job.assumptions();
    let start = match State::supervised(&job.setup.scenario.system, query.settings.supervision) {
        Ok(start) => start,
        Err(error) => {
            console.error(&error);
            return exit_code(&error.into());
        }
    };
    if query.settings.max_states.is_none() {
        query.settings.max_states = Some(profile::STATES);
        notes.push(format!("assumed `--max-states {}`", profile::STATES));
    }
    let profile = query.profile(&start);
    // An incomplete search has a profile, too.
    let mut code = match exit_code(&profile.search.verdict) {
        ExitCode::BudgetSpent | ExitCode::MemorySpent => ExitCode::Success,
        code => code,
    };
    let command = &request.command;
    let search = command.replacen(
        &host::shell::command("doctor", job.lab),
        &host::shell::command("search", job.lab),
        1,
    );
    // If a handler already fails in the first events, longer runs show nothing new.
    let sound = matches!(profile.search.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_));
    let growth = sound.then(|| growth::measure(lab, &request.lab, query.settings.supervision));
    let later = later(&query, &start, &profile.search.verdict);
    let in_runs = match growth {
        Some(Growth::Faulty(fault, _)) => Some(fault),
        _ => None,
    };
    if let Some(fault) = later.as_ref().and_then(Later::fault).or(in_runs) {
        code = fault.exit_code();
    }
    let examined = Examined { profile: &profile, later: later.as_ref(), growth: growth.as_ref() };
    let diagnosis = Diagnosis::of(job.lab, command, &search, examined);
    let written = if request.json {
        print_json(&diagnosis, console)
    } else {
        console.print(&diagnosis.lines(examined, &notes))
    };
    console.written(written, code)
}

/// The profile of the states that follow the first result of a client. A complete search includes them; otherwise the first
/// thousands of states of a cluster are elections without any command.
fn later(given: &Query, start: &State, verdict: &Verdict) -> Option<Later> {
    if !matches!(verdict, Verdict::BudgetSpent(_)) {
        return None;
    }
    let settings = Settings {
        invariants: Vec::new(),
        step_invariants: Vec::new(),
        monitors: Vec::new(),
        stuck: None,
        symmetry: false,
        minimize: false,
        goals: vec![Predicate::new("a client has a result", |view| {
            Outcome::from(view.workers().any(|worker| worker.result_count() > 0))
        })],
        ..given.settings.clone()
    };
    let mut query = Query::new(settings);
    (query.strategy, query.seed) = (Strategy::Random, given.seed);
    query.assumptions.clone_from(&given.assumptions);
    let found = query.run(start).ok()?.results;
    let Some(mut state) = found.goal_state().cloned() else {
        // A handler may fail on the way. A missing result alone says nothing about the nodes.
        let states = found.stats.states;
        Fault::of(&found.verdict)?;
        let profile = Profile { states, rows: Vec::new(), repeats: Vec::new(), search: found };
        return Some(Later { profile, from_a_result: false });
    };
    // The messages in the network belong to the beginning.
    state.drop_pending_messages();
    Some(Later { profile: given.profile(&state), from_a_result: true })
}
