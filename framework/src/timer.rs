//! The length of a timer, and the rule for which pending timers of a node may fire next.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::payload::Payload;

/// The time that a timer runs: at least `min`, at most `max`.
///
/// Made from a [`Duration`] (`min == max`) or a range of two.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TimerLength {
    min: Duration,
    // Invariant: min <= max.
    max: Duration,
    kind: Kind,
}

/// Cancellations, actions and options travel as timers, so that effects and events need no variants for them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Kind {
    Timer,
    Cancel,
    Action,
    Choice,
}

impl TimerLength {
    /// The length in the effect of [`Context::cancel_timer`](crate::Context::cancel_timer): setting a timer with it removes all
    /// pending timers of that value.
    pub const CANCEL: Self = Self { min: Duration::MAX, max: Duration::MAX, kind: Kind::Cancel };
    pub(crate) const ACTION: Self = Self { min: Duration::ZERO, max: Duration::MAX, kind: Kind::Action };
    /// Immediate, but not zero: by the rule for timers, no option then waits for another.
    pub(crate) const CHOICE: Self =
        Self { min: Duration::ZERO, max: Duration::from_nanos(1), kind: Kind::Choice };

    /// Whether this is [`CANCEL`](Self::CANCEL).
    pub const fn is_cancel(&self) -> bool {
        matches!(self.kind, Kind::Cancel)
    }

    /// The shortest time after which the timer may fire.
    pub const fn at_least(&self) -> Duration {
        self.min
    }

    /// The longest time after which the timer fires.
    pub const fn at_most(&self) -> Duration {
        self.max
    }
}

impl From<Duration> for TimerLength {
    fn from(length: Duration) -> Self {
        Self { min: length, max: length, kind: Kind::Timer }
    }
}

impl From<RangeInclusive<Duration>> for TimerLength {
    /// # Panics
    ///
    /// Panics when the range is empty (its start is after its end).
    fn from(range: RangeInclusive<Duration>) -> Self {
        let (min, max) = range.into_inner();
        assert!(min <= max, "a timer needs a minimum that is at most its maximum, not {min:?}..={max:?}");
        Self { min, max, kind: Kind::Timer }
    }
}

impl fmt::Display for TimerLength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            Kind::Timer if self.min == self.max => write!(f, "{:?}", self.min),
            Kind::Timer => write!(f, "{:?}–{:?}", self.min, self.max),
            Kind::Cancel => f.write_str("cancelled"),
            Kind::Action => f.write_str("action"),
            Kind::Choice => f.write_str("option"),
        }
    }
}

impl fmt::Debug for TimerLength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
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
    /// Whether this is an enabled [`Action`](crate::testing::Action).
    pub fn is_action(&self) -> bool {
        self.length.kind == Kind::Action
    }

    /// Whether this is an option of [`Context::choose`](crate::Context::choose). Its value is the option, of any type.
    pub fn is_choice(&self) -> bool {
        self.length.kind == Kind::Choice
    }

    /// Whether this is an action or an option.
    pub fn is_offer(&self) -> bool {
        self.is_action() || self.is_choice()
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

/// The pending timers of one node, in the order in which they were set.
///
/// A timer may fire unless an earlier one in the queue is certain to fire before it, which is one whose maximum is at
/// most this one's minimum. Equal timers are one event; the first of them is removed when it fires.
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
        match timer.length.kind {
            Kind::Timer => self.timers.insert(end, timer),
            Kind::Cancel => self.timers.retain(|pending| pending.is_offer() || pending.timer != timer.timer),
            Kind::Action | Kind::Choice => {
                let place = end + self.timers[end..].partition_point(|offer| *offer < timer);
                self.timers.insert(place, timer);
            }
        }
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
        let mut fireable: Vec<&PendingTimer> = Vec::new();
        let mut seen: BTreeSet<&PendingTimer> = BTreeSet::new();
        let mut least_max: Option<Duration> = None;
        for pending in self.timers() {
            // Blocked timers can be skipped: a timer that blocks them has an even smaller maximum.
            if least_max.is_some_and(|least| pending.length.min >= least) {
                continue;
            }
            least_max = Some(least_max.map_or(pending.length.max, |least| least.min(pending.length.max)));
            if seen.insert(pending) {
                fireable.push(pending);
            }
        }
        fireable.extend(self.offers());
        fireable
    }
}

impl fmt::Debug for TimerQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(&self.timers).finish()
    }
}

#[cfg(test)]
mod tests {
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
