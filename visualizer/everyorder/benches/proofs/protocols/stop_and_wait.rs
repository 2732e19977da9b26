//! Stop-and-wait. With two tags it is the alternating-bit protocol, which needs links that keep the order.

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{RETRY, SERVERS};

type Context = everyorder::Context<Message, ()>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Message {
    Data { tag: u8, item: u8 },
    Ack { tag: u8 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Sender {
    tags: u8,
    items: u8,
    next: u8,
}

impl Sender {
    fn transmit(&self, ctx: &mut Context) {
        if self.next < self.items {
            ctx.send(SERVERS[1], Message::Data { tag: self.next % self.tags, item: self.next });
            ctx.set_timer((), RETRY);
        }
    }
}

impl Node for Sender {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context) {
        self.transmit(ctx);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        if self.next < self.items && message == (Message::Ack { tag: self.next % self.tags }) {
            self.next += 1;
            ctx.cancel_timer(());
            self.transmit(ctx);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context) {
        self.transmit(ctx);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Receiver {
    tags: u8,
    next: u8,
    is_wrong: bool,
}

impl Node for Receiver {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        let Message::Data { tag, item } = message else { return };
        if tag == self.next % self.tags && !self.is_wrong {
            self.is_wrong = item != self.next;
            self.next += 1;
        }
        ctx.send(from, Message::Ack { tag });
    }
}

pub(super) fn model(items: u8, tags: u8) -> Model {
    Model::new()
        .node(SERVERS[0], Sender { tags, items, next: 0 })
        .node(SERVERS[1], Receiver { tags, next: 0, is_wrong: false })
        .invariant(Predicate::for_each("in order", |_, receiver: &Receiver| (!receiver.is_wrong).into()))
        .goal(Predicate::for_each("all acknowledged", |_, sender: &Sender| {
            (sender.next == sender.items).into()
        }))
}
