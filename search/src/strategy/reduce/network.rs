//! The messages of one state: their saturation, and the key by which subsumption compares them.

use super::effects::{DEAD, Effect, Effects, Input, MessageId, UNKNOWN};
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
    fn insert(&mut self, bit: usize) -> bool {
        if self.0.len() <= bit / 64 {
            self.0.resize(bit / 64 + 1, 0);
        }
        let (word, mask) = (&mut self.0[bit / 64], 1 << (bit % 64));
        let is_new = *word & mask == 0;
        *word |= mask;
        is_new
    }
}

/// Memory for the work on one network.
#[derive(Default)]
pub(super) struct Network {
    /// The classes of its messages at their receivers, except the dead ones.
    pub(super) key: Bits,
    present: Bits,
}

impl Network {
    /// Adds a message to the key. Returns its effects if its class is new, and an error if it has none yet.
    #[inline(always)]
    fn add<'e>(
        &mut self,
        effects: &'e Effects,
        ids: &[ComponentId],
        id: MessageId,
    ) -> Result<Option<&'e Vec<Effect>>, Input> {
        let message = effects.messages[usize::from(id)];
        let node = usize::from(message.to);
        let row = effects.row((node, ids[node]));
        match row.class(message.slot.into()) {
            UNKNOWN => Err(((node, ids[node]), Some(id))),
            DEAD => Ok(None),
            class => {
                let class = usize::from(class);
                Ok(self.key.insert((class - 1) * effects.rows.len() + node).then(|| &row.classes[class]))
            }
        }
    }

    /// Computes the key of messages at a tuple. Returns whether all of them have classes.
    #[inline]
    pub(super) fn classify(
        &mut self,
        effects: &Effects,
        ids: &[ComponentId],
        messages: &[MessageId],
    ) -> bool {
        self.key.0.clear();
        messages.iter().all(|id| self.add(effects, ids, *id).is_ok())
    }

    /// Collects the steps of a visited state: its own events, and one message of each class.
    pub(super) fn steps<'e>(
        &mut self,
        effects: &'e Effects,
        ids: &[ComponentId],
        messages: &[MessageId],
        steps: &mut Vec<(usize, EventId, &'e Effect)>,
    ) {
        self.begin(messages);
        for (node, local) in ids.iter().take(effects.rows.len()).enumerate() {
            for (event, all) in effects.row((node, *local)).own.iter().flatten() {
                steps.extend(all.iter().map(|effect| (node, *event, effect)));
            }
        }
        for id in messages {
            if let Some(all) =
                self.add(effects, ids, *id).expect("the messages of a visited state have classes")
            {
                let message = effects.messages[usize::from(*id)];
                steps.extend(all.iter().map(|effect| (message.to.into(), message.event, effect)));
            }
        }
    }

    /// Returns whether the state whose [`steps`](Self::steps) were collected lacks a message.
    #[inline]
    pub(super) fn lacks(&self, id: MessageId) -> bool {
        self.present.0.get(usize::from(id / 64)).is_none_or(|word| word & (1 << (id % 64)) == 0)
    }

    fn begin(&mut self, messages: &[MessageId]) {
        self.key.0.clear();
        self.present.0.clear();
        for id in messages {
            self.present.insert((*id).into());
        }
    }

    /// Takes all silent steps, which send a new message and leave their local state and the monitors unchanged, and computes the key. Calls
    /// `taken` with each step and the number of messages after it. The result is incomplete if inputs are added to `unknown`.
    pub(super) fn saturate(
        &mut self,
        (space, effects): (&Space, &Effects),
        ids: &[ComponentId],
        messages: &mut Vec<MessageId>,
        unknown: &mut Vec<Input>,
        mut taken: impl FnMut((usize, EventId), usize),
    ) {
        self.begin(messages);
        let limit = messages.len() + SATURATION_MAX;
        let mut take = |present: &mut Bits,
                        messages: &mut Vec<MessageId>,
                        (node, event): (usize, EventId),
                        all: &[Effect]| {
            let before = messages.len();
            if let Some(effect) = all.first()
                && effect.to == Some(ids[node])
                && before < limit
                && !space.may_begin_command(ids, node, event)
            {
                for &id in &effect.sent {
                    if present.insert(id.into()) {
                        messages.push(id);
                    }
                }
                if messages.len() > before {
                    taken((node, event), messages.len());
                }
            }
        };
        for place @ (node, _) in ids.iter().copied().take(effects.rows.len()).enumerate() {
            match &effects.row(place).own {
                Some(own) => {
                    own.iter().for_each(|(event, all)| take(&mut self.present, messages, (node, *event), all))
                }
                None => unknown.push((place, None)),
            }
        }
        let mut next = 0;
        while let Some(&id) = messages.get(next) {
            next += 1;
            let message = effects.messages[usize::from(id)];
            match self.add(effects, ids, id) {
                Ok(Some(all)) => take(&mut self.present, messages, (message.to.into(), message.event), all),
                Ok(None) => {}
                Err(input) => unknown.push(input),
            }
        }
    }
}
