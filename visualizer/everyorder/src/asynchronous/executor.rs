//! A tokio runtime that runs only on request, and the same way each time.
//!
//! A current-thread runtime parks when no task is ready, and with a paused clock, parking jumps to the next timer. So the hook that
//! precedes parking decides everything: if it wakes the future of `block_on`, the run ends with the clock where it is; otherwise
//! time passes.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use framework::testing::guard::{self, Panic, UNSUPPORTED};
use tokio::runtime::{Builder, EnterGuard, Handle, LocalOptions, LocalRuntime, RngSeed, TaskMeta};
use tokio::task::{AbortHandle, spawn_local};
use tokio::time::Instant;

use crate::asynchronous::blocking::Gate;
use crate::asynchronous::time::{self, Loops, advance, synchronize};

/// The time after which a node is taken to have no timers. tokio does not reveal its next deadline.
const HORIZON: Duration = Duration::from_secs(365 * 24 * 3600);

/// The time that each input takes. tokio rounds deadlines up to whole milliseconds and the clock jumps by whole milliseconds, so with this
/// fraction it has always passed a deadline when its timer fires.
const MOMENT: Duration = Duration::from_nanos(1_001);

/// The resolution of tokio's timers.
const MILLISECOND: Duration = Duration::from_millis(1);

/// The polls within one event that make a busy loop. In their second half the clock runs, since a task may spin until some time.
const POLLS_MAX: u32 = 100_000;

/// The clock of a spinning node advances by this many milliseconds in as many polls.
const SPIN: u32 = 50;

/// The most ticks in one run.
const TICKS_MAX: u32 = 64;

/// The fraction of a wait by which a timer may be late while a blocking closure is queued.
const LATENESS: u32 = 16;

/// Parts of tokio's panics that only this runtime causes, in the words of each release, and their cures.
const LIMITS: [(&[&str], &str); 3] = [
    (
        &["can call blocking only when running on the multi-threaded runtime", "call `block_in_place`"],
        "`block_in_place` needs a multi-threaded runtime; use `spawn_blocking`, or call the closure directly",
    ),
    (
        &["but IO is disabled"],
        "a node has no real sockets, signals or processes; implement the transport on `Io` instead of `tokio::net`",
    ),
    (
        &["OS can't spawn worker thread"],
        "a blocking closure needs a thread, and the system has none left; search with fewer threads, or allow more memory",
    ),
];

const STOPPED: &str = "a task has yielded over 100,000 times in one event; if it waits for the clock, do not use `Clock::Stopped`";

const OVERLOADED: &str = "a task has blocked its thread 10,000 times in one event, as one does that sleeps for longer than its `interval`; use `tokio::time::sleep` instead of `thread::sleep`";

/// The beginning of the panic of `tokio::time::advance` while the clock is released.
const NOT_PAUSED: &str = "time is not frozen";

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Spawns a task for an entry point of the service. Its location tells it from the tasks that the service spawns.
pub(crate) fn spawn(task: impl Future<Output = ()> + 'static) -> AbortHandle {
    spawn_local(task).abort_handle()
}

/// The end of a run. It always lasts until all tasks wait.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Until {
    /// The clock does not jump.
    #[default]
    Idle,
    /// A timer has woken a task.
    Timer,
    /// The node has an output.
    Output,
    /// This time has passed.
    Elapsed(Duration),
}

/// The end of a run that found no timer to wait for. The clock has then jumped to the horizon, so the runtime must not be used again.
pub(crate) struct NoTimer {
    /// Whether other timers fired first.
    pub(crate) has_ticked: bool,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Options {
    pub(crate) is_clock_running: bool,
    pub(crate) tolerates_panics: bool,
}

/// The progress of one run.
#[derive(Default)]
struct Run {
    options: Options,
    until: Until,
    polls: u32,
    loops: Loops,
    /// The number of times that timers woke tasks, and the polls up to the last of them.
    ticks: u32,
    polls_at_tick: u32,
    /// The number of blocking closures at its beginning, and the time that has passed beside them.
    closures: usize,
    stepped: Duration,
    /// The time at which the runtime last parked.
    parked_at: Option<Instant>,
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

    fn fail(&mut self, panic: Panic) {
        self.panic.get_or_insert(panic);
        self.end();
    }

