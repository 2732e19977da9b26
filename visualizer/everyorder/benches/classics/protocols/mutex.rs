//! Ricart and Agrawala's mutual exclusion, in which each node enters once.
//!
//! With the bug, two nodes with equal timestamps defer each other's requests, which is a deadlock.

use std::collections::BTreeSet;

use everyorder::{Action, Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{Place, Variant, servers};

type Context = everyorder::Context<Message, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Request { timestamp: u8 },
    Reply,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Phase {
    Idle,
    Waiting,
    Inside,
    Done,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Member {
    peers: Vec<Address>,
    phase: Phase,
    /// The highest timestamp seen while idle, and then that of its own request.
    timestamp: u8,
    replies: usize,
    deferred: BTreeSet<Address>,
    has_bug: bool,
}

impl Member {
    fn request(&mut self, ctx: &mut Context) {
        self.phase = Phase::Waiting;
        self.timestamp += 1;
        ctx.broadcast(&self.peers, &Message::Request { timestamp: self.timestamp });
    }

    fn release(&mut self, ctx: &mut Context) {
        self.phase = Phase::Done;
        // A dead value would distinguish equivalent states.
        self.timestamp = 0;

        ctx.broadcast(&self.deferred, &Message::Reply);
        self.deferred.clear();
    }

    fn on_request(&mut self, from: Address, timestamp: u8, ctx: &mut Context) {
        let wins_tie = self.has_bug || ctx.address() < from;
        let has_priority = self.timestamp < timestamp || (self.timestamp == timestamp && wins_tie);

        if self.phase == Phase::Idle {
            self.timestamp = self.timestamp.max(timestamp);
        }

        if self.phase == Phase::Inside || (self.phase == Phase::Waiting && has_priority) {
            self.deferred.insert(from);
        } else {
            ctx.send(from, Message::Reply);
        }
    }

    fn on_reply(&mut self) {
        self.replies += 1;
        if self.replies == self.peers.len() {
            self.phase = Phase::Inside;
        }
    }
}

impl Node for Member {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Request { timestamp } => self.on_request(from, timestamp, ctx),
            Message::Reply => self.on_reply(),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context) {
        if self.phase == Phase::Idle {
            self.request(ctx);
        } else {
            self.release(ctx);
        }
    }
}

fn is_in(phase: Phase, address: Address) -> Predicate {
    Predicate::holds(format!("{address} is {phase:?}"), move |view| {
        view.node::<Member>(address).is_some_and(|member| member.phase == phase)
    })
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let members = servers(size, |place| Member {
        peers: place.others(),
        phase: Phase::Idle,
        timestamp: 0,
        replies: 0,
        deferred: BTreeSet::new(),
        has_bug: variant.bug,
    });
    let proceed = Action::new(()).when(|member: &Member| matches!(member.phase, Phase::Idle | Phase::Inside));

    let exclusive = Predicate::for_each_pair::<Member>("mutual exclusion", |(_, one), (_, other)| {
        (one.phase != Phase::Inside || other.phase != Phase::Inside).into()
    });
    let done = Predicate::for_each("all are done", |_, member: &Member| (member.phase == Phase::Done).into());

    let mut model = members.action(proceed).invariant(exclusive).goal(done);
    if variant.live {
        for address in Place::all(size).map(Place::address) {
            model = model.leads_to(is_in(Phase::Waiting, address), is_in(Phase::Inside, address));
        }
    }
    model
}
