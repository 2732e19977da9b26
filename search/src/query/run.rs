//! Runs a query: the main search, then a search for each goal, then the liveness checks.

use framework::testing::guard;
use trace::numbers::counted;

use super::auto::Unsearched;
use super::omission::Omission;
use super::report::{Conclusion, Details, QueryError, Report};
use super::start::Start;
use super::{DEFAULT_STATES, Query, Strategy, idle_clients, keep_going, omission, vacuity};
use crate::analysis::liveness::trap::{CanFinish, FinishAnswer};
use crate::config::Config;
use crate::model::ignored::Ignored;
use crate::model::state::State;
use crate::model::unserialized::Unserialized;
use crate::results::{Budget, Results, Trace, Verdict};
use crate::settings::Settings;
use crate::storage::disk::Disk;
use crate::strategy::engine::memory::Scope;
use crate::strategy::exhaustive::{Exhaustive, Searched};
use crate::strategy::guided::{self, Guided};
use crate::strategy::walk::{self, RandomDfs};

impl Query {
    /// Answers the query.
    ///
    /// # Errors
    ///
    /// When its options do not combine, or its files or peers fail.
    ///
    /// # Panics
    ///
    /// Without a start state, or with several for anything but a breadth-first search and [`CanFinish`](crate::Liveness::CanFinish).
    pub fn run(&self, start: &dyn Start) -> Result<Report, QueryError> {
        self.validate()?;
        let _memory = Scope::enter();
        if self.strategy == Strategy::Auto {
            return self.run_drawn(Some(start), &mut |_, _| Err(Unsearched::Absent));
        }
        let mut settings = self.settings.clone();
        if self.is_unlimited() {
            settings.max_states = Some(DEFAULT_STATES);
        }
        let run = Run { query: self, start, settings };
        let mut report = run.main_search()?;
        if self.is_unlimited() && report.results.verdict == Verdict::BudgetSpent(Budget::States) {
            report.notes.push(format!("no limit was given, assumed {}", counted(DEFAULT_STATES, "state")));
        }
        if report.earlier.is_empty() {
            run.reach_goals(&mut report)?;
            run.check_liveness(&mut report)?;
        }
        report.conclusion = self.conclude(&report);
        if report.conclusion == Conclusion::Failed {
            report.omissions.clear();
        }
        Ok(report)
    }

    /// Runs the strategy once.
    pub(super) fn search(
        &self,
        starts: &[State],
        config: &Config,
        disk: Option<&Disk>,
    ) -> Result<(Results, Details), QueryError> {
        let of_walks = || {
            let unserialized = guard::catch(|| Unserialized::of(&starts[0])).unwrap_or_default();
            Details { undecodable: unserialized.undecodable, ..Details::default() }
        };
        // Printing a node may end the process; a report that has done it shows that it does not.
        let is_printed = |results: &Results| !results.coverage.ignored_fields.is_empty();
        let (results, reach, recovered) = match self.strategy {
            Strategy::Bfs => {
                let search =
                    Exhaustive { settings: config, reduce: self.reduce, max_handler_calls: self.calls() };
                let Searched { results, reduction, shares, out_of_work, undecodable, may_miss_deadlock } =
                    match (&self.peers, disk) {
                        (Some(peers), _) => search.run_with(starts, peers)?,
                        (None, Some(disk)) => search.run_on_disk(starts, disk)?,
                        (None, None) => search.run(starts),
                    };
                let details = Details {
                    reduction,
                    shares,
                    out_of_work,
                    undecodable,
                    may_miss_deadlock,
                    ..Details::default()
                };
                return Ok((results, details));
            }
            Strategy::Random => {
                let random = RandomDfs { seed: self.seed, probes: self.probes };
                (walk::search(only(starts), config, random), None, None)
            }
            Strategy::Guided | Strategy::Auto => {
                let Guided { results, reach, recovered } =
                    guided::search(only(starts), config, &self.guidance, self.seed);
                (results, Some(reach), recovered)
            }
        };
        let details = if is_printed(&results) { of_walks() } else { Details::default() };
        Ok((results, Details { reach, recovered, ..details }))
    }

    /// Returns the results of a query that makes no sense for these states.
    fn objection(&self, starts: &[State], config: &Config) -> Option<Results> {
        let refuse = |reason| Some(Verdict::Refused { reason }.into());
        let links = starts[0].links();
        if self.losses.is_some() && !links.may_lose() {
            return refuse(format!("{links} links lose no messages; choose other links, or allow no losses"));
        }
        if self.assumptions.is_empty() {
            return None;
        }
        // Searches evaluate prunes, and so assumptions, only in the states that a step reaches.
        for start in State::with_crashes_in_init(starts, config) {
            for assumption in &self.assumptions {
                let name = assumption.name();
                match guard::catch(|| assumption.check(&start.view()).is_ok()) {
                    Ok(true) => {}
                    Ok(false) => {
                        return refuse(format!(
                            "the assumption `{name}` does not hold at the start, so it excludes every execution"
                        ));
                    }
                    Err(panic) => {
                        let verdict =
                            Verdict::PredicatePanicked { predicate: name.to_owned(), panic: panic.text };
                        let trace = Trace { start, events: Vec::new(), found_len: 0 }.with_crashes_in_init();
                        return Some(Results { trace: Some(trace), ..verdict.into() });
                    }
                }
            }
        }
        None
    }

