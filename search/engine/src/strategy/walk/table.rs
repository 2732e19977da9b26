//! The events that walks have met, by number. Paths and networks are lists of [`Move`]s, so a copy of one is a `memcpy`.

use framework::Address;
use framework::testing::{
    CrashPoint, EncodeError, Envelope, Event, Interrupted, Payload, PendingTimer, Sent,
};
use hashbrown::HashTable;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::random::mix;
use super::rules::Rules;

/// The bytes at which a table is replaced between two walks.
pub(crate) const BYTES_MAX: usize = 16 << 20;

/// The variant of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Sort {
    Message,
    Timer,
    Crash,
    Restart,
}

/// The handle of an event in a [`Table`]. A message in the network is the move that delivers it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Move {
    id: u32,
    node: u16,
    from: u16,
    pub(crate) sort: Sort,
}

impl Move {
    /// Returns the node at which it happens; one past the last for a message to an unknown address.
    pub(crate) fn node(self) -> usize {
        self.node.into()
    }

    /// Returns the sender of a message, or else the node itself.
    pub(crate) fn from(self) -> usize {
        self.from.into()
    }

    pub(crate) fn link(self) -> (usize, usize) {
        (self.from(), self.node())
    }

    pub(crate) fn is_message(self) -> bool {
        self.sort == Sort::Message
    }

    /// Returns its place in the table.
    pub(crate) fn id(self) -> usize {
        self.id as usize
    }
}

/// The number of a kind of message or timer.
pub(crate) type Kind = usize;

/// The kind of crashes and restarts.
pub(crate) const FAULT: Kind = 0;

pub(crate) struct Entry {
    pub(crate) event: Event,
    pub(crate) kind: Kind,
    /// The same on every machine.
    pub(crate) hash: u64,
    /// The message that it delivers, even if a crash interrupts the handler.
    pub(crate) delivers: Option<Move>,
    /// The place that a message last had in the network, which makes a test of membership O(1).
    pub(crate) place: usize,
}

pub(crate) struct Table {
    pub(crate) entries: Vec<Entry>,
    index: HashTable<(u64, Move)>,
    /// The name of each kind, and its hash.
    pub(crate) kinds: Vec<(String, u64)>,
    bytes: usize,
}

impl Table {
    pub(crate) fn new() -> Self {
        Self { entries: Vec::new(), index: HashTable::new(), kinds: vec![(String::new(), 0)], bytes: 0 }
    }

    /// Invalidates all moves. Kinds keep their numbers.
    pub(crate) fn clear(&mut self) {
        *self = Self { kinds: std::mem::take(&mut self.kinds), ..Self::new() };
    }

    /// Returns the approximate bytes in use.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the move of a message that a handler has just sent. One to another node arrives as its bytes decode, so it is
    /// decoded only if those are new.
    pub(crate) fn sent(
        &mut self,
        from: usize,
        (to, message): Sent,
        rules: &Rules,
    ) -> Result<Move, EncodeError> {
        let (node, bytes) = (rules.receiver(to), message.encoded()?);
        if node == from {
            return Ok(self.message(from, to, message, rules));
        }
        let hash = message_hash(bytes, from, node);
        let same = |(other, known): &(u64, Move)| {
            *other == hash && known.is_message() && known.from() == from && {
                let known = self.envelope(*known);
                known.to == to && known.message.bytes() == bytes && known.message.beyond_bytes().is_none()
            }
        };
        match self.index.find(hash, same) {
            Some((_, known)) => Ok(*known),
            None => Ok(self.message(from, to, message.through_bytes()?, rules)),
        }
    }

    pub(crate) fn message(&mut self, from: usize, to: Address, message: Payload, rules: &Rules) -> Move {
        let node = rules.receiver(to);
        let hash = message_hash(message.bytes(), from, node);
        let event = Event::Deliver(Envelope { from: rules.addresses[from], to, message });
        self.intern(event, hash, Sort::Message, (from, node))
    }

    pub(crate) fn timer(&mut self, node: usize, timer: PendingTimer, rules: &Rules) -> Move {
        let hash = xxh3_64_with_seed(timer.timer.bytes(), node as u64);
        self.intern(Event::Fire { node: rules.addresses[node], timer }, hash, Sort::Timer, (node, node))
    }

