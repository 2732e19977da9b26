//! The product representation of a system: a state is a vector of small numbers, one component per node.
//!
//! The **component** of a node consists of its fields, its timers and its durable state (together its *local*), and the
//! set of messages that it has sent. The network is the union of the sent sets, so the components of all nodes are the
//! whole state, and an event changes one of them. Locals, messages, timers and components are interned: each different
//! one exists once and has a number.
//!
//! Nothing here changes while a level is expanded: steps that are not known yet are collected, worked out together
//! (`resolve`), and taken afterwards. So expansion needs no locks, and numbers are assigned in an order that does not
//! depend on the number of threads.

mod audit;
mod capacity;
mod components;
pub(crate) mod crowding;
mod fairness;
mod messages;
mod monitors;
mod outboxes;
pub(crate) mod pile;
mod queues;
mod resolve;
mod steps;
mod successors;
mod symmetry;
pub(crate) mod varied;
mod zones;

use std::ops::ControlFlow;
use std::sync::Arc;

use ahash::AHashMap;
use capacity::Losses;
use components::LocalPart;
use framework::Address;
use framework::model::{self, CrashPoints, Environment, Input, enabled};
use framework::sorted::SortedSet;
use framework::testing::Delivery;
use framework::testing::{
    EncodeError, Envelope, Event, Interrupted, Links, Local, Locals, Payload, PendingTimer,
};
use hashbrown::HashTable;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::config::{Capacity, Config};
use crate::model::faults::{Faults, Used};
use crate::model::ignored::Ignored;
use crate::model::observe;
use crate::model::pool::Pool;
use crate::model::state::State;
use crate::model::unserialized::Unserialized;
pub(crate) use components::{
    ComponentId, Components, FaultyEvents, Layout, Source as MessageSource, Successor, count_ones, hash_in,
    row_start,
};
pub(crate) use fairness::Arrival;
use messages::Messages;
use monitors::{MonitorFault, MonitorTable};
use outboxes::Outboxes;
pub(crate) use queues::{Change, Enabled, Lookup};
pub(crate) use resolve::{Fault, FaultKind, Miss};
pub(crate) use symmetry::Symmetry;
pub(crate) use zones::Covers;
use zones::Zones;

/// The most nodes a system may have: an event's number has 12 bits for the sender and what a crash interrupts.
pub const NODES_MAX: usize = 250;

/// An event at some node, as a number: its group and the number of the message or the own event.
///
/// The groups of the first layer are the senders and, after them, the node's own events. If there are more layers, they
/// have the same groups again: the events of layer *p* + 1 are crashes in the handlers of those of the first, at their
/// [crash point](CrashPoints::point) *p*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "u32", into = "u32")]
pub(crate) struct EventId(u32);

const BIT_BITS: u32 = 20;

/// Files have a group's low 10 bits first, then its high 2 bits, which older checkpoints leave 0.
impl From<EventId> for u32 {
    fn from(EventId(id): EventId) -> Self {
        (id >> BIT_BITS) << 22 | (id >> 30) << BIT_BITS | id & ((1 << BIT_BITS) - 1)
    }
}

impl From<u32> for EventId {
    fn from(stored: u32) -> Self {
        Self((stored >> BIT_BITS) << 30 | (stored >> 22) << BIT_BITS | stored & ((1 << BIT_BITS) - 1))
    }
}

/// The number of known steps from which freeing the tables takes longer than waking a thread.
const LARGE_TABLES: u64 = 10_000;

/// The most groups of events.
const GROUPS_MAX: usize = 1 << (32 - BIT_BITS);

/// The bits of a node's own events that stand for a crash and for a restart, if there may be any.
const CRASH_BIT: usize = 0;
const RESTART_BIT: usize = 1;

impl EventId {
    #[inline]
    pub(crate) fn new(group: usize, bit: usize) -> Self {
        assert!(group < GROUPS_MAX && bit < 1 << BIT_BITS);
        #[expect(clippy::cast_possible_truncation, reason = "checked where groups and bits are made")]
        Self((group as u32) << BIT_BITS | bit as u32)
    }

    /// Returns the event so many bits further in the same group.
    #[inline]
    pub(crate) fn plus(self, bits: usize) -> Self {
        Self::new(self.group(), self.bit() + bits)
    }

    pub(crate) fn number(self) -> u32 {
        self.into()
    }

    #[inline]
    pub(crate) fn group(self) -> usize {
        (self.0 >> BIT_BITS) as usize
    }

    #[inline]
    pub(crate) fn bit(self) -> usize {
        (self.0 & ((1 << BIT_BITS) - 1)) as usize
    }
}

