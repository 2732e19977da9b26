//! The persisted state of servers, compared with their current state.

use framework::Address;
use framework::testing::{Event, Outcome, Predicate, StepPredicate, TestNode};

use crate::inspect::{Inspect, Role};
use crate::predicates::{Group, describe};

/// If a server crashed now, it would have the same term, vote and log after its restart. The restart is tried, with the
/// server's own `recover`.
///
/// It is a rule of this lab that everything is saved when a handler ends. In general it has to be saved before a message is
/// sent that depends on it. (Figure 2, "Updated on stable storage before responding to RPCs")
pub fn durable_state_is_current<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::for_each_with_durable("term, vote and log are persisted", move |server, node: &N, durable| {
        let Some(after) = group.restarted(server, durable) else { return Outcome::holds() };
        if let Some((field, now, later)) = lost(node, &after) {
            return Outcome::fails(format!(
                "{server} {now}, but if it crashed and restarted here, it would {later}"
            ))
            .blaming(server, field);
        }
        Outcome::holds()
    })
}

/// Returns the first of term, vote and log that differs after a restart: the field, its value, and the value it would have.
pub(super) fn lost<N: Inspect>(node: &N, after: &N) -> Option<(&'static str, String, String)> {
    let (term, new_term) = (node.current_term(), after.current_term());
    // The only voter of a group has no reason to wait for a timeout before it stands for election.
    let has_stood = new_term == term + 1 && matches!(after.role(), Role::Candidate | Role::Leader);
    if term != new_term && !has_stood {
        return Some(("current_term", format!("is in term {term}"), format!("be in term {new_term}")));
    }
    if node.voted_for() != after.voted_for() && !has_stood {
        let now = node.voted_for().map_or("no server".to_owned(), |candidate| candidate.to_string());
        let later = match after.voted_for() {
            Some(candidate) => format!("have voted for {candidate}"),
            None => "have forgotten that vote".to_owned(),
        };
        return Some(("voted_for", format!("voted for {now} in term {term}"), later));
    }
    let last = node.last_index().max(after.last_index());
    // The snapshots may replace different entries; `snapshot_is_persisted` checks that none is missing.
    let first = node.first_index().max(after.first_index());
    let is_new = |index: u64| {
        has_stood
            && index > node.last_index()
            && after.entry(index).is_some_and(|entry| entry.term == new_term)
    };
    let index = (first..=last).find(|index| node.entry(*index) != after.entry(*index) && !is_new(*index))?;
    let at = |node: &N| format!("{} at index {index}", describe(node.entry(index)));
    Some(("log", format!("has {}", at(node)), format!("have {}", at(after))))
}

/// A crash breaks no promise: after a restart the term is at least as late, the vote of the same term is the same, and the
/// log has the committed entries.
pub fn durable_state_survives<N: TestNode + Inspect>(group: &Group<N>) -> StepPredicate {
    let group = group.clone();
    StepPredicate::new("term, vote and committed entries survive a crash", move |step| {
        let server: Address = step.event.node();
        if !matches!(step.event, Event::Crash { .. }) {
            return Outcome::holds();
        }
        let (Some(before), Some(after)) = (step.before.node::<N>(server), group.look(step.after, server))
        else {
            return Outcome::holds();
        };
        if after.current_term() < before.current_term() {
            let (old, new) = (before.current_term(), after.current_term());
            return Outcome::fails(format!(
                "{server} was in term {old}, and after a restart it is in term {new}"
            ))
            .blaming(server, "current_term");
        }
        if after.current_term() == before.current_term()
            && let Some(candidate) = before.voted_for()
            && after.voted_for() != Some(candidate)
        {
            let reason = format!(
                "{server} voted for {candidate} in term {}, and after a restart it has forgotten the vote",
                before.current_term()
            );
            return Outcome::fails(reason).blaming(server, "voted_for");
        }
        let mut committed = before.first_index()..=before.commit_index();
        let lost = committed
            .find(|index| *index >= after.first_index() && before.entry(*index) != after.entry(*index));
        match lost {
            // All of it was in a snapshot.
            None if before.commit_index() > after.last_index() => Outcome::fails(format!(
                "{server} had committed up to index {}, and after a restart its log ends at index {}",
                before.commit_index(),
                after.last_index()
            ))
            .blaming(server, "snapshot")
            .blaming(server, "log"),
            None => Outcome::holds(),
            Some(index) => Outcome::fails(format!(
                "{server} had committed {} at index {index}, and after a restart it has {}",
                describe(before.entry(index)),
                describe(after.entry(index))
            ))
            .blaming(server, "log"),
        }
    })
}
