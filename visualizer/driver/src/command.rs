//! The commands `search` and `doctor`: parse the command line, search, report.

mod findings;

use std::ffi::OsString;
use std::io::{self, sink};
use std::path::PathBuf;

use framework::testing::predicate::clients_done;
use framework::testing::{Guidance, Lab, Outcome, Predicate, Scenario};
use search::record::record_with_goals;
use search::{
    BreadthFirst, Budget, CancelToken, Coverage, Disk, DiskError, Lost, Missed, Profile, RandomDfs, Reach,
    Reduction, Results, Settings, State, Stats, StepError, Verdict,
};
use serde::Serialize;
use shell::{Console, ExitCode, Workspace};
use supervisor::{Activity, Supervision};
use trace::file::{Finding, Options, Origin};
use trace::text::{self, Layout};
use trace::{TraceFile, TraceFileError};

use crate::doctor::{Diagnosis, Examined, Later};
use crate::ending::exit_code;
use crate::fault::Fault;
use crate::finish::Finish;
use crate::growth::{self, Growth};
use crate::json::Report;
use crate::options::{self, Request, Strategy};
use crate::set_up::{self, NoScenario};
use crate::together::{self, Together};
use crate::{bounds, human, missed, profile};

/// The intended number of lines for the way to the state nearest to a goal.
const WAY_LINES: usize = 16;

/// The commands of a driver.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verb {
    Search,
    Doctor,
}

impl Verb {
    fn word(self) -> &'static str {
        match self {
            Self::Search => "search",
            Self::Doctor => "doctor",
        }
    }
}

/// The process in which a command runs, as its supervisor configured it.
#[derive(Clone, Debug)]
pub(crate) struct Process {
    pub(crate) cancel: CancelToken,
    pub(crate) supervision: &'static Supervision,
}

/// Runs the command in the arguments, and prints to the console.
pub(crate) fn run(
    lab: &dyn Lab,
    args: &[OsString],
    process: &Process,
    console: &mut Console<'_>,
) -> ExitCode {
    let word = args.split_first().and_then(|(word, rest)| Some((word.to_str()?, rest)));
    let (verb, args) = match word {
        Some(("search", rest)) => (Verb::Search, rest),
        Some(("doctor", rest)) => (Verb::Doctor, rest),
        Some(("explore", rest)) => {
            // The viewer asks only for the help of this command.
            return options::explore_command(lab)
                .try_get_matches_from(rest)
                .map_or_else(|error| console.clap(&error), |_| ExitCode::Success);
        }
        _ => {
            console.error(format_args!(
                "expected `search`, `doctor` or `explore`; the driver of a lab is started by `cargo lab search {}`",
                lab.name()
            ));
            return ExitCode::Usage;
        }
    };
    let request = match options::parse(lab, verb.word(), args) {
        Ok(request) => request,
        Err(error) => return console.clap(&error),
    };
    if process.supervision.journal.is_some() {
        let threads = request.threads.unwrap_or(1).max(available_threads());
        supervisor::limit_memory(supervisor::address_space(request.max_memory, threads));
    }
    let noted = process.supervision.note_text(Activity::SetUp, "the set-up of the lab");
    let job = Job::new(lab, request, process);
    drop(noted);
    match job {
        Ok(job) => match verb {
            Verb::Search => job.run_together(&options::without_output_options(args), console),
            Verb::Doctor => job.examine(lab, console),
        },
        Err(problem @ NoScenario::Panicked { .. }) => {
            console.error(&problem);
            ExitCode::HandlerPanicked
        }
        Err(NoScenario::Refused(problem)) => {
            console.error(&problem);
            let help = format!("{} --help", shell::command(verb.word(), lab.name()));
            let _reader_is_gone = writeln!(console.err, "\nFor more information, try `{help}`.");
            ExitCode::Usage
        }
    }
}

/// Joins a search that another process has started with these arguments, and reports nothing.
pub(crate) fn join(lab: &dyn Lab, args: &[OsString]) -> ExitCode {
    let process = Process { cancel: CancelToken::default(), supervision: Supervision::none() };
    let (Ok(request), Ok(together)) = (options::parse(lab, "search", args), Together::join()) else {
        return ExitCode::Usage;
    };
    let Ok(mut job) = Job::new(lab, request, &process) else { return ExitCode::Usage };
    job.together = Some(together);
    let (mut out, mut err) = (sink(), sink());
    job.run(&mut Console::buffered(&mut out, &mut err, PathBuf::new()))
}

fn available_threads() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// A search that is ready to run.
struct Job<'a> {
    lab: &'a str,
    request: Request,
    scenario: Scenario,
    settings: Settings,
    notes: Vec<String>,
    /// The processes that share the search, if there are any.
    together: Option<Together>,
    /// The report of `--reduce` for the main search.
    reduction: Option<Reduction>,
    guidance: Guidance,
    /// The coverage of a guided search.
    reach: Option<Reach>,
}

impl<'a> Job<'a> {
    fn new(lab: &'a dyn Lab, request: Request, process: &Process) -> Result<Self, NoScenario> {
        let scenario = set_up::scenario(lab, &request.lab)?;
        let mut job = Self::of(lab, request, scenario, process).map_err(NoScenario::Refused)?;
        if job.request.strategy == Strategy::Guided {
            job.guidance = set_up::guidance(lab, &job.request.lab, &job.scenario)?;
        }
        Ok(job)
    }