/// The number of a local among those of its node.
pub(crate) type LocalId = u32;

/// One local, with what the engine needs to know of it.
pub(crate) struct LocalEntry {
    pub(crate) local: Arc<Local>,
    pub(crate) bytes: Arc<[u8]>,
    /// The hash of its bytes: the same on every machine.
    pub(crate) hash: u64,
    /// The own events that may happen (timers, a crash or a restart), as event numbers' bits.
    pub(crate) own_events: Vec<u32>,
    /// The number of components that have it.
    pub(crate) components: u32,
    /// See [`observe::mark`].
    mark: u64,
}

/// The effect of an event on a local, if it has one; known for all components that share the local.
#[derive(Clone, Debug)]
pub(crate) enum Transition {
    Change { local: LocalId, sent: Arc<[(u16, u32)]> },
    Fault,
}

/// An event that comes from the node itself.
#[derive(Clone, Debug)]
enum OwnEvent {
    Crash,
    Restart,
    Timer(PendingTimer),
}

/// The rules for faults in a search.
pub(crate) struct FaultRules {
    /// The number of faults that may happen.
    pub(crate) budget: Used,
    settings: Faults,
    may_crash: Vec<bool>,
}

/// The part of a node's environment that is the same in all states. Masks apply the rest.
struct Switches {
    links: Links,
    timers_run: bool,
    may_crash: bool,
    may_restart: bool,
}

impl Environment for Switches {
    fn links(&self) -> Links {
        self.links
    }
    fn timers_run(&self) -> bool {
        self.timers_run
    }
    fn has_crash_left(&self) -> bool {
        self.may_crash
    }
    fn has_restart_left(&self) -> bool {
        self.may_restart
    }
}

/// The tables of one node.
pub(crate) struct NodeSpace {
    pub(crate) locals: Vec<LocalEntry>,
    by_bytes: HashTable<LocalId>,
    own_events: Vec<OwnEvent>,
    by_timer: AHashMap<PendingTimer, u32>,
    /// For each local the events that change nothing, whatever was sent before: the masks of a component's record.
    no_ops: Vec<u64>,
    /// The effects of other events on locals that several components have.
    transitions: AHashMap<(LocalId, EventId), Transition>,
    /// By group and bit of an event, the number of inputs on which its handler ran, and of those on which it had an
    /// effect.
    runs: Vec<Vec<(u64, u64)>>,
    /// The number of handler calls.
    calls: u64,
    /// The approximate bytes of the locals.
    local_bytes: usize,
    pub(crate) components: Components,
    /// Mixed into the hashes of components, so that two nodes with the same content have different hashes.
    salt: u64,
}

/// A system in product representation.
pub(crate) struct Space {
    pub(crate) addresses: Arc<[Address]>,
    pub(crate) delivery: Delivery,
    pub(crate) links: Links,
    /// For each node, if links consume messages; else empty.
    outboxes: Vec<Outboxes>,
    /// Whether the settings let messages through, by sender and receiver.
    connected: Vec<bool>,
    pub(crate) capacity: Option<Capacity>,
    losses: Losses,
    /// The most messages that one known step sends on one link that consumes them.
    pub(crate) longest_burst: usize,
    shares_budget: bool,
    /// `None` unless the system states a drift.
    zones: Option<Box<Zones>>,
    /// See [`State::coupling`].
    pub(crate) coupling: Option<&'static str>,
    /// A state of the system, if some node may [choose](framework::Context::choose).
    choosing: Option<State>,
    /// Whether a monitor has a history variable. Then an event that changes nothing else is a step, too.
    pub(crate) sees_all: bool,
    pub(crate) seeks_deadlocks: bool,
    /// A state of the system, if the search is [audited](crate::model::audit).
    audited: Option<State>,
    ignored: Ignored,
    /// `None` if nothing may crash or restart.
    pub(crate) faults: Option<FaultRules>,
    pub(crate) crash_points: CrashPoints,
    /// The layers of events: one, and one more for each crash point that some handler has had.
    pub(crate) layers: usize,
    /// Whether some handler may have changed nothing of a node but the order of its timers.
    pub(crate) reorders_timers: bool,
    monitors: Vec<MonitorTable>,
    /// The servers that are alike, if the search makes use of that.
    pub(crate) symmetry: Option<Box<Symmetry>>,
    /// Whether the monitors look at the steps of each node; empty without monitors.
    observed: Vec<bool>,
    pub(crate) nodes: Vec<NodeSpace>,
    pub(crate) messages: Messages,
    pub(crate) layouts: Vec<Layout>,
    /// The sources of the events that may happen at each node.
    pub(crate) sources: Vec<Vec<MessageSource>>,
    pub(crate) handler_calls: u64,
    /// The bytes of the locals of all these calls.
    pub(crate) handled_bytes: usize,
    pub(crate) memo_misses: u64,
    /// The problems of the handlers behind [`Transition::Fault`].
    problems: AHashMap<(usize, LocalId, EventId), (FaultKind, String)>,
    /// Handlers that were not run because they end the process: node, handler, problem.
    pub(crate) passed_over: SortedSet<(usize, String, String)>,
}

