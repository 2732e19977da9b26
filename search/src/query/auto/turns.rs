//! Runs the searches that the [scheduler](super::scheduler) chooses, and adds their results to the [progress](Progress).

use std::cell::Cell;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Instant;

use super::progress::Progress;
use super::scheduler::{Kind, Next, Scheduler};
use super::{SearchDrawn, TurnOptions, Unsearched, shortest};
use crate::query::allocation::Turn;
use crate::query::ledger::OWN;
use crate::query::omission::Omission;
use crate::query::refusal::QueryError;
use crate::query::report::Report;
use crate::query::start::Start;
use crate::query::{Query, Strategy};
use engine::results::{Budget, Verdict};
use engine::strategy::engine::memory::MEASURED_MIN;
use engine::strategy::engine::{default_threads, overtime};
use engine::strategy::guided;
use engine::strategy::work::Paused;

/// The reason why no further turn is taken, although the scheduler may have one.
pub(super) enum End<E> {
    /// The search of this turn has concluded on its finding.
    Found(Turn, Box<Report>),
    Interrupted(Verdict),
    Error(E),
}

pub(super) type Flow<E> = ControlFlow<End<E>>;

pub(super) struct Turns<'a, 'b, E> {
    pub(super) query: &'a Query,
    pub(super) own: Option<&'a dyn Start>,
    pub(super) search_generated: Option<SearchDrawn<'b, E>>,
    pub(super) scheduler: Scheduler,
    pub(super) progress: Progress,
    pub(super) begun: Instant,
}

