//! Takes the steps that a schedule chooses: runs each handler once, in place, and has the result checked.

mod call;
mod check;
mod confirm;

use std::rc::Rc;
use std::sync::atomic::Ordering;

use framework::testing::Local;

use super::answers::Answers;
use super::counts::Counts;
use super::lock;
use super::plan::{Noted, Plan, Way};
use super::random::{Random, mix};
use super::sampler::{Care, Sampler};
use super::table::{self, Move, Sort};
use super::walked::{End, Walked};
use super::world::{Snapshot, World};
use crate::model::pool::Running;
use crate::model::state::State;
use crate::model::zone;
use crate::storage::space::FaultKind;

/// The share of the memory of a search that one walk may use, as a divisor. It must not depend on the number of threads.
const MEMORY_SHARE: u64 = 64;

/// The number of events after which a node is encoded at the latest, to know its size.
const MEASURE_PERIOD: usize = 24;

/// The reason why a walk does not continue.
pub(crate) enum Stop {
    /// A prune or a limit ends this walk.
    Walk,
    Search(End),
}

impl From<End> for Stop {
    fn from(end: End) -> Self {
        Self::Search(end)
    }
}

/// The outcome of a move.
#[derive(Default)]
pub(crate) struct Effects {
    /// Whether the event could happen.
    pub(crate) happened: bool,
    /// Whether it is a step of the path.
    pub(crate) is_step: bool,
    /// Whether its node has changed. With [`Care::Fast`], whether there is a sign of that.
    pub(crate) changed: bool,
    /// Whether its node's timers, actions or options may have changed. Unlike `changed`, this misses nothing.
    pub(crate) requeued: bool,
    /// Whether the network has changed.
    pub(crate) network: bool,
    /// Whether a crash inside the handler could have made a difference, and was not drawn.
    pub(crate) interruptible: bool,
    pub(crate) sent: Vec<Move>,
}

/// Takes one block of walks. Nothing is kept from one block to the next, so no result depends on which thread takes which.
pub(crate) struct Walker<'p> {
    pub(crate) plan: &'p Plan,
    pub(crate) world: World<'p>,
    pub(crate) care: Care,
    /// The generator of the schedule.
    pub(crate) random: Random,
    pub(crate) sampler: Sampler,
    pub(crate) walked: Walked,
    start: Rc<Snapshot>,
    /// The result of the latest audit, if the next call can use it.
    audited: Option<(Local, call::Called)>,
    counts: Counts,
    answers: Answers,
    way: &'p Way,
    /// The length of the prefix that the path and the way have in common.
    noted: usize,
    running: &'p Running,
    block: u64,
}

impl<'p> Walker<'p> {
    pub(crate) fn new(plan: &'p Plan, block: u64, way: &'p Way, running: &'p Running) -> Self {
        let (mut world, nodes) = (World::new(&plan.rules), plan.sizes.len());
        let (random, sampler) = Self::generators(plan, block);
        let mut walker = Self {
            plan,
            start: Rc::new(world.snapshot(0)),
            world,
            care: plan.care,
            random,
            sampler,
            walked: Walked::new(&plan.settings, nodes),
            audited: None,
            counts: Counts::new(nodes),
            answers: Answers::new(&plan.settings, nodes),
            way,
            noted: 0,
            running,
            block,
        };
        walker.load(&plan.start, &plan.sizes);
        walker
    }

    /// Makes it draw the random numbers of another block.
    pub(crate) fn seeded(mut self, block: u64) -> Self {
        (self.random, self.sampler) = Self::generators(self.plan, block);
        self
    }

    fn generators(Plan { seed, settings, .. }: &Plan, block: u64) -> (Random, Sampler) {
        let sampler = Sampler::new(Random::of_probe(!seed, block), settings.invariants.len());
        (Random::of_probe(*seed, block), sampler)
    }

    /// Makes a state the start, and invalidates all moves and snapshots.
    pub(crate) fn load(&mut self, state: &State, sizes: &[usize]) {
        self.world.load(state, sizes, &self.plan.residuals);
        (0..sizes.len()).for_each(|node| self.world.mark_checked(node, true));
        self.start = Rc::new(self.world.snapshot(0));
        self.answers.forget();
        (*lock(self.way), self.noted) = (Noted::default(), 0);
    }

    /// Empties the table if it is full, which invalidates all moves and snapshots. Returns whether it was.
    pub(crate) fn collect_garbage(&mut self) -> bool {
        let is_full = self.world.table.bytes() > table::BYTES_MAX;
        if is_full {
            self.load(&self.plan.start, &self.plan.sizes);
        }
        is_full
    }

    pub(crate) fn jump(&mut self, snapshot: &Snapshot) {
        self.world.jump(snapshot);
        self.answers.forget();
        self.noted = 0;
    }

    pub(crate) fn jump_to_start(&mut self) {
        self.jump(&Rc::clone(&self.start));
    }

