//! The process of one test: reads the request, runs the body, sends the answer.

use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use framework::testing::guard;
use host::supervisor::{CancelToken, Capture, Child, Supervision};
use trace::file::VerdictKind;
use trace::question::{Job, RERUN, Reply, Setup};

use crate::audit::audit;
use crate::channel;
use crate::context::{Context, HANDLER_TIME, Reporter};
use crate::corpus;
use crate::effort;
use crate::failed::{Failed, Failure};
use crate::judge_run;
use crate::part::{Body, Part, Test};
use crate::replay::{self, Replay};
use crate::request::Request;
use crate::run_test::{Retry, RunTest};
use crate::search_test::SearchTest;
use crate::unit_test::UnitTest;

/// The share of a test's time after which its runs are stopped.
const SHARE_OF_RUNS: f64 = 0.8;
/// The factor for time limits under a debugger, for which labs are not optimized.
const UNOPTIMIZED: f64 = 20.0;
/// The exit code of a process without a valid request.
const NO_REQUEST: u8 = 70;
/// The time between two looks at whether the test was canceled.
const CANCEL_POLL: Duration = Duration::from_millis(20);

/// Runs the test that the harness requests.
pub(crate) fn main(part: &Part, child: Child) -> ExitCode {
    if let Ok(job) = serde_json::from_str(&child.request) {
        answer(part, job, Some(child));
    }
    let Ok(request) = serde_json::from_str::<Request>(&child.request) else {
        return ExitCode::from(NO_REQUEST);
    };
    let Some(test) = part.tests.iter().find(|test| test.name == request.test) else {
        return ExitCode::from(NO_REQUEST);
    };
    if request.graded && channel::close_memory().is_err() {
        return ExitCode::from(NO_REQUEST);
    }
    host::os::memory::lower_watched_limit(request.memory_mib << 20);
    if let Some(bytes) = effort::resident_limit().filter(|bytes| *bytes < request.memory_mib << 20) {
        // The grader would kill the process a little later, and then the failure could not name its cause.
        let _the_grader_watches_too = host::os::memory::watch(bytes);
    }
    if request.may_be_canceled {
        exit_when_canceled(child.cancel.clone());
    }
    let context = context(part, test, request, Some(child));
    let failure = run_body(test, context.clone(), None);
    if failure.is_none() {
        corpus::forget(context.corpus.as_deref());
    }
    if context.reporter.finish(failure) { ExitCode::SUCCESS } else { ExitCode::from(NO_REQUEST) }
}

fn exit_when_canceled(cancel: CancelToken) {
    thread::spawn(move || {
        while !cancel.is_canceled() {
            thread::sleep(CANCEL_POLL);
        }
        std::process::exit(0);
    });
}

/// Answers a question about a trace of this suite, for a viewer or, without a supervisor, for a debugger. Exits.
pub(crate) fn answer(part: &Part, job: Job, child: Option<Child>) -> ! {
    let origin = job.way.test().unwrap_or_default();
    let test = part.tests.iter().find(|test| test.name == origin.name).cloned().unwrap_or_else(|| {
        Test::unit(0, "missing", "", |_| Err(Failed::because("the suite has no test of this name")))
    });
    let is_rerun = matches!(&job.setup, Setup::Arguments(words) if words == &[RERUN]);
    let cancel = child.as_ref().map(|child| child.cancel.clone());
    let time = if child.is_some() { 1.0 } else { UNOPTIMIZED };
    let request = Request { seed: origin.seed, memory_mib: test.memory_mib, time, ..Request::default() };
    let mut context = Context { traces: None, ..context(part, &test, request, child) };
    if is_rerun {
        let failure = run_body(&test, context.clone(), None);
        let message = failure.map(|failure| format!("{} fails: {}", origin.name, failure.message));
        replay::reply(&context, &Ok(Reply::Nothing(message.unwrap_or_default())));
    }
    let silence = Mutex::new(cancel.is_none().then(Capture::start).and_then(Result::ok));
    let place =
        origin.stage.as_ref().map_or(format!("run {}", origin.number), |name| format!("the stage `{name}`"));
    let name = origin.name.clone();
    let replay = Arc::new(Replay { job, origin, cancel, silence });
    context.replay = Some(Arc::clone(&replay));
    let problem = match run_body(&test, context.clone(), None) {
        Some(failure) => format!("{name} now fails before {place}: {}", failure.message),
        None => format!("{name} no longer has {place}; run the test again"),
    };
    replay.answer(&context, Err(problem), None)
}

pub(crate) fn context(part: &Part, test: &Test, request: Request, child: Option<Child>) -> Context {
    let supervision = child.as_ref().map_or(Supervision::none(), |child| child.supervision);
    Context {
        lab: part.lab.to_owned(),
        target: part.target.to_owned(),
        short_name: test.short_name().to_owned(),
        seed: request.seed,
        given_seed: request.seed_was_given.then_some(request.seed),
        states: test.states,
        // The search usually reaches its limit, with a verdict, before the process reaches its own.
        search_memory: (request.memory_mib << 20) / 4 * 3,
        threads: request.threads,
        handler_time: HANDLER_TIME.mul_f64(request.time),
        time_of_runs: test.backstop.mul_f64(request.time * SHARE_OF_RUNS),
        supervision,
        reporter: Arc::new(Reporter::new(child, request.live.clone())),
        corpus: request.corpus.clone(),
        width: request.width,
        notes: request.notes,
        verdict_only: request.verdict_only,
        traces: Some(request),
        stages: 0,
        is_guided: false,
        begun: Vec::new(),
        replay: None,
        rules: Vec::new(),
    }
}

/// Runs the body; returns the failure of the test, if it failed. `hung` is a handler call of a run that must not happen.
fn run_body(test: &Test, context: Context, hung: Option<host::supervisor::FatalInput>) -> Option<Failure> {
    let seed = context.seed;
    let again = (test.clone(), context.clone());
    let again = Arc::new(move |hung| run_body(&again.0, again.1.clone(), Some(hung)));
    let mut run_test = RunTest::new(context.clone(), Retry { hung, again });
    let result = guard::catch(|| match test.body {
        Body::Unit(body) => body(&mut UnitTest { seed }),
        Body::Run(body) => body(&mut run_test).and_then(|()| {
            audit(&run_test.context, || {
                let trace = run_test.ending.trace().filter(|trace| trace.left_out == 0)?;
                Some((trace.system.clone(), trace.events().map(|timed| timed.event.clone()).collect()))
            })
        }),
        Body::Search(body) => body(&mut SearchTest::new(context)).map(drop),
    });
    if let Some(replay) = run_test.context.due_replay() {
        let settings = judge_run::settings(&run_test);
        replay.answer(&run_test.context, run_test.initial().map(|start| (start, &settings)), None);
    }
    let Failed(failed) = match result {
        Ok(result) => result.err()?,
        Err(panic) => Failure::fail(VerdictKind::Panicked, format!("panicked: {}", panic.text)).into(),
    };
    Some(match &failed.run {
        _ if run_test.context.traces.is_none() => failed.failure,
        Some(failure) => judge_run::failure(&run_test, failure),
        None => judge_run::failed_check(&run_test, failed.failure),
    })
}
