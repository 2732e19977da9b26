//! Evaluates invariants, goals and prunes on states in product representation, as rarely as possible.
//!
//! A property of every node, or of every two, is evaluated only where a node has changed, and its answers are
//! remembered by the locals. For any other predicate the view notes which nodes it reads: its answers are remembered by
//! their locals, and if a step changed a node that it never reads, its answer is that of the state before.

mod memory;
mod steps;
mod symmetry;
mod table;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use framework::Address;
use framework::sorted::SortedMap;
use framework::testing::{Outcome, Parts, Predicate, ReadSet, Source, View};
use serde::{Deserialize, Serialize};

pub(crate) use self::memory::WholeMemory;
use host::supervisor::{Activity, Supervision};

use self::memory::{Known, NodeMemory, PairMemory, key_of, locals_of};
use self::steps::StepMemory;
use self::symmetry::SymmetryMemory;
use crate::config::Config;
use crate::model::digest;
use crate::model::state::all_up::AllUp;
use crate::storage::space::{ComponentId, LocalId, Space};
use framework::testing::guard::{self, Panic};

/// A special property of a state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Finding {
    /// An invariant fails, by its number; those of steps and then the monitors follow those of states.
    Violates(usize),
    /// A goal holds, by its number.
    Matches(usize),
    /// A prune holds, by its number.
    Pruned(usize),
    /// A predicate panicked: its name, and the message.
    Panics(String, String),
}

/// The role of a state in a search.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// A state from which a search starts: it is never pruned.
    Start,
    /// Any other state.
    Reached,
}

/// The part of a state that the last step to it has changed. Elsewhere it is as a state that had no finding.
#[derive(Clone, Copy)]
pub(crate) enum Changed {
    /// Perhaps everything.
    Everything,
    /// The local of a node, and perhaps the messages that it has sent.
    Local(usize),
    /// Only the messages that a node has sent.
    Sent(usize),
}

impl Changed {
    /// Returns the part that differs from the state in which node `i` had the component `before`.
    pub(crate) fn since(space: &Space, ids: &[ComponentId], i: usize, before: ComponentId) -> Self {
        if space.local_of(i, before) == space.local_of(i, ids[i]) { Self::Sent(i) } else { Self::Local(i) }
    }

    /// Returns the same for an image of the state, in which node `i` has the place `places[i]`.
    fn image(self, places: &[usize]) -> Self {
        match self {
            Self::Everything => self,
            Self::Local(i) => Self::Local(places[i]),
            Self::Sent(i) => Self::Sent(places[i]),
        }
    }

    /// Returns whether a predicate that reads only this has the same answer as before.
    fn is_unseen(self, read: ReadSet) -> bool {
        match self {
            Self::Everything => false,
            Self::Local(i) => !read.depends_on(i),
            Self::Sent(_) => !read.network(),
        }
    }
}

/// Evaluates predicates for one thread.
pub(crate) struct Evaluator {
    /// For each node whether all invariants over one node hold, for each two those over two; by `i * nodes + j`.
    of_node: Vec<NodeMemory>,
    of_pair: Vec<PairMemory>,
    /// Of each predicate (invariants, goals, prunes) that is a property of every node the answers for each node.
    of_every_node: Vec<Vec<NodeMemory>>,
    whole: Vec<WholeMemory>,
    steps: StepMemory,
    /// The locals of states without a finding, so that one lookup answers for all predicates.
    harmless: WholeMemory<()>,
    symmetric: SymmetryMemory,
    /// Memory for an image, or for the state after a step.
    image: Vec<ComponentId>,
    key: Vec<LocalId>,
    /// The number of its thread in the pool, in whose cache its answers are; `None` for the caller of the search.
    thread: Option<usize>,
}

