//! Rules about the term of a server, and the terms of the messages that it gets.

use framework::testing::Event;
use framework::testing::predicate::Breach;

use super::probe::Server;
use super::{Change, Sender, Servers, is_campaigning};
use crate::inspect::Role;

/// A server enters a term by campaigning in it, or by hearing from a server that has reached it.
pub(super) fn term_has_cause(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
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
            "{server} moved to term {new} on a message from {}, which was itself only in term {theirs} (§5.1); a pre-vote changes no term",
            sender.address
        );
        servers.by_term(number, reason)
    })
}

pub(super) fn vote_ends_with_term(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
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

/// The step and its message, if the server stays behind the term of that message.
fn stays_behind<'a>(
    servers: &Servers<'_, 'a, impl Server>,
    number: usize,
) -> Option<(Change<'a>, Sender<'a>, Breach)> {
    let (change, sender) = (servers.change(number)?, servers.sender(number)?);
    let (term, theirs) = (change.after.current_term(), sender.state?.current_term());
    (theirs > term).then(|| {
        let reason = format!(
            "{} stayed in term {term} on a message that {} sent in term {theirs} (§5.1)",
            change.server, sender.address
        );
        let breach = servers.by_term(number, reason);
        (change, sender, breach)
    })
}

/// Only requests of leaders are judged: a server may ignore candidates, and pre-votes change no term.
pub(super) fn later_terms_win(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { before, after, .. }, sender, breach) = stays_behind(servers, number)?;
    // With this bug, no new server may adopt the term either, which is how a request is otherwise recognized.
    let takes_entries = after.last_index() > before.last_index() && sender.state?.role() == Role::Leader;
    (takes_entries || servers.leader_term(number).is_some()).then_some(breach)
}

/// The same for answers to leaders and candidates.
pub(super) fn later_replies_win(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, sender, breach) = stays_behind(servers, number)?;
    let term = after.current_term();
    let asker = servers.sender(sender.number).filter(|asker| asker.address == server)?;

    let was_candidate =
        asker.state.is_some_and(|it| it.role() == Role::Candidate && it.current_term() == term);
    let awaits_it =
        was_candidate && after.role() == Role::Candidate || servers.leader_term(sender.number) == Some(term);
    let was_ahead = servers.change(sender.number).is_some_and(|step| step.before.current_term() > term);
    (awaits_it && was_ahead).then_some(breach)
}

pub(super) fn later_terms_demote(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, before, after, .. }, sender) = (servers.change(number)?, servers.sender(number)?);
    let role = match (before.role(), after.role()) {
        (Role::Candidate, Role::Candidate) => "a candidate",
        (Role::Leader, Role::Leader) => "the leader",
        _ => return None,
    };
    let (old, new) = (before.current_term(), after.current_term());
    (new > old && sender.state?.current_term() == new).then(|| {
        let reason = format!(
            "{server}, {role} in term {old}, adopted term {new} from {}, but did not become a follower (§5.1)",
            sender.address
        );
        Breach::at(number, reason)
    })
}

pub(super) fn candidates_give_way(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let Change { server, after, .. } =
        servers.change(number).filter(|step| is_campaigning(step.after.role()))?;
    let from = servers.sender(number)?.address;
    let reason =
        format!("{server} went on campaigning after a message from {from}, the leader of its term (§5.2)");
    (servers.leader_term(number)? == after.current_term()).then(|| Breach::at(number, reason))
}

pub(super) fn stale_leaders_are_ignored(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let (Change { server, before, after, .. }, sender) = (servers.change(number)?, servers.sender(number)?);
    let (term, theirs) = (before.current_term(), sender.state?.current_term());
    if theirs >= term || servers.leader_term(number).is_none() {
        return None;
    }

    let deed = if before.role() != Role::Follower && after.role() == Role::Follower {
        "became a follower".to_owned()
    } else if servers.path.changed(number) {
        "changed its fields".to_owned()
    } else {
        format!("reset its timer {}", servers.restarted_timer(number)?.kind())
    };
    let reason = format!(
        "{server}, in term {term}, {deed} on a stale message, which {} sent as the leader of term {theirs}; it must only refuse that (§5.1)",
        sender.address
    );
    Some(servers.by_term(number, reason))
}

/// With check-quorum, only its answer to the leader brings a server in a later term back into the group.
pub(super) fn stale_leaders_are_told(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let (Change { server, before, .. }, sender) = (servers.change(number)?, servers.sender(number)?);
    let (from, term, theirs) = (sender.address, before.current_term(), sender.state?.current_term());
    if theirs >= term || servers.leader_term(number).is_none() || !servers.has_option(number, "check_quorum")
    {
        return None;
    }
    let mut copy = servers.look(servers.path.after(number - 1), server)?.copy();
    let (receivers, _) = copy.handle(server, Some(from), &sender.envelope.message)?;
    // A design may answer heartbeats only.
    let is_heartbeat = matches!(servers.path.event(sender.number), Event::Fire { .. });
    let reason =
        format!("{server}, in term {term}, did not answer {from}, the leader of term {theirs} (§5.1)");
    (is_heartbeat && receivers.is_empty()).then(|| Breach::at(number, reason))
}
