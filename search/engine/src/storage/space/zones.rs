//! The [zone](crate::model::zone) of a system that states a drift: one more word of a state.
//!
//! Whether time allows an event is read from the zone, before its handler runs. Steps with the same effect on timers share a
//! [`Timing`], and the zone after each timing is cached.

use std::hash::Hash;
use std::sync::Arc;

use ahash::AHashMap;
use framework::model::{Local, Stimulus};
use framework::order;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::{ComponentId, EventId, LocalId, OwnEvent, Space};
use crate::model::zone::{Guard, Timing, Zone};

/// Values, numbered in the order in which they first occur.
struct Interned<T> {
    values: Vec<Arc<T>>,
    numbers: AHashMap<Arc<T>, u32>,
}

impl<T: Eq + Hash> Interned<T> {
    fn new() -> Self {
        Self { values: Vec::new(), numbers: AHashMap::new() }
    }

    fn number(&mut self, value: Arc<T>) -> u32 {
        *self.numbers.entry(Arc::clone(&value)).or_insert_with(|| {
            self.values.push(value);
            u32::try_from(self.values.len() - 1).expect("fewer than 2^32 values")
        })
    }
}

/// The zones of a search.
pub(super) struct Zones {
    zones: Interned<Zone>,
    hashes: Vec<u64>,
    timings: Interned<Timing>,
    /// The timing of each known step that has one.
    steps: AHashMap<(usize, LocalId, EventId), u32>,
    /// By zone and timing.
    after: AHashMap<(u32, u32), u32>,
    /// Whether a state is dropped when a visited one [covers](Space::covering) it.
    subsumes: bool,
    /// A hash of all zones and steps, in order.
    digest: u64,
    bytes: usize,
}

impl Zones {
    pub(super) fn new() -> Self {
        let (hashes, steps, after) = Default::default();
        let (zones, timings) = (Interned::new(), Interned::new());
        Self { zones, hashes, timings, steps, after, subsumes: false, digest: 0, bytes: 0 }
    }

    pub(super) fn intern(&mut self, zone: Arc<Zone>) -> u32 {
        let id = self.zones.number(Arc::clone(&zone));
        if id as usize == self.hashes.len() {
            let hash = xxh3_64(&zone.encode());
            self.hashes.push(hash);
            (self.digest, self.bytes) =
                (xxh3_64_with_seed(&hash.to_le_bytes(), self.digest), self.bytes + zone.bytes());
        }
        id
    }

    pub(super) fn digest(&self) -> u64 {
        self.digest
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes + self.timings.values.len() * 256 + self.steps.capacity() * 24 + self.after.capacity() * 12
    }
}

/// Tells whether the first of two states makes the second redundant.
pub(crate) type Covers<'a> = dyn Fn(&[ComponentId], &[ComponentId]) -> bool + Sync + 'a;

impl Space {
    /// Returns whether states have a zone.
    pub(crate) fn is_timed(&self) -> bool {
        self.zones.is_some()
    }

    /// Returns the place of the zone in a state.
    pub(super) fn zone_word(&self) -> usize {
        self.outbox_word(self.outboxes.len())
    }

    pub(super) fn zone(&self, ids: &[ComponentId]) -> Option<&Arc<Zone>> {
        Some(&self.zones.as_ref()?.zones.values[ids[self.zone_word()] as usize])
    }

    /// Returns whether the tables have the zone of a state.
    pub(crate) fn has_zone(&self, ids: &[ComponentId]) -> bool {
        self.zones.as_ref().is_none_or(|zones| (ids[self.zone_word()] as usize) < zones.hashes.len())
    }

    /// Lets a search drop the states that visited ones [cover](Self::covering). Its steps then no longer form a graph.
    pub(crate) fn subsume_zones(&mut self) {
        self.zones.iter_mut().for_each(|zones| zones.subsumes = true);
    }

