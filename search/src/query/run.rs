//! Runs a query: the main search, then a search for each goal, then the liveness checks.

use trace::numbers::counted;

use super::keep_going::keep_going;
use super::report::{Conclusion, Details, QueryError, Report};
use super::start::Start;
use super::{DEFAULT_STATES, Liveness, Query, Strategy, omission};
use crate::analysis::trap::{CanFinish, FinishAnswer, can_always_finish_within};
use crate::assumption;
use crate::model::state::State;
use crate::results::{Budget, Results, Verdict};
use crate::settings::Settings;
use crate::storage::disk::Disk;
use crate::strategy::engine::memory::Scope;
use crate::strategy::exhaustive::{BreadthFirst, Searched};
use crate::strategy::guided::{Guided, guided};
use crate::strategy::walk::{RandomDfs, random_dfs};

impl Query {
    /// Answers the query.
    ///
    /// # Errors
    ///
    /// When its options do not combine, or its files or peers fail.
    ///
    /// # Panics
    ///
    /// Without a start state, or with several for anything but a breadth-first search and [`Liveness::CanFinish`].
    pub fn run(&self, start: &dyn Start) -> Result<Report, QueryError> {
        self.validate()?;
        let _memory = Scope::enter();
        if self.strategy == Strategy::Auto {
            return self.run_auto(start);
        }
        let mut settings = self.settings.clone();
        if self.is_unlimited() {
            settings.max_states = Some(DEFAULT_STATES);
        }
        self.assumptions.iter().rev().for_each(|it| assumption::apply(&mut settings, it));
        let run = Run { query: self, start, settings };
        let mut report = run.main_search()?;
        if self.is_unlimited() && report.results.verdict == Verdict::BudgetSpent(Budget::States) {
            report.notes.push(format!("no limit was given, assumed {}", counted(DEFAULT_STATES, "state")));
        }
        if report.earlier.is_empty() {
            run.reach_goals(&mut report)?;
            run.check_liveness(&mut report);
        }
        report.conclusion = self.conclude(&report);
        if report.conclusion == Conclusion::Failed {
            report.omissions.clear();
        }
        Ok(report)
    }

    /// Runs the strategy once.
    fn search(
        &self,
        starts: &[State],
        settings: &Settings,
        disk: Option<&Disk>,
    ) -> Result<(Results, Details), QueryError> {
        Ok(match self.strategy {
            Strategy::Bfs => {
                let search = BreadthFirst::new(settings).reduce(self.reduce).max_handler_calls(self.calls());
                let Searched { results, reduction, shares, out_of_work } = match (&self.peers, disk) {
                    (Some(peers), _) => search.run_with(starts, peers)?,
                    (None, Some(disk)) => search.run_on_disk(starts, disk)?,
                    (None, None) => search.run(starts),
                };
                (results, Details { reduction, shares, out_of_work, ..Details::default() })
            }
            Strategy::Random => {
                let random = RandomDfs { seed: self.seed, probes: self.probes };
                (random_dfs(only(starts), settings, random), Details::default())
            }
            Strategy::Guided | Strategy::Auto => {
                let Guided { results, reach, recovered } =
                    guided(only(starts), settings, &self.guidance, self.seed);
                (results, Details { reach: Some(reach), recovered, ..Details::default() })
            }
        })
    }

    /// Returns the reason why the query makes no sense for these states.
    fn objection(&self, starts: &[State], settings: &Settings) -> Option<String> {
        if self.losses.is_some_and(|_| !starts[0].links().may_lose()) {
            return Some(format!(
                "{} links lose no messages; choose other links, or allow no losses",
                starts[0].links()
            ));
        }
        let name = starts.iter().find_map(|start| assumption::violated(settings, &start.view()))?;
        Some(format!("the assumption `{name}` does not hold at the start, so it excludes every execution"))
    }

    pub(super) fn calls(&self) -> u64 {
        self.max_handler_calls.unwrap_or(u64::MAX)
    }

    /// Returns whether a search without a finding went as far as the query demands.
    fn is_enough(&self, verdict: &Verdict) -> bool {
        match verdict {
            Verdict::Exhausted => true,
            Verdict::BudgetSpent(budget) => self.accept_bound && *budget != Budget::Memory,
            _ => false,
        }
    }

    fn conclude(&self, report: &Report) -> Conclusion {
        let verdict = &report.results.verdict;
        let answers = || report.can_finish.iter().map(|(_, found)| found);
        // An exhausted search leaves it open if a prune hides successors, which is not an accepted bound.
        let is_open = |found: &CanFinish| {
            let verdict = &found.search.verdict;
            matches!(found.answer, FinishAnswer::NotDecided { .. })
                && (*verdict == Verdict::Exhausted || !self.is_enough(verdict))
        };
        let is_decided = matches!(verdict, Verdict::GoalFound { .. }) || self.is_enough(verdict);
        if report.failures().next().is_some() {
            Conclusion::Failed
        } else if !report.missed_goals.is_empty() {
            Conclusion::GoalNotFound
        } else if answers().any(|found| matches!(found.answer, FinishAnswer::Trap(_))) {
            Conclusion::Trapped
        } else if !is_decided || answers().any(is_open) {
            Conclusion::Undecided
        } else if self.strict && report.omissions.iter().any(|omission| omission.is_suspicious()) {
            Conclusion::Vacuous
        } else {
            Conclusion::Passed
        }
    }
}

