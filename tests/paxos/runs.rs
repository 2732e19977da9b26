//! Runs in simulated time: progress with servers cut off, its cost, and the results of clients.

use std::time::Duration;

use clientserver::{
    Appends, KvCommand, KvWorkload, append_different_key_workload, append_same_key_workload,
    different_keys_infinite_workload, simple_workload,
};
use framework::Address;
use framework::testing::predicate::{clients_done, results_ok};
use paxos::predicates::with_standstill;
use paxos::{Design, Inspect};
use paxoskit::{Setup, agree};
use runner::{Check, Nemesis, Network, Run};
use storekit::{C1, LONG, Talk, linearizable, without};
use testkit::{Failed, RunTest, check};

const fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// Runs servers and clients until all clients are done, and checks the results that their workloads expect.
fn until_done<D: Design + Default>(
    test: &mut RunTest,
    servers: u16,
    workloads: Vec<KvWorkload>,
    network: fn(&mut Network) -> &mut Network,
) -> Result<Run, Failed> {
    let check =
        if workloads.len() == 1 { Check::EveryEvent } else { Check::Every(Duration::from_millis(100)) };
    let setup = Setup::<D>::new(servers, workloads)?;
    let settings = test.simulated().invariant(results_ok()).check(check).network(network);
    let mut run = setup.run(test, settings)?;
    run.wait_for(&with_standstill::<D::Server>(clients_done()), LONG)?;
    Ok(run)
}

pub(crate) fn client_waits<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 3, 1, Network::reliable)?;
    let servers = talk.servers.clone();
    // The client reaches every server, but no server reaches another.
    talk.run.network(|network| network.split(servers.chunks(1)));
    talk.append_without_answer(1, "a", "no server reaches another")?;
    talk.heal();
    talk.run.wait_for(&with_standstill::<D::Server>(clients_done()), LONG)?;
    talk.expect(1, "a")
}

pub(crate) fn simple_operations<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    until_done::<D>(test, 3, vec![simple_workload()], Network::reliable).map(drop)
}

pub(crate) fn no_partition<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 5, 2, Network::reliable)?;
    talk.append(1, "a")?;
    talk.append(2, "b")?;
    talk.expect(1, "ab")?;
    let servers = talk.servers.clone();
    agree::<D>(&mut talk, &servers, 1)
}

pub(crate) fn progress_in_majority<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 5, 1, Network::reliable)?;
    // Whichever server leads, it is soon cut off. In the end, every server has led, or could have.
    let mut expected = String::new();
    for round in 0..15 {
        let cut = [round, round + 1].map(|index| talk.servers[index % 5]);
        talk.cut(&cut);
        talk.append(1, "a")?;
        expected += "a";
        talk.pass(Duration::from_millis(500))?;
        talk.heal();
    }
    talk.expect(1, &expected)
}

/// The servers with these numbers, and these clients, cut off from all others.
fn split<C: framework::testing::TestClient>(talk: &mut Talk<C>, servers: &[u16], clients: &[u16]) {
    let cut: Vec<Address> = servers.iter().copied().map(Address::server).collect();
    let rest = without(&talk.servers, &cut);
    let inside: Vec<Address> = clients.iter().copied().map(Address::client).collect();
    let outside =
        talk.clients.iter().map(|client| client.address()).filter(|client| !inside.contains(client));
    let groups = [[cut, inside.clone()].concat(), rest.into_iter().chain(outside).collect()];
    talk.run.network(|network| network.split(groups.iter().map(Vec::as_slice)));
}

pub(crate) fn no_progress_in_minority<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 5, 3, Network::reliable)?;
    talk.append(1, "a")?;
    split(&mut talk, &[1, 2], &[2]);
    talk.append_without_answer(2, "x", "only two of five servers are connected to client2")?;
    talk.append(1, "b")?;
    split(&mut talk, &[4, 5], &[3]);
    talk.append_without_answer(3, "y", "only two of five servers are connected to client3")?;
    talk.append(1, "c")
}

pub(crate) fn progress_after_heal<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 5, 3, Network::reliable)?;
    talk.append(1, "a")?;
    split(&mut talk, &[1, 2], &[2, 3]);
    talk.append_without_answer(2, "b", "only two of five servers are connected to client2")?;
    talk.append_without_answer(3, "c", "only two of five servers are connected to client3")?;
    talk.heal();
    talk.run.wait_for(&with_standstill::<D::Server>(clients_done()), LONG)?;
    talk.append(1, "d")?;
    let value = talk.get(2)?;
    let mut letters: Vec<char> = value.chars().collect();
    letters.sort_unstable();
    check!(
        letters == ['a', 'b', 'c', 'd'],
        "a, b, c and d should be appended once each; the value is `{value}`"
    );
    let servers = talk.servers.clone();
    agree::<D>(&mut talk, &servers, 1)
}

