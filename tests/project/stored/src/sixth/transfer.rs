//! Stop-and-wait with endless retries, as ordinary and as foreign nodes.
//!
//! With fewer tags than items, it is correct only on links that keep the order.

use std::collections::BTreeMap;
use std::time::Duration;

use everyorder::foreign::{Foreign, Host, Outputs};
use everyorder::{Address, Context, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

const RECEIVER: Address = Address::server(1);
const RETRY: Duration = Duration::from_millis(100);
const PATIENCE: Duration = Duration::from_secs(1);
pub(super) const ITEMS: u8 = 3;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    Item(u8),
    Ack { tag: u8 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Timer {
    Retry,
    /// The sender forgets how far it got, so that some states differ only in their messages.
    GiveUp,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
enum Peer {
    Sender {
        tags: u8,
        next: u8,
    },
    Receiver {
        tags: u8,
        expected: BTreeMap<Address, u8>,
    },
    /// A receiver that has taken an old item for a new one.
    Misled,
    #[default]
    Stopped,
}

impl Peer {
    fn unacknowledged(&self) -> Option<Message> {
        match *self {
            Self::Sender { next, .. } if next < ITEMS => Some(Message::Item(next)),
            _ => None,
        }
    }

    /// Handles a timer, and returns the item to send again.
    fn wake(&mut self, timer: &Timer) -> Option<Message> {
        if let Timer::GiveUp = timer {
            *self = Self::Stopped;
        }
        self.unacknowledged()
    }

    /// Handles a message, and returns the reply.
    fn receive(&mut self, from: Address, message: &Message) -> Option<Message> {
        match (&mut *self, message) {
            (Self::Sender { tags, next }, &Message::Ack { tag }) if *next < ITEMS && tag == *next % *tags => {
                *next += 1;
                self.unacknowledged()
            }
            (Self::Receiver { tags, expected }, &Message::Item(item)) => {
                let tag = item % *tags;
                let next = expected.entry(from).or_default();
                if item == *next {
                    *next += 1;
                } else if *next < ITEMS && tag == *next % *tags {
                    *self = Self::Misled;
                }
                Some(Message::Ack { tag })
            }
            _ => None,
        }
    }
}

impl Node for Peer {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context<Message, Timer>) {
        if let Self::Sender { .. } = self {
            self.on_timer(Timer::Retry, ctx);
            ctx.set_timer(Timer::GiveUp, PATIENCE);
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, Timer>) {
        if let Some(reply) = self.receive(from, &message) {
            ctx.send(from, reply);
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<Message, Timer>) {
        if let Some(item) = self.wake(&timer) {
            ctx.send(RECEIVER, item);
            ctx.set_timer(Timer::Retry, RETRY);
        }
    }
}

/// The view is the whole object, so view identity loses nothing.
#[derive(Debug)]
struct Adapter(Peer);

impl Foreign for Adapter {
    type Live = Peer;
    type View = Peer;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(&self, _: Option<()>, out: &mut Outputs<Self>) -> Peer {
        let mut peer = self.0.clone();
        if let Peer::Sender { .. } = peer {
            self.on_timer(&mut peer, &Timer::Retry, out);
            out.set_timer(Timer::GiveUp, PATIENCE);
        }
        peer
    }

    fn on_message(&self, peer: &mut Peer, from: Address, message: &Message, out: &mut Outputs<Self>) {
        if let Some(reply) = peer.receive(from, message) {
            out.send(from, reply);
        }
    }

    fn on_timer(&self, peer: &mut Peer, timer: &Timer, out: &mut Outputs<Self>) {
        if let Some(item) = peer.wake(timer) {
            out.send(RECEIVER, item);
            out.set_timer(Timer::Retry, RETRY);
        }
    }

    fn view(&self, peer: &Peer) -> Peer {
        peer.clone()
    }
}

fn peers(tags: u8) -> impl Iterator<Item = (Address, Peer)> {
    let senders = (1..=2).map(move |number| (Address::client(number), Peer::Sender { tags, next: 0 }));
    senders.chain([(RECEIVER, Peer::Receiver { tags, expected: BTreeMap::new() })])
}

pub(super) fn ordinary(tags: u8) -> Model {
    peers(tags).fold(Model::new(), |model, (address, peer)| model.node(address, peer))
}

pub(super) fn hosted(host: &Host, tags: u8) -> Model {
    peers(tags).fold(Model::new(), |model, (address, peer)| model.foreign(host, address, Adapter(peer)))
}

pub(super) fn in_order() -> Predicate {
    Predicate::for_each("in order", |_, peer: &Peer| (!matches!(peer, Peer::Misled)).into())
}