    /// Returns the test whether a state differs from another only by a larger zone, if such states are dropped. Both have one hash.
    pub(crate) fn covering(&self) -> Option<Box<Covers<'_>>> {
        let (zones, word) =
            (&self.zones.as_ref().filter(|zones| zones.subsumes)?.zones.values, self.zone_word());
        Some(Box::new(move |a, b| {
            a[..word] == b[..word]
                && a[word + 1..] == b[word + 1..]
                && (a[word] == b[word] || zones[a[word] as usize].includes(&zones[b[word] as usize]))
        }))
    }

    /// Orders candidates, of `head` words and a state each, so that none is covered by a later one. Which of them are kept then does not
    /// depend on their hashes.
    pub(crate) fn order_by_zone(&self, candidates: &mut Vec<u32>, head: usize) {
        if let Some(zones) = self.zones.as_ref().filter(|zones| zones.subsumes) {
            let rank = |words: &[u32]| zones.zones.values[words[head + self.zone_word()] as usize].rank();
            let mut ranked = Vec::from_iter(
                candidates.chunks_exact(head + self.width()).map(|words| (rank(words), words)),
            );
            order::sort_by_key(&mut ranked, |(rank, _)| *rank);
            *candidates = ranked.into_iter().flat_map(|(_, words)| words).copied().collect();
        }
    }

    /// Returns the part of a state's hash that comes from its zone.
    #[inline]
    pub(super) fn zone_hash(&self, ids: &[ComponentId]) -> u64 {
        let zones = self.zones.as_ref().filter(|zones| !zones.subsumes);
        zones.map_or(0, |zones| zones.hashes[ids[self.zone_word()] as usize])
    }

    fn local_at(&self, node: usize, local: LocalId) -> &Local {
        &self.nodes[node].locals[local as usize].local
    }

    fn guard(&self, node: usize, local: LocalId, event: EventId) -> Guard {
        let input = match self.base_group(event) {
            from if from < self.own_group() => {
                let envelope = self.messages.envelope(from, node, event.bit());
                Some(Stimulus::Message { from: envelope.from, message: &envelope.message })
            }
            _ => match &self.nodes[node].own_events[event.bit()] {
                OwnEvent::Timer(timer) => Some(timer.into()),
                OwnEvent::Crash | OwnEvent::Restart => None,
            },
        };
        Guard::of(self.local_at(node, local), input)
    }

    /// Returns whether some timing allows an event in a state.
    #[inline]
    pub(super) fn is_timely(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        let guard = || self.guard(node, self.local_of(node, ids[node]), event);
        self.zone(ids).is_none_or(|zone| zone.obstacle(node, guard()).is_none())
    }

    /// Records the timing of a step between two locals. `ended` is [that](Local::ended) of its handler.
    pub(super) fn note_timing(
        &mut self,
        node: usize,
        (before, event, after): (LocalId, EventId, LocalId),
        ended: u64,
    ) {
        let timing = || Timing::of(node, self.guard(node, before, event), ended, self.local_at(node, after));
        if let Some(timing) = self.is_timed().then(timing).flatten()
            && let Some(zones) = &mut self.zones
        {
            zones.steps.insert((node, before, event), zones.timings.number(Arc::new(timing)));
            zones.digest = xxh3_64_with_seed(&ended.to_le_bytes(), zones.digest);
        }
    }

    fn timing(&self, node: usize, component: ComponentId, event: EventId) -> Option<(&Zones, u32)> {
        let zones = self.zones.as_deref()?;
        Some((zones, *zones.steps.get(&(node, self.local_of(node, component), event))?))
    }

    /// Returns whether a known step ends a lease or a wait. That makes it a step even if the component stays the same.
    pub(super) fn moves_deadline(&self, node: usize, component: ComponentId, event: EventId) -> bool {
        self.timing(node, component, event)
            .is_some_and(|(zones, id)| zones.timings.values[id as usize].ends_any())
    }

    /// Applies a step to the zone of a state. Returns `false` if it has to be [learned](Self::learn_zone) first.
    pub(super) fn advance_zone(&self, ids: &mut [ComponentId], node: usize, event: EventId) -> bool {
        let Some((zones, timing)) = self.timing(node, ids[node], event) else { return true };
        let word = &mut ids[self.zone_word()];
        zones.after.get(&(*word, timing)).map(|after| *word = *after).is_some()
    }

    /// Computes and caches the zone after a step.
    pub(super) fn learn_zone(&mut self, ids: &[ComponentId], node: usize, event: EventId) {
        let Some((_, timing)) = self.timing(node, ids[node], event) else { return };
        let before = ids[self.zone_word()];
        if let Some(zones) = self.zones.as_mut().filter(|zones| !zones.after.contains_key(&(before, timing)))
        {
            let after = zones.zones.values[before as usize].after(&zones.timings.values[timing as usize]);
            let after = zones.intern(Arc::new(after));
            zones.after.insert((before, timing), after);
        }
    }
}
