//! Changes to a run at fixed times: partitions, crashes, clocks, rates.

use std::fmt;
use std::time::Duration;

use framework::Address;
use framework::order;
use serde::{Deserialize, Serialize};

use crate::chance::Rate;
use crate::clock::ClockRate;
use crate::latency::Latency;
use crate::network::{Network, Scope};

/// A change to the network or to a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Action {
    /// [`Network::partition`].
    Partition(Vec<Vec<Address>>),
    /// [`Network::split`].
    Split(Vec<Vec<Address>>),
    /// Cuts one node off, in both directions.
    Isolate(Address),
    /// Cuts one direction of a link.
    CutLink {
        /// The sender.
        from: Address,
        /// The receiver.
        to: Address,
    },
    /// Restores one direction of a link.
    MendLink {
        /// The sender.
        from: Address,
        /// The receiver.
        to: Address,
    },
    /// [`Network::heal`].
    Heal,
    /// A node crashes; ignored if it is down.
    Crash(Address),
    /// A node crashes in the next handler in which it matters; see
    /// [`Run::crash_in_handler`](crate::Run::crash_in_handler).
    CrashInHandler {
        /// The node.
        node: Address,
        /// The number of the handler's call of persist before which it crashes, from 0.
        persist: usize,
    },
    /// A node restarts; ignored if it is up.
    Restart(Address),
    /// A node stands still, like a process that is stopped: it handles nothing, and messages to it wait.
    Pause(Address),
    /// A paused node continues; ignored if it was not paused.
    Resume(Address),
    /// A node's clock runs faster or slower from now on.
    ClockRate {
        /// The node.
        node: Address,
        /// The new rate.
        rate: ClockRate,
    },
    /// [`Network::deliver_rate`].
    DeliverRate {
        /// The messages.
        scope: Scope,
        /// The probability that they arrive.
        rate: Rate,
    },
    /// [`Network::duplicate_rate`].
    DuplicateRate {
        /// The messages.
        scope: Scope,
        /// The probability that they arrive twice.
        rate: Rate,
    },
    /// [`Network::hold_back`].
    HoldBack {
        /// The messages.
        scope: Scope,
        /// The probability that they are held back.
        rate: Rate,
        /// The longest additional time.
        at_most: Duration,
    },
    /// [`Network::latency`].
    Latency {
        /// The messages.
        scope: Scope,
        /// Their latency.
        latency: Latency,
    },
    /// [`Network::timers`].
    Timers(bool),
    /// [`Network::node_timers`].
    NodeTimers {
        /// The node.
        node: Address,
        /// Whether its timers fire.
        on: bool,
    },
    /// Only adds a note to the trace.
    Note(String),
}

impl Action {
    /// Changes the network. Actions on nodes do not change it: a run performs them itself.
    pub fn apply<'a>(&self, network: &'a mut Network) -> &'a mut Network {
        fn slices(groups: &[Vec<Address>]) -> impl Iterator<Item = &[Address]> {
            groups.iter().map(Vec::as_slice)
        }
        match self {
            Self::Partition(groups) => network.partition(slices(groups)),
            Self::Split(groups) => network.split(slices(groups)),
            Self::Isolate(node) => network.node(*node, false),
            Self::CutLink { from, to } => network.link(*from, *to, false),
            Self::MendLink { from, to } => network.link(*from, *to, true),
            Self::Heal => network.heal(),
            Self::DeliverRate { scope, rate } => network.deliver_rate(*scope, *rate),
            Self::DuplicateRate { scope, rate } => network.duplicate_rate(*scope, *rate),
            Self::HoldBack { scope, rate, at_most } => network.hold_back(*scope, *rate, *at_most),
            Self::Latency { scope, latency } => network.latency(*scope, *latency),
            Self::Timers(on) => network.timers(*on),
            Self::NodeTimers { node, on } => network.node_timers(*node, *on),
            Self::Crash(_)
            | Self::CrashInHandler { .. }
            | Self::Restart(_)
            | Self::Pause(_)
            | Self::Resume(_)
            | Self::ClockRate { .. }
            | Self::Note(_) => network,
        }
    }

    /// The addresses in it.
    pub fn addresses(&self) -> Vec<Address> {
        match self {
            Self::Partition(groups) | Self::Split(groups) => groups.iter().flatten().copied().collect(),
            Self::Isolate(node)
            | Self::Crash(node)
            | Self::CrashInHandler { node, .. }
            | Self::Restart(node)
            | Self::Pause(node)
            | Self::Resume(node)
            | Self::ClockRate { node, .. }
            | Self::NodeTimers { node, .. } => vec![*node],
            Self::CutLink { from, to } | Self::MendLink { from, to } => vec![*from, *to],
            Self::DeliverRate { scope, .. }
            | Self::DuplicateRate { scope, .. }
            | Self::HoldBack { scope, .. }
            | Self::Latency { scope, .. } => scope.addresses().collect(),
            Self::Heal | Self::Timers(_) | Self::Note(_) => Vec::new(),
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fn groups(groups: &[Vec<Address>]) -> String {
            let words =
                |group: &Vec<Address>| group.iter().map(Address::to_string).collect::<Vec<_>>().join(" ");
            groups.iter().map(words).collect::<Vec<_>>().join(" | ")
        }
        let on_off = |on: &bool| if *on { "on" } else { "off" };
        match self {
            Self::Partition(sides) => write!(f, "partition: {}", groups(sides)),
            Self::Split(sides) => write!(f, "split: {}", groups(sides)),
            Self::Isolate(node) => write!(f, "{node} is cut off"),
            Self::CutLink { from, to } => write!(f, "the link from {from} to {to} is cut"),
            Self::MendLink { from, to } => write!(f, "the link from {from} to {to} works again"),
            Self::Heal => f.write_str("all links work again"),
            Self::Crash(node) => write!(f, "crash {node}"),
            Self::CrashInHandler { node, persist } => {
                write!(f, "crash {node} in a handler, before persist number {}", persist + 1)
            }
            Self::Restart(node) => write!(f, "restart {node}"),
            Self::Pause(node) => write!(f, "pause {node}"),
            Self::Resume(node) => write!(f, "resume {node}"),
            Self::ClockRate { node, rate } => {
                write!(f, "the clock of {node} runs at {rate} times the normal speed")
            }
            Self::DeliverRate { scope, rate } => write!(f, "{scope} arrive at a rate of {rate}"),
            Self::DuplicateRate { scope, rate } => write!(f, "{scope} arrive twice at a rate of {rate}"),
            Self::HoldBack { scope, rate, at_most } => {
                write!(f, "{scope} are held back for up to {at_most:?} at a rate of {rate}")
            }
            Self::Latency { scope, latency } => write!(f, "{scope} take {latency}"),
            Self::Timers(on) => write!(f, "timers are {}", on_off(on)),
            Self::NodeTimers { node, on } => write!(f, "timers of {node} are {}", on_off(on)),
            Self::Note(text) => f.write_str(text),
        }
    }
}

