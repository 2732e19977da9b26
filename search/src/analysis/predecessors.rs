//! The steps between visited states, backwards, for analyses of a whole space.
//!
//! The predecessors of all states stand in one list, those of a state one after the other (compressed sparse rows, 4 bytes
//! a step). It is filled in two passes over the states, which read the steps from what the search remembers.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use framework::testing::Predicate;

use crate::config::Config;
use crate::settings::Settings;
use crate::storage::space::ComponentId;
use crate::storage::visited::{StateIndex, record_of, shard_of};
use crate::strategy::bfs::Bfs;
use crate::strategy::bfs::explored::Visit;
use crate::strategy::properties::{Changed, Finding, Properties, Role};

/// The reason for a missing answer.
#[derive(Debug)]
pub(crate) enum Problem {
    /// The number of missing bytes.
    Memory(u64),
    /// A predicate panicked: its name, and the message.
    Panicked(String, String),
}

impl From<Problem> for String {
    fn from(problem: Problem) -> Self {
        match problem {
            Problem::Memory(needed) => format!(
                "the steps between the states need {} MB more than the memory limit allows; give a higher limit, or a smaller \
                 system",
                needed.div_ceil(1_000_000)
            ),
            Problem::Panicked(predicate, text) => format!("the goal `{predicate}` panicked: {text}"),
        }
    }
}

/// Numbers the states of all shards from 0.
pub(crate) struct Numbers {
    first_of_shard: Vec<u32>,
    pub(crate) count: u32,
}

impl Numbers {
    /// Numbers them.
    ///
    /// # Errors
    ///
    /// There are too many.
    pub(crate) fn new(bfs: &Bfs<'_>) -> Result<Self, Problem> {
        let mut count = 0_u64;
        let mut first_of_shard = Vec::new();
        for shard in &bfs.storage.shards {
            first_of_shard.push(u32::try_from(count).map_err(|_| Problem::Memory(count * 4))?);
            count += u64::from(shard.len());
        }
        let count = u32::try_from(count).map_err(|_| Problem::Memory(count * 4))?;
        Ok(Self { first_of_shard, count })
    }

    pub(crate) fn of(&self, state: StateIndex) -> u32 {
        self.first_of_shard[shard_of(state)] + record_of(state)
    }
}

/// The target of a step.
pub(crate) enum Step {
    To(u32),
    /// A state that was not visited, or that was never worked out.
    Out,
    /// The state has no steps.
    None,
}

/// The predecessors of each state, by its number.
pub(crate) struct Predecessors {
    places: Vec<u32>,
    all: Vec<u32>,
}

impl Predecessors {
    /// Collects them, and shows each step to `note` once. `more` is the number of bytes that the analysis itself needs for a
    /// state. Steps that drop messages count only if `lossy`.
    pub(crate) fn of(
        bfs: &Bfs<'_>,
        numbers: &Numbers,
        more: u64,
        lossy: bool,
        note: impl Fn(u32, &Step) + Sync,
    ) -> Result<Self, Problem> {
        let room = bfs.engine.memory.room(bfs.engine.bytes(&bfs.storage.shards));
        let fits = |steps: u64| {
            let bytes = u64::from(numbers.count) * (4 + more) + steps * 4;
            if bytes <= room { Ok(()) } else { Err(Problem::Memory(bytes - room)) }
        };
        fits(0)?;
        let mut places: Vec<AtomicU32> = (0..=numbers.count).map(|_| AtomicU32::new(0)).collect();
        let steps = AtomicU64::new(0);
        for_each_step(bfs, numbers, lossy, |from, to| {
            if let Step::To(to) = to {
                places[to as usize].fetch_add(1, Ordering::Relaxed);
                steps.fetch_add(1, Ordering::Relaxed);
            }
            note(from, &to);
        });
        let steps = steps.into_inner();
        fits(steps)?;
        // Each place is first the end of its state's predecessors, and moves to their beginning as they are filled in.
        let mut end = 0_u64;
        for place in &mut places {
            end += u64::from(*place.get_mut());
            *place.get_mut() = u32::try_from(end).map_err(|_| Problem::Memory(steps * 4))?;
        }
        let all: Vec<AtomicU32> = (0..steps).map(|_| AtomicU32::new(0)).collect();
        for_each_step(bfs, numbers, lossy, |from, to| {
            if let Step::To(to) = to {
                let place = places[to as usize].fetch_sub(1, Ordering::Relaxed) - 1;
                all[place as usize].store(from, Ordering::Relaxed);
            }
        });
        let plain = |numbers: Vec<AtomicU32>| numbers.into_iter().map(AtomicU32::into_inner).collect();
        Ok(Self { places: plain(places), all: plain(all) })
    }

