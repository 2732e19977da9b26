//! A design whose servers are [erased](Erased), so that the properties and the suites are not compiled again when a solution changes.

use std::any::Any;

use clientserver::KvStore;
use framework::testing::{AnyNode, Erased, Erasure};
use framework::{Address, Node};

use super::{Design, Reconfigurable};
use crate::configuration::Configuration;
use crate::inspect::{EntryView, Inspect, Role, SnapshotView};
use crate::options::Options;

/// The design `D`, with erased servers.
#[derive(Clone, Copy, Debug, Default)]
pub struct ErasedDesign<D>(pub D);

/// A server of any design.
pub trait AnyServer: AnyNode + Inspect + Any {}

impl<N: Node + Inspect> AnyServer for N {}

impl<D: Design> Erasure for ErasedDesign<D> {
    type Node = D::Server;
    type Object = dyn AnyServer;

    fn object(server: D::Server) -> Box<dyn AnyServer> {
        Box::new(server)
    }

    fn node(object: &mut Self::Object) -> &mut dyn Any {
        object
    }
}

impl<D: Design> Design for ErasedDesign<D> {
    type Server = Erased<Self>;
    type Client = D::Client;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Self::Server {
        Erased::new(self.0.server(own, members, options))
    }

    fn client(&self, servers: &[Address]) -> D::Client {
        self.0.client(servers)
    }

    fn hosted_server(server: Self::Server) -> Box<dyn AnyNode> {
        server.hosted()
    }
}

impl<D: Reconfigurable> Reconfigurable for ErasedDesign<D> {
    type Admin = D::Admin;

    fn admin(&self, servers: &[Address]) -> D::Admin {
        self.0.admin(servers)
    }
}

impl<D: Design> Inspect for Erased<ErasedDesign<D>> {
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
