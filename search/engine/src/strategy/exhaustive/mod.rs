//! Exhaustive search: runs [`bfs`](super::bfs) or [`reduce`], and starts over whenever a reduction turns out to be unsound.

pub mod alone;
mod coroutine;
mod coverage_facts;
mod partial_order;
mod pauses;
mod plain;
pub(crate) mod plan;
mod suspects;
mod symmetric;
pub mod weaker;
mod weaker_search;

use std::fmt;
use std::time::Instant;

use framework::sorted::SortedSet;
use serde::Serialize;

use self::partial_order::PartialOrder;
use crate::config::Config;
use crate::counterexample::minimize::Target;
use crate::model::state::State;
use crate::results::{Budget, Results, Verdict};
use crate::settings::Settings;
use crate::storage::disk::{Disk, DiskError};
use crate::storage::failure::Fallible;
use crate::storage::peers::{Peers, Share};
use crate::storage::space::crowding::Crowding;
use crate::storage::space::pile::{Pile, Piled};
use crate::strategy::bfs::Bfs;
use crate::strategy::checkpoint::Files;
use crate::strategy::engine::actions::ActionUse;
use crate::strategy::engine::{Ending, Engine, overtime};
use crate::strategy::exhaustive::plan::{Mode, Plan};
use crate::strategy::exhaustive::weaker::{Waste, Weakening, Weaker, WeakerSearches};
use crate::strategy::missed;
use crate::strategy::reduce::{self, FIRST_LOOK, Reduced, STATES_PER_TUPLE, Stop};
use crate::strategy::work::{Alternative, Alternatives, LOSSY_STEP, Method, Pause, Paused, Work};

/// The reason why a reduced search on queues goes without symmetry.
const NO_SYMMETRY: &str =
    "the search was reduced, which on these links rules it out; a plain search with a capacity can use it";

/// A breadth-first search with its reductions.
#[derive(Clone, Copy)]
pub struct Exhaustive<'c> {
    /// The properties and the limits.
    pub settings: &'c Config,
    /// Whether a reduction is requested.
    pub reduce: bool,
    /// Whether a requested reduction waits until it [pays](STATES_PER_TUPLE). With alternatives, it also begins at the limit on states.
    pub reduces_late: bool,
    /// Whether it is the long search of `auto`, which has [`Alternatives`], and gives up on endless queues.
    pub has_alternatives: bool,
    /// The weaker links on which to try a proof.
    pub weaker: Weaker<'c>,
    /// The limit on the calls of handlers.
    pub max_handler_calls: u64,
}

/// The reason why a plain search ends before its limits.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Interruption {
    /// The reduction would pay.
    Reduce,
    /// Symmetry would.
    Symmetry,
    /// Its queues grow without end, and would fill the memory.
    Endless,
}

/// The parts of a search that outlast a change of its plan.
struct RestartState<'c> {
    plan: Plan,
    /// The failure of an earlier attempt.
    known: Option<Results>,
    /// The depth up to which an earlier attempt has visited every state.
    complete_depth: Option<u32>,
    /// Whether it may yet turn to symmetry by itself, and whether it has.
    may_add_symmetry: bool,
    has_added_symmetry: bool,
    weaker: WeakerSearches<'c>,
    partial_order: PartialOrder<'c>,
    /// Whether it should find out if it [covers lazy clients](Remarks::covers_lazy).
    examines_pauses: bool,
}

/// The outcome of an [`Exhaustive`] search.
#[derive(Clone, Debug)]
pub struct Searched {
    /// The verdict, the trace and the numbers.
    pub results: Results,
    /// The report of the reduction, if it was requested and the system could be searched.
    pub reduction: Option<Reduction>,
    /// The part of each process, if there were several.
    pub shares: Vec<Share>,
    /// Whether [`Exhaustive::max_handler_calls`] ended the search.
    pub out_of_work: bool,
    /// The report's facts besides the results.
    pub remarks: Remarks,
}