    pub(super) fn calls(&self) -> u64 {
        self.max_handler_calls.unwrap_or(u64::MAX)
    }

    /// Returns whether a search without a finding went as far as the query demands.
    pub(super) fn is_enough(&self, verdict: &Verdict) -> bool {
        match verdict {
            Verdict::Exhausted => true,
            Verdict::BudgetSpent(budget) => self.accept_bound && *budget != Budget::Memory,
            _ => false,
        }
    }

    pub(super) fn conclude(&self, report: &Report) -> Conclusion {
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
        } else if !is_decided || !report.undecided.is_empty() || answers().any(is_open) {
            Conclusion::Undecided
        } else if self.strict && report.omissions.iter().any(|omission| omission.is_suspicious()) {
            Conclusion::Vacuous
        } else {
            Conclusion::Passed
        }
    }
}

/// One search of a query, given its start states and its configuration.
type ConfiguredSearch<'a> = &'a mut dyn FnMut(&[State], Config) -> Result<Results, QueryError>;

/// A query with its start, and its settings with the defaults filled in.
pub(super) struct Run<'a> {
    pub(super) query: &'a Query,
    pub(super) start: &'a dyn Start,
    pub(super) settings: Settings,
}

impl Run<'_> {
    fn main_search(&self) -> Result<Report, QueryError> {
        let query = self.query;
        let mut notes = Vec::new();
        let mut details = Details::default();
        let mut vacuous = Vec::new();
        let mut unmodeled = Vec::new();
        let mut pace = None;
        let mut once = |settings: &Settings, ignored: &Ignored| {
            self.search(settings, &mut notes, &mut |starts, config| {
                if let Some(results) = query.objection(starts, &config) {
                    return Ok(results);
                }
                let config = Config { ignored: ignored.clone(), ..config };
                let results;
                (results, details) = query.search(starts, &config, query.disk.as_ref())?;
                // Only predicates that the search has survived are safe to call again.
                if results.stats.states > 0 && !results.verdict.is_failure() {
                    vacuous = vacuity::of_safety(settings, &starts[0]);
                    unmodeled = starts[0].locals.iter().flat_map(|local| local.node.unmodeled(&[])).collect();
                    pace = idle_clients::unchecked_pace(settings, &starts[0]);
                }
                Ok(results)
            })
        };
        let (earlier, results) = if query.keep_going {
            let findings = keep_going::repeat(&self.settings, query.ignored().clone(), once)?;
            (findings.failures, findings.rest)
        } else {
            (Vec::new(), once(&self.settings, query.ignored())?)
        };
        let omissions = omission::of(query, &results, &details);
        let mut report = Report { omissions, details, earlier, notes, ..Report::of(results) };
        report.omit(vacuous.into_iter().map(Omission::Vacuous));
        report.omit(unmodeled.into_iter().map(Omission::Unmodeled));
        report.omit(pace.map(|_| Omission::IdleClients));
        if report.earlier.is_empty() {
            self.check_idle_clients(&mut report, pace)?;
        }
        Ok(report)
    }

    /// Searches for each goal, within the limits of the main search.
    pub(super) fn reach_goals(&self, report: &mut Report) -> Result<(), QueryError> {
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
            let disk = query.disk.as_ref().map(folder);
            let mut is_vacuous = false;
            let settings = self.settings.clone().goal(goal.clone());
            let found = self.search(&settings, &mut Vec::new(), &mut |starts, config| {
                let (results, _) = query.search(starts, &config, disk.as_ref())?;
                is_vacuous = matches!(results.verdict, Verdict::GoalFound { .. })
                    && vacuity::applies_to_nothing(goal, &starts[0]);
                Ok(results)
            })?;
            if let Verdict::GoalFound { .. } = found.verdict {
                let is_least = !report.is_reduced() && !query.strategy.samples();
                let first =
                    if is_least { format!(", first at depth {}", found.stats.depth) } else { String::new() };
                report.notes.push(format!("goal reached: {}{first}", goal.name()));
                report.omit(is_vacuous.then(|| Omission::Vacuous(goal.name().to_owned())));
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

    /// Runs one search from the query's start. This is where its settings become the engine's configuration.
    pub(super) fn search(
        &self,
        settings: &Settings,
        notes: &mut Vec<String>,
        search: ConfiguredSearch<'_>,
    ) -> Result<Results, QueryError> {
        let mut error = None;
        let mut configured = |starts: &[State], settings: &Settings| {
            let config = Config::new(settings, starts, &self.query.assumptions);
            search(starts, Config { ignored: self.query.ignored().clone(), ..config }).unwrap_or_else(
                |failure| {
                    // A start needs results. It has nothing to confirm in these.
                    error = Some(failure);
                    Verdict::Canceled.into()
                },
            )
        };
        let results = self.start.search(settings, &mut configured, notes);
        error.map_or(Ok(results), Err)
    }
}

fn only(starts: &[State]) -> &State {
    assert_eq!(starts.len(), 1, "this search starts from one state");
    &starts[0]
}
