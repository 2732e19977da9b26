//! Chooses the steps to save of a run that is not shortened: one that has stalled, has failed a check, or is too long.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use framework::Address;
use framework::testing::Event;
use framework::testing::predicate::Rule;
use job::replay::{Inquiry, Stall, Survey};
use runner::FailureKind;
use search::{Budget, Settings, Trace, Verdict};
use trace::TraceFile;

use crate::failed::Failure;
use crate::run_test::RunTest;
use crate::save_run::{REPEATED_MAX, STEPS_MAX, inquiry, last_note, repeatable, save_steps};

/// The greatest number of events in a trace, and the greatest size of their messages. A file has at most 32 MB.
const EVENTS_MAX: usize = 80_000;
const BYTES_MAX: usize = 4 << 20;
/// The greatest number of steps that are saved so that they include several places of interest.
const SPAN_MAX: usize = 3 * STEPS_MAX;
/// The number of first events that the rules judge in any case.
const JUDGED_MIN: usize = 4_000;
/// The time of a few timeouts. A longer stall only repeats them.
const TIMEOUTS: Duration = Duration::from_secs(2);

/// The wait that has failed a run.
struct Awaited {
    client: Address,
    /// The indexes of its first events. If the test has changed the network or the nodes meanwhile, they begin there.
    events: Range<usize>,
}

/// Saves the steps around the first of these, and around the others if they are near: the first wrong step, the event that the end of
/// the stall points to, the last change, and the start of the wait.
pub(crate) fn save(
    failure: &mut Failure,
    test: &RunTest,
    run: &runner::Failure,
    settings: &Settings,
) -> Option<TraceFile> {
    let mut trace = repeatable(test, run)?;
    let survey = survey(test, run, &trace);
    let ending = survey.as_ref().map(|survey| &survey.ending);
    let settled = ending.and_then(|ending| ending.settled);
    let onsets = survey.as_ref().map_or(&[][..], |survey| &survey.onsets);
    let reach = reach(run, &trace.events);
    let wait = awaited(run).filter(|wait| wait.events.end <= reach);

    let judged = reach.min(judged(&test.context.rules, run, wait.as_ref(), settled));
    let inquiry = Inquiry { onsets, ..inquiry(failure, &test.context, run.trace()) };
    let breaches = inquiry.breaches(trace.start.clone(), &trace.events[..judged]);
    let wrong = breaches.cause().map(|wrong| wrong.event);

    // A change long before the wait says less about it than its own start. So does one after the client has given up.
    let is_during = |wait: &Awaited, event: usize| {
        event > wait.events.start && trace.events[event..].iter().any(|later| later.node() == wait.client)
    };
    let during_wait = settled.filter(|event| wait.as_ref().is_some_and(|wait| is_during(wait, *event)));
    let end = ending.map_or(reach, |ending| reach.min(ending.event));
    let around = |event: Option<usize>| {
        let event = event.filter(|event| (1..=reach).contains(event))?;
        Some(event.saturating_sub(STEPS_MAX / 2)..(event + STEPS_MAX / 2).clamp(event, end.max(event)))
    };
    let places = [
        around(wrong),
        around(ending.and_then(|ending| ending.suspect)),
        around(during_wait),
        wait.as_ref().map(|wait| wait.events.clone()),
        around(settled.filter(|_| !matches!(run.kind(), FailureKind::CheckFailed { .. }))),
        around(onsets.first().copied()),
    ];
    let fallback = if reach < trace.found_len { 0..STEPS_MAX } else { reach..reach };
    let span = span(places.into_iter().flatten()).unwrap_or(fallback);

    trace.events.truncate(span.end.max(STEPS_MAX.min(end)));
    let shows_wait = |wait: &Awaited| wrong.is_none() && wait.events.start <= span.end;
    failure.waiting = wait.filter(shows_wait).map(|wait| wait.client.to_string());
    failure.breaches = (!test.context.rules.is_empty()).then_some(breaches);
    failure.ending = survey.map(|survey| survey.ending);
    let saved = (Verdict::BudgetSpent(Budget::Time), trace);
    save_steps(failure, (&test.context, run.trace()), settings, saved, span.len().max(STEPS_MAX))
}

