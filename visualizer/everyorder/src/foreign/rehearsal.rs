//! Makes the first calls of an isolated node on a spare object first, and judges a difference from the real call.
//!
//! A lazy static that creates a `HashMap` or draws a number shifts the hash keys and the random numbers of the one thread that initializes it, which
//! no replay would repeat. The spare object takes that shift. But it would also take the one result that shows a changing static. A shift can
//! only change what other random numbers change too, so any further difference is reported. What a spare object has read from a static may
//! show only later, so it also gets the next inputs that the search tries.
//!
//! A spare object may also hold a static lock while it sleeps, so that the real one waits and has no timer. Only a void call shows that, and
//! it uses the object up. So it is given only to a *suspect*: a spare object that has read the clock more or less often than the real one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::isolation::Thread;
use framework::testing::guard::{self, UNREPEATABLE};
use framework::testing::{AnyEffect, Value, encode};

use crate::foreign::adapter::{Foreign, Reaction};
use crate::foreign::history::Input;

/// The number of a node's different calls that are rehearsed for each of its seeds.
const CALLS: usize = 32;

/// The number of its spare objects that follow later calls, and of suspects besides. Each may be as large as the node.
const SPARES: usize = 6;
const SUSPECTS: usize = 2;

/// The spare objects of all nodes.
static KEPT: AtomicUsize = AtomicUsize::new(0);

/// Returns the part of a cache's capacity that the spare objects leave.
pub(crate) fn room(capacity: usize) -> usize {
    capacity.saturating_sub(KEPT.load(Relaxed)).max(capacity.div_ceil(4))
}

/// A spare object's entry in [`KEPT`].
struct Counted;

impl Drop for Counted {
    fn drop(&mut self) {
        KEPT.fetch_sub(1, Relaxed);
    }
}

/// The number of its calls after which the spare objects are dropped.
const FOLLOWED_CALLS: u32 = 1_000;

/// The number of other seeds with which a difference is explained.
const SEEDS: u64 = 32;

pub(crate) struct Spare<F: Foreign> {
    pub(crate) thread: Thread<Box<F::Live>>,
    /// The digest of its history.
    pub(crate) history: u64,
    pub(crate) is_suspect: bool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The rehearsals of one node.
pub(crate) struct Rehearsals<F: Foreign> {
    calls: AtomicU32,
    /// The digests of the calls.
    rehearsed: Mutex<BTreeSet<u64>>,
    spares: Mutex<Vec<(Spare<F>, Counted)>>,
    /// The inputs after which a new one was kept. All starts from a disk count as one.
    inputs: Mutex<BTreeSet<u64>>,
    has_differed: AtomicBool,
    /// The differences that randomness does not explain, by the digest of the call. The static may never change again, so they are kept.
    faults: Mutex<BTreeMap<u64, String>>,
}

impl<F: Foreign> Rehearsals<F> {
    pub(crate) fn new() -> Self {
        let (calls, rehearsed, spares, inputs, has_differed, faults) = Default::default();
        Self { calls, rehearsed, spares, inputs, has_differed, faults }
    }

    /// Counts a call, and returns whether spare objects still take part.
    pub(crate) fn go_on(&self) -> bool {
        if self.calls.load(Relaxed) < FOLLOWED_CALLS && self.calls.fetch_add(1, Relaxed) + 1 >= FOLLOWED_CALLS
        {
            lock(&self.spares).clear();
        }
        self.calls.load(Relaxed) < FOLLOWED_CALLS
    }

    /// Rehearses a call, if it is one of the first. It counts only afterwards, so that the real call of another thread cannot overtake it.
    pub(crate) fn rehearse<R>(&self, call: u64, seeds: u32, perform: impl FnOnce() -> R) -> Option<R> {
        let is_due = |rehearsed: &BTreeSet<u64>| {
            rehearsed.len() < CALLS * seeds.max(1) as usize && !rehearsed.contains(&call)
        };
        if !is_due(&lock(&self.rehearsed)) {
            return None;
        }
        let result = perform();
        lock(&self.rehearsed).insert(call);
        Some(result)
    }

    /// Removes the spare objects that have a history.
    pub(crate) fn take(&self, history: u64, only_suspects: bool) -> Vec<Spare<F>> {
        lock(&self.spares)
            .extract_if(.., |(spare, _)| spare.history == history && (spare.is_suspect || !only_suspects))
            .map(|(spare, _)| spare)
            .collect()
    }