/// The predicates of a search, and the parts of a state that each is known to read.
pub(crate) struct Properties<'s> {
    pub(crate) settings: &'s Config,
    nodes: usize,
    /// For each node, whether invariants over one node apply to it; the same for each two nodes. They may apply until
    /// it is known that they do not.
    node_matters: Vec<bool>,
    pair_matters: Vec<bool>,
    /// For each node the pairs with it that matter: the other node, and the number of the pair.
    pairs_of: Vec<Vec<(usize, usize)>>,
    /// The numbers of the predicates that are not invariants over one node or two.
    others: Vec<usize>,
    /// The parts of a state that each predicate has read so far, as of the last [`settle`](Self::settle); `None` if it
    /// was not evaluated on whole states yet.
    pub(crate) reads: Vec<Option<ReadSet>>,
    idle: Mutex<Vec<Evaluator>>,
    /// Whether the search has met a predicate that is known to end the process. After that, no predicate is evaluated.
    over: AtomicBool,
    /// For the name of each property, whether it has read the network.
    network_readers: SortedMap<&'s str, AtomicBool>,
}

/// Whether a predicate holds, or its name and the message if it panicked.
pub(crate) type Answer = Result<bool, (String, String)>;

impl<'s> Properties<'s> {
    pub(crate) fn new(settings: &'s Config, space: &Space, start: &[ComponentId]) -> Self {
        let count = settings.invariants.len() + settings.goals.len() + settings.prunes.len();
        let nodes = space.len();
        let state = space.state_ref(start);
        let view = View::new(&state);
        // Whether a part applies to a node depends on the type of the node only, so it is the same in any state in
        // which the node is up.
        let about = |of_pair: bool, i: usize, j: usize| {
            if !(state.is_up(i) && state.is_up(j)) {
                return true;
            }
            settings.invariants.iter().any(|invariant| {
                let (a, b) = (space.addresses[i], space.addresses[j]);
                let check = || match invariant.parts() {
                    Parts::EachNode(check) if !of_pair => check(&view, a).is_some(),
                    Parts::EachPair(check) if of_pair => check(&view, a, b).is_some(),
                    _ => false,
                };
                // A predicate that panics or dies here does so again when the start is checked.
                let answer =
                    guarded(settings.supervision, invariant.name(), || space.hash_of(start), || {}, check);
                answer.unwrap_or(true)
            })
        };
        let node_matters = (0..nodes).map(|i| about(false, i, i) || settings.tracker.is_some()).collect();
        let pair_matters: Vec<bool> = (0..nodes * nodes)
            .map(|pair| pair / nodes < pair % nodes && about(true, pair / nodes, pair % nodes))
            .collect();
        let pairs_of = (0..nodes)
            .map(|i| {
                let pairs = (0..nodes).map(|j| (j, i.min(j) * nodes + i.max(j)));
                pairs.filter(|(_, pair)| pair_matters[*pair]).collect()
            })
            .collect();
        let invariants = settings.invariants.iter().map(|p| matches!(p.parts(), Parts::Whole));
        let others = (0..count).zip(invariants.chain(std::iter::repeat(true)));
        let others = others.filter(|(_, other)| *other).map(|(number, _)| number).collect();
        let predicates = settings.goals.iter().chain(&settings.prunes).chain(&settings.assumptions);
        let names = settings.invariant_names().chain(predicates.map(Predicate::name));
        Self {
            settings,
            nodes,
            node_matters,
            pair_matters,
            pairs_of,
            others,
            reads: vec![None; count],
            idle: Mutex::new(Vec::new()),
            over: AtomicBool::new(false),
            network_readers: names.map(|name| (name, AtomicBool::new(false))).collect(),
        }
    }

    /// Returns a predicate by its number: invariants, goals, prunes.
    fn predicate(&self, number: usize) -> &Predicate {
        let (invariants, goals) = (&self.settings.invariants, &self.settings.goals);
        match number.checked_sub(invariants.len()) {
            None => &invariants[number],
            Some(rest) if rest < goals.len() => &goals[rest],
            Some(rest) => &self.settings.prunes[rest - goals.len()],
        }
    }

    fn predicates(&self) -> impl Iterator<Item = &Predicate> {
        self.settings.invariants.iter().chain(&self.settings.goals).chain(&self.settings.prunes)
    }

    /// Returns whether there is nothing to evaluate on states.
    pub(crate) fn is_empty(&self) -> bool {
        self.reads.is_empty() && self.settings.monitors.is_empty()
    }

