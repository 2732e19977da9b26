//! The state that a probe owns and changes in place, with the events that may happen in it.

use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::Arc;

use framework::Address;
use framework::testing::{Envelope, Event, Links, Local, Locals, within_budget};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::choices::{Choices, FRESH};
use super::random::{Random, mix};
use super::rules::Rules;
use super::tables::{Cause, Known, Sent, Timer};
use crate::model::faults::Used;
use crate::model::state::State;

/// The place of an event that may happen, in the lists of a [`World`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum Choice {
    Deliver { node: usize, place: usize },
    Fire { node: usize, place: usize },
    Crash { node: usize },
    Restart { node: usize },
}

impl Choice {
    pub(crate) fn node(self) -> usize {
        let (Self::Deliver { node, .. }
        | Self::Fire { node, .. }
        | Self::Crash { node }
        | Self::Restart { node }) = self;
        node
    }
}

/// The weights of the events that may happen and are not known to change nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Open {
    pub(crate) crashes: usize,
    pub(crate) others: usize,
}

/// A state, in a form that is cheap to change.
#[derive(Clone)]
pub(crate) struct World {
    pub(crate) nodes: Vec<Rc<Known>>,
    /// The messages in the network, in the order of sending; on duplicating links, without repetitions.
    pub(crate) messages: Vec<Rc<Sent>>,
    /// For each node the messages that may arrive.
    inboxes: Vec<Choices<Rc<Sent>>>,
    /// For each node the timers that may fire.
    timers: Vec<Choices<Rc<Timer>>>,
    /// For each monitor what it knows.
    pub(crate) residuals: Vec<Vec<u8>>,
    links: Links,
    used: Used,
    /// The number of the probe among those of its thread, from 1.
    pub(crate) probe: u64,
    /// The sum of the hashes of nodes and messages.
    sum: u64,
    bytes: usize,
}

impl World {
    /// Returns a state without messages.
    pub(crate) fn new(nodes: Vec<Rc<Known>>, residuals: Vec<Vec<u8>>, links: Links) -> Self {
        let count = nodes.len();
        let mut world = Self {
            sum: nodes.iter().fold(0, |sum, node| sum.wrapping_add(node.hash)),
            bytes: nodes.iter().map(|node| bytes_of(node)).sum(),
            nodes,
            messages: Vec::new(),
            inboxes: vec![Choices::default(); count],
            timers: vec![Choices::default(); count],
            residuals,
            links,
            used: Used::default(),
            probe: 0,
        };
        (0..count).for_each(|i| world.refresh(i));
        world
    }

    /// Begins another probe at the state `start`.
    pub(crate) fn begin(&mut self, start: &Self) {
        let probe = self.probe + 1;
        self.clone_from(start);
        self.probe = probe;
        self.messages.iter().for_each(|sent| sent.probe.set(probe));
    }

    /// Returns the weights of the open events.
    pub(crate) fn open(&self, rules: &Rules) -> Open {
        let (crash, restart) = (self.used.crash_left(rules.budget), self.used.restart_left(rules.budget));
        let mut open = Open { crashes: 0, others: 0 };
        for (i, node) in self.nodes.iter().enumerate() {
            if node.subject.local.up {
                open.others += self.inboxes[i].weight() + self.timers[i].weight();
                open.crashes += weight(crash && rules.crashes[i]);
            } else {
                open.others += weight(restart);
            }
        }
        open
    }

    /// Draws one of the open events by their weights; there has to be one.
    pub(crate) fn draw(&self, open: Open, rules: &Rules, random: &mut Random) -> Choice {
        let (crash, restart) = (self.used.crash_left(rules.budget), self.used.restart_left(rules.budget));
        let mut left = random.below(open.crashes + open.others);
        for (node, known) in self.nodes.iter().enumerate() {
            let mut within = |weight: usize| {
                let number = left;
                left = left.wrapping_sub(weight);
                (number < weight).then_some(number)
            };
            if !known.subject.local.up {
                if within(weight(restart)).is_some() {
                    return Choice::Restart { node };
                }
            } else if let Some(number) = within(self.inboxes[node].weight()) {
                return Choice::Deliver { node, place: self.inboxes[node].place(number) };
            } else if let Some(number) = within(self.timers[node].weight()) {
                return Choice::Fire { node, place: self.timers[node].place(number) };
            } else if within(weight(crash && rules.crashes[node])).is_some() {
                return Choice::Crash { node };
            }
        }
        unreachable!("a number below the weight of all open events belongs to one of them")
    }

