//! Rules about the entries that a follower stores and removes.

use framework::testing::predicate::Breach;

use super::{Change, Servers};
use crate::inspect::{Inspect, Role};
use crate::predicates::{describe, term_at};

/// The step of a follower, and the first index at which it changes its log other than by compaction.
fn replication<'a>(servers: &Servers<'_, 'a>, number: usize) -> Option<(Change<'a>, u64)> {
    let change = servers.change(number).filter(|change| change.after.role() == Role::Follower)?;
    let Change { before, after, .. } = change;
    if before.role() == Role::Leader && before.current_term() == after.current_term() {
        return None;
    }
    let mut indexes =
        before.first_index().max(after.first_index())..=before.last_index().max(after.last_index());
    let index = indexes.find(|index| before.entry(*index) != after.entry(*index))?;
    Some((change, index))
}

/// The latest state up to an event of the leader of a term. Its log has only grown since it sent anything.
fn leader_of<'a>(servers: &Servers<'_, 'a>, term: u64, number: usize) -> Option<&'a dyn Inspect> {
    servers.past(number).find(|server| server.role() == Role::Leader && server.current_term() == term)
}

pub(super) fn entries_are_current(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, index) = replication(servers, number)?;
    let sender = servers.sender(number)?;
    let (term, theirs) = (after.current_term(), sender.state?.current_term());
    let reason = format!(
        "{server}, in term {term}, changed its log at index {index} on a message that {} sent in term {theirs} (§5.1)",
        sender.address
    );
    (theirs < term).then(|| servers.by_term(number, reason))
}

pub(super) fn removes_only_conflicts(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, before, after, .. }, index) = replication(servers, number)?;
    let (removed, leader) = (before.entry(index)?, leader_of(servers, after.current_term(), number)?);
    (term_at(leader, index) == Some(removed.term)).then(|| {
        let entry = describe(Some(removed));
        Breach::at(
            number,
            format!("{server} removed {entry} at index {index}, which its leader has, too (§5.3)"),
        )
    })
}

pub(super) fn follows_leader(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, changed) = replication(servers, number)?;
    let (sender, leader) = (servers.sender(number)?, leader_of(servers, after.current_term(), number)?);
    let differs = |index: &u64| leader.entry(*index).is_some_and(|entry| after.entry(*index) != Some(entry));
    after.entry(changed)?;
    let index = (after.first_index()..=after.last_index()).find(differs)?;
    let reason = format!(
        "{server} stored entries up to index {}, but has {} at index {index}, where its leader has {} (§5.3)",
        after.last_index(),
        describe(after.entry(index)),
        describe(leader.entry(index))
    );
    Some(Breach::at(number, reason).or_sender(sender.number))
}
