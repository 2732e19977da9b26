//! Expands states on duplicating links, where the enabled events are an intersection of bit sets.
//!
//! Say that server1 has sent messages 0, 1 and 3 to server2. The component of server2 ignores message 0, and knows the successors for 1
//! and 2:
//!
//! ```text
//! message                  3 2 1 0
//! sent, in server1         1 0 1 1
//! ignored, in server2      0 0 0 1
//! enabled                  1 0 1 0
//! known, in server2        0 1 1 0
//! ```
//!
//! Message 1 has the first known bit, so its successor is the first of the component's row. Message 3 waits for its handler.

use std::ops::Range;

use super::{Block, Expander, Head, Output, Step, Waiting};
use crate::storage::prefetch::{prefetch, prefetch_all};
use crate::storage::space::{
    ComponentId, EventId, FaultyEvents, MessageSource, Miss, Space, Successor, count_ones, hash_in, row_start,
};
use crate::storage::visited::{Moved, StateIndex, state_index};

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

/// The state that is being expanded.
#[derive(Clone, Copy)]
struct Source<'a> {
    state: StateIndex,
    ids: &'a [ComponentId],
    moved: Moved,
}

/// The memory of a block's expansion.
struct Found<'a> {
    /// The steps that were found and not taken yet.
    known: Vec<Known>,
    /// The records of the current state's components.
    records: Vec<&'a [u64]>,
}

/// The tables of a node in the form that the inner loop needs.
pub(super) struct NodeTables<'a> {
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
    /// Expands a block of a system that is not coupled.
    pub(super) fn expand_by_masks(&self, tables: &[NodeTables<'_>], block: &Block<'_>, output: &mut Output) {
        let space = &self.engine.space;
        // In most searches a state consists of a few components only, and a step may lead to any other state.
        let is_plain = space.width() == space.len()
            && space.symmetry.is_none()
            && self.engine.settings.step_invariants.is_empty();
        match space.len() {
            3 if is_plain => self.expand_block::<3>(tables, block, output),
            4 if is_plain => self.expand_block::<4>(tables, block, output),
            5 if is_plain => self.expand_block::<5>(tables, block, output),
            6 if is_plain => self.expand_block::<6>(tables, block, output),
            _ => self.expand_block::<0>(tables, block, output),
        }
    }

    /// Expands some states of a shard. `N` is the number of their words if they consist of components only, and then the compiler
    /// knows it; else 0.
    fn expand_block<const N: usize>(
        &self,
        tables: &[NodeTables<'_>],
        block: &Block<'_>,
        output: &mut Output,
    ) {
        let states = &self.storage.shards[block.shard];
        let mut found = Found {
            known: Vec::with_capacity(KNOWN_MAX * 2),
            records: vec![<&[u64]>::default(); tables.len()],
        };

        for record in block.records.clone() {
            if record + AHEAD < block.records.end {
                let soon = states.components(record + AHEAD);
                for node in 0..tables.len() {
                    tables[node].prefetch(soon[node]);
                }
            }
            let moved = states.moved_in(block.part, record);
            if moved.node == Moved::SKIP {
                continue;
            }

            let state = state_index(block.shard, record);
            let known = found.known.len();
            self.find_steps::<N>(
                tables,
                Source { state, ids: states.components(record), moved },
                &mut found,
                output,
            );

            let still = found.known.len() == known
                || self.engine.space.faults.is_some()
                || self.engine.space.has_choices();
            if still && self.engine.settings.stuck.is_some() {
                output.still.push(state);
            }
            if found.known.len() >= KNOWN_MAX {
                self.take_steps::<N>(tables, &mut found.known, output);
            }
        }
        self.take_steps::<N>(tables, &mut found.known, output);
    }

    /// Takes the known steps that were found.
    fn take_steps<const N: usize>(
        &self,
        tables: &[NodeTables<'_>],
        known: &mut Vec<Known>,
        output: &mut Output,
    ) {
        for &Known { state, others, event, node, place } in known.iter() {
            let successor = tables[node as usize].rows[place as usize];
            let ids = self.storage.components(state);
            let node = node as usize;
            if N == 0 {
                self.reach(ids, Step { state, others, node, event, successor }, output);
            } else {
                let hash = others.wrapping_add(successor.hash);
                let head = Head { hash, predecessor: state, node, before: ids[node] };
                output.push_candidate(head, &ids[..N])[node] = successor.id;
            }
        }
        known.clear();
    }

    /// Finds every event that may change something at a state. `N` is as for [`expand_block`](Self::expand_block).
    fn find_steps<'a, const N: usize>(
        &self,
        tables: &[NodeTables<'a>],
        Source { state, ids, moved }: Source<'_>,
        Found { known: found, records }: &mut Found<'a>,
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
                        found.push(Known { state, others, event, node: i as u32, place: place as u32 });
                    });
                    for_each_bit(enabled & !known, |bit| {
                        let miss = Miss { node: i as u32, component: ids[i], event: source.first.plus(bit) };
                        output.waiting.push(Waiting { state, miss });
                    });
                }
            }
        }
    }
}

pub(super) fn tables(space: &Space) -> Vec<NodeTables<'_>> {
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
