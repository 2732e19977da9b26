//! The pending timers of a node, and the rule for which of them may fire next.

use std::fmt;

use crate::payload::Payload;
use crate::sorted::SortedSet;
use crate::testing::workload::NextCommand;
use crate::timer::{Kind, TimerLength};

/// The timer rule: an earlier timer started no later, so it ends first if its maximum is at most the later one's minimum.
fn precedes<L: Ord>(earlier_max: L, later_min: L) -> bool {
    earlier_max <= later_min
}

/// Takes the minimum and maximum length of each pending timer of a node, oldest first, and returns for each the
/// place of an earlier one that is certain to fire before it, or `None` if it may fire.
pub fn blockers<L: Ord + Copy>(
    lengths: impl IntoIterator<Item = (L, L)>,
) -> impl Iterator<Item = Option<usize>> {
    // If any earlier timer blocks, the one with the least maximum does.
    let mut least: Option<(L, usize)> = None;
    lengths.into_iter().enumerate().map(move |(place, (min, max))| {
        let blocker = least.filter(|(least, _)| precedes(*least, min)).map(|(_, place)| place);
        if least.is_none_or(|(least, _)| max < least) {
            least = Some((max, place));
        }
        blocker
    })
}

/// A timer that was set and has not fired, or an [offer](TimerQueue::offers).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PendingTimer {
    /// The value that was given to [`Context::set_timer`](crate::Context::set_timer).
    pub timer: Payload,
    /// The time it runs, from the moment it was set.
    pub length: TimerLength,
}

impl PendingTimer {
    pub(super) fn action(value: Payload) -> Self {
        Self { timer: value, length: TimerLength::ACTION }
    }

    pub(super) fn option(value: Payload) -> Self {
        Self { timer: value, length: TimerLength::CHOICE }
    }

    /// Whether this is an enabled [`Action`](crate::testing::Action).
    pub fn is_action(&self) -> bool {
        self.length.kind() == Kind::Action
    }

    /// Whether this is an option of [`Context::choose`](crate::Context::choose). Its value is the option, of any type.
    pub fn is_choice(&self) -> bool {
        self.length.kind() == Kind::Choice
    }

    /// Whether this is an action or an option.
    pub fn is_offer(&self) -> bool {
        self.is_action() || self.is_choice()
    }

    /// Whether this is the event at which a client invokes its next command; see [`Pace`](crate::testing::Pace).
    #[inline]
    pub fn is_invocation(&self) -> bool {
        self.length == TimerLength::ANY && self.timer.get::<NextCommand>().is_some()
    }

    /// The [bounds](TimerLength::order) by which it is ordered. An invocation waits for no timer, and blocks none.
    fn order(&self) -> (i128, i128) {
        if self.is_invocation() { (i128::MIN, i128::MAX) } else { self.length.order() }
    }
}

impl fmt::Debug for PendingTimer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_offer() {
            return write!(f, "{} {:?}", self.length, self.timer);
        }
        write!(f, "{:?} after {}", self.timer, self.length)
    }
}

/// The pending timers of one node, in the order in which they were set; of those of one handler, the shorter come first.
///
/// A timer may fire unless an earlier one in the queue is certain to fire before it, which is one whose maximum is at
/// most this one's minimum. Equal timers are one event; the first of them is removed when it fires. Leases and
/// waits take part with the bounds of [`TimerLength::order`].
///
/// Source: DSLabs `TimerQueue`.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TimerQueue {
    // Invariant: offers come last, sorted.
    timers: Vec<PendingTimer>,
}

impl TimerQueue {
    /// Adds a timer after the others, or [cancels](TimerLength::CANCEL) some.
    pub fn set(&mut self, timer: PendingTimer) {
        let end = self.timers().len();
        match timer.length.kind() {
            Kind::Timer | Kind::Lease | Kind::Wait => self.timers.insert(end, timer),
            Kind::Cancel => self.cancel(&timer.timer),
            Kind::Action | Kind::Choice => {
                let place = end + self.timers[end..].partition_point(|offer| *offer < timer);
                self.timers.insert(place, timer);
            }
        }
    }

    /// Orders the timers from place `first` on, which one handler has set. They all start at the same time, so one that ends no
    /// later than another must block it, whichever statement came first. Others keep their order.
    pub(super) fn order_from(&mut self, first: usize) {
        for place in first + 1..self.timers().len() {
            let timer = &self.timers[place];
            let is_longer = |other: &PendingTimer| {
                let is_before = |a: &PendingTimer, b: &PendingTimer| precedes(a.order().1, b.order().0);
                if timer.length.is_lease() && other.length.is_lease() {
                    timer.length.at_most() < other.length.at_most()
                } else {
                    is_before(timer, other) && !is_before(other, timer)
                }
            };
            if let Some(longer) = self.timers[first..place].iter().position(is_longer) {
                let longer = first + longer;
                self.timers[longer..=place].rotate_right(1);
            }
        }
    }

