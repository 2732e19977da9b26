//! The random depth-first search: many *probes*, each a [walk](super::walk) from the start that draws its events from a [`Menu`].
//!
//! A probe never backtracks, and no visited set is kept. Threads take probes in numbered blocks, whose results are added in that
//! order, so the verdict does not depend on the number of threads.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use crate::config::Config;
use crate::model::pool::Running;
use crate::model::state::State;
use crate::results::{Budget, Results};
use crate::strategy::engine::actions::ActionUse;
use crate::strategy::walk::plan::{Plan, Way};
use crate::strategy::walk::random::Random;
use crate::strategy::walk::sampler::Care;
use crate::strategy::walk::uniform::Menu;
use crate::strategy::walk::walked::{End, Sum, Walked};
use crate::strategy::walk::walker::{Stop, Walker};
use crate::strategy::walk::{Search, finish, interruption, lock, prepare, table};

/// The number of probes in a block. It is fixed, because the sampling of checks begins anew in each.
const BLOCK: u64 = 32;

/// The memory that one thread of a random search may need.
const THREAD_BYTES: usize = 2 * table::BYTES_MAX;

/// The number of first steps of a search whose probes check everything. A small search thus samples nothing.
const CAREFUL_STEPS: u64 = 1_500;

/// Searches by random probes from `start`, each to [`max_depth`](crate::settings::Settings::max_depth) (without one, for 1,000 events) or
/// until nothing can change any more. It reaches depths that no breadth-first search does, and proves nothing: without a
/// finding it ends with a spent budget.
///
/// Every event that changes something may be next. A message that has arrived before is less likely than one that has not:
/// duplicates and late messages are part of a probe, but it does not consist of them.
///
/// Checks are sampled, as in a [guided](super::guided) search. An event that changes nothing may count as a step, unless
/// the number of probes is given, they are at most 32 events long, or the search looks for stuck states.
///
/// The way of a probe depends only on the seed and its number. If several probes have a finding, the one with the least
/// number is reported. Prunes end a probe. Also returns what became of the actions.
///
/// Source: DSLabs `Search.dfs` (its `RandomDFS`), with a seed.
pub fn search(start: &State, settings: &Config, seed: u64, probes: Option<u64>) -> (Results, Vec<ActionUse>) {
    let begun = Instant::now();
    let (plan, mut all) = match prepare(start, settings, seed) {
        Ok(prepared) => prepared,
        Err(results) => return (*results, Vec::new()),
    };

    all.end = all.end.or_else(|| interruption(settings, begun).map(End::Verdict));
    if all.end.is_none() {
        let search = Search::new(Arc::clone(&plan), THREAD_BYTES, begun);
        all = run_blocks(search, all, probes);
    }

    let actions = ActionUse::of_walks(start, &all.tally.actions);
    (finish(&plan, all, begun), actions)
}

/// Runs the probes on all threads, and adds their results to those of the start.
fn run_blocks(mut search: Search, start: Walked, probes: Option<u64>) -> Walked {
    let states_max = search.plan.settings.max_states.unwrap_or(u64::MAX);
    let sum = Arc::new(Mutex::new(Sum::new(start, states_max, probes.is_none())));

    let next_block = AtomicU64::new(0);
    let shared = Arc::clone(&sum);
    let take_blocks = move |plan: &Plan, way: &Way, running: &Running| {
        loop {
            let block = next_block.fetch_add(1, Ordering::Relaxed);
            let numbers = probes_of(block, probes);
            if numbers.is_empty() || plan.blocks.load(Ordering::Relaxed) <= block {
                break;
            }

            let walker = Walker::new(plan, block, way, running);
            let walked = run_block(walker, numbers, states_max, probes.is_some());
            lock(&shared).take(block, walked, &plan.blocks);
        }
    };
    let mut end = search.watch(search.threads, &sum, Arc::new(take_blocks)).err();

    // A block cannot know how many states the earlier ones spend. The one that overran the budget runs again, with what was left.
    let cut = lock(&sum).cut;
    if let (None, Some(block)) = (&end, cut) {
        let states_left = lock(&sum).states_left();
        let shared = Arc::clone(&sum);
        let repeat_block = move |plan: &Plan, way: &Way, running: &Running| {
            let walker = Walker::new(plan, block, way, running);
            let walked = run_block(walker, probes_of(block, probes), states_left, probes.is_some());
            lock(&shared).all.add(walked);
        };

        search.plan.blocks.store(u64::MAX, Ordering::Relaxed);
        end = search.watch(1, &sum, Arc::new(repeat_block)).err();
    }

    let mut all = std::mem::take(&mut lock(&sum).all);
    all.end = all.end.or(end);
    all
}

/// Returns the probes of a block; empty if there are not so many.
fn probes_of(block: u64, probes: Option<u64>) -> Range<u64> {
    let end = probes.unwrap_or(u64::MAX);
    let first = block.saturating_mul(BLOCK);
    first.min(end)..first.saturating_add(BLOCK).min(end)
}

/// Runs the probes of a block, until one has a finding or `states` states are spent.
///
/// If the user has limited the number of probes, none may spend its depth on events that change nothing.
fn run_block(walker: Walker<'_>, numbers: Range<u64>, states: u64, is_limited: bool) -> Walked {
    walker.run(&|walker| {
        let mut menu = Menu::default();
        for number in numbers.clone() {
            if walker.is_over() {
                break;
            }

            let is_early = numbers.start == 0 && walker.walked.states < CAREFUL_STEPS;
            walker.care = match (walker.sampler.is_careful() || is_early, is_limited) {
                (true, _) => Care::Full,
                (false, true) => Care::Exact,
                (false, false) => walker.plan.care,
            };
            walker.random = Random::of_probe(walker.plan.seed, number);
            walker.collect_garbage();
            walker.jump_to_start();

            if let Err(Stop::Search(end)) = probe(walker, &mut menu, states) {
                return Err(end);
            }

            walker.walked.probes += 1;
            walker.walked.bytes = walker.walked.bytes.max(walker.world.bytes());
        }
        Ok(())
    })
}

/// Walks until the probe is deep enough, or nothing can change any more.
fn probe(walker: &mut Walker<'_>, menu: &mut Menu, states: u64) -> Result<(), Stop> {
    walker.interrupt_inits(states)?;
    menu.fill(&walker.world, |_| true);

    while walker.depth() < walker.plan.deepest && !walker.is_over() {
        if let Some(budget) = spent_budget(walker, states) {
            walker.check_invariants()?;
            return Err(End::spent(budget).into());
        }
        if menu.step(walker)?.is_none() {
            break;
        }
    }

    Ok(walker.check_invariants()?)
}

/// Returns the budget that allows no further step, if there is one.
fn spent_budget(walker: &Walker<'_>, states: u64) -> Option<Budget> {
    if walker.walked.states >= states {
        Some(Budget::States)
    } else if walker.is_too_large() {
        Some(Budget::Memory)
    } else {
        None
    }
}
