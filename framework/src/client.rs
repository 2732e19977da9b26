//! A node that takes one command at a time and later has its response.

use crate::node::{ContextOf, Data, Node};

/// A closed-loop client: it has at most one outstanding command.
///
/// Source: DSLabs `Client` (`sendCommand`, `hasResult`, `getResult`).
///
/// # Example
///
/// This client asks a server for the square of a number. It is correct only if no message is lost or duplicated, which the
/// labs do not guarantee.
///
/// ```
/// use framework::{Address, Client, Context, Node};
///
/// #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
/// struct SquareClient { square: Option<u32> }
///
/// impl Node for SquareClient {
///     type Message = u32;
///     type Timer = ();
///
///     fn on_message(&mut self, _from: Address, square: u32, _: &mut Context<u32, ()>) {
///         self.square = Some(square);
///     }
/// }
///
/// impl Client for SquareClient {
///     type Command = u32;
///     type Response = u32;
///
///     fn send_command(&mut self, number: u32, ctx: &mut Context<u32, ()>) {
///         self.square = None;
///         ctx.send(Address::server(1), number);
///     }
///
///     fn response(&self) -> Option<u32> {
///         self.square
///     }
/// }
///
/// let mut client = SquareClient { square: None };
/// let mut ctx = Context::new(Address::client(1));
/// client.send_command(3, &mut ctx);
/// assert_eq!(client.response(), None);
/// client.on_message(Address::server(1), 9, &mut ctx);
/// assert_eq!(client.response(), Some(9));
/// ```
pub trait Client: Node {
    /// The commands that the client takes.
    type Command: Data;
    /// Their responses.
    type Response: Data;

    /// Starts a command. It is called only when the previous command, if any, has its response.
    fn send_command(&mut self, command: Self::Command, ctx: &mut ContextOf<Self>);

    /// The response to the last command, once it is there. The client keeps it until the next command.
    fn response(&self) -> Option<Self::Response>;
}
