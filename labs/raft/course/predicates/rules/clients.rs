//! Rules about the replies that clients accept.

use clientserver::KvCommand;
use framework::Address;
use framework::testing::predicate::Breach;

use super::Servers;
use super::probe::Server;
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::term_at;

/// A reply that a client has accepted.
struct Answer {
    client: Address,
    /// The number of the command, from 1.
    sequence: u64,
    /// `None` for a command of an administrator.
    command: Option<KvCommand>,
    server: Address,
    /// The events in which the client first sent the command, and the server the reply.
    asked: usize,
    replied: usize,
}

fn answer(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Answer> {
    let path = servers.path;
    let (reply, replied) = path.received(number)?;
    let worker = |number: usize| path.after(number).worker(reply.to);
    let (done, now) = (worker(number - 1)?.result_count(), worker(number)?);
    if now.result_count() <= done {
        return None;
    }
    let asked =
        (0..number).find(|number| worker(*number).is_some_and(|worker| worker.sent_count() > done))?;
    let sequence = done as u64 + 1;
    Some(Answer {
        client: reply.to,
        sequence,
        command: now.command(done),
        server: reply.from,
        asked,
        replied,
    })
}

pub(super) fn reply_is_fresh(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let Answer { client, sequence, asked, replied, .. } = answer(servers, number)?;
    if servers.path.after(number).worker(client)?.result_count() as u64 > sequence {
        let reason =
            format!("{client} has a result of its command {} before any reply to it (§8)", sequence + 1);
        return Some(Breach::at(number, reason));
    }
    let reason = format!(
        "{client} accepted for its command {sequence} a reply that was sent before that command (§8)"
    );
    (replied < asked).then(|| Breach::at(number, reason))
}

pub(super) fn write_is_committed(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let Answer { client, sequence, command, server, asked, replied } = answer(servers, number)?;
    if matches!(command?, KvCommand::Get { .. }) || replied <= asked {
        return None;
    }
    // A server that crashed in that step, or a snapshot, may hide the commit.
    // One server alone may answer without a log: part 1.
    servers.at(replied, server).filter(|state| state.last_index() > 0 || servers.addresses.len() > 1)?;
    let may_have_committed = |state: &dyn Inspect| {
        let is_command = |index| {
            matches!(state.entry(index).map(|entry| entry.kind),
                Some(EntryKind::Command(command)) if (command.client, command.sequence) == (client, sequence))
        };
        state.first_index() > 1 || (1..=state.commit_index()).any(is_command)
    };
    let reason = format!("{server} answered command {sequence} of {client} before it was committed (§5.3)");
    (!servers.past(replied).any(may_have_committed)).then(|| Breach::at(replied, reason))
}

pub(super) fn read_is_current(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let answer =
        answer(servers, number).filter(|answer| matches!(answer.command, Some(KvCommand::Get { .. })))?;
    let Answer { client, server, asked, replied, .. } = answer;
    let mut state = servers.at(replied, server).filter(|_| replied > asked)?;
    // A follower may pass on the leader's reply.
    if let Some(sender) = servers.sender(replied).filter(|_| state.role() != Role::Leader) {
        state = std::cmp::max_by_key(state, sender.state?, |state| state.last_applied());
    }
    let last_write = |other: &dyn Inspect| {
        let is_write = |index: &u64| {
            matches!(other.entry(*index).map(|entry| entry.kind),
                Some(EntryKind::Command(command)) if !matches!(command.command, KvCommand::Get { .. }))
        };
        (other.first_index()..=other.commit_index()).rfind(is_write)
    };
    let (committed, applied) = (servers.past(asked).filter_map(last_write).max()?, state.last_applied());
    let reason = format!(
        "{server} answered a read of {client} with its log applied up to index {applied}, although a write at index \
         {committed} was committed before the read began (§8)"
    );
    (applied < committed)
        .then(|| false_assurance(servers, &answer).unwrap_or_else(|| Breach::at(replied, reason)))
}

/// The step before the reply in which the leader came to trust its store for a stale read, if there is one.
fn false_assurance(servers: &Servers<'_, '_, impl Server>, answer: &Answer) -> Option<Breach> {
    let (path, &Answer { client, server, asked, replied, .. }) = (servers.path, answer);
    let leader = servers.at(replied, server).filter(|state| state.role() == Role::Leader)?;
    let term = leader.current_term();
    let counts = |at: &usize| *at > asked && (*at == replied || path.changed(*at));
    let mut steps = path.events_at(server, replied).filter(counts);
    let arrived = steps.find(|at| {
        path.received(*at).is_some_and(|(request, sent)| request.from == client && sent >= asked)
    })?;
    if term_at(leader, leader.commit_index()) != Some(term) {
        let reason = format!(
            "{server} accepted a read of {client}, and answered it in event {replied}, before it had committed an entry of its \
             term (§8)"
        );
        return Some(Breach::at(arrived, reason));
    }
    steps.find_map(|at| {
        let sender = servers.sender(at)?;
        let (from, theirs) = (sender.address, sender.state?.current_term());
        let when = if sender.number < asked {
            "before the read began".to_owned()
        } else {
            (theirs != term).then(|| format!("in term {theirs}"))?
        };
        let reason =
            format!("{server} confirmed a read of {client} with a message that {from} sent {when} (§8)");
        Some(Breach::at(at, reason))
    })
}
