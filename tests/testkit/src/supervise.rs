//! Runs one test in a process of its own, and returns its result.
//!
//! The process runs this executable again, under a [`Supervisor`]. If it ends without a result, it is started again
//! with the knowledge gained, so that a search can name the handler that ends the process, and the events that lead
//! there.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use host::supervisor::{CancelToken, Cause, Death, Output, Supervisor};
use trace::file::VerdictKind;

use crate::channel;
use crate::context::HANDLER_TIME;
use crate::effort::granted_memory;
use crate::failed::Failure;
use crate::live::{self, ProgressLine};
use crate::request::{Answer, LiveStage, Request};

/// The address space in addition to the memory of the test, in MiB for each thread: stacks, and reserves of the
/// allocator.
const RESERVED_MIB: u64 = 128;

/// The result of a test's process.
#[derive(Debug)]
pub(crate) struct ProcessResult {
    pub(crate) answer: Answer,
    /// The last lines of its output.
    pub(crate) output: Vec<String>,
    pub(crate) elapsed: Duration,
}

/// Runs the test; regularly calls `progress` with a line about it.
///
/// # Errors
///
/// When the process cannot be started, or its answer is invalid.
pub(crate) fn run(
    request: &Request,
    limit: Duration,
    cancel: &CancelToken,
    progress: Option<ProgressLine>,
) -> io::Result<ProcessResult> {
    let began = Instant::now();
    let threads = request.threads.or(available_parallelism().ok().map(Into::into)).unwrap_or(1) as u64;
    let live = request.live.clone();
    let reached = Arc::new(Mutex::new(None));
    let latest = Arc::clone(&reached);
    let supervisor = Supervisor {
        request: serde_json::to_string(request)?,
        memory: Some((request.memory_mib + threads * RESERVED_MIB) << 20),
        time: Some(limit),
        handler_time: HANDLER_TIME.mul_f64(request.time),
        cancel: cancel.clone(),
        progress: Some(Arc::new(move |now: &host::supervisor::Progress| {
            *latest.lock().unwrap_or_else(PoisonError::into_inner) = Some(*now);
            if let Some(progress) = &progress {
                progress(&live::line(stage(live.as_deref()).as_ref(), now));
            }
        })),
        ..Supervisor::default()
    };
    let mut command = Command::new(std::env::current_exe()?);
    let supervised = supervisor.run(command.env_remove(channel::VARIABLE))?;
    let mut answer = match &supervised.result {
        Ok(json) => serde_json::from_slice(json)?,
        Err(death) => {
            let stage = stage(request.live.as_deref());
            let mut failure = Failure {
                stage: stage.as_ref().map(|stage| stage.number),
                ..died(death, request.memory_mib)
            };
            if matches!(death.cause, Cause::TimeOver(_)) && death.at.is_none() && stage.is_some() {
                failure.message = format!("the test {}, although no handler hung", death.cause);
                if let Some(now) = *reached.lock().unwrap_or_else(PoisonError::into_inner) {
                    failure.say(format!("The last search had reached {}.", live::line(None, &now)));
                }
                failure.say(
                    "Look for unbounded state, slow handlers or `Inspect` methods, and excessive printing.",
                );
            }
            Answer {
                failure: Some(failure),
                stage: stage.map(|stage| trace::text::fit(&stage.name, 200)),
                ..Answer::default()
            }
        }
    };
    // A run that was stopped before a fatal handler has the trace, and the supervisor knows the cause.
    if let (Ok(_), None, None, Some(death)) =
        (&supervised.result, &answer.stage, &supervised.unrepeated, supervised.deaths.last())
        && death.at.as_ref().is_some_and(|at| at.activity == host::supervisor::Activity::Handler)
    {
        answer.failure = Some(died(death, request.memory_mib).with_events_of(answer.failure));
    }
    if answer.failure.is_none()
        && let Some(death) = &supervised.unrepeated
    {
        let message = format!(
            "the first time the process {}, the second time it did not: something depends on more than the node's \
             fields and the event",
            death.cause
        );
        answer.failure = Some(if death.cause.is_shortage() {
            died(death, request.memory_mib)
        } else {
            Failure::fail(VerdictKind::Nondeterministic, message)
        });
    }
    let output = lines(&supervised.stdout).into_iter().chain(lines(&supervised.stderr)).collect();
    Ok(ProcessResult { answer, output, elapsed: began.elapsed() })
}

/// The stage that the process began last. Tested code can replace the file, so it is only used for messages.
fn stage(live: Option<&Path>) -> Option<LiveStage> {
    let mut json = Vec::new();
    File::open(live.filter(|path| path.is_file())?).ok()?.take(4096).read_to_end(&mut json).ok()?;
    serde_json::from_slice(&json).ok()
}

/// The kept lines of an output, with a mark where some are missing.
fn lines(output: &Output) -> Vec<String> {
    let missing = output.lines - (output.first.len() + output.last.len()) as u64;
    let mark = (missing > 0).then(|| format!("… {} omitted …", trace::numbers::counted(missing, "line")));
    output.first.iter().chain(&mark).chain(&output.last).cloned().collect()
}

/// The failure of a process that ended without an answer.
fn died(death: &Death, memory_mib: u64) -> Failure {
    let cause = match &death.cause {
        Cause::StackOverflow => VerdictKind::StackOverflow,
        Cause::OutOfMemory => VerdictKind::OutOfMemory,
        Cause::Aborted(_) => VerdictKind::Aborted,
        Cause::Exited(_) => VerdictKind::Exited,
        Cause::Hung(_) if death.at.is_some() => VerdictKind::HandlerHung,
        Cause::Hung(_) => VerdictKind::TimedOut,
        Cause::TimeOver(_) => VerdictKind::TimedOut,
        _ => VerdictKind::Killed,
    };
    let who = match &death.at {
        Some(note) if note.node.is_empty() => note.text.clone(),
        Some(note) => format!("{} of {}", note.text, note.node),
        None => "the test".to_owned(),
    };
    let problem = death.cause.problem();
    // The description of a handler's fault begins with `it`.
    let what = problem.strip_prefix("it ").unwrap_or(&problem);
    let mut failure = Failure::fail(cause, format!("{who} {what}"));
    if death.cause == Cause::OutOfMemory {
        failure.lines.push(match granted_memory().map(|bytes| bytes >> 20).filter(|mib| *mib < memory_mib) {
            Some(mib) => format!(
                "The test may use {memory_mib} MiB, but is granted only {mib} here, which may be too little for a correct solution."
            ),
            None => format!("The test may use {memory_mib} MiB."),
        });
    }
    failure.detector = death.at.as_ref().map(|_| who);
    failure
}