    fn of(lab: &'a dyn Lab, request: Request, scenario: Scenario, process: &Process) -> Result<Self, String> {
        let nodes: Vec<_> = scenario.system.nodes().map(|(address, _)| address).collect();
        let (delivery, alone) = request.switches.delivery(&nodes).map_err(|error| error.to_string())?;
        let nodes = scenario.system.len();
        if nodes > search::NODES_MAX {
            return Err(format!("{nodes} nodes are too many: a search takes at most {}", search::NODES_MAX));
        }
        if request.until_goal && scenario.goals.is_empty() {
            return Err(format!("{} has no goals; leave `--until-goal` out", lab.name()));
        }
        let strategy = &*format!("--strategy {}", request.strategy.word());
        for (option, asked) in [("--can-finish", request.can_finish), ("--livelock", request.livelock)] {
            if asked && scenario.goals.is_empty() {
                return Err(format!("{} has no goals; leave `{option}` out", lab.name()));
            }
            let others = [
                (strategy, request.strategy != Strategy::Bfs),
                ("--until-goal", request.until_goal),
                ("--symmetry", request.symmetry),
                ("--reduce", request.reduce),
            ];
            if let Some((other, _)) = others.into_iter().find(|(_, given)| asked && *given) {
                return Err(format!("`{option}` needs all states; leave `{other}` out"));
            }
            if asked && request.disk.is_some() {
                return Err(format!("`{option}` needs all states in memory; leave `--checkpoint` out"));
            }
        }
        if request.processes > 1 || request.hosts.is_some() {
            if shell::Standalone::get().is_some() {
                return Err("only `cargo lab` shares a search among processes; use `--threads`".to_owned());
            }
            let alone = [
                (strategy, request.strategy != Strategy::Bfs),
                ("--can-finish", request.can_finish),
                ("--livelock", request.livelock),
                ("--checkpoint", request.disk.is_some()),
            ];
            if let Some((other, _)) = alone.into_iter().find(|(_, given)| *given) {
                return Err(format!(
                    "`{other}` is for searches of one process; leave it or `--processes` and `--hosts` out"
                ));
            }
        }
        if let Some((bound, _)) = request.bounds.first().filter(|_| request.livelock) {
            return Err(format!(
                "`--livelock` needs runs that no bound cuts short; leave `--{}` out",
                bound.name
            ));
        }
        if request.livelock && request.prune_done {
            return Err("`--livelock` ends runs at a goal already; leave `--prune-done` out".to_owned());
        }
        for (option, given) in [
            ("--symmetry", request.symmetry),
            ("--reduce", request.reduce),
            ("--checkpoint", request.disk.is_some()),
        ] {
            if given && request.strategy != Strategy::Bfs {
                return Err(format!(
                    "random probes remember no states; leave `{strategy}` or `{option}` out"
                ));
            }
        }
        if request.symmetry && !scenario.step_invariants.is_empty() {
            return Err("properties of steps need all steps; leave them or `--symmetry` out".to_owned());
        }
        let beyond = request.bounds.iter().map(|(bound, max)| (bound.beyond)(*max));
        let settings = Settings {
            symmetry: request.symmetry,
            stuck: request.stuck.then(|| scenario.goals.clone()),
            invariants: scenario.invariants.clone(),
            step_invariants: scenario.step_invariants.clone(),
            monitors: scenario.monitors.clone(),
            goals: if request.until_goal { scenario.goals.clone() } else { Vec::new() },
            prunes: beyond.chain(request.prune_done.then(clients_done)).collect(),
            delivery,
            faults: request.switches.faults(),
            max_depth: request.max_depth,
            max_states: request.max_states,
            max_time: request.max_time,
            max_memory: request.max_memory,
            threads: request.threads,
            minimize: request.minimize,
            cancel: process.cancel.clone(),
            supervision: process.supervision,
            ..Settings::default()
        };
        let links = Some(scenario.system.links()).filter(|links| links.consume());
        let links = links.map(|links| format!("assumed that links are {links}"));
        let notes = request.notes.iter().cloned().chain(alone).chain(links).collect();
        Ok(Self {
            lab: lab.name(),
            request,
            scenario,
            settings,
            notes,
            together: None,
            reduction: None,
            guidance: Guidance::default(),
            reach: None,
        })
    }

    /// Searches, with other processes if there are to be any. The arguments start the same search again.
    fn run_together(mut self, args: &[String], console: &mut Console<'_>) -> ExitCode {
        let supervision = self.settings.supervision;
        if self.request.processes == 1 && self.request.hosts.is_none() {
            return self.run(console);
        }
        if supervision.thorough || !supervision.fatal.is_empty() {
            self.notes.push("repeated in one process, because some code ends the process".to_owned());
            return self.run(console);
        }
        match Together::start(&self.request, args, supervision) {
            Ok(together) => {
                self.together = Some(together);
                self.run(console)
            }
            Err(problem) => {
                console.error(problem);
                ExitCode::NotRunning
            }
        }
    }

