//! Rules about terms, votes and victories.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::predicate::Breach;

use super::{Change, Sender, Servers, names};
use crate::inspect::{Inspect, Role};
use crate::predicates::quorum::is_quorum;
use crate::predicates::term_at;

/// A server enters a term by campaigning in it, or by hearing from a server that has reached it.
pub(super) fn term_has_cause(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Change { server, before, after, .. } = servers.change(number)?;
    let (old, new) = (before.current_term(), after.current_term());
    if new <= old || (new == old + 1 && after.voted_for() == Some(server)) {
        return None;
    }
    let sender = servers.sender(number)?;
    let theirs = sender.state?.current_term();
    // A request to take over may bring a term and start the election for the next.
    let campaigns = new == theirs + 1 && after.voted_for() == Some(server);
    (theirs < new && !campaigns).then(|| {
        let reason = format!(
            "{server} moved to term {new} on a message that {} sent in term {theirs} (§5.1; dissertation §9.6)",
            sender.address
        );
        Breach::at(number, reason).or_sender(sender.number)
    })
}

/// The step and the candidate as it was when it asked, if the step grants a vote.
fn vote<'a>(servers: &Servers<'_, 'a>, number: usize) -> Option<(Change<'a>, Sender<'a>, &'a dyn Inspect)> {
    let (change, sender) = (servers.change(number)?, servers.sender(number)?);
    let vote = |server: &dyn Inspect| (server.current_term(), server.voted_for());
    let grants =
        change.after.voted_for() == Some(sender.address) && vote(change.before) != vote(change.after);
    // A follower may record an elected leader as its vote.
    let candidate = sender.state.filter(|state| grants && state.role() != Role::Leader)?;
    Some((change, sender, candidate))
}

pub(super) fn vote_is_of_term(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, sender, candidate) = vote(servers, number)?;
    let (term, theirs) = (after.current_term(), candidate.current_term());
    let reason =
        format!("{server} voted in term {term} for {}, which asked in term {theirs} (§5.1)", sender.address);
    (term != theirs).then(|| Breach::at(number, reason))
}

pub(super) fn vote_is_up_to_date(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, before, .. }, sender, candidate) = vote(servers, number)?;
    let end = |server: &dyn Inspect| Some((term_at(server, server.last_index())?, server.last_index()));
    let (own, theirs) = (end(before)?, end(candidate)?);
    (theirs < own).then(|| {
        let reason = format!(
            "{server} voted for {}, whose log was behind its own (§5.4.1): it ended at index {} with term {}, and \
             {server}'s at index {} with term {}",
            sender.address, theirs.1, theirs.0, own.1, own.0
        );
        Breach::at(number, reason).or_sender(sender.number)
    })
}

/// The step and the votes that have reached the server, if the step makes it leader without a majority.
fn usurpation<'a>(servers: &Servers<'_, 'a>, number: usize) -> Option<(Change<'a>, BTreeSet<Address>)> {
    let change = servers
        .change(number)
        .filter(|c| c.after.role() == Role::Leader && c.before.role() != Role::Leader)?;
    let own = (change.after.current_term(), Some(change.server));
    let has_voted = |sender: &Sender<'_>| {
        sender.state.is_none_or(|state| (state.current_term(), state.voted_for()) == own)
    };
    let voters = servers.heard(&change).into_iter().filter(|(_, sender)| has_voted(sender));
    let votes: BTreeSet<Address> = voters.map(|(_, sender)| sender.address).chain([change.server]).collect();
    let elects = |state| is_quorum(servers.configuration(state), |voter| votes.contains(&voter));
    // The same event may bring the configuration in which it is the only voter.
    let is_elected =
        elects(change.before) || (change.before.role() != Role::Candidate && elects(change.after));
    (!is_elected).then_some((change, votes))
}

pub(super) fn counts_own_term(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (change, votes) = usurpation(servers, number)?;
    let term = change.after.current_term();
    servers.heard(&change).into_iter().find_map(|(at, sender)| {
        let theirs = sender.state?.current_term();
        let before = servers.at(at - 1, change.server)?;
        let was_candidate = before.role() == Role::Candidate && before.current_term() == term;
        (was_candidate && theirs < term && !votes.contains(&sender.address) && servers.path.changed(at)).then(
            || {
                let reason = format!(
                    "{}, candidate in term {term}, counted a message that {} sent in term {theirs} (§5.2)",
                    change.server, sender.address
                );
                Breach::at(at, reason)
            },
        )
    })
}

pub(super) fn leader_was_elected(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, before, after, .. }, votes) = usurpation(servers, number)?;
    let configuration = servers.configuration(before);
    let section = if configuration == servers.bootstrap { "§5.2" } else { "§6" };
    let reason = format!(
        "{server} became leader in term {} with the votes of {}, which are no majority of {configuration} ({section})",
        after.current_term(),
        names(votes.iter().copied())
    );
    // The sender may have claimed a vote that it did not record.
    let sender = servers.sender(number).filter(|sender| !votes.contains(&sender.address));
    Some(Breach::at(number, reason).or_sender(sender.map_or(0, |sender| sender.number)))
}
