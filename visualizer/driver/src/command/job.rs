//! Turns a request into a query, and runs it with other processes if there are any.

use std::sync::Arc;

use child::Process;
use framework::testing::predicate::{Rule, clients_done};
use framework::testing::{Lab, Scenario};
use search::{
    Disk, DiskError, Feature, Liveness, Peers, Query, QueryError, Report, Settings, Strategy, Syntax,
};
use shell::{Console, ExitCode};
use supervisor::{Activity, Supervision};

use super::output::Output;
use crate::options::Request;
use crate::set_up::{self, NoScenario};
use crate::together::{self, Together};

/// A search that is ready to run.
pub(super) struct Job<'a> {
    pub(super) lab: &'a str,
    pub(super) request: Request,
    pub(super) scenario: Scenario,
    pub(super) query: Query,
    pub(super) rules: Vec<Rule>,
    /// Assumptions that the user should know.
    pub(super) notes: Vec<String>,
}

impl<'a> Job<'a> {
    pub(super) fn new(lab: &'a dyn Lab, request: Request, process: &Process) -> Result<Self, NoScenario> {
        let scenario = set_up::scenario(lab, &request.lab)?;
        let nodes: Vec<_> = scenario.system.nodes().map(|(address, _)| address).collect();
        let (delivery, alone) = request.switches.delivery(&nodes);
        let mut query = query(&request, &scenario);
        query.strict |= lab.is_strict();
        query.settings.delivery = delivery;
        query.settings.check_addresses(&nodes).map_err(NoScenario::Refused)?;
        (query.settings.cancel, query.settings.supervision) = (process.cancel.clone(), process.supervision);
        // After a death, the search is slower and has fewer reductions, so a limit may end it before it gets back to the cause.
        query.accept_bound &= !is_repeated(process.supervision);
        query.require(&set_up::requirements(lab, &request.lab)?);
        validate(lab, &request, &scenario, &query).map_err(NoScenario::Refused)?;
        query.guidance = set_up::guidance(lab, &request.lab, &scenario)?;
        let links = Some(scenario.system.links()).filter(|links| links.consume());
        let links = links.map(|links| format!("assumed that links are {links}"));
        let drift =
            scenario.system.drift().map(|drift| format!("assumed that clocks drift by at most {drift}"));
        let notes = alone.into_iter().chain(links).chain(drift).collect();
        let rules = lab.rules(&request.lab, &scenario.system);
        Ok(Self { lab: lab.name(), request, scenario, query, rules, notes })
    }

    /// Searches and reports. The arguments start the same search in another process.
    pub(super) fn run(
        mut self,
        args: &[String],
        console: &mut Console<'_>,
        found: &mut Vec<explainer::Found>,
    ) -> ExitCode {
        let supervision = self.query.settings.supervision;
        let is_repeated = is_repeated(supervision);
        if let Some(disk) = self.query.disk.take() {
            let disk = Disk { folder: console.here.join(&disk.folder), ..disk };
            self.query.disk = Some(if is_repeated { disk.or_resume() } else { disk });
        }
        let mut together = None;
        if self.query.peers.take().is_some() {
            if is_repeated {
                self.notes.push("repeated in one process, because some code ends the process".to_owned());
            } else {
                match Together::start(&self.request, args, supervision) {
                    Ok(started) => together = Some(started),
                    Err(problem) => {
                        console.error(problem);
                        return ExitCode::NotRunning;
                    }
                }
            }
        }
        match self.search(together) {
            Ok(report) => {
                if report.details.has_fallen_back {
                    self.query.strategy = Strategy::Auto;
                }
                let _noted = supervision.note_text(Activity::Report, "the report");
                Output { job: &self, report: &report, finders: &[] }.write(console, found)
            }
            Err(error) => failed(&error, console),
        }
    }

    /// Runs the query, and adds the command's own notes to the report.
    pub(super) fn search(&self, together: Option<Together>) -> Result<Report, QueryError> {
        // Dropped before `together`, which waits for the connection to close.
        let mut query = self.query.clone();
        if let Some(together) = &together {
            query.settings = together::part_of(&query.settings, self.request.processes);
            query.peers = Some(together.peers());
        }
        let mut report = query.run(&self.scenario.system)?;
        let shares = together::lines(&report.details.shares).filter(|_| together.is_some());
        let before: Vec<String> = self.notes.iter().cloned().chain(shares).collect();
        report.notes.splice(..0, before);
        report.notes.extend(self.next_steps(&report));
        Ok(report)
    }

