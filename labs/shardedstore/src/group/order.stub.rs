//! The commands in the log of a group: those of clients, and your own.

use clientserver::AmoCommand;
use framework::testing::encode;
use serde::{Deserialize, Serialize};
use shardmaster::Configuration;

use crate::command::StoreCommand;

/// The commands in the log of a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum GroupCommand {
    /// A client reads one key. Your Raft may answer it without an entry, if it does so with every `Get`.
    Get {
        /// The command of the client.
        command: AmoCommand<StoreCommand>,
    },
    /// Any other command of a client.
    Update {
        /// The command of the client.
        command: AmoCommand<StoreCommand>,
    },
    /// The next configuration begins for this group.
    Configure {
        /// The number of this group.
        group: u16,
        /// The configuration.
        configuration: Configuration,
    },
    // Your commands.
}

// By their bytes, so that your server of lab 3 may compare commands whatever yours contain.
impl PartialEq for GroupCommand {
    fn eq(&self, other: &Self) -> bool {
        encode(self) == encode(other)
    }
}

impl Eq for GroupCommand {}