    /// Right after a jump to the start, lets some nodes crash inside `init`, up to `states` states in all.
    pub(crate) fn interrupt_inits(&mut self, states: u64) -> Result<(), Stop> {
        let plan = self.plan;
        for crash in &plan.init_crashes {
            let is_drawn = self.random.below(plan.init_crashes.len() + 2) == 0;
            if is_drawn && self.walked.states < states && self.depth() < plan.deepest {
                let step = self.world.table.of_event(crash, &plan.rules);
                if self.world.interrupts_init(step) {
                    self.take(step, false)?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn into_walked(mut self) -> Walked {
        self.walked.tally = self.counts.tally(&self.world.table);
        self.walked.read = self.answers.take_read();
        self.walked
    }

    /// Returns whether this block does not matter any more.
    pub(crate) fn is_over(&self) -> bool {
        self.plan.blocks.load(Ordering::Relaxed) <= self.block
    }

    pub(crate) fn depth(&self) -> u32 {
        self.plan.start.depth().saturating_add(self.world.path.len() as u32)
    }

    /// Returns whether the state has outgrown the memory of one walk.
    pub(crate) fn is_too_large(&self) -> bool {
        self.world.bytes() > self.plan.max_memory / MEMORY_SHARE
    }

    /// Takes a move if it can happen. With `interrupt`, the node may crash inside the handler instead; each such crash is as likely
    /// as the whole event.
    pub(crate) fn take(&mut self, step: Move, interrupt: bool) -> Result<Effects, Stop> {
        if !self.world.allows(step) || !self.may_call(step)? {
            return Ok(Effects::default());
        }
        let (node, settings) = (step.node(), &self.plan.settings);
        let is_init = self.world.interrupts_init(step);
        let interrupt = interrupt && step.sort != Sort::Crash && self.world.may_crash(node);
        let fingerprint = if self.care > Care::Fast { Some(self.fingerprint(node)?) } else { None };
        let (was_checked, timers) =
            (self.world.facts(node).checked, self.world.local(node).timers.timers().len());
        let is_watched = self.plan.observed[node] || !settings.step_invariants.is_empty();
        let before =
            (is_watched || interrupt || settings.ignored.has_panics()).then(|| self.world.freeze(node));

        let zone = self.world.zone.clone();
        let guard = self.world.guard(step);
        let Some(called) = self.call(step, interrupt)? else {
            before.inspect(|before| self.world.revert(node, before));
            return Ok(Effects::default());
        };
        if let Some(before) = before.as_ref().filter(|_| called.interruptions > 0) {
            let point = self.random.below(called.interruptions + 1);
            if point < called.interruptions {
                self.world.revert(node, before);
                let crash = self.world.table.crash_in(step, self.plan.rules.crash_points.point(point));
                let effects = self.take(crash, false)?;
                return if effects.happened { Ok(effects) } else { self.take(step, true) };
            }
        }
        if step.sort == Sort::Crash && !called.crashed {
            return Ok(Effects::default());
        }
        if let Some(problem) = zone::refusal(guard.is_some(), self.world.local(node)) {
            return Err(self.fault(FaultKind::Refused, problem).into());
        }

        if is_init {
            self.world.interrupt_init(node);
        }

        let mut sent = self.intern(node, called.sent)?;
        if !self.plan.rules.links.consume() {
            framework::model::dedup(&mut sent);
        }
        let count = self.world.messages().len();
        let replaced = self.world.exchange(self.world.table[step].delivers, &sent);
        let messages = self.world.messages();
        let network = replaced.as_ref().map_or(messages.len() > count, |before| before != messages);
        self.counts.sent(if replaced.is_some() { &sent } else { &messages[count..] }, &self.world.table);

        let changed = match fingerprint {
            _ if self.world.local(node).ended() != 0 => true,
            Some(before) => self.fingerprint(node)? != before,
            None => network || called.persisted || !step.is_message(),
        };
        let is_step = changed || network || fingerprint.is_none();
        let interruptible = called.interruptions > 0;
        // A fast call without a sign of an effect may still have had one, so it says nothing about the handler.
        let is_effective =
            is_step || interruptible || !sent.is_empty() || !self.world.local(node).cancelled().is_empty();
        self.counts.handled(step, &self.world.table, is_effective);
        if fingerprint.is_some() && !changed {
            self.world.mark_checked(node, was_checked && !network);
        } else if self.care == Care::Full {
            let kept = timers.saturating_sub(
                usize::from(step.sort == Sort::Timer) + self.world.local(node).cancelled().len(),
            );
            self.counts.timers_set(&mut self.world, node, kept);
        } else if self.world.facts(node).age >= MEASURE_PERIOD {
            self.fingerprint(node)?;
        }
        let local = self.world.local(node);
        settings.persisting.note(node, local);
        let requeued = changed
            || local.timers.as_slice().len() != timers
            || !local.cancelled().is_empty()
            || !local.actions().is_empty();
        if is_step || self.plan.sees_all {
            self.world.push(step);
            guard.into_iter().for_each(|guard| self.world.pass_time(node, guard));
            self.walked.states += 1;
            self.walked.depth = self.walked.depth.max(self.depth());
            self.walked.digest = mix(self.walked.digest, self.world.table[step].hash);
            self.walked.varied[node] |= changed || fingerprint.is_none();
            // A node whose `init` is interrupted was never in the state before this step.
            if let Some(before) = before.as_ref().filter(|_| is_watched && !is_init) {
                let messages = replaced.as_deref().unwrap_or_else(|| &self.world.messages()[..count]);
                self.check_step(step, before.local(), messages, zone.as_deref(), network)?;
            }
            self.show_monitors(step, before.as_ref().map(|before| before.local()))?;
            self.check_state(node)?;
        }
        Ok(Effects { happened: true, is_step, changed, requeued, network, interruptible, sent })
    }
}
