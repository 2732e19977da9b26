//! Performs a job, in the process that has the lab's code.

use framework::testing::predicate::Rule;
use search::record::Recorder;
use search::{CancelToken, State, StepError, Trace};
use trace::TraceFile;
use trace::file::{Finding, PredicateKind, VerdictKind};
use trace::question::{Ask, Job, Reply, Setup, Stuck};

use super::ground::{Ground, Walk, failure};
use super::{explain, orders, seek};

/// Answers a job. An error concerns the job as a whole, such as a path of another system.
pub fn perform(ground: &Ground, job: &Job, cancel: &CancelToken) -> Result<Reply, String> {
    perform_with_rules(ground, &[], job, cancel)
}

/// As [`perform`]. If the job replays a saved trace from its start, the answer has the first step that breaks a rule.
pub fn perform_with_rules(
    ground: &Ground,
    rules: &[Rule],
    job: &Job,
    cancel: &CancelToken,
) -> Result<Reply, String> {
    let walk = ground.walk(job)?;
    if !matches!(job.ask, Ask::Run)
        && let Some(stuck) = &walk.stuck
    {
        return Err(format!("step {} cannot happen any more: {}", stuck.step, stuck.why));
    }
    let mut reply = match &job.ask {
        Ask::Run => run(ground, job, &walk),
        Ask::Search { aim, within } => seek::search(ground, job, &walk, (aim, *within), cancel)?,
        Ask::Minimize { predicate } => seek::minimize(ground, &walk, predicate, cancel),
        Ask::Orders { races, predicate } => {
            Reply::Orders(orders::orders(ground, job, &walk, races, predicate))
        }
    };
    if let Reply::Ran { trace, .. } | Reply::Found { trace, .. } = &mut reply {
        explain::add_handlers(trace);
        // The rules need the whole past, which a trace that starts in the middle of a cluster's run lacks.
        if matches!(
            (&job.ask, &job.setup, job.from, &job.way.start.encoded),
            (Ask::Run, Setup::Trace { .. }, 0, None)
        ) {
            judge(trace, &walk, rules, ground);
        }
    }
    Ok(reply)
}

/// Applies the rules to a replay, with the invariant that it violates in the end as its verdict.
fn judge(file: &mut TraceFile, walk: &Walk, rules: &[Rule], ground: &Ground) {
    let mut verdict = file.verdict.clone();
    let mut truths = file.predicates.iter().zip(file.steps.last().into_iter().flat_map(|step| &step.truth));
    if let Some((broken, truth)) = truths.find(|(asked, truth)| {
        matches!(asked.kind, PredicateKind::Invariant | PredicateKind::StepInvariant)
            && truth.holds == Some(false)
    }) {
        (verdict.kind, verdict.name, verdict.reason) =
            (VerdictKind::Violated, broken.name.clone(), truth.reason.clone());
    }
    let explored = std::mem::replace(&mut file.verdict, verdict);
    let trace = Trace { start: walk.states[0].clone(), events: walk.events.clone(), found_len: 0 };
    explain::judge(file, &trace, rules, ground.asked.supervision);
    file.verdict = explored;
}

fn run(ground: &Ground, job: &Job, walk: &Walk) -> Reply {
    let from = job.from.min(walk.events.len());
    let stuck = match (&walk.stuck, &walk.failed) {
        // The handler returned before, and fails now.
        (None, Some((_, error))) if from < job.from => {
            Some(Stuck { step: from + 1, why: failure(error).to_string() })
        }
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
    Reply::Ran { trace: Box::new(recorder.finish()), stuck, limits: None }
}

/// A recorder that starts at this state. The viewer has already recorded the path to it.
pub(super) fn recorder<'g>(ground: &'g Ground, start: &State) -> Recorder<'g> {
    let mut recorder = Recorder::new(&ground.asked);
    recorder.file = TraceFile {
        origin: ground.origin.clone(),
        network: ground.network(),
        predicates: std::mem::take(&mut recorder.file.predicates),
        verdict: Finding {
            kind: VerdictKind::Explored,
            name: "no handler fails".to_owned(),
            ..Finding::default()
        },
        ..TraceFile::default()
    };
    recorder.start(start);
    recorder
}
