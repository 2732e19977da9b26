//! Two-phase commit, in which each participant chooses its vote. The size does not count the coordinator.
//!
//! With the bug, the coordinator counts every vote as a yes.

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{Place, Variant, servers};

type Context = everyorder::Context<Message, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Prepare,
    Yes,
    No,
    Decision(Outcome),
    Ack,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Outcome {
    Commit,
    Abort,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Participant {
    outcome: Option<Outcome>,
}

impl Node for Participant {
    type Message = Message;
    type Timer = ();
    const CHOOSES: bool = true;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        if let Message::Decision(outcome) = message {
            self.outcome.get_or_insert(outcome);
            ctx.send(from, Message::Ack);
        } else if ctx.choose([true, false]) {
            ctx.send(from, Message::Yes);
        } else {
            // Its own vote settles the outcome, so it need not wait.
            self.outcome = Some(Outcome::Abort);
            ctx.send(from, Message::No);
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Coordinator {
    participants: Vec<Address>,
    has_decided: bool,
    votes: usize,
    acks: usize,
    has_bug: bool,
}

impl Coordinator {
    fn decide(&mut self, outcome: Outcome, ctx: &mut Context) {
        self.has_decided = true;
        // A dead value would distinguish equivalent states.
        self.votes = 0;
        ctx.broadcast(&self.participants, &Message::Decision(outcome));
    }
}

impl Node for Coordinator {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context) {
        ctx.broadcast(&self.participants, &Message::Prepare);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Ack => self.acks += 1,
            _ if self.has_decided => {}
            Message::No if !self.has_bug => self.decide(Outcome::Abort, ctx),
            _ => {
                self.votes += 1;
                if self.votes == self.participants.len() {
                    self.decide(Outcome::Commit, ctx);
                }
            }
        }
    }
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let coordinator = Coordinator {
        participants: Place::all(size).map(Place::address).collect(),
        has_decided: false,
        votes: 0,
        acks: 0,
        has_bug: variant.bug,
    };
    let nodes =
        servers(size, |_| Participant { outcome: None }).node(Address::named("coordinator"), coordinator);

    let agreement = Predicate::for_each_pair::<Participant>("agreement", |(_, one), (_, other)| {
        one.outcome.zip(other.outcome).is_none_or(|(one, other)| one == other).into()
    });
    let done = Predicate::for_each("all have acknowledged", |_, coordinator: &Coordinator| {
        (coordinator.acks == coordinator.participants.len()).into()
    });

    let model = nodes.invariant(agreement).goal(done.clone());
    if variant.live { model.eventually_always(done) } else { model }
}
