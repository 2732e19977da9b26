//! Time for the enumerator: every lease and wait has an integer age, and a state has the set of all ages that its events allow.
//!
//! All bounds are closed, so integer times allow the same sequences of events as real ones (Henzinger, Manna and Pnueli, *What Good Are
//! Digital Clocks?*).

use super::program::{Kind, NODES, Program, Timer};

/// The ages of a node's timers in ticks, by their places in its queue.
type Ages = [u8; 6];

/// The possible ages of all timers, sorted. It is empty after an event that time rules out.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Timings(Vec<[Ages; NODES]>);

/// Returns the age at which a lease is overdue or a wait is over. Greater ages make no difference.
fn limit(program: Program, timer: &Timer) -> u8 {
    match timer.kind {
        Kind::Plain => 0,
        Kind::Lease => timer.max / program.tick(Kind::Lease) + 1,
        Kind::Wait => timer.min / program.tick(Kind::Wait),
    }
}

/// Returns whether a node may handle an event, which is the timer at the place `fired` if there is one.
fn allows(program: Program, queue: &[Timer], ages: &Ages, fired: Option<usize>) -> bool {
    let is_due = |place: usize| ages[place] == limit(program, &queue[place]);
    let mut overdue = (0..queue.len()).filter(|place| queue[*place].kind == Kind::Lease && is_due(*place));
    match fired.map(|place| (place, queue[place])) {
        Some((place, Timer { kind: Kind::Lease, max, .. })) => {
            !overdue.any(|other| other < place && queue[other].max <= max)
        }
        _ => overdue.next().is_none() && fired.is_none_or(is_due),
    }
}

impl Timings {
    pub(super) fn start() -> Self {
        Self(vec![Default::default()])
    }

    pub(super) fn is_possible(&self) -> bool {
        !self.0.is_empty()
    }

    /// Keeps the timings in which a node may handle an event.
    pub(super) fn require(&mut self, program: Program, node: u8, queue: &[Timer], fired: Option<usize>) {
        self.0.retain(|ages| allows(program, queue, &ages[usize::from(node)], fired));
    }

    /// Follows a change of a node's queue, given the former place of each timer that is not new.
    pub(super) fn rearrange(&mut self, node: u8, former_places: &[usize]) {
        for ages in self.0.iter_mut().map(|all| &mut all[usize::from(node)]) {
            *ages = std::array::from_fn(|place| former_places.get(place).map_or(0, |former| ages[*former]));
        }
    }

    /// Lets any time pass.
    pub(super) fn elapse(&mut self, program: Program, queues: [&[Timer]; NODES]) {
        for mut ages in std::mem::take(&mut self.0) {
            while self.0.last() != Some(&ages) {
                self.0.push(ages);
                for (age, timer) in
                    ages.iter_mut().zip(queues).flat_map(|(ages, queue)| ages.iter_mut().zip(queue))
                {
                    *age = (*age + 1).min(limit(program, timer));
                }
            }
        }
        self.0.sort_unstable();
        self.0.dedup();
    }

    /// Returns whether there is a timing in which no lease is overdue.
    pub(super) fn leases_may_hold(&self, program: Program, queues: [&[Timer]; NODES]) -> bool {
        self.0
            .iter()
            .any(|all| all.iter().zip(queues).all(|(ages, queue)| allows(program, queue, ages, None)))
    }
}
