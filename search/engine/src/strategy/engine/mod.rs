//! The parts that all strategies share: the tables, the threads, the limits, and the final report.

pub mod actions;
pub(crate) mod limits;
pub mod memory;
pub mod overtime;
pub(crate) mod tally;

use std::time::{Duration, Instant};

use framework::sorted::SortedSet;
use framework::testing::{Event, Outcome};
use host::supervisor::Progress;
use host::supervisor::{Activity, FatalInput};
use serde::{Deserialize, Serialize};

use crate::config::Config;
use crate::counterexample::replay::replay;
use crate::counterexample::shorten_with;
use crate::model::pool::Pool;
use crate::model::state::State;
use crate::model::state::init_crashes::INIT_CRASHES_MAX;
use crate::model::unserialized::{self, Unserialized};
use crate::model::{deadlock, observe};
use crate::results::{Budget, Coverage, HandlerFault, Results, Stats, Trace, Verdict};
use crate::storage::peers::{Lost, Peers};
use crate::storage::space::varied::most_varied;
use crate::storage::space::{ComponentId, EventId, Fault, FaultKind, Miss, Space, SpaceError};
use crate::storage::visited::Shard;
use crate::strategy::engine::limits::Limits;
use crate::strategy::engine::memory::{Gauge, MEASURED_MIN};
use crate::strategy::engine::tally::Tally;
use crate::strategy::properties::Properties;
use framework::testing::guard;

/// The name of a part of the report in the journal.
const COVERAGE: &str = "the coverage report";

/// The memory that the tables of a search on disk may always use. With a lower limit it only uses its files more.
pub const TABLES_MIN: u64 = 64 << 20;

/// The time beyond its limit that a search with checkpoints may take to finish a round.
const GRACE: Duration = Duration::from_secs(30);

/// A search with fewer states than this is too small for an invariant that saw nothing change to be suspicious.
pub const VACUITY_STATES: u64 = 10;

/// The steps that are worked out before the budgets are looked at again.
const RESOLVE_MAX: usize = 1 << 15;

/// A change to the tables. A checkpoint has these in place of the tables.
#[derive(Serialize, Deserialize)]
pub(crate) enum Learned {
    /// Steps that were computed together.
    Steps(Vec<Miss>),
    /// A step whose outboxes and monitors were computed: state, node, event, successor.
    Shown(Vec<ComponentId>, usize, EventId, ComponentId),
    /// A component of a node that was interned again without its messages.
    Bare(usize, ComponentId),
}

/// A way through the system: the number of the start, and events by node and number.
pub(crate) type Path = (usize, Vec<(usize, EventId)>);

/// A finding of a search.
pub(crate) enum Found {
    /// A handler that is at fault, and the way to its event.
    Fault { kind: FaultKind, problem: String, node: usize, event: EventId, at: Path },
    /// A predicate that panicked.
    PredicatePanic { predicate: String, panic: String, at: Path },
    /// An invariant that fails; step invariants are numbered after those of states.
    Violation { invariant: usize, at: Path },
    /// A state in which nothing can change any more.
    Stuck { at: Path },
    /// Goal states, the first by content first.
    Goals { goal: usize, at: Vec<Path> },
}

/// The end of a search.
pub(crate) enum Ending {
    Found(Found),
    /// Without a trace; with the depth up to which every state was visited.
    Verdict(Verdict, Option<u32>),
}

/// The parts of a search that do not depend on its strategy.
pub(crate) struct Engine<'s> {
    pub(crate) settings: &'s Config,
    pub(crate) space: Space,
    pub(crate) pool: Pool,
    pub(crate) properties: Properties<'s>,
    pub(crate) begun: Instant,
    /// The time that the search took until the checkpoint from which it continues.
    pub(crate) elapsed_before: Duration,
    pub(crate) commutation: bool,
    /// Whether the search drops dominated states, so that its count says little about the size of the system.
    pub(crate) is_reduced: bool,
    /// The difference between servers that prevents a requested symmetry.
    no_symmetry: Option<String>,
    /// The depth up to which every state was visited before the level in which something was found.
    pub(crate) complete_before_finding: Option<u32>,
    /// The components of the states to start from.
    pub(crate) starts: Vec<Vec<ComponentId>>,
    /// The states that each prune has cut.
    pub(crate) pruned: Vec<u64>,
    pub(crate) stats: Stats,
    pub(crate) memory: Gauge,
    /// The number of handler calls after which the budget of states counts as spent.
    pub(crate) max_handler_calls: u64,
    /// Whether the search stops as soon as [`Space::is_reducible`].
    pub(crate) until_reducible: bool,
    /// The changes to the tables since the last checkpoint, if the search writes any.
    pub(crate) learned: Option<Vec<Learned>>,
    /// The sentences on types that cannot be decoded, once the search has finished.
    pub(crate) undecodable: SortedSet<String>,
    /// The numbers of components and messages that were already compared with those of other processes.
    compared: Vec<usize>,
}

