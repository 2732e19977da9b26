//! The attempt to exhaust the query's own system, by one reduced breadth-first search that pauses for the other attempts.

use super::attempt::{Applies, Attempt, Cost, is_final};
use super::progress::Progress;
use crate::query::allocation::{FIRST_STEPS, Turn};
use crate::query::ledger::OWN;
use crate::query::omission::Omission;
use crate::query::report::Report;
use crate::query::{Query, Strategy};
use crate::results::{Budget, Verdict};

pub(super) struct Exhaustive {
    /// Whether the reduction begins only once it pays.
    reduces_late: bool,
    /// Without a limit of the user's, it may go as far as the default search, so that choosing `auto` loses no proof.
    plain_states: Option<u64>,
    /// Whether some property has applied to nothing so far. Otherwise a strict query needs no long search after a proof on weaker links.
    has_idle_property: bool,
    has_ended: bool,
}

impl Exhaustive {
    pub(super) fn new(query: &Query, reduces_late: bool) -> Self {
        let plain_states = (reduces_late && query.is_unlimited()).then_some(query.default_limit());
        Self { reduces_late, plain_states, has_idle_property: false, has_ended: false }
    }
}

impl Attempt for Exhaustive {
    fn applies(&self, progress: &Progress) -> Applies {
        if self.has_ended || progress.totals.is_complete(OWN) { Applies::No } else { Applies::InTurn }
    }

    /// Leaves half of the budget to the other attempts, or a third if the walks reach nothing new.
    fn next_turn(&mut self, progress: &Progress, left: u64) -> Option<Turn> {
        self.has_idle_property =
            progress.ledger.omissions().iter().any(|it| matches!(it, Omission::Vacuous(_)));

        let is_growing = progress.totals.is_growing(OWN);
        let for_others = if is_growing { left / 2 } else { left.saturating_sub(FIRST_STEPS) / 3 };
        Some(Turn { system: OWN, strategy: Strategy::Bfs, states: left - for_others, round: 0 })
    }

    fn adapt(&self, _: Turn, query: &mut Query) {
        query.reduce = true;
        query.weakens = true;
        query.sought.clone_from(&query.reachable);
        query.strict &= self.has_idle_property;
        query.plain_states = self.plain_states;
        query.reduces_late = self.reduces_late;
    }

    fn pauses(&self) -> bool {
        true
    }

    /// Walks need little memory, so they continue when this search has filled it.
    fn settles(&self, verdict: &Verdict) -> bool {
        is_final(verdict) && *verdict != Verdict::BudgetSpent(Budget::Memory)
    }

    /// Its pauses have reported its work.
    fn cost(&self, turn: Turn, report: &Report) -> Cost {
        Cost { work: 0, states: report.results.stats.states.min(turn.states) }
    }

    fn record(&mut self, _: Turn, _: Option<&Report>) {
        self.has_ended = true;
    }
}
