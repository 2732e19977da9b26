//! Compares a saved trace with a new run of its events with today's code.

use trace::file::VerdictKind;
use trace::file::{Finding, Happening, MessageId, NodeState, Step, TraceFile, Truth};
use trace::model::Model;
use trace::model::diff::{FieldChange, Sign, changes, timer_changes};
use trace::question::Stuck;
use trace::text::in_words;

use super::splice::Splice;
use super::tree::Tree;

/// The name of the branch with the recorded steps.
pub(crate) const RECORDED: &str = "recorded";
/// The message about that branch, which only a viewer can show.
pub(crate) const BRANCH_NOTE: &str = "the saved steps are in the branch `recorded`";
/// The largest number of differences shown.
const DIFFERENCES_MAX: usize = 6;

/// A trace that ran again.
pub(crate) struct Compared {
    /// Today's run, with the values of the recorded one.
    pub(crate) file: TraceFile,
    /// The recorded steps in that file, if they differ; the start is the same.
    pub(crate) recorded: Option<Vec<Step>>,
    /// The number of steps that do what was recorded; `None` if the start differs.
    pub(crate) same: Option<usize>,
    /// The messages for the person.
    pub(crate) said: Vec<String>,
}

/// Compares today's run with the file.
pub(crate) fn compare(old: &TraceFile, mut today: TraceFile, stuck: Option<&Stuck>) -> Compared {
    let mut steps = today.steps.clone();
    let mut splice = Splice::new(old, &mut today);
    let start: Vec<_> = old.start.nodes.iter().map(|state| splice.state(state)).collect();
    let mut recorded: Vec<Step> = old.steps.iter().map(|step| splice.step(step)).collect();
    let mut network: Vec<_> = old.start.network.iter().map(|id| splice.message(*id)).collect();
    let lost = old.start.lost.iter().map(|id| splice.message(*id)).collect();
    today.start.lost = lost;
    // The replay has dropped them before it recorded its start.
    let is_there = |id: &MessageId| today.start.network.contains(id) || today.start.lost.contains(id);
    network.retain(is_there);
    let new = Vec::from_iter(today.start.network.iter().copied().filter(|id| !network.contains(id)));
    if today.start.lost.iter().any(|id| network.contains(id) && !today.start.network.contains(id)) {
        today.start.network = [network, new].concat();
    }
    today.start.encoded.clone_from(&old.start.encoded);
    for step in &mut recorded {
        step.truth = in_order_of(&today, old, &step.truth);
    }
    // Only the file knows which messages were dropped.
    for (step, recorded) in steps.iter_mut().zip(&recorded) {
        step.lost.clone_from(&recorded.lost);
    }
    today.steps.clone_from(&steps);
    let same_start = start == today.start.nodes;
    let before = old.history.len();
    let mut said = Vec::new();
    let ran = steps.len();
    match stuck {
        Some(stuck) => {
            let event = sentence(old, stuck.step);
            let number = before + stuck.step;
            said.push(format!(
                "replayed {ran} of {} with your current code: step {number}, {event}, cannot happen any more: {}",
                trace::model::label::count(old.steps.len(), "step"),
                stuck.why
            ));
        }
        None if ran == 1 && old.steps.len() == 1 => {
            said.push("replayed the only step with your current code".to_owned());
        }
        None if ran == old.steps.len() => {
            said.push(format!(
                "replayed all {} with your current code",
                trace::model::label::count(ran, "step")
            ));
        }
        None => said.push(format!(
            "replayed {ran} of {} with your current code: the handler fails in the last of them",
            trace::model::label::count(old.steps.len(), "step")
        )),
    }
    let differing = (0..ran.min(recorded.len())).find(|i| !is_same(&steps[*i], &recorded[*i]));
    if !same_start {
        said.push("the start is not as recorded:".to_owned());
        said.extend(differences(&today, &today.start.nodes, &start));
    } else if let Some(i) = differing {
        said.push(format!("the first difference is at step {}: {}", before + i + 1, sentence(old, i + 1)));
        said.extend(step_differences(&today, &steps[i], &recorded[i]));
    } else if stuck.is_none() {
        said.push("every step does what was recorded".to_owned());
    }
    let mut tree = Tree::new("main", steps);
    tree.preferred.clone_from(&old.verdict.name);
    let now = tree.finding(0, &today);
    // The test says the rest.
    if old.test().is_none() || super::shows_failure(old) {
        said.extend(verdicts(&old.verdict, &now));
    }
    let same = same_start.then(|| differing.unwrap_or(ran));
    if !same_start {
        said.push(format!("`{} show` still shows the trace as it was recorded", host::shell::program()));
    }
    if before > 0 {
        today.history = {
            let mut splice = Splice::new(old, &mut today);
            old.history.iter().map(|event: &Happening| splice.happening(event)).collect()
        };
    }
    today.verdict = now;
    said.extend(
        today.wrong_step().map(|wrong| format!("the {} is {}: {}", wrong.title(), wrong.event, wrong.reason)),
    );
    today.view = old.view.clone();
    today.search = old.search.clone();
    today.origin = old.origin.clone();
    today.set_test(old.test());
    today.set_stages(&old.stages());
    Compared {
        file: today,
        recorded: same.is_some_and(|same| same < recorded.len()).then_some(recorded),
        same,
        said,
    }
}

