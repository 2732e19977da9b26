//! Designs: the kinds of nodes that a solution has, and the systems that are built from them.

pub(crate) mod erased;
mod picture;

use clientserver::{KvCommand, KvResponse};
use framework::testing::{AnyNode, System, SystemError, Workload};
use framework::{Address, Client, Node};

use crate::admin::{AdminClient, AdminCommand, AdminResponse};
use crate::client::RaftClient;
use crate::inspect::Inspect;
use crate::options::Options;
use crate::server::RaftServer;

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

    /// Creates a server that has never run; `own` is its address. `members` are the first servers of the group; it is empty
    /// for a server that may join later.
    fn server(&self, own: Address, members: &[Address], options: &Options) -> Self::Server;

    /// Creates a client of these servers.
    fn client(&self, servers: &[Address]) -> Self::Client;

    /// Returns a server in the form for a system.
    #[doc(hidden)]
    fn hosted_server(server: Self::Server) -> Box<dyn AnyNode> {
        Box::new(server)
    }
}

/// A solution of parts 7 and 8: its servers obey an administrator.
pub trait Reconfigurable: Design {
    /// Its administrator.
    type Admin: Client<
            Command = AdminCommand,
            Response = AdminResponse,
            Message = <Self::Server as Node>::Message,
            Timer = <Self::Server as Node>::Timer,
        >;

    /// Creates an administrator of these servers: all of the system, members or not.
    fn admin(&self, servers: &[Address]) -> Self::Admin;
}

/// The solution in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Handout;

impl Design for Handout {
    type Server = RaftServer;
    type Client = RaftClient;

    fn server(&self, _: Address, members: &[Address], options: &Options) -> RaftServer {
        RaftServer::new(members.to_vec(), options.clone())
    }

    fn client(&self, servers: &[Address]) -> RaftClient {
        RaftClient::new(servers.to_vec())
    }
}

impl Reconfigurable for Handout {
    type Admin = AdminClient;

    fn admin(&self, servers: &[Address]) -> AdminClient {
        AdminClient::new(servers.to_vec())
    }
}

/// Returns the addresses `server1` to `serverN`.
pub fn server_addresses(count: u16) -> Vec<Address> {
    (1..=count).map(Address::server).collect()
}

/// Adds `count` servers, `server1` to `serverN`, of which the first `members` form the group; the others may join later.
/// Returns all their addresses.
///
/// # Errors
///
/// When the system already has a node with such an address.
pub fn add_servers<D: Design>(
    system: &mut System,
    design: &D,
    members: u16,
    count: u16,
    options: &Options,
) -> Result<Vec<Address>, SystemError> {
    let servers = server_addresses(count);
    let (group, spare) = servers.split_at(usize::from(members).min(servers.len()));
    system.set_picture(picture::picture::<D::Server>(group));
    for own in group {
        system.add_any(*own, D::hosted_server(design.server(*own, group, options)))?;
    }
    for own in spare {
        system.add_any(*own, D::hosted_server(design.server(*own, &[], options)))?;
    }
    Ok(servers)
}

/// Creates a system of `server1` to `serverN`, with the [options](Options) of parts 1 to 4, and of these clients.
///
/// # Errors
///
/// When two clients have the same address.
pub fn system<D: Design>(
    design: &D,
    server_count: u16,
    clients: impl IntoIterator<Item = (Address, Workload<KvCommand, KvResponse>)>,
) -> Result<System, SystemError> {
    let mut system = System::new();
    let servers = add_servers(&mut system, design, server_count, server_count, &Options::default())?;
    for (address, workload) in clients {
        system.add_client(address, design.client(&servers), workload)?;
    }
    Ok(system)
}
