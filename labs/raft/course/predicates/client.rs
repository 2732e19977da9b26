//! The results of clients, compared with the logs.

use clientserver::{KvCommand, KvResponse};
use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode};

use crate::inspect::{EntryKind, EntryView, Inspect};
use crate::predicates::quorum::{is_majority, is_quorum};
use crate::predicates::{Group, Seen};

/// If a client has the result of a write, a majority has the write in its logs, at the same index and with the same term, so
/// that every later leader has it. (Section 8)
///
/// Reads do not count: a later part answers them without an entry. A server that has discarded the beginning of its log may
/// have had the entry there.
pub fn results_are_committed<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("acknowledged writes are stored on a majority", move |view| {
        let mut servers = None;
        for worker in view.workers() {
            let (client, mut next) = (worker.address(), 1);
            for (i, result) in worker.results::<KvResponse>().unwrap_or_default().iter().enumerate() {
                if !matches!(result, KvResponse::PutOk | KvResponse::AppendResult { .. }) {
                    continue;
                }
                let servers = servers.get_or_insert_with(|| group.look_at_all(view));
                // The first command of a client has number 1.
                match committed_at(&group, servers, (client, i as u64 + 1), next) {
                    Ok(index) => next = index + 1,
                    Err(_) if a_majority_has_discarded(&group, servers) => return Outcome::holds(),
                    Err(most) => {
                        let reason = format!(
                            "{client} has the result of its command {}, but only {most} of {} servers have it in their logs",
                            i + 1,
                            servers.len()
                        );
                        return Outcome::fails(reason).blaming(client, format!("results[{i}]"));
                    }
                }
            }
        }
        Outcome::holds()
    })
}

/// Returns an index at which a command is committed, or else the most servers that may have it at one place. The scan begins
/// at `likely`, so that one pass over the logs finds all commands of a client.
fn committed_at<N: TestNode + Inspect>(
    group: &Group<N>,
    servers: &[(Address, Seen<'_, N>)],
    (client, sequence): (Address, u64),
    likely: u64,
) -> Result<u64, usize> {
    let (mut first, mut last, mut most) = (u64::MAX, 0, None);
    for (_, node) in servers {
        (first, last) = (first.min(node.first_index()), last.max(node.last_index()));
    }
    for index in (likely.max(first)..=last).chain(first..likely) {
        let mut judged = Vec::new();
        for (_, node) in servers {
            if index < node.first_index() || index > node.last_index() {
                continue;
            }
            let Some(EntryView { term, kind: EntryKind::Command(command) }) = node.entry(index) else {
                continue;
            };
            // Logs that have the entry are the same up to there, so the first of them shows its configuration.
            if command.sequence != sequence || command.client != client || judged.contains(&term) {
                continue;
            }
            if group.is_stored(servers, node, index, term) {
                return Ok(index);
            }
            judged.push(term);
            most = most.max(Some(Group::holders(servers, index, term).len()));
        }
    }
    Err(most.unwrap_or_else(|| servers.iter().filter(|(_, node)| node.first_index() > 1).count()))
}

/// Returns whether a write that no log shows can be committed. The newest snapshot then contains it, and a majority of that snapshot's
/// voters has it too. The members of a configuration that was appended later may still lack it.
fn a_majority_has_discarded<N: TestNode + Inspect>(
    group: &Group<N>,
    servers: &[(Address, Seen<'_, N>)],
) -> bool {
    let has_discarded =
        |address| servers.iter().any(|(server, node)| *server == address && node.first_index() > 1);
    let mut of_snapshots = servers.iter().filter_map(|(_, node)| node.snapshot()?.configuration);
    is_quorum(&group.bootstrap, has_discarded)
        || of_snapshots.any(|configuration| is_majority(&configuration.voters, has_discarded))
        || servers.iter().any(|(_, node)| is_quorum(group.latest_configuration(node), has_discarded))
}

/// No log contains a read: with [`read_index`](crate::Options::read_index) every read is answered without an entry, also one
/// that comes a second time. (Part 6)
pub fn reads_make_no_entries<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each("reads are not appended to the log", |server: Address, node: &N| {
        let read = (node.first_index()..=node.last_index()).find_map(|index| {
            let EntryKind::Command(command) = node.entry(index)?.kind else { return None };
            matches!(command.command, KvCommand::Get { .. }).then_some((index, command))
        });
        match read {
            None => Outcome::holds(),
            Some((index, command)) => Outcome::fails(format!(
                "{server} has command {} of {}, which is a read, at index {index} of its log",
                command.sequence, command.client
            ))
            .blaming(server, "log"),
        }
    })
}
