//! Decides whether today's code still has the failure of a saved trace.

use host::shell::ExitCode;
use trace::file::{TraceFile, VerdictKind};
use trace::question::{Job, RERUN, Reply, Setup};
use trace::text::{fit, one_line, verdict};

use super::doubt::doubt;
use super::engine::Engine;
use super::tree::Tree;

/// The answer in a sentence and as an exit code.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) code: ExitCode,
    pub(crate) text: String,
}

/// Whether the steps of a trace prove a failure by themselves: a handler fails, or an invariant is false.
pub(crate) fn shows_failure(trace: &TraceFile) -> bool {
    let finding = Tree::new("", trace.steps.clone()).finding(0, trace);
    // A replay runs each handler once, so it does not see nondeterminism.
    !matches!(finding.kind, VerdictKind::Explored | VerdictKind::GoalFound | VerdictKind::Nondeterministic)
}

impl Outcome {
    /// Judges by `today`, the replayed trace if the events of earlier stages were possible, or else by the test.
    pub(crate) fn of(old: &TraceFile, today: Option<&TraceFile>, engine: &dyn Engine) -> Self {
        let new = |code, text: &str| Self { code, text: fit(&one_line(text), 1_000) };
        if let Some(today) = today.filter(|today| shows_failure(today)) {
            if let Some(warning) = doubt(today) {
                let text = format!("inconclusive: {warning}: {}", verdict(today));
                return new(ExitCode::BudgetSpent, &text);
            }
            return new(ExitCode::Violated, &format!("still fails: {}", verdict(today)));
        }

        let had_failure = old.verdict.kind.is_failure();
        if had_failure && old.test().is_some() {
            let job = Job { setup: Setup::Arguments(vec![RERUN.to_owned()]), ..Job::of_events(old, 0..0) };
            return match engine.start(job).wait() {
                Ok(Reply::Nothing(failure)) if failure.is_empty() => {
                    new(ExitCode::Success, "no longer fails: the test passes")
                }
                Ok(Reply::Nothing(failure)) => new(ExitCode::Violated, &format!("still fails: {failure}")),
                Ok(_) => new(ExitCode::BudgetSpent, "inconclusive: the suite answered another question"),
                Err(problem) => new(ExitCode::BudgetSpent, &format!("inconclusive: {problem}")),
            };
        }

        // A harmless change, such as a new field in a message, makes events impossible as well as a fix does.
        if today.is_none_or(|today| today.steps.len() < old.steps.len()) {
            new(
                ExitCode::BudgetSpent,
                "inconclusive: these events no longer apply to your code; search again",
            )
        } else if !had_failure {
            new(ExitCode::Success, "no handler or invariant fails on these events")
        } else if shows_failure(old) {
            new(ExitCode::Success, "no longer fails on these events; search again to try other orders")
        } else {
            new(
                ExitCode::BudgetSpent,
                "inconclusive: these events alone do not show the failure; search again",
            )
        }
    }
}
