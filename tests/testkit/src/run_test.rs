//! The context of a run test: seeded settings, and runs with a watchdog.

use std::cell::RefCell;
use std::mem::ManuallyDrop;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use framework::testing::System;
use framework::testing::predicate::Rule;
use host::supervisor::{Activity, FatalInput, Noted, Stopwatch, Supervision};
use runner::{Ending, Mode, Observer, Run, Running, RunningHandler, Settings};
use search::State;
use trace::file::VerdictKind;

use crate::context::Context;
use crate::failed::{Failed, Failure};

/// The greatest number of events in a simulated run.
const EVENTS_MAX: u64 = 1_000_000;
/// The interval of the watchdog.
const LOOK: Duration = Duration::from_millis(100);

/// The context of a run test.
///
/// Source: DSLabs `BaseJUnitTest` (`setupRunTest`, `runState`, `runSettings`).
#[derive(Debug)]
pub struct RunTest {
    pub(crate) context: Context,
    /// The settings of the last run, with its invariants: its trace is shortened as long as it violates them.
    pub(crate) settings: Option<Settings>,
    watched: Vec<Arc<AtomicBool>>,
    /// The end of the last run.
    pub(crate) ending: Ending,
    /// The system with which it started.
    system: System,
    /// The handler call at which a run was stopped, because it is known to hang or to kill the process.
    pub(crate) avoided: Arc<OnceLock<FatalInput>>,
    retry: Retry,
}

/// The way to the trace of a simulated run that hangs. Its events are locked in the hung thread, so the test runs again on another,
/// up to that call.
#[derive(Clone)]
pub(crate) struct Retry {
    /// The call, if this is the second time.
    pub(crate) hung: Option<FatalInput>,
    pub(crate) again: Arc<dyn Fn(FatalInput) -> Option<Failure> + Send + Sync>,
}

impl std::fmt::Debug for Retry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.hung.fmt(f)
    }
}

impl RunTest {
    pub(crate) fn new(context: Context, retry: Retry) -> Self {
        let (watched, ending, system, avoided) = Default::default();
        Self { context, settings: None, watched, ending, system, avoided, retry }
    }

    /// The initial state of the last run, with the nodes that were added later.
    pub(crate) fn initial(&self) -> Result<State, String> {
        let system = self.ending.trace().map_or(&self.system, |trace| &trace.system);
        State::supervised(system, self.context.supervision).map_err(|error| error.to_string())
    }

    /// Sets the rules that name the first wrong step if a later run fails. They decide nothing.
    pub fn rules(&mut self, rules: Vec<Rule>) -> &mut Self {
        self.context.rules = rules;
        self
    }

    /// Notes beside the test's result that it cannot decide whether a goal is always possible for this solution.
    #[doc(hidden)]
    pub fn leave_undecided(&self, goal: &str) {
        self.context.note_undecided(goal, "always possible");
    }

    /// As [`SearchTest::situation`](crate::SearchTest::situation).
    pub fn situation(&self, name: &str, is_reached: bool) -> bool {
        self.context.note_situation(name, is_reached);
        is_reached
    }

    /// The seed of the test; printed when it fails.
    pub fn seed(&self) -> u64 {
        self.context.seed
    }

    /// The settings of a simulated run with the seed of the test: virtual time, the same on every machine. A run with more
    /// than a million events fails, several times what correct solutions need, so that messages which cause each other
    /// without end are reported within seconds.
    pub fn simulated(&self) -> Settings {
        let mut settings = Settings::simulated(self.seed());
        settings.events_max = EVENTS_MAX;
        settings
    }

    /// The settings of a run in real time, for tests that show that the same nodes also run on threads. The time until
    /// an event is not known there, so limits are only there to end the test.
    pub fn real_time(&self) -> Settings {
        let mut settings = Settings::real_time(self.seed());
        settings.handler_time_max = self.context.handler_time;
        settings
    }

