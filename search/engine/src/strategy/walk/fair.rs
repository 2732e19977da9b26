//! The schedule of a fair run: among the connected nodes, every message arrives and every timer fires, in virtual time.
//!
//! Leases and waits take exactly their lengths. But the leases that are pending at first may be of any age, so they expire at once.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use framework::sorted::SortedMap;
use framework::testing::Links;

use super::random::Random;
use super::table::{Move, Sort};
use super::walker::Effects;
use super::world::World;

/// The bounds of a message's latency.
const LATENCY: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(3));

/// The number of events after which duplicates of messages in flight are dropped. A storm that grows with every heartbeat would
/// otherwise keep the run from reaching its deadline.
const STORM: usize = 5_000;

/// The least advance of a node's own clock that counts as waiting. Handling an input takes less.
const WAIT_MIN: Duration = Duration::from_millis(1);

/// The clock of a node that keeps [its own time](framework::testing::AnyNode::own_time).
struct OwnClock {
    first: Duration,
    elapsed: Duration,
    /// The time of the agenda at which the node last waited.
    active_at: Duration,
}

pub(crate) struct FairRun {
    /// For each node, whether it takes part.
    pub(crate) connected: Vec<bool>,
    /// For each node, whether no message of another reaches it.
    deaf: Vec<bool>,
    /// For each node, whether the timers that it had when it joined the run are still to be scheduled.
    joining: Vec<bool>,
    /// The restarts and open choices, which happen before time passes.
    urgent: VecDeque<Move>,
    /// The other future events, by time and then by age; leases first, since they may be overdue.
    agenda: BTreeMap<(Duration, bool, u64), Move>,
    added: u64,
    now: Duration,
    clocks: SortedMap<usize, OwnClock>,
    /// For each node, its timers on the agenda: the first of its queue.
    scheduled: Vec<Vec<Move>>,
    links: Links,
    random: Random,
    /// The number of events so far.
    pub(crate) events: usize,
}

impl FairRun {
    /// Schedules the messages in flight, the pending timers, and a restart of each connected node that is down.
    pub(crate) fn new(world: &mut World<'_>, connected: Vec<bool>, in_flight: &[Move], seed: u64) -> Self {
        let mut run = Self {
            scheduled: vec![Vec::new(); connected.len()],
            joining: vec![false; connected.len()],
            deaf: vec![false; connected.len()],
            connected,
            urgent: VecDeque::new(),
            agenda: BTreeMap::new(),
            added: 0,
            now: Duration::ZERO,
            clocks: SortedMap::new(),
            links: world.rules.links,
            random: Random::new(seed),
            events: 0,
        };
        in_flight.iter().for_each(|message| run.send(*message));
        for node in 0..world.len() {
            if run.connected[node] {
                run.wake(world, node);
            }
        }
        run
    }

    /// Lets an outsider take part over one-way links: it sends, but receives nothing.
    pub(crate) fn admit_deaf(&mut self, world: &mut World<'_>, node: usize) {
        (self.connected[node], self.deaf[node]) = (true, true);
        self.wake(world, node);
    }

    fn wake(&mut self, world: &mut World<'_>, node: usize) {
        if world.is_up(node) {
            self.joining[node] = true;
            self.settle(world, node);
        } else {
            self.urgent.push_back(world.table.restart(node, world.rules));
        }
    }

    /// Returns the time that has passed for every node. A node that has not waited in the second half of the run does not count, since
    /// its clock would never get there.
    pub(crate) fn now(&self) -> Duration {
        let active = self.clocks.values().filter(|clock| clock.active_at >= self.now / 2);
        active.map(|clock| clock.elapsed).fold(self.now, Duration::min)
    }

    /// Removes the next restart or choice.
    pub(crate) fn pop_urgent(&mut self) -> Option<Move> {
        self.urgent.pop_front()
    }