/// The facts about a search that a query needs beyond its [`Results`].
#[derive(Clone, Debug, Default)]
pub struct Remarks {
    /// The entries of [`Coverage::ignored_fields`](crate::results::Coverage) that are about types which cannot be decoded.
    pub undecodable: SortedSet<String>,
    /// The use of each action.
    pub actions: Vec<ActionUse>,
    /// Whether it may have missed a deadlock, because a duplicate need not arrive, a link can drop a message unseen, a crash can lose or
    /// prevent one, timers change only their order, an action is optional, or a step was excluded and not impossible.
    pub may_miss_deadlock: bool,
    /// Whether it reached a limit without the reduction, and saw nothing that would turn that off.
    pub would_reduce: bool,
    /// The same on weaker links.
    pub would_weaken: bool,
    /// If it is the long search of `auto` and has reached a limit, a sentence for each reduction that something has turned off.
    pub unreduced: Vec<String>,
    /// Whether it has expanded only persistent sets.
    pub has_persistent_sets: bool,
    /// Whether it has used symmetry although the settings do not ask for that.
    pub has_added_symmetry: bool,
    /// The links on which it was exhausted, if they are weaker than the system's.
    pub weakening: Option<Weakening>,
    /// The invariants that applied on those links, but not in the unfinished search on the real ones.
    pub unconfirmed: Vec<String>,
    /// Whether a search with lazy clients [would find nothing more](pauses).
    pub covers_lazy: bool,
    /// The message that had piled up when it reached a limit.
    pub pile: Option<Piled>,
    /// The effect of the links' capacity on the search.
    pub crowding: Crowding,
    /// For each of the first [sought](Config::sought) goals, the least depth of a visited state that satisfies it.
    pub goal_depths: Vec<Option<u32>>,
    /// See [`Bfs::has_trusted_prunes`].
    pub has_trusted_prunes: bool,
    /// Whether it has given up the progress of a checkpoint that lacks crashes.
    pub has_started_again: bool,
    /// The work of its last attempt.
    pub work: Work,
}

/// The report of `Query::reduce`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "status", rename_all = "lowercase")]
#[non_exhaustive]
pub enum Reduction {
    /// Dominated states were dropped.
    #[non_exhaustive]
    On {
        /// The number of different tuples of local states, with their fault counters and monitors. No search that checks
        /// them all has fewer states.
        tuples: u64,
    },
    /// The search ran without the reduction.
    #[non_exhaustive]
    Off {
        /// The reason, which names the predicate or the setting.
        reason: String,
    },
}

impl fmt::Display for Reduction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::On { tuples } => write!(
                f,
                "dominated states were dropped; {} of node states checked",
                tracefile::numbers::counted(*tuples, "combination")
            ),
            Self::Off { reason } => write!(f, "off: {reason}"),
        }
    }
}

impl Searched {
    fn of(results: Results) -> Self {
        Self { results, reduction: None, shares: Vec::new(), out_of_work: false, remarks: Remarks::default() }
    }
}

