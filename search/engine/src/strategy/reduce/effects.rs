//! The effect of each message and timer on each local state.
//!
//! A local state is named by its *bare* component, the one that has sent nothing. The successor of a bare component has sent
//! exactly what the handler sent, so the engine's tables, handler checks and proof of symmetry serve unchanged.

use std::collections::{BTreeMap, BTreeSet};

use framework::order;
use serde::{Deserialize, Serialize};

use super::lossy::LinkKinds;
use super::speculation::Speculation;
use super::stop::Stop;
use crate::storage::peers::Peers;
use crate::storage::space::{ComponentId, EventId, Fault, Miss, Space};
use crate::strategy::engine::Engine;

/// The number of a message that can be delivered.
pub(super) type MessageId = u16;

/// The number of a set of messages that are interchangeable at one local state.
pub(super) type Class = u16;

/// The class of the messages that have no effect.
pub(super) const DEAD: Class = 0;

/// The mark of a message whose handler has not run.
pub(super) const UNKNOWN: Class = Class::MAX;

/// Returns the greatest number of different messages: messages and classes have 16 bits.
pub(super) fn messages_max(space: &Space) -> usize {
    if space.links.consume() { LOSSY_MESSAGES_MAX } else { 65_000 }
}

/// The same on links that consume messages, where two of the bits are flags.
const LOSSY_MESSAGES_MAX: usize = 16_000;

/// A node and one of its local states.
pub(super) type Place = (usize, ComponentId);

/// The cause of a handler call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Cause {
    /// A timer, an action, a choice, a crash or a restart.
    Own(EventId),
    Message(MessageId),
}

/// A handler call.
pub(super) type Input = (Place, Cause);

/// A message that can be delivered.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Message {
    pub(super) to: u16,
    /// Its number among the messages to that node.
    pub(super) slot: u16,
    pub(super) event: EventId,
}

/// The effect of an event (layer 0), or of a crash in its handler.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Effect {
    pub(super) layer: u16,
    /// The next local state; `None` if the handler is faulty.
    pub(super) to: Option<ComponentId>,
    pub(super) sent: Box<[MessageId]>,
}

/// The effects on one local state.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Row {
    /// Those of its timers, crash and restart that some state has enabled.
    pub(super) own: Option<Vec<(EventId, Vec<Effect>)>>,
    /// The class of each message, by slot.
    pub(super) class_of: Vec<Class>,
    /// The effects of each class.
    pub(super) classes: Vec<Vec<Effect>>,
    /// The local states to which the search has stepped from here, sorted; and those from which it has stepped here.
    pub(super) next: Vec<ComponentId>,
    pub(super) previous: Vec<ComponentId>,
}

impl Row {
    #[inline]
    pub(super) fn class(&self, slot: usize) -> Class {
        self.class_of.get(slot).copied().unwrap_or(UNKNOWN)
    }

    pub(super) fn set_class(&mut self, slot: usize, class: Class) {
        if self.class_of.len() <= slot {
            self.class_of.resize(slot + 1, UNKNOWN);
        }
        self.class_of[slot] = class;
    }

    /// Returns the slots and classes of the known messages.
    pub(super) fn known(&self) -> impl Iterator<Item = (usize, Class)> {
        self.class_of.iter().copied().enumerate().filter(|(_, class)| *class != UNKNOWN)
    }
}

/// The effects on all local states. With symmetry, whatever is known is also known of its images.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Effects {
    pub(super) messages: Vec<Message>,
    by_event: BTreeMap<(usize, EventId), MessageId>,
    /// The image of each message, by permutation.
    pub(super) images: Vec<Vec<MessageId>>,
    /// The messages to each node, by slot.
    pub(super) inboxes: Vec<Vec<MessageId>>,
    /// By node and bare component.
    pub(super) rows: Vec<Vec<Row>>,
    /// Whether a property sees which message a node handles, so that no two with an effect are interchangeable.
    pub(super) sees_events: Vec<bool>,
    /// The rows that have gained messages or successors since the classes were refined.
    pub(super) dirty: BTreeSet<Place>,
    /// The faulty handlers. One is reported only when a visited state can call it.
    pub(super) faults: BTreeMap<Miss, Fault>,
    /// The approximate bytes of the rows.
    pub(super) bytes: usize,
    #[serde(skip)]
    pub(super) speculation: Speculation,
}

