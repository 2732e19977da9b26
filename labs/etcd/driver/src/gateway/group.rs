//! The way to the group: requests go to the leader as those of clients, and again until it answers.
//!
//! A server executes each command of a client once, and expects one at a time from each. So there are many clients, and each request
//! has one of them for itself. Their numbers grow across restarts of the server.
//!
//! The group keeps the last response to each client, in memory and in snapshots. A large one is evicted by a command without effect.

use std::sync::atomic::{AtomicU16, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{mem, slice};

use deploy::{Callers, Entrance};
use etcd_api::ApiError;
use etcd_raft::{AdminCommand, AdminReply, AdminRequest, AdminResponse, Configuration, Message};
use etcd_store::{AmoCommand, Caller, KvCommand, KvResponse};
use framework::Address;
use framework::testing::Payload;
use tokio::sync::{Semaphore, SemaphorePermit, oneshot, watch};
use tokio::task::{JoinSet, yield_now};
use tokio::time::timeout;
use tonic::Status;

use super::sizes::{may_answer_much, may_answer_values};
use super::view::View;

/// The number of requests of one gateway at a time. More of them wait.
const CLIENTS: u16 = 1000;

/// The time until a request is sent again, at first.
const RETRY: Duration = Duration::from_millis(100);

/// The longest time until a request is sent again.
const RETRY_MAX: Duration = Duration::from_millis(200);

/// The time until a request whose response may be large goes to the same server again in the same term, at first. The server would
/// answer each copy.
const RETRY_LARGE: Duration = Duration::from_secs(2);

/// The largest response that stays cached for an idle client.
const CACHED_MAX: usize = 1 << 10;

/// The time after which a request fails if no server has answered, as etcd has it.
pub(crate) const PATIENCE: Duration = Duration::from_secs(7);

/// The largest command, as etcd has it.
const REQUEST_MAX: usize = 3 << 19;

/// The group of servers, as clients see it.
pub(crate) struct Group {
    outbox: Arc<Outbox>,
    pub(crate) servers: Vec<Address>,
    /// The clients that have no request, the last ones first, so that few are in use.
    free: Mutex<Vec<Client>>,
    is_free: Semaphore,
    waiting: Arc<Waiting>,
    /// The server of this gateway, and its state.
    own: Address,
    views: watch::Receiver<View>,
    /// The number of the server that answered last, which is the leader unless there is a new one; 0 at first.
    leader: Arc<AtomicU16>,
    failed: AtomicU64,
    /// Whether reads go through the log, so that their responses are cached too.
    logs_reads: bool,
    admin: Address,
    /// Held during a request: one at a time.
    admin_sequence: tokio::sync::Mutex<u64>,
}

/// A request with its sender and its receiver.
type Sent = (Address, Address, Payload);

/// Requests on their way to the servers.
struct Outbox {
    callers: Callers,
    waiting: Mutex<Vec<Sent>>,
}

impl Outbox {
    fn waiting(&self) -> MutexGuard<'_, Vec<Sent>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a request of a client, together with those of all tasks that are ready now: a server handles them at once, and asks the
    /// others once for all of them.
    fn send(self: &Arc<Self>, client: Address, servers: &[Address], request: &Payload) {
        let mut waiting = self.waiting();
        let is_first = waiting.is_empty();
        waiting.extend(servers.iter().map(|server| (client, *server, request.clone())));
        if is_first {
            let outbox = Arc::clone(self);
            // In a task of its own, since that of the request may end before.
            tokio::spawn(async move {
                yield_now().await;
                let together = mem::take(&mut *outbox.waiting());
                outbox.callers.send(together);
            });
        }
    }
}

/// A client of the group.
struct Client {
    /// Its place in [`Waiting`].
    place: usize,
    name: Address,
    /// The number of its last command.
    sequence: u64,
    cached: Cached,
}

/// The response that the group keeps for a client.
#[derive(Clone, Copy, PartialEq)]
enum Cached {
    Small,
    /// It is large, or may be.
    Large,
    /// It went to an earlier process of this server, if there is one.
    Inherited,
}

impl Client {
    fn is_stale(&self, inherited: bool) -> bool {
        self.cached == Cached::Large || inherited && self.cached == Cached::Inherited
    }
}

/// The end of a request without a response, with the number of its command.
type End<R> = Mutex<Option<(u64, oneshot::Sender<R>)>>;

/// The ends of requests without a response, with the numbers of their commands.
#[derive(Default)]
struct Waiting {
    commands: Vec<End<KvResponse>>,
    admin: End<AdminResponse>,
}

impl Waiting {
    fn answer<R>(waiting: &End<R>, sequence: u64, response: impl FnOnce() -> R) {
        let mut waiting = waiting.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, end)) = waiting.take_if(|(expected, _)| *expected == sequence) {
            let _client_has_left = end.send(response());
        }
    }
}

