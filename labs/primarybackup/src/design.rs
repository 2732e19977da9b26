//! Designs: the kinds of nodes that a solution has, and the systems that are built from them.

use clientserver::{KvCommand, KvResponse, KvWorkload};
use framework::testing::{System, SystemError};
use framework::{Address, Client, Node};

use crate::client::StoreClient;
use crate::inspect::{InspectServer, InspectViewServer};
use crate::message::Message;
use crate::server::StoreServer;
use crate::view::View;
use crate::view_server::ViewServer;

/// The address of the view server.
pub const VIEW_SERVER: Address = Address::named("viewserver");

/// The messages of a design.
pub type MessageOf<D> = <<D as Design>::ViewServer as Node>::Message;

/// The timers of a design.
type TimerOf<D> = <<D as Design>::ViewServer as Node>::Timer;

/// A solution of the lab: it creates the nodes, and knows the messages of the view server.
///
/// The tests are written for any design. A student's is [`Handout`]. Other designs are there to test that the tests accept every
/// correct solution, not only the reference.
pub trait Design: Default + Send + Sync + 'static {
    /// Its view server.
    type ViewServer: Node + InspectViewServer;
    /// Its servers of the store.
    type Server: Node<Message = MessageOf<Self>, Timer = TimerOf<Self>> + InspectServer;
    /// Its clients.
    type Client: Client<Command = KvCommand, Response = KvResponse, Message = MessageOf<Self>, Timer = TimerOf<Self>>;

    /// Creates the view server.
    fn view_server(&self) -> Self::ViewServer;
    /// Creates a server that has never run.
    fn server(&self) -> Self::Server;
    /// Creates a client.
    fn client(&self) -> Self::Client;

    /// Makes a ping of a server that is active in the view with this number.
    fn ping(&self, view: u64) -> MessageOf<Self>;
    /// Makes a question for the current view.
    fn get_view(&self) -> MessageOf<Self>;
    /// Returns the view in a reply of the view server; `None` for other messages.
    fn view_in(&self, message: &MessageOf<Self>) -> Option<View>;
}

/// The solution in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Handout;

impl Design for Handout {
    type ViewServer = ViewServer;
    type Server = StoreServer;
    type Client = StoreClient;

    fn view_server(&self) -> ViewServer {
        ViewServer::default()
    }

    fn server(&self) -> StoreServer {
        StoreServer::new(VIEW_SERVER)
    }

    fn client(&self) -> StoreClient {
        StoreClient::new(VIEW_SERVER)
    }

    fn ping(&self, view: u64) -> Message {
        Message::Ping { view }
    }

    fn get_view(&self) -> Message {
        Message::GetView
    }

    fn view_in(&self, message: &Message) -> Option<View> {
        match message {
            Message::ViewReply(view) => Some(*view),
            _ => None,
        }
    }
}

/// Creates a system of the view server, `server1` to `serverN`, and these clients.
///
/// # Errors
///
/// When two clients have the same address.
pub fn system<D: Design>(
    design: &D,
    server_count: u16,
    clients: impl IntoIterator<Item = (Address, KvWorkload)>,
) -> Result<System, SystemError> {
    let mut system = System::new();
    system.add(VIEW_SERVER, design.view_server())?;
    for server in (1..=server_count).map(Address::server) {
        system.add(server, design.server())?;
    }
    for (address, workload) in clients {
        system.add_client(address, design.client(), workload)?;
    }
    Ok(system)
}