impl Effects {
    pub(super) fn new(engine: &Engine<'_>, kinds: Option<&LinkKinds>) -> Self {
        let space = &engine.space;
        let has_steps = !engine.settings.step_invariants.is_empty();
        Self {
            images: vec![Vec::new(); space.permutations()],
            inboxes: vec![Vec::new(); space.len()],
            rows: vec![Vec::new(); space.len()],
            // A monitor runs the handler in which a client crashes.
            sees_events: (0..space.len())
                .map(|i| has_steps || (space.is_observed(i) && space.may_crash(i)))
                .collect(),
            speculation: Speculation::new(space, kinds),
            ..Self::default()
        }
    }

    #[inline]
    pub(super) fn row(&self, (node, local): Place) -> &Row {
        &self.rows[node][local as usize]
    }

    pub(super) fn row_mut(&mut self, (node, local): Place) -> &mut Row {
        &mut self.rows[node][local as usize]
    }

    /// Returns the bit of a key that stands for a live class at a node.
    #[inline]
    pub(super) fn key_bit(&self, node: usize, class: Class) -> usize {
        (usize::from(class) - 1) * self.rows.len() + node
    }

    /// Returns the message that an event of the first layer delivers, if any.
    pub(super) fn delivered_by(&self, node: usize, event: EventId) -> Option<MessageId> {
        self.by_event.get(&(node, event)).copied()
    }

    /// Returns whether the handler of the message in a slot may run on a local state at which it may never arrive.
    pub(super) fn may_speculate(&self, node: usize, slot: usize) -> bool {
        let sender = self.messages[usize::from(self.inboxes[node][slot])].event.group();
        self.speculation.is_allowed(sender, node)
    }

    /// Adds the own events of a node that a tuple enables, and whose handlers have not run.
    pub(super) fn find_unknown_events(
        &self,
        space: &Space,
        ids: &[ComponentId],
        node: usize,
        unknown: &mut Vec<Input>,
    ) {
        let place = (node, ids[node]);
        let known = self.row(place).own.as_deref().unwrap_or_default();
        for event in space.own_events(node, ids[node]) {
            let is_known = known.iter().any(|(other, _)| *other == event);
            if !is_known && space.allows(ids, event) && !space.is_blocked(ids, node, event) {
                unknown.push((place, Cause::Own(event)));
            }
        }
    }

    /// Returns the next local state and the messages of a step. One without an effect changes only a history variable.
    pub(super) fn outcome(
        &self,
        space: &Space,
        place: Place,
        event: EventId,
    ) -> (Option<ComponentId>, &[MessageId]) {
        let row = self.row(place);
        let (layer, base) = space.layer_of(event);
        let all = match self.delivered_by(place.0, base) {
            Some(id) => row.classes.get(usize::from(row.class(self.messages[usize::from(id)].slot.into()))),
            None => row.own.iter().flatten().find(|(own, _)| *own == base).map(|(_, all)| all),
        };
        let effect = all.into_iter().flatten().find(|effect| usize::from(effect.layer) == layer);
        effect.map_or((Some(place.1), &[]), |effect| (effect.to, &effect.sent))
    }

    /// Returns the step in which a local state gets the message in a slot.
    pub(super) fn delivery(&self, (node, component): Place, slot: usize) -> Miss {
        let event = self.messages[usize::from(self.inboxes[node][slot])].event;
        Miss { node: node as u32, component, event }
    }

    /// Returns whether a message with an effect is interchangeable with no other. One from a client may begin its command.
    pub(super) fn is_single(&self, space: &Space, id: MessageId) -> bool {
        let message = self.messages[usize::from(id)];
        self.sees_events[usize::from(message.to)] || space.observed_sender(message.event).is_some()
    }

    /// Splits a component into its local state and those of its messages that can be delivered.
    pub(super) fn split(
        &mut self,
        engine: &mut Engine<'_>,
        (node, component): Place,
    ) -> Result<(ComponentId, Vec<MessageId>), Stop> {
        let bare = engine.bare(node, component);
        let space = &engine.space;
        for (rows, tables) in self.rows.iter_mut().zip(&space.nodes) {
            self.bytes += (tables.components.len() - rows.len()) * size_of::<Row>();
            rows.resize_with(tables.components.len(), Row::default);
        }
        Ok((bare, self.deliverable(space, node, &Vec::from_iter(space.sent_by(node, component)))?))
    }

    /// Numbers those of a node's messages that can be delivered.
    pub(super) fn deliverable(
        &mut self,
        space: &Space,
        node: usize,
        messages: &[(u16, u32)],
    ) -> Result<Vec<MessageId>, Stop> {
        let mut sent = Vec::new();
        for &(to, bit) in messages {
            let receiver = space.addresses.get(usize::from(to));
            if receiver.is_some_and(|to| space.delivery.may_deliver(space.addresses[node], *to)) {
                sent.push(self.intern(space, (to.into(), EventId::new(node, bit as usize)))?);
            }
        }
        Ok(sent)
    }

