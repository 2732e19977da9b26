//! Turns the ancestry of a state into real steps, by repeating each loop as often as later deliveries need its messages.
//!
//! It goes backwards, and keeps the *needs*: the messages that later steps deliver and do not send, in the order of their delivery. The
//! network at each point includes the needs. Where an acceleration has enlarged it, loops are inserted until the smaller network does too.
//! Each of them meets a need, and adds only one that unlimited copies already meet, so this ends.

use super::loops::{Accelerator, Loops};
use super::{Entry, Lossy};
use crate::storage::space::EventId;
use crate::strategy::engine::{Engine, Path};
use crate::strategy::properties::Evaluator;
use crate::strategy::reduce::antichain::Origin;
use crate::strategy::reduce::effects::MessageId;
use crate::strategy::reduce::round::Candidate;

/// A step of the ancestry, after the accelerations of its state.
struct Stage<'a> {
    accelerations: Vec<(Vec<Entry>, Loops<'a>)>,
    step: (usize, EventId),
    sent: &'a [MessageId],
}

/// The end of a real path.
struct Suffix<'a> {
    lossy: Lossy<'a>,
    /// From the last step to the first.
    steps: Vec<(usize, EventId)>,
    needs: Vec<MessageId>,
}

impl<'a> Lossy<'a> {
    /// Returns the real path for an ancestry. The outcome of its last step need not be known.
    ///
    /// Returns `None` if a checkpoint has copies from a loop that an edited predicate no longer allows.
    pub(in crate::strategy::reduce) fn unroll(
        self,
        engine: &'a Engine<'a>,
        starts: &[Candidate],
        (start, steps): Path,
    ) -> Option<Path> {
        let stages = engine
            .properties
            .with_evaluator(|evaluator| self.stages(engine, evaluator, &starts[start], &steps))?;

        let mut suffix = Suffix { lossy: self, steps: Vec::new(), needs: Vec::new() };
        for Stage { accelerations, step, sent } in stages.iter().rev() {
            suffix.prepend(engine, *step, sent);
            for (network, loops) in accelerations.iter().rev() {
                while let Some(id) = suffix.unmet_need(network) {
                    let sender =
                        loops.backwards().find(|hops| hops.clone().any(|hop| hop.sent.contains(&id)));
                    for hop in sender.expect("the network has grown only by the messages of its loops") {
                        suffix.prepend(engine, (loops.node, hop.event), hop.sent);
                    }
                }
            }
        }

        suffix.steps.reverse();
        Some((start, suffix.steps))
    }

    /// Repeats the steps and the accelerations of the search.
    fn stages(
        self,
        engine: &'a Engine<'a>,
        evaluator: &mut Evaluator,
        start: &Candidate,
        steps: &[(usize, EventId)],
    ) -> Option<Vec<Stage<'a>>> {
        let space = &engine.space;
        let Candidate { mut origin, mut ids, messages: mut network, .. } = start.clone();
        let mut accelerator = Accelerator::new(engine, self);
        let mut stages = Vec::new();

        for &step @ (node, event) in steps {
            accelerator.log = Some(Vec::new());
            accelerator.accelerate(evaluator, origin, &ids, &mut network);

            let (to, sent) = self.effects.outcome(space, (node, ids[node]), event);
            stages.push(Stage { accelerations: accelerator.log.take().unwrap_or_default(), step, sent });

            if let Some(id) = self.effects.delivered_by(node, space.layer_of(event).1)
                && !self.deliver(&mut network, id)
            {
                return None;
            }
            self.send(&mut network, sent);
            if let Some(to) = to {
                space.advance_tuple(&mut ids, node, event, to);
            }
            origin = Origin::Step { from: 0, node: node as u8, event };
        }
        Some(stages)
    }
}

impl Suffix<'_> {
    fn prepend(&mut self, engine: &Engine<'_>, (node, event): (usize, EventId), sent: &[MessageId]) {
        for &id in sent.iter().rev() {
            if let Some(place) = self.last_rival(id).filter(|place| self.needs[*place] == id) {
                self.needs.remove(place);
            }
        }

        if let Some(id) = self.lossy.effects.delivered_by(node, engine.space.layer_of(event).1) {
            self.needs.insert(0, id);
        }
        self.steps.push((node, event));
    }

    /// Returns the place of the last need on the link of a message if that keeps the order, or else of the last need for the message.
    fn last_rival(&self, id: MessageId) -> Option<usize> {
        let lossy = self.lossy;
        let is_ordered = lossy.kind(id).keep_order();
        self.needs.iter().rposition(|need| *need == id || is_ordered && lossy.link(*need) == lossy.link(id))
    }

    /// Returns a need that has to be sent after those of a network, unless it includes them all.
    fn unmet_need(&self, network: &[Entry]) -> Option<MessageId> {
        let mut network = network.to_vec();
        let first = self.needs.iter().find(|id| !self.lossy.deliver(&mut network, **id))?;
        self.last_rival(*first).map(|place| self.needs[place])
    }
}
