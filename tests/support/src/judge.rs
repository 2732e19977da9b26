//! Decides whether a stage met its aim, and describes the failure for the student if not.

use format::Judgement;
use framework::Address;
use framework::testing::Predicate;
use framework::testing::predicate::Unmet;
use search::record::record;
use search::{Budget, CanFinish, FinishAnswer, Results, Settings, State, Trap, Verdict};
use trace::TraceFile;
use trace::file::{BlamedField, Origin};
use trace::numbers::counted;
use trace::text::{self, Layout, fit};

use crate::context::{Context, StageContext};
use crate::failed::Failure;
use crate::stage::Covering;
use crate::text::depth_covered;

/// The number of lines about the trace in a failure; some lines of advice may follow.
const TRACE_LINES: usize = 30;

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
                Failure::new(Judgement::Inconclusive, "not-decided", reason)
            }
            Verdict::BudgetSpent(_) | Verdict::Canceled => inconclusive(stage, &found.search),
            _ => failing(stage, &found.search, None),
        }),
        other => {
            let reason = format!("an answer unknown to this version: {other:?}");
            Some(Failure::new(Judgement::Inconclusive, "not-decided", reason))
        }
    }
}

/// The failure of a stage in which the goal can be lost.
fn goal_lost(stage: &StageContext<'_>, results: &Results, trap: &Trap, goal: &Predicate) -> Failure {
    let goal = goal.name();
    let message = match trap.trace.events.last() {
        Some(event) => format!("`{goal}` is never possible again after this event: {event}"),
        None => format!("`{goal}` is not possible from where this stage starts"),
    };
    let mut failure = Failure::fail("goal-lost", message).detected_by(goal);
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
    let mut failure = Failure::fail(verdict.word(), verdict.to_string());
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
fn goal_missed(stage: &StageContext<'_>, results: &Results, is_stuck: bool) -> Failure {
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
    let mut failure = Failure::fail("goal-not-found", message).detected_by(goals.clone());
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
    let wrong = nearest.and_then(|near| replayer::way_to_wrong_step(&near.trace, stage.settings, rules));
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
fn inconclusive(stage: &StageContext<'_>, results: &Results) -> Failure {
    let verdict = &results.verdict;
    let states = stage.settings.max_states.unwrap_or(u64::MAX);
    let message = match verdict {
        Verdict::BudgetSpent(Budget::States) => format!(
            "inconclusive: there are more than {}, as many as this stage may visit",
            counted(states, "state")
        ),
        other => other.to_string(),
    };
    let mut failure = Failure::new(Judgement::Inconclusive, verdict.word(), message);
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

/// Saves the trace of a search, and records its name.
fn add_trace(failure: &mut Failure, stage: &StageContext<'_>, results: &Results) -> Option<TraceFile> {
    let strategy = if stage.context.is_guided {
        "guided"
    } else if results.stats.probes > 0 {
        "random"
    } else {
        "bfs"
    };
    save_trace(failure, stage.context, stage.settings, results, strategy)
}

/// As [`add_trace`], for a trace from any source.
pub(crate) fn save_trace(
    failure: &mut Failure,
    context: &Context,
    settings: &Settings,
    results: &Results,
    strategy: &str,
) -> Option<TraceFile> {
    trace_file(failure, context, settings, results, strategy).inspect(|file| save(failure, context, file))
}

/// Records and explains the trace of a failure.
pub(crate) fn trace_file(
    failure: &Failure,
    context: &Context,
    settings: &Settings,
    results: &Results,
    strategy: &str,
) -> Option<TraceFile> {
    if context.verdict_only {
        return None;
    }
    let origin = Origin { lab: context.lab.clone(), command: context.command(), ..Origin::default() };
    let mut file = record(results, settings, origin, strategy)?;
    if matches!(results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_)) {
        // The file contains the cause of the failure, which the verdict of a search does not know.
        file.verdict.kind.clone_from(&failure.cause);
        let name = failure.detector.clone().unwrap_or_default();
        file.verdict.name = match (failure.cause.as_str(), &results.missed) {
            // Of several goals, the one to which the trace leads nearest.
            ("goal-not-found", Some(missed)) => missed.goals.first().map_or(name, |near| near.goal.clone()),
            ("goal-lost", _) => format!("`{name}` is still possible"),
            _ if name.is_empty() => "the checks of the test hold".to_owned(),
            _ => name,
        };
        // The verdict of a violation has the invariant's name already.
        let violation = Unmet::parse(&failure.message).filter(|_| failure.cause == "violated");
        violation.map_or(&*failure.message, |it| it.but).clone_into(&mut file.verdict.reason);
        let blamed = |node: &String| BlamedField { node: node.clone(), field: "sent".to_owned() };
        file.verdict.blame.extend(failure.waiting.iter().map(blamed));
    }
    let rules = if failure.breaches.is_some() { &[] } else { &context.rules[..] };
    replayer::explain(&mut file, results.trace.as_ref()?, rules, context.supervision);
    if let Some(breaches) = &failure.breaches {
        breaches.record(&mut file);
    }
    if failure.ending.is_some() {
        file.set_ending(failure.ending.clone());
    }
    file.set_test(context.test_origin());
    Some(file)
}

/// Saves a trace, and notes it in its failure.
pub(crate) fn save(failure: &mut Failure, context: &Context, file: &TraceFile) {
    failure.trace = context.save_trace(file);
    // With those of earlier stages: somebody has to read them, too.
    failure.steps = failure.trace.as_ref().map(|_| file.history.len() + file.steps.len());
}

/// The events of a trace as text, and the fields to blame at its end.
pub(crate) fn events_of(context: &Context, file: &TraceFile) -> Vec<String> {
    // A short trace keeps its details when prints join them.
    let prints = file.steps.iter().map(|step| step.log.len()).sum::<usize>();
    let max_lines = TRACE_LINES + if file.steps.len() < TRACE_LINES { prints } else { 0 };
    text::account(file, &Layout { max_lines, ..layout(context) })
}

/// The events of a trace as text.
fn way_of(context: &Context, file: &TraceFile) -> Vec<String> {
    text::way(file, &layout(context))
}

fn layout(context: &Context) -> Layout {
    Layout { width: context.width, max_lines: TRACE_LINES, next: Vec::new() }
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
