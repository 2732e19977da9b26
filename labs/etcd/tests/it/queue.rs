//! Searches of waiting for a lock or an election, while users change, leases expire and leaders are replaced.

use std::time::Duration;

use etcd::queue::{Phase, Waiter, first_kv, oldest};
use etcd::{EtcdServer, Timer, system};
use etcd_raft::{ELECTION_TIMEOUT, Handout, Inspect, Message, Options, RaftServer, server_addresses};
use etcd_store::{AmoCommand, Answer, AuthUpdate, Caller, KvCommand, Query, Range, Refusal, Update};
use framework::testing::{ContextOf, Outcome, Predicate};
use framework::{Address, Node};
use search::{Settings, State, Verdict};
use serde::{Deserialize, Serialize};

use crate::support::{
    SERVER, assert_covered, assert_nothing_wrong, assert_violates, bfs, client, random_dfs, safety, stage,
    story,
};

const EXCLUSIVE: &str = "only the oldest key of a queue has its turn";

/// The administrator that sets the store up, and the one that changes it later.
const FOUNDER: Address = Address::client(3);
const MEDDLER: Address = Address::client(4);

/// A gateway with one call: of a waiter, or of an administrator.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Gateway {
    servers: Vec<Address>,
    sequence: u64,
    updates: Vec<Update>,
    waiter: Option<Waiter>,
    /// The changes of users that it has learned of since they were set up.
    changes: u64,
    /// The revision at which it gave its caller the turn.
    granted: Option<i64>,
    /// The seeded bug: a refusal counts as an empty queue.
    trusts_refusals: bool,
}

impl Gateway {
    fn send(&mut self, ctx: &mut ContextOf<Self>) {
        self.sequence += 1;
        let command = match &self.waiter {
            Some(waiter) => {
                waiter.command(Caller::User { name: "ann".to_owned(), revision: 5 + self.changes })
            }
            None => self.updates.pop().map(|update| KvCommand::Update { update, caller: Caller::Server }),
        };
        if let Some(command) = command {
            let request =
                Message::Request(AmoCommand { client: ctx.address(), sequence: self.sequence, command });
            ctx.broadcast(&self.servers, &request);
        }
    }
}

impl Node for Gateway {
    type Message = Message;
    type Timer = Timer<etcd_raft::Timer>;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        self.send(ctx);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut ContextOf<Self>) {
        let Message::Reply(reply) = message else { return };
        if reply.sequence != self.sequence {
            return;
        }
        if let Some(waiter) = &mut self.waiter {
            let is_old = reply.response.answer == Answer::Refused(Refusal::AuthOldRevision);
            self.changes += u64::from(is_old);
            waiter.on_response(&reply.response);
            match waiter.phase() {
                Phase::Granted(revision) => self.granted = Some(revision),
                Phase::Confirming if is_old && self.trusts_refusals => {
                    self.granted = Some(reply.response.revision)
                }
                // A timer may fire at any moment, so it stands for a local store of any age.
                Phase::Waiting(_) => {
                    ctx.set_timer(Timer::Raft(etcd_raft::Timer::Retry { sequence: 0 }), Duration::ZERO)
                }
                _ => {}
            }
        }
        self.send(ctx);
    }

    fn on_timer(&mut self, _: Self::Timer, ctx: &mut ContextOf<Self>) {
        self.waiter.iter_mut().for_each(Waiter::wake);
        self.send(ctx);
    }
}

fn gateway(address: Address, holds: fn(&Gateway) -> bool) -> Predicate {
    Predicate::for_each("a call has got so far", move |own: Address, node: &Gateway| {
        (own != address || holds(node)).into()
    })
}

fn phase(node: &Gateway) -> Phase {
    node.waiter.as_ref().unwrap().phase()
}

fn settings() -> Settings {
    safety::<RaftServer>().invariant(Predicate::new(EXCLUSIVE, |view| {
        for (address, node) in view.nodes::<Gateway>() {
            let (Some(revision), Some(waiter)) = (node.granted, &node.waiter) else { continue };
            for (_, server) in
                view.nodes::<EtcdServer>().filter(|(_, server)| server.store().revision() >= revision)
            {
                let then =
                    server.store().query(&Query::Range(Range { revision, ..oldest(b"q") }), &Caller::Server);
                if first_kv(&then).is_none_or(|kv| kv.key != waiter.place().key) {
                    return Outcome::fails(format!(
                        "{address} has its turn at {revision}, where the oldest key is {then:?}"
                    ));
                }
            }
        }
        Outcome::holds()
    }))
}

