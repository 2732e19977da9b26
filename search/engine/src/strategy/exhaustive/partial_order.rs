//! Tries the search with [persistent sets](crate::strategy::bfs::persistent), beside the plain one.
//!
//! It runs in *passes*. The first assumes that no node sends, and each later one assumes what the steps so far have shown. The handlers'
//! results stay in the tables, so a pass only repeats lookups. Any finding is real, and the first pass that ends without a contradiction
//! is a proof, unless it has [ignored a node](Bfs::ignores_no_node). In that case the later passes use the cycle proviso.
//!
//! At first a pass assumes only to which nodes a node ever sends, so two passes are usually enough. If that gains little, the later ones
//! also assume from which local states it no longer does.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use framework::testing::Parts;

use super::Searched;
use super::coroutine::{Coroutine, Yield};
use super::suspects::Suspects;
use crate::config::Config;
use crate::model::state::State;
use crate::results::Verdict;
use crate::settings::Settings;
use crate::storage::failure::IN_MEMORY;
use crate::storage::space::pile::Pile;
use crate::strategy::bfs::persistent::{PersistentSets, PossibleSends};
use crate::strategy::bfs::{Bfs, Position};
use crate::strategy::engine::{self, Ending, Engine, Found, overtime};
use crate::strategy::reduce::FIRST_LOOK;
use crate::strategy::work::{Alternative, Method, PAIR, Work};

/// The least factor by which a pass must have fewer states than the plain search, up to the same depth, to gain time.
const GAIN_MIN: u64 = 4;

/// The states of a pass that shows whether coarse assumptions gain enough.
const COARSE_STATES: u64 = 4 * FIRST_LOOK;

/// The work of a turn, a few milliseconds.
const TURN: Work = 30_000;

/// The memory limit is this many times the memory of this search.
const MEMORY_SHARE: u64 = 3;

/// Returns the property or the option because of which the reduction would not preserve all that a search checks.
pub(super) fn obstacle(starts: &[State], settings: &Config) -> Option<String> {
    let start = &starts[0];
    let mut invariants = settings.invariants.iter();
    if let Some(whole) =
        invariants.find(|it| it.conjuncts().iter().any(|it| matches!(it.parts(), Parts::Whole)))
    {
        return Some(format!(
            "the invariant `{}` is not written with `for_each` or `for_each_pair`",
            whole.name()
        ));
    }

    let ordered = [
        ("step invariant", settings.step_invariants.first().map(|it| it.name())),
        ("monitor", settings.monitors.first().map(|it| it.name())),
        ("goal", settings.goals.first().map(|it| it.name())),
        ("assumption", settings.assumptions.first().map(|it| it.name())),
        ("prune", settings.prunes.first().map(|it| it.name())),
    ];
    if let Some((kind, name)) = ordered.into_iter().find_map(|(kind, name)| Some((kind, name?))) {
        return Some(format!("the {kind} `{name}` may depend on the order of steps"));
    }

    let supervision = settings.supervision;
    let options = [
        (start.links().may_lose(), "the links may lose messages"),
        (!settings.faults.is_off(), "nodes may crash"),
        (settings.capacity.is_some(), "the links have a capacity"),
        (settings.max_depth.is_some(), "a depth limit counts every event"),
        (!settings.commutation, "commutation is switched off"),
        // The invariants are tried on impossible pairs, where nothing would keep them from ending the process again.
        (supervision.thorough || !supervision.fatal.is_empty(), "some code ends the process"),
    ];
    let option = options.into_iter().find_map(|(applies, reason)| applies.then_some(reason));
    option.or(start.coupling_of_nodes()).map(str::to_owned)
}

/// The progress of the search after a turn.
#[derive(Default)]
struct Report {
    work: Work,
    passes: u64,
    /// The states of the current pass, by depth.
    levels: Vec<u64>,
    /// The work of trying the pairs that are left.
    pending: Work,
    result: Option<Box<Searched>>,
}

/// The search with persistent sets, as the plain one sees it.
pub(super) struct PartialOrder<'s> {
    starts: &'s [State],
    settings: &'s Config,
    begun: Instant,
    may_start: bool,
    search: Option<Coroutine<Report>>,
    report: Report,
    /// Whether the passes should use all that they know about sends. It changes only between turns.
    refines: Arc<AtomicBool>,
    /// The states of the plain search, by depth, and its work.
    plain_levels: Vec<u64>,
    plain_work: Work,
}

impl<'s> PartialOrder<'s> {
    pub(super) fn new(starts: &'s [State], settings: &'s Config, is_wanted: bool) -> Self {
        Self {
            starts,
            settings,
            begun: Instant::now(),
            may_start: is_wanted && obstacle(starts, settings).is_none(),
            search: None,
            report: Report::default(),
            refines: Arc::default(),
            plain_levels: Vec::new(),
            plain_work: 0,
        }
    }

