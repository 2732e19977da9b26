//! The searches of [`Strategy::Auto`], one after the other.
//!
//! Drawn systems get the turns of an [`Allocation`], and each of their walks is followed by a short breadth-first search. Once no system is
//! left to draw, the query's own gets one long breadth-first search. That search pauses between its rounds, and the other turns run until
//! they have done as much [work](crate::strategy::work). The walks of the own system continue each other too, so both parts are the very
//! searches that their strategies would run alone, at half the speed.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Instant;

use super::allocation::{Allocation, FIRST_STEPS, Turn};
use super::auto::{SearchDrawn, Unsearched};
use super::ledger::{Entry, Key, Ledger, OWN};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::Omission;
use super::refusal::QueryError;
use super::report::Report;
use super::start::Start;
use super::totals::Totals;
use super::{Query, Strategy};
use crate::results::{Budget, Results, Verdict};
use crate::strategy::engine::default_threads;
use crate::strategy::engine::memory::MEASURED_MIN;
use crate::strategy::guided;
use crate::strategy::work::Work;

/// The steps of walks for each state of the short breadth-first searches between them.
const STEPS_PER_STATE: u64 = 16;

/// The limits of the searches that follow an undecided plain search.
#[derive(Clone, Copy)]
pub(super) struct Sequel {
    pub(super) work: Work,
    /// Whether a reduced search applies. A plain one would only visit the same states again.
    pub(super) reduces: bool,
}

/// The reason why no further search runs.
enum End<E> {
    /// A turn has concluded on its finding.
    Found(Turn, Box<Report>),
    Interrupted(Verdict),
    Error(E),
}

type Flow<E, T = ()> = ControlFlow<End<E>, T>;

/// Returns the turn by which a report names the system of a finding.
fn origin(turn: Turn) -> Option<Turn> {
    (turn.system != OWN).then_some(turn)
}

/// The searches so far, and those to come.
pub(super) struct Turns<'a, 'd, E> {
    query: &'a Query,
    /// Without one, as in graded tests, there are only the turns of the allocation, and none is reduced.
    own: Option<&'a dyn Start>,
    search: SearchDrawn<'d, E>,
    sequel: Option<Sequel>,
    ledger: &'a mut Ledger,
    begun: Instant,
    allocation: Allocation,
    totals: Totals,
    failures: Vec<Results>,
    found_in: Vec<Option<Turn>>,
    /// For each system, the steps of its walks, and the budget of its last short breadth-first search.
    walked: BTreeMap<usize, (u64, u64)>,
    /// The number of campaigns that the walks of the own system have finished.
    campaigns: u64,
    /// The work of the long breadth-first search, and of the other turns.
    work: (Work, Work),
    /// The memory for the other turns, while the long search holds the rest.
    spare_memory: Option<u64>,
}

impl<'a, 'd, E: From<QueryError>> Turns<'a, 'd, E> {
    pub(super) fn new(
        query: &'a Query,
        own: Option<&'a dyn Start>,
        search: SearchDrawn<'d, E>,
        sequel: Option<Sequel>,
        ledger: &'a mut Ledger,
    ) -> Self {
        Self {
            query,
            own,
            search,
            sequel,
            ledger,
            begun: Instant::now(),
            allocation: Allocation::new(query.budget()),
            totals: Totals::default(),
            failures: Vec::new(),
            found_in: Vec::new(),
            walked: BTreeMap::new(),
            campaigns: 0,
            work: (0, 0),
            spare_memory: None,
        }
    }

