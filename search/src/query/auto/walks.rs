//! The attempt to find a failure of the query's own system by guided walks.
//!
//! After a short first search, each turn continues the campaigns of the one before. Together they are the very search that the strategy
//! `guided` would run.

use std::ops::Range;

use super::attempt::{Applies, Attempt, Cost};
use super::progress::Progress;
use crate::query::Query;
use crate::query::allocation::Turn;
use crate::query::ledger::OWN;
use crate::query::report::Report;
use crate::strategy::guided;

#[derive(Default)]
pub(super) struct Walks {
    has_begun: bool,
    /// The campaigns of the latest turn.
    campaigns: Range<u64>,
}

impl Attempt for Walks {
    fn applies(&self, progress: &Progress) -> Applies {
        if !self.has_begun {
            Applies::First
        } else if progress.totals.needs_walks(OWN) {
            Applies::InTurn
        } else {
            Applies::No
        }
    }

    fn next_turn(&mut self, _: &Progress, left: u64) -> Option<Turn> {
        let first_turn = Turn::first(OWN, left);
        if !self.has_begun {
            self.has_begun = true;
            return Some(first_turn);
        }

        // Several campaigns let threads work side by side, but delay the breadth-first search.
        let finished = self.campaigns.end;
        self.campaigns = finished..finished + 1 + finished / 3;
        let steps = 1 + self.campaigns.clone().map(guided::length).sum::<u64>();
        Some(Turn { states: steps.min(left), ..first_turn })
    }

    fn adapt(&self, _: Turn, query: &mut Query) {
        query.first_campaign = self.campaigns.start;
    }

    fn cost(&self, turn: Turn, report: &Report) -> Cost {
        // Otherwise walks that cannot take a step would never spend the budget.
        Cost { states: turn.states, ..Cost::of(turn, report) }
    }
}
