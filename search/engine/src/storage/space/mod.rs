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
mod events;
mod fairness;
mod faults;
mod hashes;
mod intern;
mod layouts;
mod memory;
mod messages;
mod monitors;
mod outboxes;
pub mod pile;
mod queues;
mod resolve;
mod states;
mod steps;
mod successors;
mod symmetry;
pub(crate) mod varied;
mod zones;

use std::sync::Arc;

use ahash::AHashMap;
use capacity::Losses;
use framework::Address;
use framework::model::CrashPoints;
use framework::sorted::SortedSet;
use framework::testing::Delivery;
use framework::testing::{EncodeError, Links, Local, PendingTimer};
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_64;

use crate::config::{Capacity, Config};
use crate::model::faults::{Faults, Used};
use crate::model::ignored::Ignored;
use crate::model::observe;
use crate::model::state::State;
use crate::model::unserialized::Unserialized;
pub(crate) use components::{
    ComponentId, Components, FaultyEvents, Layout, Source as MessageSource, Successor, count_ones, hash_in,
    row_start,
};
pub(crate) use events::EventId;
use events::{BIT_BITS, GROUPS_MAX, RESTART_BIT};
pub(crate) use fairness::Arrival;
use messages::Messages;
use monitors::{MonitorFault, MonitorTable};
use outboxes::Outboxes;
pub(crate) use queues::{Change, Enabled, Lookup};
pub(crate) use resolve::{Fault, FaultKind, Miss};
pub(crate) use states::StateRef;
pub(crate) use symmetry::Symmetry;
pub(crate) use zones::Covers;
use zones::Zones;

/// The most nodes a system may have: an event's number has 12 bits for the sender and what a crash interrupts.
pub const NODES_MAX: usize = 250;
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
        space.layouts = (0..space.len()).map(|node| space.make_layout(node)).collect();
        space.sources = (0..space.len()).map(|node| space.make_sources(node)).collect();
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
}

impl NodeSpace {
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
