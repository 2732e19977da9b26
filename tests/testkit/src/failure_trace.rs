//! Records and saves the trace of a failure, and prints its events.

use search::{Query, Results, Settings, Verdict};
use trace::TraceFile;
use trace::file::{BlamedField, Finding, Origin, VerdictKind};
use trace::text::{self, Layout};

use crate::context::{Context, StageContext};
use crate::failed::Failure;

/// The number of lines about the trace in a failure; some lines of advice may follow.
const TRACE_LINES: usize = 30;

/// Saves the trace of a search, and records its name.
pub(crate) fn add_trace(
    failure: &mut Failure,
    stage: &StageContext<'_>,
    results: &Results,
) -> Option<TraceFile> {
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
    let rules = if failure.breaches.is_some() { &[] } else { &context.rules[..] };
    let mut query = Query::new(settings.clone());
    query.settings.supervision = context.supervision;
    let mut file = job::replay::record(&query, results, origin, rules, |file| {
        strategy.clone_into(&mut file.search.strategy);
        if matches!(results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_)) {
            add_cause(&mut file.verdict, failure, results);
        }
    })?;

    if let Some(breaches) = &failure.breaches {
        breaches.record(&mut file);
    }
    if failure.ending.is_some() {
        file.set_ending(failure.ending.clone());
    }
    file.set_test(context.test_origin());
    Some(file)
}

/// Writes the cause of a failure, which the verdict of its search does not know.
fn add_cause(finding: &mut Finding, failure: &Failure, results: &Results) {
    let name = failure.detector.clone().unwrap_or_default();
    finding.kind = failure.cause;
    finding.name = match (failure.cause, &results.missed) {
        // Of several goals, the one to which the trace leads nearest.
        (VerdictKind::GoalNotFound, Some(missed)) => {
            missed.goals.first().map_or(name, |near| near.goal.clone())
        }
        (VerdictKind::GoalLost, _) => format!("`{name}` is still possible"),
        _ if name.is_empty() => "the checks of the test hold".to_owned(),
        _ => name,
    };
    finding.reason.clone_from(failure.reason.as_ref().unwrap_or(&failure.message));

    let blamed = |node: &String| BlamedField { node: node.clone(), field: "sent".to_owned() };
    finding.blame.extend(failure.waiting.iter().map(blamed));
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
pub(crate) fn way_of(context: &Context, file: &TraceFile) -> Vec<String> {
    text::way(file, &layout(context))
}

fn layout(context: &Context) -> Layout {
    Layout { width: context.width, max_lines: TRACE_LINES, next: Vec::new() }
}
