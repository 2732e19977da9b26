//! Runs a driver under a supervisor, and prints its answer, or reports how the driver died.

use std::env;
use std::ffi::OsString;
use std::path::Path;
use std::process::Command;

use host::shell::{Console, ExitCode, SearchAnswer};
use host::supervisor::{Activity, CancelToken, Cause, Death, Output, Supervised, Supervisor};
use trace::explainer::Answer;
use trace::numbers::counted;
use trace::text;

use crate::found::print_found;
use crate::launch;
use crate::progress::LiveLine;

/// The largest number of shown lines that nodes printed.
const PRINTED_MAX: usize = 5;

/// The width of a line.
const WIDTH: usize = 100;

/// Starts a driver, and prints its answer with the explanation of each trace.
pub fn run(driver: &Path, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let mut command = Command::new(driver);
    command.args(args);
    let cancel = CancelToken::default();
    listen_for_interrupts(&cancel);
    let line = console.progress.then(LiveLine::start);
    let supervisor = Supervisor {
        cancel: cancel.clone(),
        progress: line.as_ref().map(LiveLine::callback),
        ..Supervisor::default()
    };
    if console.width != text::UNCUT {
        command.env("COLUMNS", console.width.to_string());
    }
    let supervised = supervisor.run(&mut command);
    drop(line);
    match supervised {
        Ok(supervised) => show(&supervised, &cancel, console),
        Err(error) => {
            console.error(format_args!("cannot start `{}`: {error}", driver.display()));
            ExitCode::Internal
        }
    }
}

/// Makes Ctrl-C end the search with a report, and a second Ctrl-C end it at once.
pub fn listen_for_interrupts(cancel: &CancelToken) {
    let token = cancel.clone();
    // If signals cannot be caught, Ctrl-C ends this process, and the driver notices.
    let _not_here = ctrlc::set_handler(move || {
        if token.is_canceled() {
            std::process::exit(ExitCode::Canceled.number().into());
        }
        token.cancel();
    });
}

/// Whether an explanation may build the lab, to find the lines that ran.
pub fn may_build_lines() -> bool {
    env::var_os("TESTKIT_LINES").is_none_or(|word| word != "off") && !launch::is_driver_given()
}

fn show(supervised: &Supervised, cancel: &CancelToken, console: &mut Console<'_>) -> ExitCode {
    let answer = match &supervised.result {
        Ok(bytes) => serde_json::from_slice::<Answer<SearchAnswer>>(bytes).map_err(|error| error.to_string()),
        Err(death) => {
            if cancel.is_canceled() {
                console.error("canceled; no report, because the search did not finish");
                return ExitCode::Canceled;
            }
            let code = without_result(death, &supervised.stderr, console);
            printed(&supervised.stdout, "standard output", console);
            return code;
        }
    };
    let Answer { rest: SearchAnswer { answer, ends_at_goal }, found } = match answer {
        Ok(answer) => answer,
        Err(error) => {
            console.error(format_args!("the process that searches handed over something else: {error}"));
            return ExitCode::Internal;
        }
    };
    let code = ExitCode::from_number(answer.code).unwrap_or(ExitCode::Internal);
    let may_build = found.len() == 1 && may_build_lines();
    let written = found.into_iter().try_for_each(|found| print_found(found, may_build, console));
    let written = written
        .and_then(|()| console.out.write_all(answer.out.as_bytes()))
        .and_then(|()| console.out.flush());
    let code = console.written(written, code);
    let _nobody_reads = console.err.write_all(answer.err.as_bytes());
    if supervised.stdout.lines + supervised.stderr.lines > 0 && code == ExitCode::Success {
        let _nobody_reads = writeln!(
            console.err,
            "note: what nodes print is shown only under the events of a trace, and in `{} explore`",
            host::shell::program()
        );
    }
    account_for_deaths(supervised, code, ends_at_goal, console)
}

