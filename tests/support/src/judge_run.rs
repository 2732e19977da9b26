//! Describes a failed run for the student: the failure, its time, and the events that lead there or that matter.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use framework::Address;
use framework::testing::predicate::Rule;
use framework::testing::{Event, HandlerFault, guard};
use runner::{FailureKind, TimedEvent, Wait};
use search::{Budget, Settings, State, Trace, Verdict};
use trace::Model;
use trace::file::TraceFile;
use trace::numbers::{counted, grouped};
use trace::text::{self, fit};

use crate::context::Context;
use crate::corpus::results;
use crate::diagnosis::{cause_of_rule, cause_of_verdict};
use crate::failed::Failure;
use crate::judge::{events_of, save_trace};
use crate::run_test::RunTest;

/// The greatest number of steps in a saved trace. Of more events it has the last ones as steps: a step has the whole node after it, and all
/// predicates.
const STEPS_MAX: usize = 500;
const STEPS_MIN: usize = 10;
/// The greatest number of steps that are saved so that they reach from the first wrong step to a violation.
const REACH_MAX: usize = 3_000;
/// The greatest length of a run that is repeated, to shorten it or to save its end.
const REPEATED_MAX: usize = 20_000;
/// The number of first events of a longer run that the rules judge.
const JUDGED_MAX: usize = 4_000;
/// The time limit for shortening, as a multiple of the time limit of a handler: for machines that are very slow.
const SHORTEN_HANDLER_TIMES: u32 = 2;
/// The number of events that are shown of a run without a violation.
const EVENTS_SHOWN: usize = 16;
/// The greatest length of the text of a command.
const COMMAND_MAX: usize = 200;
/// The greatest number of waiting clients that are described.
const WAITS_SHOWN: usize = 2;

/// The events that lead to a violation.
struct Shown {
    verdict: Verdict,
    trace: Trace,
    /// If an earlier test has explained the cause: the rules that say so, and the number of last events that show it.
    repeated: Option<(Vec<Rule>, usize)>,
}

/// Makes the failure of a test from that of its run.
pub(crate) fn failure(test: &RunTest, run: &runner::Failure) -> Failure {
    let kind = run.kind();
    let verdict = match (kind, test.avoided.get()) {
        (FailureKind::HandlerPanicked(fault), Some(fatal)) => {
            let fault = HandlerFault { problem: fatal.problem.clone(), ..fault.clone() };
            Some(if fatal.hangs { Verdict::HandlerHung(fault) } else { Verdict::HandlerDied(fault) })
        }
        _ => violation(kind),
    };
    let shown =
        verdict.filter(|_| !test.context.verdict_only).and_then(|verdict| shortened(test, run, verdict));
    let message = shown.as_ref().map_or_else(|| kind.to_string(), |shown| shown.verdict.to_string());
    let mut failure = Failure::fail(word(kind), message);
    failure.detector = detector(kind);
    failure.cluster = Some(format!("run/{}/{}", failure.cause, failure.detector.clone().unwrap_or_default()));
    describe(test, run, shown, failure)
}

/// Adds the events of the last run to a failed check of the test itself, or to its panic.
pub(crate) fn failed_check(test: &RunTest, failure: Failure) -> Failure {
    match test.ending.failure(FailureKind::CheckFailed { message: failure.message.clone() }) {
        Some(run) => describe(test, &run, None, failure),
        None => failure,
    }
}

