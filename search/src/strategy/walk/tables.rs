//! The nodes, messages and effects that the probes of one thread have met.
//!
//! Long probes hardly ever meet the same state twice, but the same node often: so the effect of an event on it is remembered.
//! A forgotten effect is worked out again, so the tables can be emptied at any time, and no result depends on them.

use std::cell::{Cell, OnceCell};
use std::rc::Rc;
use std::sync::Arc;

use ahash::AHashMap;
use framework::Address;
use framework::testing::{Envelope, Event, Interrupted, Payload, PendingTimer, Shape};
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::counts::{Counts, Kind};
use super::rules::Rules;
use crate::model::handler::Subject;
use crate::model::observe;

/// The bytes at which the tables are emptied.
const BYTES_MAX: usize = 128 << 20;

/// A node in some state, with what follows from it.
pub(crate) struct Known {
    /// Different for each that is made.
    pub(crate) id: u64,
    pub(crate) subject: Subject,
    /// The same on every machine.
    pub(crate) hash: u64,
    /// The timers that may fire.
    pub(crate) timers: Vec<Rc<Timer>>,
    /// All pending timers, in the order of the queue.
    pub(crate) pending: Vec<Rc<Timer>>,
    /// See [`observe::mark`].
    pub(crate) mark: u64,
    /// Whether all invariants about this node alone are known to hold.
    pub(crate) holds: Cell<bool>,
    /// Its abstraction, once a guided search has asked for it.
    pub(crate) shape: OnceCell<Rc<Shape>>,
    /// The last step to here that satisfied the step invariants about one node.
    pub(crate) checked_step: Cell<Option<Input>>,
}

/// The id of a node, and the [key](Cause::key) of an event at it.
type Input = (u64, (u64, usize));

/// A message with its sender and its receiver.
pub(crate) struct Sent {
    id: u64,
    pub(crate) envelope: Envelope,
    pub(crate) from: usize,
    /// One past the last node for an address that no node has.
    pub(crate) receiver: usize,
    pub(crate) kind: Kind,
    pub(crate) kind_hash: u64,
    pub(crate) hash: u64,
    /// The last probe of this thread in which it was sent, by [`World::probe`](super::world::World::probe).
    pub(crate) probe: Cell<u64>,
}

impl Sent {
    pub(crate) fn link(&self) -> (usize, usize) {
        (self.from, self.receiver)
    }
}

/// A pending timer.
pub(crate) struct Timer {
    id: u64,
    pub(crate) timer: PendingTimer,
    pub(crate) kind: Kind,
}

/// An event at a node.
#[derive(Clone)]
pub(crate) enum Cause {
    Message(Rc<Sent>),
    Timer(Rc<Timer>),
    Crash,
    Restart,
    /// A crash in the handler of another event, just before its call of persist with this number.
    Interrupted(Box<Cause>, usize),
}

impl Cause {
    /// Returns the event, at the node with this address.
    pub(crate) fn event(&self, node: Address) -> Event {
        match self {
            Self::Message(sent) => Event::Deliver(sent.envelope.clone()),
            Self::Timer(timer) => Event::Fire { node, timer: timer.timer.clone() },
            Self::Crash => Event::Crash { node, during: None },
            Self::Restart => Event::Restart { node },
            Self::Interrupted(cause, persist) => {
                let during = Interrupted { event: Box::new(cause.event(node)), persist: *persist };
                Event::Crash { node, during: Some(during) }
            }
        }
    }

    /// Returns the message that arrives, even if a crash interrupts its handler.
    pub(crate) fn message(&self) -> Option<&Rc<Sent>> {
        match self {
            Self::Message(sent) => Some(sent),
            Self::Interrupted(cause, _) => cause.message(),
            _ => None,
        }
    }

    /// Returns how many timers of the node stay in its queue; those that the event sets follow them.
    pub(crate) fn timers_kept(&self, before: &Known) -> usize {
        match self {
            Self::Message(_) => before.pending.len(),
            Self::Timer(fired) => before.pending.len().saturating_sub((!fired.timer.is_offer()).into()),
            Self::Crash | Self::Restart | Self::Interrupted(..) => 0,
        }
    }

    /// Returns what distinguishes it from all other events at its node.
    pub(crate) fn key(&self) -> (u64, usize) {
        match self {
            Self::Message(sent) => (sent.id, 0),
            Self::Timer(timer) => (timer.id, 0),
            Self::Crash => (0, 0),
            Self::Restart => (1, 0),
            Self::Interrupted(cause, persist) => (cause.key().0, persist + 1),
        }
    }
}

/// The effect of an event on a node.
#[derive(Clone, Default)]
pub(crate) struct Outcome {
    /// Whether the event can happen. If so, it consumes its message even without another effect.
    pub(crate) happens: bool,
    /// The node afterwards, if it is another one.
    pub(crate) local: Option<Rc<Known>>,
    pub(crate) sent: Option<Rc<[Rc<Sent>]>>,
    /// The number of calls of persist, from the first, before which a crash has to be considered.
    pub(crate) interruptions: usize,
    pub(crate) cancelled: Option<Rc<[PendingTimer]>>,
}

