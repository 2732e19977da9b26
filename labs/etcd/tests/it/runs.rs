//! Runs in virtual time, where seconds are seconds: a lease lasts as long as its holder was promised, and ends soon after.

use std::time::Duration;

use etcd::predicates::invariants;
use etcd::{Replica, system};
use etcd_raft::{ELECTION_TIMEOUT, Handout, Options, server_addresses};
use etcd_store::{Answer, KvCommand, KvResponse, Update};
use runner::{Nemesis, Run, Settings};

use crate::designs::named::ETCD_LIKE;
use crate::support::{client, workload};

/// The time of the lease.
const TTL: Duration = Duration::from_secs(10);

/// The holder of a lease keeps it alive every three seconds for a while, and a reader looks for its key all the time, while servers
/// crash and the network falls apart. Returns whether the lease lasted until its holder no longer wanted it.
fn promises_are_kept<D: etcd::TypedDesign>(design: &D, seed: u64) -> bool
where
    D::Server: Replica,
{
    let options = Options { noop: true, pre_vote: true, check_quorum: true, ..Options::default() };
    let holder = [vec!["GRANT:7:10", "HOLD:7:k:v"], vec!["KEEP:7"; 12]].concat();
    let clients = [
        (client(1), workload(&holder).every(Duration::from_secs(3))),
        (client(2), workload(&["GET:k"]).endless().every(Duration::from_millis(500))),
    ];
    let system = system(design, 3, 3, &options, &ELECTION_TIMEOUT, clients).unwrap();
    let faults = Nemesis::new(server_addresses(3)).splits().isolations().crashes(1);
    let settings = Settings::simulated(seed)
        .invariants(invariants::<D::Server>())
        .schedule(faults.schedule(seed, Duration::from_secs(45)));
    let mut run = Run::new(&system, settings).unwrap();
    run.run_for(Duration::from_secs(90)).unwrap_or_else(|failure| panic!("{failure}"));

    let history = run.history::<KvCommand, KvResponse>().unwrap();
    let (mut promises, mut held_at) = (Vec::new(), u64::MAX);
    for operation in history.operations().iter().filter(|operation| operation.client == client(1)) {
        let Some(response) = operation.response() else { continue };
        match (&operation.command, &response.answer) {
            (KvCommand::Update { update: Update::Put(_), .. }, Answer::Put { .. }) => {
                held_at = operation.returned_at().unwrap();
            }
            // The time begins after the command was sent.
            (_, Answer::Granted { ttl: 10, .. }) => promises.push(operation.invoked_at),
            // The group had no leader for longer than the lease lasts.
            _ => {}
        }
    }
    let mut is_gone = false;
    for operation in history.operations().iter().filter(|operation| operation.client == client(2)) {
        let Some(KvResponse { answer: Answer::Range { count, .. }, .. }) = operation.response() else {
            continue;
        };
        is_gone = *count == 0;
        let returned_at = operation.returned_at().unwrap();
        let is_promised = promises.iter().any(|begun| returned_at < begun + TTL.as_nanos() as u64);
        let was_held = held_at < operation.invoked_at;
        assert!(
            !(is_gone && was_held && is_promised),
            "seed {seed}: the key was gone at {:?}, but the lease was kept alive within {TTL:?} before",
            Duration::from_nanos(returned_at)
        );
    }
    assert!(is_gone, "seed {seed}: the key outlived its lease");
    promises.len() == 13 && held_at < u64::MAX
}

#[test]
fn leases_last_as_long_as_promised() {
    let kept = |seed| [promises_are_kept(&Handout, seed), promises_are_kept(&ETCD_LIKE, seed)];
    let lasted = (0..10).flat_map(kept).filter(|lasted| *lasted).count();
    assert!(lasted >= 10, "{lasted} of 20 leases lasted");
}
