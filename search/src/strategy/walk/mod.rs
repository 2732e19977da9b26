//! Walks: executions that choose one event after the other, and the random search that consists of them.
//!
//! Long walks hardly ever meet a state twice, so nothing is cached: a [`walker`] owns its [`world`], changes it in place, and
//! [samples](sampler) its checks. The schedules are [`uniform`], [`fair`] and those of a guided search. Threads take walks in
//! blocks, whose results are added in order.

pub(crate) mod answers;
pub(crate) mod choices;
pub(crate) mod counts;
pub(crate) mod enabled;
pub(crate) mod fair;
pub(crate) mod plan;
pub(crate) mod random;
pub(crate) mod rules;
pub(crate) mod sampler;
pub(crate) mod survey;
pub(crate) mod table;
pub(crate) mod time;
pub(crate) mod uniform;
pub(crate) mod walked;
pub(crate) mod walker;
pub(crate) mod world;

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use supervisor::Progress;

use self::plan::{Plan, Way};
use self::walked::{End, Found, Sum, Walked};
use self::walker::Walker;
use crate::config::Config;
use crate::model::handler::Subject;
use crate::model::observe::Follower;
use crate::model::pool::{Pool, Running, not_returned};
use crate::model::state::State;
use crate::results::missed::{Missed, Obstacles};
use crate::results::{Budget, Coverage, Results, Stats, Trace, Verdict};
use crate::settings::Settings;
use crate::storage::space::{FaultKind, growth};
use crate::strategy::engine::actions::ActionUse;
use crate::strategy::engine::{
    VACUITY_STATES, at_once, default_threads, explained, failed, ignored, reported,
};
use crate::strategy::properties::is_vacuous;

/// The number of probes in a block. It is fixed, because the sampling of checks begins anew in each.
const BLOCK: u64 = 32;

/// The memory that one thread of a random search may need.
const THREAD_BYTES: usize = 2 * table::BYTES_MAX;

/// The settings that only a random search has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RandomDfs {
    /// The seed. Probe `k` draws from a generator seeded with a mixture of it and `k`.
    pub seed: u64,
    /// The number of probes; without it some other budget has to end the search.
    pub probes: Option<u64>,
}

/// Searches by random probes from `start`, each to [`max_depth`](Settings::max_depth) (without one, for 1,000 events) or
/// until nothing can change any more. It reaches depths that no breadth-first search does, and proves nothing: without a
/// finding it ends with a spent budget.
///
/// Every event that changes something may be next. A message that has arrived before is less likely than one that has not:
/// duplicates and late messages are part of a probe, but it does not consist of them.
///
/// Checks are sampled, as in a [guided](fn@crate::guided) search. An event that changes nothing may count as a step, unless
/// the number of probes is given, they are at most 32 events long, or the search looks for stuck states.
///
/// The way of a probe depends only on the seed and its number. If several probes have a finding, the one with the least
/// number is reported. Prunes end a probe.
///
/// Source: DSLabs `Search.dfs` (its `RandomDFS`), with a seed.
pub fn random_dfs(start: &State, settings: &Settings, random: RandomDfs) -> Results {
    search(start, &Config::new(settings, std::slice::from_ref(start), &[]), random).0
}

/// Does the work of [`random_dfs`]. Also returns what became of the actions.
pub(crate) fn search(start: &State, settings: &Config, random: RandomDfs) -> (Results, Vec<ActionUse>) {
    let begun = Instant::now();
    let (plan, mut all) = match prepare(start, settings, random.seed) {
        Ok(prepared) => prepared,
        Err(results) => return (*results, Vec::new()),
    };
    if all.end.is_none() {
        all = Search::new(Arc::clone(&plan), THREAD_BYTES, begun).probe(all, random.probes);
    }
    let actions = ActionUse::of_walks(start, &all.tally.actions);
    (finish(&plan, all, begun), actions)
}

/// Makes the plan, and checks the state from which all probes start.
pub(crate) fn prepare(
    start: &State,
    settings: &Config,
    seed: u64,
) -> Result<(Arc<Plan>, Walked), Box<Results>> {
    plan::sizes(start).map_err(|error| failed(start, &error))?;
    start.time_refusal().map_or(Ok(()), |reason| Err(Box::new(Verdict::Refused { reason }.into())))?;
    let followers = settings.monitors.iter().map(|monitor| {
        Follower::at(monitor, start).map_err(|panic| {
            let predicate = monitor.name().to_owned();
            at_once(start, Verdict::PredicatePanicked { predicate, panic })
        })
    });
    let followers: Vec<Follower<'_>> = followers.collect::<Result<_, _>>()?;
    let plan = Plan::new(start, settings, seed, &followers).map_err(|error| failed(start, &error))?;
    let (way, running) = (Way::default(), Running::default());
    let mut walker = Walker::new(&plan, 0, &way, &running);
    let mut end = walker.check_start().err();
    if let Some(follower) = followers.iter().find(|follower| !follower.outcome.is_ok()) {
        let (invariant, outcome) = (follower.name().to_owned(), follower.outcome.clone());
        end = Some(walker.end(Verdict::Violated { invariant, outcome }));
    }
    let all = Walked { end, ..walker.into_walked() };
    Ok((plan, all))
}

