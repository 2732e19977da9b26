//! Searches from the end of a path, and shortens a path.

use framework::testing::Predicate;
use search::record::{fault, snapshot};
use search::{CancelToken, PathCursor, Query, Settings, StepOutcome, Target, Trace, Verdict};
use trace::file::Network;
use trace::model::Model;
use trace::model::expression::{Datum, Expression};
use trace::numbers::counted;
use trace::question::{Aim, Job, Reply, Setup};

use super::ground::{Ground, Walk};
use super::perform::recorder;
use super::resolve::Resolver;

/// Searches the states that follow the end of the path.
pub(super) fn search(
    ground: &Ground,
    job: &Job,
    walk: &Walk,
    (aim, within): (&Aim, u64),
    cancel: &CancelToken,
) -> Result<Reply, String> {
    if walk.failed.is_some() {
        return Ok(Reply::Nothing(
            "a handler failed in the last step; go back before it to search on".to_owned(),
        ));
    }
    let mut start = walk.end().clone();
    Resolver::new(&job.way).drop(&job.dropped, &mut start);

    // A predicate that panics here neither holds nor is violated: it stays in the search, which reports it.
    let check = |settings| PathCursor::new(settings, &start).check();
    let holds =
        |goal: &Predicate| matches!(check(Settings::default().goal(goal.clone())), StepOutcome::Goal(_));
    let is_violated = |settings| matches!(check(settings), StepOutcome::Failed(Verdict::Violated { .. }));

    let mut settings = ground.settings(cancel);
    settings.max_states = Some(within);
    let wanted = match aim {
        Aim::Goal => {
            // Goals that already hold are not worth a search.
            settings.goals = ground.asked.goals.iter().filter(|goal| !holds(goal)).cloned().collect();
            if settings.goals.is_empty() {
                let why = if ground.asked.goals.is_empty() {
                    "no goal is set here; search for an expression instead"
                } else {
                    "all goals hold here"
                };
                return Ok(Reply::Nothing(why.to_owned()));
            }
            let names: Vec<String> = settings.goals.iter().map(|goal| format!("`{}`", goal.name())).collect();
            format!("satisfies {}", names.join(" or "))
        }
        Aim::Violation => {
            settings = ground.with_invariants(settings);
            settings.invariants.retain(|it| !is_violated(Settings::default().invariant(it.clone())));
            settings.monitors.retain(|it| !is_violated(Settings::default().monitor(it.clone())));
            "violates anything more than here".to_owned()
        }
        Aim::Expression(text) => {
            let expression = Expression::parse(text)?;
            let is_true = move |view: &framework::testing::View<'_>| {
                expression.at(&Model::new(snapshot(view)), 0) == Datum::Bool(true)
            };
            let goal = Predicate::holds(text.as_str(), is_true);
            if holds(&goal) {
                let counts_old = text.contains("pending(") && !start.links().consume();
                let why = if counts_old {
                    "; in a search, a message that has arrived is still pending"
                } else {
                    ""
                };
                return Ok(Reply::Nothing(format!("`{text}` is true here already{why}")));
            }
            settings.goals = vec![goal];
            format!("makes `{text}` true")
        }
    };

    let mut query = Query::new(settings.clone());
    // The traces of lazy clients would not continue this path.
    query.keeps_pace = true;
    let results = query.run(&start).map_err(|error| error.to_string())?.results;

    let states = counted(results.stats.states, "state");
    let Some(trace) = &results.trace else {
        let scope = scope(&settings, &job.setup);
        return Ok(Reply::Nothing(match results.verdict {
            Verdict::Exhausted => format!("{scope}, none of the {states} that can follow {wanted}"),
            Verdict::Canceled => format!("given up after {states}; none of them {wanted}"),
            Verdict::BudgetSpent(_) => {
                let depth = counted(u64::from(results.stats.depth.saturating_sub(start.depth())), "step");
                format!("{scope}, none of the first {states} {wanted}; the farthest is {depth} from here")
            }
            other => other.to_string(),
        }));
    };
    let mut recorder = recorder(ground, &trace.start);
    recorder.steps(trace, &results.verdict, &settings.delivery);
    let what = format!("{}, after {states}", results.verdict);
    Ok(Reply::Found { trace: Box::new(recorder.finish()), what })
}

/// The limits of a search from a step. A trace may have faults that this search does not try, since a file does not record their budget.
fn scope(settings: &Settings, setup: &Setup) -> String {
    let faults = match settings.faults.max_crashes() {
        _ if settings.faults.is_off() => "without crashes or restarts".to_owned(),
        crashes => format!("with a crash budget of {crashes}"),
    };
    let is_cut = matches!(setup, Setup::Trace { network, .. } if *network != Network::default());
    if is_cut { format!("{faults}, and with some links or timers off") } else { faults }
}

/// Removes the events that the finding at the end of the path does not need.
pub(super) fn minimize(ground: &Ground, walk: &Walk, predicate: &str, cancel: &CancelToken) -> Reply {
    let mut settings = ground.with_invariants(ground.settings(cancel));
    settings.goals.clone_from(&ground.asked.goals);

    let mut events = walk.events.clone();
    let verdict = if let Some((event, error)) = &walk.failed {
        events.push(event.clone());
        let verdict = Verdict::from(error.clone());
        if !matches!(verdict, Verdict::HandlerPanicked(_) | Verdict::HandlerDied(_)) {
            return Reply::Nothing("what this handler does is better not tried again and again".to_owned());
        }
        verdict
    } else if let Some(verdict) = shown(&settings, walk, predicate) {
        verdict
    } else {
        return Reply::Nothing("nothing is violated and no goal holds at the end of this branch".to_owned());
    };

    let (start, before) = (&walk.states[0], events.len());
    let target = Target::new(&verdict, &settings);
    let events = search::minimize(start, events, &target);
    if events.len() == before {
        return Reply::Nothing(format!("every one of its {} is needed", counted(before as u64, "step")));
    }
    let after = events.len();
    let trace = Trace { start: start.clone(), events, found_len: before };
    let mut recorder = recorder(ground, start);
    // The viewer has the events of the earlier stages.
    recorder.steps(&trace, &verdict, &settings.delivery);
    let left = if fault(&verdict).is_some() { "the handler still fails" } else { "it shows the same" };
    let what = format!("{after} of {} are enough; {left}", counted(before as u64, "step"));
    Reply::Found { trace: Box::new(recorder.finish()), what }
}

/// The finding at the end of a path: the failure of the requested invariant, or else what a search would report there.
fn shown(settings: &Settings, walk: &Walk, invariant: &str) -> Option<Verdict> {
    let finding = |settings| match PathCursor::at_end(settings, &walk.states, &walk.events).check() {
        StepOutcome::Failed(verdict) => Some(verdict),
        StepOutcome::Goal(goal) => Some(Verdict::GoalFound { goal }),
        _ => None,
    };
    finding(settings.only_invariant(invariant)).or_else(|| finding(settings.clone()))
}