    pub(crate) fn crash(&mut self, node: usize, rules: &Rules) -> Move {
        let event = Event::Crash { node: rules.addresses[node], during: None };
        self.intern(event, mix(1, node as u64), Sort::Crash, (node, node))
    }

    pub(crate) fn restart(&mut self, node: usize, rules: &Rules) -> Move {
        let event = Event::Restart { node: rules.addresses[node] };
        self.intern(event, mix(2, node as u64), Sort::Restart, (node, node))
    }

    /// Returns a crash in the handler of `handled`.
    pub(crate) fn crash_in(&mut self, handled: Move, before: CrashPoint) -> Move {
        let Entry { ref event, hash, delivers, .. } = self[handled];
        let during = Some(Interrupted { event: Box::new(event.clone()), before });
        let (event, node) = (Event::Crash { node: event.node(), during }, handled.node());
        let point = match before {
            CrashPoint::Persist(number) => number as u64,
            CrashPoint::Send(number) => !(number as u64),
        };
        let crash = self.intern(event, mix(hash, point), Sort::Crash, (node, node));
        self.entries[crash.id()].delivers = delivers;
        crash
    }

    /// Returns the move of an event of this system.
    pub(crate) fn of_event(&mut self, event: &Event, rules: &Rules) -> Move {
        let node = rules.receiver(event.node());
        match event {
            Event::Deliver(Envelope { from, to, message }) => {
                self.message(rules.receiver(*from), *to, message.clone(), rules)
            }
            Event::Fire { timer, .. } => self.timer(node, timer.clone(), rules),
            Event::Crash { during: None, .. } => self.crash(node, rules),
            Event::Crash { during: Some(Interrupted { event, before }), .. } => {
                let handled = self.of_event(event, rules);
                self.crash_in(handled, *before)
            }
            Event::Restart { .. } => self.restart(node, rules),
        }
    }

    pub(crate) fn envelope(&self, message: Move) -> &Envelope {
        match &self[message].event {
            Event::Deliver(envelope) => envelope,
            _ => unreachable!("a network holds only messages"),
        }
    }

    /// Returns a hash of the kind of a move, which is the same on every machine.
    pub(crate) fn kind_hash(&self, step: Move) -> u64 {
        self.kinds[self[step].kind].1
    }

    fn intern(&mut self, event: Event, hash: u64, sort: Sort, (from, node): (usize, usize)) -> Move {
        let same = |(other, known): &(u64, Move)| *other == hash && self.entries[known.id()].event == event;
        if let Some((_, known)) = self.index.find(hash, same) {
            return *known;
        }
        let payload = match &event {
            Event::Deliver(envelope) => Some(&envelope.message),
            Event::Fire { timer, .. } => Some(&timer.timer),
            _ => None,
        };
        let kind = payload.map_or(FAULT, |payload| self.kind(payload.kind()));
        self.bytes += payload.map_or(0, bytes_of) + 4 * size_of::<Entry>();
        let small = |node: usize| u16::try_from(node).expect("a system has fewer than 65,536 nodes");
        let new = Move { id: self.entries.len() as u32, node: small(node), from: small(from), sort };
        self.entries.push(Entry { event, kind, hash, delivers: new.is_message().then_some(new), place: 0 });
        self.index.insert_unique(hash, (hash, new), |(hash, _)| *hash);
        new
    }

    fn kind(&mut self, name: String) -> Kind {
        self.kinds.iter().position(|(known, _)| *known == name).unwrap_or_else(|| {
            let hash = xxh3_64(name.as_bytes());
            self.kinds.push((name, hash));
            self.kinds.len() - 1
        })
    }
}

impl std::ops::Index<Move> for Table {
    type Output = Entry;

    fn index(&self, step: Move) -> &Entry {
        &self.entries[step.id()]
    }
}

fn message_hash(bytes: &[u8], from: usize, to: usize) -> u64 {
    xxh3_64_with_seed(bytes, (from as u64 + 1) << 32 | to as u64)
}

/// Estimates the memory of a payload.
pub(crate) fn bytes_of(payload: &Payload) -> usize {
    300 + 4 * payload.bytes().len()
}
