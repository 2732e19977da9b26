//! The verdict that a trace is about, and the failure of a handler.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Defines the kinds, each with its word in files and reports.
macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident = $word:literal,)*) => {
        /// The way in which a search, a run, a test or a path of a person's choice has ended.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        pub enum VerdictKind {
            $($(#[$doc])* #[serde(rename = $word)] $kind,)*
            /// None yet, or one of a later release.
            #[default]
            #[serde(other, rename = "unknown")]
            Unknown,
        }

        impl VerdictKind {
            /// Its word in machine-readable output.
            pub const fn word(self) -> &'static str {
                match self {
                    $(Self::$kind => $word,)*
                    Self::Unknown => "unknown",
                }
            }
        }
    };
}

kinds! {
    /// A person chose the events, and they show nothing.
    Explored = "explored",
    /// A search has visited every state.
    Exhausted = "exhausted",
    /// A goal holds.
    GoalFound = "goal-found",

    /// An invariant does not hold.
    Violated = "violated",
    /// A deadlock.
    Stuck = "stuck",
    /// A fair run never reaches its goal.
    Livelock = "livelock",
    /// No visited state satisfies a goal.
    GoalNotFound = "goal-not-found",
    /// A goal cannot be reached any more.
    GoalLost = "goal-lost",

    /// A handler panics.
    HandlerPanicked = "handler-panicked",
    /// A handler does not return.
    HandlerHung = "handler-hung",
    /// A handler ends the process.
    HandlerDied = "handler-died",
    /// A handler is not a function of its node and its event.
    Nondeterministic = "nondeterministic",
    /// A value has no canonical bytes.
    NotSerializable = "not-serializable",
    /// A predicate panics.
    PredicatePanicked = "predicate-panicked",
    /// A predicate ends the process.
    PredicateDied = "predicate-died",

    /// A search has reached its limit on depth.
    BudgetDepth = "budget-depth",
    /// The same for states.
    BudgetStates = "budget-states",
    /// The same for time.
    BudgetTime = "budget-time",
    /// The same for memory.
    BudgetMemory = "budget-memory",
    /// The same for random walks.
    BudgetProbes = "budget-probes",
    /// A stage could not decide its property.
    NotDecided = "not-decided",
    /// The request makes no sense for the system.
    Refused = "refused",
    /// A search was canceled.
    Canceled = "canceled",

    /// A run's time is up.
    TimeUp = "time-up",
    /// A client of a run has waited too long.
    Waited = "waited",
    /// The messages of a run do not come to an end.
    TooManyEvents = "too-many-events",
    /// A run's schedule of faults is impossible.
    BadSchedule = "bad-schedule",
    /// The code that drives a run panics.
    TestPanicked = "test-panicked",

    /// A check of the test itself does not hold.
    CheckFailed = "check-failed",
    /// The test itself panics.
    Panicked = "panicked",
    /// The process of a test could not be started.
    NotStarted = "not-started",
    /// The suite is at fault.
    SuiteError = "suite-error",
    /// The process of a test has overflowed its stack.
    StackOverflow = "stack-overflow",
    /// It has run out of memory.
    OutOfMemory = "out-of-memory",
    /// It has aborted.
    Aborted = "aborted",
    /// It has exited.
    Exited = "exited",
    /// It has taken too long.
    TimedOut = "timed-out",
    /// It was killed.
    Killed = "killed",
}

impl VerdictKind {
    /// Whether a trace that ends so shows that something is wrong.
    pub fn is_failure(self) -> bool {
        !matches!(self, Self::Explored | Self::GoalFound)
    }

    /// Whether a handler has failed to return.
    pub fn is_of_handler(self) -> bool {
        matches!(self, Self::HandlerPanicked | Self::HandlerHung | Self::HandlerDied)
    }

    /// The kind as people read it, such as `goal not found`.
    pub fn in_words(self) -> String {
        if self == Self::Stuck { "deadlock".to_owned() } else { self.word().replace('-', " ") }
    }
}

impl fmt::Display for VerdictKind {
    /// Writes its [word](Self::word).
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// The verdict that the trace is about.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Finding {
    /// The word for the verdict: `violated`, `handler-panicked`, …; `explored` for a trace without a finding.
    #[cfg_attr(test, schemars(with = "String"))]
    pub kind: VerdictKind,
    /// The invariant, goal or predicate, or the handler.
    pub name: String,
    /// The reason in words; may be empty.
    pub reason: String,
    /// The fields to blame.
    #[serde(default)]
    pub blame: Vec<BlamedField>,
    /// The number of steps at the end of the trace that can repeat forever; usually 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub round: usize,
}

