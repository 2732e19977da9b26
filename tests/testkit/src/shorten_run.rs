//! Shortens a failed run to the events that its violation needs.

use std::thread;

use framework::Address;
use framework::testing::predicate::{Bearing, Rule};
use framework::testing::{Event, guard};
use host::supervisor::Stopwatch;
use job::replay::{Inquiry, symptom};
use runner::{FailureKind, TimedEvent};
use search::{Settings, State, Trace, Verdict};

use crate::context::Context;
use crate::diagnosis::{cause_of_rule, cause_of_verdict};
use crate::judge_run::{cause, detector, settings};
use crate::request::Request;
use crate::run_test::RunTest;
use crate::save_run::{REPEATED_MAX, STEPS_MAX, STEPS_MIN, repeatable};

/// The time limit for shortening, as a multiple of the time limit of a handler: for machines that are very slow.
const SHORTEN_HANDLER_TIMES: u32 = 2;
/// The length from which a run that is explained anyway is not shortened.
const LONG: usize = 2_000;

/// The events that lead to a violation.
pub(crate) struct Shown {
    pub(crate) verdict: Verdict,
    pub(crate) trace: Trace,
    /// If an earlier test has explained the cause, or may still do so: the rules that say so, and the number of last events that show it.
    pub(crate) repeated: Option<(Vec<Rule>, usize)>,
}

/// The events of the run without those that the failure does not need, and the failure at their end. `None` for a run that is too long.
pub(crate) fn shortened(test: &RunTest, run: &runner::Failure, mut verdict: Verdict) -> Option<Shown> {
    let settings = settings(test);
    let until_result = until_wrong_result(test, run, &verdict, &settings);
    if until_result.is_none() && (run.trace().left_out > 0 || run.trace().len() > REPEATED_MAX) {
        return None;
    }
    let mut trace = until_result.or_else(|| repeatable(test, run))?;
    if test.avoided.get().is_some() {
        // Shortening would run the fatal handler.
        return Some(Shown { verdict, trace, repeated: None });
    }
    if is_explained_as_it_is(&test.context, &trace, &verdict) {
        return None;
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
        // Waiting for a core does not count, so other tests do not change the trace.
        Stopwatch::wait(limit, |pause| {
            thread::sleep(pause);
            None::<()>
        });
        cancel.cancel();
    });
    let (verdict, trace) = search::shorten(verdict, trace, &settings);
    Some(Shown { verdict, trace, repeated: None })
}

/// Whether a run is long, and windowed rules name its wrong step. Shortening it would take many seconds, and leave thousands of events.
fn is_explained_as_it_is(context: &Context, trace: &Trace, verdict: &Verdict) -> bool {
    let Context { rules, supervision, .. } = context;
    matches!(verdict, Verdict::Violated { .. })
        && trace.events.len() > LONG
        && rules.iter().all(Rule::is_windowed)
        && job::replay::first_wrong_step(trace.start.clone(), &trace.events, rules, supervision).is_some()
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
    let Request { explained, is_early, .. } =
        context.traces.as_ref().filter(|_| trace.events.len() > STEPS_MAX)?;
    if *is_early {
        return Some((Vec::new(), STEPS_MIN));
    }

    let mut rules = context.rules.clone();
    if detector(kind)
        .is_some_and(|detector| explained.contains(&cause_of_verdict(cause(kind).word(), &detector)))
    {
        return Some((rules, STEPS_MIN));
    }

    let name = detector(kind).unwrap_or_default();
    let inquiry = Inquiry {
        rules: &context.rules,
        symptom: Some(symptom(cause(kind), &name)),
        stage_start: 0,
        onsets: &[],
        supervision: context.supervision,
    };
    rules.retain(|rule| {
        explained.contains(&cause_of_rule(rule.name())) && inquiry.bearing(rule) == Bearing::Likely
    });
    let wrong =
        job::replay::first_wrong_step(trace.start.clone(), &trace.events, &rules, context.supervision)?;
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