    /// Returns whether a new spare object is the first with this input, and so the most likely to have found a static unused.
    pub(crate) fn is_first(&self, input: &Input) -> bool {
        let key = match input {
            Input::Message(..) | Input::Timer(_) => input.digest(0),
            _ => input.content().is_empty().into(),
        };
        lock(&self.inputs).insert(key)
    }

    /// Keeps a spare object, if there is room.
    pub(crate) fn keep(&self, spare: Spare<F>) {
        let (mut spares, most) = (lock(&self.spares), if spare.is_suspect { SUSPECTS } else { SPARES });
        if spares.iter().filter(|(other, _)| other.is_suspect == spare.is_suspect).count() < most {
            KEPT.fetch_add(1, Relaxed);
            spares.push((spare, Counted));
        }
    }

    /// Returns whether a rehearsal agrees with the real call. `with_seed` repeats that with other random numbers, if its history allows them.
    pub(crate) fn compare(
        &self,
        call: u64,
        [rehearsed, real]: [&Reaction<F>; 2],
        with_seed: &dyn Fn(u64) -> Option<Reaction<F>>,
    ) -> bool {
        if agree(rehearsed, real) {
            return true;
        }
        self.has_differed.store(true, Relaxed);
        // The keys of a map may be random themselves.
        let field = |path: &str| String::from_iter(path.split(['[', ']']).step_by(2));
        let changes = |other: &Reaction<F>| {
            let mut changes = outcome(other).changes(&outcome(real));
            // A NaN differs from itself.
            changes.retain(|change| format!("{:?}", change.before) != format!("{:?}", change.after));
            changes
        };
        // Without a control, a static that changes in every call would pass for randomness.
        let is_stable = with_seed(0).is_some_and(|again| agree(&again, real));
        // So would one with random keys, which the first run with each seed finds unused.
        let second_run = |seed| with_seed(seed).and_then(|_| with_seed(seed));
        let others = (1..=SEEDS).filter(|_| is_stable).filter_map(second_run);
        let random = BTreeSet::from_iter(others.flat_map(|other| changes(&other)).map(|it| field(&it.path)));
        if let Some(change) = changes(rehearsed).iter().find(|change| !random.contains(&field(&change.path)))
        {
            lock(&self.faults).insert(call, format!("{UNREPEATABLE}`{change}`"));
        }
        false
    }

    /// Returns the difference that a rehearsal of this call has shown.
    pub(crate) fn fault(&self, call: impl FnOnce() -> u64) -> Option<String> {
        self.has_differed.load(Relaxed).then(|| lock(&self.faults).get(&call()).cloned())?
    }

    /// Names what a pass leaves out.
    pub(crate) fn gap(&self) -> &'static str {
        if self.has_differed.load(Relaxed) {
            "the first use of a static variable, which changed the result of a call"
        } else {
            "other values of static variables"
        }
    }
}

/// Compares the bytes of two results. One that has none is reported when the engine encodes it.
fn agree<F: Foreign>(first: &Reaction<F>, second: &Reaction<F>) -> bool {
    match (first, second) {
        (Ok((a, view_a)), Ok((b, view_b))) => {
            guard::catch(|| a.effects == b.effects && encode(view_a).ok() == encode(view_b).ok())
                .unwrap_or(true)
        }
        (a, b) => a.as_ref().err() == b.as_ref().err(),
    }
}

/// Returns all that the search sees of a call.
fn outcome<F: Foreign>(reaction: &Reaction<F>) -> Value {
    let (mut sent, mut timers, mut durable) = (Vec::new(), Vec::new(), Vec::new());
    let (panic, view) = match reaction {
        Err(panic) => (Value::of(&panic.text), Value::None),
        Ok((out, view)) => {
            for effect in out.effects.iter().flatten() {
                match effect {
                    AnyEffect::Send { to, message } => {
                        sent.push(Value::Tuple(vec![Value::of(to), message.value()]))
                    }
                    AnyEffect::SetTimer { timer, length } => {
                        timers.push(Value::Tuple(vec![timer.value(), Value::Text(format!("{length:?}"))]));
                    }
                    AnyEffect::Persist(disk) => durable.push(disk.value()),
                }
            }
            (Value::None, Value::of(view))
        }
    };
    let [sent, timers, durable] = [sent, timers, durable].map(Value::List);
    let fields = [("panic", panic), ("view", view), ("sent", sent), ("timers", timers), ("durable", durable)];
    Value::Record { name: String::new(), fields: fields.map(|(name, value)| (name.to_owned(), value)).into() }
}
