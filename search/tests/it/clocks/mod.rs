//! Leases and waits: protocols with known bounds, the times in traces, and the edges.

mod edges;
mod protocols;
mod times;

use std::time::Duration;

use framework::testing::{Links, System};
use framework::{Address, Drift, Node};
use search::State;

const fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// Returns the initial state of a system whose nodes are `server1`, `server2` and so on.
fn start<N: Node>(nodes: impl IntoIterator<Item = N>, links: Links, drift: Option<Drift>) -> State {
    let mut system = System::new();
    for (number, node) in (1..).zip(nodes) {
        system.add(Address::server(number), node).unwrap();
    }
    system.set_links(links);
    drift.into_iter().for_each(|drift| system.set_drift(drift));
    State::initial(&system).unwrap()
}
