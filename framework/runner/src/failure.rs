//! The failures of a run.

use std::error::Error;
use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use framework::testing::predicate::Unmet;
use framework::testing::{HandlerFault, Outcome, SystemError};
use framework::{Address, Drift};
use tracefile::file::VerdictKind;

use crate::clock::ClockRate;
use crate::operations::Wait;
use crate::trace::Trace;

/// An impossible request of a test.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    /// No node has this address.
    #[error("unknown node `{node}` in this run; the nodes are {}", list(.nodes))]
    NoSuchNode {
        /// The address.
        node: Address,
        /// The addresses in the run.
        nodes: Vec<Address>,
    },
    /// The node cannot be added.
    #[error("{0}")]
    System(SystemError),
    /// The node is down.
    #[error("{0} is down; restart it first")]
    IsDown(Address),
    /// The node is up.
    #[error("{0} is up; only a node that has crashed can be restarted")]
    IsUp(Address),
    /// The node was removed.
    #[error("{0} was removed from the run; to restart a node later, crash it instead")]
    Removed(Address),
    /// An interactive client crashed.
    #[error(
        "{0} is an interactive client and does not restart: its commands would be lost; add another client"
    )]
    Interactive(Address),
    /// A client still waits for the response to a command.
    #[error("{0} still waits for the response to `{1}`; a client has one outstanding command at a time")]
    Busy(Address, String),
    /// No client has commands and responses of these types.
    #[error("no client of this run has commands of type `{command}` and responses of type `{response}`; the clients have {}", .clients.join(", "))]
    NoSuchClients {
        /// The requested type of commands.
        command: &'static str,
        /// The requested type of responses.
        response: &'static str,
        /// The types that the clients have.
        clients: Vec<String>,
    },
    /// A client lost its response before the test read it.
    #[error("{0} has no response any more; was it removed or crashed?")]
    NoResponse(Address),
    /// A clock shall run faster or slower than the system allows.
    #[error("the clock of {node} cannot run at {rate} times real time: the system bounds drift by {drift}")]
    BeyondDrift {
        /// The node.
        node: Address,
        /// The requested rate.
        rate: ClockRate,
        /// The system's bound.
        drift: Drift,
    },
}

fn list(addresses: &[Address]) -> String {
    let words: Vec<String> = addresses.iter().map(Address::to_string).collect();
    words.join(", ")
}

/// The way in which a run failed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FailureKind {
    /// A state violates an invariant, or the last step does.
    Violated {
        /// The name of the invariant.
        invariant: String,
        /// The reason and the fields to blame.
        outcome: Outcome,
        /// Whether it is an invariant of steps.
        of_step: bool,
    },
    /// A handler panicked.
    HandlerPanicked(HandlerFault),
    /// A handler did not return. Only a run in real time detects this; in a simulated run, the supervisor of the
    /// process does.
    HandlerHung(HandlerFault),
    /// A handler sent, set or persisted something that has no canonical bytes.
    NotSerializable(HandlerFault),
    /// An invariant or the goal of a wait panicked.
    PredicatePanicked {
        /// Its name.
        predicate: String,
        /// The message and the location.
        panic: String,
    },
    /// The goal of a wait did not hold in time.
    TimeUp {
        /// The name of the goal.
        waited_for: String,
        /// The time limit.
        limit: Duration,
        /// The reason why it does not hold.
        outcome: Outcome,
        /// Whether nothing was left to happen: no message was in the network, and no timer was pending.
        idle: bool,
    },
    /// A client waited too long for the response to a command.
    Waited {
        /// The wait.
        wait: Wait,
        /// The time limit.
        limit: Duration,
    },
    /// More events were handled than [`Settings::events_max`](crate::Settings::events_max) allows.
    TooManyEvents {
        /// The number of events that were handled.
        events: u64,
        /// The number of messages that have not arrived yet.
        on_their_way: u64,
        /// The most frequent message.
        busiest: String,
    },
    /// A check of the test itself does not hold; see [`Ending`].
    CheckFailed {
        /// The message of the check.
        message: String,
    },
    /// The test requested something impossible.
    Refused(RunError),
    /// The schedule requests something impossible.
    BadSchedule(RunError),
    /// The test itself panicked, as a failed assertion does; only [`Chaos`](crate::Chaos) catches that.
    TestPanicked {
        /// The message and the location.
        panic: String,
    },
}

