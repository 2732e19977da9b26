//! Finds the leader of three Raft servers, and holds it in office.

use std::thread;
use std::time::{Duration, Instant};

use deploy::Cluster;
use framework::Address;
use runner::Action;

/// Cuts all servers off from each other at a moment when one leads, and returns it. Without check-quorum it then leads until it hears
/// from another. Clients still reach all.
pub(crate) fn isolate(cluster: &mut Cluster) -> Address {
    let (servers, begun) = (cluster.plan().active(), Instant::now());
    loop {
        cluster.act(&Action::Split(servers.iter().map(|server| vec![*server]).collect())).unwrap();
        if let Some(leader) = servers
            .iter()
            .find(|server| cluster.status(**server).is_ok_and(|status| status.ready == Some(true)))
        {
            return *leader;
        }
        cluster.act(&Action::Heal).unwrap();
        assert!(begun.elapsed() < Duration::from_secs(60), "no leader within a minute");
        thread::sleep(*raft::ELECTION_TIMEOUT.end());
    }
}
