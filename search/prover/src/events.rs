//! Numbers for events, for sets of events at one node, and for sets of messages to all nodes.

use std::rc::Rc;

use ahash::AHashMap;
use framework::Address;
use framework::testing::{Envelope, Event};

use crate::intern::Interner;
use crate::problem::NODES_MAX;

/// The number of an event. A message has that of its delivery.
pub(crate) type EventId = u32;
/// The number of a set of events at one node.
pub(crate) type Inputs = u32;
/// The number of a set of messages, which has [`Inputs`] for each receiver.
pub(crate) type Mail = u32;

/// The empty [`Inputs`] and the empty [`Mail`].
pub(crate) const NOTHING: u32 = 0;

pub(crate) struct Events {
    addresses: Vec<Address>,
    events: Interner<Event>,
    /// The sender of each event that is a message.
    senders: Vec<Option<usize>>,
    inputs: Interner<Rc<[EventId]>>,
    mails: Interner<[Inputs; NODES_MAX]>,
    unions: AHashMap<(Inputs, Inputs), Inputs>,
}

impl Events {
    pub(crate) fn new(addresses: &[Address]) -> Self {
        Self {
            addresses: addresses.to_vec(),
            events: Interner::default(),
            senders: Vec::new(),
            inputs: Interner::starting_with(Rc::from([])),
            mails: Interner::starting_with([NOTHING; NODES_MAX]),
            unions: AHashMap::new(),
        }
    }

    fn node_at(&self, address: Address) -> Option<usize> {
        self.addresses.iter().position(|known| *known == address)
    }

    pub(crate) fn add(&mut self, event: Event) -> EventId {
        let id = self.events.add(event);
        if id as usize == self.senders.len() {
            self.senders.push(match &self.events[id] {
                Event::Deliver(envelope) => self.node_at(envelope.from),
                _ => None,
            });
        }
        id
    }

    pub(crate) fn get(&self, id: EventId) -> &Event {
        &self.events[id]
    }

    pub(crate) fn sender(&self, id: EventId) -> Option<usize> {
        self.senders[id as usize]
    }

    /// Returns the node at which an event happens.
    pub(crate) fn node(&self, id: EventId) -> usize {
        self.node_at(self.get(id).node()).expect("only events at nodes have numbers")
    }

    pub(crate) fn inputs(&mut self, mut events: Vec<EventId>) -> Inputs {
        events.sort();
        events.dedup();
        self.inputs.add(events.into())
    }

    pub(crate) fn list(&self, inputs: Inputs) -> &Rc<[EventId]> {
        &self.inputs[inputs]
    }

    pub(crate) fn contains(&self, inputs: Inputs, event: EventId) -> bool {
        self.inputs[inputs].binary_search(&event).is_ok()
    }

    pub(crate) fn overlap(&self, few: Inputs, many: Inputs) -> bool {
        self.inputs[few].iter().any(|event| self.contains(many, *event))
    }

    pub(crate) fn union(&mut self, a: Inputs, b: Inputs) -> Inputs {
        if a == b || a == NOTHING || b == NOTHING {
            return a.max(b);
        }
        if let Some(known) = self.unions.get(&(a, b)) {
            return *known;
        }

        let union = self.inputs([&self.inputs[a][..], &self.inputs[b][..]].concat());
        self.unions.insert((a, b), union);
        union
    }

    /// Returns the mail with these messages. One to an address that the system lacks never arrives.
    pub(crate) fn post(&mut self, envelopes: impl IntoIterator<Item = Envelope>) -> Mail {
        let mut messages = Vec::new();
        for envelope in envelopes {
            if self.node_at(envelope.to).is_some() {
                messages.push(self.add(Event::Deliver(envelope)));
            }
        }
        self.mail(&messages)
    }

    pub(crate) fn mail(&mut self, messages: &[EventId]) -> Mail {
        let mut lists: [Vec<EventId>; NODES_MAX] = Default::default();
        for message in messages {
            lists[self.node(*message)].push(*message);
        }

        let mail = lists.map(|list| if list.is_empty() { NOTHING } else { self.inputs(list) });
        self.mails.add(mail)
    }

    /// Returns the messages to one node.
    pub(crate) fn to(&self, node: usize, mail: Mail) -> Inputs {
        self.mails[mail][node]
    }

    pub(crate) fn messages(&self, mail: Mail) -> impl Iterator<Item = EventId> {
        self.mails[mail].iter().flat_map(|inputs| self.inputs[*inputs].iter().copied())
    }

    pub(crate) fn includes(&self, all: Mail, part: Mail) -> bool {
        let mut pairs = self.mails[all].iter().zip(&self.mails[part]);
        pairs.all(|(all, part)| self.inputs[*part].iter().all(|message| self.contains(*all, *message)))
    }

    pub(crate) fn join(&mut self, a: Mail, b: Mail) -> Mail {
        if a == b || a == NOTHING || b == NOTHING {
            return a.max(b);
        }

        let mut joined = self.mails[a];
        for (node, inputs) in joined.iter_mut().enumerate().take(self.addresses.len()) {
            *inputs = self.union(*inputs, self.to(node, b));
        }
        if joined == self.mails[a] { a } else { self.mails.add(joined) }
    }

    /// Returns the messages of both mails to some nodes.
    pub(crate) fn join_for(&mut self, nodes: &[usize], a: Mail, b: Mail) -> Mail {
        let mut joined = [NOTHING; NODES_MAX];
        for &node in nodes {
            joined[node] = self.union(self.to(node, a), self.to(node, b));
        }
        self.mails.add(joined)
    }
}
