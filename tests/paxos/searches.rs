//! Searches under one leader, with the majorities that see its commands, and random paths.

use clientserver::{KvWorkload, append_same_key_workload, appends_linearizable, put_append_get_workload};
use framework::Address;
use framework::testing::Predicate;
use framework::testing::predicate::{
    client_done, client_has_results, clients_done, none_decided, results_ok,
};
use paxos::predicates::{chosen_somewhere, knows_chosen, with_standstill};
use paxos::{Design, Inspect};
use paxoskit::{EVENTS, Setup, lead, reach};
use search::State;
use storekit::{C1, C2, S1, S2, S3, S4, S5, appends, deliver_all, only, without_pending};
use testkit::{Failed, Reached, SearchTest, Starts};

pub(crate) fn simple_operations<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(3, [put_append_get_workload()])?;
    search.invariant(results_ok());
    let start = setup.start(search)?;
    let net: (&[Address], &[Address]) = (&[S1, S2, C1], &[S1, C1]);
    let has = lead::<D>(search, "server1 leads and has the first command", net, (S1, C1), &start)?;
    let first = client_has_results(C1, 1);
    // No other leader repairs this. Server1 may wait for a timer of its own, or for the client to ask again.
    let name = "what server1 has sent is lost, and it sends it again";
    reach(search, name, net, first.clone(), &without_pending(&has))?;
    let first = reach(search, "the first command is done", net, first, &has)?;
    let follower = knows_chosen::<D::Server>(S2, C1, 1);
    reach(search, "server2 knows that it is chosen", net, follower, &first)?;
    let second = reach(search, "the second command is done", net, client_has_results(C1, 2), &first)?;
    let done = reach(search, "the client is done", net, clients_done(), &second)?;
    search.stage("every state near the start").bounded(150_000).from(&start)?;
    search.stage("every state near the first command").bounded(150_000).from(&has)?;
    let others = only(&[S1, S2, S3, C1], &[S2, S3]);
    search.stage("another server takes the lead").delivery(others).bounded(150_000).from(&first)?;
    Ok(done)
}

/// Two servers of five, and two of four: half of a group is not a majority.
pub(crate) fn minority<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    two_of::<D>(search, 4, "three servers of four are enough")?;
    two_of::<D>(search, 5, "three servers of five are enough")
}

fn two_of<D: Design + Default>(search: &mut SearchTest, count: u16, enough: &str) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(count, [appends(&["x"])])?;
    let start = setup.start(search.forget_properties())?;
    let has = lead::<D>(search, "server1 leads", (&[S1, S2, S3, C1], &[S1, C1]), (S1, C1), &start)?;
    for (name, from) in
        [("two servers never choose", start.states()), ("a leader with one other", has.states())]
    {
        search
            .stage(name)
            .delivery(only(&[S1, S2, C1], &[S1, S2, C1]))
            .invariant(none_decided())
            .invariant(chosen_somewhere::<D::Server>().not().named("a minority cannot choose a command"))
            .bounded(150_000)
            .from(from)?;
    }
    reach(search, enough, (&[S1, S2, S3, C1], &[S1, C1]), clients_done(), &has)
}

/// The second client appends to the same key through every other majority, and has to see what the first has written.
pub(crate) fn sequential_appends<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(3, [appends(&["x"]), appends(&["y"])])?;
    search.monitor(appends_linearizable());
    let start = setup.start(search)?;
    let x = lead::<D>(search, "server1 leads", (&[S1, S2, C1], &[S1, C1]), (S1, C1), &start)?;
    let name = "client1 is answered by server1 and server2";
    let x = reach(search, name, (&[S1, S2, C1], &[S1, C1]), client_done(C1), &x)?;
    let name = "client2 is answered by server2 and server3";
    let done = reach(search, name, (&[S2, S3, C2], &[S2, C2]), client_done(C2), &x)?;
    let name = "client2 is answered by server3 and server1";
    reach(search, name, (&[S1, S3, C2], &[S3, C2]), client_done(C2), &x)?;
    let net = only(&[S2, S3, C2], &[S2, S3, C2]);
    search.stage("explore whatever server2 and server3 do").delivery(net).bounded(200_000).from(&x)?;
    // Messages of the first leader meet those of the second.
    let net = only(&[S1, S2, S3, C1, C2], &[S2]);
    search.stage("all messages arrive again").delivery(net).bounded(200_000).from(&done)?;
    old_answers::<D>(search, &start)?;
    Ok(done)
}

pub(crate) fn has_cleared<D: Design>(server: Address) -> Predicate {
    Predicate::holds(format!("{server} has garbage-collected a slot"), move |view| {
        view.node::<D::Server>(server).is_some_and(|node| node.first_non_cleared() > 1)
    })
}

/// Answers from before the first command reach a leader that has forgotten it, while `server3` lacks the second one.
fn old_answers<D: Design>(search: &mut SearchTest, start: &State) -> Result<(), Failed> {
    let all: (&[Address], &[Address]) = (&[S1, S2, S3, C1], &[S1, C1]);
    let x = lead::<D>(search, "server1 leads all servers", all, (S1, C1), start)?;
    let x = reach(search, "client1 is answered", all, client_done(C1), &deliver_all(&x, S1, S2)?)?;
    let stage = search.stage("server1 forgets the command (optional)").delivery(only(&[S1, S2, S3], &[S1]));
    let Some(cleared) = stage.max_depth(x.depth() + 12).perhaps(has_cleared::<D>(S1)).from(&x)? else {
        return Ok(());
    };
    let two: (&[Address], &[Address]) = (&[S1, S2, C2], &[S1, C2]);
    let y = reach(search, "client2 is answered without server3", two, client_done(C2), &cleared)?;
    let stage = search.stage("old answers of server2 arrive").delivery(only(&[S1, S2], &[S1]));
    stage.bounded(10_000).from(&y).map(drop)
}

/// Random paths with all checks.
fn random<D: Design + Default>(
    search: &mut SearchTest,
    servers: u16,
    probes: u64,
) -> Result<Reached, Failed> {
    let workloads: Vec<KvWorkload> = vec![append_same_key_workload(2); 2];
    let setup = Setup::<D>::new(servers, workloads)?;
    search.monitor(appends_linearizable());
    let start = setup.start(search)?;
    let among: &[Address] = if servers == 3 { &[S1, S2, C1] } else { &[S1, S4, S5, C1] };
    let has = lead::<D>(search, "server1 leads", (among, &[S1, C1]), (S1, C1), &start)?;
    let done = reach(search, "a client is answered", (among, &[S1, C1]), client_has_results(C1, 1), &has)?;
    search.stage("random walks from the start").random(probes).max_depth(250).from(&start)?;
    search.stage("random walks from the first answer").random(probes).max_depth(250).from(&done)?;
    Ok(done)
}

pub(crate) fn random_three<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    random::<D>(search, 3, 100)
}

pub(crate) fn random_five<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    random::<D>(search, 5, 60)
}

pub(crate) fn group_of_one<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(1, [put_append_get_workload()])?;
    search.invariant(results_ok());
    let start = setup.start(search)?;
    let goal = with_standstill::<D::Server>(clients_done());
    let done = search.stage("the client is done").goal(goal).breadth_first_to(EVENTS).from(&start)?;
    search
        .stage("every order of events until the clients are done")
        .prune(clients_done())
        .bounded(50_000)
        .from(&start)?;
    Ok(done)
}
