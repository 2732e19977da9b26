//! The exit code of a search.

use host::shell::ExitCode;
use search::{Budget, Conclusion, Report, Verdict};

/// The exit code of a whole query. Of several failures, the first decides.
pub(crate) fn conclusion_code(report: &Report) -> ExitCode {
    match report.conclusion {
        Conclusion::Passed => ExitCode::Success,
        Conclusion::GoalNotFound => ExitCode::GoalNotFound,
        Conclusion::Trapped => ExitCode::CannotFinish,
        Conclusion::Vacuous => ExitCode::Vacuous,
        _ => match exit_code(&report.failures().next().unwrap_or(&report.results).verdict) {
            // The search is exhausted, but an obligation is open.
            ExitCode::Success => ExitCode::BudgetSpent,
            code => code,
        },
    }
}

/// The exit code of one search.
pub(crate) fn exit_code(verdict: &Verdict) -> ExitCode {
    match verdict {
        Verdict::Exhausted | Verdict::GoalFound { .. } => ExitCode::Success,
        Verdict::Violated { .. } => ExitCode::Violated,
        Verdict::Stuck { .. } => ExitCode::Stuck,
        Verdict::Livelock { .. } => ExitCode::Livelock,
        Verdict::HandlerPanicked(_) => ExitCode::HandlerPanicked,
        Verdict::HandlerHung(_) => ExitCode::HandlerHung,
        Verdict::Nondeterministic(_) => ExitCode::Nondeterministic,
        Verdict::HandlerDied(_) => ExitCode::HandlerDied,
        Verdict::PredicatePanicked { .. } | Verdict::PredicateDied { .. } => ExitCode::PredicatePanicked,
        Verdict::BudgetSpent(Budget::Memory) => ExitCode::MemorySpent,
        Verdict::BudgetSpent(Budget::Depth | Budget::States | Budget::Time | Budget::Probes) => {
            ExitCode::BudgetSpent
        }
        Verdict::Refused { .. } => ExitCode::Usage,
        Verdict::Canceled => ExitCode::Canceled,
        // A verdict that this crate does not know is not a success.
        _ => ExitCode::Internal,
    }
}

#[cfg(test)]
mod tests {
    use framework::Address;
    use framework::testing::{HandlerFault, Outcome};

    use super::*;

    #[test]
    fn only_a_complete_answer_is_a_success() {
        let fault = || HandlerFault::new(Address::server(1), "Server", "init", "no");
        let violated = Verdict::Violated { invariant: "i".to_owned(), outcome: Outcome::fails("r") };
        let panicked = Verdict::PredicatePanicked { predicate: "p".to_owned(), panic: "no".to_owned() };
        let verdicts = [
            (Verdict::Exhausted, 0),
            (Verdict::GoalFound { goal: "g".to_owned() }, 0),
            (violated, 10),
            (Verdict::Stuck { outcome: Outcome::fails("r") }, 11),
            (Verdict::Livelock { goal: "g".to_owned(), outcome: Outcome::fails("r"), round: 2 }, 18),
            (Verdict::HandlerPanicked(fault()), 14),
            (Verdict::HandlerHung(fault()), 15),
            (panicked, 16),
            (Verdict::PredicateDied { predicate: "p".to_owned(), problem: "no".to_owned() }, 16),
            (Verdict::HandlerDied(fault()), 17),
            (Verdict::BudgetSpent(Budget::Depth), 20),
            (Verdict::BudgetSpent(Budget::States), 20),
            (Verdict::BudgetSpent(Budget::Time), 20),
            (Verdict::BudgetSpent(Budget::Probes), 20),
            (Verdict::BudgetSpent(Budget::Memory), 21),
            (Verdict::Canceled, 22),
            (Verdict::Nondeterministic(fault()), 30),
        ];
        for (verdict, number) in verdicts {
            assert_eq!(exit_code(&verdict).number(), number, "{verdict:?}");
        }
    }
}