    fn after_poll(&mut self, task: &TaskMeta<'_>) {
        self.loops.end_poll();
        if self.loops.is_overloaded() {
            self.fail(Panic { text: format!("{UNSUPPORTED}{OVERLOADED}") });
        }
        let place = task.spawned_at();
        let is_tolerated = || self.options.tolerates_panics && place.file() != file!();
        if let Some(panic) = guard::take_swallowed().and_then(|panic| judged(panic, is_tolerated())) {
            self.fail(panic);
        }
        self.polls += 1;
        // A stopped clock runs only beyond the limit, to tell a wait for it from a busy loop.
        let spin_begins = if self.options.is_clock_running { POLLS_MAX / 2 } else { POLLS_MAX };
        if self.polls == spin_begins + POLLS_MAX / 2 {
            let text = format!(
                "busy loop: a task is still ready after {} polls in one event, in which the clock advanced by at least {:?}, at {place}",
                self.polls,
                POLLS_MAX / 2 * MILLISECOND
            );
            self.fail(Panic { text });
        } else if self.polls > spin_begins && self.polls.is_multiple_of(SPIN) {
            advance(SPIN * MILLISECOND);
        }
    }

    fn before_park(&mut self, has_output: impl Fn() -> bool) {
        self.loops = Loops::default();
        self.ticks += u32::from(std::mem::replace(&mut self.polls_at_tick, self.polls) < self.polls);
        let closures = || Handle::current().metrics().blocking_queue_depth();
        let is_done = match self.until {
            Until::Idle => true,
            Until::Timer => self.ticks > 0,
            Until::Output => has_output() || closures() > self.closures,
            Until::Elapsed(_) => false,
        };
        if self.polls > POLLS_MAX {
            self.fail(Panic { text: format!("{UNSUPPORTED}{STOPPED}") });
        } else if is_done || self.ticks >= TICKS_MAX {
            self.end();
        } else if closures() > 0 {
            // tokio does not jump while a closure is queued, so the clock looks for the next timer in growing steps.
            let step = Duration::from_millis((self.stepped / LATENESS).as_millis() as u64).max(MILLISECOND);
            self.stepped += step;
            advance(step);
        }
        self.parked_at = Some(Instant::now());
    }

