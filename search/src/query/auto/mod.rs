//! [`Strategy::Auto`]: several searches, among which the [scheduler] shares the time and the budget.

mod progress;
mod scheduler;
mod turns;
mod walks;

use std::ops::ControlFlow::{Break, Continue};
use std::time::Instant;

use framework::testing::Predicate;
use tracefile::numbers::counted;

use self::progress::Progress;
use self::scheduler::Scheduler;
use self::turns::{End, Turns};
use super::allocation::Turn;
use super::ledger::{Key, OWN};
use super::obligation::{Conclusion, ObligationKind as Kind, Status};
use super::omission::Omission;
use super::refusal::{Feature, QueryError};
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
        let report = self.run_auto(own, search, None)?;
        match own {
            Some(start) => Ok(Self { strategy: Strategy::Auto, ..self.clone() }.widen(start, report)?),
            None => Ok(report),
        }
    }

    /// Runs the turns, and then the searches for the goals and the liveness properties of the own system. They add to what a `plain`
    /// search has established.
    pub(super) fn run_auto<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: SearchDrawn<'_, E>,
        plain: Option<&Report>,
    ) -> Result<Report, E> {
        let query = Self { strategy: Strategy::Auto, ..self.clone() };
        query.validate().map_err(QueryError::from)?;

        let mut progress = Progress::default();
        progress.ledger = plain.map(|plain| plain.ledger.clone()).unwrap_or_default();
        progress.ledger.open(Key::new(Kind::Systems, 0, false), "every drawn system");
        progress.ledger.open_goals(&query);
        if own.is_some() {
            progress.ledger.open_properties(&query, false);
        } else {
            progress.ledger.open_liveness(&query, false, true);
        }

        let scheduler = Scheduler::new(&query, own.is_some(), plain);
        let begun = Instant::now();
        let mut turns = Turns { query: &query, own, search_generated: search, scheduler, progress, begun };
        let verdict = match turns.run() {
            Continue(()) => Verdict::BudgetSpent(Budget::States),
            Break(End::Interrupted(verdict)) => verdict,
            Break(End::Error(error)) => return Err(error),
            Break(End::Found(turn, report)) => return Ok(turns.progress.report_of_finding(turn, *report)),
        };

        // Once every system is exhausted, walks only sample healing, and the limit that ends them leaves nothing open.
        let is_open = turns.scheduler.allocation.may_draw() || !turns.progress.totals.is_all_complete();
        let is_limit = matches!(verdict, Verdict::BudgetSpent(Budget::Time | Budget::States));
        let limit = (is_open || !is_limit).then_some(verdict);
        let mut report = turns.progress.report(limit, begun.elapsed());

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
            // The search for liveness is the same after any strategy.
            match plain {
                None => query.check_liveness(start, &mut report),
                Some(plain) if has_checked_liveness(plain) => report.finishes.clone_from(&plain.finishes),
                Some(_) => self.check_liveness(start, &mut report),
            }
        }

        report.details.has_fallen_back = plain.is_some();
        let mut report = report.concluded(&query);
        if !report.results.verdict.is_failure() {
            turns.progress.totals.complete_coverage(&mut report);
        }
        Ok(report)
    }

    /// Searches for the goals of the query's own system.
    fn reach_own_goals<E: From<QueryError>>(
        &self,
        start: &dyn Start,
        turns: &mut Turns<'_, E>,
        report: &mut Report,
    ) -> Result<(), QueryError> {
        let totals = &turns.progress.totals;
        let results = report.results.clone();
        report.details.witnesses = totals.witnesses(OWN);

        let options = TurnOptions { has_alternatives: totals.is_weakened(OWN), ..TurnOptions::default() };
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

    /// Returns whether `auto` continues if the plain search is undecided.
    pub(super) fn may_continue_with_auto(&self) -> bool {
        let is_plain = self.strategy == Strategy::Bfs && !self.reduce && self.peers.is_none();
        self.falls_back && is_plain && self.is_unlimited()
    }

    /// Returns the report of `auto` if it [continues](Self::falls_back) and decides more, and else that of the plain search.
    pub(super) fn continue_with_auto(
        &self,
        start: &dyn Start,
        mut plain: Report,
    ) -> Result<Report, QueryError> {
        if !self.may_continue_with_auto() || !leaves_room_for_auto(&plain) {
            return Ok(plain);
        }

        let mut auto =
            self.run_auto::<QueryError>(Some(start), &mut |_, _| Err(Unsearched::Absent), Some(&plain))?;
        let states = counted(plain.results.stats.states, "state");
        let note =
            format!("breadth-first search was inconclusive after {states}, so the strategy `auto` followed");
        if !decides_more(&auto, &plain) {
            plain.details.has_tried_auto = true;
            plain.advice.retain(|feature| *feature != Feature::Reduce);
            plain.notes.extend([note].into_iter().chain(auto.details.parts));
            plain.warnings.extend(auto.details.remarks.unreduced);
            return Ok(plain);
        }

        // The turn that has found a failure knew nothing of liveness.
        if auto.results.verdict.is_failure() {
            auto.ledger.open_liveness(self, false, false);
            auto.obligations = auto.ledger.obligations();
        }

        auto.results.stats.elapsed += plain.results.stats.elapsed;
        auto.notes.insert(0, note);
        auto.details.has_fallen_back = true;
        Ok(auto)
    }

    /// Returns the steps of all searches together. Without a limit of the user's, the exhaustive search may visit as many states by itself.
    pub(super) fn budget(&self) -> u64 {
        let default = if self.settings.max_time.is_some() { u64::MAX } else { self.default_limit() };
        self.settings.max_states.unwrap_or(default)
    }
}

