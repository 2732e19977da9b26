// INSTRUCTOR ONLY
//! Other correct designs: another implementation of Raft, which uses the freedoms of the paper and the
//! assignment in many combinations.
//!
//! It shares no code with the reference. A handler collects its messages, then saves the changes, then sends
//! them; one timer ticks for leaders and followers alike; an entry may be empty.
#![allow(missing_docs, clippy::unwrap_used, reason = "only tests use this crate")]

mod client;
mod flaw;
mod log;
mod message;
pub mod named;
mod server;
pub mod variant;

use framework::Address;
use raft::{Design, Options, Reconfigurable};

pub use client::{VariantAdmin, VariantClient};
pub use flaw::Flaw;
pub use named::{ALL, CURT, LIMITED, QUIRKS, QUIRKY, TIMED, right};
pub use server::{VariantServer, WaitingServer, WaitsOut};
pub use variant::{Quirk, Variant};

impl Design for Variant {
    type Server = VariantServer;
    type Client = VariantClient;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> VariantServer {
        VariantServer::new(*self, own, members, options)
    }

    fn client(&self, servers: &[Address]) -> VariantClient {
        VariantClient::new(self.routing, servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        raft::Timeouts { client_retry: self.routing.retry(), ..raft::Handout.timeouts() }
    }
}

impl Reconfigurable for Variant {
    type Admin = VariantAdmin;

    fn admin(&self, servers: &[Address]) -> VariantAdmin {
        VariantAdmin::new(self.routing, servers)
    }
}
