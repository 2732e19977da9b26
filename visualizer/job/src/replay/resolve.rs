//! Finds the event of a running system that corresponds to an event of a file, by its content and never by a number.

use std::collections::{BTreeMap, BTreeSet};

use framework::Address;
use framework::testing::{Envelope, Event, Interrupted, PendingTimer};
use search::State;
use search::record::new_messages;
use trace::file::{Happening, Message, MessageId, Timer, TraceFile};
use trace::model::label;
use trace::values::ValueId;

/// The largest number of other messages named in an error.
const NAMED_MAX: usize = 3;
/// The longest text of each, in characters.
const TEXT_MAX: usize = 120;

/// Finds events, and remembers the messages that it has compared.
pub(super) struct Resolver<'a> {
    file: &'a TraceFile,
    /// By sender, receiver and value. The kind is left out, because older traces name some messages differently.
    numbers: BTreeMap<(&'a str, &'a str, ValueId), MessageId>,
    /// For each envelope the corresponding message of the file, if any.
    seen: BTreeMap<Envelope, Option<MessageId>>,
    /// The reverse of `seen`.
    found: BTreeMap<MessageId, Envelope>,
    /// For each sender the last state whose messages were compared.
    compared: BTreeMap<Address, State>,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(file: &'a TraceFile) -> Self {
        let mut numbers = BTreeMap::new();
        for (id, message) in (0..).zip(&file.messages) {
            numbers.entry(key(message)).or_insert(id);
        }
        Self { file, numbers, seen: BTreeMap::new(), found: BTreeMap::new(), compared: BTreeMap::new() }
    }

    /// The event that corresponds to a happening in this state, or the reason why it is impossible.
    pub(super) fn event(&mut self, happening: &Happening, state: &State) -> Result<Event, String> {
        match happening {
            Happening::Deliver { message } => self.envelope(*message, state).map(Event::Deliver),
            Happening::Timer { node, timer } => {
                let node = address(node)?;
                self.timer(node, timer, state).map(|timer| Event::Fire { node, timer })
            }
            Happening::Crash { node, during: None } => {
                Ok(Event::Crash { node: address(node)?, during: None })
            }
            Happening::Crash { node, during: Some(interrupted) } => {
                let event = Box::new(self.event(&interrupted.event, state)?);
                let before = interrupted.before.into();
                Ok(Event::Crash { node: address(node)?, during: Some(Interrupted { event, before }) })
            }
            Happening::Restart { node } => Ok(Event::Restart { node: address(node)? }),
        }
    }

    /// The envelopes in the network that correspond to these messages.
    pub(super) fn envelopes(&mut self, messages: &[MessageId], state: &State) -> BTreeSet<Envelope> {
        let wanted: BTreeSet<MessageId> = messages.iter().map(|id| self.first(*id)).collect();
        let is_wanted = |envelope: &Envelope| self.number(envelope).is_some_and(|id| wanted.contains(&id));
        state.network().into_iter().filter(is_wanted).collect()
    }

    /// Takes these messages out of the network.
    pub(super) fn drop(&mut self, messages: &[MessageId], state: &mut State) {
        if !messages.is_empty() {
            let dropped = self.envelopes(messages, state);
            state.drop_messages(|envelope| dropped.contains(envelope));
        }
    }

    fn envelope(&mut self, id: MessageId, state: &State) -> Result<Envelope, String> {
        let message = self.file.messages.get(id as usize).ok_or("unknown message")?;
        let (from, to) = (address(&message.from)?, address(&message.to)?);
        let id = self.first(id);
        // The network only grows, so scanning all of it for every event would be quadratic.
        if let Some(before) = self.compared.insert(from, state.clone()) {
            for (to, message) in new_messages(&before, state, from) {
                self.number(&Envelope { from, to, message });
            }
        }
        if let Some(envelope) = self.found.get(&id) {
            return Ok(envelope.clone());
        }
        let mut others = Vec::new();
        for envelope in state.network().into_iter().filter(|e| e.from == from && e.to == to) {
            if self.number(&envelope) == Some(id) {
                return Ok(envelope);
            }
            others.push(format!("{}", envelope.message.value()));
        }
        let text = label::full(&self.file.pool, message.value, TEXT_MAX);
        let instead = match others.as_slice() {
            [] => format!("{from} has sent nothing to {to}"),
            some => {
                let named: Vec<String> =
                    some.iter().take(NAMED_MAX).map(|text| trace::text::fit(text, TEXT_MAX)).collect();
                let more = some.len().saturating_sub(NAMED_MAX);
                let more = if more > 0 { format!(" and {more} more") } else { String::new() };
                format!("{from} has sent {to} {}{more}", named.join(", "))
            }
        };
        Err(format!("{text} from {from} to {to} is not in the network: {instead}"))
    }

    fn timer(&mut self, node: Address, timer: &Timer, state: &State) -> Result<PendingTimer, String> {
        let place = state.addresses().iter().position(|address| *address == node);
        let place = place.ok_or_else(|| format!("unknown node {node}"))?;
        let pending = state.local(place).timers.as_slice();
        let same = |pending: &&PendingTimer| self.file.pool.find(&pending.timer.value()) == Some(timer.value);
        let length = |pending: &PendingTimer| {
            let Timer { min_ns, max_ns, .. } = Timer::of(pending, timer.value);
            (min_ns, max_ns)
        };
        let fits = |pending: &&PendingTimer| length(pending) == (timer.min_ns, timer.max_ns);
        if let Some(found) = pending.iter().filter(same).find(fits) {
            return Ok(found.clone());
        }
        let text = label::full(&self.file.pool, timer.value, TEXT_MAX);
        Err(match pending.iter().find(same) {
            Some(other) => {
                let (min_ns, max_ns) = length(other);
                let other = Timer { min_ns, max_ns, ..timer.clone() };
                let (now, then) = (label::timer_length(&other), label::timer_length(timer));
                format!("the timer {text} of {node} runs {now} now, not {then}")
            }
            None => format!("the timer {text} is not pending at {node}"),
        })
    }

    /// The number by which a message is looked up: a file may contain it twice.
    fn first(&self, id: MessageId) -> MessageId {
        let message = self.file.messages.get(id as usize);
        message.and_then(|message| self.numbers.get(&key(message))).copied().unwrap_or(id)
    }

    fn number(&mut self, envelope: &Envelope) -> Option<MessageId> {
        if let Some(known) = self.seen.get(envelope) {
            return *known;
        }
        let value = self.file.pool.find(&envelope.message.value());
        let (from, to) = (envelope.from.to_string(), envelope.to.to_string());
        let number = value.and_then(|value| self.numbers.get(&(&*from, &*to, value)).copied());
        self.seen.insert(envelope.clone(), number);
        self.found.extend(number.map(|id| (id, envelope.clone())));
        number
    }
}

fn key(message: &Message) -> (&str, &str, ValueId) {
    (&message.from, &message.to, message.value)
}

fn address(word: &str) -> Result<Address, String> {
    word.parse().map_err(|error: framework::testing::ParseAddressError| error.to_string())
}
