//! The commands of the store's clients along a path, and what each of them writes.

use std::fmt;

use clientserver::{KvCommand, KvResponse};
use framework::Address;
use framework::testing::{Payload, Worker};
use shardgroup::{StoreCommand, StoreResponse};

use super::history::History;

/// The longest text of a value in a sentence, and of a message.
const VALUE_MAX: usize = 40;
const MESSAGE_MAX: usize = 140;

/// A command that a client has sent.
pub(super) struct Operation {
    pub(super) client: Address,
    /// Its number among the client's commands, from 1.
    pub(super) number: usize,
    pub(super) command: StoreCommand,
}

/// The effect of a command on one key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Write<'a> {
    Put(&'a str),
    Append(&'a str),
    Swap,
}

/// A command whose client gets its result.
pub(super) struct Completion {
    pub(super) operation: Operation,
    pub(super) result: StoreResponse,
    /// The event that sent the command.
    pub(super) asked: usize,
    /// The event that first sent the reply, and its node.
    pub(super) replied: usize,
    pub(super) server: Address,
}

impl Operation {
    fn of(client: Worker<'_>, number: usize) -> Option<Self> {
        let index = number.checked_sub(1).filter(|index| *index < client.sent_count())?;
        let command = client.command(index).or_else(|| client.command(index).map(StoreCommand::Single))?;
        Some(Self { client: client.address(), number, command })
    }

    /// The name under which it holds a lock.
    pub(super) fn holder(&self) -> (Address, u64) {
        (self.client, self.number as u64)
    }

    pub(super) fn write(&self, wanted: &str) -> Option<Write<'_>> {
        match &self.command {
            StoreCommand::Single(KvCommand::Put { key, value }) if key == wanted => Some(Write::Put(value)),
            StoreCommand::Single(KvCommand::Append { key, value }) if key == wanted => {
                Some(Write::Append(value))
            }
            StoreCommand::MultiPut { values } => values.get(wanted).map(|value| Write::Put(value)),
            StoreCommand::Swap { first, second } if first == wanted || second == wanted => Some(Write::Swap),
            _ => None,
        }
    }
}

/// `client1's command 7 (a MultiPut)`.
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.command {
            StoreCommand::Single(KvCommand::Get { .. }) => "a Get",
            StoreCommand::Single(KvCommand::Put { .. }) => "a Put",
            StoreCommand::Single(KvCommand::Append { .. }) => "an Append",
            StoreCommand::MultiGet { .. } => "a MultiGet",
            StoreCommand::MultiPut { .. } => "a MultiPut",
            StoreCommand::Swap { .. } => "a Swap",
        };
        write!(f, "{}'s command {} ({kind})", self.client, self.number)
    }
}

impl Completion {
    /// Whether the result is of a kind that the command can have.
    pub(super) fn has_fitting_result(&self) -> bool {
        match (&self.operation.command, &self.result) {
            (StoreCommand::Single(command), StoreResponse::Single(result)) => matches!(
                (command, result),
                (KvCommand::Get { .. }, KvResponse::GetResult { .. } | KvResponse::KeyNotFound)
                    | (KvCommand::Put { .. }, KvResponse::PutOk)
                    | (KvCommand::Append { .. }, KvResponse::AppendResult { .. })
            ),
            (StoreCommand::MultiGet { .. }, StoreResponse::Values { .. })
            | (StoreCommand::MultiPut { .. } | StoreCommand::Swap { .. }, StoreResponse::Done) => true,
            _ => false,
        }
    }

    /// The keys whose values the result states, with these values.
    pub(super) fn stated(&self) -> Vec<(String, Option<String>)> {
        let stated = |key: String| {
            let value = match (&self.result, self.operation.write(&key)) {
                (
                    StoreResponse::Single(
                        KvResponse::GetResult { value } | KvResponse::AppendResult { value },
                    ),
                    _,
                ) => Some(value.clone()),
                (StoreResponse::Single(KvResponse::KeyNotFound), _) => None,
                (StoreResponse::Single(KvResponse::PutOk), Some(Write::Put(value))) => Some(value.to_owned()),
                (StoreResponse::Values { values }, _) => values.get(&key).cloned(),
                _ => return None,
            };
            Some((key, value))
        };
        self.operation.command.keys().into_iter().filter_map(stated).collect()
    }
}

