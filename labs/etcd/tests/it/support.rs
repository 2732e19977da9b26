//! Systems and searches shared by the tests.

use etcd::predicates::invariants;
use etcd::{EtcdServer, Replica, system};
use etcd_raft::{ELECTION_TIMEOUT, Inspect, Options, Role};
use etcd_store::{AmoCommand, KvCommand, KvParser, KvWorkload};
use framework::Address;
use framework::testing::{Predicate, Workload};
use search::{Query, Results, Settings, State, Strategy, Verdict};

use crate::designs::VariantServer;

impl Replica for VariantServer {
    fn request(command: AmoCommand<KvCommand>) -> Self::Message {
        Self::Message::Request(command)
    }

    fn admit(&self, admin: Address, message: Self::Message) -> Option<Self::Message> {
        match message {
            Self::Message::AdminReply(proposal) => {
                etcd::members::compare(self, proposal).map(|request| Self::Message::Admin { admin, request })
            }
            other => Some(other),
        }
    }
}

pub(crate) const SERVER: Address = Address::server(1);

pub(crate) fn client(number: u16) -> Address {
    Address::client(number)
}

pub(crate) fn workload(texts: &[&str]) -> KvWorkload {
    Workload::parse(KvParser, texts.to_vec()).unwrap()
}

/// A state in which `server1` leads, and no client has a response yet. Only what is needed for that has happened.
pub(crate) fn led<D: etcd::TypedDesign>(
    design: &D,
    servers: u16,
    options: &Options,
    clients: &[&[&str]],
) -> State
where
    D::Server: Replica,
{
    led_with(design, servers, options, clients.iter().map(|texts| workload(texts)))
}

/// As [`led`], with any commands.
pub(crate) fn led_with<D: etcd::TypedDesign>(
    design: &D,
    servers: u16,
    options: &Options,
    clients: impl IntoIterator<Item = KvWorkload>,
) -> State
where
    D::Server: Replica,
{
    let clients = (1..).zip(clients).map(|(number, workload)| (client(number), workload));
    let system = system(design, servers, servers, options, &ELECTION_TIMEOUT, clients).unwrap();
    let leads = Predicate::for_each("server1 leads", |server: Address, node: &EtcdServer<D::Server>| {
        (server != SERVER || node.role() == Role::Leader).into()
    });
    let settings = Settings::default().goal(leads).with_delivery(|d| {
        d.timers(false).node_timers(SERVER, true);
    });
    stage(&State::initial(&system).unwrap(), &settings)
}

/// The first state in which the goal of the settings holds.
#[track_caller]
pub(crate) fn stage(start: &State, settings: &Settings) -> State {
    let results = bfs(start, settings);
    assert!(matches!(results.verdict, Verdict::GoalFound { .. }), "{}", story(&results));
    results.goal_states[0].clone()
}

/// Settings with all properties of states.
pub(crate) fn safety<R: Replica>() -> Settings {
    Settings { invariants: invariants::<R>(), ..Settings::default() }
}

/// The verdict and the events that lead there.
pub(crate) fn story(results: &Results) -> String {
    let events = results.trace.iter().flat_map(|trace| &trace.events).map(|event| format!("\n  {event}"));
    format!("{}{}", results.verdict, events.collect::<String>())
}

/// Fails unless a search ended by its budget, without a finding.
#[track_caller]
pub(crate) fn assert_nothing_wrong(results: &Results) {
    use search::Budget;
    let fine =
        matches!(results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(Budget::Depth | Budget::Probes));
    assert!(fine, "{}", story(results));
}

/// Fails unless every state up to a depth was visited, and nothing was wrong.
#[track_caller]
pub(crate) fn assert_covered(results: &Results, depth: u32) {
    assert_nothing_wrong(results);
    let coverage = &results.coverage;
    assert!(coverage.exhausted || coverage.complete_depth == Some(depth), "{coverage}");
    println!("{} states up to depth {depth}", results.stats.states);
}

/// Fails unless this property is violated.
#[track_caller]
pub(crate) fn assert_violates(results: &Results, expected: &str) {
    let Verdict::Violated { invariant, .. } = &results.verdict else { panic!("{}", story(results)) };
    assert_eq!(invariant, expected, "{}", story(results));
}

/// Returns a query that is not repeated with lazy clients.
pub(crate) fn query(settings: &Settings) -> Query {
    let mut query = Query::new(settings.clone());
    query.keeps_pace = true;
    query
}

pub(crate) fn bfs(start: &State, settings: &Settings) -> Results {
    query(settings).run(start).unwrap().results
}

pub(crate) fn random_dfs(start: &State, settings: &Settings, seed: u64, probes: u64) -> Results {
    let mut query = query(settings);
    (query.strategy, query.seed, query.probes) = (Strategy::Random, seed, Some(probes));
    query.run(start).unwrap().results
}
