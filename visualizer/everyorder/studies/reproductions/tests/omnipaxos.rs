//! The finding in `omnipaxos` 0.2.4, on its own `MemoryStorage`. The test passes while the finding exists.

use std::collections::BTreeMap;

use omnipaxos::messages::Message;
use omnipaxos::messages::sequence_paxos::{PaxosMessage, PaxosMsg};
use omnipaxos::storage::{Entry, NoSnapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Command(u8);

impl Entry for Command {
    type Snapshot = NoSnapshot;
}

type Node = OmniPaxos<Command, MemoryStorage<Command>>;

struct Cluster(BTreeMap<u64, Node>);

impl Cluster {
    fn new() -> Self {
        let node = |pid| {
            let cluster = ClusterConfig { configuration_id: 1, nodes: vec![1, 2, 3], ..Default::default() };
            let own = ServerConfig { pid, ..Default::default() };
            (pid, cluster.build_for_server(own, MemoryStorage::default()).unwrap())
        };
        Self((1..=3).map(node).collect())
    }

    fn node(&mut self, id: u64) -> &mut Node {
        self.0.get_mut(&id).unwrap()
    }

    /// Takes the last Paxos message of a link, and loses all other output of its sender.
    fn take(&mut self, from: u64, to: u64) -> PaxosMessage<Command> {
        let mut outgoing = Vec::new();
        self.node(from).take_outgoing_messages(&mut outgoing);
        let on_link = |message| match message {
            Message::SequencePaxos(message) if message.to == to => Some(message),
            _ => None,
        };
        outgoing.into_iter().rev().find_map(on_link).unwrap()
    }

    fn deliver(&mut self, message: &PaxosMessage<Command>) {
        self.node(message.to).handle_incoming(Message::SequencePaxos(message.clone()));
    }

    /// Delivers a request and its reply, and returns the request.
    fn round_trip(&mut self, from: u64, to: u64) -> PaxosMessage<Command> {
        let request = self.take(from, to);
        self.deliver(&request);
        let reply = self.take(to, from);
        self.deliver(&reply);
        request
    }

    /// Elects a leader and decides a command, with one follower. Returns the `Prepare` and the `AcceptSync`.
    fn decide(&mut self, leader: u64, follower: u64, command: Command) -> [PaxosMessage<Command>; 2] {
        self.node(leader).try_become_leader();
        let election = [self.round_trip(leader, follower), self.round_trip(leader, follower)];
        self.node(leader).append(command).unwrap();
        self.round_trip(leader, follower);
        election
    }
}

#[test]
fn an_old_prepare_and_accept_sync_lose_a_decided_entry() {
    let mut cluster = Cluster::new();
    let [prepare, sync] = cluster.decide(1, 2, Command(1));
    assert!(matches!((&prepare.msg, &sync.msg), (PaxosMsg::Prepare(_), PaxosMsg::AcceptSync(_))));

    // The `Decide` is lost, so the next message shows a gap, and server 2 waits for a `Prepare`.
    assert!(matches!(cluster.take(1, 2).msg, PaxosMsg::Decide(_)));
    cluster.node(1).append(Command(2)).unwrap();
    let after_gap = cluster.take(1, 2);
    for message in [after_gap, prepare, sync] {
        cluster.deliver(&message);
    }

    cluster.decide(2, 3, Command(3));
    assert!(matches!(cluster.node(1).read(0), Some(LogEntry::Decided(Command(1)))));
    assert!(matches!(cluster.node(2).read(0), Some(LogEntry::Decided(Command(3)))));
}
