//! The knowledge of a search's monitors at a state, interned, and the effect of each step of a client on it.

use std::sync::Arc;

use ahash::AHashMap;
use framework::Address;
use framework::linearizability::{Monitor, MonitorStep};
use framework::testing::{ReadSet, View};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{ComponentId, EventId, LocalId, Space};
use crate::model::observe;
use crate::model::state::State;

/// The number of a residual among those of its monitor.
pub(super) type ResidualId = u32;

/// Marks all residuals in which the results cannot be explained any more.
const VIOLATED: ResidualId = ResidualId::MAX;

/// A monitor that cannot judge a step: its name, and the reason.
pub(crate) type MonitorFault = (String, String);

/// A step, as far as a monitor can distinguish it from others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Observation {
    node: usize,
    event: EventId,
    /// The locals before and after, if a client invokes, returns or crashes. Other steps can only begin a held command.
    locals: Option<(LocalId, LocalId)>,
}

/// One monitor with its residuals in all states, and with the steps that it has seen.
pub(super) struct MonitorTable {
    monitor: Monitor,
    residuals: Vec<Arc<[u8]>>,
    hashes: Vec<u64>,
    /// For each residual the clients whose commands it [holds back](observe).
    waiting: Vec<Vec<Address>>,
    by_bytes: AHashMap<Arc<[u8]>, ResidualId>,
    steps: AHashMap<(ResidualId, Observation), ResidualId>,
    bytes: usize,
}

impl MonitorTable {
    pub(super) fn new(monitor: &Monitor) -> Self {
        Self {
            monitor: monitor.clone(),
            residuals: Vec::new(),
            hashes: Vec::new(),
            waiting: Vec::new(),
            by_bytes: AHashMap::new(),
            steps: AHashMap::new(),
            bytes: 0,
        }
    }

    fn intern(&mut self, residual: Vec<u8>) -> ResidualId {
        if let Some(id) = self.by_bytes.get(&residual[..]) {
            return *id;
        }
        let id = ResidualId::try_from(self.residuals.len()).expect("fewer than 2^32 residuals");
        let residual: Arc<[u8]> = residual.into();
        self.bytes += residual.len() + 160;
        self.waiting.push(observe::waiting(&residual));
        self.hashes.push(xxh3_64_with_seed(&residual, 2));
        self.residuals.push(Arc::clone(&residual));
        self.by_bytes.insert(residual, id);
        id
    }

    fn hash(&self, id: ResidualId) -> u64 {
        self.hashes.get(id as usize).copied().unwrap_or(u64::from(VIOLATED))
    }

    fn after(&self, residual: ResidualId, seen: Observation) -> Option<ResidualId> {
        if residual == VIOLATED { Some(VIOLATED) } else { self.steps.get(&(residual, seen)).copied() }
    }
}

impl Space {
    /// Returns the place at which the words of the monitors begin in a state.
    pub(super) fn monitors_start(&self) -> usize {
        self.zone_word() + usize::from(self.is_timed())
    }

    /// Notes the knowledge of the monitors at a state from which a search starts.
    pub(crate) fn begin_monitors(
        &mut self,
        ids: &mut [ComponentId],
        start: &State,
    ) -> Result<(), MonitorFault> {
        let first = self.monitors_start();
        for (table, word) in self.monitors.iter_mut().zip(&mut ids[first..]) {
            let watch = observe::Follower::at(&table.monitor, start);
            let watch = watch.map_err(|reason| (table.monitor.name().to_owned(), reason))?;
            *word = if watch.outcome.is_ok() { table.intern(watch.residual.clone()) } else { VIOLATED };
        }
        Ok(())
    }

    /// Returns whether the tables have the residuals of a state.
    pub(crate) fn has_residuals(&self, ids: &[ComponentId]) -> bool {
        let mut residuals = self.monitors.iter().zip(&ids[self.monitors_start()..]);
        residuals.all(|(table, id)| *id == VIOLATED || (*id as usize) < table.residuals.len())
    }

    /// Returns the hashes of all residuals, in the order of their numbers.
    pub(crate) fn residual_hashes(&self) -> impl Iterator<Item = u64> {
        self.monitors.iter().flat_map(|table| table.hashes.iter().copied())
    }

    /// Returns whether a monitor looks at the steps of a node.
    pub(crate) fn is_observed(&self, node: usize) -> bool {
        self.observed.get(node) == Some(&true)
    }

    /// Returns the number of the first monitor that a state violates, or one that cannot judge it. Calls `note` with the name of each
    /// that has looked at the state, and with what it has read.
    #[inline]
    pub(crate) fn violated_monitor(
        &self,
        ids: &[ComponentId],
        note: impl Fn(&str, ReadSet),
    ) -> Option<Result<usize, MonitorFault>> {
        let residuals = ids.get(self.monitors_start()..)?;
        let violated = residuals.iter().position(|residual| *residual == VIOLATED).map(Ok);
        violated.or_else(|| self.sees_all.then(|| self.violated_history(ids, residuals, &note))?)
    }

    fn violated_history(
        &self,
        ids: &[ComponentId],
        residuals: &[ResidualId],
        note: &dyn Fn(&str, ReadSet),
    ) -> Option<Result<usize, MonitorFault>> {
        let state = self.state_ref(ids);
        self.monitors.iter().zip(residuals).enumerate().find_map(|(number, (table, id))| {
            let view = View::new(&state);
            let outcome = observe::check(&table.monitor, &table.residuals[*id as usize], &view);
            note(table.monitor.name(), view.read_set());
            match outcome {
                Ok(outcome) => (!outcome.is_ok()).then_some(Ok(number)),
                Err(reason) => Some(Err((table.monitor.name().to_owned(), reason))),
            }
        })
    }

