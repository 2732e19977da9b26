//! [`Strategy::Auto`]: searches one system after the other, as an [`Allocation`] decides.

use std::cell::RefCell;
use std::time::Instant;

use trace::numbers::counted;

use super::allocation::{Allocation, Turn};
use super::omission::Omission;
use super::report::{Conclusion, QueryError, Report};
use super::run::Run;
use super::start::Start;
use super::totals::Totals;
use super::{DEFAULT_STATES, Query, Strategy};
use crate::results::{Budget, Results, Verdict};

/// The number of the query's own system in turns.
const OWN: usize = usize::MAX;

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
        Self { strategy: Strategy::Auto, ..self.clone() }.validate().map_err(QueryError::from)?;
        let (mut report, is_own_complete) = self.take_turns(own, search)?;
        if self.is_unlimited() && report.results.verdict == Verdict::BudgetSpent(Budget::States) {
            report.notes.push(format!("no limit was given, assumed {}", counted(DEFAULT_STATES, "state")));
        }
        if let Some(start) = own.filter(|_| report.earlier.is_empty()) {
            if is_own_complete && report.omissions.contains(&Omission::IdleClients) {
                self.repeat_for_idle_clients(start, &mut report)?;
            }
            let strategies: &[_] =
                if is_own_complete { &[Strategy::Bfs] } else { &[Strategy::Guided, Strategy::Bfs] };
            self.reach_goals_with(strategies, start, &mut report)?;
        }
        report.conclusion = self.conclude(&report);
        if report.conclusion == Conclusion::Failed {
            report.omissions.clear();
        }
        Ok(report)
    }

    /// Runs the searches for failures. Also returns whether one of them visited every state of the query's own system.
    fn take_turns<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: SearchDrawn<'_, E>,
    ) -> Result<(Report, bool), E> {
        let begun = Instant::now();
        let mut allocation = Allocation::new(self.budget());
        let mut first = own.map(|_| Turn::first(OWN, self.budget()));
        let mut totals = Totals::default();
        let mut failures: Vec<Results> = Vec::new();
        let mut found_in = Vec::new();
        let mut finding = None;
        let mut interruption = None;
        while let Some(turn) = first.take().or_else(|| allocation.next_turn()) {
            let checked = RefCell::default();
            let adapt = |query: &mut Self| {
                turn.apply(query);
                query.settings.max_time =
                    self.settings.max_time.map(|max| max.saturating_sub(begun.elapsed()));
                query.accept_bound = self.accept_bound;
                query.reachable.clear();
                failures.iter().for_each(|failure| query.ignore(&failure.verdict));
                checked.replace(query.settings.invariant_names().map(str::to_owned).collect());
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
                finding = Some(report);
                break;
            }
            totals.add(turn.system, &report, checked.into_inner());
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
        let is_own_complete = totals.is_complete(OWN);
        let spent = allocation.wants_more().then_some(Verdict::BudgetSpent(Budget::States));
        let mut report =
            finding.unwrap_or_else(|| totals.into_report(interruption.or(spent), begun.elapsed()));
        report.earlier = failures;
        report.details.found_in = found_in;
        Ok((report, is_own_complete))
    }

    /// Returns the steps of all searches together.
    fn budget(&self) -> u64 {
        let default = if self.settings.max_time.is_some() { u64::MAX } else { DEFAULT_STATES };
        self.settings.max_states.unwrap_or(default)
    }

    /// Gives the whole budget to the search with lazy clients, which may have more states than the turn that exhausted the system.
    fn repeat_for_idle_clients(&self, start: &dyn Start, report: &mut Report) -> Result<(), QueryError> {
        let mut query = Self { strategy: Strategy::Bfs, reachable: Vec::new(), ..self.clone() };
        query.settings.max_states = Some(self.budget());
        let repeated = query.run(start)?;
        if repeated.conclusion == Conclusion::Failed {
            *report = repeated;
        } else if !repeated.omissions.contains(&Omission::IdleClients) {
            report.omissions.retain(|omission| *omission != Omission::IdleClients);
        }
        Ok(())
    }

    /// Gives each strategy the whole budget for the goals that those before it have missed.
    fn reach_goals_with(
        &self,
        strategies: &[Strategy],
        start: &dyn Start,
        report: &mut Report,
    ) -> Result<(), QueryError> {
        let mut query = self.clone();
        query.settings.max_states = Some(self.budget());
        for strategy in strategies {
            query.strategy = *strategy;
            Run { query: &query, start, settings: query.settings.clone() }.reach_goals(report)?;
            query.reachable.retain(|goal| report.missed_goals.iter().any(|missed| missed == goal.name()));
            if query.reachable.is_empty() || Some(strategy) == strategies.last() {
                break;
            }
            report.missed_goals.clear();
            report.missed = None;
        }
        Ok(())
    }
}
