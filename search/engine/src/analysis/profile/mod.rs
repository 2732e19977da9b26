//! Measures how many of a system's states are due to each field, timer and message.

mod count;
mod parts;
mod repeats;

use std::fmt;

use count::States;
use framework::order;
use parts::{Candidate, Catalog};

use crate::config::Config;
use crate::model::state::State;
use crate::results::Results;
use crate::settings::Settings;
use crate::strategy::bfs::Bfs;
use crate::strategy::engine::Engine;
use framework::testing::{Predicate, guard};

/// The causes of the number of states of a system.
#[derive(Clone, Debug)]
pub struct Profile {
    /// The number of states that the search has visited.
    pub states: u64,
    /// The fields, timers and messages that were left out, the one with the greatest saving first.
    pub rows: Vec<ProfileRow>,
    /// The messages that have another effect when they arrive twice in a row, by type of node and kind.
    pub repeats: Vec<Repeat>,
    /// The search that visited the states. Unless it is exhausted, they are only a part of all states.
    pub search: Results,
}

/// The saving if one thing is left out of the states.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProfileRow {
    /// The field, timer or message that is left out.
    pub item: ProfileItem,
    /// The number of different values (timers, messages) that occurred.
    pub distinct: u64,
    /// The number of states that remain without it.
    pub without: u64,
    /// For integers and collections, some bounds with the number of states in which no value (no length) is larger.
    pub bounds: Vec<(u64, u64)>,
}

/// A kind of message for which a second delivery, right after the first, changes the node again.
///
/// The network of the model repeats messages, so a handler that treats a copy as a new message is usually wrong. It can
/// also be right: a leader that backs up by one with every rejection does so for a repeated one as well, and only
/// causes more states.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repeat {
    /// The type of the nodes that receive it.
    pub node_type: String,
    /// The kind of the message.
    pub message: String,
    /// The number of deliveries that changed a node and were repeated: pairs of a component and a message.
    pub repeated: u64,
    /// The number of second deliveries that changed the node again.
    pub changed: u64,
    /// An example: the event, its effect, and the effect of its repetition.
    pub example: String,
}

/// A part of a system that causes states.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProfileItem {
    /// A field of all nodes of a type.
    Field {
        /// The type of the nodes.
        node_type: String,
        /// The path of the field: `log`, or `client.retries`.
        path: String,
    },
    /// The pending timers of a kind, of all nodes of a type.
    Timer {
        /// The type of the nodes.
        node_type: String,
        /// The kind of the timers.
        kind: String,
    },
    /// The messages of a kind.
    Message {
        /// The kind.
        kind: String,
    },
}

impl fmt::Display for ProfileItem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Field { node_type, path } => write!(f, "{node_type}.{path}"),
            Self::Timer { node_type, kind } => write!(f, "timer {kind} of {node_type}"),
            Self::Message { kind } => write!(f, "message {kind}"),
        }
    }
}

impl ProfileRow {
    /// Returns advice for an item that causes at least every second state and has more than two values.
    pub fn advice(&self, states: u64) -> Option<&'static str> {
        if self.without.saturating_mul(2) > states || self.distinct <= 2 {
            return None;
        }
        Some(match (&self.item, self.bounds.is_empty()) {
            (ProfileItem::Field { .. }, false) => {
                "if no handler depends on it, remove it; otherwise keep it small, or prune states in which it is large"
            }
            (ProfileItem::Field { .. }, true) => {
                "if no handler depends on it, or it can be derived from other fields, remove it"
            }
            (ProfileItem::Timer { .. }, _) => "set it only if none is pending, and without a number in it",
            (ProfileItem::Message { .. }, _) => {
                "send it only if it has new content, and without a counter in it"
            }
        })
    }
}

/// Finds the fields, timers and messages that cause state explosion.
///
/// It omits one of them at a time from the visited states, and counts the distinct states that remain. See "State
/// explosion" in `docs/searching.md`.
///
/// Invariants, monitors, goals and stuck states of the settings are ignored; prunes and budgets apply as always.
pub fn of(start: &State, settings: &Settings, assumptions: &[Predicate]) -> Profile {
    let settings = Settings {
        invariants: Vec::new(),
        step_invariants: Vec::new(),
        monitors: Vec::new(),
        goals: Vec::new(),
        stuck: None,
        symmetry: false,
        ..settings.clone()
    };
    let starts = std::slice::from_ref(start);
    let config = Config::new(&settings, starts, assumptions);
    let starts = &State::with_crashes_in_init(starts, &config);
    let engine = match Engine::new(starts, &config) {
        Ok(engine) => engine,
        Err(search) => {
            return Profile { states: 0, rows: Vec::new(), repeats: Vec::new(), search: *search };
        }
    };
    let mut bfs = Bfs::new(engine);
    let ending = bfs.run(starts);
    // Values come from student code in `Serialize`, and kinds from `Debug`.
    let visited = States::of(&bfs);
    let rows = guard::catch(|| rows(&bfs, start, &visited)).unwrap_or_default();
    let repeats = guard::catch(|| repeats::repeats(&bfs.engine.space, start, &visited)).unwrap_or_default();
    let states = bfs.states;
    Profile { states, rows, repeats, search: bfs.finish(ending, starts) }
}

fn rows(bfs: &Bfs<'_>, start: &State, states: &States) -> Vec<ProfileRow> {
    let catalog = Catalog::of(&bfs.engine.space, start, states);
    let row = |candidate: &Candidate| {
        let classes = catalog.classes_without(candidate);
        ProfileRow {
            item: candidate.item.clone(),
            distinct: candidate.distinct,
            without: states.count_distinct(&classes),
            bounds: catalog.bounds(candidate, states),
        }
    };
    let guarded = |candidate: &Candidate| guard::catch(|| row(candidate)).ok();
    let mut rows: Vec<ProfileRow> =
        bfs.engine.pool.map(false, &catalog.candidates, guarded).into_iter().flatten().collect();
    order::sort_by(&mut rows, |a, b| (a.without, &a.item).cmp(&(b.without, &b.item)));
    rows
}
