//! The surroundings of a test in its process: seed, budgets, where its traces go, and the way to the harness.

use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use format::StageRecord;
use framework::testing::predicate::Rule;
use host::os::shell::Shell;
use host::supervisor::{Child, Supervision};
use search::{Report, Settings, State};
use trace::TraceFile;
use trace::file::TestOrigin;

use crate::failed::Failure;
use crate::left_out::LeftOut;
use crate::replay::Replay;
use crate::request::{Answer, LiveStage, Request};

/// The default of the time after which a handler that has not returned is reported.
pub(crate) const HANDLER_TIME: Duration = Duration::from_secs(5);

/// The heading of the situations that a test was written for, among those that it has met.
pub const WRITTEN_FOR: &str = "written for";

/// The context of a test's process.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    pub(crate) lab: String,
    pub(crate) target: String,
    pub(crate) short_name: String,
    pub(crate) seed: u64,
    /// The same seed, if it is not the test's own.
    pub(crate) given_seed: Option<u64>,
    pub(crate) states: u64,
    pub(crate) search_memory: u64,
    pub(crate) threads: Option<usize>,
    /// The time after which a handler that has not returned is reported.
    pub(crate) handler_time: Duration,
    /// The time after which runs are stopped: shortly before the process would be.
    pub(crate) time_of_runs: Duration,
    pub(crate) supervision: &'static Supervision,
    pub(crate) reporter: Arc<Reporter>,
    /// The file that keeps the failing trace of the test, if there is one.
    pub(crate) corpus: Option<PathBuf>,
    /// The columns of a line about a failure.
    pub(crate) width: usize,
    /// Whether failures contain notes for the author of the test.
    pub(crate) notes: bool,
    /// Whether failures go without traces.
    pub(crate) verdict_only: bool,
    /// The folder of traces; `None` if none are saved.
    pub(crate) traces: Option<Request>,
    pub(crate) stages: usize,
    /// Whether the current stage is a guided search.
    pub(crate) is_guided: bool,
    /// The name of each stage that began, and `None` for each run.
    pub(crate) begun: Vec<Option<String>>,
    /// The question of a viewer, if the test only runs to answer it.
    pub(crate) replay: Option<Arc<Replay>>,
    /// The explaining rules of the present system.
    pub(crate) rules: Vec<Rule>,
}

impl Context {
    /// The command that runs the test again.
    pub(crate) fn command(&self) -> String {
        command(&self.target, &self.short_name, self.given_seed)
    }

    /// Records that a stage begins.
    pub(crate) fn begin_stage(&mut self, name: &str, budget: Option<u64>) {
        self.stages += 1;
        self.is_guided = false;
        self.begun.push(Some(name.to_owned()));
        self.reporter.begin_stage(LiveStage { number: self.stages, name: name.to_owned(), budget });
    }

    /// The name of the present stage, or `None` for a run, and its number among its namesakes.
    fn place(&self) -> (Option<String>, usize) {
        let stage = self.begun.last().cloned().flatten();
        let number = self.begun.iter().filter(|other| **other == stage).count();
        (stage, number)
    }

    /// The origin of a trace that is saved now.
    pub(crate) fn test_origin(&self) -> Option<TestOrigin> {
        let (stage, number) = self.place();
        let name = self.traces.as_ref()?.test.clone();
        Some(TestOrigin { suite: self.target.clone(), name, seed: self.seed, stage, number })
    }

    /// Whether the test only runs to reach the stage of a trace. Searches whose results it does not need can be skipped.
    pub(crate) fn is_replaying(&self) -> bool {
        self.replay.is_some()
    }

    /// The question of a viewer, if it is about the present stage or run.
    pub(crate) fn due_replay(&self) -> Option<&Replay> {
        let replay = self.replay.as_deref()?;
        let (stage, number) = self.place();
        let is_its_stage = match (&replay.origin.stage, &stage) {
            (Some(stored), Some(name)) => is_stage(stored, name),
            (stored, name) => stored == name,
        };
        (is_its_stage && number == replay.origin.number).then_some(replay)
    }

    pub(crate) fn end_stage(&self, record: StageRecord) {
        locked(&self.reporter.answer).stages.push(record);
    }

    /// Records what a stage with these settings left out.
    pub(crate) fn note_omissions(&self, report: &Report, settings: &Settings) {
        locked(&self.reporter.left_out).add(report, settings);
    }

