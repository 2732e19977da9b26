//! Divides the file descriptors of a node, so that no client can take those that its disk and its peers need.

use crate::plan::Plan;

/// The descriptors for the disk and the peer port in a cluster of three, as in etcd. They include [`CLIENTS_MIN`] connections.
const RESERVED: u64 = 150;
const PER_NODE: u64 = 25;
const PER_CONNECTION: u64 = 3;

/// The connections of clients to the peer port: one for this many descriptors, within these bounds.
const FILES_PER_CLIENT: u64 = 32;
const CLIENTS_MIN: u64 = 8;
const CLIENTS_MAX: u64 = 1024;

/// Raises the limit of open files as far as allowed, and returns it.
fn files() -> u64 {
    host::os::files::raise_open_limit().unwrap_or(u64::MAX).min(1 << 20)
}

/// Returns the number of connections that clients may have to the peer port.
pub(crate) fn client_connections() -> u64 {
    (files() / FILES_PER_CLIENT).clamp(CLIENTS_MIN, CLIENTS_MAX)
}

/// Returns the number of descriptors that are left for a gateway.
pub(crate) fn for_gateway(plan: &Plan) -> usize {
    let further_nodes = PER_NODE * plan.active().len().saturating_sub(3) as u64;
    let further_clients = PER_CONNECTION * (client_connections() - CLIENTS_MIN);
    // With TLS, each connection of a peer also has a socket pair and an event loop.
    let factor = if plan.peer_certificates.is_some() { 3 } else { 1 };
    let (files, reserved) = (files(), factor * (RESERVED + further_nodes + further_clients));
    if files <= reserved {
        tracing::warn!(
            "{files} open files are too few, since disk and peers may need {reserved}; raise `ulimit -n`"
        );
    }
    usize::try_from(files.saturating_sub(reserved).max(files / 16)).expect("it is at most 2^20")
}