/// The work of one thread, which makes a walker for each block that it takes.
pub(crate) type Work = dyn Fn(&Plan, &Way, &Running) + Send + Sync;

/// The search of all threads.
pub(crate) struct Search {
    pub(crate) plan: Arc<Plan>,
    pool: Pool,
    pub(crate) threads: usize,
    begun: Instant,
}

impl Search {
    /// Takes as many threads as fit into memory with `thread_bytes` each.
    pub(crate) fn new(plan: Arc<Plan>, thread_bytes: usize, begun: Instant) -> Self {
        let settings = &plan.settings;
        // With one thread, the fatal code is always the same, and nothing after it has run.
        let threads =
            if settings.supervision.thorough { 1 } else { settings.threads.unwrap_or_else(default_threads) };
        let fitting = usize::try_from(plan.max_memory / 4 * 3).unwrap_or(usize::MAX) / thread_bytes;
        let threads = threads.min(fitting).max(1);
        Self { pool: Pool::take(threads, settings.supervision), threads, begun, plan }
    }

    /// Takes the probes, and adds their results to those of the start.
    fn probe(mut self, start: Walked, probes: Option<u64>) -> Walked {
        if let Some(verdict) = interruption(&self.plan.settings, self.begun) {
            return Walked { end: Some(End::Verdict(verdict)), ..start };
        }
        let states_max = self.plan.settings.max_states.unwrap_or(u64::MAX);
        let sum = Arc::new(Mutex::new(Sum::new(start, states_max, probes.is_none())));
        let (next, own) = (AtomicU64::new(0), Arc::clone(&sum));
        let all_blocks = move |plan: &Plan, way: &Way, running: &Running| {
            loop {
                let block = next.fetch_add(1, Ordering::Relaxed);
                let range = probes_of(block, probes);
                if range.is_empty() || plan.blocks.load(Ordering::Relaxed) <= block {
                    break;
                }
                let walked = uniform::probes(
                    Walker::new(plan, block, way, running),
                    range,
                    states_max,
                    probes.is_some(),
                );
                lock(&own).take(block, walked, &plan.blocks);
            }
        };
        let mut end = self.watch(self.threads, &sum, Arc::new(all_blocks)).err();
        let cut = lock(&sum).cut;
        if let (None, Some(block)) = (&end, cut) {
            // Its last states were more than the budget allows.
            let (own, states) = (Arc::clone(&sum), lock(&sum).states_left());
            self.plan.blocks.store(u64::MAX, Ordering::Relaxed);
            let again = move |plan: &Plan, way: &Way, running: &Running| {
                let (walker, range) = (Walker::new(plan, block, way, running), probes_of(block, probes));
                let walked = uniform::probes(walker, range, states, probes.is_some());
                lock(&own).all.add(walked);
            };
            end = self.watch(1, &sum, Arc::new(again)).err();
        }
        let mut all = std::mem::take(&mut lock(&sum).all);
        all.end = all.end.or(end);
        all
    }

    /// Lets threads work, until they are done, the search is interrupted or a handler does not return.
    pub(crate) fn watch(&mut self, threads: usize, sum: &Mutex<Sum>, work: Arc<Work>) -> Result<(), End> {
        let ways: Vec<Arc<Way>> = (0..threads).map(|_| Arc::default()).collect();
        let tasks = ways.iter().map(|way| {
            let (plan, way, work) = (Arc::clone(&self.plan), Arc::clone(way), Arc::clone(&work));
            move |running: &Running| work(&plan, &way, running)
        });
        let (plan, begun) = (&self.plan, self.begun);
        let handler_time = plan.settings.handler_time;
        let mut interrupted = None;
        let done = self.pool.watch(tasks.collect(), handler_time, |moved| {
            if moved {
                report(plan, &lock(sum).all, plan.steps.load(Ordering::Relaxed), begun);
            }
            interrupted = interrupted.take().or_else(|| interruption(&plan.settings, begun));
            if interrupted.is_some() {
                plan.blocks.store(0, Ordering::Relaxed);
            }
        });
        done.map_err(|hung| {
            plan.blocks.store(0, Ordering::Relaxed);
            let events = lock(&ways[hung.task]).events();
            let is_last = |node: &_| events.last().is_some_and(|event| event.node() == *node);
            let local = plan.start.addresses().iter().position(is_last).map(|node| plan.start.local(node));
            End::Found(Box::new(Found::fault(
                &plan.start,
                events,
                FaultKind::Hung,
                not_returned(handler_time, local),
            )))
        })?;
        interrupted.map_or(Ok(()), |verdict| Err(End::Verdict(verdict)))
    }
}

