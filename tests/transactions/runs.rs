//! Runs in simulated time: transactions on keys of one group and of several ones, while shards move and messages are lost.

use std::collections::BTreeMap;
use std::time::Duration;

use framework::Address;
use runner::{Network, Scope};
use shardedstore::predicates::store_specification;
use shardedstore::{Design, MasterCommand, SHARDS, StoreCommand, StoreParser, StoreResponse, StoreWorkload};
use shardkit::{Cluster, SOON};
use testkit::{Failed, Part, RunTest, Test, check};

use super::{add, commands, expecting};

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    let part = add(
        part.section("Transactions"),
        [
            Test::run(1, "single_group", "Transactions on keys of one group have correct results", t01::<D>)
                .points(5),
            Test::run(2, "two_groups", "Transactions on keys of two groups have correct results", t02::<D>)
                .points(5),
            Test::run(
                3,
                "groups_cut_off",
                "While two groups cannot talk, only transactions on keys of both have to wait",
                t03::<D>,
            )
            .points(10),
            Test::run(4, "isolation", "No client sees a partial transaction", t04::<D>).points(10),
        ],
    );
    add(
        part.section("Many of them"),
        [
            Test::run(5, "repeated", "No client waits long for its transactions", t05::<D>).points(20),
            Test::unreliable(6, "repeated", "No client waits long, although messages are lost", t06::<D>)
                .points(20),
            Test::unreliable(
                7,
                "repeated_movement",
                "No client waits long while shards move and messages are lost, and all finish when leaders change",
                t07::<D>,
            )
            .points(20),
        ],
    )
}

/// The time between the transactions of a client that never stops.
const PAUSE: Duration = Duration::from_millis(100);

const fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// Transactions on keys in the shards 1, 2 and 3.
fn mixture() -> StoreWorkload {
    expecting([
        ("MULTIPUT:a-1:x:a-2:y", "Ok"),
        ("MULTIGET:a-1:a-2:a-3", "a-1:x:a-2:y"),
        ("SWAP:a-1:a-2", "Ok"),
        ("GET:a-1", "y"),
        ("APPEND:a-2:z", "xz"),
        ("MULTIGET:a-1:a-2", "a-1:y:a-2:xz"),
        ("MULTIPUT:a-3:u:b-3:v", "Ok"),
        ("SWAP:b-3:a-1", "Ok"),
        ("MULTIGET:a-1:a-2:a-3:b-3", "a-1:v:a-2:xz:a-3:u:b-3:y"),
    ])
}

fn add_client<D: Design>(
    cluster: &mut Cluster<D>,
    number: u16,
    workload: StoreWorkload,
) -> Result<(), Failed> {
    let client = cluster.client();
    Ok(cluster.run.add_client(Address::client(number), client, workload)?)
}

fn t01<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = Cluster::<D>::joined(test, 1, Network::reliable)?;
    add_client(&mut cluster, 1, mixture())?;
    cluster.run.wait_for_clients(SOON)?;
    Ok(())
}

/// A run of two groups, in which shard 1 belongs to the first one, and shard 2 to the second one.
fn divided<D: Design>(test: &mut RunTest) -> Result<Cluster<D>, Failed> {
    let mut cluster = Cluster::<D>::joined(test, 2, Network::reliable)?;
    for shard in [1, 2] {
        // Refused if it is there already.
        cluster.command(MasterCommand::Move { shard, group: shard })?;
    }
    cluster.settle()?;
    Ok(cluster)
}

fn t02<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = divided::<D>(test)?;
    add_client(&mut cluster, 1, mixture())?;
    cluster.run.wait_for_clients(SOON)?;
    Ok(())
}

