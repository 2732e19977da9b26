//! Searches: small groups whose members change, stage by stage.

use clientserver::{KvCommand, KvWorkload, append_same_key_workload, store_linearizable};
use framework::Address;
use framework::testing::predicate::{client_done, client_has_results};
use framework::testing::{Predicate, Workload};
use paxos::predicates::{decide_next, knows_chosen};
use paxos::{Inspect as _, MEMBERS, Reconfigurable, members};
use paxoskit::{EVENTS, Setup, lead, reach};
use search::State;
use storekit::{C1, C2, C3, S1, S2, S3, S4, appends, crash_and_restart, crashes, deliver_all, only};
use testkit::{Failed, Reached, SearchTest};

use super::{handover, late};

/// A client that changes the members, to each of these in turn.
pub(crate) fn changes(values: &[&str]) -> KvWorkload {
    let change = |value: &&str| KvCommand::Put { key: MEMBERS.to_owned(), value: (*value).to_owned() };
    Workload::commands(values.iter().map(change).collect::<Vec<_>>())
}

/// The initial state of the first `members` of `count` servers, whose changes take effect after `alpha` slots.
pub(crate) fn begin<D: Reconfigurable + Default>(
    search: &mut SearchTest,
    [members, count]: [u16; 2],
    alpha: u64,
    workloads: impl IntoIterator<Item = KvWorkload>,
) -> Result<State, Failed> {
    search.forget_properties().monitor(store_linearizable());
    Setup::<D>::changing(members, count, alpha, workloads)?.start(search)
}

/// After a change from {1} to {1,2}: server1 alone answers client2 no more, and both together do.
fn both_are_needed(search: &mut SearchTest, changed: &State) -> Result<Reached, Failed> {
    search
        .stage("server1 can no longer answer by itself")
        .delivery(only(&[S1, C2], &[S1, C2]))
        .invariant(client_done(C2).not().named("one of two members cannot choose a command"))
        .max_depth(changed.depth() + EVENTS)
        .bounded(50_000)
        .from(changed)?;
    reach(search, "both together answer", (&[S1, S2, C2], &[S1, C2]), client_done(C2), changed)
}

pub(crate) fn one_replaces_the_other<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let start = begin::<D>(search, [1, 2], 2, [changes(&["2"]), appends(&["x", "y"])])?;
    let old: (&[Address], &[Address]) = (&[S1, C1, C2], &[S1, C1, C2]);
    let x = reach(search, "client2 has appended x", old, client_has_results(C2, 1), &start)?;
    let all: (&[Address], &[Address]) = (&[S1, S2, C1, C2], &[S1, S2, C1]);
    let changed = reach(search, "the members have changed", all, client_done(C1), &x)?;
    let new = reach(search, "server2 decides alone", all, decide_next::<D::Server>(S2, &[S2]), &changed)?;
    let done =
        reach(search, "server2 continues without server1", (&[S2, C2], &[S2, C2]), client_done(C2), &new)?;
    search.stage("every state near the change").bounded(150_000).from(&changed)?;
    search.stage("every state after it").bounded(150_000).from(&new)?;
    late::store_of_a_returning_member::<D>(search)?;
    Ok(done)
}

pub(crate) fn one_becomes_two<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let start = begin::<D>(search, [1, 2], 1, [changes(&["1+2"]), appends(&["x"])])?;
    let changed = reach(search, "the members have changed", (&[S1, C1], &[S1, C1]), client_done(C1), &start)?;
    let done = both_are_needed(search, &changed)?;
    search.stage("every state near the change").bounded(200_000).from(&changed)?;
    Ok(done)
}

pub(crate) fn next_leader_finishes<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let start = begin::<D>(search, [3, 3], 2, [changes(&["2+3"]), appends(&["x"])])?;
    let net: (&[Address], &[Address]) = (&[S1, S2, C1], &[S1, C1]);
    let has = lead::<D>(search, "server1 leads", net, (S1, C1), &start)?;
    let changed = reach(search, "server1 and server2 have chosen the change", net, client_done(C1), &has)?;
    let rest: (&[Address], &[Address]) = (&[S2, S3, C2], &[S2, C2]);
    // A server may forget a slot in the handler that executes it.
    let has_executed = Predicate::holds("server2 has executed the change", |view| {
        view.node::<D::Server>(S2).is_some_and(|node| members(node.store()).is_some())
    });
    let leads = knows_chosen::<D::Server>(S2, C1, 1).or(&has_executed);
    let leads = leads.named("server2 knows that command 1 of client1 is chosen");
    let leads = reach(search, "server2 finds the change", rest, leads, &changed)?;
    let name = "server2 and server3 decide without server1";
    let new = reach(search, name, rest, decide_next::<D::Server>(S2, &[S2, S3]), &leads)?;
    let done = reach(search, "they answer client2", rest, client_done(C2), &new)?;
    let net = only(&[S1, S2, S3, C2], &[S1]);
    search.stage("server1 comes back").delivery(net).bounded(200_000).from(&done)?;
    handover::leaders_fail::<D>(search)?;
    Ok(done)
}

