//! The read-only view of a whole system that predicates get, and the record of the parts they read.

use std::any::Any;
use std::cell::Cell;
use std::fmt;
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use crate::address::Address;
use crate::context::Durable;
use crate::model::any_node::AnyNode;
use crate::model::event::Envelope;
use crate::model::local::Local;
use crate::model::timers::PendingTimer;
use crate::model::transition::Stimulus;
use crate::node::Data;
use crate::order;
use crate::testing::asked::{Asked, Question, Type};
use crate::testing::workload::Worker;

/// The source of a [`View`]: a state of a search or a running system. Nodes are numbered in the order in which they
/// were added.
pub trait Source {
    /// The number of nodes.
    fn len(&self) -> usize;
    /// Whether the system has no nodes.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }
    /// The address of node `i`.
    fn address(&self, i: usize) -> Address;
    /// Node `i`.
    fn node(&self, i: usize) -> &dyn AnyNode;
    /// The pending timers of node `i`.
    fn timers(&self, i: usize) -> &[PendingTimer];
    /// The state that node `i` last persisted.
    fn durable(&self, i: usize) -> Option<&Durable>;
    /// Whether node `i` runs; always true where nodes cannot crash.
    fn is_up(&self, i: usize) -> bool {
        let _ = i;
        true
    }
    /// Whether the `init` of node `i` waits for a choice.
    fn is_initializing(&self, i: usize) -> bool {
        let _ = i;
        false
    }
    /// Calls `visit` with every message in the network until it breaks, in no particular order.
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>);
    /// Whether some pending lease is certain to be overdue; always false where time is not modelled.
    fn has_overdue_lease(&self) -> bool {
        false
    }
    /// The bytes of the history variable with this [id](super::AnyHistory::id), where a search keeps them for predicates.
    #[doc(hidden)]
    fn history_variable(&self, id: usize) -> Option<Vec<u8>> {
        let _ = id;
        None
    }
    /// The index of an address, in one virtual call instead of one for each node.
    #[doc(hidden)]
    fn index_of_address(&self, address: Address) -> Option<usize> {
        // Most systems begin with their servers, in the order of their numbers.
        let likely = usize::from(address.number().unwrap_or_default()).wrapping_sub(1);
        if likely < self.len() && self.address(likely) == address {
            return Some(likely);
        }
        (0..self.len()).find(|i| self.address(*i) == address)
    }
    /// The fields of node `i` and whether it is up, in one virtual call.
    #[doc(hidden)]
    fn fields_of_node(&self, i: usize) -> (&dyn Any, bool) {
        let is_up = self.is_up(i);
        (self.node(i).as_added(), is_up)
    }
}

/// A [`Source`] whose nodes are [`Local`]s, as in searches and in runs.
pub trait Locals {
    /// The number of nodes.
    fn len(&self) -> usize;
    /// Whether the system has no nodes.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }
    /// The address of node `i`.
    fn address(&self, i: usize) -> Address;
    /// Node `i`, with its timers and its durable state.
    fn local(&self, i: usize) -> &Local;
    /// Calls `visit` with every message in the network until it breaks, in no particular order.
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>);
    /// Whether a delivery takes its message out of the network.
    fn consumes_messages(&self) -> bool {
        false
    }
    /// See [`Source::has_overdue_lease`].
    fn has_overdue_lease(&self) -> bool {
        false
    }
    /// See [`Source::history_variable`].
    #[doc(hidden)]
    fn history_variable(&self, id: usize) -> Option<Vec<u8>> {
        let _ = id;
        None
    }
}