impl Finding {
    /// The name to print after the kind. A lost goal is stored under the property that it violates, which would read like its opposite.
    pub fn subject(&self) -> &str {
        match self.name.strip_suffix(" is still possible") {
            Some(goal) if self.kind == VerdictKind::GoalLost => goal,
            _ => &self.name,
        }
    }

    /// Whether the verdict is that something did not happen, or not in time, or that a test's own check failed.
    /// No single step is to blame for that.
    pub fn is_absence(&self) -> bool {
        matches!(
            self.kind,
            VerdictKind::GoalNotFound
                | VerdictKind::TimeUp
                | VerdictKind::Waited
                | VerdictKind::TooManyEvents
                | VerdictKind::CheckFailed
                | VerdictKind::Refused
                | VerdictKind::Panicked
        )
    }

    /// Whether the [subject](Self::subject) is a property that should have held.
    pub fn is_of_property(&self) -> bool {
        matches!(
            self.kind,
            VerdictKind::Violated
                | VerdictKind::Livelock
                | VerdictKind::GoalNotFound
                | VerdictKind::GoalLost
                | VerdictKind::TimeUp
                | VerdictKind::Waited
        )
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it with a reference")]
fn is_zero(count: &usize) -> bool {
    *count == 0
}

/// A field that a predicate blames.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BlamedField {
    /// The node.
    pub node: String,
    /// The path to the field; empty for the whole node.
    pub field: String,
}

/// The failure of a step's handler. A file stores it as its sentence: `the handler panics: no leader`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Fault {
    /// The verdict on the handler; [`Unknown`](VerdictKind::Unknown) if the step failed in another way.
    pub kind: VerdictKind,
    /// The details, such as the message of a panic.
    pub problem: String,
}

impl Fault {
    /// The beginnings of the sentences. They are a part of the format.
    const BEGINNINGS: [(VerdictKind, &str); 5] = [
        (VerdictKind::HandlerPanicked, "the handler panics: "),
        (VerdictKind::HandlerHung, "the handler does not return: "),
        (VerdictKind::HandlerDied, "the handler ends the process: "),
        (VerdictKind::Nondeterministic, "the handler is not deterministic: "),
        (VerdictKind::NotSerializable, "the handler makes something that cannot be saved: "),
    ];

    /// A step that failed although its handler may have returned.
    pub fn other(problem: String) -> Self {
        Self { kind: VerdictKind::Unknown, problem }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let beginning = Self::BEGINNINGS.iter().find(|(kind, _)| *kind == self.kind);
        write!(f, "{}{}", beginning.map_or("", |(_, text)| text), self.problem)
    }
}

impl From<Fault> for String {
    fn from(fault: Fault) -> Self {
        fault.to_string()
    }
}

impl From<String> for Fault {
    fn from(sentence: String) -> Self {
        let known = Self::BEGINNINGS.iter().find_map(|(kind, beginning)| {
            Some(Self { kind: *kind, problem: sentence.strip_prefix(beginning)?.to_owned() })
        });
        known.unwrap_or_else(|| Self::other(sentence))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_kind_is_stored_as_its_word_and_a_later_one_is_unknown() {
        assert_eq!(json!(VerdictKind::GoalNotFound), "goal-not-found");
        assert_eq!(from_value::<VerdictKind>(json!("time-up")).unwrap(), VerdictKind::TimeUp);
        assert_eq!(from_value::<VerdictKind>(json!("starved")).unwrap(), VerdictKind::Unknown);
    }

    #[test]
    fn a_stored_fault_keeps_its_kind_and_its_sentence() {
        let cases = [
            ("the handler panics: the handler does not return: ", VerdictKind::HandlerPanicked),
            ("the handler does not return: after 5 s", VerdictKind::HandlerHung),
            ("the handler ends the process: it exited", VerdictKind::HandlerDied),
            ("cannot be replayed: no such timer", VerdictKind::Unknown),
        ];
        for (sentence, kind) in cases {
            let fault: Fault = from_value(json!(sentence)).unwrap();
            assert_eq!((fault.kind, json!(fault)), (kind, json!(sentence)));
        }
    }
}
