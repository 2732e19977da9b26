//! Rules about votes and victories.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::TestNode;
use framework::testing::predicate::{Breach, Rule};

use super::probe::Server;
use super::{Change, Sender, Servers, log_end, values};
use crate::configuration::numbers;
use crate::inspect::{Inspect, Role};
use crate::predicates::one_vote_a_term;
use crate::predicates::quorum::{is_quorum, shortfall};

/// The step and the candidate as it was when it asked, if the step grants a vote.
fn vote<'a>(
    servers: &Servers<'_, 'a, impl Server>,
    number: usize,
) -> Option<(Change<'a>, Sender<'a>, &'a dyn Inspect)> {
    let (change, sender) = (servers.change(number)?, servers.sender(number)?);
    let vote = |server: &dyn Inspect| (server.current_term(), server.voted_for());
    let grants =
        change.after.voted_for() == Some(sender.address) && vote(change.before) != vote(change.after);
    // A follower may record an elected leader as its vote.
    let candidate = sender.state.filter(|state| grants && state.role() != Role::Leader)?;
    Some((change, sender, candidate))
}

/// A vote that is forgotten is the fault of the line that clears it. A second vote is that of a condition, which may be anywhere.
pub(super) fn votes_once<N: TestNode + Inspect>() -> Rule {
    let rule = Rule::of_steps(one_vote_a_term::<N>());
    Rule::new(rule.name().to_owned(), move |path, number| {
        let breach = rule.check(path, number)?;
        let has_vote = path.after(number).node::<N>(path.event(number).node())?.voted_for().is_some();
        Some(if has_vote { breach } else { breach.assigning("voted_for") })
    })
}

pub(super) fn vote_is_of_term(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, sender, candidate) = vote(servers, number)?;
    let (term, theirs) = (after.current_term(), candidate.current_term());
    let reason =
        format!("{server} voted in term {term} for {}, which asked in term {theirs} (§5.1)", sender.address);
    (term != theirs).then(|| servers.by_term(number, reason))
}

/// If a request for votes or pre-votes misstates its sender's log: the first request that does.
pub(super) fn false_request(servers: &Servers<'_, '_, impl Server>, request: &Sender<'_>) -> Option<Breach> {
    let misstates = |number: usize| {
        let Change { server, before, after, .. } = servers.change(number)?;
        let (term, (last_term, index)) = (after.current_term(), log_end(after)?);
        // A pre-vote may carry the present term, the next one, or none.
        let (terms, votes) = match after.role() {
            Role::Candidate if before.current_term() < term => (vec![term, last_term], "votes"),
            Role::PreCandidate if servers.path.received(number).is_none() => (vec![last_term], "pre-votes"),
            _ => return None,
        };
        let sent = servers.sent(number);
        let message =
            sent.iter().find(|sent| sent.message.kind() == request.envelope.message.kind())?.message.value();
        // A log with an artificial first entry may send its length.
        let is_true = [index, index + 1]
            .iter()
            .any(|end| values::has_numbers(&message, &[&terms[..], &[*end]].concat()))
            && values::named(&message, &["last_log_term", "last_term"]).is_none_or(|said| said == last_term);
        let reason = format!(
            "the log of {server} ends at index {index} with term {last_term}, but its request for {votes} says otherwise (§5.4.1)"
        );
        (!is_true).then(|| Breach::at(number, reason))
    };
    misstates(request.number)?;
    (1..=request.number).find_map(misstates)
}

fn compared(server: Address, (own, theirs): ((u64, u64), (u64, u64))) -> String {
    format!(
        "it ended at index {} with term {}, and {server}'s at index {} with term {}",
        theirs.1, theirs.0, own.1, own.0
    )
}

pub(super) fn vote_is_up_to_date(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, before, .. }, sender, candidate) = vote(servers, number)?;
    let ends = Some((log_end(before)?, log_end(candidate)?)).filter(|(own, theirs)| theirs < own)?;
    let reason = format!(
        "{server} voted for {}, whose log was behind its own (§5.4.1): {}",
        sender.address,
        compared(server, ends)
    );
    false_request(servers, &sender).or(Some(Breach::at(number, reason)))
}

