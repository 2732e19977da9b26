//! The outcome of a search: its verdict, its trace, its numbers, and its coverage.

pub mod missed;

use std::fmt;
use std::time::Duration;

pub use framework::testing::HandlerFault;
use framework::testing::predicate::Unmet;
use framework::testing::{Event, Outcome};
use serde::{Deserialize, Serialize};
use tracefile::file::VerdictKind;
use tracefile::numbers::{counted, grouped, rough, seconds};

use crate::model::state::State;
use crate::model::unserialized::UNDECODABLE;
use crate::results::missed::Missed;

/// The verdict of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// Every reachable state was visited and checked, within the settings.
    Exhausted,
    /// A state satisfies a goal.
    GoalFound {
        /// The name of the goal.
        goal: String,
    },
    /// A state or a step violates an invariant.
    Violated {
        /// The name of the invariant.
        invariant: String,
        /// The reason and the fields to blame.
        outcome: Outcome,
    },
    /// No event can change the state any more, and the system may not end there
    /// ([`Settings::stuck`](crate::settings::Settings::stuck)).
    Stuck {
        /// The reason why the system may not end there, and the fields to blame.
        outcome: Outcome,
    },
    /// A run can continue forever without reaching a goal, although no event is postponed forever (the function `livelock`).
    Livelock {
        /// The name of the goal.
        goal: String,
        /// The reason why the goal does not hold where the events begin to repeat, and the fields to blame.
        outcome: Outcome,
        /// The number of events at the end of the trace that repeat; 0 if a healing run missed its deadline without an exact cycle.
        round: usize,
    },
    /// A handler panicked.
    HandlerPanicked(HandlerFault),
    /// A handler did not return.
    HandlerHung(HandlerFault),
    /// A handler ends the process: it overflows its stack, aborts, exits, or uses up all memory. Only a search with a
    /// [`host::supervisor`] can detect this.
    HandlerDied(HandlerFault),
    /// A handler is not a function of the node's serialized fields and the event, or a node has no canonical bytes.
    Nondeterministic(HandlerFault),
    /// An invariant, goal or prune panicked.
    PredicatePanicked {
        /// Its name.
        predicate: String,
        /// The message and the place.
        panic: String,
    },
    /// An invariant, goal or prune ends the process or does not return; see [`HandlerDied`](Self::HandlerDied).
    PredicateDied {
        /// Its name.
        predicate: String,
        /// The problem, with advice.
        problem: String,
    },
    /// A budget was spent before the search could decide. This is never a pass unless a test says so.
    BudgetSpent(Budget),
    /// The system is past a limit of the checker, so nothing was decided.
    Refused {
        /// The limit.
        reason: String,
    },
    /// The caller canceled the search.
    Canceled,
}

/// The budget that was spent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Budget {
    /// `max_depth`: the states at that depth were checked, but not expanded.
    Depth,
    /// `max_states`.
    States,
    /// `max_time`.
    Time,
    /// `max_memory`.
    Memory,
    /// The number of probes of a random search.
    Probes,
}

impl Verdict {
    /// Returns the word for this verdict in machine-readable output: `exhausted`, `goal-found`, `violated`, `stuck`,
    /// `livelock`, `handler-panicked`, `handler-hung`, `handler-died`, `nondeterministic`, `predicate-panicked`, `predicate-died`,
    /// `budget-depth`, `budget-states`, `budget-time`, `budget-memory`, `budget-probes`, `refused`, `canceled`.
    pub fn word(&self) -> &'static str {
        self.kind().word()
    }

    /// Returns its kind, as traces store it.
    pub fn kind(&self) -> VerdictKind {
        match self {
            Self::Exhausted => VerdictKind::Exhausted,
            Self::GoalFound { .. } => VerdictKind::GoalFound,
            Self::Violated { .. } => VerdictKind::Violated,
            Self::Stuck { .. } => VerdictKind::Stuck,
            Self::Livelock { .. } => VerdictKind::Livelock,
            Self::HandlerPanicked(_) => VerdictKind::HandlerPanicked,
            Self::HandlerHung(_) => VerdictKind::HandlerHung,
            Self::HandlerDied(_) => VerdictKind::HandlerDied,
            Self::Nondeterministic(_) => VerdictKind::Nondeterministic,
            Self::PredicatePanicked { .. } => VerdictKind::PredicatePanicked,
            Self::PredicateDied { .. } => VerdictKind::PredicateDied,
            Self::BudgetSpent(Budget::Depth) => VerdictKind::BudgetDepth,
            Self::BudgetSpent(Budget::States) => VerdictKind::BudgetStates,
            Self::BudgetSpent(Budget::Time) => VerdictKind::BudgetTime,
            Self::BudgetSpent(Budget::Memory) => VerdictKind::BudgetMemory,
            Self::BudgetSpent(Budget::Probes) => VerdictKind::BudgetProbes,
            Self::Refused { .. } => VerdictKind::Refused,
            Self::Canceled => VerdictKind::Canceled,
        }
    }

    /// Returns whether the search found a bug: in the protocol, in a handler or in a predicate.
    pub fn is_failure(&self) -> bool {
        !matches!(self, Self::Exhausted | Self::GoalFound { .. } | Self::BudgetSpent(_) | Self::Canceled)
    }

    /// Returns whether the search came to its end or to a limit, and found nothing.
    pub fn is_without_finding(&self) -> bool {
        matches!(self, Self::Exhausted | Self::BudgetSpent(_))
    }

    /// Returns whether two verdicts have the same finding: the same invariant, goal or handler with the same problem.
    /// The minimizer preserves this, not just any failure.
    pub fn is_same_finding(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::GoalFound { goal: a }, Self::GoalFound { goal: b }) => a == b,
            (Self::Violated { invariant: a, .. }, Self::Violated { invariant: b, .. }) => a == b,
            // Stuck states have no names that could distinguish them.
            (Self::Stuck { .. }, Self::Stuck { .. }) => true,
            (Self::HandlerPanicked(a), Self::HandlerPanicked(b))
            | (Self::HandlerDied(a), Self::HandlerDied(b)) => a == b,
            (Self::PredicatePanicked { predicate: a, .. }, Self::PredicatePanicked { predicate: b, .. }) => {
                a == b
            }
            _ => false,
        }
    }
}

