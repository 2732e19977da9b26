//! Asks the questions that a graph has left open again, on other bounded links.

use super::graph::Extent;
use super::trap::FinishAnswer;
use super::{Answer, Answers, Liveness, Questions, check_graph};
use crate::config::{Capacity, Config, Overflow};
use crate::model::state::State;
use crate::results::Results;

/// Looks for a counterexample with short queues, after endless ones have ended a search early. It is real, and may be much deeper.
///
/// If short queues cannot tell, the search runs to its limit after all.
pub(super) fn look_deeper(
    starts: &[State],
    config: &Config,
    questions: Questions<'_>,
    first: &Answers,
) -> Option<(Results, Answers)> {
    let suggested = first.pile.as_ref().filter(|_| first.has_stopped_early)?.capacity;
    let needed = starts.iter().map(State::longest_link).fold(suggested, usize::max);
    let capacity = Capacity { messages: needed.try_into().ok()?, overflow: Overflow::Waits };
    let bounded = Config { capacity: Some(capacity), ..config.clone() };
    let (results, mut answers) = check_graph(starts, &bounded, questions, Extent::Whole);
    if results.verdict.is_without_finding() {
        prove(starts, &bounded, Questions { announce_drops: None, ..questions }, &mut answers);
    }

    let mut is_open = false;
    for answer in answers.deadlock.iter_mut().chain(answers.properties.iter_mut().map(|it| &mut it.answer)) {
        is_open |= matches!(answer, Answer::Full(_) | Answer::Finish(FinishAnswer::Trap(_)));

        // The user has not asked for the bound, so nothing counts as proved within it.
        if !matches!(answer, Answer::Violated) {
            *answer = Answer::Limited;
        }
    }

    if results.verdict.is_failure() {
        return Some((results, answers));
    }
    is_open.then(|| check_graph(starts, config, Questions { stops_early: false, ..questions }, Extent::Whole))
}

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
