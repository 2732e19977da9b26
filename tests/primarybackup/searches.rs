//! Searches of all orders of events: views begin as a stage asks for, and then anything may happen.

use clientserver::{
    KvCommand, KvResponse, KvWorkload, appends_linearizable, put_append_get_workload, put_get_workload,
    store_linearizable,
};
use framework::Address;
use framework::testing::predicate::{client_done, clients_done, none_decided, results_ok};
use framework::testing::{Envelope, Event, Outcome, Predicate, Workload};
use primarybackup::predicates::{finished_appends_are_kept, has_started, has_value, is_in_view, view_above};
use primarybackup::{Design, VIEW_SERVER, View, system};
use search::{Delivery, State};
use storekit::{C1, C2, S1, S2, appends, only};
use testkit::{Aimless, Failed, Part, Reached, SearchTest, Stage, Starts, Test};

use super::{add, check_undecided, view};

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    add(
        part.section("Searches"),
        [
            Test::search(16, "single_server", "One server gives a client correct results in every state", t16::<D>)
                .points(10),
            Test::search(
                17,
                "single_client",
                "A client has correct results while servers are presumed dead, and can finish while none is",
                t17::<D>,
            )
            .points(20),
            Test::search(
                18,
                "reversed_messages",
                "Both servers execute two commands in one order, although messages between them are reordered",
                t18::<D>,
            )
            .points(20),
            Test::search(
                19,
                "failures_follow_each_other",
                "Commands that the primary executed alone survive when the next backup takes over",
                t19::<D>,
            )
            .points(20)
            .credit("client2 is done, and server2 has the append of client1", 8),
            Test::search(20, "random", "The appends of two clients to one key are linearizable on random walks", t20::<D>)
                .points(10),
            Test::search(
                21,
                "replaced_primary",
                "A primary that does not know that it was replaced answers no client",
                t21::<D>,
            )
            .points(20)
        ],
    )
}

/// The number of states after which a stage stops deciding whether something is always possible.
const UNDECIDED: u64 = 200_000;

/// The initial state of the view server, servers, and a client for each workload.
pub(crate) fn initial<D: Design>(
    search: &mut SearchTest,
    servers: u16,
    workloads: impl IntoIterator<Item = KvWorkload>,
) -> Result<State, Failed> {
    let clients = (1..).map(Address::client).zip(workloads);
    search.rules(primarybackup::rules::<D::ViewServer, D::Server>()).lend_timers(disturbs::<D>);
    let start = storekit::decided(&search.start(&system(&D::default(), servers, clients)?)?)?;
    check_undecided(&start.view())?;
    Ok(start)
}

/// The states in which the pings of a server have changed the view since `start`. The view server's timer is never lent.
fn disturbs<D: Design>(start: &State, server: Address) -> Option<Predicate> {
    start.view().node::<D::Server>(server)?;
    let view_server = start.view().node::<D::ViewServer>(VIEW_SERVER)?;
    Some(view_above::<D::ViewServer>(primarybackup::InspectViewServer::view(view_server).number))
}

/// The [`initial`] state; every later stage checks that no finished append is lost.
pub(crate) fn start<D: Design>(
    search: &mut SearchTest,
    servers: u16,
    workloads: impl IntoIterator<Item = KvWorkload>,
) -> Result<State, Failed> {
    search.invariant(finished_appends_are_kept::<D::ViewServer, D::Server>());
    initial::<D>(search, servers, workloads)
}

/// The stage in which a view begins: only its servers and the view server take part, and no later view begins. Other servers are
/// taken for dead if `checks` says that time passes for the view server.
pub(crate) fn begin<D: Design, S: Starts + ?Sized>(
    search: &mut SearchTest,
    view: View,
    checks: bool,
    from: &S,
) -> Result<Reached, Failed> {
    let servers: Vec<Address> = view.primary.into_iter().chain(view.backup).collect();
    let nodes = [&servers[..], &[VIEW_SERVER]].concat();
    let timers = if checks { &nodes } else { &servers };
    let stage = search.stage(&format!("{view} begins")).delivery(only(&nodes, timers));
    stage.prune(view_above::<D::ViewServer>(view.number)).goal(has_started::<D::ViewServer>(view)).from(from)
}

/// A stage in which the current view does not change, because no server is taken for dead; an idle one is cut off.
pub(crate) fn settled<'a>(search: &'a mut SearchTest, name: &str, clients: &[Address]) -> Stage<'a, Aimless> {
    let servers = [S1, S2];
    let nodes = [&servers[..], clients, &[VIEW_SERVER]].concat();
    search.stage(name).delivery(only(&nodes, &[&servers[..], clients].concat()))
}