/// The reason of a [`Verdict::Livelock`].
#[doc(hidden)]
pub fn why_never(outcome: &Outcome, round: usize) -> String {
    let cycle = match round {
        0 => return outcome.reason().to_owned(),
        1 => "the last event repeats forever".to_owned(),
        _ => format!("the last {round} events repeat forever"),
    };
    if outcome.reason().is_empty() { cycle } else { format!("{cycle}, and {}", outcome.reason()) }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exhausted => f.write_str("exhausted: every reachable state was visited"),
            Self::GoalFound { goal } => write!(f, "goal found: {goal}"),
            Self::Violated { invariant, outcome } => Unmet::violated(invariant, outcome.reason()).fmt(f),
            Self::Stuck { outcome } => {
                f.write_str("deadlock: no event can change the state")?;
                if outcome.reason().is_empty() { Ok(()) } else { write!(f, "; {}", outcome.reason()) }
            }
            Self::Livelock { goal, outcome, round } => {
                let verdict = if *round == 0 { "no progress" } else { "livelock" };
                Unmet { verdict, expected: goal, but: &why_never(outcome, *round) }.fmt(f)
            }
            Self::HandlerPanicked(fault) => write!(f, "handler panicked: {fault}"),
            Self::HandlerHung(fault) => write!(f, "handler hung: {fault}"),
            Self::HandlerDied(fault) => write!(f, "handler died: {fault}"),
            Self::Nondeterministic(fault) if fault.problem.contains(UNDECODABLE) => {
                write!(
                    f,
                    "unsupported serde attribute: {} ({}): {}",
                    fault.node, fault.node_type, fault.problem
                )
            }
            Self::Nondeterministic(fault) => write!(f, "nondeterministic handler: {fault}"),
            Self::PredicatePanicked { predicate, panic } => {
                write!(f, "the predicate `{predicate}` panicked: {panic}")
            }
            Self::PredicateDied { predicate, problem } => {
                write!(f, "the predicate `{predicate}` died: {problem}")
            }
            Self::BudgetSpent(budget) => {
                let budget = match budget {
                    Budget::Depth => "depth",
                    Budget::States => "state",
                    Budget::Time => "time",
                    Budget::Memory => "memory",
                    Budget::Probes => "random walk",
                };
                write!(f, "inconclusive: the {budget} limit was reached")
            }
            Self::Refused { reason } => write!(f, "refused: {reason}"),
            Self::Canceled => f.write_str("canceled"),
        }
    }
}

/// The outcome of a search.
#[derive(Clone, Debug)]
pub struct Results {
    /// The verdict.
    pub verdict: Verdict,
    /// The way to the state that the verdict is about, if there is one: minimized if the settings say so, and in causal
    /// reading order.
    pub trace: Option<Trace>,
    /// The goal states of the level in which the first was found, at most [`max_goal_states`], to start the next stage
    /// from. Empty unless a goal was found.
    ///
    /// [`max_goal_states`]: crate::settings::Settings::max_goal_states
    pub goal_states: Vec<State>,
    /// The explanation of a missed goal, if there were goals and the search ended without any finding. For a random
    /// search it contains only the obstacles.
    pub missed: Option<Missed>,
    /// The numbers of the search.
    pub stats: Stats,
    /// The coverage of the search.
    pub coverage: Coverage,
}

