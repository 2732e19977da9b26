//! Chandy and Lamport's snapshot on a bidirectional ring of banks, each of which pays its successor one coin.
//!
//! The size must be at least 3. With the bug, the coins in transit are not recorded.

use everyorder::{Action, Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{INITIATOR, Variant, servers};

type Context = everyorder::Context<Message, Input>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Coin,
    Marker,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Input {
    Pay,
    Start,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Bank {
    /// The successor and the predecessor.
    neighbors: [Address; 2],
    coins: u16,
    has_paid: bool,
    /// Its share of the snapshot: its own coins, and those on its incoming links.
    recorded: Option<u16>,
    /// Whether each neighbor's marker has arrived.
    has_marker: [bool; 2],
    has_bug: bool,
}

impl Bank {
    fn pay(&mut self, ctx: &mut Context) {
        self.has_paid = true;
        self.coins -= 1;
        ctx.send(self.neighbors[0], Message::Coin);
    }

    fn record(&mut self, ctx: &mut Context) {
        if self.recorded.is_none() {
            self.recorded = Some(self.coins);
            ctx.broadcast(&self.neighbors, &Message::Marker);
        }
    }
}

impl Node for Bank {
    type Message = Message;
    type Timer = Input;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        let side = usize::from(from == self.neighbors[1]);
        match message {
            Message::Coin => {
                self.coins += 1;
                if let Some(recorded) = &mut self.recorded
                    && !self.has_marker[side]
                    && !self.has_bug
                {
                    *recorded += 1;
                }
            }
            Message::Marker => {
                self.record(ctx);
                self.has_marker[side] = true;
            }
        }
    }

    fn on_timer(&mut self, input: Input, ctx: &mut Context) {
        match input {
            Input::Pay => self.pay(ctx),
            Input::Start => self.record(ctx),
        }
    }
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let banks = servers(size, |place| Bank {
        neighbors: [place.ahead(1), place.ahead(size - 1)],
        coins: 1,
        has_paid: false,
        recorded: None,
        has_marker: [false; 2],
        has_bug: variant.bug,
    });
    let pay = Action::new(Input::Pay).when(|bank: &Bank| !bank.has_paid);
    let start = Action::new(Input::Start).at([INITIATOR]).when(|bank: &Bank| bank.recorded.is_none());

    let complete = Predicate::for_each("the snapshot is complete", |_, bank: &Bank| {
        (bank.has_marker == [true; 2]).into()
    });
    let conserved = Predicate::holds("every coin is recorded once", move |view| {
        let total: u16 = view.nodes::<Bank>().filter_map(|(_, bank)| bank.recorded).sum();
        total == size
    });

    let model =
        banks.action(pay).action(start).invariant(complete.implies(&conserved)).goal(complete.clone());
    if variant.live { model.eventually_always(complete) } else { model }
}
