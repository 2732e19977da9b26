//! Designs: the kinds of nodes that a solution has, and the systems that are built from them.

use clientserver::{KvCommand, KvResponse, KvStore, KvWorkload};
use framework::testing::picture::{Picture, Row};
use framework::testing::{System, SystemError, Value};
use framework::{Address, Client, Node};

use crate::client::StoreClient;
use crate::excerpt::both_ends;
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
    system.set_picture(picture::<D>());
    system.add(VIEW_SERVER, design.view_server())?;
    for server in (1..=server_count).map(Address::server) {
        system.add(server, design.server())?;
    }
    for (address, workload) in clients {
        system.add_client(address, design.client(), workload)?;
    }
    Ok(system)
}

/// Returns the picture of the nodes in a failure: the view that each knows, and the store of each server.
fn picture<D: Design>() -> Picture {
    let row = |view: View| {
        let name = |server: Option<Address>| server.map(|server| server.to_string()).unwrap_or_default();
        Row::new()
            .text("view", view.number)
            .text("primary", name(view.primary))
            .text("backup", name(view.backup))
    };
    Picture::of(move |views: &D::ViewServer| {
        row(views.view()).text("acknowledged", if views.is_acknowledged() { "yes" } else { "no" })
    })
    .and(move |server: &D::Server| row(server.view()).text("store", both_ends(&content(server.store()))))
}

/// Returns the fields of a store without their names, which are a solution's own.
fn content(store: &KvStore) -> String {
    match Value::of(store) {
        Value::Record { fields, .. } => {
            Vec::from_iter(fields.iter().map(|(_, value)| value.to_string())).join(" ")
        }
        other => other.to_string(),
    }
}
