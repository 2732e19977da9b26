//! One probe after the other: draws events, runs their handlers, and checks the states.

use std::ops::Range;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use framework::testing::{Event, Outcome, Step, View};

use super::answers::{Answers, Changed, Questions, ask};
use super::counts::Counts;
use super::random::Random;
use super::rules::Rules;
use super::tables::{Cause, Known, Outcome as Effects, Sent, Tables};
use super::walked::{End, Found, Walked};
use super::world::{Scene, World};
use crate::model::deadlock;
use crate::model::digest;
use crate::model::handler::{Effect, Lent, Subject};
use crate::model::observe;
use crate::model::state::State;
use crate::results::{Budget, Verdict};
use crate::settings::Settings;
use crate::storage::space::{FaultKind, GROWTH_BYTES, SpaceError};
use crate::strategy::engine::pool::Running;
use crate::strategy::engine::predicate_failed;
use crate::strategy::properties::{Finding, Role, guarded};
use framework::testing::guard;

/// The greatest number of events of a probe in a search without a greatest depth: the longer a probe is, the more of its
/// events only concern old messages.
const EVENTS_MAX: u32 = 1_000;

/// The share of the memory of a search that one probe may use, as a divisor. It must not depend on the number of threads.
const MEMORY_SHARE: u64 = 64;

/// The data that all probes share.
pub(crate) struct Plan {
    pub(crate) settings: Settings,
    pub(crate) max_memory: u64,
    pub(crate) seed: u64,
    pub(crate) start: State,
    pub(crate) rules: Rules,
    pub(crate) questions: Questions,
    /// The nodes of the start.
    pub(crate) nodes: Vec<Subject>,
    /// The knowledge of the monitors at the start.
    pub(crate) residuals: Vec<Vec<u8>>,
    /// The answers of the predicates at the start.
    pub(crate) answers: Answers,
    /// For each node whether a monitor observes it.
    pub(crate) observed: Vec<bool>,
    /// Blocks of probes with this number or a greater one do not matter any more.
    pub(crate) blocks: AtomicU64,
    /// The steps that the campaigns of a guided search have taken, for its progress.
    pub(crate) steps: AtomicU64,
}

/// The events of the present probe of a thread up to the one that is running, if one is running. The thread that waits for
/// all others reads it if that event's handler does not return.
pub(crate) type Way = Mutex<Vec<Event>>;

/// Takes the probes of one thread.
pub(crate) struct Walker<'p> {
    pub(crate) plan: &'p Plan,
    way: &'p Way,
    running: &'p Running,
    tables: Tables,
    counts: Counts,
    /// The state from which every probe starts.
    pub(crate) start: World,
    pub(crate) world: World,
    answers: Answers,
    /// The events of the present probe, with their nodes.
    pub(crate) path: Vec<(usize, Cause)>,
    /// The number of them that are written to the way.
    noted: usize,
    /// For each node the memory that its handlers share, and the number of the node for which it was used.
    lent: Vec<(u64, Lent)>,
    pub(crate) random: Random,
    /// The hash of the present state.
    pub(crate) hash: u64,
    /// The number of handler calls of this thread.
    calls: u64,
    pub(crate) walked: Walked,
}

impl Plan {
    /// Returns the depth at which walks end.
    pub(crate) fn deepest(&self) -> u32 {
        self.settings.max_depth.unwrap_or(self.start.depth().saturating_add(EVENTS_MAX))
    }

    /// Returns the state from which every probe starts, and counts what is in it.
    pub(crate) fn begin(&self, tables: &mut Tables, counts: &mut Counts) -> World {
        begin(&self.start, &self.nodes, &self.residuals, &self.rules, (tables, counts))
    }
}

/// Returns the nodes of a state with their bytes.
pub(crate) fn subjects(state: &State) -> Result<Vec<Subject>, SpaceError> {
    let nodes = state.addresses.iter().zip(&state.locals).map(|(address, local)| {
        let bytes = local.encode().map_err(|error| SpaceError::Encode(*address, error))?;
        Ok(Subject { address: *address, local: Arc::clone(local), bytes: bytes.into() })
    });
    nodes.collect()
}