/// Adds the events of a run to its failure, and saves them. `shown` is the shortened trace of a violation.
fn describe(test: &RunTest, run: &runner::Failure, shown: Option<Shown>, mut failure: Failure) -> Failure {
    let kind = run.kind();
    let events = run.trace().len() as u64 + run.trace().left_out;
    let after = counted(events, "event");
    failure.lines.push(format!("After {} and {after}, with seed {}.", time(run.at()), run.seed()));
    if test.context.verdict_only {
        return failure;
    }
    let settings = settings(test);
    match shown {
        Some(Shown { verdict, trace, repeated }) => {
            let file = match repeated {
                None => save_end(&mut failure, test, &settings, (verdict, trace), None),
                Some((rules, steps)) => {
                    failure.say("An earlier test failed in the same way. To have this trace shortened, run this test alone.");
                    let context = Context { rules, ..test.context.clone() };
                    save_steps(&mut failure, &context, &settings, (verdict, trace), steps)
                }
            };
            failure.events.extend(file.iter().flat_map(|file| events_of(&test.context, file)));
        }
        None if run.trace().is_empty() && violation(kind).is_some() => {}
        None => {
            situation(run).iter().for_each(|line| failure.say(line));
            failure.events = events_that_matter(run, test.context.width);
            if let Some(runner::Note { at, text, .. }) = last_note(run.trace()) {
                failure
                    .say(format!("The last change to the network or the nodes, at {}: {text}.", time(*at)));
            }
            let wait = awaited(run);
            if let Some(trace) =
                repeatable(test, run, wait.map_or(JUDGED_MAX, |(_, end)| end.max(JUDGED_MAX)))
            {
                let file = save_end(
                    &mut failure,
                    test,
                    &settings,
                    (Verdict::BudgetSpent(Budget::Time), trace),
                    wait,
                );
                if let Some((file, wrong)) =
                    file.as_ref().and_then(|file| Some((file, file.wrong_step()?.event)))
                {
                    let model = Model::new(file.clone());
                    let sentences =
                        file.events().nth(wrong - 1).map(|event| model.sentence(event, COMMAND_MAX));
                    failure.events.splice(
                        ..0,
                        sentences.map(|it| format!("The first wrong step is event {wrong}: {it}")),
                    );
                }
                if file.is_some_and(|file| file.steps.iter().any(|step| !step.log.is_empty())) {
                    failure.say("The viewer shows what the handlers printed, under each step.");
                }
            }
        }
    }
    failure
}

/// The word for the cause, the same as for a search where both have it.
fn word(kind: &FailureKind) -> &'static str {
    match kind {
        FailureKind::NotSerializable(_) => "nondeterministic",
        // The test requested something impossible: a mistake of the suite, or a client that never finishes a command.
        FailureKind::Refused(_) => "refused",
        other => other.word(),
    }
}

fn detector(kind: &FailureKind) -> Option<String> {
    match kind {
        FailureKind::Violated { invariant, .. } => Some(invariant.clone()),
        FailureKind::HandlerPanicked(f) | FailureKind::HandlerHung(f) | FailureKind::NotSerializable(f) => {
            Some(format!("{} of {}", f.handler, f.node))
        }
        FailureKind::PredicatePanicked { predicate, .. } => Some(predicate.clone()),
        FailureKind::TimeUp { waited_for, .. } => Some(waited_for.clone()),
        FailureKind::Waited { .. } => Some("clients do not wait too long".to_owned()),
        FailureKind::TooManyEvents { .. } => Some("messages come to an end".to_owned()),
        _ => None,
    }
}

/// The verdict of a search for the same failure, if a trace leads to it.
fn violation(kind: &FailureKind) -> Option<Verdict> {
    match kind {
        FailureKind::Violated { invariant, outcome, .. } => {
            Some(Verdict::Violated { invariant: invariant.clone(), outcome: outcome.clone() })
        }
        FailureKind::HandlerPanicked(fault) => Some(Verdict::HandlerPanicked(fault.clone())),
        FailureKind::HandlerHung(fault) => Some(Verdict::HandlerHung(fault.clone())),
        FailureKind::NotSerializable(fault) => Some(Verdict::Nondeterministic(fault.clone())),
        FailureKind::PredicatePanicked { predicate, panic } => {
            Some(Verdict::PredicatePanicked { predicate: predicate.clone(), panic: panic.clone() })
        }
        _ => None,
    }
}

/// A search with the invariants of the run, in which every event of a run is possible.
pub(crate) fn settings(test: &RunTest) -> Settings {
    let handler_time = test.context.handler_time;
    let mut settings =
        Settings { supervision: test.context.supervision, handler_time, ..Settings::default() };
    if let Some(of_run) = &test.settings {
        settings.invariants.clone_from(&of_run.invariants);
        settings.step_invariants.clone_from(&of_run.step_invariants);
    }
    settings
}

/// The events of the run without those that the failure does not need, and the failure at their end. `None` for a run that is too long.
fn shortened(test: &RunTest, run: &runner::Failure, mut verdict: Verdict) -> Option<Shown> {
    let settings = settings(test);
    let until_result = until_wrong_result(test, run, &verdict, &settings);
    if until_result.is_none() && (run.trace().left_out > 0 || run.trace().len() > REPEATED_MAX) {
        return None;
    }
    let mut trace = until_result.or_else(|| repeatable(test, run, STEPS_MAX))?;
    if test.avoided.get().is_some() {
        // Shortening would run the fatal handler.
        return Some(Shown { verdict, trace, repeated: None });
    }
    if let Some(end) = first_violation(&trace, &mut verdict, &settings) {
        trace.events.truncate(end);
    }
    if let repeated @ Some(_) = repeated_cause(&test.context, run.kind(), &trace) {
        trace.found_len = trace.events.len();
        return Some(Shown { verdict, trace, repeated });
    }
    let cancel = settings.cancel.clone();
    let limit = SHORTEN_HANDLER_TIMES * test.context.handler_time;
    // The thread is never joined: the process of a test ends with the test.
    thread::spawn(move || {
        thread::sleep(limit);
        cancel.cancel();
    });
    let (verdict, trace) = search::shorten(verdict, trace, &settings);
    Some(Shown { verdict, trace, repeated: None })
}