impl<'s> Engine<'s> {
    /// Prepares a search. Returns the results at once if the system cannot be searched.
    pub(crate) fn new(starts: &[State], settings: &'s Config) -> Result<Self, Box<Results>> {
        assert!(!starts.is_empty(), "a search needs a state to start from");
        assert!(
            starts.iter().all(|start| start.is_of_same_system(&starts[0])),
            "all states that a search starts from must come from one call of `State::initial`"
        );
        let begun = Instant::now();
        let mut space = Space::new(&starts[0], settings).map_err(|error| failed(&starts[0], &error))?;
        if starts.iter().filter(|start| start.crashes_in_init() > 0).count() > INIT_CRASHES_MAX {
            let reason = format!(
                "nodes can crash inside `init` in more than {INIT_CRASHES_MAX} ways; allow fewer crashes"
            );
            return Err(failed(&starts[0], &SpaceError::Limit(reason)));
        }
        let mut ids = Vec::new();
        for start in starts {
            let mut words = space.intern(start).map_err(|error| failed(start, &error))?;
            space.begin_monitors(&mut words, start).map_err(|(predicate, panic)| {
                let verdict = Verdict::PredicatePanicked { predicate, panic };
                at_once(start, verdict)
            })?;
            ids.push(words);
        }
        let no_symmetry = match settings.symmetry {
            true if observe::has_history(&settings.monitors) => Some(observe::SEES_ALL.to_owned()),
            true => space.find_symmetry(starts, &ids, settings).err(),
            false => None,
        };
        // The other order of two events may lead to a state for which another one stands. That one was reached in another way.
        let commutes = space.coupling.is_none() || space.has_only_queues() && space.capacity.is_none();
        let commutation = commutes && settings.commutation_off().is_none() && space.symmetry.is_none();
        let threads = settings.threads.unwrap_or_else(default_threads).max(1);
        // With one thread, the fatal code is always the same, and nothing after it has run.
        let threads = if settings.supervision.thorough { 1 } else { threads };
        Ok(Self {
            properties: Properties::new(settings, &space, &ids[0]),
            space,
            pool: Pool::take(threads, settings.supervision),
            begun,
            elapsed_before: Duration::ZERO,
            commutation,
            is_reduced: false,
            no_symmetry,
            complete_before_finding: None,
            starts: ids,
            pruned: vec![0; settings.prunes.len()],
            stats: Stats::default(),
            memory: Gauge::new(settings.max_memory.unwrap_or_else(host::supervisor::default_limit)),
            max_handler_calls: u64::MAX,
            until_reducible: false,
            learned: None,
            undecodable: SortedSet::new(),
            compared: Vec::new(),
            settings,
        })
    }

