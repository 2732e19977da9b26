//! Expansion: finds the successors of a block of states. It only reads the tables, so threads need no locks.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::storage::Storage;
use crate::storage::disk::DiskError;
use crate::storage::prefetch::{prefetch, prefetch_all};
use crate::storage::space::{
    ComponentId, EventId, FaultyEvents, MessageSource, Miss, Space, Successor, count_ones, hash_in, row_start,
};
use crate::storage::visited::{LevelPart, Moved, SHARDS, StateIndex, candidate, shard_of_hash, state_index};
use crate::strategy::engine::Engine;

/// Expands states of the frontier.
pub(super) struct Expander<'a> {
    pub(super) engine: &'a Engine<'a>,
    pub(super) storage: &'a Storage<'a>,
}

/// A step that has to be worked out before it can be taken.
pub(super) struct Waiting {
    pub(super) state: StateIndex,
    pub(super) miss: Miss,
}

/// A step whose successor is known.
#[derive(Clone, Copy)]
struct Known {
    /// The hash of the state without the component that changes.
    others: u64,
    state: StateIndex,
    event: EventId,
    node: u32,
    /// The place of the successor among those of its node.
    place: u32,
}

/// The known steps that are found before they are taken: meanwhile, their successors come into the cache.
const KNOWN_MAX: usize = 64;

/// The results of expanding one block.
pub(super) struct Output {
    /// The steps that were found and not taken yet.
    known: Vec<Known>,
    pub(super) reached: [Vec<u32>; SHARDS],
    /// The state that the current step leads to, if it has more than components or others stand for it.
    after: Vec<u32>,
    /// Memory for the hashes of its images.
    hashes: Vec<u64>,
    pub(super) waiting: Vec<Waiting>,
    /// Steps whose outboxes or monitors have to be computed before they can be taken.
    pub(super) observing: Vec<Waiting>,
    /// The states from which no step was known except perhaps a crash, if stuck states are looked for.
    pub(super) still: Vec<StateIndex>,
    pub(super) generated: u64,
    pub(super) violated_steps: Vec<ViolatedStep>,
    pub(super) predicate_panic: Option<((String, String), StateIndex, usize, EventId)>,
}

/// A step that violates a step invariant.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct ViolatedStep {
    pub(super) invariant: usize,
    pub(super) hash: u64,
    pub(super) state: StateIndex,
    pub(super) node: usize,
    pub(super) event: EventId,
}

impl Output {
    pub(super) fn new() -> Self {
        Self {
            known: Vec::with_capacity(KNOWN_MAX * 2),
            reached: [const { Vec::new() }; SHARDS],
            after: Vec::new(),
            hashes: Vec::new(),
            waiting: Vec::new(),
            observing: Vec::new(),
            still: Vec::new(),
            generated: 0,
            violated_steps: Vec::new(),
            predicate_panic: None,
        }
    }

    fn clear(&mut self) {
        self.reached.iter_mut().for_each(Vec::clear);
        self.waiting.clear();
        self.observing.clear();
        self.still.clear();
        self.generated = 0;
    }
}

/// The tables of a node in the form that the inner loop needs.
struct NodeTables<'a> {
    records: &'a [u64],
    stride: usize,
    known: Range<usize>,
    rows: &'a [Successor],
    /// Whether a monitor depends on the order of its steps and those of other nodes.
    observed: bool,
    /// The events that may happen at the node, and for each sender those that come from it.
    events: Vec<EventGroup<'a>>,
    by_sender: Vec<Vec<EventGroup<'a>>>,
}

/// The events of one group, with the places of their words in the records of the sender and of the node.
#[derive(Clone, Copy)]
struct EventGroup<'a> {
    sender: usize,
    set: usize,
    no_op: usize,
    /// One for each word.
    sources: &'a [MessageSource],
}

/// The number of states between the one that is expanded and the one whose components are brought into the cache.
const AHEAD: u32 = 4;

impl<'a> NodeTables<'a> {
    /// Brings a component into the cache.
    #[inline]
    fn prefetch(&self, id: ComponentId) {
        prefetch_all(self.record(id));
    }

