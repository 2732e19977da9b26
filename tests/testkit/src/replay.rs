//! Answers a viewer's question about the trace of a test.
//!
//! Only the test can build its system and its predicates. So its body runs again with the recorded seed, until the stage or the
//! run of the trace is at hand. Then the process answers and exits.

use std::sync::{Mutex, PoisonError};

use host::supervisor::Capture;
use job::replay::Ground;
use search::record::{Asked, system_of};
use search::{CancelToken, Settings, State};
use trace::file::TestOrigin;
use trace::question::{Job, Reply, Setup, StageLimits};

use crate::context::{Context, StageContext};

/// A question that waits for its system.
#[derive(Debug)]
pub(crate) struct Replay {
    pub(crate) job: Job,
    pub(crate) origin: TestOrigin,
    /// The token of the supervisor; `None` under a debugger.
    pub(crate) cancel: Option<CancelToken>,
    /// Hides the output of other handlers from a debugger's terminal.
    pub(crate) silence: Mutex<Option<Capture>>,
}

impl Replay {
    /// Answers for an initial state and the settings of a stage, or with the reason why they are missing. Exits.
    pub(crate) fn answer(
        &self,
        context: &Context,
        system: Result<(State, &Settings), String>,
        limits: Option<StageLimits>,
    ) -> ! {
        let ground = system.map(|(start, settings)| Ground {
            asked: Asked::of(settings, &[]),
            delivery: match &self.job.setup {
                Setup::Trace { network, .. } => job::replay::delivery_of(network),
                Setup::Arguments(_) => settings.delivery.clone(),
            },
            faults: settings.faults.clone(),
            start,
            origin: self.job.way.origin.clone(),
        });
        match &self.cancel {
            Some(cancel) => {
                let mut answer = ground.and_then(|ground| {
                    job::replay::perform_with_rules(&ground, &context.rules, &self.job, cancel)
                });
                if let Ok(Reply::Ran { limits: of_stage, .. }) = &mut answer {
                    *of_stage = limits;
                }
                reply(context, &answer)
            }
            None => {
                let silence = self.silence.lock().unwrap_or_else(PoisonError::into_inner).take();
                job::replay::debug(ground, &self.job, silence)
            }
        }
    }
}

/// Sends an answer to the viewer, and exits.
pub(crate) fn reply(context: &Context, reply: &Result<Reply, String>) -> ! {
    std::process::exit((!context.reporter.send(reply)).into())
}

/// Answers and exits, if this process replays a trace of this stage.
pub(crate) fn at_stage(stage: &StageContext<'_>) {
    answer_if_due(stage, |start| Some(limits(stage.settings, start)));
}

/// The same for a script, which allows no events but its own.
pub(crate) fn at_script(stage: &StageContext<'_>) {
    answer_if_due(stage, |_| None);
}

fn limits(settings: &Settings, start: &State) -> StageLimits {
    let faults = &settings.faults;
    let nodes = start.addresses().iter().enumerate();
    let may_crash =
        nodes.filter(|(node, address)| faults.may_crash(**address, start.local(*node).node.as_ref()));
    StageLimits {
        max_depth: settings.max_depth,
        crashes: faults.max_crashes(),
        restarts: faults.max_restarts(),
        may_crash: may_crash.map(|(_, address)| address.to_string()).collect(),
    }
}

fn answer_if_due(stage: &StageContext<'_>, limits: impl FnOnce(&State) -> Option<StageLimits>) {
    let (Some(replay), Some(start)) = (stage.context.due_replay(), stage.starts.first()) else { return };
    let initial = match start.depth() {
        0 => Ok(start.clone()),
        _ => State::supervised(&system_of(start), stage.context.supervision),
    };
    replay.answer(
        stage.context,
        initial.map(|start| (start, stage.settings)).map_err(|error| error.to_string()),
        limits(start),
    )
}
