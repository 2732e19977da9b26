//! Works through the systems: a proof by a superset for each, and a reduced search if that gives no answer.

use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, io};

use lab::LiveLine;
use shell::{Console, ExitCode};
use supervisor::{CancelToken, Cause, Progress, Supervisor};
use trace::numbers::bytes;
use trace::text;

use crate::attempt::{Method, Outcome, Task};
use crate::options::{Request, words};
use crate::provable::System;
use crate::report::{self, Row};

/// The time beyond its limit in which an attempt may still report a failure. Finding a handler that hangs takes most of it.
const GRACE: Duration = Duration::from_secs(60);
/// The supervisor ends a proof that shows no progress for eight times as long.
const HANDLER_TIME: Duration = Duration::from_secs(3);
/// The least time for the search after a suspicion. A handler that hangs has used up the limit, and the search needs time to notice it too.
const SEARCH_MIN: Duration = Duration::from_secs(10);

pub(crate) fn run(request: &Request, console: &mut Console<'_>) -> ExitCode {
    let series = Series { request, begun: Instant::now(), cancel: CancelToken::default() };
    lab::listen_for_interrupts(&series.cancel);

    let mut rows: Vec<Row<'_>> = Vec::new();
    for (number, system) in (1..).zip(&request.systems) {
        let begun = Instant::now();
        let outcome = match series.decide(system, number == request.systems.len(), console) {
            Ok(outcome) => outcome,
            Err(error) => {
                console.error(format_args!("cannot run the proof in a process of its own: {error}"));
                return ExitCode::Internal;
            }
        };

        let row = Row { system, outcome, elapsed: begun.elapsed() };
        if let Some(code) = row.print_error(console) {
            return code;
        }
        if !request.json {
            // The conclusion reports a closed output.
            let _reader_is_gone = console.print(&row.lines(console.width));
        }

        let is_last = row.ends_list();
        rows.push(row);
        if is_last {
            break;
        }
    }
    report::conclude(request, &rows, console)
}

struct Series<'a> {
    request: &'a Request,
    begun: Instant,
    cancel: CancelToken,
}

impl Series<'_> {
    fn time_left(&self) -> Duration {
        self.request.max_time.saturating_sub(self.begun.elapsed())
    }

    fn decide(&self, system: &System, is_last: bool, console: &Console<'_>) -> io::Result<Outcome> {
        // A system that is too large must leave time for the others.
        let share = || if is_last { self.time_left() } else { self.time_left() / 2 };

        let time = share();
        let outcome = self.attempt(system, Method::Superset, time / 10 * 9, console)?;
        let time = match outcome {
            Outcome::Suspected(_) => share().max(SEARCH_MIN),
            Outcome::Stopped { .. } if self.cancel.is_canceled() => return Ok(outcome),
            // Endless states must not hide a shallow bug.
            Outcome::Stopped { .. } => time / 10,
            _ => return Ok(outcome),
        };

        Ok(match self.attempt(system, Method::ReducedSearch, time, console)? {
            failed @ Outcome::Failed(_) => failed,
            // A search has only so many crashes.
            proved @ Outcome::Proved(_) if !system.has_crashes() => proved,
            canceled if self.cancel.is_canceled() => canceled,
            _ => outcome,
        })
    }

    fn attempt(
        &self,
        system: &System,
        method: Method,
        time: Duration,
        console: &Console<'_>,
    ) -> io::Result<Outcome> {
        let stopped = |code| Ok(Outcome::stopped(code));
        if self.cancel.is_canceled() {
            return stopped(ExitCode::Canceled);
        }
        if time.is_zero() {
            return stopped(ExitCode::BudgetSpent);
        }

        let mut command = Command::new(env::current_exe()?);
        command.args(words(&system.arguments)).args(&self.request.passed_on);
        command.args([
            "--strategy",
            "bfs",
            "--reduce",
            "--max-time",
            &format!("{}ms", time.as_millis().max(1)),
        ]);
        if console.width != text::UNCUT {
            command.env("COLUMNS", console.width.to_string());
        }

        let task = Task { method, command: self.request.command("prove", &system.arguments) };
        let line = console.progress.then(LiveLine::start);
        let mut supervisor = Supervisor {
            request: serde_json::to_string(&task)?,
            time: Some(time.saturating_add(GRACE)),
            cancel: self.cancel.clone(),
            progress: line
                .as_ref()
                .map(|line| line.callback_with(progress_text(system, method, console.width))),
            ..Supervisor::default()
        };
        if method == Method::Superset {
            supervisor.max_runs = 1;
            supervisor.handler_time = HANDLER_TIME;
        }

        let supervised = supervisor.run(&mut command)?;
        let death = match supervised.result {
            Err(death) => death,
            Ok(bytes) => match (serde_json::from_slice(&bytes)?, supervised.unrepeated) {
                // Code that dies in only one of two runs is not deterministic.
                (Outcome::Proved(_), Some(death)) => death,
                (outcome, _) => return Ok(outcome),
            },
        };
        match death.cause {
            _ if self.cancel.is_canceled() => stopped(ExitCode::Canceled),
            Cause::TimeOver(_) => stopped(ExitCode::BudgetSpent),
            cause => Ok(Outcome::Suspected(format!("the code {cause}"))),
        }
    }
}

fn progress_text(system: &System, method: Method, width: usize) -> impl Fn(&Progress) -> String + use<> {
    let title = system.title.clone();
    let verb = if method == Method::Superset { "proving" } else { "searching" };

    move |progress| {
        let numbers = format!(" ({} s, {})", progress.elapsed.as_secs(), bytes(progress.bytes));
        let room = width.saturating_sub(numbers.len());
        text::fit(&format!("{verb:9} {title}"), room) + &numbers
    }
}