impl Exhaustive<'_> {
    /// Opens the files in which the search keeps its checkpoints, and perhaps continues from one.
    fn open(self, disk: &Disk, starts: &[State]) -> Result<Files, DiskError> {
        let files = Files::open(disk, starts, self.settings, self.first_plan(starts))?;
        if let (Mode::Reduced, Some(reason)) = (&files.plan.mode, reduce::obstacle(starts, self.settings)) {
            let difference = format!("it is reduced, and {reason}");
            return Err(DiskError::Different { folder: disk.folder.clone(), difference });
        }
        Ok(files)
    }

    fn first_plan(self, starts: &[State]) -> Plan {
        let is_due = self.reduce && !self.reduces_late;
        let mode = if is_due { self.unless_obstacle(starts, Mode::UntilReducible) } else { Mode::Plain };
        Plan { mode, difference: None }
    }

    fn unless_obstacle(self, starts: &[State], mode: Mode) -> Mode {
        reduce::obstacle(starts, self.settings).map_or(mode, |reason| Mode::Unreduced(reason.to_owned()))
    }

    /// Searches, and starts over whenever the plan changes. If the last attempt runs out of budget, a failure that an earlier
    /// one found is the result.
    pub fn run(
        self,
        starts: &[State],
        peers: &Peers,
        disk: Option<&Disk>,
        pause: Pause<'_>,
    ) -> Fallible<Searched> {
        // A system that cannot be searched leaves no files: the next search would have to be told to delete them.
        if disk.is_some()
            && let Err(results) = Engine::new(starts, self.settings)
        {
            return Ok(Searched::of(*results));
        }
        let mut files = disk.map(|disk| self.open(disk, starts)).transpose()?;

        let plan = files.as_ref().map_or_else(|| self.first_plan(starts), |files| files.plan.clone());
        let starts = &State::with_crashes_in_init(starts, self.settings);
        let begun = Instant::now();
        let examines_pauses = self.reduce && files.is_none() && peers.is_alone();
        let mut restart = RestartState {
            plan,
            known: None,
            complete_depth: None,
            may_add_symmetry: self.has_alternatives && !self.settings.symmetry,
            has_added_symmetry: false,
            weaker: WeakerSearches::new(starts, self.settings, self.weaker, examines_pauses),
            partial_order: PartialOrder::new(starts, self.settings, self.has_alternatives),
            examines_pauses,
        };
        loop {
            let is_lossy = restart.plan.mode == Mode::Reduced && starts[0].links().consume();
            let wants_symmetry = self.settings.symmetry || restart.has_added_symmetry;
            let symmetry = wants_symmetry && restart.plan.difference.is_none() && !is_lossy;
            let settings = self.settings.with(Settings { symmetry, ..Settings::clone(self.settings) });
            let mut engine = match Engine::new(starts, &settings) {
                Ok(engine) => engine,
                Err(results) => return Ok(Searched::of(*results)),
            };
            (engine.begun, engine.max_handler_calls) = (begun, self.max_handler_calls);
            let searched = if restart.plan.mode == Mode::Reduced {
                self.reduced(Reduced::new(engine, peers, files.as_mut()), starts, &mut restart, pause)?
            } else {
                self.plain(Bfs::stored(engine, peers, files.as_mut()), starts, &mut restart, pause)?
            };
            if let Some(mut searched) = searched {
                if let Some(decided) = restart.result_of_alternative(&searched.results.verdict, pause) {
                    return Ok(decided);
                }

                searched.remarks.has_started_again = files.is_some_and(|files| files.lacked_crashes);
                let RestartState { plan, known, complete_depth, .. } = restart;
                let Results { verdict, trace, stats, coverage, .. } = &mut searched.results;
                // A limit that is reached in a pause cancels the search.
                let is_paused = *verdict == Verdict::Canceled && !self.settings.cancel.is_canceled();
                if let Some(known) = known.filter(|_| is_paused || matches!(verdict, Verdict::BudgetSpent(_)))
                {
                    (*verdict, *trace) = (known.verdict, known.trace);
                }
                if self.has_alternatives && !verdict.is_failure() && !coverage.exhausted {
                    coverage.complete_depth = coverage.complete_depth.max(complete_depth);
                }
                if let Some(difference) = plan.difference.filter(|_| self.settings.symmetry) {
                    coverage.symmetry = format!("off: {difference}");
                } else if is_lossy && self.settings.symmetry {
                    coverage.symmetry = format!("off: {NO_SYMMETRY}");
                }
                searched.out_of_work = *verdict == Verdict::BudgetSpent(Budget::States)
                    && stats.handler_calls > self.max_handler_calls;
                return Ok(searched);
            }
            if let Some(files) = &mut files {
                files.begin_again(restart.plan.clone())?;
            }
        }
    }

    /// Visits every state. Returns `None` if it has changed the plan.
    fn plain(
        self,
        mut bfs: Bfs<'_>,
        starts: &[State],
        restart: &mut RestartState<'_>,
        pause: Pause<'_>,
    ) -> Fallible<Option<Searched>> {
        bfs.engine.until_reducible = restart.plan.mode == Mode::UntilReducible;
        bfs.engine.space.subsume_zones();
        let position = bfs.resume(starts)?;
        let may_lose = bfs.engine.space.links.may_lose();
        let may_reduce = self.reduce && restart.plan.mode == Mode::Plain && may_lose;

        let mut next_look = FIRST_LOOK;
        let mut work = 0;
        let mut pile = Pile::default();
        let mut reason = None;
        let mut ending = bfs.run_from(position, starts, &mut |bfs| {
            if bfs.states >= next_look {
                next_look = bfs.states * 2;
                reason = self.look(bfs, starts, may_reduce, &mut restart.weaker, &mut pile);
                if reason.is_none() && restart.turns_to_symmetry(bfs, starts) {
                    reason = Some(Interruption::Symmetry);
                }
            }
            restart.partial_order.observe(bfs);
            let before = std::mem::replace(&mut work, bfs.work());
            restart.pause(&bfs.engine, work - before, pause) && reason.is_none()
        })?;
        if let Ending::Verdict(verdict @ Verdict::Canceled, _) = &mut ending
            && reason == Some(Interruption::Endless)
        {
            *verdict = Verdict::BudgetSpent(Budget::Memory);
        }

        let RestartState { plan, known, weaker, complete_depth, has_added_symmetry, .. } = restart;
        if let Ending::Verdict(_, depth) = ending {
            weaker.observe(&bfs.engine);
            if bfs.engine.space.difference().is_none() {
                *complete_depth = depth.max(*complete_depth);
            }
        }

        // A finding of the last round stands.
        let is_last_resort = may_reduce
            && self.has_alternatives
            && matches!(ending, Ending::Verdict(Verdict::BudgetSpent(Budget::States), _))
            && reduce::would_apply(&bfs.engine, starts);
        let pays =
            is_last_resort || reason == Some(Interruption::Reduce) && matches!(ending, Ending::Verdict(..));
        if plan.drops_symmetry(&bfs.engine.space) {
            remember(&mut bfs.engine, ending, starts, known);
            return Ok(None);
        }
        if reason == Some(Interruption::Symmetry) && matches!(ending, Ending::Verdict(Verdict::Canceled, _)) {
            *has_added_symmetry = true;
            return Ok(None);
        }
        if pays || bfs.engine.until_reducible && bfs.engine.space.is_reducible() {
            plan.mode = self.unless_obstacle(starts, Mode::Reduced);
            remember(&mut bfs.engine, ending, starts, known);
            return Ok(None);
        }
        let shares = bfs.storage.peers.shares(bfs.storage.owned(), bfs.engine.begun.elapsed())?;
        let near_misses = match &ending {
            Ending::Verdict(verdict, _) => missed::near_misses(&bfs, verdict, starts)?,
            Ending::Found(_) => None,
        };
        let mut results = bfs.try_finish(ending, starts)?;
        results.missed =
            near_misses.map(|goals| missed::explain(goals, &bfs.engine, &starts[0], &results.coverage));
        let reason = match &plan.mode {
            Mode::Plain | Mode::Reduced => None,
            Mode::UntilReducible => Some("no two states differ only in their messages".to_owned()),
            Mode::Unreduced(reason) => Some(reason.clone()),
        };
        let reduction = reason.map(|reason| Reduction::Off { reason });
        let is_cut = plan.mode == Mode::Plain && matches!(results.verdict, Verdict::BudgetSpent(_));
        let would_apply = is_cut && reduce::would_apply(&bfs.engine, starts);
        // This tries clients' handlers on unreachable inputs, which a small search does not justify.
        let is_small = self.reduces_late && bfs.states < FIRST_LOOK;
        let covers_lazy = may_lose
            && !is_small
            && restart.examines_pauses
            && self.settings.capacity.is_none()
            && covers_lazy(&results, &mut bfs.engine, starts);

        let mut unreduced = Vec::new();
        if self.has_alternatives && is_too_large(&results) {
            unreduced = why_unreduced(&bfs.engine, starts, &restart.plan.mode);
        }

        let searched = plain::report(bfs, results, starts, !self.settings.symmetry);
        let remarks = Remarks {
            would_reduce: would_apply && may_lose,
            would_weaken: would_apply && reduce::may_weaken(&starts[0]),
            unreduced,
            covers_lazy,
            ..searched.remarks
        };
        Ok(Some(Searched { reduction, shares, remarks, ..searched }))
    }

    /// Examines the states and the queues of a plain search, whenever it has doubled. Returns the reason to end it, if there is one.
    fn look(
        self,
        bfs: &Bfs<'_>,
        starts: &[State],
        may_reduce: bool,
        weaker: &mut WeakerSearches<'_>,
        pile: &mut Pile,
    ) -> Option<Interruption> {
        let space = &bfs.engine.space;
        let fills_memory = self.has_alternatives && pile.grows_endlessly(space);
        let would_apply = (may_reduce || weaker.is_active()) && reduce::would_apply(&bfs.engine, starts);

        if would_apply {
            let states_per_tuple = reduce::states_per_tuple(bfs);
            weaker.waste =
                Waste { states_per_tuple, is_endless: pile.is_endless(space), step: bfs.step_work() };
            if states_per_tuple >= STATES_PER_TUPLE && may_reduce {
                return Some(Interruption::Reduce);
            }
            if states_per_tuple >= STATES_PER_TUPLE && weaker.waits() {
                weaker.start_next();
            }
        }

        fills_memory.then_some(Interruption::Endless)
    }

    /// Visits the states that no other dominates. Returns `None` if it has changed the plan.
    fn reduced(
        self,
        mut search: Reduced<'_>,
        starts: &[State],
        restart: &mut RestartState<'_>,
        pause: Pause<'_>,
    ) -> Fallible<Option<Searched>> {
        let stop = loop {
            let before = search.work();
            let begun = Instant::now();
            if let Err(stop) = search.advance(starts) {
                if matches!(stop, Stop::Unsound(_)) {
                    overtime::waive_hang(begun, self.settings.handler_time);
                }
                break stop;
            }

            let states_per_tuple = search.states_per_tuple();
            restart.weaker.waste = Waste { states_per_tuple, is_endless: false, step: LOSSY_STEP };
            if restart.weaker.waits() && search.is_redundant() {
                restart.weaker.start_next();
            }
            if !restart.pause(&search.engine, search.work() - before, pause) {
                break Verdict::Canceled.into();
            }
        };

        let RestartState { plan, known, weaker, .. } = restart;
        let ending = match stop {
            Stop::Failed(failure) => return Err(failure),
            stop if plan.drops_symmetry(&search.engine.space) => {
                if let Stop::Ended(ending) = stop {
                    remember(&mut search.engine, ending, starts, known);
                }
                return Ok(None);
            }
            Stop::Unsound(reason) | Stop::Crowded(reason) => {
                plan.mode = Mode::Unreduced(reason);
                return Ok(None);
            }
            Stop::Ended(ending) => ending,
        };
        if matches!(ending, Ending::Verdict(..)) {
            weaker.observe(&search.engine);
        }
        finish(search, ending, starts, restart.examines_pauses).map(Some)
    }
}

