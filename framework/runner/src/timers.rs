//! The timers and actions of one node that runs: when each is due, by the node's own clock. Also draws its choices.

use framework::Address;
use framework::model::Stimulus;
use framework::testing::{Local, Payload, PendingTimer, TimerQueue};
use xxhash_rust::xxh3::xxh3_64;

use crate::chance::{Chance, Draw, Purpose, nanos};
use crate::clock::{Clock, ClockRate};
use crate::deadlines::{Deadlines, NEVER};

/// Decides when the pending timers of a node fire, in an order that the model allows. Times are nanoseconds since the start of
/// the run.
///
/// The lengths are drawn from a seed: a simulated run and a deployed process use the same rules.
#[derive(Debug)]
pub struct Timers {
    /// The number that identifies the node in choices.
    id: u64,
    clock: Clock,
    deadlines: Deadlines,
    actions: Vec<Planned>,
    retired: Vec<Payload>,
    /// The number of options and delays of actions that were drawn.
    draws: u64,
    /// Whether the node has ever set a lease. If not, its queue is not scanned for one.
    uses_leases: bool,
    /// Whether the node is a client that invokes a command only when the test says so.
    pub(crate) is_interactive: bool,
}

/// An enabled action, with the reading at which it is due and its place in the queue.
#[derive(Debug)]
struct Planned {
    action: Payload,
    reading: u64,
    place: usize,
}

impl Timers {
    /// The timers of a node that has none yet.
    pub fn new(node: Address, now: u64) -> Self {
        Self {
            id: id(node),
            clock: Clock::new(now),
            deadlines: Deadlines::default(),
            actions: Vec::new(),
            retired: Vec::new(),
            draws: 0,
            uses_leases: false,
            is_interactive: false,
        }
    }

    /// Follows an event of the node, once: forgets cancelled timers and disabled actions, and draws the times of new ones.
    pub fn update(&mut self, seed: u64, local: &Local, now: u64) {
        self.update_since(seed, local, now, now);
    }

    /// As [`update`](Self::update), for a handler that took time. Its leases count from `began`, which must not be after its first
    /// send; its other timers count from `now`.
    pub fn update_since(&mut self, seed: u64, local: &Local, began: u64, now: u64) {
        if local.is_choosing() {
            // The handler has had no effect yet.
            return;
        }
        local.cancelled().iter().for_each(|place| self.deadlines.cancel(*place));
        self.set_since(seed, &local.timers, began, now);
        let before = std::mem::take(&mut self.actions);
        for (place, offer) in (local.timers.timers().len()..).zip(local.timers.offers()) {
            let Some(action) = local.action(&offer.timer).filter(|_| !self.retired.contains(&offer.timer))
            else {
                continue;
            };
            let known = before.iter().find(|planned| planned.action == offer.timer);
            let reading = known.map(|planned| planned.reading).unwrap_or_else(|| {
                let (least, most) = (nanos(action.delay().at_least()), nanos(action.delay().at_most()));
                self.clock
                    .reading(now)
                    .saturating_add(self.draw(seed, Purpose::ActionDelay).between(least, most))
            });
            self.actions.push(Planned { action: offer.timer.clone(), reading, place });
        }
    }

    /// Draws an option if the node waits for a choice, and returns its place in the queue. It must be the node's next event.
    pub fn choose(&mut self, seed: u64, local: &Local) -> Option<usize> {
        local.is_choosing().then(|| {
            let offers = (local.timers.timers().len()..).zip(local.timers.offers());
            let options =
                Vec::from_iter(offers.filter(|(_, offer)| local.node.is_drawn_in_runs(&offer.timer)));
            options[self.draw(seed, Purpose::Option).below(options.len() as u64) as usize].0
        })
    }

    fn draw(&mut self, seed: u64, purpose: Purpose) -> Draw {
        self.draws += 1;
        Chance::new(seed).draw(purpose, [self.id, self.draws, 0])
    }

    /// Never plans this action again, even while the node offers it.
    pub fn retire(&mut self, action: &Payload) {
        self.actions.retain(|planned| planned.action != *action);
        self.retired.push(action.clone());
    }

    /// Draws the lengths of the timers that were set since the last call, which are the last ones of the queue. A node that
    /// cancels timers or has actions needs [`update`](Self::update) instead.
    pub fn set(&mut self, seed: u64, queue: &TimerQueue, now: u64) {
        self.set_since(seed, queue, now, now);
    }

    fn set_since(&mut self, seed: u64, queue: &TimerQueue, began: u64, now: u64) {
        let (id, chance, reading) = (self.id, Chance::new(seed), self.clock.reading(now));
        self.deadlines.set(queue, |timer, number| {
            if timer.is_invocation() {
                return if self.is_interactive { NEVER } else { reading };
            }
            match timer.length.timed().map(nanos) {
                Some(length) if timer.length.is_lease() => {
                    self.uses_leases = true;
                    // An expiry that renews a lease of length zero would otherwise stop time.
                    return self.clock.reading(began).saturating_add(length.max(1));
                }
                // The reading is rounded down, which must not shorten a wait.
                Some(length) => return reading.saturating_add(length).saturating_add(1),
                None => {}
            }
            let (least, most) = (nanos(timer.length.at_least()), nanos(timer.length.at_most()));
            let length = chance.draw(Purpose::TimerLength, [id, number, 0]).between(least, most);
            reading.saturating_add(length)
        });
    }

    /// The time at which the next timer or action is due, which may have passed, and its place in the queue.
    pub fn next(&self) -> Option<(u64, usize)> {
        let actions = self.actions.iter().map(|planned| (planned.reading, planned.place));
        let (reading, place) = actions.chain(self.deadlines.next()).min()?;
        Some((self.clock.time_of(reading), place)).filter(|(at, _)| *at != NEVER)
    }

    /// As [`next`](Self::next), while the node's timers are stopped.
    pub(crate) fn next_unstoppable(&self, queue: &TimerQueue) -> Option<(u64, usize)> {
        let place = queue.timers().iter().position(|timer| !Stimulus::from(timer).is_stoppable())?;
        let reading = Some(self.deadlines.reading(place)).filter(|reading| *reading != NEVER)?;
        Some((self.clock.time_of(reading), place))
    }

    /// The place of a lease that is overdue. It has to [fire](Self::fire) before the node handles anything else.
    pub fn overdue_lease(&self, queue: &TimerQueue, now: u64) -> Option<usize> {
        let overdue = || queue.overdue_lease(&self.clock.reading(now), |place| self.deadlines.reading(place));
        self.uses_leases.then(overdue)?
    }

    /// Removes the entry at a place of the queue, which fires now.
    pub fn fire(&mut self, queue: &TimerQueue, place: usize) -> PendingTimer {
        let entry = &queue.as_slice()[place];
        match entry.into() {
            Stimulus::Timer(_) => return self.deadlines.fire(queue, place),
            Stimulus::Action(action) => self.actions.retain(|planned| planned.action != *action),
            _ => {}
        }
        entry.clone()
    }

    /// Whether any timer was ever set.
    pub(crate) fn were_set(&self) -> bool {
        self.deadlines.were_set()
    }

    /// Removes all timers, as a crash does.
    pub fn clear(&mut self) {
        self.deadlines.clear();
        self.actions.clear();
    }

    /// Lets the clock run faster or slower from now on.
    pub fn set_rate(&mut self, now: u64, rate: ClockRate) {
        self.clock.set_rate(now, rate);
    }
}

/// The number that identifies a node in choices, independent of when it was added.
pub(crate) fn id(node: Address) -> u64 {
    xxh3_64(node.to_string().as_bytes())
}
