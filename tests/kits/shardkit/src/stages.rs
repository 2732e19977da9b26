//! The first stages of searches: groups of one server join, and begin configurations.

use std::ops::RangeInclusive;

use framework::testing::predicate::{client_has_results, none_decided};
use framework::testing::{Predicate, Workload};
use framework::{Address, Client};
use search::State;
use shardedstore::predicates::{one_group_serves_a_shard, serves_exactly};
use shardedstore::{Design, Layout, MasterCommand, MasterResponse, OPERATOR, SHARDS, system};
use storekit::only;
use testkit::{Failed, Reached, SearchTest, Starts, check};

use crate::M1;

/// One server in each group: the suites of the Raft lab have searched what happens in larger ones.
pub const ALONE: Layout = Layout { groups: 2, servers: 1 };

/// Returns the commands of an operator, all of which have to be accepted.
pub fn ordered(commands: impl IntoIterator<Item = MasterCommand>) -> Workload<MasterCommand, MasterResponse> {
    Workload::expecting(commands.into_iter().map(|command| (command, MasterResponse::Ok)))
}

/// Creates the initial state of a system with an operator and with `client1`, `client2` and so on. Later stages check that no two groups
/// serve the same shard, unless the groups have several servers.
///
/// # Errors
///
/// An `init` fails, or a client has a response before the first event.
pub fn start<D: Design, C: Client>(
    search: &mut SearchTest,
    layout: Layout,
    operator: Workload<MasterCommand, MasterResponse>,
    client: impl Fn(D::Client) -> C,
    workloads: impl IntoIterator<Item = Workload<C::Command, C::Response>>,
) -> Result<State, Failed> {
    storekit::decided(&start_open::<D, C>(search, layout, operator, client, workloads)?)
}

/// The same with the choices of `init` still open, for guided searches.
pub(crate) fn start_open<D: Design, C: Client>(
    search: &mut SearchTest,
    layout: Layout,
    operator: Workload<MasterCommand, MasterResponse>,
    client: impl Fn(D::Client) -> C,
    workloads: impl IntoIterator<Item = Workload<C::Command, C::Response>>,
) -> Result<State, Failed> {
    let (design, masters) = (D::default(), layout.masters());
    let mut system = system(&design, layout)?;
    system.add_client(OPERATOR, design.operator(&masters), operator)?;
    for (number, workload) in (1..).zip(workloads) {
        system.add_client(Address::client(number), client(design.client(&masters)), workload)?;
    }
    let start = search
        .rules(shardedstore::predicates::rules::<D::Server>())
        .lend_timers(disturbs::<D>)
        .start(&system)?;
    let outcome = none_decided().check(&storekit::decided(&start)?.view());
    check!(outcome.is_ok(), "no message has arrived yet, but {}", outcome.reason());
    if layout.servers == 1 {
        search.invariant(one_group_serves_a_shard::<D::Server>());
    }
    Ok(start)
}

/// The states in which a server of a group has begun another configuration since `start`.
fn disturbs<D: Design>(start: &State, server: Address) -> Option<Predicate> {
    let configuration = shardedstore::Inspect::configuration;
    let number = configuration(start.view().node::<D::Server>(server)?);
    Some(Predicate::holds(format!("{server} has left configuration {number}"), move |view| {
        view.node::<D::Server>(server).is_some_and(|node| configuration(node) != number)
    }))
}

/// The stages in which the shard master executes commands of the operator, one after the other, and nothing else happens.
///
/// # Errors
///
/// There is no such state, or something is violated.
pub fn asked<S: Starts + ?Sized>(
    search: &mut SearchTest,
    layout: Layout,
    commands: RangeInclusive<usize>,
    from: &S,
) -> Result<Reached, Failed> {
    let nodes = [&layout.masters()[..], &[OPERATOR]].concat();
    let mut next = |count: usize, from: &[State]| {
        let stage = search.stage(&format!("the operator has {count} responses"));
        stage.delivery(only(&nodes, &[M1, OPERATOR])).goal(client_has_results(OPERATOR, count)).from(from)
    };
    let (first, last) = commands.into_inner();
    let reached = next(first, from.states())?;
    (first + 1..=last).try_fold(reached, |reached, count| next(count, reached.all()))
}

/// The stage in which the groups of these servers begin a configuration, so that the last one serves all shards; clients wait.
///
/// # Errors
///
/// There is no such state, or something is violated.
pub fn begun<D: Design, S: Starts + ?Sized>(
    search: &mut SearchTest,
    number: u64,
    servers: &[Address],
    from: &S,
) -> Result<Reached, Failed> {
    let Some(last) = servers.last() else {
        return Err(Failed::because("a stage without servers".to_owned()));
    };
    let goal: Predicate = serves_exactly::<D::Server>(*last, number, 1..=SHARDS);
    let stage = search.stage(&format!("{last} serves all shards in configuration {number}"));
    stage.delivery(only(&[servers, &[M1]].concat(), servers)).goal(goal).from(from)
}