    /// Collects a list of states for each state, in order.
    pub(crate) fn of_rows(rows: impl Iterator<Item = impl Iterator<Item = u32>>) -> Self {
        let (mut places, mut all) = (vec![0], Vec::new());
        for row in rows {
            all.extend(row);
            places.push(u32::try_from(all.len()).expect("fewer than 2^32 steps"));
        }
        Self { places, all }
    }

    /// Returns the same steps in the other direction.
    pub(crate) fn reversed(&self) -> Self {
        let (mut places, mut all) = (vec![0; self.places.len()], vec![0; self.all.len()]);
        self.all.iter().for_each(|to| places[*to as usize] += 1);
        (1..places.len()).for_each(|state| places[state] += places[state - 1]);
        for from in (0..).take(places.len() - 1) {
            for to in self.of_state(from) {
                places[*to as usize] -= 1;
                all[places[*to as usize] as usize] = from;
            }
        }
        Self { places, all }
    }

    /// Returns those of one state, in no particular order.
    pub(crate) fn of_state(&self, state: u32) -> &[u32] {
        &self.all[self.places[state as usize] as usize..self.places[state as usize + 1] as usize]
    }
}

/// Calls `visit` with every state in which one of the predicates holds, on all threads.
pub(crate) fn for_each_where(
    bfs: &Bfs<'_>,
    predicates: &[Predicate],
    visit: impl Fn(Visit<'_>) + Sync,
) -> Result<(), Problem> {
    let space = &bfs.engine.space;
    let settings = Config::new(&Settings { goals: predicates.to_vec(), ..Settings::default() }, &[], &[]);
    let properties = Properties::new(&settings, space, &bfs.engine.starts[0]);
    let panics: Mutex<Vec<(u64, String, String)>> = Mutex::new(Vec::new());
    bfs.for_each_shard(
        || (),
        |(), shard| {
            properties.with_evaluator(|evaluator| {
                bfs.for_each_state_of(shard, |here| {
                    match evaluator.check(&properties, space, here.ids, Changed::Everything, Role::Reached) {
                        Some(Finding::Matches(_)) => visit(here),
                        Some(Finding::Panics(predicate, text)) => {
                            let panic = (space.hash_of(here.ids), predicate, text);
                            panics.lock().unwrap_or_else(PoisonError::into_inner).push(panic);
                        }
                        _ => {}
                    }
                });
            });
        },
    );
    let panics = panics.into_inner().unwrap_or_else(PoisonError::into_inner);
    panics.into_iter().min().map_or(Ok(()), |(_, predicate, text)| Err(Problem::Panicked(predicate, text)))
}

/// Calls `visit` with every step of every state, on all threads.
fn for_each_step(bfs: &Bfs<'_>, numbers: &Numbers, lossy: bool, visit: impl Fn(u32, Step) + Sync) {
    bfs.for_each_shard(Vec::new, |after: &mut Vec<ComponentId>, shard| {
        bfs.for_each_state_of(shard, |here| {
            let from = numbers.of(here.state);
            let mut steps = false;
            bfs.engine.space.for_each_step(here.ids, |node, event, successor| {
                if !lossy && bfs.engine.space.loses_messages(here.ids, node, event) {
                    return true;
                }
                steps = true;
                let to =
                    successor.and_then(|successor| bfs.state_after(here.ids, node, event, successor, after));
                visit(from, to.map_or(Step::Out, |to| Step::To(numbers.of(to))));
                true
            });
            if !steps {
                visit(from, Step::None);
            }
        });
    });
}
