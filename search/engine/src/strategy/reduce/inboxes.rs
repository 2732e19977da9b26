//! The messages of a state that is being expanded, arranged so that a step classifies few of them again.

use super::effects::{DEAD, Effects, MessageId, UNKNOWN, successor};
use super::lossy::{Entry, message_of};
use super::network::Bits;
use crate::storage::space::{ComponentId, EventId, Miss, Space};

/// The messages of a visited state, by receiver.
#[derive(Default)]
pub(super) struct Inboxes {
    present: Bits,
    /// The messages to each node, in a share of `room` places: the live ones from its start, and the dead ones from its end.
    sorted: Vec<MessageId>,
    room: usize,
    /// For each node, the end of its live messages and the start of its dead ones.
    bounds: Vec<(usize, usize)>,
    /// The first message of each live class.
    firsts: Vec<MessageId>,
}

impl Inboxes {
    /// Replaces the messages by those of a state. `key` is memory to reuse.
    pub(super) fn fill(
        &mut self,
        effects: &Effects,
        ids: &[ComponentId],
        messages: &[MessageId],
        key: &mut Bits,
    ) {
        let (nodes, room) = (effects.rows.len(), messages.len());
        key.0.clear();
        self.present.0.clear();
        self.firsts.clear();
        self.bounds.clear();
        self.bounds.extend((0..nodes).map(|node| (node * room, (node + 1) * room)));
        self.sorted.resize(nodes * room, 0);
        self.room = room;
        for &id in messages {
            self.present.insert(id.into());
            let message = effects.messages[usize::from(id)];
            let node = usize::from(message.to);
            let (live, dead) = &mut self.bounds[node];
            match effects.row((node, ids[node])).class(message.slot.into()) {
                UNKNOWN => unreachable!("the messages of a visited state have classes"),
                DEAD => {
                    *dead -= 1;
                    self.sorted[*dead] = id;
                }
                class => {
                    self.sorted[*live] = id;
                    *live += 1;
                    if key.insert(effects.key_bit(node, class)) {
                        self.firsts.push(id);
                    }
                }
            }
        }
    }

    /// Does the same on lossy links, for [`for_each_step`](Self::for_each_step) alone. There it matters which message of a class arrives.
    pub(super) fn fill_lossy(&mut self, effects: &Effects, ids: &[ComponentId], network: &[Entry]) {
        self.present.0.clear();
        self.firsts.clear();
        for &entry in network {
            let id = message_of(entry);
            let message = effects.messages[usize::from(id)];
            let node = usize::from(message.to);
            if effects.row((node, ids[node])).class(message.slot.into()) != DEAD
                && self.present.insert(id.into())
            {
                self.firsts.push(id);
            }
        }
    }

    /// Returns the message of one of the state's steps, if it delivers one.
    pub(super) fn delivered_by(&self, effects: &Effects, node: usize, event: EventId) -> Option<MessageId> {
        self.firsts.iter().copied().find(|id| {
            let message = effects.messages[usize::from(*id)];
            message.event == event && usize::from(message.to) == node
        })
    }

    #[inline]
    pub(super) fn lacks(&self, id: MessageId) -> bool {
        !self.present.contains(id.into())
    }

    /// Visits the steps of the state: its own events, and one message of each class. Each has the next local state, unless the handler is
    /// faulty, and the messages that it sends.
    pub(super) fn for_each_step<'e>(
        &self,
        (space, effects): (&Space, &'e Effects),
        ids: &[ComponentId],
        mut visit: impl FnMut(usize, EventId, Option<ComponentId>, &'e [MessageId]),
    ) {
        for place @ (node, _) in ids.iter().copied().take(effects.rows.len()).enumerate() {
            for (event, all) in effects.row(place).own.iter().flatten() {
                all.iter()
                    .for_each(|it| visit(node, space.in_layer(*event, it.layer.into()), it.to, &it.sent));
            }
        }
        for message in self.firsts.iter().map(|id| effects.messages[usize::from(*id)]) {
            let (node, event) = (usize::from(message.to), message.event);
            let row = effects.row((node, ids[node]));
            let all = &row.classes[usize::from(row.class(message.slot.into()))];
            all.iter().for_each(|it| visit(node, space.in_layer(event, it.layer.into()), it.to, &it.sent));
            // A history variable also sees a message that is ignored.
            if space.sees_all
                && all.first().is_none_or(|effect| effect.layer > 0)
                && successor(space, Miss { node: node as u32, component: ids[node], event }).is_some()
            {
                visit(node, event, Some(ids[node]), &[]);
            }
        }
    }

    /// Computes the key after a step at which `moved` has `sent` messages, for the image `tuple` of the successor. Returns `None`
    /// if a message has no class there yet.
    ///
    /// A message that is dead at a node which has not moved is dead in the image, too, so it adds nothing.
    pub(super) fn key_after(
        &self,
        effects: &Effects,
        (moved, sent): (usize, &[MessageId]),
        (tuple, images): (&[ComponentId], &[MessageId]),
        key: &mut Bits,
    ) -> Option<()> {
        key.0.clear();
        let image = |id: &MessageId| effects.messages[usize::from(images[usize::from(*id)])];
        let mut add = |inbox: &[MessageId]| {
            let Some(first) = inbox.first() else { return Some(()) };
            let node = usize::from(image(first).to);
            let row = effects.row((node, tuple[node]));
            for id in inbox {
                match row.class(image(id).slot.into()) {
                    UNKNOWN => return None,
                    class => key.insert_class(effects, node, class),
                }
            }
            Some(())
        };
        for (node, (live, _)) in self.bounds.iter().enumerate() {
            add(&self.sorted[node * self.room..*live])?;
        }
        add(&self.sorted[self.bounds[moved].1..(moved + 1) * self.room])?;
        sent.chunks(1).try_for_each(add)?;
        key.trim();
        Some(())
    }
}
