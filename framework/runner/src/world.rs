//! A running system and its record. The two modes drive it.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use framework::model::Input;
use framework::sorted::SortedMap;
use framework::testing::guard;
use framework::testing::{
    AnyNode, Envelope, Event, HandlerFault, Links, Local, Locals, Outcome, Payload, PendingTimer, Step,
    StepPredicate, System, View,
};
use framework::{Address, Drift};

use crate::chance::{Chance, Purpose, nanos};
use crate::clock::ClockRate;
use crate::failure::{Failure, FailureKind, Now, RunError};
use crate::job::{Done, Job};
use crate::links::{Queues, Undelivered};
use crate::memo::{Memo, Versions};
use crate::network::{Link, Network};
use crate::node::{Cell, Fate};
use crate::operations::{Operations, Wait};
use crate::running::Running;
use crate::schedule::{Action, Schedule};
use crate::settings::{Check, Settings};
use crate::trace::{Departure, EventLog, Note, TimedEvent, Trace};
use crate::traffic::{Slot, Traffic};

/// A run has too many events as soon as one in so many of those that it may have are messages on their way: they would
/// take all memory before they arrive.
const ON_THEIR_WAY: u64 = 10;
/// The number of events during which [departures](Trace::departures) are kept. A trace file has none of the later ones.
const DEPARTURES_UNTIL: u64 = 85_000;

/// A message that has not arrived yet.
#[derive(Debug)]
pub(crate) struct Parcel {
    /// The time of its arrival, in nanoseconds since the start.
    pub(crate) at: u64,
    /// The number of its receiver.
    pub(crate) to: usize,
    pub(crate) envelope: Envelope,
    slot: Slot,
    /// The number of the event that sent it.
    sent: u64,
}

/// A running system.
#[derive(Debug)]
pub(crate) struct World {
    chance: Chance,
    pub(crate) network: Network,
    pub(crate) nodes: Vec<Cell>,
    /// Nanoseconds since the start.
    pub(crate) now: u64,
    schedule: Schedule,
    /// The number of actions of the schedule that were taken.
    taken: usize,
    /// The number of messages that were sent on each link.
    sent_on: BTreeMap<(usize, Address), u64>,
    links: Links,
    queues: Queues,
    undelivered: Undelivered,
    /// The arrivals on reliable links that wait for their link or their receiver.
    blocked: Vec<(Envelope, Slot)>,
    /// The number of times that each action with a shared budget has happened. The locals cannot tell while handlers run.
    spent: SortedMap<Payload, u32>,
    pub(crate) traffic: Traffic,
    pub(crate) operations: Operations,
    record: Record,
    checks: Checks,
    pub(crate) events_handled: u64,
    /// The number of messages that were sent and have not arrived yet.
    on_their_way: u64,
    events_max: u64,
    shape_version: u64,
    version: u64,
    /// The failure that ended the run.
    pub(crate) failure: Option<Failure>,
    pub(crate) running: Running,
}

/// Everything that the trace of a run contains.
#[derive(Debug)]
struct Record {
    seed: u64,
    system: System,
    events: EventLog,
    events_max: usize,
    left_out: u64,
    notes: Vec<Note>,
    departures: Arc<Vec<Departure>>,
}

/// The invariants of a run, and the times of their checks.
#[derive(Debug)]
struct Checks {
    of_states: Vec<Memo>,
    of_steps: Vec<StepPredicate>,
    /// Whether a lease was overdue after the last step that they judged.
    had_overdue_lease: bool,
    /// The time when the invariants of states are checked.
    when: Check,
    /// The time of the next check, for [`Check::Every`].
    next: u64,
}

