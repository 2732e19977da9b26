//! The desk of a node: events wait there, and so does the node itself while no thread works with it.
//!
//! The thread that reads a message also lets the node handle it: another one would have to wake up first. If the node is not there, the
//! thread that works with it finds the message when it comes back.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use framework::testing::Lab;

use crate::server::{Next, Server, ServerError};
use crate::transport::{Inbox, Mail};

/// The largest number of events that are handled before their effects are saved and sent.
const BATCH: usize = 512;

/// The number of events that wait for the node; then their senders wait.
const ROOM: usize = 10_000;

/// The longest sleep of a node that has nothing to do.
const LONG: Duration = Duration::from_secs(3600);

/// The place of a node and its events.
pub(crate) struct Desk {
    state: Mutex<State>,
    /// Wakes the node's own thread.
    alarm: Condvar,
    /// Wakes those that wait for room.
    room: Condvar,
}

struct State {
    mail: VecDeque<Mail>,
    /// `None` while a thread works with it.
    node: Option<Box<Server>>,
    /// The time until which the node's own thread sleeps, since the start of the node; `None` if it is awake.
    asleep: Option<Duration>,
    /// The end of the node, or the panic of a thread that worked with it.
    end: Option<thread::Result<Result<(), ServerError>>>,
}

impl Desk {
    /// An empty desk.
    pub(crate) fn new() -> Self {
        let state = State { mail: VecDeque::new(), node: None, asleep: None, end: None };
        Self { state: Mutex::new(state), alarm: Condvar::new(), room: Condvar::new() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets a node work until it ends. This thread does what no other one does: it fires timers, answers questions, and handles what
    /// arrives while another thread works with the node.
    pub(crate) fn run(&self, node: Server, lab: &dyn Lab) -> Result<(), ServerError> {
        let mut state = self.state();
        state.node = Some(Box::new(node));
        loop {
            if let Some(end) = state.end.take() {
                return end.unwrap_or_else(|panic| resume_unwind(panic));
            }
            let State { mail, node, .. } = &mut *state;
            let (due, patience) = match node {
                Some(node) => {
                    node.answer(lab);
                    if mail.is_empty() { (node.due(), node.patience()) } else { Default::default() }
                }
                // The thread that works with it wakes this one if there is more to do.
                None => (Duration::MAX, LONG),
            };
            if patience.is_zero() {
                state = self.work(state);
            } else {
                state.asleep = Some(due);
                let woken = self.alarm.wait_timeout(state, patience.min(LONG));
                state = woken.unwrap_or_else(PoisonError::into_inner).0;
                state.asleep = None;
            }
        }
    }

    /// Lets the node handle what waits, unless another thread works with it.
    fn work<'a>(&'a self, mut state: MutexGuard<'a, State>) -> MutexGuard<'a, State> {
        let Some(mut node) = state.node.take() else { return state };
        if state.mail.len() >= ROOM {
            self.room.notify_all();
        }
        let count = state.mail.len().min(BATCH);
        let mail: Vec<Mail> = state.mail.drain(..count).collect();
        drop(state);
        let worked = catch_unwind(AssertUnwindSafe(|| node.work(mail)));
        let mut state = self.state();
        match worked {
            Ok(Ok(Next::Goes)) => state.node = Some(node),
            Ok(Ok(Next::Ends)) => state.end = Some(Ok(Ok(()))),
            Ok(Err(problem)) => state.end = Some(Ok(Err(problem))),
            Err(panic) => state.end = Some(Err(panic)),
        }
        state
    }

    /// Wakes the node's own thread, if it sleeps. It needs the state first.
    fn wake(&self, mut state: MutexGuard<'_, State>) {
        let sleeps = state.asleep.take().is_some();
        drop(state);
        if sleeps {
            self.alarm.notify_one();
        }
    }

    /// Takes events from a thread that must not wait, and has other things to do than to handle them; or loses those for which there is
    /// no room.
    pub(crate) fn post(&self, mail: impl Iterator<Item = Mail>) {
        let mut state = self.state();
        let room = ROOM.saturating_sub(state.mail.len());
        state.mail.extend(mail.take(room));
        if state.node.is_some() && !state.mail.is_empty() {
            self.wake(state);
        }
    }
}

impl Inbox for Desk {
    fn put(&self, mail: Mail) -> bool {
        let mut state = self.state();
        if state.mail.len() >= ROOM {
            self.wake(state);
            let state_with_room = self.room.wait_while(self.state(), |state| state.mail.len() >= ROOM);
            state = state_with_room.unwrap_or_else(PoisonError::into_inner);
        }
        state.mail.push_back(mail);
        true
    }

    fn rest(&self) {
        let state = self.state();
        if state.mail.is_empty() {
            return;
        }
        let state = self.work(state);
        let is_needed = match &state.node {
            Some(_) if !state.mail.is_empty() => true,
            Some(node) => state.asleep.is_some_and(|until| node.due() < until),
            None => state.end.is_some(),
        };
        if is_needed {
            self.wake(state);
        }
    }
}
