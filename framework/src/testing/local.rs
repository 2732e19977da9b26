//! The state of a single node, and the effect of one event on it.

mod offers;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::address::Address;
use crate::context::Durable;
use crate::encoding::{DecodeError, EncodeError};
use crate::payload::Payload;
use crate::testing::any_node::{AnyEffect, AnyNode, Effects};
use crate::testing::workload::NextCommand;
use crate::timer::{PendingTimer, TimerQueue};
use offers::Choosing;
pub use offers::within_budget;

/// An event as its node sees it.
#[derive(Clone, Copy, Debug)]
pub enum Stimulus<'a> {
    /// It starts.
    Init,
    /// A message arrives.
    Message {
        /// The sender.
        from: Address,
        /// The message.
        message: &'a Payload,
    },
    /// A timer fires.
    Timer(&'a PendingTimer),
    /// It crashes, between handlers or in one.
    Crash(Option<During<'a>>),
    /// It starts again.
    Restart,
}

/// A handler that a crash interrupts; see [`Interrupted`](crate::testing::Interrupted).
#[derive(Clone, Copy, Debug)]
pub struct During<'a> {
    /// The event that is handled: [`Stimulus::Message`] or [`Stimulus::Timer`].
    pub stimulus: &'a Stimulus<'a>,
    /// The first call of [`Context::persist`](crate::Context::persist) that does not happen any more, from 0.
    pub persist: usize,
}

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
}