    /// Takes from `misses` the steps to compute before the budgets are checked again. Each may make a copy of its node, whose heap can be
    /// thirty times its bytes. The result is the same in every process.
    pub(crate) fn next_batch<'m>(&self, misses: &mut &'m [Miss]) -> Option<&'m [Miss]> {
        let mut room = self
            .settings
            .max_memory
            .filter(|limit| *limit >= MEASURED_MIN)
            .map_or(u64::MAX, |limit| limit / 1024);
        let fitting = misses.iter().take(RESOLVE_MAX).take_while(|Miss { node, component, .. }| {
            let local = &self.space.nodes[*node as usize].locals
                [self.space.local_of(*node as usize, *component) as usize];
            let left = room.saturating_sub(local.bytes.len() as u64 + 32);
            std::mem::replace(&mut room, left) > 0
        });
        let count = fitting.count();
        misses.split_off(..count).filter(|batch| !batch.is_empty())
    }

    /// Computes steps, as [`Space::resolve`]. All processes compute the same ones, and must get the same results.
    pub(crate) fn resolve(&mut self, misses: &[Miss], peers: &Peers) -> Result<Vec<Fault>, Lost> {
        let resolved = self.resolve_within(misses, peers, &Limits::default())?;
        Ok(resolved.expect("only a limit stops it early"))
    }

    /// The same, unless a limit is reached first in any process. Then the search must end with that verdict.
    pub(crate) fn resolve_within(
        &mut self,
        misses: &[Miss],
        peers: &Peers,
        limits: &Limits,
    ) -> Result<Result<Vec<Fault>, Verdict>, Lost> {
        let handler_time = self.settings.handler_time;
        let found = self.space.resolve_unless(misses, &mut self.pool, handler_time, &|| limits.look());
        if let Some(verdict) = peers.first_spent(limits.verdict().filter(|_| found.is_none()))? {
            return Ok(Err(verdict));
        }
        let found = found.expect("only a limit leaves handlers out");

        if let Some(learned) = &mut self.learned {
            learned.push(Learned::Steps(misses.to_vec()));
        }
        // A handler may be too slow in one process only.
        let hung = found.iter().find(|fault| fault.kind == FaultKind::Hung).cloned();
        let digest = if peers.is_alone() { 0 } else { self.space.digest_of_new(&mut self.compared) };
        let (hung, digests): (Vec<_>, Vec<_>) = peers.all((hung, digest))?.into_iter().unzip();
        match hung.into_iter().flatten().next() {
            Some(hung) => Ok(Ok(vec![hung])),
            None => peers.compare(&digests).map(|()| Ok(found)),
        }
    }

    /// Computes the outboxes and monitors after a step, as [`Space::learn_step`].
    pub(crate) fn learn_step(
        &mut self,
        ids: &[ComponentId],
        node: usize,
        event: EventId,
        successor: ComponentId,
    ) -> Result<(), (String, String)> {
        if let Some(learned) = &mut self.learned {
            learned.push(Learned::Shown(ids.to_vec(), node, event, successor));
        }
        self.space.learn_step(ids, node, event, successor)
    }

    /// Returns a component without its messages, as [`Space::bare`].
    pub(crate) fn bare(&mut self, node: usize, component: ComponentId) -> ComponentId {
        let count = self.space.nodes[node].components.len();
        let bare = self.space.bare(node, component);
        if let Some(learned) = self.learned.as_mut().filter(|_| bare as usize >= count) {
            learned.push(Learned::Bare(node, component));
        }
        bare
    }

    /// Returns the time that the search has taken, in all processes.
    pub(crate) fn elapsed(&self) -> Duration {
        self.elapsed_before + self.begun.elapsed()
    }

    /// Returns the bytes that may be used.
    pub(crate) fn max_memory(&self) -> u64 {
        self.memory.limit
    }

    /// Returns the bytes in use.
    pub(crate) fn bytes(&self, shards: &[Shard]) -> u64 {
        self.space.bytes() + shards.iter().map(Shard::bytes).sum::<u64>()
    }

    /// Returns the bytes that the tables may use if states can rest in a file.
    pub(crate) fn max_tables(&self) -> u64 {
        (self.memory.limit / 4 * 3).max(TABLES_MIN)
    }

    /// Returns whether the search has to begin again with another plan.
    pub(crate) fn begins_again(&self) -> bool {
        self.space.difference().is_some() || (self.until_reducible && self.space.is_reducible())
    }

    /// Returns the verdict if a budget other than depth and states is spent. `on_disk` says whether states can rest in a file:
    /// then the tables alone must fit into memory, and leave room for states.
    pub(crate) fn budget_spent(&self, shards: &[Shard], on_disk: bool) -> Option<Verdict> {
        self.spent(shards, on_disk, false)
    }

    /// Returns the same within a round. A checkpoint can only be written between two rounds, so a search that writes any finishes its
    /// round if it is only canceled or out of time.
    pub(crate) fn budget_spent_in_round(&self, shards: &[Shard], on_disk: bool) -> Option<Verdict> {
        self.spent(shards, on_disk, self.learned.is_some())
    }

    /// Returns the limits that hold [within a round](Self::budget_spent_in_round), for the threads that work on it.
    pub(crate) fn limits(&self) -> Limits {
        let finishes_round = self.learned.is_some();
        let grace = if finishes_round { GRACE } else { Duration::ZERO };
        let left = |max: Duration| max.saturating_add(grace).saturating_sub(overtime::charged(self.begun));
        Limits {
            cancel: (!finishes_round).then(|| self.settings.cancel.clone()),
            deadline: self.settings.max_time.and_then(|max| Instant::now().checked_add(left(max))),
            memory: Some(self.memory.ceiling()),
            ..Limits::default()
        }
    }

    fn spent(&self, shards: &[Shard], on_disk: bool, finishes_round: bool) -> Option<Verdict> {
        if (self.settings.cancel.is_canceled() && !finishes_round) || self.begins_again() {
            return Some(Verdict::Canceled);
        }
        if self.space.handler_calls > self.max_handler_calls {
            return Some(Verdict::BudgetSpent(Budget::States));
        }
        let grace = if finishes_round { GRACE } else { Duration::ZERO };
        if self
            .settings
            .max_time
            .is_some_and(|max| overtime::charged(self.begun) >= max.saturating_add(grace))
        {
            return Some(Verdict::BudgetSpent(Budget::Time));
        }
        let memory_is_spent = if on_disk {
            self.space.bytes() >= self.max_tables() || self.memory.is_exceeded()
        } else {
            self.memory.is_full(self.bytes(shards), false)
        };
        if memory_is_spent || self.space.has_too_many_losses() || shards.iter().any(Shard::is_full) {
            return Some(Verdict::BudgetSpent(Budget::Memory));
        }
        None
    }

    /// Reports the progress to the caller.
    pub(crate) fn report(&self, progress: impl FnOnce(u64) -> Progress, shards: &[Shard]) {
        let (callback, supervision) = (&self.settings.progress, self.settings.supervision);
        if callback.is_none() && supervision.journal.is_none() {
            return;
        }
        let progress = progress(self.bytes(shards));
        supervision.progress(&progress);
        if let Some(callback) = callback {
            callback(&progress);
        }
    }

    /// Reports how the search ended.
    pub(crate) fn finish(&mut self, ending: Ending, starts: &[State]) -> Results {
        let (verdict, complete_depth, paths) = match ending {
            Ending::Verdict(verdict, complete_depth) => (verdict, complete_depth, Vec::new()),
            Ending::Found(found) => {
                let (verdict, paths) = self.verdict(found, starts);
                (verdict, self.complete_before_finding, paths)
            }
        };
        self.stats.handler_calls = self.space.handler_calls;
        self.stats.memo_misses = self.space.memo_misses;
        self.stats.components = self.space.nodes.iter().map(|node| node.components.len() as u64).sum();
        self.stats.locals = self.space.nodes.iter().map(|node| node.locals.len() as u64).sum();
        self.stats.messages = self.space.messages.len() as u64;
        for (node, tables) in self.space.nodes.iter().enumerate() {
            if let Some(entry) = tables.locals.iter().find(|entry| entry.local.durable.is_some()) {
                self.settings.persisting.note(node, &entry.local);
            }
        }
        let exhausted = verdict == Verdict::Exhausted;
        let is_too_large = matches!(verdict, Verdict::BudgetSpent(Budget::States | Budget::Memory));
        let mut unserialized = Unserialized::default();
        let report = || {
            unserialized = self.space.unserialized(&starts[0]);
            Coverage {
                most_varied: if is_too_large { most_varied(&self.space, &self.pool) } else { None },
                ignored_fields: unserialized.list(),
                ..self.coverage(&starts[0], exhausted)
            }
        };
        let coverage = Coverage { exhausted, complete_depth, ..reported(self.settings, report) };
        self.undecodable = unserialized.undecodable;
        let events = |path: &Path| -> Vec<Event> {
            path.1.iter().map(|(node, event)| self.space.event(*node, *event)).collect()
        };
        let goal_states = match verdict {
            Verdict::GoalFound { .. } => {
                paths.iter().map(|path| self.walk(path, starts, &events(path))).collect()
            }
            _ => Vec::new(),
        };
        let trace = paths.first().map(|path| Trace {
            start: starts[path.0].clone(),
            found_len: path.1.len(),
            events: events(path),
        });
        let (trace, verdict) = explained(trace, verdict, self.settings);
        self.stats.elapsed = self.elapsed();
        Results {
            verdict,
            trace,
            goal_states,
            missed: None,
            stats: std::mem::take(&mut self.stats),
            coverage,
        }
    }

    /// Returns the state at the end of a path. It runs no handler, unless full links lose messages.
    pub(crate) fn walk(&self, path: &Path, starts: &[State], events: &[Event]) -> State {
        if self.space.loses_overflow() {
            let trace = Trace { start: starts[path.0].clone(), events: events.to_vec(), found_len: 0 };
            if let Some(last) = replay(&trace, &self.settings.delivery).ok().and_then(|mut all| all.pop()) {
                return last;
            }
        }
        let ids = self.components_at(path);
        self.space.to_state(&ids, &starts[path.0], events)
    }

    /// Returns the components at the end of a path. That does not say what full links have lost, so then the outboxes stay as they were.
    fn components_at(&self, path: &Path) -> Vec<ComponentId> {
        let mut ids = self.starts[path.0].clone();
        for (node, event) in &path.1 {
            let components = &self.space.nodes[*node].components;
            if let Some(successor) = components.successor(&self.space.layouts[*node], ids[*node], *event) {
                let advance = if self.space.loses_overflow() { Space::advance_tuple } else { Space::advance };
                let known = advance(&self.space, &mut ids, *node, *event, successor);
                assert!(known, "the steps to visited states were shown to the monitors");
            }
        }
        ids
    }

    fn verdict(&self, found: Found, starts: &[State]) -> (Verdict, Vec<Path>) {
        match found {
            Found::Fault { kind, problem, node, event, at } => {
                let fault = HandlerFault::new(
                    self.space.addresses[node],
                    starts[0].local(node).node.type_name(),
                    guard::catch(|| self.space.event(node, event).handler())
                        .unwrap_or_else(|_| "a handler whose message cannot be printed".to_owned()),
                    problem,
                );
                // A trace would repeat the step, and store its messages.
                (kind.verdict(fault), Vec::from_iter((kind != FaultKind::Oversized).then_some(at)))
            }
            Found::PredicatePanic { predicate, panic, at } => {
                (predicate_failed(self.settings, predicate, panic), vec![at])
            }
            Found::Violation { invariant, at } => {
                let ids = self.components_at(&at);
                let outcome = if invariant < self.settings.invariants.len() {
                    self.properties
                        .explain(invariant, &framework::testing::View::new(&self.space.state_ref(&ids)))
                } else {
                    Outcome::default()
                };
                let invariant = self.settings.name_of_invariant(invariant).to_owned();
                (Verdict::Violated { invariant, outcome }, vec![at])
            }
            Found::Stuck { at } => {
                let ids = self.components_at(&at);
                let ends = self.settings.stuck.as_deref().unwrap_or_default();
                let outcome =
                    deadlock::unmet_ends(ends, &framework::testing::View::new(&self.space.state_ref(&ids)));
                (Verdict::Stuck { outcome }, vec![at])
            }
            Found::Goals { goal, at } => {
                (Verdict::GoalFound { goal: self.settings.goals[goal].name().to_owned() }, at)
            }
        }
    }

    /// Describes the servers that are alike.
    fn symmetry(&self) -> String {
        match (self.space.alike(), &self.no_symmetry) {
            (Some(alike), _) => {
                let represented: u64 = self.stats.represented.iter().sum();
                format!("{alike} are alike, so {} states stand for {represented}", self.stats.states)
            }
            (None, Some(reason)) => format!("off: {reason}"),
            (None, None) => String::new(),
        }
    }

    fn coverage(&self, start: &State, is_exhausted: bool) -> Coverage {
        let space = &self.space;
        let can_tell = self.stats.states >= VACUITY_STATES || self.is_reduced && is_exhausted;
        let vacuous =
            self.settings.invariants.iter().enumerate().filter(|(number, _)| {
                can_tell && self.properties.is_vacuous(*number, space, &self.starts[0])
            });
        let passed_over = space
            .passed_over
            .iter()
            .map(|(i, handler, problem)| format!("{handler} of {}: {problem}", space.addresses[*i]));
        Coverage {
            commutation: match self.settings.commutation_off() {
                None if self.commutation => "on",
                None if space.coupling == Some(observe::SEES_ALL) => {
                    "off because a history variable sees every event"
                }
                None if space.is_timed() => "off because real time orders the events of different nodes",
                None if space.coupling.is_none() || space.symmetry.is_some() => {
                    "off because a state stands for others"
                }
                None => "off because a step can disable an event of another node",
                Some(reason) => reason,
            }
            .to_owned(),
            symmetry: self.symmetry(),
            faults: space.faults_text(),
            prunes: self.settings.pruned(&self.pruned),
            growth: (0..space.len())
                .filter_map(|i| Some(format!("{}.{}", space.addresses[i], space.nodes[i].growth()?)))
                .collect(),
            passed_over: passed_over.collect(),
            vacuous_invariants: vacuous.map(|(_, invariant)| invariant.name().to_owned()).collect(),
            ..Tally::of(space).coverage(start)
        }
    }
}

