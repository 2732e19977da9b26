//! The threads of a search, and the watchdog that notices when a handler on one of them does not return.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crossbeam::utils::CachePadded;
use framework::sorted::SortedMap;
use framework::testing::{Event, Local};
use host::supervisor::{Stopwatch, Supervision};
use rayon::{ThreadPool, ThreadPoolBuilder, Yield};

use crate::model::channel;
use crate::model::handler::{Effect, Subject};
use framework::testing::guard;

/// The stack of a thread. It is enough for a handler that recurses over a long log; only touched memory counts.
pub(crate) const STACK_BYTES: usize = 64 << 20;

/// The least number of handler calls in a task, roughly: smaller tasks are not worth the overhead.
const CALLS_PER_TASK: usize = 64;

/// The number of tasks for each thread, so that no thread waits long for the others.
const TASKS_PER_THREAD: usize = 8;

/// The time for which a thread [stays awake](stay_awake).
const AWAKE: Duration = Duration::from_millis(2);

/// The number of pauses between two looks for a task.
const SPINS: u32 = 200;

/// The least number of checks, within the time limit of a handler, whether the same handler still runs.
const LOOKS: u32 = 10;

/// The longest time between two checks.
const LOOK: Duration = Duration::from_millis(20);

/// Returns the problem of a handler that has not returned.
pub(crate) fn not_returned(handler_time: Duration, local: Option<&Local>) -> String {
    let causes = local.and_then(|local| local.node.causes_of_hang());
    let causes =
        causes.unwrap_or("look for an infinite loop, or a call that blocks until another handler has run");
    format!("it has not returned for {handler_time:?}; {causes}")
}

/// The threads of one search. Starting them takes as long as a small search, so they are kept for the next one.
/// Searches never share them, because a handler that does not return keeps its thread.
pub(crate) struct Pool {
    /// `None` once a thread is lost.
    threads: Option<ThreadPool>,
    count: usize,
    supervision: &'static Supervision,
}

/// Pools that no search uses, by the number of threads.
static IDLE: Mutex<SortedMap<usize, Vec<ThreadPool>>> = Mutex::new(SortedMap::new());

/// One node with all the events to try on it.
pub(crate) struct Trial {
    pub(crate) subject: Subject,
    pub(crate) events: Vec<Event>,
}

/// The handler that did not return: trial and event.
pub(crate) struct Hung {
    pub(crate) trial: usize,
    pub(crate) event: usize,
}

/// The task that did not return, and the number that it was running.
pub(crate) struct HungTask {
    pub(crate) task: usize,
    pub(crate) running: u64,
}

/// The code that a task is running, as a number that each call of a handler has for itself; 0 between handlers.
pub(crate) type Running = AtomicU64;

impl Pool {
    /// Takes an idle pool with `count` threads, or starts one.
    pub(crate) fn take(count: usize, supervision: &'static Supervision) -> Self {
        let idle = IDLE.lock().unwrap_or_else(PoisonError::into_inner).get_mut(&count).and_then(Vec::pop);
        let threads = idle.unwrap_or_else(|| {
            ThreadPoolBuilder::new()
                .num_threads(count)
                .stack_size(STACK_BYTES)
                .thread_name(|i| format!("search-{i}"))
                .build()
                .expect("the system starts threads")
        });
        Self { threads: Some(threads), count, supervision }
    }

