//! A gateway: a part of a node's process by which programs use the node that do not know the lab's messages.
//!
//! It speaks to all nodes as clients do, so what it asks for is recorded like any other request. It also sees the node after each
//! batch of events, before anything is sent that depends on them: a client with a response finds its effect in what the gateway saw.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use framework::Address;
use framework::testing::{AnyNode, LabOption, Payload};

use crate::desk::Desk;
use crate::plan::Plan;
use crate::transport::{
    self, Caller, Clients, Faults, Frame, Hello, Inbox, Letter, Mail, Order, Receiver, Responder, Router,
};

/// A gateway to the nodes of a lab.
pub trait Gateway: Sync {
    /// Starts it in the process of a node that has not handled any event yet.
    ///
    /// # Errors
    ///
    /// The reason why it does not start, for instance a port that is taken. Then the node does not start either.
    fn open(&self, entrance: Entrance) -> Result<Box<dyn Observer>, String>;

    /// Returns its name and a command that uses it, for those who have started a cluster.
    fn usage(&self, plan: &Plan) -> (&'static str, String);

    /// Returns its settings. Handlers do not see them, so unlike a lab's options they may change between two starts.
    fn settings(&self) -> Vec<LabOption> {
        Vec::new()
    }

    /// Checks settings before they are stored.
    ///
    /// # Errors
    ///
    /// When a value is invalid.
    fn check_settings(&self, _given: &BTreeMap<String, String>) -> Result<(), String> {
        Ok(())
    }

    /// Checks a backup before a cluster is [made from it](crate::Cluster::restore).
    ///
    /// # Errors
    ///
    /// When it is damaged, or the gateway restores none.
    fn check_backup(&self, _backup: &[u8]) -> Result<(), String> {
        Err("this lab has no backups".to_owned())
    }

    /// Makes a backup of a [salvaged](fn@crate::salvage) node.
    ///
    /// # Errors
    ///
    /// When the node has no data, or the gateway makes no backups.
    fn back_up(&self, _node: &dyn AnyNode) -> Result<Backup, String> {
        Err("this lab has no backups".to_owned())
    }

    /// Returns the names of the lab's options that only the gateway reads. Like settings, they may change between two starts.
    fn own_options(&self) -> &'static [&'static str] {
        &[]
    }
}

/// A backup that was made from the disk of one node.
#[derive(Clone, Debug)]
pub struct Backup {
    /// The file.
    pub bytes: Vec<u8>,
    /// Lines that say what it contains, and which writes it may lack.
    pub report: Vec<String>,
}

impl Backup {
    /// Writes the file atomically, readable only by its owner.
    ///
    /// # Errors
    ///
    /// When it cannot be written.
    pub fn save(&self, path: &Path) -> io::Result<()> {
        crate::private::replace(path, &[&self.bytes])
    }
}

/// The side of a gateway that sees its node.
pub trait Observer: Send {
    /// Looks at the node, whose thread waits for it. What the node sent in its last events leaves afterwards.
    fn observe(&mut self, node: &dyn AnyNode);

    /// Learns the size of the durable state, before each [`observe`](Self::observe).
    fn persisted(&mut self, _bytes: u64) {}
}

/// The node to which a gateway belongs, and the way to all others.
pub struct Entrance {
    /// The plan of the cluster.
    pub plan: Plan,
    /// The node.
    pub node: Address,
    /// The number of its starts so far, with this one.
    pub start: u64,
    /// The folder that is its disk.
    pub disk: PathBuf,
    pub(crate) desk: Arc<Desk>,
    pub(crate) kind: Arc<dyn AnyNode>,
    pub(crate) clients: Clients,
    pub(crate) faults: Arc<Faults>,
    pub(crate) responder: Responder,
}

impl Entrance {
    /// Returns the number of file descriptors that the gateway may use for its own clients.
    pub fn descriptors(&self) -> usize {
        crate::descriptors::for_gateway(&self.plan)
    }