pub(crate) fn one_switches<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 5, 2, Network::reliable)?;
    let mut expected = String::new();
    // Server 3 is the only one that belongs to every majority.
    for round in 0..4 {
        let (cut, value) = if round % 2 == 0 { ([4, 5], "a") } else { ([1, 2], "b") };
        split(&mut talk, &cut, &[]);
        expected += value;
        talk.append(1 + round % 2, value)?;
        talk.expect(2 - round % 2, &expected)?;
    }
    Ok(())
}

pub(crate) fn many_clients<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    until_done::<D>(test, 3, vec![append_different_key_workload(20); 10], Network::reliable).map(drop)
}

fn appends<D: Design + Default>(
    test: &mut RunTest,
    network: fn(&mut Network) -> &mut Network,
) -> Result<(), Failed> {
    let run = until_done::<D>(test, 3, vec![append_same_key_workload(5); 10], network)?;
    Ok(run.check_linearizable(&Appends)?)
}

pub(crate) fn concurrent_appends<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    appends::<D>(test, Network::reliable)
}

pub(crate) fn message_count<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    const COMMANDS: u64 = 100;
    // A solution that clears no slots yet has hundreds here, too many to read after every event.
    let setup = Setup::<D>::new(5, [])?;
    let settings = test.simulated().network(Network::reliable).check(Check::AtWaits);
    let run = setup.long_run(test, settings)?;
    let mut talk = Talk::new(run, &setup.servers, 1, || D::default().client(&setup.servers))?;

    // Changing leaders also cost messages and retries, so they are ruled out first.
    talk.append(1, "a")?;
    talk.pass(secs(2))?;
    leader_stays::<D>(&mut talk)?;

    talk.append(1, "b")?;
    let (before, since) = (talk.run.traffic().total().sent, talk.run.now());
    for _ in 0..COMMANDS {
        talk.append(1, "c")?;
    }
    let sent = talk.run.traffic().total().sent - before;
    let heartbeats = u64::try_from((talk.run.now() - since).as_millis() / 50).unwrap_or(u64::MAX) * 8;
    // The limit of DSLabs.
    let most = 15 * 5 * COMMANDS + 2 * heartbeats;
    check!(sent <= most, "{COMMANDS} commands took {sent} messages; {most} are more than enough");

    let retry = D::default().client_retry();
    for _ in 0..COMMANDS {
        talk.pass(Duration::from_millis(100))?;
        let since = talk.run.now();
        talk.append(1, "d")?;
        let took = talk.run.now() - since;
        check!(
            took < retry,
            "a command took {took:?}, although no message was lost and no server was cut off; its client should have the response before \
             `CLIENT_RETRY`, {retry:?}"
        );
    }
    steady_retries::<D>(&mut talk, retry)
}

fn leader_stays<D: Design>(talk: &mut Talk<D::Client>) -> Result<(), Failed> {
    let (mut last, mut changes) = (None, 0);
    for _ in 0..200 {
        talk.pass(Duration::from_millis(100))?;
        let leader = talk.run.inspect(|view| {
            view.nodes::<D::Server>().find(|(_, node)| node.leads()).map(|(server, _)| server)
        });
        changes += u32::from(leader.is_some() && last.is_some() && leader != last);
        last = leader.or(last);
    }
    check!(
        changes <= 3,
        "the leader changed {changes} times in 20 s without a command, although no message was lost; its heartbeats should keep the others from competing"
    );
    Ok(())
}

/// The timers of quick commands are still pending when the next one waits.
fn steady_retries<D: Design>(talk: &mut Talk<D::Client>, retry: Duration) -> Result<(), Failed> {
    (0..100).try_for_each(|_| talk.append(1, "e"))?;
    talk.run.network(|network| network.network(false));
    talk.send(1, KvCommand::Get { key: "k".to_owned() })?;
    talk.pass(retry)?;
    let (before, time) = (talk.run.traffic().sent_by(C1).sent, 20 * retry);
    talk.pass(time)?;
    let sent = talk.run.traffic().sent_by(C1).sent - before;
    check!(
        sent <= 300,
        "no message arrived for {time:?}, and client1 sent {sent} requests to five servers, where 100 are enough; it should ignore the timers \
         of commands that were answered"
    );
    Ok(())
}

/// The size of a large value in bytes, and the number of such values.
const VALUE: usize = 20_000;
const VALUES: usize = 10;

