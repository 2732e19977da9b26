//! One attempt on one system, in a supervised process. Its arguments are those of a search of the system.

use std::ffi::OsString;
use std::io;
use std::time::{Duration, Instant};

use driver::PreparedSearch;
use host::shell::{Console, ExitCode};
use host::supervisor::{Child, Progress};
use job::process::Process;
use prover::{Growth, Prover, Stop};
use search::{Results, Settings, State, Status, Verdict};
use serde::{Deserialize, Serialize};
use trace::explainer::Found;
use trace::text::in_words;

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
    /// Whether the system is one of a list, so that the user has not asked for its features.
    pub(crate) may_skip: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Outcome {
    Proved(Proved),
    /// Something fails in the superset, and no trace confirms it. The text says what.
    Suspected(String),
    /// A handler is not deterministic, and no trace shows it. The text says which.
    Nondeterministic(String),
    /// The superset does not cover this feature.
    Unsupported(String),
    /// Serde skips a field, so no search covers all states.
    HidesFields,
    /// A limit was reached. The hint names a likely reason, and what to do about it.
    Stopped {
        code: u8,
        hint: Option<String>,
    },
    /// The code lacks these features of a system in a list.
    Skipped(Vec<String>),
    /// The code lacks these features, which the user has asked for.
    Lacks(Vec<String>),
    /// A failure or an error, as `search` reports it.
    Failed(trace::explainer::Answer<host::shell::Answer>),
}

impl Outcome {
    pub(crate) fn stopped(code: ExitCode) -> Self {
        Self::Stopped { code: code.number(), hint: None }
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
        search.job.query.reachable = provable.goals(&search.job);

        let mut attempt = Attempt {
            provable,
            search: &search,
            may_skip: task.may_skip,
            console: &mut console,
            found: &mut found,
        };
        match task.method {
            Method::Superset => attempt.by_superset(),
            Method::ReducedSearch => attempt.by_search(),
        }
    });

    let outcome = outcome.unwrap_or_else(|code| {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let rest = host::shell::Answer { code: code.number(), out: text(&out), err: text(&err) };
        Outcome::Failed(trace::explainer::Answer { rest, found })
    });
    child.finish(&serde_json::to_vec(&outcome)?)
}

/// Its methods return the exit code as an error if they have reported a failure.
struct Attempt<'a, 'c> {
    provable: &'a dyn Provable,
    search: &'a PreparedSearch,
    may_skip: bool,
    console: &'a mut Console<'c>,
    found: &'a mut Vec<Found>,
}

impl Attempt<'_, '_> {
    fn by_superset(&mut self) -> Result<Outcome, ExitCode> {
        let job = &self.search.job;
        let settings = &job.query.settings;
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
                return Ok(Outcome::Unsupported(in_words(&format!("the property `{name}`"))));
            }
            Err(Stop::Unsupported(feature)) => return Ok(Outcome::Unsupported(feature)),
            Err(Stop::Interrupted) => {
                let hint = prover.growth().map(hint);
                let code = limits.reached.unwrap_or(ExitCode::Internal).number();
                return Ok(Outcome::Stopped { code, hint });
            }
        };

        let start = State::supervised(&job.setup.scenario.system, settings.supervision);
        if let Some(results) = start.ok().and_then(|start| prover.confirm(&suspicion, &start, settings)) {
            return self.failed(results);
        }

        let problem = in_words(&suspicion.problem);
        Ok(if suspicion.is_nondeterminism {
            Outcome::Nondeterministic(problem)
        } else {
            Outcome::Suspected(problem)
        })
    }

    fn by_search(&mut self) -> Result<Outcome, ExitCode> {
        let (report, code) = self.search.search_safety().map_err(|error| {
            self.console.error(error);
            ExitCode::Internal
        })?;
        if let Some(failure) = report.failures().next() {
            return self.failed(failure.clone());
        }

        // The search has merged the states that differ only in such a field.
        if !report.results.coverage.ignored_fields.is_empty() {
            return Ok(Outcome::HidesFields);
        }

        let missed = report.obligations.iter().filter(|it| it.status == Status::Missed);
        let missed = Vec::from_iter(missed.map(|it| it.name.clone()));
        Ok(match code {
            ExitCode::Success => self.proved(Method::ReducedSearch, Vec::new()),
            ExitCode::GoalNotFound if report.results.verdict == Verdict::Exhausted && !missed.is_empty() => {
                self.proved(Method::ReducedSearch, missed)
            }
            ExitCode::MemorySpent | ExitCode::Canceled => Outcome::stopped(code),
            _ => Outcome::stopped(ExitCode::BudgetSpent),
        })
    }

    fn failed(&mut self, failure: Results) -> Result<Outcome, ExitCode> {
        let is_todo =
            matches!(&failure.verdict, Verdict::HandlerPanicked(fault) if is_unwritten(&fault.problem));
        if is_todo
            && self.may_skip
            && let Some(skipped) = self.without_features()
        {
            return Ok(skipped);
        }
        Err(self.search.report(self.provable.lab(), failure, self.console, self.found))
    }

    /// Returns the outcome for code that lacks features of the system.
    fn without_features(&self) -> Option<Outcome> {
        let lacking = Vec::from_iter(self.provable.lacking(&self.search.job).into_iter().map(str::to_owned));
        if lacking.is_empty() {
            return None;
        }
        Some(if self.may_skip { Outcome::Skipped(lacking) } else { Outcome::Lacks(lacking) })
    }

    fn proved(&self, method: Method, unreachable: Vec<String>) -> Outcome {
        if let Some(outcome) = self.without_features() {
            return outcome;
        }

        let scenario = &self.search.job.setup.scenario;
        let of_states = scenario.invariants.iter().map(|it| it.name().to_owned());
        let of_steps = scenario.step_invariants.iter().map(|it| it.name().to_owned());
        Outcome::Proved(Proved { method, properties: of_states.chain(of_steps).collect(), unreachable })
    }
}

/// Returns whether a panic is that of a `todo!` or an `unimplemented!`.
fn is_unwritten(panic: &str) -> bool {
    panic.contains(host::TODO) || panic.contains("not implemented")
}

fn hint(growth: Growth) -> String {
    match growth {
        Growth::Growing(field) => {
            format!("The field `{field}` takes many values; if it only grows, cap or remove it")
        }
        Growth::Bounded(field, values) => format!(
            "The field `{field}` takes {values} values, and each multiplies the states; if it counts ticks, use fewer and longer ones"
        ),
        Growth::Timers(kind) => format!("Timers `{kind}` pile up; `ctx.reset_timer` replaces a pending one"),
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
        let bytes = host::supervisor::resident().unwrap_or_default();
        supervision.progress(&Progress { states, bytes, elapsed, ..Progress::default() });

        if cancel.is_canceled() {
            self.reached = Some(ExitCode::Canceled);
        } else if bytes > max_memory.unwrap_or_else(host::supervisor::default_limit) {
            self.reached = Some(ExitCode::MemorySpent);
        } else if max_time.is_some_and(|max| elapsed > max) {
            self.reached = Some(ExitCode::BudgetSpent);
        }
        self.reached.is_none()
    }
}
