//! Single-decree Paxos (Lamport, *Paxos Made Simple*). It shows the reductions.
//!
//! Read literally, the paper lets an acceptor accept a ballot without promising it. A delayed lower ballot then overwrites a chosen value.

use std::collections::BTreeMap;

use everyorder::{Address, Check, Context, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::SERVERS;

const MAJORITY: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Proposal {
    ballot: u16,
    value: u16,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Prepare { ballot: u16 },
    Promise { accepted: Option<Proposal> },
    Accept(Proposal),
    Accepted,
}

type Ctx = Context<Message, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Acceptor {
    accepting_promises: bool,
    promised: u16,
    accepted: Option<Proposal>,
}

impl Node for Acceptor {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Prepare { ballot } if ballot > self.promised => {
                self.promised = ballot;
                ctx.send(from, Message::Promise { accepted: self.accepted });
            }
            Message::Accept(proposal) if proposal.ballot >= self.promised => {
                self.accepted = Some(proposal);
                if self.accepting_promises {
                    self.promised = proposal.ballot;
                }
                ctx.send(from, Message::Accepted);
            }
            _ => {}
        }
    }
}

/// Tries one ballot, and prefers that number as its value.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Proposer {
    Preparing { ballot: u16, promises: BTreeMap<Address, Option<Proposal>> },
    Proposing { value: u16, first: Option<Address> },
    Chose(u16),
}

impl Node for Proposer {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Ctx) {
        if let Self::Preparing { ballot, .. } = *self {
            ctx.broadcast(&SERVERS, &Message::Prepare { ballot });
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match (&mut *self, message) {
            (Self::Preparing { ballot, promises }, Message::Promise { accepted }) => {
                promises.insert(from, accepted);
                if promises.len() == MAJORITY {
                    let value = promises.values().flatten().max().map_or(*ballot, |latest| latest.value);
                    ctx.broadcast(&SERVERS, &Message::Accept(Proposal { ballot: *ballot, value }));
                    *self = Self::Proposing { value, first: None };
                }
            }
            (Self::Proposing { first: first @ None, .. }, Message::Accepted) => *first = Some(from),
            (Self::Proposing { value, first }, Message::Accepted) if *first != Some(from) => {
                *self = Self::Chose(*value)
            }
            _ => {}
        }
    }
}

/// Three acceptors and three proposers.
pub(crate) fn check(accepting_promises: bool) -> Check {
    let mut model = Model::new();
    for (ballot, server) in (1..).zip(SERVERS) {
        model = model.node(server, Acceptor { accepting_promises, promised: 0, accepted: None }).node(
            Address::numbered("proposer", ballot),
            Proposer::Preparing { ballot, promises: BTreeMap::new() },
        );
    }
    let agreement = Predicate::for_each_pair::<Proposer>("agreement", |(_, a), (_, b)| {
        (!matches!((a, b), (Proposer::Chose(a), Proposer::Chose(b)) if a != b)).into()
    });
    let chosen = Predicate::holds("a value is chosen", |view| {
        view.nodes().any(|(_, it)| matches!(it, Proposer::Chose(_)))
    });
    Check::new(model.invariant(agreement).goal(chosen))
        .reduce()
        .configure(|settings| settings.symmetry = true)
}

#[test]
fn accepting_must_raise_the_promise() {
    check(false).assert_violates("agreement");
    check(true).assert_ok();
}
