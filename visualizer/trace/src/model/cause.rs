//! Happens-before: the cause of each step, the past and the future of a step, and the chain of causes.
//!
//! There are two kinds of edges: from a step to the next step at the same node, and from the sending of a message to its
//! delivery.

use std::collections::{BTreeMap, VecDeque};

use super::Model;
use crate::file::{Happening, Timer};

/// The cause of a step, as a column of a trace shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The step that sent the message; 0 if the message was there at the start.
    Sent(usize),
    /// A timer fired.
    Timer,
    /// The environment: a crash or a restart.
    Fault,
    /// None: this is the start.
    Start,
}

/// The kind of edge from a step to its cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Via {
    /// The cause sent the message.
    Message,
    /// The cause set the timer.
    Timer,
    /// The cause is the step before at the same node.
    Node,
}

/// One link of the chain of causes of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link {
    /// The step.
    pub step: usize,
    /// The edge from the effect to this step; `None` for the effect itself.
    pub via: Option<Via>,
}

impl Model {
    /// The cause of a step.
    pub fn cause(&self, step: usize) -> Cause {
        let Some(event) = self.step(step).map(|step| &step.event) else { return Cause::Start };
        match (event.message(), event) {
            (Some(_), _) => Cause::Sent(self.sending_step(step).unwrap_or_default()),
            (None, Happening::Crash { during: None, .. } | Happening::Restart { .. }) => Cause::Fault,
            _ => Cause::Timer,
        }
    }

    /// The step that sent the copy that arrives in a step; 0 if it was there at the start.
    pub fn sending_step(&self, step: usize) -> Option<usize> {
        self.copy_delivered(step).map(|flight| flight.sent)
    }

    /// The step that first sent the message that arrives in a step. On links that consume messages, only its own copy counts.
    pub(super) fn first_sending_step(&self, step: usize) -> Option<usize> {
        let own = self.copy_delivered(step)?;
        if self.flights.links.consume() { Some(own.sent) } else { self.first_sent(own.id) }
    }

    /// The step before at the same node; `None` if this is the first.
    pub fn previous_of_node(&self, step: usize) -> Option<usize> {
        let steps = self.steps_of(self.acting(step)?);
        steps.partition_point(|s| *s < step).checked_sub(1).map(|i| steps[i])
    }

    /// The next step at the same node.
    pub fn next_of_node(&self, step: usize) -> Option<usize> {
        let steps = self.steps_of(self.acting(step)?);
        steps.get(steps.partition_point(|s| *s <= step)).copied()
    }

    /// The step that set the timer that fires in a step; 0 if it was pending at the start. Of equal timers, the queue fires the
    /// first.
    pub fn setting_step(&self, step: usize) -> Option<usize> {
        let node = self.acting(step)?;
        let timer = self.step(step)?.event.timer()?;
        self.timers_with_steps(node, step - 1).into_iter().find(|(t, _)| *t == timer).map(|(_, set)| set)
    }

    /// The pending timers of a node after a step, with the step in which each was set.
    pub fn timers_with_steps(&self, node: usize, step: usize) -> Vec<(&Timer, usize)> {
        let known = &self.states_of[node];
        let last = known[..known.partition_point(|s| *s <= step)].last();
        let all = self.timers_set.get_or_init(|| {
            let mut all = vec![Vec::new(); self.len() + 1];
            (0..self.nodes()).for_each(|node| self.follow_timers(node, &mut all));
            all
        });
        let timers = self.state(node, step).timers.iter().enumerate();
        timers.map(|(place, timer)| (timer, last.map_or(0, |last| all[*last][place]))).collect()
    }

    /// Stores for each step of a node the steps that set its pending timers.
    fn follow_timers(&self, node: usize, all: &mut [Vec<usize>]) {
        let mut timers: Vec<(&Timer, usize)> =
            self.file().start.nodes[node].timers.iter().map(|timer| (timer, 0)).collect();
        for s in self.steps_of(node) {
            let Some(happened) = self.step(*s) else { continue };
            let Some(after) = &happened.after else { continue };
            let mut old = std::mem::take(&mut timers);
            if let Happening::Timer { timer: fired, .. } = &happened.event
                && let Some(place) = old.iter().position(|(timer, _)| *timer == fired)
            {
                old.remove(place);
            }
            // Of equal timers, those that stay come before the new ones.
            let mut old = old.into_iter().fold(BTreeMap::<_, VecDeque<_>>::new(), |mut all, (timer, set)| {
                all.entry(timer).or_default().push_back(set);
                all
            });
            timers = after
                .timers
                .iter()
                .map(|timer| {
                    let kept = old.get_mut(timer).and_then(VecDeque::pop_front);
                    (timer, kept.unwrap_or(*s))
                })
                .collect();
            // Only the times tell a renewed lease or wait from one that stayed.
            let spans =
                self.spans(*s).filter(|span| span.node == node && span.ended != Some(self.number(*s)));
            for ((_, set), span) in timers.iter_mut().filter(|(timer, _)| timer.timed().is_some()).zip(spans)
            {
                *set = self.step_called(span.set);
            }
            all[*s] = timers.iter().map(|(_, set)| *set).collect();
        }
    }

