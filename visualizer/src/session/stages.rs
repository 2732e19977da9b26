//! The stages and the partition of a test along a branch. A branch keeps the last stage only if it has all events before it.

use std::collections::BTreeSet;

use trace::file::{Happening, MessageId, Network, PredicateKind, Stage, Step, TraceFile};
use trace::model::pending;
use trace::question::{Setup, StageLimits};

use super::Session;
use super::live::Live;
use crate::live::is_put_back;
use crate::live::tree::Tree;

/// The events and the stages of the trace that a live session has opened.
#[derive(Debug)]
pub(super) struct Stages {
    events: Vec<Happening>,
    named: Vec<Stage>,
    /// The step after which the last stage begins.
    last: usize,
    /// The step of the trace's failure. A person may have chosen any events after it.
    end: usize,
    /// The number of messages that are dropped until there.
    losses: usize,
    /// The links and timers that are off from there on.
    network: Network,
    /// The other settings of the last stage, if it is a search of a test.
    limits: Option<StageLimits>,
    /// The messages that were dropped before it.
    dropped: BTreeSet<MessageId>,
    /// Whether the trace itself is [outside](TraceFile::is_outside) its test.
    is_outside: bool,
}

impl Stages {
    pub(super) fn of(file: &TraceFile, tree: &Tree, last: usize, limits: Option<StageLimits>) -> Self {
        // The recorded branch comes last, if there is one.
        let branch = tree.branches().len() - 1;
        let steps = tree.steps(branch);
        let end = until_failure(file, &steps);

        let mut dropped = BTreeSet::from_iter(file.start.lost.iter().copied());
        for step in steps.iter().take(last) {
            dropped.retain(|id| !step.sent.contains(id));
            dropped.extend(&step.lost);
        }

        Self {
            limits,
            dropped,
            end,
            losses: tree.losses(branch, end),
            events: steps.into_iter().map(|step| step.event).collect(),
            named: file.stages(),
            last,
            network: file.network.clone(),
            is_outside: file.is_outside(),
        }
    }

    /// The number of first steps that have the events of the trace.
    fn shared(&self, steps: &[Step]) -> usize {
        steps.iter().zip(&self.events).take_while(|(step, event)| step.event == **event).count()
    }

    /// Whether these events of the last stage include one, or one more often, than the trace has there.
    fn lacks<'a>(&self, mut events: impl Iterator<Item = &'a Happening>) -> bool {
        let mut known = Vec::from_iter(self.events[..self.end].iter().skip(self.last));
        events
            .any(|own| known.iter().position(|it| *it == own).map(|place| known.swap_remove(place)).is_none())
    }

    /// Whether one of these steps of the last stage needs a link or a timer that is off.
    fn is_crossed_by(&self, own: &[Step], file: &TraceFile) -> bool {
        own.iter().any(|step| pending::switched_off_in(file, &self.network, &step.event).is_some())
    }

    /// Whether the last stage is a test's search whose settings allow these steps of it.
    fn allows(&self, own: &[Step], file: &TraceFile) -> bool {
        let Some(limits) = &self.limits else { return false };

        let mut crashed = Vec::new();
        let mut restarts = 0;
        for step in own {
            let mut event = &step.event;
            if let Happening::Crash { node, during } = event {
                crashed.push(node);
                event = during.as_ref().map_or(event, |during| &during.event);
            }
            restarts += usize::from(matches!(event, Happening::Restart { .. }));
        }

        let depth = file.history.len() + self.last + own.len();
        limits.max_depth.is_none_or(|max| depth <= max as usize)
            && crashed.len() <= limits.crashes.into()
            && crashed.iter().all(|node| limits.may_crash.contains(node))
            && restarts <= limits.restarts.into()
            && !self.is_crossed_by(own, file)
            && !self.dropped.iter().any(|id| is_put_back(*id, own, None))
            && !passes(file, own, PredicateKind::Goal)
    }

    /// Gives the file of a branch its chapters and its partition, and returns the step after which its last stage begins.
    pub(super) fn apply(&self, file: &mut TraceFile, branch: &str) -> usize {
        let shared = self.shared(&file.steps);
        let fork =
            (shared < file.steps.len() && !self.named.is_empty()).then_some(file.history.len() + shared);
        let before = self.named.iter().filter(|stage| fork.is_none_or(|fork| stage.after < fork)).cloned();
        let own = fork.map(|fork| Stage::new(fork, &format!("branch {branch}")));
        file.set_stages(&Vec::from_iter(before.chain(own)));
        let reaches_last = shared >= self.last;
        file.network = if reaches_last { self.network.clone() } else { Network::default() };
        if reaches_last { self.last } else { 0 }
    }
}