impl RestartState<'_> {
    /// Returns whether a plain search should begin again with symmetry. It tries that only once.
    fn turns_to_symmetry(&mut self, plain: &Bfs<'_>, starts: &[State]) -> bool {
        let is_due = symmetric::is_due(plain) && !self.partial_order.gains();
        is_due && std::mem::take(&mut self.may_add_symmetry) && symmetric::pays(&plain.engine, starts)
    }

    /// Lets others run after a round of this much work. Returns whether the search should continue.
    fn pause(&mut self, engine: &Engine<'_>, work: Work, pause: Pause<'_>) -> bool {
        pause(Paused { work, nodes: engine.space.len(), alternatives: self, is_over: false })
            && !self.partial_order.has_result()
            && self.weaker.needs_real_search(engine, work)
    }

    /// Returns the result of an alternative, if the search itself has ended undecided.
    fn result_of_alternative(&mut self, own: &Verdict, pause: Pause<'_>) -> Option<Searched> {
        if self.known.is_some() || !matches!(own, Verdict::BudgetSpent(_) | Verdict::Canceled) {
            return None;
        }

        let is_decided = self.partial_order.has_result() || self.weaker.proof.is_some();
        if !is_decided && matches!(own, Verdict::BudgetSpent(Budget::States | Budget::Memory)) {
            pause(Paused {
                work: 0,
                nodes: self.weaker.starts[0].addresses().len(),
                alternatives: self,
                is_over: true,
            });
        }
        self.partial_order.take_result().or_else(|| self.weaker.take_proof())
    }
}