    /// The cause of a step by the most informative edge: the message, else the timer, else the step before at the same node.
    pub fn walk_back(&self, step: usize) -> Option<Link> {
        let link = |step, via| Some(Link { step, via: Some(via) });
        if let Some(sent) = self.sending_step(step).filter(|sent| *sent > 0) {
            return link(sent, Via::Message);
        }
        if let Some(set) = self.setting_step(step).filter(|set| *set > 0) {
            return link(set, Via::Timer);
        }
        link(self.previous_of_node(step)?, Via::Node)
    }

    /// The chain of causes of a step, beginning with the step itself.
    pub fn chain(&self, step: usize) -> Vec<Link> {
        let mut chain = vec![Link { step, via: None }];
        let mut here = step;
        // Every edge leads to an earlier step, so the loop ends.
        while let Some(link) = self.walk_back(here) {
            here = link.step;
            chain.push(link);
        }
        chain
    }

    /// The causal past of some steps, including them: entry `i` is for step `i`.
    pub fn past(&self, of: &[usize]) -> Vec<bool> {
        let mut past = vec![false; self.len() + 1];
        for step in of {
            past[(*step).min(self.len())] = true;
        }
        // Every edge leads to an earlier step, so one pass is enough.
        for step in (1..=self.len()).rev() {
            if past[step] {
                for cause in [self.sending_step(step), self.previous_of_node(step)].into_iter().flatten() {
                    past[cause] = true;
                }
            }
        }
        past
    }

    /// The causal future of a step, including it: entry `i` is for step `i`.
    pub fn future(&self, of: usize) -> Vec<bool> {
        let mut future = vec![false; self.len() + 1];
        future[of.min(self.len())] = true;
        for step in of + 1..=self.len() {
            let mut causes = [self.sending_step(step), self.previous_of_node(step)].into_iter().flatten();
            // Everything comes after the start.
            future[step] = of == 0 || causes.any(|cause| future[cause]);
        }
        future
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;
    use crate::sample;

    fn walked(model: &Model, step: usize) -> Vec<usize> {
        model.chain(step).into_iter().map(|link| link.step).collect()
    }

    #[test]
    fn a_delivery_is_caused_by_the_sending_step() {
        let model = Model::new(sample::violated());
        let causes: Vec<Cause> = (0..=5).map(|step| model.cause(step)).collect();
        let expected =
            [Cause::Start, Cause::Timer, Cause::Timer, Cause::Sent(1), Cause::Sent(2), Cause::Sent(3)];
        assert_eq!(causes, expected);
        assert_eq!(walked(&model, 5), [5, 3, 1]);
        assert_eq!(model.past(&[5]), [false, true, false, true, false, true]);
        assert_eq!(model.past(&[5, 4]), [false, true, true, true, true, true]);
        assert_eq!(model.future(3), [false, false, false, true, true, true]);
    }

    #[test]
    fn timers_know_the_step_that_set_them() {
        let model = Model::new(sample::demo());
        let node = model.node_called("proposer1").unwrap();
        let set =
            |step| model.timers_with_steps(node, step).into_iter().map(|(_, set)| set).collect::<Vec<_>>();
        assert_eq!((set(0), set(1)), (vec![0], vec![1]));
        assert_eq!(model.setting_step(1), Some(0));
    }

    proptest! {
        /// Past and future mirror each other, and the past equals the closure that a slow algorithm finds.
        #[test]
        fn the_past_is_the_transitive_closure(seed in any::<u64>()) {
            let model = Model::new(sample::invented(seed, 30));
            let steps = model.len() + 1;
            let mut before = BTreeSet::new();
            for effect in 1..steps {
                let causes = [model.sending_step(effect), model.previous_of_node(effect)];
                before.extend(causes.into_iter().flatten().map(|cause| (cause, effect)));
            }
            for middle in 0..steps {
                for (a, b) in (0..steps).flat_map(|a| (0..steps).map(move |b| (a, b))) {
                    if before.contains(&(a, middle)) && before.contains(&(middle, b)) {
                        before.insert((a, b));
                    }
                }
            }
            for step in 1..steps {
                let past = model.past(&[step]);
                let future = model.future(step);
                for other in 1..steps {
                    prop_assert_eq!(past[other], other == step || before.contains(&(other, step)));
                    prop_assert_eq!(future[other], other == step || before.contains(&(step, other)));
                }
            }
        }
    }
}
