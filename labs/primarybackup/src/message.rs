// SOLUTION FILE
//! The messages of all nodes: those of the view server, requests and replies of clients, and those between two servers.

use clientserver::{AmoApplication, AmoCommand, AmoResponse, KvCommand, KvResponse, KvStore};
use framework::Address;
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
    /// From the primary to a new backup: the whole state.
    Transfer {
        /// The view that begins with it. The backup may not have heard of it yet.
        view: View,
        /// The store, and the responses that clients may still ask for.
        application: AmoApplication<KvStore>,
    },
    /// From a new backup: it has the state.
    Transferred {
        /// The number of the view.
        view: u64,
    },
    /// From the primary to its backup: the next command.
    Forward {
        /// The number of the view.
        view: u64,
        /// The command.
        command: AmoCommand<KvCommand>,
    },
    /// From the backup: it has executed a command.
    Executed {
        /// The number of the view.
        view: u64,
        /// The client of the command.
        client: Address,
        /// The number of the command.
        sequence: u64,
    },
}
