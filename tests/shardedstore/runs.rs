//! Runs in simulated time: groups join and leave, shards move, servers fail, and clients must not notice.

use std::collections::BTreeSet;
use std::time::Duration;

use clientserver::{
    KvCommand, KvResponse, append_same_key_workload, different_keys_infinite_workload, simple_workload,
};
use framework::Address;
use framework::testing::{View, Workload};
use runner::Network;
use shardedstore::{Design, MasterCommand, SHARDS, master, server, shard_of};
use shardkit::{Cluster, SOON, get, put};
use storekit::linearizable;
use testkit::{Failed, Part, RunTest, Test, check};

use super::add;

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    let part = add(
        part.section("Shards move"),
        [
            Test::run(
                1,
                "single_group",
                "One group gives a client the correct response to each command",
                t01::<D>,
            )
            .points(10),
            Test::run(2, "join_and_leave", "All keys survive when groups join and leave", t02::<D>)
                .points(15),
            Test::run(
                3,
                "joining_group_takes_over",
                "A group that has joined serves its shards without the group that had them before",
                t03::<D>,
            )
            .points(15),
            Test::run(
                4,
                "single_shards_move",
                "A shard that was moved is served by its new group alone",
                t04::<D>,
            )
            .points(15),
        ],
    );
    add(
        part.section("Servers fail"),
        [
            Test::run(5, "majorities", "Groups join and leave although a server of each has failed", t05::<D>)
                .points(15),
            Test::run(6, "repeated_failures", "No client waits long while servers fail and return", t06::<D>)
                .points(20),
            Test::run(7, "repeated_movement", "No client waits long while shards move", t07::<D>).points(20),
            Test::unreliable(8, "join_and_leave", "All keys survive, although messages are lost", t08::<D>).points(20),
            Test::unreliable(
                9,
                "repeated_movement",
                "No client waits long, and each append is executed once, while shards move, leaders change and messages are lost",
                t09::<D>,
            )
            .points(30),
        ],
    )
}

const fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// The number of keys in runs in which all keys have to survive: three in each shard.
const KEYS: u16 = 3 * SHARDS;

fn t01<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = Cluster::<D>::joined(test, 1, Network::reliable)?;
    cluster.add_client(1, simple_workload())?;
    cluster.run.wait_for_clients(SOON)?;
    Ok(())
}

/// Groups join and leave, and all keys have to survive.
fn join_and_leave<D: Design>(mut cluster: Cluster<D>) -> Result<(), Failed> {
    cluster.join(1)?;
    let client = cluster.talker(1)?;
    let value = |round: u16, key: u16| format!("{round}-{key}");
    for round in 1..=2 {
        for key in 1..=KEYS {
            let command = put(&format!("key-{key}"), &value(round, key));
            cluster.expect(&client, command, &KvResponse::PutOk)?;
        }
        for group in [2, 3] {
            if round == 1 { cluster.join(group)? } else { cluster.leave(group - 1)? }
        }
        cluster.settle()?;
        for key in 1..=KEYS {
            let expected = KvResponse::GetResult { value: value(round, key) };
            cluster.expect(&client, get(&format!("key-{key}")), &expected)?;
        }
    }
    Ok(())
}

fn t02<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    join_and_leave::<D>(Cluster::new(test, 3, Network::reliable)?)
}

/// Puts a key into each shard while there is one group; then the second one joins, and these shards of the first one move, too. The
/// servers of the first group fail, and exactly the shards of the second one have to be served.
fn only_the_second<D: Design>(test: &mut RunTest, moved: usize) -> Result<(), Failed> {
    let mut cluster = Cluster::<D>::new(test, 2, Network::reliable)?;
    cluster.join(1)?;
    let client = cluster.talker(1)?;
    let key = |shard: u16| format!("key-{shard}");
    for shard in 1..=SHARDS {
        cluster.expect(&client, put(&key(shard), &shard.to_string()), &KvResponse::PutOk)?;
    }
    cluster.join(2)?;
    let of_first: Vec<u16> = cluster.configuration()?.shards_of(1).collect();
    for shard in of_first.into_iter().take(moved) {
        cluster.change(MasterCommand::Move { shard, group: 2 })?;
    }
    let configuration = cluster.configuration()?;
    cluster.settle()?;
    cluster.remove(1)?;
    for shard in 1..=SHARDS {
        let response = KvResponse::GetResult { value: shard.to_string() };
        cluster.add_client(100 + shard, Workload::expecting([(get(&key(shard)), response)]))?;
    }
    let readable = |view: &View<'_>| -> BTreeSet<u16> {
        let shards = (1..=SHARDS).filter(|shard| {
            view.worker(Address::client(100 + shard)).is_some_and(|worker| worker.result_count() == 1)
        });
        shards.collect()
    };
    let expected: BTreeSet<u16> =
        (1..=SHARDS).filter(|shard| configuration.shards[&shard_of(&key(*shard), SHARDS)] == 2).collect();
    cluster.settle_until(|view| readable(view).is_superset(&expected))?;
    let answered = cluster.run.inspect(readable);
    check!(
        answered == expected,
        "all servers of group 1 have failed long after {configuration} began, so group 2 has to serve the shards {expected:?}; but \
         keys of the shards {answered:?} could be read"
    );
    Ok(())
}

