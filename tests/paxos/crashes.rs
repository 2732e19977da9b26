//! Crashes: what a server has promised, accepted and executed must still be true after its restart.

use std::time::Duration;

use clientserver::{append_different_key_workload, appends_linearizable};
use framework::testing::predicate::{client_done, results_ok};
use paxos::Design;
use paxos::predicates::knows_chosen;
use paxoskit::{EVENTS, Setup, lead, reach};
use runner::{Check, Nemesis, Network};
use search::State;
use storekit::{C1, C2, LONG, S1, S2, S3, appends, crash_and_restart, crashes, only, without_pending};
use testkit::{Failed, Reached, RunTest, SearchTest};

use super::searches::has_cleared;

/// The first leader's request to accept x is still on its way when `server2` promises `server3` to ignore it.
pub(crate) fn promises<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(3, [appends(&["x"]), appends(&["y"])])?;
    search.monitor(appends_linearizable());
    let start = setup.start(search)?;
    let x = lead::<D>(search, "server1 leads and has x", (&[S1, S2, C1], &[S1, C1]), (S1, C1), &start)?;
    let y = lead::<D>(search, "server3 leads and has y", (&[S2, S3, C2], &[S3, C2]), (S3, C2), &x)?;
    // Both requests reach server2, before or after its crash.
    search
        .stage("server2 crashes at any moment")
        .delivery(only(&[S1, S2, S3], &[]))
        .settings(crashes(&[S2], 1))
        .bounded(300_000)
        .from(&y)?;
    let restarted = crash_and_restart(&y, S2)?;
    reach(
        search,
        "client2 is answered after a crash",
        (&[S2, S3, C2], &[S3, C2]),
        client_done(C2),
        &restarted,
    )
}

/// x is chosen by `server1` and `server2`; then `server2` crashes, and is the only one that can tell `server3` of x.
pub(crate) fn accepted<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::new(3, [appends(&["x"]), appends(&["y"])])?;
    search.monitor(appends_linearizable());
    let start = setup.start(search)?;
    let net: (&[_], &[_]) = (&[S1, S2, C1], &[S1, C1]);
    let x = lead::<D>(search, "server1 leads", net, (S1, C1), &start)?;
    search
        .stage("server2 crashes at any moment")
        .delivery(only(&[S1, S2, S3], &[S1]))
        .settings(crashes(&[S2], 1))
        .bounded(200_000)
        .from(&x)?;
    let x = reach(search, "client1 is answered by server1 and server2", net, client_done(C1), &x)?;
    // A follower may learn what is chosen together with the next command.
    let knows = search
        .stage("server2 knows it (optional)")
        .delivery(only(net.0, net.1))
        .max_depth(x.depth() + EVENTS);
    let x = knows.perhaps(knows_chosen::<D::Server>(S2, C1, 1)).from(&x)?.unwrap_or(x);
    executed_last::<D>(search, &x)?;
    let restarted = crash_and_restart(&x, S2)?;
    let name = "client2 is answered by server2 and server3";
    reach(search, name, (&[S2, S3, C2], &[S3, C2]), client_done(C2), &restarted)
}

/// `server3` leads, and is the last to execute x. It crashes when it has told another server to forget x.
fn executed_last<D: Design>(search: &mut SearchTest, x: &State) -> Result<(), Failed> {
    let stage =
        search.stage("server3 leads, and server2 forgets x (optional)").delivery(only(&[S1, S2, S3], &[S3]));
    let stage = stage.max_depth(x.depth() + 13).perhaps(has_cleared::<D>(S2)).keep(200);
    let Some(cleared) = stage.from(&without_pending(x))? else { return Ok(()) };
    let stage = search.stage("server3 crashes then").delivery(only(&[], &[])).settings(crashes(&[S3], 1));
    stage.bounded(1_000).from(cleared.all()).map(drop)
}

pub(crate) fn repeated<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    // The value of a client's key has all that the client ever appended, so nothing of it may be lost.
    let workload = append_different_key_workload(40).every(Duration::from_millis(300));
    let setup = Setup::<D>::new(3, vec![workload; 3])?;
    let nemesis = Nemesis::new(setup.servers.iter().copied()).crashes(2).splits();
    let nemesis = nemesis.every(Duration::from_millis(500)..=Duration::from_millis(1500));
    let schedule = nemesis.schedule(test.seed(), Duration::from_secs(15));
    let settings = test.simulated().network(Network::unreliable).schedule(schedule).invariant(results_ok());
    let mut run = setup.run(test, settings.check(Check::Every(Duration::from_secs(1))))?;
    run.wait_for_clients(LONG)?;
    Ok(())
}