/// The smallest range that has the first place, and each further one that still fits.
fn span(places: impl Iterator<Item = Range<usize>>) -> Option<Range<usize>> {
    places.reduce(|span, place| {
        let wider = span.start.min(place.start)..span.end.max(place.end);
        if wider.len() <= SPAN_MAX { wider } else { span }
    })
}

/// Follows a run that may have stalled to its end. If a wait was too long but is over, it follows the run until the limit.
fn survey(test: &RunTest, run: &runner::Failure, trace: &Trace) -> Option<Survey> {
    let (end, events) = match run.kind() {
        _ if run.trace().left_out > 0 => return None,
        FailureKind::Waited { wait, limit } if wait.answered || wait.until < run.at() => {
            (wait.since + *limit, events_before(run, wait.since + *limit))
        }
        FailureKind::Waited { .. } | FailureKind::TimeUp { .. } | FailureKind::CheckFailed { .. } => {
            (run.at(), trace.events.len())
        }
        _ => return None,
    };
    let stall = Stall::Run(events_before(run, end.saturating_sub(TIMEOUTS)));
    Survey::of(trace.start.clone(), &trace.events[..events], stall, &losses(run), test.context.supervision)
}

/// For each node, the events that sent a message from or to it which was lost.
fn losses(run: &runner::Failure) -> BTreeMap<Address, BTreeSet<usize>> {
    let mut losses: BTreeMap<Address, BTreeSet<usize>> = BTreeMap::new();
    for lost in run.trace().departures().iter().filter(|copy| copy.arrives_after.is_none()) {
        for node in [lost.envelope.from, lost.envelope.to] {
            losses.entry(node).or_default().insert(lost.sent as usize);
        }
    }
    losses
}

fn events_before(run: &runner::Failure, time: Duration) -> usize {
    run.trace().events().take_while(|timed| timed.at < time).count()
}

/// The number of first events that a trace can hold.
fn reach(run: &runner::Failure, events: &[Event]) -> usize {
    let mut bytes = 0;
    let fits = |(index, event): &(usize, &Event)| {
        if let Event::Deliver(envelope) = event {
            bytes += envelope.message.bytes().len();
        }
        *index < REPEATED_MAX || bytes <= BYTES_MAX
    };

    // A handler that has failed is not run again: it might not return.
    let has_failed = matches!(run.kind(), FailureKind::HandlerPanicked(_) | FailureKind::HandlerHung(_));
    let returned = events.len().saturating_sub(has_failed.into());
    events.iter().take(returned.min(EVENTS_MAX)).enumerate().take_while(fits).count()
}

/// The number of first events that the rules are asked about.
fn judged(rules: &[Rule], run: &runner::Failure, wait: Option<&Awaited>, settled: Option<usize>) -> usize {
    let all = run.trace().len();
    match wait {
        _ if rules.iter().all(Rule::is_windowed) => {
            wait.zip(settled).map_or(all, |(wait, settled)| wait.events.end.max(settled))
        }
        Some(wait) if wait.events.start < REPEATED_MAX => {
            let since = run.trace().events().take(wait.events.end).last().map(|timed| timed.at);
            events_before(run, since.unwrap_or_default() + TIMEOUTS).max(JUDGED_MIN)
        }
        _ if all > REPEATED_MAX => JUDGED_MIN,
        _ => all,
    }
}

fn awaited(run: &runner::Failure) -> Option<Awaited> {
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
    let first = trace.events().position(|timed| timed.at >= since)?;
    let during = trace.events().skip(first).take(STEPS_MAX).take_while(|it| is_open || it.at < wait.until);
    Some(Awaited { client: wait.client, events: first..first + during.count() })
}