fn t03<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    only_the_second::<D>(test, 0)
}

fn t04<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    only_the_second::<D>(test, 2)
}

fn t05<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = Cluster::<D>::new(test, 3, Network::reliable)?;
    for group in 1..=3 {
        cluster.run.network(|network| network.node(server(group, 3), false));
    }
    cluster.run.network(|network| network.node(master(3), false));
    join_and_leave(cluster)
}

/// Three clients that read what they have written, each with keys of its own, without end.
fn busy<D: Design>(
    test: &mut RunTest,
    network: fn(&mut Network) -> &mut Network,
) -> Result<Cluster<D>, Failed> {
    let mut cluster = Cluster::<D>::joined(test, 3, network)?;
    cluster.settle()?;
    for client in 1..=3 {
        cluster.add_client(client, different_keys_infinite_workload(Some(Duration::from_millis(50))))?;
    }
    Ok(cluster)
}

fn t06<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = busy::<D>(test, Network::reliable)?;
    for _ in 0..8 {
        for group in 1..=3 {
            // The stand-in for lab 3 cannot replace its leader, the first server.
            let failed = server(group, cluster.draw(3).max(if shardedstore::IS_IDEAL { 2 } else { 1 }));
            cluster.run.network(|network| network.node(failed, false));
        }
        cluster.run.run_for(secs(2))?;
        for server in (1..=3).flat_map(|group| cluster.layout.group(group)) {
            cluster.run.network(|network| network.node(server, true));
        }
        cluster.run.run_for(secs(1))?;
        cluster.run.check_waits(secs(5))?;
    }
    cluster.check_progress(100)
}

/// Moves a shard to another group, whichever it is in.
fn move_one<D: Design>(cluster: &mut Cluster<D>) -> Result<(), Failed> {
    let shard = cluster.draw(SHARDS);
    let from = cluster.configuration()?.shards.get(&shard).copied().unwrap_or_default();
    let group = (from + cluster.draw(2) - 1) % 3 + 1;
    cluster.change(MasterCommand::Move { shard, group })
}

fn t07<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = busy::<D>(test, Network::reliable)?;
    for _ in 0..20 {
        cluster.run.run_for(secs(1))?;
        move_one(&mut cluster)?;
        cluster.run.check_waits(secs(5))?;
    }
    cluster.check_progress(100)
}

fn t08<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    join_and_leave::<D>(Cluster::new(test, 3, Network::unreliable)?)
}

fn t09<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    repeated_movement::<D>(test)?;
    churn::<D>(test)
}

fn repeated_movement<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = busy::<D>(test, Network::unreliable)?;
    for client in [11, 12] {
        cluster.add_client(client, append_same_key_workload(50))?;
    }
    let reads = Workload::commands([get("foo")]).repeated(50);
    cluster.add_client(13, reads.every(Duration::from_millis(10)))?;
    for _ in 0..30 {
        cluster.run.run_for(secs(1))?;
        move_one(&mut cluster)?;
        cluster.run.check_waits(secs(10))?;
    }
    cluster.check_progress(49)?;
    linearizable(&cluster.run)
}

/// Clients append to the very shards that move, while leaders change.
fn churn<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut cluster = Cluster::<D>::joined(test, 2, Network::unreliable)?;
    let clients = [cluster.talker(1)?, cluster.talker(2)?, cluster.talker(3)?];

    cluster.churn(test, &clients, |index, number| KvCommand::Append {
        key: format!("k-{}", index % 2 + 1),
        value: format!("c{},{number};", index + 1),
    })?;
    linearizable(&cluster.run)
}
