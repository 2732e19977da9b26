//! Rules about the start of an election: its causes, pre-votes, and transfers.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::Event;
use framework::testing::predicate::Breach;

use super::elections::false_request;
use super::probe::Server;
use super::{Change, Sender, Servers, is_campaigning, is_voter, log_end, values};
use crate::configuration::numbers;
use crate::inspect::{Inspect, Role};
use crate::predicates::quorum::{is_quorum, shortfall};

pub(super) fn candidates_vote_for_themselves(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let Change { server, before, after, .. } = servers.change(number)?;
    let term = after.current_term();
    // A candidate that a message carries into another term has not started an election.
    let goes_on = before.role() == Role::Candidate
        && (before.current_term() == term || servers.sender(number).is_some());
    let reason = if after.role() != Role::Candidate || goes_on {
        return None;
    } else if before.role() != Role::Candidate && before.current_term() == term {
        format!("{server} became a candidate without leaving term {term} (§5.2)")
    } else if after.voted_for() != Some(server) && is_voter(servers.configuration(after), server) {
        format!("{server} is a candidate in term {term}, but has not voted for itself (§5.2)")
    } else {
        return None;
    };
    Some(Breach::at(number, reason))
}

pub(super) fn pre_vote_comes_first(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let Change { server, before, after, .. } = servers.change(number)?;
    let is_skipped = (before.role(), after.role()) == (Role::Follower, Role::Candidate)
        && servers.path.received(number).is_none()
        && !is_quorum(servers.configuration(before), |voter| voter == server)
        && servers.has_option(number, "pre_vote");
    is_skipped.then(|| {
        Breach::at(number, format!("{server} started an election without a pre-vote (dissertation §9.6)"))
    })
}

/// The step and its message, if a message from another server starts an election.
fn prompted<'a>(servers: &Servers<'_, 'a, impl Server>, number: usize) -> Option<(Change<'a>, Sender<'a>)> {
    let change = servers.change(number)?;
    let Change { before, after, .. } = change;
    let starts = after.role() == Role::Candidate && after.current_term() > before.current_term();
    Some((change, servers.sender(number).filter(|_| starts)?))
}

/// The sender as a leader, which it may have ceased to be in the step that sent the message.
fn leading<'a>(servers: &Servers<'_, 'a, impl Server>, sender: &Sender<'a>) -> Option<&'a dyn Inspect> {
    let before = servers.at(sender.number.checked_sub(1)?, sender.address);
    sender.state.into_iter().chain(before).find(|state| state.role() == Role::Leader)
}

/// The pre-candidate as it was when it asked, if the message answers its question for the next term.
fn question<'a>(
    servers: &Servers<'_, 'a, impl Server>,
    change: &Change<'a>,
    answer: &Sender<'a>,
) -> Option<&'a dyn Inspect> {
    let asker = servers.sender(answer.number).filter(|asker| asker.address == change.server)?.state?;
    (asker.role() == Role::PreCandidate && asker.current_term() == change.before.current_term())
        .then_some(asker)
}

pub(super) fn election_has_cause(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, before, .. }, sender) = prompted(servers, number)?;
    let (term, from, state) = (before.current_term(), sender.address, sender.state?);
    let reason = match leading(servers, &sender) {
        _ if before.role() == Role::PreCandidate => return None,
        Some(leader) if leader.current_term() < term => {
            format!("which {from} sent as the leader of term {} (dissertation §3.10)", leader.current_term())
        }
        None if state.role() == Role::Follower => {
            format!("although {from} did not lead when it sent it (§5.2)")
        }
        _ => return None,
    };
    Some(Breach::at(number, format!("{server}, in term {term}, started an election on a message, {reason}")))
}

pub(super) fn successor_has_the_log(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (change, sender) = prompted(servers, number)?;
    let Change { server, before, after, .. } = change;
    // A leader that leaves the group may ask any voter.
    let leader =
        leading(servers, &sender).filter(|state| is_voter(servers.configuration(*state), sender.address))?;
    let (own, theirs) = (after.last_index(), leader.last_index());
    let is_early =
        own < theirs && own == before.last_index() && question(servers, &change, &sender).is_none();
    let reason = format!(
        "{} told {server} to take over, which had only {own} of its {theirs} entries (dissertation §3.10)",
        sender.address
    );
    is_early.then(|| Breach::at(sender.number, reason))
}

