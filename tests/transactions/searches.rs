//! Searches of all orders of events: shards are divided between two groups, and then transactions run and shards may move.

use framework::testing::Workload;
use framework::testing::predicate::{client_done, client_has_results, clients_done, results_ok};
use search::{Settings, State};
use shardedstore::predicates::{serves, transactions_linearizable};
use shardedstore::{Design, Layout, MasterCommand, OPERATOR, StoreWorkload, server};
use shardkit::{ALONE, M1, S11, S21, asked, begun, ordered, start};
use storekit::{C1, C2, only, without_pending};
use testkit::{Failed, Part, Reached, SearchTest, Test};

use super::{add, commands, expecting};

/// The budget of a stage: several times what it needs. A store whose log grows without need is found sooner.
const STATES: u64 = 300_000;

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    add(
        part.section("Searches"),
        [
            Test::search(
                8,
                "single_group",
                "A client has correct results and can still finish in every state searched",
                t08::<D>,
            )
            .points(20),
            Test::search(
                9,
                "single_client",
                "A client reads what it has written to two groups, although all shards have moved to one",
                t09::<D>,
            )
            .points(20),
            Test::search(
                10,
                "two_clients",
                "A client sees all of the transactions that finished before, although the shards move in between",
                t10::<D>,
            )
            .points(20),
            Test::search(11, "random", "No client sees a partial transaction on random walks", t11::<D>).points(10),
            Test::search(
                12,
                "random_with_three_servers",
                "No client sees a partial transaction on random walks with groups of three servers",
                t12::<D>,
            )
            .points(10),
            Test::search(
                13,
                "no_deadlock",
                "Two transactions that want the same shards can always finish",
                t13::<D>,
            )
            .points(20),
            Test::search(14, "restarts", "A server that restarts during a transaction has lost nothing", t14::<D>)
                .points(20),
            Test::search(
                15,
                "locks_move",
                "A transaction continues although one of its shards has moved in between",
                t15::<D>,
            )
            .points(20),
            Test::search(
                16,
                "one_shard_in_common",
                "A transaction waits for the outcome of an earlier one, even if they have only one shard in common",
                t16::<D>,
            )
            .points(20),
        ]
        .map(|test| test.states(STATES)),
    )
}

/// The initial state of a system with transactions.
fn begin<D: Design>(
    search: &mut SearchTest,
    layout: Layout,
    operator: Workload<MasterCommand, shardedstore::MasterResponse>,
    workloads: impl IntoIterator<Item = StoreWorkload>,
) -> Result<State, Failed> {
    let start = start::<D, _>(search, layout, operator, |client| client, workloads)?;
    search.invariant(results_ok());
    search.monitor(transactions_linearizable());
    Ok(start)
}

/// Both groups join, and then shard 1 belongs to the first one, and shard 2 to the second one. In the end, all belong to the second one.
fn orders(layout: Layout) -> Workload<MasterCommand, shardedstore::MasterResponse> {
    orders_to(layout, &[1, 2])
}

/// The same, but with these groups for the first shards.
fn orders_to(layout: Layout, groups: &[u16]) -> Workload<MasterCommand, shardedstore::MasterResponse> {
    // A shard that is in the right place already does not move: the command is refused.
    let moves = (1..).zip(groups).map(|(shard, &group)| MasterCommand::Move { shard, group });
    let joins = [layout.join(1), layout.join(2)].into_iter();
    Workload::commands(joins.chain(moves).chain([MasterCommand::Leave { group: 1 }]))
}

/// The stages after which `server11` serves shard 1, and `server21` shard 2.
fn divided<D: Design>(search: &mut SearchTest, start: &State) -> Result<Reached, Failed> {
    divided_to::<D>(search, &[1, 2], start)
}

/// The stages after which the first shards are served by these groups.
fn divided_to<D: Design>(search: &mut SearchTest, groups: &[u16], start: &State) -> Result<Reached, Failed> {
    let joined = asked(search, ALONE, 1..=2 + groups.len(), start)?;
    let served = (1..).zip(groups).map(|(shard, group)| serves::<D::Server>(server(*group, 1), shard));
    let goal = served.reduce(|all, next| all.and(&next)).expect("a test places at least one shard");
    let servers = [S11, S21];
    search.stage("the shards are divided").delivery(only(&[M1, S11, S21], &servers)).goal(goal).from(&joined)
}

