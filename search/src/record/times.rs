//! Concrete times for the events of a trace, and the least drift that they need.
//!
//! Whether the events can happen under a drift is decided by their [zones](engine::model::zone), so a bisection finds the least. The
//! times are then the least solution of the difference constraints, by Bellman–Ford.

use std::ops::ControlFlow;
use std::sync::Arc;

use framework::model::{Envelope, Event, Local};
use framework::testing::Locals;
use framework::{Address, Drift, TimerLength};
use tracefile::file::{Clocks, Span};

use engine::model::state::State;
use engine::model::zone::{Guard, Timing, Zone};

/// The first event is at least this much later than the second, in the unit of [`Drift::widened`].
type Constraint = (usize, usize, i128);

/// The way from the initial state, as far as time is concerned.
pub(super) struct Timeline {
    drift: Drift,
    addresses: Arc<[Address]>,
    initial: Vec<Arc<Local>>,
    /// For each event.
    timings: Vec<Option<Timing>>,
    spans: Vec<(Span, TimerLength)>,
    /// For each node the numbers of its pending spans.
    pending: Vec<Vec<usize>>,
    /// Pairs of an event and a span: a lease that binds it, or a wait that it fires.
    guards: Vec<(usize, usize)>,
    /// The same for the leases that expire.
    expiries: Vec<(usize, usize)>,
    /// Whether the last state is wrong only as long as no lease is overdue.
    pub(super) ends_in_time: bool,
}

impl Timeline {
    /// Follows the way to a state. Returns `None` if its system states no drift, or the way is too long.
    pub(super) fn to(start: &State) -> Option<Self> {
        let drift = start.drift().filter(|_| start.depth() as usize <= Clocks::EVENTS_MAX)?;
        let (addresses, initial) = (start.addresses().into(), start.initial_locals().to_vec());
        let (timings, spans, guards, expiries) = Default::default();
        let pending = vec![Vec::new(); initial.len()];
        let mut timeline = Self {
            drift,
            addresses,
            initial,
            timings,
            spans,
            pending,
            guards,
            expiries,
            ends_in_time: false,
        };
        start.initial_locals().iter().enumerate().for_each(|(node, local)| timeline.set(node, local));
        let past = start.for_each_past_step(|_, (before, event, after)| {
            timeline.step(event, before, Some(after));
            Ok(())
        });
        past.ok().map(|()| timeline)
    }

    /// Adds an event. `after` is `None` if its handler failed.
    pub(super) fn step(&mut self, event: &Event, before: &Local, after: Option<&Local>) {
        let node = self.addresses.iter().position(|address| *address == event.node()).unwrap_or_default();
        let (guard, ended) = (Guard::of(before, event.transition().input()), after.map_or(0, Local::ended));
        self.timings.push(Timing::of(node, guard, ended, after.unwrap_or(before)));
        let number = self.timings.len();
        let fired = before.timers.timed().position(|timer| event.transition().input() == Some(timer.into()));
        for (place, span) in std::mem::take(&mut self.pending[node]).into_iter().enumerate() {
            if guard.involves(place) {
                self.guards.push((number, span));
            } else if fired == Some(place) {
                self.expiries.push((number, span));
            }
            if ended >> place & 1 == 1 {
                self.spans[span].0.ended = Some(number);
            } else {
                self.pending[node].push(span);
            }
        }
        self.ends_in_time = false;
        after.into_iter().for_each(|after| self.set(node, after));
    }

    /// Adds an event of which nothing is known.
    pub(super) fn skip(&mut self) {
        self.timings.push(None);
    }

    /// Adds the timers that the last event has set.
    fn set(&mut self, node: usize, local: &Local) {
        for timer in local.timers.timed().skip(self.pending[node].len()) {
            let mut span = Span::default();
            (span.node, span.set, span.is_lease) = (node, self.timings.len(), timer.length.is_lease());
            span.kind = timer.timer.kind();
            span.length_ns =
                u64::try_from(timer.length.timed().unwrap_or_default().as_nanos()).unwrap_or(u64::MAX);
            self.pending[node].push(self.spans.len());
            self.spans.push((span, timer.length));
        }
    }

