//! Says what a node lost in a crash.

use std::collections::BTreeSet;

use super::Model;
use super::diff::{Part, smallest};
use crate::file::{Happening, Timer};

/// The largest number of crashes that are described.
const CRASHES_MAX: usize = 2;
/// The largest number of crashes among which they are chosen.
const COMPARED_MAX: usize = 50;

/// The difference between a node before its crash and after its restart.
pub(crate) struct Loss {
    /// The step of the crash.
    pub(crate) crash: usize,
    /// The step that completes the restart, if one follows.
    pub(crate) restart: Option<usize>,
    /// The first change in each field that the restart did not restore, with the number of further ones. Blamed fields come first.
    pub(crate) fields: Vec<(Part, usize)>,
    /// The kinds of timers that the restart did not set again.
    pub(crate) timers: BTreeSet<String>,
}

impl Model {
    /// The losses in the crashes up to a step, at most one for each node. Those count first that are at the node of the wrong step, that
    /// lost something, and that are near the wrong step or else the end.
    pub(crate) fn losses(&self, until: usize) -> Vec<Loss> {
        let has_crashed = |step: &usize| {
            self.step(*step).is_some_and(|step| matches!(step.event, Happening::Crash { .. }))
                && self.acting(*step).is_some_and(|node| self.is_running(node, step - 1))
        };
        let wrong = self.file().wrong_step().map(|wrong| self.step_called(wrong.event));
        let mut crashes: Vec<usize> = (1..=until).filter(has_crashed).collect();
        crashes.sort_by_key(|crash| crash.abs_diff(wrong.unwrap_or(until)));
        let mut losses: Vec<Loss> =
            crashes.into_iter().take(COMPARED_MAX).filter_map(|crash| self.loss(crash, until)).collect();
        losses.sort_by_key(|loss| {
            (wrong.is_some_and(|wrong| self.acting(wrong) != self.acting(loss.crash)), loss.fields.is_empty())
        });
        let mut known = BTreeSet::new();
        losses.retain(|loss| known.insert(self.acting(loss.crash)));
        losses.truncate(CRASHES_MAX);
        losses.sort_by_key(|loss| loss.crash);
        losses
    }

    /// Whether a node is up after a step, and does not wait at a choice in `recover`.
    fn is_running(&self, node: usize, step: usize) -> bool {
        let state = self.state(node, step);
        let own = self.steps_of(node).iter().rev().filter(|own| **own <= step);
        let handler = own
            .filter_map(|own| self.step(*own))
            .find(|own| !own.event.timer().is_some_and(Timer::is_choice));
        let is_restart = handler.is_some_and(|own| matches!(own.event, Happening::Restart { .. }));
        state.up && !(is_restart && state.timers.iter().any(Timer::is_choice))
    }

    fn loss(&self, crash: usize, until: usize) -> Option<Loss> {
        let node = self.acting(crash)?;
        let restart = self
            .steps_of(node)
            .iter()
            .copied()
            .find(|step| (crash..=until).contains(step) && self.is_running(node, *step));
        let before = self.state(node, crash - 1);
        let after = restart.map_or(before, |step| self.state(node, step));
        let changes = smallest(self.pool(), Some(before.fields), Some(after.fields), usize::MAX);
        let of_field = changes.chunk_by(|a, b| a.key.split('[').next() == b.key.split('[').next());
        let mut fields: Vec<_> = of_field.map(|changes| (changes[0].clone(), changes.len() - 1)).collect();
        let is_blamed = |part: &Part| {
            let mut blame = self.file().verdict.blame.iter();
            blame.any(|it| {
                it.node == self.address(node) && part.path().split(['.', '[']).any(|name| name == it.field)
            })
        };
        fields.sort_by_key(|(part, _)| !is_blamed(part));
        let gone = before.timers.iter().filter(|old| {
            !old.is_action() && !old.is_choice() && after.timers.iter().all(|new| new.kind != old.kind)
        });
        Some(Loss { crash, restart, fields, timers: gone.map(|timer| timer.kind.clone()).collect() })
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::Value;

    use super::*;
    use crate::file::{NodeInfo, NodeState, Step, TraceFile};

    #[test]
    fn a_restart_is_judged_when_its_choices_are_made_and_every_lost_item_counts() {
        let mut file = TraceFile::default();
        let node = || "a".to_owned();
        let choice = Timer {
            value: file.pool.add(&Value::Int(0)),
            kind: String::new(),
            min_ns: 0,
            max_ns: u64::MAX - 2,
        };
        let mut state = |term, log: &[i128], up, timers: &[Timer]| {
            let log = Value::List(log.iter().map(|entry| Value::Int(*entry)).collect());
            let fields = vec![("term".to_owned(), Value::Int(term)), ("log".to_owned(), log)];
            let fields = file.pool.add(&Value::Record { name: "Node".to_owned(), fields });
            NodeState { fields, timers: timers.to_vec(), durable: None, up }
        };
        let start = state(2, &[1, 2, 3, 4], true, &[]);
        let steps = [
            (Happening::Crash { node: node(), during: None }, state(0, &[], false, &[])),
            (Happening::Restart { node: node() }, state(0, &[], true, std::slice::from_ref(&choice))),
            (Happening::Timer { node: node(), timer: choice.clone() }, state(2, &[1], true, &[])),
        ];
        file.nodes.push(NodeInfo { address: node(), type_name: "Node".to_owned() });
        file.start.nodes.push(start);
        file.steps = steps.map(|(event, after)| Step { after: Some(after), ..Step::of(event) }).into();
        let model = Model::new(file);
        assert!(matches!(&model.losses(2)[..], [Loss { restart: None, fields, .. }] if fields.is_empty()));
        let loss = &model.losses(3)[0];
        let fields: Vec<_> = loss.fields.iter().map(|(part, more)| (part.path(), *more)).collect();
        assert_eq!((loss.restart, fields), (Some(3), vec![("log", 2)]));

        let mut again = model.file().clone();
        again.steps.extend_from_within(..);
        assert_eq!(Model::new(again).losses(6)[0].crash, 1, "the second crash loses nothing");
    }
}
