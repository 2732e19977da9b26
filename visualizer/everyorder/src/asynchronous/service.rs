//! The trait that connects async code to the checker.

use std::fmt::Debug;

use crate::foreign::Body;
use framework::{Address, Data};

use crate::asynchronous::io::Io;

/// The configuration of one node, and the entry points of its code. `Debug` must show the whole configuration.
///
/// The futures need not be `Send`. They may spawn tasks, and use tokio's channels, locks, timers and `select!`.
pub trait Service: Debug + Send + Sync + Sized + 'static {
    /// The running node, which its requests and calls share.
    type Node: 'static;
    /// The requests and the one-way messages.
    type Request: Body;
    /// The replies to requests.
    type Response: Body;
    /// The things that the application does of its own accord. Make each an action with [`Event::Call`](crate::asynchronous::Event::Call).
    type Call: Data;
    /// The state that survives a crash.
    type Disk: Data;
    /// The node as predicates, guards and traces see it. It has the default view while it is down or starting.
    type View: Data + Default;

    /// Starts the node. After a crash, `disk` is the state that was last persisted. Requests and calls wait until this returns.
    fn start(&self, io: Io<Self>, disk: Option<Self::Disk>) -> impl Future<Output = Self::Node>;

    /// Handles a request or a one-way message, in a task of its own. `None` sends no reply.
    fn serve(
        node: &Self::Node,
        from: Address,
        request: Self::Request,
    ) -> impl Future<Output = Option<Self::Response>>;

    /// Performs a call of the application, in a task of its own.
    ///
    /// # Panics
    ///
    /// The default panics, so that a forgotten handler is reported.
    fn call(_node: &Self::Node, call: Self::Call) -> impl Future<Output = ()> {
        async move { panic!("the service has no `call` for {call:?}") }
    }

    /// Describes the node, without changing it. Tasks may be suspended while they hold async locks.
    fn view(node: &Self::Node) -> Self::View;
}