    /// Runs the searches for failures, and adds their entries to the ledger. Returns the report of the one with a finding, or else one
    /// without a conclusion and the totals of all.
    pub(super) fn run(mut self) -> Result<(Report, Option<Totals>), E> {
        let is_open = |turns: &Self| turns.allocation.may_draw() || !turns.totals.is_all_complete();
        let limit = match self.take_all() {
            Break(End::Error(error)) => return Err(error),
            Break(End::Found(turn, mut report)) => {
                self.found_in.push(origin(turn));
                (report.earlier, report.details.found_in) = (self.failures, self.found_in);
                return Ok((*report, None));
            }
            // The walks of an exhausted system only sample its healing.
            Break(End::Interrupted(Verdict::BudgetSpent(Budget::Time | Budget::States)))
                if !is_open(&self) =>
            {
                None
            }
            Break(End::Interrupted(verdict)) => Some(verdict),
            Continue(()) => is_open(&self).then_some(Verdict::BudgetSpent(Budget::States)),
        };
        let mut report = self.totals.report(limit, self.begun.elapsed());
        let status = match report.results.verdict {
            Verdict::Refused { .. } => Status::Failed,
            Verdict::Exhausted | Verdict::BudgetSpent(Budget::Depth) => Status::Exhausted,
            _ => Status::of(&report.results, true),
        };
        let omissions =
            Vec::from_iter(Some(self.totals.skipped()).filter(|count| *count > 0).map(Omission::Systems));
        self.ledger.settle(Key::new(Kind::Systems, 0, false), Entry { omissions, ..status.into() });
        (report.earlier, report.details.found_in) = (self.failures, self.found_in);
        Ok((report, Some(self.totals)))
    }

    fn take_all(&mut self) -> Flow<E> {
        if self.own.is_some() {
            let first = Turn::first(OWN, self.allocation.left());
            if let Some(report) = self.take_extra(first)? {
                self.follow_walks(first, &report)?;
            }
            self.allocation.defer(Turn { strategy: Strategy::Bfs, ..first });
        }
        while let Some(turn) = self.allocation.next_turn() {
            match self.own.filter(|_| (turn.system, turn.strategy) == (OWN, Strategy::Bfs)) {
                Some(start) => self.exhaust_own(start, turn)?,
                None => self.take_allocated(turn)?,
            }
        }
        Continue(())
    }

    /// Returns whether walks can still find a failure in a system.
    fn needs_walks(&self, system: usize) -> bool {
        !self.totals.is_complete(system) || self.totals.may_fail_to_heal(system)
    }

    fn take_allocated(&mut self, turn: Turn) -> Flow<E> {
        let is_needed = match turn.strategy {
            Strategy::Bfs => !self.totals.is_complete(turn.system),
            _ => self.needs_walks(turn.system),
        };
        if !is_needed {
            return Continue(());
        }
        if turn.system == OWN {
            // Several campaigns let threads work side by side, but delay the breadth-first search.
            let campaigns = self.campaigns..self.campaigns + 1 + self.campaigns / 3;
            let states = 1 + campaigns.clone().map(guided::length).sum::<u64>();
            self.take_extra(Turn { states: states.min(self.allocation.left()), ..turn })?;
            self.campaigns = campaigns.end;
            self.allocation.defer(turn);
            return Continue(());
        }
        match self.take(turn)? {
            Some(report) => {
                self.allocation.record(turn, &report);
                self.follow_walks(turn, &report)?;
            }
            None => self.allocation.skip(),
        }
        Continue(())
    }

    /// Runs a short breadth-first search after walks that still grow, if it would be at least twice as large as the last. Other walks are
    /// followed by a turn of the allocation.
    fn follow_walks(&mut self, turn: Turn, report: &Report) -> Flow<E> {
        let is_growing = report.details.reach.as_ref().is_some_and(|reach| reach.growing);
        let (steps, last) = self.walked.entry(turn.system).or_default();
        *steps += report.results.stats.states;
        let states = (*steps / STEPS_PER_STATE).saturating_sub(*last).min(self.allocation.left());
        let is_due = states > 0 && states >= 2 * *last && !self.totals.is_complete(turn.system);
        if is_growing && is_due && self.own.is_some() && self.sequel.is_none() {
            *last = states;
            self.take_extra(Turn { strategy: Strategy::Bfs, states, ..turn })?;
        }
        Continue(())
    }

