//! Real time: the bound on clock drift, and the rules for leases and waits.
//!
//! Each node measures its [leases](crate::Context::set_lease) and [waits](crate::Context::set_wait) on its own clock, whose rate is
//! within the [`Drift`] of real time. A handler takes no time, and a node may pause between handlers for any time. So time never
//! forces an event, and only rules some out:
//!
//! - A wait does not fire before its length has passed.
//! - A node with an overdue lease handles the expiry first. A runtime knows the deadlines and asks
//!   [`TimerQueue::overdue_lease`]; a search asks [`TimerQueue::binding_leases`] which deadlines must not have passed.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::model::timers::{PendingTimer, TimerQueue};
use crate::model::transition::Stimulus;
use crate::timer::TimerLength;

const MILLION: u32 = 1_000_000;

/// The most by which the rate of any node's clock differs from that of real time, in either direction.
///
/// With a drift ρ, a lease of length *L* lasts at most *L* / (1 − ρ) of real time, and a wait of length *W* at least *W* / (1 + ρ).
///
/// ```
/// use framework::Drift;
///
/// assert_eq!("0.5%".parse(), Ok(Drift::ppm(5_000)));
/// assert_eq!(Drift::percent(2).to_string(), "2%");
/// ```
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Drift(u32);

impl Drift {
    /// All clocks run at the rate of real time.
    pub const NONE: Self = Self(0);

    /// A drift in parts per million.
    ///
    /// # Panics
    ///
    /// Panics at a million or more: such a clock could stand still.
    #[track_caller]
    pub const fn ppm(parts: u32) -> Self {
        assert!(parts < MILLION, "the drift of clocks must be less than 100%");
        Self(parts)
    }

    /// A drift in percent.
    ///
    /// # Panics
    ///
    /// Panics at 100 or more.
    #[track_caller]
    pub const fn percent(percent: u32) -> Self {
        Self::ppm(percent.saturating_mul(MILLION / 100))
    }

    /// The drift in parts per million.
    pub const fn as_ppm(self) -> u32 {
        self.0
    }

    /// The longest real time of a lease or the shortest of a wait, or `None` for another timer. It is exact, in a unit that depends
    /// on the drift; [`duration`](Self::duration) converts it.
    pub fn widened(self, length: TimerLength) -> Option<i128> {
        let rate = if length.is_lease() { MILLION + self.0 } else { MILLION - self.0 };
        Some(length.timed()?.as_nanos().cast_signed() * i128::from(rate))
    }

    /// Converts a time in the unit of [`widened`](Self::widened), rounding down. It saturates at both ends.
    pub fn duration(self, widened: i128) -> Duration {
        let (million, drift) = (i128::from(MILLION), i128::from(self.0));
        let nanos = widened.max(0).saturating_mul(million) / (million * million - drift * drift);
        u64::try_from(nanos).map_or(Duration::MAX, Duration::from_nanos)
    }
}

