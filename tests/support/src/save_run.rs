//! Chooses the part of a failed run that becomes a trace file, and saves it.

use framework::Address;
use runner::FailureKind;
use search::{Settings, State, Trace, Verdict};
use trace::file::TraceFile;

use crate::context::Context;
use crate::corpus::results;
use crate::failed::Failure;
use crate::judge::save_trace;
use crate::run_test::RunTest;

/// The greatest number of steps in a saved trace. Of more events it has the last ones as steps: a step has the whole node after it, and all
/// predicates.
pub(crate) const STEPS_MAX: usize = 500;
pub(crate) const STEPS_MIN: usize = 10;
/// The greatest number of steps that are saved so that they reach from the first wrong step to a violation.
const REACH_MAX: usize = 3_000;
/// The greatest length of a run that is repeated, to shorten it or to save its end.
pub(crate) const REPEATED_MAX: usize = 20_000;
/// The number of first events of a longer run that the rules judge.
pub(crate) const JUDGED_MAX: usize = 4_000;

/// The client whose wait has failed a run, and the number of events to save so that the steps begin with that wait. If the test has
/// changed the network or the nodes since, they begin there.
pub(crate) fn awaited(run: &runner::Failure) -> Option<(Address, usize)> {
    let trace = run.trace();
    let (wait, since) = match run.kind() {
        FailureKind::Waited { wait, .. } => (wait, wait.since),
        FailureKind::TimeUp { outcome, .. } => {
            let wait =
                run.waits().iter().find(|wait| outcome.blame().iter().any(|it| it.node == wait.client))?;
            (wait, last_note(trace).map_or(wait.since, |note| note.at.max(wait.since)))
        }
        _ => return None,
    };
    // A response or a crash ends a wait, and the client then waits for another command.
    let is_open = !wait.answered && wait.until >= run.at();
    let first = trace.events().take(REPEATED_MAX).position(|timed| timed.at >= since)?;
    let during = trace.events().skip(first).take(STEPS_MAX).take_while(|it| is_open || it.at < wait.until);
    Some((wait.client, first + during.count()))
}

/// The events of the run. Of one that is too long to be repeated, only the `first` ones.
pub(crate) fn repeatable(test: &RunTest, run: &runner::Failure, first: usize) -> Option<Trace> {
    let start = State::supervised(&run.trace().system, test.context.supervision).ok()?;
    let found_len = run.trace().len();
    let count = if found_len > REPEATED_MAX { first } else { found_len };
    let events = run.trace().events().take(count).map(|timed| timed.event.clone()).collect();
    Some(Trace { start, events, found_len })
}

/// Saves the last steps of a trace. The events before them are in the file, too, without their effects. If the first wrong step is
/// among those, it is what a reader needs: the steps then begin before it, and a run that shows no violation ends soon after it.
/// Without a wrong step, the steps are those of the [`awaited`] command, if there is one.
pub(crate) fn save_end(
    failure: &mut Failure,
    test: &RunTest,
    settings: &Settings,
    (verdict, mut trace): (Verdict, Trace),
    wait: Option<(Address, usize)>,
) -> Option<TraceFile> {
    let mut steps = STEPS_MAX;
    let Context { rules, supervision, .. } = &test.context;
    let is_violation = !matches!(verdict, Verdict::BudgetSpent(_));
    let unseen = &trace.events[..trace.events.len().saturating_sub(if is_violation { STEPS_MAX } else { 0 })];
    match (replayer::first_wrong_step(trace.start.clone(), unseen, rules, supervision), wait) {
        (Some(wrong), _) if is_violation => {
            steps = Some(trace.events.len() - wrong.event + STEPS_MIN)
                .filter(|all| *all <= REACH_MAX)
                .unwrap_or(steps);
        }
        (Some(wrong), _) => {
            trace.events.truncate(STEPS_MAX.max(wrong.event + STEPS_MAX / 2));
            failure.wrong = Some(wrong);
        }
        (None, Some((client, end))) => {
            trace.events.truncate(end);
            failure.waiting = Some(client.to_string());
        }
        (None, None) if !is_violation && trace.found_len > REPEATED_MAX => trace.events.truncate(STEPS_MAX),
        (None, None) => {}
    }
    save_steps(failure, &test.context, settings, (verdict, trace), steps)
}

/// Saves a trace with its last `steps` events as steps.
pub(crate) fn save_steps(
    failure: &mut Failure,
    context: &Context,
    settings: &Settings,
    (verdict, mut trace): (Verdict, Trace),
    steps: usize,
) -> Option<TraceFile> {
    let mut file = None;
    // Large nodes may exceed the size limit of a file; then fewer steps have to do.
    let mut tries = vec![steps, steps.min(STEPS_MAX), STEPS_MIN];
    tries.dedup();
    for steps in tries {
        let wanted = trace.events.len().saturating_sub(steps);
        let mut before = 0;
        // The trace begins earlier if an event cannot be repeated, and says why.
        while before < wanted
            && let Ok(next) = trace.start.step(&trace.events[before], &settings.delivery)
        {
            (trace.start, before) = (next, before + 1);
        }
        trace.events.drain(..before);
        trace.events.truncate(steps);
        file = save_trace(failure, context, settings, &results(verdict.clone(), trace.clone()), "run");
        if failure.trace.is_some() {
            break;
        }
    }
    if failure.trace.is_none() {
        failure.say("The trace could not be saved: it is too large, or its folder is not writable.");
    }
    file
}

/// The last change that the test made to the network or to the nodes.
pub(crate) fn last_note(trace: &runner::Trace) -> Option<&runner::Note> {
    // A trace that is cut off has a note of its own about that, the first one past its events.
    let end =
        trace.notes.iter().position(|note| trace.left_out > 0 && note.after_events >= trace.len() as u64);
    Some(trace.notes.iter().enumerate().rfind(|(place, _)| Some(*place) != end)?.1)
}
