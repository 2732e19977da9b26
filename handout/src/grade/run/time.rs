//! The time that a submission has: until when, and how much of it for compiling.

use std::time::{Duration, Instant};

/// The end of a submission's wall-clock time, if it is limited.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Deadline(pub(crate) Option<Instant>);

impl Deadline {
    /// The deadline in so many seconds.
    pub(crate) fn after(seconds: Option<u64>) -> Self {
        Self(seconds.map(|seconds| Instant::now() + Duration::from_secs(seconds)))
    }

    /// Returns the part of a time that lies before the deadline, in whole seconds.
    fn at_most(self, time: Duration) -> u64 {
        let left = self.0.map(|end| end.saturating_duration_since(Instant::now()));
        left.map_or(time, |left| left.min(time)).as_secs()
    }

    /// Returns whether less than a second is left.
    pub(crate) fn is_over(self) -> bool {
        self.at_most(Duration::MAX) == 0
    }
}

/// The time for compiling a submission, all its suites together.
#[derive(Debug)]
pub(crate) struct Budget {
    whole: Duration,
    left: Duration,
    pub(crate) deadline: Deadline,
    /// Whether something was compiled again already, because the machine was busy.
    repeated: bool,
}

impl Budget {
    pub(crate) fn seconds(seconds: u64, deadline: Deadline) -> Self {
        let whole = Duration::from_secs(seconds);
        Self { whole, left: whole, deadline, repeated: false }
    }

    /// Returns the whole seconds that are left.
    pub(crate) fn left(&self) -> u64 {
        self.deadline.at_most(self.left)
    }

    pub(crate) fn spend(&mut self, time: Duration) {
        self.left = self.left.saturating_sub(time);
    }

    /// Returns whether something may be compiled again: once for each budget.
    pub(crate) fn repeat(&mut self) -> bool {
        self.left() > 0 && !std::mem::replace(&mut self.repeated, true)
    }

    /// Returns the message for an empty budget.
    pub(crate) fn used(&self) -> String {
        format!("compiling took too long: more than {} s", self.whole.as_secs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_is_spent_once_and_ends_with_the_deadline() {
        let budget = |seconds| Budget::seconds(seconds, Deadline::default());
        let mut long = budget(3600);
        long.spend(Duration::from_millis(5));
        assert_eq!((long.left(), long.repeat(), long.repeat()), (3599, true, false));
        let mut spent = budget(0);
        assert_eq!((spent.left(), spent.repeat()), (0, false));
        assert_eq!(spent.used(), "compiling took too long: more than 0 s");
        let soon = Deadline(Some(Instant::now() + Duration::from_millis(5_500)));
        assert_eq!((Budget::seconds(3600, soon).left(), Budget::seconds(3, soon).left()), (5, 3));
        assert!(!soon.is_over() && Deadline::after(Some(0)).is_over() && !Deadline::after(None).is_over());
    }
}
