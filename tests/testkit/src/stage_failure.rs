//! Describes for the student why a stage failed.

use format::Judgement;
use framework::Address;
use framework::testing::Predicate;
use framework::testing::predicate::Unmet;
use search::{Budget, Results, State, Trap, Verdict};
use trace::file::VerdictKind;
use trace::numbers::counted;
use trace::text::fit;

use crate::context::StageContext;
use crate::failed::Failure;
use crate::failure_trace::{add_trace, events_of, way_of};
use crate::text::depth_covered;

/// Describes a second try with lent timers that missed the goal, unless it visited every state.
pub(crate) fn second_try(lent: &[Address], verdict: &Verdict) -> Option<String> {
    let end = match verdict {
        Verdict::Exhausted => return None,
        Verdict::BudgetSpent(_) => "its budget ended before the goal was found".to_owned(),
        other => format!("it ended with this: {other}"),
    };
    let lent: Vec<String> = lent.iter().map(Address::to_string).collect();
    Some(format!("A second search also let the timers of {} fire, and {end}.", lent.join(", ")))
}

/// The failure of a stage in which the goal can be lost.
pub(crate) fn goal_lost(
    stage: &StageContext<'_>,
    results: &Results,
    trap: &Trap,
    goal: &Predicate,
) -> Failure {
    let goal = goal.name();
    let message = match trap.trace.events.last() {
        Some(event) => format!("`{goal}` is never possible again after this event: {event}"),
        None => format!("`{goal}` is not possible from where this stage starts"),
    };
    let mut failure = Failure::fail(VerdictKind::GoalLost, message).detected_by(goal);
    failure.cluster = Some(format!("{}/goal-lost/{goal}", stage.name));
    failure.lines = extent(results);
    let rest = match trap.at_rest {
        0 => "events continue, but never lead to it".to_owned(),
        states => format!("in {states} of these no event is enabled"),
    };
    failure.say(format!("from {} the goal is unreachable: {rest}", counted(trap.traps, "state")));
    let way = Results { trace: Some(trap.trace.clone()), ..results.clone() };
    let file = add_trace(&mut failure, stage, &way);
    failure.events.push("The shortest path to a state from which the goal is unreachable:".to_owned());
    failure.events.extend(file.iter().flat_map(|file| way_of(stage.context, file)));
    failure
}

/// The failure of a stage with a violation or a faulty handler.
pub(crate) fn failing(stage: &StageContext<'_>, results: &Results, replayed: Option<State>) -> Failure {
    let verdict = &results.verdict;
    let mut failure = Failure::fail(verdict.kind(), verdict.to_string());
    failure.detector = detector(verdict);
    if replayed.is_some() {
        failure.replayed = true;
        failure.say("The trace of an earlier failure still fails, so no search was needed.");
    }
    failure.cluster = Some(cluster(stage, results));
    let file = add_trace(&mut failure, stage, results);
    failure.events.extend(file.iter().flat_map(|file| events_of(stage.context, file)));
    failure.lines.extend(advice(verdict).map(str::to_owned));
    failure
}

/// The failure of a stage whose goal was not found, although the search covered as much as it can or may.
pub(crate) fn goal_missed(stage: &StageContext<'_>, results: &Results, is_stuck: bool) -> Failure {
    let goals: Vec<&str> = stage.settings.goals.iter().map(|goal| goal.name()).collect();
    let is_at_max_depth = results.verdict == Verdict::BudgetSpent(Budget::Depth)
        && stage.settings.max_depth.is_some_and(|max| max <= results.stats.depth);
    let is_spent = results.verdict != Verdict::Exhausted && !is_at_max_depth;
    let but = if results.verdict == Verdict::BudgetSpent(Budget::Memory) {
        "the search ran out of memory before it got there"
    } else if is_spent {
        "the search used up its budget before it got there"
    } else if is_at_max_depth {
        &format!("no order of up to {} leads there", counted(results.stats.depth.into(), "event"))
    } else {
        "no order of events in this stage leads there"
    };
    let message = Unmet { verdict: "goal not found", expected: &goals.join(", or: "), but }.to_string();

    let goals = goals.join("` or `");
    let mut failure = Failure::fail(VerdictKind::GoalNotFound, message).detected_by(goals.clone());
    failure.cluster = Some(format!("{}/goal-not-found/{goals}", stage.name));
    failure.lines = extent(results);
    if is_spent && is_stuck {
        failure.say("The search ended early, because the nodes get stuck even if no message is lost.");
    } else if is_spent {
        failure.say(format!(
            "Long random runs did not get there either. Either your code cannot reach the goal, or it has too many states to search; \
             `cargo lab doctor {}` shows which fields have the most values.",
            stage.context.lab
        ));
    }
    let Some(missed) = &results.missed else {
        failure.lines.extend(crate::text::coverage(&results.coverage, stage.context.notes));
        return failure;
    };
    let rules = if stage.context.verdict_only { &[][..] } else { &stage.context.rules };
    let nearest = missed.goals.first();
    let wrong = nearest.and_then(|near| job::replay::way_to_wrong_step(&near.trace, stage.settings, rules));
    // These lines are about the path to the nearest state, which is then not the one that is shown.
    if wrong.is_none() {
        missed.lines().iter().for_each(|line| failure.say(line));
    }

    if let Some(near) = nearest {
        let end = if wrong.is_some() { "a wrong step" } else { "the nearest state" };
        let way = Results { trace: wrong.or_else(|| Some(near.trace.clone())), ..results.clone() };
        let file = add_trace(&mut failure, stage, &way);
        if file.as_ref().is_some_and(|file| file.events().next().is_some()) {
            failure.events.push(format!("The path to {end}:"));
            failure.events.extend(file.iter().flat_map(|file| way_of(stage.context, file)));
        }
    }
    failure
}

