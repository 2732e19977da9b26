//! The results of clients, compared with the logs.

use std::collections::BTreeSet;

use clientserver::{KvCommand, KvResponse};
use framework::testing::{Outcome, Predicate};
use framework::{Address, Node};

use crate::inspect::{EntryKind, Inspect};
use crate::predicates::Group;
use crate::predicates::quorum::is_quorum;

/// If a client has the result of a write, a majority has the write in its logs, at the same index and with the same term, so
/// that every later leader has it. (Section 8)
///
/// Reads do not count: a later part answers them without an entry. A server that has discarded the beginning of its log may
/// have had the entry there.
pub fn results_are_committed<N: Node + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("finished writes are in the logs of a majority", move |view| {
        let writes: Vec<(Address, usize)> = view
            .workers()
            .flat_map(|worker| {
                let results = worker.results::<KvResponse>().unwrap_or_default().iter().enumerate();
                results
                    .filter(|(_, r)| matches!(r, KvResponse::PutOk | KvResponse::AppendResult { .. }))
                    .map(move |(i, _)| (worker.address(), i))
            })
            .collect();
        if writes.is_empty() {
            return Outcome::holds();
        }
        let servers = group.look_at_all(view);
        let discarded: BTreeSet<Address> =
            servers.iter().filter(|(_, node)| node.first_index() > 1).map(|(server, _)| *server).collect();
        let is_hidden = |configuration| is_quorum(configuration, |server| discarded.contains(&server));
        if !discarded.is_empty()
            && (is_hidden(&group.bootstrap)
                || servers.iter().any(|(_, node)| is_hidden(group.latest_configuration(node))))
        {
            return Outcome::holds();
        }
        let mut places = BTreeSet::new();
        for (_, node) in &servers {
            for index in node.first_index()..=node.last_index() {
                let Some(entry) = node.entry(index) else { continue };
                if let EntryKind::Command(command) = entry.kind {
                    places.insert(((command.sequence, command.client), (index, entry.term)));
                }
            }
        }
        let copies = |(index, term): (u64, u64)| Group::holders(&servers, index, term);
        for (client, index) in writes {
            // The first command of a client has number 1.
            let id = (index as u64 + 1, client);
            let places = places.range((id, (0, 0))..=(id, (u64::MAX, u64::MAX))).map(|(_, place)| *place);
            // Logs that have the entry are the same up to there, so any of them shows its configuration.
            let committed = places.clone().any(|(index, term)| {
                let mut holders = servers.iter().map(|(_, node)| node);
                let holder = holders.find(|node| node.entry(index).is_some_and(|entry| entry.term == term));
                holder.is_some_and(|node| group.is_stored(&servers, node, index, term))
            });
            if !committed {
                let most = places.map(|place| copies(place).len()).max().unwrap_or(discarded.len());
                let reason = format!(
                    "{client} has the result of its command {}, but only {most} of {} servers have it in their logs",
                    index + 1,
                    servers.len()
                );
                return Outcome::fails(reason).blaming(client, format!("results[{index}]"));
            }
        }
        Outcome::holds()
    })
}

/// No log contains a read: with [`read_index`](crate::Options::read_index) every read is answered without an entry, also one
/// that comes a second time. (Part 6)
pub fn reads_make_no_entries<N: Node + Inspect>() -> Predicate {
    Predicate::for_each("reads make no entries", |server: Address, node: &N| {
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