/// The events of a run up to the last result that a verdict blames, if the test has judged the results only afterwards.
fn until_wrong_result(
    test: &RunTest,
    run: &runner::Failure,
    verdict: &Verdict,
    settings: &Settings,
) -> Option<Trace> {
    let Verdict::Violated { invariant, outcome } = verdict else { return None };
    let index = |field: &str| field.strip_prefix("results[")?.strip_suffix(']')?.parse::<usize>().ok();
    let results: Vec<_> =
        outcome.blame().iter().map(|it| Some((it.node, index(&it.field)?))).collect::<Option<_>>()?;
    if results.is_empty() || settings.invariants.iter().any(|known| known.name() == invariant) {
        return None;
    }
    let start = State::supervised(&run.trace().system, test.context.supervision).ok()?;
    let (mut state, mut events) = (start.clone(), Vec::new());
    for TimedEvent { event, .. } in run.trace().events().take(REPEATED_MAX) {
        // A client that restarts numbers its results anew.
        if matches!(event, Event::Crash { node, .. } if results.iter().any(|(client, _)| client == node)) {
            return None;
        }
        state = state.step(event, &settings.delivery).ok()?;
        events.push(event.clone());
        let view = state.view();
        let has = |(client, index): &(Address, usize)| {
            view.workers().any(|it| it.address() == *client && it.result_count() > *index)
        };
        if results.iter().all(has) {
            return Some(Trace { start, events, found_len: run.trace().len() });
        }
    }
    None
}

/// Looks for a cause that is already explained in a trace so long that shortening it would take seconds; see [`Shown::repeated`].
fn repeated_cause(context: &Context, kind: &FailureKind, trace: &Trace) -> Option<(Vec<Rule>, usize)> {
    let explained = &context.traces.as_ref().filter(|_| trace.events.len() > STEPS_MAX)?.explained;
    let mut rules = context.rules.clone();
    if detector(kind).is_some_and(|detector| explained.contains(&cause_of_verdict(word(kind), &detector))) {
        return Some((rules, STEPS_MIN));
    }
    rules.retain(|rule| explained.contains(&cause_of_rule(rule.name())));
    let wrong = replayer::first_wrong_step(trace.start.clone(), &trace.events, &rules, context.supervision)?;
    Some((rules, STEPS_MAX.min(trace.events.len() - wrong.event + STEPS_MIN)))
}

/// The number of an event that breaks the invariant, by bisection. A run may check only now and then, and continue for a while.
/// The verdict gets the reason at that event.
fn first_violation(trace: &Trace, verdict: &mut Verdict, settings: &Settings) -> Option<usize> {
    let Verdict::Violated { invariant, outcome } = verdict else { return None };
    let invariant = settings.invariants.iter().find(|known| known.name() == invariant)?;
    let (mut state, mut good, mut bad) = (trace.start.clone(), 0, trace.events.len());
    let mut at_bad = outcome.clone();
    while good + 1 < bad {
        let middle = good.midpoint(bad);
        let step = |state: State, event| state.step(event, &settings.delivery).ok();
        let next = trace.events[good..middle].iter().try_fold(state.clone(), step)?;
        let found = guard::catch(|| invariant.explained(&next.view())).ok()?;
        if found.is_ok() {
            (state, good) = (next, middle);
        } else {
            (at_bad, bad) = (found, middle);
        }
    }
    *outcome = at_bad;
    Some(bad)
}

