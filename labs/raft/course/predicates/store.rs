//! The key-value stores of the servers, compared with the logs and with each other.

use clientserver::{KvCommand, KvResponse, KvStore};
use framework::sorted::SortedMap;
use framework::testing::{Outcome, Predicate, TestNode, encode};
use framework::{Address, Application};

use crate::inspect::{EntryKind, EntryView, Inspect};

/// A store is the result of the applied entries, each command executed once and in the order of the log.
///
/// The log is replayed here, by a few lines that do not use a solution's store or session table. Servers that have
/// discarded the beginning of their log are not judged.
pub fn store_matches_log<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each("the store matches the applied log entries", |server: Address, node: &N| {
        if node.first_index() > 1 {
            return Outcome::holds();
        }
        let mut applied = (1..=node.last_applied()).filter_map(|index| node.entry(index));
        let Some(wrong) = wrong_value(&mut applied, node.store()) else { return Outcome::holds() };
        Outcome::fails(format!(
            "{server} has applied its log up to index {}, which {wrong}",
            node.last_applied()
        ))
        .blaming(server, "application")
        .blaming(server, "log")
    })
}

/// Describes the first key whose value in a store is not the result of these entries.
pub(super) fn wrong_value(
    entries: &mut dyn Iterator<Item = EntryView<'_>>,
    store: &KvStore,
) -> Option<String> {
    // The value of each key that a command names.
    let mut expected: SortedMap<&str, Option<String>> = SortedMap::new();
    let mut latest: Vec<(Address, u64)> = Vec::new();
    for entry in entries {
        let EntryKind::Command(command) = entry.kind else { continue };
        let current = expected.entry(command.command.key()).or_default();
        match latest.iter_mut().find(|(client, _)| *client == command.client) {
            Some((_, sequence)) if command.sequence <= *sequence => continue,
            Some((_, sequence)) => *sequence = command.sequence,
            None => latest.push((command.client, command.sequence)),
        }
        match &command.command {
            KvCommand::Get { .. } => {}
            KvCommand::Put { value, .. } => *current = Some(value.clone()),
            KvCommand::Append { value, .. } => current.get_or_insert_default().push_str(value),
        }
    }
    let mut store = store.clone();
    expected.into_iter().find_map(|(key, expected)| {
        let found = match store.execute(&KvCommand::Get { key: key.to_owned() }) {
            KvResponse::GetResult { value } => Some(value),
            _ => None,
        };
        let text =
            |value: Option<String>| value.map_or("no value".to_owned(), |v| format!("the value `{v}`"));
        (found != expected)
            .then(|| format!("gives the key `{key}` {}, but its store has {}", text(expected), text(found)))
    })
}

/// Two servers that have applied the same number of entries have equal stores. (The effect of Figure 3, State Machine
/// Safety)
pub fn stores_agree<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each_pair("stores agree", |(a, first): (Address, &N), (b, second): (Address, &N)| {
        let applied = first.last_applied();
        if applied != second.last_applied() {
            return Outcome::holds();
        }
        match (encode(first.store()), encode(second.store())) {
            (Ok(first), Ok(second)) if first == second => Outcome::holds(),
            (Ok(_), Ok(_)) => Outcome::fails(format!(
                "{a} and {b} have both applied their logs up to index {applied}, but their stores differ"
            ))
            .blaming(a, "application")
            .blaming(b, "application"),
            (Err(error), _) | (_, Err(error)) => {
                Outcome::fails(format!("the store of {a} or {b} has no canonical bytes: {error}"))
            }
        }
    })
}
