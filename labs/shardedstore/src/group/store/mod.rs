// SOLUTION FILE
//! The store of a group: its shards, and how it executes the commands in its log.
//!
//! `movement` is about shards that come and go (step 2), `transaction` about those that are locked (step 3).

mod inspection;
mod movement;
mod shard;
mod transaction;

use std::collections::BTreeSet;

use clientserver::AmoCommand;
use framework::{Address, Application};
use serde::{Deserialize, Serialize};
use shardmaster::{Configuration, shard_of};

use crate::command::{StoreCommand, StoreResponse};
use crate::order::GroupCommand;

pub use shard::Shard;

/// The store of a group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct GroupStore {
    /// The number of the group; 0 before the first configuration.
    pub(crate) group: u16,
    /// The current configuration of the group.
    pub(crate) configuration: Configuration,
    /// The shards that it has. Those that belong to it and are not here have yet to arrive.
    pub(crate) shards: im::OrdMap<u16, Shard>,
    /// The shards that belong to another group now, until that group has them.
    pub(crate) leaving: im::OrdMap<u16, im::OrdMap<u16, Shard>>,
}

/// The effect of a command.
#[derive(Debug)]
pub(crate) enum Effect {
    /// None: it came too early, too late, or to the wrong group.
    Nothing,
    /// It was executed before, and the client may have missed the response.
    Again(StoreResponse),
    /// The store has changed, and perhaps there is something to say to the client.
    Changed(Option<StoreResponse>),
}

impl GroupStore {
    /// Returns whether a command would change anything now.
    pub fn would_change(&self, command: &GroupCommand) -> bool {
        matches!(self.clone().apply(command), Effect::Changed(_))
    }

    /// Returns the commands that other groups have to execute, each with the servers of the group. They are to be sent until the
    /// receipt has arrived.
    pub fn owed(&self) -> Vec<(&[Address], GroupCommand)> {
        self.shards_owed().chain(self.steps_owed()).collect()
    }

    /// Returns the receipt for a command of another group, if it has been executed.
    pub fn receipt(&self, command: &GroupCommand) -> Option<GroupCommand> {
        match command {
            GroupCommand::Install { number, .. } => {
                let is_done = self.configuration.number > *number
                    || (self.configuration.number == *number && !self.would_change(command));
                is_done.then_some(GroupCommand::Installed { number: *number, by: self.group })
            }
            GroupCommand::Prepare { transaction, shard, keys } => self.prepared(*transaction, *shard, keys),
            GroupCommand::Commit { transaction, shard, .. } => self.committed(*transaction, *shard),
            _ => None,
        }
    }

    /// Returns the number of the configuration.
    pub fn configuration(&self) -> u64 {
        self.configuration.number
    }

    /// Returns whether the group has a shard, and answers commands about it unless a transaction has locked it.
    pub fn serves(&self, shard: u16) -> bool {
        self.shards.contains_key(&shard)
    }

    /// Returns the value of a key, if it has one and the group has its shard.
    pub fn value(&self, key: &str) -> Option<String> {
        let shard = self.shards.get(&shard_of(key, self.shard_count()))?;
        shard.read(&BTreeSet::from([key.to_owned()])).remove(key)
    }

    pub(crate) fn shard_count(&self) -> u16 {
        u16::try_from(self.configuration.shards.len()).unwrap_or(u16::MAX)
    }

    fn apply(&mut self, command: &GroupCommand) -> Effect {
        match command {
            GroupCommand::Get { command } | GroupCommand::Update { command } => self.on_command(command),
            GroupCommand::Configure { group, configuration } => self.configure(*group, configuration),
            GroupCommand::Install { number, shards, .. } => self.install(*number, shards),
            GroupCommand::Installed { number, by } => self.installed(*number, *by),
            GroupCommand::Prepare { transaction, shard, .. } => self.prepare(*transaction, *shard),
            GroupCommand::Prepared { transaction, shard, values } => {
                self.on_prepared(*transaction, *shard, values)
            }
            GroupCommand::Commit { transaction, shard, values } => self.commit(*transaction, *shard, values),
            GroupCommand::Committed { transaction, shard } => self.on_committed(*transaction, *shard),
        }
    }

    /// Executes a command of a client, if the group has the first shard of its keys. If there are more, a transaction begins.
    fn on_command(&mut self, command: &AmoCommand<StoreCommand>) -> Effect {
        let shards = command.command.shards(self.shard_count());
        let Some(home) = shards.first().copied() else { return Effect::Nothing };
        let Some(shard) = self.shards.get_mut(&home) else { return Effect::Nothing };
        if shard.has_executed(command.client, command.sequence) {
            return shard.response(command.client, command.sequence).map_or(Effect::Nothing, Effect::Again);
        }
        if shard.lock.is_some() {
            return Effect::Nothing;
        }
        if shards.len() > 1 {
            return self.begin(home, command);
        }
        Effect::Changed(shard.execute(command))
    }
}

impl Application for GroupStore {
    type Command = GroupCommand;
    /// `None`: there is nothing to say to a client.
    type Response = Option<StoreResponse>;

    fn execute(&mut self, command: &GroupCommand) -> Option<StoreResponse> {
        match self.apply(command) {
            Effect::Nothing => None,
            Effect::Again(response) => Some(response),
            Effect::Changed(response) => response,
        }
    }
}
