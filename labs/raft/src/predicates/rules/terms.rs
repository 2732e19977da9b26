//! Rules about the term of a server, and the terms of the messages that it gets.

use framework::testing::Event;
use framework::testing::predicate::Breach;

use super::{Change, Servers, is_campaigning};
use crate::inspect::Role;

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

pub(super) fn vote_ends_with_term(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Change { server, before, after, .. } = servers.change(number)?;
    let (vote, sender) = (after.voted_for()?, servers.sender(number)?);
    let (old, new) = (before.current_term(), after.current_term());
    let is_kept = new > old
        && before.voted_for() == Some(vote)
        && vote != sender.address
        && after.role() == Role::Follower
        && sender.state?.current_term() == new;
    is_kept.then(|| {
        Breach::at(
            number,
            format!("{server} carried its vote for {vote} from term {old} into term {new} (§5.2)"),
        )
    })
}

/// Only requests of leaders, and answers to leaders and candidates, are judged: a server may ignore candidates, and pre-votes change no term.
pub(super) fn later_terms_win(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, sender) = (servers.change(number)?, servers.sender(number)?);
    let (from, term, theirs) = (sender.address, after.current_term(), sender.state?.current_term());
    let is_request = || servers.leader_term(number).is_some();
    let is_answer = || {
        let Some(asker) = servers.sender(sender.number).filter(|asker| asker.address == server) else {
            return false;
        };
        let was_candidate =
            asker.state.is_some_and(|it| it.role() == Role::Candidate && it.current_term() == term);
        (was_candidate && after.role() == Role::Candidate || servers.leader_term(sender.number) == Some(term))
            && servers.change(sender.number).is_some_and(|step| step.before.current_term() > term)
    };
    let reason = if theirs > term && (is_request() || is_answer()) {
        format!("{server} stayed in term {term} on a message that {from} sent in term {theirs} (§5.1)")
    } else if theirs == term && is_campaigning(after.role()) && is_request() {
        format!("{server} went on campaigning after a message from {from}, the leader of its term (§5.2)")
    } else {
        return None;
    };
    Some(Breach::at(number, reason))
}

pub(super) fn stale_leaders_are_ignored(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, before, .. }, sender) = (servers.change(number)?, servers.sender(number)?);
    let (term, theirs) = (before.current_term(), sender.state?.current_term());
    let reason = format!(
        "{server}, in term {term}, changed its state on a message that {} sent as the leader of term {theirs} (§5.1)",
        sender.address
    );
    (theirs < term && servers.leader_term(number).is_some() && servers.path.changed(number))
        .then(|| Breach::at(number, reason))
}

/// With check-quorum, only its answer to the leader brings a server in a later term back into the group.
pub(super) fn stale_leaders_are_told(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let (Change { server, before, .. }, sender) = (servers.change(number)?, servers.sender(number)?);
    let (from, term, theirs) = (sender.address, before.current_term(), sender.state?.current_term());
    if theirs >= term || servers.leader_term(number).is_none() || !servers.has_option(number, "check_quorum")
    {
        return None;
    }
    let mut copy = (servers.look)(servers.path.after(number - 1), server)?.copy();
    let (receivers, _) = copy.handle(server, Some(from), &sender.envelope.message)?;
    // A design may answer heartbeats only.
    let is_heartbeat = matches!(servers.path.event(sender.number), Event::Fire { .. });
    let reason =
        format!("{server}, in term {term}, did not answer {from}, the leader of term {theirs} (§5.1)");
    (is_heartbeat && receivers.is_empty()).then(|| Breach::at(number, reason))
}
