//! The trace file: one path through a system, with everything needed to show it without the lab's code.
//!
//! UTF-8 JSON, one object. Readers accept every older version and ignore unknown fields; they reject a later version with a
//! message. The version increases when the meaning of a field changes, or when an older reader could not show the trace.
//!
//! | version | what is new |
//! |---|---|
//! | 1 | nodes, messages, timers, durable state, the finding |
//! | 2 | predicates and their truth in every state, crashes and restarts, what handlers logged, notes and bookmarks |
//!
//! A file does not contain the name of the user, absolute paths, the environment or the time: students share these files.

mod clocks;
mod disabled;
mod earlier;
mod ending;
mod extensions;
mod finding;
mod layers;
mod load;
mod optional;
mod picture;
mod rename;
#[cfg(test)]
mod schema;
mod stages;

use std::collections::BTreeMap;

use framework::TimerLength;
use framework::testing::PendingTimer;
use serde::{Deserialize, Serialize};

use crate::values::{ValueId, Values};

pub use clocks::{Clocks, Span};
pub use disabled::Disabled;
pub use earlier::Earlier;
pub use ending::Ending;
pub use extensions::Durability;
pub use extensions::{Site, SiteKind, Sites, TestOrigin, WrongStep, relative_path};
pub use finding::{BlamedField, Fault, Finding, VerdictKind};
pub use layers::Layers;
pub use load::TraceFileError;
pub use load::embedded;
pub use optional::Optional;
pub use picture::{Cell, Column, Pictures, Row};
pub use stages::Stage;

/// The value of [`TraceFile::format`].
const FORMAT: &str = "dstrace";
/// The version that this crate writes, and the latest that it reads.
const VERSION: u32 = 2;

/// The number of a message in [`TraceFile::messages`].
pub type MessageId = u32;

/// A trace file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TraceFile {
    /// `dstrace`.
    pub format: String,
    /// The version of the format.
    pub version: u32,
    /// The program that wrote it.
    pub tool: String,
    /// The origin of the trace, and how to build the system again.
    pub origin: Origin,
    /// The links and timers that were switched off.
    pub network: Network,
    /// The search that found it.
    pub search: Search,
    /// The finding that the trace shows.
    pub verdict: Finding,
    /// The predicates whose truth is recorded; [`Start::truth`] and [`Step::truth`] have one entry for each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub predicates: Vec<PredicateInfo>,
    /// The nodes, in the order in which they were added to the system.
    pub nodes: Vec<NodeInfo>,
    /// The values that the rest of the file refers to.
    pub pool: Values,
    /// The messages that the rest of the file refers to.
    pub messages: Vec<Message>,
    /// The events before the start: of the earlier stages of a staged search, or of a run of which only the end is shown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub history: Vec<Happening>,
    /// The state in which the trace starts.
    pub start: Start,
    /// The steps, each with one event.
    pub steps: Vec<Step>,
    /// The notes that people wrote.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Note>,
    /// The steps that people marked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub marks: Vec<Mark>,
    /// The view that people chose.
    #[serde(default, skip_serializing_if = "View::is_empty")]
    pub view: View,
    /// The optional and the unknown fields. They are read separately, once their size is known.
    #[serde(flatten, skip_deserializing)]
    pub optional: Optional,
}

/// Returns the value of an optional field, unless it has more than `max` bytes.
fn within<T: Serialize>(max: usize, value: Option<T>) -> Option<T> {
    value.filter(|value| serde_json::to_vec(value).is_ok_and(|json| json.len() <= max))
}

/// A predicate of the search, or another one of interest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PredicateInfo {
    /// The role of the predicate.
    pub kind: PredicateKind,
    /// Its name.
    pub name: String,
}

/// The role of a predicate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum PredicateKind {
    /// Must hold in every state.
    Invariant,
    /// Must hold for every step; it has no truth at the start.
    StepInvariant,
    /// Should hold in some state.
    Goal,
    /// The search does not continue from a state in which it holds.
    Prune,
}

/// The truth of a predicate in one state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Truth {
    /// Whether it holds; missing if unknown, because the predicate panicked, or is about steps and this is the start.
    pub holds: Option<bool>,
    /// The reason in words; may be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// The fields to blame.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blame: Vec<BlamedField>,
}

/// A note on a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Note {
    /// The step, counted from 1; 0 is the start.
    pub step: usize,
    /// The text.
    pub text: String,
    /// The author; may be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub by: String,
}