/// Only a request that brings a new term is judged: in its present term, a server may know a leader.
pub(super) fn vote_is_given(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, before, after, .. }, sender) = (servers.change(number)?, servers.sender(number)?);
    let (start, term) = (servers.change(sender.number)?, after.current_term());
    let is_request = start.after.role() == Role::Candidate
        && start.before.current_term() < term
        && start.after.current_term() == term;
    if !is_request || before.current_term() == term || after.voted_for().is_some() {
        return None;
    }
    let (own, theirs) = (log_end(before)?, log_end(start.after)?);
    if theirs < own {
        return None;
    }

    let candidate = sender.address;
    let reason = format!(
        "{server} did not vote for {candidate} in term {term}, although {candidate} asked first and is up to date (§5.2): the log of \
         {candidate} ended at index {} with term {}, and that of {server} at index {} with term {}",
        theirs.1, theirs.0, own.1, own.0
    );
    let is_final = servers.never(number, &|later, _| later.voted_for() == Some(sender.address));
    is_final.then(|| false_request(servers, &sender).unwrap_or_else(|| Breach::at(number, reason)))
}

/// The step and the votes that have reached the server, if the step makes it leader without a majority.
fn usurpation<'a>(
    servers: &Servers<'_, 'a, impl Server>,
    number: usize,
) -> Option<(Change<'a>, BTreeSet<Address>)> {
    let change = servers
        .change(number)
        .filter(|c| c.after.role() == Role::Leader && c.before.role() != Role::Leader)?;
    let own = (change.after.current_term(), Some(change.server));
    let has_voted = |sender: &Sender<'_>| {
        sender.state.is_none_or(|state| (state.current_term(), state.voted_for()) == own)
    };
    let voters = servers.heard(&change).filter(|(_, sender)| has_voted(sender));
    let votes: BTreeSet<Address> = voters.map(|(_, sender)| sender.address).chain([change.server]).collect();
    let elects = |state| is_quorum(servers.configuration(state), |voter| votes.contains(&voter));
    // The same event may bring the configuration in which it is the only voter.
    let is_elected =
        elects(change.before) || (change.before.role() != Role::Candidate && elects(change.after));
    (!is_elected).then_some((change, votes))
}

/// Blames the first step in which a leader without a majority counted something that was no vote.
pub(super) fn counts_only_votes(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, votes) = usurpation(servers, number)?;
    let (path, term) = (servers.path, after.current_term());
    let stands = |at: usize| {
        servers.at(at, server).is_some_and(|own| own.role() == Role::Candidate && own.current_term() == term)
    };
    let counts = |at, voter| servers.fields(at).is_some_and(|own| values::counts_vote(&own, voter));
    let start = path.events_at(server, number).find(|at| stands(*at))?;
    if let Some(other) = servers.addresses.iter().find(|other| **other != server && counts(start, **other)) {
        return Some(Breach::at(
            start,
            format!(
                "{server} started its election for term {term} with {other} already among its votes (§5.2)"
            ),
        ));
    }
    path.events_at(server, number).filter(|at| stands(at - 1) && path.changed(*at)).find_map(|at| {
        let sender = servers.sender(at)?;
        let (from, theirs) = (sender.address, sender.state?.current_term());
        let is_repeated = || {
            let mut earlier = path.events_at(server, at - 1).filter(|at| stands(at - 1));
            earlier.any(|at| servers.sender(at).is_some_and(|other| other.envelope == sender.envelope))
        };
        let is_vote = sender.state?.voted_for() == Some(server);
        if let Some(breach) = servers.false_term(&sender).filter(|_| theirs < term) {
            return Some(breach);
        }
        let (at, deed) = match sender.grants() {
            _ if theirs < term => {
                (at, format!("counted as a vote a reply that {from} sent in term {theirs}"))
            }
            _ if votes.contains(&from) && is_repeated() => (at, format!("counted the vote of {from} again")),
            Some(false) if !is_vote && (at == number || counts(at, from)) => {
                (at, format!("counted a refusal of {from}"))
            }
            Some(true) if !is_vote => {
                (sender.number, format!("is promised a vote that {from} does not record"))
            }
            _ => return None,
        };
        Some(Breach::at(at, format!("{server}, candidate in term {term}, {deed} (§5.2)")))
    })
}

pub(super) fn leader_was_elected(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, before, after, .. }, votes) = usurpation(servers, number)?;
    let configuration = servers.configuration(before);
    let section = if configuration == servers.bootstrap { "§5.2" } else { "§6" };
    let reason = format!(
        "{server} became leader in term {} with the votes of {}: {} ({section})",
        after.current_term(),
        numbers(&votes),
        shortfall(configuration, &votes)
    );
    Some(Breach::at(number, reason))
}