fn t16<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 1, [put_append_get_workload()])?;
    search.invariant(results_ok());
    let done = search.stage("the client is done").goal(clients_done()).from(&start)?;
    search
        .stage("every order of events until the clients are done")
        .prune(clients_done())
        .exhaust()
        .from(&start)?;
    Ok(done)
}

fn t17<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 3, [put_get_workload()])?;
    search.invariant(results_ok());
    let begun = begin::<D, _>(search, view(2, S1, Some(S2)), false, &start)?;
    let done = settled(search, "the client is done", &[C1]).goal(clients_done()).from(&begun)?;
    settled(search, "the client can always finish", &[C1])
        .prune(clients_done())
        .always_possible(clients_done())
        .or_states(UNDECIDED)
        .from(&begun)?;
    search
        .stage("every state until the next view, or the first 200,000")
        .prune(clients_done())
        .prune(view_above::<D::ViewServer>(3))
        .bounded(200_000)
        .from(&begun)?;
    search.stage("random walks").prune(clients_done()).random(500).max_depth(300).from(&begun)?;
    Ok(done)
}

/// Both clients have sent something to a server.
fn requests_at(server: Address, clients: [Address; 2]) -> Predicate {
    Predicate::new(format!("both clients have sent their commands to {server}"), move |view| {
        let silent = clients
            .iter()
            .find(|client| !view.any_envelope(|sent| (sent.from, sent.to) == (**client, server)));
        silent.map_or_else(Outcome::holds, |client| {
            Outcome::fails(format!("{client} has sent nothing to {server}"))
        })
    })
}

/// Delivers messages in this order; returns the state, and the new messages from the receiver to `to`.
fn deliver(state: &State, messages: &[Envelope], to: Address) -> Result<(State, Vec<Envelope>), Failed> {
    let before = state.network();
    let mut state = state.clone();
    for message in messages {
        state = state.step(&Event::Deliver(message.clone()), &Delivery::default())?;
    }
    let mut sent = state.network();
    sent.retain(|envelope| envelope.to == to && !before.contains(envelope));
    Ok((state, sent))
}

fn t18<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 2, [appends(&["x"]), appends(&["y"])])?;
    search.monitor(appends_linearizable());
    let begun = begin::<D, _>(search, view(2, S1, Some(S2)), false, &start)?;
    let clients = [C1, C2];
    let asked = search
        .stage("both clients find the primary")
        .delivery(only(&[VIEW_SERVER, C1, C2], &clients))
        .goal(requests_at(S1, clients))
        .from(&begun)?;
    // The primary gets both commands.
    let mut at_primary = asked.state().clone();
    let mut forwarded = Vec::new();
    for client in clients {
        let mut requests = at_primary.network();
        requests.retain(|envelope| (envelope.from, envelope.to) == (client, S1));
        let (next, sent) = deliver(&at_primary, &requests, S2)?;
        at_primary = next;
        forwarded.push(sent);
    }
    // The messages that the second one caused overtake those of the first; the answers arrive in the order of the commands.
    let (mut reversed, second) = deliver(&at_primary, &forwarded[1], S1)?;
    let answers;
    (reversed, answers) = deliver(&reversed, &forwarded[0], S1)?;
    (reversed, _) = deliver(&reversed, &[answers, second.clone()].concat(), C1)?;
    let done = settled(search, "both clients are done", &clients).goal(clients_done()).from(&reversed)?;
    // The messages of the first command are lost.
    let (only_second, answers) = deliver(&at_primary, &forwarded[1], S1)?;
    let (only_second, _) = deliver(&only_second, &answers, C1)?;
    for (name, from) in [
        ("explore what can follow", &reversed),
        ("explore what can follow if the first messages are lost", &only_second),
    ] {
        settled(search, name, &clients).prune(clients_done()).bounded(150_000).from(from)?;
        let name = format!("{name}, also in the next view");
        let stage = search.stage(&name).prune(clients_done()).prune(view_above::<D::ViewServer>(3));
        stage.bounded(100_000).from(from)?;
    }
    Ok(done)
}

/// A client that appends `value` to `k`, and then has to get `whole`.
fn append_expecting(value: &str, whole: &str) -> KvWorkload {
    let command = KvCommand::Append { key: "k".to_owned(), value: value.to_owned() };
    Workload::expecting([(command, KvResponse::AppendResult { value: whole.to_owned() })])
}

