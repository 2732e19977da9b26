//! Records the commands and responses of clients with their times, for a linearizability checker.

use std::any::TypeId;
use std::fmt;
use std::time::Duration;

use framework::linearizability::{self, History, HistoryError};
use framework::testing::{AnyWorker, Payload};
use framework::{Address, Data};

use crate::chance::nanos;
use crate::traffic::{Count, Traffic};

/// One command of one client.
#[derive(Clone, Debug)]
pub struct Operation {
    /// The client.
    pub client: Address,
    /// The place of the command in the client's workload, from 0. A client that restarts begins again.
    pub index: usize,
    /// The command as `Debug` prints it.
    pub command: String,
    /// The time when the client sent it, since the start of the run.
    pub invoked_at: Duration,
    /// Its end.
    pub end: End,
}

impl Operation {
    /// The time of its return, if it returned.
    pub fn returned_at(&self) -> Option<Duration> {
        match self.end {
            End::Returned { at, .. } => Some(at),
            End::Pending | End::Crashed { .. } => None,
        }
    }
}

/// The end of an operation, as its client saw it.
#[derive(Clone, Debug)]
pub enum End {
    /// It returned.
    Returned {
        /// The time since the start of the run.
        at: Duration,
        /// The response.
        response: Payload,
    },
    /// It still waits for its response: it may or may not have taken effect.
    Pending,
    /// Its client crashed before the response: it may or may not have taken effect, and may still do so.
    Crashed {
        /// The time since the start of the run.
        at: Duration,
    },
}

/// The wait of a client for the response to one command, and the messages that it exchanged meanwhile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The client.
    pub client: Address,
    /// The command as `Debug` prints it.
    pub command: String,
    /// The time when the client sent it, since the start of the run.
    pub since: Duration,
    /// The time when the wait ended, or the present if it continues.
    pub until: Duration,
    /// Whether the response arrived.
    pub answered: bool,
    /// The other nodes, each with the messages to it and those from it.
    pub exchanged: Vec<(Address, Count, Count)>,
}

impl Wait {
    /// The length of the wait.
    pub fn length(&self) -> Duration {
        self.until.saturating_sub(self.since)
    }
}

/// Returns the number of messages sent meanwhile that arrived, or an upper bound if some were duplicated. Deliveries also count messages
/// from before, such as a late copy of an answered request.
fn arrived(count: &Count) -> u64 {
    let not_lost = (count.sent + count.duplicated).saturating_sub(count.lost);
    count.delivered.min(not_lost).min(count.sent)
}

/// Names the nodes that got messages from the client, which is `it`, and those that answered.
impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |nodes: &[&Address]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let asked: Vec<&Address> =
            self.exchanged.iter().filter(|(_, to, _)| to.sent > 0).map(|(n, ..)| n).collect();
        if asked.is_empty() {
            return f.write_str("it sent no message since then");
        }
        let sent: u64 = self.exchanged.iter().map(|(_, to, _)| to.sent).sum();
        let plural = if sent == 1 { "" } else { "s" };
        write!(f, "it sent {sent} message{plural} to {}", list(&asked))?;
        let counts = || self.exchanged.iter().map(|(_, to, _)| to);
        if counts().any(|to| to.duplicated > 0) {
            write!(
                f,
                "; {} arrived in that time, counting the network's duplicates",
                counts().map(|to| to.delivered).sum::<u64>()
            )?;
        } else {
            write!(f, ", of which {} arrived", counts().map(arrived).sum::<u64>())?;
        }
        let (answered, silent): (Vec<_>, Vec<_>) =
            self.exchanged.iter().filter(|(_, to, _)| arrived(to) > 0).partition(|(.., from)| from.sent > 0);
        for (node, _, from) in answered {
            let times = if from.sent == 1 { "once".to_owned() } else { format!("{} times", from.sent) };
            let lost = if from.delivered == 0 { ", which did not arrive" } else { "" };
            write!(f, "; {node} answered {times}{lost}")?;
        }
        let silent: Vec<&Address> = silent.iter().map(|(node, ..)| node).collect();
        if !silent.is_empty() {
            write!(f, "; {} got some, and never answered", list(&silent))?;
        }
        Ok(())
    }
}

/// The commands of all clients of a run, in the order in which they were sent. A [`Run`](crate::Run) records them itself.
#[derive(Clone, Debug, Default)]
pub struct Operations {
    operations: Vec<Operation>,
    /// The longest wait that is over.
    longest: Option<Wait>,
}

/// The part of a client's operations that is recorded.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    sent: usize,
    results: usize,
    /// The place of the last operation.
    last: usize,
    /// The messages of the client before it.
    before: Vec<(Address, Count, Count)>,
}

