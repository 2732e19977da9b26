//! The failures of earlier runs: their tests come first, and their traces are tried again before a search begins.
//!
//! A trace is kept as the bytes of its events, for one stage of one test. If it still fails when that stage begins, no
//! search is needed. If its events no longer fit, the search decides.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use format::Judgement;
use framework::testing::{Event, Outcome, Step, guard};
use search::{Coverage, Follower, Results, Settings, State, Stats, StepError, Trace, Verdict};
use serde::{Deserialize, Serialize};

use crate::context::StageContext;
use crate::failed::Failure;

/// The version of the files; others are ignored.
const VERSION: u32 = 2;

/// The failure of an earlier run.
#[derive(Debug, Serialize, Deserialize)]
struct Kept {
    version: u32,
    /// The number of steps of the trace that was shown, if there was one.
    steps: Option<usize>,
    /// The trace, if a search can try it again.
    trace: Option<KeptTrace>,
}

/// A trace, for one stage of a search.
#[derive(Debug, Serialize, Deserialize)]
struct KeptTrace {
    stage: String,
    detector: Option<String>,
    events: Vec<String>,
}

impl Kept {
    fn read(file: &Path) -> Option<Self> {
        let kept: Self = serde_json::from_str(&fs::read_to_string(file).ok()?).ok()?;
        (kept.version == VERSION).then_some(kept)
    }

    /// If this fails, the next run only takes longer.
    fn write(&self, file: &Path) {
        let written = file.parent().map(fs::create_dir_all);
        let _best_effort = written.and_then(|_| fs::write(file, serde_json::to_string(self).ok()?).ok());
    }
}

/// A failure that was found again with a kept trace.
pub(crate) struct Found {
    pub(crate) results: Results,
    /// The state that the trace starts from.
    pub(crate) start: State,
}

/// Keeps the trace of a failure, if a trace shows it.
pub(crate) fn keep(stage: &StageContext<'_>, results: &Results, failure: &Failure) {
    let (Some(file), Some(trace)) = (&stage.context.corpus, &results.trace) else { return };
    if failure.judgement != Judgement::Fail || !can_be_shown(&results.verdict) {
        return;
    }
    let trace = KeptTrace {
        stage: stage.name.to_owned(),
        detector: failure.detector.clone(),
        events: trace.events.iter().map(key).collect(),
    };
    Kept { version: VERSION, steps: failure.steps, trace: Some(trace) }.write(file);
}

/// Records that a test failed, with the number of steps in its trace. A trace that was kept stays.
pub(crate) fn remember(file: &Path, steps: Option<usize>) {
    let trace = Kept::read(file).and_then(|kept| kept.trace);
    Kept { version: VERSION, steps, trace }.write(file);
}

/// Returns the number of steps in the trace of a test that failed last time, the greatest if it had none; `None` if it passed.
pub(crate) fn steps(file: &Path) -> Option<usize> {
    Some(Kept::read(file)?.steps.unwrap_or(usize::MAX - 1))
}

/// Forgets the failure, because the test passes.
pub(crate) fn forget(file: Option<&Path>) {
    if let Some(file) = file {
        let _not_there = fs::remove_file(file);
    }
}

/// Repeats the kept events from each start of the stage; returns the failure that they show, if any.
///
/// Every stage begins here, so this is also where a process that replays a trace for a viewer takes over.
pub(crate) fn find_again(stage: &StageContext<'_>) -> Option<Found> {
    crate::replay::at_stage(stage);
    let kept = Kept::read(stage.context.corpus.as_ref()?)?.trace.filter(|kept| kept.stage == stage.name)?;
    stage.starts.iter().find_map(|start| {
        let find = |state: &State, wanted: &String| event_with_key(stage.settings, state, wanted);
        let (verdict, events) = replay(stage.settings, start, &kept.events, find)?;
        let found_len = events.len();
        let trace = Trace { start: start.clone(), events, found_len };
        let (verdict, trace) = search::shorten(verdict, trace, stage.settings);
        Some(Found { results: results(verdict, trace), start: start.clone() })
    })
}

pub(crate) fn results(verdict: Verdict, trace: Trace) -> Results {
    Results {
        verdict,
        trace: Some(trace),
        goal_states: Vec::new(),
        missed: None,
        stats: Stats::default(),
        coverage: Coverage::default(),
    }
}

/// Whether repeating the trace shows the failure: yes for violations and panics, but not for handlers that hang or
/// differ.
fn can_be_shown(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Violated { .. } | Verdict::HandlerPanicked(_))
}

