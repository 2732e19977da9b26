//! The stages and the partition of a test along a branch. A branch keeps the last stage only if it has all events before it.

use trace::file::{Happening, Network, Stage, Step, TraceFile};
use trace::model::pending;
use trace::question::Setup;

use super::Session;
use crate::live::tree::LEFT_TEST;

/// The events and the stages of the trace that a live session has opened.
#[derive(Debug)]
pub(super) struct Stages {
    events: Vec<Happening>,
    named: Vec<Stage>,
    /// The step after which the last stage begins.
    last: usize,
    /// The links and timers that are off from there on.
    network: Network,
}

impl Stages {
    pub(super) fn of(file: &TraceFile, steps: Vec<Step>, last: usize) -> Self {
        let events = steps.into_iter().map(|step| step.event).collect();
        Self { events, named: file.stages(), last, network: file.network.clone() }
    }

    /// Gives the file of a branch its chapters and its partition, and returns the step after which its last stage begins.
    pub(super) fn apply(&self, file: &mut TraceFile, branch: &str) -> usize {
        let shared =
            file.steps.iter().zip(&self.events).take_while(|(step, event)| step.event == **event).count();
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

    /// Whether the branch has events that the last stage of its test could not have.
    pub(super) fn has_left_test(&self) -> bool {
        self.live.as_ref().is_some_and(|live| live.stages.last > self.model.stage_start())
            || self.crosses(self.model.len())
            || self.model.file().search.strategy == LEFT_TEST
    }

    /// The system for a question about the events from step `first` on, after `until` steps. The partition applies only to events of the last
    /// stage, and only if none has crossed it.
    pub(super) fn setup(&self, known: &Setup, first: usize, until: usize) -> Setup {
        let Setup::Trace { options, .. } = known else { return known.clone() };
        let applies = first >= self.model.stage_start() && !self.crosses(until);
        let network = if applies { self.model.file().network.clone() } else { Network::default() };
        Setup::Trace { options: options.clone(), network }
    }
}