    /// Counts the situations that the searches of a guided test have met, if notes are wanted.
    pub(crate) fn note_situations(&self, report: &Report) {
        let situations =
            report.details.reach.iter().filter(|_| self.notes).flat_map(|reach| &reach.situations);
        let mut answer = locked(&self.reporter.answer);
        for (circumstance, occurrences) in situations {
            let counts = answer.situations.entry((*circumstance).to_owned()).or_default();
            for (occurrence, count) in occurrences {
                *counts.entry(occurrence.clone()).or_default() += count;
            }
        }
    }

    /// Counts a situation that the test was written for, if notes are wanted or the suite is audited.
    pub(crate) fn note_situation(&self, name: &str, is_reached: bool) {
        if self.notes || crate::audit::is_on() {
            let mut answer = locked(&self.reporter.answer);
            let counts = answer.situations.entry(WRITTEN_FOR.to_owned()).or_default();
            *counts.entry(name.to_owned()).or_default() += u64::from(is_reached);
        }
    }

    /// Notes that a stage could not decide whether a goal is `what`, such as "always possible".
    pub(crate) fn note_undecided(&self, goal: &str, what: &str) {
        locked(&self.reporter.left_out).undecided.insert(format!("whether `{goal}` is {what}"));
    }

    /// Saves the trace of the test; returns its name in records.
    pub(crate) fn save_trace(&self, file: &TraceFile) -> Option<String> {
        let request = self.traces.as_ref()?;
        let name = format!("{}-{}.json", self.target, self.short_name);
        file.save(&request.traces.join(&name)).ok()?;
        Some(format!("{}/{name}", request.traces_name))
    }
}

/// The command that runs one test of a target, with the seed if it is not the test's own.
pub(crate) fn command(target: &str, short_name: &str, given_seed: Option<u64>) -> String {
    let seed = given_seed.map(|seed| Shell::NATIVE.setting("TESTKIT_SEED", seed)).unwrap_or_default();
    let cargo = if TestOrigin::is_own(target) { "run --example" } else { "test --test" };
    format!("{seed}cargo {cargo} {target} {short_name}")
}

/// Reports the progress and the result to the harness.
#[derive(Debug)]
pub(crate) struct Reporter {
    child: Mutex<Option<Child>>,
    live: Option<PathBuf>,
    answer: Mutex<Answer>,
    left_out: Mutex<LeftOut>,
}

impl Reporter {
    /// A reporter to the supervisor of this process, if there is one.
    pub(crate) fn new(child: Option<Child>, live: Option<PathBuf>) -> Self {
        Self { child: Mutex::new(child), live, answer: Mutex::default(), left_out: Mutex::default() }
    }

    fn begin_stage(&self, stage: LiveStage) {
        locked(&self.answer).stage = Some(stage.name.clone());
        if let (Some(live), Ok(json)) = (&self.live, serde_json::to_string(&stage)) {
            // If this fails, the terminal and a time-out only say less.
            let _best_effort = fs::write(live, json);
        }
    }

    /// Reports the result; returns whether that succeeded. Only the first result counts.
    pub(crate) fn finish(&self, failure: Option<Failure>) -> bool {
        let mut answer = Answer { failure, ..locked(&self.answer).clone() };
        let left_out = locked(&self.left_out);
        answer.left_out = left_out.line();
        answer.warnings = left_out.warnings.iter().cloned().collect();
        self.send(&answer)
    }

    /// Sends any result to the supervisor; returns whether that succeeded.
    pub(crate) fn send(&self, answer: &impl serde::Serialize) -> bool {
        let Ok(json) = serde_json::to_vec(answer) else { return false };
        locked(&self.child).take().is_some_and(|child| child.finish(&json).is_ok())
    }

    /// Reports the result from another thread while that of the test hangs, and ends the process.
    pub(crate) fn end_here(&self, failure: Failure) {
        self.finish(Some(failure));
        std::process::exit(0);
    }
}

pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A stage with the context of its search.
pub(crate) struct StageContext<'a> {
    pub(crate) context: &'a Context,
    pub(crate) name: &'a str,
    pub(crate) settings: &'a Settings,
    pub(crate) starts: &'a [State],
}

/// Whether a file means the stage with this name, which an earlier handout may have called otherwise.
pub(crate) fn is_stage(stored: &str, name: &str) -> bool {
    stored == name || renamed::stage(stored) == name
}
