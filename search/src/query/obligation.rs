//! The things that a query must establish, and how far it has got with each.

use serde::Serialize;

use engine::results::{Budget, Results, Verdict};

/// The outcome of a whole query. Where several apply, it is the first in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Conclusion {
    /// A search found one of the [failures](crate::Report::failures).
    Failed,
    /// No visited state satisfies a goal.
    GoalNotFound,
    /// A goal is unreachable from some state.
    Trapped,
    /// An obligation is open, or holds only up to a limit that the query does not accept.
    Undecided,
    /// An omission is [suspicious](crate::Omission::is_suspicious), or weakens a strict query.
    Vacuous,
    /// Every property holds, apart from the [omissions](crate::Report::omissions).
    Passed,
}

/// Something that a query must establish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Obligation {
    /// The kind of property.
    pub kind: ObligationKind,
    /// The name of the property.
    pub name: String,
    /// Whether it is about the executions in which clients also handle events between their commands; see
    /// [`Pace`](framework::testing::Pace).
    pub lazy_clients: bool,
    /// The result of the searches. Of several systems, the one with the weakest result counts.
    #[serde(flatten)]
    pub status: Status,
    /// Whether the property applied to nothing.
    pub vacuous: bool,
}

/// The kind of an [`Obligation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ObligationKind {
    /// No handler or predicate panics, hangs or is nondeterministic. Every query has this one.
    Handlers,
    /// An invariant of states or of steps, or a monitor.
    Invariant,
    /// [`Settings::stuck`](crate::Settings::stuck).
    Deadlock,
    /// [`Liveness::CanFinish`](crate::Liveness::CanFinish).
    CanFinish,
    /// [`Liveness::Eventually`](crate::Liveness::Eventually).
    Livelock,
    /// A leads-to or an "eventually always".
    Liveness,
    /// The [`Healing`](framework::testing::Healing) property of the guidance.
    Healing,
    /// Some state satisfies a goal.
    Goal,
    /// [`Strategy::Auto`](crate::Strategy::Auto) has searched every system that can be drawn.
    Systems,
}

/// The result for an [`Obligation`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "status", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Status {
    /// A search that checked it found a failure.
    Failed,
    /// No visited state satisfies the goal.
    Missed,
    /// The goal is unreachable from some state.
    Trapped,
    /// A search checked it, but a prune or an assumption leaves it open.
    #[non_exhaustive]
    Undecided {
        /// The reason.
        reason: String,
    },
    /// No search has checked it, or that search ran out of memory or was canceled.
    Open,
    /// The options rule out checking it, and an [omission](crate::Omission) says so.
    LeftOut,
    /// It holds in the first states of a breadth-first search.
    #[non_exhaustive]
    UpToStates {
        /// Their number.
        states: u64,
    },
    /// It holds in the executions that walks have sampled.
    Sampled,
    /// It holds up to a depth.
    #[non_exhaustive]
    UpToDepth {
        /// The depth.
        depth: u32,
    },
    /// It holds in every execution of the system, within its faults, prunes, assumptions and budgets.
    Exhausted,
    /// A state satisfies the goal.
    Reached,
}

impl Status {
    /// Returns the scope in which a search without a finding establishes what it has checked.
    pub(super) fn of(results: &Results, is_sampled: bool) -> Self {
        match results.verdict {
            Verdict::BudgetSpent(Budget::Memory) => Self::Open,
            Verdict::Exhausted | Verdict::BudgetSpent(_) if is_sampled => Self::Sampled,
            Verdict::Exhausted => Self::Exhausted,
            Verdict::BudgetSpent(Budget::Depth) => Self::UpToDepth { depth: results.stats.depth },
            Verdict::BudgetSpent(_) => Self::UpToStates { states: results.stats.states },
            _ => Self::Open,
        }
    }

    /// Returns the scope for a property that needs the successors of a state, if a search has this scope and has expanded so many states.
    pub(super) fn of_expanded(&self, states: u64) -> Self {
        match *self {
            Self::UpToDepth { depth } if states > 0 => Self::UpToDepth { depth: depth.saturating_sub(1) },
            Self::UpToDepth { .. } | Self::UpToStates { .. } => Self::UpToStates { states },
            _ => self.clone(),
        }
    }

    /// Orders statuses from the worst to the best, as they are declared.
    pub(super) fn rank(&self) -> (u8, u64) {
        match self {
            Self::Failed => (0, 0),
            Self::Missed => (1, 0),
            Self::Trapped => (2, 0),
            Self::Undecided { .. } => (3, 0),
            Self::Open => (4, 0),
            Self::LeftOut => (5, 0),
            Self::UpToStates { states } => (6, *states),
            Self::Sampled => (7, 0),
            Self::UpToDepth { depth } => (8, (*depth).into()),
            Self::Exhausted => (9, 0),
            Self::Reached => (10, 0),
        }
    }
}
