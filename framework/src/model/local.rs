//! The state of a single node, and the effect of one event on it.

mod bytes;
mod offers;

use std::fmt;
use std::sync::Arc;

use crate::address::Address;
use crate::context::Durable;
use crate::encoding::EncodeError;
use crate::model::any_node::{AnyEffect, AnyNode, Effects};
use crate::model::crash::{CrashPoint, CrashPoints};
use crate::model::timers::{PendingTimer, TimerQueue};
use crate::model::transition::{Stimulus, Transition};
use crate::payload::Payload;
use offers::Choosing;
pub use offers::within_budget;

/// A node with its timer queue and its durable state: everything that an event at this node reads and changes.
#[derive(Clone)]
pub struct Local {
    /// The node. While it is down, the node as it was first made.
    pub node: Box<dyn AnyNode>,
    /// Its pending timers.
    pub timers: TimerQueue,
    /// The state that it last persisted.
    pub durable: Option<Durable>,
    /// Whether it runs. A node that has crashed or has not started does not.
    pub up: bool,
    made: Arc<dyn AnyNode>,
    /// The actions with a budget that have happened here, sorted, and how often.
    spent: Vec<(Payload, u32)>,
    choosing: Option<Arc<Choosing>>,
    /// Not part of its identity.
    cancelled: Vec<usize>,
    /// See [`ended`](Self::ended). Not part of its identity.
    ended: u64,
}

/// A message with its receiver, as a handler sent it.
pub type Sent = (Address, Payload);

/// What a step does outside its node; see [`Local::apply`].
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Applied {
    /// The messages that the node sent, in order.
    pub sent: Vec<Sent>,
    /// One more than the greatest [number](CrashPoints::point) of a point at which a crash can interrupt the handler; 0 if it has none.
    pub crash_points: usize,
    /// Whether a [`Transition::CrashIn`] has happened.
    pub is_interrupted: bool,
    /// The values of the timers that the handler cancelled or reset, whether or not they were pending.
    pub cancelled: Vec<Payload>,
}

/// The reason why an event is not [enabled](super::enabled()).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refusal<'a> {
    /// The node is down.
    Down,
    /// The node is up, so it cannot restart.
    Up,
    /// A handler waits for a choice.
    Choosing,
    /// The timer is not pending, the action is not enabled, or the option is not offered.
    NotPending,
    /// This timer is certain to fire first.
    WaitsFor(&'a PendingTimer),
    /// The node's timers are switched off.
    TimersOff,
    /// The budget that the action shares with other nodes is spent.
    OverBudget,
    /// The message is not in the network.
    NotSent,
    /// The message's link is switched off.
    Disconnected,
    /// An earlier message of the link must arrive first.
    OutOfOrder,
    /// The node may not crash, or no crash or restart is left.
    NoFaultLeft,
    /// The crash interrupts something that is not a handler.
    NoHandler,
    /// A lease is overdue by then, and has to expire first.
    Untimely,
}

/// The effects of a handler whose node is not saved yet; see [`Local::handle_unsaved`].
#[derive(Debug)]
pub struct Unsaved {
    /// The messages that the node sent, in order.
    pub sent: Vec<Sent>,
    /// The number of messages that it had sent when it first persisted something, if it did. These do not have to wait
    /// until that is saved; all others do.
    pub persisted: Option<usize>,
}

impl Local {
    /// A node that is about to start: [`Stimulus::Init`] comes first.
    pub fn new(node: Box<dyn AnyNode>) -> Self {
        let made = Arc::from(node.boxed());
        Self {
            node,
            timers: TimerQueue::default(),
            durable: None,
            up: true,
            made,
            spent: Vec::new(),
            choosing: None,
            cancelled: Vec::new(),
            ended: 0,
        }
    }

    /// A node that is down: [`Stimulus::Restart`] starts it.
    pub fn new_down(node: Box<dyn AnyNode>) -> Self {
        Self { up: false, ..Self::new(node) }
    }

    /// The same with another node, usually a copy made by [`AnyNode::rebuild`].
    #[must_use]
    pub fn with_node(&self, node: Box<dyn AnyNode>) -> Self {
        let copy = self.replaced(node, self.timers.clone(), self.durable.clone(), self.up);
        Self { spent: self.spent.clone(), choosing: self.choosing.clone(), ..copy }
    }