    /// Lends an evaluator to `work`. That takes a lock, so `work` should be many states or steps.
    pub(crate) fn with_evaluator<R>(&self, work: impl FnOnce(&mut Evaluator) -> R) -> R {
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let thread = rayon::current_thread_index();
        let lent = {
            let mut idle = idle();
            let own = idle.iter().position(|evaluator| evaluator.thread == thread);
            // Not all threads of the pool take part in a phase, so they may share.
            let own =
                own.or_else(|| thread.and(idle.iter().position(|evaluator| evaluator.thread.is_some())));
            own.map(|place| idle.swap_remove(place))
        };
        let mut evaluator = lent.unwrap_or_else(|| {
            let per_node = |_| (0..self.nodes).map(|_| NodeMemory::default()).collect();
            let pairs = if self.pair_matters.contains(&true) { self.nodes * self.nodes } else { 0 };
            Evaluator {
                of_node: per_node(()),
                of_pair: (0..pairs).map(|_| PairMemory::default()).collect(),
                of_every_node: self.predicates().map(|_| per_node(())).collect(),
                whole: self.reads.iter().map(|_| WholeMemory::default()).collect(),
                steps: StepMemory::default(),
                harmless: WholeMemory::default(),
                symmetric: SymmetryMemory::default(),
                image: Vec::new(),
                key: Vec::new(),
                thread,
            }
        });
        let result = work(&mut evaluator);
        idle().push(evaluator);
        result
    }

    /// Merges the evaluators' knowledge of what predicates read. Call this between rounds only.
    pub(crate) fn settle(&mut self) {
        for evaluator in self.idle.get_mut().unwrap_or_else(PoisonError::into_inner) {
            for (read, memory) in self.reads.iter_mut().zip(&evaluator.whole) {
                *read = joined(*read, memory.read);
            }
        }
    }

    /// Adds what predicates have read in other processes. Without it, their answers there would seem to hold after any step.
    pub(crate) fn join(&mut self, others: Vec<Vec<Option<ReadSet>>>) {
        for other in others {
            for (read, more) in self.reads.iter_mut().zip(other) {
                *read = joined(*read, more);
            }
        }
    }

    /// Returns whether the invariant reads only parts that never change. `start` is any state.
    pub(crate) fn is_vacuous(&self, invariant: usize, space: &Space, start: &[ComponentId]) -> bool {
        let varies = |i: usize| space.nodes[i].locals.len() > 1;
        let read = self.reads[invariant].unwrap_or_default();
        is_vacuous(&self.settings.invariants[invariant], &space.state_ref(start), read, varies)
    }

    /// Returns whether some invariant, goal or prune has read the network or one of these nodes. `start` is any state.
    pub(crate) fn read_any_of(&self, nodes: &[usize], space: &Space, start: &[ComponentId]) -> bool {
        self.predicates().zip(&self.reads).any(|(predicate, read)| {
            !is_vacuous(predicate, &space.state_ref(start), read.unwrap_or_default(), |i| nodes.contains(&i))
        })
    }

    /// Returns the full outcome of an invariant, for the report.
    pub(crate) fn explain(&self, invariant: usize, view: &View<'_>) -> Outcome {
        guard::catch(|| self.settings.invariants[invariant].explained(view))
            .unwrap_or_else(|panic| Outcome::fails(format!("it panicked: {}", panic.text)))
    }
}

/// Returns what either has read, if any of them was evaluated.
fn joined(read: Option<ReadSet>, more: Option<ReadSet>) -> Option<ReadSet> {
    match (read, more) {
        (Some(read), Some(more)) => Some(read.union(more)),
        (read, more) => read.or(more),
    }
}