/// Names a death of an earlier attempt that the result may lack, and returns the final exit code. Only an attempt that has passed without ending at a goal shows that
/// a death does not repeat; any other may have ended before it.
fn account_for_deaths(
    supervised: &Supervised,
    code: ExitCode,
    ends_at_goal: bool,
    console: &mut Console<'_>,
) -> ExitCode {
    let is_of_search = |death: &&Death| {
        death.at.as_ref().is_none_or(|at| matches!(at.activity, Activity::Handler | Activity::Predicate))
    };
    let unrepeated = supervised.unrepeated.as_ref();
    let Some(death) = unrepeated.or(supervised.deaths.iter().rfind(is_of_search)) else { return code };
    let what = text::one_line(&death.to_string());
    let note = match (code, unrepeated) {
        (_, Some(_)) if death.cause.is_shortage() => format!(
            "the first attempt {}; this result is from a second one with one thread, which accepts no bound. Try fewer `--threads`, or another `--max-memory`",
            death.cause
        ),
        (ExitCode::Success, Some(_)) if !ends_at_goal => {
            console.error(format_args!(
                "{what} in one run, and not in another: the code is not deterministic, and the result above is not to be \
                 relied on; look for a static or shared variable, the clock, or randomness"
            ));
            return ExitCode::Nondeterministic;
        }
        (
            ExitCode::Success | ExitCode::HandlerDied | ExitCode::HandlerHung | ExitCode::PredicatePanicked,
            None,
        ) => return code,
        _ => format!(
            "{what} in an earlier attempt, so no bound is accepted. If that has no trace above, this attempt has ended too early, \
             only the reduction or weaker links (see `--no-weaker-links`) have tried that input, or the code is not deterministic"
        ),
    };
    let _nobody_reads = writeln!(console.err, "note: {note}");
    code
}

/// Reports a search without a result.
fn without_result(death: &Death, stderr: &Output, console: &mut Console<'_>) -> ExitCode {
    let what = text::one_line(&death.to_string());
    let activity = death.at.as_ref().map(|at| at.activity);
    let code = match (activity, &death.cause) {
        (Some(Activity::Init | Activity::Handler | Activity::Replay), Cause::Hung(_)) => {
            ExitCode::HandlerHung
        }
        (Some(Activity::Init | Activity::Handler | Activity::Replay), _) => ExitCode::HandlerDied,
        (Some(Activity::Predicate), _) => ExitCode::PredicatePanicked,
        (None, Cause::OutOfMemory | Cause::Killed) => ExitCode::MemorySpent,
        _ => ExitCode::Internal,
    };
    let advice = match (activity, code) {
        (_, ExitCode::MemorySpent) => "limit the search with `--max-memory`, `--max-states` or `--max-depth`",
        (Some(Activity::SetUp), _) => "look at the constructors of its nodes and at what builds the system",
        (Some(Activity::Report), _) => "look at `Debug` and `Serialize` of its nodes and messages",
        (Some(_), _) => "it was repeated, and ends like this again and again",
        (None, _) => "no handler was running: look at threads that handlers start, and at `Drop`",
    };
    console.error(format_args!("{what}, so no result is available; {advice}"));
    printed(stderr, "standard error output", console);
    code
}

/// Prints the output of nodes. It is not part of the result: a handler runs once or more for each input, in the order of the
/// search.
fn printed(output: &Output, stream: &str, console: &mut Console<'_>) {
    if output.lines == 0 {
        return;
    }
    let lines = counted(output.lines, "line");
    let mut shown = vec![format!(
        "note: nodes printed {lines} on their {stream}, in the order in which the search runs handlers:"
    )];
    shown.extend(output.first.iter().take(PRINTED_MAX).map(|line| format!("  | {line}")));
    if output.lines > PRINTED_MAX as u64 {
        shown.push("  | …".to_owned());
    }
    for line in shown {
        let _nobody_reads = writeln!(console.err, "{}", text::fit(&line, WIDTH.max(line_width(&line))));
    }
}

/// The note itself is never cut.
fn line_width(line: &str) -> usize {
    if line.starts_with("note: ") { line.len() } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_death_need_not_repeat_after_a_shortage_or_in_a_search_that_ends_early() {
        for (cause, answer, code, text) in [
            (Cause::OutOfMemory, 0, ExitCode::Success, "the first attempt ran out of memory"),
            (Cause::Exited(0), 10, ExitCode::Violated, "in an earlier attempt"),
            (Cause::Exited(0), 20, ExitCode::BudgetSpent, "in an earlier attempt"),
            (Cause::Exited(0), 0, ExitCode::Nondeterministic, "not deterministic"),
        ] {
            let supervised = |more: &str| Supervised {
                result: Ok(format!(r#"{{"code": {answer}, "out": "", "err": "", "found": []{more}}}"#).into()),
                deaths: vec![Death { cause: cause.clone(), at: None }],
                unrepeated: Some(Death { cause: cause.clone(), at: None }),
                stdout: Output::default(),
                stderr: Output::default(),
            };
            let (mut out, mut err) = (Vec::new(), Vec::new());
            assert_eq!(
                show(
                    &supervised(""),
                    &CancelToken::default(),
                    &mut Console::buffered(&mut out, &mut err, ".".into())
                ),
                code
            );
            assert!(String::from_utf8_lossy(&err).contains(text));
            let console = &mut Console::buffered(&mut out, &mut err, ".".into());
            let until_goal = supervised(r#", "ends_at_goal": true"#);
            assert_eq!(show(&until_goal, &CancelToken::default(), console).number(), answer);
        }
    }
}