    /// A node in the place of this one, which loses the same as this one in a crash.
    pub(crate) fn replaced(
        &self,
        node: Box<dyn AnyNode>,
        timers: TimerQueue,
        durable: Option<Durable>,
        up: bool,
    ) -> Self {
        let made = Arc::clone(&self.made);
        Self {
            node,
            timers,
            durable,
            up,
            made,
            spent: Vec::new(),
            choosing: None,
            cancelled: Vec::new(),
            ended: 0,
        }
    }

    /// The places in the queue of the timers that the last event cancelled, for callers that keep deadlines. Each place counts after
    /// the removal of those before it, and of the timer that fired.
    pub fn cancelled(&self) -> &[usize] {
        &self.cancelled
    }

    /// The leases and waits that the last event fired, cancelled or lost, as a bit set over the first 64 that were
    /// [pending](TimerQueue::timed) before it. The others are now the first in the queue. Comparing queues would miss a reset.
    pub fn ended(&self) -> u64 {
        self.ended
    }

    /// Notes that the timer at a place, which is older than the running handler, is about to leave the queue.
    fn end(&mut self, place: usize) {
        let is_timed = |pending: &&PendingTimer| pending.length.timed().is_some();
        let timers = self.timers.timers();
        if is_timed(&&timers[place]) {
            let mut remaining = (0..u64::BITS).map(|bit| 1 << bit).filter(|bit| self.ended & bit == 0);
            self.ended |= remaining.nth(timers[..place].iter().filter(is_timed).count()).unwrap_or(0);
        }
    }