    /// Numbers a message and its images.
    fn intern(&mut self, space: &Space, delivery: (usize, EventId)) -> Result<MessageId, Stop> {
        if let Some(id) = self.by_event.get(&delivery) {
            return Ok(*id);
        }
        let first = self.messages.len();
        let max = messages_max(space);
        if first >= max {
            return Err(Stop::Unsound(format!("there are more than {max} different messages")));
        }
        for permutation in 0..space.permutations() {
            let (to, event) = space.event_image(delivery, permutation);
            self.by_event.entry((to, event)).or_insert_with(|| {
                let id = self.messages.len() as MessageId;
                self.messages.push(Message { to: to as u16, slot: self.inboxes[to].len() as u16, event });
                self.inboxes[to].push(id);
                id
            });
        }
        for (permutation, images) in self.images.iter_mut().enumerate() {
            let image = |message: &Message| {
                self.by_event[&space.event_image((message.to.into(), message.event), permutation)]
            };
            images.extend(self.messages[first..].iter().map(image));
        }
        Ok(first as MessageId)
    }

    /// Returns whether a step between two local states was noted before.
    #[inline]
    pub(super) fn has_edge(&self, from: Place, to: ComponentId) -> bool {
        from.1 == to || self.row(from).next.binary_search(&to).is_ok()
    }

    /// Notes a step between two local states, and its images.
    pub(super) fn add_edge(&mut self, space: &Space, from: Place, to: ComponentId) {
        for permutation in 0..space.permutations() {
            let to = space.component_image((from.0, to), permutation);
            let from = space.component_image(from, permutation);
            if let Err(at) = self.row(from).next.binary_search(&to.1) {
                self.row_mut(from).next.insert(at, to.1);
                self.row_mut(to).previous.push(from.1);
                self.dirty.insert(from);
                self.bytes += 12;
            }
        }
    }

    /// Runs the handlers of inputs that are not known, and of their images. If one hangs or kills the process, returns it
    /// and learns nothing.
    pub(super) fn learn(
        &mut self,
        engine: &mut Engine<'_>,
        peers: &Peers,
        mut inputs: Vec<Input>,
    ) -> Result<Option<Fault>, Stop> {
        order::sort_by(&mut inputs, Ord::cmp);
        inputs.dedup();
        if let Some(fatal) = self.run_handlers(engine, peers, &inputs)? {
            return Ok(Some(fatal));
        }

        // Images come second: by then, the proof of symmetry has numbered their events and run their handlers.
        let mut images = Vec::new();
        for permutation in 1..engine.space.permutations() {
            images.extend(inputs.iter().map(|input| self.image(&engine.space, *input, permutation)));
        }
        order::sort_by(&mut images, Ord::cmp);
        images.dedup();
        images.retain(|image| inputs.binary_search(image).is_err());
        if let Some(fatal) = self.run_handlers(engine, peers, &images)? {
            return Ok(Some(fatal));
        }

        for input @ (place, cause) in inputs.into_iter().chain(images) {
            let effects = self.effects_of(engine, self.step(input))?;
            match cause {
                Cause::Message(id) => self.classify(&engine.space, place, id, effects),
                Cause::Own(event) => self.add_own(&engine.space, place, event, effects),
            }
        }
        Ok(None)
    }

    fn image(&self, space: &Space, (place, cause): Input, permutation: usize) -> Input {
        let cause = match cause {
            Cause::Message(id) => Cause::Message(self.images[permutation][usize::from(id)]),
            Cause::Own(event) => Cause::Own(space.event_image((place.0, event), permutation).1),
        };
        (space.component_image(place, permutation), cause)
    }

    /// Returns an input as the engine's tables name it.
    pub(super) fn step(&self, ((node, component), cause): Input) -> Miss {
        let event = match cause {
            Cause::Message(id) => self.messages[usize::from(id)].event,
            Cause::Own(event) => event,
        };
        Miss { node: node as u32, component, event }
    }

    /// Keeps the node's order of events, so that a trace can repeat a saturation or an acceleration after more of them are known.
    fn add_own(&mut self, space: &Space, place: Place, event: EventId, effects: Vec<Effect>) {
        let position = |event: EventId| space.own_events(place.0, place.1).position(|other| other == event);
        let own = self.row_mut(place).own.get_or_insert_default();
        let at = own.partition_point(|(other, _)| position(*other) < position(event));
        own.insert(at, (event, effects));
        self.bytes += EFFECT_BYTES;
    }