impl<L: Locals> Source for L {
    fn len(&self) -> usize {
        Locals::len(self)
    }
    fn address(&self, i: usize) -> Address {
        Locals::address(self, i)
    }
    #[inline(always)]
    fn node(&self, i: usize) -> &dyn AnyNode {
        self.local(i).node.as_ref()
    }
    fn timers(&self, i: usize) -> &[PendingTimer] {
        self.local(i).timers.timers()
    }
    fn durable(&self, i: usize) -> Option<&Durable> {
        self.local(i).durable.as_ref()
    }
    #[inline(always)]
    fn is_up(&self, i: usize) -> bool {
        // A node whose `init` or `recover` waits for a choice still has the fields of one that is down.
        let local = self.local(i);
        local.up && !matches!(local.suspended(), Some(Stimulus::Init | Stimulus::Restart))
    }
    fn is_initializing(&self, i: usize) -> bool {
        matches!(self.local(i).suspended(), Some(Stimulus::Init))
    }
    fn has_overdue_lease(&self) -> bool {
        Locals::has_overdue_lease(self)
    }
    fn history_variable(&self, id: usize) -> Option<Vec<u8>> {
        Locals::history_variable(self, id)
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        // A handler that waits for a choice has had no effect yet, so its message must not be missing either.
        for i in (0..Locals::len(self)).filter(|_| self.consumes_messages()) {
            if let Some(Stimulus::Message { from, message }) = self.local(i).suspended()
                && visit(&Envelope { from, to: Locals::address(self, i), message: message.clone() })
                    .is_break()
            {
                return;
            }
        }
        Locals::messages(self, visit);
    }
}

/// The parts that a predicate read: its result is the same for any state that agrees on them.
///
/// Results are remembered in two ways. A search that meets its states in any order remembers them by the content of these parts. A run
/// and a random search go from one state to the next: there a result holds until one of these parts changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadSet {
    nodes: u64,
    network: bool,
}

impl ReadSet {
    /// Whether the network, or a node that has no bit of its own, was read: then only an equal state has the same
    /// result.
    pub fn network(self) -> bool {
        self.network
    }

    /// The nodes that were read, bit `i` for node `i`.
    pub fn nodes(self) -> u64 {
        self.nodes
    }

    /// Whether another node `i` may give another result.
    pub fn depends_on(self, i: usize) -> bool {
        let bit = u32::try_from(i).ok().and_then(|i| 1_u64.checked_shl(i));
        self.network || bit.is_some_and(|bit| self.nodes & bit != 0)
    }

    /// The union of both.
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self { nodes: self.nodes | other.nodes, network: self.network || other.network }
    }
}

/// A read-only view of a whole system: nodes, client workers, timers and the network.
///
/// Source: DSLabs `AbstractState`.
pub struct View<'a> {
    source: &'a dyn Source,
    read: Cell<ReadSet>,
    /// The last question about a type that no node has.
    unanswered: Cell<Option<Question>>,
    /// The last address that was asked for a type of node which it does not have.
    misplaced: Cell<Option<(Address, Type)>>,
    /// The nodes that were asked for something that a crash takes away, and those of which it was asked whether they are up.
    volatile: Cell<u64>,
    asked_up: Cell<u64>,
    /// The number of reads of the messages.
    message_reads: Cell<u32>,
}

impl<'a> View<'a> {
    /// A view of a system.
    #[inline]
    pub fn new(source: &'a dyn Source) -> Self {
        let (read, unanswered, misplaced, volatile, asked_up, message_reads) = Default::default();
        Self { source, read, unanswered, misplaced, volatile, asked_up, message_reads }
    }

    /// Evaluates a property. Also returns those of `nodes` that it skips: they are down, and it has looked at their fields, results or
    /// timers without asking whether they are up.
    #[doc(hidden)]
    pub fn skipping<R>(&self, nodes: &[Address], evaluate: impl FnOnce(&Self) -> R) -> (R, Vec<Address>) {
        let view = Self::new(self.source);
        let result = evaluate(&view);
        self.read.set(self.read.get().union(view.read.get()));
        let blind = view.volatile.get() & !view.asked_up.get();
        let is_skipped = |i: usize| blind & bit(i) != 0 && !self.source.is_up(i);
        (result, nodes.iter().copied().filter(|node| self.index(*node).is_some_and(is_skipped)).collect())
    }

