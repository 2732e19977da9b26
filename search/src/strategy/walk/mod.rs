//! Random depth-first search: probes that choose one event after the other until they get stuck or are deep enough.
//!
//! Long probes hardly ever meet the same state twice, so states are not kept: a probe owns its state and changes it in
//! place. Probes are independent of each other. Threads take them in blocks, and their results are added in order.

pub(crate) mod answers;
pub(crate) mod choices;
pub(crate) mod counts;
pub(crate) mod probe;
pub(crate) mod random;
pub(crate) mod rules;
pub(crate) mod survey;
pub(crate) mod tables;
pub(crate) mod walked;
pub(crate) mod world;

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use supervisor::Progress;

use self::answers::{Answers, Questions};
use self::counts::Counts;
use self::probe::{Plan, Walker, Way, begin, subjects, verdict};
use self::rules::Rules;
use self::tables::Tables;
use self::walked::{End, Found, Sum, Walked};
use crate::analysis::missed::report::{Missed, Obstacles};
use crate::model::handler::Subject;
use crate::model::observe::Follower;
use crate::model::state::State;
use crate::results::{Budget, Coverage, Results, Stats, Trace, Verdict};
use crate::settings::Settings;
use crate::storage::space::{FaultKind, growth};
use crate::strategy::engine::pool::{Pool, Running, not_returned};
use crate::strategy::engine::{
    VACUITY_STATES, at_once, default_threads, explained, failed, ignored, reported,
};
use crate::strategy::properties::{Role, is_vacuous};

/// The most probes of a block.
const BLOCK: u64 = 16;

/// The least number of blocks for each thread, so that no thread waits long for the others.
const BLOCKS_PER_THREAD: u64 = 8;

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
/// The way of a probe depends only on the seed and its number. If several probes have a finding, the one with the least
/// number is reported. Prunes end a probe.
///
/// Source: DSLabs `Search.dfs` (its `RandomDFS`), with a seed.
pub fn random_dfs(start: &State, settings: &Settings, random: RandomDfs) -> Results {
    let begun = Instant::now();
    let (plan, mut all) = match prepare(start, settings, random.seed) {
        Ok(prepared) => prepared,
        Err(results) => return *results,
    };
    if all.end.is_none() {
        all = Search::new(Arc::clone(&plan), random, begun).run(all);
    }
    finish(&plan, all, begun)
}

/// Makes the plan, and checks the state from which all probes start.
pub(crate) fn prepare(
    start: &State,
    settings: &Settings,
    seed: u64,
) -> Result<(Arc<Plan>, Walked), Box<Results>> {
    let nodes = subjects(start).map_err(|error| failed(start, &error))?;
    let followers = settings.monitors.iter().map(|monitor| {
        Follower::at(monitor, start).map_err(|panic| {
            let predicate = monitor.name().to_owned();
            at_once(start, Verdict::PredicatePanicked { predicate, panic })
        })
    });
    let followers: Vec<Follower<'_>> = followers.collect::<Result<_, _>>()?;
    let observes = |worker| settings.monitors.iter().any(|monitor| monitor.observes(worker));
    let observed = start.locals.iter().map(|local| local.node.as_worker().is_some_and(observes)).collect();

    let rules = Rules::new(start, settings);
    let residuals: Vec<_> = followers.iter().map(|follower| follower.residual.clone()).collect();
    let (mut tables, mut counts) = (Tables::new(nodes.len()), Counts::new(nodes.len()));
    let world = begin(start, &nodes, &residuals, &rules, (&mut tables, &mut counts));
    let questions = Questions::new(settings, &start.view());
    let mut answers = Answers::new(settings, world.nodes.len());
    let mut all = Walked::new(settings, world.nodes.len());
    (all.states, all.depth) = (1, start.depth());
    all.tally = counts.take();
    let unexplained = followers.iter().find(|follower| !follower.outcome.is_ok());
    let verdict = match unexplained {
        Some(follower) => Some(Verdict::Violated {
            invariant: follower.name().to_owned(),
            outcome: follower.outcome.clone(),
        }),
        None => answers
            .check(settings, &questions, &world, None, Role::Start)
            .map(|finding| verdict(settings, &world, finding)),
    };
    all.end = verdict.map(|verdict| {
        let state = matches!(verdict, Verdict::GoalFound { .. }).then(|| start.clone());
        End::Found(Box::new(Found { verdict, events: Vec::new(), state }))
    });
    all.read = answers.take_read();
    let plan = Plan {
        settings: settings.clone(),
        max_memory: settings.max_memory.unwrap_or_else(supervisor::default_limit),
        seed,
        start: start.clone(),
        rules,
        questions,
        nodes,
        residuals,
        answers,
        observed,
        blocks: AtomicU64::new(u64::MAX),
        steps: AtomicU64::new(0),
    };
    Ok((Arc::new(plan), all))
}

