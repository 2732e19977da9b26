// SOLUTION FILE
//! The commands in the log of a group: those of clients, and the steps of the protocols between groups.

use std::collections::{BTreeMap, BTreeSet};

use clientserver::{AmoCommand, KvCommand};
use framework::Address;
use framework::testing::encode;
use serde::{Deserialize, Serialize};
use shardmaster::Configuration;

use crate::command::StoreCommand;
use crate::store::Shard;

/// The commands in the log of a group.
///
/// A group that wants something from another one sends it a command, again and again, until that has sent a receipt. The receipt is
/// a command for the log of the first group. Commands and receipts may arrive late and several times: then they change nothing.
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
    /// Another group gives its shards away.
    Install {
        /// The configuration in which they belong to this group.
        number: u64,
        /// The group that had them before.
        from: u16,
        /// The shards.
        shards: im::OrdMap<u16, Shard>,
    },
    /// The receipt.
    Installed {
        /// The configuration.
        number: u64,
        /// The group that has the shards now.
        by: u16,
    },
    /// Phase 1 of a transaction: a shard is locked.
    Prepare {
        /// The transaction.
        transaction: Transaction,
        /// The shard.
        shard: u16,
        /// Its keys that the transaction is about.
        keys: BTreeSet<String>,
    },
    /// The receipt.
    Prepared {
        /// The transaction.
        transaction: Transaction,
        /// The shard that is locked.
        shard: u16,
        /// The values of the keys.
        values: BTreeMap<String, String>,
    },
    /// Phase 2 of a transaction: a shard is changed and unlocked.
    Commit {
        /// The transaction.
        transaction: Transaction,
        /// The shard.
        shard: u16,
        /// The new values.
        values: BTreeMap<String, String>,
    },
    /// The receipt.
    Committed {
        /// The transaction.
        transaction: Transaction,
        /// The shard that is unlocked.
        shard: u16,
    },
}

// By their bytes, so that your server of lab 3 may compare commands whatever yours contain.
impl PartialEq for GroupCommand {
    fn eq(&self, other: &Self) -> bool {
        encode(self) == encode(other)
    }
}

impl Eq for GroupCommand {}

/// The name of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    /// The client that wants it.
    pub client: Address,
    /// The number of its command.
    pub sequence: u64,
    /// The first shard that it locks. This shard coordinates it.
    pub home: u16,
}

impl GroupCommand {
    /// Makes a command of a client one for the log.
    pub fn of_client(command: AmoCommand<StoreCommand>) -> Self {
        match command.command {
            StoreCommand::Single(KvCommand::Get { .. }) => Self::Get { command },
            _ => Self::Update { command },
        }
    }

    /// Gives the command a client and a number, as lab 3 requires. A group gets two commands with the same client and number only if
    /// they are the same, or if the second one can wait.
    ///
    /// All steps of a transaction have those of the client's command, so that the client gets the response to the decisive one.
    pub fn numbered(self) -> AmoCommand<Self> {
        let (client, sequence) = match &self {
            Self::Get { command } | Self::Update { command } => (command.client, command.sequence),
            Self::Configure { configuration, .. } => (Address::named("shardmaster"), configuration.number),
            Self::Install { number, from, .. } => (Address::numbered("group", *from), 2 * number),
            Self::Installed { number, by } => (Address::numbered("group", *by), 2 * number + 1),
            Self::Prepare { transaction, .. }
            | Self::Prepared { transaction, .. }
            | Self::Commit { transaction, .. }
            | Self::Committed { transaction, .. } => (transaction.client, transaction.sequence),
        };
        AmoCommand { client, sequence, command: self }
    }
}
