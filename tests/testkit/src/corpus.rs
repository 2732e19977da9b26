//! The failures of earlier runs: their tests come first, and their traces are tried again before a search begins.
//!
//! A trace is kept as the bytes of its events, for one stage of one test. If it still fails when that stage begins, no
//! search is needed. If its events no longer fit, the search decides.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use format::Judgement;
use framework::testing::{CrashPoint, Event};
use search::{PathCursor, Results, Settings, State, StepOutcome, Trace, Verdict};
use serde::{Deserialize, Serialize};

use crate::context::{StageContext, is_stage};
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
    let kept =
        Kept::read(stage.context.corpus.as_ref()?)?.trace.filter(|kept| is_stage(&kept.stage, stage.name))?;
    stage.starts.iter().find_map(|start| {
        let find = |state: &State, wanted: &String| event_with_key(stage.settings, state, wanted);
        let (verdict, trace) = replay(stage.settings, start, &kept.events, find)?;
        let (verdict, trace) = search::shorten(verdict, trace, stage.settings);
        Some(Found { results: results(verdict, trace), start: start.clone() })
    })
}

pub(crate) fn results(verdict: Verdict, trace: Trace) -> Results {
    Results { trace: Some(trace), ..verdict.into() }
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
        Event::Crash { during: Some(interrupted), .. } => match interrupted.before {
            CrashPoint::Persist(number) => format!("crash {number} {}", key(&interrupted.event)),
            CrashPoint::Send(number) => format!("crash before send {number} {}", key(&interrupted.event)),
        },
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
    replay(settings, &trace.start, &trace.events, |_, event| Some(event.clone()))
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

/// Performs the events one after the other, without those for which `find` finds none, until something fails or a search would
/// not continue.
fn replay<T>(
    settings: &Settings,
    start: &State,
    steps: &[T],
    find: impl Fn(&State, &T) -> Option<Event>,
) -> Option<(Verdict, Trace)> {
    let mut cursor = PathCursor::new(settings.clone(), start);
    let mut checked = cursor.check();
    let mut events = Vec::new();
    for step in steps {
        let is_at_max_depth = settings.max_depth.is_some_and(|max| cursor.state().depth() >= max);
        if checked != StepOutcome::Passed || is_at_max_depth {
            break;
        }
        if let Some(event) = find(cursor.state(), step) {
            checked = cursor.step(&event);
            events.push(event);
        }
    }

    let (StepOutcome::HandlerFailed(verdict) | StepOutcome::Failed(verdict)) = checked else { return None };
    Some((verdict, Trace { start: start.clone(), found_len: events.len(), events }))
}
