//! Searches of all orders of events: groups begin configurations as a stage asks for, and then anything may happen.

use clientserver::{KvCommand, KvResponse, KvWorkload, put_get_workload, store_linearizable};
use framework::testing::Workload;
use framework::testing::predicate::{client_done, client_has_results, clients_done, results_ok};
use search::{Settings, State};
use shardedstore::predicates::{finished_appends_move_along, serves};
use shardedstore::{Design, Layout, MasterCommand, MasterResponse, OPERATOR, SHARDS, SingleKeys};
use shardkit::{ALONE, M1, S11, S21, asked, begun, ordered, start};
use storekit::{C1, C2, only};
use testkit::{Failed, Part, Reached, SearchTest, Test};

use super::add;

/// The budget of a stage: several times what it needs. A store whose log grows without need is found sooner.
const STATES: u64 = 300_000;

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    add(
        part.section("Searches"),
        [
            Test::search(
                10,
                "single_group",
                "A client has correct results and can still finish in every state searched",
                t10::<D>,
            )
            .points(20),
            Test::search(
                11,
                "single_client",
                "A client reads what it has written, although all shards have moved to another group",
                t11::<D>,
            )
            .points(20),
            Test::search(
                12,
                "two_clients",
                "A client finds the appends of another one, although the shards move in between",
                t12::<D>,
            )
            .points(20),
            Test::search(
                13,
                "random",
                "Results are linearizable on random walks while groups join and leave",
                t13::<D>,
            )
            .points(10),
            Test::search(
                14,
                "random_with_three_servers",
                "Results are linearizable on random walks while groups of three servers join and leave",
                t14::<D>,
            )
            .points(10),
            Test::search(
                15,
                "restarts",
                "A server that restarts while shards move has lost nothing",
                t15::<D>,
            )
            .points(20),
            Test::search(
                16,
                "other_shards",
                "A shard that stays is served while another one cannot arrive",
                t16::<D>,
            )
            .points(20),
        ]
        .map(|test| test.states(STATES)),
    )
}

/// Group 1 joins, then group 2, then group 1 leaves: all shards move from one to the other.
fn handover(layout: Layout) -> [MasterCommand; 3] {
    [layout.join(1), layout.join(2), MasterCommand::Leave { group: 1 }]
}

/// The initial state of a system whose clients have commands on single keys. The shard master has to accept all commands.
fn begin<D: Design>(
    search: &mut SearchTest,
    layout: Layout,
    operator: impl IntoIterator<Item = MasterCommand>,
    workloads: impl IntoIterator<Item = KvWorkload>,
) -> Result<State, Failed> {
    begin_with::<D>(search, layout, ordered(operator), workloads)
}

/// The same, with any workload of the operator.
fn begin_with<D: Design>(
    search: &mut SearchTest,
    layout: Layout,
    operator: Workload<MasterCommand, MasterResponse>,
    workloads: impl IntoIterator<Item = KvWorkload>,
) -> Result<State, Failed> {
    let start = start::<D, _>(search, layout, operator, SingleKeys, workloads)?;
    search.invariant(results_ok());
    search.monitor(store_linearizable());
    if layout.servers == 1 {
        search.invariant(finished_appends_move_along::<D::Server>());
    }
    Ok(start)
}

fn t10<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let layout = Layout { groups: 1, ..ALONE };
    let start = begin::<D>(search, layout, [layout.join(1)], [put_get_workload()])?;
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

fn t11<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = begin::<D>(search, ALONE, handover(ALONE), [put_get_workload()])?;
    let joined = asked(search, ALONE, 1..=1, &start)?;
    let ready = begun::<D, _>(search, 1, &[S11], &joined)?;
    let written = search
        .stage("the client has written")
        .delivery(only(&[M1, S11, C1], &[C1]))
        .goal(client_has_results(C1, 1))
        .from(&ready)?;
    let left = asked(search, ALONE, 2..=3, &written)?;
    let moved = begun::<D, _>(search, 3, &[S11, S21], &left)?;
    let done = search.stage("the client has read").goal(clients_done()).from(&moved)?;
    search
        .stage("the client can always read, however the shards move")
        .prune(clients_done())
        .always_possible(clients_done())
        .or_states(100_000)
        .from(&left)?;
    for (name, from) in [
        ("explore what can follow the first configuration", &ready),
        ("explore what can follow when they have moved", &moved),
    ] {
        search.stage(name).prune(clients_done()).bounded(100_000).from(from)?;
    }
    Ok(done)
}

/// A client that appends to a key in each of two shards, with the whole values that it has to get.
fn appends(value: &str, whole: [&str; 2]) -> KvWorkload {
    let append = |key: &str, whole: &str| {
        let command = KvCommand::Append { key: key.to_owned(), value: value.to_owned() };
        (command, KvResponse::AppendResult { value: whole.to_owned() })
    };
    Workload::expecting([append("x-1", whole[0]), append("x-2", whole[1])])
}

