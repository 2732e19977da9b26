//! Traces of a small system with a bug. They are stored as files, for the tests of all code that shows traces.

use std::path::Path;

use framework::Address;
use framework::testing::HandlerFault;
use models::paxos;
use models::register::{all_done, system, texts_are_kept};
use search::record::record;
use search::{Coverage, Results, Settings, State, Stats, Trace, Verdict};
use trace::TraceFile;
use trace::file::{Happening, NodeState, Options, Origin, Step};
use trace::sample::Random;

use crate::Demo;

/// Selects the events of a trace, each by the beginning of its text.
pub(crate) fn events(start: &State, texts: &[&str]) -> (Vec<framework::testing::Event>, State) {
    let delivery = search::Delivery::default();
    let mut state = start.clone();
    let mut events = Vec::new();
    for text in texts {
        let event = state.events(&delivery).into_iter().find(|event| event.to_string().starts_with(text));
        let event = event.unwrap_or_else(|| panic!("no event `{text}` in {:?}", state.events(&delivery)));
        events.push(event.clone());
        match state.step(&event, &delivery) {
            Ok(next) => state = next,
            Err(_) => break,
        }
    }
    (events, state)
}

/// The results of a search that found these events, starting after the first `before` of them.
pub(crate) fn results(verdict: Verdict, start: &State, texts: &[&str]) -> Results {
    let (events, _) = events(start, texts);
    let found_len = events.len() + 2;
    Results {
        verdict,
        trace: Some(Trace { start: start.clone(), events, found_len }),
        goal_states: vec![],
        missed: None,
        stats: Stats { states: 41, depth: 6, ..Stats::default() },
        coverage: Coverage::default(),
    }
}

/// The events that violate the invariant.
pub(crate) const VIOLATION: [&str; 5] = [
    "client1's timer",
    "client2's timer",
    "server1 receives Write { text: \"from-1\" }",
    "server1 receives Write { text: \"from-2\" }",
    "client1 receives Done",
];

pub(crate) fn initial(clients: u16, touchy: bool) -> State {
    State::initial(&system(clients, touchy)).unwrap()
}

pub(crate) fn violation() -> Verdict {
    let (_, last) = events(&initial(2, false), &VIOLATION);
    Verdict::Violated {
        invariant: "texts are kept".to_owned(),
        outcome: texts_are_kept().check(&last.view()),
    }
}

fn recorded(results: &Results) -> TraceFile {
    let settings = Settings::default().invariant(texts_are_kept()).goal(all_done());
    let origin = Origin {
        lab: "register".to_owned(),
        command: "cargo lab search register --clients 2".to_owned(),
        options: Options { clients: Some(2), ..Options::default() },
    };
    record(results, &settings, origin, "bfs").unwrap()
}

/// The trace of a violated invariant.
fn violated() -> TraceFile {
    recorded(&results(violation(), &initial(2, false), &VIOLATION))
}

/// The trace of a second stage.
fn staged() -> TraceFile {
    let (_, start) = events(&initial(2, false), &VIOLATION[..3]);
    recorded(&results(violation(), &start, &VIOLATION[3..]))
}

/// The trace of a handler that panics.
fn panicked() -> TraceFile {
    let fault = HandlerFault::new(
        Address::server(1),
        "Server",
        "on_message(Write)",
        "there is a text already, at src/server.rs:12:9",
    );
    recorded(&results(Verdict::HandlerPanicked(fault), &initial(2, true), &VIOLATION[..4]))
}

/// The trace of [`violated`] with a server that persists, crashes and restarts.
fn crashed() -> TraceFile {
    let mut file = violated();
    let server = "server1".to_owned();
    let fresh = file.start.nodes[0].clone();
    let durable = file.steps[2].after.as_ref().map(|after| after.fields);
    if let Some(after) = &mut file.steps[2].after {
        after.durable = durable;
    }
    let step = |event, after| Step { after: Some(after), ..Step::of(event) };
    let crash = Happening::Crash { node: server.clone(), during: None };
    let down = NodeState { durable, up: false, ..fresh.clone() };
    let restart = Happening::Restart { node: server };
    let up = NodeState { fields: durable.unwrap_or(fresh.fields), durable, ..fresh };
    file.steps.splice(3..3, [step(crash, down), step(restart, up)]);
    for step in &mut file.steps {
        if step.event.message() == Some(1)
            && let Some(after) = &mut step.after
        {
            after.durable = durable;
        }
    }
    file
}

/// A trace of random events of three clients and a server.
fn random(seed: u64, steps: usize) -> TraceFile {
    let mut random = Random::new(seed);
    let start = initial(3, false);
    let delivery = search::Delivery::default();
    let (mut state, mut events) = (start.clone(), Vec::new());
    for _ in 0..steps {
        let possible = state.events(&delivery);
        if possible.is_empty() {
            break;
        }
        let event = possible[random.below(possible.len())].clone();
        state = state.step(&event, &delivery).unwrap();
        events.push(event);
    }
    let found_len = events.len();
    recorded(&Results {
        verdict: Verdict::GoalFound { goal: "all writers are done".to_owned() },
        trace: Some(Trace { start, events, found_len }),
        goal_states: vec![],
        missed: None,
        stats: Stats::default(),
        coverage: Coverage::default(),
    })
}

fn demo() -> TraceFile {
    Demo::of_paxos("cargo lab demo", &[], paxos::demo()).find(&[]).unwrap().1.unwrap()
}

/// Compares the sample traces with newly recorded ones; with `UPDATE_SAMPLES=1`, writes them.
#[test]
fn the_samples_are_current() {
    let samples = [
        ("violated", violated()),
        ("staged", staged()),
        ("panicked", panicked()),
        ("crashed", crashed()),
        ("random", random(7, 200)),
        ("demo", demo()),
    ];
    for (name, mut today) in samples {
        // They would change with every edit of the models, and with every release.
        today.set_sites(&[]);
        today.tool = trace::sample::named(name).tool;
        if std::env::var_os("UPDATE_SAMPLES").is_some() {
            let folder = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../trace/samples"));
            today.save(&folder.join(format!("{name}.json"))).unwrap();
        }
        assert_eq!(trace::sample::named(name), today, "run this test with UPDATE_SAMPLES=1");
    }
}
