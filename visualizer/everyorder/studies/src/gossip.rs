//! The study of `chitchat`, as async nodes. The library chooses its peers with `rand` from a `HashSet`, so it needs isolation.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use chitchat::transport::{Socket, Transport};
use chitchat::{
    Chitchat, ChitchatConfig, ChitchatHandle, ChitchatId, ChitchatMessage, Deserializable,
    FailureDetectorConfig, Serializable, spawn_chitchat,
};
use everyorder::asynchronous::{Async, Event, Io, Service};
use everyorder::foreign::{Codec, Host, Identity, Opaque};
use framework::Address;
use framework::testing::{Action, Guidance, Links, Predicate, System, SystemError};
use search::Settings;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, mpsc};

use crate::scenario::Scenario;

const MEMBERS: [u16; 3] = [1, 2, 3];

/// The member that has keys, and that the others join through.
const OWNER: u16 = 1;

/// The library names members by socket addresses. None is opened.
fn socket_address(member: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, member).into()
}

fn id(member: u16) -> ChitchatId {
    ChitchatId::new(format!("server{member}"), 0, socket_address(member))
}

/// A message in the library's own encoding.
#[derive(Clone)]
struct Datagram(Vec<u8>);

impl Datagram {
    fn message(&self) -> anyhow::Result<ChitchatMessage> {
        Deserializable::deserialize(&mut &self.0[..])
    }
}

impl Codec for Datagram {
    fn encode(&self) -> Vec<u8> {
        self.0.clone()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        Some(Self(bytes.to_vec()))
    }

    fn kind(&self) -> &'static str {
        "Datagram"
    }

    fn describe<S: SerializeStruct>(&self, fields: &mut S) -> Result<(), S::Error> {
        let text = self.message().map_or_else(|error| error.to_string(), |message| format!("{message:?}"));
        fields.serialize_field("message", &text)
    }
}

#[derive(Clone)]
struct Endpoint {
    io: Io<Member>,
    inbox: Arc<Mutex<mpsc::UnboundedReceiver<(u16, Datagram)>>>,
}

#[async_trait]
impl Transport for Endpoint {
    async fn open(&self, _: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        Ok(Box::new(self.clone()))
    }
}

#[async_trait]
impl Socket for Endpoint {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> anyhow::Result<()> {
        self.io.send(Address::server(to.port()), Opaque(Datagram(message.serialize_to_vec())));
        Ok(())
    }

    async fn recv(&mut self) -> anyhow::Result<(SocketAddr, ChitchatMessage)> {
        let (from, datagram) = self.inbox.lock().await.recv().await.context("the node is dropped")?;
        Ok((socket_address(from), datagram.message()?))
    }
}

#[derive(Debug)]
struct Member(u16);

struct Running {
    handle: ChitchatHandle,
    inbox: mpsc::UnboundedSender<(u16, Datagram)>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Call {
    Set(char),
    Delete(char),
}

/// A member's copy of the owner's state.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Replica {
    version: u64,
    /// The version up to which tombstones are collected.
    collected: u64,
    keys: BTreeMap<String, String>,
}

impl Service for Member {
    type Node = Running;
    type Request = Opaque<Datagram>;
    type Response = ();
    type Call = Call;
    type Disk = ();
    type View = Replica;

    async fn start(&self, io: Io<Self>, _: Option<()>) -> Running {
        let config = ChitchatConfig {
            chitchat_id: id(self.0),
            cluster_id: "study".to_owned(),
            listen_addr: socket_address(self.0),
            seed_nodes: vec![socket_address(OWNER).to_string()],
            gossip_interval: Duration::from_secs(1),
            marked_for_deletion_grace_period: Duration::from_secs(2),
            failure_detector_config: FailureDetectorConfig::default(),
            catchup_callback: None,
            extra_liveness_predicate: None,
        };
        let (inbox, receiver) = mpsc::unbounded_channel();
        let endpoint = Endpoint { io, inbox: Arc::new(Mutex::new(receiver)) };
        let handle = spawn_chitchat(config, Vec::new(), &endpoint).await.expect("the transport never fails");
        Running { handle, inbox }
    }

    async fn serve(node: &Running, from: Address, Opaque(datagram): Self::Request) -> Option<()> {
        node.inbox.send((from.number()?, datagram)).ok()
    }

    async fn call(node: &Running, call: Call) {
        let apply = |chitchat: &mut Chitchat| match call {
            Call::Set(key) => chitchat.self_node_state().set(key, "value"),
            Call::Delete(key) => chitchat.self_node_state().delete(&key.to_string()),
        };
        node.handle.with_chitchat(apply).await;
    }

    fn view(node: &Running) -> Replica {
        let chitchat = node.handle.chitchat();
        let chitchat = chitchat.try_lock().expect("no task waits while it holds the lock");
        chitchat.node_state(&id(OWNER)).map_or_else(Replica::default, |state| Replica {
            version: state.max_version(),
            collected: state.last_gc_version(),
            keys: state.key_values().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        })
    }
}

fn system(host: &Host, calls: &[Call]) -> Result<System, SystemError> {
    let mut system = System::new();
    for member in MEMBERS {
        host.add(&mut system, Address::server(member), Async::new(Member(member)))?;
    }
    for call in calls {
        system.add_action(Action::new(Event::Call(*call)).at([Address::server(OWNER)]).budget(1))?;
    }
    Ok(system)
}

fn scenario(name: &'static str, about: &'static str, calls: &'static [Call]) -> Scenario {
    let agree =
        Predicate::for_each_pair::<Replica>("copies of one version have the same keys", |(_, a), (_, b)| {
            ((a.version, a.collected) != (b.version, b.collected) || a.keys == b.keys).into()
        });
    let spread = Predicate::holds("every member has the last version", |view| {
        view.nodes::<Replica>().filter(|(_, copy)| copy.version == calls.len() as u64).count()
            == MEMBERS.len()
    });
    Scenario {
        name,
        about,
        findings: &[],
        goal: spread,
        links: Links::AtMostOnce,
        identity: Identity::History,
        build: Box::new(|host| system(host, calls)),
        settings: Settings::default().invariant(agree),
        guidance: Guidance::default(),
    }
}

pub fn scenarios() -> Vec<Scenario> {
    let deletes = &[Call::Set('a'), Call::Set('b'), Call::Delete('b')];
    vec![
        scenario("sets", "a member sets two keys", &[Call::Set('a'), Call::Set('b')]),
        Scenario {
            findings: &["monotonic_property_after"],
            ..scenario("deletes", "it also deletes one, and collects the tombstone", deletes)
        },
    ]
}
