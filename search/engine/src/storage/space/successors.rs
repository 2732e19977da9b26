//! Enters steps into the tables of components, once their effects on locals are known.
//!
//! A step changes only the tables of its own node, so the nodes are filled in parallel, and each in the order of its steps.

use super::components::Successor;
use super::outboxes::{NO_OUTBOX, OutboxId};
use super::resolve::WorkedOut;
use super::{Fault, Miss, NodeSpace, Space, Transition};
use crate::model::pool::Pool;

/// The steps that a thread looks up at a time. Fewer are not worth a second thread.
pub(super) const STEPS_PER_TASK: usize = 256;

/// An unknown step with its effect on the local.
struct Step {
    miss: Miss,
    /// `None` if it has none.
    transition: Option<Transition>,
    /// Whether it is a step even if it leaves the component as it is.
    counts: bool,
    /// Its messages, on links that consume them.
    sent: OutboxId,
}

impl Space {
    /// Makes sorted steps known, given the effects that were just computed. Returns the steps that fail.
    pub(super) fn enter(&mut self, misses: &[Miss], worked_out: &[WorkedOut], pool: &Pool) -> Vec<Fault> {
        let is_small = misses.len() <= STEPS_PER_TASK;
        let look_up =
            |misses: &[Miss]| Vec::from_iter(misses.iter().map(|miss| self.step(*miss, worked_out)));
        let mut tasks = pool.map(is_small, misses.chunks(STEPS_PER_TASK), look_up);

        let mut faults = Vec::new();
        let mut by_node = Vec::from_iter(self.nodes.iter().map(|_| Vec::new()));
        for step in tasks.iter_mut().flatten() {
            faults.extend(self.enter_shared(step));
            by_node[step.miss.node as usize].push(&*step);
        }

        let Self { nodes, layouts, messages, links, .. } = self;
        let busy = nodes.iter_mut().zip(by_node).enumerate().filter(|(_, (_, steps))| !steps.is_empty());
        pool.map(is_small, busy, |(i, (node, steps))| {
            let mut row = Vec::new();
            for steps in steps.chunk_by(|a, b| a.miss.component == b.miss.component) {
                row.clear();
                for Step { miss, transition, counts, sent: outbox } in steps {
                    let mut id = None;
                    if let Some(Transition::Change { local, sent }) = transition {
                        let sent = if links.consume() { &[] } else { &sent[..] };
                        id = node.intern_component(
                            (i, &layouts[i], messages),
                            *local,
                            Some(miss.component),
                            sent,
                        );
                        id = id.or(counts.then_some(miss.component));
                    }
                    let successor =
                        id.map(|id| Successor { hash: node.components.hash(id), id, sent: *outbox });
                    row.push((miss.event, successor));
                }
                node.components.learn(&layouts[i], steps[0].miss.component, &mut row);
            }
        });
        faults
    }

    /// Looks up the effect of a step, among those that were just computed or else in the tables.
    fn step(&self, miss: Miss, worked_out: &[WorkedOut]) -> Step {
        let Miss { node, component, event } = miss;
        let i = node as usize;
        let local = self.local_of(i, component);
        if self.is_no_op(i, local, event) {
            return Step { miss, transition: None, counts: false, sent: NO_OUTBOX };
        }

        let NodeSpace { transitions, .. } = &self.nodes[i];
        let transition = transitions.get(&(local, event)).or_else(|| {
            let place = worked_out.binary_search_by_key(&(node, local, event), |it| (it.0, it.1, it.2));
            worked_out[place.ok()?].3.as_ref()
        });
        let transition = transition.expect("every missing transition was worked out").clone();

        // A crash in `recover` may only use up a restart, which can cause a deadlock.
        let counts = self.sees_all
            || self.consumed(i, event).is_some()
            || self.moves_deadline(i, component, event)
            || self.seeks_deadlocks && self.crashes(event);
        Step { miss, transition: Some(transition), counts, sent: NO_OUTBOX }
    }

    /// Does the part of a step that needs more than the components of its node. Returns its fault, if it has one.
    fn enter_shared(&mut self, step: &mut Step) -> Option<Fault> {
        let Miss { node, component, event } = step.miss;
        let i = node as usize;
        let Transition::Change { local, sent } = step.transition.as_ref()? else {
            let (kind, problem) = self.problems[&(i, self.local_of(i, component), event)].clone();
            return Some(Fault { miss: step.miss, kind, problem });
        };

        let mut sent = &sent[..];
        if self.links.consume() {
            step.sent = self.note_sends(i, std::mem::take(&mut sent));
            step.counts |= step.sent != NO_OUTBOX;
        }

        // The images of a successor are components of other nodes, and checkpoints rely on the order in which this numbers them.
        if self.symmetry.is_some()
            && let Some(successor) = self.intern_component(i, *local, Some(component), sent)
        {
            self.include_successor(i, successor);
        }
        None
    }
}
