//! The solution as the course's code sees it: nodes in boxes, which a program installs when it starts.

use std::any::TypeId;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use clientserver::{AmoCommand, KvCommand, KvResponse, KvStore};
use framework::testing::{AnyNode, Boxed, BoxedClient, Holds, Installation};
use framework::{Address, Client, Node};

use crate::design::{Design, Reconfigurable};
use crate::inspect::{Inspect, SlotStatus};

/// The design that stands for the one that was [installed](Self::install). Its types do not depend on that one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Installed;

/// A design whose nodes are not boxed yet.
pub trait Installable:
    Reconfigurable<Server: Node, Client: Client<Command = KvCommand, Response = KvResponse>> + Default
{
}

impl<D> Installable for D where
    D: Reconfigurable<Server: Node, Client: Client<Command = KvCommand, Response = KvResponse>> + Default
{
}

pub(crate) type Server = Boxed<dyn AnyServer>;

/// The functions that create the nodes of a design.
struct Nodes {
    server: fn(Address, &[Address]) -> Server,
    changing: fn(Address, &[Address], u64) -> Server,
    client: fn(&[Address]) -> BoxedClient<KvCommand, KvResponse>,
    client_retry: fn() -> Duration,
}

static NODES: Installation<Nodes> = Installation::empty();

impl Installed {
    /// Makes this design stand for `D`, in the whole process.
    ///
    /// # Panics
    ///
    /// When it already stands for another one.
    pub fn install<D: Installable>() {
        let nodes = Nodes {
            server: |own, servers| Boxed::new(D::default().server(own, servers)),
            changing: |own, members, alpha| Boxed::new(D::default().changing(own, members, alpha)),
            client: |servers| Boxed::new(D::default().client(servers)),
            client_retry: || D::default().client_retry(),
        };
        NODES.set(TypeId::of::<D>(), nodes);
    }
}

impl Design for Installed {
    type Server = Server;
    type Client = BoxedClient<KvCommand, KvResponse>;

    fn server(&self, own: Address, servers: &[Address]) -> Server {
        (NODES.get().server)(own, servers)
    }

    fn client(&self, servers: &[Address]) -> Self::Client {
        (NODES.get().client)(servers)
    }

    fn client_retry(&self) -> Duration {
        (NODES.get().client_retry)()
    }
}

impl Reconfigurable for Installed {
    fn changing(&self, own: Address, members: &[Address], alpha: u64) -> Server {
        (NODES.get().changing)(own, members, alpha)
    }
}

/// A server of any design.
pub trait AnyServer: AnyNode + Inspect + Debug {}

impl<N: Node + Inspect> AnyServer for N {}

impl<N: Node + Inspect> Holds<N> for dyn AnyServer {
    fn hold(node: N) -> Box<Self> {
        Box::new(node)
    }
}

impl Inspect for Server {
    #[inline]
    fn status(&self, slot: u64) -> SlotStatus {
        self.object().status(slot)
    }

    #[inline]
    fn command(&self, slot: u64) -> Option<&AmoCommand<KvCommand>> {
        self.object().command(slot)
    }

    #[inline]
    fn first_non_cleared(&self) -> u64 {
        self.object().first_non_cleared()
    }

    #[inline]
    fn last_non_empty(&self) -> u64 {
        self.object().last_non_empty()
    }

    #[inline]
    fn leads(&self) -> bool {
        self.object().leads()
    }

    #[inline]
    fn last_executed(&self) -> u64 {
        self.object().last_executed()
    }

    #[inline]
    fn store(&self) -> &KvStore {
        self.object().store()
    }

    #[inline]
    fn members(&self, slot: u64) -> Option<&BTreeSet<Address>> {
        self.object().members(slot)
    }

    #[inline]
    fn ballot_number(&self) -> u64 {
        self.object().ballot_number()
    }
}