/// A message with its receiver, as a handler sent it.
pub type Sent = (Address, Payload);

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
        Self { node, timers, durable, up, made, spent: Vec::new(), choosing: None, cancelled: Vec::new() }
    }

    /// The places in the queue of the timers that the last event cancelled, for callers that keep deadlines. Each place counts after
    /// the removal of those before it, and of the timer that fired.
    pub fn cancelled(&self) -> &[usize] {
        &self.cancelled
    }

    /// Handles one event and returns the messages that the node sent, in order.
    ///
    /// A timer that fires is removed, so a handler that sets an equal timer again moves it to the end.
    /// A node that is down handles only a restart, and one that is up ignores restarts. A crash in a handler that does
    /// not persist so often does not happen.
    ///
    /// # Errors
    ///
    /// When something the handler sent, set or persisted has no canonical bytes. The node may have changed.
    ///
    /// # Panics
    ///
    /// Panics when the handler does.
    pub fn handle(&mut self, address: Address, stimulus: Stimulus<'_>) -> Result<Vec<Sent>, EncodeError> {
        self.handle_and_count(address, stimulus).map(|(sent, _)| sent)
    }

    /// As [`handle`](Self::handle). Also returns how many of the handler's calls of persist, from the first, have to be
    /// considered as points where a crash makes a difference: one more than the number of the last before which
    /// something was sent or saved. So it is 0 for a handler that saves before it sends.
    ///
    /// # Errors
    ///
    /// As [`handle`](Self::handle).
    pub fn handle_and_count(
        &mut self,
        address: Address,
        stimulus: Stimulus<'_>,
    ) -> Result<(Vec<Sent>, usize), EncodeError> {
        if let Stimulus::Crash(Some(during)) = stimulus {
            return self.crash_during(address, during).map(|sent| (sent, 0));
        }
        let effects = self.run(address, stimulus)?;
        let mut sent = Vec::new();
        let (mut persists, mut interruptions) = (0, 0);
        let mut saved = false;
        for effect in effects {
            match effect {
                AnyEffect::Send { to, message } => {
                    message.encoded()?;
                    sent.push((to, message));
                }
                AnyEffect::SetTimer { timer, length } => self.set_timer(PendingTimer { timer, length }),
                AnyEffect::Persist(durable) => {
                    persists += 1;
                    durable.encoded()?;
                    if !is_saved(self.durable.as_ref(), &durable) {
                        if saved || !sent.is_empty() {
                            interruptions = persists;
                        }
                        saved = true;
                        self.durable = Some(durable);
                    }
                }
            }
        }
        Ok((sent, interruptions))
    }

    /// As [`handle`](Self::handle), for a deployment: the state that the node persists is neither encoded nor compared with
    /// the one before. It is in [`durable`](Self::durable), and the caller saves it before it sends the messages that need
    /// it; [`DurableEncoder`](crate::testing::DurableEncoder) shows how.
    ///
    /// # Errors
    ///
    /// When something the handler sent to others or set has no canonical bytes. The node may have changed. Only the first
    /// 4 MiB of a message are checked: a larger one is [not encoded](Payload::is_encoded) yet.
    ///
    /// # Panics
    ///
    /// Panics when the handler does.
    pub fn handle_unsaved(
        &mut self,
        address: Address,
        stimulus: Stimulus<'_>,
    ) -> Result<Unsaved, EncodeError> {
        if let Stimulus::Crash(Some(during)) = stimulus {
            return Ok(Unsaved { sent: self.crash_during(address, during)?, persisted: None });
        }
        let mut unsaved = Unsaved { sent: Vec::new(), persisted: None };
        for effect in self.run(address, stimulus)? {
            match effect {
                AnyEffect::Send { to, message } => unsaved.sent.push((to, message)),
                AnyEffect::SetTimer { timer, length } => self.set_timer(PendingTimer { timer, length }),
                AnyEffect::Persist(durable) => {
                    unsaved.persisted.get_or_insert(unsaved.sent.len());
                    self.durable = Some(durable);
                }
            }
        }
        Ok(unsaved)
    }

    fn set_timer(&mut self, pending: PendingTimer) {
        if pending.length.is_cancel() {
            let timers = self.timers.timers();
            self.cancelled
                .extend((0..timers.len()).rev().filter(|place| timers[*place].timer == pending.timer));
        }
        self.timers.set(pending);
    }

    /// Runs the handler of an event, if there is one. The effects that it returns are not in force yet.
    fn run(&mut self, address: Address, stimulus: Stimulus<'_>) -> Effects {
        self.cancelled.clear();
        if self.up == matches!(stimulus, Stimulus::Restart) {
            return Ok(Vec::new());
        }
        if matches!(stimulus, Stimulus::Crash(_)) || (self.actions().is_empty() && !self.node.may_choose()) {
            self.call(address, stimulus)
        } else {
            self.run_with_offers(address, stimulus)
        }
    }

    fn call(&mut self, address: Address, stimulus: Stimulus<'_>) -> Effects {
        match stimulus {
            Stimulus::Init => self.node.init(address),
            Stimulus::Message { from, message } => self.node.on_message(address, from, message),
            Stimulus::Timer(pending) => {
                let effects = self.node.on_timer(address, &pending.timer)?;
                self.timers.remove(pending);
                Ok(effects)
            }
            Stimulus::Restart => {
                self.up = true;
                self.node.recover(address, self.durable.clone())
            }
            Stimulus::Crash(_) => {
                self.crash();
                Ok(Vec::new())
            }
        }
    }

    /// Loses everything but the durable state and the spent budgets.
    fn crash(&mut self) {
        self.node = self.made.boxed();
        self.timers.clear();
        self.choosing = None;
        self.up = false;
    }

    /// Handles an event up to some call of persist, and crashes there if that makes a difference: something was sent or
    /// saved before it, and the call would change what is saved. Otherwise nothing happens.
    fn crash_during(&mut self, address: Address, during: During<'_>) -> Result<Vec<Sent>, EncodeError> {
        if !self.up {
            return Ok(Vec::new());
        }
        let mut handled = self.clone();
        let effects = match during.stimulus {
            Stimulus::Message { .. } | Stimulus::Timer(_) => handled.run(address, *during.stimulus),
            Stimulus::Init | Stimulus::Crash(_) | Stimulus::Restart => return Ok(Vec::new()),
        }?;
        let mut sent = Vec::new();
        let mut persists = 0;
        for effect in effects {
            match effect {
                AnyEffect::Send { to, message } => {
                    message.encoded()?;
                    sent.push((to, message));
                }
                AnyEffect::SetTimer { .. } => {}
                AnyEffect::Persist(durable) if persists == during.persist => {
                    durable.encoded()?;
                    let changes = !is_saved(handled.durable.as_ref(), &durable);
                    let done = !sent.is_empty()
                        || handled.durable.as_ref().map(Payload::bytes)
                            != self.durable.as_ref().map(Payload::bytes);
                    if !changes || !done {
                        return Ok(Vec::new());
                    }
                    handled.crash();
                    *self = handled;
                    return Ok(sent);
                }
                AnyEffect::Persist(durable) => {
                    durable.encoded()?;
                    persists += 1;
                    handled.durable = Some(durable);
                }
            }
        }
        Ok(Vec::new())
    }

    /// The bytes that are the identity of this node, its timers and its durable state.
    ///
    /// # Errors
    ///
    /// When the node has no canonical bytes.
    pub fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        let mut out = Vec::with_capacity(64);
        self.encode_into(&mut out)?;
        Ok(out)
    }

    /// As [`encode`](Self::encode), into an empty vector whose memory is reused.
    ///
    /// # Errors
    ///
    /// When the node has no canonical bytes.
    pub fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        assert!(out.is_empty(), "the length of the node's own bytes is counted from the beginning");
        self.node.encode_into(out)?;
        self.encode_rest(out)
    }

    /// A node with its timers and its durable state, from the bytes that [`encode`](Self::encode) made of it; `self` is the
    /// node as it was first made. The type of a durable state is known only to the node that reads it.
    ///
    /// # Errors
    ///
    /// When the bytes are not those of such a node.
    pub fn rebuild(&self, bytes: &[u8]) -> Result<Self, DecodeError> {
        let error = || DecodeError::new::<Self>(bytes.len(), "they end too early, or too late");
        let (parts, node_len) = bytes.split_last_chunk().ok_or_else(error)?;
        let node_len = u32::from_le_bytes(*node_len) as usize;
        let (node, rest) = parts.split_at_checked(node_len).ok_or_else(error)?;
        let mut rest = Reader(rest);
        let mut local = self.replaced(self.made.rebuild(node)?, TimerQueue::default(), None, true);
        for _ in 0..rest.number().ok_or_else(error)? {
            local.timers.set(rest.timer(local.node.as_ref()).ok_or_else(error)??);
        }
        let offers =
            (rest.0.first() == Some(&offers::MARK)).then(|| rest.part().ok_or_else(error)).transpose()?;
        local.up = rest.0.first() != Some(&3);
        rest.0 = &rest.0[usize::from(!local.up)..];
        if rest.0 != [0] {
            let (_, durable) = rest.part().filter(|_| rest.0.is_empty()).ok_or_else(error)?;
            local.durable = Some(Payload::raw(durable.to_vec()));
        }
        if let Some((_, section)) = offers {
            let error = || DecodeError::new::<Self>(bytes.len(), "the node has other actions or choices");
            local.rebuild_offers(Reader(section)).ok_or_else(error)?;
        }
        Ok(local)
    }

    /// The part of [`encode`](Self::encode)'s bytes that is the node's own, from which
    /// [`AnyNode::rebuild`] makes a copy.
    pub fn node_bytes(local_bytes: &[u8]) -> &[u8] {
        let (rest, len) = local_bytes.split_at(local_bytes.len() - 4);
        let len = u32::from_le_bytes(len.try_into().expect("four bytes were split off"));
        &rest[..len as usize]
    }

    /// Appends the bytes of the timers and the durable state. Every part is preceded by its length, and the length of
    /// the node's own bytes comes last, so that different locals never have equal bytes.
    fn encode_rest(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let node_len = out.len();
        let timers = self.timers.timers();
        number(out, timers.len());
        timers.iter().for_each(|pending| timer(out, pending));
        if !self.timers.offers().is_empty() || !self.spent.is_empty() {
            self.encode_offers(out)?;
        }
        if !self.up {
            // No part, and no missing part, begins like this.
            out.push(3);
        }
        match &self.durable {
            Some(durable) => part(out, durable),
            None => out.push(0),
        }
        number(out, node_len);
        Ok(())
    }
}

