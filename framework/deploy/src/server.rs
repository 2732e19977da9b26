//! The process of one node: it handles what arrives, saves, and only then sends.
//!
//! For leases and waits, a batch of events happens at one moment, which is read after its inputs have arrived and before anything is
//! sent. Leases that are overdue at that moment expire first, new leases count from it, and a wait fires only if it was due by then.
//! The process may be paused anywhere in the batch: that only delays its messages, as the network may.

use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::io::{self, Read};
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, Sender, SyncSender};
use std::time::Duration;

use framework::Address;
use framework::testing::{EncodeError, HandlerFault, Lab, Local, Payload, Stimulus, Summary, guard};
use runner::{Action, Timers};

use crate::clock::{Clock, Moment};
use crate::desk::Desk;
use crate::disk::{self, Before, Disk, DiskError};
use crate::gateway::{Entrance, Gateway, Observer};
use crate::log::{LogError, Parts};
use crate::plan::{Plan, PlanError, deployed, random};
use crate::record::Event;
use crate::status::Status;
use crate::threads::spawn;
use crate::transport::{Caller, Faults, Inbox, Letter, Mail, Order, Receiver, Responder, Router, listen};
use crate::{exit, logging};

/// The reason why a node does not run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServerError {
    /// The plan is missing, or does not fit.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// The plan has no such node.
    #[error("the cluster has no node `{node}`; its nodes are {nodes}")]
    NoSuchNode {
        /// The node.
        node: Address,
        /// The names of its nodes.
        nodes: String,
    },
    /// Its port is taken, or its host is that of another machine.
    #[error("{node} cannot listen on {host}: {source}")]
    Listen {
        /// The node.
        node: Address,
        /// The host and port.
        host: String,
        /// The system's reason.
        source: io::Error,
    },
    /// Its disk cannot be used.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Something could not be saved, so nothing that depends on it was sent.
    #[error(
        "{0}; nothing was sent that depends on what could not be saved, and the next start continues from there"
    )]
    NotSaved(LogError),
    /// Its disk has lost some of what it had saved, as another node knows.
    #[error("{0}")]
    Forgot(String),
    /// A handler panicked, or made something that has no bytes.
    #[error("{0}")]
    Fault(HandlerFault),
    /// Its gateway does not start.
    #[error("{0}")]
    Gateway(String),
}

/// Runs a node of the cluster in a folder until [`Cluster::stop`](crate::Cluster::stop) or an error ends it. If `tied`, it also
/// ends with its standard input. The network begins with these faults. With a gateway, others can use the node, too.
/// Unless the program has its own `tracing` subscriber, events go to standard error.
///
/// # Errors
///
/// When the node cannot start, or cannot continue.
pub fn serve(
    lab: &dyn Lab,
    run: &Path,
    node: Address,
    tied: bool,
    network: &[Action],
    gateway: Option<&dyn Gateway>,
) -> Result<(), ServerError> {
    logging::install();
    // The lock outlives the node, so the reason is recorded before the folder is free.
    let (folder, mut lock) = (disk::folder(run, node), None);
    let ended = run_node(lab, run, node, tied, network, gateway, &mut lock);
    if lock.is_some() || disk::holder(&folder).is_none() {
        exit::record(
            &folder,
            &ended.as_ref().map_or_else(ToString::to_string, |()| exit::STOPPED.to_owned()),
        );
    }
    ended.inspect(|()| tracing::info!("{node} has stopped"))
}

