//! The report of a faulty handler, shared by searches and runs.

use std::fmt;

use crate::address::Address;

/// A fault of a handler, with its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandlerFault {
    /// The node.
    pub node: Address,
    /// The name of its type.
    pub node_type: String,
    /// The handler and its input: `on_message(RequestVote)`, or `init`.
    pub handler: String,
    /// A description of the fault, with advice.
    pub problem: String,
}

impl HandlerFault {
    /// The fault of a handler of `node`.
    pub fn new(
        node: Address,
        node_type: &str,
        handler: impl Into<String>,
        problem: impl Into<String>,
    ) -> Self {
        Self { node, node_type: node_type.to_owned(), handler: handler.into(), problem: problem.into() }
    }
}

impl fmt::Display for HandlerFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} ({}): {}", self.handler, self.node, self.node_type, self.problem)
    }
}