/// Returns the state in which authentication is on, and two calls with a lease each are about to join a queue.
fn start(count: u16, trusts_refusals: bool) -> State {
    let options = Options { noop: true, read_index: true, ..Options::default() };
    let mut system = system(&Handout, count, count, &options, &ELECTION_TIMEOUT, []).unwrap();
    let new = Gateway { servers: server_addresses(count), trusts_refusals, ..Gateway::default() };
    for (number, value) in [(1, None), (2, Some("v".into()))] {
        system
            .add(
                client(number),
                Gateway { waiter: Some(Waiter::new(b"q", number.into(), value)), ..new.clone() },
            )
            .unwrap();
    }
    let users = ["root", "ann"].into_iter().flat_map(|name| {
        [
            AuthUpdate::AddUser { name: name.into(), password: None },
            AuthUpdate::GrantRole { user: name.into(), role: "root".into() },
        ]
    });
    let updates = users
        .chain([AuthUpdate::Enable])
        .map(Update::Auth)
        .chain([1, 2].map(|id| Update::Grant { id, ttl: 7 - id }));
    system.add(FOUNDER, Gateway { updates: updates.rev().collect(), ..new.clone() }).unwrap();
    let updates =
        [AuthUpdate::AddRole { name: "unrelated".into() }, AuthUpdate::DeleteUser { name: "ann".into() }];
    system
        .add(MEDDLER, Gateway { updates: updates.into_iter().rev().map(Update::Auth).collect(), ..new })
        .unwrap();
    let leads = Predicate::for_each("server1 leads", |own: Address, node: &EtcdServer| {
        (own != SERVER || node.is_leader()).into()
    });
    let mut state = stage(
        &State::initial(&system).unwrap(),
        &calm(FOUNDER).goal(leads).with_delivery(|d| {
            d.node_timers(SERVER, true);
        }),
    );
    for sequence in 2..=8 {
        let answered = Predicate::for_each("it is answered", move |own: Address, node: &Gateway| {
            (own != FOUNDER || node.sequence == sequence).into()
        });
        state = stage(&state, &calm(FOUNDER).goal(answered));
    }
    state
}

/// Settings without timers, in which only one gateway is connected.
fn calm(gateway: Address) -> Settings {
    settings().with_delivery(|d| {
        d.timers(false);
        for other in (1..=4).map(client).filter(|other| *other != gateway) {
            d.node(other, false);
        }
    })
}

/// Lets the first call get its turn, and the second wait for it.
fn contended(start: &State) -> State {
    let stages = [
        (1, gateway(client(1), |node| phase(node) == Phase::Confirming)),
        (1, gateway(client(1), |node| node.granted.is_some())),
        (2, gateway(client(2), |node| phase(node) == Phase::Confirming)),
    ];
    stages
        .into_iter()
        .fold(start.clone(), |state, (number, goal)| stage(&state, &calm(client(number)).goal(goal)))
}

#[test]
fn a_turn_is_exclusive_while_users_change_and_leases_expire() {
    let start = start(1, false);
    let contended = contended(&start);
    for state in [&start, &contended] {
        let depth = state.depth() + 10;
        assert_covered(&bfs(state, &settings().max_depth(depth)), depth);
    }
    let ends: [fn(&Gateway) -> bool; 3] = [
        |node| node.granted.is_some() && node.changes > 0,
        |node| phase(node) == Phase::Expired,
        |node| phase(node) == Phase::Refused(Refusal::PermissionDenied),
    ];
    for end in ends {
        stage(&contended, &settings().goal(gateway(client(2), end)).max_depth(contended.depth() + 10));
    }
}

#[test]
fn a_turn_is_exclusive_while_leaders_change() {
    let start = contended(&start(3, false));
    let settings = settings().max_depth(start.depth() + 200).crashes(1).restarts(1);
    assert_nothing_wrong(&random_dfs(&start, &settings, 1, 100));
    // Such walks get far enough: in one of them, a new leader hands the turn over.
    let succeeded = settings.goal(gateway(client(2), |node| node.granted.is_some())).with_delivery(|d| {
        d.node(SERVER, false).node_timers(SERVER, false);
    });
    let results = random_dfs(&start, &succeeded, 1, 5000);
    assert!(matches!(results.verdict, Verdict::GoalFound { .. }), "{}", story(&results));
}

#[test]
fn a_refusal_that_counts_as_an_empty_queue_is_found() {
    let start = contended(&start(1, true));
    assert_violates(&bfs(&start, &settings().max_depth(start.depth() + 10)), EXCLUSIVE);
}
