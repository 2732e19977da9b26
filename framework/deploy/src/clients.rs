//! Clients of a cluster, in this process: they send the commands of their workloads, and their operations are recorded.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver as Inbox};
use std::time::{Duration, Instant};

use framework::linearizability::{History, HistoryError};
use framework::testing::{AnyNode, AnyWorker, HandlerFault, Local, Stimulus, guard};
use framework::{Address, Data};
use runner::{Operations, Seen, Timers, Traffic};

use crate::clock::Clock;
use crate::plan::{Plan, random};
use crate::transport::{Caller, Faults, Letter, Mail, Order, Receiver, Router};

/// The number of messages that wait for the clients; then their senders wait.
const INBOX: usize = 10_000;

/// The longest time between two looks at the end of a wait.
const ROUND: Duration = Duration::from_millis(10);

/// The file with the names that clients had.
pub(crate) const NAMES: &str = "clients";

/// The reason why clients do not run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// No client has a name.
    #[error("cannot give the client a name in `{path}`: {source}")]
    Names {
        /// The file with the names.
        path: String,
        /// The system's reason.
        source: io::Error,
    },
    /// A handler of a client panicked, or made something that has no bytes.
    #[error("{0}")]
    Fault(HandlerFault),
}

/// Clients that run in this process.
pub struct Clients {
    clients: BTreeMap<Address, Client>,
    seed: u64,
    clock: Clock,
    mail: Inbox<Mail>,
    router: Arc<Router>,
    order: Order,
    operations: Operations,
    /// Stays empty: what the network does to messages is not known here.
    traffic: Traffic,
}

struct Client {
    local: Local,
    timers: Timers,
    sent: u64,
    seen: Seen,
}

impl Clients {
    /// Connects new clients to all nodes of a plan. Each gets a name that no client of this run had before: a server remembers the
    /// commands of a client by its name.
    ///
    /// # Errors
    ///
    /// When a client gets no name, or cannot start.
    pub(crate) fn connect(
        run: &Path,
        plan: &Plan,
        workers: Vec<Box<dyn AnyNode>>,
        faults: Arc<Faults>,
    ) -> Result<Self, ClientError> {
        let count = u32::try_from(workers.len()).expect("a process has fewer than four billion clients");
        let names = new_names(run, count)
            .map_err(|source| ClientError::Names { path: run.join(NAMES).display().to_string(), source })?;
        let (inbox, mail) = mpsc::sync_channel(INBOX);
        let node: Arc<dyn AnyNode> = Arc::from(workers.first().expect("there is a client").boxed());
        let receiver = Receiver { inbox: Arc::new(inbox), node, faults };
        let router = Router::new(plan, None, Caller::Clients(names.clone()), &receiver);
        let client = |(name, worker)| {
            let (local, mut timers) = (Local::new(worker), Timers::new(name, 0));
            // Clients come and go, so they cannot keep a budget.
            for action in local.actions().iter().filter(|action| action.limit().is_some()) {
                timers.retire(action.value());
            }
            (name, Client { local, timers, sent: 0, seen: Seen::default() })
        };
        let mut clients = Self {
            clients: names.iter().copied().zip(workers).map(client).collect(),
            seed: random(),
            clock: Clock::new(),
            mail,
            router: Arc::new(router),
            order: Order::new(plan.links),
            operations: Operations::default(),
            traffic: Traffic::default(),
        };
        for name in names {
            clients.handle(name, Stimulus::Init, clients.clock.now())?;
        }
        Ok(clients)
    }

    /// Lets the clients work until `done` returns true; it is asked again and again.
    ///
    /// # Errors
    ///
    /// When a client's handler is faulty.
    pub fn run_until(&mut self, mut done: impl FnMut(&Self) -> bool) -> Result<(), ClientError> {
        while !done(self) {
            let next = self.clients.values().filter_map(|client| client.timers.next()).min();
            let left =
                next.map_or(ROUND, |(at, _)| Duration::from_nanos(at.saturating_sub(self.clock.now())));
            let first = self.mail.recv_timeout(left.min(ROUND)).ok();
            let waiting: Vec<Mail> = first.into_iter().chain(self.mail.try_iter()).collect();
            for mail in waiting {
                if let Mail::Message(Letter { from, to, start, number, message, .. }) = mail
                    && self.clients.contains_key(&to)
                    && self.order.admits(from, to, start, number)
                {
                    let now = self.clock.now();
                    self.expire(to, now)?;
                    self.handle(to, Stimulus::Message { from, message: &message }, now)?;
                }
            }
            self.fire()?;
        }
        Ok(())
    }

    /// Lets the clients work until one has the result with this index, and returns it as text. Returns `None` if it has no such command,
    /// or the time is up.
    ///
    /// # Errors
    ///
    /// When a client's handler is faulty.
    pub fn wait_for_result(
        &mut self,
        name: Address,
        index: usize,
        time: Duration,
    ) -> Result<Option<String>, ClientError> {
        let begun = Instant::now();
        let is_pending = |worker: &dyn AnyWorker| {
            worker.result_count() <= index && worker.command_count().is_none_or(|count| count > index as u64)
        };
        self.run_until(|clients| !clients.worker(name).is_some_and(is_pending) || begun.elapsed() > time)?;
        let worker = self.worker(name).filter(|worker| worker.result_count() > index);
        Ok(worker.map(|worker| worker.result(index).text()))
    }