/// Returns whether a plain search has left something undecided that walks or a reduction can decide.
fn leaves_room_for_auto(plain: &Report) -> bool {
    let mut obligations = plain.obligations.iter();
    match (&plain.results.verdict, plain.conclusion) {
        (_, Conclusion::Failed | Conclusion::Trapped) => false,
        (Verdict::BudgetSpent(Budget::States), _) => {
            obligations.any(|it| it.kind == Kind::Handlers && matches!(it.status, Status::UpToStates { .. }))
        }
        // Walks would not decide any other property of a system that has been exhausted.
        (Verdict::Exhausted, Conclusion::Undecided) => {
            obligations.all(|it| matches!(it.kind, Kind::Handlers | Kind::Healing))
        }
        _ => false,
    }
}

/// Returns whether no property is left for the search for liveness, which a missed goal may have prevented.
fn has_checked_liveness(plain: &Report) -> bool {
    let of_runs = [Kind::Deadlock, Kind::CanFinish, Kind::Livelock, Kind::Liveness];
    plain.obligations.iter().all(|it| it.status != Status::Open || !of_runs.contains(&it.kind))
}

/// Returns whether the report of `auto` should replace that of the plain search, whose counts are otherwise kept.
fn decides_more(auto: &Report, plain: &Report) -> bool {
    let is_limited = auto.omissions.iter().any(|it| matches!(it, Omission::States(_) | Omission::Sampled));
    match auto.conclusion {
        // Only the sample of a healing property may be left to accept.
        Conclusion::Undecided if auto.ledger.conclusion(false) == Conclusion::Passed => {
            auto.results.verdict == Verdict::Exhausted && plain.results.verdict != Verdict::Exhausted
        }
        Conclusion::Undecided => auto.results.verdict == Verdict::Canceled,
        Conclusion::Failed | Conclusion::Trapped => true,
        _ if !is_limited => true,
        Conclusion::GoalNotFound => auto.ledger.own().any(|(.., entry)| entry.is_unreachable()),
        _ => matches!(plain.conclusion, Conclusion::Undecided | Conclusion::GoalNotFound),
    }
}