/// A problem of a system or a state that prevents a search.
#[derive(Debug)]
pub(crate) enum SpaceError {
    /// The system is past a limit of the engine.
    Limit(String),
    Encode(Address, EncodeError),
}

impl Space {
    /// Creates the tables for searches that start from states of one system.
    pub(crate) fn new(start: &State, settings: &Config) -> Result<Self, SpaceError> {
        let faults = &settings.faults;
        let addresses = Arc::clone(&start.addresses);
        if addresses.len() > NODES_MAX {
            return Err(SpaceError::Limit(format!(
                "the system has {} nodes, and a search takes at most {NODES_MAX}",
                addresses.len()
            )));
        }
        let rules = (!faults.is_off()).then(|| FaultRules {
            settings: faults.clone(),
            budget: faults.budget(),
            may_crash: addresses
                .iter()
                .zip(&start.locals)
                .map(|(address, local)| faults.may_crash(*address, local.node.as_ref()))
                .collect(),
        });
        let nodes = addresses
            .iter()
            .map(|address| NodeSpace {
                locals: Vec::new(),
                by_bytes: HashTable::new(),
                own_events: if rules.is_some() {
                    vec![OwnEvent::Crash, OwnEvent::Restart]
                } else {
                    Vec::new()
                },
                by_timer: AHashMap::new(),
                no_ops: Vec::new(),
                transitions: AHashMap::new(),
                runs: vec![Vec::new(); addresses.len() + 1],
                calls: 0,
                local_bytes: 0,
                components: Components::default(),
                salt: xxh3_64(address.to_string().as_bytes()),
            })
            .collect();
        let sees_all = observe::has_history(&settings.monitors);
        let mut space = Self {
            messages: Messages::new(addresses.len()),
            links: start.links(),
            outboxes: addresses.iter().filter(|_| start.links().consume()).map(|_| Outboxes::new()).collect(),
            connected: addresses
                .iter()
                .flat_map(|from| addresses.iter().map(|to| settings.delivery.may_deliver(*from, *to)))
                .collect(),
            capacity: settings.capacity,
            losses: Losses::default(),
            longest_burst: 0,
            shares_budget: start.shares_budget(),
            zones: start.zone.as_ref().map(|_| Box::new(Zones::new())),
            coupling: start.coupling().or(sees_all.then_some(observe::SEES_ALL)),
            sees_all,
            seeks_deadlocks: settings.stuck.is_some(),
            audited: crate::model::audit::is_on().then(|| start.clone()),
            choosing: start.locals.iter().any(|local| local.node.may_choose()).then(|| start.clone()),
            ignored: settings.ignored.clone(),
            layouts: Vec::new(),
            sources: Vec::new(),
            problems: AHashMap::new(),
            passed_over: SortedSet::new(),
            faults: rules,
            layers: 1,
            reorders_timers: false,
            crash_points: settings.crash_points,
            monitors: settings.monitors.iter().map(MonitorTable::new).collect(),
            symmetry: None,
            observed: if settings.monitors.is_empty() {
                Vec::new()
            } else {
                let observed = |worker| settings.monitors.iter().any(|monitor| monitor.observes(worker));
                start.locals.iter().map(|local| local.node.as_worker().is_some_and(observed)).collect()
            },
            addresses,
            delivery: settings.delivery.clone(),
            nodes,
            handler_calls: 0,
            handled_bytes: 0,
            memo_misses: 0,
        };
        space.layouts = space.make_layouts();
        space.sources = space.make_sources();
        Ok(space)
    }

