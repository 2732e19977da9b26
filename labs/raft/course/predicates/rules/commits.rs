//! Rules about acknowledgments, and about the commit indexes that follow from them.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::Event;
use framework::testing::Value;
use framework::testing::predicate::Breach;

use super::probe::Server;
use super::{Change, Sender, Servers, values};
use crate::configuration::numbers;
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::quorum::{is_quorum, shortfall};
use crate::predicates::{describe, has_entry, term_at};

/// The highest index up to which a follower's log may be the leader's. The leader may have compacted in this step, and the term of a
/// snapshot may be wrong, so only entries are compared.
fn agreement(follower: &dyn Inspect, leader: &Change<'_>) -> u64 {
    let agrees = |index: &u64| {
        let own = leader.before.entry(*index).or_else(|| leader.after.entry(*index));
        own.zip(follower.entry(*index)).is_none_or(|(own, theirs)| own.term == theirs.term)
    };
    (1..=follower.last_index().min(leader.after.last_index())).rfind(agrees).unwrap_or(0)
}

/// Only for designs that have a field of that name. It may be off by one unless it is seen to count from 0.
pub(super) fn match_index_is_known(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let change = servers.change(number).filter(|change| change.after.role() == Role::Leader)?;
    let Change { server, after, .. } = change;
    if after.last_index() == 0 && !servers.has_clients() {
        return None;
    }
    let (term, fields) = (after.current_term(), servers.new_fields(number)?);
    let earlier = servers.path.after(number - 1).any_node(server)?.value();
    let (follower, believed) =
        servers.addresses.iter().filter(|other| **other != server).find_map(|other| {
            let believed = values::match_index(&fields, *other).filter(|index| *index > 0)?;
            // An older belief was judged at its own step.
            if change.before.role() == Role::Leader && values::match_index(&earlier, *other) == Some(believed)
            {
                return None;
            }
            // A successor may acknowledge entries and start its election in one step.
            let shows =
                |state: &dyn Inspect| state.current_term() >= term && agreement(state, &change) >= believed;
            let mut replies = servers.heard(&change).rev().filter(|(_, sender)| sender.address == *other);
            (!replies.any(|(_, sender)| sender.state.is_none_or(shows))).then_some((*other, believed))
        })?;
    let is_zero =
        |fields: Value| servers.addresses.iter().any(|other| values::match_index(&fields, *other) == Some(0));
    let is_far = servers.at(number, follower).is_some_and(|state| believed > agreement(state, &change) + 1);
    if !is_far && !(1..=number).filter_map(|at| servers.fields(at)).any(is_zero) {
        return None;
    }
    let belief = format!("{server}, leader in term {term}, set its match index for {follower} to {believed}");
    let Some(reply) = servers
        .sender(number)
        .filter(|sender| sender.address == follower && change.before.role() == Role::Leader)
    else {
        return Some(Breach::at(number, format!("{belief}, without an acknowledgment (§5.3)")));
    };
    let (state, message) = (reply.state?, reply.envelope.message.value());
    let claims = values::acknowledges(&message, believed);
    let agreed = agreement(state, &change);
    Some(if state.current_term() < term {
        servers.by_term(number, format!("{belief}, on a message of term {} (§5.1)", state.current_term()))
    } else if reply.grants() == Some(false) {
        Breach::at(number, format!("{belief}, on a rejection (§5.3)"))
    } else if claims {
        let reason = format!(
            "{follower} acknowledged index {believed}, but its log matches that of {server} only up to index {agreed} (§5.3)"
        );
        Breach::at(reply.number, reason)
    } else {
        Breach::at(number, format!("{belief}, but their logs matched only up to index {agreed} (§5.3)"))
            .or_sender(reply.number)
    })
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

fn unsupported<'a>(servers: &Servers<'_, 'a, impl Server>, number: usize) -> Option<Unsupported<'a>> {
    let change = servers.change(number)?;
    let Change { server, before, after, .. } = change;
    let term = before.current_term();
    if before.role() != Role::Leader || after.current_term() != term {
        return None;
    }
    let is_own = |index: &u64| term_at(before, *index).or_else(|| term_at(after, *index)) == Some(term);
    let committed: Vec<u64> = (before.commit_index() + 1..=after.commit_index()).filter(is_own).collect();
    let (lowest, highest) = (*committed.first()?, *committed.last()?);
    let heard: Vec<_> = servers.heard(&change).collect();
    let holders = |index: u64| -> BTreeSet<Address> {
        let has = |state: &dyn Inspect| state.current_term() >= term && has_entry(state, index, term);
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

pub(super) fn counts_own_term(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let Unsupported { change, index, others, .. } = unsupported(servers, number)?;
    let term = change.before.current_term();
    others.into_iter().find_map(|(at, sender)| {
        let theirs = sender.state?.current_term();
        let reason = format!(
            "{}, leader in term {term}, counted a message that {} sent in term {theirs}; index {index} was committed \
             without a majority (§5.1)",
            change.server, sender.address
        );
        (theirs < term).then(|| servers.by_term(at, reason))
    })
}

/// A follower whose log was long enough, but held another entry, is the likelier culprit than the leader's count.
pub(super) fn acknowledges_what_it_has(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let Unsupported { change, index, others, .. } = unsupported(servers, number)?;
    others.into_iter().rev().find_map(|(_, sender)| {
        let entry = sender.state?.entry(index)?;
        let reason = format!(
            "{} sent this reply while it had {} at index {index}; {} counted the reply for a different entry at that index (§5.3)",
            sender.address,
            describe(Some(entry)),
            change.server
        );
        (sender.number > 0).then(|| Breach::at(sender.number, reason))
    })
}

pub(super) fn commit_has_majority(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let commit = unsupported(servers, number)?;
    if let Some(breach) = false_belief(servers, &commit) {
        return Some(breach);
    }

    let Unsupported { change, index, holders, judged, .. } = commit;
    let configuration = servers.configuration(judged);
    let section = if configuration == servers.bootstrap { "§5.3" } else { "§6" };
    let reason = format!(
        "{} committed index {index} with acknowledgments from {}: {} ({section})",
        change.server,
        numbers(&holders),
        shortfall(configuration, &holders)
    );
    Some(Breach::at(number, reason))
}

/// If a commit has a majority by the leader's `matchIndex`, the count is right: the step since which one of those indexes is too high.
///
/// A design may keep each index plus one, and miscount. That shows when a reply sets an index to one more than its sender has.
fn false_belief(servers: &Servers<'_, '_, impl Server>, commit: &Unsupported<'_>) -> Option<Breach> {
    let Unsupported { change: Change { number, server, .. }, index, holders, judged, .. } = commit;
    let belief = |at: usize, follower: Address| {
        values::match_index(&servers.path.after(at).any_node(*server)?.value(), follower)
    };
    let is_overrated =
        |follower: Address| !holders.contains(&follower) && belief(*number, follower) >= Some(*index);
    if !is_quorum(servers.configuration(*judged), |voter| holders.contains(&voter) || is_overrated(voter)) {
        return None;
    }

    let follower = servers.addresses.iter().copied().find(|follower| is_overrated(*follower))?;
    let believed = belief(*number, follower)?;
    let is_shifted = |(at, sender): (usize, Sender<'_>)| {
        let now = belief(at, sender.address);
        let agreed = sender.state.map(|state| agreement(state, &commit.change));
        now != belief(at - 1, sender.address)
            && belief(at - 1, sender.address).is_some()
            && now == agreed.map(|it| it + 1)
    };
    if servers.heard(&commit.change).any(is_shifted) {
        return None;
    }

    let latest_first = servers.path.events_at(*server, *number).rev();
    let since = latest_first.take_while(|at| belief(*at, follower) == Some(believed)).last()?;
    let reason = format!(
        "{server} set its match index for {follower} to {believed}, which {follower} had not acknowledged, and counted it for a commit (§5.3)"
    );
    Some(Breach::at(since, reason))
}

/// A server that is the only voter may commit its own log as soon as it is back.
pub(super) fn restart_commits_nothing(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let Event::Restart { node: server, .. } = *servers.path.event(number) else { return None };
    let after = servers.at(number, server)?;
    let index = after.commit_index();
    // A handler that crashed may have saved a commit index that no state shows.
    let is_interrupted = |at| matches!(servers.path.event(at), Event::Crash { during: Some(_), .. });
    let is_new = index > 0
        && servers.past(number).skip(1).all(|other| other.commit_index() < index)
        && !servers.path.events_at(server, number).any(is_interrupted)
        && !is_quorum(servers.configuration(after), |voter| voter == server);
    let reason =
        format!("{server} restarted with index {index} as committed, which no leader had committed (§5.3)");
    is_new.then(|| Breach::at(number, reason))
}

/// Only a leader decides that an entry is committed; others learn it.
pub(super) fn follower_commits(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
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
    } else if index > after.last_index() {
        format!(
            "{server} took index {index} as committed, but its log ends at index {} (§5.3)",
            after.last_index()
        )
    } else {
        let (own, theirs) = (term_at(after, index)?, knowing.find_map(|other| term_at(other, index))?);
        if own == theirs {
            return None;
        }
        format!(
            "{server} took its entry of term {own} at index {index} as committed; the committed one is of term {theirs} (§5.3)"
        )
    };
    let Some(sender) = servers.sender(number) else { return Some(Breach::at(number, reason)) };
    // A heartbeat that has only a term and a commit index leaves its receiver nothing to check.
    let message = sender.envelope.message.value();
    if values::named(&message, &["commit"]) == Some(index)
        && values::named(&message, &["prev", "index", "last"]).is_none()
    {
        return Some(Breach::at(
            sender.number,
            format!("{reason}, as {} told it in this step", sender.address),
        ));
    }
    Some(
        false_commit(servers, &sender).unwrap_or_else(|| Breach::at(number, reason).or_sender(sender.number)),
    )
}

/// If the message announces more than its leader had committed: the first message that does.
fn false_commit(servers: &Servers<'_, '_, impl Server>, sender: &Sender<'_>) -> Option<Breach> {
    let misstates = |number: usize| {
        let Change { server, after, .. } =
            servers.change(number).filter(|c| c.after.role() == Role::Leader)?;
        let mut claims = servers
            .sent(number)
            .into_iter()
            .filter_map(|sent| values::named(&sent.message.value(), &["commit"]));
        let (claimed, known) =
            (claims.find(|claimed| *claimed > after.commit_index())?, after.commit_index());
        let reason = format!(
            "{server} announced index {claimed} as committed, but had committed only up to {known} (§5.3)"
        );
        Some(Breach::at(number, reason))
    };
    misstates(sender.number)?;
    (1..=sender.number).find_map(misstates)
}
