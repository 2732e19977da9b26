//! The times of steps, and the leases and waits that are pending at them.

use super::Model;
use super::label::nanoseconds;
use crate::file::{Clocks, Span};

impl Model {
    /// The times of the events, if the trace has leases or waits.
    pub fn clocks(&self) -> Option<&Clocks> {
        self.clocks.get_or_init(|| self.file.clocks()).as_ref()
    }

    /// The real time of a step: `1.5s`.
    pub fn time(&self, step: usize) -> Option<String> {
        self.clocks()?.times_ns.get(self.number(step)).copied().map(time)
    }

    /// The sentence on the drift that the events need.
    pub fn drift_needed(&self) -> Option<String> {
        let Clocks { drift, needs, .. } = self.clocks()?;
        Some(match needs.as_deref() {
            Some("0%") => "these events need no clock drift".to_owned(),
            Some(needs) => format!("these events need a clock drift of {needs}; the system allows {drift}"),
            None => format!("these times are within the clock drift of {drift}"),
        })
    }

    /// The leases and waits that are pending before or after a step.
    pub fn spans(&self, step: usize) -> impl Iterator<Item = &Span> {
        let (number, all) = (self.number(step), self.clocks().map_or(&[][..], |clocks| &clocks.spans));
        all.iter().filter(move |span| span.set <= number && span.ended.is_none_or(|ended| number <= ended))
    }

    /// Describes the status of a lease or a wait at a step: `server1's lease Expire (900ms), set by event 1, still holds after 1s`.
    pub fn span_text(&self, span: &Span, step: usize) -> String {
        let number = self.number(step);
        let last = span.ended.map_or(number, |ended| ended.min(number));
        let at =
            |event: usize| self.clocks().and_then(|clocks| clocks.times_ns.get(event)).copied().unwrap_or(0);
        let state = match span.ended.filter(|ended| *ended <= number) {
            Some(ended) => format!("ends with event {ended}"),
            None if span.is_overdue(number) => "is overdue".to_owned(),
            None if span.is_lease => "still holds".to_owned(),
            None => "still runs".to_owned(),
        };
        let set = if span.set == 0 { "in init".to_owned() } else { format!("by event {}", span.set) };
        if span.set == number {
            return format!("{}'s {} begins", self.address(span.node), span.name());
        }
        let age = time(at(last).saturating_sub(at(span.set)));
        format!("{}'s {}, set {set}, {state} after {age}", self.address(span.node), span.name())
    }
}

/// A point in time or an age. Zero has a unit that fits all others.
pub(crate) fn time(ns: u64) -> String {
    if ns == 0 { "0s".to_owned() } else { nanoseconds(ns) }
}
