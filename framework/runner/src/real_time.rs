//! The mode in real time: one thread a node, channels between them, and the wall clock.
//!
//! A handler runs on its node's thread without any lock. Everything else (the delivery of messages, the record and the
//! checks) belongs to the world, behind one lock that is held only briefly. Outside of waits the run is paused: no
//! handler runs and time does not pass, so that a test can inspect and change the system.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crossbeam::channel::{self, Receiver, RecvTimeoutError, Sender};
use framework::testing::HandlerFault;
use framework::testing::guard::Panic;

use crate::chance::nanos;
use crate::failure::FailureKind;
use crate::memo::Memo;
use crate::node::Fate;
use crate::simulation::Ended;
use crate::world::{Parcel, World};

/// The interval at which the run stops to check the goal of a wait, and what is not checked after every event.
const ROUND: Duration = Duration::from_millis(10);

/// The longest sleep of a thread that has nothing to do.
const LONG: Duration = Duration::from_secs(3600);

/// A running system in real time.
#[derive(Debug)]
pub(crate) struct RealTime {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
    handler_time_max: Duration,
}

#[derive(Debug)]
struct Shared {
    state: Mutex<State>,
    /// The phase changed, or a handler returned.
    changed: Condvar,
    /// As `changed`, for the thread of the test.
    returned: Condvar,
}

#[derive(Debug)]
struct State {
    world: World,
    phase: Phase,
    /// The number of handlers that run.
    busy: usize,
    /// Whether handlers run one at a time, because something is checked after each, or because leases and waits must see the events
    /// in the order of the trace.
    one_at_a_time: bool,
    inboxes: Vec<Sender<Mail>>,
}

#[derive(Clone, Copy, Debug)]
enum Phase {
    Paused,
    /// The time of the run was `from` at `since`.
    Running {
        since: Instant,
        from: u64,
    },
    Stopped,
}

#[derive(Debug)]
enum Mail {
    Parcel(Parcel),
    /// Something changed, so the node has to check its timers.
    Wake,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Sets the world's time to that of the wall clock.
    fn tick(&mut self) {
        if let Phase::Running { since, from } = self.phase {
            self.world.now = from.saturating_add(nanos(since.elapsed()));
        }
    }

    fn dispatch(&self, parcels: Vec<Parcel>) {
        for parcel in parcels {
            // A thread ends before the others only when its handler hung, and then the run is over.
            let _ = self.inboxes[parcel.to].send(Mail::Parcel(parcel));
        }
    }

    fn wake_all(&self) {
        for inbox in &self.inboxes {
            let _ = inbox.send(Mail::Wake);
        }
    }

    fn may_start_handler(&self) -> bool {
        matches!(self.phase, Phase::Running { .. }) && !(self.one_at_a_time && self.busy > 0)
    }
}

impl RealTime {
    pub(crate) fn new(world: World, handler_time_max: Duration) -> Self {
        let one_at_a_time = world.checks_every_event() || world.drift().is_some();
        let state = State { world, phase: Phase::Paused, busy: 0, one_at_a_time, inboxes: Vec::new() };
        let shared =
            Arc::new(Shared { state: Mutex::new(state), changed: Condvar::new(), returned: Condvar::new() });
        Self { shared, threads: Vec::new(), handler_time_max }
    }

    /// The world, while the run is paused.
    pub(crate) fn with<R>(&self, look: impl FnOnce(&mut World) -> R) -> R {
        look(&mut self.shared.lock().world)
    }

    /// Sends messages to the threads of their receivers.
    pub(crate) fn dispatch(&mut self, parcels: Vec<Parcel>) {
        self.refresh_all();
        self.shared.lock().dispatch(parcels);
    }

    /// Starts threads for new nodes, and wakes all threads after a change.
    pub(crate) fn refresh_all(&mut self) {
        let mut state = self.shared.lock();
        for node in state.inboxes.len()..state.world.nodes.len() {
            let (inbox, mail) = channel::unbounded();
            state.inboxes.push(inbox);
            let shared = Arc::clone(&self.shared);
            self.threads.push(thread::spawn(move || live(node, &shared, &mail)));
        }
        state.wake_all();
    }

    /// Lets time pass until `until`, or until the goal holds.
    pub(crate) fn advance(&mut self, until: u64, mut goal: Option<&mut Memo>) -> Result<Ended, Panic> {
        loop {
            let mut state = self.pause()?;
            while state.world.failure.is_none()
                && state.world.next_action().is_some_and(|at| at <= state.world.now)
            {
                let parcels = state.world.take_action();
                state.dispatch(parcels);
                state.wake_all();
            }
            if !state.one_at_a_time && state.world.failure.is_none() {
                state.world.check_if_due();
            }
            if state.world.failure.is_some() {
                return Ok(Ended::Failed);
            }
            if let Some(goal) = &mut goal
                && goal.holds(&state.world)?
            {
                return Ok(Ended::Held);
            }
            let now = state.world.now;
            if now >= until {
                // It is not known whether anything is left to happen, because threads hold messages that have not
                // arrived.
                return Ok(Ended::TimeUp { idle: false });
            }
            let next = state.world.next_action().unwrap_or(u64::MAX).min(until).saturating_sub(now);
            state.phase = Phase::Running { since: Instant::now(), from: now };
            state.wake_all();
            self.shared.changed.notify_all();
            let round = Duration::from_nanos(next).min(ROUND);
            let begun = Instant::now();
            while state.world.failure.is_none()
                && let Some(left) = round.checked_sub(begun.elapsed())
                && !left.is_zero()
            {
                state =
                    self.shared.returned.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
            }
        }
    }

