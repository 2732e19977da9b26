//! The messages of one state: their saturation, and the key by which subsumption compares them.

use super::effects::{Cause, Class, DEAD, Effect, Effects, Input, MessageId, UNKNOWN};
use crate::storage::space::{ComponentId, EventId, Space};

/// The number of new messages after which saturation stops: two stateless nodes can answer each other forever. The silent
/// steps that are left are taken like all others.
const SATURATION_MAX: usize = 64;

/// A set of small numbers. Its last word is never zero.
#[derive(Default)]
pub(super) struct Bits(pub(super) Vec<u64>);

impl Bits {
    /// Adds a number. Returns whether it is new.
    #[inline]
    pub(super) fn insert(&mut self, bit: usize) -> bool {
        let (word, mask) = (self.word(bit), 1 << (bit % 64));
        let is_new = *word & mask == 0;
        *word |= mask;
        is_new
    }

    /// Adds a class of a node to a key, unless it is dead. A branch on that would be mispredicted, so the key has to be
    /// [trimmed](Self::trim) in the end.
    #[inline(always)]
    pub(super) fn insert_class(&mut self, effects: &Effects, node: usize, class: Class) {
        let bit = effects.key_bit(node, class.max(1));
        *self.word(bit) |= u64::from(class != DEAD) << (bit % 64);
    }

    #[inline]
    pub(super) fn trim(&mut self) {
        while self.0.last() == Some(&0) {
            self.0.pop();
        }
    }

    #[inline(always)]
    fn word(&mut self, bit: usize) -> &mut u64 {
        while self.0.len() <= bit / 64 {
            self.0.push(0);
        }
        &mut self.0[bit / 64]
    }

    #[inline]
    pub(super) fn contains(&self, bit: usize) -> bool {
        self.0.get(bit / 64).is_some_and(|word| word & (1 << (bit % 64)) != 0)
    }
}

/// Memory for the work on one network.
#[derive(Default)]
pub(super) struct Network {
    /// The classes of its messages at their receivers, except the dead ones.
    pub(super) key: Bits,
    present: Bits,
    /// The steps that the last saturation has left out because their effect on a history variable is not known.
    pub(super) unseen: Vec<(usize, EventId)>,
}

impl Network {
    /// Computes the key of messages at a tuple. Returns whether all of them have classes.
    #[inline]
    pub(super) fn classify(
        &mut self,
        effects: &Effects,
        ids: &[ComponentId],
        messages: &[MessageId],
    ) -> bool {
        self.key.0.clear();
        for id in messages {
            let message = effects.messages[usize::from(*id)];
            let node = usize::from(message.to);
            match effects.row((node, ids[node])).class(message.slot.into()) {
                UNKNOWN => return false,
                class => self.key.insert_class(effects, node, class),
            }
        }
        self.key.trim();
        true
    }

    /// Returns whether the state that was saturated last lacks a message.
    pub(super) fn lacks(&self, id: MessageId) -> bool {
        !self.present.contains(id.into())
    }

    /// Takes all silent steps, which send a new message and leave their local state and the monitors unchanged, and computes the key. Calls
    /// `taken` with each step and the number of messages after it. The result is incomplete if inputs are added to `unknown`, or
    /// if there are [`unseen`](Self::unseen) steps.
    pub(super) fn saturate(
        &mut self,
        (space, effects): (&Space, &Effects),
        ids: &[ComponentId],
        messages: &mut Vec<MessageId>,
        unknown: &mut Vec<Input>,
        mut taken: impl FnMut((usize, EventId), usize),
    ) {
        self.key.0.clear();
        self.present.0.clear();
        self.unseen.clear();
        for id in &*messages {
            self.present.insert((*id).into());
        }
        let limit = messages.len() + SATURATION_MAX;
        let mut take = |present: &mut Bits,
                        messages: &mut Vec<MessageId>,
                        (node, event): (usize, EventId),
                        all: &[Effect]| {
            if let Some(effect) = all.first()
                && effect.to == Some(ids[node])
                && messages.len() < limit
                && effect.sent.iter().any(|id| !present.contains((*id).into()))
                && !space.may_begin_command(ids, node, event)
            {
                match space.keeps_histories(ids, node, event) {
                    Some(true) => {}
                    Some(false) => return,
                    None => return self.unseen.push((node, event)),
                }
                for &id in &effect.sent {
                    if present.insert(id.into()) {
                        messages.push(id);
                    }
                }
                taken((node, event), messages.len());
            }
        };
        for place @ (node, _) in ids.iter().copied().take(effects.rows.len()).enumerate() {
            effects.find_unknown_events(space, ids, node, unknown);
            for (event, all) in effects.row(place).own.iter().flatten() {
                take(&mut self.present, messages, (node, *event), all);
            }
        }
        let mut next = 0;
        while let Some(&id) = messages.get(next) {
            next += 1;
            let message = effects.messages[usize::from(id)];
            let node = usize::from(message.to);
            let row = effects.row((node, ids[node]));
            match row.class(message.slot.into()) {
                UNKNOWN => unknown.push(((node, ids[node]), Cause::Message(id))),
                DEAD => {}
                // Until the next refinement, the messages of a class may differ for a history variable.
                class if self.key.insert(effects.key_bit(node, class)) || space.sees_all => {
                    take(
                        &mut self.present,
                        messages,
                        (node, message.event),
                        &row.classes[usize::from(class)],
                    );
                }
                _ => {}
            }
        }
    }
}