/// The failure of a stage whose budget was spent too early.
pub(crate) fn inconclusive(stage: &StageContext<'_>, results: &Results) -> Failure {
    let verdict = &results.verdict;
    let states = stage.settings.max_states.unwrap_or(u64::MAX);
    let message = match verdict {
        Verdict::BudgetSpent(Budget::States) => format!(
            "inconclusive: there are more than {}, as many as this stage may visit",
            counted(states, "state")
        ),
        other => other.to_string(),
    };
    let mut failure = Failure::new(Judgement::Inconclusive, verdict.kind(), message);
    failure.cluster = Some(format!("{}/{}", stage.name, verdict.word()));
    failure.lines = extent(results);
    failure.lines.extend(crate::text::coverage(&results.coverage, stage.context.notes));
    if *verdict == Verdict::BudgetSpent(Budget::States) {
        failure.say("No violation was found, but some states were not visited, so this is not a pass.");
        if let Some(field) = &results.coverage.most_varied {
            failure.say(format!("Does a field grow without bound? The fastest-growing field: {field}."));
        }
        failure.say(format!("To profile the state explosion: cargo lab doctor {}", stage.context.lab));
    }
    failure
}

/// Describes how many states a search visited.
fn extent(results: &Results) -> Vec<String> {
    let stats = &results.stats;
    vec![format!(
        "searched {}: {}",
        counted(stats.states, "state"),
        depth_covered(&results.coverage, stats.depth)
    )]
}

/// The invariant, goal, predicate or handler that a verdict is about.
fn detector(verdict: &Verdict) -> Option<String> {
    match verdict {
        Verdict::Violated { invariant, .. } => Some(invariant.clone()),
        Verdict::GoalFound { goal } | Verdict::Livelock { goal, .. } => Some(goal.clone()),
        Verdict::HandlerPanicked(fault)
        | Verdict::HandlerHung(fault)
        | Verdict::HandlerDied(fault)
        | Verdict::Nondeterministic(fault) => Some(format!("{} of {}", fault.handler, fault.node)),
        Verdict::PredicatePanicked { predicate, .. } | Verdict::PredicateDied { predicate, .. } => {
            Some(predicate.clone())
        }
        _ => None,
    }
}

/// Returns advice for verdicts that need some.
fn advice(verdict: &Verdict) -> Option<&'static str> {
    matches!(verdict, Verdict::PredicatePanicked { .. })
        .then_some("A predicate of the test panicked, most likely in a function of yours that it calls.")
}

/// A key that equal failures of different students share: the stage, the predicate, and the kinds of events that lead
/// there, without addresses and values.
fn cluster(stage: &StageContext<'_>, results: &Results) -> String {
    let mut kinds: Vec<String> = match &results.trace {
        Some(trace) => trace.events.iter().map(|event| event.handler()).collect(),
        None => Vec::new(),
    };
    kinds.sort();
    let detector = match &results.verdict {
        // Equal nodes are not distinguished.
        Verdict::HandlerPanicked(f)
        | Verdict::HandlerHung(f)
        | Verdict::HandlerDied(f)
        | Verdict::Nondeterministic(f) => {
            format!("{} {}", f.node_type, f.handler)
        }
        other => detector(other).unwrap_or_default(),
    };
    fit(&format!("{}/{}/{detector}/{}", stage.name, results.verdict.word(), kinds.join(",")), 400)
}
