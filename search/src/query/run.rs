//! Runs a query: the search for violations, then a search for each goal, then the liveness checks. Each settles the obligations that it
//! has checked.

use super::refusal::QueryError;
use super::report::Report;
use super::start::Start;
use super::{Query, Strategy};
use engine::results::{Budget, Results, Verdict};
use engine::settings::Settings;
use engine::strategy::engine::memory::Scope;
use engine::strategy::work::Pause;

impl Query {
    /// Answers the query.
    ///
    /// # Errors
    ///
    /// When its options do not combine, or its files or peers fail.
    ///
    /// # Panics
    ///
    /// Without a start state, or with several for anything but a breadth-first search and [`CanFinish`](crate::Liveness::CanFinish).
    pub fn run(&self, start: &dyn Start) -> Result<Report, QueryError> {
        let first = self.run_with_stated_faults(start, &mut |_| true)?;
        self.widen(start, first)
    }

    /// Answers the query with the faults that it has. It pauses between the rounds of its breadth-first searches for violations.
    pub(super) fn run_with_stated_faults(
        &self,
        start: &dyn Start,
        pause: Pause<'_>,
    ) -> Result<Report, QueryError> {
        self.validate()?;
        let _memory = Scope::enter();
        if self.strategy == Strategy::Auto {
            return self.run_auto(Some(start), None);
        }

        let mut settings = self.settings.clone();
        if self.is_unlimited() {
            settings.max_states = Some(self.default_limit());
        }
        let mut report = Report::of(Verdict::Canceled.into());
        report.ledger.open_properties(self, false);
        report.ledger.open_goals(self);

        let mut run = Run { query: self, start, settings, report: &mut report };
        if let Some(first) = run.check_safety(false, pause)? {
            let is_enough = self.is_enough(&first.verdict);
            // Walks always end at a limit.
            let has_walked = self.strategy.samples()
                && matches!(first.verdict, Verdict::BudgetSpent(Budget::States | Budget::Probes));
            if first.repeats_lazily && (is_enough || has_walked) {
                run.check_safety(true, pause)?;
            }
            if is_enough {
                run.reach_goals(&mut |_| true)?;
            }
        }

        self.check_liveness(start, &mut report);
        self.try_capacities(start, report.concluded(self))
    }

    pub(super) fn calls(&self) -> u64 {
        self.max_handler_calls.unwrap_or(u64::MAX)
    }

    /// Returns whether a search without a finding went as far as the query demands.
    pub(super) fn is_enough(&self, verdict: &Verdict) -> bool {
        match verdict {
            Verdict::Exhausted => true,
            Verdict::BudgetSpent(budget) => self.accept_bound && *budget != Budget::Memory,
            _ => false,
        }
    }
}

/// A query with its start, its settings with the defaults filled in, and its report so far.
pub(super) struct Run<'a> {
    pub(super) query: &'a Query,
    pub(super) start: &'a dyn Start,
    pub(super) settings: Settings,
    pub(super) report: &'a mut Report,
}

impl Run<'_> {
    /// Notes what the next search looks for.
    pub(super) fn announce(&self, aim: &str, is_lazy: bool) {
        let method = match self.query.strategy {
            Strategy::Bfs if self.query.reduce => "with the reduction",
            Strategy::Bfs => "breadth first",
            Strategy::Random => "with random walks",
            Strategy::Guided | Strategy::Auto => "with guided walks",
        };
        self.announce_with(aim, method, is_lazy);
    }

    /// Does the same for a search that does not follow the query's strategy.
    pub(super) fn announce_with(&self, aim: &str, method: &str, is_lazy: bool) {
        let Some(running) = &self.query.running else { return };

        // The searches of `auto` interrupt each other.
        let method = if self.query.turn.is_some() { "with `auto`" } else { method };
        let clients =
            if is_lazy && self.query.turn.is_none() { ", clients pausing between commands" } else { "" };

        if let Ok(mut running) = running.lock() {
            *running = format!("looking for {aim} {method}{clients}");
        }
    }

    /// Returns whether a search has failed or was canceled, so that no other follows.
    pub(super) fn is_over(&self) -> bool {
        let verdict = &self.report.results.verdict;
        verdict.is_failure() || *verdict == Verdict::Canceled || !self.report.earlier.is_empty()
    }

    /// Makes a later search the one that the report shows, if it says more about why the query does not simply pass.
    pub(super) fn show_if_worse(&mut self, results: Results) {
        let badness = |verdict: &Verdict| match verdict {
            Verdict::Exhausted | Verdict::GoalFound { .. } => 0,
            Verdict::BudgetSpent(Budget::Depth) => 1,
            Verdict::BudgetSpent(Budget::Memory) => 3,
            Verdict::BudgetSpent(_) => 2,
            _ => 4,
        };
        if badness(&results.verdict) > badness(&self.report.results.verdict) {
            self.report.results = results;
        }
    }
}
