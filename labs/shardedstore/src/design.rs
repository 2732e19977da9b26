//! Designs: the kinds of nodes that a solution has, and the systems that are built from them.

use clientserver::{KvCommand, KvResponse};
use framework::testing::{ContextOf, System, SystemError, Workload};
use framework::{Address, Client, Node};
use serde::{Deserialize, Serialize};
use shardgroup::{StoreCommand, StoreResponse};
use shardmaster::{MasterCommand, MasterResponse};

use crate::client::StoreClient;
use crate::inspect::Inspect;
use crate::master_server::MasterServer;
use crate::operator::Operator;
use crate::picture::picture;
use crate::server::StoreServer;

/// The address of the operator.
pub const OPERATOR: Address = Address::named("operator");

/// Returns the address of a server of the shard master, from 1: `master1`.
pub const fn master(number: u16) -> Address {
    Address::numbered("master", number)
}

/// Returns the address of a server of a group, both from 1: `server21` is the first server of group 2.
pub const fn server(group: u16, number: u16) -> Address {
    Address::server(10 * group + number)
}

/// Returns the addresses of the servers of a group.
pub(crate) fn group_servers(group: u16, count: u16) -> Vec<Address> {
    (1..=count).map(|number| server(group, number)).collect()
}

/// Returns the group of a [`server`]; `None` for any other node.
pub(crate) fn group_of(node: Address) -> Option<u16> {
    node.number().filter(|number| Address::server(*number) == node).map(|number| number / 10)
}

/// The messages of a design.
pub type MessageOf<D> = <<D as Design>::Server as Node>::Message;

/// The timers of a design.
type TimerOf<D> = <<D as Design>::Server as Node>::Timer;

/// A solution of the lab: it creates the nodes.
///
/// The tests are written for any design. A student's is [`Handout`]. Other designs are there to test that the tests accept every
/// correct solution, not only the reference.
pub trait Design: Default + Send + Sync + 'static {
    /// Its servers of the shard master.
    type Master: Node<Message = MessageOf<Self>, Timer = TimerOf<Self>>;
    /// Its operator.
    type Operator: Client<
            Command = MasterCommand,
            Response = MasterResponse,
            Message = MessageOf<Self>,
            Timer = TimerOf<Self>,
        >;
    /// Its servers of groups.
    type Server: Node + Inspect;
    /// Its clients.
    type Client: Client<
            Command = StoreCommand,
            Response = StoreResponse,
            Message = MessageOf<Self>,
            Timer = TimerOf<Self>,
        >;

    /// Creates a server of the shard master that has never run.
    fn master(&self, masters: &[Address]) -> Self::Master;
    /// Creates an operator.
    fn operator(&self, masters: &[Address]) -> Self::Operator;
    /// Creates a server of a group that has never run.
    fn server(&self, group: u16, servers: &[Address], masters: &[Address]) -> Self::Server;
    /// Creates a client.
    fn client(&self, masters: &[Address]) -> Self::Client;
}

/// The solution in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Handout;

impl Design for Handout {
    type Master = MasterServer;
    type Operator = Operator;
    type Server = StoreServer;
    type Client = StoreClient;

    fn master(&self, masters: &[Address]) -> MasterServer {
        MasterServer::new(masters.to_vec())
    }

    fn operator(&self, masters: &[Address]) -> Operator {
        Operator::new(masters.to_vec())
    }

    fn server(&self, group: u16, servers: &[Address], masters: &[Address]) -> StoreServer {
        StoreServer::new(group, servers.to_vec(), masters.to_vec())
    }

    fn client(&self, masters: &[Address]) -> StoreClient {
        StoreClient::new(masters.to_vec())
    }
}

/// The numbers of servers in a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    /// The number of groups.
    pub groups: u16,
    /// The number of servers in each group, and of those of the shard master.
    pub servers: u16,
}

impl Layout {
    /// Returns the servers of the shard master.
    pub fn masters(self) -> Vec<Address> {
        (1..=self.servers).map(master).collect()
    }

    /// Returns the servers of a group.
    pub fn group(self, group: u16) -> Vec<Address> {
        group_servers(group, self.servers)
    }

    /// Returns the command with which a group joins.
    pub fn join(self, group: u16) -> MasterCommand {
        MasterCommand::Join { group, servers: self.group(group) }
    }
}

/// Creates a system of the shard master and of groups that have not joined yet.
///
/// # Errors
///
/// When two servers have the same address: there are at most nine in a group.
pub fn system<D: Design>(design: &D, layout: Layout) -> Result<System, SystemError> {
    let mut system = System::new();
    system.set_picture(picture::<D::Server>());
    let masters = layout.masters();
    for master in &masters {
        system.add(*master, design.master(&masters))?;
    }
    for group in 1..=layout.groups {
        let servers = layout.group(group);
        for server in &servers {
            system.add(*server, design.server(group, &servers, &masters))?;
        }
    }
    Ok(system)
}

/// A client that takes the commands of lab 1, so that its workloads and its checks of results can be used.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct SingleKeys<C: Client<Command = StoreCommand, Response = StoreResponse>>(pub C);

impl<C: Client<Command = StoreCommand, Response = StoreResponse>> Client for SingleKeys<C> {
    type Command = KvCommand;
    type Response = KvResponse;

    fn send_command(&mut self, command: KvCommand, ctx: &mut ContextOf<C>) {
        self.0.send_command(StoreCommand::Single(command), ctx);
    }

    fn response(&self) -> Option<KvResponse> {
        match self.0.response()? {
            StoreResponse::Single(response) => Some(response),
            other => panic!("a command on a single key has the response {other:?}"),
        }
    }
}

impl<C: Client<Command = StoreCommand, Response = StoreResponse>> Node for SingleKeys<C> {
    type Message = C::Message;
    type Timer = C::Timer;

    fn init(&mut self, ctx: &mut ContextOf<C>) {
        self.0.init(ctx);
    }

    fn on_message(&mut self, from: Address, message: C::Message, ctx: &mut ContextOf<C>) {
        self.0.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: C::Timer, ctx: &mut ContextOf<C>) {
        self.0.on_timer(timer, ctx);
    }
}

/// Returns a workload of the operator in which these groups join.
pub fn joins(
    layout: Layout,
    groups: impl IntoIterator<Item = u16>,
) -> Workload<MasterCommand, MasterResponse> {
    Workload::expecting(groups.into_iter().map(|group| (layout.join(group), MasterResponse::Ok)))
}