fn t08<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let layout = Layout { groups: 1, ..ALONE };
    let workload = expecting([("MULTIPUT:a-1:x:a-2:y", "Ok"), ("MULTIGET:a-1:a-2", "a-1:x:a-2:y")]);
    let start = begin::<D>(search, layout, ordered([layout.join(1)]), [workload])?;
    let joined = asked(search, layout, 1..=1, &start)?;
    let ready = begun::<D, _>(search, 1, &[S11], &joined)?;
    let done = search.stage("the client is done").goal(clients_done()).from(&ready)?;
    search
        .stage("the client can always finish")
        .prune(clients_done())
        .always_possible(clients_done())
        .or_states(100_000)
        .from(&ready)?;
    search.stage("what can happen from the beginning").prune(clients_done()).bounded(100_000).from(&start)?;
    Ok(done)
}

fn t09<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let workload = expecting([("MULTIPUT:a-1:x:a-2:y", "Ok"), ("MULTIGET:a-1:a-2", "a-1:x:a-2:y")]);
    let start = begin::<D>(search, ALONE, orders(ALONE), [workload])?;
    let ready = divided::<D>(search, &start)?;
    let written = search
        .stage("the client has written")
        .delivery(only(&[M1, S11, S21, C1], &[C1, S11, S21]))
        .goal(client_has_results(C1, 1))
        .from(&ready)?;
    let left = asked(search, ALONE, 5..=5, &written)?;
    let done = search.stage("the client has read").goal(clients_done()).from(&left)?;
    for (name, from) in [
        ("explore what can follow when the shards are divided", &ready),
        ("explore what can follow while the shards move", &left),
    ] {
        search.stage(name).prune(clients_done()).bounded(100_000).from(from)?;
    }
    Ok(done)
}

fn t10<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let first = expecting([("MULTIPUT:a-1:x:a-2:y", "Ok"), ("SWAP:a-1:a-2", "Ok")]);
    let second = expecting([("MULTIGET:a-1:a-2", "a-1:y:a-2:x")]);
    let start = begin::<D>(search, ALONE, orders(ALONE), [first, second])?;
    let ready = divided::<D>(search, &start)?;
    let written = search
        .stage("client1 is done")
        .delivery(only(&[M1, S11, S21, C1], &[C1, S11, S21]))
        .goal(client_done(C1))
        .from(&ready)?;
    let left = asked(search, ALONE, 5..=5, &written)?;
    let done = search
        .stage("client2 is done, too")
        .delivery(only(&[M1, S11, S21, C2], &[C2, S11, S21]))
        .goal(client_done(C2))
        .from(&left)?;
    for (name, from) in [
        ("explore what can follow without a movement", &written),
        ("explore what can follow while the shards move", &left),
    ] {
        search.stage(name).prune(client_done(C2)).bounded(100_000).from(from)?;
    }
    Ok(done)
}

/// Clients that write, exchange and read the same two keys.
fn racing() -> [StoreWorkload; 3] {
    [
        commands(["MULTIPUT:a-1:x:a-2:y", "APPEND:a-1:z"]),
        commands(["SWAP:a-2:a-1", "GET:a-2"]),
        commands(["MULTIGET:a-1:a-2", "MULTIGET:a-1:a-2"]),
    ]
}

/// Random paths while groups join and leave.
fn random<D: Design>(search: &mut SearchTest, layout: Layout, probes: u64) -> Result<Reached, Failed> {
    let start = begin::<D>(search, layout, orders(layout), racing())?;
    search.stage("random walks").prune(clients_done()).random(probes).max_depth(600).from(&start)?;
    // A store that never answers makes no mistakes.
    let start = begin::<D>(search, ALONE, orders(ALONE), racing())?;
    let ready = divided::<D>(search, &start)?;
    let nodes = [M1, S11, S21, C1];
    search.stage("client1 is done").delivery(only(&nodes, &nodes[1..])).goal(client_done(C1)).from(&ready)
}

fn t11<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    random::<D>(search, ALONE, 100)
}

fn t12<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    random::<D>(search, Layout { servers: 3, ..ALONE }, 50)
}