impl Operations {
    /// The commands of all clients, in the order in which they were sent.
    pub fn list(&self) -> &[Operation] {
        &self.operations
    }

    /// The wait for the last operation of a client.
    fn wait(&self, seen: &Seen, traffic: &Traffic, now: Duration) -> Wait {
        let Operation { client, command, invoked_at, end, .. } = &self.operations[seen.last];
        let mut exchanged = traffic.of(*client);
        for (node, to, from) in &mut exchanged {
            if let Some((_, old_to, old_from)) = seen.before.iter().find(|(other, ..)| other == node) {
                *to -= *old_to;
                *from -= *old_from;
            }
        }
        let (client, command, since) = (*client, command.clone(), *invoked_at);
        Wait { client, command, since, until: now, answered: matches!(end, End::Returned { .. }), exchanged }
    }

    /// The wait of a client that has no response yet.
    pub(crate) fn pending(&self, seen: &Seen, traffic: &Traffic, now: Duration) -> Option<Wait> {
        (seen.sent > seen.results).then(|| self.wait(seen, traffic, now))
    }

    /// The longest wait that is over.
    pub(crate) fn longest(&self) -> Option<&Wait> {
        self.longest.as_ref()
    }

    /// Remembers a wait that ends now, if it is the longest so far.
    fn end_wait(&mut self, seen: &Seen, traffic: &Traffic, now: Duration) {
        let length = now.saturating_sub(self.operations[seen.last].invoked_at);
        if self.longest.as_ref().is_none_or(|longest| longest.length() < length) {
            self.longest = Some(self.wait(seen, traffic, now));
        }
    }

    /// The operations of the clients with commands `C` and responses `R`; `worker` returns a client's worker. `None` if
    /// no client has these types.
    pub fn history<'a, C: Data, R: Data>(
        &self,
        clients: impl Iterator<Item = Address>,
        worker: impl Fn(Address) -> Option<&'a dyn AnyWorker>,
    ) -> Option<Result<History<C, R>, HistoryError>> {
        let types = [TypeId::of::<C>(), TypeId::of::<R>()];
        let is_typed =
            |client| worker(client).is_some_and(|worker| worker.types().map(|(id, _)| id) == types);
        let clients: Vec<Address> = clients.filter(|client| is_typed(*client)).collect();
        if clients.is_empty() {
            return None;
        }
        let typed = |operation: &Operation| {
            let (client, invoked_at) = (operation.client, nanos(operation.invoked_at));
            let command = worker(client)?.command(client, operation.index)?.downcast::<C>().ok()?;
            let end = match &operation.end {
                End::Returned { at, response } => {
                    linearizability::End::Returned { at: nanos(*at), response: response.to().ok()? }
                }
                End::Pending => linearizability::End::Pending,
                End::Crashed { at } => linearizability::End::Crashed { at: nanos(*at) },
            };
            Some(linearizability::Operation { client, command: *command, invoked_at, end })
        };
        let operations = self.operations.iter().filter(|operation| clients.contains(&operation.client));
        let operations = operations.map(|operation| {
            typed(operation).expect("a command and its response have the types of their client")
        });
        Some(History::from_operations(operations.collect()))
    }

    /// Adds the new operations of a worker after an event. `traffic` counts the messages so far, for [`Wait`].
    pub fn observe(
        &mut self,
        client: Address,
        worker: &dyn AnyWorker,
        seen: &mut Seen,
        traffic: &Traffic,
        now: Duration,
    ) {
        loop {
            if seen.results < seen.sent.min(worker.result_count()) {
                // A response without bytes would have made the step fail.
                if let Ok(response) = worker.result(seen.results).payload() {
                    self.operations[seen.last].end = End::Returned { at: now, response };
                }
                self.end_wait(seen, traffic, now);
                seen.results += 1;
            } else if seen.sent < worker.sent_count() {
                seen.last = self.operations.len();
                self.operations.push(Operation {
                    client,
                    index: seen.sent,
                    command: worker.command_text(client, seen.sent).unwrap_or_default(),
                    invoked_at: now,
                    end: End::Pending,
                });
                seen.before = traffic.of(client);
                seen.sent += 1;
            } else {
                return;
            }
        }
    }

    /// Records that a client crashed.
    pub(crate) fn crash(&mut self, seen: &mut Seen, traffic: &Traffic, now: Duration) {
        if seen.sent > seen.results {
            self.operations[seen.last].end = End::Crashed { at: now };
            self.end_wait(seen, traffic, now);
        }
        *seen = Seen::default();
    }
}
