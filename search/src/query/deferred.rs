//! The plain search for those liveness properties of a model that the options of the main search rule out.

use std::mem::take;

use super::ledger::Key;
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::Omission;
use super::refusal::QueryError;
use super::report::Report;
use super::run::Run;
use super::safety::Safety;
use super::start::Start;
use super::{DEFAULT_STATES, Liveness, Query, Strategy};
use crate::results::Verdict;

impl Query {
    /// Checks the deferred properties, after the searches of `report`. The ledger lists each as left out unless this settles it.
    pub(super) fn check_deferred(&self, start: &dyn Start, report: &mut Report) -> Result<(), QueryError> {
        // Liveness ignores invariants, but it would meet any other failure again.
        let can_continue = report.results.verdict.is_without_finding()
            && report.earlier.iter().all(|failure| matches!(failure.verdict, Verdict::Violated { .. }));
        if self.deferred.is_empty() || self.is_turn || !self.settings.goals.is_empty() || !can_continue {
            return Ok(());
        }
        if matches!(self.strategy, Strategy::Random | Strategy::Guided) {
            for name in self.deferred.iter().map(Liveness::name) {
                let reason = format!("{} walks cannot check `{name}`; `auto` does", self.strategy);
                report.ledger.warnings.explain(Omission::Unchecked(name), reason);
            }
            return Ok(());
        }

        let query = &self.for_deferred();
        let lazy_handlers = Key::new(Kind::Handlers, 0, true);
        let has_lazy =
            report.ledger.own().any(|(key, _, it)| key == lazy_handlers && it.status != Status::LeftOut);
        let mut plain = Report::of(Verdict::Exhausted.into());
        plain.ledger = take(&mut report.ledger);

        let mut settings = query.settings.clone();
        if query.is_unlimited() {
            settings.max_states = Some(DEFAULT_STATES);
        }
        let mut run = Run { query, start, settings, report: &mut plain };
        run.check_liveness(&Safety::at_pace(false))?;
        if has_lazy {
            run.check_liveness(&Safety::at_pace(true))?;
        }

        report.ledger = plain.ledger;
        if plain.results.verdict == Verdict::Canceled {
            let reason = "the search for liveness was canceled".to_owned();
            report
                .ledger
                .settle(Key::new(Kind::Liveness, self.liveness.len(), false), Status::Undecided { reason });
            report.results.verdict = Verdict::Canceled;
        } else if plain.results.verdict.is_failure() && self.keep_going {
            report.earlier.push(plain.results);
        } else if plain.results.verdict.is_failure() {
            report.results = plain.results;
            report.details = plain.details;
        }
        Ok(())
    }

    /// Returns the query of that search.
    fn for_deferred(&self) -> Self {
        let mut query = self.clone();
        query.required.extend(self.deferred.iter().map(Liveness::name));
        query.liveness.extend_from_slice(&self.deferred);

        // Its graph stays in memory, so a checkpoint does not replace a limit.
        query.disk = None;
        query
    }
}
