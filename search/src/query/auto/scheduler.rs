//! Shares the time and the budget of a query among its [attempts](Attempt).
//!
//! The next turn goes to the first attempt in the list that applies [first](Applies::First). If there is none, it goes to the one that
//! has done the least [work](crate::strategy::work). Work is counted and not timed, so the order is the same on every machine.
//!
//! A turn is one search. A long search reports its work after each round, and pauses while the other attempts catch up with it. So it
//! never starts over for their sake. Its [rivals](super::rivals) get their turns in those pauses too, and their work counts as its own.

use std::cell::Cell;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Instant;

use super::attempt::{Applies, Attempt};
use super::progress::Progress;
use super::rivals::Shares;
use super::{SearchDrawn, Unsearched};
use crate::query::allocation::Turn;
use crate::query::ledger::OWN;
use crate::query::refusal::QueryError;
use crate::query::report::Report;
use crate::query::start::Start;
use crate::query::{Query, Strategy};
use crate::results::{Budget, Verdict};
use crate::strategy::engine::memory::MEASURED_MIN;
use crate::strategy::engine::{default_threads, overtime};
use crate::strategy::guided;
use crate::strategy::work::Work;

/// The reason why no further turn is taken, although an attempt may still apply.
pub(super) enum End<E> {
    /// The search of this turn has concluded on its finding.
    Found(Turn, Box<Report>),
    Interrupted(Verdict),
    Error(E),
}

pub(super) type Flow<E> = ControlFlow<End<E>>;

/// The limits that a paused search sets for the turns in its pause.
#[derive(Clone, Copy)]
struct Room {
    /// Only attempts that have done less work get a turn.
    work: Work,
    /// The part of the budget that the paused search may still need.
    reserved_states: u64,
    memory: Option<u64>,
}

impl Room {
    const UNLIMITED: Self = Self { work: Work::MAX, reserved_states: 0, memory: None };
}

/// An attempt, and the work that it has done.
pub(super) struct Account<'a> {
    /// `None` during its turn, so that it gets no other in its own pauses.
    attempt: Option<&'a mut dyn Attempt>,
    work: Work,
}

impl<'a> Account<'a> {
    pub(super) fn of(attempt: &'a mut dyn Attempt) -> Self {
        Self { attempt: Some(attempt), work: 0 }
    }
}

pub(super) struct Scheduler<'a, E> {
    pub(super) query: &'a Query,
    pub(super) own: Option<&'a dyn Start>,
    pub(super) search_generated: SearchDrawn<'a, E>,
    pub(super) accounts: Vec<Account<'a>>,
    pub(super) progress: &'a mut Progress,
    /// The states and steps that are not yet spent.
    pub(super) budget: u64,
    /// The limit on the work of all attempts together.
    pub(super) max_work: Work,
    pub(super) begun: Instant,
}

impl<'a, E: From<QueryError>> Scheduler<'a, E> {
    /// Takes turns until the budget is spent or no attempt applies.
    pub(super) fn run(mut self) -> Flow<E> {
        self.take_turns(Room::UNLIMITED)
    }

    fn take_turns(&mut self, room: Room) -> Flow<E> {
        while self.budget > room.reserved_states
            && let Some(number) = self.choose(room)
        {
            self.check_work()?;

            let attempt = self.accounts[number].attempt.take().expect("it was chosen because it waits");
            let flow = self.take_turn(attempt, number, room);
            self.accounts[number].attempt = Some(attempt);
            flow?;
        }
        Continue(())
    }

    /// Returns the number of the attempt whose turn it is.
    fn choose(&self, room: Room) -> Option<usize> {
        let mut in_turn = Vec::new();
        for (number, account) in self.accounts.iter().enumerate() {
            let waiting = account.attempt.as_ref().filter(|_| account.work < room.work);
            match waiting.map(|attempt| attempt.applies(self.progress)) {
                Some(Applies::First) => return Some(number),
                Some(Applies::InTurn) => in_turn.push(number),
                Some(Applies::No) | None => {}
            }
        }
        in_turn.into_iter().min_by_key(|number| self.accounts[*number].work)
    }

    fn check_work(&self) -> Flow<E> {
        let work: Work = self.accounts.iter().map(|account| account.work).sum();
        if work >= self.max_work {
            return Break(End::Interrupted(Verdict::BudgetSpent(Budget::States)));
        }
        Continue(())
    }

    /// Runs the next search of an attempt, charges it, and adds its result to the progress.
    fn take_turn(&mut self, attempt: &mut dyn Attempt, number: usize, room: Room) -> Flow<E> {
        let Some(turn) = attempt.next_turn(self.progress, self.budget - room.reserved_states) else {
            return Continue(());
        };

        let known_failures = self.progress.failures.len();
        let (searched, in_pauses) = self.search(attempt, number, turn, room);
        let mut report = match searched {
            Ok(report) => report,
            Err(Unsearched::Error(error)) => return Break(End::Error(error)),
            Err(unsearched) => {
                if let Unsearched::Refused(reason) = unsearched {
                    self.progress.totals.skip(reason);
                }
                attempt.record(turn, None);
                return Continue(());
            }
        };

        let cost = attempt.cost(turn, &report);
        self.budget = self.budget.saturating_sub(cost.states);
        self.accounts[number].work += cost.work;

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

        // The attempt does not learn of this search, so it begins again, and then ignores the failure that a pause has found.
        if is_outdated && in_pauses.is_continue() {
            self.progress.ledger.adopt(turn.system, &report.ledger);
            return Continue(());
        }

        self.progress.add(turn, &report);
        attempt.record(turn, Some(&report));
        in_pauses?;
        if attempt.settles(verdict) { Break(End::Interrupted(verdict.clone())) } else { Continue(()) }
    }

