//! Describes a failed run for the student: the failure, its time, and the events that lead there or that matter.

use std::collections::BTreeMap;
use std::time::Duration;

use framework::Address;
use framework::testing::picture::Picture;
use framework::testing::{Event, HandlerFault};
use runner::{FailureKind, TimedEvent, Wait};
use search::{Settings, Verdict};
use trace::Model;
use trace::file::VerdictKind;
use trace::numbers::{counted, grouped};
use trace::text::{self, fit};

use crate::context::Context;
use crate::excerpt;
use crate::failed::Failure;
use crate::failure_trace::events_of;
use crate::run_test::RunTest;
use crate::save_run::{last_note, save_end, save_steps};
use crate::shorten_run::{Shown, shortened};

/// The number of events that are shown of a run without a violation.
const EVENTS_SHOWN: usize = 16;
/// The greatest length of the text of a command.
const COMMAND_MAX: usize = 200;
/// The greatest number of waiting clients that are described.
const WAITS_SHOWN: usize = 2;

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
    let mut failure = Failure::fail(cause(kind), message);
    failure.detector = detector(kind);
    if let FailureKind::Violated { outcome, .. } = kind {
        failure.reason = Some(outcome.reason().to_owned());
    }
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
    failure.lines.push(format!(
        "The run failed after {} and {after}; its seed is {}.",
        time(run.at()),
        run.seed()
    ));
    if test.context.verdict_only {
        return failure;
    }
    let settings = settings(test);
    match shown {
        Some(Shown { verdict, trace, repeated }) => {
            let file = match repeated {
                None => save_end(&mut failure, (test, run.trace()), &settings, (verdict, trace)),
                Some((rules, steps)) => {
                    failure.is_postponed =
                        test.context.traces.as_ref().is_some_and(|request| request.is_early);
                    failure.say(if failure.is_postponed {
                        // The reader sees this only if the second run does not replace it.
                        "This trace is not minimized, because a second run of the test did not fail in the same way."
                    } else {
                        "An earlier test failed in the same way. To have this trace minimized, run this test alone."
                    });
                    let context = Context { rules, ..test.context.clone() };
                    save_steps(&mut failure, (&context, run.trace()), &settings, (verdict, trace), steps)
                }
            };
            failure.events.extend(file.iter().flat_map(|file| events_of(&test.context, file)));
        }
        None if run.trace().is_empty() && violation(kind).is_some() => {}
        None => {
            situation(run).iter().for_each(|line| failure.say(line));
            failure.events = events_that_matter(run, test.context.width);
            let is_setup = |note: &&runner::Note| note.at.is_zero() && note.text.starts_with("start ");
            if let Some(runner::Note { at, text, .. }) = last_note(run.trace()).filter(|note| !is_setup(note))
            {
                failure.say(format!(
                    "At {}, the test made its last change to the nodes or the network: {text}.",
                    time(*at)
                ));
            }
            let file = excerpt::save(&mut failure, test, run, &settings);
            if let Some(file) = file.as_ref().filter(|file| file.layers().and(file.wrong_step()).is_some()) {
                failure.events = events_of(&test.context, file);
            } else if let Some((file, wrong)) =
                file.as_ref().and_then(|file| Some((file, file.wrong_step()?)))
            {
                let model = Model::new(file.clone());
                let (title, wrong) = (wrong.title(), wrong.event);
                let sentences = file.events().nth(wrong - 1).map(|event| model.sentence(event, COMMAND_MAX));
                failure.events.splice(..0, sentences.map(|it| format!("The {title} is event {wrong}: {it}")));
            }
            if file.is_some_and(|file| file.steps.iter().any(|step| !step.log.is_empty())) {
                failure.say("The viewer shows what the handlers printed, under each step.");
            }
        }
    }
    failure
}

/// The cause, the same as for a search where both have it.
pub(crate) fn cause(kind: &FailureKind) -> VerdictKind {
    match kind {
        FailureKind::NotSerializable(_) => VerdictKind::Nondeterministic,
        other => other.verdict(),
    }
}

pub(crate) fn detector(kind: &FailureKind) -> Option<String> {
    match kind {
        FailureKind::Violated { invariant, .. } => Some(invariant.clone()),
        FailureKind::HandlerPanicked(f) | FailureKind::HandlerHung(f) | FailureKind::NotSerializable(f) => {
            Some(format!("{} of {}", f.handler, f.node))
        }
        FailureKind::PredicatePanicked { predicate, .. } => Some(predicate.clone()),
        FailureKind::TimeUp { waited_for, .. } => Some(waited_for.clone()),
        FailureKind::Waited { .. } => Some("clients do not wait too long".to_owned()),
        FailureKind::TooManyEvents { .. } => Some("the system eventually stops sending messages".to_owned()),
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
        [node] => lines.push(format!("{node} has no timer, so it only reacts to messages.")),
        nodes => lines.push(format!("{} have no timer, so they only react to messages.", nodes.join(", "))),
    }
    lines
}

/// The latest event for each node and type of message or timer, and how often there was one. The last events of a run without a violation are mostly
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
    let layers = trace.system.picture().and_then(Picture::layers);
    let is_embedded = |event: &Event| match (event, layers) {
        (Event::Deliver(it), Some(layers)) => job::replay::is_embedded(layers, it.from, it.to, &it.message),
        (Event::Fire { timer, .. }, Some(layers)) => layers.embeds(&timer.timer),
        _ => false,
    };
    let mut kinds: BTreeMap<_, (usize, u64, &TimedEvent)> = BTreeMap::new();
    for (place, timed) in trace.events().enumerate().filter(|(_, timed)| !is_embedded(&timed.event)) {
        let from = if let Event::Deliver(envelope) = &timed.event { Some(envelope.from) } else { None };
        let key = (timed.event.node(), from, timed.event.handler());
        let (last, count, event) = kinds.entry(key).or_insert((place, 0, timed));
        (*last, *count, *event) = (place, *count + 1, timed);
    }
    let mut last: Vec<_> = kinds.into_values().collect();
    last.sort_by_key(|(place, ..)| std::cmp::Reverse(*place));
    let all = last.len();
    let (theirs, others): (Vec<_>, Vec<_>) = last.into_iter().partition(|(.., timed)| concerns(&timed.event));
    let for_others = others.len().min(EVENTS_SHOWN - theirs.len().min(EVENTS_SHOWN / 2));
    let mut shown: Vec<_> = others.into_iter().take(for_others).collect();
    shown.extend(theirs.into_iter().take(EVENTS_SHOWN - shown.len()));
    shown.sort_by_key(|(place, ..)| *place);
    let part = if shown.len() < all { format!(" ({} of {all} kinds)", shown.len()) } else { String::new() };
    let own = if layers.is_some() { " of this lab" } else { "" };
    let mut lines = vec![format!("The latest event for each node and type of message or timer{own}{part}:")];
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
