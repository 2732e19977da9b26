//! Searches again with capacities of 1, 2 and so on, after a search in which messages have piled up.
//!
//! A counterexample within a capacity is an execution of the real links. A proof says nothing about longer queues, so the query stays
//! undecided until the user states that capacity.

use super::allocation::FIRST_STEPS;
use super::obligation::Conclusion;
use super::refusal::QueryError;
use super::report::{Report, WithinCapacity};
use super::start::Start;
use super::{Query, Strategy};
use engine::results::{Budget, Verdict};

/// The default budget of a query is this many times the states after which no greater capacity is tried. Each multiplies the states.
const BUDGET_PER_TRIAL: u64 = 300;

impl Query {
    /// Continues after a report that has reached a limit with long queues.
    pub(super) fn try_capacities(&self, start: &dyn Start, mut report: Report) -> Result<Report, QueryError> {
        let Some(pile) = report.details.remarks.pile.as_ref().filter(|_| self.tries_capacities(&report))
        else {
            return Ok(report);
        };
        // Below this capacity, some step may never find room.
        let sufficient = pile.capacity;

        // Walks ignore a capacity, and reductions are off with one. The files and the peers belong to the first search.
        let plain = Self {
            strategy: Strategy::Bfs,
            reduce: false,
            probes: None,
            disk: None,
            peers: None,
            // Only `auto` may give handlers inputs that the links rule out, unless the user has asked for a capacity.
            no_weaker_links: self.no_weaker_links || self.strategy != Strategy::Auto,
            ..self.clone()
        };

        let mut spent = 0;
        for capacity in 1..=u16::MAX {
            let mut bounded = Self { capacity: Some(capacity), ..plain.clone() }.run(start)?;
            let stats = &mut bounded.results.stats;
            spent += stats.states.max(FIRST_STEPS);
            report.results.stats.elapsed += stats.elapsed;
            stats.elapsed = report.results.stats.elapsed;

            let within = &mut report.details.within_capacity;
            let has_passed = matches!(within, Some(WithinCapacity::Passes(_)));
            match (bounded.conclusion, &bounded.results.verdict) {
                // The start may have more messages on a link.
                (_, Verdict::Refused { .. }) => {}
                (Conclusion::Failed, _) | (_, Verdict::GoalFound { .. }) => return Ok(bounded),
                (Conclusion::Passed, _) => *within = Some(WithinCapacity::Passes(capacity)),
                (_, Verdict::Exhausted) if has_passed => {}
                (_, Verdict::Exhausted) => {
                    *within = Some(WithinCapacity::Open(capacity, open_reason(&bounded)))
                }
                _ => break,
            }

            if spent >= self.default_limit() / BUDGET_PER_TRIAL && usize::from(capacity) >= sufficient {
                break;
            }
        }

        if matches!(report.details.within_capacity, Some(WithinCapacity::Passes(_))) {
            return Ok(report);
        }
        Ok(self.finish_liveness(start, report))
    }

    /// Returns whether only long queues may have kept a query from an answer. A plain search with a limit of the user's stays plain.
    fn tries_capacities(&self, report: &Report) -> bool {
        let is_limited =
            matches!(report.results.verdict, Verdict::BudgetSpent(Budget::States | Budget::Memory));
        let is_due = self.strategy == Strategy::Auto && is_limited && self.settings.max_time.is_none();
        (is_due || report.details.has_stopped_early)
            && report.conclusion == Conclusion::Undecided
            && self.turn.is_none()
    }

    /// Lets a search for liveness that has given up on endless queues run to its limit, since short queues cannot tell.
    fn finish_liveness(&self, start: &dyn Start, report: Report) -> Report {
        if !report.details.has_stopped_early {
            return report;
        }

        let mut further = report.clone();
        further.ledger.reopen_deadlock();
        let query = Self { settings: self.settings.clone().max_states(self.default_limit()), ..self.clone() };
        query.check_liveness(start, &mut further);

        let further = further.concluded(self);
        if further.conclusion == Conclusion::Undecided { report } else { further }
    }
}

/// Explains why a search that has visited all states within its capacity does not pass.
fn open_reason(bounded: &Report) -> String {
    bounded.undecided.first().cloned().unwrap_or_else(|| bounded.headline())
}
