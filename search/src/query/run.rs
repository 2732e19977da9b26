//! Runs a query: the search for violations, then a search for each goal, then the liveness checks. Each settles the obligations that it
//! has checked.

use framework::model::CrashPoints;
use framework::testing::{Pace, StepPredicate, guard};

use super::auto::Unsearched;
use super::refusal::QueryError;
use super::report::{Details, Dropped, Report};
use super::start::Start;
use super::warnings::Warnings;
use super::{Query, Strategy, budgets};
use crate::config::{Capacity, Config, Overflow};
use crate::counterexample::record::system_of;
use crate::model::state::State;
use crate::model::unserialized::Unserialized;
use crate::results::{Budget, Results, Verdict};
use crate::settings::Settings;
use crate::storage::disk::Disk;
use crate::strategy::checkpoint;
use crate::strategy::dfs::{self, RandomDfs};
use crate::strategy::engine::memory::Scope;
use crate::strategy::exhaustive::weaker::{Weakening, Weaker};
use crate::strategy::exhaustive::{Exhaustive, Remarks, Searched};
use crate::strategy::guided::{self, Guided};
use crate::strategy::work::Pause;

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
        self.widen(start, self.run_once(start)?)
    }

    /// Answers the query with the faults that it has.
    pub(super) fn run_once(&self, start: &dyn Start) -> Result<Report, QueryError> {
        self.run_pausing(start, &mut |_| true)
    }

    /// Answers the query, and pauses between the rounds of its breadth-first searches for violations.
    pub(super) fn run_pausing(&self, start: &dyn Start, pause: Pause<'_>) -> Result<Report, QueryError> {
        self.validate()?;
        let _memory = Scope::enter();
        if self.strategy == Strategy::Auto {
            return self.run_auto(Some(start), &mut |_, _| Err(Unsearched::Absent), None);
        }
        let mut settings = self.settings.clone();
        if self.is_unlimited() {
            settings.max_states = Some(self.default_limit());
        }
        let mut report = Report::of(Verdict::Canceled.into());
        report.ledger.open_properties(self, false);
        report.ledger.open_goals(self);
        Run { query: self, start, settings, report: &mut report }.answer(pause)?;
        self.check_liveness(start, &mut report)?;
        self.continue_with_auto(start, report.concluded(self))
    }

    /// Runs the strategy once. Its files, if any, are in this subfolder of the query's.
    pub(super) fn search(
        &self,
        starts: &[State],
        config: &Config,
        subfolder: Option<&str>,
        pause: Pause<'_>,
    ) -> Result<(Results, Details), QueryError> {
        let turn = self.turn.clone().unwrap_or_default();
        let (results, reach, recovered, mut remarks) = match self.strategy {
            Strategy::Bfs => {
                let weaker = Weaker {
                    weakenings: if turn.has_alternatives && !self.no_weaker_links {
                        &Weakening::ALL
                    } else {
                        &[]
                    },
                    announce: self.on_weaker_links,
                    is_rigorous: self.is_rigorous && !self.has_shared_properties || self.strict,
                };
                let disk = self.disk.as_ref().map(|disk| match subfolder {
                    Some(name) => Disk::new(disk.folder.join(name)).or_resume(),
                    None => disk.clone(),
                });
                let (checkable, dropped) = self.checkable(config, &starts[0], disk.as_ref());
                let search = Exhaustive {
                    settings: &checkable,
                    reduce: self.reduce,
                    reduces_late: turn.reduces_late,
                    has_alternatives: turn.has_alternatives,
                    stops_early: self.may_continue_with_auto() && !self.accept_bound && !self.no_weaker_links,
                    weaker,
                    max_handler_calls: self.calls(),
                };
                let Searched { results, reduction, shares, out_of_work, mut remarks } =
                    match (&self.peers, &disk) {
                        (Some(peers), _) => search.run_with(starts, peers)?,
                        (None, Some(disk)) => search.run_on_disk(starts, disk)?,
                        (None, None) => search.run(starts, pause),
                    };
                remarks.may_miss_deadlock |= checkable.stuck.is_none();
                return Ok((
                    results,
                    Details { reduction, shares, out_of_work, remarks, dropped, ..Details::default() },
                ));
            }
            Strategy::Random => {
                let random = RandomDfs { seed: self.seed, probes: self.probes };
                let (results, actions) = dfs::search(only(starts), config, random);
                (results, None, None, Remarks { actions, ..Remarks::default() })
            }
            Strategy::Guided | Strategy::Auto => {
                let Guided { results, reach, recovered, actions, work } =
                    guided::search(only(starts), config, &self.guidance, (self.seed, turn.first_campaign));
                (results, Some(reach), recovered, Remarks { actions, work, ..Remarks::default() })
            }
        };
        // Printing a node may end the process; a report that has done it shows that it does not.
        if !results.coverage.ignored_fields.is_empty() {
            remarks.undecodable =
                guard::catch(|| Unserialized::of(&starts[0])).unwrap_or_default().undecodable;
        }
        Ok((results, Details { reach, recovered, remarks, ..Details::default() }))
    }

    /// Returns the configuration without the properties that a breadth-first search cannot check. The search for liveness makes up for
    /// deadlocks, so only invariants are reported.
    fn checkable(&self, config: &Config, start: &State, disk: Option<&Disk>) -> (Config, Option<Dropped>) {
        let mut checkable = config.clone();
        let mut reason = "the checkpoint continues under the properties that an earlier release stored with it; start a new search to check all";
        if let Some(disk) = disk {
            checkpoint::keep_stored_properties(disk, &mut checkable.settings);
        }

        // The images of a step lack its effect on queues, and processes would have to agree on a difference among them.
        if config.symmetry
            && (start.links().consume() || self.peers.is_some())
            && !checkable.step_invariants.is_empty()
        {
            if self.turn.is_some() {
                // `auto` chooses its own means.
                checkable.settings.symmetry = false;
            } else {
                checkable.settings.step_invariants.clear();
                reason = "`symmetry` checks step invariants only on duplicating links, and in one process";
            }
        }

        let names_of = |settings: &Settings| {
            let of_steps = settings.step_invariants.iter().map(StepPredicate::name);
            Vec::from_iter(settings.invariants.iter().map(|it| it.name()).chain(of_steps).map(str::to_owned))
        };
        let (mut names, kept) = (names_of(&config.settings), names_of(&checkable.settings));
        names.retain(|name| !kept.contains(name));
        (checkable, (!names.is_empty()).then_some(Dropped { names, reason }))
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
}

