//! A tokio runtime that runs only on request, and the same way each time.
//!
//! A current-thread runtime parks when no task is ready, and with a paused clock, parking jumps to the next timer. So the hook that
//! precedes parking decides everything: if it wakes the future of `block_on`, the run ends with the clock where it is; otherwise
//! time passes. Blocking closures share one thread, which is held until the runtime is idle, so they never race with tasks.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use framework::testing::guard::{self, Panic};
use tokio::runtime::{Builder, EnterGuard, Handle, LocalOptions, LocalRuntime, RngSeed, TaskMeta};

/// The time after which a node is taken to have no timers.
const HORIZON: Duration = Duration::from_secs(365 * 24 * 3600);

/// The polls within one event that make a busy loop.
const POLLS_MAX: u32 = 100_000;

/// The most ticks in one skip.
const TICKS_MAX: u32 = 64;

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The end of a run. It always lasts until all tasks wait.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Until {
    /// The clock stands still.
    #[default]
    Idle,
    /// A timer has woken a task.
    Timer,
    /// The node has an output.
    Output,
}

/// The progress of one run.
#[derive(Default)]
struct Run {
    until: Until,
    polls: u32,
    /// The number of times that timers woke tasks, and the polls up to the last of them.
    ticks: u32,
    polls_at_tick: u32,
    /// The first panic; later ones are mostly its consequences.
    panic: Option<Panic>,
    is_over: bool,
    waker: Option<Waker>,
}

impl Run {
    fn end(&mut self) {
        self.is_over = true;
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }

    fn fail(&mut self, panic: Option<Panic>) {
        if let Some(panic) = panic {
            self.panic.get_or_insert(panic);
            self.end();
        }
    }

    fn after_poll(&mut self, task: &TaskMeta<'_>) {
        self.fail(guard::take_swallowed());
        self.polls += 1;
        if self.polls == POLLS_MAX {
            let place = task.spawned_at();
            let text =
                format!("busy loop: a task is still ready after {POLLS_MAX} polls in one event, at {place}");
            self.fail(Some(Panic { text }));
        }
    }

    fn before_park(&mut self, has_output: impl Fn() -> bool) {
        self.ticks += u32::from(std::mem::replace(&mut self.polls_at_tick, self.polls) < self.polls);
        let is_done = match self.until {
            Until::Idle => true,
            Until::Timer => self.ticks > 0,
            Until::Output => self.ticks >= TICKS_MAX || has_output(),
        };
        if is_done || Handle::current().metrics().num_blocking_threads() > 0 {
            self.end();
        }
    }
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Position {
    #[default]
    Closed,
    Open,
    /// Open for good.
    Removed,
}

/// Holds the blocking thread between its start and its first closure.
#[derive(Default)]
struct Gate {
    position: Mutex<Position>,
    changed: Condvar,
}

impl Gate {
    fn set(&self, position: Position) {
        let mut now = lock(&self.position);
        if *now != Position::Removed {
            *now = position;
        }
        self.changed.notify_all();
    }

    fn wait_while(&self, position: Position) {
        drop(self.changed.wait_while(lock(&self.position), |now| *now == position));
    }
}

pub(crate) struct Executor {
    runtime: LocalRuntime,
    run: Arc<Mutex<Run>>,
    gate: Arc<Gate>,
}

impl Executor {
    pub(crate) fn new(seed: u32, has_output: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        let (run, gate) = (Arc::<Mutex<Run>>::default(), Arc::<Gate>::default());
        let [polled, parked, stopped] = [&run; 3].map(Arc::clone);
        let [entrance, exit] = [&gate; 2].map(Arc::clone);
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()))
            .on_after_task_poll(move |task| lock(&polled).after_poll(task))
            .on_thread_park(move || lock(&parked).before_park(&has_output))
            .max_blocking_threads(1)
            .thread_keep_alive(Duration::ZERO)
            .on_thread_start(move || {
                guard::adopt_thread();
                entrance.wait_while(Position::Closed);
            })
            .on_thread_stop(move || {
                lock(&stopped).fail(guard::take_swallowed());
                exit.set(Position::Closed);
            })
            .build_local(LocalOptions::default())
            .expect("a runtime without I/O needs no resources");
        Self { runtime, run, gate }
    }

    pub(crate) fn enter(&self) -> EnterGuard<'_> {
        self.runtime.enter()
    }

    /// Calls `input` within the runtime, and runs the tasks. Returns `false` if it found that there are no timers.
    ///
    /// Resumes the panic of a task, which tokio would only hand to its `JoinHandle`.
    pub(crate) fn run(&self, until: Until, input: impl FnOnce()) -> bool {
        let (mut input, mut has_timers) = (Some(input), true);
        *lock(&self.run) = Run { until, ..Run::default() };
        let ran = guard::catch(|| {
            loop {
                has_timers &= self.runtime.block_on(async {
                    if let Some(input) = input.take() {
                        input();
                    }
                    self.end_of_run().await
                });
                let is_blocked = self.runtime.metrics().num_blocking_threads() > 0;
                if is_blocked {
                    self.gate.set(Position::Open);
                    self.gate.wait_while(Position::Open);
                }
                let mut run = lock(&self.run);
                // A timer at the horizon itself may have left a task ready.
                if run.panic.is_some() || run.is_over && !is_blocked {
                    break;
                }
                (run.until, run.is_over) = (Until::Idle, false);
            }
        });
        let panic = lock(&self.run).panic.take();
        panic.or(ran.err()).map_or(has_timers, |panic| guard::resume(panic))
    }

    /// Returns `false` if the clock reaches the horizon first.
    async fn end_of_run(&self) -> bool {
        let is_timed = lock(&self.run).until != Until::Idle;
        let mut horizon = pin!(is_timed.then(|| tokio::time::sleep(HORIZON)));
        poll_fn(|context| {
            let mut run = lock(&self.run);
            if run.is_over {
                return Poll::Ready(true);
            }
            run.waker = Some(context.waker().clone());
            horizon.as_mut().as_pin_mut().map_or(Poll::Pending, |sleep| sleep.poll(context).map(|()| false))
        })
        .await
    }
}

impl Drop for Executor {
    fn drop(&mut self) {
        // A task's destructor may start a blocking closure, for which the runtime then waits.
        self.gate.set(Position::Removed);
    }
}
