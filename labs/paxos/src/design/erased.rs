//! A design whose servers are [erased](Erased), so that the properties and the suites are not compiled again when a solution changes.

use std::any::Any;
use std::collections::BTreeSet;

use clientserver::{AmoCommand, KvCommand, KvStore};
use framework::testing::{AnyNode, Erased, Erasure};
use framework::{Address, Node};

use super::{Design, Reconfigurable};
use crate::inspect::{Inspect, SlotStatus};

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

    fn server(&self, own: Address, servers: &[Address]) -> Self::Server {
        Erased::new(self.0.server(own, servers))
    }

    fn client(&self, servers: &[Address]) -> D::Client {
        self.0.client(servers)
    }

    fn hosted_server(server: Self::Server) -> Box<dyn AnyNode> {
        server.hosted()
    }
}

impl<D: Reconfigurable> Reconfigurable for ErasedDesign<D> {
    fn changing(&self, own: Address, members: &[Address], alpha: u64) -> Self::Server {
        Erased::new(self.0.changing(own, members, alpha))
    }
}

impl<D: Design> Inspect for Erased<ErasedDesign<D>> {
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
