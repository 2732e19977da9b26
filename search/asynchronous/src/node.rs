//! A service as a foreign node: turns events into tasks and wake-ups, and the node's outputs into effects.

use std::fmt;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use foreign::{Foreign, Outputs, Packed};
use framework::Address;
use serde::{Deserialize, Serialize};
use tokio::sync::SetOnce;
use tokio::task::spawn_local;

use crate::executor::{Executor, Until};
use crate::io::{Io, Output};
use crate::service::Service;
use crate::wire::{Event, RpcId, Wire};

/// The lengths of the engine's timers in simulations and healing runs; tokio does not reveal its next deadline. They overlap, so a
/// search fires them in any order, and they outlast a round trip, so a timeout does not precede a prompt reply.
const TICK: RangeInclusive<Duration> = millis(25, 500);
const SKIP: RangeInclusive<Duration> = millis(100, 2_000);
const PAUSE: RangeInclusive<Duration> = millis(1, 150);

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

/// The adapter that runs a [`Service`] as a [foreign node](Foreign). It needs history identity.
#[derive(Debug)]
#[must_use]
pub struct Async<S> {
    service: Arc<S>,
    clock: Clock,
    seeds: u32,
}

impl<S: Service> Async<S> {
    /// Returns an adapter with [`Clock::Ticks`] and eight seeds.
    pub fn new(service: S) -> Self {
        Self { service: Arc::new(service), clock: Clock::default(), seeds: 8 }
    }

    /// Sets the events of the clock.
    pub fn with_clock(mut self, clock: Clock) -> Self {
        self.clock = clock;
        self
    }

    /// Sets the number of seeds among which each start chooses. A seed decides [`Io::seed`], and the branch that `select!` takes
    /// when several are ready. A breadth-first search tries every combination, so it wants few.
    ///
    /// # Panics
    ///
    /// Unless it is from 1 to 1,024.
    #[track_caller]
    pub fn with_seeds(mut self, seeds: u32) -> Self {
        assert!((1..=1024).contains(&seeds), "a node has from 1 to 1,024 seeds");
        self.seeds = seeds;
        self
    }

    fn clock_events(&self) -> impl Iterator<Item = (Event<S::Call>, RangeInclusive<Duration>)> {
        let count = match self.clock {
            Clock::Ticks => 2,
            Clock::Skips => 1,
            Clock::Stopped => 0,
        };
        [(Event::Skip, SKIP), (Event::Tick, TICK)].into_iter().take(count)
    }

    /// Gives the node an input, runs its tasks, and passes their outputs on.
    fn run(&self, live: &mut Live<S>, until: Until, out: &mut Outputs<Self>, input: impl FnOnce()) {
        live.io.port().is_replay = out.is_replay();
        let has_timers = live.executor.run(until, input);
        let port = &mut *live.io.port();
        for output in port.outputs.drain(..) {
            match output {
                Output::Send(to, wire) => out.send(to, wire),
                Output::Persist(disk) => out.persist(&Stored { restarts: port.restarts, disk: Some(disk) }),
                Output::Pause(id) => out.set_timer(Event::Resume(id), PAUSE),
                Output::Discarded => {}
            }
        }
        // The clock of a node without timers rests until its next input, so that such a system has finitely many states.
        let was_ticking = std::mem::replace(&mut live.is_ticking, has_timers);
        for (event, length) in self.clock_events() {
            let has_fired =
                matches!((&event, until), (Event::Tick, Until::Timer) | (Event::Skip, Until::Output));
            if !has_timers {
                out.cancel_timer(event);
            } else if has_fired || !was_ticking {
                out.set_timer(event, length);
            }
        }
    }

    fn serve(
        &self,
        live: &mut Live<S>,
        from: Address,
        id: Option<RpcId>,
        request: S::Request,
        out: &mut Outputs<Self>,
    ) {
        let (node, io) = (Rc::clone(&live.node), live.io.clone());
        let task = async move {
            let response = S::serve(node.wait().await, from, request).await;
            if let Some((id, response)) = id.zip(response) {
                io.port().push(|| Output::Send(from, Wire::Reply(id, Packed::new(&response))));
            }
        };
        self.run(live, Until::Idle, out, || drop(spawn_local(task)));
    }
}

