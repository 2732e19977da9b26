//! Decides whether a stage met its aim, and so whether a search test earns its points.

use format::Judgement;
use framework::testing::Predicate;
use search::{Budget, CanFinish, FinishAnswer, Results, Verdict};
use trace::file::VerdictKind;

use crate::context::StageContext;
use crate::failed::Failure;
use crate::stage::Covering;
use crate::stage_failure::{failing, goal_lost, goal_missed, inconclusive};

/// Judges a stage with goals, which passes when one is found.
pub(crate) fn goal_stage(stage: &StageContext<'_>, results: &Results, is_stuck: bool) -> Option<Failure> {
    match &results.verdict {
        Verdict::GoalFound { .. } => None,
        Verdict::Exhausted
        | Verdict::BudgetSpent(Budget::States | Budget::Depth | Budget::Probes | Budget::Memory) => {
            Some(goal_missed(stage, results, is_stuck))
        }
        Verdict::BudgetSpent(_) | Verdict::Canceled => Some(inconclusive(stage, results)),
        _ => Some(failing(stage, results, None)),
    }
}

/// Judges a stage with an optional goal, which passes unless it finds a failure or is interrupted.
pub(crate) fn optional_stage(stage: &StageContext<'_>, results: &Results) -> Option<Failure> {
    match &results.verdict {
        Verdict::GoalFound { .. } | Verdict::Exhausted => None,
        Verdict::BudgetSpent(Budget::Depth | Budget::States | Budget::Memory) => None,
        Verdict::BudgetSpent(_) | Verdict::Canceled => Some(inconclusive(stage, results)),
        _ => Some(failing(stage, results, None)),
    }
}

/// Judges a stage without goals, which passes when it covers enough states without a violation.
pub(crate) fn covering_stage(stage: &StageContext<'_>, results: &Results, aim: Covering) -> Option<Failure> {
    let far_enough = match &results.verdict {
        Verdict::Exhausted => true,
        Verdict::BudgetSpent(budget) => match aim {
            Covering::All => false,
            Covering::States(_) => matches!(budget, Budget::States | Budget::Depth | Budget::Memory),
            Covering::Depth(_) => *budget == Budget::Depth,
            Covering::Probes(_) => *budget == Budget::Probes,
        },
        Verdict::Canceled => false,
        _ => return Some(failing(stage, results, None)),
    };
    (!far_enough).then(|| inconclusive(stage, results))
}

/// Judges a stage with a goal that must always be possible. It passes when every state was visited and the goal is
/// possible from each, or when the budget of states or memory is spent, if that is `enough`.
pub(crate) fn possible_stage(
    stage: &StageContext<'_>,
    found: &CanFinish,
    goal: &Predicate,
    enough: bool,
) -> Option<Failure> {
    match &found.answer {
        FinishAnswer::Always { .. } => None,
        FinishAnswer::NotDecided { .. }
            if enough
                && matches!(found.search.verdict, Verdict::BudgetSpent(Budget::States | Budget::Memory)) =>
        {
            None
        }
        FinishAnswer::Trap(trap) => Some(goal_lost(stage, &found.search, trap, goal)),
        FinishAnswer::NotDecided { reason, .. } => Some(match &found.search.verdict {
            Verdict::Exhausted => {
                let reason = format!("not decided whether `{}` is always possible: {reason}", goal.name());
                Failure::new(Judgement::Inconclusive, VerdictKind::NotDecided, reason)
            }
            Verdict::BudgetSpent(_) | Verdict::Canceled => inconclusive(stage, &found.search),
            _ => failing(stage, &found.search, None),
        }),
    }
}