    /// Runs the search of a turn. Also returns how the turns in its pauses have ended; the search is canceled if they have.
    fn search(
        &mut self,
        attempt: &dyn Attempt,
        number: usize,
        turn: Turn,
        room: Room,
    ) -> (Result<Report, Unsearched<E>>, Flow<E>) {
        let adapt = self.adapter(attempt, turn, room);
        let Some(start) = self.own.filter(|_| turn.system == OWN) else {
            return (self.search_generated(turn, &adapt), Continue(()));
        };

        let mut query = self.query.clone();
        adapt(&mut query);

        let mut in_pauses = Continue(());
        let searched = if attempt.pauses() {
            // It keeps three quarters of the memory. A limit that is held against the resident size must remain one.
            let memory = query.settings.max_memory.unwrap_or_else(supervisor::default_limit);
            let least = if memory >= MEASURED_MIN { MEASURED_MIN } else { 0 };
            query.settings.max_memory = Some(least.max(memory - memory / 4));

            let reserved_states = room.reserved_states + turn.states;
            let known_failures = self.progress.failures.len();
            let mut spend = |work| {
                if in_pauses.is_continue() {
                    self.accounts[number].work += work;
                    let work = self.accounts[number].work;
                    in_pauses = self.catch_up(Room { work, reserved_states, memory: Some(memory / 4) });
                }
                in_pauses.is_continue() && self.progress.failures.len() == known_failures
            };
            let mut shares = Shares::default();
            query.run_pausing(start, &mut |paused| shares.serve(paused, &mut spend))
        } else {
            query.run(start)
        };
        (searched.map_err(|error| Unsearched::Error(error.into())), in_pauses)
    }

    /// Runs the turn of a generated system, whose liveness properties are left out.
    fn search_generated(&mut self, turn: Turn, adapt: &dyn Fn(&mut Query)) -> Result<Report, Unsearched<E>> {
        let has_liveness = Cell::new(false);
        let report = (self.search_generated)(turn, &|query| {
            has_liveness.set(!query.liveness.is_empty());
            adapt(query);
        })?;

        self.progress.ledger.has_drawn_liveness |= has_liveness.get();
        Ok(report)
    }

    fn catch_up(&mut self, room: Room) -> Flow<E> {
        self.take_turns(room)?;
        self.check_work()
    }

    /// Returns the function that makes a system's query that of a turn.
    fn adapter<'t>(
        &self,
        attempt: &'t dyn Attempt,
        turn: Turn,
        room: Room,
    ) -> impl Fn(&mut Query) + use<'a, 't, E> {
        let whole = self.query;
        let begun = self.begun;
        let known = Vec::from_iter(self.progress.failures.iter().map(|failure| failure.verdict.clone()));

        move |query| {
            turn.apply(query);
            attempt.adapt(turn, query);

            query.accept_bound = whole.accept_bound;
            query.settings.max_time =
                whole.settings.max_time.map(|max| max.saturating_sub(overtime::charged(begun)));
            if let Some(memory) = room.memory {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::query::auto::attempt::Cost;

    /// Breadth-first searches of one state, each of which costs this much work.
    struct Fixed {
        applies: Applies,
        work: Work,
        turns: u32,
    }

    fn fixed(applies: Applies, work: Work) -> Fixed {
        Fixed { applies, work, turns: 0 }
    }

    impl Attempt for Fixed {
        fn applies(&self, _: &Progress) -> Applies {
            self.applies
        }

        fn next_turn(&mut self, _: &Progress, _: u64) -> Option<Turn> {
            self.turns += 1;
            Some(Turn { system: OWN, strategy: Strategy::Bfs, states: 1, round: 0 })
        }

        fn adapt(&self, _: Turn, _: &mut Query) {}

        fn cost(&self, _: Turn, _: &Report) -> Cost {
            Cost { states: 1, work: self.work }
        }
    }

    /// Returns how many of twelve turns each attempt gets.
    fn schedule<const N: usize>(mut attempts: [Fixed; N]) -> [u32; N] {
        let system = models::timer_ring::system(3, 3);
        let scheduler = Scheduler::<QueryError> {
            query: &Query::default(),
            own: Some(&system),
            search_generated: &mut |_, _| Err(Unsearched::Absent),
            accounts: attempts.iter_mut().map(|attempt| Account::of(attempt)).collect(),
            progress: &mut Progress::default(),
            budget: 12,
            max_work: Work::MAX,
            begun: Instant::now(),
        };
        assert!(scheduler.run().is_continue());
        attempts.map(|attempt| attempt.turns)
    }

    #[test]
    fn attempts_get_equal_work_unless_one_comes_first() {
        let attempts = [fixed(Applies::InTurn, 1), fixed(Applies::InTurn, 3), fixed(Applies::No, 1)];
        assert_eq!(schedule(attempts), [9, 3, 0]);

        let attempts = [fixed(Applies::InTurn, 1), fixed(Applies::First, 3)];
        assert_eq!(schedule(attempts), [0, 12]);
    }
}