    fn is_possible(&self, drift: Drift) -> bool {
        let step = |zone: Zone, timing| zone.allows(timing).then(|| zone.after(timing));
        let end = Zone::initial(drift, &self.initial)
            .and_then(|zone| self.timings.iter().flatten().try_fold(zone, step));
        end.is_some_and(|zone| !(self.ends_in_time && zone.has_overdue_lease()))
    }

    /// Returns the times, unless there are no leases and waits, or too many events.
    pub(super) fn solve(&self) -> Option<Clocks> {
        let last = self.timings.len();
        if self.spans.is_empty()
            || last.max(self.spans.len()) > Clocks::EVENTS_MAX
            || !self.is_possible(self.drift)
        {
            return None;
        }
        let mut range = 0..self.drift.as_ppm();
        while !range.is_empty() {
            let middle = range.start.midpoint(range.end);
            range = if self.is_possible(Drift::ppm(middle)) {
                range.start..middle
            } else {
                middle + 1..range.end
            };
        }
        let needs = Drift::ppm(range.end);

        let bound = |length| needs.widened(length).expect("a span is a lease or a wait");
        let constraint = |&(event, span): &(usize, usize)| match &self.spans[span] {
            (span, length) if span.is_lease => (span.set, event, -bound(*length)),
            (span, length) => (event, span.set, bound(*length)),
        };
        let holding =
            self.pending.iter().flatten().filter(|span| self.ends_in_time && self.spans[**span].0.is_lease);
        let mut constraints: Vec<Constraint> = self.guards.iter().map(constraint).collect();
        constraints.extend(holding.map(|span| constraint(&(last, *span))));
        // The model lets a lease expire early, but a real node does not, so such times are the more convincing.
        let punctual = self.expiries.iter().map(|&(event, span)| {
            let (span, length) = &self.spans[span];
            (event, span.set, bound(TimerLength::wait(length.at_most())))
        });
        let punctual: Vec<Constraint> = constraints.iter().copied().chain(punctual).collect();
        let times = least_times(last, &punctual).or_else(|| least_times(last, &constraints))?;

        let spans = self.spans.iter().map(|(span, length)| {
            let (mut span, mut events) = (span.clone(), span.set..=span.ended.unwrap_or(last));
            span.overdue =
                events.find(|event| span.is_lease && times[*event] - times[span.set] > bound(*length));
            span
        });
        let nanos = |time: &i128| u64::try_from(needs.duration(*time).as_nanos()).unwrap_or(u64::MAX);
        Some(Clocks::new(self.drift, needs, times.iter().map(nanos).collect(), spans.collect()))
    }
}

/// Returns the earliest times of events 0 to `last`, in order, that satisfy the constraints.
fn least_times(last: usize, constraints: &[Constraint]) -> Option<Vec<i128>> {
    let mut times = vec![0_i128; last + 1];
    // A longest path leads to each event at most once.
    for _ in 0..=last.min(constraints.len()) + 1 {
        let before = times.clone();
        for &(event, other, gap) in constraints {
            times[event] = times[event].max(times[other].saturating_add(gap));
        }
        (1..=last).for_each(|event| times[event] = times[event].max(times[event - 1]));
        if times == before {
            return Some(times);
        }
    }
    None
}

/// A state as it is after a pause of all nodes.
pub(super) struct Paused<'a>(pub(super) &'a State);

impl Locals for Paused<'_> {
    fn len(&self) -> usize {
        Locals::len(self.0)
    }
    fn address(&self, i: usize) -> Address {
        self.0.addresses()[i]
    }
    fn local(&self, i: usize) -> &Local {
        self.0.local(i)
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        Locals::messages(self.0, visit);
    }
    fn consumes_messages(&self) -> bool {
        self.0.consumes_messages()
    }
    fn has_overdue_lease(&self) -> bool {
        true
    }
}
