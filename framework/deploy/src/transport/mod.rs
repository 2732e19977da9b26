//! Messages between processes, over TCP. What cannot be sent now is lost: nodes are written for that.

mod chunks;
mod faults;
mod handshake;
mod link;
mod listener;
mod order;
mod outlet;
mod strangers;
mod wire;

use std::collections::BTreeMap;
use std::io::{self, BufReader};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;

use framework::Address;
use framework::testing::{AnyNode, EncodeError, Links, Payload};
use runner::Action;

use crate::plan::Plan;
use crate::record::Event;
use crate::status::Status;

pub(crate) use faults::Faults;
pub(crate) use link::{ask, tell};
pub(crate) use listener::{Clients, Responder, listen};
pub(crate) use order::Order;
pub(crate) use wire::{Caller, Frame, Hello, Letter};

use link::Link;
use listener::Way;
use outlet::Outlet;

/// An event for the nodes of this process.
#[derive(Debug)]
pub(crate) enum Mail {
    /// A message, decoded.
    Message(Letter),
    /// A message of the node to itself, unless it has no canonical bytes.
    Own {
        /// Its arrival.
        event: Event,
        /// Its content.
        message: Result<Payload, EncodeError>,
    },
    /// A question for the state of the node.
    Ask(SyncSender<Status>),
    /// A change of the network, or of the node's clock.
    Act(Vec<Action>),
    /// Another node remembers more about this one than its disk.
    Forgot(String),
    /// The process shall end.
    Stop,
}

/// The way from the nodes of this process to all others.
#[derive(Debug)]
pub(crate) struct Router {
    own: Option<Address>,
    links: BTreeMap<Address, Link>,
    /// The clients that are connected to this process.
    clients: Clients,
    faults: Arc<Faults>,
    guarantees: Links,
}

impl Router {
    /// Connects to all nodes of a plan but this process's own.
    pub(crate) fn new(plan: &Plan, own: Option<Address>, from: Caller, receiver: &Receiver) -> Self {
        let hello = Hello::new(plan, from);
        let others = plan
            .nodes
            .iter()
            .filter(|(address, _)| Some(**address) != own && !plan.retired.contains(address));
        let links = others
            .map(|(address, host)| (*address, Link::open(host.clone(), hello.clone(), receiver.clone())));
        Self {
            own,
            links: links.collect(),
            clients: Clients::default(),
            faults: Arc::clone(&receiver.faults),
            guarantees: plan.links,
        }
    }

    /// The clients that are connected.
    pub(crate) fn clients(&self) -> &Clients {
        &self.clients
    }

    /// Sends messages, but for those that the network loses. It never waits for their receivers.
    pub(crate) fn send(self: &Arc<Self>, letters: impl IntoIterator<Item = Letter>) {
        let mut outlets: Vec<Arc<Outlet>> = Vec::new();
        for letter in letters {
            let Some(delays) = self.faults.delays(letter.from, letter.to, letter.number) else {
                self.deliver(letter, &mut outlets);
                continue;
            };
            let copies = if self.guarantees.consume() { 1 } else { delays.len() };
            let ordered = self.guarantees.keep_order().then_some((letter.from, letter.to));
            for delay in delays.into_iter().take(copies) {
                let (router, letter) = (Arc::clone(self), letter.clone());
                if delay.is_zero() && ordered.is_none() {
                    router.deliver(letter, &mut outlets);
                } else {
                    self.faults.wait(delay, ordered, Box::new(move || router.send_now(letter)));
                }
            }
        }
        outlets.iter().for_each(|outlet| outlet.flush());
    }

    fn send_now(&self, letter: Letter) {
        let mut outlets = Vec::new();
        self.deliver(letter, &mut outlets);
        outlets.iter().for_each(|outlet| outlet.flush());
    }

    /// Gives a message to a client of this process, or adds it to an outlet, which has to be flushed then.
    fn deliver(&self, letter: Letter, outlets: &mut Vec<Arc<Outlet>>) {
        let outlet = match self.links.get(&letter.to) {
            Some(link) => Arc::clone(&link.outlet),
            None => match self.clients.way(letter.to) {
                Some(Way::Connection(_, outlet)) => outlet,
                Some(Way::Here(receive)) => return receive(&letter),
                None => return,
            },
        };
        // A handler leaves only its large messages unencoded.
        if Some(letter.from) == self.own && !letter.message.is_encoded() {
            return outlet.stream(letter);
        }
        outlet.add(&Frame::Message(letter));
        if !outlets.iter().any(|other| Arc::ptr_eq(other, &outlet)) {
            outlets.push(outlet);
        }
    }

    /// The nodes without a connection, with the reason.
    pub(crate) fn unreachable(&self) -> Vec<(Address, String)> {
        let reasons = self.links.iter().filter_map(|(address, link)| Some((*address, link.problem()?)));
        reasons.collect()
    }
}

/// The place where events wait for the nodes of this process.
pub(crate) trait Inbox: Send + Sync {
    /// Takes an event; waits if there are too many. Returns whether somebody still reads them.
    fn put(&self, mail: Mail) -> bool;

    /// Lets this thread, which has nothing else to do, handle what waits there.
    fn rest(&self) {}
}

impl Inbox for SyncSender<Mail> {
    fn put(&self, mail: Mail) -> bool {
        self.send(mail).is_ok()
    }
}

/// The end of a connection at which messages arrive.
#[derive(Clone)]
pub(crate) struct Receiver {
    pub(crate) inbox: Arc<dyn Inbox>,
    /// A node of the lab, which knows the type of its messages.
    pub(crate) node: Arc<dyn AnyNode>,
    pub(crate) faults: Arc<Faults>,
}

impl Receiver {
    /// Reads frames until the connection ends, or `take` returns `None`. This thread handles them itself before it waits for more.
    fn read(
        &self,
        input: &mut BufReader<&TcpStream>,
        mut take: impl FnMut(Frame) -> Option<()>,
    ) -> io::Result<()> {
        let mut assembler = chunks::Assembler::default();
        loop {
            if !wire::is_whole(input.buffer()) {
                self.inbox.rest();
            }
            let taken =
                wire::read(input).and_then(|frame| Ok(assembler.push(frame)?.map_or(Some(()), &mut take)));
            if !matches!(taken, Ok(Some(()))) {
                self.inbox.rest();
                return taken.map(drop);
            }
        }
    }

    /// Hands a message over. `None` if the connection is of no more use.
    fn receive(&self, mut letter: Letter) -> Option<()> {
        if !self.faults.may_deliver(letter.from, letter.to) {
            return Some(());
        }
        letter.message = self.node.message(letter.message.bytes()).ok()?;
        self.inbox.put(Mail::Message(letter)).then_some(())
    }
}
