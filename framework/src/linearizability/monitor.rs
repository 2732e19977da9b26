//! The check of linearizability during a search: a residual beside each state, updated by the steps of clients.

use std::any::TypeId;
use std::fmt;
use std::sync::Arc;

use crate::address::Address;
use crate::encoding::{EncodeError, decode, encode, short_type_name};
use crate::linearizability::check::Consistency;
use crate::linearizability::explain::{Explanation, explain};
use crate::linearizability::history::{History, HistoryError};
use crate::linearizability::object::Object;
use crate::linearizability::residual::{CONFIGURATIONS_MAX, ResidualError};
use crate::linearizability::specification::Specification;
use crate::linearizability::worker_step::{Action, WorkerStep, command, response};
use crate::linearizability::written::{self, Change, Changed, Parts};
use crate::node::Data;
use crate::order;
use crate::testing::history::AnyHistory;
use crate::testing::predicate::Outcome;
use crate::testing::workload::AnyWorker;

/// The result of a monitor for one step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MonitorStep {
    /// The residual after the step.
    pub residual: Vec<u8>,
    /// Whether the results can still be explained; if not, the reason names one that cannot.
    pub outcome: Outcome,
}

/// The reason why a monitor cannot judge a step.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MonitorError {
    /// The clients use another kind of object.
    #[error(
        "the {what}s of `{client}` are `{found}`, but the specification of the monitor `{monitor}` has `{expected}`; give the search the monitor of this lab"
    )]
    OtherTypes {
        /// The monitor.
        monitor: String,
        /// The client.
        client: Address,
        /// `command` or `response`.
        what: &'static str,
        /// Its type.
        found: &'static str,
        /// That of the specification.
        expected: &'static str,
    },
    /// A state, command or response has no bytes.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// The steps to explain do not follow each other.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// The bytes are not a residual of this monitor.
    #[error("these {len} bytes are not a residual of the monitor `{monitor}`; give it one that it returned")]
    NotAResidual {
        /// The monitor.
        monitor: String,
        /// The number of bytes.
        len: usize,
    },
    /// Concurrent operations may take effect in too many orders.
    #[error(
        "the monitor `{monitor}` gives up: {waiting} operations at once may take effect in more than {max} ways; search with fewer clients or crashes, or tell the specification which commands only read and which part each is about"
    )]
    TooMany {
        /// The monitor.
        monitor: String,
        /// The number of operations that wait.
        waiting: usize,
        /// The limit.
        max: usize,
    },
}

/// Decides at every step of a search whether the results of the clients can still be explained.
///
/// It is not part of the state of the system: a search keeps a **residual** beside each state, which is to the history
/// as a state is to the trace. Two histories have equal residuals exactly if they allow the same configurations: the
/// same
/// states of the object, in which the same waiting operations have taken effect with the same responses. So histories
/// with the same future have one residual, unless the specification has different states that no command tells apart.
///
/// An engine calls [`initial`](Self::initial) with the workers as they are in the initial state, then
/// [`step`](Self::step) for each event at a client worker. A residual is a function of the residual before, the client
/// and the worker before and after, so steps may be remembered. Events at other nodes, and events that neither send a
/// command nor record a result, do not change it.
///
/// It observes the clients whose commands and responses have the types of the specification. Others, such as
/// administrators, have no steps for it.
///
/// A monitor may instead check a [`HistoryVariable`](crate::testing::HistoryVariable). Cheap to clone.
#[derive(Clone)]
pub struct Monitor {
    name: Arc<str>,
    inner: Arc<dyn AnyMonitor>,
    history: Option<Arc<dyn AnyHistory>>,
}

/// The specification of a monitor that observes no client, because no client has its types.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
struct NoClients;

impl Specification for NoClients {
    type State = ();
    type Command = Self;
    type Response = Self;
    fn initial(&self) {}
    fn apply(&self, (): &mut (), _: &Self) -> Self {
        Self
    }
}

/// A step of a client worker, with the place of the step in the trace.
pub type TimedStep<'a> = (u64, Address, WorkerStep<'a>);

