//! The exit codes of the `lab` command: one place that defines, explains and chooses them.

use std::fmt::Write as _;
use std::process::ExitCode as ProcessExitCode;

/// The exit code of a `lab` command, for scripts and graders.
///
/// The rule behind the numbers: 0 for a complete and good answer; 10 to 19 for a finding; 20 to 29 for an incomplete answer; 30
/// for code that cannot be searched; 60 and above if there was no search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ExitCode {
    /// Every state was visited, no problem was found and every goal was reached; or the requested goal was found.
    Success,
    /// An invariant is violated.
    Violated,
    /// Nothing can change any more, in a state in which the system should not end.
    Stuck,
    /// Every state was visited, and none satisfies a goal of the lab.
    GoalNotFound,
    /// From some state a goal of the lab cannot be reached any more.
    CannotFinish,
    /// A handler panicked, or code that sets the lab up.
    HandlerPanicked,
    /// A handler did not return.
    HandlerHung,
    /// An invariant, goal or prune panicked, or ended the process.
    PredicatePanicked,
    /// A handler ended the process: it overflowed its stack, aborted, exited, or took all memory.
    HandlerDied,
    /// A run can continue forever without reaching a goal of the lab.
    Livelock,
    /// A search found a mistake in the model, or a strict one was weaker than asked.
    Vacuous,
    /// A limit of depth, states, time or probes ended the search.
    BudgetSpent,
    /// The memory limit ended the search.
    MemorySpent,
    /// The search was canceled.
    Canceled,
    /// A handler is not a function of the node's fields and the event.
    Nondeterministic,
    /// The command line is invalid.
    Usage,
    /// The lab, or its driver, does not compile.
    DoesNotCompile,
    /// A file cannot be read, or is not a trace.
    BadFile,
    /// A cluster, one of its nodes or a process of a search does not run, or does not answer.
    NotRunning,
    /// A bug of the tool, or the driver died.
    Internal,
}

/// Every exit code, in order of its number.
const ALL: [ExitCode; 20] = [
    ExitCode::Success,
    ExitCode::Violated,
    ExitCode::Stuck,
    ExitCode::GoalNotFound,
    ExitCode::CannotFinish,
    ExitCode::HandlerPanicked,
    ExitCode::HandlerHung,
    ExitCode::PredicatePanicked,
    ExitCode::HandlerDied,
    ExitCode::Livelock,
    ExitCode::Vacuous,
    ExitCode::BudgetSpent,
    ExitCode::MemorySpent,
    ExitCode::Canceled,
    ExitCode::Nondeterministic,
    ExitCode::Usage,
    ExitCode::DoesNotCompile,
    ExitCode::BadFile,
    ExitCode::NotRunning,
    ExitCode::Internal,
];

impl ExitCode {
    /// The number of the exit code.
    pub const fn number(self) -> u8 {
        match self {
            Self::Success => 0,
            Self::Violated => 10,
            Self::Stuck => 11,
            Self::GoalNotFound => 12,
            Self::CannotFinish => 13,
            Self::HandlerPanicked => 14,
            Self::HandlerHung => 15,
            Self::PredicatePanicked => 16,
            Self::HandlerDied => 17,
            Self::Livelock => 18,
            Self::Vacuous => 19,
            Self::BudgetSpent => 20,
            Self::MemorySpent => 21,
            Self::Canceled => 22,
            Self::Nondeterministic => 30,
            Self::Usage => 64,
            Self::DoesNotCompile => 65,
            Self::BadFile => 66,
            Self::NotRunning => 69,
            Self::Internal => 70,
        }
    }

    /// The exit code with this number.
    pub fn from_number(number: u8) -> Option<Self> {
        ALL.into_iter().find(|code| code.number() == number)
    }

    /// The meaning, as a line of `--help`.
    pub(crate) const fn meaning(self) -> &'static str {
        match self {
            Self::Success => "passed: no failure, and every goal reached; or --until-goal found one",
            Self::Violated => "an invariant is violated",
            Self::Stuck => "--stuck or --livelock found a deadlock",
            Self::CannotFinish => "--can-finish found a state from which a goal is unreachable",
            Self::GoalNotFound => "no visited state satisfies a goal",
            Self::HandlerPanicked => "a handler, or the set-up of the system, panicked",
            Self::HandlerHung => "a handler hung",
            Self::PredicatePanicked => "a property's own code panicked, or killed the process",
            Self::HandlerDied => "a handler killed the process: stack overflow, abort, exit, out of memory",
            Self::Livelock => "livelock: a fair run never reaches a goal",
            Self::Vacuous => "the model is mistaken: a property checks nothing, or serde skips a field",
            Self::BudgetSpent => "inconclusive: depth, state, time or random walk limit reached",
            Self::MemorySpent => "inconclusive: memory limit reached",
            Self::Canceled => "inconclusive: canceled",
            Self::Nondeterministic => "a handler is not deterministic",
            Self::Usage => "the command line is invalid",
            Self::DoesNotCompile => "the code does not compile",
            Self::BadFile => "a file cannot be read, or is not a trace",
            Self::NotRunning => "a cluster, a node or a search process is down or does not answer",
            Self::Internal => "internal error, or the driver died",
        }
    }

    /// The table for `--help`.
    pub fn table() -> String {
        let mut table = String::from("Exit codes:\n");
        for code in ALL {
            let _infallible = writeln!(table, "  {:>2}  {}", code.number(), code.meaning());
        }
        table
    }
}

impl From<ExitCode> for ProcessExitCode {
    fn from(code: ExitCode) -> Self {
        code.number().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_documented_once_and_in_order() {
        assert!(ALL.is_sorted_by(|a, b| a.number() < b.number() && a < b));
        insta::assert_snapshot!(ExitCode::table());
    }
}
