//! The lengths and the costs of the guided walks of the query's own system.
//!
//! After a short first search, each turn continues the campaigns of the one before. Together they are the very search that the strategy
//! `guided` would run, unless the walks are [modest](Walks::is_modest).

use std::ops::Range;

use framework::testing::Links;

use crate::query::Query;
use crate::query::allocation::{FIRST_STEPS, Turn};
use crate::query::ledger::OWN;
use crate::query::report::Report;
use engine::strategy::guided;
use engine::strategy::work::{MONITORED_STEP, RELIABLE_WALK_STEP, WALK_STEP, Work};

/// The work after which walks yield to a proof. Most bugs that they can find show sooner, and most checks are of correct code.
const PATIENCE: Work = 8_000_000;

/// The factor by which their work counts from then on.
const LATE_WEIGHT: Work = 4;

pub(super) struct Walks {
    /// The least work of a step.
    step: Work,
    /// The work of the turns so far.
    work: Work,
    pub(super) has_begun: bool,
    may_crash: bool,
    /// Whether they yield to a proof from the start, in short turns. Walks gain most from losses and crashes.
    is_modest: bool,
    /// The campaigns of the latest turn.
    pub(super) campaigns: Range<u64>,
}

impl Walks {
    pub(super) fn new(query: &Query) -> Self {
        let is_monitored = query.settings.monitors.iter().any(|monitor| monitor.history().is_none());
        let step = if is_monitored { MONITORED_STEP } else { WALK_STEP };
        let may_crash = !query.settings.faults.is_off();
        Self { step, work: 0, has_begun: false, may_crash, is_modest: false, campaigns: 0..0 }
    }

    /// Returns their next turn, when they have `walked` so many steps, and so many are `left`.
    pub(super) fn next_turn(&mut self, walked: u64, left: u64) -> Turn {
        if !std::mem::replace(&mut self.has_begun, true) {
            return Turn::first(OWN, left);
        }

        // Several campaigns let threads work side by side, but delay the breadth-first search.
        let finished = self.campaigns.end;
        self.campaigns = finished..finished + 1 + finished / 3;
        let steps = 1 + self.campaigns.clone().map(guided::length).sum::<u64>();

        // A whole campaign would take longer than many proofs.
        let allowed = if self.is_modest { FIRST_STEPS.max(walked / 4) } else { u64::MAX };
        Turn { states: steps.min(allowed).min(left), ..Turn::first(OWN, left) }
    }

    /// Takes the report of a turn whose handlers did this much work. Returns the work by which it puts them behind other searches.
    pub(super) fn record(&mut self, of_handlers: Work, report: &Report) -> Work {
        self.is_modest = !self.may_crash && report.ledger.links.contains(&Links::ReliableFifo);

        let steps: u64 = report.details.paces.iter().map(|pace| pace.states).sum();
        let step = if self.is_modest { self.step.max(RELIABLE_WALK_STEP) } else { self.step };
        let work = of_handlers.max(steps * step);
        self.work += work;

        if self.is_modest || self.work > PATIENCE { work * LATE_WEIGHT } else { work }
    }
}