/// Returns the world of a state, and counts what is in it.
pub(crate) fn begin(
    start: &State,
    nodes: &[Subject],
    residuals: &[Vec<u8>],
    rules: &Rules,
    (tables, counts): (&mut Tables, &mut Counts),
) -> World {
    let nodes = nodes.iter().enumerate();
    let nodes: Vec<_> = nodes.map(|(i, node)| tables.node(i, node.clone(), rules, counts)).collect();
    let mut world = World::new(nodes, residuals.to_vec(), rules.links);
    for i in 0..start.locals.len() {
        counts.timers_set(i, &world.nodes[i], 0, rules.fires[i]);
        for (to, message) in start.in_flight(i) {
            let sent = tables.message(i, *to, message, rules, counts);
            if rules.links.consume() {
                world.exchange(i, None, std::slice::from_ref(&sent), rules);
            } else {
                world.send(&sent, rules);
            }
            counts.message_sent(&sent);
        }
    }
    world
}

impl<'p> Walker<'p> {
    pub(crate) fn new(plan: &'p Plan, way: &'p Way, running: &'p Running) -> Self {
        let count = plan.nodes.len();
        let (mut tables, mut counts) = (Tables::new(count), Counts::new(count));
        let start = plan.begin(&mut tables, &mut counts);
        // The start was counted when the search began.
        counts.take();
        Self {
            plan,
            way,
            running,
            tables,
            counts,
            world: start.clone(),
            start,
            answers: Answers::new(&plan.settings, count),
            path: Vec::new(),
            noted: 0,
            lent: (0..count).map(|_| (0, Lent::default())).collect(),
            random: Random::of_probe(plan.seed, 0),
            hash: 0,
            calls: 0,
            walked: Walked::new(&plan.settings, count),
        }
    }

    /// Takes the probes of a block, until one has a finding or `states` states are spent.
    pub(crate) fn walk(&mut self, block: u64, probes: Range<u64>, states: u64) -> Walked {
        for number in probes {
            if self.is_over(block) {
                break;
            }
            self.attempt(|walker| walker.take_probe(number, block, states));
            if self.walked.end.is_some() {
                break;
            }
            self.walked.probes += 1;
        }
        self.take_walked()
    }

    /// Runs walks, and records it if they end the search.
    pub(crate) fn attempt(&mut self, walks: impl FnOnce(&mut Self) -> Result<(), End>) {
        // Handlers and predicates are guarded one by one; this catches a `Drop` that panics.
        let end = guard::catch(|| walks(self)).unwrap_or_else(|panic| {
            let problem = format!("its Debug, Clone or Drop panicked: {}", panic.text);
            Err(self.fault(FaultKind::Unsound, problem))
        });
        self.walked.bytes = self.walked.bytes.max(self.world.bytes());
        self.walked.end = end.err();
    }

    /// Returns the results so far, and resets them.
    pub(crate) fn take_walked(&mut self) -> Walked {
        let nodes = self.world.nodes.len();
        let mut walked = std::mem::replace(&mut self.walked, Walked::new(&self.plan.settings, nodes));
        walked.tally = self.counts.take();
        walked.read = self.answers.take_read();
        walked
    }

    /// Returns whether a block does not matter any more.
    pub(crate) fn is_over(&self, block: u64) -> bool {
        self.plan.blocks.load(Ordering::Relaxed) <= block
    }

    /// Takes one probe until it is deep enough, or nothing can change any more. Returns an error if it ends the search.
    fn take_probe(&mut self, number: u64, block: u64, states: u64) -> Result<(), End> {
        let plan = self.plan;
        self.world.begin(&self.start);
        self.answers.begin(&plan.answers);
        self.path.clear();
        self.noted = 0;
        self.random = Random::of_probe(plan.seed, number);
        self.hash = self.world.hash();
        let mut digest = number;
        while self.depth() < plan.deepest() && !self.is_over(block) {
            if self.walked.states >= states {
                return Err(End::spent(Budget::States));
            }
            let Some(changed) = self.step()? else { break };
            let goes_on = self.arrive(changed)?;
            digest = digest.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(self.hash);
            if !goes_on {
                break;
            }
            if self.is_too_large() {
                return Err(End::spent(Budget::Memory));
            }
        }
        self.walked.digest = self.walked.digest.wrapping_add(digest);
        Ok(())
    }