    /// Notes the progress of the plain search, and starts once that is not small.
    pub(super) fn observe(&mut self, plain: &Bfs<'_>) {
        if plain.states >= FIRST_LOOK {
            self.start();
        }
        if self.search.is_some() {
            self.plain_levels.clone_from(&plain.levels);
            self.plain_work = plain.work();
        }
    }

    /// Lets the passes from now on assume from which local states a node no longer sends.
    pub(super) fn refine(&self) {
        self.refines.store(true, Ordering::Relaxed);
    }

    pub(super) fn start(&mut self) {
        if !std::mem::take(&mut self.may_start) {
            return;
        }

        // The caller shortens a trace, since that may take longer than it waits for a turn.
        let own =
            Settings { symmetry: false, minimize: false, progress: None, ..Settings::clone(self.settings) };
        let settings = self.settings.with(own);
        let starts = self.starts.to_vec();
        let begun = self.begun;
        let refines = Arc::clone(&self.refines);
        self.search = Coroutine::start("partial-order", move |report| {
            let mut passes = Passes {
                starts: &starts,
                report,
                refines: &refines,
                done: 0,
                reported: 0,
                count: 0,
                levels: Vec::new(),
            };
            passes.run(&settings, begun);
        });
    }

    pub(super) fn has_result(&self) -> bool {
        self.report.result.is_some()
    }

    /// Returns its proof or its finding.
    pub(super) fn take_result(&mut self) -> Option<Searched> {
        let mut searched = *self.report.result.take()?;
        let results = &mut searched.results;
        if self.settings.symmetry {
            "off: the partial-order reduction was faster".clone_into(&mut results.coverage.symmetry);
        }

        let (trace, verdict) =
            engine::explained(results.trace.take(), results.verdict.clone(), self.settings);
        results.trace = trace;
        results.verdict = verdict;
        Some(searched)
    }

    /// Returns whether the current pass has so few states that all passes together are cheaper than the plain search.
    pub(super) fn gains(&self) -> bool {
        // The last level of either search is unfinished.
        let depth = self.plain_levels.len().min(self.report.levels.len()).saturating_sub(1);
        let plain: u64 = self.plain_levels[..depth].iter().sum();
        let reduced: u64 = self.report.levels[..depth].iter().sum();
        let is_smaller = plain >= reduced * GAIN_MIN.max(self.report.passes);
        self.search.is_some() && is_smaller && self.report.pending <= self.plain_work
    }

    /// Returns it while it has something to do.
    pub(super) fn alternative(&self) -> Option<Alternative> {
        self.search.as_ref().map(|_| Alternative {
            method: Method::PersistentSets,
            place: 0,
            is_promising: self.gains(),
            states_per_tuple: 1,
            work: self.report.work,
        })
    }

    /// Runs for a short while, and returns that work.
    pub(super) fn advance(&mut self) -> Work {
        // A turn that does not hang is a small part of the time so far.
        let limit = self.settings.handler_time.saturating_add(self.begun.elapsed());
        let begun = Instant::now();
        let Some(report) = self.search.as_mut().and_then(|search| search.resume(limit)) else {
            overtime::waive_hang(begun, self.settings.handler_time);
            self.search = None;
            return 0;
        };

        let work = report.work - self.report.work;
        self.report = report;
        if self.has_result() {
            self.search = None;
        } else if self.report.levels.iter().sum::<u64>() >= COARSE_STATES && !self.gains() {
            self.refine();
        }
        work
    }
}

/// The way in which a pass has ended.
enum PassEnd {
    Found(Found),
    Exhausted,
    /// A node has sent a message that the pass has assumed it would not, or its assumptions are too coarse.
    Contradicted,
    /// It has reached a limit, or its queues are endless.
    Abandoned,
}

/// The search on its own thread.
struct Passes<'a> {
    starts: &'a [State],
    report: Yield<'a, Report>,
    refines: &'a AtomicBool,
    /// The work of earlier passes and of pairs, without that of handlers.
    done: Work,
    /// The work at the last report.
    reported: Work,
    count: u64,
    /// The levels of the latest pass that has ended.
    levels: Vec<u64>,
}

