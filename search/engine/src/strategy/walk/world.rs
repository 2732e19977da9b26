//! The state that a walk owns and changes in place, and snapshots of it.
//!
//! A snapshot gets the copy of a node and the walk keeps the original, which may hold an object that is costly to rebuild. After
//! a jump to a snapshot, a node is copied back only when it first handles an event.

use std::cell::Cell;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::Arc;

use framework::Address;
use framework::model::{Outbox, Stimulus};
use framework::testing::{EncodeError, Envelope, Event, Local, Locals};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::random::mix;
use super::rules::Rules;
use super::table::{self, Move, Sort, Table};
use crate::model::faults::Used;
use crate::model::state::State;
use crate::model::zone::Zone;

/// Bytes that count toward [`World::snapshot_bytes`] until they are dropped.
struct Charge(Rc<Cell<usize>>, usize);

impl Charge {
    fn new(meter: &Rc<Cell<usize>>, bytes: usize) -> Self {
        meter.set(meter.get() + bytes);
        Self(Rc::clone(meter), bytes)
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.0.set(self.0.get() - self.1);
    }
}

/// A copy of a node that snapshots share.
struct Copied {
    local: Local,
    _charge: Charge,
}

/// What is known about a node without looking at it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Facts {
    /// The hash of its bytes, if it has handled nothing since it was encoded.
    pub(crate) fingerprint: Option<u64>,
    /// The length of its bytes when it was last encoded, and the number of events since.
    pub(crate) size: usize,
    pub(crate) age: usize,
    /// Whether it has handled nothing since the invariants were checked.
    pub(crate) checked: bool,
    pub(crate) up: bool,
}

impl Facts {
    fn bytes(&self) -> usize {
        1_500 + 8 * self.size
    }
}

/// A node as it was at some point.
#[derive(Clone)]
pub(crate) struct Frozen(Rc<Copied>, pub(crate) Facts);

impl Frozen {
    pub(crate) fn local(&self) -> &Local {
        &self.0.local
    }
}

/// The present state of a node. It has a `live` form, a `copied` one, or both.
struct Slot {
    live: Option<Local>,
    copied: Option<Rc<Copied>>,
    facts: Facts,
}

/// Everything of a state but its nodes.
#[derive(Clone, Default)]
struct Rest {
    /// On duplicating links in the order of sending, without repetitions. On others, the contents of the outboxes.
    messages: Vec<Move>,
    /// By sender; empty on duplicating links.
    outboxes: Vec<Outbox<usize, Move>>,
    message_bytes: usize,
    used: Used,
    /// The number of first events that are crashes inside `init`.
    interrupted_inits: u32,
}

/// A state to jump back to.
pub(crate) struct Snapshot {
    nodes: Vec<Frozen>,
    rest: Rest,
    residuals: Rc<Vec<Vec<u8>>>,
    zone: Option<Arc<Zone>>,
    path: Vec<Move>,
    _charge: Charge,
}

pub(crate) struct World<'r> {
    pub(crate) rules: &'r Rules,
    pub(crate) table: Table,
    nodes: Vec<Slot>,
    rest: Rest,
    /// For each monitor what it knows.
    pub(crate) residuals: Rc<Vec<Vec<u8>>>,
    /// `None` unless the system states a drift.
    pub(crate) zone: Option<Arc<Zone>>,
    /// The events since the start.
    pub(crate) path: Vec<Move>,
    meter: Rc<Cell<usize>>,
    /// The bytes of the node that was last encoded.
    pub(crate) encoded: Vec<u8>,
}

impl<'r> World<'r> {
    /// Returns a world without nodes.
    pub(crate) fn new(rules: &'r Rules) -> Self {
        let (nodes, rest, residuals, path, meter, encoded) = Default::default();
        Self { rules, table: Table::new(), nodes, rest, residuals, zone: None, path, meter, encoded }
    }