    /// Returns the event that was chosen.
    pub(crate) fn cause(&self, choice: Choice) -> Cause {
        match choice {
            Choice::Deliver { node, place } => Cause::Message(Rc::clone(self.inboxes[node].get(place))),
            Choice::Fire { node, place } => Cause::Timer(Rc::clone(self.timers[node].get(place))),
            Choice::Crash { .. } => Cause::Crash,
            Choice::Restart { .. } => Cause::Restart,
        }
    }

    /// Notes that an event was tried, and is not worth another try as long as its node stays as it is.
    pub(crate) fn close(&mut self, choice: Choice) {
        match choice {
            Choice::Deliver { node, place } => self.inboxes[node].close(place),
            Choice::Fire { node, place } => self.timers[node].close(place),
            // They always change their node.
            Choice::Crash { .. } | Choice::Restart { .. } => {}
        }
    }

    /// Returns whether a crash of a node is still possible.
    pub(crate) fn may_crash(&self, node: usize, rules: &Rules) -> bool {
        rules.crashes[node] && self.used.crash_left(rules.budget)
    }

    pub(crate) fn may_restart(&self, rules: &Rules) -> bool {
        self.used.restart_left(rules.budget)
    }

    /// Returns whether the budget allows another crash, and a restart if it allows any.
    pub(crate) fn has_faults_left(&self, rules: &Rules) -> bool {
        self.used.crash_left(rules.budget)
            && self.may_restart(rules) == Used::default().restart_left(rules.budget)
    }

    /// Counts a crash or a restart.
    pub(crate) fn use_up(&mut self, cause: &Cause) {
        self.used = match cause {
            Cause::Crash | Cause::Interrupted(..) => self.used.and(1, 0),
            Cause::Restart => self.used.and(0, 1),
            Cause::Message(_) | Cause::Timer(_) => return,
        };
    }

    /// Returns whether a message is in the network.
    pub(crate) fn was_sent(&self, sent: &Sent) -> bool {
        sent.probe.get() == self.probe
    }

    /// Adds a message to the network. Returns whether it is new.
    pub(crate) fn send(&mut self, sent: &Rc<Sent>, rules: &Rules) -> bool {
        if sent.probe.replace(self.probe) == self.probe && self.probe > 0 {
            return false;
        }
        self.messages.push(Rc::clone(sent));
        if rules.lets_through(sent.from, sent.receiver) {
            self.inboxes[sent.receiver].add(Rc::clone(sent));
        }
        self.sum = self.sum.wrapping_add(sent.hash);
        self.bytes += bytes_of_message(sent);
        true
    }

    /// Returns whether an event can happen now in a [coupled](Rules::coupled) system.
    pub(crate) fn allows(&self, node: usize, cause: &Cause, rules: &Rules) -> bool {
        match cause {
            Cause::Message(sent) if rules.links.consume() => {
                let reach = if rules.links == Links::ReliableFifo { 1 } else { usize::MAX };
                let mut link = self.messages.iter().filter(|other| other.link() == sent.link()).take(reach);
                link.any(|other| Rc::ptr_eq(other, sent)) && !self.nodes[node].subject.local.is_choosing()
            }
            Cause::Timer(timer) => self.can_afford(timer),
            _ => true,
        }
    }

    pub(crate) fn can_afford(&self, timer: &Timer) -> bool {
        within_budget(&timer.timer, self.nodes.iter().map(|node| &*node.subject.local))
    }

    /// Consumes a message and sends others, by the rules of [`Outbox`](framework::model::Outbox). Returns the messages before, if
    /// the network has changed.
    pub(crate) fn exchange(
        &mut self,
        node: usize,
        delivered: Option<&Rc<Sent>>,
        sent: &[Rc<Sent>],
        rules: &Rules,
    ) -> Option<Vec<Rc<Sent>>> {
        let (ordered, nodes) = (rules.links.keep_order(), self.nodes.len());
        let mut awaited = delivered;
        let stays = |other: &&Rc<Sent>| {
            let is_lost = ordered && awaited.is_some_and(|message| message.link() == other.link());
            awaited.take_if(|message| Rc::ptr_eq(message, other)).is_none() && !is_lost
        };
        let sent = sent.iter().filter(|sent| sent.receiver < nodes);
        let after: Vec<Rc<Sent>> =
            self.messages.iter().filter(stays).cloned().chain(sent.clone().cloned()).collect();
        let hash = |messages: &[Rc<Sent>]| {
            let mut links = vec![0_u64; nodes * nodes];
            for sent in messages {
                let link = &mut links[sent.from * nodes + sent.receiver];
                *link = if ordered { mix(*link, sent.hash) } else { link.wrapping_add(sent.hash) };
            }
            links.into_iter().fold(0, u64::wrapping_add)
        };
        let difference = hash(&after).wrapping_sub(hash(&self.messages));
        if difference == 0 {
            return None;
        }
        let bytes = |messages: &[Rc<Sent>]| messages.iter().map(|sent| bytes_of_message(sent)).sum::<usize>();
        self.bytes = self.bytes + bytes(&after) - bytes(&self.messages);
        self.sum = self.sum.wrapping_add(difference);
        let before = std::mem::replace(&mut self.messages, after);
        sent.map(|sent| sent.receiver).chain([node]).for_each(|receiver| self.fill_inbox(receiver, rules));
        self.refresh(node);
        Some(before)
    }