/// A marked step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Mark {
    /// The step, counted from 1; 0 is the start.
    pub step: usize,
    /// The name of the mark; may be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
}

/// The view of a trace that people chose.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct View {
    /// The watched expressions.
    #[serde(default)]
    pub watch: Vec<String>,
}

impl View {
    fn is_empty(&self) -> bool {
        self.watch.is_empty()
    }
}

/// The origin of a trace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Origin {
    /// The name of the lab.
    pub lab: String,
    /// The command that repeats the search; may be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub command: String,
    /// The options with which the lab builds the system, as in [`framework::testing::LabOptions`].
    #[serde(default)]
    pub options: Options,
}

/// The options of a lab, as in [`framework::testing::LabOptions`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Options {
    /// The number of servers, if given.
    pub servers: Option<u16>,
    /// The number of clients, if given.
    pub clients: Option<u16>,
    /// The commands of each client, if given.
    pub workload: Option<String>,
    /// The seed of random workloads.
    pub seed: u64,
    /// The lab's own options.
    #[serde(default)]
    pub own: BTreeMap<String, String>,
}

impl From<Options> for framework::testing::LabOptions {
    fn from(options: Options) -> Self {
        let Options { servers, clients, workload, seed, own } = options;
        Self { servers, clients, workload, seed, own }
    }
}

/// The links and timers that were switched off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Network {
    /// The sender and the receiver of each link that was off.
    pub links_off: Vec<(String, String)>,
    /// The nodes whose timers were off.
    pub timers_off: Vec<String>,
}

/// The search that found a trace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Search {
    /// `bfs` or `random`.
    pub strategy: String,
    /// The number of states visited.
    pub states: u64,
    /// The depth of the deepest state.
    pub depth: u32,
    /// The names of the invariants.
    pub invariants: Vec<String>,
    /// The names of the prunes.
    pub prunes: Vec<String>,
    /// The number of events before the trace was minimized.
    pub found_len: usize,
}

/// A node of the system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NodeInfo {
    /// Its address.
    pub address: String,
    /// The name of its type.
    #[serde(rename = "type")]
    pub type_name: String,
}

/// A message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Message {
    /// The sender.
    pub from: String,
    /// The receiver.
    pub to: String,
    /// The content.
    pub value: ValueId,
    /// The variant of the enum, or the type.
    pub kind: String,
}

/// A timer, pending or fired. The duration from 0 to 2^64 - 2 marks an action, and that from 0 to 2^64 - 3 an option of a choice.
/// One from a length to 2^64 - 4 marks a wait of that length, and to 2^64 - 5 a lease.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Timer {
    /// The content.
    pub value: ValueId,
    /// The variant of the enum, or the type.
    pub kind: String,
    /// The shortest duration in nanoseconds.
    pub min_ns: u64,
    /// The longest duration in nanoseconds.
    pub max_ns: u64,
}

impl Timer {
    const ACTION: (u64, u64) = (0, u64::MAX - 1);
    const CHOICE: (u64, u64) = (0, u64::MAX - 2);
    const WAIT: u64 = u64::MAX - 3;
    const LEASE: u64 = u64::MAX - 4;

    /// A pending timer with the number of its value.
    pub fn of(pending: &PendingTimer, value: ValueId) -> Self {
        // A length of more than 584 years is practically endless.
        let nanos = |length: std::time::Duration| u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
        let (min_ns, max_ns) = match pending.length {
            _ if pending.is_action() => Self::ACTION,
            _ if pending.is_choice() => Self::CHOICE,
            length if length.is_wait() => (nanos(length.at_least()).min(Self::LEASE), Self::WAIT),
            length if length.is_lease() => (nanos(length.at_most()).min(Self::LEASE), Self::LEASE),
            length => (nanos(length.at_least()), nanos(length.at_most())),
        };
        Self { value, kind: pending.timer.kind(), min_ns, max_ns }
    }

    /// Whether this is an action of the environment.
    pub fn is_action(&self) -> bool {
        (self.min_ns, self.max_ns) == Self::ACTION
    }

    /// Whether this is an option of a choice in a handler.
    pub fn is_choice(&self) -> bool {
        (self.min_ns, self.max_ns) == Self::CHOICE
    }

    /// Whether this is the event at which a client [invokes](PendingTimer::is_invocation) its next command.
    pub fn is_invocation(&self) -> bool {
        (self.min_ns, self.max_ns) == (0, u64::MAX) && self.kind == "NextCommand"
    }

