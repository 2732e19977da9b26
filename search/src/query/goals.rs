//! Searches for each goal of a query, and finds out whether it takes a crash to reach it.

use framework::testing::{Event, Predicate, guard};

use super::ledger::{Entry, Key};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::Omission;
use super::report::QueryError;
use super::run::Run;
use super::vacuity;
use crate::model::state::State;
use crate::results::{Results, Verdict};
use crate::settings::Settings;

/// The outcome of one search for a goal.
struct Found {
    results: Results,
    is_vacuous: bool,
    /// The goal without the states in which it holds only because it skips a node that is down, if the search ended in such a state.
    stricter: Option<Predicate>,
}

impl Found {
    fn is_reached(&self) -> bool {
        matches!(self.results.verdict, Verdict::GoalFound { .. })
    }

    fn has_crash(&self) -> bool {
        let mut events = self.results.trace.iter().flat_map(|trace| &trace.events);
        events.any(|event| matches!(event, Event::Crash { .. }))
    }
}

/// Returns the stricter form of a goal that a search has reached only by skipping a node that is down.
fn stricter(goal: &Predicate, settings: &Settings, starts: &[State], results: &Results) -> Option<Predicate> {
    let nodes = Some(settings.faults.skippable(starts)).filter(|nodes| !nodes.is_empty())?;
    let (stricter, state) = (goal.without_skipping(nodes), results.goal_state()?);
    (guard::catch(|| stricter.check(&state.view()).is_ok()) != Ok(true)).then_some(stricter)
}

/// Returns a note if a search that ends at its first goal has reached it in that way.
pub(super) fn note_on_skipping(settings: &Settings, starts: &[State], results: &Results) -> Option<String> {
    let Verdict::GoalFound { goal: name } = &results.verdict else { return None };
    let goal = settings.goals.iter().find(|goal| goal.name() == name)?;
    stricter(goal, settings, starts, results)?;
    Some(format!("`{name}` holds here only because it skips a node that is down"))
}

impl Run<'_> {
    /// Searches for the goals that are not reached yet, within the limits of the search for violations. That one must have gone far
    /// enough.
    pub(super) fn reach_goals(&mut self) -> Result<(), QueryError> {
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
                    self.report.ledger.settle(key, Status::Missed);
                }
                continue;
            }
            for is_lazy in [false].into_iter().chain(has_lazy.then_some(true)) {
                let known = self.report.ledger.own().find(|(it, ..)| *it == key).map(|(.., entry)| entry);
                let known = known.filter(|entry| entry.status == Status::Reached);
                if !self.is_over() && known.is_none_or(|entry| !entry.omissions.is_empty()) {
                    self.reach(key, goal, is_lazy, known.is_none())?;
                }
            }
        }
        Ok(())
    }

    fn reach(&mut self, key: Key, goal: &Predicate, is_lazy: bool, is_new: bool) -> Result<(), QueryError> {
        let name = goal.name().to_owned();
        let folder = format!("{}goal-{}", if is_lazy { "lazy-" } else { "" }, key.number + 1);
        let mut found = self.search_goal(goal, self.settings.clone(), is_lazy, &folder)?;
        if !found.is_reached() {
            if self.query.is_enough(&found.results.verdict) {
                self.report.ledger.settle(key, Status::Missed);
                self.report
                    .misses
                    .extend(found.results.missed.map(|missed| (key.number, missed)).filter(|_| !is_lazy));
            } else {
                self.give_up(found.results, is_lazy);
            }
            return Ok(());
        }
        // A shortest way may have a crash, or skip a node, where another way does not.
        let mut omission = None;
        if found.has_crash() || found.stricter.is_some() {
            let stricter = found.stricter.clone();
            let tries = [
                found.has_crash().then(|| (self.settings.clone().crashes(0), "no-crash")),
                stricter.is_some().then(|| (self.settings.clone(), "no-skip")),
            ];
            for (settings, suffix) in tries.into_iter().flatten() {
                let goal = stricter.as_ref().unwrap_or(goal);
                let again = self.search_goal(goal, settings, is_lazy, &format!("{folder}-{suffix}"))?;
                if again.is_reached() && again.stricter.is_none() {
                    found = Found { is_vacuous: found.is_vacuous, ..again };
                    break;
                } else if !again.is_reached() && !self.query.is_enough(&again.results.verdict) {
                    self.give_up(again.results, is_lazy);
                    return Ok(());
                }
            }
            omission = match found.stricter {
                Some(_) => Some(Omission::SkipsNode(name.clone())),
                None => found.has_crash().then(|| Omission::NeedsCrash(name.clone())),
            };
        }
        let is_least = !self.report.is_reduced() && !self.query.strategy.samples();
        let first =
            if is_least { format!(", first at depth {}", found.results.stats.depth) } else { String::new() };
        self.report.notes.extend(is_new.then(|| format!("goal reached: {name}{first}")));
        let (applied, omissions) = (Some(!found.is_vacuous), Vec::from_iter(omission));
        self.report.ledger.settle(key, Entry { status: Status::Reached, applied, omissions });
        Ok(())
    }

    /// Leaves a goal as it is, after a search that failed or ended too early.
    fn give_up(&mut self, results: Results, is_lazy: bool) {
        if results.verdict.is_failure() {
            self.fail(&results.verdict, is_lazy);
        }
        self.show_if_worse(results);
    }

    fn search_goal(
        &self,
        goal: &Predicate,
        settings: Settings,
        is_lazy: bool,
        folder: &str,
    ) -> Result<Found, QueryError> {
        let (mut is_vacuous, mut skipping) = (false, None);
        let settings = settings.goal(goal.clone());
        let results = self.search((&settings, is_lazy), &mut Vec::new(), &mut |starts, config| {
            let (results, _) = self.query.search(starts, &config, Some(folder))?;
            if matches!(results.verdict, Verdict::GoalFound { .. }) {
                is_vacuous = vacuity::applies_to_nothing(goal, &starts[0]);
                skipping = stricter(goal, &self.settings, starts, &results);
            }
            Ok(results)
        })?;
        Ok(Found { results, is_vacuous, stricter: skipping })
    }
}
