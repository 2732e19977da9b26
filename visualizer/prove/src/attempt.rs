//! One attempt on one system, in a supervised process. Its arguments are those of a reduced search of the system.

use std::ffi::OsString;
use std::io;
use std::time::{Duration, Instant};

use child::Process;
use driver::PreparedSearch;
use explainer::Found;
use prover::{Prover, Stop};
use search::{Results, Search, Settings, Start, State};
use serde::{Deserialize, Serialize};
use shell::{Console, ExitCode};
use supervisor::{Child, Progress};
use trace::titles::Names;

use crate::provable::Provable;

/// The time between two looks at the limits.
const LOOK: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Method {
    Superset,
    ReducedSearch,
}

/// The request of the supervisor.
#[derive(Serialize, Deserialize)]
pub(crate) struct Task {
    pub(crate) method: Method,
    /// The command that repeats a failure.
    pub(crate) command: String,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Outcome {
    Proved(Proved),
    /// Something fails in the superset, and no trace confirms it. The text says what.
    Suspected(String),
    /// Proofs do not cover this feature.
    Unsupported(String),
    /// A limit was reached. A field with many values may be the reason.
    Stopped {
        code: u8,
        growing: Option<String>,
    },
    /// A failure or an error, as `search` reports it.
    Failed(explainer::Answer<shell::Answer>),
}

impl Outcome {
    pub(crate) fn stopped(code: ExitCode) -> Self {
        Self::Stopped { code: code.number(), growing: None }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Proved {
    pub(crate) method: Method,
    /// The names of the invariants and the step invariants.
    pub(crate) properties: Vec<String>,
    /// The goals that no execution reaches.
    pub(crate) unreachable: Vec<String>,
}

/// Makes the attempt, and hands its outcome to the supervisor.
pub(crate) fn answer(provable: &dyn Provable, args: &[OsString], child: Child) -> io::Result<()> {
    let task: Task = serde_json::from_str(&child.request)?;
    let process = Process { cancel: child.cancel.clone(), supervision: child.supervision };
    let mut out = Vec::new();
    let mut err = Vec::new();
    let mut found = Vec::new();
    let mut console = Console::buffered(&mut out, &mut err, std::env::current_dir()?);
    console.width = trace::text::columns(false);

    let outcome = PreparedSearch::new(provable.lab(), args, &process, &mut console).and_then(|mut search| {
        search.job.command = task.command;
        let goals = provable.goals(&search.job);
        search.job.query.reachable.extend(goals);

        let mut attempt = Attempt { provable, search: &search, console: &mut console, found: &mut found };
        match task.method {
            Method::Superset => attempt.by_superset(),
            Method::ReducedSearch => attempt.by_search(),
        }
    });

    let outcome = outcome.unwrap_or_else(|code| {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let rest = shell::Answer { code: code.number(), out: text(&out), err: text(&err) };
        Outcome::Failed(explainer::Answer { rest, found })
    });
    child.finish(&serde_json::to_vec(&outcome)?)
}

/// Its methods return the exit code as an error if they have reported a failure.
struct Attempt<'a, 'c> {
    provable: &'a dyn Provable,
    search: &'a PreparedSearch,
    console: &'a mut Console<'c>,
    found: &'a mut Vec<Found>,
}

impl Attempt<'_, '_> {
    fn by_superset(&mut self) -> Result<Outcome, ExitCode> {
        let job = &self.search.job;
        let settings = &job.query.settings;
        let names = Names::of_lab(self.provable.lab());
        let problem = match self.provable.problem(job) {
            Ok(problem) => problem,
            Err(feature) => return Ok(Outcome::Unsupported(feature)),
        };

        let mut limits = Limits { settings, begun: Instant::now(), next_look: Duration::ZERO, reached: None };
        let mut may_continue = |states| limits.allow(states as u64);
        let mut prover = Prover::new(&problem, &mut may_continue);
        let suspicion = match prover.prove() {
            Ok(proof) => return Ok(self.proved(Method::Superset, proof.unreachable)),
            Err(Stop::Suspected(suspicion)) => suspicion,
            Err(Stop::ReadsTooMuch(name)) => {
                let property =
                    format!("the property `{name}`; `--steps false` leaves out all slow properties");
                return Ok(Outcome::Unsupported(names.show(&property)));
            }
            Err(Stop::Unsupported(feature)) => return Ok(Outcome::Unsupported(feature)),
            Err(Stop::Interrupted) => {
                let growing = prover.growing_field();
                let code = limits.reached.unwrap_or(ExitCode::Internal).number();
                return Ok(Outcome::Stopped { code, growing });
            }
        };

        let start = State::supervised(&job.setup.scenario.system, settings.supervision);
        if let Some(results) = start.ok().and_then(|start| prover.confirm(&suspicion, &start, settings)) {
            return Err(self.run(&Confirmed(results)).0);
        }
        Ok(Outcome::Suspected(names.show(&suspicion.problem)))
    }

    fn by_search(&mut self) -> Result<Outcome, ExitCode> {
        let (code, missed) = self.run(&self.search.job.setup.scenario.system);
        match code {
            ExitCode::Success => Ok(self.proved(Method::ReducedSearch, Vec::new())),
            ExitCode::GoalNotFound if !missed.is_empty() => Ok(self.proved(Method::ReducedSearch, missed)),
            ExitCode::GoalNotFound | ExitCode::BudgetSpent => Ok(Outcome::stopped(ExitCode::BudgetSpent)),
            ExitCode::MemorySpent | ExitCode::Canceled => Ok(Outcome::stopped(code)),
            failure => Err(failure),
        }
    }

    fn run(&mut self, start: &dyn Start) -> (ExitCode, Vec<String>) {
        self.search.run(self.provable.lab(), start, self.console, self.found)
    }

    fn proved(&self, method: Method, unreachable: Vec<String>) -> Outcome {
        let scenario = &self.search.job.setup.scenario;
        let of_states = scenario.invariants.iter().map(|it| it.name().to_owned());
        let of_steps = scenario.step_invariants.iter().map(|it| it.name().to_owned());
        Outcome::Proved(Proved { method, properties: of_states.chain(of_steps).collect(), unreachable })
    }
}

/// Stands for a search that has found a failure.
struct Confirmed(Results);

impl Start for Confirmed {
    fn search(&self, _: &Settings, _: Search<'_>, _: &mut Vec<String>) -> Results {
        self.0.clone()
    }
}

/// Holds a proof to the limits of a search, and tells the supervisor that it still works.
struct Limits<'a> {
    settings: &'a Settings,
    begun: Instant,
    next_look: Duration,
    reached: Option<ExitCode>,
}

impl Limits<'_> {
    fn allow(&mut self, states: u64) -> bool {
        let elapsed = self.begun.elapsed();
        if elapsed < self.next_look {
            return self.reached.is_none();
        }
        self.next_look = elapsed + LOOK;

        let Settings { supervision, cancel, max_time, max_memory, .. } = self.settings;
        let bytes = supervisor::resident().unwrap_or_default();
        supervision.progress(&Progress { states, bytes, elapsed, ..Progress::default() });

        if cancel.is_canceled() {
            self.reached = Some(ExitCode::Canceled);
        } else if bytes > max_memory.unwrap_or_else(supervisor::default_limit) {
            self.reached = Some(ExitCode::MemorySpent);
        } else if max_time.is_some_and(|max| elapsed > max) {
            self.reached = Some(ExitCode::BudgetSpent);
        }
        self.reached.is_none()
    }
}