impl Group {
    /// Connects to all servers.
    pub(crate) fn connect(entrance: Entrance, views: watch::Receiver<View>) -> Self {
        let own = entrance.node;
        let number = entrance.node.number().unwrap_or_default();
        let first = number.saturating_sub(1).saturating_mul(CLIENTS);
        let names: Vec<Address> =
            (1..=CLIENTS).map(|client| Address::numbered("gateway", first.saturating_add(client))).collect();
        let admin = Address::numbered("gateway-admin", number);
        let sequence = entrance.start << 40;
        let cached = if entrance.start > 1 { Cached::Inherited } else { Cached::Small };
        let clients =
            names.iter().enumerate().map(|(place, name)| Client { place, name: *name, sequence, cached });
        let logs_reads = entrance.plan.options.own("read-index") == Ok(false);
        let free = clients.rev().collect();
        let servers = entrance.plan.active();
        let waiting = Arc::new(Waiting {
            commands: names.iter().map(|_| Mutex::default()).collect(),
            admin: Mutex::default(),
        });
        let leader = Arc::<AtomicU16>::default();
        let (answered, answering) = (Arc::clone(&waiting), Arc::clone(&leader));
        let receive = move |from: Address, to: Address, message: &Payload| {
            let Some(message) = message.get::<Message>() else { return };
            answering.store(from.number().unwrap_or_default(), Ordering::Relaxed);
            match message {
                Message::Reply(reply) => {
                    let place = to.number().and_then(|number| number.checked_sub(first + 1));
                    if let Some(waiting) = place.and_then(|place| answered.commands.get(usize::from(place))) {
                        Waiting::answer(waiting, reply.sequence, || reply.response.clone());
                    }
                }
                Message::AdminReply(AdminReply { sequence, response }) => {
                    Waiting::answer(&answered.admin, *sequence, || response.clone());
                }
                _ => {}
            }
        };
        let callers = entrance.connect([names, vec![admin]].concat(), receive);
        Self {
            outbox: Arc::new(Outbox { callers, waiting: Mutex::default() }),
            servers,
            free: Mutex::new(free),
            is_free: Semaphore::new(CLIENTS.into()),
            waiting,
            own,
            views,
            leader,
            failed: AtomicU64::new(0),
            logs_reads,
            admin,
            admin_sequence: tokio::sync::Mutex::new(sequence),
        }
    }

    /// Has the group execute a command, once.
    ///
    /// # Errors
    ///
    /// When it is too large, or no server answers in time. Then it may still be executed.
    pub(crate) async fn execute(&self, command: KvCommand) -> Result<KvResponse, Status> {
        let client = self.client(Vec::pop).await.ok_or(ApiError::REQUEST_TOO_MANY_REQUESTS)?;
        self.execute_as(client, command).await
    }

    /// Returns the number of idle clients for which [`evict`](Self::evict) has something to do.
    pub(crate) fn stale(&self, inherited: bool) -> usize {
        self.free().iter().filter(|client| client.is_stale(inherited)).count()
    }

    /// Evicts the large response of one idle client, or with `inherited` also an unknown one. Returns whether it did.
    pub(crate) async fn evict(&self, inherited: bool) -> bool {
        let stale = |free: &mut Vec<Client>| {
            free.iter().rposition(|client| client.is_stale(inherited)).map(|place| free.remove(place))
        };
        let Some(client) = self.client(stale).await else { return false };
        self.execute_as(client, KvCommand::NO_OP).await.is_ok()
    }

    async fn execute_as(&self, mut client: Busy<'_>, command: KvCommand) -> Result<KvResponse, Status> {
        let is_cached = self.logs_reads || matches!(command, KvCommand::Update { .. });
        // Until the response is here: the caller may leave before.
        if is_cached && may_answer_values(&command) {
            client.cached = Cached::Large;
        }
        client.sequence += 1;
        let (name, sequence) = (client.name, client.sequence);
        let message = Message::Request(AmoCommand { client: name, sequence, command });
        let response =
            self.ask(name, message, &self.waiting.commands[client.place], sequence, PATIENCE).await?;
        if is_cached {
            client.cached = if response.size() > CACHED_MAX { Cached::Large } else { Cached::Small };
        }
        Ok(response)
    }

    /// Has the leader execute a command of an administrator.
    ///
    /// # Errors
    ///
    /// When no server answers in time. Then it may still be executed.
    pub(crate) async fn administrate(&self, command: AdminCommand) -> Result<AdminResponse, Status> {
        self.ask_as_admin(|sequence| Message::AdminRequest(AdminRequest { sequence, command })).await
    }

    /// As [`administrate`](Self::administrate), for a [proposal](etcd::members).
    pub(crate) async fn propose(&self, joint: Configuration) -> Result<AdminResponse, Status> {
        self.ask_as_admin(|sequence| Message::AdminReply(etcd::members::proposal(sequence, joint))).await
    }

    async fn ask_as_admin(&self, message: impl FnOnce(u64) -> Message) -> Result<AdminResponse, Status> {
        let mut sequence = self.admin_sequence.lock().await;
        *sequence += 1;
        self.ask(self.admin, message(*sequence), &self.waiting.admin, *sequence, PATIENCE).await
    }