    /// Checks that the node accepts an input now. This is the part of [`enabled`](super::enabled()) that needs only the node.
    ///
    /// # Errors
    ///
    /// With the reason why it does not.
    pub fn admits(&self, input: Stimulus<'_>) -> Result<(), Refusal<'_>> {
        let place = || self.timers.as_slice().iter().position(|entry| Stimulus::from(entry) == input);
        match input {
            Stimulus::Restart if self.up => Err(Refusal::Up),
            Stimulus::Restart => Ok(()),
            _ if !self.up => Err(Refusal::Down),
            Stimulus::Init | Stimulus::Message { .. } if self.is_choosing() => Err(Refusal::Choosing),
            Stimulus::Init | Stimulus::Message { .. } => Ok(()),
            Stimulus::Action(_) | Stimulus::Choice(_) => place().map(drop).ok_or(Refusal::NotPending),
            Stimulus::Timer(_) => match place() {
                None => Err(Refusal::NotPending),
                Some(_) if self.is_choosing() => Err(Refusal::Choosing),
                Some(place) => {
                    self.timers.blocker(place).map_or(Ok(()), |first| Err(Refusal::WaitsFor(first)))
                }
            },
        }
    }

    /// Takes one step in place.
    ///
    /// As in a deployment, messages to other nodes and the durable state are decoded from their bytes, so they lose the fields that
    /// serde skips. A timer that fires is removed, so a handler that sets an equal timer again moves it to the end. A node that is down
    /// handles only a restart, and one that is up ignores restarts.
    ///
    /// If a handler does not have the point of a crash, nothing happens. A crash in the start of a node that is up replaces its `init`, so
    /// it must be the node's first step.
    ///
    /// # Errors
    ///
    /// When something the handler sent, set or persisted has no canonical bytes. The node may have changed.
    ///
    /// # Panics
    ///
    /// Panics when the handler does.
    pub fn apply(&mut self, address: Address, transition: Transition<'_>) -> Result<Applied, EncodeError> {
        self.apply_among(address, transition, CrashPoints::All)
    }

    /// As [`apply`](Self::apply), if handlers have only these crash points.
    ///
    /// # Errors
    ///
    /// As [`apply`](Self::apply).
    pub fn apply_among(
        &mut self,
        address: Address,
        transition: Transition<'_>,
        points: CrashPoints,
    ) -> Result<Applied, EncodeError> {
        let applied = self.apply_lazily(address, transition, points)?;
        self.read_back()?;
        Ok(applied)
    }

    /// As [`apply_among`](Self::apply_among), but the durable state is decoded only by a crash. That suits a single run, in which a long log is
    /// persisted by almost every handler. Until then, [`encode`](Self::encode) may confuse durable states that cannot be decoded.
    ///
    /// # Errors
    ///
    /// As [`apply`](Self::apply).
    pub fn apply_lazily(
        &mut self,
        address: Address,
        transition: Transition<'_>,
        points: CrashPoints,
    ) -> Result<Applied, EncodeError> {
        self.cancelled.clear();
        self.ended = 0;
        match transition {
            Transition::Handle(input) => self.run_until(address, input, points, None),
            Transition::Crash if self.up => self.crash().map(|()| Applied::default()),
            Transition::Crash | Transition::Stutter => Ok(Applied::default()),
            Transition::CrashIn { input, before } => {
                let (mut handled, input) = match input {
                    Stimulus::Init | Stimulus::Restart if self.up => (self.unstarted(), Stimulus::Init),
                    _ => (self.clone(), input),
                };
                let applied = handled.run_until(address, input, points, Some(before))?;
                if !applied.is_interrupted {
                    return Ok(Applied::default());
                }
                handled.crash()?;
                // The copy that repeats `init` never had the leases and waits of the whole `init`.
                if self.timers.timed().next().is_some() {
                    handled.ended = u64::MAX;
                }
                *self = handled;
                Ok(applied)
            }
        }
    }

    /// Whether both are equal, apart from the order of their timers.
    #[doc(hidden)]
    pub fn is_same_up_to_timer_order(&self, other: &Self) -> bool {
        let (own, others) = (self.timers.as_slice(), other.timers.as_slice());
        let count =
            |timers: &[PendingTimer], timer: &PendingTimer| timers.iter().filter(|it| *it == timer).count();
        if own.len() != others.len() || own.iter().any(|timer| count(own, timer) != count(others, timer)) {
            return false;
        }

        let reordered = Self { timers: other.timers.clone(), ..self.clone() };
        reordered.encode().is_ok_and(|bytes| other.encode() == Ok(bytes))
    }

    /// The node before its `init`.
    #[must_use]
    pub fn unstarted(&self) -> Self {
        self.replaced(self.made.boxed(), TimerQueue::default(), None, true)
    }

    /// Replaces the durable state by what a disk would return.
    fn read_back(&mut self) -> Result<(), EncodeError> {
        self.durable = self.durable.take().map(Payload::through_bytes).transpose()?;
        Ok(())
    }

    /// Runs a handler and applies its effects, up to `stop` if that is one of its crash points.
    fn run_until(
        &mut self,
        address: Address,
        input: Stimulus<'_>,
        points: CrashPoints,
        stop: Option<CrashPoint>,
    ) -> Result<Applied, EncodeError> {
        let effects = self.run(address, input)?;
        let mut applied = Applied::default();
        let mut old_timers = self.timers.timers().len();
        let mut persists = 0;
        let mut has_saved = false;

        let crashes_at = |point: CrashPoint, applied: &mut Applied| {
            let Some(number) = points.number(point) else { return false };
            applied.is_interrupted = stop == Some(point);
            applied.crash_points =
                if applied.is_interrupted { 0 } else { applied.crash_points.max(number + 1) };
            applied.is_interrupted
        };

        for effect in effects {
            match effect {
                AnyEffect::Send { to, mut message } => {
                    if crashes_at(CrashPoint::Send(applied.sent.len()), &mut applied) {
                        return Ok(applied);
                    }
                    message.encode_message()?;
                    if to != address {
                        message = message.through_bytes()?;
                    }
                    applied.sent.push((to, message));
                }
                AnyEffect::SetTimer { timer, length } if length.is_cancel() => {
                    self.cancel_timer(&timer, &mut old_timers);
                    applied.cancelled.push(timer);
                }
                AnyEffect::SetTimer { timer, length } => self.timers.set(PendingTimer { timer, length }),
                AnyEffect::Persist(durable) => {
                    durable.encoded()?;
                    let changes = !self.has_saved(&durable)?;
                    // No state precedes `init`, so no crash before it can stand in for one before its first write.
                    let has_begun = has_saved || !applied.sent.is_empty() || input == Stimulus::Init;
                    let is_point = points == CrashPoints::All || changes && has_begun;
                    if is_point && crashes_at(CrashPoint::Persist(persists), &mut applied) {
                        return Ok(applied);
                    }

                    persists += 1;
                    if changes {
                        has_saved = true;
                        self.durable = Some(durable);
                    }
                }
            }
        }
        self.timers.order_from(old_timers);
        Ok(applied)
    }

    /// Whether a disk that has the durable state already has this one.
    fn has_saved(&mut self, state: &Durable) -> Result<bool, EncodeError> {
        if self.durable.as_ref().is_none_or(|saved| saved.bytes() != state.bytes()) {
            return Ok(false);
        }
        self.read_back()?;
        Ok(self.durable.as_ref().is_some_and(|saved| saved.undecodable().is_none() || saved == state))
    }

    /// As [`apply`](Self::apply), also for a [`Stimulus`]; returns the messages that the node sent, in order.
    ///
    /// # Errors
    ///
    /// As [`apply`](Self::apply).
    pub fn handle<'a>(
        &mut self,
        address: Address,
        step: impl Into<Transition<'a>>,
    ) -> Result<Vec<Sent>, EncodeError> {
        self.apply(address, step.into()).map(|applied| applied.sent)
    }

