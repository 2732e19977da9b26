//! Follows the command of a waiting client through the messages that it causes, to where they stop.
//!
//! A stalled system still sends messages, but only those that it has sent before. So the chain has only messages that are new: those of
//! the client, those that their receivers send in turn, and so on. Its deepest message is as far as the command got.

use std::collections::BTreeMap;

use super::Stall;
use crate::file::MessageId;
use crate::model::Model;
use crate::values::{Entry, ValueId};

/// The messages that an unanswered command has caused.
pub(super) struct Chain {
    client: usize,
    /// For each message, the number of messages on the way to it.
    depths: BTreeMap<MessageId, usize>,
}

impl Chain {
    pub(super) fn contains(&self, id: MessageId) -> bool {
        self.depths.contains_key(&id)
    }
}

impl Model {
    /// The chain of the client that the verdict blames, if it has no result for its last command.
    pub(super) fn command_chain(&self) -> Option<Chain> {
        let mut blamed = self.file().verdict.blame.iter().filter_map(|blame| self.file().node(&blame.node));
        let client = blamed.find(|node| self.is_waiting(*node, self.len()))?;
        let is_current =
            |step: &usize| self.commands_sent(client, *step) == self.commands_sent(client, self.len());
        let mut depths = BTreeMap::new();
        let own = self.steps_of(client).iter().copied().filter(is_current);
        let initial = self.file().start.network.iter().filter(|id| self.ends(**id).0 == Some(client));
        let initial = initial.filter(|_| self.history().is_empty() && is_current(&0));
        let requests: Vec<MessageId> =
            initial.chain(own.flat_map(|step| &self.file().steps[step - 1].sent)).copied().collect();
        // A client may also poll for a view or a configuration.
        let has_command = |id: &MessageId| self.has_command(self.message(*id).value);
        let is_known = requests.iter().any(has_command);
        depths.extend(requests.into_iter().filter(|id| !is_known || has_command(id)).map(|id| (id, 1)));
        for (step, id) in self.deliveries() {
            let (Some(depth), Some(end)) = (depths.get(&id).copied(), self.end_of_handler(step)) else {
                continue;
            };
            for sent in self.file().steps[end - 1].sent.iter().filter(|id| self.first_sent(**id) == Some(end))
            {
                depths.entry(*sent).or_insert(depth + 1);
            }
        }
        Some(Chain { client, depths })
    }

    /// The deepest message of a chain. Of several, one that changed its receiver, then one that reached a leader, then the first.
    pub(super) fn dead_end(&self, chain: &Chain) -> Option<Stall> {
        let deepest = chain.depths.values().max()?;
        let ends = chain.depths.iter().filter(|(_, depth)| *depth == deepest);
        let (_, id, arrival) = ends
            .map(|(id, _)| {
                let arrivals = self.arrivals(*id).iter().copied();
                let rank =
                    |step: usize| (self.is_unchanged(step), !self.leads(&self.message(*id).to, step - 1));
                let arrival = arrivals.min_by_key(|step| (rank(*step), *step));
                ((arrival.is_none(), arrival.map(rank), arrival), *id, arrival)
            })
            .min()?;
        // The saved part of a run may end while the command is still making progress.
        let is_late = |step: usize| self.is_cut() && 4 * step > 3 * self.len();
        let stall = Stall { waiting: Some(chain.client), ..self.stall(id, arrival) };
        (!is_late(arrival.or(self.first_sent(id))?)).then_some(stall)
    }

    /// Whether a node is a client that has sent more commands than it has results.
    fn is_waiting(&self, node: usize, step: usize) -> bool {
        let field = |wanted: &str| {
            let (_, value) =
                self.fields(self.state(node, step).fields).iter().find(|(name, _)| name == wanted)?;
            self.pool().entry(*value)
        };
        let counts = (field("sent"), field("results"));
        self.is_client(node)
            && matches!(counts, (Some(Entry::Int(sent)), Some(Entry::List(results))) if *sent > results.len() as i128)
    }

    /// Whether a message has a field for a command, at its top or one or two levels below.
    fn has_command(&self, message: ValueId) -> bool {
        let mut level = vec![message];
        (0..3).any(|_| {
            let fields: Vec<_> = level.iter().flat_map(|value| self.fields(*value)).collect();
            level = fields.iter().map(|(_, value)| *value).collect();
            fields.iter().any(|(name, _)| name == "command")
        })
    }
}