impl World {
    /// A system whose nodes have not started.
    pub(crate) fn new(system: &System, settings: &Settings) -> Self {
        let cell = |(address, node): (Address, &dyn AnyNode)| {
            let local = if system.is_down(address) {
                Local::new_down(node.boxed())
            } else {
                Local::new(node.boxed())
            };
            Cell::new(address, local, 0, Fate::Normal)
        };
        let record = Record {
            seed: settings.seed,
            system: system.clone(),
            events: EventLog::default(),
            events_max: settings.trace_events_max,
            left_out: 0,
            notes: Vec::new(),
            departures: Arc::default(),
        };
        let checks = Checks {
            had_overdue_lease: false,
            of_states: settings.invariants.iter().cloned().map(Memo::new).collect(),
            of_steps: settings.step_invariants.clone(),
            when: settings.check,
            next: 0,
        };
        let mut world = Self {
            chance: Chance::new(settings.seed),
            network: settings.network.clone(),
            nodes: system.nodes().map(cell).collect(),
            now: 0,
            schedule: settings.schedule.clone(),
            taken: 0,
            sent_on: BTreeMap::new(),
            links: system.links(),
            queues: Queues::default(),
            undelivered: Undelivered::default(),
            blocked: Vec::new(),
            spent: SortedMap::new(),
            traffic: Traffic::default(),
            operations: Operations::default(),
            record,
            checks,
            events_handled: 0,
            on_their_way: 0,
            events_max: settings.events_max,
            shape_version: 0,
            version: 0,
            failure: None,
            running: Running::observed(settings.observer.clone()),
        };
        (0..world.nodes.len()).for_each(|node| world.draw_clock_rate(node));
        world
    }

    /// The bound on the drift of clocks, if the system states one.
    pub(crate) fn drift(&self) -> Option<Drift> {
        self.record.system.drift()
    }

    /// Lets the clock of a new node drift, as far as the system allows.
    fn draw_clock_rate(&mut self, node: usize) {
        if let Some(drift) = self.drift() {
            let cell = &mut self.nodes[node];
            let draw = self.chance.draw(Purpose::ClockRate, [cell.id, 0, 0]);
            cell.timers.set_rate(self.now, ClockRate::drawn(drift, draw));
        }
    }

    /// The time since the start.
    pub(crate) fn time(&self) -> Duration {
        Duration::from_nanos(self.now)
    }

    /// The events so far.
    pub(crate) fn trace(&self) -> Trace {
        Trace {
            seed: self.record.seed,
            system: self.record.system.clone(),
            notes: self.record.notes.clone(),
            left_out: self.record.left_out,
            events: self.record.events.clone(),
            departures: Arc::clone(&self.record.departures),
        }
    }

    /// A failure at the present time.
    pub(crate) fn failure(&self, kind: FailureKind) -> Failure {
        let now = Now { at: self.time(), waits: self.waits(), timerless: self.timerless() };
        Failure::new(kind, now, self.trace())
    }

    /// The waits of all clients without a response.
    fn waits(&self) -> Vec<Wait> {
        let pending = |node: &Cell| self.operations.pending(&node.seen, &self.traffic, self.time());
        self.nodes.iter().filter_map(pending).collect()
    }

    /// The longest wait of a client so far; one that continues counts up to now.
    pub(crate) fn longest_wait(&self) -> Option<Wait> {
        let all = self.operations.longest().cloned().into_iter().chain(self.waits());
        all.reduce(|longest, next| if next.length() > longest.length() { next } else { longest })
    }

    /// The nodes that are up and have no timer: clients that wait for a response, and servers that once had one.
    fn timerless(&self) -> Vec<Address> {
        let is_timerless = |node: &&Cell| {
            let Some(local) = node.local.as_ref().filter(|local| local.up) else { return false };
            let is_waiting = local.node.as_worker().map(|worker| worker.sent_count() > worker.result_count());
            is_waiting.unwrap_or_else(|| node.timers.were_set()) && local.timers.as_slice().is_empty()
        };
        self.nodes.iter().filter(is_timerless).map(|node| node.address).collect()
    }

    /// Ends the run, unless it has ended.
    pub(crate) fn fail(&mut self, kind: FailureKind) {
        if self.failure.is_none() {
            tracing::debug!(at = ?self.time(), "{kind}");
            self.failure = Some(self.failure(kind));
        }
    }

    pub(crate) fn note(&mut self, text: String) {
        let (at, after_events) = (self.time(), self.events_handled);
        self.record.notes.push(Note { at, after_events, text });
    }

    /// The number of a node, even if it was removed.
    pub(crate) fn find_any(&self, address: Address) -> Option<usize> {
        self.nodes.iter().position(|node| node.address == address)
    }

