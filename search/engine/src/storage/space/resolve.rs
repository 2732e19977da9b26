//! Works out the unknown steps that an expansion met: runs handlers and interns the results.

use std::sync::Arc;
use std::time::Duration;

use framework::order;
use framework::testing::guard::{OVERSIZED, UNREPEATABLE, UNSUPPORTED};
use host::supervisor::Supervision;
use serde::{Deserialize, Serialize};
use tracefile::numbers::{bytes, counted};

use super::successors::STEPS_PER_TASK;
use super::{ComponentId, EventId, GROUPS_MAX, LocalId, RESTART_BIT, Space, Transition};
use crate::model::digest;
use crate::model::handler::{Effect, REPEATS, Subject};
use crate::model::pool::{Pool, Trial, not_returned};
use crate::model::state::StepError;
use crate::model::zone;
use crate::results::{HandlerFault, Verdict};

/// The number of a node's first handler calls that are [repeated](REPEATS).
const FIRST_CALLS: u64 = 8;

/// A search makes at least so many copies of what a step sends. Each message takes this many bytes besides its content.
const COPIES_OF_SENDS: u64 = 8;
const MESSAGE_BYTES: u64 = 400;

/// The size up to which sends are not worth a look at the memory.
const SMALL_SENDS: u64 = 8 << 20;

/// A step that is not known yet: an event at a component of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Miss {
    pub(crate) node: u32,
    pub(crate) component: ComponentId,
    pub(crate) event: EventId,
}

/// The kind of a handler's fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum FaultKind {
    /// It did not return.
    Hung,
    /// It is known to end the process.
    Died,
    /// It fails a check.
    Unsound,
    /// It panicked.
    Panicked,
    /// It has more crash points than there are event numbers, or sets a timer that the search [cannot take](zone::refusal).
    Refused,
    /// Its messages are too large.
    Oversized,
}

impl FaultKind {
    /// Returns the verdict on a handler with such a fault.
    pub(crate) fn verdict(self, fault: HandlerFault) -> Verdict {
        match self {
            Self::Hung => Verdict::HandlerHung(fault),
            Self::Died => Verdict::HandlerDied(fault),
            Self::Oversized => Verdict::Refused { reason: fault.to_string() },
            // A refusal may also have spoiled a check, whose text then quotes it.
            _ if self == Self::Refused || fault.problem.contains(UNSUPPORTED) => {
                Verdict::Refused { reason: fault.to_string() }
            }
            Self::Panicked if !fault.problem.starts_with(UNREPEATABLE) => Verdict::HandlerPanicked(fault),
            _ => Verdict::Nondeterministic(fault),
        }
    }

    /// Returns whether the steps that were to be worked out together with the failing one stay unknown.
    pub(crate) fn ends_at_once(self) -> bool {
        matches!(self, Self::Hung | Self::Died)
    }
}

impl From<StepError> for Verdict {
    /// Returns the verdict on a handler that is at fault, or on nodes that could not be started.
    fn from(error: StepError) -> Self {
        match error {
            StepError::Panicked(fault) => FaultKind::Panicked.verdict(fault),
            StepError::Hung(fault) => Self::HandlerHung(fault),
            StepError::Died(fault) => Self::HandlerDied(fault),
            StepError::NotSerializable(fault) | StepError::Nondeterministic(fault) => {
                Self::Nondeterministic(fault)
            }
            // `init` cannot fail in another way.
            other => Self::PredicatePanicked { predicate: "init".to_owned(), panic: other.to_string() },
        }
    }
}

/// A step that fails.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Fault {
    pub(crate) miss: Miss,
    pub(crate) kind: FaultKind,
    pub(crate) problem: String,
}

/// A handler call: a node, its local, and an event.
type Call = (u32, LocalId, EventId);

/// The effect of an event on a local of a node; `None` if it has none.
pub(super) type WorkedOut = (u32, LocalId, EventId, Option<Transition>);

impl Space {
    /// Works out the given steps. Afterwards each is known: as a no-op or with its successor. `misses` must be sorted
    /// and without repetitions. Returns the steps that fail, in order; from now on they count as steps that change
    /// nothing. If a handler does not return or is known to end the process, the other steps stay unknown.
    pub(crate) fn resolve(&mut self, misses: &[Miss], pool: &mut Pool, handler_time: Duration) -> Vec<Fault> {
        self.resolve_unless(misses, pool, handler_time, &|| false).expect("nothing stops the handlers")
    }

