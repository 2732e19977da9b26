//! An independent check that the kept states are a proof. It is slow, and runs only [in the project's tests](crate::model::audit::certify_proofs).
//!
//! It takes every enabled step from the engine's tables, delivers every copy of every live message, and has [its own network](channels).
//! Of the reduction it trusts only the classes, which [`stability`](super::stability) checks. It does not evaluate step invariants.

mod channels;

use ahash::AHashMap;
use framework::testing::Links;

use self::channels::{Atom, Channel, Channels};
use super::Reduced;
use super::effects::{DEAD, Effects, MessageId, UNKNOWN, successor, with_crashes};
use super::lossy::{Entry, JOINED, LinkKinds, UNLIMITED, message_of};
use crate::storage::space::{ComponentId, EventId, Miss};
use crate::strategy::engine::Engine;
use crate::strategy::properties::{Changed, Finding, Role};

/// The error is the first flaw of the proof.
type Checked<T = ()> = Result<T, &'static str>;

/// The claim of a proof about one tuple.
enum Kept {
    Pruned,
    /// Its networks, with classes in place of messages.
    Networks(Vec<Channels>),
}

struct Certificate<'a, 's> {
    engine: &'a mut Engine<'s>,
    effects: &'a Effects,
    kinds: Option<&'a LinkKinds>,
    /// With symmetry it also has all images, so a successor is looked up as it is.
    kept: AHashMap<Vec<ComponentId>, Kept>,
}

impl Reduced<'_> {
    /// Checks that the kept states have no finding, and cover the starts and all their successors.
    pub(super) fn certify(&mut self) -> Checked {
        let Self { engine, visited, kinds, .. } = self;
        let mut certificate =
            Certificate { engine, effects: &visited.effects, kinds: kinds.as_ref(), kept: AHashMap::new() };

        let mut states = Vec::new();
        for shard in &visited.shards {
            for tuple in 0..shard.tuples.len() as u32 {
                certificate.add_tuple(shard.ids(tuple))?;
            }
            for record in shard.records.iter().filter(|record| record.messages.is_some()) {
                certificate.add_state(shard.ids(record.tuple), record.network())?;
                states.push((shard.ids(record.tuple), record.network()));
            }
        }

        for start in &visited.starts {
            certificate.check_covered(&start.ids, &certificate.read(&start.messages, 0))?;
        }
        for (ids, entries) in states {
            certificate.check_successors(ids, &certificate.read(entries, 0))?;
        }
        Ok(())
    }
}

impl Certificate<'_, '_> {
    /// Returns the images of a tuple, by permutation.
    fn images(&self, ids: &[ComponentId]) -> Vec<Vec<ComponentId>> {
        std::iter::once(ids.to_vec()).chain(self.engine.space.images(ids)).collect()
    }

    fn add_tuple(&mut self, ids: &[ComponentId]) -> Checked {
        let Engine { properties, space, .. } = &*self.engine;
        let finding = properties.with_evaluator(|evaluator| {
            evaluator.check(properties, space, ids, Changed::Everything, Role::Reached)
        });

        for image in self.images(ids) {
            let kept = match finding {
                None => Kept::Networks(Vec::new()),
                Some(Finding::Pruned(_)) => Kept::Pruned,
                Some(_) => return Err("a tuple has a finding"),
            };
            self.kept.entry(image).or_insert(kept);
        }
        Ok(())
    }

    fn add_state(&mut self, ids: &[ComponentId], entries: &[Entry]) -> Checked {
        for (permutation, image) in self.images(ids).into_iter().enumerate() {
            let classes = self.classify(&image, &self.read(entries, permutation))?;
            match self.kept.get_mut(&image) {
                Some(Kept::Networks(networks)) => networks.push(classes),
                _ => return Err("a pruned state was kept"),
            }
        }
        Ok(())
    }

    fn check_successors(&mut self, ids: &[ComponentId], network: &Channels) -> Checked {
        for node in 0..self.engine.space.len() {
            for event in Vec::from_iter(self.engine.space.own_events(node, ids[node])) {
                let mut known = self.effects.row((node, ids[node])).own.iter().flatten();
                if self.is_enabled(ids, node, event) && !known.any(|(other, _)| *other == event) {
                    return Err("the handler of a timer has not run");
                }
                self.check_event(ids, node, event, network)?;
            }
        }

        for (&channel, queue) in &network.0 {
            for (position, atom) in queue.iter().enumerate() {
                for &id in &atom.members {
                    if self.class(ids, id)? != DEAD {
                        let event = self.effects.messages[usize::from(id)].event;
                        self.check_event(ids, channel.to, event, &network.after_delivery(channel, position))?;
                    }
                }
            }
        }
        Ok(())
    }

    fn is_enabled(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        self.engine.space.allows(ids, event) && !self.engine.space.is_blocked(ids, node, event)
    }

