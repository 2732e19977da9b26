//! Walks: executions that choose one event after the other. The [random DFS](super::dfs) and the guided search consist of them.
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
pub mod random;
pub(crate) mod rules;
pub(crate) mod sampler;
pub(crate) mod survey;
pub(crate) mod table;
pub(crate) mod time;
pub(crate) mod uniform;
pub(crate) mod walked;
pub(crate) mod walker;
pub(crate) mod world;

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use host::supervisor::Progress;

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
use crate::strategy::engine::{
    VACUITY_STATES, at_once, default_threads, explained, failed, ignored, reported,
};
use crate::strategy::properties::is_vacuous;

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