fn has_truth(file: &TraceFile, step: &Step, kinds: &[PredicateKind], holds: bool) -> bool {
    let mut truths = file.predicates.iter().zip(&step.truth);
    truths.any(|(predicate, truth)| kinds.contains(&predicate.kind) && truth.holds == Some(holds))
}

/// Whether some steps continue from a state in which a predicate of this kind holds.
fn passes(file: &TraceFile, steps: &[Step], kind: PredicateKind) -> bool {
    steps.iter().rev().skip(1).any(|step| has_truth(file, step, &[kind], true))
}

/// The number of steps up to the one that [decides the finding](Tree::finding): a handler's failure, else the first violation, else the last.
fn until_failure(file: &TraceFile, steps: &[Step]) -> usize {
    let invariants = [PredicateKind::Invariant, PredicateKind::StepInvariant];
    let fault = steps.iter().position(|step| step.fault.is_some());
    let first = fault.or_else(|| steps.iter().position(|step| has_truth(file, step, &invariants, false)));
    first.map_or(steps.len(), |at| at + 1)
}

/// Whether a replay is [outside](TraceFile::is_outside) its test. A person may have continued the saved trace past its violation, with
/// any events.
pub(super) fn is_replay_outside(old: &TraceFile, today: &TraceFile) -> bool {
    let end = |file: &TraceFile| file.history.len() + until_failure(file, &file.steps);
    old.is_outside() || end(today) > end(old)
}

impl Live {
    /// Whether the way to the failure of some steps, or to their end, is not known to be one that the last stage could take. They begin
    /// like a branch.
    ///
    /// A file has only some settings, and only a test's search supplies the rest. Elsewhere, only the trace's own faults count as allowed,
    /// and for a run or a script only its own events.
    pub(super) fn is_outside(&self, branch: usize, steps: &[Step], file: &TraceFile) -> bool {
        let (stages, steps) = (&self.stages, &steps[..until_failure(file, steps)]);
        let losses = self.tree.losses(branch, 0) + steps.iter().map(|step| step.lost.len()).sum::<usize>();
        let breaks_link = !file.links().may_lose() && losses > stages.losses;
        if stages.is_outside || breaks_link || stages.shared(steps) < stages.last {
            return true;
        }
        let own = &steps[stages.last..];
        let events = own.iter().map(|step| &step.event);
        if file.test().is_some() {
            return passes(file, own, PredicateKind::Prune)
                || stages.lacks(events) && !stages.allows(own, file);
        }
        let is_fault =
            |event: &&Happening| matches!(event, Happening::Crash { .. } | Happening::Restart { .. });
        let is_chosen = matches!(self.setup, Setup::Trace { .. });
        is_chosen && stages.lacks(events.filter(is_fault)) || stages.is_crossed_by(own, file)
    }
}

impl Session {
    /// Whether a person may choose events that the settings of the search did not allow. Those of `explore` are their own.
    pub(crate) fn may_cross(&self) -> bool {
        self.can_go_live() || self.live.as_ref().is_some_and(|live| matches!(live.setup, Setup::Trace { .. }))
    }

    /// Whether any of the first steps is such an event.
    fn crosses(&self, until: usize) -> bool {
        let mut steps = self.model.file().steps[..until].iter().enumerate();
        steps.any(|(before, step)| pending::switched_off(&self.model, &step.event, before).is_some())
    }

    /// The system for a question about the events from step `first` on, after `until` steps.
    pub(super) fn setup(&self, known: &Setup, first: usize, until: usize) -> Setup {
        let Setup::Trace { options, .. } = known else { return known.clone() };
        let network = if self.keeps_partition(first, until) {
            self.model.file().network.clone()
        } else {
            Network::default()
        };
        Setup::Trace { options: options.clone(), network }
    }

    /// Whether the trace's partition, if it has one, applies to such a question: only in the last stage, and only if no event has crossed it.
    pub(super) fn keeps_partition(&self, first: usize, until: usize) -> bool {
        self.model.file().network == Network::default()
            || first >= self.model.stage_start() && !self.crosses(until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handler_that_fails_after_a_violation_is_judged_with_all_events_before_it() {
        let mut file = trace::sample::violated();
        let last = file.steps.len();
        file.steps.push(Step::of(Happening::Restart { node: "server1".to_owned() }));
        assert_eq!(until_failure(&file, &file.steps), last);
        file.steps[last].fault = Some("the handler panics: no".to_owned().into());
        assert_eq!(until_failure(&file, &file.steps), last + 1);
    }
}