/// Returns whether an invariant only looked at parts of states that were the same in all of them. `state` is one of the
/// states, and `read` is all that the invariant read, if it is about whole states.
pub(crate) fn is_vacuous(
    invariant: &Predicate,
    state: &dyn Source,
    read: ReadSet,
    varies: impl Fn(usize) -> bool,
) -> bool {
    let all_up = AllUp(state);
    let view = &View::new(&all_up);
    // Whether a part applies to a node depends on its type only; one that panics applies.
    let about = |part: &dyn Fn() -> Option<Outcome>| guard::catch(part).map_or(true, |part| part.is_some());
    let addresses: Vec<Address> = view.addresses().collect();
    let nodes = addresses.len();
    let any_varies = match invariant.parts() {
        Parts::Whole => read.network() || (0..nodes).any(|i| read.depends_on(i) && varies(i)),
        Parts::EachNode(check) => (0..nodes).any(|i| varies(i) && about(&|| check(view, addresses[i]))),
        Parts::EachPair(check) => (0..nodes).any(|i| {
            (i + 1..nodes)
                .any(|j| (varies(i) || varies(j)) && about(&|| check(view, addresses[i], addresses[j])))
        }),
    };
    !any_varies
}

impl Properties<'_> {
    /// Notes a predicate that has read the network, whether or not it returned.
    fn note_reader(&self, predicate: &str, read: ReadSet) {
        if !read.network() {
            return;
        }
        // Threads that only read the flag share its cache line. The monitors of the space need not be among these properties.
        if let Some(has_read) = self.network_readers.get(predicate)
            && !has_read.load(Ordering::Relaxed)
        {
            has_read.store(true, Ordering::Relaxed);
        }
    }

    /// Returns the least name of a property that has read the network.
    pub(crate) fn network_reader(&self) -> Option<&str> {
        self.network_readers
            .iter()
            .find(|(_, has_read)| has_read.load(Ordering::Relaxed))
            .map(|(name, _)| *name)
    }

    /// Returns whether a state violates an assumption.
    fn is_excluded(&self, space: &Space, ids: &[ComponentId]) -> bool {
        let state = space.state_ref(ids);
        self.settings.assumptions.iter().any(|assumption| {
            let view = View::new(&state);
            let holds = guard::catch(|| assumption.check(&view).is_ok());
            self.note_reader(assumption.name(), view.read_set());
            holds == Ok(false)
        })
    }

    /// Like [`guarded`], but evaluates nothing more after a predicate that must not run.
    fn guarded<R>(
        &self,
        predicate: &str,
        space: &Space,
        states: &[&[ComponentId]],
        check: impl FnOnce() -> R,
    ) -> Result<R, (String, String)> {
        let on_fatal = || self.over.store(true, Ordering::Relaxed);
        let state = || states.iter().fold(0_u64, |sum, ids| sum.rotate_left(1) ^ space.hash_of(ids));
        guarded(self.settings.supervision, predicate, state, on_fatal, check)
    }
}

/// Evaluates a predicate on one state or on the two of a step, and catches panics. If the supervision is thorough, the
/// predicate is noted with the hash of the states, and not evaluated if it is known to end the process there.
pub(crate) fn guarded<R>(
    supervision: &Supervision,
    predicate: &str,
    states: impl FnOnce() -> u64,
    on_fatal: impl FnOnce(),
    check: impl FnOnce() -> R,
) -> Result<R, (String, String)> {
    let mut _noted = None;
    if supervision.thorough {
        let digest = digest::of_predicate(predicate, states());
        if let Some(fatal) = supervision.fate(digest) {
            on_fatal();
            return Err((predicate.to_owned(), fatal.problem.clone()));
        }
        _noted = supervision.note(Activity::Predicate, &"", &predicate, digest);
    }
    guard::catch(check).map_err(|Panic { text }| (predicate.to_owned(), text))
}