/// The search of all threads.
pub(crate) struct Search {
    pub(crate) plan: Arc<Plan>,
    probes: Option<u64>,
    pool: Pool,
    pub(crate) threads: usize,
    /// The number of probes in a block. No result depends on it.
    block: u64,
    begun: Instant,
}

impl Search {
    pub(crate) fn new(plan: Arc<Plan>, random: RandomDfs, begun: Instant) -> Self {
        let settings = &plan.settings;
        let threads = settings.threads.unwrap_or_else(default_threads).max(1);
        // With one thread, the fatal code is always the same, and nothing after it has run.
        let threads = if settings.supervision.thorough { 1 } else { threads };
        let share = random.probes.map_or(BLOCK, |probes| probes / (threads as u64 * BLOCKS_PER_THREAD));
        Self {
            probes: random.probes,
            pool: Pool::take(threads, settings.supervision),
            threads,
            block: share.clamp(1, BLOCK),
            begun,
            plan,
        }
    }

    /// Takes the probes, and adds their results to those of the start.
    fn run(mut self, start: Walked) -> Walked {
        if let Some(verdict) = interruption(&self.plan.settings, self.begun) {
            return Walked { end: Some(End::Verdict(verdict)), ..start };
        }
        let states_max = self.plan.settings.max_states.unwrap_or(u64::MAX);
        let sum = Arc::new(Mutex::new(Sum::new(start, states_max, self.probes.is_none())));
        let (next, own) = (Arc::new(AtomicU64::new(0)), Arc::clone(&sum));
        let (size, probes) = (self.block, self.probes);
        let all_blocks = move |walker: &mut Walker<'_>| {
            loop {
                let block = next.fetch_add(1, Ordering::Relaxed);
                let range = probes_of(block, size, probes);
                if range.is_empty() || walker.is_over(block) {
                    break;
                }
                let walked = walker.walk(block, range, states_max);
                lock(&own).take(block, walked, &walker.plan.blocks);
            }
        };
        let mut end = self.watch(self.threads, &sum, all_blocks).err();
        let cut = lock(&sum).cut;
        if let (None, Some(block)) = (&end, cut) {
            // Its last states were more than the budget allows.
            let (range, states) = (probes_of(block, size, probes), lock(&sum).states_left());
            self.plan.blocks.store(u64::MAX, Ordering::Relaxed);
            let again = self.watch(1, &sum, move |walker| walker.walk(block, range.clone(), states));
            match again {
                Ok(walked) => walked.into_iter().for_each(|walked| lock(&sum).all.add(walked)),
                Err(problem) => end = Some(problem),
            }
        }
        let mut all = std::mem::take(&mut lock(&sum).all);
        all.end = all.end.or(end);
        all
    }

    /// Lets threads work, until they are done, the search is interrupted or a handler does not return.
    pub(crate) fn watch<R: Send + 'static>(
        &mut self,
        threads: usize,
        sum: &Mutex<Sum>,
        work: impl Fn(&mut Walker<'_>) -> R + Clone + Send + 'static,
    ) -> Result<Vec<R>, End> {
        let ways: Vec<Arc<Way>> = (0..threads).map(|_| Arc::default()).collect();
        let tasks = ways.iter().map(|way| {
            let (plan, way, work) = (Arc::clone(&self.plan), Arc::clone(way), work.clone());
            move |running: &Running| work(&mut Walker::new(&plan, &way, running))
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
        let results = done.map_err(|hung| {
            plan.blocks.store(0, Ordering::Relaxed);
            let events = lock(&ways[hung.task]).clone();
            End::Found(Box::new(Found::fault(
                &plan.start,
                events,
                FaultKind::Hung,
                not_returned(handler_time),
            )))
        })?;
        interrupted.map_or(Ok(results), |verdict| Err(End::Verdict(verdict)))
    }
}

/// Locks data that stays whole when a thread panics.
pub(crate) fn lock<T>(data: &Mutex<T>) -> MutexGuard<'_, T> {
    data.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the probes of a block; empty if there are not so many.
fn probes_of(block: u64, size: u64, probes: Option<u64>) -> Range<u64> {
    let end = probes.unwrap_or(u64::MAX);
    let first = block.saturating_mul(size);
    first.min(end)..first.saturating_add(size).min(end)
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
        all.states >= VACUITY_STATES && is_vacuous(invariant, &start.view(), **read, varies)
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