    /// The number of a node, unless it was removed.
    pub(crate) fn find(&self, address: Address) -> Result<usize, RunError> {
        match self.find_any(address) {
            Some(i) if self.nodes[i].fate == Fate::Removed => Err(RunError::Removed(address)),
            Some(i) => Ok(i),
            None => {
                let nodes = self.nodes.iter().map(|node| node.address).collect();
                Err(RunError::NoSuchNode { node: address, nodes })
            }
        }
    }

    /// As [`find`](Self::find), of a node that is up.
    pub(crate) fn find_up(&self, address: Address) -> Result<usize, RunError> {
        let i = self.find(address)?;
        if self.nodes[i].local().up { Ok(i) } else { Err(RunError::IsDown(address)) }
    }

    // --- Events ---

    /// Starts the nodes that are up, in order.
    pub(crate) fn init(&mut self) -> Vec<Parcel> {
        let mut parcels = Vec::new();
        for i in 0..self.nodes.len() {
            if self.nodes[i].local().up && self.failure.is_none() {
                let done = self.begin(i, None).run(&self.running);
                parcels.extend(self.finish(done));
            }
        }
        // Choices are events, which come after all inits.
        for i in 0..self.nodes.len() {
            if let Some(job) = self.choose(i) {
                parcels.extend(self.complete(job));
            }
        }
        if self.failure.is_none() {
            self.check_invariants();
        }
        parcels
    }

    /// Handles an event at a node, at once.
    pub(crate) fn happen(&mut self, node: usize, event: Option<Event>) -> Vec<Parcel> {
        let job = self.begin(node, event);
        self.complete(job)
    }

    /// Runs a handler through all its choices. It sends nothing before the last.
    pub(crate) fn complete(&mut self, mut job: Job) -> Vec<Parcel> {
        loop {
            let (node, done) = (job.node, job.run(&self.running));
            let parcels = self.finish(done);
            match self.choose(node) {
                Some(next) => job = next,
                None => return parcels,
            }
        }
    }

    /// Draws an option, if the node waits for a choice.
    pub(crate) fn choose(&mut self, node: usize) -> Option<Job> {
        let cell = &mut self.nodes[node];
        let local = cell.local.as_ref().filter(|_| self.failure.is_none())?;
        let place = cell.timers.choose(self.record.seed, local)?;
        let event = Event::Fire { node: cell.address, timer: cell.timers.fire(&local.timers, place) };
        Some(self.begin(node, Some(event)))
    }

    /// Takes a node's local out for a handler.
    fn begin(&mut self, node: usize, event: Option<Event>) -> Job {
        let wants_before = !self.checks.of_steps.is_empty() && event.is_some();
        let cell = &mut self.nodes[node];
        let local = cell.local.take().expect("a node handles one event at a time");
        if !local.is_choosing() {
            cell.began = self.now;
        }
        let before = wants_before.then(|| local.clone());
        let points = framework::model::CrashPoints::on(self.record.system.links());
        Job {
            node,
            address: cell.address,
            event,
            local,
            before,
            crash_in_handler: cell.crash_in_handler,
            points,
        }
    }

    /// Fires an overdue lease of a node that is not paused. This comes before any other event of the node, even while its timers are
    /// stopped.
    pub(crate) fn expire(&mut self, node: usize) -> Option<Job> {
        let cell = &mut self.nodes[node];
        let local = cell.local.as_ref().filter(|_| cell.paused.is_none())?;
        let place = cell.timers.overdue_lease(&local.timers, self.now)?;
        let event = Event::Fire { node: cell.address, timer: cell.timers.fire(&local.timers, place) };
        Some(self.begin(node, Some(event)))
    }

    /// Handles the arrival of a message; `None` if it is lost or has to wait.
    pub(crate) fn receive(&mut self, parcel: Parcel) -> Option<Job> {
        if let Some(waiting) = &mut self.nodes[parcel.to].paused {
            waiting.push(parcel);
            return None;
        }
        let Parcel { to, envelope, slot, sent, .. } = parcel;
        self.on_their_way -= 1;
        let arrives = self.may_arrive(envelope.from, to);
        if !arrives && !self.links.may_lose() {
            self.blocked.push((envelope, slot));
            return None;
        }
        let (envelope, slot) = self.queues.pop(envelope.from, envelope.to).unwrap_or((envelope, slot));
        self.depart(&envelope, sent, arrives);
        let count = self.traffic.at(slot);
        if !arrives {
            count.lost += 1;
            tracing::trace!(at = ?self.time(), ?envelope, "drop");
            return None;
        }
        count.delivered += 1;
        tracing::trace!(at = ?self.time(), ?envelope, "deliver");
        Some(self.begin(to, Some(Event::Deliver(envelope))))
    }