    /// Checks an event, and the crashes in its handler. `network` no longer has its message.
    fn check_event(
        &mut self,
        ids: &[ComponentId],
        node: usize,
        event: EventId,
        network: &Channels,
    ) -> Checked {
        let whole = Miss { node: node as u32, component: ids[node], event };
        for step in Vec::from_iter(with_crashes(&self.engine.space, whole)) {
            if self.is_enabled(ids, node, step.event) {
                self.check_step(ids, step, network.clone())?;
            }
        }
        Ok(())
    }

    fn check_step(&mut self, ids: &[ComponentId], step: Miss, mut network: Channels) -> Checked {
        if self.effects.faults.contains_key(&step) {
            return Err("a handler fails");
        }
        let Some(next) = successor(&self.engine.space, step) else { return Ok(()) };
        let node = step.node as usize;
        let to = self.engine.bare(node, next);
        for id in self.sent(step, next)? {
            let (channel, kind) = self.link(id);
            network.queue(channel).push(Atom { members: vec![id], is_star: !kind.consume() });
        }

        // A step that changes no node can only spend a fault, or date an invocation earlier. The state before it is the stricter one.
        if to == ids[node] && !self.engine.space.sees_all && self.check_covered(ids, &network).is_ok() {
            return Ok(());
        }

        let after = self.tuple_after(ids, step, to)?;
        let is_pruned = matches!(self.kept.get(&after), Some(Kept::Pruned));
        if !is_pruned && !self.effects.has_edge((node, ids[node]), to) {
            return Err("the classes do not account for a step");
        }
        self.check_covered(&after, &network)
    }

    /// The search shows the monitors one message of each class. They see the others here, and must then reach a kept tuple too.
    fn tuple_after(&mut self, ids: &[ComponentId], step: Miss, to: ComponentId) -> Checked<Vec<ComponentId>> {
        let node = step.node as usize;
        let mut after = ids.to_vec();
        if !self.engine.space.advance_tuple(&mut after, node, step.event, to) {
            self.engine.learn_step(ids, node, step.event, to).map_err(|_| "a monitor fails")?;
            after.copy_from_slice(ids);
            self.engine.space.advance_tuple(&mut after, node, step.event, to);
        }
        Ok(after)
    }

    fn check_covered(&self, ids: &[ComponentId], network: &Channels) -> Checked {
        let Kept::Networks(networks) = self.kept.get(ids).ok_or("a tuple is missing")? else { return Ok(()) };
        let classes = self.classify(ids, network)?;
        if networks.iter().any(|kept| kept.includes(&classes)) {
            Ok(())
        } else {
            Err("a network is not covered")
        }
    }

    /// Returns the messages of a step to the component `next` that can arrive.
    fn sent(&self, step: Miss, next: ComponentId) -> Checked<Vec<MessageId>> {
        let space = &self.engine.space;
        let from = step.node as usize;
        let all = match space.links.consume() {
            true => space.sent_in(from, step.component, step.event).to_vec(),
            false => space.sent_by(from, next),
        };

        let mut sent = Vec::new();
        for (to, bit) in all {
            let receiver = space.addresses.get(usize::from(to));
            if receiver.is_some_and(|receiver| space.delivery.may_deliver(space.addresses[from], *receiver)) {
                let id = self.effects.delivered_by(to.into(), EventId::new(from, bit as usize));
                sent.push(id.ok_or("a message has no number")?);
            }
        }
        Ok(sent)
    }

    fn link(&self, id: MessageId) -> (Channel, Links) {
        let message = self.effects.messages[usize::from(id)];
        let from = message.event.group();
        let to = usize::from(message.to);
        let kind = self.kinds.map_or(Links::Duplicating, |kinds| kinds.between(from, to));
        (Channel::new(from, to, kind), kind)
    }

    /// Converts the image of a stored network. On duplicating links, its entries have no flags.
    fn read(&self, entries: &[Entry], permutation: usize) -> Channels {
        let has_flags = self.kinds.is_some();
        let mut network = Channels::default();
        for &entry in entries {
            let id = if has_flags { message_of(entry) } else { entry };
            let id = self.effects.images[permutation][usize::from(id)];
            let queue = network.queue(self.link(id).0);
            match queue.last_mut() {
                Some(star) if has_flags && entry & JOINED != 0 => star.members.push(id),
                _ => queue.push(Atom { members: vec![id], is_star: !has_flags || entry & UNLIMITED != 0 }),
            }
        }
        network
    }

    fn class(&self, ids: &[ComponentId], id: MessageId) -> Checked<u16> {
        let message = self.effects.messages[usize::from(id)];
        let node = usize::from(message.to);
        match self.effects.row((node, ids[node])).class(message.slot.into()) {
            UNKNOWN => Err("the handler of a message has not run"),
            class => Ok(class),
        }
    }

    /// Replaces the messages of a network by their classes at a tuple, and leaves out the dead ones.
    fn classify(&self, ids: &[ComponentId], network: &Channels) -> Checked<Channels> {
        let mut classes = network.clone();
        for queue in classes.0.values_mut() {
            for atom in queue.iter_mut() {
                for member in &mut atom.members {
                    *member = self.class(ids, *member)?;
                }
                atom.members.retain(|class| *class != DEAD);
            }
            queue.retain(|atom| !atom.members.is_empty());
        }
        Ok(classes)
    }
}