fn t19<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 2, [append_expecting("x", "x"), append_expecting("y", "xy")])?;
    search.invariant(results_ok());
    let together = begin::<D, _>(search, view(2, S1, Some(S2)), false, &start)?;
    let alone = begin::<D, _>(search, view(3, S1, None), true, &together)?;
    let first = search
        .stage("client1 is done")
        .delivery(only(&[VIEW_SERVER, S1, C1], &[C1]))
        .goal(client_done(C1))
        .from(&alone)?;
    let together = begin::<D, _>(search, view(4, S1, Some(S2)), false, &first)?;
    let backup_alone = begin::<D, _>(search, view(5, S2, None), true, &together)?;
    search
        .stage("client2 is done, and server2 has the append of client1")
        .delivery(only(&[VIEW_SERVER, S2, C2], &[C2]))
        .goal(clients_done())
        .from(&backup_alone)?;
    for (name, from) in [
        ("explore what can follow the first failure", &first),
        ("explore what can follow the second failure", &backup_alone),
    ] {
        search.stage(name).prune(clients_done()).bounded(100_000).from(from)?;
    }
    // The same, but the response of client1 is lost, so that it asks the next primary.
    let executed = search
        .stage("server1 has executed the command of client1, which has no response yet")
        .delivery(only(&[VIEW_SERVER, S1, C1], &[C1]))
        .goal(has_value::<D::Server>(S1, "k", "x").and(&none_decided()))
        .from(&alone)?;
    let together = begin::<D, _>(search, view(4, S1, Some(S2)), false, &executed)?;
    let backup_alone = begin::<D, _>(search, view(5, S2, None), true, &together)?;
    let both = [C1, C2];
    search
        .stage("client1 asks again, and its command is not executed twice")
        .delivery(only(&[VIEW_SERVER, S2, C1, C2], &both))
        .goal(clients_done())
        .from(&backup_alone)?;
    Ok(first)
}

fn t20<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 3, [appends(&["w", "x"]), appends(&["y", "z"])])?;
    search.monitor(appends_linearizable());
    let begun = begin::<D, _>(search, view(2, S1, Some(S2)), false, &start)?;
    let done = settled(search, "client1 is done", &[C1]).goal(client_done(C1)).from(&begun)?;
    settled(search, "the first 200,000 states of a view", &[C1, C2])
        .prune(clients_done())
        .bounded(200_000)
        .from(&begun)?;
    search
        .stage("random walks from the beginning")
        .prune(clients_done())
        .random(500)
        .max_depth(500)
        .from(&start)?;
    search
        .stage("random walks from the second view")
        .prune(clients_done())
        .random(500)
        .max_depth(500)
        .from(&begun)?;
    Ok(done)
}

/// A primary that is cut off from the view server, and the backup that replaces it; the clients know only the old primary.
fn replaced<D: Design>(search: &mut SearchTest, workloads: [KvWorkload; 2]) -> Result<Reached, Failed> {
    let start = initial::<D>(search, 2, workloads)?;
    let begun = begin::<D, _>(search, view(2, S1, Some(S2)), false, &start)?;
    let asked = search
        .stage("both clients find the primary")
        .delivery(only(&[VIEW_SERVER, C1, C2], &[C1, C2]))
        .goal(requests_at(S1, [C1, C2]))
        .from(&begun)?;
    begin::<D, _>(search, view(3, S2, None), true, &asked)
}

fn t21<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.monitor(store_linearizable()).invariant(finished_appends_are_kept::<D::ViewServer, D::Server>());
    // The view server and server1 do not hear from each other, but all others do.
    let cut = |delivery: &mut Delivery| {
        delivery.link(S1, VIEW_SERVER, false).link(VIEW_SERVER, S1, false).node_timers(VIEW_SERVER, false);
    };
    let get = KvCommand::Get { key: "k".to_owned() };
    let reads = Workload::commands([get.clone(), get]);
    let writing = replaced::<D>(search, [appends(&["x"]), appends(&["y"])])?;
    let still = is_in_view::<D::Server>(S1, 2);
    let done =
        search.stage("client2 is done").delivery(cut).goal(client_done(C2).and(&still)).from(&writing)?;
    let reading = replaced::<D>(search, [reads, appends(&["y"])])?;
    for (name, from) in [("two clients write", &writing), ("client1 reads twice, client2 writes", &reading)] {
        search.stage(name).delivery(cut).prune(clients_done()).bounded(200_000).from(from)?;
    }
    search.stage("server1 hears of its replacement").prune(clients_done()).bounded(100_000).from(&done)?;
    Ok(done)
}