impl Results {
    /// Returns the first goal state.
    pub fn goal_state(&self) -> Option<&State> {
        self.goal_states.first()
    }
}

/// A way through a system: a state, and events that can happen one after the other from there.
#[derive(Clone, Debug)]
pub struct Trace {
    /// The state in which the way starts. In a staged search this is a state of the previous stage, which knows its own
    /// past ([`State::history`]).
    pub start: State,
    /// The events.
    pub events: Vec<Event>,
    /// The number of events before the trace was minimized.
    pub found_len: usize,
}

/// The numbers of a search.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Stats {
    /// The number of visited states. In a breadth-first search this counts different states, including the initial and
    /// the pruned ones; in a random search it counts all states of all probes.
    pub states: u64,
    /// The number of steps taken to find them. Steps that change nothing are not counted, and neither are those that
    /// the commutation rule proves unnecessary.
    pub generated: u64,
    /// The depth of the deepest state.
    pub depth: u32,
    /// The number of states first seen at each depth, from depth 0; a search from later states begins with zeros.
    pub levels: Vec<u64>,
    /// The number of states at each depth for which the visited ones stand. It differs from `levels` only with
    /// [`Settings::symmetry`](crate::settings::Settings::symmetry). A random search does not count them.
    pub represented: Vec<u64>,
    /// A sum over the contents of the states of each level. Two searches that visited the same states have the same
    /// digests, on any machine and with any number of threads.
    pub digests: Vec<u64>,
    /// The number of runs of student handlers, without the second runs that check them. In a random search this counts all
    /// events that were tried: how many of their effects are remembered depends on the threads.
    pub handler_calls: u64,
    /// The number of steps that were not remembered and had to be worked out.
    pub memo_misses: u64,
    /// The number of different components (a node's fields, timers and sent messages), over all nodes. This and the next two
    /// numbers are 0 in a random search, which does not count them.
    pub components: u64,
    /// The number of different contents of a node with its timers, over all nodes.
    pub locals: u64,
    /// The number of different messages.
    pub messages: u64,
    /// The bytes of states, components, locals and messages at the end; in a random search those of the largest state. Temporary
    /// memory of a round and memory that the
    /// allocator keeps are not counted; the memory of a local is estimated.
    pub bytes: u64,
    /// The number of probes of a random search.
    pub probes: u64,
    /// The time that the search took.
    pub elapsed: Duration,
}

impl Stats {
    /// Returns the share of steps whose outcome was remembered.
    pub fn memo_hit_rate(&self) -> f64 {
        let lookups = self.generated.max(self.memo_misses);
        if lookups == 0 { 0.0 } else { 1.0 - ratio(self.memo_misses, lookups) }
    }

    /// Returns the bytes in use at the end for each state.
    pub fn bytes_per_state(&self) -> f64 {
        ratio(self.bytes, self.states)
    }

    /// Returns the states per second.
    pub fn states_per_second(&self) -> f64 {
        let seconds = self.elapsed.as_secs_f64();
        if seconds == 0.0 { 0.0 } else { ratio(self.states, 1) / seconds }
    }
}

/// Returns a quotient for display; beyond 2^52 the last digits do not matter.
fn ratio(a: u64, b: u64) -> f64 {
    #[expect(clippy::cast_precision_loss, reason = "shown with two digits")]
    let quotient = a as f64 / b.max(1) as f64;
    quotient
}

/// The coverage of a search, with anything suspicious.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Coverage {
    /// Whether every state within the settings was visited.
    pub exhausted: bool,
    /// The depth up to which every state was visited and checked.
    pub complete_depth: Option<u32>,
    /// Whether the commutation rule was used, or the reason why not.
    pub commutation: String,
    /// The servers that are alike, with the number of states for which the visited ones stand, or what tells the servers apart; empty
    /// if [`Settings::symmetry`](crate::settings::Settings::symmetry) was not asked for.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub symmetry: String,
    /// The crashes and restarts that were tried; empty if they were not allowed: `at most 1 crash of server1, server2;
    /// at most 1 restart`.
    pub faults: String,
    /// The handlers that ran.
    pub handlers: Vec<HandlerCoverage>,
    /// Kinds of messages that were sent, but never delivered: `RequestVote from server1 to server2`.
    pub never_delivered: Vec<String>,
    /// Prunes with the number of states that they cut. A prune that cut no state is suspicious.
    pub prunes: Vec<(String, u64)>,
    /// Fields that serde skips, so that they are not part of a state: `Server.cache`. Also a sentence for each type of message, timer
    /// or durable state that cannot be decoded, and so cannot be deployed.
    pub ignored_fields: Vec<String>,
    /// Messages sent to addresses that no node has: `Ping to server9`.
    pub unknown_receivers: Vec<String>,
    /// Parts that grow in a way that a protocol's state should not: `server1.log has 10000 entries`.
    pub growth: Vec<String>,
    /// If there are more states than the search could visit, the field with the most different values, which most likely
    /// grows: `server1.log has up to 40 entries`.
    pub most_varied: Option<String>,
    /// Handlers that end the process on some input, and that counted as changing nothing there:
    /// `on_message(Go) of server1: it overflowed its stack; …`. Empty unless the [`Supervision`](host::supervisor::Supervision) asks for that.
    pub passed_over: Vec<String>,
    /// Invariants that never saw anything change.
    pub vacuous_invariants: Vec<String>,
}