/// Locks data that stays whole when a thread panics.
pub(crate) fn lock<T>(data: &Mutex<T>) -> MutexGuard<'_, T> {
    data.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the probes of a block; empty if there are not so many.
fn probes_of(block: u64, probes: Option<u64>) -> Range<u64> {
    let end = probes.unwrap_or(u64::MAX);
    let first = block.saturating_mul(BLOCK);
    first.min(end)..first.saturating_add(BLOCK).min(end)
}

/// Returns the verdict if a search has to end now.
pub(crate) fn interruption(settings: &Settings, begun: Instant) -> Option<Verdict> {
    if settings.cancel.is_canceled() {
        Some(Verdict::Canceled)
    } else if settings.max_time.is_some_and(|max| begun.elapsed() >= max) {
        Some(Verdict::BudgetSpent(Budget::Time))
    } else {
        None
    }
}

/// Reports the progress to the caller. `steps` includes those whose results are not added yet.
fn report(plan: &Plan, all: &Walked, steps: u64, begun: Instant) {
    let Walked { depth, probes, bytes, .. } = *all;
    let (settings, max_bytes, states) = (&plan.settings, plan.max_memory, all.states.max(steps));
    let elapsed = begun.elapsed();
    let progress = Progress { states, depth, probes, bytes, max_bytes, elapsed, ..Progress::default() };
    settings.supervision.progress(&progress);
    if let Some(callback) = &settings.progress {
        callback(&progress);
    }
}

/// Reports how the search ended.
pub(crate) fn finish(plan: &Plan, mut all: Walked, begun: Instant) -> Results {
    let (settings, start) = (&plan.settings, &plan.start);
    report(plan, &all, 0, begun);
    let coverage = reported(settings, || coverage(plan, &all));
    let (verdict, trace, state) = match all.end.take() {
        None => (Verdict::BudgetSpent(Budget::Probes), None, None),
        Some(End::Verdict(verdict)) => (verdict, None, None),
        Some(End::Found(found)) => {
            let Found { verdict, events, state } = *found;
            (verdict, Some(Trace { start: start.clone(), found_len: events.len(), events }), state)
        }
    };
    let missed = trace.is_none() && !settings.goals.is_empty();
    let missed = missed.then(|| Missed {
        goals: Vec::new(),
        obstacles: Obstacles::of(&all.tally, &settings.delivery, start, &coverage),
    });
    let (trace, verdict) = explained(trace, verdict, settings);
    let stats = Stats {
        states: all.states,
        generated: all.states - 1,
        depth: all.depth,
        probes: all.probes,
        // One number for all: a probe has no levels.
        digests: vec![all.digest],
        handler_calls: all.calls,
        memo_misses: all.calls,
        bytes: all.bytes,
        elapsed: begun.elapsed(),
        ..Stats::default()
    };
    Results { verdict, trace, goal_states: state.into_iter().collect(), missed, stats, coverage }
}

fn coverage(plan: &Plan, all: &Walked) -> Coverage {
    let Plan { settings, start, rules, .. } = plan;
    let vacuous = settings.invariants.iter().zip(&all.read).filter(|(invariant, read)| {
        let varies = |i: usize| all.varied[i];
        all.states >= VACUITY_STATES && is_vacuous(invariant, start, **read, varies)
    });
    let largest = start.addresses().iter().zip(&all.largest);
    let growth = largest.filter_map(|(address, largest)| {
        let Subject { local, bytes, .. } = largest.as_ref()?;
        Some(format!("{address}.{}", growth(local, bytes)?))
    });
    Coverage {
        commutation: "off because a random search takes any event".to_owned(),
        faults: if settings.faults.is_off() {
            String::new()
        } else {
            settings.faults.text(&rules.may_crash())
        },
        prunes: settings.pruned(&all.pruned),
        ignored_fields: ignored(start),
        growth: growth.collect(),
        passed_over: all.passed_over.iter().cloned().collect(),
        vacuous_invariants: vacuous.map(|(invariant, _)| invariant.name().to_owned()).collect(),
        ..all.tally.coverage(start)
    }
}
