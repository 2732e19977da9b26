//! Continuing after a failure: which panics count as distinct.

use framework::testing::System;
use framework::{Address, Context, Node};
use search::{Query, Settings, Verdict};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Fragile;

impl Node for Fragile {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        (0..3).for_each(|number| ctx.send(ctx.address(), number));
    }

    fn on_message(&mut self, _: Address, number: u8, _: &mut Context<u8, ()>) {
        assert!(number == 2, "got {number}");
        panic!("elsewhere");
    }
}

#[test]
fn panics_differ_by_location_and_are_not_deadlocks() {
    let mut system = System::new();
    system.add(Address::server(1), Fragile).unwrap();
    let mut query = Query::new(Settings { stuck: Some(Vec::new()), ..Settings::default() });
    query.keep_going = true;

    let report = query.run(&system).unwrap();
    let words: Vec<&str> = report.earlier.iter().map(|results| results.verdict.word()).collect();
    assert_eq!((words, report.results.verdict), (vec!["handler-panicked"; 2], Verdict::Exhausted));
}
