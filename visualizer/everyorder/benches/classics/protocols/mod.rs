//! Ten classic protocols on FIFO links. Each has a counterpart in the folder `promela`. A token ring measures the cost of a node.

mod cache;
mod commit;
mod crdt;
mod echo;
mod matching;
mod mutex;
mod ring;
mod safra;
mod snapshot;
mod token;
mod window;

use everyorder::{Address, Links, Model, Node};

/// The server that initiates, in the protocols that distinguish one.
const INITIATOR: Address = Address::server(1);

/// Changes to a model. The default is the correct protocol, with its invariants and goals.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Variant {
    /// Adds the liveness properties.
    pub(crate) live: bool,
    /// Seeds a bug that violates an invariant or causes a deadlock.
    pub(crate) bug: bool,
    /// Seeds a bug that violates only liveness, in `window` or in a periodic `crdt`.
    pub(crate) stall: bool,
    /// Makes `crdt` gossip on a timer, so that its queues are unbounded.
    pub(crate) periodic: bool,
}

/// Returns a model with its links, or `None` for an unknown model or variant. The size is the number of peers, of pairs in
/// the matching, or of items in the window.
pub(crate) fn model(name: &str, size: u16, variant: Variant) -> Option<Model> {
    let can_stall = name == "window" || variant.periodic;
    if (variant.periodic && name != "crdt") || (variant.stall && !can_stall) {
        return None;
    }

    let model = match name {
        "cache" => cache::model(size, variant),
        "commit" => commit::model(size, variant),
        "crdt" => crdt::model(size, variant),
        "echo" => echo::model(size, variant),
        "matching" => matching::model(size, variant),
        "mutex" => mutex::model(size, variant),
        "ring" => ring::model(size, variant),
        "safra" => safra::model(size, variant),
        "snapshot" => snapshot::model(size, variant),
        "token" => token::model(size),
        "window" => window::model(size, variant),
        _ => return None,
    };
    let links = if name == "window" { Links::Fifo } else { Links::ReliableFifo };
    Some(model.links(links))
}

/// A position on a ring of servers.
#[derive(Clone, Copy)]
struct Place {
    index: u16,
    size: u16,
}

impl Place {
    fn all(size: u16) -> impl Iterator<Item = Self> {
        (0..size).map(move |index| Self { index, size })
    }

    fn address(self) -> Address {
        self.ahead(0)
    }

    fn ahead(self, distance: u16) -> Address {
        Address::server((self.index + distance) % self.size + 1)
    }

    /// Returns all other servers, beginning with the successor.
    fn others(self) -> Vec<Address> {
        (1..self.size).map(|distance| self.ahead(distance)).collect()
    }
}

/// Returns a model with a node at each place of a ring.
fn servers<N: Node>(size: u16, node: impl Fn(Place) -> N) -> Model {
    Place::all(size).fold(Model::new(), |model, place| model.node(place.address(), node(place)))
}
