//! The future events of a fair run in virtual time.

use std::collections::BTreeMap;
use std::time::Duration;

/// Events ordered by time, and then by age.
pub(crate) struct Agenda<T> {
    events: BTreeMap<(Duration, u64), T>,
    added: u64,
    now: Duration,
}

impl<T> Agenda<T> {
    pub(crate) fn new() -> Self {
        Self { events: BTreeMap::new(), added: 0, now: Duration::ZERO }
    }

    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    pub(crate) fn events(&self) -> impl Iterator<Item = &T> {
        self.events.values()
    }

    pub(crate) fn add(&mut self, after: Duration, event: T) {
        self.events.insert((self.now.saturating_add(after), self.added), event);
        self.added += 1;
    }

    /// Removes the matching events, and returns their number.
    pub(crate) fn cancel(&mut self, matches: impl Fn(&T) -> bool) -> usize {
        self.events.extract_if(.., |_, event| matches(event)).count()
    }

    /// Removes the next event and advances the clock to it.
    pub(crate) fn pop(&mut self) -> Option<T> {
        let ((time, _), event) = self.events.pop_first()?;
        self.now = time;
        Some(event)
    }
}
