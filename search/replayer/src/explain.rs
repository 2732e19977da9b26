//! Applies a lab's explaining rules to a counterexample, or to the states around a missed goal, and finds the first wrong step.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::env;
use std::ops::RangeInclusive;

use framework::testing::predicate::{Execution, Rule};
use framework::testing::{Envelope, Event, guard};
use search::record::{new_messages, system_of};
use search::{Delivery, Query, Report, Settings, State, Trace};
use supervisor::{Activity, Supervision};
use trace::file::{Origin, WrongStep};
use trace::{TraceFile, titles};

/// The numbers of events that are judged at the beginning and at the end of a path: rules look back, so their time is quadratic.
const FIRST_EVENTS: usize = 4_000;
const LAST_EVENTS: usize = 500;
/// The largest number of events that are followed.
const EVENTS_MAX: usize = 10_000;
/// The largest number of steps that are judged around a missed goal.
const EXPLORED_MAX: usize = 3_000;
/// The description of the rules for a supervisor.
const RULES: &str = "the explaining rules";

/// Adds to the `file` of a `trace` its handlers, which are found by name in the source, and the first event that breaks a rule, if any.
/// The events of earlier stages count, too.
pub fn explain(file: &mut TraceFile, trace: &Trace, rules: &[Rule], supervision: &'static Supervision) {
    add_handlers(file);
    judge(file, trace, rules, supervision);
}

/// Records and [explains](explain) the way to the state nearest to a missed goal, or into a trap. With `may_leave`, it is the
/// [way to a wrong step](way_to_wrong_step) instead, if there is one.
pub fn record_missed(
    query: &Query,
    report: &Report,
    origin: Origin,
    rules: &[Rule],
    may_leave: bool,
) -> Option<TraceFile> {
    let mut report = report.clone();
    let near = report.missed.as_mut().and_then(|missed| missed.goals.first_mut());
    let way = near.map(|near| {
        if may_leave && let Some(wrong) = way_to_wrong_step(&near.trace, &query.settings, rules) {
            near.trace = wrong;
        }
        near.trace.clone()
    });
    let mut file = query.record_missed(&report, origin)?;
    add_handlers(&mut file);
    way.inspect(|way| judge(&mut file, way, rules, query.settings.supervision));
    Some(file)
}

/// Finds the handlers in the workspace around the current folder, to which the compiler's paths are relative.
pub(super) fn add_handlers(file: &mut TraceFile) {
    let here = env::current_dir().unwrap_or_default();
    let root = here.ancestors().find(|dir| dir.join("Cargo.toml").is_file() && dir.join("labs").is_dir());
    let root = root.or_else(|| here.ancestors().find(|dir| dir.join("Cargo.lock").is_file()));
    trace::code::complete(file, root.unwrap_or(&here));
}

pub(super) fn judge(file: &mut TraceFile, trace: &Trace, rules: &[Rule], supervision: &'static Supervision) {
    if !can_judge(rules, supervision) {
        return;
    }
    // A handler that failed is not run again: it might not return.
    let returned = file.history.len() + file.steps.iter().take_while(|step| step.fault.is_none()).count();
    let mut events = trace.start.history();
    events.extend(trace.events.iter().cloned());
    events.truncate(returned);
    let Ok(initial) = State::supervised(&system_of(&trace.start), supervision) else { return };
    let wrong = first_wrong_step(initial, &events, rules, supervision).or_else(|| {
        let (kind, name, reason) = (&file.verdict.kind, &file.verdict.name, &file.verdict.reason);
        let rule = rules
            .iter()
            .find(|rule| rule.is_of_verdict() && kind == "violated" && titles::means(rule.name(), name))?;
        let mut wrong = WrongStep::new(returned, name, reason);
        rule.keywords().clone_into(&mut wrong.keywords);
        Some(wrong).filter(|_| (1..=FIRST_EVENTS).contains(&returned))
    });
    file.set_wrong_step(wrong.as_ref());
}

/// Returns the first breach of a rule on the path that `events` take from an initial state. A rule that panics is ignored: it may
/// call a method that the student has not written yet.
pub fn first_wrong_step(
    initial: State,
    events: &[Event],
    rules: &[Rule],
    supervision: &'static Supervision,
) -> Option<WrongStep> {
    let path = can_judge(rules, supervision).then(|| Path::along(initial, events))?;
    let (last, mut rules) = (path.events.len(), rules.iter().collect());
    path.judge(1..=last.min(FIRST_EVENTS), &mut rules, supervision).or_else(|| {
        let from = FIRST_EVENTS.max(last.saturating_sub(LAST_EVENTS));
        // A rule that is broken at once may have been broken in the events that were skipped.
        path.judge(from..=last, &mut rules, supervision).filter(|wrong| wrong.event != from)
    })
}