/// Returns a coverage report, or an empty one with the reason. Reports print messages and nodes, which runs student code.
pub(crate) fn reported(settings: &Config, report: impl FnOnce() -> Coverage) -> Coverage {
    let supervision = settings.supervision;
    let report = match supervision.fate_of(Activity::Report, COVERAGE) {
        Some(fatal) => Err(format!("a `Debug` or `Serialize` fails: {}", fatal.problem)),
        None => {
            let _noted = supervision.note_text(Activity::Report, COVERAGE);
            guard::catch(report).map_err(|panic| format!("a `Debug` or `Serialize` panicked: {}", panic.text))
        }
    };
    report.unwrap_or_else(|problem| Coverage {
        commutation: format!("no details: {problem}"),
        ..Coverage::default()
    })
}

/// Returns the fields that serde skips in a state, and the types that cannot be decoded.
pub(crate) fn ignored(start: &State) -> Vec<String> {
    unserialized::of_state(start)
}

/// Returns the verdict on a predicate that panicked, or that is known to end the process.
pub(crate) fn predicate_failed(settings: &Config, predicate: String, panic: String) -> Verdict {
    let fatal = |fatal: &FatalInput| fatal.activity == Activity::Predicate && fatal.problem == panic;
    if settings.supervision.fatal.iter().any(fatal) {
        Verdict::PredicateDied { predicate, problem: panic }
    } else {
        Verdict::PredicatePanicked { predicate, panic }
    }
}

