//! Evaluates the step invariants, with at most two lookups for a step that it has seen.
//!
//! A *local step* is a node's event with its locals before and after. An invariant that has read nothing else of a step gives the same
//! answer wherever that local step occurs, and is never evaluated for it again. The other invariants are remembered together, by the
//! local step and the locals of all nodes that they have read for it.

use std::sync::atomic::Ordering;

use framework::testing::{ReadSet, Step, View};

use super::memory::WholeMemory;
use super::table::Table;
use super::{Evaluator, Properties};
use crate::storage::space::{ComponentId, EventId, LocalId, Space};

/// A set of step invariants, by number. The last bit stands for all further ones.
type Invariants = u64;

/// Takes the place of a node's local in a key, if no invariant has read it.
const UNREAD: LocalId = LocalId::MAX;

/// The number of the step invariant that fails, or the name of one that panicked with its message.
type Failure = Result<usize, (String, String)>;

/// The steps that have passed all invariants.
#[derive(Default)]
pub(super) struct StepMemory {
    by_local_step: Table<Dependence>,
    /// The steps that pass the invariants which read other nodes.
    with_others: WholeMemory<()>,
    /// Memory for the image of a state.
    image: Vec<ComponentId>,
}

/// The parts of a state that the invariants have read for one local step, apart from its node.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Dependence {
    nodes: u64,
    on_nodes: Invariants,
    /// These are evaluated every time, since the network hardly repeats.
    on_network: Invariants,
}

#[derive(Clone, Copy)]
struct Move<'a> {
    before: &'a [ComponentId],
    node: usize,
    event: EventId,
    after: ComponentId,
}

fn bit(invariant: usize) -> Invariants {
    1 << invariant.min(63)
}

impl Dependence {
    fn note(&mut self, invariant: usize, read: ReadSet, node: usize) {
        let others = read.nodes() & !1_u64.unbounded_shl(node as u32);
        if read.network() {
            self.on_network |= bit(invariant);
        } else if others != 0 {
            self.on_nodes |= bit(invariant);
            self.nodes |= others;
        }
    }
}

impl Move<'_> {
    #[inline]
    fn local_step(&self, space: &Space) -> [u32; 4] {
        let before = space.local_of(self.node, self.before[self.node]);
        let after = space.local_of(self.node, self.after);
        [self.node as u32, self.event.number(), before, after]
    }

    /// Writes the local step and the locals that it depends on to `key`, with the invariants for which an answer does not hold.
    #[inline]
    fn write_key(&self, key: &mut Vec<LocalId>, space: &Space, dependence: Dependence) {
        let Dependence { nodes, on_network, .. } = dependence;
        key.clear();
        key.extend_from_slice(&self.local_step(space));
        key.extend_from_slice(&[on_network as u32, (on_network >> 32) as u32]);
        for (node, id) in self.before[..space.len().min(64)].iter().enumerate() {
            key.push(if nodes >> node & 1 == 1 { space.local_of(node, *id) } else { UNREAD });
        }
    }
}

impl Evaluator {
    /// Returns the first step invariant that a step violates, if any.
    #[inline]
    pub(crate) fn check_step(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        before: &[ComponentId],
        (node, event): (usize, EventId),
        after: ComponentId,
    ) -> Option<Failure> {
        let step = Move { before, node, event, after };
        let failure = self.check_move(properties, space, step);
        if failure.is_none() && space.symmetry.is_some() {
            self.check_images(properties, space, step);
        }
        failure
    }

    /// Ends the use of symmetry if an image fails of a step that has passed: the search would never take it.
    fn check_images(&mut self, properties: &Properties<'_>, space: &Space, step: Move<'_>) {
        let Some(symmetry) = space.symmetry.as_deref() else { return };
        let mut before = std::mem::take(&mut self.steps.image);

        for (permutation, _) in symmetry.exchanges() {
            before.clear();
            space.push_image(symmetry, step.before, permutation, &mut before);
            let (node, event) = space.event_image((step.node, step.event), permutation);
            let (_, after) = space.component_image((step.node, step.after), permutation);

            if self.check_move(properties, space, Move { before: &before, node, event, after }).is_some() {
                space.note_difference("a step invariant tells servers apart".to_owned());
                break;
            }
        }
        self.steps.image = before;
    }

    #[inline]
    fn check_move(&mut self, properties: &Properties<'_>, space: &Space, step: Move<'_>) -> Option<Failure> {
        let known = self.steps.by_local_step.get(&step.local_step(space));

        let mut open = known.map_or(Invariants::MAX, |known| known.on_nodes | known.on_network);
        if let Some(known) = known.filter(|known| known.on_nodes != 0 && self.steps.with_others.is_useful()) {
            step.write_key(&mut self.key, space, known);
            if self.steps.with_others.answer(&self.key).is_some() {
                open = known.on_network;
            }
        }

        if open == 0 { None } else { self.evaluate_step(properties, space, step, open, known) }
    }

    /// Evaluates the `open` invariants, and remembers the step if they hold.
    fn evaluate_step(
        &mut self,
        properties: &Properties<'_>,
        space: &Space,
        step: Move<'_>,
        open: Invariants,
        known: Option<Dependence>,
    ) -> Option<Failure> {
        if properties.over.load(Ordering::Relaxed) {
            return None;
        }

        let Move { before, node, event, after } = step;
        before.clone_into(&mut self.image);
        if space.links.consume() || space.is_timed() {
            space.advance(&mut self.image, node, event, after);
        }
        self.image[node] = after;
        let states = [before, &self.image];
        let [state_before, state_after] = states.map(|ids| space.state_ref(ids));
        let event = space.event(node, event);

        let mut dependence = known.unwrap_or_default();
        let invariants = properties.settings.step_invariants.iter().enumerate();
        for (number, invariant) in invariants.filter(|(number, _)| open & bit(*number) != 0) {
            let step =
                Step { before: &View::new(&state_before), event: &event, after: &View::new(&state_after) };
            let holds =
                properties.guarded(invariant.name(), space, &states, || invariant.check(&step).is_ok());
            let read = step.before.read_set().union(step.after.read_set());
            properties.note_reader(invariant.name(), read);

            match holds {
                Ok(true) if invariant.is_of_node() => {}
                Ok(true) => dependence.note(number, read, node),
                Ok(false) => return Some(Ok(number)),
                Err(panic) => return Some(Err(panic)),
            }
        }

        let memory = &mut self.steps;
        if known != Some(dependence) {
            memory.by_local_step.insert(&step.local_step(space), dependence);
        }
        if dependence.on_nodes & !open == 0 && dependence.on_nodes != 0 && memory.with_others.is_useful() {
            step.write_key(&mut self.key, space, dependence);
            memory.with_others.remember(&self.key, ());
        }
        None
    }
}