    /// Returns the number of nodes.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.addresses.len()
    }

    /// Returns the number of words of a state: a component for each node, then the faults used if there may be any,
    /// then the outboxes and the zone if there are any, then what each monitor knows.
    pub(crate) fn width(&self) -> usize {
        self.monitors_start() + self.monitors.len()
    }

    /// Returns the group of a node's own events in event numbers: one past the senders.
    #[inline]
    fn own_group(&self) -> usize {
        self.len()
    }

    /// Returns the number of groups in a layer.
    fn groups(&self) -> usize {
        self.len() + 1
    }

    /// Returns an event's layer, and the event of the first layer that it is or interrupts.
    pub(crate) fn layer_of(&self, event: EventId) -> (usize, EventId) {
        let groups = self.groups();
        (event.group() / groups, EventId::new(event.group() % groups, event.bit()))
    }

    /// Returns the group of an event, of those of the first layer.
    pub(crate) fn base_group(&self, event: EventId) -> usize {
        event.group() % self.groups()
    }

    /// Returns the faults that an event uses, in the form that is added to [`Used`].
    #[inline]
    pub(crate) fn faults_of(&self, event: EventId) -> u32 {
        let group = event.group();
        if group < self.own_group() || self.faults.is_none() {
            0
        } else if group > self.own_group() {
            let is_restart = event.bit() == RESTART_BIT && self.base_group(event) == self.own_group();
            Used::CRASH + if is_restart { Used::RESTART } else { 0 }
        } else {
            match event.bit() {
                CRASH_BIT => Used::CRASH,
                RESTART_BIT => Used::RESTART,
                _ => 0,
            }
        }
    }

    /// Returns those of 64 events that the budgets still allow after the faults used in a state.
    #[inline]
    pub(crate) fn within_budget(&self, events: FaultyEvents, ids: &[ComponentId]) -> u64 {
        let Some(rules) = &self.faults else { return u64::MAX };
        let used = Used::from_word(ids[self.len()]);
        let (crash, restart) = (used.crash_left(rules.budget), used.restart_left(rules.budget));
        match events {
            FaultyEvents::None => u64::MAX,
            FaultyEvents::CrashAndRestart => {
                let spent = u64::from(!crash) << CRASH_BIT | u64::from(!restart) << RESTART_BIT;
                !spent
            }
            FaultyEvents::All | FaultyEvents::AllAndRestart if !crash => 0,
            FaultyEvents::All => u64::MAX,
            FaultyEvents::AllAndRestart => !(u64::from(!restart) << RESTART_BIT),
        }
    }

    /// Turns a state into the one after an event at a node. Returns `false` if the step has to be [learned](Self::learn_step) first.
    #[inline]
    pub(crate) fn advance(
        &self,
        ids: &mut [ComponentId],
        node: usize,
        event: EventId,
        successor: ComponentId,
    ) -> bool {
        let known = self.monitors.is_empty() || self.advance_monitors(ids, node, event, successor);
        let known = known && (self.outboxes.is_empty() || self.advance_outboxes(ids, node, event));
        let known = known && (self.zones.is_none() || self.advance_zone(ids, node, event));
        ids[node] = successor;
        if self.faults.is_some() {
            ids[self.len()] += self.faults_of(event);
        }
        known
    }

    /// Does the same for a search that keeps the messages itself, and has no zone.
    #[inline]
    pub(crate) fn advance_tuple(
        &self,
        ids: &mut [ComponentId],
        node: usize,
        event: EventId,
        successor: ComponentId,
    ) -> bool {
        let known = self.monitors.is_empty() || self.advance_monitors(ids, node, event, successor);
        ids[node] = successor;
        if self.faults.is_some() {
            ids[self.len()] += self.faults_of(event);
        }
        known
    }

    /// Computes what a step does to the outboxes, the zone and the monitors of a state.
    pub(crate) fn learn_step(
        &mut self,
        ids: &[ComponentId],
        node: usize,
        event: EventId,
        successor: ComponentId,
    ) -> Result<(), MonitorFault> {
        self.learn_outboxes(ids, node, event);
        self.learn_zone(ids, node, event);
        self.show_monitors(ids, node, event, successor)
    }

    /// Returns whether an event ends with a crash.
    pub(crate) fn crashes(&self, event: EventId) -> bool {
        self.faults_of(event) >= Used::CRASH
    }

    /// Returns whether an event of the first layer is a crash.
    pub(crate) fn is_crash(&self, event: EventId) -> bool {
        self.faults.is_some() && event == EventId::new(self.own_group(), CRASH_BIT)
    }

    /// Describes in words which faults may happen; empty if nothing may crash or restart.
    pub(crate) fn faults_text(&self) -> String {
        self.faults.as_ref().map_or_else(String::new, |rules| {
            let nodes = self.addresses.iter().zip(&rules.may_crash);
            let may: Vec<Address> = nodes.filter(|(_, may)| **may).map(|(address, _)| *address).collect();
            rules.settings.text(&may)
        })
    }

    /// Returns whether a node may crash, if crashes are left.
    pub(crate) fn may_crash(&self, node: usize) -> bool {
        self.faults.as_ref().is_some_and(|rules| rules.may_crash[node])
    }

    /// Returns the part of a state's hash that does not come from its components.
    #[inline]
    pub(crate) fn rest_hash(&self, ids: &[ComponentId]) -> u64 {
        let faults = if self.faults.is_some() { Used::from_word(ids[self.len()]).hash() } else { 0 };
        let rest =
            if self.outboxes.is_empty() { faults } else { faults.wrapping_add(self.outboxes_hash(ids)) };
        let rest = rest.wrapping_add(self.zone_hash(ids));
        if self.monitors.is_empty() { rest } else { rest.wrapping_add(self.monitors_hash(ids)) }
    }

    /// Returns the hash of a state: the sum of the hashes of its components, each salted with its node's address, and
    /// of the rest.
    #[inline]
    pub(crate) fn hash_of(&self, ids: &[ComponentId]) -> u64 {
        let mut sum = self.rest_hash(ids);
        for (i, node) in self.nodes.iter().enumerate() {
            sum = sum.wrapping_add(node.components.hash(ids[i]));
        }
        sum
    }

    /// Returns the hash of the nodes of a state. On links that consume messages, that leaves out those in flight.
    pub(crate) fn hash_of_nodes(&self, ids: &[ComponentId]) -> u64 {
        self.hash_of(ids).wrapping_sub(self.rest_hash(ids))
    }

    /// Returns [`hash_of`](Self::hash_of) as a function for many states.
    pub(crate) fn hasher(&self) -> impl Fn(&[ComponentId]) -> u64 {
        let hashes: Vec<&[u64]> = self.nodes.iter().map(|node| node.components.hashes()).collect();
        move |ids| {
            let nodes = ids.iter().zip(&hashes);
            nodes.fold(self.rest_hash(ids), |sum, (id, hashes)| sum.wrapping_add(hashes[*id as usize]))
        }
    }

    /// Returns the number of the node with this address; one past the last for an address that no node has.
    fn receiver(&self, address: Address) -> usize {
        self.addresses.iter().position(|a| *a == address).unwrap_or(self.len())
    }

    /// Returns the event that an event number stands for.
    pub(crate) fn event(&self, node: usize, event: EventId) -> Event {
        let address = self.addresses[node];
        let (layer, base) = self.layer_of(event);
        if let Some(before) = layer.checked_sub(1).map(|number| self.crash_points.point(number)) {
            let during = Some(Interrupted { event: Box::new(self.event(node, base)), before });
            return Event::Crash { node: address, during };
        }
        if event.group() == self.own_group() {
            return match &self.nodes[node].own_events[event.bit()] {
                OwnEvent::Crash => Event::Crash { node: address, during: None },
                OwnEvent::Restart => Event::Restart { node: address },
                OwnEvent::Timer(timer) => Event::Fire { node: address, timer: timer.clone() },
            };
        }
        Event::Deliver(self.messages.envelope(event.group(), node, event.bit()).clone())
    }

    /// Interns a state.
    pub(crate) fn intern(&mut self, state: &State) -> Result<Vec<ComponentId>, SpaceError> {
        state.time_refusal().map_or(Ok(()), |reason| Err(SpaceError::Limit(reason)))?;
        let mut parts = Vec::new();
        for i in 0..self.len() {
            let local = &state.locals[i];
            let bytes = local.encode().map_err(|error| SpaceError::Encode(self.addresses[i], error))?;
            let local = self.intern_local(i, local, &bytes);
            let sent: Vec<(u16, u32)> =
                state.in_flight(i).map(|(to, message)| self.intern_message(i, *to, message)).collect();
            parts.push((local, sent));
        }
        self.widen();
        let mut ids = vec![0; self.width()];
        if self.faults.is_some() {
            ids[self.len()] = u32::from(state.crashes_in_init()) * Used::CRASH;
        }
        if let Some((zones, zone)) = self.zones.as_mut().zip(state.zone.clone()) {
            let zone = zones.intern(zone);
            ids[self.zone_word()] = zone;
        }
        for (i, (local, mut sent)) in parts.into_iter().enumerate() {
            if self.links.consume() {
                ids[self.outbox_word(i)] = self.outbox_with(i, &std::mem::take(&mut sent));
            }
            ids[i] = self
                .intern_component(i, local, None, &sent)
                .expect("without a base there is always a component");
        }
        Ok(ids)
    }

    /// Returns the number of a local of node `i`.
    fn intern_local(&mut self, i: usize, local: &Arc<Local>, bytes: &[u8]) -> LocalId {
        let switches = Switches {
            links: self.links,
            timers_run: self.delivery.may_fire(self.addresses[i]),
            may_crash: self.may_crash(i),
            may_restart: self.faults.is_some(),
        };
        let node = &mut self.nodes[i];
        let hash = xxh3_64(bytes);
        let locals = &node.locals;
        if let Some(id) = node.by_bytes.find(hash, |id| locals[*id as usize].bytes[..] == *bytes) {
            return *id;
        }
        let is_enabled = |transition| enabled(local, transition, &switches).is_ok();
        let mut own_events: Vec<u32> = Vec::new();
        own_events.extend(is_enabled(model::Transition::Crash).then_some(CRASH_BIT as u32));
        own_events
            .extend(is_enabled(model::Transition::Handle(Input::Restart)).then_some(RESTART_BIT as u32));
        for timer in local.timers.fireable() {
            if is_enabled(model::Transition::Handle(timer.into())) {
                own_events.push(node.intern_timer(timer));
            }
        }
        let id = LocalId::try_from(node.locals.len()).expect("fewer than 2^32 locals");
        // The memory of a local cannot be measured; three times its bytes and the fixed parts is close.
        node.local_bytes += size_of::<LocalEntry>() + 240 + bytes.len() * 3;
        node.locals.push(LocalEntry {
            local: Arc::clone(local),
            bytes: bytes.into(),
            hash,
            own_events,
            components: 0,
            mark: observe::mark(local),
        });
        node.no_ops.resize(node.no_ops.len() + self.layouts[i].masks(), 0);
        let locals = &node.locals;
        node.by_bytes.insert_unique(hash, id, |id| locals[*id as usize].hash);
        id
    }

    /// Returns the number of a message of node `i`: its receiver and its place among those from `i` to it.
    fn intern_message(&mut self, i: usize, to: Address, message: &Payload) -> (u16, u32) {
        let receiver = self.receiver(to);
        let bit = self.messages.intern(
            i,
            receiver,
            || Envelope { from: self.addresses[i], to, message: message.clone() },
            to,
            message,
        );
        (u16::try_from(receiver).expect("at most 251 receivers"), bit)
    }

    /// Returns the number of the component of node `i` that has this local, and the sent set of `base` with `sent`
    /// added; `None` if that is `base` itself.
    fn intern_component(
        &mut self,
        i: usize,
        local: LocalId,
        base: Option<ComponentId>,
        sent: &[(u16, u32)],
    ) -> Option<ComponentId> {
        self.nodes[i].intern_component((i, &self.layouts[i], &self.messages), local, base, sent)
    }

    /// Returns the component of node `i` that has the same local and has sent nothing.
    pub(crate) fn bare(&mut self, i: usize, component: ComponentId) -> ComponentId {
        let bare = self.intern_component(i, self.local_of(i, component), None, &[]);
        let bare = bare.expect("without a base there is always a component");
        self.include_successor(i, bare);
        bare
    }

    /// Returns whether a state may dominate another. On duplicating links, that takes a local with two sets of sent messages.
    pub(crate) fn is_reducible(&self) -> bool {
        self.links.consume() || self.nodes.iter().any(|node| node.components.len() > node.locals.len())
    }

    /// Returns whether the tables have the component and the event of a step.
    pub(crate) fn has_step(&self, Miss { node, component, event }: Miss) -> bool {
        let (tables, (layer, base)) = (&self.nodes[node as usize], self.layer_of(event));
        let events = if base.group() == self.own_group() {
            tables.own_events.len()
        } else {
            self.messages.count(base.group(), node as usize)
        };
        (component as usize) < tables.components.len() && layer < self.layers && base.bit() < events
    }

    /// Returns the timers that may fire at a component of node `i`, and its crash or restart.
    pub(crate) fn own_events(&self, i: usize, component: ComponentId) -> impl Iterator<Item = EventId> {
        let bits = &self.nodes[i].locals[self.local_of(i, component) as usize].own_events;
        bits.iter().map(|bit| EventId::new(self.own_group(), *bit as usize))
    }

    /// Returns the event of a layer that is or interrupts an event of the first layer.
    #[inline]
    pub(crate) fn in_layer(&self, event: EventId, layer: usize) -> EventId {
        EventId::new(layer * self.groups() + event.group(), event.bit())
    }

    /// Returns whether the budgets of faults allow an event in a state.
    #[inline]
    pub(crate) fn allows(&self, ids: &[ComponentId], event: EventId) -> bool {
        let needed = match self.faults_of(event) {
            0 => return true,
            Used::CRASH => 1 << CRASH_BIT,
            Used::RESTART => 1 << RESTART_BIT,
            _ => 1 << CRASH_BIT | 1 << RESTART_BIT,
        };
        self.within_budget(FaultyEvents::CrashAndRestart, ids) & needed == needed
    }

    /// Returns a view of a state.
    pub(crate) fn state_ref<'a>(&'a self, ids: &'a [ComponentId]) -> StateRef<'a> {
        StateRef { space: self, ids }
    }

    /// Returns the local of a component.
    #[inline]
    pub(crate) fn local_of(&self, i: usize, component: ComponentId) -> LocalId {
        self.nodes[i].components.local(component)
    }

    /// Returns the content of that local.
    pub(crate) fn local(&self, i: usize, component: ComponentId) -> &Local {
        &self.nodes[i].locals[self.local_of(i, component) as usize].local
    }

    /// Returns the whole state, in the form that callers get, reached from `start` by `events`.
    pub(crate) fn to_state(&self, ids: &[ComponentId], start: &State, events: &[Event]) -> State {
        let locals = ids[..self.len()].iter().enumerate().map(|(i, component)| {
            Arc::clone(&self.nodes[i].locals[self.local_of(i, *component) as usize].local)
        });
        let sent = (0..self.len()).map(|i| {
            let mut sent = Vec::new();
            self.for_each_sent(i, ids, &mut |envelope| {
                sent.push((envelope.to, envelope.message.clone()));
                ControlFlow::Continue(())
            });
            sent
        });
        let mut state = start.assemble(locals.collect(), sent.collect(), events);
        state.zone = self.zone(ids).cloned();
        state
    }

    fn for_each_sent(
        &self,
        i: usize,
        ids: &[ComponentId],
        visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>,
    ) -> bool {
        if self.links.consume() {
            let mut messages = self.in_flight(ids, i).iter();
            return messages
                .any(|(to, bit)| visit(self.messages.envelope(i, (*to).into(), *bit as usize)).is_break());
        }
        let layout = &self.layouts[i];
        let record = self.nodes[i].components.record(layout, ids[i]);
        for receiver in 0..=self.len() {
            for (w, word) in record[layout.out(receiver)].iter().enumerate() {
                let mut bits = *word;
                while bits != 0 {
                    let bit = w * 64 + bits.trailing_zeros() as usize;
                    bits &= bits - 1;
                    if visit(self.messages.envelope(i, receiver, bit)).is_break() {
                        return true;
                    }
                }
            }
        }
        false
    }

    /// Returns a digest of the components and messages that are new since the last call, in the order of their numbers. `seen`
    /// remembers how many there were.
    pub(crate) fn digest_of_new(&self, seen: &mut Vec<usize>) -> u64 {
        let tables: Vec<&[u64]> =
            self.nodes.iter().map(|node| node.components.hashes()).chain(self.messages.hashes()).collect();
        seen.resize(tables.len(), 0);
        tables.iter().zip(seen).fold(
            self.sends_hashes().fold(0, u64::wrapping_add),
            |digest, (hashes, seen)| {
                let new = &hashes[std::mem::replace(seen, hashes.len())..];
                new.iter().fold(digest, |digest, hash| xxh3_64_with_seed(&hash.to_le_bytes(), digest))
            },
        )
    }

    /// Returns [what is not serialized](Unserialized) in the states so far. Skipped fields are looked for in a sample of the locals. A
    /// field may exist only in some variant, which usually shows in the length.
    pub(crate) fn unserialized(&self, start: &State) -> Unserialized {
        const LENGTHS_MAX: usize = 16;
        let mut found = Unserialized::of(start);
        for (from, node) in self.nodes.iter().enumerate() {
            let mut lengths = Vec::new();
            for (id, LocalEntry { local, bytes, .. }) in node.locals.iter().enumerate() {
                local.durable.iter().for_each(|durable| found.add_undecodable(durable));
                let is_new = lengths.len() < LENGTHS_MAX && !lengths.contains(&bytes.len());
                lengths.extend(is_new.then_some(bytes.len()));
                let is_sampled = is_new || id.is_power_of_two() || id + 1 == node.locals.len();
                if is_sampled && bytes.len() < GROWTH_BYTES {
                    found.add_local(local);
                }
            }
            for event in &node.own_events {
                if let OwnEvent::Timer(pending) = event {
                    found.add_payload(&pending.timer);
                }
            }
            let sent = (0..=self.len()).flat_map(|to| self.messages.between(from, to));
            sent.for_each(|envelope| found.add_payload(&envelope.message));
        }
        found
    }

    /// Frees the tables of the nodes, on all threads.
    pub(crate) fn free(self, pool: &Pool) {
        pool.map(self.memo_misses < LARGE_TABLES, self.nodes, drop);
    }

    /// Returns the approximate bytes in use.
    pub(crate) fn bytes(&self) -> u64 {
        let nodes: usize = self
            .nodes
            .iter()
            .map(|node| {
                node.local_bytes
                    + node.transitions.capacity() * 40
                    + node.no_ops.capacity() * 8
                    + node.components.bytes()
            })
            .sum();
        let images = self.symmetry.as_ref().map_or(0, |symmetry| symmetry.bytes());
        let zones = self.zones.as_ref().map_or(0, |zones| zones.bytes());
        (nodes + self.monitor_bytes() + self.outbox_bytes() + zones + images) as u64 + self.messages.bytes()
    }
}