    /// As [`handle`](Self::handle), for a deployment: the state that the node persists is neither encoded nor compared with
    /// the one before. It is in [`durable`](Self::durable), and the caller saves it before it sends the messages that need
    /// it; [`DurableEncoder`](crate::testing::DurableEncoder) shows how. Timers stay in the order of their statements, because
    /// recorded runs name them by place.
    ///
    /// # Errors
    ///
    /// When something the handler sent to others or set has no canonical bytes. The node may have changed. Only the first
    /// 4 MiB of a message are checked: a larger one is [not encoded](Payload::is_encoded) yet.
    ///
    /// # Panics
    ///
    /// Panics when the handler does.
    pub fn handle_unsaved<'a>(
        &mut self,
        address: Address,
        step: impl Into<Transition<'a>>,
    ) -> Result<Unsaved, EncodeError> {
        match step.into() {
            Transition::Handle(input) => Ok(self.run_unsaved(address, input)?.0),
            crash => Ok(Unsaved { sent: self.handle(address, crash)?, persisted: None }),
        }
    }

    /// Runs a handler as [`apply`](Self::apply) does, but neither encodes, compares nor decodes what it persists and sends. This is the
    /// step of a random walk, which samples its checks: the caller passes messages [through their bytes](Payload::through_bytes).
    ///
    /// # Errors
    ///
    /// As [`handle_unsaved`](Self::handle_unsaved).
    pub fn apply_unsaved(&mut self, address: Address, input: Stimulus<'_>) -> Result<Unsaved, EncodeError> {
        let (unsaved, old_timers) = self.run_unsaved(address, input)?;
        self.timers.order_from(old_timers);
        Ok(unsaved)
    }

    /// Returns the timers that a handler sets, in the order of its statements, including those that it cancels again.
    #[doc(hidden)]
    pub fn timers_set(&self, address: Address, transition: Transition<'_>) -> Vec<Payload> {
        let Transition::Handle(input) = transition else { return Vec::new() };
        let effects = self.clone().run(address, input).unwrap_or_default();
        let timer = |effect| match effect {
            AnyEffect::SetTimer { timer, length } if !length.is_cancel() => Some(timer),
            _ => None,
        };
        effects.into_iter().filter_map(timer).collect()
    }

    /// Also returns the number of pending timers that are older than the handler.
    fn run_unsaved(
        &mut self,
        address: Address,
        input: Stimulus<'_>,
    ) -> Result<(Unsaved, usize), EncodeError> {
        self.cancelled.clear();
        self.ended = 0;
        let effects = self.run(address, input)?;
        let (mut unsaved, mut old_timers) =
            (Unsaved { sent: Vec::new(), persisted: None }, self.timers.timers().len());
        for effect in effects {
            match effect {
                AnyEffect::Send { to, message } => {
                    // A process hands over what it sends to itself as it is, and streams a large message from another thread.
                    if to != address {
                        message.encode_unless_large()?;
                    }
                    unsaved.sent.push((to, message));
                }
                AnyEffect::SetTimer { timer, length } if length.is_cancel() => {
                    self.cancel_timer(&timer, &mut old_timers)
                }
                AnyEffect::SetTimer { timer, length } => self.timers.set(PendingTimer { timer, length }),
                AnyEffect::Persist(durable) => {
                    unsaved.persisted.get_or_insert(unsaved.sent.len());
                    self.durable = Some(durable);
                }
            }
        }
        Ok((unsaved, old_timers))
    }

    /// Cancels timers, and keeps count of those that are older than the handler.
    fn cancel_timer(&mut self, value: &Payload, old_timers: &mut usize) {
        for place in (0..self.timers.timers().len()).rev() {
            if self.timers.as_slice()[place].timer == *value {
                self.cancelled.push(place);
                if place < *old_timers {
                    self.end(place);
                    *old_timers -= 1;
                }
            }
        }
        self.timers.cancel(value);
    }

    /// Runs the handler of an input, unless the node ignores it. The effects that it returns are not in force yet.
    fn run(&mut self, address: Address, input: Stimulus<'_>) -> Effects {
        if self.up == matches!(input, Stimulus::Restart) {
            Ok(Vec::new())
        } else if self.actions().is_empty() && !self.node.may_choose() {
            self.call(address, input)
        } else {
            self.run_with_offers(address, input)
        }
    }

    fn call(&mut self, address: Address, input: Stimulus<'_>) -> Effects {
        match input {
            Stimulus::Init => self.node.init(address),
            Stimulus::Restart => {
                self.up = true;
                self.node.recover(address, self.durable.clone())
            }
            Stimulus::Message { from, message } => self.node.on_message(address, from, message),
            Stimulus::Timer(pending) => {
                let effects = self.node.on_timer(address, &pending.timer)?;
                if pending.length.timed().is_some()
                    && let Some(place) = self.timers.timers().iter().position(|other| other == pending)
                {
                    self.end(place);
                }
                self.timers.remove(pending);
                Ok(effects)
            }
            Stimulus::Action(value) => self.node.on_timer(address, value),
            // An option has no handler of its own: it resumes that of the open choice.
            Stimulus::Choice(_) => Ok(Vec::new()),
        }
    }

    /// Loses everything but the durable state and the spent budgets.
    fn crash(&mut self) -> Result<(), EncodeError> {
        self.node = self.node.crashed().unwrap_or_else(|| self.made.boxed());
        if self.timers.timed().next().is_some() {
            self.ended = u64::MAX;
        }
        self.timers.clear();
        self.choosing = None;
        self.up = false;
        self.read_back()
    }
}