    fn run(mut self, console: &mut Console<'_>) -> ExitCode {
        let unlimited = self.assume_limit();
        if self.together.is_some() {
            self.settings = together::part_of(&self.settings, self.request.processes);
        }
        let supervision = self.settings.supervision;
        let disk = self.request.disk.clone().map(|disk| {
            let disk = Disk { folder: console.here.join(&disk.folder), ..disk };
            // The process that began the search has died of a handler. This one finds out which one it was.
            let is_repeated = supervision.thorough || !supervision.fatal.is_empty();
            if is_repeated { disk.or_resume() } else { disk }
        });
        let searched = if self.request.keep_going {
            let findings = self.keep_going();
            if !findings.failures.is_empty() {
                return self.report_findings(&findings, console);
            }
            Ok(findings.rest)
        } else {
            self.search(disk.as_ref())
        };
        let searched = searched.and_then(|mut results| {
            let missed = self.look_for_goals(&mut results, disk.as_ref())?;
            Ok((results, missed))
        });
        let (mut results, missed) = match searched {
            Ok(searched) => searched,
            Err(NoResults::Disk(error)) => return disk_failed(&error, console),
            Err(NoResults::Lost(lost)) => {
                console.error(format_args!(
                    "{lost}, so the search has no result. A search without `--processes` and `--hosts` names code that ends its process"
                ));
                return ExitCode::NotRunning;
            }
        };
        if self.together.take().is_some_and(|together| !together.reports()) {
            return ExitCode::Success;
        }
        if unlimited && results.verdict == Verdict::BudgetSpent(Budget::States) {
            let assumed = format!("no limit was given, assumed `--max-states {}`", options::STATES);
            self.notes.push(assumed);
        }
        self.suggest(&results.verdict);
        let finishes = self.look_for_traps(&results);
        if missed.is_none() {
            self.look_for_livelocks(&mut results);
        }
        let _noted = self.settings.supervision.note_text(Activity::Report, "the report");
        let code = exit_code(&results.verdict, self.request.until_goal || missed.is_some());
        let code = finishes.iter().fold(code, |code, finish| finish.exit_code(code));
        let goals: Vec<String> = missed.iter().map(|(name, _)| name.clone()).collect();
        let missed = missed.and_then(|(_, missed)| missed).or_else(|| results.missed.clone());
        let (strategy, asked) = (self.request.strategy.word(), &self.scenario.goals);
        let trace = record_with_goals(&results, &self.settings, asked, self.origin(), strategy);
        let nearest = missed.as_ref().and_then(|missed| self.nearest(missed, &results));
        let (saved, failed) = match trace
            .as_ref()
            .or(nearest.as_ref())
            .map(|trace| self.save(trace, &results.verdict, console))
        {
            Some(Ok(path)) => (path, false),
            Some(Err(error)) => {
                console.error(&error);
                (None, true)
            }
            None => {
                if self.request.trace.is_some() {
                    self.notes.push("no trace saved: the search found nothing".to_owned());
                }
                (None, false)
            }
        };
        let saved = saved.map(|path| console.relative(&path));
        let written = if self.request.json {
            let mut report = self.report(&results, code);
            report.trace = saved.as_deref();
            report.missed = missed.as_ref().map(missed::Report::of);
            report.can_finish = finishes.iter().map(Finish::report).collect();
            print_json(&report, console)
        } else {
            let mut lines = self.lines(&results, goals);
            for finish in &finishes {
                lines.extend(finish.lines());
            }
            if let Some(missed) = &missed {
                lines.push(String::new());
                lines.extend(missed.lines());
                if let Some(way) = nearest.filter(|way| way.events().next().is_some()) {
                    lines.push("The way to that state:".to_owned());
                    lines.extend(text::way(
                        &way,
                        &Layout { width: console.width, max_lines: WAY_LINES, ..Layout::default() },
                    ));
                }
                if let Some(path) = saved.as_ref().filter(|_| trace.is_none()) {
                    lines.extend([
                        "Next:".to_owned(),
                        format!("  {} show {}", shell::program(), shell::quoted(path)),
                    ]);
                }
            }
            lines.extend(self.trace_lines(trace.as_ref(), saved.as_deref(), console.width));
            console.print(&lines)
        };
        match console.written(written, code) {
            ExitCode::Success if failed => ExitCode::Internal,
            code => code,
        }
    }

    fn is_reduced(&self) -> bool {
        matches!(self.reduction, Some(Reduction::On { .. }))
    }

    /// Notes the options with which a search that has spent its budget gets further.
    fn suggest(&mut self, verdict: &Verdict) {
        let Request { strategy: Strategy::Bfs, reduce, stuck, can_finish, livelock, max_depth, .. } =
            self.request
        else {
            return;
        };
        let Verdict::BudgetSpent(budget @ (Budget::States | Budget::Time | Budget::Memory)) = verdict else {
            return;
        };
        if *budget == Budget::Memory && !self.is_reduced() {
            self.notes.push("`--checkpoint DIR` lets the search use the disk when memory is full".to_owned());
        }
        if !(can_finish || livelock) {
            let fewer =
                if reduce || stuck || max_depth.is_some() { "" } else { "`--reduce` needs fewer states; " };
            self.notes.push(format!("{fewer}`--strategy guided` looks for bugs at greater depths"));
        }
    }

    /// Limits a search that could take all time and memory. Returns whether it had no limit.
    fn assume_limit(&mut self) -> bool {
        let Settings { max_depth, max_states, max_time, max_memory, .. } = &self.settings;
        let is_limited =
            max_depth.is_some() || max_states.is_some() || max_time.is_some() || max_memory.is_some();
        if is_limited || self.request.strategy != Strategy::Bfs || self.request.disk.is_some() {
            return false;
        }
        self.settings.max_states = Some(options::STATES);
        true
    }