fn t03<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = divided::<D>(test)?;
    let client = cluster.client();
    let client = cluster.run.add_interactive(Address::client(1), client)?;
    let multi_put = |keys: [String; 2]| StoreCommand::MultiPut {
        values: keys.into_iter().map(|key| (key, "v".to_owned())).collect::<BTreeMap<_, _>>(),
    };
    let both = |name: &str| multi_put([format!("{name}-1"), format!("{name}-2")]);
    cluster.expect(&client, both("a"), &StoreResponse::Done)?;
    // Silent groups may still hold locks, if they repeat their messages rarely.
    cluster.run.run_for(secs(10))?;
    let groups = [1, 2].map(|group| cluster.layout.group(group));
    cluster.run.network(|network| network.split(groups.iter().map(Vec::as_slice)));
    let configuration = cluster.configuration()?;
    for group in [1, 2] {
        let mut shards = configuration.shards_of(group);
        let keys = [shards.next(), shards.next()].map(|shard| format!("b-{}", shard.unwrap_or(group)));
        cluster.expect(&client, multi_put(keys), &StoreResponse::Done)?;
    }
    cluster.run.send(&client, both("c"))?;
    cluster.run.run_for(secs(5))?;
    let response = cluster.run.response(&client);
    check!(
        response.is_none(),
        "the two groups cannot talk to each other, but client1 got {response:?} for a transaction on keys of both"
    );
    cluster.run.network(Network::heal);
    cluster.settle_until(|view| view.workers().all(|client| client.result_count() == client.sent_count()))?;
    let response = cluster.run.response(&client);
    check!(
        response == Some(StoreResponse::Done),
        "the two groups can talk to each other again, but client1 has {response:?} for its transaction, expected Done"
    );
    Ok(())
}

fn t04<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = divided::<D>(test)?;
    add_client(&mut cluster, 1, commands(["MULTIPUT:a-1:%i:a-2:%i"]).repeated(50))?;
    add_client(&mut cluster, 2, commands(["MULTIGET:a-1:a-2"]).repeated(50))?;
    add_client(&mut cluster, 3, commands(["SWAP:a-1:a-2", "APPEND:a-1:x"]).repeated(25))?;
    cluster.run.wait_for_clients(SOON)?;
    cluster.run.check_linearizable(&store_specification())?;
    Ok(())
}

/// Three clients with transactions on keys of their own in all groups, without end.
fn repeated<D: Design>(
    test: &mut RunTest,
    network: fn(&mut Network) -> &mut Network,
    pause: Duration,
    moves: bool,
) -> Result<(), Failed> {
    let mut cluster = Cluster::<D>::joined(test, 3, network)?;
    cluster.settle()?;
    for client in 1..=3 {
        let keys = [client, client + 3, client + 6].map(|shard| format!("%a-{shard}"));
        let [a, b, c] = &keys;
        let workload = StoreWorkload::parse_expecting(
            StoreParser,
            [format!("MULTIPUT:{a}:v%i:{b}:v%i:{c}:v%i"), format!("MULTIGET:{a}:{b}:{c}")],
            ["Ok".to_owned(), format!("{a}:v%i-1:{b}:v%i-1:{c}:v%i-1")],
        );
        let workload = workload.expect("the texts of the suite parse").endless();
        add_client(&mut cluster, client, workload.every(pause))?;
    }
    for _ in 0..10 {
        cluster.run.run_for(secs(1))?;
        if moves {
            let (shard, group) = (cluster.draw(SHARDS), cluster.draw(3));
            // Refused if it is there already.
            cluster.command(MasterCommand::Move { shard, group })?;
        }
    }
    cluster.run.check_waits(secs(10))?;
    cluster.check_progress(4)
}

fn t05<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    // Without losses the logs grow fast, and saving them takes quadratic time.
    repeated::<D>(test, Network::reliable, 2 * PAUSE, false)
}

fn t06<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    repeated::<D>(test, Network::unreliable, PAUSE, false)
}

fn t07<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    repeated::<D>(test, Network::unreliable, PAUSE, true)?;
    churn::<D>(test)
}

/// Transactions work on the very shards that move, while leaders change.
fn churn<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = divided::<D>(test)?;
    let mut clients = Vec::new();
    for number in 1..=2 {
        clients.push(cluster.run.add_interactive(Address::client(number), cluster.client())?);
    }

    // Some messages between the groups arrive after their transaction is over.
    let [first, second] = [1, 2].map(|group| cluster.layout.group(group));
    for (from, to) in first.iter().flat_map(|a| second.iter().flat_map(move |b| [(*a, *b), (*b, *a)])) {
        cluster
            .run
            .network(|network| network.hold_back(Scope::Link(from, to), 0.1, Duration::from_millis(300)));
    }

    cluster.churn(test, &clients, |index, number| {
        let keys = [1, 2].map(|shard| format!("{}-{shard}", ["a", "b"][index]));
        if number % 2 == 0 {
            return StoreCommand::MultiGet { keys: keys.into() };
        }
        StoreCommand::MultiPut { values: keys.map(|key| (key.clone(), format!("{key}.{number}"))).into() }
    })?;
    Ok(cluster.run.check_linearizable(&store_specification())?)
}