    /// Starts a run. `?` turns its failures into those of the test, with their traces.
    ///
    /// # Errors
    ///
    /// When an `init` panics, or the initial state violates an invariant.
    pub fn start(&mut self, system: &System, mut settings: Settings) -> Result<Run, Failed> {
        if self.context.due_replay().is_some() {
            return Err(Failed::because("the run of the trace is over"));
        }
        self.context.begun.push(None);
        // The handler calls of a simulated run are the same every time, so their numbers identify them.
        let calls = (settings.mode == Mode::Simulated)
            .then(|| Arc::new(AtomicU64::new((self.context.begun.len() as u64) << 40)));
        settings.observer = Some(self.observer(calls.clone()));
        (self.settings, self.system, self.ending) =
            (Some(settings.clone()), system.clone(), Ending::default());
        let run = Run::new(system, settings)?;
        self.ending = run.ending();
        // Questions of a viewer leave hung handlers to the supervisor.
        let limit = if self.context.traces.is_some() { self.context.handler_time } else { Duration::MAX };
        let test_goes_on = Arc::new(AtomicBool::new(true));
        let (running, alive) = (run.running(), Arc::downgrade(&test_goes_on));
        let (reporter, retry) = (Arc::clone(&self.context.reporter), self.retry.clone());
        let until = self.context.time_of_runs;
        thread::spawn(move || {
            if let Some(failure) = watch(&running, &alive, limit, until) {
                let traced = calls.filter(|_| retry.hung.is_none()).and_then(|calls| {
                    let problem = format!("it has not returned for {limit:?}");
                    (retry.again)(FatalInput {
                        digest: calls.load(Ordering::Relaxed),
                        activity: Activity::Handler,
                        problem,
                        hangs: true,
                    })
                });
                reporter.end_here(failure.with_events_of(traced));
            }
        });
        self.watched.push(test_goes_on);
        Ok(run)
    }

    /// Notes each handler, and stops the run before a call that is known to be fatal.
    fn observer(&self, calls: Option<Arc<AtomicU64>>) -> Observer {
        let (supervision, hung, avoided) =
            (self.context.supervision, self.retry.hung.clone(), Arc::clone(&self.avoided));
        Observer::new(move |handler| {
            let call = handler.and(calls.as_ref()).map(|calls| calls.fetch_add(1, Ordering::Relaxed) + 1);
            if let Some(fatal) =
                hung.iter().chain(&supervision.fatal).find(|fatal| Some(fatal.digest) == call)
            {
                panic!("{}", avoided.get_or_init(|| fatal.clone()).problem);
            }
            note(handler, call, supervision);
        })
    }
}

/// Records the handler that this thread runs, for a supervisor that needs to know what ended the process.
fn note(handler: Option<&RunningHandler>, call: Option<u64>, supervision: &'static Supervision) {
    thread_local! {
        // Not dropped when the thread ends: otherwise a handler that exits would remove its note.
        static NOTED: RefCell<ManuallyDrop<Option<Noted<'static>>>> = const { RefCell::new(ManuallyDrop::new(None)) };
    }
    let noted = handler.and_then(|handler| match call {
        Some(call) => supervision.note(Activity::Handler, &"", handler, call),
        None => supervision.note_text(Activity::Handler, &handler.to_string()),
    });
    drop(ManuallyDrop::into_inner(NOTED.replace(ManuallyDrop::new(noted))));
}

/// The time that this process has used since its first run. Each test has its own process.
fn time_of_test() -> Duration {
    static WATCH: LazyLock<Mutex<Stopwatch>> = LazyLock::new(|| Mutex::new(Stopwatch::of_this_process()));
    WATCH.lock().unwrap_or_else(PoisonError::into_inner).elapsed()
}

/// Waits until a handler hangs; returns `None` when the test is over. Stops a run that would not end in time, while it can
/// still say what keeps it busy.
fn watch(running: &Running, alive: &Weak<AtomicBool>, limit: Duration, until: Duration) -> Option<Failure> {
    // The moment since which some handler has been running, and the test's time then.
    let mut since = (Instant::now(), time_of_test());
    loop {
        thread::sleep(LOOK);
        let now = time_of_test();
        if now > until {
            running.stop();
        }
        if !alive.upgrade()?.load(Ordering::Relaxed) {
            return None;
        }
        let age = since.0.elapsed();
        let Some(hung) = running.handlers().into_iter().find(|handler| handler.elapsed() >= age) else {
            since = (Instant::now(), now);
            continue;
        };
        if now - since.1 > limit {
            let what = match &hung.event {
                Some(event) => format!("{event}, and the handler"),
                None => format!("init of {}", hung.node),
            };
            let message =
                format!("handler hung: {what} has not returned for {limit:?}; look for an infinite loop");
            return Some(Failure::fail(VerdictKind::HandlerHung, message).detected_by(hung.to_string()));
        }
    }
}
