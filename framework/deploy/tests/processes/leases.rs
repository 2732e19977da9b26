//! Raft with leases on real processes, whose leader is stopped for longer than its lease.

use std::env;
use std::thread;
use std::time::{Duration, Instant};

use clientserver::{KvParser, KvResponse, KvWorkload};
use deploy::{Clients, Cluster};
use framework::Address;
use framework::testing::{ClientWorker, Lab, LabOptions, Workload};
use raft::{Design, Leased, Raft};
use runner::Action;

use crate::arena::{Arena, STUCK};

fn workload(command: &str) -> KvWorkload {
    Workload::parse(KvParser, [command]).unwrap()
}

/// Starts a client that knows only these servers.
fn connect(cluster: &Cluster, servers: &[Address], workload: KvWorkload) -> Clients {
    cluster.clients(vec![Box::new(ClientWorker::new(Leased.client(servers), workload))]).unwrap()
}

/// Lets a client work until it has so many responses, or for some time.
fn work(client: &mut Clients, time: Duration, responses: usize) {
    let begun = Instant::now();
    client.run_until(|client| client.response_count() >= responses || begun.elapsed() > time).unwrap();
}

fn ask(cluster: &Cluster, servers: &[Address], command: &str) -> String {
    let mut client = connect(cluster, servers, workload(command));
    work(&mut client, STUCK, 1);
    client.names().flat_map(|name| client.results(name)).next().unwrap()
}

fn leader(cluster: &mut Cluster) -> Address {
    let (servers, begun) = (cluster.plan().active(), Instant::now());
    loop {
        let mut leads =
            |server: &Address| cluster.status(*server).is_ok_and(|status| status.ready == Some(true));
        if let [leader] = servers.iter().copied().filter(&mut leads).collect::<Vec<_>>()[..] {
            return leader;
        }
        assert!(begun.elapsed() < STUCK, "no single leader within {STUCK:?}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// The reader is connected before the stop, and its next read waits in the socket of the stopped leader. The leader hears nothing of
/// its successor, so only its clock can tell it that the lease is over.
pub(crate) fn a_stopped_leader_serves_no_stale_read() {
    let own = Raft.options().into_iter().map(|own| (own.name, own.default));
    let own = own.chain(Raft.deployed_defaults().iter().copied()).chain([("lease", "true")]);
    let own = own.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let options = LabOptions { own, ..LabOptions::default() };
    let mut arena = Arena::with_options(&Raft, options, &env::current_exe().unwrap()).started();
    let (servers, cluster) = (arena.nodes(), &mut arena.cluster);
    for value in ["1", "2", "3"] {
        ask(cluster, &servers, "PUT:k:old");
        let old = leader(cluster);
        let others: Vec<Address> = servers.iter().copied().filter(|server| *server != old).collect();
        let mut reader =
            connect(cluster, &[old], workload("GET:k").endless().every(Duration::from_millis(20)));
        // If the leadership has moved meanwhile, there is no response, and the round only tests a follower.
        work(&mut reader, Duration::from_secs(1), 3);

        cluster.act(&Action::Pause(old)).unwrap();
        for other in &others {
            cluster.act(&Action::CutLink { from: *other, to: old }).unwrap();
        }
        let before_the_write = reader.operations().list().len();
        ask(cluster, &others, &format!("PUT:k:{value}"));
        work(&mut reader, Duration::from_millis(50), usize::MAX);
        cluster.act(&Action::Resume(old)).unwrap();
        work(&mut reader, Duration::from_millis(300), usize::MAX);
        assert!(reader.response_count() <= before_the_write, "{old} was deposed, and answered a read");

        cluster.act(&Action::Heal).unwrap();
        let expected = format!("{:?}", KvResponse::GetResult { value: value.to_owned() });
        assert_eq!(ask(cluster, &servers, "GET:k"), expected);
    }
    arena.replay(&Raft);
}