/// A query with its start, and its settings with the defaults filled in.
pub(super) struct Run<'a> {
    pub(super) query: &'a Query,
    start: &'a dyn Start,
    pub(super) settings: Settings,
}

impl Run<'_> {
    fn main_search(&self) -> Result<Report, QueryError> {
        let query = self.query;
        let (mut notes, mut inapplicable, mut can_finish) = (Vec::new(), Vec::new(), Vec::new());
        let mut details = Ok(Details::default());
        let mut once = |settings: &Settings| {
            let search = &mut |starts: &[State], settings: &Settings| {
                if let Some(reason) = query.objection(starts, settings) {
                    return Verdict::Refused { reason }.into();
                }
                let results = match query.liveness.first() {
                    // Its search visits the same states and checks the same invariants.
                    Some(Liveness::CanFinish(goal)) if settings.stuck.is_none() && !query.needs_graph() => {
                        let found = can_always_finish_within(starts, settings, goal, query.calls());
                        can_finish.push((goal.name().to_owned(), found.clone()));
                        found.search
                    }
                    _ => split(query.search(starts, settings, query.disk.as_ref()), &mut details),
                };
                // Only predicates that the search has survived are safe to call again.
                if results.stats.states > 0 && !results.verdict.is_failure() {
                    inapplicable = omission::inapplicable(
                        if query.assumptions.is_empty() { settings } else { &query.settings },
                        &starts[0],
                    );
                }
                results
            };
            self.start.search(settings, search, &mut notes)
        };
        let (earlier, results) = if query.keep_going {
            let findings = keep_going(&self.settings, once);
            (findings.failures, findings.rest)
        } else {
            (Vec::new(), once(&self.settings))
        };
        if results.verdict.is_failure() {
            can_finish.clear();
        }
        Ok(Report {
            conclusion: Conclusion::Undecided,
            omissions: omission::of(query, &results, &inapplicable),
            missed: results.missed.clone(),
            missed_goals: Vec::new(),
            details: details?,
            results,
            earlier,
            can_finish,
            notes,
        })
    }

    /// Searches for each goal, within the limits of the main search.
    fn reach_goals(&self, report: &mut Report) -> Result<(), QueryError> {
        let query = self.query;
        if !query.is_enough(&report.results.verdict) {
            return Ok(());
        }
        if !self.settings.goals.is_empty() {
            report.missed_goals = self.settings.goals.iter().map(|goal| goal.name().to_owned()).collect();
            return Ok(());
        }
        for (number, goal) in (1..).zip(&query.reachable) {
            let folder = |disk: &Disk| Disk::new(disk.folder.join(format!("goal-{number}"))).or_resume();
            let (disk, mut details) = (query.disk.as_ref().map(folder), Ok(Details::default()));
            let goal =
                query.assumptions.iter().fold(goal.clone(), |goal, it| assumption::restricted(&goal, it));
            let found = self.again(&self.settings.clone().goal(goal.clone()), &mut |starts, settings| {
                split(query.search(starts, settings, disk.as_ref()), &mut details)
            });
            details?;
            if let Verdict::GoalFound { .. } = found.verdict {
                let is_least = !report.is_reduced() && !query.strategy.samples();
                let first =
                    if is_least { format!(", first at depth {}", found.stats.depth) } else { String::new() };
                report.notes.push(format!("goal reached: {}{first}", goal.name()));
            } else if query.is_enough(&found.verdict) {
                report.missed_goals.push(goal.name().to_owned());
                report.missed = report.missed.take().or(found.missed);
            } else {
                report.results = found;
                break;
            }
        }
        Ok(())
    }

    /// Runs a search after the main one.
    pub(super) fn again(&self, settings: &Settings, search: super::start::Search<'_>) -> Results {
        self.start.search(settings, search, &mut Vec::new())
    }
}

/// Returns the results of a search, and stores its details or its error.
fn split(
    searched: Result<(Results, Details), QueryError>,
    rest: &mut Result<Details, QueryError>,
) -> Results {
    let (results, details) = match searched {
        Ok((results, details)) => (results, Ok(details)),
        Err(error) => (Verdict::Canceled.into(), Err(error)),
    };
    *rest = details;
    results
}

pub(super) fn only(starts: &[State]) -> &State {
    assert_eq!(starts.len(), 1, "this search starts from one state");
    &starts[0]
}
