//! The properties that tests assert, in terms of the inspection interface.
//!
//! They compare servers as if each knew all that its group has decided, so they are for groups of one server. They skip one that
//! [is behind](Inspect::is_behind).

mod obstacles;
mod progress;
mod rules;
mod situations;

use std::collections::{BTreeMap, BTreeSet};

use clientserver::{KvCommand, KvResponse};
use framework::linearizability::{ApplicationSpecification, Monitor};
use framework::testing::{Outcome, Predicate};
use framework::{Address, Application, Node};
use serde::{Deserialize, Serialize};
use shardgroup::{StoreCommand, StoreResponse};
use shardmaster::{SHARDS, shard_of};

use crate::inspect::Inspect;

pub(crate) use obstacles::obstacles;
pub use progress::{guidance, layout_guidance};
pub use rules::rules;

/// A server's group has begun the configuration with this number, or a later one, and serves these shards and no others.
pub fn serves_exactly<S: Node + Inspect>(
    server: Address,
    number: u64,
    shards: impl IntoIterator<Item = u16>,
) -> Predicate {
    let shards: BTreeSet<u16> = shards.into_iter().collect();
    let listed = list(&shards);
    Predicate::new(format!("{server} serves {listed} in configuration {number}"), move |view| {
        let Some(node) = view.node::<S>(server) else {
            return Outcome::fails(format!("{server} is down"));
        };
        if node.configuration() < number {
            return Outcome::fails(format!("{server} is in configuration {}", node.configuration()));
        }
        let served: BTreeSet<u16> = (1..=SHARDS).filter(|shard| node.serves(*shard)).collect();
        if served == shards {
            return Outcome::holds();
        }
        Outcome::fails(format!("{server} serves {}", list(&served)))
    })
}

fn list(shards: &BTreeSet<u16>) -> String {
    match shards.len() {
        0 => "no shard".to_owned(),
        1 => format!("shard {}", shards.first().copied().unwrap_or_default()),
        _ => format!("the shards {}", shards.iter().map(u16::to_string).collect::<Vec<_>>().join(" ")),
    }
}

/// A server's group serves a shard.
pub fn serves<S: Node + Inspect>(server: Address, shard: u16) -> Predicate {
    Predicate::new(format!("{server} serves shard {shard}"), move |view| match view.node::<S>(server) {
        Some(node) if node.serves(shard) => Outcome::holds(),
        Some(node) => Outcome::fails(format!("{server} does not, in configuration {}", node.configuration())),
        None => Outcome::fails(format!("{server} is down")),
    })
}

/// No two groups serve the same shard.
pub fn one_group_serves_a_shard<S: Node + Inspect>() -> Predicate {
    Predicate::new("at most one group serves each shard", |view| {
        let mut owners: BTreeMap<u16, Address> = BTreeMap::new();
        for (address, node) in view.nodes::<S>().filter(|(_, node)| !node.is_behind()) {
            for shard in (1..=SHARDS).filter(|shard| node.serves(*shard)) {
                if let Some(other) = owners.insert(shard, address) {
                    return Outcome::fails(format!("{other} and {address} both serve shard {shard}"));
                }
            }
        }
        Outcome::holds()
    })
}

/// The group that serves a shard has executed every append to its keys that a client has the result of. It looks at the group as soon as
/// it has the shard, before a client notices that something was lost.
///
/// Only keys to which all clients append are judged: their values begin with every result.
pub fn finished_appends_move_along<S: Node + Inspect>() -> Predicate {
    Predicate::new("a moved shard contains every completed append", |view| {
        let mut results: BTreeMap<String, (String, Address)> = BTreeMap::new();
        let mut put: BTreeSet<String> = BTreeSet::new();
        for worker in view.workers() {
            let given = worker.results::<KvResponse>().unwrap_or_default();
            for i in 0..worker.sent_count() {
                match (worker.command::<KvCommand>(i), given.get(i)) {
                    (Some(KvCommand::Put { key, .. }), _) => drop(put.insert(key)),
                    (Some(KvCommand::Append { key, .. }), Some(KvResponse::AppendResult { value })) => {
                        let longest = results.entry(key).or_insert_with(|| (String::new(), worker.address()));
                        if value.len() > longest.0.len() {
                            *longest = (value.clone(), worker.address());
                        }
                    }
                    _ => {}
                }
            }
        }
        for (key, (result, client)) in results.iter().filter(|(key, _)| !put.contains(*key)) {
            let shard = shard_of(key, SHARDS);
            for (address, node) in
                view.nodes::<S>().filter(|(_, node)| node.serves(shard) && !node.is_behind())
            {
                let value = node.value(key).unwrap_or_default();
                if !value.starts_with(result) {
                    return Outcome::fails(format!(
                        "{client} got `{result}` for an append to `{key}`, but {address}, which serves its shard {shard} now, has \
                         `{value}`"
                    ));
                }
            }
        }
        Outcome::holds()
    })
}

/// One store that has all keys and executes one command at a time.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct WholeStore(clientserver::KvStore);

impl Application for WholeStore {
    type Command = StoreCommand;
    type Response = StoreResponse;

    fn execute(&mut self, command: &StoreCommand) -> StoreResponse {
        command.execute(&mut self.0)
    }
}

/// The specification of the sharded store: [`WholeStore`]. Transactions join all keys, so it is not checked key by key.
pub fn store_specification() -> ApplicationSpecification<WholeStore> {
    ApplicationSpecification::new(WholeStore::default()).reading(|command| {
        matches!(command, StoreCommand::MultiGet { .. } | StoreCommand::Single(KvCommand::Get { .. }))
    })
}

/// The results of all clients are those of one store that executes their commands, transactions too, one at a time, each at a moment
/// while its client waits.
pub fn transactions_linearizable() -> Monitor {
    Monitor::linearizable(store_specification()).named("transactions are strictly serializable")
}
// BEGIN INSTRUCTOR ONLY

#[cfg(test)]
mod tests {
    use framework::Context;
    use framework::testing::System;
    use search::State;

    use super::*;

    /// Serves every shard.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Greedy {
        is_behind: bool,
    }

    impl Node for Greedy {
        type Message = ();
        type Timer = ();

        fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
    }

    impl Inspect for Greedy {
        fn configuration(&self) -> u64 {
            1
        }
        fn serves(&self, _: u16) -> bool {
            true
        }
        fn value(&self, _: &str) -> Option<String> {
            None
        }
        fn awaits_command(&self) -> bool {
            false
        }
        fn is_leader(&self) -> Option<bool> {
            None
        }
        fn last_executed(&self) -> Option<u64> {
            None
        }
        fn is_behind(&self) -> bool {
            self.is_behind
        }
    }

    #[test]
    fn a_server_that_is_behind_does_not_speak_for_its_group() {
        for is_behind in [false, true] {
            let mut system = System::new();
            system.add(Address::server(11), Greedy { is_behind }).unwrap();
            system.add(Address::server(21), Greedy { is_behind: false }).unwrap();
            let state = State::initial(&system).unwrap();
            assert_eq!(one_group_serves_a_shard::<Greedy>().check(&state.view()).is_ok(), is_behind);
        }
    }
}
// END INSTRUCTOR ONLY