impl NodeSpace {
    /// Does the work of [`Space::intern_component`].
    fn intern_component(
        &mut self,
        (i, layout, messages): (usize, &Layout, &Messages),
        local: LocalId,
        base: Option<ComponentId>,
        sent: &[(u16, u32)],
    ) -> Option<ComponentId> {
        let NodeSpace { locals, components, no_ops, salt, .. } = self;
        let entry = &mut locals[local as usize];
        let hash = entry.hash;
        let masks = layout.masks();
        let count = components.len();
        let component = components.intern(
            layout,
            LocalPart {
                id: local,
                timers: &entry.own_events,
                no_ops: &no_ops[local as usize * masks..(local as usize + 1) * masks],
            },
            base,
            sent,
            |sum| {
                let mut content = [0; 16];
                content[..8].copy_from_slice(&hash.to_le_bytes());
                content[8..].copy_from_slice(&sum.to_le_bytes());
                xxh3_64_with_seed(&content, *salt)
            },
            |receiver, bit| messages.hash(i, receiver, bit),
        );
        entry.components += u32::from(components.len() > count);
        component
    }

    /// Returns the number of a timer among the node's own events.
    fn intern_timer(&mut self, timer: &PendingTimer) -> u32 {
        let next = u32::try_from(self.own_events.len()).expect("fewer than 2^20 different timers");
        assert!(next < 1 << BIT_BITS, "fewer than 2^20 different timers");
        *self.by_timer.entry(timer.clone()).or_insert_with(|| {
            self.own_events.push(OwnEvent::Timer(timer.clone()));
            next
        })
    }

