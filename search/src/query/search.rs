//! One search of a query: its start states and configuration, the call of the strategy, and the review of its results.

use framework::model::CrashPoints;
use framework::testing::{Pace, StepPredicate, guard};

use super::refusal::QueryError;
use super::report::{Details, Dropped};
use super::run::Run;
use super::start::{Prepared, Review};
use super::{Query, Strategy, budgets};
use crate::record::system_of;
use engine::config::{Capacity, Config, Overflow};
use engine::model::state::State;
use engine::model::unserialized::Unserialized;
use engine::results::{Results, Verdict};
use engine::settings::Settings;
use engine::storage::disk::Disk;
use engine::storage::peers::Peers;
use engine::strategy::exhaustive::weaker::{Weakening, Weaker};
use engine::strategy::exhaustive::{Exhaustive, Remarks, Searched};
use engine::strategy::guided::{self, Guided};
use engine::strategy::work::Pause;
use engine::strategy::{checkpoint, dfs};

/// A search between [`Run::begin`] and [`Run::end`].
pub(super) struct Search<'a> {
    pub(super) starts: Vec<State>,
    pub(super) config: Config,
    review: Review<'a>,
}

impl<'a> Run<'a> {
    /// Prepares a search from the query's start, or from the same system with lazy clients. This is where settings become the engine's
    /// configuration. An error has the results of a search that does not take place.
    pub(super) fn begin(&self, settings: &Settings, is_lazy: bool) -> Result<Search<'a>, Box<Results>> {
        let Prepared { states: mut starts, max_memory, review } = self.start.prepare(settings)?;
        if is_lazy {
            let mut system = system_of(&starts[0]);
            system.set_pace(Pace::Lazy);
            match State::supervised(&system, settings.supervision) {
                Ok(start) => starts = vec![start],
                Err(fault) => return Err(Box::new(review(Verdict::from(fault).into(), &mut Vec::new()))),
            }
        }

        let mut config = Config::new(settings, &starts, &self.query.assumptions);
        config.settings.max_memory = max_memory.or(settings.max_memory);
        config.tracker.clone_from(&self.query.tracker);
        config.renamer = self.query.renamer;
        config.ignored.clone_from(&self.query.ignored);
        if self.query.has_all_crash_points {
            config.crash_points = CrashPoints::All;
        }

        let links = starts[0].links();
        let overflow = if links.may_lose() { Overflow::Loses } else { Overflow::Waits };
        let capacity = self.query.capacity.filter(|_| links.consume());
        config.capacity = capacity.map(|messages| Capacity { messages, overflow });

        Ok(Search { starts, config, review })
    }

    /// Notes the warnings of a search, and returns its results as the start has reviewed them. `notes` takes the review's remarks.
    pub(super) fn end(&mut self, search: Search<'_>, results: Results, notes: &mut Vec<String>) -> Results {
        let Search { starts, config, review } = search;
        self.report.ledger.warnings.collect(self.query, &starts[0], &config);
        review(budgets::named_in(results, &config.delivery), notes)
    }
}

impl Query {
    /// Runs the strategy once. Its files, if any, are in this subfolder of the query's.
    pub(super) fn run_strategy(
        &self,
        search: &Search<'_>,
        subfolder: Option<&str>,
        pause: Pause<'_>,
    ) -> Result<(Results, Details), QueryError> {
        let Search { starts, config, .. } = search;
        if self.strategy.samples() {
            assert_eq!(starts.len(), 1, "walks start from one state");
            return Ok(self.walk(&starts[0], config));
        }

        let disk = self.disk.as_ref().map(|disk| match subfolder {
            Some(name) => Disk::new(disk.folder.join(name)).or_resume(),
            None => disk.clone(),
        });
        let peers = self.peers.as_deref().unwrap_or(Peers::none());
        let (checkable, dropped) = self.checkable(config, &starts[0], disk.as_ref());

        let Searched { results, reduction, shares, out_of_work, mut remarks } =
            self.exhaustive(&checkable).run(starts, peers, disk.as_ref(), pause)?;
        remarks.may_miss_deadlock |= checkable.stuck.is_none();
        Ok((results, Details { reduction, shares, out_of_work, remarks, dropped, ..Details::default() }))
    }

    /// Returns the breadth-first search with the options of the query, and of its turn in `auto`.
    fn exhaustive<'c>(&self, config: &'c Config) -> Exhaustive<'c> {
        let has_alternatives = self.turn.as_ref().is_some_and(|turn| turn.has_alternatives);
        let weaker = Weaker {
            weakenings: if has_alternatives && !self.no_weaker_links { &Weakening::ALL } else { &[] },
            announce: self.on_weaker_links,
            is_rigorous: self.is_rigorous && !self.has_shared_properties || self.strict,
        };
        Exhaustive {
            settings: config,
            reduce: self.reduce,
            reduces_late: self.turn.as_ref().is_some_and(|turn| turn.reduces_late),
            has_alternatives,
            weaker,
            max_handler_calls: self.calls(),
        }
    }

    /// Runs random or guided walks.
    fn walk(&self, start: &State, config: &Config) -> (Results, Details) {
        let (results, mut details) = if self.strategy == Strategy::Random {
            let (results, actions) = dfs::search(start, config, self.seed, self.probes);
            (results, Details { remarks: Remarks { actions, ..Remarks::default() }, ..Details::default() })
        } else {
            let first_campaign = self.turn.as_ref().map_or(0, |turn| turn.first_campaign);
            let Guided { results, reach, recovered, actions, work } =
                guided::search(start, config, &self.guidance, (self.seed, first_campaign));
            let remarks = Remarks { actions, work, ..Remarks::default() };
            (results, Details { reach: Some(reach), recovered, remarks, ..Details::default() })
        };

        // Printing a node may end the process; a report that has done it shows that it does not.
        if !results.coverage.ignored_fields.is_empty() {
            let unserialized = guard::catch(|| Unserialized::of(start)).unwrap_or_default();
            details.remarks.undecodable = unserialized.undecodable;
        }
        (results, details)
    }

    /// Returns the configuration without the properties that a breadth-first search cannot check. The search for liveness makes up for
    /// deadlocks, so only invariants are reported.
    fn checkable(&self, config: &Config, start: &State, disk: Option<&Disk>) -> (Config, Option<Dropped>) {
        let mut checkable = config.clone();
        let mut reason = "the checkpoint continues under the properties that an earlier release stored with it; start a new search to check all";
        if let Some(disk) = disk {
            checkpoint::keep_stored_properties(disk, &mut checkable);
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
}