    /// Returns the notes on what to do about an undecided search.
    pub(super) fn next_steps(&self, report: &Report) -> Vec<String> {
        let mut query = self.query.clone();
        // A repeated search accepts no bound, so that must not be suggested.
        query.accept_bound |= is_repeated(query.settings.supervision);
        query.peers = placeholder_peers(&self.request);
        query.next_steps(report, Syntax::Flags)
    }
}

/// Returns whether some code has killed the process that began the search. This one finds out which code it was.
fn is_repeated(supervision: &Supervision) -> bool {
    supervision.thorough || !supervision.fatal.is_empty()
}

/// Translates the options. The peers are a placeholder until the other processes have started.
fn query(request: &Request, scenario: &Scenario) -> Query {
    let goals = |asked: bool| scenario.goals.iter().filter(move |_| asked).cloned();
    let beyond = request.bounds.iter().map(|(bound, max)| (bound.beyond)(*max));
    let mut query = Query::of(scenario);
    query.settings = Settings {
        symmetry: request.symmetry,
        stuck: request.stuck.then(|| scenario.goals.clone()),
        goals: goals(request.until_goal).collect(),
        prunes: beyond.chain(request.prune_done.then(clients_done)).collect(),
        faults: request.switches.faults(),
        max_depth: request.max_depth,
        max_states: request.max_states,
        max_time: request.max_time,
        max_memory: request.max_memory,
        threads: request.threads,
        minimize: request.minimize,
        ..query.settings
    };
    (query.strategy, query.seed, query.probes) = (request.strategy, request.lab.seed, request.probes);
    query.falls_back = request.given.iter().all(|(option, _)| option != "strategy");
    (query.reduce, query.keep_going) = (request.reduce, request.keep_going);
    (query.strict, query.accept_bound) = (request.strict, request.accept_bound);
    query.liveness.extend(goals(request.can_finish).map(Liveness::CanFinish));
    query.liveness.extend(goals(request.livelock).map(Liveness::Eventually));
    query.liveness.extend(goals(request.eventually_always).map(Liveness::EventuallyAlways));
    query.losses = request.losses;
    query.disk.clone_from(&request.disk);
    query.peers = placeholder_peers(request);
    query
}

fn placeholder_peers(request: &Request) -> Option<Arc<Peers>> {
    (request.processes > 1 || request.hosts.is_some()).then(|| Arc::new(Peers::alone()))
}

/// Refuses what the lab, this program or the query cannot do.
fn validate(lab: &dyn Lab, request: &Request, scenario: &Scenario, query: &Query) -> Result<(), String> {
    let nodes = scenario.system.len();
    if nodes > search::NODES_MAX {
        return Err(format!("{nodes} nodes are too many: a search takes at most {}", search::NODES_MAX));
    }
    let need_goals = [
        ("until-goal", request.until_goal),
        ("can-finish", request.can_finish),
        ("livelock", request.livelock),
        ("eventually-always", request.eventually_always),
    ];
    if let Some((option, _)) = need_goals.iter().find(|(_, given)| *given && scenario.goals.is_empty()) {
        return Err(format!("{} has no goals; leave `--{option}` out", lab.name()));
    }
    if query.peers.is_some() && shell::Standalone::get().is_some() {
        return Err("only `cargo lab` shares a search among processes; use `--threads`".to_owned());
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

/// Reports that a search has no results.
pub(super) fn failed(error: &QueryError, console: &mut Console<'_>) -> ExitCode {
    let here = format!("{}/", console.here.display());
    let (advice, code) = match error {
        QueryError::Lost(_) => (
            ", so the search has no result. A search without `--processes` and `--hosts` names code that ends its process",
            ExitCode::NotRunning,
        ),
        QueryError::Disk(DiskError::Io { .. } | DiskError::Damaged(_)) => ("", ExitCode::BadFile),
        _ => ("", ExitCode::Usage),
    };
    console.error(format_args!("{}{advice}", error.to_string().replace(&here, "")));
    if let QueryError::Disk(DiskError::Io { .. }) = error {
        let help = "the search continues from its last checkpoint if you repeat the command with `--resume`";
        let _reader_is_gone = writeln!(console.err, "\n{help}");
    }
    code
}