    /// Removes the next event, and advances the clock to it.
    pub(crate) fn pop(&mut self) -> Option<Move> {
        self.pop_urgent().or_else(|| {
            let connected = &self.connected;
            let ((time, ..), step) =
                std::iter::from_fn(|| self.agenda.pop_first()).find(|(_, step)| connected[step.node()])?;
            self.now = time;
            Some(step)
        })
    }

    /// Schedules what follows from an event. Returns `false` if the event was passed over, and so blocks its link or its node.
    pub(crate) fn follow(&mut self, world: &mut World<'_>, step: Move, effects: &Effects) -> bool {
        let node = step.node();
        self.events += 1;
        if !world.is_up(node) {
            // No restart was left.
            self.connected[node] = false;
            return true;
        }
        // Only a duplicate whose handler is passed over leaves the agenda equal to what is pending.
        if !effects.happened && (self.links.consume() || !step.is_message() || !world.allows(step)) {
            return false;
        }
        let scheduled = &mut self.scheduled[node];
        if step.sort == Sort::Timer
            && let Some(place) = scheduled.iter().position(|timer| *timer == step)
        {
            scheduled.remove(place);
        }
        for &place in world.local(node).cancelled().iter().filter(|_| effects.happened) {
            // Later places are those of timers that the same handler set.
            if place < scheduled.len() {
                let cancelled = scheduled.remove(place);
                self.agenda.retain(|_, other| *other != cancelled);
            }
        }
        effects.sent.iter().for_each(|message| self.send(*message));
        self.settle(world, node);
        true
    }

    /// Decides a node's open choice at once, or else schedules its new timers.
    fn settle(&mut self, world: &mut World<'_>, node: usize) {
        if world.local(node).is_choosing() {
            let options = world.local(node).timers.offers();
            let option = options[self.random.below(options.len())].clone();
            return self.urgent.push_front(world.table.timer(node, option, world.rules));
        }
        if let Some(time) = world.local(node).node.own_time() {
            let new = OwnClock { first: time, elapsed: Duration::ZERO, active_at: self.now };
            let clock = self.clocks.entry(node).or_insert(new);
            let before = std::mem::replace(&mut clock.elapsed, time.saturating_sub(clock.first));
            if clock.elapsed >= before + WAIT_MIN {
                clock.active_at = self.now;
            }
        }
        let is_joining = std::mem::take(&mut self.joining[node]);
        while let Some(timer) = world.local(node).timers.timers().get(self.scheduled[node].len()).cloned() {
            let is_lease = timer.length.is_lease();
            let length = match timer.length.timed() {
                Some(_) if is_lease && is_joining => Duration::ZERO,
                Some(length) => length,
                None if timer.is_invocation() => Duration::ZERO,
                None => self.random.between(timer.length.at_least(), timer.length.at_most()),
            };
            let timer = world.table.timer(node, timer, world.rules);
            self.scheduled[node].push(timer);
            self.add(length, is_lease, timer);
        }
        if world.rules.is_audited {
            let scheduled =
                self.scheduled[node].iter().map(|timer| world.table[*timer].event.transition().input());
            let pending = world.local(node).timers.timers().iter().map(|timer| Some(timer.into()));
            assert!(
                scheduled.eq(pending),
                "the run has scheduled other timers than those of {:?}",
                world.local(node)
            );
        }
    }

    fn send(&mut self, message: Move) {
        let is_storm = || {
            self.events > STORM
                && !self.links.consume()
                && self.agenda.values().any(|other| *other == message)
        };
        let (from, to) = message.link();
        if self.connected.get(to) == Some(&true) && (!self.deaf[to] || from == to) && !is_storm() {
            let latency =
                if self.links.keep_order() { LATENCY.0 } else { self.random.between(LATENCY.0, LATENCY.1) };
            self.add(latency, false, message);
        }
    }

    fn add(&mut self, after: Duration, is_lease: bool, step: Move) {
        self.agenda.insert((self.now.saturating_add(after), !is_lease, self.added), step);
        self.added += 1;
    }
}