/// Shortens the trace of a finding. That may change its last state and with it the reason, so the returned verdict has the
/// reason for the trace that is shown.
pub(crate) fn explained(
    trace: Option<Trace>,
    verdict: Verdict,
    settings: &Config,
) -> (Option<Trace>, Verdict) {
    let Some(trace) = trace else { return (None, verdict) };
    let (verdict, trace) = shorten_with(verdict, trace.with_crashes_in_init(), settings);
    (Some(trace), verdict)
}

/// Returns the default number of threads of a search.
pub fn default_threads() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// Returns the results for a system that cannot be searched at all.
pub(crate) fn failed(start: &State, error: &SpaceError) -> Box<Results> {
    let (node, problem) = match error {
        SpaceError::Limit(reason) => return Box::new(Verdict::Refused { reason: reason.clone() }.into()),
        SpaceError::Encode(address, error) => {
            (start.addresses().iter().position(|a| a == address).unwrap_or(0), error.to_string())
        }
    };
    let fault =
        HandlerFault::new(start.addresses()[node], start.local(node).node.type_name(), "init", problem);
    at_once(start, Verdict::Nondeterministic(fault))
}

/// Returns the results of a search that ends before it begins.
pub(crate) fn at_once(start: &State, verdict: Verdict) -> Box<Results> {
    Box::new(Results {
        verdict,
        trace: Some(Trace { start: start.clone(), events: Vec::new(), found_len: 0 }),
        goal_states: Vec::new(),
        missed: None,
        stats: Stats::default(),
        coverage: Coverage::default(),
    })
}