/// The coverage of a handler.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct HandlerCoverage {
    /// The type of the node.
    pub node_type: String,
    /// The handler and what it handled: `on_message(RequestVote)`.
    pub handler: String,
    /// The number of different inputs on which it ran.
    pub inputs: u64,
    /// The number of those on which it changed the node or sent something.
    pub effective: u64,
}

impl fmt::Display for Coverage {
    /// Writes one fact per line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.exhausted, self.complete_depth) {
            (true, _) => writeln!(f, "every state within the settings was visited and checked")?,
            (false, Some(depth)) => writeln!(f, "every state up to depth {depth} was visited and checked")?,
            (false, None) => writeln!(f, "some states were visited and checked, no depth completely")?,
        }
        writeln!(f, "partial-order reduction: {}", self.commutation)?;
        if !self.symmetry.is_empty() {
            writeln!(f, "symmetry: {}", self.symmetry)?;
        }
        if !self.faults.is_empty() {
            writeln!(f, "crashes: {}", self.faults)?;
        }
        for (prune, states) in &self.prunes {
            let suspicious = if *states == 0 { " (never: is it what you meant?)" } else { "" };
            writeln!(f, "prune `{prune}` cut {states} states{suspicious}")?;
        }
        for handler in self.handlers.iter().filter(|handler| handler.effective == 0) {
            writeln!(f, "{} of {} ran, but had no effect", handler.handler, handler.node_type)?;
        }
        for message in &self.never_delivered {
            writeln!(f, "never delivered: {message}")?;
        }
        let (types, fields): (Vec<&str>, Vec<&str>) =
            self.ignored_fields.iter().map(String::as_str).partition(|entry| entry.contains(UNDECODABLE));
        types.iter().try_for_each(|sentence| writeln!(f, "{sentence}"))?;
        if !fields.is_empty() {
            let (count, fields) = (fields.len(), fields.join(", "));
            writeln!(f, "{count} {} ignored: {fields}", if count == 1 { "field" } else { "fields" })?;
        }
        for message in &self.unknown_receivers {
            writeln!(f, "sent to an address that no node has: {message}")?;
        }
        for growth in &self.growth {
            writeln!(f, "growing: {growth}")?;
        }
        if let Some(field) = &self.most_varied {
            writeln!(f, "fastest-growing field: {field}")?;
        }
        for fatal in &self.passed_over {
            writeln!(f, "skipped as a no-op: {fatal}")?;
        }
        for invariant in &self.vacuous_invariants {
            writeln!(f, "invariant `{invariant}` is vacuous: nothing that it reads ever changes")?;
        }
        Ok(())
    }
}

impl From<Verdict> for Results {
    /// Returns the results of a search that visited no state.
    fn from(verdict: Verdict) -> Self {
        let (stats, coverage) = (Stats::default(), Coverage::default());
        Self { verdict, trace: None, goal_states: Vec::new(), missed: None, stats, coverage }
    }
}

impl fmt::Display for Stats {
    /// Writes `81 states, depth 12, 324 steps, 20 handler calls, 0.01 s (8100 states/s), 37 bytes/state`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, depth {}", counted(self.states, "state"), grouped(self.depth.into()))?;
        if self.probes > 0 {
            write!(f, ", {}", counted(self.probes, "random walk"))?;
        }
        let (steps, calls) = (counted(self.generated, "step"), counted(self.handler_calls, "handler call"));
        write!(f, ", {steps}, {calls}, {}", seconds(self.elapsed))?;
        // The rate of a very short search is meaningless.
        if self.elapsed.as_millis() >= 10 {
            write!(f, " ({} states/s)", rough(self.states_per_second()))?;
        }
        // Walks keep no states.
        if self.states >= 1000 && self.probes == 0 {
            write!(f, ", {:.0} bytes/state", self.bytes_per_state())?;
        }
        Ok(())
    }
}