/// Actions with their times. Actions at the same time happen in the order in which they were added, before any event of
/// that time.
///
/// ```
/// use std::time::Duration;
///
/// use framework::Address;
/// use runner::{Action, Schedule};
///
/// let (a, b, c) = (Address::server(1), Address::server(2), Address::server(3));
/// let schedule = Schedule::new()
///     .at(Duration::from_secs(1), Action::Split(vec![vec![a, b], vec![c]]))
///     .at(Duration::from_secs(3), Action::Crash(a))
///     .at(Duration::from_secs(3), Action::Heal)
///     .at(Duration::from_millis(3500), Action::Restart(a));
/// let lines: Vec<String> = schedule.to_string().lines().map(str::to_owned).collect();
/// assert_eq!(lines, [
///     "1s: split: server1 server2 | server3",
///     "3s: crash server1",
///     "3s: all links work again",
///     "3.5s: restart server1",
/// ]);
/// ```
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "Vec<(Duration, Action)>", into = "Vec<(Duration, Action)>")]
pub struct Schedule {
    // Invariant: sorted by time.
    entries: Vec<(Duration, Action)>,
}

impl Schedule {
    /// A schedule without actions.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds an action at a time since the start of the run.
    #[must_use]
    pub fn at(mut self, at: Duration, action: Action) -> Self {
        let place = self.entries.partition_point(|(earlier, _)| *earlier <= at);
        self.entries.insert(place, (at, action));
        self
    }

    /// All actions with their times, in order.
    pub fn entries(&self) -> &[(Duration, Action)] {
        &self.entries
    }

    /// The number of actions.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether the schedule has no actions.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the actions of both.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        other.entries.into_iter().fold(self, |schedule, (at, action)| schedule.at(at, action))
    }

    /// Returns the actions for whose places `keep` is true.
    pub(crate) fn filtered(&self, mut keep: impl FnMut(usize) -> bool) -> Self {
        let entries =
            self.entries.iter().enumerate().filter(|(i, _)| keep(*i)).map(|(_, entry)| entry.clone());
        Self { entries: entries.collect() }
    }
}

impl FromIterator<(Duration, Action)> for Schedule {
    fn from_iter<I: IntoIterator<Item = (Duration, Action)>>(actions: I) -> Self {
        let mut entries: Vec<(Duration, Action)> = actions.into_iter().collect();
        order::sort_by_key(&mut entries, |(at, _)| *at);
        Self { entries }
    }
}

impl From<Vec<(Duration, Action)>> for Schedule {
    fn from(actions: Vec<(Duration, Action)>) -> Self {
        actions.into_iter().collect()
    }
}

impl From<Schedule> for Vec<(Duration, Action)> {
    fn from(schedule: Schedule) -> Self {
        schedule.entries
    }
}

/// Prints one action a line.
impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.entries.iter().try_for_each(|(at, action)| writeln!(f, "{at:?}: {action}"))
    }
}