    /// Sets the function that answers the [questions](Callers::question) of other gateways. The first call counts.
    pub fn respond(&self, answer: impl Fn(&[u8]) -> Vec<u8> + Send + Sync + 'static) {
        self.responder.get_or_init(|| Box::new(answer));
    }

    /// Connects clients with these names to all nodes. Messages for them go to `receive`, with their sender and their receiver. It should
    /// return soon: the node may wait for it.
    ///
    /// No other client of the run may ever have had one of the names, but for those of this gateway before an earlier start.
    pub fn connect(
        self,
        names: Vec<Address>,
        receive: impl Fn(Address, Address, &Payload) + Send + Sync + 'static,
    ) -> Callers {
        let receive = Arc::new(receive);
        let caller = Caller::Gateway(names.clone());
        // Nothing else may arrive on the connections that ask for states.
        let hello = Hello::new(&self.plan, Caller::Clients(Vec::new()));
        let of_others = Arc::clone(&receive);
        let order = self.plan.links.keep_order().then(|| Mutex::new(Order::new(self.plan.links)));
        let inbox = Arc::new(Direct(move |letter: &Letter| {
            let mut order = order.as_ref().map(|order| order.lock().unwrap_or_else(PoisonError::into_inner));
            if order
                .as_mut()
                .is_none_or(|order| order.admits(letter.from, letter.to, letter.start, letter.number))
            {
                of_others(letter.from, letter.to, &letter.message);
            }
        }));
        let receiver = Receiver { inbox, node: Arc::clone(&self.kind), faults: Arc::clone(&self.faults) };
        let router = Router::new(&self.plan, Some(self.node), caller, &receiver);
        self.clients.connect_here(&names, move |letter| receive(letter.from, letter.to, &letter.message));
        Callers { entrance: self, hello, router: Arc::new(router), sent: AtomicU64::new(0) }
    }
}

/// Gives each message to a function, in the thread that has read it.
struct Direct<F>(F);

impl<F: Fn(&Letter) + Send + Sync> Inbox for Direct<F> {
    fn put(&self, mail: Mail) -> bool {
        if let Mail::Message(letter) = mail {
            (self.0)(&letter);
        }
        true
    }
}

impl fmt::Debug for Entrance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entrance")
            .field("node", &self.node)
            .field("start", &self.start)
            .finish_non_exhaustive()
    }
}

/// The connected clients of a gateway.
#[derive(Debug)]
pub struct Callers {
    entrance: Entrance,
    hello: Hello,
    router: Arc<Router>,
    sent: AtomicU64,
}

impl Callers {
    /// Sends messages from clients to nodes, each with its sender and its receiver, or loses them, as networks do. It never waits.
    ///
    /// A node handles those that arrive together at once, so it is faster to send a few together than one after the other.
    pub fn send(&self, messages: impl IntoIterator<Item = (Address, Address, Payload)>) {
        let letters = messages.into_iter().map(|(from, to, message)| {
            let number = self.sent.fetch_add(1, Ordering::Relaxed) + 1;
            Letter { from, to, start: self.entrance.start, number, saved: 0, epoch: 0, message }
        });
        let (own, others): (Vec<_>, Vec<_>) = letters.partition(|letter| letter.to == self.entrance.node);
        self.router.send(others);
        let own = own.into_iter().filter(|letter| self.entrance.faults.may_deliver(letter.from, letter.to));
        self.entrance.desk.post(own.map(Mail::Message));
    }

    /// Asks the gateway of a node, and waits for its answer. No handler sees this, and it is not recorded.
    ///
    /// # Errors
    ///
    /// When no answer arrives within a second, or a test has cut the link.
    pub fn question(&self, node: Address, question: Vec<u8>) -> io::Result<Vec<u8>> {
        let Entrance { plan, node: own, faults, .. } = &self.entrance;
        let is_linked = faults.may_deliver(*own, node) && faults.may_deliver(node, *own);
        let host = plan.nodes.get(&node).filter(|_| is_linked).ok_or(io::ErrorKind::HostUnreachable)?;
        match transport::ask(host, &self.hello, &[Frame::Gateway(question)])? {
            Frame::Gateway(answer) => Ok(answer),
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }
}