fn run_node(
    lab: &dyn Lab,
    run: &Path,
    node: Address,
    tied: bool,
    network: &[Action],
    gateway: Option<&dyn Gateway>,
    lock: &mut Option<File>,
) -> Result<(), ServerError> {
    let plan = Plan::load(run)?;
    let (nodes, links) = deployed(lab, &plan.options)?;
    if links != plan.links {
        return Err(PlanError::OtherLinks { created: plan.links, now: links }.into());
    }
    plan.check_nodes(&nodes)?;
    let earlier = nodes.iter().take_while(|(address, _)| *address != node);
    let earlier: Vec<Local> = earlier.map(|(_, other)| Local::new(other.boxed())).collect();
    let made = nodes.into_iter().find(|(address, _)| *address == node);
    let (Some((_, made)), Some(host)) = (made, plan.nodes.get(&node)) else {
        let nodes = plan.nodes.keys().map(Address::to_string).collect::<Vec<_>>().join(", ");
        return Err(ServerError::NoSuchNode { node, nodes });
    };
    Plan::require_credentials(run, &[host], plan.peer_certificates.as_ref())?;
    let listener = TcpListener::bind(host.as_str()).map_err(|source| ServerError::Listen {
        node,
        host: host.clone(),
        source,
    })?;
    let folder = disk::folder(run, node);
    *lock = Some(disk::lock(node, &folder)?);
    exit::record(&folder, exit::KILLED);
    let (disk, before) = Disk::open(run, &plan, node).map_err(|error| match error {
        DiskError::RolledBack(why) => ServerError::Forgot(why),
        other => other.into(),
    })?;
    tracing::info!(start = disk.start(), process = std::process::id(), "{node} listens for peers on {host}");
    let (desk, faults) = (Arc::new(Desk::new()), Arc::<Faults>::default());
    let inbox: Arc<dyn Inbox> = Arc::<Desk>::clone(&desk);
    let receiver = Receiver { inbox, node: Arc::from(made.boxed()), faults: Arc::clone(&faults) };
    if !network.is_empty() {
        faults.act(network);
    }
    let caller = Caller::Node { address: node, life: disk.witness.life() };
    let responder = Responder::default();
    let router = Router::new(&plan, Some(node), caller, &receiver);
    let others = plan.nodes.keys().copied().collect();
    let observer = gateway.map(|gateway| {
        let (plan, start, clients) = (plan.clone(), disk.start(), router.clients().clone());
        let (desk, kind, faults) = (Arc::clone(&desk), Arc::clone(&receiver.node), Arc::clone(&faults));
        gateway.open(Entrance {
            plan,
            node,
            start,
            disk: folder,
            desk,
            kind,
            clients,
            faults,
            responder: Arc::clone(&responder),
        })
    });
    let observer = observer.transpose().map_err(ServerError::Gateway)?;
    listen(listener, node, plan, router.clients().clone(), receiver, Arc::clone(&disk.witness), responder);
    let to_itself = returning(disk.parts(), Arc::clone(&desk));
    if tied {
        end_with_input(Arc::clone(&desk));
    }
    let mut server = Server {
        own: node,
        nodes: others,
        local: Local::new(made),
        timers: Timers::new(node, 0),
        seed: random(),
        clock: Clock::new(),
        batch: Moment::default(),
        disk,
        router: Arc::new(router),
        faults,
        order: Order::new(links),
        events: Vec::new(),
        sent: Vec::new(),
        is_changed: false,
        sent_count: 0,
        sent_before_checkpoint: 0,
        to_itself,
        event_count: 0,
        asked: Vec::new(),
        observer,
    };
    server.keep_budgets(earlier);
    server.begin(before)?;
    desk.run(server, lab)
}

/// Ends the node when the process is gone that holds the other end of the standard input.
fn end_with_input(desk: Arc<Desk>) {
    spawn(move || {
        let mut unused = [0; 64];
        while matches!(io::stdin().read(&mut unused), Ok(1..)) {}
        desk.put(Mail::Stop);
        desk.rest();
    });
}

/// Returns a queue of messages of the node to itself. Each arrives when its large parts are saved, so that the node can persist them at
/// once.
fn returning(parts: Arc<Parts>, desk: Arc<Desk>) -> Sender<(Event, Payload)> {
    let (queue, sent) = mpsc::channel::<(Event, Payload)>();
    spawn(move || {
        for (event, message) in sent {
            let message = parts.save(&message).map(|()| message);
            desk.put(Mail::Own { event, message });
            desk.rest();
        }
    });
    queue
}

/// A node with its disk and its connections.
pub(crate) struct Server {
    own: Address,
    /// All nodes of the cluster. Any other sender is a client.
    nodes: BTreeSet<Address>,
    local: Local,
    timers: Timers,
    seed: u64,
    clock: Clock,
    /// The moment of this batch.
    batch: Moment,
    disk: Disk,
    router: Arc<Router>,
    faults: Arc<Faults>,
    order: Order,
    /// The events of this batch, and the messages that they sent.
    events: Vec<Event>,
    sent: Vec<(Address, Payload)>,
    /// Whether the node has persisted something in this batch.
    is_changed: bool,
    /// The number of messages since the start.
    sent_count: u64,
    sent_before_checkpoint: u64,
    to_itself: Sender<(Event, Payload)>,
    event_count: u64,
    /// The questions for its state that are not answered yet.
    asked: Vec<SyncSender<Status>>,
    observer: Option<Box<dyn Observer>>,
}

/// The decision whether the node continues.
pub(crate) enum Next {
    Goes,
    Ends,
}

