//! Guided search: lookaheads from dangerous states, groups, and excuses for a stall.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use framework::testing::{Guidance, Healing, Predicate, Shape, System};
use framework::{Address, Context, Node};
use search::{Report, Settings, State};
use search_tests::queries::guided;
use serde::{Deserialize, Serialize};

const HOLDER: Address = Address::server(1);

/// The number of messages in a row that the other two servers must exchange, while none of them reaches the holder.
const RALLY: u8 = 20;

/// The first server takes a privilege, which any message ends. The others pass a counter back and forth, and keep it informed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Server {
    holds: bool,
    count: u8,
}

impl Node for Server {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.set_timer((), Duration::from_millis(100));
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.holds = ctx.address() == HOLDER && self.count == 0;
        if ctx.address() == Address::server(2) {
            ctx.send(Address::server(3), 1);
        }
    }

    fn on_message(&mut self, from: Address, count: u8, ctx: &mut Context<u8, ()>) {
        (self.holds, self.count) = (false, self.count.max(count));
        if ctx.address() != HOLDER && count < RALLY {
            ctx.broadcast(&[HOLDER, from], &(count + 1));
        }
    }
}

fn search(servers: u16, settings: &Settings, guidance: &Guidance, seed: u64) -> Report {
    let mut system = System::new();
    for number in 1..=servers {
        system.add(Address::server(number), Server::default()).unwrap();
    }
    guided(&State::initial(&system).unwrap(), settings, guidance, seed)
}

#[test]
fn a_lookahead_finds_sooner_what_a_group_can_do_without_one_node() {
    let is_current = Predicate::holds("the holder is current", |view| {
        let servers = || view.nodes::<Server>().map(|(_, server)| server);
        !(servers().any(|server| server.holds) && servers().any(|server| server.count == RALLY))
    });
    let settings = Settings::default().invariant(is_current).max_states(20_000).threads(1);
    let steps = |describe: fn(&Server, &mut Shape)| -> u64 {
        let guidance = Guidance::default().abstracting(describe);
        let results = (0..30).map(|seed| search(3, &settings, &guidance, seed).results);
        results.inspect(|it| assert_eq!(it.verdict.word(), "violated")).map(|it| it.stats.states).sum()
    };
    let plain = steps(|server, shape| _ = shape.fact(server.holds));
    let endangered = steps(|server, shape| _ = shape.danger(server.holds));
    let watched = steps(|server, shape| _ = shape.fact(server.holds).watch(server.holds));
    assert!(endangered < plain && watched < plain, "{endangered} and {watched} against {plain}");
}

#[test]
fn healing_connects_a_majority_of_each_group_and_all_other_servers() {
    let groups = [[1, 2, 3], [4, 5, 6]].map(|group| group.map(Address::server).to_vec());
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let (sizes, members) = (Arc::clone(&seen), groups.clone());
    let healing = Healing::new("anything").when(move |_, connected| {
        let count = |group: &[Address]| group.iter().filter(|server| connected.contains(server)).count();
        sizes.lock().unwrap().insert((count(&members[0]), count(&members[1]), count(&[Address::server(7)])));
        true
    });
    let guidance = Guidance::default().with_groups(groups).with_healing(healing);
    let _report = search(7, &Settings::default().max_states(3_000), &guidance, 0);
    assert_eq!(*seen.lock().unwrap(), [(2, 2, 1), (2, 3, 1), (3, 2, 1), (3, 3, 1)].into());
}

#[test]
fn an_excuse_counts_only_where_a_run_is_stuck() {
    let verdict = |excused: fn(&Server) -> bool| {
        let healing = Healing::new("the impossible")
            .until(|_, _| false.into())
            .unless(move |view, _| view.node(HOLDER).is_some_and(excused));
        let guidance = Guidance::default().with_healing(healing);
        search(1, &Settings::default().max_states(200), &guidance, 0).results.verdict.word()
    };
    assert_eq!(verdict(|server| server.holds), "budget-states");
    assert_eq!(verdict(|server| !server.holds), "livelock");
}
