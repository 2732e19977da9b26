//! [`Strategy::Auto`]: a list of [attempts](attempt), among which the [scheduler] shares the time and the budget.
//!
//! To add an attempt, implement [`Attempt`] in a file of this folder, and put it into the list in [`Query::run_attempts`].

mod attempt;
mod exhaustive;
mod generated;
mod progress;
pub(super) mod rivals;
mod scheduler;
mod shallow;
mod walks;

use std::ops::ControlFlow::{Break, Continue};
use std::time::Instant;

use self::attempt::Attempt;
use self::exhaustive::Exhaustive;
use self::generated::Generated;
use self::progress::Progress;
use self::scheduler::{Account, End, Scheduler};
use self::shallow::Shallow;
use self::walks::Walks;
use super::allocation::Turn;
use super::ledger::{Key, OWN};
use super::obligation::{ObligationKind as Kind, Status};
use super::refusal::QueryError;
use super::report::Report;
use super::run::Run;
use super::start::Start;
use super::totals::Totals;
use super::{Query, Strategy};
use crate::results::{Budget, Verdict};
use crate::strategy::work::Work;

/// The steps of the short walks that look for a goal first, after a large proof.
const GOAL_STEPS: u64 = 50_000;

/// The limits of the attempts that [follow an undecided plain search](super::fallback).
#[derive(Clone, Copy)]
pub(super) struct Fallback {
    pub(super) work: Work,
    pub(super) work_of_walks: Work,
    pub(super) states: u64,
    /// Whether a reduced search applies. A plain one would only visit the same states again.
    pub(super) reduces: bool,
}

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
        self.run_attempts(own, search, None)
    }

    /// Runs the attempts, and then the searches for the goals and the liveness properties of the own system.
    pub(super) fn run_attempts<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: SearchDrawn<'_, E>,
        fallback: Option<Fallback>,
    ) -> Result<Report, E> {
        let query = Self { strategy: Strategy::Auto, ..self.clone() };
        query.validate().map_err(QueryError::from)?;

        let mut progress = Progress::default();
        progress.ledger.open(Key::new(Kind::Systems, 0, false), "every drawn system");
        progress.ledger.open_goals(&query);
        if own.is_some() {
            progress.ledger.open_properties(&query, false);
        } else {
            progress.ledger.open_liveness(&query, false, true);
        }

        // Without an own system, as in graded tests, only the generated ones are searched, and none is reduced.
        let mut walks = Walks::new(&query, fallback.map(|fallback| fallback.work_of_walks));
        let mut shallow = Shallow::default();
        let mut generated = Generated::new(own.is_some());
        let mut exhaustive = Exhaustive::new(&query, fallback.is_none());
        let attempts: Vec<&mut dyn Attempt> = match (own, fallback) {
            (None, _) => vec![&mut generated],
            (Some(_), None) => vec![&mut walks, &mut shallow, &mut generated, &mut exhaustive],
            (Some(_), Some(Fallback { reduces: true, .. })) => vec![&mut walks, &mut exhaustive],
            (Some(_), Some(Fallback { reduces: false, .. })) => vec![&mut walks],
        };

        let begun = Instant::now();
        let scheduler = Scheduler {
            query: &query,
            own,
            search_generated: search,
            accounts: attempts.into_iter().map(Account::of).collect(),
            progress: &mut progress,
            budget: fallback.map_or(query.budget(), |fallback| fallback.states),
            max_work: fallback.map_or(Work::MAX, |fallback| fallback.work),
            begun,
        };
        let verdict = match scheduler.run() {
            Continue(()) => Verdict::BudgetSpent(Budget::States),
            Break(End::Interrupted(verdict)) => verdict,
            Break(End::Error(error)) => return Err(error),
            Break(End::Found(turn, report)) => return Ok(progress.report_of_finding(turn, *report)),
        };

        // Once every system is exhausted, walks only sample healing, and the limit that ends them leaves nothing open.
        let may_generate = fallback.is_none() && generated.allocation.may_draw();
        let is_open = may_generate || !progress.totals.is_all_complete();
        let is_limit = matches!(verdict, Verdict::BudgetSpent(Budget::Time | Budget::States));
        let limit = (is_open || !is_limit).then_some(verdict);
        let mut report = progress.report(limit, begun.elapsed());

        let faults = &self.settings.faults;
        let wants_faults = !faults.is_off() || faults.chosen().next().is_some();
        if let Some(warning) = progress.totals.idle_option()
            && wants_faults
            && report.earlier.is_empty()
        {
            report.ledger.warnings.add(warning.to_owned());
        }

        if let Some(start) = own {
            if report.earlier.is_empty() && self.is_enough(&report.results.verdict) {
                self.reach_own_goals(start, &progress.totals, &mut report)?;
            }
            // An undecided fallback leaves the first report in place, which has liveness already.
            if fallback.is_none() || self.is_enough(&report.results.verdict) {
                query.check_liveness(start, &mut report)?;
            }
        }

        let mut report = report.concluded(&query);
        if !report.results.verdict.is_failure() {
            progress.totals.complete_coverage(&mut report);
        }
        Ok(report)
    }

    /// Searches for the goals of the query's own system. Each strategy gets the whole budget for those that the one before has left.
    fn reach_own_goals(
        &self,
        start: &dyn Start,
        totals: &Totals,
        report: &mut Report,
    ) -> Result<(), QueryError> {
        let (reduce, results) = (totals.is_reduced(OWN), report.results.clone());
        let weakens = totals.is_weakened(OWN);
        report.details.witnesses = totals.witnesses(OWN);
        let walks = (Strategy::Guided, self.budget());
        let exhaustive = (Strategy::Bfs, self.budget());
        let searches: &[_] = match totals.is_complete(OWN) {
            false => &[walks, exhaustive],
            // Reaching a goal breadth first takes about as long as the proof, and far longer if that was a rival's.
            true if weakens
                || totals.has_persistent_sets(OWN)
                || reduce && results.stats.states > GOAL_STEPS =>
            {
                &[(Strategy::Guided, self.budget().min(GOAL_STEPS)), exhaustive, walks]
            }
            // A goal that reads the network turns the reduction off.
            true if reduce => &[exhaustive, walks],
            true => &[exhaustive],
        };
        for &(strategy, states) in searches {
            let query = &Self { strategy, reduce, weakens, ..self.clone() };
            let settings = self.settings.clone().max_states(states);
            Run { query, start, settings, report }.reach_goals()?;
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

    /// Returns the steps of all searches together.
    pub(super) fn budget(&self) -> u64 {
        let default = if self.settings.max_time.is_some() { u64::MAX } else { self.default_limit() };
        self.settings.max_states.unwrap_or(default)
    }
}