    /// Lists the messages in flight that can arrive at a node. One that would drop earlier ones is less likely.
    fn fill_inbox(&mut self, node: usize, rules: &Rules) {
        let (inbox, mut has_head) = (&mut self.inboxes[node], vec![false; self.nodes.len()]);
        inbox.clear();
        for sent in
            self.messages.iter().filter(|sent| sent.receiver == node && rules.delivers[sent.from][node])
        {
            if !(std::mem::replace(&mut has_head[sent.from], true) && rules.links.keep_order()) {
                inbox.add(Rc::clone(sent));
            } else if rules.links == Links::Fifo {
                inbox.add_stale(Rc::clone(sent));
            }
        }
    }

    /// Replaces a node by what an event made of it, and returns the node as it was.
    pub(crate) fn replace(&mut self, i: usize, node: Rc<Known>) -> Rc<Known> {
        self.sum = self.sum.wrapping_add(node.hash).wrapping_sub(self.nodes[i].hash);
        self.bytes = self.bytes + bytes_of(&node) - bytes_of(&self.nodes[i]);
        let before = std::mem::replace(&mut self.nodes[i], node);
        self.refresh(i);
        before
    }

    /// Opens all events of a node that has changed.
    fn refresh(&mut self, i: usize) {
        self.inboxes[i].reopen();
        self.timers[i].clear();
        self.nodes[i].timers.iter().for_each(|timer| self.timers[i].add(Rc::clone(timer)));
    }

    /// Returns the hash of the state: the same on every machine.
    pub(crate) fn hash(&self) -> u64 {
        let known = self.residuals.iter().fold(0, |sum, residual| xxh3_64_with_seed(residual, sum));
        self.sum.wrapping_add(self.used.hash()).wrapping_add(known)
    }

    /// Returns the approximate bytes in use.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes as u64
    }

    /// Returns the approximate bytes that a copy keeps alive; it shares the contents of messages.
    pub(crate) fn bytes_of_copy(&self) -> usize {
        self.nodes.iter().map(|node| bytes_of(node)).sum::<usize>() + 2 * size_of_val(&self.messages[..])
    }

    /// Returns the whole state, in the form that callers get, reached from `start` by `events`.
    pub(crate) fn to_state(&self, start: &State, events: &[Event]) -> State {
        let mut sent = vec![Vec::new(); self.nodes.len()];
        for message in &self.messages {
            sent[message.from].push((message.envelope.to, message.envelope.message.clone()));
        }
        let locals = self.nodes.iter().map(|node| Arc::clone(&node.subject.local)).collect();
        start.assemble(locals, sent, events)
    }
}

/// Returns the weight of a crash or a restart, if it may happen.
fn weight(may_happen: bool) -> usize {
    if may_happen { FRESH } else { 0 }
}

fn bytes_of_message(sent: &Sent) -> usize {
    300 + sent.envelope.message.bytes().len() * 2
}

fn bytes_of(node: &Known) -> usize {
    600 + node.subject.bytes.len() * 4
}

/// A state as predicates see it: that of a world, or the one before its last event.
pub(crate) struct Scene<'a> {
    pub(crate) world: &'a World,
    /// The node that changed, as it was.
    pub(crate) before: Option<(usize, &'a Known)>,
    /// The messages in the network.
    pub(crate) messages: &'a [Rc<Sent>],
}

impl<'a> Scene<'a> {
    /// Returns the present state.
    pub(crate) fn now(world: &'a World) -> Self {
        Self { world, before: None, messages: &world.messages }
    }
}

impl Locals for Scene<'_> {
    fn consumes_messages(&self) -> bool {
        self.world.links.consume()
    }
    #[inline]
    fn len(&self) -> usize {
        self.world.nodes.len()
    }
    #[inline]
    fn address(&self, i: usize) -> Address {
        self.world.nodes[i].subject.address
    }
    #[inline]
    fn local(&self, i: usize) -> &Local {
        match self.before {
            Some((node, known)) if node == i => &known.subject.local,
            _ => &self.world.nodes[i].subject.local,
        }
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        for sent in self.messages {
            if visit(&sent.envelope).is_break() {
                return;
            }
        }
    }
}