/// One search of a query, given its start states and its configuration.
type ConfiguredSearch<'a> = &'a mut dyn FnMut(&[State], Config) -> Result<Results, QueryError>;

/// A query with its start, its settings with the defaults filled in, and its report so far.
pub(super) struct Run<'a> {
    pub(super) query: &'a Query,
    pub(super) start: &'a dyn Start,
    pub(super) settings: Settings,
    pub(super) report: &'a mut Report,
}

impl Run<'_> {
    fn answer(&mut self, pause: Pause<'_>) -> Result<(), QueryError> {
        let Some(first) = self.check_safety(false, pause)? else { return Ok(()) };
        let is_enough = self.query.is_enough(&first.verdict);
        // Walks always end at a limit.
        let has_walked = self.query.strategy.samples()
            && matches!(first.verdict, Verdict::BudgetSpent(Budget::States | Budget::Probes));
        if first.repeats_lazily && (is_enough || has_walked) {
            self.check_safety(true, pause)?;
        }
        if is_enough {
            self.reach_goals(&mut |_| true)?;
        }
        Ok(())
    }

    /// Notes what the next search looks for.
    pub(super) fn announce(&self, aim: &str, is_lazy: bool) {
        let method = match self.query.strategy {
            Strategy::Bfs if self.query.reduce => "with the reduction",
            Strategy::Bfs => "breadth first",
            Strategy::Random => "with random walks",
            Strategy::Guided | Strategy::Auto => "with guided walks",
        };
        self.announce_with(aim, method, is_lazy);
    }

    /// Does the same for a search that does not follow the query's strategy.
    pub(super) fn announce_with(&self, aim: &str, method: &str, is_lazy: bool) {
        let Some(running) = &self.query.running else { return };

        // The searches of `auto` interrupt each other.
        let method = if self.query.turn.is_some() { "with `auto`" } else { method };
        let clients =
            if is_lazy && self.query.turn.is_none() { ", clients pausing between commands" } else { "" };

        if let Ok(mut running) = running.lock() {
            *running = format!("looking for {aim} {method}{clients}");
        }
    }

    /// Returns whether a search has failed or was canceled, so that no other follows.
    pub(super) fn is_over(&self) -> bool {
        let verdict = &self.report.results.verdict;
        verdict.is_failure() || *verdict == Verdict::Canceled || !self.report.earlier.is_empty()
    }

    /// Makes a later search the one that the report shows, if it says more about why the query does not simply pass.
    pub(super) fn show_if_worse(&mut self, results: Results) {
        let badness = |verdict: &Verdict| match verdict {
            Verdict::Exhausted | Verdict::GoalFound { .. } => 0,
            Verdict::BudgetSpent(Budget::Depth) => 1,
            Verdict::BudgetSpent(Budget::Memory) => 3,
            Verdict::BudgetSpent(_) => 2,
            _ => 4,
        };
        if badness(&results.verdict) > badness(&self.report.results.verdict) {
            self.report.results = results;
        }
    }

    /// Runs one search from the query's start, or from the same system with lazy clients. This is where settings become the engine's
    /// configuration.
    pub(super) fn search(
        &self,
        (settings, is_lazy): (&Settings, bool),
        notes: &mut Vec<String>,
        warnings: &mut Warnings,
        search: ConfiguredSearch<'_>,
    ) -> Result<Results, QueryError> {
        let mut error = None;
        let mut configured = |starts: &[State], settings: &Settings| {
            let lazy = is_lazy.then(|| {
                let mut system = system_of(&starts[0]);
                system.set_pace(Pace::Lazy);
                State::supervised(&system, settings.supervision).map(|start| [start])
            });
            let starts = match &lazy {
                None => starts,
                Some(Ok(lazy)) => lazy,
                Some(Err(fault)) => return Verdict::from(fault.clone()).into(),
            };
            let mut config = Config::new(settings, starts, &self.query.assumptions);
            config.tracker.clone_from(&self.query.tracker);
            if self.query.has_all_crash_points {
                config.crash_points = CrashPoints::All;
            }
            let links = starts[0].links();
            let overflow = if links.may_lose() { Overflow::Loses } else { Overflow::Waits };
            let capacity = self.query.capacity.filter(|_| links.consume());
            config.capacity = capacity.map(|messages| Capacity { messages, overflow });

            let searched = search(starts, Config { ignored: self.query.ignored().clone(), ..config.clone() });
            warnings.collect(self.query, &starts[0], &config);
            match searched {
                Ok(results) => budgets::named_in(results, &settings.delivery),
                Err(failure) => {
                    // A start needs results. It has nothing to confirm in these.
                    error = Some(failure);
                    Verdict::Canceled.into()
                }
            }
        };
        let results = self.start.search(settings, &mut configured, notes);
        error.map_or(Ok(results), Err)
    }
}

fn only(starts: &[State]) -> &State {
    assert_eq!(starts.len(), 1, "this search starts from one state");
    &starts[0]
}
