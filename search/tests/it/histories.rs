//! Walks with a history variable, which sees even the events that change nothing, and the past of a nearest miss.

use std::collections::BTreeSet;

use framework::testing::{HistoryVariable, Predicate, System};
use framework::{Address, Context, Durable, Node};
use search::{Conclusion, Query, Settings, State, Strategy};
use search_tests::queries::bfs;
use serde::{Deserialize, Serialize};

const SERVER: Address = Address::server(1);

/// Sends itself messages that it ignores.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server;

impl Node for Server {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        (0..5).for_each(|number| ctx.send(SERVER, number));
        ctx.persist(0_u8);
    }

    fn recover(&mut self, _: Option<Durable>, ctx: &mut Context<u8, ()>) {
        ctx.persist(1_u8);
        ctx.persist(2_u8);
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {}
}

fn server() -> System {
    let mut system = System::new();
    system.add(SERVER, Server).unwrap();
    system
}

fn assert_walks_find_nothing(system: &System, settings: Settings) {
    let mut query = Query::new(settings.max_states(500));
    for strategy in [Strategy::Random, Strategy::Guided] {
        query.strategy = strategy;
        let report = query.run(system).unwrap();
        assert_eq!(report.conclusion, Conclusion::Undecided, "{report}");
    }
}

#[test]
fn a_walk_does_not_crash_in_recover_before_its_first_effect() {
    let mut system = System::new();
    system.add_down(SERVER, Box::new(Server)).unwrap();
    let has_started = HistoryVariable::new(false, |has_started, step| *has_started |= step.restarted());
    let saves = has_started.invariant("a start saves", |has_started, view| {
        (!has_started || view.durable(SERVER).is_some()).into()
    });
    assert_walks_find_nothing(&system, Settings::default().crashes(1).restarts(1).monitor(saves));
}

#[test]
fn events_that_change_only_the_history_count_towards_the_depth_of_a_walk() {
    let received = HistoryVariable::new(BTreeSet::<u8>::new(), |received, step| {
        received.extend(step.received::<u8>().map(|(_, number)| *number));
    });
    let few = received.invariant("at most two arrive", |received, _| (received.len() <= 2).into());
    assert_walks_find_nothing(&server(), Settings::default().max_depth(2).monitor(few));
}

#[test]
fn the_trace_of_a_nearest_miss_has_its_crash_in_init() {
    let unsaved = Predicate::holds("nothing is saved", |view| view.durable(SERVER).is_none());
    let settings = Settings::default().crashes(1).goal(unsaved.and(&Predicate::never()));
    let missed = bfs(&State::initial(&server()).unwrap(), &settings).missed.unwrap();
    let events = format!("{:?}", missed.goals[0].trace.events);
    assert_eq!(events, "[server1 starts, and it crashes just before it persists]");
}
