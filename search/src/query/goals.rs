//! Searches for each goal of a query, and finds out whether it takes a crash to reach it.

use std::sync::Arc;

use framework::testing::{Event, Local, Predicate, guard};

use super::Query;
use super::ledger::{Entry, Key};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::Omission;
use super::refusal::QueryError;
use super::run::Run;
use super::vacuity::{self, Usage};
use super::witness::Witness;
use engine::counterexample::replay::replay;
use engine::model::state::State;
use engine::results::missed::Missed;
use engine::results::{Budget, Results, Verdict};
use engine::settings::Settings;
use engine::strategy::exhaustive::Reduction;
use engine::strategy::work::Pause;

/// The states among which the nearest to a goal is chosen, after a reduced search has missed that.
const EXPLAINING_STATES: u64 = 200_000;

impl Query {
    /// Returns the goals for which the search for violations looks among its states.
    pub(super) fn sought(&self) -> &[Predicate] {
        match &self.turn {
            _ if !self.settings.goals.is_empty() => &[],
            Some(turn) => &turn.sought,
            None => &self.reachable,
        }
    }

    /// Returns the status of a goal that a search has not reached. A failure must not depend on the capacity.
    fn status_of_miss(&self, goal: &Predicate, is_cut_by_capacity: bool) -> Status {
        let Some(capacity) = self.capacity.filter(|_| is_cut_by_capacity) else { return Status::Missed };
        let reason = format!(
            "`{}` is not reached within a capacity of {capacity}, and may need longer queues; raise `capacity`",
            goal.name()
        );
        Status::Undecided { reason }
    }
}

/// The outcome of one search for a goal.
struct Found {
    results: Results,
    usage: Usage,
    is_reduced: bool,
    is_cut_by_capacity: bool,
    /// The goal without the states in which it holds only because it skips a node that is down, if the search ended in such a state.
    stricter: Option<Predicate>,
}

impl Found {
    fn of(results: Results) -> Self {
        Self { results, usage: Usage::Unknown, is_reduced: false, is_cut_by_capacity: false, stricter: None }
    }

    fn is_reached(&self) -> bool {
        matches!(self.results.verdict, Verdict::GoalFound { .. })
    }

    fn is_cut(&self) -> bool {
        matches!(self.results.verdict, Verdict::BudgetSpent(budget) if budget != Budget::Depth)
    }
}

fn has_crash(results: &Results) -> bool {
    results.trace.iter().flat_map(|trace| &trace.events).any(|event| matches!(event, Event::Crash { .. }))
}

/// Returns the stricter form of a goal that a search has reached only by skipping nodes: it would not hold if they had not gone down.
fn stricter(goal: &Predicate, settings: &Settings, starts: &[State], results: &Results) -> Option<Predicate> {
    let nodes = Some(settings.faults.skippable(starts)).filter(|nodes| !nodes.is_empty())?;
    let trace = results.trace.as_ref()?;
    let holds_anyway = || {
        let states = replay(trace, &settings.delivery).ok()?;
        let last = states.last()?;
        let (_, skipped) = last.view().skipping(&nodes, |view| goal.check(view));
        // A crash in a handler has some of its effects, so the goal must hold before and after that handler.
        let (mut before, mut after) = (last.clone(), last.clone());
        for (i, node) in last.addresses().iter().enumerate().filter(|(_, node)| skipped.contains(node)) {
            let crash = states.iter().rposition(|state| state.view().is_up(*node))?;
            let mut local = Local::clone(&states[crash].locals[i]);
            before.locals[i] = Arc::new(local.clone());
            if let Event::Crash { during: Some(during), .. } = trace.events.get(crash)? {
                local.apply(*node, during.event.transition()).ok()?;
            }
            after.locals[i] = Arc::new(local);
        }
        Some([before, after].iter().all(|state| goal.check(&state.view()).is_ok()))
    };
    (guard::catch(holds_anyway) != Ok(Some(true))).then(|| goal.without_skipping(nodes))
}