    /// Removes all timers with this value.
    pub fn cancel(&mut self, value: &Payload) {
        self.timers.retain(|pending| pending.is_offer() || pending.timer != *value);
    }

    /// Removes the first timer equal to `timer`; returns whether there was one.
    pub fn remove(&mut self, timer: &PendingTimer) -> bool {
        match self.timers.iter().position(|pending| pending == timer) {
            Some(position) => {
                self.timers.remove(position);
                true
            }
            None => false,
        }
    }

    /// Removes all timers.
    pub fn clear(&mut self) {
        self.timers.clear();
    }

    pub(crate) fn clear_offers(&mut self) {
        self.timers.truncate(self.timers().len());
    }

    /// The pending timers in the order in which they were set.
    pub fn timers(&self) -> &[PendingTimer] {
        let last = self.timers.iter().rposition(|pending| !pending.is_offer());
        &self.timers[..last.map_or(0, |last| last + 1)]
    }

    /// The options of the node's open choice, or else its enabled actions. They fire like timers, but wait for nothing.
    pub fn offers(&self) -> &[PendingTimer] {
        &self.timers[self.timers().len()..]
    }

    /// The [timers](Self::timers), then the [offers](Self::offers).
    pub fn as_slice(&self) -> &[PendingTimer] {
        &self.timers
    }

    /// The different timers that may fire now, in the order in which they were set, then the offers. No timer fires while a
    /// choice is open.
    pub fn fireable(&self) -> Vec<&PendingTimer> {
        if self.timers.last().is_some_and(PendingTimer::is_choice) {
            return self.offers().iter().collect();
        }
        let mut seen = SortedSet::new();
        let free = self.timers().iter().zip(self.blockers()).filter(|(_, blocker)| blocker.is_none());
        free.map(|(pending, _)| pending)
            .filter(|pending| seen.insert(*pending))
            .chain(self.offers())
            .collect()
    }

    /// The first timer that is certain to fire before the one at `place`, if there is one.
    pub fn blocker(&self, place: usize) -> Option<&PendingTimer> {
        let (least, _) = self.timers().get(place)?.order();
        self.timers[..place].iter().find(|earlier| precedes(earlier.order().1, least))
    }

    fn blockers(&self) -> impl Iterator<Item = Option<usize>> {
        blockers(self.timers().iter().map(PendingTimer::order))
    }
}

impl fmt::Debug for TimerQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(&self.timers).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::*;

    use super::*;

    fn queue(timers: &[(u8, u64, u64)]) -> TimerQueue {
        let mut queue = TimerQueue::default();
        for &(value, min, max) in timers {
            let length = (Duration::from_millis(min)..=Duration::from_millis(max)).into();
            queue.set(PendingTimer { timer: Payload::new(value).unwrap(), length });
        }
        queue
    }

    fn values(timers: Vec<&PendingTimer>) -> Vec<u8> {
        timers.into_iter().map(|t| *t.timer.get::<u8>().unwrap()).collect()
    }

    #[test]
    fn a_timer_waits_for_those_that_are_certain_to_fire_first() {
        assert_eq!(values(queue(&[(1, 10, 20), (2, 15, 15), (3, 25, 40)]).fireable()), [1, 2]);
        assert_eq!(values(queue(&[(3, 25, 40), (1, 10, 20)]).fireable()), [3, 1]);
        assert_eq!(values(queue(&[(1, 10, 10), (1, 10, 10)]).fireable()), [1]);
        assert!(queue(&[]).fireable().is_empty());
    }

    #[test]
    fn of_one_handler_a_timer_that_ends_no_later_comes_first() {
        let first = |timers: &[(u8, u64, u64)]| {
            let mut queue = queue(timers);
            queue.order_from(0);
            values(queue.fireable())
        };
        assert_eq!(first(&[(1, 10, 20), (2, 5, 10)]), [2]);
        assert_eq!(first(&[(1, 10, 20), (2, 10, 10), (3, 10, 10)]), [2]);
        assert_eq!(first(&[(1, 10, 20), (2, 5, 11)]), [1, 2]);
    }

    proptest! {
        /// The rule as the docs state it, compared with the faster walk.
        #[test]
        fn fireable_is_the_pairwise_rule(timers in proptest::collection::vec((0_u8..4, 0_u64..6, 0_u64..4), 0..7)) {
            let timers: Vec<(u8, u64, u64)> = timers.into_iter().map(|(v, min, more)| (v, min, min + more)).collect();
            let queue = queue(&timers);
            let mut expected: Vec<&PendingTimer> = Vec::new();
            for (i, t) in queue.as_slice().iter().enumerate() {
                let blocked = queue.as_slice()[..i].iter().any(|e| t.length.at_least() >= e.length.at_most());
                if !blocked && !expected.contains(&t) {
                    expected.push(t);
                }
            }
            prop_assert_eq!(queue.fireable(), expected);
        }
    }
}