/// The client whose wait has failed a run, and the number of events to save so that the steps begin with that wait. If the test has
/// changed the network or the nodes since, they begin there.
fn awaited(run: &runner::Failure) -> Option<(Address, usize)> {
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
fn repeatable(test: &RunTest, run: &runner::Failure, first: usize) -> Option<Trace> {
    let start = State::supervised(&run.trace().system, test.context.supervision).ok()?;
    let found_len = run.trace().len();
    let count = if found_len > REPEATED_MAX { first } else { found_len };
    let events = run.trace().events().take(count).map(|timed| timed.event.clone()).collect();
    Some(Trace { start, events, found_len })
}

/// Saves the last steps of a trace. The events before them are in the file, too, without their effects. If the first wrong step is
/// among those, it is what a reader needs: the steps then begin before it, and a run that shows no violation ends soon after it.
/// Without a wrong step, the steps are those of the [`awaited`] command, if there is one.
fn save_end(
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
fn save_steps(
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

/// Describes the clients without a response, and the nodes without a timer.
fn situation(run: &runner::Failure) -> Vec<String> {
    let mut lines = Vec::new();
    if let FailureKind::Waited { wait, .. } = run.kind() {
        lines.push(format!(
            "{} waited from {} to {}; {wait}.",
            wait.client,
            time(wait.since),
            time(wait.until)
        ));
    } else {
        for wait in run.waits().iter().take(WAITS_SHOWN) {
            let Wait { client, since, .. } = wait;
            let command = fit(&wait.command, COMMAND_MAX);
            lines.push(format!(
                "{client} has waited since {} for the response to {command}; {wait}.",
                time(*since)
            ));
        }
        let more = run.waits().len().saturating_sub(WAITS_SHOWN);
        let verb = if more == 1 { "waits" } else { "wait" };
        lines.extend((more > 0).then(|| format!("{} {verb}, too.", counted(more as u64, "other client"))));
    }
    let timerless: Vec<String> = run.timerless().iter().map(Address::to_string).collect();
    match &timerless[..] {
        [] => {}
        [node] => lines.push(format!("No timer of {node} is set any more, so it only reacts to messages.")),
        nodes => lines
            .push(format!("No timer is set any more at {}: they only react to messages.", nodes.join(", "))),
    }
    lines
}

/// The last change that the test made to the network or to the nodes.
fn last_note(trace: &runner::Trace) -> Option<&runner::Note> {
    // A trace that is cut off has a note of its own about that, the first one past its events.
    let end =
        trace.notes.iter().position(|note| trace.left_out > 0 && note.after_events >= trace.len() as u64);
    Some(trace.notes.iter().enumerate().rfind(|(place, _)| Some(*place) != end)?.1)
}

/// The last event of each kind, and how often there was one. The last events of a run without a violation are mostly
/// heartbeats; of those, one is enough. Half of the room is for the clients that wait.
fn events_that_matter(run: &runner::Failure, width: usize) -> Vec<String> {
    let trace = run.trace();
    if trace.is_empty() {
        return vec!["No event happened: no message was sent, and no timer was set.".to_owned()];
    }
    let waiting = match run.kind() {
        FailureKind::Waited { wait, .. } => vec![wait.client],
        _ => run.waits().iter().map(|wait| wait.client).collect(),
    };
    let concerns = |event: &Event| match event {
        Event::Deliver(envelope) => waiting.contains(&envelope.from) || waiting.contains(&envelope.to),
        other => waiting.contains(&other.node()),
    };
    let mut kinds: BTreeMap<_, (usize, u64, &TimedEvent)> = BTreeMap::new();
    for (place, timed) in trace.events().enumerate() {
        let from = if let Event::Deliver(envelope) = &timed.event { Some(envelope.from) } else { None };
        let key = (timed.event.node(), from, timed.event.handler());
        let (last, count, event) = kinds.entry(key).or_insert((place, 0, timed));
        (*last, *count, *event) = (place, *count + 1, timed);
    }
    let mut last: Vec<_> = kinds.into_values().collect();
    last.sort_by_key(|(place, ..)| std::cmp::Reverse(*place));
    let (theirs, others): (Vec<_>, Vec<_>) = last.into_iter().partition(|(.., timed)| concerns(&timed.event));
    let for_others = others.len().min(EVENTS_SHOWN - theirs.len().min(EVENTS_SHOWN / 2));
    let mut shown: Vec<_> = others.into_iter().take(for_others).collect();
    shown.extend(theirs.into_iter().take(EVENTS_SHOWN - shown.len()));
    shown.sort_by_key(|(place, ..)| *place);
    let mut lines = vec!["The last event of each kind:".to_owned()];
    lines.extend(shown.into_iter().map(|(place, count, timed)| {
        let times = if count > 1 { format!(" (the last of {})", grouped(count)) } else { String::new() };
        let start = format!("{:>10}  ", time(timed.at));
        let room = width.saturating_sub(start.len() + times.len());
        let first = trace.is_first_start(place).then(|| format!("{} starts", timed.event.node()));
        format!("{start}{}{times}", first.unwrap_or_else(|| text::event(&timed.event, room)))
    }));
    lines
}

/// A time of a run: `1.250 s`.
fn time(at: Duration) -> String {
    format!("{:.3} s", at.as_secs_f64())
}
