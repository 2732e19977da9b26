//! The findings of the turns of `auto` so far, and what they have established.

use std::mem::take;
use std::time::Duration;

use crate::query::Query;
use crate::query::allocation::Turn;
use crate::query::ledger::{Entry, Key, Ledger, OWN};
use crate::query::obligation::{ObligationKind as Kind, Status};
use crate::query::omission::Omission;
use crate::query::report::Report;
use crate::query::totals::Totals;
use engine::results::{Budget, Results, Verdict};

#[derive(Default)]
pub(super) struct Progress {
    pub(super) ledger: Ledger,
    pub(super) totals: Totals,
    /// The latest turn that was added.
    pub(super) latest: Option<Turn>,
    /// The failures after which the query keeps going.
    pub(super) failures: Vec<Results>,
    /// For each finding, its turn if that was in a generated system.
    found_in: Vec<Option<Turn>>,
}

impl Progress {
    /// Adds a search without a finding.
    pub(super) fn add(&mut self, turn: Turn, report: &Report) {
        self.ledger.adopt(turn.system, &report.ledger);
        self.totals.add(turn.system, report);
        self.latest = Some(turn);
    }

    /// Takes the failures after which a search has continued, unless another turn has found them in one of its pauses.
    pub(super) fn keep_failures(&mut self, turn: Turn, report: &mut Report, own_query: &Query) {
        for failure in take(&mut report.earlier) {
            let mut query = own_query.clone();
            for known in &self.failures {
                query.ignore(&known.verdict);
            }

            // A generated system may have properties that the own one lacks, but its searches never pause.
            if turn.system != OWN || query.ignore(&failure.verdict) {
                self.failures.push(failure);
                self.note_finding(turn);
            }
        }
    }

    fn note_finding(&mut self, turn: Turn) {
        self.found_in.push((turn.system != OWN).then_some(turn));
    }

    /// Completes the report of the turn whose finding has ended the searches.
    pub(super) fn report_of_finding(mut self, turn: Turn, mut report: Report) -> Report {
        self.note_finding(turn);
        report.earlier = self.failures;
        report.details.found_in = self.found_in;
        report
    }

    /// Returns the report of all turns, still without a conclusion. `limit` is the verdict if a limit has left something open.
    pub(super) fn report(&mut self, limit: Option<Verdict>, elapsed: Duration, accept_bound: bool) -> Report {
        let mut report = self.totals.report(limit, elapsed, accept_bound);
        report.earlier = take(&mut self.failures);
        report.details.found_in = take(&mut self.found_in);
        report.ledger = take(&mut self.ledger);

        let key = Key::new(Kind::Systems, 0, false);
        if report.ledger.status(key).is_none() {
            return report;
        }

        let mut systems = Entry::from(match report.results.verdict {
            Verdict::Refused { .. } => Status::Failed,
            Verdict::Exhausted | Verdict::BudgetSpent(Budget::Depth) => Status::Exhausted,
            _ => Status::of(&report.results, true),
        });
        if self.totals.skipped() > 0 {
            systems.omissions.push(Omission::Systems(self.totals.skipped()));
        }
        report.ledger.settle(key, systems);
        report
    }
}