impl Passes<'_> {
    /// Runs passes until one decides the search, or gives up.
    fn run(&mut self, settings: &Config, begun: Instant) -> Option<()> {
        let mut engine = Engine::new(self.starts, settings).ok()?;
        engine.begun = begun;
        engine.is_reduced = true;
        let mut suspects = Suspects::new(&engine);
        let mut sets = PersistentSets::default();
        let mut first_look = FIRST_LOOK;

        loop {
            self.count += 1;
            let is_coarse = !self.refines.load(Ordering::Relaxed);
            if is_coarse {
                sets.sends.coarsen();
            }

            let mut bfs = Bfs::new(engine);
            bfs.persistent_sets = Some(sets);
            let is_exhausted = match self.pass(&mut bfs, first_look, is_coarse) {
                PassEnd::Found(found) => return self.conclude(bfs, Ending::Found(found)),
                PassEnd::Abandoned => return None,
                PassEnd::Exhausted => true,
                PassEnd::Contradicted => false,
            };

            self.try_pairs(&mut suspects, &bfs.engine)?;
            let used = bfs.persistent_sets.as_ref().expect("it was set for this pass");
            sets = PersistentSets {
                sends: PossibleSends::of(&bfs.engine.space),
                suspects: suspects.all(&bfs.engine.space),
                has_proviso: used.has_proviso,
            };
            if is_exhausted && used.covers(&sets.sends, &sets.suspects) {
                if bfs.ignores_no_node() {
                    return self.conclude(bfs, Ending::Verdict(Verdict::Exhausted, None));
                }
                sets.has_proviso = true;
            }

            // A pass is cut short only if it is twice as large as the last, so that the cut ones cost little.
            first_look = first_look.max(2 * bfs.states);
            engine = bfs.engine;
        }
    }

    /// Runs one pass, and checks its possible sends whenever it has doubled from `next_look` states on.
    fn pass(&mut self, bfs: &mut Bfs<'_>, mut next_look: u64, is_coarse: bool) -> PassEnd {
        let starts = self.starts;
        let mut is_contradicted = false;
        let mut goes_on = |bfs: &Bfs<'_>| {
            is_contradicted = is_coarse && self.refines.load(Ordering::Relaxed);
            if is_contradicted {
                return false;
            }

            if bfs.states >= next_look {
                next_look = bfs.states * 2;
                let space = &bfs.engine.space;
                is_contradicted = bfs
                    .persistent_sets
                    .as_ref()
                    .is_some_and(|used| !used.covers(&PossibleSends::of(space), &[]));
                if is_contradicted || Pile::of_outboxes(space).is_endless(space) {
                    return false;
                }
            }
            let fits = bfs.engine.bytes(&bfs.storage.shards) <= bfs.engine.max_memory() / MEMORY_SHARE;
            fits && self.pause(bfs.work(), &bfs.levels, 0)
        };
        let ending = bfs.run_from(Position::new(starts), starts, &mut goes_on).expect(IN_MEMORY);

        self.done += bfs.work() - bfs.engine.work(0, 0);
        self.levels.clone_from(&bfs.levels);
        match ending {
            Ending::Found(found) => PassEnd::Found(found),
            Ending::Verdict(Verdict::Exhausted, _) => PassEnd::Exhausted,
            Ending::Verdict(..) if is_contradicted => PassEnd::Contradicted,
            Ending::Verdict(..) => PassEnd::Abandoned,
        }
    }

    fn try_pairs(&mut self, suspects: &mut Suspects, engine: &Engine<'_>) -> Option<()> {
        let levels = std::mem::take(&mut self.levels);
        let mut pending = suspects.untried(&engine.space);
        while let Some(pairs) = suspects.try_next(&engine.space) {
            self.done += pairs * PAIR;
            pending = pending.saturating_sub(pairs);
            let may_continue = engine.budget_spent(&[], false).is_none();
            (may_continue && self.pause(engine.work(0, 0), &levels, pending * PAIR)).then_some(())?;
        }
        self.levels = levels;
        Some(())
    }

    /// Reports if a turn is over. `work` is that of the current pass and all handlers. Returns whether to continue.
    fn pause(&mut self, work: Work, levels: &[u64], pending: Work) -> bool {
        let work = self.done + work;
        if work < self.reported + TURN {
            return true;
        }
        self.reported = work;
        (self.report)(Report { work, passes: self.count, levels: levels.to_vec(), pending, result: None })
    }

    fn conclude(&self, mut bfs: Bfs<'_>, ending: Ending) -> Option<()> {
        let mut results = bfs.finish(ending, self.starts);
        "on, with persistent sets".clone_into(&mut results.coverage.commutation);
        results.coverage.complete_depth = None;

        let mut searched = super::plain::report(bfs, results, self.starts, false);
        searched.remarks.has_persistent_sets = true;
        let work = self.reported.max(self.done);
        (self.report)(Report { work, result: Some(Box::new(searched)), ..Report::default() }).then_some(())
    }
}
