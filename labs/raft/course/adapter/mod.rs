//! The course's code that names the solution's types. Only this folder is compiled with the solution.

mod handout;

use clientserver::Said;
use framework::testing::Payload;
use raft_course::{Installed, InstalledLeases, RaftLab};

use crate::lease_server::LeaseMessage;
use crate::leased::Leased;
use crate::message::Message;

pub use handout::{AdminClient, Handout};

/// Lab 3 with this solution, for the `lab` command and for tests of your own.
#[expect(non_upper_case_globals, reason = "other labs are unit structs, and all are used alike")]
pub const Raft: RaftLab = RaftLab { install: install_all, said };

/// Installs the solution of parts 1 to 8. Its encoders and handlers are compiled here, once for all suites.
#[inline(never)]
pub fn install() {
    Installed::install::<Handout>();
}

// Inline, so that the suites of parts 1 to 8 do not wait for the nodes of part 9.
#[inline]
fn install_all() {
    install();
    InstalledLeases::install::<Leased>();
}

/// Returns the command or the response in a message between a client and a server.
fn said(payload: &Payload) -> Option<Said<'_>> {
    let message = match payload.get() {
        Some(LeaseMessage::Raft(message)) => message,
        _ => payload.get()?,
    };
    match message {
        Message::Request(command) => Some(Said::Command(command)),
        Message::Reply(response) => Some(Said::Response(response)),
        _ => None,
    }
}
