//! Says what a node lost in a crash.

use std::collections::BTreeSet;

use super::Model;
use super::diff::{Part, smallest};
use crate::file::Happening;

/// The largest number of crashes that are described.
const CRASHES_MAX: usize = 2;

/// The difference between a node before its crash and after its restart.
pub(crate) struct Loss {
    /// The step of the crash.
    pub(crate) crash: usize,
    /// The step of the restart, if one follows.
    pub(crate) restart: Option<usize>,
    /// The first change in each field that the restart did not restore; those of blamed fields come first.
    pub(crate) fields: Vec<Part>,
    /// The kinds of timers that the restart did not set again.
    pub(crate) timers: BTreeSet<String>,
}

impl Model {
    /// The losses in the last crashes up to a step, at most one for each node.
    pub(crate) fn losses(&self, until: usize) -> Vec<Loss> {
        let has_crashed = |step: &usize| {
            self.step(*step).is_some_and(|step| matches!(step.event, Happening::Crash { .. }))
                && self.acting(*step).is_some_and(|node| self.state(node, step - 1).up)
        };
        let mut known = BTreeSet::new();
        let last = (1..=until).rev().filter(has_crashed).filter(|step| known.insert(self.acting(*step)));
        let mut losses: Vec<Loss> =
            last.take(CRASHES_MAX).filter_map(|crash| self.loss(crash, until)).collect();
        losses.reverse();
        losses
    }

    fn loss(&self, crash: usize, until: usize) -> Option<Loss> {
        let node = self.acting(crash)?;
        let restart = self
            .steps_of(node)
            .iter()
            .copied()
            .find(|step| (crash..=until).contains(step) && self.state(node, *step).up);
        let before = self.state(node, crash - 1);
        let after = restart.map_or(before, |step| self.state(node, step));
        let mut fields = smallest(self.pool(), Some(before.fields), Some(after.fields), usize::MAX);
        let mut known = BTreeSet::new();
        fields.retain(|part| known.insert(part.path().split('[').next().map(str::to_owned)));
        let is_blamed = |part: &Part| {
            let mut blame = self.file().verdict.blame.iter();
            blame.any(|it| {
                it.node == self.address(node) && part.path().split(['.', '[']).any(|name| name == it.field)
            })
        };
        fields.sort_by_key(|part| !is_blamed(part));
        let gone = before.timers.iter().filter(|old| {
            !old.is_action() && !old.is_choice() && after.timers.iter().all(|new| new.kind != old.kind)
        });
        Some(Loss { crash, restart, fields, timers: gone.map(|timer| timer.kind.clone()).collect() })
    }
}
