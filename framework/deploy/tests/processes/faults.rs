//! The fault schedules of simulated runs, on real processes.

use std::thread;
use std::time::{Duration, Instant};

use clientserver::store_specification;
use deploy::Cluster;
use framework::Address;
use framework::testing::{Lab, LabOptions, guard};
use raft::{Design, ELECTION_TIMEOUT, server_addresses};
use runner::{Action, Nemesis, Run, Schedule, Settings};

use crate::arena::{Arena, CLIENTS, Deployed, STUCK, seed, with_clients, workers};
use crate::leaders;

const SERVERS: u16 = 3;

/// Partitions, links that are cut in one direction, pauses and crashes: the same schedule in virtual time and on processes.
pub(crate) fn are_survived<D: Design + Clone>(lab: &Deployed<D>, seconds: u64) {
    let length = Duration::from_secs(seconds);
    let nemesis = Nemesis::new((1..=SERVERS).map(Address::server)).splits().isolations().one_way_cuts();
    let nemesis = nemesis.pauses().crashes(1).every(Duration::from_millis(300)..=Duration::from_millis(1200));
    let schedule = nemesis.schedule(seed(), length);
    simulate(lab, &schedule, length);
    let mut arena = Arena::start(lab, Some(SERVERS));
    with_clients(&mut arena, &lab.design, |cluster, progress| {
        cluster.play(&schedule).unwrap();
        // The longer the timeouts, the less it counts that the machine is busy.
        for node in server_addresses(SERVERS) {
            cluster.act(&Action::ClockRate { node, rate: (1.0 / f64::from(SLOWER)).into() }).unwrap();
        }
        let mut times = [Duration::ZERO; HEALINGS].map(|_| {
            progress.wait_for(CLIENTS);
            time_to_commit_after_healing(cluster)
        });
        times.sort_unstable();
        assert!(times[HEALINGS / 2] <= 2 * SLOWER * *ELECTION_TIMEOUT.end(), "{}: {times:?}", lab.name());
        // Each failed election costs one more timeout.
        assert!(times[HEALINGS - 1] <= 4 * SLOWER * *ELECTION_TIMEOUT.end(), "{}: {times:?}", lab.name());
    });
    arena.replay(lab);
}

/// The number of partitions that heal. An election may fail, but not most of them.
const HEALINGS: usize = 5;

/// The factor by which the clocks of the servers are slower meanwhile.
const SLOWER: u32 = 3;

/// Cuts all servers off from each other, so that nothing is committed without an election afterwards, and heals that. Returns the time
/// until something is committed.
fn time_to_commit_after_healing(cluster: &mut Cluster) -> Duration {
    let servers = server_addresses(SERVERS);
    let committed = |cluster: &mut Cluster| {
        let states = servers.iter().filter_map(|server| cluster.status(*server).ok());
        let fields = states.flat_map(|state| state.fields).filter(|(field, _)| field == "committed");
        fields.map(|(_, value)| value.parse::<u64>().unwrap()).max().unwrap_or_default()
    };
    cluster.act(&Action::Split(servers.iter().map(|server| vec![*server]).collect())).unwrap();
    thread::sleep(2 * SLOWER * *ELECTION_TIMEOUT.end());
    let before = committed(cluster);
    cluster.act(&Action::Heal).unwrap();
    let healed = Instant::now();
    while committed(cluster) <= before {
        assert!(healed.elapsed() < STUCK, "nothing was committed within {STUCK:?} after a partition");
        thread::sleep(Duration::from_millis(5));
    }
    healed.elapsed()
}

/// In virtual time clients get responses again within two election timeouts, whatever else the machine does.
fn simulate<D: Design>(lab: &Deployed<D>, schedule: &Schedule, length: Duration) {
    let options = LabOptions { servers: Some(SERVERS), ..LabOptions::default() };
    let mut system = lab.scenario(&options).unwrap().system;
    for (number, worker) in (1..).zip(workers(&lab.design, SERVERS)) {
        system.add_any(Address::client(number), worker).unwrap();
    }
    let mut run = Run::new(&system, Settings::simulated(seed()).schedule(schedule.clone())).unwrap();
    let limit = length + 2 * *ELECTION_TIMEOUT.end();
    run.run_for(limit).unwrap();
    run.check_linearizable(&store_specification()).unwrap();
    let resumed =
        run.operations().iter().any(|operation| operation.returned_at().is_some_and(|at| at > length));
    assert!(resumed, "{}: no response from {length:?} to {limit:?} of the simulated run", lab.name());
}

/// A leader that answers too early is found out: what it acknowledged while it was cut off is lost.
pub(crate) fn reveal_a_leader_that_answers_early() {
    let lab = Deployed::new("early", crate::EARLY);
    let mut arena = Arena::start(&lab, Some(SERVERS));

    let broken = guard::catch(|| {
        with_clients(&mut arena, &lab.design, |cluster, progress| {
            let leader = leaders::isolate(cluster);
            // No majority is connected, so every response is early, and is lost with the leader.
            progress.wait_for(6 * CLIENTS);
            cluster.kill(leader);
            cluster.act(&Action::Heal).unwrap();
        });
    });
    let problem = broken.unwrap_err().text;
    assert!(problem.contains("no order"), "{problem}");
}
