//! The attempt to find a failure of the query's own system by guided walks.
//!
//! After a short first search, each turn continues the campaigns of the one before. Together they are the very search that the strategy
//! `guided` would run, unless the walks are [modest](Walks::is_modest).

use std::ops::Range;

use framework::testing::Links;

use super::attempt::{Applies, Attempt, Cost};
use super::progress::Progress;
use crate::query::Query;
use crate::query::allocation::{FIRST_STEPS, Turn};
use crate::query::ledger::OWN;
use crate::query::report::Report;
use crate::strategy::guided;
use crate::strategy::work::{MONITORED_STEP, RELIABLE_WALK_STEP, Work};

/// The work after which walks yield to a proof. Most bugs that they can find show sooner, and most checks are of correct code.
const PATIENCE: Work = 8_000_000;

/// The factor by which their work counts from then on.
const LATE_WEIGHT: Work = 4;

pub(super) struct Walks {
    /// The work that they get in a fallback, where they do not yield.
    limit: Option<Work>,
    /// The least work of a step.
    step: Work,
    /// The work of the turns so far.
    work: Work,
    has_begun: bool,
    may_crash: bool,
    /// Whether they yield to a proof from the start, in short turns. Walks gain most from losses and crashes.
    is_modest: bool,
    /// The campaigns of the latest turn.
    campaigns: Range<u64>,
}

impl Walks {
    pub(super) fn new(query: &Query, limit: Option<Work>) -> Self {
        let is_monitored = query.settings.monitors.iter().any(|monitor| monitor.history().is_none());
        let step = if is_monitored && limit.is_none() { MONITORED_STEP } else { 0 };
        let may_crash = !query.settings.faults.is_off();
        Self { limit, step, work: 0, has_begun: false, may_crash, is_modest: false, campaigns: 0..0 }
    }

    /// Returns whether they are modest, given a report that shows the links.
    fn is_modest_after(&self, report: &Report) -> bool {
        self.limit.is_none() && !self.may_crash && report.ledger.links.contains(&Links::ReliableFifo)
    }

    fn work_of(&self, turn: Turn, report: &Report) -> Work {
        let steps: u64 = report.details.paces.iter().map(|pace| pace.states).sum();
        let step = if self.is_modest_after(report) { self.step.max(RELIABLE_WALK_STEP) } else { self.step };
        Cost::of(turn, report).work.max(steps * step)
    }
}

impl Attempt for Walks {
    fn applies(&self, progress: &Progress) -> Applies {
        if !self.has_begun {
            Applies::First
        } else if progress.totals.needs_walks(OWN) && self.limit.is_none_or(|limit| self.work < limit) {
            Applies::InTurn
        } else {
            Applies::No
        }
    }

    fn next_turn(&mut self, progress: &Progress, left: u64) -> Option<Turn> {
        let first_turn = Turn::first(OWN, left);
        if !self.has_begun {
            self.has_begun = true;
            return Some(first_turn);
        }

        // Several campaigns let threads work side by side, but delay the breadth-first search.
        let finished = self.campaigns.end;
        self.campaigns = finished..finished + 1 + finished / 3;
        let steps = 1 + self.campaigns.clone().map(guided::length).sum::<u64>();

        // A whole campaign would take longer than many proofs.
        let allowed =
            if self.is_modest { FIRST_STEPS.max(progress.totals.walked(OWN) / 4) } else { u64::MAX };
        Some(Turn { states: steps.min(allowed).min(left), ..first_turn })
    }

    fn adapt(&self, _: Turn, query: &mut Query) {
        query.first_campaign = self.campaigns.start;
    }

    fn cost(&self, turn: Turn, report: &Report) -> Cost {
        let mut work = self.work_of(turn, report);
        if self.limit.is_none() && (self.is_modest_after(report) || self.work + work > PATIENCE) {
            work *= LATE_WEIGHT;
        }

        // Otherwise walks that cannot take a step would never spend the budget.
        Cost { states: turn.states, work }
    }

    fn record(&mut self, turn: Turn, report: Option<&Report>) {
        self.work += report.map_or(0, |report| self.work_of(turn, report));
        self.is_modest = report.is_some_and(|report| self.is_modest_after(report));
    }
}
