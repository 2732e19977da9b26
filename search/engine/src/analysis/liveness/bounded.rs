//! Asks the questions that a graph has left open again, on other bounded links.

use super::graph::Extent;
use super::{Answer, Answers, Liveness, Questions, check_graph};
use crate::config::{Capacity, Config, Overflow};
use crate::model::state::State;

/// Asks again where waiting steps have left a question open, on links that drop a copy of a message to make room.
///
/// Such links have all runs within the capacity, and retries cannot halt them. So what holds for all their runs is proved. That a goal stays
/// reachable is not, since the way there might need a drop.
///
/// Two cases prove nothing, because the result would rest on the drops alone. In one, no fair run fits the capacity. In the other, a drop
/// leads to node states that never occur within the capacity, which shows that the dropped message was more than a retry.
pub(super) fn prove(starts: &[State], config: &Config, questions: Questions<'_>, answers: &mut Answers) {
    let is_full = |answer: &Answer| matches!(answer, Answer::Full(_));
    let stuck = questions.stuck.filter(|_| answers.deadlock.as_ref().is_some_and(is_full));
    let all = answers.properties.iter_mut().zip(questions.properties);
    let open =
        all.filter(|(it, property)| is_full(&it.answer) && !matches!(property, Liveness::CanFinish(_)));
    let (open, properties): (Vec<_>, Vec<_>) = open.map(|(it, property)| (it, property.clone())).unzip();
    if stuck.is_none() && open.is_empty() || answers.are_all_halted {
        return;
    }

    if !starts[0].links().may_lose() {
        // A view has to be exact only in real executions.
        let Some(announce) = questions.announce_drops.filter(|_| !starts[0].has_views()) else { return };
        announce();
    }

    let capacity = config.capacity.map(|capacity| Capacity { overflow: Overflow::Merges, ..capacity });
    let questions = Questions { stuck, properties: &properties, ..questions };
    let (_, again) = check_graph(starts, &Config { capacity, ..config.clone() }, questions, Extent::Whole);
    if !again.combinations.is_subset(&answers.combinations) {
        return;
    }

    let holds = |answer: &Answer| matches!(answer, Answer::Holds);
    if let Some(answer) = again.deadlock.filter(holds) {
        answers.deadlock = Some(answer);
    }
    for (open, again) in open.into_iter().zip(again.properties).filter(|(_, again)| holds(&again.answer)) {
        open.answer = again.answer;
    }
}
