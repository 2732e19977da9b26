//! The questions of a viewer about a system that can still run, and the answers of the process that has the lab's code.
//!
//! A viewer executes no handlers. It sends a [`Job`]: the path so far as a trace file, and a question about its end. A separate
//! process builds the system, repeats the events of the path, answers with a [`Reply`], and ends. So a handler that panics,
//! hangs, overflows its stack or ends the process cannot harm the viewer, and no state must be kept alive: the trace contains
//! everything that the viewer knows.
//!
//! Every answer checks that the path leads to the same state again; otherwise a handler is not deterministic.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::file::{Happening, MessageId, Network, Options, Step, TraceFile};

/// The only [argument](Setup::Arguments) of a job that asks a suite to run the whole test of a trace. The answer is
/// [`Reply::Nothing`] with the failure message, which is empty if the test passes.
pub const RERUN: &str = "--rerun";
/// The option with which a driver or a suite runs under a debugger. Its value is a file with a [`Job`].
pub const DEBUG: &str = "--debug-job";
/// The function that such a process calls just before the handler of the job's last event.
pub const BREAKPOINT: &str = "job::replay::debug::before_handler";

/// The request to a process with [`DEBUG`] to repeat all events of its job, and to save what they did and which code they ran. It is
/// a file, whose path follows that of the job.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Counting {
    /// The folder of all files.
    pub folder: PathBuf,
    /// The events around which the coverage counters are [saved](Self::snapshots).
    pub events: Vec<usize>,
}

impl Counting {
    /// The file with the live counters.
    pub const LIVE: &str = "live.profraw";
    /// The file with one JSON object of effects for each event that could happen.
    pub const EFFECTS: &str = "effects.jsonl";

    /// Creates a request.
    pub fn new(folder: PathBuf, events: Vec<usize>) -> Self {
        Self { folder, events }
    }

    /// The copies of the counters before and after an event.
    pub fn snapshots(&self, event: usize) -> [PathBuf; 2] {
        ["before", "after"].map(|when| self.folder.join(format!("{event}-{when}.profraw")))
    }
}

/// The system of a question.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Setup {
    /// The system that `explore` builds from these arguments.
    Arguments(Vec<String>),
    /// The system of a saved trace.
    Trace {
        /// The options of the lab.
        options: Options,
        /// The links and timers that are switched off.
        network: Network,
    },
}

/// A question about the end of a path.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The system.
    pub setup: Setup,
    /// The events so far; only the events of the file's steps are used, the messages that they drop, and [some outcomes](Self::needs_outcome).
    #[serde(deserialize_with = "crate::file::embedded")]
    pub way: TraceFile,
    /// The number of events whose effects are known; the answer begins after them.
    pub from: usize,
    /// The messages that are dropped at the end.
    pub dropped: Vec<MessageId>,
    /// The question.
    pub ask: Ask,
}

impl Job {
    /// Whether a path should keep the saved outcome of an event. It shows whether a restart has left a choice open.
    pub fn needs_outcome(event: &Happening) -> bool {
        matches!(event, Happening::Restart { .. })
            || matches!(event, Happening::Timer { timer, .. } if timer.is_choice())
    }

    /// Asks for the effects of a range of a trace's [events](TraceFile::events), which may lie in its history. All links and timers
    /// are on, because earlier stages had settings of their own.
    pub fn of_events(trace: &TraceFile, range: std::ops::Range<usize>) -> Self {
        let mut steps = Vec::from_iter(trace.events().take(range.end).cloned().map(Step::of));
        for (step, saved) in steps.iter_mut().skip(trace.history.len()).zip(&trace.steps) {
            if Self::needs_outcome(&saved.event) {
                (step.after, step.fault) = (saved.after.clone(), saved.fault.clone());
            }
        }
        let mut way = TraceFile { history: Vec::new(), steps, ..trace.clone() };
        // They were dropped after the history, and the path begins before it.
        way.start.lost.clear();
        let setup = Setup::Trace { options: trace.origin.options.clone(), network: Network::default() };
        Self { setup, way, from: range.start, dropped: Vec::new(), ask: Ask::Run }
    }
}

/// The kind of question.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Ask {
    /// Asks for the effects of the events.
    Run,
    /// Searches the states that can follow.
    Search {
        /// The aim of the search.
        aim: Aim,
        /// The number of states after which the search gives up.
        within: u64,
    },
    /// Removes the steps that the finding at the end does not need.
    Minimize {
        /// The predicate; if it is not broken at the end, another finding is kept.
        predicate: String,
    },
    /// Asks for the effects of two deliveries in the other order.
    Orders {
        /// The first and the second step of each pair.
        races: Vec<(usize, usize)>,
        /// The predicate of interest.
        predicate: String,
    },
}

/// The aim of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Aim {
    /// A goal of the lab that does not hold yet.
    Goal,
    /// A violation of a predicate that still holds.
    Violation,
    /// A state in which a watch expression is true.
    Expression(String),
}

/// The answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// The events happened. The trace begins with the known part of the path and has a step for each new event.
    Ran {
        /// The trace.
        #[serde(deserialize_with = "crate::file::embedded")]
        trace: Box<TraceFile>,
        /// The event that could not happen, if any; later events were not tried.
        stuck: Option<Stuck>,
        /// The limits of the stage, if a suite answers.
        limits: Option<StageLimits>,
    },
    /// A trace was found: from the end of the path, or a shorter path from the start.
    Found {
        /// The trace.
        #[serde(deserialize_with = "crate::file::embedded")]
        trace: Box<TraceFile>,
        /// A description of the finding.
        what: String,
    },
    /// The effects of the other orders, one for each pair.
    Orders(Vec<Order>),
    /// Nothing to show, and the reason.
    Nothing(String),
}

/// The settings of a test's stage that its trace does not record. They describe today's test, so they must not be saved.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StageLimits {
    /// The number of events, with those of earlier stages.
    pub max_depth: Option<u32>,
    /// The budget of crashes.
    pub crashes: u16,
    /// The budget of restarts.
    pub restarts: u16,
    /// The addresses of the nodes that may crash.
    pub may_crash: Vec<String>,
}

/// An event that cannot happen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stuck {
    /// Its number in the path, from 1.
    pub step: usize,
    /// The reason.
    pub why: String,
}

/// The effects of two deliveries in the other order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Order {
    /// The step that came first.
    pub first: usize,
    /// The step that comes first now.
    pub second: usize,
    /// The trace from the state before `first`.
    #[serde(deserialize_with = "crate::file::embedded")]
    pub trace: TraceFile,
    /// The number of later events with another message or timer of the same kind, because the original was missing.
    pub replaced: usize,
    /// The number of later events that could not happen.
    pub skipped: usize,
    /// Whether the predicate holds at the end.
    pub holds: Option<bool>,
    /// The differences at the end, in words; may be empty.
    pub differs: Vec<String>,
}
