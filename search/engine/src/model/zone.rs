//! The timings that a sequence of events allows: a zone over the pending leases and waits.
//!
//! The times of events obey three kinds of difference constraints: events are in order, a wait fires no sooner than its length after it
//! was set, and a lease was set no longer than its length before an event that it [binds](framework::model::TimerQueue::binding_leases).
//! Some timing exists exactly if no cycle of them gains time. Later constraints lead into the past only where a lease was set, and
//! out of it only where a wait was set, or at the present. So all that matters of the past is the longest path from each lease to each
//! wait and to the present: the least age that the lease has now, and will have when the wait fires.
//!
//! This is the part of a difference-bound matrix that LU extrapolation keeps if each clock has only an upper or only a lower bound. It
//! is exact and canonical. All ages of an overdue lease count as one, which makes the number of zones finite.
//!
//! Source: Behrmann, Bouyer, Larsen and Pelánek, *Lower and Upper Bounds in Zone-Based Abstractions of Timed Automata*.

use std::sync::Arc;

use framework::model::{Local, Stimulus};
use framework::{Drift, TimerLength};

/// The greatest number of pending leases and waits of a node. A zone grows with their square.
pub(crate) const TIMED_MAX: usize = 32;

/// The reason why reductions are off in a system that states a drift.
pub(crate) const TIMED: &str = "real time orders the events of different nodes";

/// Returns the reason why a search cannot continue with a node, if its leases and waits are one.
pub(crate) fn refusal(has_zone: bool, local: &Local) -> Option<String> {
    match local.timers.timed().count() {
        0 => None,
        count if count > TIMED_MAX => Some(format!(
            "{count} leases and waits are pending, and a search takes at most {TIMED_MAX} at a node; renew them with `reset_lease` and `reset_wait`"
        )),
        _ if has_zone => None,
        _ => Some(
            "it sets a lease or a wait, but no bound on clock drift is stated; pass `--drift 1%`, or call `Model::drift` or `System::set_drift`"
                .to_owned(),
        ),
    }
}

/// The timing constraints of an event. Timers are named by their places among the [timed](framework::model::TimerQueue::timed) ones of its node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Guard {
    /// The leases that are not overdue, as a bit set.
    leases: u64,
    /// The wait that fires.
    wait: Option<usize>,
}

impl Guard {
    /// `input` is `None` for a crash between handlers.
    pub fn of(local: &Local, input: Option<Stimulus<'_>>) -> Self {
        match input {
            None | Some(Stimulus::Init | Stimulus::Restart) => Self::default(),
            Some(Stimulus::Choice(_)) => Self { leases: held(local), wait: None },
            Some(input) => Self {
                leases: local.timers.binding_leases(input).fold(0, |set, place| set | 1 << place),
                wait: match input {
                    Stimulus::Timer(wait) if wait.length.is_wait() => {
                        local.timers.timed().position(|it| it == wait)
                    }
                    _ => None,
                },
            },
        }
    }

    /// Returns whether it has a condition on the timer at a place.
    pub fn involves(self, place: usize) -> bool {
        self.leases >> place & 1 == 1 || self.wait == Some(place)
    }
}

/// Returns the leases that bind a handler which waits for a choice. A handler takes no time, so they must last until it ends.
fn held(local: &Local) -> u64 {
    local.suspended().map_or(0, |stimulus| Guard::of(local, Some(stimulus)).leases)
}

/// All that a zone needs to know of a step.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Timing {
    node: usize,
    guard: Guard,
    /// See [`Local::ended`].
    ended: u64,
    /// The leases and waits afterwards, and those of them that are [`held`].
    pending: Vec<TimerLength>,
    held: u64,
}

impl Timing {
    /// Returns `None` for a step at a node without leases and waits, which changes no zone.
    pub fn of(node: usize, guard: Guard, ended: u64, after: &Local) -> Option<Self> {
        let pending: Vec<TimerLength> = after.timers.timed().map(|pending| pending.length).collect();
        (ended != 0 || !pending.is_empty()).then(|| Self { node, guard, ended, pending, held: held(after) })
    }

    /// Returns whether the step ends a lease or a wait. It may change nothing else, if it sets an equal one.
    pub(crate) fn ends_any(&self) -> bool {
        self.ended != 0
    }

    /// Returns the place that a timer had before the step. That of a new one was free.
    fn origin(&self, place: usize) -> Option<usize> {
        (0..64).filter(|before| self.ended >> before & 1 == 0).nth(place)
    }
}

/// A pending lease or wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Clock {
    node: usize,
    place: usize,
    /// Its [widened](Drift::widened) length.
    bound: i128,
    is_held: bool,
}

impl Clock {
    fn is_in(&self, node: usize, set: u64) -> bool {
        self.node == node && set >> self.place & 1 == 1
    }
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Zone {
    pub(crate) drift: Drift,
    /// Both by node and place.
    leases: Vec<Clock>,
    waits: Vec<Clock>,
    /// A row for each lease: its least age now, then when each wait fires. That of an overdue one is its bound plus one throughout.
    ages: Vec<i128>,
}

impl Zone {
    /// Returns the zone of nodes that have all run `init` at one instant, unless one has too many timers.
    pub fn initial(drift: Drift, locals: &[Arc<Local>]) -> Option<Self> {
        let mut zone = Self { drift, leases: Vec::new(), waits: Vec::new(), ages: Vec::new() };
        for (node, local) in locals.iter().enumerate() {
            refusal(true, local).is_none().then_some(())?;
            zone = Timing::of(node, Guard::default(), 0, local)
                .map(|timing| zone.after(&timing))
                .unwrap_or(zone);
        }
        let row = || [0].into_iter().chain(zone.waits.iter().map(|wait| wait.bound));
        zone.ages = zone.leases.iter().flat_map(|_| row()).collect();
        Some(zone)
    }

