//! Nodes and clients as tests handle them, with messages and timers as payloads.
//!
//! Every [`Node`] and every [`Client`] has these traits. So does a node in a box, whose type a course's tests do not know.

use std::fmt::Debug;

use crate::address::Address;
use crate::client::Client;
use crate::context::Context;
use crate::encoding::{self, DecodeError};
use crate::model::any_node::{AnyNode, Effects, erase};
use crate::node::{Data, Node};

/// A node that a test can copy and run. Implement [`Node`], and you have this trait.
pub trait TestNode: AnyNode + Clone + Debug + 'static {
    /// Decodes another node of this type from the start of `bytes`, and leaves the rest there.
    #[doc(hidden)]
    fn decode_next(&self, bytes: &mut &[u8]) -> Result<Self, DecodeError>;
}

impl<N: Node> TestNode for N {
    fn decode_next(&self, bytes: &mut &[u8]) -> Result<Self, DecodeError> {
        encoding::decode_next(bytes)
    }
}

/// A client of any type with these commands and responses. Implement [`Client`], and you have this trait.
pub trait AnyClient: AnyNode + Debug {
    /// The commands that the client takes.
    type Command: Data;
    /// Their responses.
    type Response: Data;

    /// Runs [`Client::send_command`] at the address `own`.
    fn invoke(&mut self, own: Address, command: Self::Command) -> Effects;

    /// Returns [`Client::response`].
    fn last_response(&self) -> Option<Self::Response>;
}

impl<C: Client> AnyClient for C {
    type Command = C::Command;
    type Response = C::Response;

    fn invoke(&mut self, own: Address, command: C::Command) -> Effects {
        let mut ctx = Context::new(own);
        self.send_command(command, &mut ctx);
        erase(ctx.into_effects())
    }

    fn last_response(&self) -> Option<C::Response> {
        self.response()
    }
}

/// A client that a test can copy and run. Implement [`Client`], and you have this trait.
pub trait TestClient: AnyClient + TestNode {}

impl<C: AnyClient + TestNode> TestClient for C {}