/// Returns a way to a wrong step near `nearest`, the way to the state that came nearest to a missed goal. `None` if that way has a wrong
/// step itself, or none is found.
///
/// A refusal or an ignored message changes little, so the nearest state is usually the one before it. This therefore judges every step
/// from the states of that way, breadth first and within the bounds of the search, also the steps that lead to no new state.
pub fn way_to_wrong_step(nearest: &Trace, settings: &Settings, rules: &[Rule]) -> Option<Trace> {
    let Settings { supervision, delivery, prunes, .. } = settings;
    let initial = State::supervised(&system_of(&nearest.start), supervision).ok();
    let initial = initial.filter(|_| can_judge(rules, supervision))?;
    let mut path = Path::along(initial, &nearest.start.history());
    let (first, mut rules) = (path.events.len(), rules.iter().collect());
    // The test may have dropped messages since the last stage, and a search must not deliver those.
    let mut open = VecDeque::from([(nearest.start.clone(), path.clone())]);
    for event in &nearest.events {
        let state = open.back()?.0.step(event, delivery).ok()?;
        path.push(event)?;
        open.push_back((state, path.clone()));
    }
    if first != nearest.start.history().len()
        || path.judge(1..=path.events.len(), &mut rules, supervision).is_some()
    {
        return None;
    }
    let mut known: BTreeSet<Vec<u8>> = open.iter().filter_map(|(state, _)| state.encode().ok()).collect();
    let is_pruned = |state: &State| {
        let holds = guard::catch(|| prunes.iter().any(|prune| prune.check(&state.view()).is_ok()));
        holds.unwrap_or(true)
    };
    let mut left = EXPLORED_MAX;
    while let Some((state, path)) = open.pop_front() {
        for event in if is_pruned(&state) { Vec::new() } else { state.events(delivery) } {
            left = left.checked_sub(1)?;
            let mut longer = path.clone();
            let Some(next) = state.step(&event, delivery).ok().filter(|_| longer.push(&event).is_some())
            else {
                continue;
            };
            let last = longer.events.len();
            if longer.judge(last..=last, &mut rules, supervision).is_some() {
                let events = longer.events.split_off(first);
                return Some(Trace { start: nearest.start.clone(), found_len: events.len(), events });
            }
            if next.encode().is_ok_and(|bytes| known.insert(bytes)) {
                open.push_back((next, longer));
            }
        }
    }
    None
}

/// Whether there are rules, and they are not known to end the process.
fn can_judge(rules: &[Rule], supervision: &Supervision) -> bool {
    !rules.is_empty() && supervision.fate_of(Activity::Predicate, RULES).is_none()
}

/// Events from an initial state, with the state before and after each.
#[derive(Clone)]
struct Path {
    states: Vec<State>,
    events: Vec<Event>,
    /// The event that first sent each message.
    sent_at: BTreeMap<Envelope, usize>,
}

impl Path {
    /// Follows events as far as they are possible.
    fn along(initial: State, events: &[Event]) -> Self {
        let sent_at = initial.network().into_iter().map(|sent| (sent, 0)).collect();
        let mut path = Self { states: vec![initial], events: Vec::new(), sent_at };
        events.iter().take(EVENTS_MAX).try_for_each(|event| path.push(event));
        path
    }

    fn push(&mut self, event: &Event) -> Option<()> {
        let (before, from) = (self.states.last()?, event.node());
        let after = before.step(event, &Delivery::default()).ok()?;
        for (to, message) in new_messages(before, &after, from) {
            self.sent_at.entry(Envelope { from, to, message }).or_insert(self.states.len());
        }
        self.states.push(after);
        self.events.push(event.clone());
        Some(())
    }

    /// The first breach that some events show. Rules that panic are removed.
    fn judge(
        &self,
        numbers: RangeInclusive<usize>,
        rules: &mut Vec<&Rule>,
        supervision: &'static Supervision,
    ) -> Option<WrongStep> {
        let mut path = Execution::new(self.states[0].view());
        for (event, after) in self.events.iter().zip(&self.states[1..]) {
            let handled = match event {
                Event::Crash { during: Some(interrupted), .. } => &*interrupted.event,
                event => event,
            };
            let sent = if let Event::Deliver(envelope) = handled {
                self.sent_at.get(envelope).copied()
            } else {
                None
            };
            path.push(event, sent, after.view());
        }
        for number in numbers {
            let _noted = supervision.note_text(Activity::Predicate, RULES);
            let mut breaches = Vec::new();
            rules.retain(|rule| {
                let judged = guard::catch(|| rule.check(&path, number));
                judged.map(|breach| breaches.extend(breach.map(|breach| (*rule, breach)))).is_ok()
            });
            if let Some((rule, breach)) = breaches.into_iter().min_by_key(|(_, breach)| breach.event) {
                let mut wrong = WrongStep::new(breach.event, rule.name(), &breach.reason);
                wrong.sender = breach.sender;
                rule.keywords().clone_into(&mut wrong.keywords);
                return Some(wrong);
            }
        }
        None
    }
}