    /// Records that a copy of a message arrives now, or is lost.
    fn depart(&mut self, envelope: &Envelope, sent: u64, arrives: bool) {
        if self.links.may_lose() && self.events_handled < DEPARTURES_UNTIL.min(self.record.events_max as u64)
        {
            let arrives_after = arrives.then_some(self.events_handled);
            let departure = Departure { envelope: envelope.clone(), sent, arrives_after };
            Arc::make_mut(&mut self.record.departures).push(departure);
        }
    }

    fn may_arrive(&self, from: Address, to: usize) -> bool {
        self.nodes[to].local().up && self.network.may_deliver(from, self.nodes[to].address)
    }

    /// Returns the arrivals that no longer have to wait, after a change of the network or of nodes.
    pub(crate) fn unblocked(&mut self) -> Vec<Parcel> {
        let mut parcels = Vec::new();
        for (envelope, slot) in std::mem::take(&mut self.blocked) {
            match self.find_any(envelope.to).filter(|to| self.may_arrive(envelope.from, *to)) {
                // Only links that lose nothing block, and they record no departures.
                Some(to) => parcels.push(Parcel { at: self.now, to, envelope, slot, sent: 0 }),
                None => self.blocked.push((envelope, slot)),
            }
        }
        self.on_their_way += parcels.len() as u64;
        parcels
    }

    /// The time of the run at which the next timer of a node fires.
    pub(crate) fn next_timer(&self, node: usize) -> Option<u64> {
        self.next_due(node).map(|(at, _)| at.max(self.now))
    }

    /// The time at which the next timer of a node is due, and its place in the queue.
    fn next_due(&self, node: usize) -> Option<(u64, usize)> {
        let cell = &self.nodes[node];
        if cell.paused.is_some() {
            None
        } else if self.network.may_fire(cell.address) {
            cell.timers.next()
        } else {
            cell.timers.next_unstoppable(&cell.local.as_ref()?.timers)
        }
    }

    /// Fires the next timer of a node if it is due.
    pub(crate) fn fire(&mut self, node: usize) -> Option<Job> {
        let (_, place) = self.next_due(node).filter(|(at, _)| *at <= self.now)?;
        let cell = &mut self.nodes[node];
        let local = cell.local.as_ref().expect("no handler of this node is running");
        let timer = cell.timers.fire(&local.timers, place);
        tracing::trace!(at = ?Duration::from_nanos(self.now), node = %cell.address, ?timer, "timer_fired");
        if let Input::Action(action) = Input::from(&timer)
            && let Some(budget) = local.action(action).and_then(|action| action.shared_budget())
        {
            let spent = self.spent.entry(timer.timer.clone()).or_default();
            *spent += 1;
            if *spent == budget {
                self.nodes.iter_mut().for_each(|cell| cell.timers.retire(&timer.timer));
            }
        }
        let event = Event::Fire { node: self.nodes[node].address, timer };
        Some(self.begin(node, Some(event)))
    }

    /// Fires a timer that waits for the test.
    pub(crate) fn release(&mut self, node: usize, timer: &PendingTimer) -> Vec<Parcel> {
        let mut parcels = Vec::new();
        // The test's command does not wait for the end of a pause, so neither does an expiry.
        let paused = self.nodes[node].paused.take();
        while self.failure.is_none()
            && let Some(job) = self.expire(node)
        {
            parcels.extend(self.complete(job));
        }
        let cell = &mut self.nodes[node];
        cell.paused = paused;
        let queue = &cell.local.as_ref().expect("no handler of this node is running").timers;
        let place = queue.as_slice().iter().position(|other| other == timer);
        if let Some(place) = place.filter(|_| self.failure.is_none()) {
            let event = Event::Fire { node: cell.address, timer: cell.timers.fire(queue, place) };
            parcels.extend(self.happen(node, Some(event)));
        }
        parcels
    }

