//! A goal that a search has missed: the nearest state, the parts that do not hold there, and the obstacles.

use framework::sorted::SortedMap;
use framework::testing::{Event, Outcome};
use serde::Serialize;

use crate::model::state::State;
use crate::results::Trace;

/// The reasons why a search found no goal: the nearest state, the parts of the goal that fail there, and the obstacles.
///
/// See "Missed goals" in `docs/predicates.md`.
#[derive(Clone, Debug)]
pub struct Missed {
    /// The near miss of each goal, in the order of the settings.
    pub goals: Vec<NearMiss>,
    /// The obstacles that do not depend on the goal.
    pub obstacles: Obstacles,
}

/// The nearest that a search came to a goal.
#[derive(Clone, Debug)]
pub struct NearMiss {
    /// The name of the goal.
    pub goal: String,
    /// The way to the nearest state: the one with the fewest missing parts; of those, the one in which they are nearest
    /// to holding; of those, one in which nothing can change any more; of those, the one with the least depth; and of
    /// those, the first by content.
    pub trace: Trace,
    /// The nearest state.
    pub state: State,
    /// The number of states that are equally near.
    pub states: u64,
    /// Whether nothing can change any more in the nearest state.
    pub at_rest: bool,
    /// The parts that have to hold: each conjunct, and for a property of every node, each node.
    pub parts: Vec<GoalPart>,
}

/// A condition that has to hold for a goal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GoalPart {
    /// The name: `client1: all clients are done`.
    pub name: String,
    /// The outcome in the nearest state; `None` if the part does not apply there, because the node is down.
    pub nearest: Option<Outcome>,
    /// The number of states in which it was evaluated.
    pub asked: u64,
    /// The number of states in which it holds.
    pub holds: u64,
}

impl GoalPart {
    /// Returns whether it does not hold in the nearest state.
    pub fn is_missing(&self) -> bool {
        self.nearest.as_ref().is_some_and(|outcome| !outcome.is_ok())
    }
}

impl NearMiss {
    /// Returns the parts that do not hold in the nearest state.
    pub fn missing(&self) -> impl Iterator<Item = &GoalPart> {
        self.parts.iter().filter(|part| part.is_missing())
    }

    /// Returns all events from the initial state of the system to the nearest state, including those before the search
    /// started.
    pub fn history(&self) -> Vec<Event> {
        self.state.history()
    }
}

/// Events that did not happen in a search, with the reason. Not every one is a mistake, but the reason for a missed
/// goal is often among them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Obstacles {
    /// Links that the settings switch off, with the number of different messages sent over them, by kind.
    pub held_messages: Vec<Held>,
    /// Nodes whose timers the settings switch off, with the number of different timers that were pending, by kind.
    pub held_timers: Vec<Held>,
    /// Kinds of messages that were sent over an open link, but not delivered: `RequestVote from server1 to server2`.
    pub never_delivered: Vec<String>,
    /// Kinds of timers that were set and might fire, but did not: `Election of server1`.
    pub never_fired: Vec<String>,
    /// Handlers that ran but never had an effect: `on_message(Append) of Server`.
    pub without_effect: Vec<String>,
    /// Kinds of messages that the lab declares but that were never sent.
    pub never_sent: Vec<String>,
    /// Kinds of timers that the lab declares but that were never set. One that an earlier stage set and lost or cancelled is among them.
    pub never_set: Vec<String>,
    /// Prunes with the number of states that they cut.
    pub prunes: Vec<(String, u64)>,
}

/// Messages or timers that a setting held back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Held {
    /// The link or the node: `server1 → server2`, or `server1`.
    pub place: String,
    /// The number of different messages or timers of each kind; in a random search the sum over all probes.
    pub kinds: Vec<(String, u64)>,
}

impl Held {
    pub(crate) fn new(place: String, kinds: SortedMap<String, u64>) -> Self {
        Self { place, kinds: kinds.into_iter().collect() }
    }
}