/// Returns the reservation about the way on which a search has reached one of the goals of its settings.
pub(super) fn reservation(settings: &Settings, starts: &[State], results: &Results) -> Option<Omission> {
    let Verdict::GoalFound { goal: name } = &results.verdict else { return None };
    let goal = settings.goals.iter().find(|goal| goal.name() == name)?;
    match stricter(goal, settings, starts, results) {
        Some(_) => Some(Omission::SkipsNode(name.clone())),
        None => has_crash(results).then(|| Omission::NeedsCrash(name.clone())),
    }
}

impl Run<'_> {
    /// Searches for the goals that are not reached yet, within the limits of the search for violations. That one must have gone far
    /// enough.
    pub(super) fn reach_goals(&mut self, pause: Pause<'_>) -> Result<(), QueryError> {
        let query = self.query;
        let mut own = self.report.ledger.own();
        let is_searched = |entry: &Entry| !matches!(entry.status, Status::Open | Status::LeftOut);
        let has_lazy = own.any(|(key, _, entry)| key.is_lazy && is_searched(entry));
        drop(own);
        for (number, goal) in query.goals().enumerate() {
            let key = Key::new(Kind::Goal, number, false);
            if self.is_over() {
                break;
            }
            if !query.settings.goals.is_empty() {
                // The search for violations would have ended at one of these.
                if number < query.settings.goals.len() {
                    let is_cut = self.report.details.remarks.crowding.has_cut;
                    self.report.ledger.settle(key, self.query.status_of_miss(goal, is_cut));
                }
                continue;
            }
            // Walks cannot improve on what a breadth-first search has established.
            let is_final = query.strategy.samples() && !self.report.cut_goals.contains(&number);
            let is_known =
                |entry: &Entry| entry.is_unreachable() || is_final && entry.status == Status::Reached;
            if self.report.ledger.own().any(|(it, _, entry)| it == key && is_known(entry)) {
                continue;
            }
            for is_lazy in [false].into_iter().chain(has_lazy.then_some(true)) {
                let known = self.report.ledger.own().find(|(it, ..)| *it == key).map(|(.., entry)| entry);
                let known = known.filter(|entry| entry.status == Status::Reached);
                if !self.is_over() && known.is_none_or(|entry| !entry.omissions.is_empty()) {
                    self.reach(key, goal, (is_lazy, has_lazy), known.is_none(), pause)?;
                }
            }
        }
        Ok(())
    }

    fn reach(
        &mut self,
        key: Key,
        goal: &Predicate,
        (is_lazy, has_lazy): (bool, bool),
        is_new: bool,
        pause: Pause<'_>,
    ) -> Result<(), QueryError> {
        let name = goal.name().to_owned();
        if let Some(&Some(witness)) = self.report.details.witnesses.get(key.number) {
            self.settle_reached(key, &name, witness, None, is_new);
            return Ok(());
        }

        let folder = format!("{}goal-{}", if is_lazy { "lazy-" } else { "" }, key.number + 1);
        let mut found = self.search_goal(goal, self.settings.clone(), is_lazy, &folder, pause)?;
        if !found.is_reached() {
            self.report.cut_goals.extend(found.is_cut().then_some(key.number));
            if self.query.is_enough(&found.results.verdict) {
                // Lazy clients may still reach it.
                if is_lazy || !has_lazy {
                    let rest = match Status::of(&found.results, self.query.strategy.samples()) {
                        Status::UpToStates { states } => Some(Omission::States(states)),
                        Status::Sampled => Some(Omission::Sampled),
                        _ => None,
                    };
                    let omissions = Vec::from_iter(rest);
                    let status = self.query.status_of_miss(goal, found.is_cut_by_capacity);
                    self.report.ledger.settle(key, Entry { omissions, ..status.into() });
                }
                // Only a plain breadth-first search knows the nearest state.
                if found.is_reduced && self.query.turn.is_some() && !is_lazy {
                    found.results.missed = self.explain_plainly(goal)?.or(found.results.missed);
                }
                let is_worse =
                    is_lazy || self.query.strategy.samples() && self.report.misses.contains_key(&key.number);
                self.report
                    .misses
                    .extend(found.results.missed.map(|missed| (key.number, missed)).filter(|_| !is_worse));
            } else {
                self.give_up(found.results, is_lazy);
            }
            return Ok(());
        }
        // A shortest way may have a crash, or skip a node, where another way does not.
        let mut omission = None;
        if has_crash(&found.results) || found.stricter.is_some() {
            let stricter = found.stricter.clone();
            let tries = [
                has_crash(&found.results).then(|| (self.settings.clone().crashes(0), "no-crash")),
                stricter.is_some().then(|| (self.settings.clone(), "no-skip")),
            ];
            for (settings, suffix) in tries.into_iter().flatten() {
                let goal = stricter.as_ref().unwrap_or(goal);
                let again =
                    self.search_goal(goal, settings, is_lazy, &format!("{folder}-{suffix}"), pause)?;
                if again.is_reached() && again.stricter.is_none() {
                    found = Found { usage: found.usage, ..again };
                    break;
                } else if !again.is_reached() && !self.query.is_enough(&again.results.verdict) {
                    self.give_up(again.results, is_lazy);
                    return Ok(());
                } else if again.is_cut() {
                    self.report.cut_goals.insert(key.number);
                }
            }
            omission = match found.stricter {
                Some(_) => Some(Omission::SkipsNode(name.clone())),
                None => has_crash(&found.results).then(|| Omission::NeedsCrash(name.clone())),
            };
        }
        let is_least = !found.is_reduced && !self.query.strategy.samples();
        let witness =
            Witness { least_depth: is_least.then_some(found.results.stats.depth), usage: found.usage };
        self.settle_reached(key, &name, witness, omission, is_new);
        Ok(())
    }

    /// Explains a missed goal by the first states of a search without reductions.
    fn explain_plainly(&mut self, goal: &Predicate) -> Result<Option<Missed>, QueryError> {
        let query = Query { reduce: false, turn: None, ..self.query.clone() };
        let settings = self.settings.clone().max_states(EXPLAINING_STATES);
        let mut run =
            Run { query: &query, start: self.start, settings: settings.clone(), report: self.report };
        Ok(run.search_goal(goal, settings, false, "", &mut |_| true)?.results.missed)
    }

    fn settle_reached(
        &mut self,
        key: Key,
        name: &str,
        witness: Witness,
        omission: Option<Omission>,
        is_new: bool,
    ) {
        let first = witness.least_depth.map(|depth| format!(", first at depth {depth}")).unwrap_or_default();
        self.report.notes.extend(is_new.then(|| format!("goal reached: {name}{first}")));

        let omissions = Vec::from_iter(omission);
        self.report.ledger.settle(key, Entry { status: Status::Reached, usage: witness.usage, omissions });
    }

    /// Leaves a goal as it is, after a search that failed or ended too early.
    fn give_up(&mut self, results: Results, is_lazy: bool) {
        if results.verdict.is_failure() {
            self.fail(&results.verdict, is_lazy);
        }
        self.show_if_worse(results);
    }

    fn search_goal(
        &mut self,
        goal: &Predicate,
        settings: Settings,
        is_lazy: bool,
        folder: &str,
        pause: Pause<'_>,
    ) -> Result<Found, QueryError> {
        self.announce(&format!("the goal `{}`", goal.name()), is_lazy);
        let search = match self.begin(&settings.goal(goal.clone()), is_lazy) {
            Ok(search) => search,
            Err(results) => return Ok(Found::of(*results)),
        };
        let (results, details) = self.query.run_strategy(&search, Some(folder), pause)?;

        let mut found = Found::of(results);
        found.is_reduced = matches!(details.reduction, Some(Reduction::On { .. }));
        found.is_cut_by_capacity = details.remarks.crowding.has_cut;
        if found.is_reached() {
            found.usage = vacuity::of_predicate(goal, &search.starts[0]);
            found.stricter = stricter(goal, &self.settings, &search.starts, &found.results);
        }

        found.results = self.end(search, found.results, &mut Vec::new());
        Ok(found)
    }
}
