//! Go-back-N on lossy links, with enough items for the sequence numbers to wrap around.
//!
//! With the bug, there is one sequence number too few. With the stall, the receiver acknowledges only the item that it expects, so
//! that one lost acknowledgment makes the sender retry forever.

use std::time::Duration;

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::Variant;

const SENDER: Address = Address::server(1);
const RECEIVER: Address = Address::server(2);
const RETRY: Duration = Duration::from_millis(100);

type Context = everyorder::Context<Message, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Data { number: u16, item: u16 },
    Ack { expected: u16 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Sender {
    window: u16,
    modulus: u16,
    items: u16,
    /// The first item that is not acknowledged.
    base: u16,
    next: u16,
}

impl Sender {
    fn fill_window(&mut self, ctx: &mut Context) {
        let end = self.items.min(self.base + self.window);
        while self.next < end {
            ctx.send(RECEIVER, Message::Data { number: self.next % self.modulus, item: self.next });
            self.next += 1;
        }
    }

    fn go_back(&mut self, ctx: &mut Context) {
        self.next = self.base;
        self.fill_window(ctx);

        if self.base < self.items {
            ctx.set_timer((), RETRY);
        }
    }
}

impl Node for Sender {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context) {
        self.go_back(ctx);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        let Message::Ack { expected } = message else { return };

        let acknowledged = (expected + self.modulus - self.base % self.modulus) % self.modulus;
        self.base += acknowledged;
        self.fill_window(ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context) {
        self.go_back(ctx);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Receiver {
    modulus: u16,
    accepted: u16,
    is_wrong: bool,
    stalls: bool,
}

impl Node for Receiver {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        let Message::Data { number, item } = message else { return };

        let is_expected = number == self.accepted % self.modulus;
        if is_expected {
            self.is_wrong |= item != self.accepted;
            self.accepted += 1;
        }

        if is_expected || !self.stalls {
            ctx.send(from, Message::Ack { expected: self.accepted % self.modulus });
        }
    }
}

pub(super) fn model(window: u16, variant: Variant) -> Model {
    let modulus = if variant.bug { window } else { window + 1 };
    let sender = Sender { window, modulus, items: 2 * window + 2, base: 0, next: 0 };
    let receiver = Receiver { modulus, accepted: 0, is_wrong: false, stalls: variant.stall };

    let ordered = Predicate::for_each("in order", |_, receiver: &Receiver| (!receiver.is_wrong).into());
    let done =
        Predicate::for_each("all acknowledged", |_, sender: &Sender| (sender.base == sender.items).into());

    let model =
        Model::new().node(SENDER, sender).node(RECEIVER, receiver).invariant(ordered).goal(done.clone());
    if variant.live { model.eventually_always(done) } else { model }
}
