//! Saves a part of a failed run as a trace file.

use std::collections::{BTreeMap, BTreeSet};

use framework::testing::Envelope;
use job::replay::{Inquiry, symptom};
use runner::Departure;
use search::{Settings, State, Trace, Verdict};
use trace::file::{MessageId, TraceFile};

use crate::context::Context;
use crate::corpus::results;
use crate::failed::Failure;
use crate::failure_trace::{save, trace_file};
use crate::run_test::RunTest;

/// The greatest number of steps in a saved trace. Of more events it has the last ones as steps: a step has the whole node after it, and all
/// predicates.
pub(crate) const STEPS_MAX: usize = 500;
pub(crate) const STEPS_MIN: usize = 10;
/// The greatest number of steps that are saved so that they reach from the first wrong step to a violation.
const REACH_MAX: usize = 3_000;
/// The greatest length of a run that is shortened.
pub(crate) const REPEATED_MAX: usize = 20_000;

/// The events of the run.
pub(crate) fn repeatable(test: &RunTest, run: &runner::Failure) -> Option<Trace> {
    let start = State::supervised(&run.trace().system, test.context.supervision).ok()?;
    let events = run.trace().events().map(|timed| timed.event.clone()).collect();
    Some(Trace { start, events, found_len: run.trace().len() })
}

/// The question for the cause of a run's failure.
pub(crate) fn inquiry<'a>(failure: &'a Failure, context: &'a Context, run: &runner::Trace) -> Inquiry<'a> {
    Inquiry {
        rules: &context.rules,
        symptom: Some(symptom(failure.cause, failure.detector.as_deref().unwrap_or_default())),
        stage_start: last_note(run).map_or(0, |note| note.after_events as usize),
        onsets: &[],
        supervision: context.supervision,
    }
}

/// Saves the last steps of a violation. The events before them are in the file, too, without their effects. If the first wrong step is
/// among those, it is what a reader needs, and the steps begin before it.
pub(crate) fn save_end(
    failure: &mut Failure,
    (test, run): (&RunTest, &runner::Trace),
    settings: &Settings,
    (verdict, trace): (Verdict, Trace),
) -> Option<TraceFile> {
    let earlier = &trace.events[..trace.events.len().saturating_sub(STEPS_MAX)];
    let breaches = inquiry(failure, &test.context, run).breaches(trace.start.clone(), earlier);

    let since_cause = breaches.cause().map(|wrong| trace.events.len() - wrong.event + STEPS_MIN);
    let steps = since_cause.filter(|steps| *steps <= REACH_MAX).unwrap_or(STEPS_MAX);
    save_steps(failure, (&test.context, run), settings, (verdict, trace), steps)
}

/// Saves a trace with its last `steps` events as steps.
pub(crate) fn save_steps(
    failure: &mut Failure,
    (context, run): (&Context, &runner::Trace),
    settings: &Settings,
    (verdict, mut trace): (Verdict, Trace),
    steps: usize,
) -> Option<TraceFile> {
    let mut file = None;
    // A shortened trace is a path of the model, on which nothing is known to be lost.
    let is_run = run.events().take(trace.events.len()).map(|timed| &timed.event).eq(&trace.events);
    // Large nodes may exceed the size limit of a file; then fewer steps have to do.
    let mut tries = vec![steps, steps.min(STEPS_MAX), STEPS_MIN];
    tries.dedup();
    for steps in tries {
        let wanted = trace.events.len().saturating_sub(steps);
        let mut before = 0;
        // The trace begins earlier if an event cannot be repeated, and says why.
        while before < wanted && trace.start.repeat(&trace.events[before]).is_some() {
            before += 1;
        }
        trace.events.drain(..before);
        trace.events.truncate(steps);
        file = trace_file(failure, context, settings, &results(verdict.clone(), trace.clone()), "run");
        if let Some(file) = &mut file {
            add_losses(file, if is_run { run.departures() } else { &[] });
            save(failure, context, file);
        }
        if failure.trace.is_some() {
            break;
        }
    }
    if failure.trace.is_none() {
        failure.say("The trace could not be saved: it is too large, or its folder is not writable.");
    }
    file
}

