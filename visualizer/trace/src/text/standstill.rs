//! The plainest reasons for a lack of progress: that no node leads, or that a node which is up has no timer.

use crate::file::Timer;
use crate::model::Model;
use crate::numbers::counted;

/// The column of a picture that has a node's role, and two of its values.
const ROLE: &str = "role";
const LEADER: &str = "leader";
const NOT_LEADING: [&str; 3] = ["follower", "pre-candidate", "candidate"];

/// Returns a sentence for each of them that holds at the end of a trace.
pub(super) fn sentences(model: &Model) -> Vec<String> {
    without_leader(model).into_iter().chain(without_timer(model)).collect()
}

fn without_leader(model: &Model) -> Option<String> {
    let some_node_is = |roles: &[&str], step: usize| {
        let mut texts = (0..model.nodes()).filter_map(|node| model.pictured(node, step, ROLE));
        texts.any(|role| roles.contains(&role.as_str()))
    };
    if some_node_is(&[LEADER], model.len()) || !some_node_is(&NOT_LEADING, model.len()) {
        return None;
    }

    Some(match (0..model.len()).rfind(|step| some_node_is(&[LEADER], *step)) {
        // The run may have had leaders after the end of its trace.
        Some(_) if model.is_cut() => return None,
        Some(step) => format!("no server is leader from event {} on", model.number(step + 1)),
        // The trace of a long run has no states of its earlier events.
        None if model.number(0) > 0 => {
            format!("no server is leader in the last {}", counted(model.len() as u64, "event"))
        }
        None => "no server is leader at any point of the trace".to_owned(),
    })
}

fn without_timer(model: &Model) -> Option<String> {
    let end = model.len();
    let has_timer = |node: usize, step: usize| !model.state(node, step).timers.iter().all(Timer::is_action);
    // Some kinds of nodes only ever answer.
    let uses_timers = |node: usize| {
        let mut same_type =
            (0..model.nodes()).filter(|other| model.type_name(*other) == model.type_name(node));
        same_type.any(|other| (0..=end).any(|step| has_timer(other, step)))
    };
    let is_idle = |node: &usize| {
        model.state(*node, end).up && !model.is_client(*node) && !has_timer(*node, end) && uses_timers(*node)
    };

    let idle = Vec::from_iter((0..model.nodes()).filter(is_idle).map(|node| model.address(node)));
    match idle.split_last()? {
        (only, []) => Some(format!("{only} has no timer pending, so it acts only when it gets a message")),
        (last, others) => Some(format!(
            "{} and {last} have no timer pending, so they act only when they get a message",
            others.join(", ")
        )),
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::picture::Row;

    use super::*;
    use crate::file::{Column, NodeInfo, Pictures, VerdictKind};
    use crate::{TraceFile, sample};

    /// A run that misses its goal. All nodes begin as leaders, and follow from their first step on.
    fn deposed() -> TraceFile {
        let mut file = sample::unevaluated();
        file.search.strategy = "run".to_owned();
        file.search.found_len = file.event_count();
        file.verdict.kind = VerdictKind::GoalNotFound;

        let row = |role: &str| Column::all_of(&Row::new().text(ROLE, role));
        let stepping = Vec::from_iter(file.events().map(|event| file.node_of(event).to_owned()));
        let first = |node: &NodeInfo| if stepping.contains(&node.address) { LEADER } else { "follower" };
        let mut pictures = Pictures::default();
        pictures.start = file.nodes.iter().map(|node| row(first(node))).collect();
        pictures.steps = stepping.iter().map(|_| row("follower")).collect();
        file.set_pictures(Some(&pictures));
        file
    }

    #[test]
    fn a_run_that_goes_on_after_its_trace_may_have_had_later_leaders() {
        let mut file = deposed();
        let sentence = without_leader(&Model::new(file.clone())).unwrap();
        assert!(sentence.starts_with("no server is leader from event "), "{sentence}");

        file.search.found_len = 30_000;
        assert_eq!(without_leader(&Model::new(file)), None);
    }
}
