//! Decides one system: a proof by a superset, and a search if that gives no answer.

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use std::{env, io};

use host::shell::ExitCode;
use host::supervisor::{CancelToken, Cause, Progress, Supervisor};
use trace::text;

use crate::attempt::{Method, Outcome, Task};
use crate::options::{Request, words};
use crate::provable::System;

/// The time beyond its limit in which an attempt may still report a failure. Finding a handler that hangs takes most of it.
const GRACE: Duration = Duration::from_secs(60);
/// The supervisor ends a proof that shows no progress for eight times as long.
const HANDLER_TIME: Duration = Duration::from_secs(3);
/// The least time for the search after a suspicion. A handler that hangs has used up the limit, and the search needs time to notice it too.
const SEARCH_MIN: Duration = Duration::from_secs(10);

/// The share of the machine that an attempt may use.
#[derive(Clone, Copy)]
pub(crate) struct Resources {
    pub(crate) threads: usize,
    pub(crate) memory: u64,
    /// The columns of its report.
    pub(crate) width: usize,
}

pub(crate) struct Decision<'a> {
    pub(crate) request: &'a Request,
    pub(crate) system: &'a System,
    pub(crate) resources: Resources,
    pub(crate) cancel: &'a CancelToken,
    /// Returns the time for an attempt that begins now.
    pub(crate) share_of_time: &'a dyn Fn() -> Duration,
    pub(crate) progress: Arc<dyn Fn(Method, Progress) + Send + Sync>,
}

impl Decision<'_> {
    pub(crate) fn decide(&self) -> io::Result<Outcome> {
        let time = (self.share_of_time)();
        let outcome = self.attempt(Method::Superset, time / 10 * 9)?;

        let time = match outcome {
            Outcome::Proved(_) | Outcome::Failed(_) | Outcome::Skipped(_) | Outcome::Lacks(_) => {
                return Ok(outcome);
            }
            Outcome::Stopped { .. } if self.cancel.is_canceled() => return Ok(outcome),
            // Endless states must not hide a shallow bug.
            Outcome::Stopped { .. } => time / 10,
            Outcome::Suspected(_) | Outcome::Nondeterministic(_) => (self.share_of_time)().max(SEARCH_MIN),
            Outcome::Unsupported(_) | Outcome::HidesFields => (self.share_of_time)(),
        };

        Ok(match self.attempt(Method::ReducedSearch, time)? {
            last @ (Outcome::Failed(_) | Outcome::Skipped(_) | Outcome::Lacks(_) | Outcome::HidesFields) => {
                last
            }
            // A search has only so many crashes.
            proved @ Outcome::Proved(_) if !self.system.has_crashes() => proved,
            canceled if self.cancel.is_canceled() => canceled,
            _ => outcome,
        })
    }

    fn attempt(&self, method: Method, time: Duration) -> io::Result<Outcome> {
        let stopped = |code| Ok(Outcome::stopped(code));
        if self.cancel.is_canceled() {
            return stopped(ExitCode::Canceled);
        }
        if time.is_zero() {
            return stopped(ExitCode::BudgetSpent);
        }

        let supervised = self.supervisor(method, time)?.run(&mut self.command(time)?)?;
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

    fn command(&self, time: Duration) -> io::Result<Command> {
        let Resources { threads, memory, width } = self.resources;

        let mut command = Command::new(env::current_exe()?);
        command.args(words(&self.system.arguments)).args(&self.request.passed_on);
        // Without a strategy, `--part` would choose generated systems, and accept a bound.
        command.args(["--strategy", "bfs"]);
        command.arg(format!("--max-time={}ms", time.as_millis().max(1)));
        command.arg(format!("--max-memory={}K", memory.div_ceil(1024)));
        command.arg(format!("--threads={threads}"));
        if width != text::UNCUT {
            command.env("COLUMNS", width.to_string());
        }
        Ok(command)
    }

    fn supervisor(&self, method: Method, time: Duration) -> io::Result<Supervisor> {
        let task = Task {
            method,
            command: self.request.command("prove", &self.system.arguments),
            may_skip: self.request.systems.len() > 1,
        };
        let progress = Arc::clone(&self.progress);

        let mut supervisor = Supervisor {
            request: serde_json::to_string(&task)?,
            time: Some(time.saturating_add(GRACE)),
            cancel: self.cancel.clone(),
            progress: Some(Arc::new(move |now| progress(method, *now))),
            ..Supervisor::default()
        };
        if method == Method::Superset {
            supervisor.max_runs = 1;
            supervisor.handler_time = HANDLER_TIME;
        }
        Ok(supervisor)
    }
}