    /// Completes a jump to whole milliseconds. Since 1.55, tokio stops at the very deadline, which a real clock has always passed.
    fn after_park(&mut self) {
        let jump = self.parked_at.take().map_or(Duration::ZERO, |then| then.elapsed());
        let whole = Duration::from_millis(jump.as_nanos().div_ceil(MILLISECOND.as_nanos()) as u64);
        synchronize();
        if whole > jump {
            time::pass(whole - jump);
        }
    }
}

/// Returns the panic that ends the search, if this one does.
fn judged(panic: Panic, is_tolerated: bool) -> Option<Panic> {
    if let Some((_, cure)) =
        LIMITS.iter().find(|(parts, _)| parts.iter().any(|part| panic.text.contains(part)))
    {
        let place = panic.text.rfind(", at ").map_or("", |at| &panic.text[at..]);
        return Some(Panic { text: format!("{UNSUPPORTED}{cure}{place}") });
    }
    (!is_tolerated || [UNSUPPORTED, NOT_PAUSED].iter().any(|text| panic.text.starts_with(text)))
        .then_some(panic)
}

pub(crate) struct Executor {
    /// `None` only while it is dropped.
    runtime: Option<LocalRuntime>,
    options: Options,
    run: Arc<Mutex<Run>>,
    gate: Arc<Gate>,
    started: Instant,
    sets_clock: Arc<AtomicBool>,
}

impl Executor {
    pub(crate) fn new(
        seed: u32,
        options: Options,
        sets_clock: Arc<AtomicBool>,
        has_output: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        let run = Arc::<Mutex<Run>>::default();
        let [polled, parked, unparked] = [&run; 3].map(Arc::clone);
        let stays_paused = Arc::clone(&sets_clock);
        let mut builder = Builder::new_current_thread();
        let gate = Gate::install(&mut builder);
        let runtime = builder
            .enable_time()
            .start_paused(true)
            .rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()))
            .on_before_task_poll(
                move |_| {
                    if stays_paused.load(Relaxed) { synchronize() } else { time::release() }
                },
            )
            .on_after_task_poll(move |task| lock(&polled).after_poll(task))
            .on_thread_park(move || lock(&parked).before_park(&has_output))
            .on_thread_unpark(move || lock(&unparked).after_park())
            .build_local(LocalOptions::default())
            .expect("a runtime without I/O needs no resources");
        let started = {
            let _context = runtime.enter();
            Instant::now()
        };
        time::adopt(runtime.handle());
        Self { runtime: Some(runtime), options, run, gate, started, sets_clock }
    }

    fn runtime(&self) -> &LocalRuntime {
        self.runtime.as_ref().expect("it has not been dropped")
    }

    pub(crate) fn enter(&self) -> EnterGuard<'_> {
        self.runtime().enter()
    }

    pub(crate) fn uptime(&self) -> Duration {
        let _context = self.enter();
        self.started.elapsed()
    }

    /// Returns the number of blocking closures that wait to run.
    pub(crate) fn closures(&self) -> usize {
        self.runtime().metrics().blocking_queue_depth()
    }

    /// Runs the oldest of them, and resumes its panic.
    pub(crate) fn run_closure(&self, was_stuck: &AtomicBool) {
        if self.closures() == 0 {
            return;
        }
        if !self.sets_clock.load(Relaxed) {
            time::release();
        }
        let panic = self.gate.run_one(was_stuck);
        time::pause();
        if let Some(panic) = panic.and_then(|panic| judged(panic, self.options.tolerates_panics)) {
            self.resume(panic);
        }
    }

    /// Resumes a panic. If the service only wanted to advance the clock, its call is repeated.
    fn resume(&self, panic: Panic) -> ! {
        if panic.text.starts_with(NOT_PAUSED) {
            self.sets_clock.store(true, Relaxed);
            guard::resume(Panic { text: format!("{UNSUPPORTED}{}", crate::foreign::AGAIN) });
        }
        guard::resume(panic)
    }

    /// Calls `input` within the runtime, and runs the tasks.
    pub(crate) fn give(&self, input: impl FnOnce()) {
        self.run(Until::Idle, || {
            if self.options.is_clock_running {
                advance(MOMENT);
            }
            input();
        });
    }

    /// Lets time pass, and runs the tasks that it wakes.
    pub(crate) fn wait(&self, until: Until) -> Result<(), NoTimer> {
        match (self.run(until, || ()), until) {
            (true, _) => {}
            // A timer at the very end may have left a task ready.
            (false, Until::Elapsed(_)) => self.give(|| ()),
            (false, _) => return Err(NoTimer { has_ticked: lock(&self.run).ticks > 0 }),
        }
        Ok(())
    }

    /// Returns `false` if the time ran out. Resumes the panic of a task, which tokio would only hand to its `JoinHandle`.
    fn run(&self, until: Until, input: impl FnOnce()) -> bool {
        *lock(&self.run) = Run { options: self.options, until, closures: self.closures(), ..Run::default() };
        let ran = guard::catch(|| {
            self.runtime().block_on(async {
                input();
                self.end_of_run(until).await
            })
        });
        let panic = lock(&self.run).panic.take();
        panic.map_or(ran, Err).unwrap_or_else(|panic| self.resume(panic))
    }

    async fn end_of_run(&self, until: Until) -> bool {
        let limit = match until {
            Until::Idle => None,
            Until::Timer | Until::Output => Some(HORIZON),
            Until::Elapsed(time) => Some(time.min(HORIZON)),
        };
        let mut limit = pin!(limit.map(tokio::time::sleep));
        poll_fn(|context| {
            let mut run = lock(&self.run);
            if run.is_over {
                return Poll::Ready(true);
            }
            run.waker = Some(context.waker().clone());
            limit.as_mut().as_pin_mut().map_or(Poll::Pending, |sleep| sleep.poll(context).map(|()| false))
        })
        .await
    }
}

impl Drop for Executor {
    fn drop(&mut self) {
        // Queued closures still run, and one may wait for the clock.
        time::release();
        // An ordinary drop would wait for the closures, of which one may never return.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
        self.gate.remove();
    }
}