    /// Puts a node's local back, and records the effects of its handler.
    pub(crate) fn finish(&mut self, done: Done) -> Vec<Parcel> {
        let Done { node, event, local, before, result } = done;
        if self.nodes[node].fate == Fate::Hung {
            return Vec::new();
        }
        self.version += 1;
        let is_looked_at = self.checks_every_event();
        self.nodes[node].local = Some(local);
        let mut is_changed = self.nodes[node].note_change(self.version, is_looked_at);
        self.set_timers(node);
        let network_before = (before.is_some() && self.links.consume()).then(|| self.undelivered.clone());
        if let Some(event) = &event {
            is_changed |= self.consume(event);
            self.events_handled += 1;
            self.keep(event.clone());
        }
        let sent = match result {
            Ok(sent) => sent,
            Err(kind) => {
                self.fail(kind);
                return Vec::new();
            }
        };
        // Counting and recording call the student's `Debug` of messages and commands.
        let recorded = guard::catch(|| {
            // A new command is recorded before its first message is counted.
            self.observe(node, event.as_ref());
            self.send(node, sent)
        });
        let (parcels, first_sent) = match recorded {
            Ok(recorded) => recorded,
            Err(panic) => {
                self.fail(FailureKind::HandlerPanicked(HandlerFault::new(
                    self.nodes[node].address,
                    self.nodes[node].local().node.type_name(),
                    "`Debug` of a message or command",
                    panic.text,
                )));
                return Vec::new();
            }
        };
        if let Some(event) = &event {
            if let Some(before) = before.filter(|_| is_changed || !first_sent.is_empty()) {
                self.check_step(node, &before, event, &first_sent, network_before.as_ref());
            }
            self.check_if_due();
            let too_many =
                self.events_handled > self.events_max || self.on_their_way > self.events_max / ON_THEIR_WAY;
            if too_many || self.running.is_stopped() {
                self.fail_with_too_many_events();
            }
        }
        parcels
    }

    /// Takes the message of an event out of the network, if links do that. Returns whether it did.
    fn consume(&mut self, event: &Event) -> bool {
        match event {
            Event::Deliver(envelope) if self.links.consume() => {
                self.undelivered.deliver(envelope, self.links);
                true
            }
            Event::Crash { during: Some(interrupted), .. } => self.consume(&interrupted.event),
            _ => false,
        }
    }

    /// Draws the lengths of new timers.
    fn set_timers(&mut self, node: usize) {
        let cell = &mut self.nodes[node];
        match cell.local.as_ref().filter(|local| local.up) {
            Some(local) => cell.timers.update_since(self.record.seed, local, cell.began, self.now),
            None => {
                cell.timers.clear();
                cell.crash_in_handler = None;
            }
        }
    }

    fn keep(&mut self, event: Event) {
        let (at, max) = (self.time(), self.record.events_max);
        if self.record.events.len() < max {
            self.record.events.push(TimedEvent { at, event });
            return;
        }
        if self.record.left_out == 0 {
            self.note(format!("the trace ends here: it keeps {max} events"));
        }
        self.record.left_out += 1;
    }

    /// Sends messages; returns those that will arrive, and those that change the network.
    fn send(&mut self, node: usize, sent: Vec<(Address, Payload)>) -> (Vec<Parcel>, Vec<(Address, Payload)>) {
        let (from, from_id) = (self.nodes[node].address, self.nodes[node].id);
        let (mut parcels, mut first_sent) = (Vec::with_capacity(sent.len()), Vec::new());
        for (to, message) in sent {
            if self.links.consume() || self.nodes[node].sent.insert((to, message.clone())) {
                first_sent.push((to, message.clone()));
            }
            let envelope = Envelope { from, to, message };
            let slot = self.traffic.sent(&envelope);
            if self.links.consume() {
                self.undelivered.send(&envelope);
            }
            let Some(receiver) = self.find_any(to) else {
                if !self.links.may_lose() {
                    // The receiver may be added later.
                    self.queues.push(&envelope, slot, self.now);
                    self.blocked.push((envelope, slot));
                } else {
                    self.traffic.at(slot).lost += 1;
                    self.depart(&envelope, self.events_handled, false);
                }
                continue;
            };
            let number = self.sent_on.entry((node, to)).or_default();
            *number += 1;
            let id = from_id.rotate_left(1) ^ self.nodes[receiver].id;
            let copies = self.network.fate(self.chance, Link { from, to, id, kind: self.links }, *number);
            let count = self.traffic.at(slot);
            count.lost += u64::from(copies.first.is_none());
            count.duplicated += u64::from(copies.second.is_some());
            if copies.first.is_none() {
                self.depart(&envelope, self.events_handled, false);
            }
            for time in copies.first.into_iter().chain(copies.second) {
                let mut at = self.now.saturating_add(time);
                if self.links.keep_order() {
                    at = self.queues.push(&envelope, slot, at);
                }
                self.on_their_way += 1;
                parcels.push(Parcel {
                    at,
                    to: receiver,
                    envelope: envelope.clone(),
                    slot,
                    sent: self.events_handled,
                });
            }
        }
        (parcels, first_sent)
    }