    /// Evaluates a property, and notes in `unanswered` if it reads messages or asks for a type that no node has.
    #[inline]
    pub(crate) fn watching<R>(&self, unanswered: &Asked, evaluate: impl FnOnce() -> R) -> R {
        let (earlier, message_reads) = (self.unanswered.take(), self.message_reads.get());
        let earlier_misplaced = self.misplaced.take();
        let result = evaluate();

        unanswered.note_reads(self.read.get().nodes);
        match self.misplaced.get() {
            Some(question) => self.note_misplaced(unanswered, question),
            None => self.misplaced.set(earlier_misplaced),
        }

        if self.message_reads.get() != message_reads {
            unanswered.note_messages();
        }
        match self.unanswered.get() {
            Some(question) => unanswered.note(question),
            None => self.unanswered.set(earlier),
        }
        result
    }

    /// A property that tries each address for a type is not mistaken, and has found one.
    fn note_misplaced(&self, asked: &Asked, question: (Address, Type)) {
        if !asked.has_found(question.1, (0..self.source.len()).map(|i| self.source.node(i))) {
            asked.note_misplaced(question);
        }
    }

    pub(crate) fn ask(&self, question: Question) {
        if !(0..self.source.len()).any(|i| question.fits(self.source.node(i))) {
            self.unanswered.set(Some(question));
        }
    }

    /// The parts that were read so far.
    pub fn read_set(&self) -> ReadSet {
        self.read.get()
    }

    #[inline]
    fn reading(&self, i: usize) {
        let mut read = self.read.get();
        match 1_u64.checked_shl(u32::try_from(i).unwrap_or(u32::MAX)) {
            Some(bit) => read.nodes |= bit,
            None => read.network = true,
        }
        self.read.set(read);
    }

    #[inline]
    fn reading_volatile(&self, i: usize) {
        self.reading(i);
        self.volatile.set(self.volatile.get() | bit(i));
    }

    /// Like the network, time belongs to no node, so an answer that depends on it is not cached.
    pub(crate) fn has_overdue_lease(&self) -> bool {
        self.reading_network();
        self.source.has_overdue_lease()
    }

    /// A history variable belongs to no node either.
    pub(crate) fn history_variable(&self, id: usize) -> Option<Vec<u8>> {
        self.reading_network();
        self.source.history_variable(id)
    }

    fn reading_messages(&self) {
        self.reading_network();
        self.message_reads.set(self.message_reads.get().wrapping_add(1));
    }

    fn reading_network(&self) {
        self.read.set(ReadSet { network: true, ..self.read.get() });
    }

    #[inline]
    fn index(&self, address: Address) -> Option<usize> {
        self.source.index_of_address(address)
    }