    /// Returns the supervision that the handlers follow.
    pub(crate) fn supervision(&self) -> &'static Supervision {
        self.supervision
    }

    fn threads(&self) -> &ThreadPool {
        self.threads.as_ref().expect("a search ends when a thread is lost")
    }

    /// Maps items in order: on all threads, or on the caller's if the work is `small` or a thread is lost.
    pub(crate) fn map<T: Send, R: Send>(
        &self,
        small: bool,
        items: impl IntoIterator<Item = T>,
        work: impl Fn(T) -> R + Sync,
    ) -> Vec<R> {
        let slots: Vec<Mutex<(Option<T>, Option<R>)>> =
            items.into_iter().map(|item| Mutex::new((Some(item), None))).collect();
        self.for_each_index(small, slots.len(), &|index| {
            let (item, result) = &mut *slots[index].lock().unwrap_or_else(PoisonError::into_inner);
            *result = item.take().map(&work);
        });
        slots.into_iter().filter_map(|slot| slot.into_inner().ok()?.1).collect()
    }

    /// The same for work that may fail. Returns the error of the first item that has one.
    pub(crate) fn try_each<T: Send, E: Send>(
        &self,
        small: bool,
        items: impl IntoIterator<Item = T>,
        work: impl Fn(T) -> Result<(), E> + Sync,
    ) -> Result<(), E> {
        self.map(small, items, work).into_iter().collect()
    }

    /// The caller is one of the threads, since waking another takes as long as a short phase. Each thread begins with its own share of
    /// the indexes, whose shards are still in its cache, and then helps the others.
    #[inline(never)]
    fn for_each_index(&self, small: bool, count: usize, work: &(dyn Fn(usize) + Sync)) {
        let shares = self.count.min(count);
        let Some(threads) = self.threads.as_ref().filter(|_| !small && shares > 1) else {
            return (0..count).for_each(work);
        };
        let start = |share: usize| share * count / shares;
        let next = Vec::from_iter((0..shares).map(|share| CachePadded::new(AtomicUsize::new(start(share)))));
        let take_part = &|own: usize| {
            for share in (own..shares).chain(0..own) {
                let indexes = std::iter::repeat_with(|| next[share].fetch_add(1, Ordering::Relaxed));
                indexes.take_while(|index| *index < start(share + 1)).for_each(work);
            }
        };

        let helpers = &AtomicUsize::new(shares - 1);
        threads.in_place_scope(|scope| {
            for share in 1..shares {
                scope.spawn(move |_| {
                    take_part(share);
                    stay_awake();
                    helpers.fetch_sub(1, Ordering::Relaxed);
                });
            }
            take_part(0);

            // The end of the scope would put this thread to sleep.
            let done = Instant::now();
            while helpers.load(Ordering::Relaxed) > 0 && done.elapsed() < AWAKE {
                spin();
            }
        });
    }

    /// Tries all events on all nodes. If a handler does not return within `handler_time`, the pool is lost.
    pub(crate) fn try_all(
        &mut self,
        trials: Vec<Trial>,
        handler_time: Duration,
    ) -> Result<Vec<Vec<Effect>>, Hung> {
        let effects = self.try_all_unless(trials, handler_time, &|| false)?;
        Ok(effects.expect("nothing stops the trials"))
    }

    /// The same, but it asks `must_stop` now and then. Returns `None` if handlers were left out for that reason.
    pub(crate) fn try_all_unless(
        &mut self,
        trials: Vec<Trial>,
        handler_time: Duration,
        must_stop: &dyn Fn() -> bool,
    ) -> Result<Option<Vec<Vec<Effect>>>, Hung> {
        let trials: Arc<[Trial]> = trials.into();
        let all_calls: usize = trials.iter().map(|trial| trial.events.len()).sum();
        let calls_per_task = CALLS_PER_TASK.max(all_calls / (self.count * TASKS_PER_THREAD));
        let mut tasks: Vec<std::ops::Range<usize>> = Vec::new();
        let mut calls = calls_per_task;
        for (i, trial) in trials.iter().enumerate() {
            match tasks.last_mut() {
                Some(task) if calls < calls_per_task => task.end = i + 1,
                _ => {
                    tasks.push(i..i + 1);
                    calls = 0;
                }
            }
            calls += trial.events.len();
        }

        let supervision = self.supervision;
        let is_stopped = Arc::new(AtomicBool::new(false));
        let tasks = tasks.into_iter().map(|task| {
            let trials = Arc::clone(&trials);
            let is_stopped = Arc::clone(&is_stopped);
            move |running: &Running| -> Vec<Vec<Effect>> {
                task.map(|t| try_trial(&trials[t], t, supervision, running, &is_stopped)).collect()
            }
        });
        let look = |_| _ = is_stopped.fetch_or(must_stop(), Ordering::Relaxed);
        let effects = self.watch(tasks.collect(), handler_time, look).map_err(|hung| {
            let half = |number: u64| usize::try_from(number & 0xffff_ffff).expect("it was a usize");
            Hung { trial: half(hung.running >> 32) - 1, event: half(hung.running) }
        })?;

        let effects = Vec::from_iter(effects.into_iter().flatten());
        let calls: usize = effects.iter().map(Vec::len).sum();
        Ok((calls == all_calls).then_some(effects))
    }

    /// Runs tasks on the pool and returns their results in order. The caller waits without being on the pool, and calls
    /// `look` now and then, with whether a handler began or ended since the last time. So it can give up on a handler that does not return within `handler_time`; that thread is
    /// lost, and with it the pool.
    pub(crate) fn watch<R: Send + 'static>(
        &mut self,
        tasks: Vec<impl FnOnce(&Running) -> R + Send + 'static>,
        handler_time: Duration,
        mut look: impl FnMut(bool),
    ) -> Result<Vec<R>, HungTask> {
        let running: Arc<[Running]> = tasks.iter().map(|_| Running::new(0)).collect();
        let (done, result_of_task) = channel::unbounded();
        let mut results: Vec<Option<R>> = tasks.iter().map(|_| None).collect();
        let mut waiting = tasks.len();
        // The number that each task was last running, and the time at which it was first seen again. Only then is the
        // stopwatch read, which is slow.
        let mut seen: Vec<(u64, Option<Duration>)> = vec![(0, None); tasks.len()];
        let mut watch = Stopwatch::of_this_process();
        for (number, task) in tasks.into_iter().enumerate() {
            let (running, done) = (Arc::clone(&running), done.clone());
            // The receiver is gone if another handler hangs.
            self.threads().spawn(move || {
                let _ = done.send((number, task(&running[number])));
            });
        }
        drop(done);
        let pause = LOOK.min(handler_time / LOOKS).max(Duration::from_micros(1));
        let mut next = Instant::now() + pause;
        while waiting > 0 {
            if let Ok((number, result)) = result_of_task.recv_deadline(next) {
                results[number] = Some(result);
                waiting -= 1;
                continue;
            }
            let mut moved = false;
            for (task, (was, since)) in seen.iter_mut().enumerate() {
                let is = running[task].load(Ordering::Relaxed);
                moved |= is != *was;
                if results[task].is_some() || is == 0 || is != *was {
                    (*was, *since) = (is, None);
                    continue;
                }
                let now = watch.elapsed();
                if now - *since.get_or_insert(now) >= handler_time {
                    self.threads = None;
                    return Err(HungTask { task, running: is });
                }
            }
            look(moved);
            next = Instant::now() + pause;
        }
        Ok(results.into_iter().flatten().collect())
    }
}