    /// Its length, if this is a lease or a wait.
    pub fn timed(&self) -> Option<TimerLength> {
        match self.max_ns {
            Self::WAIT => Some(TimerLength::wait(std::time::Duration::from_nanos(self.min_ns))),
            Self::LEASE => Some(TimerLength::lease(std::time::Duration::from_nanos(self.min_ns))),
            _ => None,
        }
    }

    /// The words between the node and the value in the sentence for its event, and those after the value.
    pub fn verbs(&self) -> (&'static str, &'static str) {
        match (self.min_ns, self.max_ns) {
            Self::ACTION => (" performs ", ""),
            Self::CHOICE => (" chooses ", ""),
            (_, Self::WAIT) => ("'s wait ", " is over"),
            (_, Self::LEASE) => ("'s lease ", " expires"),
            _ => ("'s timer ", " fires"),
        }
    }
}

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NodeState {
    /// Its fields.
    pub fields: ValueId,
    /// Its pending timers, in the order in which they were set.
    pub timers: Vec<Timer>,
    /// The data that the node last persisted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub durable: Option<ValueId>,
    /// Whether the node runs. A node that is down has only its durable state; its fields are those of a new node.
    #[serde(default = "yes", skip_serializing_if = "is_true")]
    pub up: bool,
}

fn yes() -> bool {
    true
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it with a reference")]
fn is_true(up: &bool) -> bool {
    *up
}

/// The state in which a trace starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Start {
    /// The states of the nodes, in their order.
    pub nodes: Vec<NodeState>,
    /// The messages in the network.
    pub network: Vec<MessageId>,
    /// The messages of the network that were dropped before the first step. In a run, also those that have arrived.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<MessageId>,
    /// The truth of each of [`TraceFile::predicates`]; may be empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub truth: Vec<Truth>,
    /// The same state for the lab's code, if it cannot be reached from the system that the lab builds: it is in the middle of a
    /// recorded run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encoded: Option<Encoded>,
}

/// A state in canonical bytes, as hexadecimal digits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Encoded {
    /// Each node of [`Start::nodes`], with its timers and its durable state.
    pub nodes: Vec<String>,
    /// Each message of [`Start::network`].
    pub network: Vec<String>,
}

impl Encoded {
    /// Returns bytes as hexadecimal digits.
    pub fn digits(bytes: &[u8]) -> String {
        let mut text = String::with_capacity(2 * bytes.len());
        for byte in bytes {
            let digit = |half: u8| char::from_digit(half.into(), 16).unwrap_or_default();
            text.extend([digit(byte >> 4), digit(byte & 15)]);
        }
        text
    }

    /// Returns the bytes of hexadecimal digits; `None` if there are other characters.
    pub fn bytes(digits: &str) -> Option<Vec<u8>> {
        let half = |digit: u8| u8::try_from(char::from(digit).to_digit(16)?).ok();
        let (pairs, rest) = digits.as_bytes().as_chunks();
        let bytes = pairs.iter().map(|[high, low]| Some(half(*high)? << 4 | half(*low)?));
        if rest.is_empty() { bytes.collect() } else { None }
    }
}

/// An event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Happening {
    /// A message is delivered.
    Deliver {
        /// The message.
        message: MessageId,
    },
    /// A timer fires.
    Timer {
        /// The node.
        node: String,
        /// The timer.
        timer: Timer,
    },
    /// A node stops: its fields and timers are lost.
    Crash {
        /// The node.
        node: String,
        /// The handler that the crash interrupts, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        during: Option<Interrupted>,
    },
    /// A node starts again with what it persisted.
    Restart {
        /// The node.
        node: String,
    },
}

/// A handler that a crash interrupts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Interrupted {
    /// The event of the handler: a delivery or a timer.
    pub event: Box<Happening>,
    /// The first effect that does not happen.
    #[serde(flatten)]
    pub before: CrashPoint,
}

/// An effect of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum CrashPoint {
    /// The call of `persist` with this number, from 0.
    Persist(u32),
    /// The message with this number, from 0.
    Send(u32),
}

impl From<framework::model::CrashPoint> for CrashPoint {
    fn from(point: framework::model::CrashPoint) -> Self {
        let small = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        match point {
            framework::model::CrashPoint::Persist(number) => Self::Persist(small(number)),
            framework::model::CrashPoint::Send(number) => Self::Send(small(number)),
        }
    }
}