    /// Continues at a checked state to which `path` led.
    pub(crate) fn jump(&mut self, world: &World, path: &[(usize, Cause)]) {
        self.world.begin(world);
        self.answers.forget();
        path.clone_into(&mut self.path);
        self.noted = 0;
        self.hash = self.world.hash();
    }

    /// Converts a state for a search without monitors. The walker has to [`jump`](Self::jump) afterwards.
    pub(crate) fn world_of(&mut self, state: &State) -> Option<World> {
        Some(begin(
            state,
            &subjects(state).ok()?,
            &[],
            &self.plan.rules,
            (&mut self.tables, &mut self.counts),
        ))
    }

    pub(crate) fn depth(&self) -> u32 {
        self.plan.start.depth().saturating_add(self.path.len() as u32)
    }

    /// Counts and checks the state after a step. Returns `false` if it is pruned.
    pub(crate) fn arrive(&mut self, changed: Changed) -> Result<bool, End> {
        self.walked.states += 1;
        self.walked.depth = self.walked.depth.max(self.depth());
        self.hash = self.world.hash();
        match self.check(changed) {
            None => {}
            Some(Finding::Pruned(prune)) => {
                self.walked.pruned[prune] += 1;
                return Ok(false);
            }
            Some(finding) => return Err(self.end(verdict(&self.plan.settings, &self.world, finding))),
        }
        if self.tables.are_full() {
            self.tables.empty();
        }
        Ok(true)
    }

    /// Returns whether the state has outgrown the memory of one walk.
    pub(crate) fn is_too_large(&self) -> bool {
        self.world.bytes() > self.plan.max_memory / MEMORY_SHARE
    }

    fn lock_way(&self) -> std::sync::MutexGuard<'p, Vec<Event>> {
        self.way.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets one event happen that changes something. Returns `None` if no event does.
    pub(crate) fn step(&mut self) -> Result<Option<Changed>, End> {
        let rules = &self.plan.rules;
        loop {
            let open = self.world.open(rules);
            if open.others == 0 {
                self.check_rest()?;
                if open.crashes == 0 {
                    return Ok(None);
                }
            }
            let choice = self.world.draw(open, rules, &mut self.random);
            let (node, cause) = (choice.node(), self.world.cause(choice));
            let effects = self.counted_effects(node, &cause)?;
            if let Some(changed) = self.interrupt(node, &cause, &effects)? {
                return Ok(Some(changed));
            }
            // As long as its node stays as it is, an event does nothing new, but a crash in its handler may.
            let crash_matters = effects.local.is_none() && effects.interruptions > 0;
            if !crash_matters {
                self.world.close(choice);
            }
            if let Some(changed) = self.apply(node, cause, effects)? {
                return Ok(Some(changed));
            }
            if crash_matters {
                self.world.close(choice);
            }
        }
    }

    /// Returns the effects of an event on a node, and counts its handler for the coverage report.
    pub(crate) fn counted_effects(&mut self, node: usize, cause: &Cause) -> Result<Effects, End> {
        if self.plan.rules.coupled && !self.world.allows(node, cause, &self.plan.rules) {
            return Ok(Effects::default());
        }
        let effects = self.effects(node, cause)?;
        match cause {
            Cause::Message(sent) => {
                self.counts.message_handled(node, sent.from, sent.kind, effects.is_effective());
            }
            Cause::Timer(timer) => {
                self.counts.own_event_handled(node, Some(timer.kind), effects.is_effective());
            }
            Cause::Restart => self.counts.own_event_handled(node, None, true),
            Cause::Crash | Cause::Interrupted(..) => {}
        }
        Ok(effects)
    }