impl Outcome {
    /// Returns whether the handler did anything.
    pub(crate) fn is_effective(&self) -> bool {
        self.local.is_some() || self.sent.is_some() || self.interruptions > 0 || self.cancelled.is_some()
    }

    /// Returns the messages that were sent.
    pub(crate) fn sent(&self) -> &[Rc<Sent>] {
        self.sent.as_deref().unwrap_or_default()
    }
}

/// The tables.
pub(crate) struct Tables {
    /// The next number for something new. The first two stand for a crash and a restart.
    next: u64,
    nodes: Vec<HashTable<Rc<Known>>>,
    messages: HashTable<Rc<Sent>>,
    timers: Vec<AHashMap<PendingTimer, Rc<Timer>>>,
    effects: AHashMap<Input, Outcome>,
    bytes: usize,
}

impl Tables {
    pub(crate) fn new(nodes: usize) -> Self {
        Self {
            next: 2,
            nodes: (0..nodes).map(|_| HashTable::new()).collect(),
            messages: HashTable::new(),
            timers: vec![AHashMap::new(); nodes],
            effects: AHashMap::new(),
            bytes: 0,
        }
    }

    fn number(&mut self) -> u64 {
        self.next += 1;
        self.next - 1
    }

    /// Returns whether it is time to [empty](Self::empty) the tables.
    pub(crate) fn are_full(&self) -> bool {
        self.bytes > BYTES_MAX
    }

    /// Forgets everything but the messages and timers that some state still has: they are recognized by identity.
    pub(crate) fn empty(&mut self) {
        self.effects.clear();
        self.nodes.iter_mut().for_each(HashTable::clear);
        self.messages.retain(|sent| Rc::strong_count(sent) > 1);
        self.timers.iter_mut().for_each(|timers| timers.retain(|_, timer| Rc::strong_count(timer) > 1));
        self.bytes = 0;
    }

    /// Returns the effect of an event, if it is known.
    pub(crate) fn effect(&self, node: &Known, cause: &Cause) -> Option<&Outcome> {
        self.effects.get(&(node.id, cause.key()))
    }

    /// Remembers the effect of an event.
    pub(crate) fn remember(&mut self, node: &Known, cause: &Cause, outcome: Outcome) {
        self.bytes += size_of::<Outcome>() + 40;
        self.effects.insert((node.id, cause.key()), outcome);
    }

    /// Returns node `i` with these bytes.
    pub(crate) fn node(
        &mut self,
        i: usize,
        subject: Subject,
        rules: &Rules,
        counts: &mut Counts,
    ) -> Rc<Known> {
        let hash = xxh3_64_with_seed(&subject.bytes, i as u64);
        let same = |known: &Rc<Known>| known.subject.bytes == subject.bytes;
        if let Some(known) = self.nodes[i].find(hash, same) {
            return Rc::clone(known);
        }
        let local = Arc::clone(&subject.local);
        let fireable =
            if rules.fires[i] || local.is_choosing() { local.timers.fireable() } else { Vec::new() };
        let timers = fireable.into_iter().map(|timer| self.timer(i, timer, counts)).collect();
        let pending = local.timers.timers().iter().map(|timer| self.timer(i, timer, counts)).collect();
        self.bytes += 600 + subject.bytes.len() * 4;
        let id = self.number();
        let mark = observe::mark(&local);
        let known = Rc::new(Known {
            id,
            subject,
            hash,
            timers,
            pending,
            mark,
            holds: Cell::new(false),
            shape: OnceCell::new(),
            checked_step: Cell::new(None),
        });
        self.nodes[i].insert_unique(hash, Rc::clone(&known), |known| known.hash);
        known
    }

    fn timer(&mut self, node: usize, timer: &PendingTimer, counts: &mut Counts) -> Rc<Timer> {
        if let Some(known) = self.timers[node].get(timer) {
            return Rc::clone(known);
        }
        let kind = counts.kind(&timer.timer);
        let new = Rc::new(Timer { id: self.number(), timer: timer.clone(), kind });
        self.bytes += 300;
        self.timers[node].insert(timer.clone(), Rc::clone(&new));
        new
    }

    /// Returns a message with its sender and its receiver.
    pub(crate) fn message(
        &mut self,
        from: usize,
        to: Address,
        message: &Payload,
        rules: &Rules,
        counts: &mut Counts,
    ) -> Rc<Sent> {
        let receiver = rules.receiver(to);
        let hash = xxh3_64_with_seed(message.bytes(), (from as u64 + 1) << 32 | receiver as u64);
        let same = |sent: &Rc<Sent>| {
            (sent.from, sent.envelope.to) == (from, to) && sent.envelope.message == *message
        };
        if let Some(sent) = self.messages.find(hash, same) {
            return Rc::clone(sent);
        }
        let kind = counts.kind(message);
        self.bytes += 300 + message.bytes().len() * 2;
        let envelope = Envelope { from: rules.addresses[from], to, message: message.clone() };
        let id = self.number();
        let sent = Rc::new(Sent {
            id,
            envelope,
            from,
            receiver,
            kind,
            kind_hash: counts.hash_of(kind),
            hash,
            probe: Cell::new(0),
        });
        self.messages.insert_unique(hash, Rc::clone(&sent), |sent| sent.hash);
        sent
    }
}