impl FailureKind {
    /// Whether the run is over. It continues after a wait that timed out, and after an invalid request of the test.
    pub fn is_final(&self) -> bool {
        !matches!(self, Self::TimeUp { .. } | Self::Waited { .. } | Self::Refused(_))
    }

    /// The name in machine-readable output: `violated`, `handler-panicked`, `handler-hung`, `not-serializable`,
    /// `predicate-panicked`, `time-up`, `waited`, `too-many-events`, `refused`, `bad-schedule`, `test-panicked`, `check-failed`.
    pub fn word(&self) -> &'static str {
        self.verdict().word()
    }

    /// The kind of verdict, as traces store it.
    pub fn verdict(&self) -> VerdictKind {
        match self {
            Self::Violated { .. } => VerdictKind::Violated,
            Self::HandlerPanicked(_) => VerdictKind::HandlerPanicked,
            Self::HandlerHung(_) => VerdictKind::HandlerHung,
            Self::NotSerializable(_) => VerdictKind::NotSerializable,
            Self::PredicatePanicked { .. } => VerdictKind::PredicatePanicked,
            Self::TimeUp { .. } => VerdictKind::TimeUp,
            Self::Waited { .. } => VerdictKind::Waited,
            Self::TooManyEvents { .. } => VerdictKind::TooManyEvents,
            Self::CheckFailed { .. } => VerdictKind::CheckFailed,
            Self::Refused(_) => VerdictKind::Refused,
            Self::BadSchedule(_) => VerdictKind::BadSchedule,
            Self::TestPanicked { .. } => VerdictKind::TestPanicked,
        }
    }

    /// Whether two failures have the same subject: the same invariant, wait or handler. Reasons may differ.
    pub fn is_same_finding(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::Violated { invariant: a, of_step: b, .. },
                Self::Violated { invariant: c, of_step: d, .. },
            ) => a == c && b == d,
            (Self::HandlerPanicked(a), Self::HandlerPanicked(b))
            | (Self::HandlerHung(a), Self::HandlerHung(b))
            | (Self::NotSerializable(a), Self::NotSerializable(b)) => {
                (&a.node_type, &a.handler) == (&b.node_type, &b.handler)
            }
            (Self::PredicatePanicked { predicate: a, .. }, Self::PredicatePanicked { predicate: b, .. })
            | (Self::TimeUp { waited_for: a, .. }, Self::TimeUp { waited_for: b, .. }) => a == b,
            (Self::Waited { .. }, Self::Waited { .. })
            | (Self::TooManyEvents { .. }, Self::TooManyEvents { .. }) => true,
            (Self::Refused(a), Self::Refused(b)) | (Self::BadSchedule(a), Self::BadSchedule(b)) => a == b,
            (Self::CheckFailed { message: a }, Self::CheckFailed { message: b })
            | (Self::TestPanicked { panic: a }, Self::TestPanicked { panic: b }) => a == b,
            _ => false,
        }
    }
}