impl Server {
    /// Keeps budgets without saving or exchanging counts: a node spends them only in its first start, and leaves a shared one to an
    /// `earlier` node of the system.
    fn keep_budgets(&mut self, earlier: Vec<Local>) {
        for action in self.local.actions().iter().filter(|action| action.limit().is_some()) {
            let is_taken = action.shared_budget().is_some()
                && earlier.iter().any(|other| other.action(action.value()).is_some());
            if is_taken || self.disk.start() > 1 {
                self.timers.retire(action.value());
            }
        }
    }

    /// Lets the node start, for the first time or again.
    fn begin(&mut self, before: Before) -> Result<(), ServerError> {
        self.batch = self.clock.moment();
        match before {
            Before::Never => self.handle(Event::Init, Stimulus::Init)?,
            Before::Persisted(durable) => {
                let made = self.local.node.boxed();
                self.local = Local::new_down(made);
                self.local.durable = durable.map(Payload::raw);
                self.handle(Event::Restart, Stimulus::Restart)?;
            }
        }
        self.commit()
    }

    /// Handles events and the timers that are due, saves what changed, and sends what was sent.
    pub(crate) fn work(&mut self, mail: Vec<Mail>) -> Result<Next, ServerError> {
        self.batch = self.clock.moment();
        while let Some(place) = self.timers.overdue_lease(&self.local.timers, self.batch.at) {
            self.fire_at(place)?;
        }
        for mail in mail {
            if let Next::Ends = self.take(mail)? {
                self.commit()?;
                self.disk.close().map_err(ServerError::NotSaved)?;
                return Ok(Next::Ends);
            }
        }
        self.fire()?;
        self.commit()?;
        if self.disk.needs_checkpoint() {
            self.checkpoint(self.disk.epoch() + 1)?;
        }
        Ok(Next::Goes)
    }

    /// Ends the batch, and enters an epoch.
    fn checkpoint(&mut self, epoch: u32) -> Result<(), ServerError> {
        self.commit()?;
        self.sent_before_checkpoint = self.sent_count;
        self.disk.checkpoint(epoch, self.local.clone(), self.sent_count).map_err(ServerError::NotSaved)
    }

    /// The time at which the next timer is due, since the start; now if a question waits for its [answer](Self::answer).
    pub(crate) fn due(&self) -> Duration {
        if !self.asked.is_empty() {
            return Duration::ZERO;
        }
        let next = self.timers.next().filter(|_| self.faults.may_fire(self.own));
        next.map_or(Duration::MAX, |(at, _)| Duration::from_nanos(at))
    }

    /// The time until something is [due](Self::due).
    pub(crate) fn patience(&self) -> Duration {
        self.due().saturating_sub(Duration::from_nanos(self.clock.now()))
    }

    /// Answers questions for the state of the node.
    pub(crate) fn answer(&mut self, lab: &dyn Lab) {
        for answer in std::mem::take(&mut self.asked) {
            let _nobody_waits = answer.try_send(self.status(lab));
        }
    }

    fn take(&mut self, mail: Mail) -> Result<Next, ServerError> {
        match mail {
            Mail::Message(Letter { from, start, number, saved, epoch, message, .. }) => {
                if !self.order.admits(from, self.own, start, number) {
                    return Ok(Next::Goes);
                }
                if epoch > self.disk.epoch() {
                    self.checkpoint(epoch)?;
                }
                let event = if self.nodes.contains(&from) && epoch == self.disk.epoch() {
                    Event::Deliver { from, start, number, saved }
                } else {
                    Event::Request { from, message: message.bytes().to_vec() }
                };
                self.handle(event, Stimulus::Message { from, message: &message })?;
            }
            Mail::Own { event, message } => {
                let message = message.map_err(|error| {
                    let node_type = self.local.node.type_name();
                    ServerError::Fault(HandlerFault::new(self.own, node_type, "send", error.to_string()))
                })?;
                let event = match event {
                    Event::Deliver { from, number, .. } if number <= self.sent_before_checkpoint => {
                        Event::Request { from, message: message.bytes().to_vec() }
                    }
                    event => event,
                };
                self.handle(event, Stimulus::Message { from: self.own, message: &message })?;
            }
            Mail::Ask(answer) => self.asked.push(answer),
            Mail::Act(actions) => {
                for action in &actions {
                    if let Action::ClockRate { node, rate } = action
                        && *node == self.own
                    {
                        self.timers.set_rate(self.clock.now(), *rate);
                    }
                }
                self.faults.act(&actions);
            }
            Mail::Forgot(why) => {
                self.disk.witness.condemn(&why).map_err(ServerError::NotSaved)?;
                return Err(ServerError::Forgot(why));
            }
            Mail::Stop => return Ok(Next::Ends),
        }
        Ok(Next::Goes)
    }

