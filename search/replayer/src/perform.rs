//! Performs a job, in the process that has the lab's code.

use search::record::Recorder;
use search::{CancelToken, State, StepError};
use trace::TraceFile;
use trace::file::{EXPLORED, Finding};
use trace::question::{Ask, Job, Reply, Stuck};

use super::ground::{Ground, Walk, failure};
use super::{orders, seek};

/// Answers a job. An error concerns the job as a whole, such as a path of another system.
pub fn perform(ground: &Ground, job: &Job, cancel: &CancelToken) -> Result<Reply, String> {
    let walk = ground.walk(job)?;
    if !matches!(job.ask, Ask::Run)
        && let Some(stuck) = &walk.stuck
    {
        return Err(format!("step {} cannot happen any more: {}", stuck.step, stuck.why));
    }
    match &job.ask {
        Ask::Run => Ok(run(ground, job, &walk)),
        Ask::Search { aim, within } => seek::search(ground, job, &walk, (aim, *within), cancel),
        Ask::Minimize { predicate } => seek::minimize(ground, &walk, predicate, cancel),
        Ask::Orders { races, predicate } => {
            Ok(Reply::Orders(orders::orders(ground, job, &walk, races, predicate)))
        }
    }
}

fn run(ground: &Ground, job: &Job, walk: &Walk) -> Reply {
    let from = job.from.min(walk.events.len());
    let stuck = match (&walk.stuck, &walk.failed) {
        // The handler returned before, and fails now.
        (None, Some((_, error))) if from < job.from => Some(Stuck { step: from + 1, why: failure(error) }),
        (stuck, _) => stuck.clone(),
    };
    let mut recorder = recorder(ground, &walk.states[from]);
    for (pair, event) in walk.states[from..].windows(2).zip(&walk.events[from..]) {
        recorder.step(&pair[0], event, &pair[1]);
    }
    match &walk.failed {
        Some((event, error @ StepError::Panicked(_))) => recorder.panic(walk.end(), event, failure(error)),
        Some((event, error)) => recorder.fail(event, failure(error)),
        None => {}
    }
    Reply::Ran { trace: Box::new(recorder.finish()), stuck }
}

/// A recorder that starts at this state. The viewer has already recorded the path to it.
pub(super) fn recorder<'g>(ground: &'g Ground, start: &State) -> Recorder<'g> {
    let mut recorder = Recorder::new(&ground.asked);
    recorder.file = TraceFile {
        origin: ground.origin.clone(),
        network: ground.network(),
        predicates: std::mem::take(&mut recorder.file.predicates),
        verdict: Finding {
            kind: EXPLORED.to_owned(),
            name: "no handler fails".to_owned(),
            ..Finding::default()
        },
        ..TraceFile::default()
    };
    recorder.start(start);
    recorder
}
