//! The real executions that an async node lacks, for the report of a pass.

use framework::Address;
use framework::testing::Action;

use crate::asynchronous::clock::Clock;
use crate::asynchronous::executor::lock;
use crate::asynchronous::node::Async;
use crate::asynchronous::service::Service;
use crate::asynchronous::wire::Event;

/// Something that a node did in some state, and that could really have gone otherwise.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Seen {
    Rpc(Address),
    /// The handler of a peer's RPC waited.
    Handler(Address),
    Closure,
    Restart {
        is_timed: bool,
    },
}

impl<S: Service> Async<S> {
    pub(crate) fn gaps(&self, actions: &[Action]) -> Vec<String> {
        let disconnects = |peer: Address| {
            let mut events = actions.iter().filter_map(|action| action.value().get::<Event<S::Call>>());
            events.any(|event| matches!(event, Event::Disconnect(other) if *other == peer))
        };
        let seeds = match self.seeds {
            1 => "random choices beyond 1 seed".to_owned(),
            seeds => format!("random choices beyond {seeds} seeds"),
        };
        let time = match self.clock {
            Clock::Stopped => "timers and the passing of time, since a clock is stopped",
            Clock::Ticks | Clock::Skips => "inputs at other times than the clock's steps",
        };
        let mut gaps = vec!["other orders of a node's tasks", &seeds, time];
        gaps.extend((!self.may_queue()).then_some("inputs that queue before tasks run"));
        gaps.extend((!self.is_isolated()).then_some("the passing of `std::time`"));
        gaps.extend(lock(&self.seen).iter().filter_map(|seen| match *seen {
            Seen::Rpc(peer) => (!disconnects(peer)).then_some("RPCs that fail"),
            Seen::Handler(peer) => {
                (!disconnects(peer)).then_some("handlers that are dropped when their caller leaves")
            }
            Seen::Closure => Some("blocking closures that overlap with other work"),
            Seen::Restart { is_timed: true } => Some("restarts after other downtimes than a moment or a day"),
            Seen::Restart { is_timed: false } => Some("quick restarts of a node that has not read the date"),
        }));
        gaps.into_iter().map(str::to_owned).collect()
    }
}