impl From<CrashPoint> for framework::model::CrashPoint {
    fn from(point: CrashPoint) -> Self {
        match point {
            CrashPoint::Persist(number) => Self::Persist(number as usize),
            CrashPoint::Send(number) => Self::Send(number as usize),
        }
    }
}

impl Happening {
    /// The message that arrives, even if its receiver crashes while it handles it.
    pub fn message(&self) -> Option<MessageId> {
        match self {
            Self::Deliver { message } => Some(*message),
            Self::Crash { during: Some(interrupted), .. } => interrupted.event.message(),
            _ => None,
        }
    }

    /// The timer that fires, even if its node crashes while it handles it.
    pub fn timer(&self) -> Option<&Timer> {
        match self {
            Self::Timer { timer, .. } => Some(timer),
            Self::Crash { during: Some(interrupted), .. } => interrupted.event.timer(),
            _ => None,
        }
    }
}

/// An event and its effects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Step {
    /// The event.
    pub event: Happening,
    /// The state of the node after the event; missing if the handler did not return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<NodeState>,
    /// The messages that the node sent, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sent: Vec<MessageId>,
    /// The messages that were dropped after this step: they do not arrive unless they are sent again. In a run, a message that the
    /// step has sent stands only for that copy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<MessageId>,
    /// The failure of the handler.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub fault: Option<Fault>,
    /// The lines that the handler printed or logged.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub log: Vec<String>,
    /// The truth of each of [`TraceFile::predicates`] after the step; may be empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub truth: Vec<Truth>,
}

impl Step {
    /// A step with an event whose effects are unknown.
    pub fn of(event: Happening) -> Self {
        Self {
            event,
            after: None,
            sent: Vec::new(),
            lost: Vec::new(),
            fault: None,
            log: Vec::new(),
            truth: Vec::new(),
        }
    }
}

impl Default for TraceFile {
    /// An empty trace of the current version.
    fn default() -> Self {
        Self {
            format: FORMAT.to_owned(),
            version: VERSION,
            tool: concat!("lab ", env!("CARGO_PKG_VERSION")).to_owned(),
            origin: Origin::default(),
            network: Network::default(),
            search: Search::default(),
            verdict: Finding::default(),
            predicates: Vec::new(),
            nodes: Vec::new(),
            pool: Values::default(),
            messages: Vec::new(),
            history: Vec::new(),
            start: Start::default(),
            steps: Vec::new(),
            notes: Vec::new(),
            marks: Vec::new(),
            view: View::default(),
            optional: Optional::new(),
        }
    }
}

impl TraceFile {
    /// Whether the trace is a run, or its end. Then its history belongs to it; in a search, that is of earlier stages.
    pub fn is_of_run(&self) -> bool {
        self.search.strategy == "run"
    }

    /// The number of events that lead to the finding.
    pub fn event_count(&self) -> usize {
        self.steps.len() + if self.is_of_run() { self.history.len() } else { 0 }
    }

    /// The events of the history, then those of the steps.
    pub fn events(&self) -> impl Iterator<Item = &Happening> {
        self.history.iter().chain(self.steps.iter().map(|step| &step.event))
    }

    /// The JSON Schema of the current version.
    pub const SCHEMA: &str = include_str!("schema.json");

    /// Whether the system belongs to a lab, according to its name: such a trace can be replayed.
    pub fn is_of_a_lab(&self) -> bool {
        let name = &self.origin.lab;
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
    }

    /// The number of the node with an address.
    pub fn node(&self, address: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.address == address)
    }

    /// The same for a restart. If that is borrowed from this trace, only the crashes before it count.
    pub fn restarts_in(&self, restart: &Happening) -> &'static str {
        let mut crashed = false;
        for event in self.events() {
            let inner = match event {
                Happening::Crash { during: Some(during), .. } => &*during.event,
                event => event,
            };
            if std::ptr::eq(inner, restart) {
                break;
            }
            // A node that crashes during its first start has not run.
            let has_run =
                matches!(event, Happening::Crash { .. }) && !matches!(inner, Happening::Restart { .. });
            crashed |= has_run && self.node_of(event) == self.node_of(restart);
        }
        if crashed { "restarts" } else { "starts" }
    }

    /// The address of the node at which an event happens.
    pub fn node_of<'a>(&'a self, event: &'a Happening) -> &'a str {
        match event {
            Happening::Deliver { message } => &self.messages[*message as usize].to,
            Happening::Timer { node, .. } | Happening::Crash { node, .. } | Happening::Restart { node } => {
                node
            }
        }
    }
}
