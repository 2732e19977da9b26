//! [`Strategy::Auto`]: concludes on many [searches](super::turns), and follows a default search that is undecided.

use tracefile::numbers::counted;

use super::allocation::Turn;
use super::ledger::{Entry, Key, Ledger, OWN};
use super::obligation::{Conclusion, ObligationKind as Kind, Status};
use super::refusal::{Feature, QueryError};
use super::report::Report;
use super::run::Run;
use super::start::Start;
use super::totals::Totals;
use super::turns::{Sequel, Turns};
use super::{DEFAULT_STATES, Query, Strategy};
use crate::results::{Budget, Verdict};
use crate::strategy::work::Work;

/// The least work after an undecided search, about four seconds: with small nodes, that search ends after one.
const SEQUEL_MIN: Work = 40_000_000;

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
        self.run_turns(own, search, None)
    }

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
        let sequel = Sequel { work: remarks.work.max(SEQUEL_MIN), reduces: remarks.would_reduce };
        // These searches replace the report only if they decide more than an accepted bound does.
        let safety = Self {
            liveness: Vec::new(),
            losses: None,
            required: Vec::new(),
            accept_bound: false,
            ..self.clone()
        };
        let absent = &mut |_, _: &dyn Fn(&mut Self)| Err(Unsearched::<QueryError>::Absent);
        let mut second = safety.run_turns(Some(start), absent, Some(sequel))?;
        let states = counted(first.results.stats.states, "state");
        let note =
            format!("breadth-first search was undecided after {states}, so the strategy `auto` followed");
        let has_liveness = !self.liveness.is_empty() || self.losses.is_some();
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
                if sequel.reduces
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
        second.notes.insert(0, note);
        second.details.has_fallen_back = true;
        Ok(second)
    }

    fn run_turns<E: From<QueryError>>(
        &self,
        own: Option<&dyn Start>,
        search: SearchDrawn<'_, E>,
        sequel: Option<Sequel>,
    ) -> Result<Report, E> {
        let query = Self { strategy: Strategy::Auto, ..self.clone() };
        query.validate().map_err(QueryError::from)?;
        let mut ledger = Ledger::default();
        ledger.open(Key::new(Kind::Systems, 0, false), "every drawn system");
        ledger.open_goals(&query);
        own.iter().for_each(|_| ledger.open_properties(&query, false));
        let (mut report, totals) = Turns::new(&query, own, search, sequel, &mut ledger).run()?;
        let Some(totals) = totals else {
            // The turn has concluded on its finding.
            return Ok(report);
        };
        report.ledger = ledger;
        let faults = &self.settings.faults;
        let wants_faults = !faults.is_off() || faults.chosen().next().is_some();
        if let Some(warning) = totals.idle_option().filter(|_| wants_faults && report.earlier.is_empty()) {
            report.ledger.warnings.add(warning.to_owned());
        }
        if let Some(start) =
            own.filter(|_| report.earlier.is_empty() && self.is_enough(&report.results.verdict))
        {
            self.reach_own_goals(start, &totals, &mut report)?;
        }
        // A sequel that is undecided leaves the first report in place, which has liveness already.
        if let Some(start) = own.filter(|_| sequel.is_none() || self.is_enough(&report.results.verdict)) {
            query.check_deferred(start, &mut report)?;
        }
        let mut report = report.concluded(&query);
        if !report.results.verdict.is_failure() {
            totals.complete_coverage(&mut report);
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
        let strategies: &[_] = match totals.is_complete(OWN) {
            false => &[Strategy::Guided, Strategy::Bfs],
            // A goal that reads the network turns the reduction off.
            true if reduce => &[Strategy::Bfs, Strategy::Guided],
            true => &[Strategy::Bfs],
        };
        for &strategy in strategies {
            let query = &Self { strategy, reduce, ..self.clone() };
            let settings = self.settings.clone().max_states(self.budget());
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
        let default = if self.settings.max_time.is_some() { u64::MAX } else { DEFAULT_STATES };
        self.settings.max_states.unwrap_or(default)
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
