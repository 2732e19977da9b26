//! A running node: turns events into tasks and wake-ups, and the node's outputs into effects.

use std::fmt;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use crate::foreign::{Foreign, Outputs, Packed, Void};
use framework::Address;
use framework::testing::{Action, Call, Payload};
use serde::{Deserialize, Serialize};
use tokio::sync::SetOnce;

use crate::asynchronous::clock::{Clock, millis};
use crate::asynchronous::executor::{Executor, NoTimer, Options, Until, lock, spawn};
use crate::asynchronous::gaps::Seen;
use crate::asynchronous::io::{Io, Output};
use crate::asynchronous::node::Async;
use crate::asynchronous::service::Service;
use crate::asynchronous::wire::{Event, RpcId, Wire};

/// The lengths of slow work, and of the wait of a queued input.
const PAUSE: RangeInclusive<Duration> = millis(1, 150);
const BACKLOG: RangeInclusive<Duration> = millis(1, 5);

/// The time from one start of a node to the next, as long as the node cannot tell the time of its crash.
const LIFETIME: Duration = Duration::from_secs(24 * 3600);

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
    /// The inputs that wait for [`Event::Poll`], if inputs queue.
    backlog: Option<Vec<Box<dyn FnOnce()>>>,
    io: Io<S>,
    executor: Executor,
    /// The time of its start.
    began: Duration,
    /// Whether the events of the clock are pending, unless it has come to rest since.
    is_ticking: bool,
    /// Whether [`Event::Blocking`] is pending.
    is_blocking: bool,
}

impl<S: Service> fmt::Debug for Live<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Live").field("io", &self.io).finish_non_exhaustive()
    }
}

impl<S: Service> Async<S> {
    /// Gives the node an input, now or when its backlog is polled.
    fn input(&self, live: &mut Live<S>, out: &mut Outputs<Self>, input: impl FnOnce() + 'static) {
        match &mut live.backlog {
            None => live.executor.give(input),
            Some(backlog) => {
                if backlog.is_empty() {
                    out.set_timer(Event::Poll, BACKLOG);
                }
                backlog.push(Box::new(input));
            }
        }
        self.finish(live, out);
    }

    /// Starts the clock, since the node may have new timers, and passes its outputs on.
    fn finish(&self, live: &mut Live<S>, out: &mut Outputs<Self>) {
        if !std::mem::replace(&mut live.is_ticking, true) || out.was_resting() {
            self.end_rest(out);
            self.offer_skip(out);
            self.offer_tick(out);
        }
        self.flush(live, out);
    }

    fn flush(&self, live: &mut Live<S>, out: &mut Outputs<Self>) {
        let is_replay = out.is_replay();
        let note = |seen| _ = is_replay || lock(&self.seen).insert(seen);
        if live.executor.closures() > 0 && !std::mem::replace(&mut live.is_blocking, true) {
            out.set_timer(Event::Blocking, PAUSE);
            note(Seen::Closure);
        }
        let port = &mut *live.io.port();
        port.handlers.retain(|(_, handler)| !handler.is_finished());
        port.handlers.iter().for_each(|(peer, _)| note(Seen::Handler(*peer)));
        for output in port.outputs.drain(..) {
            match output {
                Output::Send(to, wire) => {
                    if let Wire::Request(..) = wire {
                        note(Seen::Rpc(to));
                    }
                    out.send(to, wire);
                }
                Output::Persist(disk, place) => {
                    out.persist(&Stored { restarts: port.restarts, disk: Some(disk) });
                    out.locate(Call::Persist, place);
                }
                Output::Pause(id, place) => {
                    out.set_timer(Event::Resume(id), PAUSE);
                    out.locate(Call::SetTimer, place);
                }
                Output::Discarded => {}
            }
        }
        if self.has_clock() && !is_replay {
            out.set_clock(live.began + live.executor.uptime());
        }
    }