pub(crate) fn new_majority_decides<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let workloads = [changes(&["1+3+4"]), appends(&["x"]), appends(&["y"])];
    let start = begin::<D>(search, [3, 4], 1, workloads)?;
    let net: (&[Address], &[Address]) = (&[S1, S2, C1], &[S1, C1]);
    let has = lead::<D>(search, "server1 leads", net, (S1, C1), &start)?;
    let changed = reach(search, "server1 and server2 have chosen the change", net, client_done(C1), &has)?;
    search
        .stage("server1 and server2 are not a majority any more")
        .delivery(only(&[S1, S2, C2], &[S1, S2, C2]))
        .invariant(client_done(C2).not().named("one of three members cannot choose a command"))
        .bounded(150_000)
        .from(&changed)?;
    let net: (&[Address], &[Address]) = (&[S1, S4, C2], &[S1, C2]);
    let done = reach(search, "server1 and server4 answer client2", net, client_done(C2), &changed)?;
    // Server3 knows nothing of that, and the old majority lets it lead, under a later ballot than that of server1.
    let done = deliver_all(&done, S1, S2)?;
    let net: (&[Address], &[Address]) = (&[S2, S3], &[S3]);
    let leads = decide_next::<D::Server>(S3, &[S1, S3, S4]);
    let leads = reach(search, "server3 finds the change with the help of server2", net, leads, &done)?;
    let net = only(&[S1, S2, S3, S4, C3], &[C3]);
    search.stage("explore whatever server3 does then").delivery(net).bounded(150_000).from(&leads)?;
    let net: (&[Address], &[Address]) = (&[S3, S4, C3], &[S3, S4, C3]);
    let done = reach(search, "server3 and server4 answer client3", net, client_done(C3), &leads)?;

    late::store_reaches_a_leader::<D>(search)?;
    Ok(done)
}

pub(crate) fn no_slot_before_its_members<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let workloads = [changes(&["2+3"]), appends(&["x"]), appends(&["y"])];
    let start = begin::<D>(search, [3, 3], 2, workloads)?;
    let all: (&[Address], &[Address]) = (&[S1, S2, C1], &[S1, C1]);
    let has = lead::<D>(search, "server1 leads", all, (S1, C1), &start)?;
    let net = only(&[S1, C1, C2, C3], &[S1, C2, C3]);
    search
        .stage("commands outrun the slots whose membership is known")
        .delivery(net)
        .bounded(50_000)
        .from(&has)?;
    let net = only(&[S1, S2, S3, C1, C2, C3], &[S1]);
    search.stage("explore whatever servers 1 to 3 choose").delivery(net).bounded(200_000).from(&has)?;
    reach(search, "the members have changed", all, client_done(C1), &has)
}

pub(crate) fn crash_in_between<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let start = begin::<D>(search, [1, 2], 1, [changes(&["1+2"]), appends(&["x"])])?;
    let changed = reach(search, "the members have changed", (&[S1, C1], &[S1, C1]), client_done(C1), &start)?;
    search
        .stage("server1 crashes at any moment")
        .settings(crashes(&[S1], 1))
        .bounded(150_000)
        .from(&start)?;
    let restarted = crash_and_restart(&changed, S1)?;
    let done = both_are_needed(search, &restarted)?;
    handover::new_members_restart::<D>(search)?;
    late::change_before_its_predecessor::<D>(search)?;
    Ok(done)
}

pub(crate) fn random<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let both = append_same_key_workload(2);
    let workloads = [changes(&["2+3+4", "1+2"]), both.clone(), both];
    let start = begin::<D>(search, [3, 4], 2, workloads)?;
    let net: (&[Address], &[Address]) = (&[S1, S2, C1], &[S1, C1]);
    let has = lead::<D>(search, "server1 leads", net, (S1, C1), &start)?;
    let changed = reach(search, "the members have changed", net, client_has_results(C1, 1), &has)?;
    search.stage("random walks from the start").random(60).max_depth(300).from(&start)?;
    search.stage("random walks from the first change").random(60).max_depth(300).from(&changed)?;
    Ok(changed)
}
