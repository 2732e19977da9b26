//! Applies a lab's explaining rules to a counterexample, and stores its first wrong step in the file.

use std::collections::BTreeMap;

use framework::testing::predicate::{Execution, Rule};
use framework::testing::{Envelope, Event, guard};
use search::record::{new_messages, system_of};
use search::{Delivery, State, Trace};
use supervisor::{Activity, Supervision};
use trace::TraceFile;
use trace::file::WrongStep;

/// The largest number of events that are judged: rules look back, so their time is quadratic.
const EVENTS_MAX: usize = 1_500;
/// The description of the rules for a supervisor.
const RULES: &str = "the explaining rules";

/// Records in `file` the first event of `trace` that breaks a rule, if any. The events of earlier stages count, too.
pub fn explain(file: &mut TraceFile, trace: &Trace, rules: &[Rule], supervision: &'static Supervision) {
    if rules.is_empty() || supervision.fate_of(Activity::Predicate, RULES).is_some() {
        return;
    }
    // A handler that failed is not run again: it might not return.
    let returned = file.history.len() + file.steps.iter().take_while(|step| step.fault.is_none()).count();
    let mut events = trace.start.history();
    events.extend(trace.events.iter().cloned());
    events.truncate(returned);
    let Ok(initial) = State::supervised(&system_of(&trace.start), supervision) else { return };
    file.set_wrong_step(first_wrong_step(initial, &events, rules, supervision).as_ref());
}

/// Returns the first breach of a rule on the path that `events` take from an initial state. A rule that panics is ignored: it may
/// call a method that the student has not written yet.
pub fn first_wrong_step(
    initial: State,
    events: &[Event],
    rules: &[Rule],
    supervision: &'static Supervision,
) -> Option<WrongStep> {
    let mut sent_at: BTreeMap<Envelope, usize> =
        initial.network().into_iter().map(|sent| (sent, 0)).collect();
    let mut states = vec![initial];
    for (number, event) in (1..=EVENTS_MAX).zip(events) {
        let (before, from) = (&states[number - 1], event.node());
        let Ok(after) = before.step(event, &Delivery::default()) else { break };
        for (to, message) in new_messages(before, &after, from) {
            sent_at.entry(Envelope { from, to, message }).or_insert(number);
        }
        states.push(after);
    }
    let mut path = Execution::new(states[0].view());
    for (event, after) in events.iter().zip(&states[1..]) {
        let handled = match event {
            Event::Crash { during: Some(interrupted), .. } => &*interrupted.event,
            event => event,
        };
        let sent = if let Event::Deliver(envelope) = handled { sent_at.get(envelope).copied() } else { None };
        path.push(event, sent, after.view());
    }
    let _noted = supervision.note_text(Activity::Predicate, RULES);
    let mut working: Vec<&Rule> = rules.iter().collect();
    for number in 1..=path.last() {
        let mut breaches = Vec::new();
        working.retain(|rule| {
            let judged = guard::catch(|| rule.check(&path, number));
            judged.map(|breach| breaches.extend(breach.map(|breach| (*rule, breach)))).is_ok()
        });
        if let Some((rule, breach)) = breaches.into_iter().min_by_key(|(_, breach)| breach.event) {
            let mut wrong = WrongStep::new(breach.event, rule.name(), &breach.reason);
            (wrong.sender, wrong.keywords) = (breach.sender, rule.keywords().to_owned());
            return Some(wrong);
        }
    }
    None
}
