//! Finds the states from which a goal state can be reached, along the steps between visited states.

use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Mutex, PoisonError};

use framework::testing::Predicate;

use super::SAMPLES;
use crate::analysis::predecessors::{Numbers, Predecessors, Step, for_each_where};
use crate::model::order;
use crate::storage::space::Miss;
use crate::storage::visited::{StateIndex, mix};
use crate::strategy::bfs::Bfs;

/// The state satisfies the goal.
const GOAL: u8 = 1;
/// Some event in it leads out of the visited states.
const OPEN: u8 = 2;
/// A goal state can be reached.
const FINISHES: u8 = 4;
/// An open state can be reached.
const MAYBE: u8 = 8;
/// No event is possible in it.
const AT_REST: u8 = 16;

/// The results of the analysis.
#[derive(Debug, Default)]
pub(super) struct Graph {
    pub(super) goal_states: u64,
    /// States from which something leads out of the visited ones, and those of them that are not known to finish.
    pub(super) open: u64,
    pub(super) open_unfinished: u64,
    /// States that may or may not finish.
    pub(super) unknown: u64,
    pub(super) traps: u64,
    pub(super) traps_at_rest: u64,
    pub(super) least_trap: Option<StateIndex>,
    /// Some of the open states, drawn by content, those first that are not known to finish.
    pub(super) samples: Vec<StateIndex>,
}

impl Graph {
    pub(super) fn of(bfs: &mut Bfs<'_>, goal: &Predicate) -> Result<Self, String> {
        work_out_interruptions(bfs)?;
        let bfs = &*bfs;
        let numbers = Numbers::new(bfs)?;
        let marks: Vec<AtomicU8> = (0..numbers.count).map(|_| AtomicU8::new(0)).collect();
        let mark = |state: u32, mark| {
            marks[state as usize].fetch_or(mark, Ordering::Relaxed);
        };
        for_each_where(bfs, std::slice::from_ref(goal), |here| mark(numbers.of(here.state), GOAL))?;
        // Each state has marks, and a place on the stack of a sweep.
        let predecessors = Predecessors::of(bfs, &numbers, 5, true, |from, step| match step {
            Step::To(_) => {}
            Step::Out => mark(from, OPEN),
            Step::None => mark(from, AT_REST),
        })?;
        let mut marks: Vec<u8> = marks.into_iter().map(AtomicU8::into_inner).collect();
        sweep(&predecessors, &mut marks, GOAL, FINISHES);
        sweep(&predecessors, &mut marks, OPEN, MAYBE);
        Ok(Self::summary(bfs, &numbers, &marks))
    }

    fn summary(bfs: &Bfs<'_>, numbers: &Numbers, marks: &[u8]) -> Self {
        let mut graph = Self::default();
        let mut least: Option<(u32, u64, StateIndex)> = None;
        let mut open: Vec<(bool, u64, StateIndex)> = Vec::new();
        for shard in 0..bfs.storage.shards.len() {
            bfs.for_each_state_of(shard, |visit| {
                let marks = marks[numbers.of(visit.state) as usize];
                graph.goal_states += u64::from(marks & GOAL != 0);
                let finishes = marks & FINISHES != 0;
                let hash = bfs.engine.space.hash_of(visit.ids);
                if marks & OPEN != 0 {
                    graph.open += 1;
                    graph.open_unfinished += u64::from(!finishes);
                    open.push((finishes, mix(hash), visit.state));
                    if open.len() == 16 * SAMPLES {
                        order::sort_by(&mut open, Ord::cmp);
                        open.truncate(SAMPLES);
                    }
                }
                if marks & (FINISHES | MAYBE) != 0 {
                    graph.unknown += u64::from(!finishes);
                    return;
                }
                graph.traps += 1;
                graph.traps_at_rest += u64::from(marks & AT_REST != 0);
                let trap = (visit.depth, hash, visit.state);
                if least.is_none_or(|least| trap < least) {
                    least = Some(trap);
                }
            });
        }
        order::sort_by(&mut open, Ord::cmp);
        open.truncate(SAMPLES);
        graph.samples = open.into_iter().map(|(.., state)| state).collect();
        graph.least_trap = least.map(|(.., state)| state);
        graph
    }
}

/// Works out crashes in handlers that the search has left open: either the handler ran before another one showed that
/// handlers can be interrupted at so many places, or no crash was left.
fn work_out_interruptions(bfs: &mut Bfs<'_>) -> Result<(), String> {
    if bfs.engine.space.layers == 1 {
        return Ok(());
    }
    let space = &bfs.engine.space;
    let misses: Mutex<Vec<Miss>> = Mutex::new(Vec::new());
    bfs.for_each_shard(Vec::new, |found: &mut Vec<Miss>, shard| {
        bfs.for_each_state_of(shard, |visit| {
            space.for_each_step(visit.ids, |node, event, successor| {
                let component = visit.ids[node];
                if successor.is_none() && space.interrupts_known_event(node, component, event) {
                    let node = u32::try_from(node).expect("at most 250 nodes");
                    found.push(Miss { node, component, event });
                }
                true
            });
        });
        found.sort_unstable();
        found.dedup();
        misses.lock().unwrap_or_else(PoisonError::into_inner).append(found);
    });
    let mut misses = misses.into_inner().unwrap_or_else(PoisonError::into_inner);
    misses.sort_unstable();
    misses.dedup();
    let handler_time = bfs.engine.settings.handler_time;
    let faults = bfs.engine.space.resolve(&misses, &mut bfs.engine.pool, handler_time);
    match faults.into_iter().next() {
        Some(fault) => Err(format!("a handler fails when a crash interrupts it: {}", fault.problem)),
        None => Ok(()),
    }
}

/// Marks with `reached` every state from which one marked with `from` can be reached.
fn sweep(predecessors: &Predecessors, marks: &mut [u8], from: u8, reached: u8) {
    let mut found: Vec<u32> = Vec::new();
    for (state, mark) in (0..).zip(marks.iter_mut()) {
        if *mark & from != 0 {
            *mark |= reached;
            found.push(state);
        }
    }
    while let Some(state) = found.pop() {
        for before in predecessors.of_state(state) {
            let mark = &mut marks[*before as usize];
            if *mark & reached == 0 {
                *mark |= reached;
                found.push(*before);
            }
        }
    }
}