fn t13<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let workloads = [commands(["SWAP:a-1:a-2"]), commands(["SWAP:a-2:a-1"])];
    let start = begin::<D>(search, ALONE, orders(ALONE), workloads)?;
    let ready = divided::<D>(search, &start)?;
    let nodes = [M1, S11, S21, C1, C2];
    let both = || client_done(C1).and(&client_done(C2));
    let done = search
        .stage("both clients are done")
        .delivery(only(&nodes, &nodes[1..]))
        .goal(both())
        .from(&ready)?;
    search
        .stage("both clients can always finish")
        .delivery(only(&nodes, &nodes[1..]))
        .prune(both())
        .always_possible(both())
        .or_states(200_000)
        .from(&ready)?;
    Ok(done)
}

fn t14<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let workloads = [expecting([("MULTIPUT:a-1:x:a-2:y", "Ok"), ("MULTIGET:a-1:a-2", "a-1:x:a-2:y")])];
    let start = begin::<D>(search, ALONE, orders(ALONE), workloads)?;
    let ready = divided::<D>(search, &start)?;
    let nodes = [M1, S11, S21, C1];
    let done = search
        .stage("the client is done")
        .delivery(only(&nodes, &nodes[1..]))
        .goal(client_done(C1))
        .from(&ready)?;
    let one_crash = |settings: &mut Settings| {
        settings.faults.crashes(1).restarts(1);
        for other in [M1, OPERATOR, C1] {
            settings.faults.node(other, false);
        }
    };
    search
        .stage("a server may restart")
        .delivery(only(&nodes, &nodes[1..]))
        .settings(one_crash)
        .prune(client_done(C1))
        .bounded(200_000)
        .from(&ready)?;
    Ok(done)
}

/// A client has the response to a transaction on the shards 1 and 2, which these groups have. Before they can talk about the outcome,
/// group 1 gives its shard away.
fn moves_locked<D: Design>(search: &mut SearchTest, groups: [u16; 2], shard: u16) -> Result<Reached, Failed> {
    let workload = expecting([("MULTIPUT:a-1:x:a-2:y", "Ok"), ("MULTIGET:a-1:a-2", "a-1:x:a-2:y")]);
    let start = begin::<D>(search, ALONE, orders_to(ALONE, &groups), [workload])?;
    let ready = divided_to::<D>(search, &groups, &start)?;
    let nodes = [M1, S11, S21, C1];
    let written = search
        .stage("the client has written")
        .delivery(only(&nodes, &nodes[1..]))
        .goal(client_has_results(C1, 1))
        .from(&ready)?;
    let left = asked(search, ALONE, 5..=5, &without_pending(&written))?;
    // In some designs it waits for the end of the transaction.
    let moving = search
        .stage("group 1 gives its shards away, and has heard nothing of group 2")
        .delivery(only(&[M1, S11], &[S11]))
        .perhaps(serves::<D::Server>(S11, shard).not())
        .from(&left)?;
    let rest = without_pending(moving.as_ref().unwrap_or(&left));
    search.stage("the client has read").delivery(only(&nodes, &nodes[1..])).goal(client_done(C1)).from(&rest)
}

fn t15<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    // The shard that moves is the coordinator's, and then the other one.
    moves_locked::<D>(search, [1, 2], 1)?;
    moves_locked::<D>(search, [2, 1], 2)
}

fn t16<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    // A design may execute a transaction within one group in one step, so each of the two spans the groups once.
    outcome_is_pending::<D>(search, &[1, 2, 2])?;
    outcome_is_pending::<D>(search, &[1, 2, 1])
}

fn outcome_is_pending<D: Design>(search: &mut SearchTest, groups: &[u16]) -> Result<Reached, Failed> {
    let first = expecting([("MULTIPUT:a-2:x:a-3:y", "Ok")]);
    let second = expecting([("MULTIGET:a-1:a-3", "a-3:y")]);
    let start = begin::<D>(search, ALONE, orders_to(ALONE, groups), [first, second])?;
    let ready = divided_to::<D>(search, groups, &start)?;
    let nodes = [M1, S11, S21, C1, C2];
    let written = search
        .stage("client1 is done")
        .delivery(only(&nodes[..4], &nodes[1..4]))
        .goal(client_done(C1))
        .from(&ready)?;
    let done = search
        .stage("client2 is done, too")
        .delivery(only(&nodes, &[S11, S21, C2]))
        .goal(client_done(C2))
        .from(&written)?;
    search.stage("explore the earlier states").prune(client_done(C2)).bounded(100_000).from(&written)?;
    Ok(done)
}