    fn rows(&self) -> impl Iterator<Item = (&Clock, &[i128])> {
        self.leases.iter().zip(self.ages.chunks_exact(1 + self.waits.len()))
    }

    /// Returns whether some lease is overdue in every timing. Otherwise there is a timing in which none is.
    pub fn has_overdue_lease(&self) -> bool {
        self.rows().any(|(lease, row)| row[0] > lease.bound)
    }

    /// Returns whether the timer at a place is a lease that is overdue in every timing.
    pub(crate) fn is_overdue(&self, node: usize, place: usize) -> bool {
        self.rows().any(|(lease, row)| lease.is_in(node, 1 << place) && row[0] > lease.bound)
    }

    /// Returns whether an event makes a lease overdue.
    pub(crate) fn outlasts_a_lease(&self, node: usize, guard: Guard) -> bool {
        let column = self.column(node, guard);
        self.rows().any(|(lease, row)| (row[0]..row[column]).contains(&lease.bound))
    }

    /// Returns the column of the least ages at an event.
    fn column(&self, node: usize, guard: Guard) -> usize {
        let fires = |wait: &Clock| wait.node == node && Some(wait.place) == guard.wait;
        self.waits.iter().position(fires).map_or(0, |wait| 1 + wait)
    }

    /// Returns the node and the place of a lease that rules an event out, because it is overdue by then in every timing.
    pub(crate) fn obstacle(&self, node: usize, guard: Guard) -> Option<(usize, usize)> {
        let column = self.column(node, guard);
        let mut overdue =
            self.rows().filter(|(lease, row)| row[column] > lease.bound).map(|(lease, _)| lease);
        overdue
            .find(|lease| lease.is_held || lease.is_in(node, guard.leases))
            .map(|lease| (lease.node, lease.place))
    }

    /// Returns whether a step has no [obstacle](Self::obstacle).
    pub fn allows(&self, timing: &Timing) -> bool {
        self.obstacle(timing.node, timing.guard).is_none()
    }

    /// Returns the zone after a step that it [allows](Self::allows).
    pub fn after(&self, timing: &Timing) -> Self {
        let (column, width) = (self.column(timing.node, timing.guard), 1 + self.waits.len());
        // A lease that still holds bounds the present from above, and so the time until a wait fires from below.
        let mut ahead = vec![0; width];
        for (lease, row) in self.rows().filter(|(lease, _)| lease.is_in(timing.node, timing.guard.leases)) {
            ahead.iter_mut().zip(row).for_each(|(ahead, age)| *ahead = (age - lease.bound).max(*ahead));
        }
        let (leases, rows) = self.carried(&self.leases, timing, true);
        let (waits, columns) = self.carried(&self.waits, timing, false);
        let mut ages = Vec::with_capacity(leases.len() * (1 + waits.len()));
        for (lease, row) in leases.iter().zip(rows) {
            let before = |column: usize| row.map_or(0, |row| self.ages[row * width + column]);
            let now = before(column);
            if now > lease.bound {
                ages.resize(ages.len() + 1 + waits.len(), lease.bound + 1);
                continue;
            }
            ages.push(now);
            ages.extend(waits.iter().zip(&columns).map(|(wait, old)| match old {
                Some(old) => before(1 + old).max(now + ahead[1 + old]),
                None => now + wait.bound,
            }));
        }
        Self { drift: self.drift, leases, waits, ages }
    }

    /// Returns the leases or the waits after a step, and the number that each had in `clocks` unless it is new.
    fn carried(&self, clocks: &[Clock], timing: &Timing, leases: bool) -> (Vec<Clock>, Vec<Option<usize>>) {
        let node = timing.node;
        let own = timing.pending.iter().enumerate().filter(|(_, length)| length.is_lease() == leases);
        let own = own.filter_map(|(place, length)| {
            let (bound, origin) = (self.drift.widened(*length)?, timing.origin(place));
            let old = clocks.iter().position(|clock| clock.node == node && Some(clock.place) == origin);
            Some((Clock { node, place, bound, is_held: timing.held >> place & 1 == 1 }, old))
        });
        let all = || clocks.iter().enumerate().map(|(old, clock)| (*clock, Some(old)));
        let (earlier, later) =
            (all().filter(|(it, _)| it.node < node), all().filter(|(it, _)| it.node > node));
        earlier.chain(own).chain(later).unzip()
    }

    /// Returns whether every future of another zone over the same timers is one of this zone too.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        self.ages.iter().zip(&other.ages).all(|(own, other)| own <= other)
    }

    /// Returns a number that is less than that of any other zone that it [includes](Self::includes).
    pub(crate) fn rank(&self) -> i128 {
        self.ages.iter().copied().fold(0, i128::saturating_add)
    }

    /// Returns the bytes that tell it from other zones over the same timers.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let ages = self.ages.iter().flat_map(|age| age.to_le_bytes());
        self.drift.as_ppm().to_le_bytes().into_iter().chain(ages).collect()
    }

    /// Returns the approximate bytes in use.
    pub(crate) fn bytes(&self) -> usize {
        160 + size_of_val(&self.ages[..]) + (self.leases.len() + self.waits.len()) * size_of::<Clock>()
    }
}