impl fmt::Debug for Local {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Local")
            .field("node", &self.node)
            .field("timers", &self.timers)
            .field("durable", &self.durable)
            .field("up", &self.up)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::{Context, Node};

    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Counter {
        count: u32,
    }

    impl Node for Counter {
        type Message = u32;
        type Timer = String;

        fn on_message(&mut self, _: Address, by: u32, ctx: &mut Context<u32, String>) {
            self.count += by;
            ctx.set_timer(format!("after {by}"), Duration::from_millis(5)..=Duration::MAX);
            ctx.set_wait(format!("after {by}"), Duration::from_millis(5));
            ctx.set_lease(format!("until {by}"), Duration::from_millis(7));
            ctx.persist(self.count);
        }
    }

    #[test]
    fn a_node_comes_back_from_its_bytes() {
        let new = Local::new(Box::new(Counter::default()));
        let (own, client) = (Address::server(1), Address::client(1));
        let mut local = new.clone();
        let check = |local: &Local| {
            let bytes = local.encode().unwrap();
            let rebuilt = new.rebuild(&bytes).unwrap();
            assert_eq!(rebuilt.encode().as_ref(), Ok(&bytes));
            assert_eq!((rebuilt.up, &rebuilt.timers), (local.up, &local.timers));
            for len in 0..bytes.len() {
                assert!(new.rebuild(&bytes[..len]).is_err(), "{len} of {bytes:?}");
            }
        };
        check(&local);
        for by in [3, 4] {
            let message = Payload::new(by).unwrap();
            local.handle(own, Stimulus::Message { from: client, message: &message }).unwrap();
            check(&local);
        }
        local.handle(own, Transition::Crash).unwrap();
        check(&local);
    }

    /// The same effects, whether they are encoded or not.
    #[test]
    fn unsaved_effects_are_the_same() {
        let message = Payload::new(3_u32).unwrap();
        let stimulus = Stimulus::Message { from: Address::client(1), message: &message };
        let (own, mut saved) = (Address::server(1), Local::new(Box::new(Counter::default())));
        let mut unsaved = saved.clone();
        saved.handle(own, stimulus).unwrap();
        assert_eq!(unsaved.handle_unsaved(own, stimulus).unwrap().persisted, Some(0));
        assert_eq!(unsaved.encode(), saved.encode());
    }
}
