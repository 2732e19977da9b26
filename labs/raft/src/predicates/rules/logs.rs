//! Rules about replication and commitment.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::predicate::Breach;

use super::{Change, Sender, Servers, names};
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::quorum::is_quorum;
use crate::predicates::{describe, has_entry, term_at};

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
    (theirs < term).then(|| Breach::at(number, reason))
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

/// A commit of a leader that too few acknowledgments support.
struct Unsupported<'a> {
    change: Change<'a>,
    index: u64,
    /// The servers that had the entry when they sent the leader something in its term, and the leader.
    holders: BTreeSet<Address>,
    /// The server in whose configuration they lack a majority.
    judged: &'a dyn Inspect,
    /// The messages of all other servers that changed the leader, each with its event.
    others: Vec<(usize, Sender<'a>)>,
}

fn unsupported<'a>(servers: &Servers<'_, 'a>, number: usize) -> Option<Unsupported<'a>> {
    let change = servers.change(number)?;
    let Change { server, before, after, .. } = change;
    let term = before.current_term();
    if before.role() != Role::Leader || after.current_term() != term {
        return None;
    }
    let is_own = |index: &u64| term_at(before, *index).or_else(|| term_at(after, *index)) == Some(term);
    let committed: Vec<u64> = (before.commit_index() + 1..=after.commit_index()).filter(is_own).collect();
    let (lowest, highest) = (*committed.first()?, *committed.last()?);
    let heard = servers.heard(&change);
    let holders = |index: u64| -> BTreeSet<Address> {
        let has = |state: &dyn Inspect| state.current_term() == term && has_entry(state, index, term);
        let senders = heard.iter().filter(|(_, sender)| sender.state.is_none_or(has));
        senders.map(|(_, sender)| sender.address).chain([server]).collect()
    };
    let commits = |state, index| {
        let holders = holders(index);
        is_quorum(servers.configuration(state), |voter| holders.contains(&voter))
    };
    // The step may append a configuration and commit under it, but only after the previous one is committed.
    let is_changing = (before.commit_index() + 1..=before.last_index()).any(|index| {
        before.entry(index).is_some_and(|entry| matches!(entry.kind, EntryKind::Configuration(_)))
    });
    let index = if is_changing && !commits(before, lowest) {
        lowest
    } else if !commits(before, highest) && !commits(after, highest) {
        highest
    } else {
        return None;
    };
    let holders = holders(index);
    let counted = |(at, sender): &(usize, Sender<'_>)| {
        let led = servers.at(at - 1, server).is_some_and(|own| own.role() == Role::Leader);
        led && !holders.contains(&sender.address) && servers.path.changed(*at)
    };
    Some(Unsupported {
        index,
        judged: before,
        others: heard.into_iter().filter(counted).collect(),
        holders,
        change,
    })
}

pub(super) fn counts_own_term(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Unsupported { change, index, others, .. } = unsupported(servers, number)?;
    let term = change.before.current_term();
    others.into_iter().find_map(|(at, sender)| {
        let theirs = sender.state?.current_term();
        let reason = format!(
            "{}, leader in term {term}, counted a message that {} sent in term {theirs}; index {index} was committed \
             without a majority (§5.1)",
            change.server, sender.address
        );
        (theirs < term).then(|| Breach::at(at, reason))
    })
}

/// A follower whose log was long enough, but held another entry, is the likelier culprit than the leader's count.
pub(super) fn acknowledges_what_it_has(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Unsupported { change, index, others, .. } = unsupported(servers, number)?;
    others.into_iter().rev().find_map(|(_, sender)| {
        let entry = sender.state?.entry(index)?;
        let reason = format!(
            "{} replied while it had {} at index {index}, and {} took that to acknowledge its own entry there (§5.3)",
            sender.address,
            describe(Some(entry)),
            change.server
        );
        (sender.number > 0).then(|| Breach::at(sender.number, reason))
    })
}

pub(super) fn commit_has_majority(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Unsupported { change, index, holders, judged, others } = unsupported(servers, number)?;
    let configuration = servers.configuration(judged);
    let section = if configuration == servers.bootstrap { "§5.3" } else { "§6" };
    let reason = format!(
        "{} committed index {index}, which only {} had acknowledged: no majority of {configuration} ({section})",
        change.server,
        names(holders)
    );
    Some(Breach::at(number, reason).or_sender(others.last().map_or(0, |(_, sender)| sender.number)))
}

/// Only a leader decides that an entry is committed; others learn it.
pub(super) fn follower_commits(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Change { server, before, after, .. } = servers.change(number)?;
    let index = after.commit_index();
    let led = before.role() == Role::Leader && before.current_term() == after.current_term();
    // A server that is the only voter may win, commit and leave in one step.
    let won = after.voted_for() == Some(server) && after.current_term() > before.current_term();
    if index <= before.commit_index() || led || won || after.role() == Role::Leader {
        return None;
    }
    let mut knowing = servers.past(number - 1).filter(|other| other.commit_index() >= index).peekable();
    let reason = if knowing.peek().is_none() {
        format!("{server} took index {index} as committed, which no leader had committed (§5.3)")
    } else {
        let (own, theirs) = (term_at(after, index)?, knowing.find_map(|other| term_at(other, index))?);
        if own == theirs {
            return None;
        }
        format!(
            "{server} took its entry of term {own} at index {index} as committed; the committed one is of term {theirs} (§5.3)"
        )
    };
    Some(Breach::at(number, reason).or_sender(servers.sender(number).map_or(0, |sender| sender.number)))
}