    /// Stops time and waits until no handler runs. A handler that does not return fails the run.
    fn pause(&self) -> Result<MutexGuard<'_, State>, Panic> {
        let mut state = self.shared.lock();
        state.tick();
        if !matches!(state.phase, Phase::Stopped) {
            state.phase = Phase::Paused;
        }
        while state.busy > 0 {
            let handlers = state.world.running.handlers();
            let hung: Vec<_> = handlers.iter().filter(|h| h.elapsed() >= self.handler_time_max).collect();
            for handler in &hung {
                let node_type = state.world.type_name(handler.node);
                state.world.give_up(handler.node);
                state.busy -= 1;
                let problem =
                    format!("it has not returned for {:?}; look for an infinite loop", self.handler_time_max);
                state.world.running.leave(handler.node);
                state.world.fail(FailureKind::HandlerHung(HandlerFault::new(
                    handler.node,
                    &node_type,
                    handler.handler(),
                    problem,
                )));
            }
            if hung.is_empty() {
                state =
                    self.shared.returned.wait_timeout(state, ROUND).unwrap_or_else(PoisonError::into_inner).0;
            }
        }
        Ok(state)
    }
}

impl Drop for RealTime {
    fn drop(&mut self) {
        let hung: Vec<bool> = {
            let mut state = self.shared.lock();
            state.phase = Phase::Stopped;
            state.wake_all();
            state.world.nodes.iter().map(|node| node.fate == Fate::Hung).collect()
        };
        self.shared.changed.notify_all();
        for (thread, _) in self.threads.drain(..).zip(hung).filter(|(_, hung)| !hung) {
            // A thread panics only if the runner itself has a bug, which its own tests would show.
            let _ = thread.join();
        }
    }
}

/// Runs the thread of a node.
fn live(node: usize, shared: &Shared, mail: &Receiver<Mail>) {
    // Messages to this node that have not arrived, by the time of their arrival.
    let mut arriving: VecDeque<Parcel> = VecDeque::new();
    let take = |arriving: &mut VecDeque<Parcel>, letter| {
        if let Mail::Parcel(parcel) = letter {
            let place = arriving.partition_point(|other| other.at <= parcel.at);
            arriving.insert(place, parcel);
        }
    };
    loop {
        let mut state = shared.lock();
        loop {
            match state.phase {
                Phase::Stopped => return,
                _ if state.may_start_handler() => break,
                _ => state = shared.changed.wait(state).unwrap_or_else(PoisonError::into_inner),
            }
        }
        while let Ok(letter) = mail.try_recv() {
            take(&mut arriving, letter);
        }
        state.tick();
        let now = state.world.now;
        let timer = state.world.next_timer(node);
        let message = arriving.front().map(|parcel| parcel.at);
        let is_message = message.is_some_and(|at| timer.is_none_or(|timer| at <= timer));
        let next = if is_message { message } else { timer };
        if next.is_none_or(|at| at > now) {
            drop(state);
            let left = next.map_or(LONG, |at| Duration::from_nanos(at - now)).min(LONG);
            match mail.recv_timeout(left) {
                Ok(letter) => take(&mut arriving, letter),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            continue;
        }
        let job = if let Some(expiry) = state.world.expire(node) {
            Some(expiry)
        } else if is_message {
            arriving.pop_front().and_then(|parcel| state.world.receive(parcel))
        } else {
            state.world.fire(node)
        };
        let Some(mut job) = job else { continue };
        state.busy += 1;
        let running = state.world.running.clone();
        let parcels = loop {
            drop(state);
            let done = job.run(&running);
            state = shared.lock();
            if state.world.nodes[node].fate == Fate::Hung {
                return;
            }
            state.tick();
            let parcels = state.world.finish(done);
            match state.world.choose(node) {
                Some(next) => job = next,
                None => break parcels,
            }
        };
        state.busy -= 1;
        if state.world.failure.is_some() && matches!(state.phase, Phase::Running { .. }) {
            state.phase = Phase::Paused;
        }
        state.dispatch(parcels);
        let notify_all = state.one_at_a_time;
        let notify_test = !matches!(state.phase, Phase::Running { .. });
        drop(state);
        if notify_all {
            shared.changed.notify_all();
        }
        if notify_test {
            shared.returned.notify_all();
        }
    }
}
