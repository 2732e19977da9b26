//! Tracks how far a search gets with something that a lab cares about, such as a membership change.

use std::fmt::Debug;

use crate::address::Address;
use crate::testing::view::View;

/// Sees the nodes of the states that a search checks, and words what it has seen. Unlike a goal, it needs no search of its own.
#[doc(hidden)]
pub trait Tracker: Debug + Send + Sync {
    /// Notes the state of one node, and must read no other. It may get a state more than once, and on any thread.
    fn observe(&self, view: &View<'_>, node: Address);

    /// Describes what it has seen: in the user's own system, or with `has_generated` also in others.
    fn progress(&self, has_generated: bool) -> Tracked;
}

/// The lines that a [`Tracker`] adds to the report of a search.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tracked {
    /// The lines on how far the search got.
    pub lines: Vec<String>,
    /// The warnings about what it was meant to check, but never reached.
    pub warnings: Vec<String>,
    /// A requested behavior that occurred in no state. It makes the search inconclusive.
    pub missed: Option<String>,
}
