//! Single-decree Paxos (Lamport, *Paxos Made Simple*). It shows the reductions.
//!
//! Read literally, the paper lets an acceptor accept a ballot without promising it. A delayed lower ballot then overwrites a chosen value.

use std::collections::{BTreeMap, BTreeSet};

use everyorder::{Address, Check, Context, HistoryVariable, Model, Node, Predicate};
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

/// Three acceptors and some proposers.
fn model(accepting_promises: bool, proposers: u16) -> Model {
    let mut model = Model::new();
    for server in SERVERS {
        model = model.node(server, Acceptor { accepting_promises, promised: 0, accepted: None });
    }
    for ballot in 1..=proposers {
        let proposer = Proposer::Preparing { ballot, promises: BTreeMap::new() };
        model = model.node(Address::numbered("proposer", ballot), proposer);
    }
    model.goal(Predicate::holds("a value is chosen", |view| {
        view.nodes().any(|(_, it)| matches!(it, Proposer::Chose(_)))
    }))
}

/// Checks what three proposers learn.
pub(crate) fn check(accepting_promises: bool) -> Check {
    let agreement = Predicate::for_each_pair::<Proposer>("agreement", |(_, a), (_, b)| {
        (!matches!((a, b), (Proposer::Chose(a), Proposer::Chose(b)) if a != b)).into()
    });
    Check::new(model(accepting_promises, 3).invariant(agreement))
}

/// Checks agreement as the paper defines it: a value is chosen once a majority has accepted a proposal, even if no node learns that.
pub(crate) fn check_votes(accepting_promises: bool, proposers: u16) -> Check {
    let votes = HistoryVariable::new(BTreeSet::<(Proposal, Address)>::new(), |votes, step| {
        votes.extend(step.after::<Acceptor>().and_then(|it| Some((it.accepted?, step.node()))));
    });
    let agreement = votes.invariant("one value is chosen", |votes, _| {
        let is_chosen = |it: &Proposal| votes.iter().filter(|(other, _)| other == it).count() >= MAJORITY;
        let mut chosen = votes.iter().map(|(proposal, _)| *proposal).filter(is_chosen);
        chosen.next().is_none_or(|first| chosen.all(|it| it.value == first.value)).into()
    });
    Check::new(model(accepting_promises, proposers).monitor(agreement))
}

#[test]
fn accepting_must_raise_the_promise() {
    check(false).reduce().assert_violates("agreement");
    check(true).reduce().symmetry().assert_ok();
    check_votes(false, 3).reduce().assert_violates("one value is chosen");
    check_votes(true, 3).reduce().assert_ok();
}
