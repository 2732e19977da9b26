//! Rules about the replies that clients accept.

use clientserver::KvCommand;
use framework::Address;
use framework::testing::predicate::Breach;

use super::Servers;
use crate::inspect::{EntryKind, Inspect, Role};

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

fn answer(servers: &Servers<'_, '_>, number: usize) -> Option<Answer> {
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

pub(super) fn reply_is_fresh(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Answer { client, sequence, asked, replied, .. } = answer(servers, number)?;
    let reason = format!(
        "{client} accepted for its command {sequence} a reply that was sent before that command (§8)"
    );
    (replied < asked).then(|| Breach::at(number, reason))
}

pub(super) fn write_is_committed(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Answer { client, sequence, command, server, replied, .. } = answer(servers, number)?;
    if matches!(command?, KvCommand::Get { .. }) || replied == 0 {
        return None;
    }
    // A server that crashed in that step, or a snapshot, may hide the commit.
    servers.at(replied, server)?;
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

pub(super) fn read_is_current(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let Answer { client, command, server, asked, replied, .. } = answer(servers, number)?;
    let KvCommand::Get { .. } = command? else { return None };
    let mut state = servers.at(replied, server).filter(|_| replied > 0)?;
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
    (applied < committed).then(|| Breach::at(replied, reason))
}