impl fmt::Display for FailureKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Violated { invariant, outcome, .. } => Unmet::violated(invariant, outcome.reason()).fmt(f),
            Self::HandlerPanicked(fault) => write!(f, "{fault}"),
            Self::HandlerHung(fault) => write!(f, "{fault}"),
            Self::NotSerializable(fault) => write!(f, "{fault}"),
            Self::PredicatePanicked { predicate, panic } => write!(f, "`{predicate}` panicked: {panic}"),
            Self::TimeUp { waited_for, limit, outcome, idle } => {
                let verdict = &format!("timed out after {limit:.2?}").replace(".00", "");
                Unmet { verdict, expected: waited_for, but: outcome.reason() }.fmt(f)?;
                if *idle {
                    f.write_str(
                        "; nothing was left to happen: no message was in the network, and no timer was pending",
                    )?;
                }
                Ok(())
            }
            Self::Waited { wait, limit } => {
                let Wait { client, command, answered, .. } = wait;
                let waited = if *answered { "waited" } else { "has waited" };
                let length = readable(wait.length());
                write!(
                    f,
                    "{client} {waited} {length} for the response to {command}, expected less than {limit:?}"
                )
            }
            Self::TooManyEvents { events, on_their_way, busiest } => {
                write!(
                    f,
                    "the nodes handled {events} events, and {on_their_way} messages are on their way; "
                )?;
                write!(f, "look for messages that cause each other without end: {busiest}")
            }
            Self::CheckFailed { message } => f.write_str(message),
            Self::Refused(error) => write!(f, "{error}"),
            Self::BadSchedule(error) => write!(f, "the schedule cannot be followed: {error}"),
            Self::TestPanicked { panic } => write!(f, "the test panicked: {panic}"),
        }
    }
}

/// A run that failed: the failure, its time, the seed, and all events before it.
#[derive(Clone, Debug)]
pub struct Failure(Box<Inner>);

#[derive(Clone, Debug)]
struct Inner {
    kind: FailureKind,
    now: Now,
    trace: Trace,
}

/// The situation in which a run failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Now {
    /// The time since the start of the run.
    pub(crate) at: Duration,
    /// The waits of all clients without a response.
    pub(crate) waits: Vec<Wait>,
    /// The nodes that are up, and no longer have a timer.
    pub(crate) timerless: Vec<Address>,
}

impl Failure {
    pub(crate) fn new(kind: FailureKind, now: Now, trace: Trace) -> Self {
        Self(Box::new(Inner { kind, now, trace }))
    }

    /// The way in which it failed.
    pub fn kind(&self) -> &FailureKind {
        &self.0.kind
    }

    /// The time since the start of the run.
    pub fn at(&self) -> Duration {
        self.0.now.at
    }

    /// The waits of all clients that had no response to their command.
    pub fn waits(&self) -> &[Wait] {
        &self.0.now.waits
    }

    /// The nodes that were up and had no timer, although they once had one or waited for a response: they only react to messages.
    pub fn timerless(&self) -> &[Address] {
        &self.0.now.timerless
    }

    /// The seed of the run.
    pub fn seed(&self) -> u64 {
        self.0.trace.seed
    }

    /// The events up to the failure. The last event is the one whose handler panicked or whose state violates an
    /// invariant, if every event is checked and all are kept.
    pub fn trace(&self) -> &Trace {
        &self.0.trace
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let events = self.0.trace.len() as u64 + self.0.trace.left_out;
        write!(f, "{} (after {:?} and {events} events, seed {})", self.0.kind, self.at(), self.seed())
    }
}

/// A duration without more digits than a reader needs: `38.9s`.
fn readable(length: Duration) -> String {
    let step = if length.as_secs() > 0 { 100 } else { 1 };
    let millis = u64::try_from(length.as_millis()).unwrap_or(u64::MAX);
    format!("{:?}", Duration::from_millis(millis / step * step))
}

impl Error for Failure {}

/// The last state and the events of a run, kept after the run is dropped; see [`Run::ending`](crate::Run::ending).
#[derive(Clone, Debug, Default)]
pub struct Ending(Arc<OnceLock<Failure>>);

impl Ending {
    /// Keeps the situation of a failure, if a test holds a clone.
    pub(crate) fn keep(&self, failure: impl FnOnce() -> Failure) {
        if Arc::strong_count(&self.0) > 1 {
            self.0.get_or_init(failure);
        }
    }

    /// Returns the events; `None` while the run exists.
    pub fn trace(&self) -> Option<&Trace> {
        self.0.get().map(Failure::trace)
    }

    /// Returns a failure at the end of the run; `None` while the run exists.
    pub fn failure(&self, kind: FailureKind) -> Option<Failure> {
        self.0.get().map(|end| Failure::new(kind, end.0.now.clone(), end.0.trace.clone()))
    }
}
