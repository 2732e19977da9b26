//! The events of a long path that explaining rules judge.
#![cfg(test)]

use framework::testing::System;
use framework::testing::predicate::{Breach, Rule};
use framework::{Address, Context, Node};
use search::{Delivery, Settings, State};
use serde::{Deserialize, Serialize};

/// Counts the copies of one message.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter(u32);

impl Node for Counter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(Address::server(1), ());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.0 += 1;
    }
}

/// The wrong step among 6,000 events, if all from one on break a rule.
fn wrong_step(from: usize) -> Option<usize> {
    let (mut system, supervision) = (System::new(), Settings::default().supervision);
    system.add(Address::server(1), Counter(0)).unwrap();
    let initial = State::supervised(&system, supervision).unwrap();
    let events = vec![initial.events(&Delivery::default()).remove(0); 6_000];
    let rule = Rule::new("early", move |_, number| (number >= from).then(|| Breach::at(number, "late")));
    replayer::first_wrong_step(initial, &events, &[rule], supervision).map(|wrong| wrong.event)
}

#[test]
fn the_beginning_and_the_end_of_a_long_path_are_judged() {
    assert_eq!([3_999, 5_990].map(wrong_step), [Some(3_999), Some(5_990)]);
}

#[test]
fn a_breach_that_began_in_between_is_not_blamed_on_a_later_event() {
    assert_eq!(wrong_step(5_000), None);
}