    /// Enters the steps of inputs in the engine's tables, and then the crashes in their handlers.
    fn run_handlers(
        &mut self,
        engine: &mut Engine<'_>,
        peers: &Peers,
        inputs: &[Input],
    ) -> Result<Option<Fault>, Stop> {
        let steps = Vec::from_iter(inputs.iter().map(|input| self.step(*input)));
        if let Some(fatal) = self.resolve(engine, peers, steps.clone())? {
            return Ok(Some(fatal));
        }

        let crashes = steps.iter().flat_map(|step| with_crashes(&engine.space, *step).skip(1)).collect();
        self.resolve(engine, peers, crashes)
    }

    fn resolve(
        &mut self,
        engine: &mut Engine<'_>,
        peers: &Peers,
        mut misses: Vec<Miss>,
    ) -> Result<Option<Fault>, Stop> {
        misses.sort_unstable();
        let mut rest = &misses[..];
        while let Some(some) = engine.next_batch(&mut rest) {
            let limits = engine.limits();
            for fault in engine.resolve_within(some, peers, &limits)?? {
                if fault.kind.ends_at_once() {
                    return Ok(Some(fault));
                }
                self.faults.insert(fault.miss, fault);
            }
            if let Some(verdict) = peers.first_spent(engine.budget_spent_in_round(&[], false))? {
                return Err(verdict.into());
            }
        }
        Ok(None)
    }

    /// Reads the effects of a resolved event from the engine's tables.
    pub(super) fn effects_of(&mut self, engine: &mut Engine<'_>, miss: Miss) -> Result<Vec<Effect>, Stop> {
        let mut effects = Vec::new();
        for (layer, miss) in (0..).zip(with_crashes(&engine.space, miss).collect::<Vec<_>>()) {
            if let Some(successor) = successor(&engine.space, miss) {
                let node = miss.node as usize;
                let (to, mut sent) = self.split(engine, (node, successor))?;
                let consumes = engine.space.links.consume();
                if consumes {
                    let space = &engine.space;
                    sent = self.deliverable(space, node, space.sent_in(node, miss.component, miss.event))?;
                }

                // Step invariants also see a step whose messages can never arrive, and one that only consumes its message. History
                // variables see every timer.
                let is_seen = self.sees_events[node] && (successor != miss.component || consumes)
                    || engine.space.sees_all && engine.space.base_group(miss.event) == engine.space.len();
                if to != miss.component || !sent.is_empty() || is_seen {
                    effects.push(Effect { layer, to: Some(to), sent: sent.into() });
                }
            } else if self.faults.contains_key(&miss) {
                effects.push(Effect { layer, to: None, sent: Box::default() });
            }
        }
        Ok(effects)
    }

    /// Puts a message into the first class with the same effects. Whether it stays there is for the next refinement.
    fn classify(&mut self, space: &Space, place: Place, id: MessageId, effects: Vec<Effect>) {
        let row = self.row(place);
        let is_single = |id: MessageId| !effects.is_empty() && self.is_single(space, id);
        let may_join = |class: usize| {
            let member = row.known().find(|(_, other)| usize::from(*other) == class);
            effects.is_empty()
                || !is_single(id) && member.is_none_or(|(slot, _)| !is_single(self.inboxes[place.0][slot]))
        };
        let class = (0..row.classes.len()).find(|class| row.classes[*class] == effects && may_join(*class));
        let class = class.or(effects.is_empty().then_some(DEAD.into()));
        let row = &mut self.rows[place.0][place.1 as usize];
        if row.classes.is_empty() {
            row.classes.push(Vec::new());
        }
        let class = class.unwrap_or_else(|| {
            self.bytes += EFFECT_BYTES;
            row.classes.push(effects);
            row.classes.len() - 1
        });
        let slot = usize::from(self.messages[usize::from(id)].slot);
        self.bytes += (slot + 1).saturating_sub(row.class_of.len()) * size_of::<Class>();
        row.set_class(slot, class as Class);
        self.dirty.insert(place);
    }
}

/// The approximate bytes of the effects of one event.
const EFFECT_BYTES: usize = 128;

/// Returns a step, and then the crashes that may interrupt its handler.
pub(super) fn with_crashes(space: &Space, miss: Miss) -> impl Iterator<Item = Miss> {
    let may_crash = space.may_crash(miss.node as usize) && !space.crashes(miss.event);
    let layers = if may_crash { space.layers } else { 1 };
    (0..layers).map(move |layer| Miss { event: space.in_layer(miss.event, layer), ..miss })
}

/// Returns the component after a step, if it is known and differs.
pub(super) fn successor(space: &Space, Miss { node, component, event }: Miss) -> Option<ComponentId> {
    space.nodes[node as usize].components.successor(&space.layouts[node as usize], component, event)
}
