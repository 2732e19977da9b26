//! [`Strategy::Auto`]: searches one system after the other, as an [`Allocation`] decides.

use std::time::Instant;

use super::allocation::{Allocation, Turn};
use super::ledger::{Entry, Key, Ledger, OWN};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::Omission;
use super::refusal::QueryError;
use super::report::Report;
use super::run::Run;
use super::start::Start;
use super::totals::Totals;
use super::{DEFAULT_STATES, Query, Strategy};
use crate::results::{Budget, Results, Verdict};

/// Runs the search of a turn, or returns `None` if its system cannot be built. Its second argument adapts the query for that system.
pub type SearchTurn<'a> = &'a mut dyn FnMut(Turn, &dyn Fn(&mut Query)) -> Option<Result<Report, QueryError>>;

/// Like [`SearchTurn`], with the reason why a turn has no report.
pub type SearchDrawn<'a, E> = &'a mut dyn FnMut(Turn, &dyn Fn(&mut Query)) -> Result<Report, Unsearched<E>>;

/// The reason why a drawn system was not searched.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Unsearched<E> {
    /// There is no system with this number.
    Absent,
    /// The system does not fit the given options. It is skipped, and the report says why.
    Refused(String),
    /// An error that ends all searches.
    Error(E),
}

impl Query {
    /// Does the same as [`run_drawn`](Self::run_drawn), for systems that need no errors of their own.
    ///
    /// # Errors
    ///
    /// As [`run`](Self::run).
    pub fn run_systems(&self, start: &dyn Start, search: SearchTurn<'_>) -> Result<Report, QueryError> {
        self.run_drawn(Some(start), &mut |turn, adapt| {
            search(turn, adapt).ok_or(Unsearched::Absent)?.map_err(Unsearched::Error)
        })
    }

    /// Divides the budget among the systems of `search`, until it is spent or all of them are exhausted.
    ///
    /// The query's `own` system gets one short search first, and whatever the others leave. Its goals are searched afterwards, as
    /// with any strategy. The report is that of the search with a finding, if there is one, and otherwise covers all searches.
    ///
    /// # Errors
    ///
    /// As [`run`](Self::run), and those of `search`.
    pub fn run_drawn<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: SearchDrawn<'_, E>,
    ) -> Result<Report, E> {
        let query = Self { strategy: Strategy::Auto, ..self.clone() };
        query.validate().map_err(QueryError::from)?;
        let mut ledger = Ledger::default();
        ledger.open(Key::new(Kind::Systems, 0, false), "every drawn system");
        ledger.open_goals(&query);
        own.iter().for_each(|_| ledger.open_properties(&query, false));
        let (mut report, totals) = query.take_turns(own, search, &mut ledger)?;
        let Some(totals) = totals else {
            // The turn has concluded on its finding.
            return Ok(report);
        };
        report.ledger = ledger;
        let faults = &self.settings.faults;
        let wants_faults = !faults.is_off() || faults.chosen().next().is_some();
        if let Some(objection) = totals.idle_option().filter(|_| wants_faults && report.earlier.is_empty()) {
            return Err(QueryError::Unfit(objection.to_owned()).into());
        }
        if let Some(start) =
            own.filter(|_| report.earlier.is_empty() && self.is_enough(&report.results.verdict))
        {
            // Each strategy gets the whole budget for the goals that those before it have missed.
            let walks = (!totals.is_complete(OWN)).then_some(Strategy::Guided);
            for strategy in walks.into_iter().chain([Strategy::Bfs]) {
                let query = &Self { strategy, ..self.clone() };
                let settings = self.settings.clone().max_states(self.budget());
                Run { query, start, settings, report: &mut report }.reach_goals()?;
            }
        }
        let mut report = report.concluded(&query);
        if !report.results.verdict.is_failure() {
            totals.complete_coverage(&mut report);
        }
        Ok(report)
    }

    /// Runs the searches for failures, and adds their entries to the ledger. Returns the report of the one with a finding, or else one
    /// without a conclusion and the totals of all.
    fn take_turns<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: SearchDrawn<'_, E>,
        ledger: &mut Ledger,
    ) -> Result<(Report, Option<Totals>), E> {
        let begun = Instant::now();
        let mut allocation = Allocation::new(self.budget());
        let mut first = own.map(|_| Turn::first(OWN, self.budget()));
        let mut totals = Totals::default();
        let mut failures: Vec<Results> = Vec::new();
        let mut found_in = Vec::new();
        let mut interruption = None;
        while let Some(turn) = first.take().or_else(|| allocation.next_turn()) {
            let adapt = |query: &mut Self| {
                turn.apply(query);
                query.settings.max_time =
                    self.settings.max_time.map(|max| max.saturating_sub(begun.elapsed()));
                query.accept_bound = self.accept_bound;
                // A search that ends at a goal looks for no others, and only lists them.
                query.reachable.retain(|_| !self.settings.goals.is_empty());
                failures.iter().for_each(|failure| query.ignore(&failure.verdict));
            };
            let searched = match own.filter(|_| turn.system == OWN) {
                Some(start) => {
                    let mut query = self.clone();
                    adapt(&mut query);
                    Ok(query.run(start)?)
                }
                None => search(turn, &adapt),
            };
            let mut report = match searched {
                Ok(report) => report,
                Err(Unsearched::Error(error)) => return Err(error),
                Err(Unsearched::Absent) => {
                    allocation.skip();
                    continue;
                }
                Err(Unsearched::Refused(reason)) => {
                    totals.skip(reason);
                    allocation.skip();
                    continue;
                }
            };
            let origin = (turn.system != OWN).then_some(turn);
            failures.append(&mut report.earlier);
            found_in.resize(failures.len(), origin);
            let verdict = &report.results.verdict;
            if verdict.is_failure() || matches!(verdict, Verdict::GoalFound { .. }) {
                found_in.push(origin);
                (report.earlier, report.details.found_in) = (failures, found_in);
                return Ok((report, None));
            }
            ledger.adopt(turn.system, &report.ledger);
            totals.add(turn.system, &report);
            match verdict {
                Verdict::Exhausted
                | Verdict::BudgetSpent(Budget::States | Budget::Depth | Budget::Probes) => {}
                _ => {
                    interruption = Some(verdict.clone());
                    break;
                }
            }
            if turn.system == OWN && turn.round == 0 {
                allocation.defer(turn, report.results.stats.states);
            } else {
                allocation.record(turn, &report);
            }
        }
        let spent = allocation.wants_more().then_some(Verdict::BudgetSpent(Budget::States));
        let mut report = totals.report(interruption.or(spent), begun.elapsed());
        let status = match report.results.verdict {
            Verdict::Refused { .. } => Status::Failed,
            Verdict::Exhausted | Verdict::BudgetSpent(Budget::Depth) => Status::Exhausted,
            _ => Status::of(&report.results, true),
        };
        let omissions =
            Vec::from_iter(Some(totals.skipped()).filter(|count| *count > 0).map(Omission::Systems));
        ledger.settle(Key::new(Kind::Systems, 0, false), Entry { omissions, ..status.into() });
        (report.earlier, report.details.found_in) = (failures, found_in);
        Ok((report, Some(totals)))
    }

    /// Returns the steps of all searches together.
    fn budget(&self) -> u64 {
        let default = if self.settings.max_time.is_some() { u64::MAX } else { DEFAULT_STATES };
        self.settings.max_states.unwrap_or(default)
    }
}