    /// Returns the effects of an event on a node.
    fn effects(&mut self, node: usize, cause: &Cause) -> Result<Effects, End> {
        self.walked.calls += 1;
        let known = Rc::clone(&self.world.nodes[node]);
        if let Some(effects) = self.tables.effect(&known, cause) {
            return Ok(effects.clone());
        }
        let effects = match self.handle(node, &known, cause)? {
            Some(Effect::Change { local, mut sent, interruptions, cancelled }) => {
                let Self { plan, tables, counts, .. } = self;
                if !plan.rules.links.consume() {
                    framework::model::dedup(&mut sent);
                }
                let address = known.subject.address;
                let local = local.map(|(local, bytes)| {
                    tables.node(node, Subject { address, local, bytes }, &plan.rules, counts)
                });
                let sent = sent.iter().map(|(to, m)| tables.message(node, *to, m, &plan.rules, counts));
                let sent: Vec<_> = sent.collect();
                let cancelled = (!cancelled.is_empty()).then(|| cancelled.into());
                Effects {
                    happens: true,
                    cancelled,
                    local,
                    sent: (!sent.is_empty()).then(|| sent.into()),
                    interruptions,
                }
            }
            // A crash in a handler happens only where it makes a difference.
            Some(_) => Effects { happens: !matches!(cause, Cause::Interrupted(..)), ..Effects::default() },
            None => Effects::default(),
        };
        self.tables.remember(&known, cause, effects.clone());
        Ok(effects)
    }

    /// Runs the handler of an event, with all checks. Returns `None` if its failure is to be skipped.
    fn handle(&mut self, node: usize, known: &Known, cause: &Cause) -> Result<Option<Effect>, End> {
        let (subject, supervision) = (&known.subject, self.plan.settings.supervision);
        let event = cause.event(subject.address);
        self.note_way(&event);
        if !supervision.fatal.is_empty() {
            let local = digest::of_local(subject.address, &subject.bytes);
            let digest = event.with_stimulus(|stimulus| digest::of_input(local, stimulus));
            match supervision.fate(digest) {
                Some(fatal) if supervision.pass_over_fatal => {
                    let passed = format!("{} of {}: {}", event.handler(), subject.address, fatal.problem);
                    self.walked.passed_over.insert(passed);
                    return Ok(None);
                }
                Some(fatal) => {
                    let kind = if fatal.hangs { FaultKind::Hung } else { FaultKind::Died };
                    return Err(self.fault(kind, fatal.problem.clone()));
                }
                None => {}
            }
        }
        self.calls += 1;
        self.running.store(self.calls, Ordering::Relaxed);
        let effect = if supervision.thorough {
            subject.try_all(std::slice::from_ref(&event), supervision, |_| {}).remove(0)
        } else {
            // If it ends the process, its supervisor starts a thorough search, which notes each handler.
            let (of, lent) = &mut self.lent[node];
            if std::mem::replace(of, known.id) != known.id {
                lent.forget();
            }
            subject.try_alone(&event, lent)
        };
        self.running.store(0, Ordering::Relaxed);
        match effect {
            Effect::Panicked(problem) if self.plan.settings.faults.ignored.has_panic(&problem) => Ok(None),
            Effect::Panicked(problem) => Err(self.fault(FaultKind::Panicked, problem)),
            Effect::Unsound(problem) => Err(self.fault(FaultKind::Unsound, problem)),
            effect => Ok(Some(effect)),
        }
    }

    /// Writes the way to an event whose handler is about to run.
    fn note_way(&mut self, event: &Event) {
        let mut way = self.lock_way();
        way.truncate(self.noted);
        way.extend(self.events(self.noted));
        way.push(event.clone());
        self.noted = self.path.len();
    }

    /// Returns the events of the present probe from place `first` on.
    pub(crate) fn events(&self, first: usize) -> impl Iterator<Item = Event> {
        self.path[first..].iter().map(|(node, cause)| cause.event(self.plan.rules.addresses[*node]))
    }