impl History<'_> {
    /// The last `count` commands of each client after an event; `None` if a client has crashed, and so has forgotten some.
    pub(super) fn operations(&self, event: usize, count: usize) -> Option<Vec<Operation>> {
        self.operations_from(event, &|client| client.sent_count().saturating_sub(count) + 1)
    }

    /// The commands that may take effect between two events. A transaction may still write after its client has the result.
    pub(super) fn operations_between(&self, first: usize, last: usize) -> Option<Vec<Operation>> {
        let done =
            |client: Worker<'_>| self.path.after(first).worker(client.address()).map(|it| it.result_count());
        self.operations_from(last, &|client| done(client).unwrap_or_default())
    }

    fn operations_from(&self, event: usize, first: &dyn Fn(Worker<'_>) -> usize) -> Option<Vec<Operation>> {
        let view = self.path.after(event);
        if self.crashes().iter().any(|crash| view.worker(self.path.event(*crash).node()).is_some()) {
            return None;
        }

        let mut operations = Vec::new();
        for client in view.workers() {
            operations
                .extend((first(client)..=client.sent_count()).filter_map(|it| Operation::of(client, it)));
        }
        Some(operations)
    }

    /// The command of a lock's holder.
    pub(super) fn transaction(&self, event: usize, (client, number): (Address, u64)) -> Option<Operation> {
        Operation::of(self.path.after(event).worker(client)?, number.try_into().ok()?)
    }

    pub(super) fn has_result(&self, event: usize, operation: &Operation) -> bool {
        let client = self.path.after(event).worker(operation.client);
        client.is_some_and(|client| client.result_count() >= operation.number)
    }

    /// The event up to `event` that has sent a command; `None` if that was before the known ones.
    pub(super) fn asked(&self, event: usize, operation: &Operation) -> Option<usize> {
        let is_unsent = |event: usize| {
            self.path
                .after(event)
                .worker(operation.client)
                .is_none_or(|it| it.sent_count() < operation.number)
        };
        let sending = self.path.events_at(operation.client, event).rfind(|event| is_unsent(event - 1));
        sending.or((self.path.first() == 0).then_some(0))
    }

    /// The command that an event completes, if it does.
    pub(super) fn completion(&self, event: usize) -> Option<Completion> {
        let address = self.path.event(event).node();
        let done = self.path.after(event - 1).worker(address)?.result_count();
        let client = self.path.after(event).worker(address).filter(|client| client.result_count() > done)?;

        let operation = Operation::of(client, done + 1)?;
        let result = match client.results::<KvResponse>() {
            Some(results) => StoreResponse::Single(results.get(done)?.clone()),
            None => client.results::<StoreResponse>()?.get(done)?.clone(),
        };
        let (reply, replied) = self.path.received(event)?;
        Some(Completion {
            asked: self.asked(event, &operation)?,
            operation,
            result,
            replied,
            server: reply.from,
        })
    }
}

/// A value in a sentence. A long one keeps its end, where appends differ.
pub(super) fn shown(value: Option<&str>) -> String {
    let Some(value) = value else { return "no value".to_owned() };
    match value.char_indices().nth_back(VALUE_MAX) {
        Some((cut, _)) => format!("`…{}`", &value[cut..]),
        None => format!("`{value}`"),
    }
}

/// A message in a sentence.
pub(super) fn quoted(message: &Payload) -> String {
    let text = format!("{message:?}");
    match text.char_indices().nth(MESSAGE_MAX) {
        Some((cut, _)) => format!("{}…", &text[..cut]),
        None => text,
    }
}
