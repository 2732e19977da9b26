//! Designs: the kinds of nodes that a solution has, and the systems that are built from them.

pub(crate) mod erased;
mod picture;

use clientserver::{KvCommand, KvResponse, KvWorkload};
use framework::testing::{AnyNode, System, SystemError};
use framework::{Address, Client, Node};

use crate::client::PaxosClient;
use crate::inspect::Inspect;
use crate::server::PaxosServer;

/// A solution of the lab: it creates servers and clients.
///
/// The tests are written for any design. A student's is [`Handout`]. Other designs are there to test that the tests accept
/// every correct solution, not only the reference.
pub trait Design: Send + Sync + 'static {
    /// Its servers.
    type Server: Node + Inspect;
    /// Its clients.
    type Client: Client<
            Command = KvCommand,
            Response = KvResponse,
            Message = <Self::Server as Node>::Message,
            Timer = <Self::Server as Node>::Timer,
        >;

    /// Creates a server of the group `servers` that has never run; `own` is its address.
    fn server(&self, own: Address, servers: &[Address]) -> Self::Server;

    /// Creates a client of these servers.
    fn client(&self, servers: &[Address]) -> Self::Client;

    /// Returns a server in the form for a system.
    #[doc(hidden)]
    fn hosted_server(server: Self::Server) -> Box<dyn AnyNode> {
        Box::new(server)
    }
}

/// A solution of part 3: its groups can change.
pub trait Reconfigurable: Design {
    /// Creates a server that has never run; `own` is its address. `members` are the first ones of its group; it is empty for a server
    /// that may join later. The members that the store names after slot `n` decide about slot `n + alpha`.
    fn changing(&self, own: Address, members: &[Address], alpha: u64) -> Self::Server;
}

/// The solution in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Handout;

impl Design for Handout {
    type Server = PaxosServer;
    type Client = PaxosClient;

    fn server(&self, _: Address, servers: &[Address]) -> PaxosServer {
        PaxosServer::new(servers.to_vec())
    }

    fn client(&self, servers: &[Address]) -> PaxosClient {
        PaxosClient::new(servers.to_vec())
    }
}

impl Reconfigurable for Handout {
    fn changing(&self, _: Address, members: &[Address], alpha: u64) -> PaxosServer {
        PaxosServer::changing(members.to_vec(), alpha)
    }
}

/// Creates a system of `server1` to `serverN`, and of these clients. Also returns the addresses of the servers.
///
/// # Errors
///
/// When two clients have the same address.
pub fn system<D: Design>(
    design: &D,
    server_count: u16,
    clients: impl IntoIterator<Item = (Address, KvWorkload)>,
) -> Result<(System, Vec<Address>), SystemError> {
    let servers: Vec<Address> = (1..=server_count).map(Address::server).collect();
    system_of(design, servers.clone(), |own| design.server(own, &servers), clients)
}

/// Creates a system of `server1` to `serverN`, of which the first `members` form a group that can change, and of these clients. Also
/// returns the addresses of the servers.
///
/// # Errors
///
/// When two clients have the same address.
pub fn changing_system<D: Reconfigurable>(
    design: &D,
    members: u16,
    server_count: u16,
    alpha: u64,
    clients: impl IntoIterator<Item = (Address, KvWorkload)>,
) -> Result<(System, Vec<Address>), SystemError> {
    let servers: Vec<Address> = (1..=server_count).map(Address::server).collect();
    let group = servers[..servers.len().min(members.into())].to_vec();
    let server = |own: Address| {
        let members = if group.contains(&own) { &group[..] } else { &[] };
        design.changing(own, members, alpha)
    };
    system_of(design, servers, server, clients)
}

/// Creates a system of these servers and clients.
fn system_of<D: Design>(
    design: &D,
    servers: Vec<Address>,
    server: impl Fn(Address) -> D::Server,
    clients: impl IntoIterator<Item = (Address, KvWorkload)>,
) -> Result<(System, Vec<Address>), SystemError> {
    let mut system = System::new();
    system.set_picture(picture::picture::<D::Server>());
    for own in &servers {
        system.add_any(*own, D::hosted_server(server(*own)))?;
    }
    for (address, workload) in clients {
        system.add_client(address, design.client(&servers), workload)?;
    }
    Ok((system, servers))
}