    /// Perhaps lets the node crash in the handler of an event, if that would make a difference. Every crash in it is as
    /// likely as the whole event.
    pub(crate) fn interrupt(
        &mut self,
        node: usize,
        cause: &Cause,
        effects: &Effects,
    ) -> Result<Option<Changed>, End> {
        if effects.interruptions == 0 || !self.world.may_crash(node, &self.plan.rules) {
            return Ok(None);
        }
        let changes = effects.local.is_some()
            || self.plan.rules.links.consume()
            || effects.sent().iter().any(|sent| !self.world.was_sent(sent));
        let persist = self.random.below(effects.interruptions + usize::from(changes));
        if persist == effects.interruptions {
            return Ok(None);
        }
        let crash = Cause::Interrupted(Box::new(cause.clone()), persist);
        let effects = self.effects(node, &crash)?;
        self.apply(node, crash, effects)
    }

    /// Changes the state as the handler of an event says. Returns `None` if it stays the same.
    pub(crate) fn apply(
        &mut self,
        node: usize,
        cause: Cause,
        effects: Effects,
    ) -> Result<Option<Changed>, End> {
        let rules = &self.plan.rules;
        let messages = self.world.messages.len();
        let replaced = (rules.links.consume() && effects.happens)
            .then(|| self.world.exchange(node, cause.message(), effects.sent(), rules))
            .flatten();
        for sent in effects.sent() {
            if rules.links.consume() || self.world.send(sent, rules) {
                self.counts.message_sent(sent);
            }
        }
        let network = replaced.is_some() || self.world.messages.len() > messages;
        let changed = Changed { node, local: effects.local.is_some() };
        let before = match effects.local {
            Some(after) => {
                self.walked.varied[node] = true;
                if after.subject.bytes.len() >= GROWTH_BYTES {
                    self.walked.keep_largest(node, &after.subject);
                }
                let before = self.world.replace(node, after);
                let kept = cause
                    .timers_kept(&before)
                    .saturating_sub(effects.cancelled.map_or(0, |timers| timers.len()));
                self.counts.timers_set(node, &self.world.nodes[node], kept, rules.fires[node]);
                before
            }
            None if network => Rc::clone(&self.world.nodes[node]),
            None => return Ok(None),
        };
        self.world.use_up(&cause);
        self.path.push((node, cause));
        let settings = &self.plan.settings;
        if !settings.monitors.is_empty() || !settings.step_invariants.is_empty() {
            let (_, cause) = self.path.last().expect("a step was taken");
            let event = cause.event(before.subject.address);
            let violated = self.show_monitors(node, &event, &before)?;
            let messages = replaced.as_deref().unwrap_or_else(|| &self.world.messages[..messages]);
            self.check_steps(node, &event, &before, messages)?;
            if let Some(monitor) = violated {
                return Err(self.violated(monitor));
            }
        }
        Ok(Some(changed))
    }

    /// Shows a step of a client to the monitors. Returns the first that cannot explain the results any more, as the number
    /// of an invariant.
    fn show_monitors(&mut self, node: usize, event: &Event, before: &Known) -> Result<Option<usize>, End> {
        let (settings, after) = (&self.plan.settings, &self.world.nodes[node]);
        if !self.plan.observed[node] || before.mark == after.mark {
            return Ok(None);
        }
        let mut violated = None;
        for (number, monitor) in settings.monitors.iter().enumerate() {
            let residual = &mut self.world.residuals[number];
            match observe::step(
                monitor,
                residual,
                event.node(),
                (&before.subject.local, event, &after.subject.local),
            ) {
                Err(reason) => return Err(self.panicked(monitor.name().to_owned(), reason)),
                Ok(None) => {}
                Ok(Some(step)) => {
                    *residual = step.residual;
                    if !step.outcome.is_ok() {
                        let before = settings.invariants.len() + settings.step_invariants.len();
                        violated = violated.or(Some(before + number));
                    }
                }
            }
        }
        Ok(violated)
    }

