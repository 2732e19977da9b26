//! The explanations of missed goals, and the limits of the search for traps.

use std::time::Duration;

use framework::testing::{Lab, LabOptions, Predicate, System, predicate};
use framework::{Address, Context, Node};
use search::{FinishAnswer, Held, Settings, State, Verdict};
use search_tests::queries::{bfs, can_always_finish};
use serde::{Deserialize, Serialize};

/// Sends a request to all servers and gives up, although it could do more.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Asker {
    others: Vec<Address>,
    asked: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Request {
    Ask(u32),
    Remind,
    Cancel,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Clock {
    Soon,
    Never,
}

impl Node for Asker {
    type Message = Request;
    type Timer = Clock;

    fn init(&mut self, ctx: &mut Context<Request, Clock>) {
        for other in &self.others {
            ctx.send(*other, Request::Ask(1));
            ctx.send(*other, Request::Ask(2));
            ctx.send(*other, Request::Remind);
        }
        ctx.set_timer(Clock::Soon, Duration::from_millis(1));
    }

    fn on_message(&mut self, _: Address, message: Request, _: &mut Context<Request, Clock>) {
        self.asked |= matches!(message, Request::Ask(_));
    }

    fn on_timer(&mut self, clock: Clock, ctx: &mut Context<Request, Clock>) {
        ctx.set_timer(clock, Duration::from_millis(1));
    }
}

/// Receives messages, and never changes.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Watcher;

impl Node for Watcher {
    type Message = Request;
    type Timer = Clock;
    fn on_message(&mut self, _: Address, _: Request, _: &mut Context<Request, Clock>) {}
    fn on_timer(&mut self, _: Clock, _: &mut Context<Request, Clock>) {}
}

fn askers() -> State {
    let mut system = System::new();
    let address = |i| Address::server(i);
    for i in 1..=3 {
        let others = (1..=3).filter(|j| *j != i).map(address).collect();
        system.add(address(i), Asker { others, asked: false }).unwrap();
    }
    system.add(Address::client(1), Watcher).unwrap();
    State::initial(&system).unwrap()
}

#[test]
fn obstacles_are_listed() {
    let all_asked = Predicate::for_each("asked", |_, asker: &Asker| asker.asked.into());
    let settings = Settings::default().goal(all_asked).prune(Predicate::never()).with_delivery(|delivery| {
        delivery.receiver(Address::server(3), false).node_timers(Address::server(2), false);
    });
    let results = bfs(&askers(), &settings);
    assert_eq!(results.verdict, Verdict::Exhausted);
    let missed = results.missed.unwrap();
    let [near] = &missed.goals[..] else { panic!("one goal") };
    assert_eq!(near.state.depth(), 2);
    let missing: Vec<&str> = near.missing().map(|part| &part.name[..]).collect();
    assert_eq!(missing, ["server3: asked"]);
    let counts: Vec<u64> = near.parts.iter().map(|part| part.holds).collect();
    assert_eq!(counts, [2, 2, 0]);
    let obstacles = &missed.obstacles;
    let held = |place: &str| Held {
        place: place.to_owned(),
        kinds: vec![("Ask".to_owned(), 2), ("Remind".to_owned(), 1)],
    };
    assert_eq!(obstacles.held_messages, [held("server1 → server3"), held("server2 → server3")]);
    let timers = vec![("Soon".to_owned(), 1)];
    assert_eq!(obstacles.held_timers, [Held { place: "server2".to_owned(), kinds: timers }]);
    assert!(obstacles.never_delivered.is_empty());
    assert!(obstacles.never_fired.is_empty());
    assert_eq!(obstacles.without_effect, ["on_message(Remind) of Asker", "on_timer(Soon) of Asker"]);
    assert_eq!(
        (&obstacles.never_sent[..], &obstacles.never_set[..]),
        (&["Cancel".to_owned()][..], &["Never".to_owned()][..])
    );
    assert_eq!(obstacles.prunes, [("false".to_owned(), 0)]);

    // Before the first event.
    let results = bfs(&askers(), &settings.clone().max_depth(0));
    let obstacles = results.missed.unwrap().obstacles;
    assert_eq!(obstacles.never_fired, ["Soon of server1", "Soon of server3"]);
    assert_eq!(obstacles.never_delivered.len(), 8, "{obstacles:?}");

    // Without a missed goal, or with the explanation switched off, the results contain no obstacles.
    let some = Predicate::holds("some", |view| view.nodes::<Asker>().any(|(_, asker)| asker.asked));
    assert!(bfs(&askers(), &Settings::default().goal(some)).missed.is_none());
    assert!(bfs(&askers(), &Settings::default()).missed.is_none());
    let quiet = Settings { explain_missed: false, ..settings };
    assert!(bfs(&askers(), &quiet).missed.is_none());
}

#[test]
fn a_part_that_panics_by_itself_is_missing() {
    let asked = Predicate::holds("somebody was asked", |view| {
        view.nodes::<Asker>().all(|(_, a)| a.others.is_empty())
    });
    let fragile = Predicate::holds("fragile", |_| panic!("no server was asked"));
    let results = bfs(&askers(), &Settings::default().goal(asked.and(&fragile)));
    let missed = results.missed.unwrap();
    let reasons: Vec<&str> =
        missed.goals[0].missing().map(|part| part.nearest.as_ref().unwrap().reason()).collect();
    assert_eq!(reasons.len(), 2);
    assert!(reasons[1].starts_with("it panicked: no server was asked, at "), "{reasons:?}");
}

#[test]
fn an_invariant_over_nodes_that_never_change_is_vacuous() {
    let watcher = Predicate::for_each("watchers are well", |_, _: &Watcher| true.into());
    let asker = Predicate::for_each("askers are well", |_, _: &Asker| true.into());
    let settings = Settings::default().invariant(watcher).invariant(asker);
    let mut system = System::new();
    system.add(Address::client(1), Watcher).unwrap();
    for i in 1..=4 {
        let others = vec![Address::server(i % 4 + 1)];
        system.add(Address::server(i), Asker { others, asked: false }).unwrap();
    }
    let results = bfs(&State::initial(&system).unwrap(), &settings);
    assert_eq!(results.stats.states, 16);
    assert_eq!(results.coverage.vacuous_invariants, ["watchers are well"]);
}

fn pingpong(clients: u16) -> State {
    let options = LabOptions {
        clients: Some(clients),
        own: [("pings".to_owned(), "2".to_owned())].into(),
        ..LabOptions::default()
    };
    State::initial(&pingpong::PingPong.scenario(&options).unwrap().system).unwrap()
}

#[test]
fn a_healed_network_is_tried_where_a_budget_ended_the_search() {
    let done = predicate::clients_done();
    let result = can_always_finish(&pingpong(2), &Settings::default(), &done);
    assert!(matches!(result.answer, FinishAnswer::Always { goal_states: 9 }), "{:?}", result.answer);
    // In such a run, disabled links are on again, and lost messages are sent again.
    let settings = Settings::default().max_depth(4).with_delivery(|delivery| {
        delivery.link(Address::server(1), Address::client(2), false);
    });
    let result = can_always_finish(&pingpong(2), &settings, &done);
    let FinishAnswer::NotDecided { reason, probe: Some(probe) } = result.answer else {
        panic!("{:?}", result.answer);
    };
    assert!(reason.starts_with("the search was not complete: the successors of "), "{reason}");
    assert!(probe.sampled > 2 && probe.reached == probe.sampled, "{probe:?}");
    // An impossible goal is not reached, however long the clients try.
    let result = can_always_finish(&pingpong(2), &settings, &Predicate::never());
    let FinishAnswer::NotDecided { probe: Some(probe), .. } = result.answer else { panic!("it is cut") };
    assert_eq!(probe.reached, 0);
    // Without any possible event there is a trap from the start.
    let off = Settings::default().with_delivery(|delivery| {
        delivery.network(false).timers(false);
    });
    let FinishAnswer::Trap(trap) = can_always_finish(&pingpong(2), &off, &done).answer else {
        panic!("nothing happens");
    };
    assert_eq!((trap.traps, trap.at_rest, trap.goal_states, trap.trace.events.len()), (1, 1, 0, 0));
}

#[test]
fn the_steps_between_states_count_against_the_memory_limit() {
    let done = predicate::clients_done();
    let all = can_always_finish(&pingpong(4), &Settings::default(), &done);
    assert!(matches!(all.answer, FinishAnswer::Always { .. }));
    // Enough for the states, but not for another five bytes for each.
    let settings = Settings { max_memory: Some(all.search.stats.bytes + 1000), ..Settings::default() };
    let result = can_always_finish(&pingpong(4), &settings, &done);
    assert_eq!(bfs(&pingpong(4), &settings).verdict, Verdict::Exhausted);
    let FinishAnswer::NotDecided { reason, probe: None } = result.answer else {
        panic!("{:?}", result.answer)
    };
    assert!(reason.contains("more than the memory limit allows"), "{reason}");
}