/// Keeps a thread of the pool looking for tasks for a short while after its current one.
///
/// The phases of a search take a few milliseconds each, and waking a thread for the next would take a tenth of that.
fn stay_awake() {
    thread_local!(static IS_AWAKE: Cell<bool> = const { Cell::new(false) });
    if IS_AWAKE.get() {
        return;
    }

    rayon::spawn(|| {
        if IS_AWAKE.replace(true) {
            return;
        }

        let mut last_task = Instant::now();
        while last_task.elapsed() < AWAKE {
            match rayon::yield_now() {
                Some(Yield::Executed) => last_task = Instant::now(),
                _ => spin(),
            }
        }
        IS_AWAKE.set(false);
    });
}

/// Waits for some microseconds, and lets other threads have the core. The benchmark of threads recognizes idle time by this name.
#[inline(never)]
fn spin() {
    for _ in 0..SPINS {
        std::hint::spin_loop();
    }
    std::thread::yield_now();
}

/// Tries the events of a trial, which has number `t`, until it is stopped.
fn try_trial(
    trial: &Trial,
    t: usize,
    supervision: &Supervision,
    running: &Running,
    is_stopped: &AtomicBool,
) -> Vec<Effect> {
    let at = |event: usize| {
        running.store(((t as u64 + 1) << 32) | event as u64, Ordering::Relaxed);
        !is_stopped.load(Ordering::Relaxed)
    };
    if !at(0) {
        return Vec::new();
    }

    // Handlers are guarded one by one; this catches a `Debug` or a `Drop` that panics.
    guard::catch(|| trial.subject.try_all(&trial.events, supervision, at)).unwrap_or_else(|panic| {
        let problem = format!("its Debug, Clone or Drop panicked: {}", panic.text);
        vec![Effect::Unsound(problem); trial.events.len()]
    })
}

impl Drop for Pool {
    fn drop(&mut self) {
        if let Some(threads) = self.threads.take() {
            IDLE.lock().unwrap_or_else(PoisonError::into_inner).entry(self.count).or_default().push(threads);
        }
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::{Envelope, Payload};
    use framework::{Address, Context, Node};
    use serde::{Deserialize, Serialize};

    use super::*;

    static LOOKS_SO_FAR: AtomicUsize = AtomicUsize::new(0);

    /// Its handler returns once the pool has acted on its first look.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Slow;

    impl Node for Slow {
        type Message = ();
        type Timer = ();

        fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
            while LOOKS_SO_FAR.load(Ordering::SeqCst) < 2 {
                std::thread::yield_now();
            }
        }

        fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {}
    }

    #[test]
    fn a_stop_leaves_out_the_remaining_handlers_of_a_node() {
        let address = Address::server(1);
        let local = Local::new(Box::new(Slow));
        let subject = Subject {
            address,
            bytes: local.encode().unwrap().into(),
            local: Arc::new(local),
            crash_points: framework::model::CrashPoints::All,
        };
        let event =
            Event::Deliver(Envelope { from: address, to: address, message: Payload::new(()).unwrap() });
        let trial = Trial { subject, events: vec![event; 2] };

        let must_stop = || {
            LOOKS_SO_FAR.fetch_add(1, Ordering::SeqCst);
            true
        };
        let mut pool = Pool::take(1, Supervision::none());
        assert!(matches!(pool.try_all_unless(vec![trial], Duration::from_secs(60), &must_stop), Ok(None)));
    }
}