impl fmt::Display for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = format!("{}.{:04}", self.0 / 10_000, self.0 % 10_000);
        write!(f, "{}%", percent.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl fmt::Debug for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Drift {
    type Err = String;

    /// Parses `1%`, `0.05%`, `200ppm` or `0`. Any other bare number could be a fraction or a percentage, and is refused.
    fn from_str(text: &str) -> Result<Self, String> {
        let refuse = |why: &str| format!("`{}` is not a clock drift: {why}", text.escape_debug());
        let (number, decimals) = match (text.trim().strip_suffix('%'), text.trim().strip_suffix("ppm")) {
            (Some(number), _) => (number.trim_end(), Some(4)),
            (_, Some(number)) => (number.trim_end(), Some(0)),
            _ => (text.trim(), None),
        };
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let digits = || whole.bytes().chain(fraction.bytes());
        let is_number = digits().next().is_some() && digits().all(|digit| digit.is_ascii_digit());
        let decimals = decimals.or(digits().all(|digit| digit == b'0').then_some(0));
        let Some(decimals) = decimals.filter(|_| is_number) else {
            return Err(refuse("write it like `1%`, `0.05%`, `200ppm` or `0`"));
        };
        let fraction = fraction.trim_end_matches('0');
        if fraction.len() > decimals {
            return Err(refuse("the finest step is 1ppm, which is 0.0001%"));
        }
        let parts = format!("0{whole}{fraction:0<decimals$}").parse().ok().filter(|parts| *parts < MILLION);
        parts.map(Self).ok_or_else(|| refuse("it must be less than 100%"))
    }
}

impl TimerQueue {
    /// The pending leases and waits, oldest first.
    pub fn timed(&self) -> impl Iterator<Item = &PendingTimer> {
        self.timers().iter().filter(|pending| pending.length.timed().is_some())
    }

    /// The place of the lease that must fire before the node handles anything else, if one is overdue. `deadline` returns the reading
    /// of the node's clock at which the timer at a place is due.
    pub fn overdue_lease<R: Ord>(&self, now: &R, deadline: impl Fn(usize) -> R) -> Option<usize> {
        let leases = self.timers().iter().enumerate().filter(|(_, pending)| pending.length.is_lease());
        let (first, place) = leases.map(|(place, _)| (deadline(place), place)).min()?;
        (first <= *now).then_some(place)
    }

    /// The leases that must not be overdue when the node handles an input, by their places among the [timed](Self::timed) timers.
    ///
    /// That is all of them, unless a lease expires. An expiry yields only to the leases that are certain to be due first: those that
    /// are older and no longer.
    pub fn binding_leases(&self, input: Stimulus<'_>) -> impl Iterator<Item = usize> {
        let expiring = match input {
            Stimulus::Timer(pending) if pending.length.is_lease() => Some(pending),
            _ => None,
        };
        let older = self.timed().take_while(move |pending| Some(*pending) != expiring).enumerate();
        older.filter_map(move |(place, PendingTimer { length, .. })| {
            let is_first = expiring.is_none_or(|expiring| length.at_most() <= expiring.length.at_most());
            (length.is_lease() && is_first).then_some(place)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::payload::Payload;

    #[test]
    fn a_drift_needs_a_unit_and_is_less_than_one() {
        for (text, parts) in
            [("0", 0), ("0.0", 0), ("1%", 10_000), (" .5 % ", 5_000), ("200ppm", 200), ("99.99990%", 999_999)]
        {
            assert_eq!(text.parse(), Ok(Drift::ppm(parts)), "{text}");
            assert_eq!(Drift::ppm(parts).to_string().parse(), Ok(Drift::ppm(parts)));
        }
        for text in [
            "",
            "%",
            ".%",
            "5",
            "0.01",
            "-1%",
            "+1%",
            "NaN%",
            "1e2ppm",
            "100%",
            "99999999999%",
            "0.00001%",
            "1.5ppm",
        ] {
            assert!(text.parse::<Drift>().is_err(), "{text}");
        }
    }

    #[test]
    fn drift_stretches_leases_and_shrinks_waits() {
        let (drift, millis) = (Drift::percent(10), Duration::from_millis);
        let real = |length| drift.widened(length).map(|widened| drift.duration(widened));
        assert_eq!(real(TimerLength::lease(millis(90))), Some(millis(100)));
        assert_eq!(real(TimerLength::wait(millis(110))), Some(millis(100)));
        assert_eq!(real(TimerLength::lease(Duration::MAX)), Some(Duration::MAX));
        assert_eq!(real(millis(1).into()), None);
    }

    fn queue(lengths: &[TimerLength]) -> TimerQueue {
        let mut queue = TimerQueue::default();
        for (value, &length) in lengths.iter().enumerate() {
            queue.set(PendingTimer { timer: Payload::new(value).unwrap(), length });
        }
        queue
    }

    #[test]
    fn a_lease_waits_for_no_timer_and_blocks_only_longer_ones() {
        let (zero, second) = (Duration::ZERO, Duration::from_secs(1));
        let (lease, wait) = (TimerLength::lease, TimerLength::wait);
        for (first, later, is_blocked) in [
            (zero.into(), lease(second), false),
            (lease(zero), lease(second), false),
            (lease(second), wait(second), false),
            (lease(second), wait(2 * second), true),
            (lease(second), (2 * second).into(), true),
            (wait(zero), Duration::MAX.into(), false),
            (second.into(), wait(second), true),
        ] {
            let queue = queue(&[first, later]);
            assert_eq!(queue.blocker(1).is_some(), is_blocked, "{queue:?}");
            assert_eq!(queue.fireable().len() == 1, is_blocked, "{queue:?}");
        }
    }

    #[test]
    fn overdue_leases_go_first_by_deadline() {
        let lease = |seconds| TimerLength::lease(Duration::from_secs(seconds));
        let queue = queue(&[Duration::ZERO.into(), lease(5), lease(1), lease(3)]);
        let overdue = |now| queue.overdue_lease(&now, |place| [0, 5, 2, 4][place]);
        assert_eq!([1, 2, 9].map(overdue), [None, Some(2), Some(2)]);
        let binding = |place: usize| Vec::from_iter(queue.binding_leases((&queue.timers()[place]).into()));
        assert_eq!([0, 1, 2, 3].map(binding), [vec![0, 1, 2], vec![], vec![], vec![1]]);
    }
}
