//! The register of Attiya, Bar-Noy and Dolev on three servers, where one answer completes a majority. A duplicated request breaks it.

use everyorder::{Address, Model, Node};
use serde::{Deserialize, Serialize};

use super::register::{Clients, Message, WRITTEN};
use super::{SERVERS, tell_others};

type Context = everyorder::Context<Message<Peer>, ()>;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Job {
    client: Address,
    number: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Stamped {
    time: u8,
    writer: Address,
    value: u8,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Peer {
    Fetch(Job),
    Fetched(Job, Stamped),
    Store(Job, Stamped),
    Stored(Job),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Stage {
    Idle,
    Fetching { job: Job, write: Option<u8>, own: Stamped },
    Storing { job: Job, answer: u8 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    latest: Stamped,
    stage: Stage,
}

impl Server {
    fn on_peer(&mut self, from: Address, message: Peer, ctx: &mut Context) {
        match (message, self.stage) {
            (Peer::Fetch(job), _) => ctx.send(from, Message::Peer(Peer::Fetched(job, self.latest))),
            (Peer::Fetched(answered, theirs), Stage::Fetching { job, write, own }) if answered == job => {
                let newest = own.max(theirs);
                let (next, answer) = match write {
                    Some(value) => (Stamped { time: newest.time + 1, writer: ctx.address(), value }, WRITTEN),
                    None => (newest, newest.value),
                };
                self.latest = self.latest.max(next);
                self.stage = Stage::Storing { job, answer };
                tell_others(Peer::Store(job, next), ctx);
            }
            (Peer::Store(job, stamped), _) => {
                self.latest = self.latest.max(stamped);
                ctx.send(from, Message::Peer(Peer::Stored(job)));
            }
            (Peer::Stored(answered), Stage::Storing { job, answer }) if answered == job => {
                self.stage = Stage::Idle;
                ctx.send(job.client, Message::Reply { number: job.number, value: answer });
            }
            _ => {}
        }
    }
}

impl Node for Server {
    type Message = Message<Peer>;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message<Peer>, ctx: &mut Context) {
        match (message, self.stage) {
            (Message::Request { number, write }, Stage::Idle) => {
                let job = Job { client: from, number };
                self.stage = Stage::Fetching { job, write, own: self.latest };
                tell_others(Peer::Fetch(job), ctx);
            }
            (Message::Peer(message), _) => self.on_peer(from, message, ctx),
            _ => {}
        }
    }
}

pub(super) fn model(count: u8) -> Model {
    let server = |writer| Server { latest: Stamped { time: 0, writer, value: 0 }, stage: Stage::Idle };
    let model = SERVERS.into_iter().fold(Model::new(), |model, address| model.node(address, server(address)));
    Clients { count, servers: &SERVERS, retries: false }.join::<Peer>(model)
}