    /// Prints the problems of the nodes that do not depend on what they compute, and the parts that multiply their states.
    fn examine(mut self, lab: &dyn Lab, console: &mut Console<'_>) -> ExitCode {
        let start = match State::supervised(&self.scenario.system, self.settings.supervision) {
            Ok(start) => start,
            Err(error) => {
                console.error(&error);
                return exit_code(&failed_at_once(error).verdict, false);
            }
        };
        if self.settings.max_states.is_none() {
            self.settings.max_states = Some(profile::STATES);
            self.notes.push(format!("assumed `--max-states {}`", profile::STATES));
        }
        let profile = search::profile(&start, &self.settings);
        // An incomplete search has a profile, too.
        let mut code = match exit_code(&profile.search.verdict, false) {
            ExitCode::BudgetSpent | ExitCode::MemorySpent => ExitCode::Success,
            code => code,
        };
        let command = &self.request.command;
        let search =
            command.replacen(&shell::command("doctor", self.lab), &shell::command("search", self.lab), 1);
        // If a handler already fails in the first events, longer runs show nothing new.
        let sound = matches!(profile.search.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_));
        let growth = sound.then(|| growth::measure(lab, &self.request.lab, self.settings.supervision));
        let later = self.later(&start, &profile.search.verdict);
        let in_runs = match growth {
            Some(Growth::Faulty(fault, _)) => Some(fault),
            _ => None,
        };
        if let Some(fault) = later.as_ref().and_then(Later::fault).or(in_runs) {
            code = fault.exit_code();
        }
        let examined = Examined { profile: &profile, later: later.as_ref(), growth: growth.as_ref() };
        let diagnosis = Diagnosis::of(self.lab, command, &search, examined);
        let written = if self.request.json {
            print_json(&diagnosis, console)
        } else {
            console.print(&diagnosis.lines(examined, &self.notes))
        };
        console.written(written, code)
    }

    /// The profile of the states that follow the first result of a client. A complete search includes them; otherwise the first
    /// thousands of states of a cluster are elections without any command.
    fn later(&self, start: &State, verdict: &Verdict) -> Option<Later> {
        if !matches!(verdict, Verdict::BudgetSpent(_)) {
            return None;
        }
        let settings = Settings {
            invariants: Vec::new(),
            step_invariants: Vec::new(),
            monitors: Vec::new(),
            stuck: None,
            minimize: false,
            goals: vec![Predicate::new("a client has a result", |view| {
                Outcome::from(view.workers().any(|worker| worker.result_count() > 0))
            })],
            ..self.settings.clone()
        };
        let random = RandomDfs { seed: self.request.lab.seed, probes: None };
        let found = search::random_dfs(start, &settings, random);
        let Some(mut state) = found.goal_state().cloned() else {
            // A handler may fail on the way. A missing result alone says nothing about the nodes.
            let states = found.stats.states;
            Fault::of(&found.verdict)?;
            let profile = Profile { states, rows: Vec::new(), repeats: Vec::new(), search: found };
            return Some(Later { profile, from_a_result: false });
        };
        // The messages in the network belong to the beginning.
        state.drop_pending_messages();
        Some(Later { profile: search::profile(&state, &self.settings), from_a_result: true })
    }

    /// Checks whether each goal can be reached from every state, if requested and if the search found nothing else.
    fn look_for_traps(&self, results: &Results) -> Vec<Finish> {
        let searched = matches!(results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_));
        let Ok(start) = State::supervised(&self.scenario.system, self.settings.supervision) else {
            return Vec::new();
        };
        if !self.request.can_finish || !searched {
            return Vec::new();
        }
        let finish = |goal: &Predicate| Finish {
            goal: goal.name().to_owned(),
            result: search::can_always_finish(&start, &self.settings, goal),
        };
        self.scenario.goals.iter().map(finish).collect()
    }

    /// Looks for runs that never reach a goal of the lab, if requested and if the search found nothing else. Such a finding takes
    /// the place of the results.
    fn look_for_livelocks(&mut self, results: &mut Results) {
        let searched = matches!(results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_));
        let Ok(start) = State::supervised(&self.scenario.system, self.settings.supervision) else { return };
        if !self.request.livelock || !searched {
            return;
        }
        // The search has checked these already, and the states of monitors would multiply those of the system.
        let settings = Settings {
            invariants: Vec::new(),
            step_invariants: Vec::new(),
            monitors: Vec::new(),
            ..self.settings.clone()
        };
        for goal in &self.scenario.goals {
            let found = search::livelock(&start, &settings, goal);
            let goal = goal.name();
            match found.verdict {
                Verdict::Exhausted | Verdict::GoalFound { .. } => {
                    self.notes.push(format!("no livelock: every fair run reaches `{goal}`"));
                }
                Verdict::BudgetSpent(_) => {
                    self.notes.push(format!("whether every fair run reaches `{goal}` is not decided"));
                    results.verdict = found.verdict;
                }
                _ => {
                    *results = found;
                    return;
                }
            }
        }
    }

    fn search(&mut self, disk: Option<&Disk>) -> Result<Results, NoResults> {
        let start = match State::supervised(&self.scenario.system, self.settings.supervision) {
            Ok(start) => start,
            Err(error) => return Ok(failed_at_once(error)),
        };
        Ok(match self.request.strategy {
            Strategy::Bfs => self.breadth_first(start, disk)?,
            Strategy::Guided => {
                let guided = search::guided(&start, &self.settings, &self.guidance, self.request.lab.seed);
                self.reach = Some(guided.reach);
                guided.results
            }
            Strategy::Random { probes } => {
                let random = RandomDfs { seed: self.request.lab.seed, probes };
                search::random_dfs(&start, &self.settings, random)
            }
        })
    }

    fn breadth_first(&mut self, start: State, disk: Option<&Disk>) -> Result<Results, NoResults> {
        let search = BreadthFirst::new(&self.settings).reduce(self.request.reduce);
        let searched = match (&self.together, disk) {
            (Some(together), _) => search.run_with(&[start], together.peers())?,
            (None, Some(disk)) => search.run_on_disk(&[start], disk)?,
            (None, None) => search.run(&[start]),
        };
        // The searches for goals after the main search are not reported.
        if self.settings.goals.is_empty() || self.request.until_goal {
            self.reduction = searched.reduction;
            if self.together.is_some() {
                self.notes.extend(together::lines(&searched.shares));
            }
        }
        Ok(searched.results)
    }

    /// A system that does nothing violates nothing. So after a complete search, each goal of the lab is searched for. Returns the
    /// name of the first goal that no state satisfies, and the reason.
    fn look_for_goals(
        &mut self,
        results: &mut Results,
        disk: Option<&Disk>,
    ) -> Result<Option<(String, Option<Missed>)>, NoResults> {
        if results.verdict != Verdict::Exhausted || self.request.until_goal {
            return Ok(None);
        }
        for (number, goal) in self.scenario.goals.clone().into_iter().enumerate() {
            let name = goal.name().to_owned();
            self.settings.goals = vec![goal];
            let disk =
                disk.map(|disk| Disk::new(disk.folder.join(format!("goal-{}", number + 1))).or_resume());
            let found = self.search(disk.as_ref())?;
            self.settings.goals.clear();
            match found.verdict {
                Verdict::GoalFound { .. } => {
                    // A reduced search does not find the least depth.
                    let first = if self.is_reduced() {
                        String::new()
                    } else {
                        format!(", first at depth {}", found.stats.depth)
                    };
                    self.notes.push(format!("goal reached: {name}{first}"));
                }
                Verdict::Exhausted => return Ok(Some((name, found.missed))),
                // The goal panicked, or the search was canceled.
                _ => {
                    *results = found;
                    return Ok(None);
                }
            }
        }
        Ok(None)
    }

    fn origin(&self) -> Origin {
        let options = &self.request.lab;
        Origin {
            lab: self.lab.to_owned(),
            command: self.request.command.clone(),
            options: Options {
                servers: options.servers,
                clients: options.clients,
                workload: options.workload.clone(),
                seed: options.seed,
                own: options.own.clone(),
            },
        }
    }

    /// Saves a trace at the path that the user chose, or in the folder of failing traces.
    fn save(
        &self,
        trace: &TraceFile,
        verdict: &Verdict,
        console: &Console<'_>,
    ) -> Result<Option<PathBuf>, TraceFileError> {
        let path = match (&self.request.trace, verdict) {
            (Some(path), _) => console.here.join(path),
            (None, Verdict::GoalFound { .. }) => return Ok(None),
            (None, _) => match Workspace::find(&console.here) {
                Ok(workspace) => workspace.trace_path(&format!("{}-{}", self.lab, trace.verdict.kind)),
                Err(_) => return Ok(None),
            },
        };
        trace.save(&path)?;
        Ok(Some(path))
    }

    fn report<'r>(&'r self, results: &'r Results, code: ExitCode) -> Report<'r> {
        let strategy = self.request.strategy.word();
        let mut report = Report::new(self.lab, &self.request.command, strategy, results, code);
        report.notes = &self.notes;
        report.reduction = self.reduction.as_ref();
        report.guided = self.reach.as_ref();
        report.bounds = self.request.bounds.iter().map(|(bound, max)| (bound.name, *max)).collect();
        report
    }

    fn lines(&self, results: &Results, missed: Vec<String>) -> Vec<String> {
        let asked = self.settings.goals.iter().map(|goal| goal.name().to_owned());
        let goals: Vec<String> = asked.chain(missed).collect();
        let mut lines = human::lines(results, &goals, &self.notes);
        let Request { bounds, switches, .. } = &self.request;
        if results.verdict == Verdict::Exhausted
            && goals.is_empty()
            && (self.is_reduced() || !bounds.is_empty())
        {
            lines[0] = bounds::exhausted(&self.scenario.system, bounds, switches.crashes, &self.settings);
        }
        if let Some(reduction) = &self.reduction {
            // After the verdict and the numbers.
            lines.insert(2, text::one_line(&format!("reduction: {reduction}")));
        }
        if let Some(reach) = &self.reach {
            lines.splice(2..2, reach.to_string().lines().map(str::to_owned));
        }
        lines
    }

    /// The events that lead to the state nearest to the first goal.
    fn nearest(&self, missed: &Missed, results: &Results) -> Option<TraceFile> {
        let near = missed.goals.first()?;
        let way = Results { trace: Some(near.trace.clone()), ..results.clone() };
        let mut trace = record_with_goals(&way, &self.settings, &self.scenario.goals, self.origin(), "bfs")?;
        trace.verdict = Finding {
            kind: "goal-not-found".to_owned(),
            name: near.goal.clone(),
            reason: format!("goal not found: no visited state satisfies `{}`", near.goal),
            ..Finding::default()
        };
        Some(trace)
    }

    fn trace_lines(&self, trace: Option<&TraceFile>, saved: Option<&str>, width: usize) -> Vec<String> {
        let Some(trace) = trace else { return Vec::new() };
        // The trace of a goal is only saved on request.
        let (path, saving) = match saved {
            Some(path) => (shell::quoted(path), None),
            None => ("trace.json".into(), Some(format!("{} --trace trace.json", self.request.command))),
        };
        let next = saving.into_iter().chain([format!("{} show {path}", shell::program())]).collect();
        let body = text::body(trace, &Layout { next, width, ..Layout::default() });
        std::iter::once(String::new()).chain(body).collect()
    }
}