impl<'a, E: From<QueryError>> Turns<'a, '_, E> {
    /// Takes turns until the scheduler has none.
    pub(super) fn run(&mut self) -> Flow<E> {
        while let Some(Next::Search(kind, turn)) = self.scheduler.next(&self.progress, &[], false) {
            self.take_turn(kind, turn, None)?;
        }
        Continue(())
    }

    /// Fills the pause of a search, with turns that may use this much `memory`. It ends early at a failure that the query continues after.
    pub(super) fn fill_pause(&mut self, paused: Paused<'_>, memory: Option<u64>) -> Flow<E> {
        let Paused { work, nodes, alternatives, is_over } = paused;
        self.scheduler.record_round(work, nodes, &alternatives.list());

        let known_failures = self.progress.failures.len();
        while self.progress.failures.len() == known_failures {
            match self.scheduler.next(&self.progress, &alternatives.list(), is_over) {
                Some(Next::Search(kind, turn)) => self.take_turn(kind, turn, memory)?,
                Some(Next::Alternative(it)) => {
                    self.scheduler.record_alternative(it, alternatives.advance(it))
                }
                None => break,
            }
        }
        Continue(())
    }

    /// Completes the report of the turn whose finding has ended the searches.
    pub(super) fn report_of_finding(self, turn: Turn, mut report: Report) -> Report {
        if let Some(start) = self.own.filter(|_| turn.system == OWN) {
            let mut query = self.query.clone();
            self.adapter(Kind::Shallow, turn, None)(&mut query);
            report = shortest::of(report, &query, start, self.scheduler.total_work());

            // The turn knew nothing of these.
            if report.results.verdict.is_failure() {
                report.ledger.open_goals(self.query);
                report.ledger.open_liveness(self.query, false, false);
                report.obligations = report.ledger.obligations();
            }
            report.results.stats.elapsed = self.begun.elapsed();
        }
        self.progress.report_of_finding(turn, report)
    }

    fn take_turn(&mut self, kind: Kind, turn: Turn, memory: Option<u64>) -> Flow<E> {
        let known_failures = self.progress.failures.len();
        let (searched, in_pauses) = self.search(kind, turn, memory);
        let mut report = match searched {
            Ok(report) => report,
            Err(Unsearched::Error(error)) => return Break(End::Error(error)),
            Err(unsearched) => {
                if let Unsearched::Refused(reason) = unsearched {
                    self.progress.totals.skip(reason);
                }
                if kind == Kind::Generated {
                    self.scheduler.allocation.skip();
                }
                return Continue(());
            }
        };
        self.scheduler.record(kind, turn, &report);

        // A finding in a pause came before the one of this search.
        let is_outdated = self.progress.failures.len() > known_failures;
        self.progress.keep_failures(turn, &mut report, self.query);
        if matches!(in_pauses, Break(End::Found(..) | End::Error(_))) {
            return in_pauses;
        }
        let verdict = &report.results.verdict;
        if verdict.is_failure() || matches!(verdict, Verdict::GoalFound { .. }) {
            return Break(End::Found(turn, Box::new(report)));
        }

        // The search begins again, and then ignores the failure that a pause has found.
        if is_outdated && in_pauses.is_continue() {
            self.progress.ledger.adopt(turn.system, &report.ledger);
            self.scheduler.repeat_exhaustive();
            return Continue(());
        }

        self.progress.add(turn, &report);
        in_pauses?;
        match verdict {
            Verdict::Exhausted | Verdict::BudgetSpent(Budget::States | Budget::Depth | Budget::Probes) => {
                Continue(())
            }
            // Walks need little memory.
            Verdict::BudgetSpent(Budget::Memory) if kind == Kind::Exhaustive => Continue(()),
            _ => Break(End::Interrupted(verdict.clone())),
        }
    }

    /// Runs the search of a turn. Also returns how the turns in its pauses have ended; the search is canceled if they have.
    fn search(
        &mut self,
        kind: Kind,
        turn: Turn,
        memory: Option<u64>,
    ) -> (Result<Report, Unsearched<E>>, Flow<E>) {
        let adapt = self.adapter(kind, turn, memory);
        let Some(start) = self.own.filter(|_| turn.system == OWN) else {
            return (self.search_generated(turn, &adapt), Continue(()));
        };

        let mut query = self.query.clone();
        adapt(&mut query);

        let mut in_pauses = Continue(());
        let searched = if kind == Kind::Exhaustive {
            // If every property has applied in earlier walks, a proof on weaker links needs no long search after it.
            let is_vacuous =
                self.progress.ledger.omissions().iter().any(|it| matches!(it, Omission::Vacuous(_)));
            if self.progress.totals.walked(OWN) > 0 && !is_vacuous {
                query.strict = false;
                query.is_rigorous = false;
            }

            // It keeps three quarters of the memory. A limit that is held against the resident size must remain one.
            let memory = query.settings.max_memory.unwrap_or_else(host::supervisor::default_limit);
            let least = if memory >= MEASURED_MIN { MEASURED_MIN } else { 0 };
            query.settings.max_memory = Some(least.max(memory - memory / 4));

            let known_failures = self.progress.failures.len();
            query.run_with_stated_faults(start, &mut |paused| {
                if in_pauses.is_continue() {
                    in_pauses = self.fill_pause(paused, Some(memory / 4));
                }
                in_pauses.is_continue() && self.progress.failures.len() == known_failures
            })
        } else {
            query.run(start)
        };
        (searched.map_err(|error| Unsearched::Error(error.into())), in_pauses)
    }

    /// Runs the turn of a generated system, whose liveness properties are left out.
    fn search_generated(&mut self, turn: Turn, adapt: &dyn Fn(&mut Query)) -> Result<Report, Unsearched<E>> {
        let has_liveness = Cell::new(false);
        let search = self.search_generated.as_mut().ok_or(Unsearched::Absent)?;
        let report = search(turn, &|query| {
            has_liveness.set(!query.liveness.is_empty());
            adapt(query);
        })?;

        self.progress.ledger.has_drawn_liveness |= has_liveness.get();
        Ok(report)
    }

    /// Returns the function that makes a system's query that of a turn.
    fn adapter(&self, kind: Kind, turn: Turn, memory: Option<u64>) -> impl Fn(&mut Query) + use<'a, E> {
        let whole = self.query;
        let begun = self.begun;
        let known = Vec::from_iter(self.progress.failures.iter().map(|failure| failure.verdict.clone()));
        let options = self.scheduler.options(kind, turn);
        // Graded tests have no own system, and no reduction.
        let reduces = turn.strategy == Strategy::Bfs && self.own.is_some();

        move |query| {
            turn.apply(query);
            let sought = if kind == Kind::Exhaustive { query.reachable.clone() } else { Vec::new() };
            query.turn = Some(TurnOptions { sought, ..options.clone() });
            query.reduce |= reduces;

            query.accept_bound = whole.accept_bound;
            query.settings.max_time =
                whole.settings.max_time.map(|max| max.saturating_sub(overtime::charged(begun)));
            if let Some(memory) = memory {
                fit_into(memory, query);
            }

            // Goals have searches of their own after the turns. A search that ends at a goal looks for no others, and only lists them.
            if whole.settings.goals.is_empty() {
                query.reachable.clear();
            }
            for verdict in &known {
                query.ignore(verdict);
            }

            // Liveness is checked after the turns, too.
            query.clear_liveness();
            query.losses = query.losses.filter(|_| query.settings.stuck.is_some());
        }
    }
}

/// Limits the memory of a query. Walks get fewer threads instead, since a lower limit would also apply to the state of a walk.
fn fit_into(memory: u64, query: &mut Query) {
    let settings = &mut query.settings;
    if query.strategy == Strategy::Bfs {
        settings.max_memory = Some(memory);
    } else {
        let threads = settings.threads.unwrap_or_else(default_threads);
        let fitting = usize::try_from(memory).unwrap_or(usize::MAX) / guided::THREAD_BYTES;
        settings.threads = Some(threads.min(fitting).max(1));
    }
}
