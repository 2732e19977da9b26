// INSTRUCTOR ONLY
//! The answers to unfinished code: methods of `Inspect` that are not written, and servers that are stuck.

use std::time::Duration;

use clientserver::{KvStore, different_keys_infinite_workload};
use framework::testing::System;
use framework::testing::predicate::{Bearing, Symptom};
use framework::{Address, Node};
use raft::predicates::Group;
use raft::{
    Context, Design, EntryView, Inspect, Options, RaftClient, RaftServer, Role, SnapshotView, add_servers,
    server_addresses,
};
use raft_variants::{ALL, QUIRKY, TIMED};
use runner::{Nemesis, Network, Run, Settings};
use search::State;
use serde::{Deserialize, Serialize};

use crate::support::client;

/// The reference, with the skeleton's answer for one method.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Forgetful {
    server: RaftServer,
    method: String,
}

impl Forgetful {
    fn ask<'s, T>(&'s self, method: &str, default: T, answer: impl Fn(&'s RaftServer) -> T) -> T {
        if self.method == method { default } else { answer(&self.server) }
    }
}

impl Node for Forgetful {
    type Message = <RaftServer as Node>::Message;
    type Timer = <RaftServer as Node>::Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.server.init(ctx);
    }

    fn on_message(&mut self, from: Address, message: Self::Message, ctx: &mut Context) {
        self.server.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut Context) {
        self.server.on_timer(timer, ctx);
    }
}

impl Inspect for Forgetful {
    fn current_term(&self) -> u64 {
        self.ask("current_term", 0, Inspect::current_term)
    }

    fn voted_for(&self) -> Option<Address> {
        self.ask("voted_for", None, Inspect::voted_for)
    }

    fn role(&self) -> Role {
        self.ask("role", Role::Follower, Inspect::role)
    }

    fn commit_index(&self) -> u64 {
        self.ask("commit_index", 0, Inspect::commit_index)
    }

    fn last_applied(&self) -> u64 {
        self.ask("last_applied", 0, Inspect::last_applied)
    }

    fn first_index(&self) -> u64 {
        self.ask("first_index", 1, Inspect::first_index)
    }

    fn last_index(&self) -> u64 {
        self.ask("last_index", 0, Inspect::last_index)
    }

    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.ask("snapshot", None, Inspect::snapshot)
    }

    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        self.ask("entry", None, |server| server.entry(index))
    }

    fn store(&self) -> &KvStore {
        self.server.store()
    }
}

struct Without(&'static str);

impl Design for Without {
    type Server = Forgetful;
    type Client = RaftClient;

    fn server(&self, _: Address, members: &[Address], options: &Options) -> Forgetful {
        Forgetful { server: RaftServer::new(members.to_vec(), options.clone()), method: self.0.to_owned() }
    }

    fn client(&self, servers: &[Address]) -> RaftClient {
        RaftClient::new(servers.to_vec())
    }

    fn timeouts(&self) -> raft::Timeouts {
        raft::Handout.timeouts()
    }
}

/// Three servers, and a client that is never done.
fn system<D: Design>(design: &D, snapshot_every: Option<u64>) -> System {
    let mut system = System::new();
    let options = Options { snapshot_every, ..Options::default() };
    let servers = add_servers(&mut system, design, 3, 3, &options).unwrap();
    let workload = different_keys_infinite_workload(Some(Duration::from_millis(100)));
    system.add_client(client(1), design.client(&servers), workload).unwrap();
    system
}

fn first_breach(method: &'static str) -> Option<String> {
    let system = system(&Without(method), Some(2));
    let mut run = Run::new(&system, Settings::simulated(1)).unwrap();
    run.run_for(Duration::from_secs(2)).unwrap();

    let events: Vec<_> = run.trace().events().map(|timed| timed.event.clone()).collect();
    let rules = Group::<Forgetful>::of(&system).rules();
    let supervision = search::Settings::default().supervision;
    job::replay::first_wrong_step(State::initial(&system).unwrap(), &events, &rules, supervision)
        .map(|wrong| wrong.reason)
}

#[test]
fn each_forgotten_method_is_named() {
    assert_eq!(first_breach(""), None);
    for method in
        "current_term voted_for role last_index entry commit_index last_applied first_index snapshot"
            .split(' ')
    {
        let reason = first_breach(method).unwrap();
        assert!(reason.starts_with(&format!("`Inspect::{method}` still returns")), "{method}: {reason}");
        assert!(!reason.contains("the same goes for"), "{method}: {reason}");
    }
}

/// Whether the servers are stuck at any time during ten seconds of losses and partitions.
fn gets_stuck<D: Design>(design: &D, snapshot_every: Option<u64>, seed: u64) -> bool {
    let system = system(design, snapshot_every);
    let group = Group::<D::Server>::of(&system);
    let nemesis =
        Nemesis::new(server_addresses(3)).splits().every(Duration::from_millis(200)..=Duration::from_secs(2));
    let schedule = nemesis.schedule(seed, Duration::from_secs(10));
    let mut run =
        Run::new(&system, Settings::simulated(seed).network(Network::unreliable).schedule(schedule)).unwrap();

    (0..1_000).any(|_| {
        run.run_for(Duration::from_millis(10)).unwrap();
        run.inspect(|view| group.is_stuck(view))
    })
}

#[test]
fn no_correct_design_is_ever_stuck() {
    assert!(gets_stuck(&Without("last_applied"), None, 1));
    for (seed, snapshot_every) in [(1, None), (2, None), (3, Some(3)), (4, Some(1))] {
        assert!(!gets_stuck(&Without(""), snapshot_every, seed));
        for variant in ALL.into_iter().chain(TIMED).map(|(_, variant)| variant).chain(QUIRKY) {
            assert!(!gets_stuck(&variant, snapshot_every, seed), "seed {seed}: {variant:?}");
        }
    }
}

#[test]
fn elections_alone_need_no_working_log() {
    for method in ["last_index", "commit_index", "last_applied"] {
        let mut system = System::new();
        add_servers(&mut system, &Without(method), 3, 3, &Options { noop: true, ..Options::default() })
            .unwrap();
        let mut run = Run::new(&system, Settings::simulated(1)).unwrap();
        run.run_for(Duration::from_secs(1)).unwrap();

        let group = Group::<Forgetful>::of(&system);
        assert!(!run.inspect(|view| group.is_stuck(view)), "{method}");

        let mut rules = group.rules();
        rules.retain(|rule| rule.bearing(Symptom::Stall) == Bearing::Likely);
        let events: Vec<_> = run.trace().events().map(|timed| timed.event.clone()).collect();
        let supervision = search::Settings::default().supervision;
        assert_eq!(
            job::replay::first_wrong_step(State::initial(&system).unwrap(), &events, &rules, supervision),
            None
        );
    }
}