    /// Records the new commands and responses of a client.
    fn observe(&mut self, node: usize, event: Option<&Event>) {
        let now = self.time();
        let cell = &mut self.nodes[node];
        if matches!(event, Some(Event::Crash { .. })) {
            self.operations.crash(&mut cell.seen, &self.traffic, now);
        } else if let Some(worker) = cell.local.as_ref().and_then(|local| local.node.as_worker()) {
            self.operations.observe(cell.address, worker, &mut cell.seen, &self.traffic, now);
        }
    }

    fn fail_with_too_many_events(&mut self) {
        let busiest = self.traffic.busiest().map_or_else(
            || "no messages were sent, so it is timers that set each other".to_owned(),
            |(from, to, kind, count)| format!("{} `{kind}` from {from} to {to}", count.sent),
        );
        let (events, on_their_way) = (self.events_handled, self.on_their_way);
        self.fail(FailureKind::TooManyEvents { events, on_their_way, busiest });
    }

    // --- Nodes and actions ---

    /// Adds a node that is down.
    pub(crate) fn add(
        &mut self,
        address: Address,
        mut node: Box<dyn AnyNode>,
        fate: Fate,
    ) -> Result<usize, RunError> {
        node.join_system();
        self.record.system.add_down(address, node.boxed()).map_err(RunError::System)?;
        let local = Local::new_down(node);
        self.nodes.push(Cell::new(address, local, self.now, fate));
        self.draw_clock_rate(self.nodes.len() - 1);
        self.version += 1;
        self.shape_version = self.version;
        Ok(self.nodes.len() - 1)
    }

    /// The time of the next action of the schedule.
    pub(crate) fn next_action(&self) -> Option<u64> {
        self.schedule.entries().get(self.taken).map(|(at, _)| nanos(*at))
    }

    /// Performs the next action of the schedule.
    pub(crate) fn take_action(&mut self) -> Vec<Parcel> {
        let Some((_, action)) = self.schedule.entries().get(self.taken).cloned() else { return Vec::new() };
        self.taken += 1;
        match self.act(&action) {
            Ok(parcels) => parcels,
            Err(error) => {
                self.fail(FailureKind::BadSchedule(error));
                Vec::new()
            }
        }
    }

