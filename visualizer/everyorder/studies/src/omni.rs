//! The study of `omnipaxos`, on its own memory storage. Its fields are private, so identity is the input history.

use everyorder::foreign::{Foreign, Host, Identity, Outputs};
use framework::Address;
use framework::testing::{Action, Guidance, Links, Outcome, Predicate, Shape, System, SystemError};
use omnipaxos::messages::Message;
use omnipaxos::storage::{Entry, NoSnapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use search::Settings;
use serde::{Deserialize, Serialize};

use crate::scenario::{Scenario, some_node};

const SERVERS: [u64; 3] = [1, 2, 3];

/// A unique command: its proposer, and a sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Command(u64, u8);

impl Entry for Command {
    type Snapshot = NoSnapshot;
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Call {
    Tick,
    TryBecomeLeader,
    Append,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Replica {
    leads: bool,
    /// Whether it is in the accept phase.
    accepting: bool,
    /// The number and the owner of the promised ballot.
    promise: (u32, u64),
    log: Vec<Command>,
    decided: usize,
}

#[derive(Debug)]
struct Server {
    id: u64,
    /// Whether leaders are elected by ticks. Otherwise heartbeats are lost, since only a tick reads them.
    ticks: bool,
}

struct Live {
    paxos: OmniPaxos<Command, MemoryStorage<Command>>,
    appended: u8,
}

impl Server {
    fn flush(&self, live: &mut Live, out: &mut Outputs<Self>) {
        let mut outgoing = Vec::new();
        live.paxos.take_outgoing_messages(&mut outgoing);
        for message in outgoing {
            if self.ticks || matches!(message, Message::SequencePaxos(_)) {
                out.send(Address::server(message.get_receiver() as u16), message);
            }
        }
    }
}

impl Foreign for Server {
    type Live = Live;
    type View = Replica;
    type Message = Message<Command>;
    type Timer = Call;
    type Disk = ();

    fn start(&self, _: Option<()>, out: &mut Outputs<Self>) -> Live {
        let cluster =
            ClusterConfig { configuration_id: 1, nodes: SERVERS.into(), ..ClusterConfig::default() };
        // The buffer's size is only a capacity, which every replay would allocate.
        let own = ServerConfig {
            pid: self.id,
            election_tick_timeout: 1,
            buffer_size: 4,
            ..ServerConfig::default()
        };
        let paxos =
            cluster.build_for_server(own, MemoryStorage::default()).expect("the configuration is valid");
        let mut live = Live { paxos, appended: 0 };
        self.flush(&mut live, out);
        live
    }

    fn on_message(&self, live: &mut Live, _: Address, message: &Self::Message, out: &mut Outputs<Self>) {
        live.paxos.handle_incoming(message.clone());
        self.flush(live, out);
    }

    fn on_timer(&self, live: &mut Live, call: &Call, out: &mut Outputs<Self>) {
        match call {
            Call::Tick => live.paxos.tick(),
            Call::TryBecomeLeader => live.paxos.try_become_leader(),
            Call::Append => {
                live.appended += 1;
                live.paxos.append(Command(self.id, live.appended)).expect("no reconfiguration is pending");
            }
        }
        self.flush(live, out);
    }

    /// The library is deterministic by itself.
    fn wants_isolation(&self) -> bool {
        false
    }

    fn view(&self, Live { paxos, .. }: &Live) -> Replica {
        let command = |index| match paxos.read(index)? {
            LogEntry::Decided(command) | LogEntry::Undecided(command) => Some(command),
            _ => None,
        };
        let ((leader, accepting), promise) =
            (paxos.get_current_leader().unwrap_or_default(), paxos.get_promise());
        Replica {
            leads: leader == self.id,
            accepting,
            promise: (promise.n, promise.pid),
            log: (0..paxos.get_accepted_idx()).map_while(command).collect(),
            decided: paxos.get_decided_idx(),
        }
    }
}

fn system(host: &Host, ticks: bool) -> Result<System, SystemError> {
    let mut system = System::new();
    for id in SERVERS {
        host.add(&mut system, Address::server(id as u16), Server { id, ticks })?;
    }
    system.add_action(
        Action::new(Call::Append).when(|node: &Replica| node.leads && node.accepting).budget_per_node(2),
    )?;
    system.add_action(if ticks {
        Action::new(Call::Tick).budget_per_node(6)
    } else {
        Action::new(Call::TryBecomeLeader).when(|node: &Replica| !node.leads).budget_per_node(2)
    })?;
    Ok(system)
}

fn agreement((a, x): (Address, &Replica), (b, y): (Address, &Replica)) -> Outcome {
    match x.log.iter().take(x.decided).zip(y.log.iter().take(y.decided)).position(|(x, y)| x != y) {
        None => Outcome::holds(),
        Some(i) => Outcome::fails(format!("at index {i}, {a} decided {:?} and {b} {:?}", x.log[i], y.log[i]))
            .blaming(a, "log")
            .blaming(b, "log"),
    }
}

fn shape(node: &Replica, shape: &mut Shape) {
    shape.fact(node.leads).fact(node.accepting).fact(node.log.len() as u64).fact(node.decided as u64);
    shape.counter(u64::from(node.promise.0) << 8 | node.promise.1);
}

pub fn scenarios() -> Vec<Scenario> {
    let scenario = |name, about, ticks, findings| Scenario {
        name,
        about,
        findings,
        goal: some_node("two entries are decided", |node: &Replica| node.decided >= 2),
        links: Links::Duplicating,
        identity: Identity::History,
        build: Box::new(move |host| system(host, ticks)),
        settings: Settings::default().invariant(Predicate::for_each_pair("decided entries agree", agreement)),
        guidance: Guidance::default().abstracting(shape),
    };
    vec![
        scenario("takeover", "leaders come from `try_become_leader`", false, &["decided entries agree"]),
        scenario("election", "leaders come from ballot leader election", true, &["decided entries agree"]),
    ]
}
