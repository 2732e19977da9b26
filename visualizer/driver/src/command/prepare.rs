//! Turns a request into a job, and refuses what cannot be searched.

use std::sync::Arc;

use framework::testing::Lab;
use host::supervisor::Supervision;
use job::options::{Trait, definitions};
use job::process::Process;
use job::{Job, NoScenario, SearchOption, Setup};
use search::{Feature, Peers, Strategy};

use crate::options::Request;

/// The steps of `auto` for a preset: about as many as a graded test takes.
const PRESET_STEPS: u64 = 200_000;

pub(super) fn prepare(lab: &dyn Lab, request: &Request, process: &Process) -> Result<Job, NoScenario> {
    lab.check_request(&request.lab).map_err(NoScenario::Refused)?;
    let mut job = Job::of(lab, request.lab.clone(), Setup::of(lab, &request.lab)?);
    job.command.clone_from(&request.command);
    for (bound, max) in &request.bounds {
        job.bound(*bound, *max);
    }
    for option in &request.options {
        job.set(option.clone());
    }

    job.query.peers = placeholder_peers(request);
    if job.query.peers.is_some() && !job.is_given("strategy") {
        job.query.strategy = Strategy::Bfs;
    }
    if request.before_preset.is_some() && request.verb == "search" {
        search_as_preset(request, &mut job);
    }

    let query = &mut job.query;
    query.seed = request.lab.seed;
    query.settings.cancel = process.cancel.clone();
    query.settings.supervision = process.supervision;
    // After a death, the search is slower and has fewer reductions, so a limit may end it before it gets back to the cause.
    query.accept_bound &= !is_repeated(process.supervision);

    validate(request, &job).map_err(NoScenario::Refused)?;
    Ok(job)
}

/// Makes the search of a preset look for bugs as a graded test does, unless the user has asked for another kind of search.
fn search_as_preset(request: &Request, job: &mut Job) {
    let chooses_search = ["strategy", "max-depth", "until-goal"].iter().any(|name| job.is_given(name));
    let mut with_auto = job.clone();
    with_auto.set(SearchOption::Strategy(Strategy::Auto));
    if !chooses_search && validate(request, &with_auto).is_ok() {
        *job = with_auto;
    }

    job.has_preset_crashes = true;
    if job.query.strategy == Strategy::Auto && job.is_given("strategy") {
        job.set(SearchOption::AcceptBound);
        if !job.is_given("max-states") && !job.is_given("max-time") {
            job.set(SearchOption::MaxStates(PRESET_STEPS));
        }
    } else if let Some(crashes) = request.preset_crashes {
        // Generated systems have their own crashes.
        job.set(SearchOption::Crashes(crashes));
    }
}

/// Returns whether some code has killed the process that began the search. This one finds out which code it was.
pub(super) fn is_repeated(supervision: &Supervision) -> bool {
    supervision.thorough || !supervision.fatal.is_empty()
}

/// Stands for the other processes while they are not running.
pub(super) fn placeholder_peers(request: &Request) -> Option<Arc<Peers>> {
    (request.processes > 1 || request.hosts.is_some()).then(|| Arc::new(Peers::alone()))
}

/// Refuses a system that is too large, or that lacks the goals which an option needs.
pub(super) fn check_system(job: &Job) -> Result<(), String> {
    let scenario = &job.setup.scenario;
    let nodes = scenario.system.len();
    if nodes > search::NODES_MAX {
        return Err(format!("{nodes} nodes are too many: a search takes at most {}", search::NODES_MAX));
    }

    if scenario.goals.is_empty()
        && let Some(option) =
            definitions().iter().find(|it| it.traits.contains(&Trait::NeedsGoals) && job.is_given(it.name))
    {
        return Err(format!("{} has no goals; leave `--{}` out", job.lab, option.name));
    }
    Ok(())
}

/// Refuses what the lab, this program or the query cannot do.
fn validate(request: &Request, job: &Job) -> Result<(), String> {
    let query = job.complete_query()?;
    check_system(job)?;
    if query.peers.is_some() && host::shell::Standalone::get().is_some() {
        return Err("this program cannot share a search among processes; use `--threads`".to_owned());
    }

    let option = |feature| match (feature, request.bounds.first()) {
        (Feature::Prune, Some((bound, _))) => format!("`--{}`", bound.name),
        (Feature::Prune, None) => "`--prune-done`".to_owned(),
        (Feature::Processes, _) if request.hosts.is_some() => "`--hosts`".to_owned(),
        (Feature::StepInvariants, _) => "the step invariants".to_owned(),
        _ => format!("`--{feature}`"),
    };
    query.validate().map_err(|refusal| refusal.text(&option))
}