pub(crate) fn garbage_collection<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 3, 1, Network::reliable)?;
    let put = |value: String| KvCommand::Put { key: "large".to_owned(), value };
    talk.append(1, "a")?;
    for _ in 0..VALUES {
        talk.ask(1, put("x".repeat(VALUE)))?;
    }
    talk.ask(1, put(String::new()))?;
    sizes::<D>(&mut talk, "all servers have executed all commands")?;
    // Commands that a server has missed must not be forgotten before it has them, or their effect.
    let last = talk.servers[2..].to_vec();
    talk.cut(&last);
    talk.append(1, "b")?;
    for _ in 0..VALUES {
        talk.ask(1, put("x".repeat(VALUE)))?;
    }
    talk.ask(1, put(String::new()))?;
    talk.heal();
    sizes::<D>(&mut talk, "the server that was cut off has all commands again")?;
    // Now its knowledge is needed.
    let first = talk.servers[..1].to_vec();
    talk.cut(&first);
    talk.append(1, "c")?;
    talk.expect(1, "abc")
}

/// Waits until all servers know all commands, and checks that none of them holds old ones.
fn sizes<D: Design + Default>(talk: &mut Talk<D::Client>, when: &str) -> Result<(), Failed> {
    let servers = talk.servers.clone();
    agree::<D>(talk, &servers, 1)?;
    // Servers may tell each other what they have executed together with further commands.
    for _ in 0..10 {
        talk.get(1)?;
        talk.pass(secs(1))?;
    }
    for server in talk.servers.clone() {
        let size = talk.run.state_size(server)?;
        let first = talk.run.inspect(|view| view.node::<D::Server>(server).map(Inspect::first_non_cleared));
        let kept = if first == Some(1) { "has cleared no slot, and " } else { "" };
        check!(
            size < VALUE,
            "{when}, and every value is short, but {server} {kept}holds {size} bytes; it has to forget old commands"
        );
    }
    Ok(())
}

pub(crate) fn unreliable_operations<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    until_done::<D>(test, 3, vec![simple_workload()], Network::unreliable).map(drop)
}

pub(crate) fn sequential_clients<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 3, 2, Network::unreliable)?;
    let mut expected = String::new();
    for round in 0..10 {
        let value = char::from(b'a' + round).to_string();
        expected += &value;
        talk.append(1, &value)?;
        talk.expect(2, &expected)?;
    }
    Ok(())
}

pub(crate) fn unreliable_many_clients<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    until_done::<D>(test, 3, vec![append_different_key_workload(20); 10], Network::unreliable).map(drop)
}

pub(crate) fn unreliable_appends<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    appends::<D>(test, Network::unreliable)
}

/// Five servers with three clients that send commands all the time, `pause` apart.
fn busy<D: Design + Default>(
    test: &mut RunTest,
    network: fn(&mut Network) -> &mut Network,
    pause: Option<Duration>,
    splits: Option<Duration>,
) -> Result<Run, Failed> {
    let setup = Setup::<D>::new(5, vec![different_keys_infinite_workload(pause); 3])?;
    let mut settings = test.simulated().network(network).invariant(results_ok()).check(Check::Every(secs(1)));
    if let Some(length) = splits {
        let nemesis = Nemesis::new(setup.servers.iter().copied()).splits().every(secs(2)..=secs(4));
        settings = settings.schedule(nemesis.schedule(test.seed(), length));
    }
    setup.long_run(test, settings)
}

/// Checks that no client waited long, and that each got some responses.
fn check_progress(run: &Run, longest: Duration) -> Result<(), Failed> {
    run.check_waits(longest)?;
    let least = run.inspect(|view| view.workers().map(|worker| worker.result_count()).min()).unwrap_or(0);
    check!(least >= 10, "in {:?} a client got {least} responses, expected at least 10", run.now());
    linearizable(run)
}

pub(crate) fn partition_and_heal<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut run = busy::<D>(test, Network::reliable, Some(Duration::from_millis(50)), None)?;
    run.run_for(secs(3))?;
    let servers: Vec<Address> = (1..=5).map(Address::server).collect();
    // One of the two groups that are cut off has the leader.
    for cut in [&servers[..2], &servers[2..4]] {
        run.network(|network| network.split([cut, &without(&servers, cut)]));
        run.run_for(secs(5))?;
        run.network(Network::heal);
        run.run_for(secs(5))?;
    }
    check_progress(&run, secs(3))
}

fn repartitions<D: Design + Default>(
    test: &mut RunTest,
    network: fn(&mut Network) -> &mut Network,
    pause: Option<Duration>,
    length: Duration,
    longest: Duration,
) -> Result<(), Failed> {
    let mut run = busy::<D>(test, network, pause, Some(length))?;
    run.run_for(length)?;
    check_progress(&run, longest)
}

pub(crate) fn constant_repartition<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    repartitions::<D>(test, Network::reliable, Some(Duration::from_millis(100)), secs(30), secs(10))
}

pub(crate) fn unreliable_repartition<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    repartitions::<D>(test, Network::unreliable, Some(Duration::from_millis(100)), secs(30), secs(20))
}

pub(crate) fn full_throughput<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    repartitions::<D>(test, Network::unreliable, None, secs(20), secs(20))
}
