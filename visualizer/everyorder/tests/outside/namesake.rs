//! A user's protocol whose names are all those of the course.

use std::time::Duration;

use everyorder::{Address, Context, Model, Node, Predicate, Protocol};
use serde::{Deserialize, Serialize};

pub(crate) const INVARIANT: &str = "a majority commits";

pub(crate) const PROTOCOL: Protocol = Protocol::new("raft", |_| Ok(alarm().invariant(is_silent(INVARIANT))));

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Alarm {
    has_rung: bool,
}

impl Node for Alarm {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {
        self.has_rung = true;
    }
}

pub(crate) fn alarm() -> Model {
    Model::new().node(Address::server(1), Alarm { has_rung: false })
}

pub(crate) fn is_silent(name: &str) -> Predicate {
    Predicate::holds(name, |view| view.nodes::<Alarm>().all(|(_, alarm)| !alarm.has_rung))
}