/// The durable state of an async node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Stored<D> {
    restarts: u32,
    disk: Option<D>,
}

/// A running async node.
pub struct Live<S: Service> {
    /// Dropped before the executor, whose first task then drops the node within the runtime.
    node: Rc<SetOnce<S::Node>>,
    io: Io<S>,
    executor: Executor,
    /// Whether the events of the clock are pending.
    is_ticking: bool,
}

impl<S: Service> fmt::Debug for Live<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Live").field("io", &self.io).finish_non_exhaustive()
    }
}

impl<S: Service> Foreign for Async<S> {
    type Live = Live<S>;
    type View = S::View;
    type Message = Wire<S::Request, S::Response>;
    type Timer = Event<S::Call>;
    type Disk = Stored<S::Disk>;

    fn start(&self, stored: Option<Self::Disk>, out: &mut Outputs<Self>) -> Live<S> {
        let stored = match stored {
            Some(Stored { restarts, disk }) => Stored { restarts: restarts + 1, disk },
            None => Stored { restarts: 0, disk: None },
        };
        out.persist(&stored);
        let io = Io::<S>::new(stored.restarts, out.seed());
        let executor = Executor::new(out.seed(), io.has_output());
        let mut live = Live { node: Rc::default(), io: io.clone(), executor, is_ticking: false };
        let (node, service) = (Rc::clone(&live.node), Arc::clone(&self.service));
        let task = async move {
            let _only_here = node.set(service.start(io, stored.disk).await);
            std::future::pending::<()>().await;
        };
        self.run(&mut live, Until::Idle, out, || drop(spawn_local(task)));
        live
    }

    fn on_message(&self, live: &mut Live<S>, from: Address, wire: &Self::Message, out: &mut Outputs<Self>) {
        match wire {
            Wire::Message(body) => self.serve(live, from, None, body.unpack(), out),
            Wire::Request(id, body) => self.serve(live, from, Some(*id), body.unpack(), out),
            Wire::Reply(id, body) => {
                let caller = live.io.port().rpcs.remove(&(from, *id));
                match caller.filter(|caller| !caller.is_closed()) {
                    Some(caller) => self.run(live, Until::Idle, out, || drop(caller.send(body.unpack()))),
                    None => out.unchanged(),
                }
            }
        }
    }

    fn on_timer(&self, live: &mut Live<S>, event: &Self::Timer, out: &mut Outputs<Self>) {
        match event {
            Event::Call(call) => {
                let (node, call) = (Rc::clone(&live.node), call.clone());
                let task = async move { S::call(node.wait().await, call).await };
                self.run(live, Until::Idle, out, || drop(spawn_local(task)));
            }
            Event::Disconnect(peer) => {
                let broken: Vec<_> = live.io.port().rpcs.extract_if(.., |(to, _), _| to == peer).collect();
                if broken.iter().all(|(_, caller)| caller.is_closed()) {
                    return out.unchanged();
                }
                self.run(live, Until::Idle, out, || drop(broken));
            }
            Event::Tick => self.run(live, Until::Timer, out, || ()),
            Event::Skip => self.run(live, Until::Output, out, || ()),
            Event::Resume(id) => {
                let paused = live.io.port().pauses.remove(id);
                self.run(live, Until::Idle, out, || drop(paused));
            }
        }
    }

    fn view(&self, live: &Live<S>) -> S::View {
        // So that it reads the node's clock.
        let _context = live.executor.enter();
        live.node.get().map(S::view).unwrap_or_default()
    }

    fn seeds(&self) -> u32 {
        self.seeds
    }

    fn is_costly_to_replay(&self) -> bool {
        true
    }

    fn object_bytes(&self) -> usize {
        // A runtime with a few dozen tasks.
        256 << 10
    }
}
