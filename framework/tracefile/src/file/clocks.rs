//! The optional top-level field `clocks`: concrete times for the events of a system with leases and waits.

use serde::{Deserialize, Serialize};

use super::{TraceFile, within};

/// The largest size of `clocks` in bytes. With the other optional fields, it stays below the limit that readers have for all unknown fields.
const CLOCKS_MAX: usize = 192 << 10;

/// A timing of a trace. Events are numbered from 1, those of the history first; 0 is the instant of all `init`s.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Clocks {
    /// The bound on clock drift that the system states, such as `1%`.
    pub drift: String,
    /// The least drift with which the events can happen, and under which these times hold. Missing if the trace was cut short.
    pub needs: Option<String>,
    /// The real time of each event in nanoseconds, from event 0 on.
    pub times_ns: Vec<u64>,
    /// The leases and waits, in the order in which they were set.
    pub spans: Vec<Span>,
}

/// The life of a lease or a wait.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Span {
    /// The number of its node, from 0.
    pub node: usize,
    /// Whether it is a lease; otherwise it is a wait.
    pub is_lease: bool,
    /// The variant of its timer, or the type.
    pub kind: String,
    /// Its length on the node's clock, in nanoseconds.
    pub length_ns: u64,
    /// The event that set it.
    pub set: usize,
    /// The event that fired, cancelled or lost it.
    pub ended: Option<usize>,
    /// The first event at whose time the lease is overdue: its node is paused.
    pub overdue: Option<usize>,
}

impl Span {
    /// `lease Expire (900ms)`.
    pub fn name(&self) -> String {
        let length = std::time::Duration::from_nanos(self.length_ns);
        format!("{} {} ({length:?})", if self.is_lease { "lease" } else { "wait" }, self.kind)
    }

    /// Whether it is a lease that is overdue at the event with a number.
    pub fn is_overdue(&self, number: usize) -> bool {
        self.overdue.is_some_and(|first| first <= number)
    }
}

impl Clocks {
    /// The greatest number of events, and of spans, of a trace with times.
    pub const EVENTS_MAX: usize = 2_000;

    /// A timing that needs a drift.
    pub fn new(
        drift: framework::Drift,
        needs: framework::Drift,
        times_ns: Vec<u64>,
        spans: Vec<Span>,
    ) -> Self {
        Self { drift: drift.to_string(), needs: Some(needs.to_string()), times_ns, spans }
    }

    /// The timing of the first events. They may need less drift.
    fn until(mut self, last: usize) -> Self {
        if self.times_ns.len() > last + 1 {
            self.needs = None;
            self.times_ns.truncate(last + 1);
        }
        self.spans.retain(|span| span.set <= last);
        for span in &mut self.spans {
            span.ended.take_if(|event| *event > last);
            span.overdue.take_if(|event| *event > last);
        }
        self
    }
}

impl TraceFile {
    /// The times of the events, if the trace has leases or waits. A malformed field counts as missing.
    pub fn clocks(&self) -> Option<Clocks> {
        let clocks = self.optional.clocks.clone()?;
        let last = self.history.len() + self.steps.len();
        let is_drift =
            |text: &String| text.parse::<framework::Drift>().is_ok_and(|drift| drift.to_string() == *text);
        let fits =
            |span: &Span| span.node < self.nodes.len() && span.ended.is_none_or(|ended| span.set < ended);
        let is_valid = (last + 1..=Clocks::EVENTS_MAX + 1).contains(&clocks.times_ns.len())
            && clocks.spans.len() <= Clocks::EVENTS_MAX
            && clocks.times_ns.is_sorted()
            && clocks.spans.iter().all(fits)
            && clocks.needs.iter().chain([&clocks.drift]).all(is_drift);
        is_valid.then(|| clocks.until(last))
    }

    /// Replaces the [times](Self::clocks).
    pub fn set_clocks(&mut self, clocks: Option<&Clocks>) {
        self.optional.clocks = within(CLOCKS_MAX, clocks).cloned();
    }
}
