//! [`Strategy::Auto`]: several searches, among which the [scheduler] shares the time and the budget.

mod progress;
mod scheduler;
mod shortest;
mod turns;
mod walks;

use std::ops::ControlFlow::{Break, Continue};
use std::time::Instant;

use framework::testing::Predicate;

use self::progress::Progress;
use self::scheduler::Scheduler;
use self::turns::{End, Turns};
use super::allocation::Turn;
use super::ledger::{Key, OWN};
use super::obligation::{ObligationKind as Kind, Status};
use super::refusal::QueryError;
use super::report::Report;
use super::run::Run;
use super::start::Start;
use super::{Query, Strategy};
use engine::results::{Budget, Verdict};

/// The options that `auto` adds to a query when it runs it as one of its searches.
#[derive(Clone, Debug, Default)]
pub(super) struct TurnOptions {
    /// The first campaign of a guided search that continues an earlier one.
    pub(super) first_campaign: u64,
    /// Whether it searches the query's own system, whose deadlocks and liveness have a search after the turns.
    pub(super) is_own: bool,
    /// Whether the reduction begins only once it pays.
    pub(super) reduces_late: bool,
    /// Whether persistent sets and weaker links compete with a breadth-first search.
    pub(super) has_alternatives: bool,
    /// The goals of the whole query, for which the search looks among its states.
    pub(super) sought: Vec<Predicate>,
}

/// Runs the search of a turn. Its second argument adapts the query for the system of that turn.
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
    /// Divides the budget among the systems of `search`, until it is spent or all of them are exhausted.
    ///
    /// The query's `own` system gets short searches first, and whatever the others leave. Its goals are searched afterwards, as
    /// with any strategy. With such a system, walks are followed by reduced searches. The report is
    /// that of the search with a finding, if there is one, and otherwise covers all searches.
    ///
    /// # Errors
    ///
    /// As [`run`](Self::run), and those of `search`.
    pub fn run_drawn<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: SearchDrawn<'_, E>,
    ) -> Result<Report, E> {
        let report = self.run_auto(own, Some(search))?;
        match own {
            Some(start) => Ok(Self { strategy: Strategy::Auto, ..self.clone() }.widen(start, report)?),
            None => Ok(report),
        }
    }

    /// Runs the turns, and then the searches for the goals and the liveness properties of the own system. Without `search`, that is
    /// the only one.
    pub(super) fn run_auto<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: Option<SearchDrawn<'_, E>>,
    ) -> Result<Report, E> {
        let query = Self { strategy: Strategy::Auto, ..self.clone() };
        query.validate().map_err(QueryError::from)?;

        let mut progress = Progress::default();
        if search.is_some() {
            progress.ledger.open(Key::new(Kind::Systems, 0, false), "every drawn system");
        }
        progress.ledger.open_goals(&query);
        if own.is_some() {
            progress.ledger.open_properties(&query, false);
        } else {
            progress.ledger.open_liveness(&query, false, true);
        }

        let scheduler = Scheduler::new(&query, own.is_some(), search.is_some());
        let begun = Instant::now();
        let mut turns = Turns { query: &query, own, search_generated: search, scheduler, progress, begun };
        let verdict = match turns.run() {
            Continue(()) => Verdict::BudgetSpent(Budget::States),
            Break(End::Interrupted(verdict)) => verdict,
            Break(End::Error(error)) => return Err(error),
            Break(End::Found(turn, report)) => return Ok(turns.report_of_finding(turn, *report)),
        };

        // Once every system is exhausted, walks only sample healing, and the limit that ends them leaves nothing open.
        let is_open = turns.scheduler.allocation.may_draw() || !turns.progress.totals.is_all_complete();
        let is_limit = matches!(verdict, Verdict::BudgetSpent(Budget::Time | Budget::States));
        let limit = (is_open || !is_limit).then_some(verdict);
        let mut report = turns.progress.report(limit, begun.elapsed(), self.accept_bound);

        let faults = &self.settings.faults;
        let wants_faults = !faults.is_off() || faults.chosen().next().is_some();
        if let Some(warning) = turns.progress.totals.idle_option()
            && wants_faults
            && report.earlier.is_empty()
        {
            report.ledger.warnings.add(warning.to_owned());
        }

        if let Some(start) = own {
            if report.earlier.is_empty() && self.is_enough(&report.results.verdict) {
                self.reach_own_goals(start, &mut turns, &mut report)?;
            }
            query.check_liveness(start, &mut report);
        }

        let mut report = report.concluded(&query);
        if !report.results.verdict.is_failure() {
            turns.progress.totals.complete_coverage(&mut report);
        }
        match own {
            Some(start) => Ok(query.try_capacities(start, report)?),
            None => Ok(report),
        }
    }

    /// Searches for the goals of the query's own system.
    fn reach_own_goals<E: From<QueryError>>(
        &self,
        start: &dyn Start,
        turns: &mut Turns<'_, '_, E>,
        report: &mut Report,
    ) -> Result<(), QueryError> {
        let totals = &turns.progress.totals;
        let results = report.results.clone();
        report.details.witnesses = totals.witnesses(OWN);

        let options = TurnOptions {
            has_alternatives: totals.is_weakened(OWN) || totals.has_added_symmetry(OWN),
            ..TurnOptions::default()
        };
        let mut query = Self { reduce: totals.is_reduced(OWN), turn: Some(options), ..self.clone() };
        for (strategy, states) in turns.scheduler.turn_to_goals(totals, results.stats.states, self.budget()) {
            query.strategy = strategy;
            let settings = self.settings.clone().max_states(states);
            let mut run = Run { query: &query, start, settings, report };
            run.reach_goals(&mut |paused| turns.fill_pause(paused, None).is_continue())?;
        }

        // The limit of one strategy does not matter if the other has reached the goal, or if another goal is unreachable.
        let goals =
            || report.ledger.own().filter(|(key, ..)| key.kind == Kind::Goal).map(|(.., entry)| entry);
        let is_decided =
            goals().all(|goal| goal.status == Status::Reached) || goals().any(|goal| goal.is_unreachable());
        if is_decided && matches!(report.results.verdict, Verdict::BudgetSpent(_)) {
            report.results = results;
        }
        Ok(())
    }

    /// Returns the limit on states, or on the steps of the searches that share it.
    pub(super) fn budget(&self) -> u64 {
        let default = if self.settings.max_time.is_some() { u64::MAX } else { self.default_limit() };
        self.settings.max_states.unwrap_or(default)
    }
}
