//! One way to decide a query, to which the [scheduler](super::scheduler) gives turns.

use super::progress::Progress;
use crate::query::Query;
use crate::query::allocation::Turn;
use crate::query::report::Report;
use crate::results::{Budget, Verdict};
use crate::strategy::work::Work;

/// Whether an attempt has a search to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Applies {
    /// It has one that comes before those of attempts which share their time.
    First,
    /// It has one, and gets as much time as the other attempts with this answer.
    InTurn,
    No,
}

/// The cost of a search.
pub(super) struct Cost {
    /// The states or steps that it takes from the query's budget.
    pub(super) states: u64,
    /// The time by which it puts its attempt behind the others.
    pub(super) work: Work,
}

impl Cost {
    /// Returns the cost of the states that a search has visited.
    pub(super) fn of(turn: Turn, report: &Report) -> Self {
        // Even walks that cannot take a step must yield to other attempts.
        let work = report.details.remarks.work.max(turn.states);
        Self { states: report.results.stats.states, work }
    }
}

/// A series of searches of one kind.
pub(super) trait Attempt {
    /// Returns whether it has a search to run now.
    fn applies(&self, progress: &Progress) -> Applies;

    /// Returns its next search, with a budget of at most `left`. With `None`, the scheduler chooses an attempt again.
    fn next_turn(&mut self, progress: &Progress, left: u64) -> Option<Turn>;

    /// Changes the query of that search, beyond the strategy and the budget of its turn.
    fn adapt(&self, turn: Turn, query: &mut Query);

    /// Returns whether its search pauses between rounds, so that other attempts get their turns meanwhile. Only a breadth-first search of
    /// the query's own system can.
    fn pauses(&self) -> bool {
        false
    }

    /// Returns whether a verdict of its search settles the whole query, so that no further search runs.
    fn settles(&self, verdict: &Verdict) -> bool {
        is_final(verdict)
    }

    /// Returns what its search has cost.
    fn cost(&self, turn: Turn, report: &Report) -> Cost {
        Cost::of(turn, report)
    }

    /// Takes the report of its search, or `None` if the system could not be built.
    fn record(&mut self, _turn: Turn, _report: Option<&Report>) {}
}

/// Returns whether a verdict is a finding, or a reason to stop that every other search would meet too.
pub(super) fn is_final(verdict: &Verdict) -> bool {
    !matches!(
        verdict,
        Verdict::Exhausted | Verdict::BudgetSpent(Budget::States | Budget::Depth | Budget::Probes)
    )
}