/// Notes at each step the messages that it sends and that are lost, and at the start those that have left the network.
fn add_losses(file: &mut TraceFile, departures: &[Departure]) {
    let first = file.history.len() as u64;
    let ids: BTreeMap<_, MessageId> =
        file.messages.iter().map(|it| (it.from.clone(), it.to.clone(), it.value)).zip(0..).collect();
    let mut known: BTreeMap<&Envelope, Option<MessageId>> = BTreeMap::new();
    // For the start and for each step: the messages of which a copy is gone, and those of which one arrives later.
    let mut copies = vec![[BTreeSet::new(), BTreeSet::new()]; file.steps.len() + 1];
    for Departure { envelope, sent, arrives_after, .. } in departures {
        let Some(of_step) = copies.get_mut(sent.saturating_sub(first) as usize) else { continue };
        let id = known.entry(envelope).or_insert_with(|| {
            let value = file.pool.find(&envelope.message.value())?;
            ids.get(&(envelope.from.to_string(), envelope.to.to_string(), value)).copied()
        });
        of_step[usize::from(arrives_after.is_some_and(|after| after >= first))].extend(*id);
    }
    let steps = file.steps.iter_mut().map(|step| (&step.sent, &mut step.lost));
    let all = [(&file.start.network, &mut file.start.lost)].into_iter().chain(steps);
    for ((sent, lost), [gone, arriving]) in all.zip(copies) {
        *lost = sent.iter().copied().filter(|id| gone.contains(id) && !arriving.contains(id)).collect();
    }
}

/// The last change that the test made to the network or to the nodes.
pub(crate) fn last_note(trace: &runner::Trace) -> Option<&runner::Note> {
    // A trace that is cut off has a note of its own about that, the first one past its events.
    let end =
        trace.notes.iter().position(|note| trace.left_out > 0 && note.after_events >= trace.len() as u64);
    Some(trace.notes.iter().enumerate().rfind(|(place, _)| Some(*place) != end)?.1)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use framework::testing::{Delivery, System};
    use framework::{Address, Context, Node};
    use search::record::{Asked, Recorder};
    use serde::{Deserialize, Serialize};
    use trace::Model;

    use super::*;

    /// Sends one message again and again, each time after the last copy has arrived or was lost.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Beacon;

    impl Node for Beacon {
        type Message = ();
        type Timer = ();

        fn init(&mut self, ctx: &mut Context<(), ()>) {
            ctx.set_timer((), Duration::from_secs(1));
        }

        fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

        fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
            ctx.send(Address::server(if ctx.address() == Address::server(1) { 2 } else { 1 }), ());
            self.init(ctx);
        }
    }

    #[test]
    fn a_trace_shows_the_losses_that_the_run_counted() {
        let mut system = System::new();
        (1..=2).for_each(|number| system.add(Address::server(number), Beacon).unwrap());
        let lossy = runner::Settings::simulated(7).network(|it| it.deliver_rate(runner::Scope::Network, 0.6));
        let mut run = runner::Run::new(&system, lossy).unwrap();
        run.run_for(Duration::from_millis(40_500)).unwrap();
        let (asked, mut state) = (Asked::of(&Settings::default(), &[]), State::initial(&system).unwrap());
        let mut recorder = Recorder::new(&asked);
        recorder.start(&state);
        for timed in run.trace().events() {
            let next = state.step(&timed.event, &Delivery::default()).unwrap();
            recorder.step(&state, &timed.event, &next);
            state = next;
        }
        let mut file = recorder.finish();
        "run".clone_into(&mut file.search.strategy);
        add_losses(&mut file, run.trace().departures());
        let (model, counted) = (Model::new(file), run.traffic().total());
        let lost = model.copies().iter().filter(|copy| copy.is_lost()).count() as u64;
        assert!(lost == counted.lost && lost > 10, "{lost} and {counted:?}");
        assert!(!model.copies().iter().any(|copy| copy.is_in_flight(model.len())));
    }
}
