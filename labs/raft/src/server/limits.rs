// SOLUTION FILE
//! Limits in bytes, and other functions for a host of the server. No handler of this lab uses them; see `Replica` in `labs/etcd`.

use clientserver::{AmoCommand, KvCommand};

use crate::Context;
use crate::message::Message;
use crate::server::RaftServer;
use crate::server::log::Payload;

impl RaftServer {
    /// Drops the entries of a message from the first command that does not fit. The leader sends them again, as after a loss.
    pub fn limit_message_size(message: &mut Message, fits: &mut dyn FnMut(&KvCommand) -> bool) {
        let Message::AppendEntries(request) = message else { return };
        let kept = request.entries.iter().take_while(|entry| match &entry.payload {
            Payload::Command(command) => fits(&command.command),
            Payload::Noop | Payload::Membership(_) => true,
        });
        request.entries.truncate(kept.count());
    }

    /// Returns whether its store has executed a command, for a host that applies the rest of the log to a copy.
    pub fn store_has_executed(&self, command: &AmoCommand<KvCommand>) -> bool {
        self.application.already_executed(command)
    }

    /// Replaces the applied entries by a snapshot, however few they are.
    pub fn snapshot_on_demand(&mut self, ctx: &mut Context) {
        if self.options.snapshot_every.is_some() && self.last_applied > self.log.last_included_index() {
            let snapshot = self.log.snapshot_at(self.last_applied, self.application.clone());
            ctx.send(ctx.address(), Message::Compact(snapshot));
        }
    }
}
