//! A library's object, on this thread or on an isolated one, and the calls that bring it up to date.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::isolation::{Environment, Reads, Thread};
use framework::testing::guard::{self, UNSUPPORTED};
use search::record::{Recording, unrecorded};

use crate::foreign::adapter::{Foreign, Outputs, Reaction, Void};
use crate::foreign::cache;
use crate::foreign::history::{History, Input};
use crate::foreign::shared::Shared;

const SLOW_WAIT: &str = "it has worked for a second in a loop that reads the clock. Work takes no time on a node's clock, which advances by a millisecond \
                         in 1,000 reads; limit the loop by a count, or let it sleep";

/// The place of an object, which is empty before its start.
pub(crate) enum Object<F: Foreign> {
    Here(Option<Box<F::Live>>),
    Isolated(Thread<Box<F::Live>>),
}

/// All that an object does for one step. Changing threads costs more than most inputs, so it is done in one go.
pub(crate) struct Work<F: Foreign> {
    /// The inputs before this one, and the number of them that the object lacks.
    pub(crate) before: Option<Arc<History>>,
    pub(crate) missing: usize,
    pub(crate) input: Input,
    pub(crate) out: Outputs<F>,
    /// Whether the object is dropped afterwards.
    pub(crate) is_last: bool,
    /// Unless it is 0, a new isolated object gets other random numbers than the node's.
    pub(crate) variation: u64,
}

/// The results of [`Work`].
pub(crate) struct Done<F: Foreign> {
    /// The view before the input, if any was replayed.
    pub(crate) replayed: Option<F::View>,
    pub(crate) reaction: Reaction<F>,
    /// The time of an isolated object afterwards, and its reads of the clock for this input.
    pub(crate) now: Duration,
    pub(crate) reads: Reads,
}

impl<F: Foreign> Work<F> {
    /// Returns the work for a new object that is used once.
    pub(crate) fn fresh(before: Option<&Arc<History>>, input: &Input) -> Self {
        let missing = before.map_or(0, |history| history.len);
        Self {
            before: before.cloned(),
            missing,
            input: input.clone(),
            out: Outputs::default(),
            is_last: true,
            variation: 0,
        }
    }

    fn earlier(&self) -> impl Iterator<Item = &Input> {
        self.before.iter().flat_map(|history| history.prefixes()).map(|prefix| &prefix.input)
    }

    /// Each `HashMap` that a view creates changes the keys of the thread's later ones. So an isolated object gives exactly one view after
    /// each input of its history, whether or not that is replayed.
    fn run(mut self, shared: &Shared<F>, place: &mut Option<Box<F::Live>>) -> Done<F> {
        let Shared { adapter, is_isolated, .. } = shared;
        let mut replayed = None;
        let mut missing: Vec<&Input> = self.earlier().take(self.missing).collect();
        unrecorded(|| {
            while let Some(input) = missing.pop() {
                let live = input.apply(adapter, place.take(), &mut Outputs::discarded());
                replayed = (*is_isolated || missing.is_empty()).then(|| adapter.view(&live));
                *place = Some(live);
            }
        });
        // The clock of a replay that was cut short is wrong from there on.
        let was_slow = crate::isolation::take_reads().slow_wait;
        crate::isolation::watch_counter();
        let reaction = guard::catch(|| {
            let live = self.input.apply(adapter, place.take(), &mut self.out);
            let is_ignored = self.out.is_unchanged() && self.before.is_some();
            let is_viewed = self.out.void.is_none() && (self.is_last || !(*is_isolated && is_ignored));
            let view = match self.out.void {
                // Tasks have run, perhaps for the first time, so a rehearsal needs the view. Its clock is far ahead.
                Some(Void::Instead(_)) if *is_isolated => guard::catch(|| adapter.view(&live)).ok(),
                _ => is_viewed.then(|| adapter.view(&live)),
            };
            *place = Some(live);
            (self.out, view)
        });
        let reads = crate::isolation::take_reads();
        if *is_isolated && reads.counter {
            shared.has_read_counter.store(true, Ordering::Relaxed);
        }
        if *is_isolated && (reads.slow_wait || was_slow) {
            fail(format!("{UNSUPPORTED}{SLOW_WAIT}"));
        }
        if let Some(refusal) = reaction.as_ref().err().filter(|panic| panic.text.starts_with(UNSUPPORTED)) {
            guard::resume(refusal.clone());
        }
        let now = Environment::current().map_or(Duration::ZERO, Environment::now);
        Done { replayed, reaction, now, reads }
    }
}

impl<F: Foreign> Object<F> {
    /// Returns an empty place for the object that this work starts.
    pub(crate) fn new(shared: &Shared<F>, work: &Work<F>) -> Self {
        if !shared.is_isolated {
            return Self::Here(None);
        }
        let start = work.earlier().last().unwrap_or(&work.input);
        let spawn = || Thread::spawn(Environment::new(start.digest(shared.salt ^ work.variation)));
        let thread = spawn().or_else(|_| {
            cache::clear();
            spawn()
        });
        Self::Isolated(thread.unwrap_or_else(|error| {
            let refusal = format!("{UNSUPPORTED}a node needs a thread ({error}); search with fewer threads, or allow more memory");
            fail(shared.shortage.get_or_init(|| refusal).clone())
        }))
    }

    pub(crate) fn perform(&mut self, shared: &Arc<Shared<F>>, work: Work<F>) -> Done<F> {
        let thread = match self {
            Self::Here(place) => return work.run(shared, place),
            Self::Isolated(thread) => thread,
        };
        let (shared, recording) = (Arc::clone(shared), Recording::current());
        let is_traced = work.out.calls.is_some();
        let done = thread.call(move |place| {
            let run = || guard::catch(|| work.run(&shared, place));
            match recording {
                Some(recording) if is_traced => recording.extend_to(run),
                _ => run(),
            }
        });
        done.unwrap_or_else(|panic| guard::resume(panic))
    }
}

/// Returns the outputs and the view of a new object after a history and one more input.
pub(crate) fn react<F: Foreign>(
    shared: &Arc<Shared<F>>,
    before: Option<&Arc<History>>,
    input: &Input,
) -> (Outputs<F>, Option<F::View>) {
    let work = Work::fresh(before, input);
    Object::new(shared, &work).perform(shared, work).reaction.unwrap_or_else(|panic| guard::resume(panic))
}

/// Panics without a location, which would be of no use in this file.
pub(crate) fn fail(text: String) -> ! {
    guard::resume(guard::Panic { text })
}