/// Returns a sentence for each reduction that the links allow, and that a property or an option has turned off.
fn why_unreduced(engine: &Engine<'_>, starts: &[State], mode: &Mode) -> Vec<String> {
    let of_order =
        partial_order::obstacle(starts, engine.settings).filter(|_| !engine.space.links.may_lose());
    let of_dominance = match mode {
        Mode::Unreduced(reason) => Some(reason.clone()),
        _ => reduce::obstacle_so_far(engine, starts),
    };

    let of_order = of_order.map(|reason| format!("the partial-order reduction is off: {reason}"));
    let of_dominance = of_dominance.map(|reason| format!("the dominance reduction is off: {reason}"));
    of_order.into_iter().chain(of_dominance).collect()
}

impl Alternatives for RestartState<'_> {
    fn list(&self) -> Vec<Alternative> {
        self.partial_order.alternative().into_iter().chain(self.weaker.alternatives()).collect()
    }

    fn advance(&mut self, alternative: Alternative) -> Work {
        match alternative.method {
            Method::PersistentSets => self.partial_order.advance(),
            Method::WeakerLinks => self.weaker.advance(alternative.place),
        }
    }
}

fn covers_lazy(results: &Results, engine: &mut Engine<'_>, starts: &[State]) -> bool {
    let begun = Instant::now();
    let is_covered = results.verdict == Verdict::Exhausted && pauses::are_covered(engine, &starts[0]);
    if !is_covered {
        overtime::waive_hang(begun, engine.settings.handler_time);
    }
    is_covered
}