    #[inline]
    fn record(&self, id: ComponentId) -> &'a [u64] {
        let start = id as usize * self.stride;
        &self.records[start..start + self.stride]
    }
}

impl Expander<'_> {
    pub(super) fn expand(
        &self,
        frontier: &[LevelPart],
        blocks: &[(usize, Range<u32>)],
        outputs: &mut [Output],
        small: bool,
    ) -> Result<(), DiskError> {
        let space = &self.engine.space;
        let tables = tables(space);
        // In most searches a state consists of a few components only, and a step may lead to any other state.
        let is_plain = space.width() == space.len()
            && space.symmetry.is_none()
            && self.engine.settings.step_invariants.is_empty();
        let expand_block = match space.len() {
            _ if space.coupling.is_some() => Self::expand_coupled,
            3 if is_plain => Self::expand_block::<3>,
            4 if is_plain => Self::expand_block::<4>,
            5 if is_plain => Self::expand_block::<5>,
            6 if is_plain => Self::expand_block::<6>,
            _ => Self::expand_block::<0>,
        };
        let expand = |(output, (shard, range)): (&mut Output, &(usize, Range<u32>))| {
            output.clear();
            if self.storage.peers.has(*shard) {
                self.storage.shards[*shard].load_frontier(&frontier[*shard], range.clone())?;
                if space.is_audited() {
                    range
                        .clone()
                        .for_each(|record| space.audit(self.storage.shards[*shard].components(record)));
                }
                expand_block(self, &tables, &frontier[*shard], (*shard, range.clone()), output);
            }
            Ok(())
        };
        self.engine.pool.try_each(small, outputs.iter_mut().zip(blocks), expand)
    }

    /// Expands some states of a shard. `N` is the number of their words if they consist of components only, and then the compiler
    /// knows it; else 0.
    fn expand_block<const N: usize>(
        &self,
        tables: &[NodeTables<'_>],
        part: &LevelPart,
        (shard, range): (usize, Range<u32>),
        output: &mut Output,
    ) {
        let states = &self.storage.shards[shard];
        let mut records = vec![<&[u64]>::default(); tables.len()];
        for record in range.clone() {
            if record + AHEAD < range.end {
                let soon = states.components(record + AHEAD);
                for node in 0..tables.len() {
                    tables[node].prefetch(soon[node]);
                }
            }
            let moved = states.moved_in(part, record);
            if moved.node == Moved::SKIP {
                continue;
            }
            let (ids, state) = (states.components(record), state_index(shard, record));
            let known = output.known.len();
            self.find_steps::<N>((tables, &mut records), ids, state, moved, output);
            let still = output.known.len() == known
                || self.engine.space.faults.is_some()
                || self.engine.space.has_choices();
            if still && self.engine.settings.stuck.is_some() {
                output.still.push(state);
            }
            if output.known.len() >= KNOWN_MAX {
                self.take_steps::<N>(tables, output);
            }
        }
        self.take_steps::<N>(tables, output);
    }

    /// Expands some states of a shard event by event, because the masks of components do not say which events are enabled.
    fn expand_coupled(
        &self,
        _: &[NodeTables<'_>],
        part: &LevelPart,
        (shard, range): (usize, Range<u32>),
        output: &mut Output,
    ) {
        let (space, states) = (&self.engine.space, &self.storage.shards[shard]);
        for record in range.filter(|record| states.moved_in(part, *record).node != Moved::SKIP) {
            let (ids, state) = (states.components(record), state_index(shard, record));
            let hash = space.hash_of(ids);
            space.for_each_step(ids, |node, event, successor| {
                let (components, component) = (&space.nodes[node].components, ids[node]);
                if let Some(id) = successor {
                    let others = hash.wrapping_sub(components.hash(component));
                    let successor = Successor { hash: components.hash(id), id };
                    self.reach(ids, (state, others), (node, event), successor, output);
                } else {
                    output
                        .waiting
                        .push(Waiting { state, miss: Miss { node: node as u32, component, event } });
                }
                true
            });
            output.still.extend(self.engine.settings.stuck.is_some().then_some(state));
        }
    }

    /// Takes the known steps that were found.
    fn take_steps<const N: usize>(&self, tables: &[NodeTables<'_>], output: &mut Output) {
        let known = std::mem::take(&mut output.known);
        for &Known { state, others, event, node, place } in &known {
            let successor = tables[node as usize].rows[place as usize];
            let ids = self.storage.components(state);
            let node = node as usize;
            if N == 0 {
                self.reach(ids, (state, others), (node, event), successor, output);
            } else {
                output.generated += 1;
                let hash = others.wrapping_add(successor.hash);
                push_candidate(
                    &mut output.reached,
                    (state, hash),
                    (node, ids[node], successor.id),
                    &ids[..N],
                );
            }
        }
        output.known = known;
        output.known.clear();
    }

    /// Finds every event that may change something at a state. `N` is as for [`expand_block`](Self::expand_block), and `records` is
    /// room for the records of the components.
    fn find_steps<'a, const N: usize>(
        &self,
        (tables, records): (&[NodeTables<'a>], &mut [&'a [u64]]),
        ids: &[ComponentId],
        state: StateIndex,
        moved: Moved,
        output: &mut Output,
    ) {
        let nodes = if N == 0 { tables.len() } else { N };
        let ids = if N == 0 { ids } else { &ids[..N] };
        let (tables, records) = (&tables[..nodes], &mut records[..nodes]);
        let space = &self.engine.space;
        let mut hash = if N == 0 { space.rest_hash(ids) } else { 0 };
        for node in 0..nodes {
            records[node] = tables[node].record(ids[node]);
            hash = hash.wrapping_add(hash_in(records[node]));
        }
        let (last_moved, before) = if self.engine.commutation {
            let last_moved = usize::from(moved.node);
            (last_moved, tables[last_moved].record(moved.before))
        } else {
            (0, <&[u64]>::default())
        };
        for (i, table) in tables.iter().enumerate() {
            let own = records[i];
            // Events that were possible at an earlier node before the last step are covered by the other order of the
            // two events. So only the messages that the last step sent there are tried.
            // A monitor sees the order of a client's step and any other, which may begin a command.
            let only_new = i < last_moved && !table.observed && !tables[last_moved].observed;
            let events = if only_new { &table.by_sender[last_moved] } else { &table.events };
            // The known events before `counted`, which is the place of a successor in the row.
            let (mut rank, mut counted) = (0, table.known.start);
            for group in events {
                let possible = &records[group.sender][group.set..][..group.sources.len()];
                let no_ops = &own[group.no_op..][..group.sources.len()];
                for w in 0..possible.len() {
                    let mut enabled = possible[w] & !no_ops[w];
                    if enabled == 0 {
                        continue;
                    }
                    let source = &group.sources[w];
                    if only_new {
                        enabled &= !before[source.set];
                    }
                    if source.faults != FaultyEvents::None {
                        enabled &= space.within_budget(source.faults, ids);
                    }
                    if enabled == 0 {
                        continue;
                    }
                    rank += count_ones(&own[counted..source.known]);
                    counted = source.known;
                    let known = own[source.known];
                    let others = hash.wrapping_sub(hash_in(own));
                    for_each_bit(enabled & known, |bit| {
                        let before = known & ((1 << bit) - 1);
                        let place = row_start(own) + rank + before.count_ones() as usize;
                        prefetch(&table.rows[place]);
                        let event = source.first.plus(bit);
                        output.known.push(Known {
                            state,
                            others,
                            event,
                            node: i as u32,
                            place: place as u32,
                        });
                    });
                    for_each_bit(enabled & !known, |bit| {
                        let miss = Miss { node: i as u32, component: ids[i], event: source.first.plus(bit) };
                        output.waiting.push(Waiting { state, miss });
                    });
                }
            }
        }
    }

    /// Notes a state that was reached. `others` is the hash of the state before it without the node that moved.
    #[inline]
    pub(super) fn reach(
        &self,
        ids: &[ComponentId],
        (state, others): (StateIndex, u64),
        (node, event): (usize, EventId),
        Successor { hash, id: successor }: Successor,
        output: &mut Output,
    ) {
        let before = ids[node];
        let mut hash = others.wrapping_add(hash);
        let Output { reached, after, observing, .. } = output;
        let mut ids_after = ids;
        let space = &self.engine.space;
        if ids.len() > space.len() || space.symmetry.is_some() {
            after.clear();
            after.extend_from_slice(ids);
            if !space.advance(after, node, event, successor) {
                let miss = Miss { node: node as u32, component: before, event };
                observing.push(Waiting { state, miss });
                return;
            }
            if successor == before && after == ids {
                return;
            }
            hash = hash.wrapping_sub(space.rest_hash(ids)).wrapping_add(space.rest_hash(after));
            ids_after = after;
        }
        output.generated += 1;
        if let Some(symmetry) = &space.symmetry {
            let representative = space.representative(symmetry, after, &mut output.hashes);
            let hash = representative.hash;
            let reached = &mut reached[shard_of_hash(hash)];
            reached.extend_from_slice(&[hash as u32, (hash >> 32) as u32, state, node as u32, before]);
            reached.extend_from_slice(after);
            space.push_image(symmetry, after, representative.permutation, reached);
            return;
        }
        push_candidate(reached, (state, hash), (node, before, successor), ids_after);
        if !self.engine.settings.step_invariants.is_empty()
            && !space.stutters(ids, node, event, Some(successor))
        {
            self.check_step(ids, (state, hash), (node, event), successor, output);
        }
    }

    fn check_step(
        &self,
        ids: &[ComponentId],
        (state, hash): (StateIndex, u64),
        (node, event): (usize, EventId),
        successor: ComponentId,
        output: &mut Output,
    ) {
        let properties = &self.engine.properties;
        let space = &self.engine.space;
        let finding = properties.with_evaluator(|evaluator| {
            evaluator.check_step(properties, space, ids, (node, event), successor)
        });
        match finding {
            None => {}
            Some(Ok(invariant)) => {
                output.violated_steps.push(ViolatedStep { invariant, hash, state, node, event });
            }
            Some(Err(panic)) => {
                output.predicate_panic.get_or_insert((panic, state, node, event));
            }
        }
    }
}

/// Notes a state that was reached from `state`, where a node had the component `before`. `ids` are its words, except for that node's.
#[inline(always)]
fn push_candidate(
    reached: &mut [Vec<u32>; SHARDS],
    (state, hash): (StateIndex, u64),
    (node, before, successor): (usize, ComponentId, ComponentId),
    ids: &[ComponentId],
) {
    let reached = &mut reached[shard_of_hash(hash)];
    let start = reached.len();
    let head = [hash as u32, (hash >> 32) as u32, state, node as u32, before];
    reached.extend_from_slice(&head);
    reached.extend_from_slice(ids);
    reached[start + candidate::HEAD + node] = successor;
}

fn tables(space: &Space) -> Vec<NodeTables<'_>> {
    (0..space.len())
        .map(|i| {
            let (layout, components) = (&space.layouts[i], &space.nodes[i].components);
            let groups = space.sources[i].chunk_by(|a, b| a.first.group() == b.first.group());
            let events: Vec<EventGroup<'_>> = groups
                .map(|sources| EventGroup {
                    sender: sources[0].sender,
                    set: sources[0].set,
                    no_op: sources[0].no_op,
                    sources,
                })
                .collect();
            let from = |sender: usize| {
                let groups = events.iter().filter(|group| space.base_group(group.sources[0].first) == sender);
                groups.copied().collect()
            };
            NodeTables {
                records: components.records(),
                stride: layout.stride,
                known: layout.all_known(),
                rows: components.rows(),
                observed: space.is_observed(i),
                by_sender: (0..space.len()).map(from).collect(),
                events,
            }
        })
        .collect()
}

#[inline]
fn for_each_bit(mut bits: u64, mut visit: impl FnMut(usize)) {
    while bits != 0 {
        visit(bits.trailing_zeros() as usize);
        bits &= bits - 1;
    }
}