    /// Advances the clock. If the node runs out of timers, the call is void, since the clock has then gone too far.
    fn wait(&self, live: &mut Live<S>, until: Until, out: &mut Outputs<Self>) {
        match live.executor.wait(until) {
            Ok(()) => {
                match until {
                    Until::Timer => self.offer_tick(out),
                    Until::Output => self.offer_skip(out),
                    Until::Idle | Until::Elapsed(_) => {}
                }
                self.finish(live, out);
            }
            Err(NoTimer { has_ticked: true }) => {
                self.offer_skip(out);
                out.cancel_timer(Event::Tick);
                out.void(Void::Instead(Payload::late(Event::<S::Call>::Tick)));
            }
            Err(NoTimer { has_ticked: false }) => {
                self.end_rest(out);
                self.begin_rest(out);
                out.void(Void::Rest);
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
        let io = live.io.clone();
        self.input(live, out, move || {
            let handler = spawn(task);
            io.port().handlers.extend(id.map(|_| (from, handler)));
        });
    }

    /// Fails the node's RPCs to a peer, and drops its handlers of that peer's RPCs.
    fn disconnect(&self, live: &mut Live<S>, peer: Address, out: &mut Outputs<Self>) {
        let mut port = live.io.port();
        let broken: Vec<_> = port.rpcs.extract_if(.., |(to, _), _| *to == peer).collect();
        let handlers: Vec<_> = port.handlers.extract_if(.., |(from, _)| *from == peer).collect();
        drop(port);
        if handlers.is_empty() && broken.iter().all(|(_, caller)| caller.is_closed()) {
            return out.unchanged();
        }
        self.input(live, out, move || {
            drop(broken);
            handlers.iter().for_each(|(_, handler)| handler.abort());
        });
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
        let began = out.restart_time().unwrap_or(LIFETIME * stored.restarts);
        crate::isolation::advance_to(began);
        if stored.restarts > 0 && self.is_isolated() && !out.is_replay() {
            lock(&self.seen).insert(Seen::Restart { is_timed: out.restart_time().is_some() });
        }
        let io = Io::<S>::new(stored.restarts, out.seed());
        io.port().is_replay = out.is_replay();
        let options = Options { is_clock_running: self.has_clock(), tolerates_panics: self.tolerates_panics };
        let mut live = Live {
            node: Rc::default(),
            backlog: self.queues(out.seed()).then(Vec::new),
            executor: Executor::new(out.seed(), options, Arc::clone(&self.sets_clock), io.has_output()),
            io: io.clone(),
            began,
            is_ticking: false,
            is_blocking: false,
        };
        let (node, service) = (Rc::clone(&live.node), Arc::clone(&self.service));
        let task = async move {
            let _only_here = node.set(service.start(io, stored.disk).await);
            std::future::pending::<()>().await;
        };
        live.executor.give(|| drop(spawn(task)));
        self.finish(&mut live, out);
        live
    }

    fn on_message(&self, live: &mut Live<S>, from: Address, wire: &Self::Message, out: &mut Outputs<Self>) {
        live.io.port().is_replay = out.is_replay();
        match wire {
            Wire::Message(body) => self.serve(live, from, None, body.unpack(), out),
            Wire::Request(id, body) => self.serve(live, from, Some(*id), body.unpack(), out),
            Wire::Reply(id, body) => {
                let caller = live.io.port().rpcs.remove(&(from, *id));
                let Some(caller) = caller.filter(|caller| !caller.is_closed()) else {
                    return out.unchanged();
                };
                let response = body.unpack();
                self.input(live, out, || drop(caller.send(response)));
            }
        }
    }

    fn on_timer(&self, live: &mut Live<S>, event: &Self::Timer, out: &mut Outputs<Self>) {
        live.io.port().is_replay = out.is_replay();
        match event {
            Event::Call(call) => {
                let (node, call) = (Rc::clone(&live.node), call.clone());
                let task = async move { S::call(node.wait().await, call).await };
                self.input(live, out, || drop(spawn(task)));
            }
            Event::Disconnect(peer) => self.disconnect(live, *peer, out),
            Event::Tick => self.wait(live, Until::Timer, out),
            Event::Skip => self.wait(live, Until::Output, out),
            Event::Elapse(time) => self.wait(live, Until::Elapsed(*time), out),
            Event::Idle(time) => {
                let _needs_no_timer = live.executor.wait(Until::Elapsed(*time));
                live.is_ticking = false;
                self.end_rest(out);
                self.flush(live, out);
            }
            Event::Resume(id) => {
                let waiter = live.io.port().resume(*id);
                self.input(live, out, || drop(waiter));
            }
            Event::Blocking => {
                live.is_blocking = false;
                live.executor.run_closure(&self.was_stuck);
                live.executor.give(|| ());
                self.finish(live, out);
            }
            Event::Poll => {
                let backlog = live.backlog.iter_mut().flat_map(|backlog| backlog.drain(..));
                live.executor.give(|| backlog.for_each(|input| input()));
                self.finish(live, out);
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

    fn wants_isolation(&self) -> bool {
        self.wants_isolation
    }

    fn has_clock(&self) -> bool {
        self.clock != Clock::Stopped
    }

    fn is_async(&self) -> bool {
        true
    }

    fn unmodeled(&self, actions: &[Action]) -> Vec<String> {
        self.gaps(actions)
    }
}