/// The objection that rests on what a request says about its sender's log.
const IS_AHEAD: &str = "its own log is more up to date";

/// The reason for which a server had to refuse a pre-vote.
fn objection(
    servers: &Servers<'_, '_, impl Server>,
    answer: &Sender<'_>,
    asker: &dyn Inspect,
) -> Option<&'static str> {
    let (path, voter) = (servers.path, answer.state?);
    let term = voter.current_term();
    let is_quiet = |at: &usize| {
        matches!(path.event(*at), Event::Deliver(_))
            && servers.at(*at, answer.address).is_some_and(|state| state.current_term() == term)
    };
    let mut since_timeout = path.events_at(answer.address, answer.number).rev().take_while(is_quiet);
    if log_end(asker)? < log_end(voter)? {
        Some(IS_AHEAD)
    } else if voter.role() == Role::Leader {
        Some("it leads")
    } else {
        since_timeout.any(|at| servers.leader_term(at) == Some(term)).then_some("it hears from a leader")
    }
}

/// Blames a pre-candidate that refuses a pre-vote without a reason. A design may break a tie in that way, so only a refusal that was
/// mutual, or of a better log, is judged.
pub(super) fn pre_vote_is_given(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let request = refused_without_reason(servers, number)?;
    let Change { server, before, .. } = servers.change(number)?;
    let asker = request.address;
    let term = before.current_term();

    let is_reverse = |other: Sender<'_>| {
        other.address == server && other.state.is_some_and(|it| it.current_term() == term)
    };
    let mut refused_by_asker =
        servers.path.events_at(asker, number).filter_map(|at| refused_without_reason(servers, at));
    if log_end(before) == log_end(request.state?) && !refused_by_asker.any(is_reverse) {
        return None;
    }

    let reason = format!(
        "{server} refused {asker} a pre-vote for term {}, although it hears from no leader, and its own log is not more up to date \
         (dissertation §9.6)",
        term + 1
    );
    false_request(servers, &request).or(Some(Breach::at(number, reason)))
}

/// Only the answer can tell a pre-candidate of a later term. Another pre-candidate hears from no leader, so it may not be silent.
pub(super) fn pre_vote_is_answered(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let request = servers.sender(number).filter(|request| servers.path.received(request.number).is_none())?;
    let asker = request.state.filter(|asker| asker.role() == Role::PreCandidate)?;
    let server = request.envelope.to;
    let view = servers.path.after(number - 1);
    let voter = servers.look(view, server).filter(|voter| voter.role() == Role::PreCandidate)?;

    // With leases, a wait may stand for a promise to the last leader.
    let must_answer = voter.current_term() > asker.current_term()
        && !view.timers(server).iter().any(|pending| pending.length.is_wait());
    let reason = format!(
        "{server}, in term {}, did not answer the pre-vote request of {}, which is in term {} (dissertation §9.6)",
        voter.current_term(),
        request.address,
        asker.current_term()
    );
    (must_answer && voter.reply(request.envelope).is_none()).then(|| Breach::at(number, reason))
}

/// Blames the message of a leader if a path ends with an election right after it. A message that sets a timer may have reset the timeout.
pub(super) fn leader_postpones(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let Change { server, before, after, .. } =
        servers.change(number).filter(|_| number == servers.path.last())?;
    let times_out = matches!(servers.path.event(number), Event::Fire { timer, .. } if !timer.is_choice())
        && (before.role(), after.role()) == (Role::Follower, Role::Candidate);
    let heard = servers.change(number - 1).filter(|heard| times_out && heard.server == server)?.number;
    let sender =
        servers.sender(heard).filter(|_| servers.leader_term(heard) == Some(before.current_term()))?;

    let mut copy = servers.look(servers.path.after(heard - 1), server)?.copy();
    let (receivers, timers) = copy.handle(server, Some(sender.address), &sender.envelope.message)?;
    let reason = format!(
        "this message from its leader {} did not postpone the election of {server} (§5.2)",
        sender.address
    );
    (timers.is_empty() && receivers == [sender.address]).then(|| Breach::at(heard, reason))
}