/// Reports how a reduced search has ended.
fn finish(
    mut search: Reduced<'_>,
    ending: Ending,
    starts: &[State],
    examines_pauses: bool,
) -> Fallible<Searched> {
    let (tuples, shares) = search.count()?;
    let mut results = search.engine.finish(ending, starts);
    let settings = search.engine.settings;
    if matches!(results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_))
        && settings.explain_missed
        && !settings.goals.is_empty()
    {
        results.missed = Some(missed::explain(Vec::new(), &search.engine, &starts[0], &results.coverage));
    }
    let reduction = Some(Reduction::On { tuples });
    let remarks = Remarks {
        actions: ActionUse::of_tables(&starts[0], &search.engine.space),
        covers_lazy: examines_pauses && covers_lazy(&results, &mut search.engine, starts),
        pile: is_too_large(&results).then(|| search.pile().describe(&search.engine.space)).flatten(),
        work: search.work(),
        undecodable: search.engine.undecodable,
        ..Remarks::default()
    };
    Ok(Searched { reduction, shares, remarks, ..Searched::of(results) })
}

/// A limit that is reached in a pause cancels the search, so that counts too.
fn is_too_large(results: &Results) -> bool {
    matches!(
        results.verdict,
        Verdict::BudgetSpent(Budget::States | Budget::Time | Budget::Memory) | Verdict::Canceled
    )
}

/// Keeps the failure of an attempt that is given up, if a replay confirms it.
fn remember(engine: &mut Engine<'_>, ending: Ending, starts: &[State], known: &mut Option<Results>) {
    if known.is_some() || !matches!(ending, Ending::Found(_)) {
        return;
    }
    let results = engine.finish(ending, starts);
    let target = Target::of(&results.verdict, engine.settings);
    let recurs =
        results.trace.as_ref().is_some_and(|trace| target.is_reached_by(&trace.start, &trace.events));
    if results.verdict.is_failure() && recurs {
        *known = Some(results);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

    use framework::testing::{Predicate, System, View};
    use framework::{Address, Context, Node};

    use super::*;

    #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
    struct Counter(u8);

    impl Node for Counter {
        type Message = ();
        type Timer = ();

        fn init(&mut self, ctx: &mut Context<(), ()>) {
            ctx.send(ctx.address(), ());
        }

        fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
            self.0 += 1;
        }
    }

    #[test]
    fn a_finding_survives_a_pause_that_ends_the_next_attempt() {
        static HAS_FAILED: AtomicBool = AtomicBool::new(false);
        let mut system = System::new();
        (1..=2).for_each(|number| system.add(Address::server(number), Counter(0)).unwrap());
        // At depth 6, it both fails and tells the servers apart.
        let invariant = Predicate::holds("uneven", |view: &View<'_>| {
            let counts = Vec::from_iter(view.nodes::<Counter>().map(|(_, counter)| counter.0));
            let fails = counts == [3, 3] || counts == [2, 4];
            HAS_FAILED.fetch_or(fails, Relaxed);
            !fails
        });
        let starts = [State::initial(&system).unwrap()];
        let settings = Settings { symmetry: true, ..Settings::default() }.invariant(invariant);
        let search = Exhaustive {
            settings: &Config::new(&settings, &starts, &[]),
            reduce: false,
            reduces_late: false,
            has_alternatives: false,
            weaker: Weaker::default(),
            max_handler_calls: u64::MAX,
        };
        let results =
            search.run(&starts, Peers::none(), None, &mut |_| !HAS_FAILED.load(Relaxed)).unwrap().results;
        assert!(results.coverage.symmetry.starts_with("off"), "{}", results.coverage.symmetry);
        assert_eq!(results.verdict.word(), "violated");
    }
}
