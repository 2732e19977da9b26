//! Limits hold inside a round, however much work it has.

use std::time::Duration;

use framework::testing::{Links, System};
use framework::{Address, Context, Node};
use search::{Budget, Settings, State, Verdict};
use search_tests::queries::bfs;
use serde::{Deserialize, Serialize};

const SERVER: Address = Address::server(1);

/// Sends messages to itself when its timer fires.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Burst {
    count: u32,
    bytes: usize,
}

impl Node for Burst {
    type Message = (u32, String);
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Self::Message, ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, _: Self::Message, _: &mut Context<Self::Message, ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<Self::Message, ()>) {
        (0..self.count).for_each(|number| ctx.send(SERVER, (number, "x".repeat(self.bytes))));
    }
}

fn start(burst: Burst) -> State {
    let mut system = System::new();
    system.add(SERVER, burst).unwrap();
    system.set_links(Links::AtMostOnce);
    State::initial(&system).unwrap()
}

/// One round has 360,000 steps, whose outboxes take gigabytes.
#[test]
fn a_wide_round_ends_at_the_memory_limit() {
    const LIMIT: u64 = 32 << 20;
    let settings = Settings { max_memory: Some(LIMIT), ..Settings::default() };
    let results = bfs(&start(Burst { count: 600, bytes: 0 }), &settings);

    assert_eq!(results.verdict, Verdict::BudgetSpent(Budget::Memory));
    assert!(results.stats.bytes < 2 * LIMIT, "{}", results.stats.bytes);
}

#[test]
fn a_huge_message_is_refused_without_a_trace() {
    let results = bfs(&start(Burst { count: 1, bytes: 64 << 20 }), &Settings::default());

    let Verdict::Refused { reason } = &results.verdict else { panic!("{}", results.verdict) };
    assert!(reason.ends_with("it sends a message of more than 64 MiB"), "{reason}");
    assert!(results.trace.is_none());
}