/// Whether a state is the one that is saved. The types are equal, or only the bytes are known.
fn is_saved(saved: Option<&Durable>, state: &Durable) -> bool {
    saved.is_some_and(|saved| saved.bytes() == state.bytes())
}

fn number(out: &mut Vec<u8>, number: usize) {
    out.extend_from_slice(&u32::try_from(number).expect("a node is smaller than 4 GiB").to_le_bytes());
}

fn timer(out: &mut Vec<u8>, pending: &PendingTimer) {
    for length in [pending.length.at_least(), pending.length.at_most()] {
        // Anything longer than 584 years counts as never.
        let nanos = u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
        out.extend_from_slice(&nanos.to_le_bytes());
    }
    part(out, &pending.timer);
}

/// Appends a payload; a mark keeps a worker's own timers apart from its client's.
fn part(out: &mut Vec<u8>, payload: &Payload) {
    out.push(if payload.get::<NextCommand>().is_some() { 2 } else { 1 });
    number(out, payload.bytes().len());
    out.extend_from_slice(payload.bytes());
}

/// Reads the bytes that [`Local::encode`] appends to those of a node. They may come from a file of a stranger.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }

    fn number(&mut self) -> Option<usize> {
        self.take().map(|bytes| u32::from_le_bytes(bytes) as usize)
    }

    fn duration(&mut self) -> Option<Duration> {
        let nanos = self.take().map(u64::from_le_bytes)?;
        Some(if nanos == u64::MAX { Duration::MAX } else { Duration::from_nanos(nanos) })
    }

    fn timer(&mut self, node: &dyn AnyNode) -> Option<Result<PendingTimer, DecodeError>> {
        let (min, max) = self.duration().zip(self.duration()).filter(|(min, max)| min <= max)?;
        let (mark, timer) = self.part()?;
        let timer = if mark == 2 { Payload::decoded::<NextCommand>(timer) } else { node.timer(timer) };
        Some(timer.map(|timer| PendingTimer { timer, length: (min..=max).into() }))
    }

    /// A list of payloads of unknown types.
    fn raw_parts(&mut self) -> Option<Vec<Payload>> {
        (0..self.number()?).map(|_| Some(Payload::raw(self.part()?.1))).collect()
    }

    /// The mark of a payload and its bytes.
    fn part(&mut self) -> Option<(u8, &'a [u8])> {
        let [mark] = self.take()?;
        let len = self.number()?;
        let (part, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some((mark, part))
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
        local.handle(own, Stimulus::Crash(None)).unwrap();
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
