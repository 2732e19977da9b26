//! [`Strategy::Auto`]: searches one system after the other, as an [`Allocation`] decides.

use std::time::Instant;

use trace::numbers::counted;

use super::allocation::{Allocation, Turn};
use super::report::{Conclusion, QueryError, Report};
use super::start::Start;
use super::{DEFAULT_STATES, Query, Strategy};
use crate::results::{Budget, Stats, Verdict};

/// The most steps of the first search, which is that of the query's own system.
const OWN_STEPS: u64 = 4_000;

/// Runs the search of a turn, or returns `None` if its system cannot be built. Its second argument adapts the query for that system.
pub type SearchTurn<'a> = &'a mut dyn FnMut(Turn, &dyn Fn(&mut Query)) -> Option<Result<Report, QueryError>>;

impl Query {
    /// Searches the query's own system briefly, and divides the rest of the budget among the systems of `search`.
    ///
    /// Returns the first report with a failure. Otherwise it is that of the query's own system, with the numbers of all searches.
    ///
    /// # Errors
    ///
    /// As [`run`](Self::run).
    pub fn run_systems(&self, start: &dyn Start, search: SearchTurn<'_>) -> Result<Report, QueryError> {
        self.validate()?;
        let (begun, settings) = (Instant::now(), &self.settings);
        let budget = settings.max_states.unwrap_or(if settings.max_time.is_some() {
            u64::MAX
        } else {
            DEFAULT_STATES
        });
        let mut own = Self { strategy: Strategy::Guided, ..self.clone() };
        own.settings.max_states = Some(budget.min(OWN_STEPS));
        let mut report = own.run(start)?;
        if !is_inconclusive(&report) {
            return Ok(report);
        }
        let mut allocation = Allocation::new(budget.saturating_sub(report.results.stats.states));
        let (mut systems, mut exhausted) = (0_u64, 0_u64);
        while let Some(turn) = allocation.next_turn() {
            let time_left = settings.max_time.map(|max| max.saturating_sub(begun.elapsed()));
            let adapt = |query: &mut Query| {
                turn.apply(query);
                (query.settings.max_time, query.accept_bound) = (time_left, false);
                query.reachable.clear();
            };
            let Some(next) = search(turn, &adapt).transpose()? else {
                allocation.skip();
                continue;
            };
            add(&mut report.results.stats, &next.results.stats);
            if !is_inconclusive(&next) {
                return Ok(next);
            }
            systems += u64::from(turn.round == 0);
            exhausted += u64::from(next.results.verdict == Verdict::Exhausted);
            if next.results.verdict == Verdict::BudgetSpent(Budget::Time) {
                report.results.verdict = next.results.verdict;
                break;
            }
            allocation.record(turn, &next);
        }
        report.results.stats.elapsed = begun.elapsed();
        report.notes.push(format!("searched {}, and exhausted {exhausted}", counted(systems, "system")));
        Ok(report)
    }

    /// Gives the whole budget to the query's own system.
    pub(super) fn run_auto(&self, start: &dyn Start) -> Result<Report, QueryError> {
        let mut is_exhausted = false;
        let report = self.run_systems(start, &mut |turn, adapt| {
            let mut query = Self { seed: self.seed.wrapping_add(1), ..self.clone() };
            adapt(&mut query);
            let report = (turn.system == 0).then(|| query.run(start))?;
            is_exhausted = report.as_ref().is_ok_and(|report| report.results.verdict == Verdict::Exhausted);
            Some(report)
        })?;
        // The system is small, and its report has to cover the goals as well.
        if is_exhausted { Self { strategy: Strategy::Bfs, ..self.clone() }.run(start) } else { Ok(report) }
    }
}

/// Returns whether a search found nothing that ends the others.
fn is_inconclusive(report: &Report) -> bool {
    let is_final = matches!(
        report.results.verdict,
        Verdict::Canceled | Verdict::GoalFound { .. } | Verdict::BudgetSpent(Budget::Memory)
    );
    !is_final && report.conclusion != Conclusion::Failed
}

fn add(all: &mut Stats, next: &Stats) {
    all.states += next.states;
    all.generated += next.generated;
    all.handler_calls += next.handler_calls;
    all.probes += next.probes;
    all.depth = all.depth.max(next.depth);
}