    /// Runs the long breadth-first search, and the other turns in its pauses. Those keep half of the budget that is left, or a third if the
    /// walks reach nothing new.
    fn exhaust_own(&mut self, start: &dyn Start, turn: Turn) -> Flow<E> {
        self.allocation.defer(Turn { strategy: Strategy::Guided, ..turn });
        let memory = self.query.settings.max_memory.unwrap_or_else(supervisor::default_limit);
        // A limit that is held against the resident size must remain one.
        let own_memory = (memory - memory / 4).max(if memory >= MEASURED_MIN { MEASURED_MIN } else { 0 });
        let applies = self.sequel.is_none_or(|sequel| sequel.reduces);
        while applies && !self.totals.is_complete(OWN) && self.allocation.left() > 0 {
            let left = self.allocation.left();
            let of_walks =
                if self.totals.is_growing(OWN) { left / 2 } else { left.saturating_sub(FIRST_STEPS) / 3 };
            let turn = Turn { states: left - of_walks, ..turn };
            let mut query = self.query.clone();
            self.adapter(turn)(&mut query);
            (query.settings.max_memory, self.spare_memory) = (Some(own_memory), Some(memory / 4));
            self.allocation.set_left(self.allocation.left() - turn.states);
            let (known, paused) = (self.failures.len(), RefCell::new((&mut *self, Continue(()))));
            let searched = query.run_pausing(start, &|work| {
                let (turns, flow) = &mut *paused.borrow_mut();
                if flow.is_continue() {
                    *flow = turns.catch_up(work);
                }
                flow.is_continue() && turns.failures.len() == known
            });
            let (_, flow) = paused.into_inner();
            self.spare_memory = None;
            self.allocation.set_left(self.allocation.left() + turn.states);
            let mut report = match searched {
                Ok(report) => report,
                Err(error) => return Break(End::Error(error.into())),
            };
            self.spend(report.results.stats.states);
            let is_outdated = self.failures.len() > known;
            self.keep_failures(turn, &mut report);
            let verdict = &mut report.results.verdict;
            match flow {
                Break(End::Interrupted(limit)) => {
                    if *verdict == Verdict::Canceled {
                        *verdict = limit.clone();
                    }
                    self.add(turn, &mut report)?;
                    return Break(End::Interrupted(limit));
                }
                Break(end) => return Break(end),
                // It begins again, without the failure that another turn has found.
                Continue(()) if is_outdated && !verdict.is_failure() => {
                    self.ledger.adopt(OWN, &report.ledger)
                }
                Continue(()) => {
                    // Walks need little memory, so they continue.
                    if *verdict == Verdict::BudgetSpent(Budget::Memory) {
                        *verdict = Verdict::BudgetSpent(Budget::States);
                    }
                    return self.add(turn, &mut report);
                }
            }
        }
        Continue(())
    }

    /// Takes turns until they have done as much work as the long search, which has just done some more.
    fn catch_up(&mut self, work: Work) -> Flow<E> {
        self.work.0 += work;
        while self.work.1 < self.work.0
            && let Some(turn) = self.allocation.next_turn()
        {
            self.take_allocated(turn)?;
        }
        self.check_work()
    }

    fn check_work(&self) -> Flow<E> {
        match self.sequel {
            Some(sequel) if self.work.0 + self.work.1 >= sequel.work => {
                Break(End::Interrupted(Verdict::BudgetSpent(Budget::States)))
            }
            _ => Continue(()),
        }
    }

    fn spend(&mut self, states: u64) {
        self.allocation.set_left(self.allocation.left().saturating_sub(states));
    }

    /// Runs a search that the allocation does not record.
    fn take_extra(&mut self, turn: Turn) -> Flow<E, Option<Report>> {
        let report = self.take(turn)?;
        let states = report.as_ref().map_or(0, |report| report.results.stats.states);
        // Walks that cannot take a step would never spend the budget.
        self.spend(if turn.strategy == Strategy::Bfs { states } else { turn.states });
        Continue(report)
    }

