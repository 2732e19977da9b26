//! A write-once register on single-decree Paxos with three servers. Each server proposes at most once.

use std::collections::{BTreeMap, BTreeSet};

use everyorder::{Address, Model, Node};
use serde::{Deserialize, Serialize};

use super::register::{Clients, Message, WRITTEN};
use super::{SERVERS, tell_others};

const MAJORITY: usize = 2;

type Context = everyorder::Context<Message<Peer>, ()>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Ballot {
    round: u8,
    leader: Address,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Proposal {
    client: Address,
    number: u8,
    value: u8,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Vote {
    ballot: Ballot,
    proposal: Proposal,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Peer {
    Prepare(Ballot),
    Promise(Ballot, Option<Vote>),
    Accept(Vote),
    Accepted(Ballot),
    Chosen(Vote),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    ballot: Ballot,
    proposal: Option<Proposal>,
    promises: BTreeMap<Address, Option<Vote>>,
    voters: BTreeSet<Address>,
    vote: Option<Vote>,
    is_chosen: bool,
}

impl Server {
    fn on_peer(&mut self, from: Address, message: Peer, ctx: &mut Context) {
        match message {
            Peer::Prepare(ballot) if ballot > self.ballot => {
                self.ballot = ballot;
                ctx.send(from, Message::Peer(Peer::Promise(ballot, self.vote)));
            }
            Peer::Promise(ballot, vote) if ballot == self.ballot => {
                let is_new = self.promises.insert(from, vote).is_none();
                if is_new && self.promises.len() == MAJORITY {
                    self.propose(ctx);
                }
            }
            Peer::Accept(vote) if vote.ballot >= self.ballot => {
                self.adopt(vote);
                ctx.send(from, Message::Peer(Peer::Accepted(vote.ballot)));
            }
            Peer::Accepted(ballot) if ballot == self.ballot => {
                let vote = self.vote.expect("it voted for its own proposal");
                self.voters.insert(from);
                self.is_chosen = true;
                tell_others(Peer::Chosen(vote), ctx);
                ctx.send(
                    vote.proposal.client,
                    Message::Reply { number: vote.proposal.number, value: WRITTEN },
                );
            }
            Peer::Chosen(vote) => {
                self.adopt(vote);
                self.is_chosen = true;
            }
            _ => {}
        }
    }

    fn propose(&mut self, ctx: &mut Context) {
        let latest = self.promises.values().flatten().max_by_key(|vote| vote.ballot);
        self.proposal = latest.map(|vote| vote.proposal).or(self.proposal);

        let vote = Vote { ballot: self.ballot, proposal: self.proposal.expect("a client has asked") };
        self.adopt(vote);
        self.voters.insert(ctx.address());
        tell_others(Peer::Accept(vote), ctx);
    }

    fn adopt(&mut self, vote: Vote) {
        self.ballot = vote.ballot;
        self.vote = Some(vote);
    }
}

impl Node for Server {
    type Message = Message<Peer>;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message<Peer>, ctx: &mut Context) {
        match (message, self.vote.filter(|_| self.is_chosen)) {
            (Message::Request { number, write: None }, Some(chosen)) => {
                ctx.send(from, Message::Reply { number, value: chosen.proposal.value });
            }
            (Message::Request { number, write: Some(value) }, None) if self.proposal.is_none() => {
                self.proposal = Some(Proposal { client: from, number, value });
                self.ballot = Ballot { round: self.ballot.round + 1, leader: ctx.address() };
                self.promises.insert(ctx.address(), self.vote);
                tell_others(Peer::Prepare(self.ballot), ctx);
            }
            (Message::Peer(message), None) => self.on_peer(from, message, ctx),
            _ => {}
        }
    }
}

pub(super) fn model(count: u8) -> Model {
    let server = Server {
        ballot: Ballot { round: 0, leader: SERVERS[0] },
        proposal: None,
        promises: BTreeMap::new(),
        voters: BTreeSet::new(),
        vote: None,
        is_chosen: false,
    };
    let model = SERVERS.into_iter().fold(Model::new(), |model, address| model.node(address, server.clone()));
    Clients { count, servers: &SERVERS, retries: false }.join::<Peer>(model)
}
