//! The course's code that names the solution's types. Only this file is compiled with the solution.

use std::time::Duration;

use clientserver::Said;
use framework::Address;
use framework::testing::Payload;
use paxos_course::{Design, Installed, PaxosLab, Reconfigurable};

use crate::client::PaxosClient;
use crate::message::Message;
use crate::server::PaxosServer;
use crate::synod;
use crate::timer::CLIENT_RETRY;

/// The solution in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Handout;

impl Design for Handout {
    type Server = PaxosServer;
    type Client = PaxosClient;

    fn server(&self, _: Address, servers: &[Address]) -> PaxosServer {
        PaxosServer::new(servers.to_vec())
    }

    fn client(&self, servers: &[Address]) -> PaxosClient {
        // Without a use of this macro, its import in `lib.rs` would warn in some solutions.
        debug_assert!(!servers.is_empty(), "a client needs a server");
        PaxosClient::new(servers.to_vec())
    }

    fn client_retry(&self) -> Duration {
        CLIENT_RETRY
    }
}

impl Reconfigurable for Handout {
    fn changing(&self, _: Address, members: &[Address], alpha: u64) -> PaxosServer {
        PaxosServer::changing(members.to_vec(), alpha)
    }
}

/// Lab 3 with this solution, for the `lab` command and for tests of your own.
#[expect(non_upper_case_globals, reason = "other labs are unit structs, and all are used alike")]
pub const Paxos: PaxosLab = PaxosLab { install: install_all, said };

/// Installs the solution of parts 2 and 3. Its encoders and handlers are compiled here, once for both suites.
#[inline(never)]
pub fn install() {
    Installed::install::<Handout>();
}

// Inline, so that those suites do not wait for the nodes of part 1.
#[inline]
fn install_all() {
    install();
    synod::Installed::install::<synod::Handout>();
}

/// Returns the command or the response in a message between a client and a server.
fn said(payload: &Payload) -> Option<Said<'_>> {
    let message = payload.get()?;
    // A skeleton has no other messages, so a `match` would have an arm too many there.
    if let Message::Request(command) = message {
        Some(Said::Command(command))
    } else if let Message::Reply(response) = message {
        Some(Said::Response(response))
    } else {
        None
    }
}