    /// The same, but it asks `must_stop` now and then while handlers run. If it stops, it returns `None`, and all steps stay unknown.
    pub(crate) fn resolve_unless(
        &mut self,
        misses: &[Miss],
        pool: &mut Pool,
        handler_time: Duration,
        must_stop: &dyn Fn() -> bool,
    ) -> Option<Vec<Fault>> {
        assert!(misses.is_sorted_by(|a, b| a < b));
        self.memo_misses += misses.len() as u64;
        let worked_out = match self.run_handlers(misses, pool, handler_time, must_stop) {
            Ok(worked_out) => worked_out?,
            Err(fault) => return Some(vec![fault]),
        };
        self.prove_symmetry(&worked_out, pool, handler_time);
        self.widen();
        let faults = self.enter(misses, &worked_out, pool);
        self.remember(worked_out);
        Some(faults)
    }

    /// Returns whether an event is known to change nothing at a local, whatever was sent before.
    pub(crate) fn is_no_op(&self, i: usize, local: LocalId, event: EventId) -> bool {
        // Only a restart changes a node that is down.
        let is_restart = self.layer_of(event).1 == EventId::new(self.own_group(), RESTART_BIT);
        if !self.nodes[i].locals[local as usize].local.up && !is_restart {
            return true;
        }
        let layout = &self.layouts[i];
        let (word, bit) = layout.mask_bit(event);
        self.nodes[i].no_ops[local as usize * layout.masks() + word] & bit != 0
    }

    /// Remembers the effects of events on locals that several components have. A local that only one component has is
    /// not needed again, and where locals never repeat, remembering all of them would take most of the time and the
    /// memory.
    fn remember(&mut self, worked_out: Vec<WorkedOut>) {
        for (node, local, event, transition) in worked_out {
            let node = &mut self.nodes[node as usize];
            if let Some(transition) = transition
                && node.locals[local as usize].components > 1
            {
                node.transitions.insert((local, event), transition);
            }
        }
    }

    /// Runs the handlers whose outcome is not known for the local of any component. Returns their effects, sorted, unless it
    /// is stopped.
    /// Returns an error for a handler that does not return, or for the first that is known to end the process.
    fn run_handlers(
        &mut self,
        misses: &[Miss],
        pool: &mut Pool,
        handler_time: Duration,
        must_stop: &dyn Fn() -> bool,
    ) -> Result<Option<Vec<WorkedOut>>, Fault> {
        let unknown_call = |miss: &Miss| {
            let i = miss.node as usize;
            let local = self.local_of(i, miss.component);
            let known = self.is_no_op(i, local, miss.event)
                || self.nodes[i].transitions.contains_key(&(local, miss.event));
            (!known).then_some((miss.node, local, miss.event))
        };
        let unknown_calls = |misses: &[Miss]| Vec::from_iter(misses.iter().filter_map(unknown_call));
        let mut wanted: Vec<Call> = pool.map(false, misses.chunks(STEPS_PER_TASK), unknown_calls).concat();
        wanted.sort_unstable();
        wanted.dedup();
        let mut worked_out = self.avoid_fatal(&mut wanted, misses, pool.supervision())?;
        let tried =
            self.try_events(&wanted, pool, handler_time, must_stop).map_err(|(node, local, event)| {
                let same = |miss: &&Miss| {
                    miss.node == node
                        && miss.event == event
                        && self.local_of(node as usize, miss.component) == local
                };
                let miss = *misses.iter().find(same).expect("handlers run for misses only");
                let local = &self.nodes[node as usize].locals[local as usize].local;
                Fault { miss, kind: FaultKind::Hung, problem: not_returned(handler_time, Some(local)) }
            })?;
        let Some(tried) = tried else { return Ok(None) };
        worked_out.extend(tried);
        // The handlers that were passed over come before the others.
        order::sort_by_key(&mut worked_out, |(node, local, event, _)| (*node, *local, *event));
        Ok(Some(worked_out))
    }

