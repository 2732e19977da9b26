//! Applies a lab's explaining rules to a counterexample, or to the states around a missed goal, and finds the first wrong step.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::env;

use framework::testing::predicate::{Rule, Symptom};
use framework::testing::{Event, guard};
use host::supervisor::Supervision;
use search::record::system_of;
use search::{Query, Report, Results, Settings, State, Trace};
use trace::TraceFile;
use trace::file::{Origin, VerdictKind, WrongStep};

use crate::replay::cause::{Breaches, FIRST_EVENTS, Inquiry, symptom};
use crate::replay::path::Path;
use crate::replay::survey::{Stall, Survey};

/// The largest number of steps that are judged around a missed goal.
const EXPLORED_MAX: usize = 3_000;

/// Records the trace of a query's results, if they have one, and explains it: it adds the handlers, which are found by name in the source,
/// and the events that break a rule. The events of earlier stages count, too. `amend` adds what the search cannot know, before rules judge it.
pub fn record(
    query: &Query,
    results: &Results,
    origin: Origin,
    rules: &[Rule],
    amend: impl FnOnce(&mut TraceFile),
) -> Option<TraceFile> {
    let mut file = query.record(results, origin)?;
    amend(&mut file);
    add_handlers(&mut file);
    judge(&mut file, results.trace.as_ref()?, rules, query.settings.supervision);
    Some(file)
}

/// Records and [explains](record) the way to the state nearest to a missed goal, or into a trap. With `may_leave`, it is the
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
    let (kind, name, reason) = (file.verdict.kind, &file.verdict.name, &file.verdict.reason);
    let inquiry = Inquiry {
        rules,
        symptom: (kind != VerdictKind::Explored).then(|| symptom(kind, name)),
        stage_start: trace.start.history().len(),
        onsets: &[],
        supervision,
    };
    if !inquiry.can_judge() {
        return;
    }

    // A handler that failed is not run again: it might not return.
    let returned = file.history.len() + file.steps.iter().take_while(|step| step.fault.is_none()).count();
    let mut events = trace.start.history();
    events.extend(trace.events.iter().cloned());
    events.truncate(returned);
    let Ok(initial) = State::supervised(&system_of(&trace.start), supervision) else { return };
    let has_layers = file.layers().is_some();
    let survey = stall_start(file).filter(|_| has_layers).and_then(|start| {
        Survey::of(initial.clone(), &events, Stall::Searched(start), &BTreeMap::new(), supervision)
    });
    let onsets = survey.as_ref().map_or(&[][..], |survey| &survey.onsets);
    let mut breaches = Inquiry { onsets, ..inquiry }.breaches(initial, &events);

    let is_violated =
        |rule: &&Rule| rule.is_of_verdict() && kind == VerdictKind::Violated && rule.name() == name;
    if let Some(rule) = rules.iter().find(is_violated)
        && !breaches.has_likely_cause()
        && (1..=FIRST_EVENTS).contains(&returned)
    {
        let mut wrong = WrongStep::new(returned, name, reason);
        rule.keywords().clone_into(&mut wrong.keywords);
        breaches.add_likely_cause(wrong);
    }
    breaches.record(file);
    file.set_ending(survey.map(|survey| survey.ending));
}

/// The number of events after which the path of a search makes no more progress; `None` if it may still make some.
fn stall_start(file: &TraceFile) -> Option<usize> {
    let repeating = match (file.verdict.kind, file.verdict.round) {
        // Without a cycle, the trace of a livelock or a lost goal may end where the stall only begins.
        (VerdictKind::Livelock | VerdictKind::GoalLost, round @ 1..) | (VerdictKind::Stuck, round) => round,
        _ => return None,
    };
    (file.history.len() + file.steps.len()).checked_sub(repeating)
}

/// Returns the first breach of a rule on the path that `events` take from an initial state. A rule that panics is ignored: it may
/// call a method that the student has not written yet.
pub fn first_wrong_step(
    initial: State,
    events: &[Event],
    rules: &[Rule],
    supervision: &'static Supervision,
) -> Option<WrongStep> {
    let inquiry = Inquiry { rules, symptom: None, stage_start: 0, onsets: &[], supervision };
    inquiry.breaches(initial, events).cause().cloned()
}

/// Returns a way to a wrong step near `nearest`, the way to the state that came nearest to a missed goal. `None` if that way has a
/// cause itself, or none is found.
///
/// A refusal or an ignored message changes little, so the nearest state is usually the one before it. This therefore judges every step
/// from the states of that way, breadth first and within the bounds of the search, also the steps that lead to no new state.
pub fn way_to_wrong_step(nearest: &Trace, settings: &Settings, rules: &[Rule]) -> Option<Trace> {
    let Settings { supervision, delivery, prunes, .. } = settings;
    let inquiry = Inquiry { rules, symptom: Some(Symptom::Stall), stage_start: 0, onsets: &[], supervision };
    let initial = State::supervised(&system_of(&nearest.start), supervision).ok();
    let initial = initial.filter(|_| inquiry.can_judge())?;
    let mut path = Path::along(initial, &nearest.start.history());
    let (first, mut rules) = (path.events.len(), rules.iter().collect());
    // The test may have dropped messages since the last stage, and a search must not deliver those.
    let mut open = VecDeque::from([(nearest.start.clone(), path.clone())]);
    for event in &nearest.events {
        let state = open.back()?.0.step(event, delivery).ok()?;
        path.push(event)?;
        open.push_back((state, path.clone()));
    }

    let mut judge = |path: &Path, numbers| {
        let mut breaches = Breaches::default();
        inquiry.judge(path, numbers, &mut rules, &mut breaches);
        breaches
    };
    if first != nearest.start.history().len()
        || judge(&path, 1..=first).has_likely_cause()
        || judge(&path, first + 1..=path.events.len()).cause().is_some()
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
            if judge(&longer, last..=last).cause().is_some() {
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
