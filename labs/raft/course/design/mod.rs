//! Designs: the kinds of nodes that a solution has, and the systems that are built from them.

mod picture;

use std::time::Duration;

use clientserver::{KvCommand, KvResponse};
use framework::Address;
use framework::testing::{System, SystemError, TestClient, TestNode, Workload};

use crate::admin::{AdminCommand, AdminResponse};
use crate::inspect::Inspect;
use crate::options::Options;

/// A solution of the lab: it creates servers and clients.
///
/// The tests are written for any design. A student's is `raft::Handout`. Other designs are there to test that the tests accept
/// every correct solution, not only the reference.
pub trait Design: Send + Sync + 'static {
    /// Its servers.
    type Server: TestNode + Inspect;
    /// Its clients.
    type Client: TestClient<Command = KvCommand, Response = KvResponse>;

    /// Creates a server that has never run; `own` is its address. `members` are the first servers of the group; it is empty
    /// for a server that may join later.
    fn server(&self, own: Address, members: &[Address], options: &Options) -> Self::Server;

    /// Creates a client of these servers.
    fn client(&self, servers: &[Address]) -> Self::Client;

    /// Returns the lengths of its timers.
    fn timeouts(&self) -> Timeouts;
}

/// The lengths of a solution's timers that tests depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// The time after which a client sends its request again.
    pub client_retry: Duration,
    /// The shortest election timeout.
    pub election: Duration,
}

/// A solution of parts 7 and 8: its servers obey an administrator.
pub trait Reconfigurable: Design {
    /// Its administrator.
    type Admin: TestClient<Command = AdminCommand, Response = AdminResponse>;

    /// Creates an administrator of these servers: all of the system, members or not.
    fn admin(&self, servers: &[Address]) -> Self::Admin;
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
        system.add_any(*own, Box::new(design.server(*own, group, options)))?;
    }
    for own in spare {
        system.add_any(*own, Box::new(design.server(*own, &[], options)))?;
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