    /// Checks the properties of steps; `messages` is the network before the event.
    fn check_steps(
        &self,
        node: usize,
        event: &Event,
        before: &Known,
        messages: &[Rc<Sent>],
    ) -> Result<(), End> {
        let settings = &self.plan.settings;
        let (was, is) =
            (Scene { world: &self.world, before: Some((node, before)), messages }, Scene::now(&self.world));
        let checked = &self.world.nodes[node].checked_step;
        let this_step = self.path.last().map(|(_, cause)| (before.id, cause.key()));
        let is_repeat = checked.get() == this_step && !settings.supervision.thorough;
        for (number, invariant) in settings.step_invariants.iter().enumerate() {
            if is_repeat && invariant.is_of_node() {
                continue;
            }
            let (before, after) = (View::new(&was), View::new(&is));
            let step = Step { before: &before, event, after: &after };
            let check = || invariant.check(&step).is_ok();
            let states = || self.hash.rotate_left(1) ^ self.world.hash();
            match guarded(settings.supervision, invariant.name(), states, || {}, check) {
                Ok(true) => {}
                Ok(false) => {
                    return Err(self.violated(settings.invariants.len() + number));
                }
                Err((predicate, panic)) => return Err(self.panicked(predicate, panic)),
            }
        }
        checked.set(this_step);
        Ok(())
    }

    fn check(&mut self, changed: Changed) -> Option<Finding> {
        let Plan { settings, questions, .. } = self.plan;
        self.answers.check(settings, questions, &self.world, Some(changed), Role::Reached)
    }

    /// Checks a state in which nothing but a crash can change anything.
    fn check_rest(&self) -> Result<(), End> {
        let Some(ends) = &self.plan.settings.stuck else { return Ok(()) };
        for end in ends {
            let check = || end.check(&View::new(&Scene::now(&self.world))).is_ok();
            match ask(&self.plan.settings, end.name(), &self.world, check) {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err((predicate, panic)) => return Err(self.panicked(predicate, panic)),
            }
        }
        let outcome = deadlock::unmet_ends(ends, &View::new(&Scene::now(&self.world)));
        Err(self.end(Verdict::Stuck { outcome }))
    }

    /// Returns the end of a probe with this verdict.
    pub(crate) fn end(&self, verdict: Verdict) -> End {
        let events: Vec<Event> = self.events(0).collect();
        let is_goal = matches!(verdict, Verdict::GoalFound { .. });
        let state = is_goal.then(|| self.world.to_state(&self.plan.start, &events));
        End::Found(Box::new(Found { verdict, events, state }))
    }

    /// Returns the end of a probe whose last handler is at fault.
    fn fault(&self, kind: FaultKind, problem: String) -> End {
        let events = self.lock_way().clone();
        End::Found(Box::new(Found::fault(&self.plan.start, events, kind, problem)))
    }

    pub(crate) fn panicked(&self, predicate: String, panic: String) -> End {
        self.end(predicate_failed(&self.plan.settings, predicate, panic))
    }

    /// Returns the end of a probe that violates a property of steps or a monitor. Its reason is found at the end of the
    /// trace.
    fn violated(&self, invariant: usize) -> End {
        let invariant = self.plan.settings.name_of_invariant(invariant).to_owned();
        self.end(Verdict::Violated { invariant, outcome: Outcome::default() })
    }
}

/// Returns the verdict on a state with a finding.
pub(crate) fn verdict(settings: &Settings, world: &World, finding: Finding) -> Verdict {
    match finding {
        Finding::Violates(number) => {
            let (scene, invariant) = (Scene::now(world), &settings.invariants[number]);
            let outcome = guard::catch(|| invariant.explained(&View::new(&scene))).unwrap_or_default();
            Verdict::Violated { invariant: invariant.name().to_owned(), outcome }
        }
        Finding::Matches(goal) => Verdict::GoalFound { goal: settings.goals[goal].name().to_owned() },
        Finding::Panics(predicate, panic) => predicate_failed(settings, predicate, panic),
        Finding::Pruned(_) => unreachable!("a prune is not a finding of a search"),
    }
}
