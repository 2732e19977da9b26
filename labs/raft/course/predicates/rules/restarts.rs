//! Rules about persistence. They apply only where a server crashes, since parts 2 and 3 persist nothing.

use framework::testing::predicate::{Breach, Rule};
use framework::testing::{Envelope, Event, TestNode};

use super::probe::Server;
use super::{Change, Servers, log_end, values};
use crate::inspect::{Inspect, Role};
use crate::predicates::Group;
use crate::predicates::persistence::lost;
use crate::predicates::quorum::is_quorum;

/// A follower's reply and a candidate's requests leave only after it has persisted what they promise. A leader may send first.
/// (Dissertation, 10.2.1)
pub(super) fn persists_before_sending<N: TestNode + Inspect>(group: &Group<N>) -> Rule {
    let group = group.clone();
    Rule::new("persist, then send", move |path, number| {
        let Event::Crash { node: server, during: Some(interrupted) } = path.event(number) else {
            return None;
        };
        let (from, input) = match &*interrupted.event {
            Event::Deliver(request) => (Some(request.from), &request.message),
            Event::Fire { timer, .. } => (None, &timer.timer),
            _ => return None,
        };
        let (before, after) = (path.after(number - 1), path.after(number));
        let started = before.node::<N>(*server)?;
        let mut finished = started.clone();
        finished.handle(*server, from, input)?;
        if started.role() == Role::Leader && started.current_term() == finished.current_term() {
            return None;
        }

        let is_promise = |to| match finished.role() {
            Role::Follower => Some(to) == from,
            role => role == Role::Candidate,
        };
        let is_new = |sent: &Envelope| !before.any_envelope(|old| old == sent);
        // A leader may still send what it has buffered, before it steps down.
        let is_of_new_role = |sent: &Envelope| {
            started.role() != Role::Leader
                || values::term(&sent.message.value()) == Some(finished.current_term())
        };
        let to = after
            .envelopes()
            .iter()
            .find(|sent| sent.from == *server && is_promise(sent.to) && is_new(sent) && is_of_new_role(sent))?
            .to;
        let (_, now, _) = lost(&finished, &group.restarted(*server, after.durable(*server))?)?;
        let reason = format!("{server} sent {to} a message before it had persisted that it {now} (Figure 2)");
        Some(Breach::at(number, reason))
    })
}

/// Blames a crash between two writes that has left a new term with the old vote. That harms only if the vote is then repeated
/// without a comparison of the logs, so it is judged when an outdated candidate wins.
pub(super) fn term_and_vote_are_saved_together(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<Breach> {
    let change = servers.change(number)?;
    let Change { server: winner, before, after, .. } = change;
    if before.role() != Role::Candidate || after.role() != Role::Leader {
        return None;
    }

    let (path, term) = (servers.path, after.current_term());
    let has_vote = |state: &dyn Inspect| (state.current_term(), state.voted_for()) == (term, Some(winner));
    let supporters = servers.heard(&change).filter(|(_, sender)| sender.state.is_some_and(has_vote));
    let votes = Vec::from_iter(supporters.map(|(_, sender)| sender.address).chain([winner]));
    let is_decisive =
        |voter| !is_quorum(servers.configuration(before), |other| other != voter && votes.contains(&other));

    (1..number).find_map(|crash| {
        let Event::Crash { node: voter, during: Some(_) } = *path.event(crash) else { return None };
        let old = servers.look(path.after(crash - 1), voter)?;
        let restarted = (crash..number).find_map(|at| servers.at(at, voter))?;
        let is_carried = old.current_term() < term && old.voted_for() == Some(winner) && has_vote(restarted);

        // The handler may have meant to give that vote.
        let finished = path.received(crash).and_then(|(request, _)| old.receive(request));
        let is_meant = finished.is_some_and(|(finished, _)| has_vote(&*finished));
        if !is_carried || is_meant || !is_decisive(voter) || log_end(restarted)? <= log_end(before)? {
            return None;
        }

        let reason = format!(
            "{voter} crashed when it had persisted term {term} with its vote of term {}; after its restart it repeats that vote for \
             {winner}, whose log is behind its own (Figure 2, §5.4.1)",
            old.current_term()
        );
        Some(Breach::at(crash, reason))
    })
}

/// Blames the step since which a server that crashes would have lost something.
pub(super) fn crash_loses_nothing<N: TestNode + Inspect>(group: &Group<N>) -> Rule {
    let group = group.clone();
    Rule::new("term, vote and log survive a restart", move |path, number| {
        let Event::Crash { node: server, during: None } = *path.event(number) else { return None };
        let loss = |number: usize| {
            let view = path.after(number);
            Some((number, lost(view.node::<N>(server)?, &group.restarted(server, view.durable(server))?)?))
        };
        let (first, (_, now, later)) = path.events_at(server, number - 1).rev().map_while(loss).last()?;
        let reason =
            format!("after this step {server} {now}, but after a restart it would {later} (Figure 2)");
        Some(Breach::at(first, reason))
    })
}