    /// Performs an action on the network or on a node. Crashes of nodes that are down and restarts of nodes that are up
    /// are ignored.
    pub(crate) fn act(&mut self, action: &Action) -> Result<Vec<Parcel>, RunError> {
        for address in action.addresses() {
            self.find(address)?;
        }
        tracing::debug!(at = ?self.time(), %action, "action");
        let mut parcels = Vec::new();
        match action {
            Action::Crash(address) => {
                let i = self.find(*address)?;
                if !self.nodes[i].local().up {
                    return Ok(parcels);
                }
                self.note(action.to_string());
                for Parcel { envelope, slot, sent, .. } in self.nodes[i].paused.take().unwrap_or_default() {
                    self.on_their_way -= 1;
                    if !self.links.may_lose() {
                        self.blocked.push((envelope, slot));
                    } else {
                        self.queues.pop(envelope.from, envelope.to);
                        self.depart(&envelope, sent, false);
                    }
                }
                parcels = self.happen(i, Some(Event::Crash { node: *address, during: None }));
            }
            Action::Restart(address) => {
                let i = self.find(*address)?;
                if self.nodes[i].local().up {
                    return Ok(parcels);
                }
                if self.nodes[i].fate == Fate::Interactive && self.nodes[i].version > 0 {
                    return Err(RunError::Interactive(*address));
                }
                let is_new = self.nodes[i].version == 0;
                self.note(if is_new { format!("start {address}") } else { action.to_string() });
                parcels = self.happen(i, Some(Event::Restart { node: *address }));
            }
            Action::Pause(address) => {
                let i = self.find(*address)?;
                if self.nodes[i].local().up && self.nodes[i].paused.is_none() {
                    self.note(action.to_string());
                    self.nodes[i].paused = Some(Vec::new());
                }
            }
            Action::Resume(address) => {
                let i = self.find(*address)?;
                if let Some(waiting) = self.nodes[i].paused.take() {
                    self.note(action.to_string());
                    parcels = waiting;
                    parcels.iter_mut().for_each(|parcel| parcel.at = self.now);
                }
            }
            Action::CrashInHandler { node, persist } => {
                let i = self.find(*node)?;
                self.note(action.to_string());
                self.nodes[i].crash_in_handler = Some(*persist);
            }
            Action::ClockRate { node, rate } => {
                let i = self.find(*node)?;
                // The run would not be a path of the model.
                if let Some(drift) = self.drift().filter(|drift| !rate.is_within(*drift)) {
                    return Err(RunError::BeyondDrift { node: *node, rate: *rate, drift });
                }
                self.note(action.to_string());
                let now = self.now;
                self.nodes[i].timers.set_rate(now, *rate);
            }
            other => {
                self.note(other.to_string());
                other.apply(&mut self.network);
            }
        }
        parcels.extend(self.unblocked());
        Ok(parcels)
    }

    /// Removes a node forever.
    pub(crate) fn remove(&mut self, address: Address) -> Result<(), RunError> {
        let i = self.find(address)?;
        self.note(format!("{address} is removed"));
        if self.nodes[i].local().up {
            self.happen(i, Some(Event::Crash { node: address, during: None }));
        }
        self.nodes[i].fate = Fate::Removed;
        Ok(())
    }

    /// The name of the type of a node.
    pub(crate) fn type_name(&self, address: Address) -> String {
        let node = self.record.system.nodes().find(|(other, _)| *other == address);
        node.map_or_else(String::new, |(_, node)| node.type_name().to_owned())
    }

    /// Gives up a node whose handler does not return.
    pub(crate) fn give_up(&mut self, address: Address) {
        let Some(i) = self.find_any(address) else { return };
        let made =
            self.record.system.nodes().find(|(other, _)| *other == address).map(|(_, node)| node.boxed());
        self.nodes[i].fate = Fate::Hung;
        if self.nodes[i].local.is_none()
            && let Some(made) = made
        {
            self.nodes[i].local = Some(Local::new_down(made));
        }
    }

    // --- Predicates ---

    /// Checks invariants if they are due and no handler is running.
    pub(crate) fn check_if_due(&mut self) {
        if !self.is_whole() {
            return;
        }
        let is_due = match self.checks.when {
            Check::EveryEvent => true,
            Check::EveryEvents(count) => self.events_handled.is_multiple_of(count.max(1)),
            Check::Every(time) => {
                let is_due = self.now >= self.checks.next;
                if is_due {
                    self.checks.next = self.now.saturating_add(nanos(time));
                }
                is_due
            }
            Check::AtWaits => false,
        };
        if is_due {
            self.check_invariants();
        }
    }

    /// Whether no handler is running.
    fn is_whole(&self) -> bool {
        self.nodes.iter().all(|node| node.local.is_some())
    }

    /// Whether something has to be checked after every single event.
    pub(crate) fn checks_every_event(&self) -> bool {
        let per_event = matches!(self.checks.when, Check::EveryEvent | Check::EveryEvents(_));
        !self.checks.of_steps.is_empty() || per_event && !self.checks.of_states.is_empty()
    }