/// The reason why a search has no results.
enum NoResults {
    Disk(DiskError),
    Lost(Lost),
}

impl From<DiskError> for NoResults {
    fn from(error: DiskError) -> Self {
        Self::Disk(error)
    }
}

impl From<Lost> for NoResults {
    fn from(lost: Lost) -> Self {
        Self::Lost(lost)
    }
}

/// Reports that a search on disk has no results.
fn disk_failed(error: &DiskError, console: &mut Console<'_>) -> ExitCode {
    let here = format!("{}/", console.here.display());
    console.error(error.to_string().replace(&here, ""));
    match error {
        DiskError::Io { .. } => {
            let help =
                "the search continues from its last checkpoint if you repeat the command with `--resume`";
            let _reader_is_gone = writeln!(console.err, "\n{help}");
            ExitCode::BadFile
        }
        DiskError::Damaged(_) => ExitCode::BadFile,
        _ => ExitCode::Usage,
    }
}

fn print_json(report: &impl Serialize, console: &mut Console<'_>) -> io::Result<()> {
    console.print(&[serde_json::to_string(report).map_err(io::Error::other)?])
}

/// The results of a search whose nodes could not be started.
fn failed_at_once(error: StepError) -> Results {
    let verdict = match error {
        StepError::NotSerializable(fault) => Verdict::Nondeterministic(fault),
        StepError::Panicked(fault) => Verdict::HandlerPanicked(fault),
        StepError::Hung(fault) => Verdict::HandlerHung(fault),
        StepError::Died(fault) => Verdict::HandlerDied(fault),
        StepError::Nondeterministic(fault) => Verdict::Nondeterministic(fault),
        // `init` cannot fail in another way.
        other => Verdict::PredicatePanicked { predicate: "init".to_owned(), panic: other.to_string() },
    };
    Results {
        verdict,
        trace: None,
        goal_states: Vec::new(),
        missed: None,
        stats: Stats::default(),
        coverage: Coverage::default(),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use framework::testing::{Bound, LabOption, LabOptions};
    use models::register::Register;
    use tempfile::TempDir;

    use super::*;

    /// Returns exit code, standard output and standard error. The workspace is the test's own folder.
    fn run(line: &str) -> (u8, String, String) {
        run_in(folder().path(), line)
    }

    fn run_in(here: &Path, line: &str) -> (u8, String, String) {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console::buffered(&mut out, &mut err, here.to_owned());
        let process = Process { cancel: CancelToken::default(), supervision: Supervision::none() };
        let args: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
        let lab: &dyn Lab = if line.contains("--max-round") { &Bounded } else { &Register };
        let code = super::run(lab, &args, &process, &mut console);
        (code.number(), String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap())
    }

    fn folder() -> TempDir {
        let here = tempfile::tempdir().unwrap();
        fs::create_dir(here.path().join("labs")).unwrap();
        fs::write(here.path().join("Cargo.toml"), "").unwrap();
        here
    }

    /// The lines of the counterexample; the lines above contain times.
    fn counterexample(out: &str) -> &str {
        out.split_once("\n\n").unwrap().1
    }

    #[test]
    fn an_exhausted_space_is_a_success() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 1");
        assert_eq!((code, err.as_str()), (0, ""));
        assert!(
            out.starts_with("exhausted: every reachable state was visited\n4 states, depth 3, "),
            "{out}"
        );
        assert!(!here.path().join("target").exists());
    }

    #[test]
    fn a_violation_is_shown_and_saved() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 2");
        assert_eq!((code, err.as_str()), (10, ""));
        assert!(out.starts_with("violated: texts are kept: client"), "{out}");
        insta::assert_snapshot!(counterexample(&out));
        let trace = TraceFile::load(&here.path().join("target/traces/register-violated.json")).unwrap();
        assert_eq!(trace.verdict.name, "texts are kept");
        assert_eq!(trace.origin.command, "cargo lab search register --clients 2");
        // The lab's predicates are recorded at every step, even those that this search did not check.
        let asked: Vec<_> = trace.predicates.iter().map(|asked| asked.name.as_str()).collect();
        assert_eq!(asked, ["texts are kept", "all writers are done"]);
        assert!(trace.steps.iter().all(|step| step.truth.iter().all(|truth| truth.holds.is_some())));
    }

    #[test]
    fn keep_going_reports_the_failures_and_the_rest() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 2 --keep-going --json --trace t.json");
        assert_eq!((code, err.as_str()), (10, ""));
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!([&json["verdict"], &json["rest"]["verdict"]], ["violated", "exhausted"]);
        assert_eq!(json["failures"][0]["trace"], "t-1.json");
        assert_eq!(TraceFile::load(&here.path().join("t-1.json")).unwrap().verdict.name, "texts are kept");
        assert_eq!(run("search --clients 1 --keep-going").0, 0);
        assert_eq!(run("search --keep-going --no-network").0, 12);
        assert_eq!(run("search --keep-going --checkpoint files").0, 64);
    }

    #[test]
    fn json_is_one_object_and_nothing_else() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 2 --json --trace t.json");
        assert_eq!((code, err.as_str()), (10, ""));
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!(json["verdict"], "violated");
        assert_eq!(json["trace"], "t.json");
        assert_eq!(json["events"].as_array().unwrap().len(), 5);
        assert_eq!(json["violation"]["blame"].as_array().unwrap().len(), 2);
        let (_, out, _) = run("search --clients 1 --json --no-timers");
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!((&json["states"], &json["levels"]), (&1.into(), &serde_json::json!([1])));
        let expected = [
            "verdict",
            "states",
            "generated",
            "depth",
            "levels",
            "digest",
            "handler_calls",
            "memo_hit_rate",
            "components",
            "bytes_per_state",
            "seconds",
            "states_per_second",
            "coverage",
        ];
        for field in expected {
            assert!(!json[field].is_null(), "{field} in {json}");
        }
    }

    #[test]
    fn goals_decide_only_when_they_are_asked_for() {
        let (code, out, _) = run("search --clients 1 --until-goal");
        assert_eq!(code, 0);
        assert!(out.starts_with("goal found: all writers are done\n"), "{out}");
        insta::assert_snapshot!(counterexample(&out));
        let (code, out, _) = run("search --clients 1 --until-goal --link server1:client1=off");
        assert_eq!(code, 12);
        insta::assert_snapshot!(out.lines().next().unwrap(), @"goal not found: every reachable state was visited, none satisfies `all writers are done`");
    }

    #[test]
    fn a_system_that_does_nothing_is_not_a_success() {
        let (code, out, _) = run("search --no-network --no-timers");
        assert_eq!(code, 12, "{out}");
        assert!(out.starts_with("goal not found: every reachable state was visited"), "{out}");
    }

    #[test]
    fn a_missed_goal_is_explained() {
        let (code, out, _) = run("search --clients 2 --until-goal --sender client2=off");
        assert_eq!(code, 12);
        let explained = counterexample(&out);
        assert!(explained.lines().count() <= 25, "{explained}");
        insta::assert_snapshot!(explained);
        let line = "search --clients 1 --no-network --json";
        let (code, out, _) = run(line);
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!(code, 12);
        assert_eq!(json["missed"]["goals"][0]["goal"], "all writers are done");
        assert_eq!(json["missed"]["obstacles"]["held_messages"][0]["place"], "client1 → server1");
    }

    /// The register with a bound that cuts nothing at 1, and everything at 0.
    struct Bounded;

    impl Lab for Bounded {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn bounds(&self) -> Vec<Bound> {
            vec![Bound::new("max-round", "round", "", |max| Predicate::holds("late", move |_| max == 0))]
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            Register.scenario(options)
        }
    }

    #[test]
    fn the_verdict_names_the_bounds() {
        let verdict = |line: &str| run(line).1.lines().next().unwrap().to_owned();
        let all =
            "exhausted: no violation in any execution of 1 client and 1 server, up to round 1, of any length";
        assert_eq!(verdict("search --clients 1 --max-round 1"), all);
        assert_eq!(
            verdict("search --clients 1 --max-round 1 --timers server1=off"),
            format!("{all}, that the other options allow")
        );
        assert!(verdict("search --clients 1 --max-round 0").starts_with("goal not found"));
        assert!(run("search --clients 1 --max-round 1 --json").1.contains(r#""bounds":{"max-round":1}"#));
    }

    #[test]
    fn reduction_is_reported_suggested_or_refused() {
        let (code, out, _) = run("search --clients 2 --crashes 1 --reduce --json");
        assert!(code == 10 && out.contains(r#""reduction":{"status":"on","tuples":"#), "{out}");
        assert!(
            run("search --reduce --max-depth 2")
                .1
                .contains("\nreduction: off: a depth limit counts every event\n")
        );
        assert!(
            run("search --max-states 2")
                .1
                .contains("note: `--reduce` needs fewer states; `--strategy guided`")
        );
        for line in ["search --can-finish", "search --livelock", "search --strategy random", "doctor"] {
            let (code, _, err) = run(&format!("{line} --reduce"));
            assert!(code == ExitCode::Usage.number() && err.contains("`--reduce` out"), "{err}");
        }
    }

    #[test]
    fn a_guided_search_reports_its_reach() {
        let (code, out, _) = run("search --strategy guided --max-states 500");
        assert!(code == 20 && out.contains("\n500 states") && out.contains("\nabstract states: "), "{out}");
        let (_, out, _) = run("search --strategy guided --max-states 500 --json");
        let report: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert!(
            report["strategy"] == "guided" && report["guided"]["abstract_states"].as_u64() > Some(0),
            "{out}"
        );
        for option in ["--symmetry", "--reduce", "--livelock", "--processes 2"] {
            let (code, _, err) = run(&format!("search --strategy guided {option}"));
            assert!(code == ExitCode::Usage.number() && err.contains("`--strategy guided`"), "{err}");
        }
    }

    #[test]
    fn a_stuck_state_is_shown() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --stuck --link server1:client1=off");
        assert_eq!((code, err.as_str()), (11, ""));
        insta::assert_snapshot!(out.lines().next().unwrap(), @"stuck: no event can change the state any more; `all writers are done` does not hold");
        insta::assert_snapshot!(counterexample(&out));
        let trace = TraceFile::load(&here.path().join("target/traces/register-stuck.json")).unwrap();
        assert_eq!(trace.verdict.kind, "stuck");
        assert_eq!(run("search --stuck").0, 0);
    }

    #[test]
    fn whether_a_goal_can_always_be_reached() {
        let about = |out: &str| {
            out.lines().filter(|l| l.contains("all writers are done`")).collect::<Vec<_>>().join("\n")
        };
        let (code, out, err) = run("search --can-finish");
        assert_eq!((code, err.as_str()), (0, ""));
        insta::assert_snapshot!(about(&out), @"`all writers are done` can be reached from every state, and holds in 1 state");
        let (code, out, _) = run("search --can-finish --max-depth 1");
        assert_eq!(code, 20);
        insta::assert_snapshot!(about(&out), @"whether `all writers are done` can always be reached is not decided: the search was not complete: the successors of 1 of its states are unknown");
        assert!(
            out.contains("evidence, not a proof: with a healed network 1 of 1 sampled states reached it"),
            "{out}"
        );
        let (code, out, _) = run("search --can-finish --link server1:client1=off");
        // The stronger finding is that no state satisfies the goal.
        assert_eq!(code, 12, "{out}");
        let answer = out.lines().skip_while(|line| !line.contains("out of reach from 3")).take(2);
        insta::assert_snapshot!(answer.collect::<Vec<_>>().join("\n"), @r"
        `all writers are done` is out of reach from 3 states; in 1 of them nothing happens any more
        It is out of reach from the start.
        ");
        let (code, _, err) = run("search --can-finish --strategy random");
        assert_eq!(code, 64);
        assert!(err.contains("`--can-finish` needs all states"), "{err}");
    }

    #[test]
    fn a_livelock_is_shown_with_the_events_that_repeat() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --livelock --mood fickle --clients 2");
        assert_eq!((code, err.as_str()), (18, ""), "{out}");
        insta::assert_snapshot!(out.lines().next().unwrap(), @"livelock: all writers are done: not reached while the last 2 events repeat forever; `all writers are done` does not hold");
        insta::assert_snapshot!(counterexample(&out));
        let trace = TraceFile::load(&here.path().join("target/traces/register-livelock.json")).unwrap();
        assert_eq!((trace.verdict.kind.as_str(), trace.verdict.round), ("livelock", 2));

        let (code, out, _) = run("search --livelock --clients 2 --mood fickle --max-depth 3");
        assert_eq!(code, 20);
        assert!(
            out.contains("whether every fair run reaches `all writers are done` is not decided"),
            "{out}"
        );
        let (code, out, _) = run("search --livelock");
        assert_eq!(code, 0);
        assert!(out.contains("no livelock: every fair run reaches `all writers are done`"), "{out}");
        // After a crash, the writers get no answer.
        assert_eq!(run("search --livelock --mood fickle --crashes 1 --restarts 0").0, 11);
    }

    #[test]
    fn the_doctor_shows_the_profile() {
        let (code, out, err) = run("doctor --clients 2");
        assert_eq!((code, err.as_str()), (0, ""));
        let table = out.split_once("Parts that multiply the states:\n").unwrap().1;
        insta::assert_snapshot!(table);
        let (code, out, _) = run("doctor --clients 2 --json --max-states 5");
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!((code, &json["states"], &json["verdict"]), (0, &5.into(), &"budget-states".into()));
        assert_eq!(json["command"], "cargo lab doctor register --clients 2 --max-states 5");
        assert!(json["profile"].as_array().is_some_and(|rows| !rows.is_empty()), "{json}");
    }

    #[test]
    fn an_incomplete_search_is_not_a_success() {
        assert_eq!(run("search --max-depth 2").0, 20);
        assert_eq!(run("search --max-states 2").0, 20);
        assert_eq!(run("search --max-time 1ms --clients 9 --link server1:client1=off").0, 20);
        assert_eq!(run("search --strategy random --max-depth 5 --probes 3").0, 20);
    }

    #[test]
    fn a_panic_is_shown_with_the_event_that_led_to_it() {
        let (code, out, _) = run("search --mood touchy");
        assert_eq!(code, 14);
        assert!(
            out.starts_with("handler panicked: on_message(Write) of server1 (Server): there is a text"),
            "{out}"
        );
        let masked = counterexample(&out).replace(concat!(env!("CARGO_MANIFEST_DIR"), "/"), "");
        let place = masked.find(", at ").unwrap();
        let end = place + masked[place..].find('\n').unwrap();
        insta::assert_snapshot!(format!("{}{}", &masked[..place], &masked[end..]));
    }

    #[test]
    fn misuse_says_what_is_possible() {
        let lines = [
            "",
            "search --mood sad",
            "search --livelock --strategy random",
            "search --livelock --until-goal",
            "search --livelock --prune-done",
            "search --link server1:client7=off",
            "search --partition client1,server1|server2",
            "search --symmetry --can-finish",
            "search --processes 2 --livelock",
            "search --hosts no/such/file",
            "doctor --processes 2",
            "search --processes 2 --checkpoint files",
            "search --resume",
            "search --checkpoint files --resume",
            "search --checkpoint files --livelock",
            "search --checkpoint files --strategy random",
        ];
        let errors = lines.map(|line| {
            let (code, out, err) = run(line);
            assert_eq!((code, out.as_str()), (64, ""));
            format!("$ {line}\n{err}")
        });
        insta::assert_snapshot!(errors.join("\n"));
    }

    #[test]
    fn a_search_in_a_folder_continues_only_if_asked() {
        let here = folder();
        let (_, expected, _) = run_in(here.path(), "search --clients 2");
        let (code, out, err) = run_in(here.path(), "search --clients 2 --checkpoint files");
        assert_eq!((code, err.as_str(), counterexample(&out)), (10, "", counterexample(&expected)));
        let (code, out, err) = run_in(here.path(), "search --clients 2 --checkpoint files");
        assert_eq!((code, out.as_str()), (64, ""));
        assert!(
            err.contains("error: `files` has a search already: continue that one, or delete the folder"),
            "{err}"
        );
        let again = "search --clients 2 --checkpoint files --resume";
        let (code, out, err) = run_in(here.path(), again);
        assert_eq!((code, err.as_str(), counterexample(&out)), (10, "", counterexample(&expected)));
        let (code, _, err) = run_in(here.path(), "search --clients 1 --checkpoint files --resume");
        assert_eq!(code, 64);
        assert!(err.contains("in `files` cannot continue: it began in another state"), "{err}");
        // Goals have folders of their own.
        let (code, out, err) = run_in(here.path(), "search --clients 1 --checkpoint other");
        assert_eq!((code, err.as_str()), (0, ""));
        assert!(out.contains("goal reached: all writers are done"), "{out}");
    }

    #[test]
    fn help_is_not_an_error() {
        let (code, out, err) = run("search --help");
        assert_eq!((code, err.as_str()), (0, ""));
        assert!(
            out.starts_with("A register that forgets, for tests\n\nUsage: cargo lab search register"),
            "{out}"
        );
    }

    #[test]
    fn a_trace_that_cannot_be_saved_is_an_error() {
        let (code, out, err) = run("search --until-goal --trace Cargo.toml/t.json");
        assert_eq!(code, 70);
        assert!(out.starts_with("goal found"), "{out}");
        assert!(err.starts_with("error: cannot write `"), "{err}");
    }
}