    /// Runs a search, unless its system cannot be built.
    fn take(&mut self, turn: Turn) -> Flow<E, Option<Report>> {
        self.check_work()?;
        let adapt = self.adapter(turn);
        let searched = match self.own.filter(|_| turn.system == OWN) {
            Some(start) => {
                let mut query = self.query.clone();
                adapt(&mut query);
                query.run(start).map_err(|error| Unsearched::Error(error.into()))
            }
            None => (self.search)(turn, &adapt),
        };
        match searched {
            Ok(mut report) => {
                // The long search shares its time only with the turns of its own system and with those in its pauses.
                if turn.system == OWN || self.spare_memory.is_some() {
                    // Even walks that cannot take a step must catch up.
                    self.work.1 += report.details.remarks.work.max(turn.states);
                }
                self.add(turn, &mut report)?;
                return Continue(Some(report));
            }
            Err(Unsearched::Error(error)) => return Break(End::Error(error)),
            Err(Unsearched::Absent) => {}
            Err(Unsearched::Refused(reason)) => self.totals.skip(reason),
        }
        Continue(None)
    }

    /// Returns the function that makes a system's query that of a turn.
    fn adapter(&self, turn: Turn) -> impl Fn(&mut Query) + use<'a, E> {
        let (all, begun, spare_memory) = (self.query, self.begun, self.spare_memory);
        let first_campaign = if turn.system == OWN { self.campaigns } else { 0 };
        let reduces = self.own.is_some() && turn.strategy == Strategy::Bfs;
        // The turn of a drawn system must be a search that a command can repeat.
        let reduces_late = self.sequel.is_none() && turn.system == OWN;
        let known = Vec::from_iter(self.failures.iter().map(|failure| failure.verdict.clone()));
        move |query| {
            turn.apply(query);
            (query.reduce, query.reduces_late) = (query.reduce || reduces, reduces_late);
            (query.accept_bound, query.first_campaign) = (all.accept_bound, first_campaign);
            query.settings.max_time = all.settings.max_time.map(|max| max.saturating_sub(begun.elapsed()));
            match spare_memory {
                Some(memory) if turn.strategy == Strategy::Bfs => query.settings.max_memory = Some(memory),
                // A lower limit would also apply to the state of a walk.
                Some(memory) => {
                    let threads = query.settings.threads.unwrap_or_else(default_threads);
                    let fitting = usize::try_from(memory).unwrap_or(usize::MAX) / guided::THREAD_BYTES;
                    query.settings.threads = Some(threads.min(fitting).max(1));
                }
                None => {}
            }
            // A search that ends at a goal looks for no others, and only lists them.
            query.reachable.retain(|_| !all.settings.goals.is_empty());
            known.iter().for_each(|verdict| _ = query.ignore(verdict));
        }
    }

    /// Takes the failures after which a turn has continued. Another turn may have found one of them in a pause.
    fn keep_failures(&mut self, turn: Turn, report: &mut Report) {
        if report.earlier.is_empty() {
            return;
        }
        let mut query = self.query.clone();
        self.failures.iter().for_each(|failure| _ = query.ignore(&failure.verdict));
        // A drawn system may have properties that the query lacks, but its turns never pause.
        let is_new = |failure: &Results| turn.system != OWN || query.ignore(&failure.verdict);
        self.failures.extend(std::mem::take(&mut report.earlier).into_iter().filter(is_new));
        self.found_in.resize(self.failures.len(), origin(turn));
    }

    /// Adds the report of a turn to the totals, unless it has a finding.
    fn add(&mut self, turn: Turn, report: &mut Report) -> Flow<E> {
        self.keep_failures(turn, report);
        let verdict = &report.results.verdict;
        if verdict.is_failure() || matches!(verdict, Verdict::GoalFound { .. }) {
            return Break(End::Found(turn, Box::new(report.clone())));
        }
        self.ledger.adopt(turn.system, &report.ledger);
        self.totals.add(turn.system, report);
        match verdict {
            Verdict::Exhausted | Verdict::BudgetSpent(Budget::States | Budget::Depth | Budget::Probes) => {
                Continue(())
            }
            _ => Break(End::Interrupted(verdict.clone())),
        }
    }
}