    /// Notes that a handler ran.
    fn note_run(&mut self, event: EventId, effective: bool) {
        let runs = &mut self.runs[event.group()];
        if runs.len() <= event.bit() {
            runs.resize(event.bit() + 1, (0, 0));
        }
        let run = &mut runs[event.bit()];
        run.0 += 1;
        run.1 += u64::from(effective);
    }

    /// Returns the events whose handlers ran, with the number of inputs and of those on which they had an effect.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (EventId, u64, u64)> {
        self.runs.iter().enumerate().flat_map(|(group, bits)| {
            let runs = bits.iter().enumerate().filter(|(_, (inputs, _))| *inputs > 0);
            runs.map(move |(bit, (inputs, effective))| (EventId::new(group, bit), *inputs, *effective))
        })
    }

    /// Returns the field that has grown out of proportion: `log has 10000 entries`.
    pub(crate) fn growth(&self) -> Option<String> {
        let largest = self.locals.iter().max_by_key(|entry| (entry.bytes.len(), entry.hash))?;
        growth(&largest.local, &largest.bytes)
    }
}

/// Returns the longest collection in a node, if the node is suspiciously large.
pub(crate) fn growth(local: &Local, bytes: &[u8]) -> Option<String> {
    if bytes.len() < GROWTH_BYTES {
        return None;
    }
    let (path, len) = local.node.value().longest_collection()?;
    Some(format!("{path} has {len} entries"))
}

/// The size of a local in bytes from which it is reported as growing.
pub(crate) const GROWTH_BYTES: usize = 4096;

/// A state in product representation, as predicates see it.
pub(crate) struct StateRef<'a> {
    space: &'a Space,
    ids: &'a [ComponentId],
}

impl Locals for StateRef<'_> {
    fn has_overdue_lease(&self) -> bool {
        self.space.zone(self.ids).is_some_and(|zone| zone.has_overdue_lease())
    }
    fn history_variable(&self, id: usize) -> Option<Vec<u8>> {
        self.space.history_variable(self.ids, id)
    }
    fn consumes_messages(&self) -> bool {
        self.space.links.consume()
    }
    fn len(&self) -> usize {
        self.space.len()
    }
    #[inline]
    fn address(&self, i: usize) -> Address {
        self.space.addresses[i]
    }
    #[inline(always)]
    fn local(&self, i: usize) -> &Local {
        &self.space.nodes[i].locals[self.space.local_of(i, self.ids[i]) as usize].local
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        for i in 0..self.space.len() {
            if self.space.for_each_sent(i, self.ids, visit) {
                return;
            }
        }
    }
}
