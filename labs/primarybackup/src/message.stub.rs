//! The messages of all nodes: those of the view server, requests and replies of clients, and those between two servers.

use clientserver::{AmoCommand, AmoResponse, KvCommand, KvResponse};
use serde::{Deserialize, Serialize};

use crate::view::View;

/// The messages of this lab.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Message {
    /// From a server to the view server: it is alive.
    Ping {
        /// The number of the latest view in which the server is active; 0 if there was none.
        view: u64,
    },
    /// From anyone to the view server.
    GetView,
    /// From the view server, in reply to the two above: the current view.
    ViewReply(View),
    /// From a client to the primary.
    Request(AmoCommand<KvCommand>),
    /// From the primary to the client that asked.
    Reply(AmoResponse<KvResponse>),
    // Your messages, between primary and backup.
}