    /// Checks all invariants of states.
    pub(crate) fn check_invariants(&mut self) {
        let mut invariants = std::mem::take(&mut self.checks.of_states);
        for memo in &mut invariants {
            let invariant = memo.predicate().name().to_owned();
            let outcome = match memo.holds(self) {
                Ok(true) => continue,
                Ok(false) => memo.explain(self),
                Err(panic) => Err(panic),
            };
            self.fail(match outcome {
                Ok(outcome) => FailureKind::Violated { invariant, outcome, of_step: false },
                Err(panic) => FailureKind::PredicatePanicked { predicate: invariant, panic: panic.text },
            });
            break;
        }
        self.checks.of_states = invariants;
    }

    /// Checks all invariants of steps.
    fn check_step(
        &mut self,
        node: usize,
        local: &Local,
        event: &Event,
        first_sent: &[(Address, Payload)],
        network: Option<&Undelivered>,
    ) {
        let before = Before { world: self, node, local, first_sent, network };
        let mut failure = None;
        for invariant in &self.checks.of_steps {
            let (before, after) = (View::new(&before), View::new(self));
            let step = Step { before: &before, event, after: &after };
            let name = || invariant.name().to_owned();
            match guard::catch(|| invariant.explained(&step)) {
                Ok(outcome) if outcome.is_ok() => continue,
                Ok(outcome) => {
                    failure = Some(FailureKind::Violated { invariant: name(), outcome, of_step: true });
                }
                Err(panic) => {
                    failure = Some(FailureKind::PredicatePanicked { predicate: name(), panic: panic.text });
                }
            }
            break;
        }
        self.checks.had_overdue_lease = Locals::has_overdue_lease(self);
        if let Some(kind) = failure {
            self.fail(kind);
        }
    }

    /// Evaluates a predicate in the present state.
    pub(crate) fn ask(&self, predicate: &framework::testing::Predicate) -> Result<Outcome, FailureKind> {
        guard::catch(|| predicate.explained(&View::new(self))).map_err(|panic| {
            FailureKind::PredicatePanicked { predicate: predicate.name().to_owned(), panic: panic.text }
        })
    }
}

impl Locals for World {
    fn consumes_messages(&self) -> bool {
        self.links.consume()
    }
    fn len(&self) -> usize {
        self.nodes.len()
    }
    fn address(&self, i: usize) -> Address {
        self.nodes[i].address
    }
    fn local(&self, i: usize) -> &Local {
        self.nodes[i].local()
    }
    fn has_overdue_lease(&self) -> bool {
        self.nodes.iter().any(|cell| cell.timers.overdue_lease(&cell.local().timers, self.now).is_some())
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        if self.links.consume() {
            return self.undelivered.visit(|to| self.find_any(to).is_some(), visit);
        }
        for cell in &self.nodes {
            for (to, message) in &cell.sent {
                let envelope = Envelope { from: cell.address, to: *to, message: message.clone() };
                if visit(&envelope).is_break() {
                    return;
                }
            }
        }
    }
}

impl Versions for World {
    fn node_version(&self, i: usize) -> u64 {
        self.nodes[i].version
    }
    fn shape_version(&self) -> u64 {
        self.shape_version
    }
    fn version(&self) -> u64 {
        self.version
    }
}

/// A running system in its state before the last event.
struct Before<'a> {
    world: &'a World,
    node: usize,
    local: &'a Local,
    first_sent: &'a [(Address, Payload)],
    /// The network, if deliveries consume messages.
    network: Option<&'a Undelivered>,
}

impl Locals for Before<'_> {
    fn has_overdue_lease(&self) -> bool {
        self.world.checks.had_overdue_lease
    }
    fn consumes_messages(&self) -> bool {
        self.world.links.consume()
    }
    fn len(&self) -> usize {
        self.world.nodes.len()
    }
    fn address(&self, i: usize) -> Address {
        self.world.nodes[i].address
    }
    fn local(&self, i: usize) -> &Local {
        if i == self.node { self.local } else { self.world.nodes[i].local() }
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        if let Some(network) = self.network {
            return network.visit(|to| self.world.find_any(to).is_some(), visit);
        }
        let node = self.world.nodes[self.node].address;
        self.world.messages(&mut |envelope| {
            let is_new = envelope.from == node
                && self
                    .first_sent
                    .iter()
                    .any(|(to, message)| *to == envelope.to && *message == envelope.message);
            if is_new { ControlFlow::Continue(()) } else { visit(envelope) }
        });
    }
}