    /// Replaces the state, and invalidates all moves and snapshots. `sizes` are the lengths of the nodes' bytes.
    pub(crate) fn load(&mut self, state: &State, sizes: &[usize], residuals: &[Vec<u8>]) {
        let slot = |(local, size): (&Arc<Local>, &usize)| Slot {
            live: Some(Local::clone(local)),
            copied: None,
            facts: Facts { size: *size, up: local.up, ..Facts::default() },
        };
        self.nodes = state.locals.iter().zip(sizes).map(slot).collect();
        let outboxes = vec![Outbox::default(); if self.rules.links.consume() { sizes.len() } else { 0 }];
        (self.rest, self.residuals) = (Rest { outboxes, ..Rest::default() }, Rc::new(residuals.to_vec()));
        self.zone.clone_from(&state.zone);
        self.table.clear();
        self.path.clear();
        for from in 0..sizes.len() {
            let sent = state.in_flight(from);
            let sent = sent.map(|(to, message)| self.table.message(from, *to, message.clone(), self.rules));
            let sent: Vec<Move> = sent.collect();
            self.exchange(None, &sent);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.nodes.len()
    }

    #[inline]
    pub(crate) fn local(&self, node: usize) -> &Local {
        let Slot { live, copied, .. } = &self.nodes[node];
        live.as_ref().unwrap_or_else(|| &copied.as_ref().expect("a node has some form").local)
    }

    pub(crate) fn facts(&self, node: usize) -> &Facts {
        &self.nodes[node].facts
    }

    pub(crate) fn is_up(&self, node: usize) -> bool {
        self.nodes[node].facts.up
    }

    /// Returns whether nothing has happened since the invariants were checked. That of a system without nodes is never known.
    pub(crate) fn is_checked(&self) -> bool {
        !self.nodes.is_empty() && self.nodes.iter().all(|slot| slot.facts.checked)
    }

    pub(crate) fn mark_checked(&mut self, node: usize, checked: bool) {
        self.nodes[node].facts.checked = checked;
    }

    /// Lets `handle` change the node of a move in place.
    pub(crate) fn change<R>(&mut self, step: Move, handle: impl FnOnce(&mut Local, &Event) -> R) -> R {
        let Slot { live, copied, facts } = &mut self.nodes[step.node()];
        let copied = copied.take();
        let local = live.get_or_insert_with(|| match Rc::try_unwrap(copied.expect("a node has some form")) {
            Ok(unshared) => unshared.local,
            Err(shared) => shared.local.clone(),
        });
        let result = handle(local, &self.table[step].event);
        *facts =
            Facts { fingerprint: None, size: facts.size, age: facts.age + 1, checked: false, up: local.up };
        result
    }

    /// Encodes a node into [`encoded`](Self::encoded), and returns its fingerprint.
    pub(crate) fn encode(&mut self, node: usize) -> Result<u64, EncodeError> {
        let mut bytes = std::mem::take(&mut self.encoded);
        let hash = fingerprint(self.local(node), &mut bytes)?;
        let facts = &mut self.nodes[node].facts;
        (facts.fingerprint, facts.size, facts.age) = (Some(hash), bytes.len(), 0);
        self.encoded = bytes;
        Ok(hash)
    }

    pub(crate) fn freeze(&mut self, node: usize) -> Frozen {
        let Slot { live, copied, facts } = &mut self.nodes[node];
        let copied = copied.get_or_insert_with(|| {
            let local = live.clone().expect("a node has some form");
            Rc::new(Copied { local, _charge: Charge::new(&self.meter, facts.bytes()) })
        });
        Frozen(Rc::clone(copied), *facts)
    }

    /// Puts a node back to an earlier state.
    pub(crate) fn revert(&mut self, node: usize, Frozen(copied, facts): &Frozen) {
        let slot = &mut self.nodes[node];
        if !slot.copied.as_ref().is_some_and(|own| Rc::ptr_eq(own, copied)) {
            (slot.live, slot.copied) = (None, Some(Rc::clone(copied)));
        }
        slot.facts = *facts;
    }

    /// Takes a snapshot, and charges it `extra` bytes for what its owner keeps with it.
    pub(crate) fn snapshot(&mut self, extra: usize) -> Snapshot {
        let moves =
            self.path.len() + self.rest.messages.len() * if self.rules.links.consume() { 3 } else { 1 };
        let extra = extra + self.zone.as_ref().map_or(0, |zone| zone.bytes());
        let bytes = 400 + extra + moves * size_of::<Move>() + self.len() * size_of::<Frozen>();
        Snapshot {
            nodes: (0..self.len()).map(|node| self.freeze(node)).collect(),
            rest: self.rest.clone(),
            residuals: Rc::clone(&self.residuals),
            zone: self.zone.clone(),
            path: self.path.clone(),
            _charge: Charge::new(&self.meter, bytes + self.residuals.iter().map(Vec::len).sum::<usize>()),
        }
    }

    pub(crate) fn jump(&mut self, snapshot: &Snapshot) {
        snapshot.nodes.iter().enumerate().for_each(|(node, frozen)| self.revert(node, frozen));
        let Rest { messages, outboxes, message_bytes, used, interrupted_inits } = &snapshot.rest;
        self.rest.messages.clone_from(messages);
        self.rest.outboxes.clone_from(outboxes);
        (self.rest.message_bytes, self.rest.used) = (*message_bytes, *used);
        self.rest.interrupted_inits = *interrupted_inits;
        self.residuals = Rc::clone(&snapshot.residuals);
        self.zone.clone_from(&snapshot.zone);
        self.path.clone_from(&snapshot.path);
        for (place, message) in messages.iter().enumerate() {
            self.table.entries[message.id()].place = place;
        }
    }

    /// Returns the approximate bytes of all snapshots that exist.
    pub(crate) fn snapshot_bytes(&self) -> usize {
        self.meter.get()
    }

    /// Returns the approximate bytes of the present state.
    pub(crate) fn bytes(&self) -> u64 {
        (self.nodes.iter().map(|slot| slot.facts.bytes()).sum::<usize>() + self.rest.message_bytes) as u64
    }

    pub(crate) fn messages(&self) -> &[Move] {
        &self.rest.messages
    }

    /// Returns whether a message is in the network.
    pub(crate) fn holds(&self, message: Move) -> bool {
        self.rest.messages.get(self.table[message].place) == Some(&message)
    }

    /// Returns the distinct messages from a node that can arrive next, on links that consume them.
    pub(crate) fn deliverable(&self, from: usize) -> impl Iterator<Item = Move> {
        self.rest.outboxes[from].deliverable(self.rules.links).map(|(_, message)| *message)
    }

    /// Returns whether a message would drop no other.
    pub(crate) fn is_next(&self, message: Move) -> bool {
        !self.rest.outboxes[message.from()].overtakes(self.rules.links, &(message.node(), message))
    }

    /// Returns whether an earlier message of its link must arrive first.
    pub(crate) fn is_queued(&self, message: Move) -> bool {
        let outbox = self.rest.outboxes.get(message.from());
        outbox.is_some_and(|outbox| outbox.blocker(self.rules.links, &(message.node(), message)).is_some())
    }

    /// Returns whether the walk has only crashed nodes inside their `init`.
    pub(crate) fn is_starting(&self) -> bool {
        self.path.len() == self.rest.interrupted_inits as usize
    }

    pub(crate) fn may_crash(&self, node: usize) -> bool {
        self.rules.crashes[node] && self.rest.used.crash_left(self.rules.budget)
    }

    pub(crate) fn may_restart(&self) -> bool {
        self.rest.used.restart_left(self.rules.budget)
    }

    /// Returns whether the budget allows another crash, and a restart if it allows any.
    pub(crate) fn has_faults_left(&self) -> bool {
        let budget = self.rules.budget;
        self.rest.used.crash_left(budget) && self.may_restart() == Used::default().restart_left(budget)
    }

    /// Delivers a message and sends others. On links that consume messages, returns those before.
    pub(crate) fn exchange(&mut self, delivered: Option<Move>, sent: &[Move]) -> Option<Vec<Move>> {
        let links = self.rules.links;
        if !links.consume() {
            for message in sent {
                if !self.holds(*message) {
                    self.add(*message);
                }
            }
            return None;
        }
        let mut outboxes = std::mem::take(&mut self.rest.outboxes);
        if let Some(message) = delivered {
            outboxes[message.from()].deliver(links, &(message.node(), message));
        }
        for message in sent.iter().filter(|message| message.node() < self.len()) {
            outboxes[message.from()].send(links, [(message.node(), *message)]);
        }
        let before = std::mem::take(&mut self.rest.messages);
        self.rest.message_bytes = 0;
        outboxes.iter().flat_map(Outbox::as_slice).for_each(|(_, message)| self.add(*message));
        self.rest.outboxes = outboxes;
        Some(before)
    }

    #[inline]
    fn add(&mut self, message: Move) {
        self.table.entries[message.id()].place = self.rest.messages.len();
        self.rest.messages.push(message);
        self.rest.message_bytes += table::bytes_of(&self.table.envelope(message).message);
    }

    /// Returns whether a move is a restart, or a crash in one.
    fn restarts(&self, step: Move) -> bool {
        step.sort > Sort::Timer && self.table[step].event.transition().input() == Some(Stimulus::Restart)
    }

    /// Returns whether a move that has not happened yet is a crash inside `init`.
    pub(crate) fn interrupts_init(&self, step: Move) -> bool {
        step.sort == Sort::Crash && self.restarts(step) && self.is_up(step.node())
    }

    /// Takes back the messages of a node's `init`, which a crash has interrupted after all.
    pub(crate) fn interrupt_init(&mut self, node: usize) {
        self.rest.interrupted_inits += 1;
        self.rest.outboxes.get_mut(node).into_iter().for_each(|outbox| *outbox = Outbox::default());
        let messages = std::mem::take(&mut self.rest.messages);
        self.rest.message_bytes = 0;
        messages.into_iter().filter(|message| message.from() != node).for_each(|message| self.add(message));
    }

    /// Appends a move to the path, and counts it if it is a fault.
    pub(crate) fn push(&mut self, step: Move) {
        let is_init = self.path.len() < self.rest.interrupted_inits as usize;
        let (crashes, restarts) = (step.sort == Sort::Crash, self.restarts(step) && !is_init);
        self.rest.used = self.rest.used.and(crashes.into(), restarts.into());
        self.path.push(step);
    }

    pub(crate) fn events(&self) -> Vec<Event> {
        self.path.iter().map(|step| self.table[*step].event.clone()).collect()
    }

    /// Returns a hash of the state that is the same in every process. It encodes all nodes.
    pub(crate) fn hash(&self) -> u64 {
        let nodes = (0..self.len()).map(|node| fingerprint(self.local(node), &mut Vec::new()).unwrap_or(0));
        let messages = self.messages().iter().map(|message| self.table[*message].hash);
        nodes.fold(messages.fold(self.rest.used.hash(), u64::wrapping_add), mix)
    }

    /// Returns the present state in the form that callers get.
    pub(crate) fn to_state(&self, start: &State) -> State {
        let mut sent = vec![Vec::new(); self.len()];
        for message in self.messages() {
            let Envelope { to, message: payload, .. } = self.table.envelope(*message);
            sent[message.from()].push((*to, payload.clone()));
        }
        let locals = (0..self.len()).map(|node| Arc::new(self.local(node).clone())).collect();
        let mut state = start.assemble(locals, sent, &self.events());
        state.zone.clone_from(&self.zone);
        state.interrupted_inits += self.rest.interrupted_inits;
        state
    }
}

/// Replaces `bytes` by those of a node, and returns their hash.
pub(crate) fn fingerprint(local: &Local, bytes: &mut Vec<u8>) -> Result<u64, EncodeError> {
    bytes.clear();
    local.encode_into(bytes)?;
    Ok(xxh3_64_with_seed(bytes, 0))
}

/// A state as predicates see it: that of a world, or the one before its last event.
pub(crate) struct Scene<'a> {
    pub(crate) world: &'a World<'a>,
    /// The node that changed, as it was.
    pub(crate) before: Option<(usize, &'a Local)>,
    pub(crate) messages: &'a [Move],
    pub(crate) zone: Option<&'a Zone>,
}

impl<'a> Scene<'a> {
    /// Returns the present state.
    pub(crate) fn now(world: &'a World<'a>) -> Self {
        Self { world, before: None, messages: world.messages(), zone: world.zone.as_deref() }
    }
}

impl Locals for Scene<'_> {
    fn has_overdue_lease(&self) -> bool {
        self.zone.is_some_and(Zone::has_overdue_lease)
    }
    fn consumes_messages(&self) -> bool {
        self.world.rules.links.consume()
    }
    #[inline]
    fn len(&self) -> usize {
        self.world.nodes.len()
    }
    #[inline]
    fn address(&self, i: usize) -> Address {
        self.world.rules.addresses[i]
    }
    #[inline]
    fn local(&self, i: usize) -> &Local {
        match self.before {
            Some((node, local)) if node == i => local,
            _ => self.world.local(i),
        }
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        let _ = self.messages.iter().try_for_each(|message| visit(self.world.table.envelope(*message)));
    }
}