trait AnyMonitor: Send + Sync {
    /// The types of the commands and the responses, with their names.
    fn types(&self) -> [(TypeId, &'static str); 2];
    fn explain(
        &self,
        name: &str,
        steps: &[TimedStep<'_>],
        steps_max: u64,
    ) -> Result<Option<Explanation>, MonitorError>;
    fn step(
        &self,
        name: &str,
        residual: &[u8],
        client: Address,
        step: WorkerStep<'_>,
        hold: bool,
    ) -> Result<(MonitorStep, Option<Vec<u8>>), MonitorError>;
    fn invoke(
        &self,
        name: &str,
        residual: &[u8],
        client: Address,
        command: &[u8],
    ) -> Result<Vec<u8>, MonitorError>;
}

impl Monitor {
    /// A monitor that the results of the clients are linearizable.
    pub fn linearizable<S: Specification>(specification: S) -> Self {
        Self {
            name: "results are linearizable".into(),
            inner: Arc::new(Linearizable(specification)),
            history: None,
        }
    }

    // Inline, so that only programs with a history variable compile a checker for `NoClients`.
    #[inline]
    pub(crate) fn of_history(name: String, history: Arc<dyn AnyHistory>) -> Self {
        Self { name: name.into(), history: Some(history), ..Self::linearizable(NoClients) }
    }

    /// Its history variable, if it has one. Then it sees every event, and no client's results.
    pub fn history(&self) -> Option<&dyn AnyHistory> {
        self.history.as_deref()
    }

    /// The same monitor under another name.
    #[must_use]
    pub fn named(&self, name: impl Into<String>) -> Self {
        Self { name: name.into().into(), ..self.clone() }
    }

    /// Its name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the steps of a client matter: its commands and responses have the types of the specification.
    pub fn observes(&self, worker: &dyn AnyWorker) -> bool {
        worker.types().map(|(id, _)| id) == self.inner.types().map(|(id, _)| id)
    }

    /// The residual of an initial state with these workers, all of which have started.
    ///
    /// # Errors
    ///
    /// As [`step`](Self::step), and when there are clients, but none that it [observes](Self::observes).
    pub fn initial(&self, workers: &[(Address, &dyn AnyWorker)]) -> Result<MonitorStep, MonitorError> {
        let mut so_far = MonitorStep { residual: encode(&Parts::new())?, outcome: Outcome::holds() };
        let observes_one = workers.iter().any(|(_, worker)| self.observes(*worker));
        for (client, after) in workers {
            if !so_far.outcome.is_ok() {
                break;
            }
            // If all clients have other types, the first step reports it.
            if observes_one && !self.observes(*after) {
                continue;
            }
            so_far = self.step(&so_far.residual, *client, WorkerStep::Started { after: *after })?;
        }
        Ok(so_far)
    }

    /// The residual after a step of a client that the monitor [observes](Self::observes).
    ///
    /// # Errors
    ///
    /// When the client's commands or responses are not those of the specification, something has no canonical bytes, the
    /// residual is another monitor's, or there are more than 65,536 ways to explain the step.
    ///
    /// # Panics
    ///
    /// Panics when the specification does.
    pub fn step(
        &self,
        residual: &[u8],
        client: Address,
        step: WorkerStep<'_>,
    ) -> Result<MonitorStep, MonitorError> {
        Ok(self.inner.step(&self.name, residual, client, step, false)?.0)
    }

    /// As [`step`](Self::step), but a command that the step leaves unanswered is not invoked yet. Returns its bytes, which must be
    /// passed to [`invoke`](Self::invoke) before the client's next step.
    ///
    /// # Errors
    ///
    /// As [`step`](Self::step).
    pub fn step_holding(
        &self,
        residual: &[u8],
        client: Address,
        step: WorkerStep<'_>,
    ) -> Result<(MonitorStep, Option<Vec<u8>>), MonitorError> {
        self.inner.step(&self.name, residual, client, step, true)
    }

    /// The residual after a client invokes the command that [`step_holding`](Self::step_holding) returned.
    ///
    /// # Errors
    ///
    /// When the residual or the command is another monitor's.
    pub fn invoke(&self, residual: &[u8], client: Address, command: &[u8]) -> Result<Vec<u8>, MonitorError> {
        self.inner.invoke(&self.name, residual, client, command)
    }

    /// Explains why the results of a trace are not linearizable; `None` if they are, or if `steps_max` steps do not
    /// decide it.
    ///
    /// Takes all steps of the clients that it observes in the order of the trace, first those of workers in the initial
    /// state; times are shown to the reader, and can be the numbers of the events in the trace.
    ///
    /// # Errors
    ///
    /// As [`step`](Self::step), and when the steps do not follow each other.
    ///
    /// # Panics
    ///
    /// Panics when the specification does.
    pub fn explain(
        &self,
        steps: &[TimedStep<'_>],
        steps_max: u64,
    ) -> Result<Option<Explanation>, MonitorError> {
        self.inner.explain(&self.name, steps, steps_max)
    }
}

impl fmt::Debug for Monitor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Monitor({})", self.name)
    }
}

struct Linearizable<S>(S);

impl<S: Specification> AnyMonitor for Linearizable<S> {
    fn types(&self) -> [(TypeId, &'static str); 2] {
        types::<S>()
    }

    fn explain(
        &self,
        name: &str,
        steps: &[TimedStep<'_>],
        steps_max: u64,
    ) -> Result<Option<Explanation>, MonitorError> {
        let mut history = History::new();
        for (at, client, step) in steps {
            let worker = step.worker();
            check_types::<S>(name, *client, worker)?;
            for action in step.actions() {
                match action {
                    Action::Invoke(i) => history.invoke(*at, *client, command(worker, *client, i))?,
                    Action::Return(i) => {
                        history.returned(*at, *client, response::<S::Response>(worker, i).clone())?;
                    }
                    Action::Lose(_) => history.crashed(*at, *client)?,
                }
            }
        }
        Ok(explain(&self.0, &history, Consistency::Linearizable, steps_max)?)
    }

    fn step(
        &self,
        name: &str,
        residual: &[u8],
        client: Address,
        step: WorkerStep<'_>,
        hold: bool,
    ) -> Result<(MonitorStep, Option<Vec<u8>>), MonitorError> {
        let worker = step.worker();
        check_types::<S>(name, client, worker)?;
        let mut actions = step.actions();
        let held = match actions.pop_if(|last| hold && matches!(last, Action::Invoke(_))) {
            Some(Action::Invoke(i)) => Some(encode(&command::<S::Command>(worker, client, i))?),
            _ => None,
        };
        let operation = |action| {
            let (Action::Invoke(i) | Action::Return(i) | Action::Lose(i)) = action;
            let response = matches!(action, Action::Return(_)).then(|| response(worker, i));
            (action, command(worker, client, i), response)
        };
        Ok((self.follow(name, residual, client, actions.into_iter().map(operation).collect())?, held))
    }

    fn invoke(
        &self,
        name: &str,
        residual: &[u8],
        client: Address,
        command: &[u8],
    ) -> Result<Vec<u8>, MonitorError> {
        let not_ours = |_| MonitorError::NotAResidual { monitor: name.to_owned(), len: command.len() };
        let invocation = (Action::Invoke(0), decode(command).map_err(not_ours)?, None);
        Ok(self.follow(name, residual, client, vec![invocation])?.residual)
    }
}

/// An action of a client with its command, and with the response if it returns.
type Act<'a, S> = (Action, <S as Specification>::Command, Option<&'a <S as Specification>::Response>);

impl<S: Specification> Linearizable<S> {
    fn follow(
        &self,
        name: &str,
        residual: &[u8],
        client: Address,
        acts: Vec<Act<'_, S>>,
    ) -> Result<MonitorStep, MonitorError> {
        let len = residual.len();
        let failed = |error| match error {
            ResidualError::Encode(error) => MonitorError::Encode(error),
            ResidualError::Foreign => MonitorError::NotAResidual { monitor: name.to_owned(), len },
            ResidualError::TooMany { waiting } => {
                MonitorError::TooMany { monitor: name.to_owned(), waiting, max: CONFIGURATIONS_MAX }
            }
        };

        let mut residual = residual.to_owned();
        for (action, command, response) in acts {
            let response = || response.expect("a return has its response");
            let part = self.0.partition(&command);
            let mut object = Object::new(&self.0)?;
            let (change, place) = match action {
                Action::Invoke(place) => (Change::Invoke(object.number_command(&command)?), place),
                Action::Return(place) => (Change::Return(object.number_response(response())?), place),
                Action::Lose(place) => (Change::Lose, place),
            };

            match written::change(&residual, &part, &mut object, client, change).map_err(failed)? {
                Changed::Explained { bytes } => residual = bytes,
                Changed::Violated { bytes, possible } => {
                    let possible = possible.iter().map(|number| format!("{:?}", object.response(*number)));
                    let reason = reason(client, &command, response(), possible.collect());
                    let outcome = Outcome::fails(reason).blaming(client, format!("results[{place}]"));
                    return Ok(MonitorStep { residual: bytes, outcome });
                }
                Changed::ViolatedBefore => {
                    let outcome = Outcome::fails("no order explains the results before this step");
                    return Ok(MonitorStep { residual, outcome });
                }
            }
        }
        Ok(MonitorStep { residual, outcome: Outcome::holds() })
    }
}

/// The greatest number of possible responses that are listed.
const LISTED_MAX: usize = 4;

fn reason<C: Data, R: Data>(client: Address, command: &C, response: &R, mut possible: Vec<String>) -> String {
    order::sort(&mut possible);
    let count = possible.len();
    let listed = if count > LISTED_MAX {
        possible.truncate(LISTED_MAX);
        format!("{} and {} more are", possible.join(", "), count - LISTED_MAX)
    } else {
        format!("{} {}", possible.join(" or "), if count == 1 { "is" } else { "are" })
    };
    format!(
        "{client} got {response:?} for {command:?}, but after what the clients have seen so far only {listed} possible"
    )
}

fn types<S: Specification>() -> [(TypeId, &'static str); 2] {
    [
        (TypeId::of::<S::Command>(), short_type_name::<S::Command>()),
        (TypeId::of::<S::Response>(), short_type_name::<S::Response>()),
    ]
}

/// Whether the client's commands and responses are those of the specification.
fn check_types<S: Specification>(
    monitor: &str,
    client: Address,
    worker: &dyn AnyWorker,
) -> Result<(), MonitorError> {
    for ((found, expected), what) in worker.types().into_iter().zip(types::<S>()).zip(["command", "response"])
    {
        if found.0 != expected.0 {
            let monitor = monitor.to_owned();
            let (found, expected) = (found.1, expected.1);
            return Err(MonitorError::OtherTypes { monitor, client, what, found, expected });
        }
    }
    Ok(())
}