    /// Returns the words of the monitors in a state. Those without a history variable count as violated, so no step changes them.
    pub(crate) fn histories(&self, ids: &[ComponentId]) -> Box<[ComponentId]> {
        let words = self.monitors.iter().zip(&ids[self.monitors_start()..]);
        words.map(|(table, word)| table.monitor.history().map_or(VIOLATED, |_| *word)).collect()
    }

    /// Returns a state with these [`histories`](Self::histories) and one given component. Its other words are arbitrary.
    pub(crate) fn with_histories(
        &self,
        (node, component): (usize, ComponentId),
        histories: &[ComponentId],
    ) -> Vec<ComponentId> {
        let mut ids = vec![0; self.monitors_start()];
        ids[node] = component;
        ids.extend_from_slice(histories);
        ids
    }

    /// Returns whether a step that leaves its local unchanged also leaves all monitors unchanged, if a history variable sees it. Returns
    /// `None` if one of them has to see the step first.
    #[inline]
    pub(crate) fn keeps_histories(&self, ids: &[ComponentId], node: usize, event: EventId) -> Option<bool> {
        if !self.sees_all {
            return Some(true);
        }
        let mut after = ids.to_vec();
        self.advance_monitors(&mut after, node, event, ids[node]).then(|| after == ids)
    }

    /// Returns the bytes of a history variable in a state, if a monitor has it.
    pub(super) fn history_variable(&self, ids: &[ComponentId], id: usize) -> Option<Vec<u8>> {
        let mut tables = self.monitors.iter().zip(&ids[self.monitors_start()..]);
        let (table, residual) =
            tables.find(|(table, _)| table.monitor.history().is_some_and(|it| it.id() == id))?;
        Some(observe::history_in(table.residuals.get(*residual as usize)?))
    }

    /// Returns the node whose message an event delivers, if a monitor looks at that node.
    pub(crate) fn observed_sender(&self, event: EventId) -> Option<usize> {
        Some(self.base_group(event)).filter(|sender| self.is_observed(*sender))
    }

    /// Returns whether a step may begin a command that a monitor holds back in a state.
    #[inline]
    pub(crate) fn may_begin_command(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        let waits = |client: usize| {
            let mut tables = self.monitors.iter().zip(&ids[self.monitors_start()..]);
            tables.any(|(table, id)| {
                table.waiting.get(*id as usize).is_some_and(|all| all.contains(&self.addresses[client]))
            })
        };
        !self.monitors.is_empty()
            && (self.is_observed(node) && waits(node) || self.observed_sender(event).is_some_and(waits))
    }

    fn observation(
        &self,
        ids: &[ComponentId],
        node: usize,
        event: EventId,
        successor: ComponentId,
    ) -> Option<Observation> {
        if self.sees_all {
            let locals = Some((self.local_of(node, ids[node]), self.local_of(node, successor)));
            return Some(Observation { node, event, locals });
        }
        let mark = |local: LocalId| self.nodes[node].locals[local as usize].mark;
        let locals =
            self.is_observed(node).then(|| (self.local_of(node, ids[node]), self.local_of(node, successor)));
        let locals = locals.filter(|(before, after)| mark(*before) != mark(*after) || self.crashes(event));
        (locals.is_some() || self.may_begin_command(ids, node, event)).then_some(Observation {
            node,
            event,
            locals,
        })
    }

    /// Advances the monitors by a step. Returns `false` if one of them has to see the step first.
    pub(super) fn advance_monitors(
        &self,
        ids: &mut [ComponentId],
        node: usize,
        event: EventId,
        successor: ComponentId,
    ) -> bool {
        let Some(seen) = self.observation(ids, node, event, successor) else { return true };
        let first = self.monitors_start();
        self.monitors.iter().zip(&mut ids[first..]).all(|(table, word)| match table.after(*word, seen) {
            Some(next) => {
                *word = next;
                true
            }
            None => false,
        })
    }

    /// Shows a step to the monitors that have not seen it.
    pub(super) fn show_monitors(
        &mut self,
        ids: &[ComponentId],
        node: usize,
        event: EventId,
        successor: ComponentId,
    ) -> Result<(), MonitorFault> {
        let Some(seen) = self.observation(ids, node, event, successor) else { return Ok(()) };
        let happened = self.event(node, event);
        let first = self.monitors_start();
        let (before, after) = (self.local_of(node, ids[node]), self.local_of(node, successor));
        let Self { monitors, nodes, addresses, .. } = self;
        let locals = &nodes[node].locals;
        let (before, after) = (&locals[before as usize].local, &locals[after as usize].local);
        for (table, word) in monitors.iter_mut().zip(&ids[first..]) {
            if table.after(*word, seen).is_some() {
                continue;
            }
            let residual = &table.residuals[*word as usize];
            let judged = observe::step(&table.monitor, residual, addresses[node], (before, &happened, after));
            let next = match judged {
                Err(reason) => return Err((table.monitor.name().to_owned(), reason)),
                Ok(None) => *word,
                Ok(Some(MonitorStep { residual, outcome })) if outcome.is_ok() => table.intern(residual),
                Ok(Some(_)) => VIOLATED,
            };
            table.steps.insert((*word, seen), next);
        }
        Ok(())
    }

    /// Returns the part of a state's hash that comes from its monitors.
    pub(super) fn monitors_hash(&self, ids: &[ComponentId]) -> u64 {
        let residuals = self.monitors.iter().zip(&ids[self.monitors_start()..]);
        residuals.fold(0, |sum, (table, residual)| {
            sum.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(table.hash(*residual))
        })
    }

    /// Returns the approximate bytes of the monitors.
    pub(super) fn monitor_bytes(&self) -> usize {
        self.monitors.iter().map(|table| table.bytes + table.steps.capacity() * 40).sum()
    }
}
