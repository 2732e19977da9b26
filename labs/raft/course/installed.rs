//! The solution as the course's code sees it: nodes in boxes, which a program installs when it starts.

use std::any::TypeId;
use std::fmt::Debug;

use clientserver::{KvCommand, KvResponse, KvStore};
use framework::testing::{AnyNode, Boxed, BoxedClient, Holds, Installation};
use framework::{Address, Client, Node};

use crate::admin::{AdminCommand, AdminResponse};
use crate::configuration::Configuration;
use crate::design::{Design, Reconfigurable, Timeouts};
use crate::inspect::{EntryView, Inspect, Role, SnapshotView};
use crate::options::Options;

/// The installed solution of parts 1 to 8.
pub type Installed = InstalledNodes<false>;

/// The installed solution of part 9.
pub type InstalledLeases = InstalledNodes<true>;

/// The design that stands for the one that was [installed](Self::install). Its types do not depend on that one.
#[derive(Clone, Copy, Debug, Default)]
pub struct InstalledNodes<const HAS_LEASES: bool>;

pub(crate) type Server = Boxed<dyn AnyServer>;

/// The functions that create the nodes of a design.
struct Nodes {
    server: fn(Address, &[Address], &Options) -> Server,
    client: fn(&[Address]) -> BoxedClient<KvCommand, KvResponse>,
    admin: fn(&[Address]) -> BoxedClient<AdminCommand, AdminResponse>,
    timeouts: fn() -> Timeouts,
}

impl<const HAS_LEASES: bool> InstalledNodes<HAS_LEASES> {
    /// Makes this design stand for `D`, in the whole process.
    ///
    /// # Panics
    ///
    /// When it already stands for another one.
    pub fn install<D>()
    where
        D: Reconfigurable<Server: Node> + Default,
        D::Client: Client<Command = KvCommand, Response = KvResponse>,
        D::Admin: Client<Command = AdminCommand, Response = AdminResponse>,
    {
        let nodes = Nodes {
            server: |own, members, options| Boxed::new(D::default().server(own, members, options)),
            client: |servers| Boxed::new(D::default().client(servers)),
            admin: |servers| Boxed::new(D::default().admin(servers)),
            timeouts: || D::default().timeouts(),
        };
        Self::nodes().set(TypeId::of::<D>(), nodes);
    }

    fn nodes() -> &'static Installation<Nodes> {
        static WITH_LEASES: Installation<Nodes> = Installation::empty();
        static WITHOUT: Installation<Nodes> = Installation::empty();
        if HAS_LEASES { &WITH_LEASES } else { &WITHOUT }
    }
}

impl<const HAS_LEASES: bool> Design for InstalledNodes<HAS_LEASES> {
    type Server = Server;
    type Client = BoxedClient<KvCommand, KvResponse>;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Server {
        (Self::nodes().get().server)(own, members, options)
    }

    fn client(&self, servers: &[Address]) -> Self::Client {
        (Self::nodes().get().client)(servers)
    }

    fn timeouts(&self) -> Timeouts {
        (Self::nodes().get().timeouts)()
    }
}

impl<const HAS_LEASES: bool> Reconfigurable for InstalledNodes<HAS_LEASES> {
    type Admin = BoxedClient<AdminCommand, AdminResponse>;

    fn admin(&self, servers: &[Address]) -> Self::Admin {
        (Self::nodes().get().admin)(servers)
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
    fn current_term(&self) -> u64 {
        self.object().current_term()
    }

    #[inline]
    fn voted_for(&self) -> Option<Address> {
        self.object().voted_for()
    }

    #[inline]
    fn role(&self) -> Role {
        self.object().role()
    }

    #[inline]
    fn commit_index(&self) -> u64 {
        self.object().commit_index()
    }

    #[inline]
    fn last_applied(&self) -> u64 {
        self.object().last_applied()
    }

    #[inline]
    fn first_index(&self) -> u64 {
        self.object().first_index()
    }

    #[inline]
    fn last_index(&self) -> u64 {
        self.object().last_index()
    }

    #[inline]
    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        self.object().entry(index)
    }

    #[inline]
    fn store(&self) -> &KvStore {
        self.object().store()
    }

    #[inline]
    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.object().snapshot()
    }

    #[inline]
    fn configuration(&self) -> Option<&Configuration> {
        self.object().configuration()
    }
}