/// The event by its contents.
fn key(event: &Event) -> String {
    match event {
        Event::Deliver(e) => format!("deliver {} {} {}", e.from, e.to, hex(e.message.bytes())),
        Event::Fire { node, timer } => {
            let (least, most) = (timer.length.at_least().as_nanos(), timer.length.at_most().as_nanos());
            format!("fire {node} {least} {most} {}", hex(timer.timer.bytes()))
        }
        Event::Crash { node, during: None } => format!("crash {node}"),
        Event::Crash { during: Some(interrupted), .. } => {
            format!("crash {} {}", interrupted.persist, key(&interrupted.event))
        }
        Event::Restart { node } => format!("restart {node}"),
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::with_capacity(2 * bytes.len()), |mut text, byte| {
        let _infallible = write!(text, "{byte:02x}");
        text
    })
}

/// Returns the first failure on a path, with the events up to there.
pub(crate) fn failure_on(settings: &Settings, trace: &Trace) -> Option<(Verdict, Trace)> {
    let (verdict, events) = replay(settings, &trace.start, &trace.events, |_, event| Some(event.clone()))?;
    Some((verdict, Trace { start: trace.start.clone(), found_len: events.len(), events }))
}

fn event_with_key(settings: &Settings, state: &State, wanted: &str) -> Option<Event> {
    let (delivery, faults) = (&settings.delivery, &settings.faults);
    // As many crashes as in the kept trace, which the budgets allowed.
    let crashes = match faults.is_off() {
        true => Vec::new(),
        false => state.fault_events(faults, delivery).unwrap_or_default(),
    };
    state.events(delivery).into_iter().chain(crashes).find(|event| key(event) == wanted)
}

/// Performs the events one after the other, without those for which `find` finds none, until something fails.
fn replay<T>(
    settings: &Settings,
    start: &State,
    steps: &[T],
    find: impl Fn(&State, &T) -> Option<Event>,
) -> Option<(Verdict, Vec<Event>)> {
    let mut state = start.clone();
    let mut happened = Vec::new();
    // One that cannot judge these clients is left to the search.
    let monitors = settings.monitors.iter();
    let mut followers: Vec<_> = monitors.filter_map(|monitor| Follower::at(monitor, start).ok()).collect();
    if let Some(verdict) = violated(settings, &state).or_else(|| unexplained(&followers)) {
        return Some((verdict, happened));
    }
    for step in steps {
        let Some(event) = find(&state, step) else { continue };
        happened.push(event.clone());
        let next = match state.step(&event, &settings.delivery) {
            Ok(next) => next,
            Err(StepError::Panicked(fault)) => return Some((Verdict::HandlerPanicked(fault), happened)),
            Err(StepError::Hung(fault)) => return Some((Verdict::HandlerHung(fault), happened)),
            Err(StepError::Died(fault)) => return Some((Verdict::HandlerDied(fault), happened)),
            Err(StepError::Nondeterministic(fault) | StepError::NotSerializable(fault)) => {
                return Some((Verdict::Nondeterministic(fault), happened));
            }
            Err(_) => return None,
        };
        for follower in &mut followers {
            follower.see_states(&state, &event, &next).ok()?;
        }
        let verdict = step_violated(settings, &state, &event, &next).or_else(|| violated(settings, &next));
        if let Some(verdict) = verdict.or_else(|| unexplained(&followers)) {
            return Some((verdict, happened));
        }
        if !goes_on(settings, &next) {
            return None;
        }
        state = next;
    }
    None
}

/// Whether the search would continue from a state: it is not pruned, not a goal, and not too deep.
fn goes_on(settings: &Settings, state: &State) -> bool {
    let mut ends = settings.prunes.iter().chain(&settings.goals);
    let over = ends.any(|p| guard::catch(|| p.check(&state.view()).is_ok()) != Ok(false));
    !over && settings.max_depth.is_none_or(|max| state.depth() < max)
}

/// The first invariant that fails or panics in a state.
pub(crate) fn violated(settings: &Settings, state: &State) -> Option<Verdict> {
    settings.invariants.iter().find_map(|it| failed(it.name(), || it.explained(&state.view())))
}

fn failed(name: &str, check: impl FnOnce() -> Outcome) -> Option<Verdict> {
    match guard::catch(check) {
        Ok(outcome) => (!outcome.is_ok()).then(|| Verdict::Violated { invariant: name.to_owned(), outcome }),
        Err(panic) => Some(Verdict::PredicatePanicked { predicate: name.to_owned(), panic: panic.text }),
    }
}

/// The violation of the first monitor that cannot explain the results.
pub(crate) fn unexplained(followers: &[Follower<'_>]) -> Option<Verdict> {
    let follower = followers.iter().find(|follower| !follower.outcome().is_ok())?;
    Some(Verdict::Violated { invariant: follower.name().to_owned(), outcome: follower.outcome().clone() })
}

pub(crate) fn step_violated(
    settings: &Settings,
    before: &State,
    event: &Event,
    after: &State,
) -> Option<Verdict> {
    if before.is_same_state(after) {
        return None;
    }
    settings.step_invariants.iter().find_map(|invariant| {
        let (before, after) = (before.view(), after.view());
        let step = Step { before: &before, event, after: &after };
        failed(invariant.name(), || invariant.explained(&step))
    })
}
