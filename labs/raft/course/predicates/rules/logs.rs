//! Rules about the entries that a follower stores and removes.

use framework::testing::predicate::Breach;

use super::probe::Server;
use super::values::SentEntry;
use super::{Change, Servers, values};
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::{describe, term_at};

/// The step of a follower, and the first index at which it changes its log other than by compaction.
fn replication<'a>(servers: &Servers<'_, 'a, impl Server>, number: usize) -> Option<(Change<'a>, u64)> {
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
fn leader_of<'a>(
    servers: &Servers<'_, 'a, impl Server>,
    term: u64,
    number: usize,
) -> Option<&'a dyn Inspect> {
    servers.past(number).find(|server| server.role() == Role::Leader && server.current_term() == term)
}

/// The mistake of the event that sent an event's message, if its entries are not those after `prev_log_index` in the sender's log.
/// The receiver cannot know better.
fn false_entries(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let sender = servers.sender(number).filter(|sender| sender.number > 0)?;
    let leader = sender.state?;
    let message = &sender.envelope.message;

    let is_false = |sent: &SentEntry| {
        let has_other_command = match (leader.entry(sent.index).map(|entry| entry.kind), &sent.command) {
            (Some(EntryKind::Command(own)), Some((client, sequence))) => {
                own.client.to_string() != *client || own.sequence != *sequence
            }
            _ => false,
        };
        sent.index >= leader.first_index()
            && (term_at(leader, sent.index) != Some(sent.term) || has_other_command)
    };
    let SentEntry { index, term, command } = values::entries(&message.value())?.into_iter().find(is_false)?;

    // Messages may number entries in their own way.
    let mut received = (1..=number).filter_map(|number| servers.path.received(number));
    if !received.any(|(envelope, _)| values::counts_from_one(&envelope.message.value())) {
        return None;
    }

    let sent =
        command.map_or("an entry".to_owned(), |(client, sequence)| format!("{client}'s command {sequence}"));
    let reason = format!(
        "{} has {} at index {index}, but its {} to {} puts {sent} of term {term} there (§5.3)",
        sender.address,
        describe(leader.entry(index)),
        message.kind(),
        sender.envelope.to
    );
    Some(Breach::at(sender.number, reason))
}

pub(super) fn entries_are_current(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, index) = replication(servers, number)?;
    let sender = servers.sender(number)?;
    let (term, theirs) = (after.current_term(), sender.state?.current_term());
    let reason = format!(
        "{server}, in term {term}, changed its log at index {index} on a message that {} sent in term {theirs} (§5.1)",
        sender.address
    );
    (theirs < term).then(|| servers.by_term(number, reason))
}

pub(super) fn removes_only_conflicts(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let (Change { server, before, after, .. }, index) = replication(servers, number)?;
    let (removed, leader) = (before.entry(index)?, leader_of(servers, after.current_term(), number)?);
    if term_at(leader, index) != Some(removed.term) {
        return None;
    }

    let entry = describe(Some(removed));
    let reason = format!("{server} removed {entry} at index {index}, which its leader has, too (§5.3)");
    false_entries(servers, number).or(Some(Breach::at(number, reason)))
}

pub(super) fn follows_leader(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, changed) = replication(servers, number)?;
    let (sender, leader) = (servers.sender(number)?, leader_of(servers, after.current_term(), number)?);
    after.entry(changed)?;

    // A leader may send an entry, and crash before it stores it. One that still leads has all entries of its term.
    let still_leads = servers
        .at(number, sender.address)
        .is_some_and(|now| now.role() == Role::Leader && now.current_term() == after.current_term());
    let differs = |index: &u64| match leader.entry(*index) {
        Some(entry) => after.entry(*index) != Some(entry),
        None => still_leads && *index > leader.last_index() && *index == changed,
    };
    let index = (after.first_index()..=after.last_index()).find(differs)?;
    let reason = format!(
        "{server} stored entries up to index {}, but has {} at index {index}, where its leader has {} (§5.3)",
        after.last_index(),
        describe(after.entry(index)),
        describe(leader.entry(index))
    );
    false_entries(servers, number).or(Some(Breach::at(number, reason).or_sender(sender.number)))
}
