//! The simulated mode: one event after the other, in virtual time.

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;

use framework::testing::Predicate;
use framework::testing::guard::{self, Panic};

use crate::chance::nanos;
use crate::memo::Memo;
use crate::patience::{self, Stall};
use crate::settings::{Backlog, Settings};
use crate::world::{Parcel, World};

/// The reason why time stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// The goal of the wait holds.
    Held,
    /// The time is up.
    TimeUp {
        /// Whether nothing was left to happen.
        idle: bool,
    },
    /// The run is over.
    Failed,
}

/// A running system in virtual time.
#[derive(Debug)]
pub(crate) struct Simulation {
    pub(crate) world: World,
    /// Set if waits give up when the run stalls.
    pub(crate) backlog: Option<Backlog>,
    stuck: Option<Predicate>,
    queue: BinaryHeap<Reverse<Entry>>,
    /// The number of entries so far. Entries for the same time happen in the order in which they were planned.
    planned: u64,
    /// For each node, the time and number of the entry of its next timer.
    wakes: Vec<Option<(u64, u64)>>,
}

/// A planned event.
#[derive(Debug)]
struct Entry {
    at: u64,
    number: u64,
    task: Task,
}

#[derive(Debug)]
enum Task {
    Arrive(Parcel),
    /// A timer of a node is due, if this is still the node's entry.
    Wake(usize),
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Eq for Entry {}

impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Entry {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}

impl Simulation {
    pub(crate) fn new(world: World, settings: &Settings) -> Self {
        Self {
            world,
            backlog: settings.backlog,
            stuck: settings.stuck.clone(),
            queue: BinaryHeap::new(),
            planned: 0,
            wakes: Vec::new(),
        }
    }

    fn plan(&mut self, at: u64, task: Task) -> u64 {
        self.planned += 1;
        self.queue.push(Reverse(Entry { at, number: self.planned, task }));
        self.planned
    }

    /// Plans the arrival of messages.
    pub(crate) fn dispatch(&mut self, parcels: Vec<Parcel>) {
        for parcel in parcels {
            self.plan(parcel.at, Task::Arrive(parcel));
        }
    }

    /// Plans the next timer of a node.
    fn refresh(&mut self, node: usize) {
        let next = self.world.next_timer(node);
        if self.wakes[node].map(|(at, _)| at) != next {
            self.wakes[node] = next.map(|at| (at, self.plan(at, Task::Wake(node))));
        }
    }

    /// Plans the next timers of all nodes, after a change of the network or of nodes.
    pub(crate) fn refresh_all(&mut self) {
        self.wakes.resize(self.world.nodes.len(), None);
        for node in 0..self.wakes.len() {
            self.refresh(node);
        }
    }

    /// The time of the next event.
    fn next_event(&mut self) -> Option<u64> {
        loop {
            let Reverse(entry) = self.queue.peek()?;
            if let Task::Wake(node) = entry.task
                && self.wakes[node] != Some((entry.at, entry.number))
            {
                self.queue.pop();
                continue;
            }
            return Some(entry.at);
        }
    }

    /// Lets time pass until `until`, or until the goal holds or is given up.
    pub(crate) fn advance(&mut self, until: u64, mut goal: Option<&mut Memo>) -> Result<Ended, Panic> {
        let Some(backlog) = self.backlog else { return self.advance_to(until, goal) };
        let mut stall: Option<Stall> = None;
        loop {
            let pause = until.min(self.world.now.saturating_add(nanos(patience::LOOK)));
            let ended = self.advance_to(pause, goal.as_deref_mut())?;
            match ended {
                Ended::TimeUp { idle: false } if pause < until => {}
                Ended::TimeUp { idle: true } => return self.advance_to(until, goal),
                _ => return Ok(ended),
            }

            if let Err(kind) = patience::check_timers(&self.world) {
                self.world.fail(kind);
                return Ok(Ended::Failed);
            }

            if let Some(stall) = stall.as_mut().filter(|stall| stall.continues(&self.world)) {
                let stuck = self.stuck.as_ref().filter(|_| !self.has_deferred_work());
                if stall.is_final(&self.world, stuck) {
                    return Ok(ended);
                }
            } else if goal.is_some() {
                // The backlog may call a method that is not written yet. The wait then keeps its limit.
                stall = guard::catch(|| Stall::begin(&self.world, backlog)).ok();
            }
        }
    }

    /// Whether a node's message to itself is on its way, which a predicate cannot see.
    fn has_deferred_work(&self) -> bool {
        let is_own =
            |task: &Task| matches!(task, Task::Arrive(parcel) if parcel.envelope.from == parcel.envelope.to);
        self.queue.iter().any(|Reverse(entry)| is_own(&entry.task))
    }

    /// Lets time pass until `until`, or until the goal holds.
    fn advance_to(&mut self, until: u64, mut goal: Option<&mut Memo>) -> Result<Ended, Panic> {
        loop {
            if self.world.failure.is_some() {
                return Ok(Ended::Failed);
            }
            if let Some(goal) = &mut goal
                && goal.holds(&self.world)?
            {
                return Ok(Ended::Held);
            }
            let (event, action) = (self.next_event(), self.world.next_action());
            let next = match (event, action) {
                (Some(event), Some(action)) => Some(event.min(action)),
                (event, action) => event.or(action),
            };
            let Some(next) = next.filter(|next| *next <= until) else {
                self.world.now = self.world.now.max(until);
                return Ok(Ended::TimeUp { idle: next.is_none() });
            };
            self.world.now = self.world.now.max(next);
            if action == Some(next) {
                let parcels = self.world.take_action();
                self.dispatch(parcels);
                self.refresh_all();
            } else {
                self.step();
            }
        }
    }

    /// Performs the next planned event.
    fn step(&mut self) {
        let Some(Reverse(entry)) = self.queue.pop() else { return };
        let expiry = self.world.expire(match &entry.task {
            Task::Arrive(parcel) => parcel.to,
            Task::Wake(node) => *node,
        });
        let job = match entry.task {
            _ if expiry.is_some() => {
                self.queue.push(Reverse(entry));
                expiry
            }
            Task::Arrive(parcel) => self.world.receive(parcel),
            Task::Wake(node) => {
                self.wakes[node] = None;
                // Another node may have spent the budget of the action that was due.
                let Some(job) = self.world.fire(node) else { return self.refresh(node) };
                Some(job)
            }
        };
        let Some(job) = job else { return };
        let node = job.node;
        let parcels = self.world.complete(job);
        self.dispatch(parcels);
        self.refresh(node);
    }
}
