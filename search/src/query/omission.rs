//! The omissions of a search that found no failure.

use std::fmt;

use framework::testing::Delivery;
use trace::numbers::counted;

use super::Query;
use super::report::Details;
use crate::results::{Budget, Results, Verdict};

/// Something about which a pass says nothing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Omission {
    /// Walks sampled the executions, and the checks of state invariants and handlers in them.
    Sampled,
    /// The states after this many.
    States(u64),
    /// The states beyond this depth.
    Depth(u32),
    /// The successors of the states that the prune with this name cut.
    Pruned(String),
    /// The events of links or timers that are switched off.
    SwitchedOff,
    /// The executions with more crashes than this, or with a write that a crash loses or tears.
    Crashes(u16),
    /// A field that serde skips, so that states which differ in it count as one.
    SkippedField(String),
    /// A sentence on a type that cannot be decoded. Its values are searched as they are, and cannot be deployed.
    Undecodable(String),
    /// A property that applied to no node; an invariant that applied to none that ever changed; a history variable that asks for a type
    /// which the system lacks; a leads-to whose trigger never holds.
    Vacuous(String),
    /// The states that violate the assumption with this name.
    Assumed(String),
    /// In the checks of deadlock and liveness, the executions that lose more messages than this.
    Losses(u16),
    /// A required liveness property that the strategy or the options cannot check.
    Unchecked(String),
    /// In the check of linearizability, the executions in which a client handles an event between two commands; see
    /// [`Pace`](framework::testing::Pace).
    IdleClients,
    /// A behavior of existing code that its adapter does not model, such as other orders of async tasks.
    Unmodeled(String),
}

impl Omission {
    /// Returns whether it points to a mistake in the model, and so fails a [strict](Query::strict) query.
    pub fn is_suspicious(&self) -> bool {
        matches!(self, Self::SkippedField(_) | Self::Vacuous(_) | Self::Unchecked(_))
    }

    /// Returns the line of a report for some omissions, unless there are none.
    pub fn line<'a>(omissions: impl IntoIterator<Item = &'a Self>) -> Option<String> {
        let mut parts = Vec::new();
        let omissions: Vec<&Self> = omissions.into_iter().collect();
        for group in omissions.chunk_by(|a, b| a.listed().zip(b.listed()).is_some_and(|(a, b)| a.0 == b.0)) {
            let names: Vec<&str> = group.iter().filter_map(|omission| Some(omission.listed()?.1)).collect();
            parts.push(match group[0].listed() {
                Some((heading, _)) if group.len() > 1 => format!("{heading} `{}`", names.join("`, `")),
                _ => group[0].to_string(),
            });
        }
        (!parts.is_empty()).then(|| format!("left out: {}", parts.join("; ")))
    }

    /// Returns the heading under which several of its kind are listed, and its name in that list.
    fn listed(&self) -> Option<(&'static str, &str)> {
        match self {
            Self::Pruned(name) => Some(("states after", name)),
            Self::Vacuous(name) => Some(("properties that applied to nothing:", name)),
            _ => None,
        }
    }
}

impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sampled => f.write_str("executions that were not sampled"),
            Self::States(states) => write!(f, "all but the first {}", counted(*states, "state")),
            Self::Depth(depth) => write!(f, "states beyond depth {depth}"),
            Self::Pruned(prune) => write!(f, "states after `{prune}`"),
            Self::SwitchedOff => f.write_str("links and timers that are switched off"),
            Self::Crashes(0) => f.write_str("crashes"),
            Self::Crashes(count) => {
                write!(f, "crashes beyond {count}, and any inside `persist`, which is atomic and immediate")
            }
            Self::SkippedField(field) => write!(f, "the field `{field}`, which serde skips"),
            Self::Undecodable(sentence) => write!(f, "decoding ({sentence})"),
            Self::Vacuous(name) => write!(f, "the property `{name}`, which applied to nothing"),
            Self::Assumed(name) => write!(f, "states that violate the assumption `{name}`"),
            Self::Losses(0) => f.write_str("lost messages, for liveness"),
            Self::Losses(count) => write!(f, "lost messages beyond {count}, for liveness"),
            Self::IdleClients => f.write_str("events of a client between its commands"),
            Self::Unmodeled(behavior) => f.write_str(behavior),
            Self::Unchecked(name) => {
                write!(
                    f,
                    "the property `{name}`, which needs a plain breadth-first search that no prune cuts short"
                )
            }
        }
    }
}

/// Lists the omissions of a query's main search.
pub(super) fn of(query: &Query, results: &Results, details: &Details) -> Vec<Omission> {
    let Results { verdict, stats, coverage, .. } = results;
    let mut omissions = Vec::from_iter(match verdict {
        Verdict::BudgetSpent(_) if query.strategy.samples() => Some(Omission::Sampled),
        Verdict::BudgetSpent(Budget::Depth) => Some(Omission::Depth(stats.depth)),
        Verdict::BudgetSpent(_) => Some(Omission::States(stats.states)),
        _ => None,
    });
    let cutting = coverage.prunes.iter().skip(query.assumptions.len()).filter(|(_, states)| *states > 0);
    omissions.extend(cutting.map(|(prune, _)| Omission::Pruned(prune.clone())));
    omissions.extend(query.assumptions.iter().map(|it| Omission::Assumed(it.name().to_owned())));
    omissions.extend(query.unchecked.iter().cloned().map(Omission::Unchecked));
    if query.settings.stuck.is_some() || !query.liveness.is_empty() {
        omissions.push(Omission::Losses(query.losses.unwrap_or(0)));
    }
    omissions.extend((query.settings.delivery != Delivery::default()).then_some(Omission::SwitchedOff));
    omissions.push(Omission::Crashes(query.settings.faults.max_crashes()));
    omissions.extend(coverage.ignored_fields.iter().cloned().map(|entry| {
        if details.undecodable.contains(&entry) {
            Omission::Undecodable(entry)
        } else {
            Omission::SkippedField(entry)
        }
    }));
    omissions.extend(coverage.vacuous_invariants.iter().cloned().map(Omission::Vacuous));
    omissions
}