    /// Fires the overdue leases of a client, which comes before its other events.
    fn expire(&mut self, name: Address, now: u64) -> Result<(), ClientError> {
        while let Some(client) = self.clients.get_mut(&name)
            && let Some(place) = client.timers.overdue_lease(&client.local.timers, now)
        {
            let timer = client.timers.fire(&client.local.timers, place);
            self.handle(name, Stimulus::from(&timer), now)?;
        }
        Ok(())
    }

    fn fire(&mut self) -> Result<(), ClientError> {
        let now = self.clock.now();
        let names: Vec<Address> = self.clients.keys().copied().collect();
        for name in names {
            self.expire(name, now)?;
            while let Some(client) = self.clients.get_mut(&name)
                && let Some((at, place)) = client.timers.next()
                && at <= now
            {
                let timer = client.timers.fire(&client.local.timers, place);
                self.handle(name, Stimulus::from(&timer), now)?;
            }
        }
        Ok(())
    }

    /// Runs a handler. `began` is the time at which the client was checked for overdue leases.
    fn handle(&mut self, name: Address, stimulus: Stimulus<'_>, began: u64) -> Result<(), ClientError> {
        let now = self.clock.now();
        let Some(client) = self.clients.get_mut(&name) else { return Ok(()) };
        let fault = |problem: String, node: &dyn AnyNode| {
            ClientError::Fault(HandlerFault::new(name, node.type_name(), "a handler", problem))
        };
        let handled = guard::catch(|| client.local.handle(name, stimulus))
            .map_err(|panic| fault(format!("it panicked: {}", panic.text), client.local.node.as_ref()))?;
        let sent = handled.map_err(|error| fault(error.to_string(), client.local.node.as_ref()))?;
        if let Some(place) = client.timers.choose(self.seed, &client.local) {
            let option = client.timers.fire(&client.local.timers, place);
            return self.handle(name, Stimulus::from(&option), began);
        }
        client.timers.update_since(self.seed, &client.local, began, now);
        if let Some(worker) = client.local.node.as_worker() {
            self.operations.observe(name, worker, &mut client.seen, &self.traffic, Duration::from_nanos(now));
        }
        let first = client.sent + 1;
        client.sent += sent.len() as u64;
        let letters = (first..).zip(sent);
        let letters = letters.map(|(number, (to, message))| Letter {
            from: name,
            to,
            start: 1,
            number,
            saved: 0,
            epoch: 0,
            message,
        });
        self.router.send(letters);
        Ok(())
    }

    /// The names of the clients.
    pub fn names(&self) -> impl Iterator<Item = Address> {
        self.clients.keys().copied()
    }

    fn worker(&self, name: Address) -> Option<&dyn AnyWorker> {
        self.clients.get(&name)?.local.node.as_worker()
    }

    /// The results of a client so far, as texts.
    pub fn results(&self, name: Address) -> Vec<String> {
        let worker = self.worker(name);
        worker.map_or_else(Vec::new, |worker| {
            (0..worker.result_count()).map(|i| worker.result(i).text()).collect()
        })
    }

    /// Whether every client has a response to every command.
    pub fn are_done(&self) -> bool {
        self.names()
            .filter_map(|name| self.worker(name))
            .all(|worker| worker.command_count() == Some(worker.result_count() as u64))
    }

    /// The number of responses so far.
    pub fn response_count(&self) -> usize {
        self.names().filter_map(|name| self.worker(name)).map(AnyWorker::result_count).sum()
    }

    /// The nodes to which the clients have no connection, with the reason.
    pub fn unreachable(&self) -> Vec<(Address, String)> {
        self.router.unreachable()
    }

    /// All commands so far with their times.
    pub fn operations(&self) -> &Operations {
        &self.operations
    }

    /// The operations of all clients with these commands and responses, for [`linearizability`](framework::linearizability);
    /// `None` if no client has them.
    pub fn history<C: Data, R: Data>(&self) -> Option<Result<History<C, R>, HistoryError>> {
        self.operations.history(self.names(), |name| self.worker(name))
    }
}

impl std::fmt::Debug for Clients {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Clients").field("names", &self.clients.keys()).finish_non_exhaustive()
    }
}

/// Returns names that no client of the run had. The file has the label of the next name and its number.
fn new_names(run: &Path, count: u32) -> io::Result<Vec<Address>> {
    let mut file =
        File::options().read(true).write(true).create(true).truncate(false).open(run.join(NAMES))?;
    file.lock()?;
    let mut text = String::new();
    file.read_to_string(&mut text)?;
    let (mut label, mut next) = match text.trim().split_once(' ') {
        Some((label, next)) => (label.to_owned(), next.parse::<u16>().map_err(io::Error::other)?),
        None => (new_label(), 1),
    };
    let mut names = Vec::new();
    for _ in 0..count {
        names.push(Address::numbered(&label, next));
        (label, next) = match next.checked_add(1) {
            Some(next) => (label, next),
            None => (new_label(), 1),
        };
    }
    file.rewind()?;
    file.set_len(0)?;
    write!(file, "{label} {next}")?;
    Ok(names)
}

/// Writes the first names of a new run.
pub(crate) fn begin_names(run: &Path) -> io::Result<()> {
    std::fs::write(run.join(NAMES), "client 1")
}

/// A label that is not in use: the folder may be one of several of the same run, on several machines.
fn new_label() -> String {
    let mut number = random();
    let mut letter = || {
        let place = u8::try_from(number % 26).expect("less than 26");
        number /= 26;
        char::from(b'a' + place)
    };
    format!("client-{}", (0..7).map(|_| letter()).collect::<String>())
}
