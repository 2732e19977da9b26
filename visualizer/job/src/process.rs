//! The supervised side of a command: it runs in a child process, and hands its exit code and output to the supervisor.

use std::env;
use std::io::{self, Write};
use std::process::ExitCode as ProcessExitCode;

use host::shell::{Console, ExitCode};
use host::supervisor::{CancelToken, Child, Supervision};
use trace::explainer::{Answer, Found};
use trace::text::columns;

/// The process in which a command runs, as its supervisor configured it.
#[derive(Clone, Debug)]
pub struct Process {
    /// Set when the user interrupts the command.
    pub cancel: CancelToken,
    /// The journal of the code that runs.
    pub supervision: &'static Supervision,
}

/// Runs a command in this process, and sends its exit code and its output to the supervisor.
///
/// # Errors
///
/// When the supervisor is gone.
pub(crate) fn answer(
    child: Child,
    run: impl FnOnce(&Process, &mut Console<'_>) -> ExitCode,
) -> io::Result<()> {
    answer_with_traces(child, |process, console, _| run(process, console))
}

/// As [`answer`], for a command that also collects traces for the supervisor to explain.
///
/// # Errors
///
/// When the supervisor is gone.
pub(crate) fn answer_with_traces(
    child: Child,
    run: impl FnOnce(&Process, &mut Console<'_>, &mut Vec<Found>) -> ExitCode,
) -> io::Result<()> {
    answer_search(child, |process, console, found| run(process, console, found).into())
}

/// The end of a search.
#[derive(Clone, Copy, Debug)]
pub struct Ending {
    /// The exit code.
    pub code: ExitCode,
    /// Whether the search was to stop at a goal.
    pub ends_at_goal: bool,
}

impl From<ExitCode> for Ending {
    fn from(code: ExitCode) -> Self {
        Self { code, ends_at_goal: false }
    }
}

/// As `answer_with_traces`, for a search.
///
/// # Errors
///
/// When the supervisor is gone.
pub fn answer_search(
    child: Child,
    run: impl FnOnce(&Process, &mut Console<'_>, &mut Vec<Found>) -> Ending,
) -> io::Result<()> {
    let (mut out, mut err, mut found) = (Vec::new(), Vec::new(), Vec::new());
    let process = Process { cancel: child.cancel.clone(), supervision: child.supervision };
    let here = env::current_dir().unwrap_or_default();
    // The process that prints the answer sets the variable if it does so on a terminal.
    let width = columns(false);
    let Ending { code, ends_at_goal } =
        run(&process, &mut Console { width, ..Console::buffered(&mut out, &mut err, here) }, &mut found);
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    let answer = host::shell::Answer { code: code.number(), out: text(out), err: text(err) };
    let answer = Answer { rest: host::shell::SearchAnswer { answer, ends_at_goal }, found };
    child.finish(&serde_json::to_vec(&answer).map_err(io::Error::other)?)
}

/// Runs the child's side of a supervised process, if this is one.
pub fn supervised(run: impl FnOnce(Child) -> io::Result<()>) -> Option<ProcessExitCode> {
    let problem = match Child::enter() {
        Ok(Some(child)) => match run(child) {
            // Exits at once: no `Drop` and no thread of a node runs any more.
            Ok(()) => std::process::exit(0),
            Err(error) => format!("cannot hand over the result: {error}"),
        },
        Ok(None) => return None,
        Err(error) => error.to_string(),
    };
    Some(refuse(&problem))
}

/// Reports that the program was started without a supervisor.
pub fn unsupervised() -> ProcessExitCode {
    refuse("this is the driver of a lab, which `cargo lab` starts; try `cargo lab --help`")
}

fn refuse(problem: &str) -> ProcessExitCode {
    let _reader_is_gone = writeln!(io::stderr(), "error: {problem}");
    ExitCode::Usage.into()
}
