//! The events of a run: deliveries and timeouts, their handlers, and the messages and timers that those leave.

use std::sync::Arc;
use std::time::Duration;

use framework::Address;
use framework::model::Stimulus;
use framework::testing::guard;
use framework::testing::{Envelope, Event, HandlerFault, Payload, PendingTimer};

use super::{Parcel, World};
use crate::failure::FailureKind;
use crate::job::{Done, Job};
use crate::network::Link;
use crate::node::Fate;
use crate::trace::{Departure, TimedEvent};

/// A run has too many events as soon as one in so many of those that it may have are messages on their way: they would
/// take all memory before they arrive.
const ON_THEIR_WAY: u64 = 10;

/// The number of events during which [departures](crate::trace::Trace::departures) are kept. A trace file has none of the later ones.
const DEPARTURES_UNTIL: u64 = 85_000;

impl World {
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
    pub(super) fn depart(&mut self, envelope: &Envelope, sent: u64, arrives: bool) {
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
        if let Stimulus::Action(action) = Stimulus::from(&timer)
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
    pub(super) fn consume(&mut self, event: &Event) -> bool {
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
}
