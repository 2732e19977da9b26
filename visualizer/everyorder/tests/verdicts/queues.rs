//! Verdicts that depend on which messages a delivery overtakes on `fifo` links. Random systems rarely have them.

use std::time::Duration;

use everyorder::search::Conclusion::{Failed, Passed};
use everyorder::{Address, Check, Context, Links, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::proofs::concludes;

const DOOR: Address = Address::server(9);

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Message {
    Unlock,
    Push,
    Knock,
    Closed,
}

use Message::*;

/// Sends its script, and then knocks forever if it `knocks`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Visitor {
    script: Vec<Message>,
    knocks: bool,
    was_refused: bool,
}

impl Node for Visitor {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Message, ()>) {
        self.script.iter().for_each(|message| ctx.send(DOOR, *message));
        if self.knocks {
            self.on_timer((), ctx);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<Message, ()>) {
        ctx.send(DOOR, Knock);
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, _: Message, _: &mut Context<Message, ()>) {
        self.was_refused = true;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Door {
    Locked,
    Unlocked,
    Open,
}

impl Node for Door {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, ()>) {
        match (*self, message) {
            (Self::Locked, Unlock) => *self = Self::Unlocked,
            (Self::Locked, Knock) => ctx.send(from, Closed),
            (Self::Unlocked, Push) => *self = Self::Open,
            _ => {}
        }
    }
}

#[test]
fn interchangeable_messages_overtake_different_ones() {
    let visitor = |script: &[Message]| Visitor { script: script.to_vec(), ..Visitor::default() };
    let model = Model::new()
        .node(DOOR, Door::Locked)
        .node(Address::server(1), visitor(&[Push, Unlock, Unlock]))
        .node(Address::server(2), visitor(&[Unlock]))
        .invariant(Predicate::for_each("it stays closed", |_, door: &Door| (*door != Door::Open).into()));
    concludes(Failed, Check::new(model).links(Links::Fifo).reduce());
}

#[test]
fn an_answer_to_a_retry_means_that_earlier_messages_are_gone() {
    let is_locked = Predicate::for_each("it is locked", |_, door: &Door| (*door == Door::Locked).into());
    let was_refused = Predicate::for_each("it was refused", |_, it: &Visitor| it.was_refused.into());
    let model = Model::new()
        .node(DOOR, Door::Locked)
        .node(Address::server(1), Visitor { script: vec![Unlock], knocks: true, was_refused: false })
        .invariant(was_refused.implies(&is_locked))
        .goal(was_refused);

    let check = Check::new(model).reduce().max_states(100);
    concludes(Passed, check.clone().links(Links::Fifo));
    concludes(Failed, check.links(Links::AtMostOnce));
}