impl Evaluator {
    /// Returns the finding, if any, at a state.
    ///
    /// The state before had none, so a predicate that does not read what has changed cannot have one now.
    pub(crate) fn check(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        ids: &[ComponentId],
        changed: Changed,
        role: Role,
    ) -> Option<Finding> {
        if properties.over.load(Ordering::Relaxed) {
            return None;
        }
        let settings = properties.settings;
        if let Some(monitor) = space.violated_monitor(ids, |name, read| properties.note_reader(name, read))
            && !properties.is_excluded(space, ids)
        {
            let before = settings.invariants.len() + settings.step_invariants.len();
            let panics = |(monitor, reason)| Finding::Panics(monitor, reason);
            return Some(monitor.map_or_else(panics, |monitor| Finding::Violates(before + monitor)));
        }
        let is_cached = matches!(changed, Changed::Local(_))
            && role == Role::Reached
            && properties.others.len() > 1
            && self.harmless.is_useful();
        if is_cached {
            locals_of(&mut self.key, space, ids);
            if self.harmless.answer(&self.key).is_some() {
                return None;
            }
        }
        match self.all_parts_hold(properties, space, ids, changed) {
            Ok(true) => {}
            // This includes a panic: an invariant that comes first may fail.
            Ok(false) | Err(_) => return self.first_violated(properties, space, ids),
        }
        if properties.others.is_empty() {
            return None;
        }
        let finding = self.check_others(properties, space, ids, changed, role);
        if is_cached && finding.is_none() && !self.has_read_network() {
            locals_of(&mut self.key, space, ids);
            self.harmless.remember(&self.key, ());
        }
        finding
    }

    /// Returns the finding, if any, of a search that has only goals.
    pub(crate) fn check_goals(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        ids: &[ComponentId],
    ) -> Option<Finding> {
        self.check_others(properties, space, ids, Changed::Everything, Role::Reached)
    }

    /// Returns whether a predicate has read messages, and so may tell states with the same locals apart.
    fn has_read_network(&self) -> bool {
        self.whole.iter().any(|memory| memory.read.is_some_and(ReadSet::network))
    }

    /// Returns the finding, if any, of the predicates that are not invariants over one node or two.
    fn check_others(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        ids: &[ComponentId],
        changed: Changed,
        role: Role,
    ) -> Option<Finding> {
        let panics = |(predicate, panic)| Some(Finding::Panics(predicate, panic));
        let settings = properties.settings;
        let (invariants, goals) = (settings.invariants.len(), settings.goals.len());
        for &number in &properties.others {
            let predicate = properties.predicate(number);
            let is_invariant = number < invariants;
            let is_prune = number >= invariants + goals;
            if is_prune && role == Role::Start {
                break;
            }
            let parts = predicate.parts();
            let holds = match parts {
                Parts::EachNode(_) => self.every_node_holds(properties, number, space, ids),
                Parts::Whole | Parts::EachPair(_) => {
                    // A prune may have held before, if the state before was a start.
                    if !is_prune && properties.reads[number].is_some_and(|read| changed.is_unseen(read)) {
                        continue;
                    }
                    self.holds(properties, number, space, ids)
                }
            };
            match holds {
                Err(panic) => return panics(panic),
                Ok(false) if is_invariant => return self.first_violated(properties, space, ids),
                Ok(true) if is_prune => return Some(Finding::Pruned(number - invariants - goals)),
                Ok(true) if !is_invariant => return Some(Finding::Matches(number - invariants)),
                Ok(_) => {}
            }
        }
        None
    }

    /// Returns the first invariant that a state violates, or one that panicked before it.
    fn first_violated(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        ids: &[ComponentId],
    ) -> Option<Finding> {
        let state = space.state_ref(ids);
        for (number, invariant) in properties.settings.invariants.iter().enumerate() {
            let view = View::new(&state);
            let holds =
                properties.guarded(invariant.name(), space, &[ids], || invariant.check(&view).is_ok());
            properties.note_reader(invariant.name(), view.read_set());
            match holds {
                Ok(true) => {}
                Ok(false) => return Some(Finding::Violates(number)),
                Err((predicate, panic)) => return Some(Finding::Panics(predicate, panic)),
            }
        }
        let name = "an invariant".to_owned();
        Some(Finding::Panics(name, "it failed a moment ago and holds now, on the same state".to_owned()))
    }

