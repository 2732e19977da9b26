//! The searches of [`Strategy::Auto`] that follow a default search which is undecided.

use tracefile::numbers::counted;

use super::auto::{Fallback, Unsearched};
use super::ledger::Entry;
use super::obligation::{Conclusion, ObligationKind as Kind, Status};
use super::refusal::{Feature, QueryError};
use super::report::Report;
use super::run::Run;
use super::start::Start;
use super::{Query, Strategy};
use crate::results::{Budget, Verdict};
use crate::strategy::work::Work;

/// The least work after an undecided search, about four seconds: with small nodes, that search ends after one.
const WORK_MIN: Work = 40_000_000;

/// On links that consume messages, a proof may take several searches. They get this many times the work of the walks, in addition.
const PROOF_SHARES: Work = 2;

impl Query {
    /// Returns whether further searches follow if the first one reaches its limit.
    pub(super) fn may_fall_back(&self) -> bool {
        self.falls_back
            && self.strategy == Strategy::Bfs
            && !self.reduce
            && self.is_unlimited()
            && self.peers.is_none()
    }

    /// Returns the report of a query, after further searches if it [falls back](Self::falls_back) and its invariants are undecided.
    pub(super) fn fall_back(&self, start: &dyn Start, mut first: Report) -> Result<Report, QueryError> {
        let is_cut = |status: &Status| matches!(status, Status::UpToStates { .. });
        if !self.may_fall_back()
            || matches!(first.conclusion, Conclusion::Failed | Conclusion::Trapped)
            || first.results.verdict != Verdict::BudgetSpent(Budget::States)
            || !first.obligations.iter().any(|it| it.kind == Kind::Handlers && is_cut(&it.status))
        {
            return Ok(first);
        }
        let remarks = &first.details.remarks;
        let work = remarks.work.max(WORK_MIN);
        let mut fallback = Fallback {
            work,
            work_of_walks: work,
            states: self.default_limit(),
            reduces: remarks.would_reduce,
        };
        if remarks.would_use_persistent_sets
            || remarks.would_weaken && (remarks.would_reduce || !self.no_weaker_links)
        {
            fallback.reduces = true;
            fallback.work += PROOF_SHARES * work;
            fallback.states += self.default_limit();
        }

        // These searches replace the report only if they decide more than an accepted bound does.
        let mut safety = Self { accept_bound: false, ..self.clone() };
        let has_liveness =
            self.losses.is_some() || (0..self.liveness.len()).any(|number| !self.may_leave_open(number));
        if has_liveness {
            safety.clear_liveness();
            safety.losses = None;
        }
        let absent = &mut |_, _: &dyn Fn(&mut Self)| Err(Unsearched::<QueryError>::Absent);
        let mut second = safety.run_attempts(Some(start), absent, Some(fallback))?;
        let states = counted(first.results.stats.states, "state");
        let note =
            format!("breadth-first search was inconclusive after {states}, so the strategy `auto` followed");
        match second.conclusion {
            Conclusion::Failed | Conclusion::GoalNotFound => {
                second.ledger.open_properties(self, false);
                second.obligations = second.ledger.obligations();
            }
            conclusion if conclusion != Conclusion::Undecided && !has_liveness => {}
            _ if self.accept_bound && second.results.verdict == Verdict::Canceled => {}
            _ => {
                if second.results.verdict == Verdict::Canceled {
                    first.results.verdict = Verdict::Canceled;
                }
                // The reduction may have turned itself off beyond the states of the first search.
                if fallback.reduces
                    && second.details.reduction.is_some()
                    && !second.details.paces.iter().any(|pace| pace.is_reduced)
                {
                    first.advice.retain(|feature| *feature != Feature::Reduce);
                    first.details.reduction = second.details.reduction;
                }
                first.notes.extend([note].into_iter().chain(second.details.parts));
                return Ok(first);
            }
        }
        second.results.stats.elapsed += first.results.stats.elapsed;
        second.notes.insert(0, note);
        second.details.has_fallen_back = true;
        Ok(second)
    }
}

impl Run<'_> {
    /// Tries the searches of `auto` on the goals that lie beyond an accepted default limit.
    pub(super) fn fall_back_for_goals(&mut self) -> Result<(), QueryError> {
        let is_beyond = |entry: &Entry| entry.status == Status::Missed && !entry.is_unreachable();
        if !self.query.may_fall_back()
            || self.is_over()
            || !self.report.ledger.own().any(|(.., it)| is_beyond(it))
        {
            return Ok(());
        }

        let mut queries = vec![Query { strategy: Strategy::Guided, ..self.query.clone() }];
        if self.report.details.remarks.would_reduce {
            queries.push(Query { reduce: true, ..self.query.clone() });
        }
        for query in &queries {
            Run { query, start: self.start, settings: self.settings.clone(), report: self.report }
                .reach_goals()?;
        }

        self.report.details.has_fallen_back = self.report.results.verdict.is_failure();
        Ok(())
    }
}