/// Blames a leader's message that adds an election timer, if an earlier one starts an election anyway.
pub(super) fn old_timers_are_ignored(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let path = servers.path;
    let Event::Fire { timer, .. } = path.event(number) else { return None };
    let Change { server, before, after, .. } = servers.change(number)?;
    let pending =
        |at: usize| path.after(at).timers(server).iter().filter(|other| other.timer == timer.timer).count();
    if before.role() != Role::Follower || !is_campaigning(after.role()) || pending(number - 1) < 2 {
        return None;
    }

    let heard = path.events_at(server, number - 1).rfind(|at| pending(*at) != pending(at - 1))?;
    let reason = format!(
        "on this message from its leader, {server} set another timer {}, but the earlier one stayed pending; it started an election in \
         event {number} (§5.2)",
        timer.timer.kind()
    );
    (servers.leader_term(heard)? == before.current_term()).then(|| Breach::at(heard, reason))
}

/// The request of an event, if one pre-candidate refuses it to another of its term whose log is not behind.
fn refused_without_reason<'a>(servers: &Servers<'_, 'a, impl Server>, number: usize) -> Option<Sender<'a>> {
    let request = servers.sender(number)?;
    let asker = request.state.filter(|asker| asker.role() == Role::PreCandidate)?;
    let view = servers.path.after(number - 1);
    let voter = servers.look(view, request.envelope.to).filter(|voter| voter.role() == Role::PreCandidate)?;

    // With leases, a wait may stand for a promise to the last leader.
    let must_grant = voter.current_term() == asker.current_term()
        && log_end(voter)? <= log_end(asker)?
        && is_voter(servers.configuration(voter), request.address)
        && !view.timers(request.envelope.to).iter().any(|pending| pending.length.is_wait());
    // An equal reply may be in the network already, so the step itself need not show it.
    (must_grant && values::grants(&voter.reply(request.envelope)?) == Some(false)).then_some(request)
}

pub(super) fn pre_vote_was_won(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (change, last) = prompted(servers, number).filter(|(c, _)| c.before.role() == Role::PreCandidate)?;
    let Change { server, before, .. } = change;
    if leading(servers, &last).is_some() && question(servers, &change, &last).is_none() {
        return None;
    }
    let asked = |at: &usize| servers.at(at - 1, server).is_some_and(|own| own.role() == Role::PreCandidate);
    let answers = servers.path.events_at(server, number).rev().take_while(asked);
    let answers = answers.filter_map(|at| Some((at, servers.sender(at)?)));
    let (valid, invalid): (Vec<_>, Vec<_>) = answers.partition(|(_, answer)| {
        answer.state.is_none()
            || question(servers, &change, answer)
                .is_some_and(|asker| objection(servers, answer, asker).is_none())
    });
    let voters: BTreeSet<Address> = valid.iter().map(|(_, answer)| answer.address).chain([server]).collect();
    if is_quorum(servers.configuration(before), |voter| voters.contains(&voter)) {
        return None;
    }
    let counted = invalid.into_iter().rev().find(|(at, answer)| {
        *at == number || servers.fields(*at).is_some_and(|own| values::counts_vote(&own, answer.address))
    });
    let Some((at, answer)) = counted else {
        let counts = shortfall(servers.configuration(before), &voters);
        let reason =
            format!("{server} started an election with the pre-votes of {}: {counts}", numbers(&voters));
        return Some(Breach::at(number, format!("{reason} (dissertation §9.6)")));
    };
    let from = answer.address;
    let (at, reason) = match question(servers, &change, &answer)
        .and_then(|asker| objection(servers, &answer, asker))
    {
        None => {
            (at, format!("{server} counted a message of {from} that does not answer its present pre-vote"))
        }
        Some(_) if answer.grants() == Some(false) => {
            (at, format!("{server} counted a refusal of {from} as a pre-vote"))
        }
        Some(why) => {
            let request = servers.sender(answer.number).filter(|_| why == IS_AHEAD);
            if let Some(breach) = request.and_then(|request| false_request(servers, &request)) {
                return Some(breach);
            }
            (answer.number, format!("{from} granted {server} a pre-vote although {why}"))
        }
    };
    Some(Breach::at(at, format!("{reason} (dissertation §9.6)")))
}
