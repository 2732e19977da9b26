//! Turns the origin of a reduced state into real steps: puts back the silent steps that it needs, and undoes the renamings.

use super::Reduced;
use super::antichain::Origin;
use super::effects::successor;
use super::lossy::Lossy;
use super::network::Network;
use super::round::{Candidate, canonical};
use super::stop::Stop;
use crate::storage::space::{EventId, Miss};
use crate::storage::visited::{record_of, shard_of};
use crate::strategy::engine::Path;

/// A step of a path, with the silent ones.
struct Taken {
    step: (usize, EventId),
    /// The number of messages after it.
    messages: usize,
    is_needed: bool,
}

impl Reduced<'_> {
    /// Returns the start and the steps that lead to a state, each as its predecessor names it.
    pub(super) fn ancestry(&self, mut origin: Origin) -> Result<Path, Stop> {
        if self.has_weaker_links {
            return Err(Stop::Unsound("the real links may not allow this path".to_owned()));
        }

        let mut steps = Vec::new();
        loop {
            match origin {
                Origin::Start(start) => return Ok((start as usize, steps.into_iter().rev().collect())),
                Origin::Step { from, node, event } => {
                    steps.push((node.into(), event));
                    let (shard, record) = (shard_of(from), record_of(from) as usize);
                    let own =
                        self.peers.has(shard).then(|| self.visited.shards[shard].records[record].origin);
                    origin = self.peers.only(own)?;
                }
            }
        }
    }

    /// Returns the real path for an ancestry. The outcome of its last step need not be known.
    pub(super) fn unfold(&self, (start, steps): Path) -> Result<Path, Stop> {
        let (space, effects) = (&self.engine.space, &self.visited.effects);
        if let Some(kinds) = &self.kinds {
            let path = Lossy { kinds, effects }.unroll(&self.engine, &self.visited.starts, (start, steps));
            return path.ok_or_else(|| match &self.files {
                Some(files) => files.other_predicates().into(),
                None => Stop::Unsound("a predicate does not repeat its answers".to_owned()),
            });
        }

        let Candidate { mut ids, mut messages, .. } = self.visited.starts[start].clone();
        let at_start = messages.len();
        let (mut network, mut path) = (Network::default(), Vec::new());
        for (number, &step @ (node, event)) in steps.iter().enumerate() {
            network.saturate((space, effects), &ids, &mut messages, &mut Vec::new(), |step, messages| {
                path.push(Taken { step, messages, is_needed: false });
            });
            if number + 1 == steps.len() {
                path.push(Taken { step, messages: messages.len(), is_needed: true });
                break;
            }
            let (to, sent) = effects.outcome(space, (node, ids[node]), event);
            messages.extend(sent.iter().filter(|id| network.lacks(**id)));
            path.push(Taken { step, messages: messages.len(), is_needed: true });
            space.advance(&mut ids, node, event, to.expect("a faulty handler has no successor"));
            // Every permutation keeps the start, so the image of a path is a path.
            let (_, permutation, _) = canonical(space, &std::mem::take(&mut ids), &mut Vec::new(), &mut ids);
            messages.iter_mut().for_each(|id| *id = effects.images[permutation][usize::from(*id)]);
            path.iter_mut().for_each(|taken| taken.step = space.event_image(taken.step, permutation));
        }
        for at in (0..path.len()).rev() {
            let Taken { step: (node, event), is_needed, .. } = path[at];
            if is_needed
                && let Some(id) = effects.delivered_by(node, space.layer_of(event).1)
                && let Some(place) = messages[at_start..].iter().position(|sent| *sent == id)
            {
                let sender = path.partition_point(|taken| taken.messages <= at_start + place);
                path[sender].is_needed = true;
            }
        }
        Ok((start, path.into_iter().filter(|taken| taken.is_needed).map(|taken| taken.step).collect()))
    }

    /// Returns the real path to a state, and enters its steps in the engine's tables, from which the report reads the last state.
    pub(super) fn path_to(&mut self, origin: Origin) -> Result<Path, Stop> {
        let path = self.unfold(self.ancestry(origin)?)?;
        let engine = &mut self.engine;
        let mut ids = engine.starts[path.0].clone();
        for &(node, event) in &path.1 {
            let miss = Miss { node: node as u32, component: ids[node], event };
            if successor(&engine.space, miss).is_none() {
                engine.resolve(&[miss], self.peers)?;
            }
            let next = successor(&engine.space, miss)
                .filter(|next| engine.learn_step(&ids, node, event, *next).is_ok());
            let next =
                next.ok_or_else(|| Stop::Unsound("a handler does not repeat what it did before".to_owned()))?;
            engine.space.advance(&mut ids, node, event, next);
        }
        Ok(path)
    }
}
