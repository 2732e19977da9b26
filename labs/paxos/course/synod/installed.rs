//! The solution of part 1 as the course's code sees it: nodes in boxes, which a program installs when it starts.

use std::any::TypeId;
use std::fmt::Debug;

use framework::testing::{AnyNode, Boxed, Holds, Installation};
use framework::{Address, Node};

use crate::synod::{Accepts, Decides, Design};

/// The design that stands for the one that was [installed](Self::install). Its types do not depend on that one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Installed;

pub(crate) type Proposer = Boxed<dyn AnyProposer>;
type Acceptor = Boxed<dyn AnyAcceptor>;

/// The functions that create the nodes of a design.
struct Nodes {
    proposer: fn(u64, u64, &[Address], &str) -> Proposer,
    acceptor: fn() -> Acceptor,
}

static NODES: Installation<Nodes> = Installation::empty();

impl Installed {
    /// Makes this design stand for `D`, in the whole process.
    ///
    /// # Panics
    ///
    /// When it already stands for another one.
    pub fn install<D: Design<Proposer: Node, Acceptor: Node> + Default>() {
        let nodes = Nodes {
            proposer: |number, proposers, acceptors, value| {
                Boxed::new(D::default().proposer(number, proposers, acceptors, value))
            },
            acceptor: || Boxed::new(D::default().acceptor()),
        };
        NODES.set(TypeId::of::<D>(), nodes);
    }
}

impl Design for Installed {
    type Proposer = Proposer;
    type Acceptor = Acceptor;

    fn proposer(&self, number: u64, proposers: u64, acceptors: &[Address], value: &str) -> Proposer {
        (NODES.get().proposer)(number, proposers, acceptors, value)
    }

    fn acceptor(&self) -> Acceptor {
        (NODES.get().acceptor)()
    }
}

/// A proposer of any design.
pub trait AnyProposer: AnyNode + Decides + Debug {}

impl<N: Node + Decides> AnyProposer for N {}

impl<N: Node + Decides> Holds<N> for dyn AnyProposer {
    fn hold(node: N) -> Box<Self> {
        Box::new(node)
    }
}

impl Decides for Proposer {
    #[inline]
    fn decision(&self) -> Option<&str> {
        self.object().decision()
    }

    #[inline]
    fn ballot_number(&self) -> u64 {
        self.object().ballot_number()
    }
}

/// An acceptor of any design.
pub trait AnyAcceptor: AnyNode + Accepts + Debug {}

impl<N: Node + Accepts> AnyAcceptor for N {}

impl<N: Node + Accepts> Holds<N> for dyn AnyAcceptor {
    fn hold(node: N) -> Box<Self> {
        Box::new(node)
    }
}

impl Accepts for Acceptor {
    #[inline]
    fn accepted(&self) -> Option<&str> {
        self.object().accepted()
    }
}
