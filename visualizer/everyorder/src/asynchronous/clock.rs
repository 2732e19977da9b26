//! The engine's timers that stand for a node's clock.
//!
//! A clock *ticks* until it finds that the node has no timer. It then *rests*: one of the idle times may pass, and after that nothing until the
//! next input, so that such a system has finitely many states.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::foreign::Outputs;

use crate::asynchronous::node::Async;
use crate::asynchronous::service::Service;
use crate::asynchronous::wire::Event;

/// The lengths of the engine's timers in simulations and healing runs; tokio does not reveal its next deadline. They overlap, so a
/// search fires them in any order, and they outlast a round trip, so a timeout does not precede a prompt reply.
const TICK: RangeInclusive<Duration> = millis(25, 500);
const SKIP: RangeInclusive<Duration> = millis(100, 2_000);

pub(crate) const fn millis(least: u64, most: u64) -> RangeInclusive<Duration> {
    Duration::from_millis(least)..=Duration::from_millis(most)
}

/// The events by which a node's clock advances.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Clock {
    /// [`Event::Tick`] and [`Event::Skip`].
    #[default]
    Ticks,
    /// Only [`Event::Skip`]. Walks get further, but no message arrives between two timers without an output.
    Skips,
    /// None, for code without timers. Its timers would never fire.
    Stopped,
}

impl<S: Service> Async<S> {
    pub(crate) fn offer_tick(&self, out: &mut Outputs<Self>) {
        if self.clock == Clock::Ticks {
            out.set_timer(Event::Tick, TICK);
        }
    }

    pub(crate) fn offer_skip(&self, out: &mut Outputs<Self>) {
        if self.clock != Clock::Stopped {
            out.set_timer(Event::Skip, SKIP);
        }
    }

    pub(crate) fn begin_rest(&self, out: &mut Outputs<Self>) {
        out.cancel_timer(Event::Tick);
        out.cancel_timer(Event::Skip);
        for &time in self.idle_times.iter().filter(|_| self.clock != Clock::Stopped) {
            out.set_timer(Event::Idle(time), *TICK.start()..=time.max(*TICK.end()));
        }
    }

    pub(crate) fn end_rest(&self, out: &mut Outputs<Self>) {
        if out.was_resting() {
            self.idle_times.iter().for_each(|time| out.cancel_timer(Event::Idle(*time)));
        }
    }
}
