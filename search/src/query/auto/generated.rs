//! The attempt to find a failure in the systems that a lab generates, or else to exhaust them. An [`Allocation`] orders their searches.

use super::attempt::{Applies, Attempt, Cost};
use super::progress::Progress;
use crate::query::allocation::{self, Allocation, Turn};
use crate::query::report::Report;
use crate::query::{Query, Strategy};

pub(super) struct Generated {
    pub(super) allocation: Allocation,
    /// Whether its breadth-first searches are reduced.
    reduces: bool,
    /// Whether it has stopped coming first, and so has begun to share its time.
    has_yielded: bool,
}

impl Generated {
    pub(super) fn new(reduces: bool) -> Self {
        Self { allocation: Allocation::new(u64::MAX), reduces, has_yielded: false }
    }
}

impl Attempt for Generated {
    /// New systems and growing ones come first. A lab that never runs out of them gets the whole budget.
    fn applies(&self, _: &Progress) -> Applies {
        if self.allocation.has_shares() {
            Applies::First
        } else if self.allocation.has_reserve() {
            Applies::InTurn
        } else {
            Applies::No
        }
    }

    fn next_turn(&mut self, progress: &Progress, left: u64) -> Option<Turn> {
        self.has_yielded |= !self.allocation.has_shares();

        let turn = self.allocation.next_within(left)?;
        let is_needed = match turn.strategy {
            Strategy::Bfs => !progress.totals.is_complete(turn.system),
            _ => progress.totals.needs_walks(turn.system),
        };
        is_needed.then_some(turn)
    }

    fn adapt(&self, turn: Turn, query: &mut Query) {
        query.reduce |= self.reduces && turn.strategy == Strategy::Bfs;
    }

    /// Work counts once it shares its time. Otherwise the own system could spend the rest of the budget on catching up.
    fn cost(&self, turn: Turn, report: &Report) -> Cost {
        let Cost { states, work } = Cost::of(turn, report);
        Cost { states: allocation::charge(states), work: if self.has_yielded { work } else { 0 } }
    }

    fn record(&mut self, turn: Turn, report: Option<&Report>) {
        match report {
            Some(report) => self.allocation.record(turn, report),
            None => self.allocation.skip(),
        }
    }
}
