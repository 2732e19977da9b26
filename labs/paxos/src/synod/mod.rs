//! Part 1, single-decree Paxos: proposers and acceptors that agree on one value.

mod acceptor;
mod proposer;

use framework::Address;

pub use acceptor::Acceptor;
pub use paxos_course::synod::*;
pub use proposer::Proposer;

/// The context of this part's handlers: they send messages and set timers through it.
pub type Context = framework::Context<Message, Timer>;

/// The solution in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Handout;

impl Design for Handout {
    type Proposer = Proposer;
    type Acceptor = Acceptor;

    fn proposer(&self, number: u64, proposers: u64, acceptors: &[Address], value: &str) -> Proposer {
        Proposer::new(number, proposers, acceptors.to_vec(), value.to_owned())
    }

    fn acceptor(&self) -> Acceptor {
        Acceptor::default()
    }
}