fn t12<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let workloads = [appends("X", ["X", "X"]), appends("Y", ["XY", "XY"])];
    let start = begin::<D>(search, ALONE, handover(ALONE), workloads)?;
    let joined = asked(search, ALONE, 1..=1, &start)?;
    let ready = begun::<D, _>(search, 1, &[S11], &joined)?;
    let first = search
        .stage("client1 is done")
        .delivery(only(&[M1, S11, C1], &[C1]))
        .goal(client_done(C1))
        .from(&ready)?;
    let second = search
        .stage("client2 is done, without a movement")
        .delivery(only(&[M1, S11, C2], &[C2]))
        .goal(client_done(C2))
        .from(&first)?;
    let left = asked(search, ALONE, 2..=3, &first)?;
    let moved = begun::<D, _>(search, 3, &[S11, S21], &left)?;
    search.stage("client2 is done, after the movement").goal(clients_done()).from(&moved)?;
    for (name, from) in [
        ("explore what can follow while the shards move", &left),
        ("explore what can follow when they have moved", &moved),
    ] {
        search.stage(name).prune(clients_done()).bounded(100_000).from(from)?;
    }
    Ok(second)
}

/// Two clients that change and read the same two keys, in different shards.
fn racing() -> [KvWorkload; 2] {
    let append = |key: &str, value: &str| KvCommand::Append { key: key.to_owned(), value: value.to_owned() };
    let get = |key: &str| KvCommand::Get { key: key.to_owned() };
    [
        Workload::commands([append("x-1", "a"), append("x-2", "b"), get("x-1")]),
        Workload::commands([append("x-1", "c"), append("x-2", "d"), get("x-2")]),
    ]
}

/// Random paths while groups join and leave; in the end some shards return to the group that had them at first.
fn random<D: Design>(search: &mut SearchTest, layout: Layout, probes: u64) -> Result<Reached, Failed> {
    let commands = handover(layout).into_iter().chain([layout.join(1)]);
    let start = begin::<D>(search, layout, commands, racing())?;
    search.stage("random walks").prune(clients_done()).random(probes).max_depth(600).from(&start)?;
    // A store that never answers makes no mistakes.
    let start = begin::<D>(search, ALONE, handover(ALONE), racing())?;
    let joined = asked(search, ALONE, 1..=1, &start)?;
    let ready = begun::<D, _>(search, 1, &[S11], &joined)?;
    search.stage("client1 is done").delivery(only(&[M1, S11, C1], &[C1])).goal(client_done(C1)).from(&ready)
}

fn t13<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    random::<D>(search, ALONE, 200)
}

fn t14<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    random::<D>(search, Layout { servers: 3, ..ALONE }, 50)
}

fn t15<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = begin::<D>(search, ALONE, handover(ALONE), [appends("X", ["X", "X"])])?;
    let joined = asked(search, ALONE, 1..=1, &start)?;
    let ready = begun::<D, _>(search, 1, &[S11], &joined)?;
    let written = search
        .stage("the client is done")
        .delivery(only(&[M1, S11, C1], &[C1]))
        .goal(client_done(C1))
        .from(&ready)?;
    let left = asked(search, ALONE, 2..=3, &written)?;
    let one_crash = |settings: &mut Settings| {
        settings.faults.crashes(1).restarts(1);
        for other in [M1, OPERATOR, C1] {
            settings.faults.node(other, false);
        }
    };
    search
        .stage("the shards move, and a server may restart")
        .delivery(only(&[M1, S11, S21], &[S11, S21]))
        .settings(one_crash)
        .bounded(STATES)
        .from(&left)?;
    Ok(written)
}

fn t16<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    // Group 1 has the shards 1 and 2, and keeps the first one. A shard that is there already does not move: the command is refused.
    let [first, second, third] =
        [(1, 1), (2, 1), (2, 2)].map(|(shard, group)| MasterCommand::Move { shard, group });
    let operator = Workload::commands([ALONE.join(1), ALONE.join(2), first, second, third]);
    let append = KvCommand::Append { key: "x-1".to_owned(), value: "X".to_owned() };
    let workload = Workload::expecting([(append, KvResponse::AppendResult { value: "X".to_owned() })]);
    let start = begin_with::<D>(search, ALONE, operator, [workload])?;
    let joined = asked(search, ALONE, 1..=4, &start)?;
    let others =
        (4..=SHARDS).fold(serves::<D::Server>(S21, 3), |any, shard| any.or(&serves::<D::Server>(S21, shard)));
    let both = serves::<D::Server>(S11, 1).and(&serves::<D::Server>(S11, 2));
    let ready = search
        .stage("server11 serves the shards 1 and 2, and server21 others")
        .delivery(only(&[M1, S11, S21], &[S11, S21]))
        .goal(both.and(&others.named("server21 serves a shard")))
        .from(&joined)?;
    let moves = asked(search, ALONE, 5..=5, &ready)?;
    // In some designs server11 keeps the shard until server21 asks for it.
    let gone = search
        .stage("server11 gives shard 2 away, and server21 hears nothing of it")
        .delivery(only(&[M1, S11], &[S11]))
        .perhaps(serves::<D::Server>(S11, 2).not())
        .from(&moves)?;
    search
        .stage("the client is done with its key in shard 1")
        .delivery(only(&[M1, S11, C1], &[S11, C1]))
        .goal(client_done(C1))
        .from(gone.as_ref().unwrap_or(&moves))
}
