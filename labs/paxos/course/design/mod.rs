//! Designs: the kinds of nodes that a solution has, and the systems that are built from them.

mod picture;

use std::time::Duration;

use clientserver::{KvCommand, KvResponse, KvWorkload};
use framework::Address;
use framework::testing::{System, SystemError, TestClient, TestNode};

use crate::inspect::Inspect;

/// A solution of the lab: it creates servers and clients.
///
/// The tests are written for any design. A student's is `paxos::Handout`. Other designs are there to test that the tests accept
/// every correct solution, not only the reference.
pub trait Design: Send + Sync + 'static {
    /// Its servers.
    type Server: TestNode + Inspect;
    /// Its clients.
    type Client: TestClient<Command = KvCommand, Response = KvResponse>;

    /// Creates a server of the group `servers` that has never run; `own` is its address.
    fn server(&self, own: Address, servers: &[Address]) -> Self::Server;

    /// Creates a client of these servers.
    fn client(&self, servers: &[Address]) -> Self::Client;

    /// Returns the time after which a client sends its request again.
    fn client_retry(&self) -> Duration;
}

/// A solution of part 3: its groups can change.
pub trait Reconfigurable: Design {
    /// Creates a server that has never run; `own` is its address. `members` are the first ones of its group; it is empty for a server
    /// that may join later. The members that the store names after slot `n` decide about slot `n + alpha`.
    fn changing(&self, own: Address, members: &[Address], alpha: u64) -> Self::Server;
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
        system.add_any(*own, Box::new(server(*own)))?;
    }
    for (address, workload) in clients {
        system.add_client(address, design.client(&servers), workload)?;
    }
    Ok((system, servers))
}