    async fn ask<R>(
        &self,
        client: Address,
        message: Message,
        waiting: &End<R>,
        sequence: u64,
        patience: Duration,
    ) -> Result<R, Status> {
        // A piece of a backup may be larger than any request of a client.
        let is_own = matches!(&message, Message::Request(request) if matches!(request.command, KvCommand::Update { caller: Caller::Server, .. }));
        let is_large = matches!(&message, Message::Request(request) if may_answer_much(&request.command));
        let message = Payload::new(message);
        let message = message.map_err(|error| Status::internal(error.to_string()))?;
        if message.bytes().len() > REQUEST_MAX && !is_own {
            return Err(ApiError::REQUEST_TOO_LARGE.into());
        }
        let (end, mut response) = oneshot::channel();
        *waiting.lock().unwrap_or_else(PoisonError::into_inner) = Some((sequence, end));
        let (begun, mut wait) = (Instant::now(), RETRY);
        let mut leader = self.likely_leader();
        let mut copies = is_large.then(Copies::default);
        while begun.elapsed() < patience {
            let asked = leader.take();
            let servers = asked.as_ref().map_or(&self.servers[..], slice::from_ref);
            let due =
                copies.as_mut().map(|copies| copies.due(servers, self.views.borrow().term, begun.elapsed()));
            self.outbox.send(client, due.as_deref().unwrap_or(servers), &message);
            match timeout(wait, &mut response).await {
                Ok(response) => return response.map_err(|_| ApiError::STOPPED.into()),
                Err(_) => wait = RETRY_MAX.min(2 * wait),
            }
        }
        self.failed.fetch_add(1, Ordering::Relaxed);
        Err(ApiError::TIMEOUT.into())
    }

    /// Returns the number of commands without a response yet.
    pub(crate) fn pending(&self) -> usize {
        usize::from(CLIENTS) - self.is_free.available_permits()
    }

    /// Returns the number of commands that timed out.
    pub(crate) fn failed(&self) -> u64 {
        self.failed.load(Ordering::Relaxed)
    }

    /// Returns the server that is asked first.
    fn likely_leader(&self) -> Option<Address> {
        let answered = self.leader.load(Ordering::Relaxed);
        let leads = self.views.borrow().leads;
        leads.then_some(self.own).or_else(|| (answered != 0).then(|| Address::server(answered)))
    }

    fn free(&self) -> MutexGuard<'_, Vec<Client>> {
        self.free.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until a client is free, and lets `take` choose one.
    async fn client(&self, take: impl FnOnce(&mut Vec<Client>) -> Option<Client>) -> Option<Busy<'_>> {
        let permit = self.is_free.acquire().await.ok()?;
        let client = take(&mut self.free())?;
        Some(Busy { client: Some(client), group: self, _permit: permit })
    }

    /// Sends this gateway's own server a signal, which is known by its sender.
    pub(crate) fn signal(&self, signal: Address) {
        let any =
            Message::AdminRequest(AdminRequest { sequence: 0, command: AdminCommand::GetConfiguration });
        self.outbox.callers.send([(signal, self.own, Payload::late(any))]);
    }

    /// Asks the gateways of servers at the same time. Each answers within a few seconds, or not at all.
    pub(crate) fn question(&self, servers: &[Address], question: &[u8]) -> JoinSet<Option<Vec<u8>>> {
        let mut answers = JoinSet::new();
        for &server in servers {
            let (outbox, question) = (Arc::clone(&self.outbox), question.to_vec());
            answers.spawn_blocking(move || outbox.callers.question(server, question).ok());
        }
        answers
    }
}

/// The servers that have got a request whose response may be large.
#[derive(Default)]
struct Copies {
    asked: Vec<Address>,
    /// The term and the age of the request when the first of them was asked.
    term: u64,
    since: Duration,
}

impl Copies {
    /// Returns the servers that get the request now: each once, and again in a new term or after a wait that doubles.
    fn due(&mut self, servers: &[Address], term: u64, age: Duration) -> Vec<Address> {
        if term != self.term || age > RETRY_LARGE + 2 * self.since {
            *self = Self { asked: Vec::new(), term, since: age };
        }
        let due: Vec<Address> =
            servers.iter().copied().filter(|server| !self.asked.contains(server)).collect();
        self.asked.extend(&due);
        due
    }
}

/// A client with a request. It is free again when the request ends, also if its caller has left.
struct Busy<'a> {
    client: Option<Client>,
    group: &'a Group,
    _permit: SemaphorePermit<'a>,
}

impl std::ops::Deref for Busy<'_> {
    type Target = Client;

    fn deref(&self) -> &Client {
        self.client.as_ref().expect("it is there until the drop")
    }
}

impl std::ops::DerefMut for Busy<'_> {
    fn deref_mut(&mut self) -> &mut Client {
        self.client.as_mut().expect("it is there until the drop")
    }
}

impl Drop for Busy<'_> {
    fn drop(&mut self) {
        self.group.free().extend(self.client.take());
    }
}
