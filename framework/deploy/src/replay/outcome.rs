//! The outcome of a replay: its numbers, or the first problem with the events that lead there.

use std::time::Duration;

use framework::Address;
use framework::testing::{Envelope, Event, HandlerFault, Local, Outcome};

use crate::log::LogError;

/// The extent of a replay: its checks, and the length of the past that it shows.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// The time after which only a sample of the events is checked. A check reads whole nodes, so checking all events of a long run
    /// with large nodes can take hours.
    pub max_time: Duration,
    /// The number of events before a finding that are kept.
    pub steps: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Self { max_time: Duration::from_secs(60), steps: 50 }
    }
}

/// The outcome of a replay.
#[derive(Debug, Default)]
pub struct Replayed {
    /// The number of events that happened again.
    pub events: u64,
    /// The number of times that a node started again.
    pub restarts: u64,
    /// The number of durable states that were compared with the disk.
    pub compared: u64,
    /// The number of times that all invariants were checked.
    pub checks: u64,
    /// The number of events that were not checked, because [the time](Settings::max_time) was over.
    pub skipped: u64,
    /// The invariants that cannot be checked, because they ask for messages in the network, which a run does not keep.
    pub unchecked: Vec<String>,
    /// The ends of logs that could not happen again, because the log of another node lacks its own end.
    pub cut: Vec<Cut>,
    /// The first problem; nothing after it was tried.
    pub finding: Option<Finding>,
}

/// The end of a log that needs a message whose sender's log lacks its own end: a power cut may take the last events of a node,
/// if nothing had to be saved for them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The node.
    pub node: Address,
    /// The node whose log lacks its end.
    pub sender: Address,
    /// The number of its events that did not happen again.
    pub events: u64,
}

/// A problem, with the events that lead there.
#[derive(Debug)]
pub struct Finding {
    /// The kind of problem.
    pub problem: Problem,
    /// The last events, and the state before them.
    pub window: Window,
}

/// The kinds of problems.
#[derive(Clone, Debug)]
pub enum Problem {
    /// The run is a path of the model, and violates an invariant of the lab.
    Violated {
        /// The name of the invariant.
        invariant: String,
        /// The reason.
        outcome: Outcome,
    },
    /// A handler panicked, as it did in the run.
    Panicked(HandlerFault),
    /// An invariant panicked.
    PredicatePanicked {
        /// Its name.
        name: String,
        /// The message.
        panic: String,
    },
    /// The run did not violate the invariant, but a crash in the last handler would have: the node sends before it saves.
    CrashViolates {
        /// The name of the invariant.
        invariant: String,
        /// The reason.
        outcome: Outcome,
    },
    /// The run is not a path of the model.
    NotAPath {
        /// The node whose log does not fit.
        node: Address,
        /// The difference.
        why: String,
    },
}

/// A part of a run.
#[derive(Debug)]
pub struct Window {
    /// The number of events of the run before it.
    pub before: u64,
    /// The nodes at its beginning, followed by the clients whose requests are in `network`.
    pub nodes: Vec<(Address, Local)>,
    /// The messages that were on their way then, and the requests that arrive in it. Those of a FIFO link are in order.
    pub network: Vec<Envelope>,
    /// The events. The last one shows the problem; if it could not happen, it is not among them.
    pub events: Vec<Event>,
}

/// The reason why a run cannot be replayed at all.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplayError {
    /// A log cannot be read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The folder lacks logs.
    #[error("`{0}` has no logs of nodes; give the folder of a run, which `lab up --dir` has made")]
    Empty(String),
    /// The logs are not of one system.
    #[error("the log of {node} is not of the system that the lab builds; its nodes are {nodes}")]
    NoSuchNode {
        /// The node.
        node: Address,
        /// The nodes of the system.
        nodes: String,
    },
    /// The beginning of a log is missing.
    #[error(
        "the log of {node} begins with its start number {start}: a replay needs all logs from the first start on, or \
         from a checkpoint that every node has"
    )]
    NoBeginning {
        /// The node.
        node: Address,
        /// The number of the first start that is left.
        start: u64,
    },
    /// A lab's code cannot be used.
    #[error("the lab cannot build the nodes of the run: {0}")]
    Handler(String),
}

/// The reason to stop before the end.
pub(super) enum Stop {
    /// The last event that was asked for has happened.
    Last,
    Error(ReplayError),
    Found(Problem),
}

impl From<LogError> for Box<Stop> {
    fn from(error: LogError) -> Self {
        Self::new(Stop::Error(error.into()))
    }
}

impl From<Problem> for Box<Stop> {
    fn from(problem: Problem) -> Self {
        Self::new(Stop::Found(problem))
    }
}