    /// Returns whether all invariants over one node or two hold, given that they did before the last step.
    fn all_parts_hold(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        ids: &[ComponentId],
        changed: Changed,
    ) -> Answer {
        match changed {
            Changed::Sent(_) => Ok(true),
            Changed::Local(i) => self.parts_hold_at(properties, space, ids, i),
            Changed::Everything => {
                for i in 0..properties.nodes {
                    if !self.parts_hold_at(properties, space, ids, i)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
        }
    }

    /// Returns whether all invariants over one node or two that apply to node `i` hold.
    fn parts_hold_at(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        ids: &[ComponentId],
        i: usize,
    ) -> Answer {
        let local = space.local_of(i, ids[i]);
        if properties.node_matters[i] {
            match self.of_node[i].get(local) {
                Known::Holds => {}
                Known::Fails => return Ok(false),
                Known::Nothing => {
                    let holds = parts_hold(properties, space, ids, i, None)?;
                    self.of_node[i].set(local, holds);
                    if !holds {
                        return Ok(false);
                    }
                }
            }
        }
        for &(j, pair) in &properties.pairs_of[i] {
            let other = space.local_of(j, ids[j]);
            let (a, b) = if i < j { (local, other) } else { (other, local) };
            if !self.of_pair[pair].holds(a, b) {
                if !parts_hold(properties, space, ids, i.min(j), Some(i.max(j)))? {
                    return Ok(false);
                }
                self.of_pair[pair].remember(a, b);
            }
        }
        Ok(true)
    }

    /// Returns whether a goal or a prune that is a property of every node holds.
    fn every_node_holds(
        &mut self,
        properties: &Properties<'_>,
        number: usize,
        space: &Space,
        ids: &[ComponentId],
    ) -> Answer {
        let predicate = properties.predicate(number);
        let Parts::EachNode(check) = predicate.parts() else { unreachable!("it was looked at before") };
        for (i, id) in ids.iter().take(space.len()).enumerate() {
            let local = space.local_of(i, *id);
            let memory = &mut self.of_every_node[number][i];
            let holds = match memory.get(local) {
                Known::Holds => true,
                Known::Fails => false,
                Known::Nothing => {
                    let state = space.state_ref(ids);
                    let view = View::new(&state);
                    let holds = properties.guarded(predicate.name(), space, &[ids], || {
                        check(&view, space.addresses[i]).is_none_or(|outcome| outcome.is_ok())
                    })?;
                    memory.set(local, holds);
                    holds
                }
            };
            if !holds {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns whether a predicate over whole states holds.
    fn holds(
        &mut self,
        properties: &Properties<'_>,
        number: usize,
        space: &Space,
        ids: &[ComponentId],
    ) -> Answer {
        let predicate = properties.predicate(number);
        let memory = &mut self.whole[number];
        let useful = memory.is_useful();
        if useful {
            key_of(&mut self.key, space, ids, memory.read.unwrap_or_default());
            if let Some(holds) = memory.answer(&self.key) {
                return Ok(holds);
            }
        }
        let state = space.state_ref(ids);
        let view = View::new(&state);
        let holds = properties.guarded(predicate.name(), space, &[ids], || predicate.check(&view).is_ok());
        properties.note_reader(predicate.name(), view.read_set());
        let holds = holds?;
        memory.note_read(view.read_set());
        if useful && memory.is_useful() {
            key_of(&mut self.key, space, ids, memory.read.unwrap_or_default());
            memory.remember(&self.key, holds);
        }
        Ok(holds)
    }
}

/// Returns whether all invariants over one node (or two, if there is a second) hold for these.
#[cold]
fn parts_hold(
    properties: &Properties<'_>,
    space: &Space,
    ids: &[ComponentId],
    first: usize,
    second: Option<usize>,
) -> Answer {
    let state = space.state_ref(ids);
    let view = View::new(&state);
    let a = space.addresses[first];
    for invariant in &properties.settings.invariants {
        let outcome =
            properties.guarded(invariant.name(), space, &[ids], || match (invariant.parts(), second) {
                (Parts::EachNode(check), None) => check(&view, a),
                (Parts::EachPair(check), Some(second)) => check(&view, a, space.addresses[second]),
                _ => None,
            })?;
        if outcome.is_some_and(|outcome| !outcome.is_ok()) {
            return Ok(false);
        }
    }

    if second.is_none() {
        properties.settings.track(&view, a);
    }
    Ok(true)
}