/// The truth of the predicates of another file, in the order of this one; missing if the other file lacks the predicate.
fn in_order_of(file: &TraceFile, other: &TraceFile, truth: &[Truth]) -> Vec<Truth> {
    let of = |name: &str| other.predicates.iter().position(|asked| asked.name == name);
    let one = |name: &str| of(name).and_then(|place| truth.get(place)).cloned().unwrap_or_default();
    file.predicates.iter().map(|asked| one(&asked.name)).collect()
}

/// Whether two steps of one file are equal, apart from predicates and logs.
fn is_same(a: &Step, b: &Step) -> bool {
    let fails = |step: &Step| step.fault.is_some();
    a.event == b.event && a.after == b.after && a.sent == b.sent && fails(a) == fails(b)
}

fn sentence(file: &TraceFile, step: usize) -> String {
    let model = Model::along(file.clone(), String::new(), file.steps.clone());
    model.headline(step, 120)
}

/// A model in which the nodes change from some states to others, one after the other.
fn between(file: &TraceFile, from: &[NodeState], to: &[NodeState]) -> Model {
    let mut file = TraceFile { history: Vec::new(), notes: Vec::new(), marks: Vec::new(), ..file.clone() };
    file.start.nodes = from.to_vec();
    let nodes = file.nodes.clone();
    let steps = nodes.iter().zip(to).map(|(node, state)| Step {
        after: Some(state.clone()),
        ..Step::of(Happening::Restart { node: node.address.clone() })
    });
    let steps = steps.collect();
    Model::along(file, String::new(), steps)
}

/// The fields in which two lists of states differ; the first list is the old one.
pub(crate) fn state_differences(
    file: &TraceFile,
    from: &[NodeState],
    to: &[NodeState],
) -> (Model, Vec<FieldChange>) {
    let model = between(file, from, to);
    let mut all = Vec::new();
    for node in 0..model.nodes() {
        all.extend(changes(&model, node, 0, model.len(), DIFFERENCES_MAX * 4));
        all.extend(timer_changes(&model, node, 0, model.len(), DIFFERENCES_MAX * 4));
    }
    (model, all)
}

fn differences(file: &TraceFile, from: &[NodeState], to: &[NodeState]) -> Vec<String> {
    let (model, all) = state_differences(file, from, to);
    let more = all.len().saturating_sub(DIFFERENCES_MAX);
    let mut lines: Vec<String> =
        all.iter().take(DIFFERENCES_MAX).map(|change| now_and_then(&model, change)).collect();
    if more > 0 {
        lines.push(format!("  and {more} more"));
    }
    lines
}

fn now_and_then(model: &Model, change: &FieldChange) -> String {
    let or_nothing = |text: &str| if text.is_empty() { "nothing".to_owned() } else { text.to_owned() };
    let name = model.field_name(&change.field);
    match (change.item(), change.sign) {
        (Some(item), Sign::Added) => return format!("  {name} had an extra {item} when it was recorded"),
        (Some(item), _) => return format!("  {name} has an extra {item} now"),
        (None, _) => {}
    }
    format!("  {name} is {} now, and was {}", or_nothing(&change.before), or_nothing(&change.after))
}

fn step_differences(file: &TraceFile, now: &Step, then: &Step) -> Vec<String> {
    if now.event != then.event {
        return vec!["  another event".to_owned()];
    }
    let mut lines = Vec::new();
    match (&now.after, &then.after) {
        (Some(a), Some(b)) => {
            let place = file.node(file.node_of(&now.event)).unwrap_or_default();
            let mut from = file.start.nodes.clone();
            let mut to = file.start.nodes.clone();
            (from[place], to[place]) = (a.clone(), b.clone());
            lines.extend(differences(file, &from, &to));
        }
        (None, _) => lines.push(format!("  {}", now.fault.clone().map(String::from).unwrap_or_default())),
        (_, None) => lines.push("  its handler failed, and fails no more".to_owned()),
    }
    let text = |ids: &[MessageId]| {
        let texts = ids.iter().map(|id| {
            let message = &file.messages[*id as usize];
            format!("{} to {}", trace::model::label::shown(&file.pool, message.value, 80), message.to)
        });
        let texts: Vec<String> = texts.collect();
        if texts.is_empty() { "nothing".to_owned() } else { texts.join(", ") }
    };
    if now.sent != then.sent {
        lines.push(format!("  it sends {} now, and sent {}", text(&now.sent), text(&then.sent)));
    }
    lines
}

/// Compares the recorded finding with today's.
fn verdicts(then: &Finding, now: &Finding) -> Option<String> {
    let text = |finding: &Finding| match finding.kind {
        VerdictKind::GoalFound => format!("`{}` holds", in_words(&finding.name)),
        VerdictKind::Violated => format!("`{}` is violated", in_words(&finding.name)),
        VerdictKind::Explored => "nothing is violated".to_owned(),
        _ => finding.kind.in_words(),
    };
    if then.kind == VerdictKind::Explored && now.kind == VerdictKind::Explored {
        return None;
    }
    let same = then.kind == now.kind
        && (then.name == now.name || !matches!(now.kind, VerdictKind::Violated | VerdictKind::GoalFound));
    Some(if same {
        format!("the same result as in the saved trace: {}", text(now))
    } else if then.kind == VerdictKind::Stuck && now.kind == VerdictKind::GoalFound {
        // A goal may hold in a deadlock, if the model has end states of its own.
        "recorded: deadlock; only a search can say whether it still is so".to_owned()
    } else if then.is_absence() && now.kind == VerdictKind::Explored {
        format!("recorded: {}; only the test can say whether it still is so", text(then))
    } else {
        format!("recorded: {}; now: {}", text(then), text(now))
    })
}