    /// Runs the handlers of events on locals, which must be sorted, and interns their effects. Returns an error for a handler that does
    /// not return, and `None` if it is stopped.
    pub(super) fn try_events(
        &mut self,
        wanted: &[(u32, LocalId, EventId)],
        pool: &mut Pool,
        handler_time: Duration,
        must_stop: &dyn Fn() -> bool,
    ) -> Result<Option<Vec<WorkedOut>>, Call> {
        if wanted.is_empty() {
            return Ok(Some(Vec::new()));
        }
        self.handler_calls += wanted.len() as u64;
        let groups: Vec<&[(u32, LocalId, EventId)]> =
            wanted.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)).collect();
        let Some(mut effects) = self.run_trials(&groups, pool, handler_time, must_stop)? else {
            return Ok(None);
        };
        let sampled = self.sample(&groups, &effects);
        let repeated: Vec<_> =
            sampled.iter().map(|(group, place)| [groups[*group][*place]; REPEATS - 1]).collect();
        let repeated = Vec::from_iter(repeated.iter().map(|calls| &calls[..]));
        let Some(again) = self.run_trials(&repeated, pool, handler_time, must_stop)? else { return Ok(None) };
        for ((group, place), again) in sampled.into_iter().zip(again) {
            let effect = &mut effects[group][place];
            *effect = again.into_iter().fold(std::mem::replace(effect, Effect::None), Effect::and);
        }
        let mut worked_out = Vec::with_capacity(wanted.len());
        for (group, effects) in groups.iter().zip(effects) {
            let (node, local, _) = group[0];
            let i = node as usize;
            self.handled_bytes += group.len() * self.nodes[i].locals[local as usize].bytes.len();
            for ((_, _, event), effect) in group.iter().zip(effects) {
                if self.layer_of(*event).0 == 0 {
                    self.nodes[i].note_run(*event, !matches!(effect, Effect::None));
                }
                if let Some(problem) = oversized(&effect) {
                    self.problems.insert((i, local, *event), (FaultKind::Oversized, problem));
                    worked_out.push((node, local, *event, Some(Transition::Fault)));
                    continue;
                }
                let (refusal, ended) = match &effect {
                    Effect::Change { local: Some((after, _)), .. } => {
                        (zone::refusal(self.is_timed(), after), after.ended())
                    }
                    _ => (None, 0),
                };
                if let Some(problem) = refusal {
                    self.problems.insert((i, local, *event), (FaultKind::Refused, problem));
                    worked_out.push((node, local, *event, Some(Transition::Fault)));
                    continue;
                }
                let transition = match effect {
                    // A message that its handler ignores still leaves the network.
                    Effect::None
                        if event.group() < self.outboxes.len()
                            || self.sees_all && self.faults_of(*event) == 0 =>
                    {
                        Some(Transition::Change { local, sent: Arc::default() })
                    }
                    Effect::None => self.no_op(i, local, *event),
                    Effect::Panicked(problem) if self.ignored.has_panic(&problem) => {
                        self.no_op(i, local, *event)
                    }
                    Effect::Change { interruptions, .. }
                        if self.may_crash(i) && interruptions >= self.layers_max() =>
                    {
                        let last = self.crash_points.point(interruptions - 1);
                        let problem = format!(
                            "it {last}, and a search of {} nodes cannot crash it that late; spare this node, or use fewer nodes",
                            self.len()
                        );
                        self.problems.insert((i, local, *event), (FaultKind::Refused, problem));
                        Some(Transition::Fault)
                    }
                    Effect::Change { local: changed, sent, interruptions } => {
                        if self.may_crash(i) {
                            self.layers = self.layers.max(1 + interruptions);
                        }
                        let before = local;
                        let local =
                            changed.map_or(local, |(local, bytes)| self.intern_local(i, &local, &bytes));
                        if self.seeks_deadlocks && !self.reorders_timers && local != before {
                            self.reorders_timers = self.may_only_reorder_timers(i, before, local);
                        }
                        let mut sent: Vec<_> =
                            sent.iter().map(|(to, message)| self.intern_message(i, *to, message)).collect();
                        if !self.links.consume() {
                            framework::model::dedup(&mut sent);
                        }
                        Some(Transition::Change { local, sent: sent.into() })
                    }
                    Effect::Panicked(problem) => {
                        self.problems.insert((i, local, *event), (FaultKind::Panicked, problem));
                        Some(Transition::Fault)
                    }
                    Effect::Unsound(problem) => {
                        self.problems.insert((i, local, *event), (FaultKind::Unsound, problem));
                        Some(Transition::Fault)
                    }
                };
                if let Some(Transition::Change { local: after, .. }) = transition {
                    self.note_timing(i, (local, *event, after), ended);
                }
                worked_out.push((node, local, *event, transition));
            }
        }
        Ok(Some(worked_out))
    }

    /// Records that an event changes nothing at a local, and returns that effect.
    fn no_op(&mut self, i: usize, local: LocalId, event: EventId) -> Option<Transition> {
        let layout = &self.layouts[i];
        let (word, bit) = layout.mask_bit(event);
        self.nodes[i].no_ops[local as usize * layout.masks() + word] |= bit;
        None
    }

    fn layers_max(&self) -> usize {
        GROUPS_MAX / self.groups()
    }

    /// Runs the handlers of groups of calls, each on one local. Returns an error for one that does not return.
    fn run_trials(
        &self,
        groups: &[&[Call]],
        pool: &mut Pool,
        handler_time: Duration,
        must_stop: &dyn Fn() -> bool,
    ) -> Result<Option<Vec<Vec<Effect>>>, Call> {
        if groups.is_empty() {
            return Ok(Some(Vec::new()));
        }
        let trial = |group: &&[Call]| {
            let (node, local, _) = group[0];
            let i = node as usize;
            let entry = &self.nodes[i].locals[local as usize];
            let subject = Subject {
                address: self.addresses[i],
                local: entry.local.clone(),
                bytes: entry.bytes.clone(),
                crash_points: self.crash_points,
            };
            Trial { subject, events: group.iter().map(|(_, _, event)| self.event(i, *event)).collect() }
        };
        pool.try_all_unless(groups.iter().map(trial).collect(), handler_time, must_stop)
            .map_err(|hung| groups[hung.trial][hung.event])
    }

    /// Returns the groups and places of the calls to [repeat](REPEATS): a node's first calls, and ever fewer of the later ones.
    fn sample(&mut self, groups: &[&[Call]], effects: &[Vec<Effect>]) -> Vec<(usize, usize)> {
        let mut sampled = Vec::new();
        for (group, (calls, effects)) in groups.iter().zip(effects).enumerate() {
            let count = &mut self.nodes[calls[0].0 as usize].calls;
            for (place, effect) in effects.iter().enumerate() {
                *count += 1;
                let is_due = (*count <= FIRST_CALLS || count.is_power_of_two())
                    && size_of_sends(effect) <= SMALL_SENDS;
                sampled.extend((is_due && !matches!(effect, Effect::Unsound(_))).then_some((group, place)));
            }
        }
        sampled
    }

    /// Returns the events, in the layers from `from` on, that interrupt an event of the first layer.
    pub(crate) fn interruptions_of(&self, event: EventId, from: usize) -> impl Iterator<Item = EventId> {
        let (layer, base) = self.layer_of(event);
        let groups = self.groups();
        let layers = if layer == 0 { from..self.layers } else { 0..0 };
        layers.map(move |layer| EventId::new(layer * groups + base.group(), base.bit()))
    }

    /// Removes the handlers that must not run from `wanted`. Returns an error for the first, or, if the supervision
    /// says so, all of them as events that change nothing.
    fn avoid_fatal(
        &mut self,
        wanted: &mut Vec<(u32, LocalId, EventId)>,
        misses: &[Miss],
        supervision: &Supervision,
    ) -> Result<Vec<WorkedOut>, Fault> {
        if supervision.fatal.is_empty() {
            return Ok(Vec::new());
        }
        let mut passed_over = Vec::new();
        let mut left = Vec::with_capacity(wanted.len());
        for &(node, local, event) in wanted.iter() {
            let i = node as usize;
            let of_local = digest::of_local(self.addresses[i], &self.nodes[i].locals[local as usize].bytes);
            let happening = self.event(i, event);
            let Some(fatal) = supervision.fate(digest::of_input(of_local, happening.transition())) else {
                left.push((node, local, event));
                continue;
            };
            if !supervision.pass_over_fatal {
                let same = |miss: &&Miss| {
                    (miss.node, miss.event) == (node, event) && self.local_of(i, miss.component) == local
                };
                let miss = *misses.iter().find(same).expect("handlers run for misses only");
                let kind = if fatal.hangs { FaultKind::Hung } else { FaultKind::Died };
                return Err(Fault { miss, kind, problem: fatal.problem.clone() });
            }
            self.passed_over.insert((i, happening.handler(), fatal.problem.clone()));
            passed_over.push((node, local, event, self.no_op(i, local, event)));
        }
        *wanted = left;
        Ok(passed_over)
    }
}

fn size_of_sends(effect: &Effect) -> u64 {
    match effect {
        Effect::Change { sent, .. } => {
            sent.iter().map(|(_, message)| MESSAGE_BYTES + message.bytes().len() as u64).sum()
        }
        Effect::Panicked(problem) if problem == OVERSIZED => u64::MAX,
        _ => 0,
    }
}

/// Describes the messages of a step if one is too large, or if they would overrun the memory of the process before the search could
/// look at its limit.
fn oversized(effect: &Effect) -> Option<String> {
    let sent = match effect {
        Effect::Change { sent, .. } => sent,
        Effect::Panicked(problem) if problem == OVERSIZED => return Some(problem.clone()),
        _ => return None,
    };
    let size = Some(size_of_sends(effect)).filter(|size| *size > SMALL_SENDS)?;
    let available = host::supervisor::limit_of_process();

    (size * COPIES_OF_SENDS > available).then(|| {
        let messages = counted(sent.len() as u64, "message");
        format!(
            "it sends {messages} of about {}, too much for a process that may use {}",
            bytes(size),
            bytes(available)
        )
    })
}