    /// Fires the timers that are due.
    fn fire(&mut self) -> Result<(), ServerError> {
        let now = self.clock.now();
        while let Some((at, place)) = self.timers.next()
            && let is_timed = self.local.timers.as_slice()[place].length.timed().is_some()
            && at <= if is_timed { self.batch.at } else { now }
            && self.faults.may_fire(self.own)
        {
            self.fire_at(place)?;
        }
        Ok(())
    }

    fn fire_at(&mut self, place: usize) -> Result<(), ServerError> {
        let timer = self.timers.fire(&self.local.timers, place);
        let action = self
            .local
            .actions()
            .iter()
            .position(|action| timer.is_action() && *action.value() == timer.timer);
        let place = action.map_or(place, |action| self.local.timers.timers().len() + action);
        let place = u32::try_from(place).expect("a node has fewer than four billion timers");
        self.handle(Event::Fire { place }, Stimulus::from(&timer))
    }

    /// Runs a handler, and keeps its effects for [`commit`](Self::commit).
    fn handle(&mut self, event: Event, stimulus: Stimulus<'_>) -> Result<(), ServerError> {
        self.events.push(event);
        self.event_count += 1;
        let (local, own) = (&mut self.local, self.own);
        let handled = guard::catch(|| {
            let handled = local.handle_unsaved(own, stimulus)?;
            // Only messages between nodes are streamed.
            for (_, message) in handled.sent.iter().filter(|(to, _)| !self.nodes.contains(to)) {
                message.encoded()?;
            }
            Ok(handled)
        });
        let problem = match handled {
            Ok(Ok(handled)) => {
                self.is_changed |= handled.persisted.is_some();
                self.sent.extend(handled.sent);
                self.timers.update_since(self.seed, &self.local, self.batch.at, self.clock.now());
                return self
                    .timers
                    .choose(self.seed, &self.local)
                    .map_or(Ok(()), |option| self.fire_at(option));
            }
            Ok(Err(error)) => EncodeError::to_string(&error),
            Err(panic) => format!("it panicked: {}", panic.text),
        };
        // The event belongs to the record, which shows what led to this; its effects do not.
        self.save()?;
        let node_type = self.local.node.type_name();
        Err(ServerError::Fault(HandlerFault::new(own, node_type, stimulus.handler(), problem)))
    }

    /// Saves what happened since the last time. However often the node has persisted its state, it is encoded once.
    fn save(&mut self) -> Result<(), ServerError> {
        let persisted = self.local.durable.as_ref().filter(|_| std::mem::take(&mut self.is_changed));
        let change = persisted.map(|durable| self.disk.change(durable)).transpose().map_err(|error| {
            let node_type = self.local.node.type_name();
            ServerError::Fault(HandlerFault::new(self.own, node_type, "persist", error.to_string()))
        })?;
        let events = std::mem::take(&mut self.events);
        self.disk.save(self.batch.wall, events, change.flatten()).map_err(ServerError::NotSaved)
    }

    /// Saves what happened since the last time, and then sends what was sent.
    fn commit(&mut self) -> Result<(), ServerError> {
        if self.events.is_empty() {
            return Ok(());
        }
        self.save()?;
        if let Some(observer) = &mut self.observer {
            observer.persisted(self.disk.state_len());
            observer.observe(self.local.node.as_ref());
        }
        let (from, start, saved) = (self.own, self.disk.start(), self.disk.saved());
        let first = self.sent_count + 1;
        self.sent_count += self.sent.len() as u64;
        let letters = (first..).zip(self.sent.drain(..)).filter_map(|(number, (to, message))| {
            if to == from {
                // The other end is gone when the process ends.
                let _ends = self.to_itself.send((Event::Deliver { from, start, number, saved }, message));
                return None;
            }
            Some(Letter { from, to, start, number, saved, epoch: self.disk.epoch(), message })
        });
        self.router.send(letters);
        Ok(())
    }

    fn status(&self, lab: &dyn Lab) -> Status {
        let node = self.local.node.as_ref();
        // A lab's own summary may use code that a student has not written yet.
        let Summary { fields, ready } = guard::catch(|| lab.summary(self.own, node))
            .or_else(|_| guard::catch(|| Summary::of_fields(node)))
            .unwrap_or_else(|_| Summary { fields: Vec::new(), ready: None });
        Status {
            node: self.own,
            process: std::process::id(),
            start: self.disk.start(),
            events: self.event_count,
            fields,
            ready,
            unreachable: self.router.unreachable(),
        }
    }
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server").field("own", &self.own).finish_non_exhaustive()
    }
}
