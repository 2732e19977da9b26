//! Part 1, single-decree Paxos: what tests need to drive and judge proposers and acceptors.

pub(crate) mod installed;
#[path = "../../src/synod/message.rs"]
pub mod message;
mod predicates;
mod progress;
mod rules;

use framework::Address;
use framework::testing::{System, SystemError, TestNode};

pub use installed::{AnyAcceptor, AnyProposer, Installed};
pub use message::{Message, Proposal, RETRY, Timer};
pub use predicates::{
    agreement, decided, decided_by_majority, has_accepted, has_decided, invariants, promises_hide_nothing,
    someone_decided, validity,
};
pub use progress::guidance;
pub use rules::rules;

/// The question that tests ask a proposer.
pub trait Decides {
    /// Returns the value that it knows to be chosen, if it knows one.
    fn decision(&self) -> Option<&str>;

    /// Returns the number of its next or current proposal. Optional: only `--max-ballot` asks for it.
    fn ballot_number(&self) -> u64 {
        0
    }
}

/// The question that tests ask an acceptor.
pub trait Accepts {
    /// Returns the value of the proposal with the greatest number that it has accepted, if it has accepted any.
    fn accepted(&self) -> Option<&str>;
}

/// A solution of this part: it creates proposers and acceptors. A student's is `paxos::synod::Handout`; the tests are written for any.
pub trait Design: Send + Sync + 'static {
    /// Its proposers.
    type Proposer: TestNode + Decides;
    /// Its acceptors.
    type Acceptor: TestNode + Accepts;

    /// Creates proposer `number` (from 1) of `proposers`, which wants `value` to be chosen.
    fn proposer(&self, number: u64, proposers: u64, acceptors: &[Address], value: &str) -> Self::Proposer;

    /// Creates an acceptor.
    fn acceptor(&self) -> Self::Acceptor;
}

/// Returns the address of a proposer.
pub const fn proposer(number: u16) -> Address {
    Address::numbered("proposer", number)
}

/// Returns the address of an acceptor.
pub const fn acceptor(number: u16) -> Address {
    Address::numbered("acceptor", number)
}

/// Creates a system of a proposer for each value, `proposer1` to `proposerN`, and of `acceptor1` to `acceptorM`.
///
/// # Errors
///
/// When there are more proposers than addresses.
pub fn system<D: Design>(design: &D, values: &[&str], acceptors: u16) -> Result<System, SystemError> {
    let mut system = System::new();
    let all: Vec<Address> = (1..=acceptors).map(acceptor).collect();
    for (number, value) in (1..).zip(values) {
        let node = design.proposer(u64::from(number), values.len() as u64, &all, value);
        system.add_any(proposer(number), Box::new(node))?;
    }
    for address in all {
        system.add_any(address, Box::new(design.acceptor()))?;
    }
    Ok(system)
}