    /// The addresses of all nodes, in the order in which they were added.
    pub fn addresses(&self) -> impl Iterator<Item = Address> + use<'a> {
        let source = self.source;
        (0..source.len()).map(|i| source.address(i))
    }

    /// Whether the node at `address` is up; `false` if the system has no such node.
    pub fn is_up(&self, address: Address) -> bool {
        self.index(address).is_some_and(|i| {
            self.reading(i);
            self.asked_up.set(self.asked_up.get() | bit(i));
            self.source.is_up(i)
        })
    }

    /// Whether the `init` of the node at `address` waits for a [choice](crate::Context::choose). Until then it counts as down.
    pub fn is_initializing(&self, address: Address) -> bool {
        self.index(address).is_some_and(|i| {
            self.reading(i);
            self.source.is_initializing(i)
        })
    }

    /// The node at `address`, if it is an `N` and up: a node that is down has no fields. Of a client worker it is the
    /// client.
    pub fn node<N: 'static>(&self, address: Address) -> Option<&'a N> {
        let i = self.index(address)?;
        let node = self.typed(i);
        if node.is_none() && !Question::Node(Type::of::<N>()).fits(self.source.node(i)) {
            self.misplaced.set(Some((address, Type::of::<N>())));
        }
        node
    }

    /// All nodes that are an `N` and up, with their addresses.
    pub fn nodes<N: 'static>(&self) -> impl Iterator<Item = (Address, &'a N)> {
        (0..self.source.len()).filter_map(|i| self.typed(i).map(|node| (self.source.address(i), node)))
    }

    #[inline]
    fn typed<N: 'static>(&self, i: usize) -> Option<&'a N> {
        let (fields, is_up) = self.source.fields_of_node(i);
        // A node's type never changes, so a node of another type is not "read".
        let Some(node) = fields.downcast_ref().or_else(|| self.source.node(i).as_any().downcast_ref()) else {
            self.ask(Question::Node(Type::of::<N>()));
            return None;
        };
        self.reading_volatile(i);
        is_up.then_some(node)
    }

    /// The node at `address`, of any type. While it is down, that is the node as it was first made.
    pub fn any_node(&self, address: Address) -> Option<&'a dyn AnyNode> {
        let i = self.index(address)?;
        self.reading_volatile(i);
        Some(self.source.node(i))
    }

    /// The client worker at `address`. While it is down, it is one without results.
    pub fn worker(&self, address: Address) -> Option<Worker<'a>> {
        let i = self.index(address)?;
        let worker = self.source.node(i).as_worker()?;
        self.reading_volatile(i);
        Some(Worker::new(address, worker))
    }

    /// All client workers.
    pub fn workers(&self) -> impl Iterator<Item = Worker<'a>> {
        (0..self.source.len()).filter_map(|i| {
            let worker = self.source.node(i).as_worker()?;
            self.reading_volatile(i);
            Some(Worker::new(self.source.address(i), worker))
        })
    }

    /// The pending timers of a node, in the order in which they were set; empty if the system has no such node.
    pub fn timers(&self, address: Address) -> &'a [PendingTimer] {
        self.index(address).map_or(&[], |i| {
            self.reading_volatile(i);
            self.source.timers(i)
        })
    }

    /// The state that the node at `address` last persisted.
    pub fn durable(&self, address: Address) -> Option<&'a Durable> {
        let i = self.index(address)?;
        self.reading(i);
        self.source.durable(i)
    }

    /// Whether the network holds a message for which `matches` is true.
    pub fn any_envelope(&self, mut matches: impl FnMut(&Envelope) -> bool) -> bool {
        self.reading_messages();
        let mut found = false;
        self.source.messages(&mut |envelope| {
            found = matches(envelope);
            if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        found
    }

    /// Whether the network holds a message `(from, to, message)` for which `matches` is true.
    pub fn any_message<M: Data>(&self, mut matches: impl FnMut(Address, Address, &M) -> bool) -> bool {
        self.ask(Question::Message(Type::of::<M>()));
        self.any_envelope(|e| e.message.get::<M>().is_some_and(|message| matches(e.from, e.to, message)))
    }

    /// All messages in the network, sorted.
    pub fn envelopes(&self) -> Vec<Envelope> {
        self.reading_messages();
        let mut envelopes = Vec::new();
        self.source.messages(&mut |envelope| {
            envelopes.push(envelope.clone());
            ControlFlow::Continue(())
        });
        order::sort(&mut envelopes);
        envelopes
    }
}

/// The bit of a node in a mask. Beyond 64 nodes, several share one.
#[inline]
fn bit(i: usize) -> u64 {
    1 << (i % 64)
}

impl fmt::Debug for View<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Printing a view reads everything.
        self.reading_network();
        let nodes = (0..self.source.len()).map(|i| (self.source.address(i), self.source.node(i).debug()));
        f.debug_map().entries(nodes).finish()
    }
}
