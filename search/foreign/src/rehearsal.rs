//! Makes the first calls of an isolated node on a spare object first, and judges a difference from the real call.
//!
//! A lazy static that creates a `HashMap` or draws a number shifts the hash keys and the random numbers of the one thread that initializes it, which
//! no replay would repeat. The spare object takes that shift. But it would also take the one result that shows a changing static. A shift can
//! only change what other random numbers change too, so any further difference is reported.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use framework::testing::guard::UNREPEATABLE;
use framework::testing::{AnyEffect, Value};

use crate::adapter::Foreign;
use crate::object::Done;

/// The number of a node's calls that are rehearsed.
const CALLS: u32 = 32;

/// The number of other seeds with which a difference is explained.
const SEEDS: u64 = 32;

/// The rehearsals of one node.
#[derive(Default)]
pub(crate) struct Rehearsals {
    calls: AtomicU32,
    has_differed: AtomicBool,
    /// The differences that randomness does not explain, by the digest of the call. The static may never change again, so they are kept.
    faults: Mutex<BTreeMap<u64, String>>,
}

impl Rehearsals {
    pub(crate) fn are_over(&self) -> bool {
        self.calls.load(Relaxed) >= CALLS
    }

    fn faults(&self) -> MutexGuard<'_, BTreeMap<u64, String>> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether a rehearsal agrees with the real call. `with_seed` repeats that with other random numbers, if its history allows them.
    pub(crate) fn compare(
        &self,
        call: u64,
        [rehearsed, real]: [Value; 2],
        with_seed: &dyn Fn(u64) -> Option<Value>,
    ) -> bool {
        self.calls.fetch_add(1, Relaxed);
        if rehearsed == real {
            return true;
        }
        self.has_differed.store(true, Relaxed);
        // The keys of a map may be random themselves.
        let field = |path: &str| String::from_iter(path.split(['[', ']']).step_by(2));
        let changes = |other: &Value| other.changes(&real);
        // Without a control, a static that changes in every call would pass for randomness.
        let is_stable = with_seed(0).is_some_and(|again| again == real);
        let others = (1..=SEEDS).filter(|_| is_stable).filter_map(with_seed);
        let random = BTreeSet::from_iter(others.flat_map(|other| changes(&other)).map(|it| field(&it.path)));
        if let Some(change) = changes(&rehearsed).iter().find(|change| !random.contains(&field(&change.path)))
        {
            self.faults().insert(call, format!("{UNREPEATABLE}`{change}`"));
        }
        false
    }

    /// Returns the difference that a rehearsal of this call has shown.
    pub(crate) fn fault(&self, call: impl FnOnce() -> u64) -> Option<String> {
        self.has_differed.load(Relaxed).then(|| self.faults().get(&call()).cloned())?
    }

    /// Names what a pass leaves out.
    pub(crate) fn gap(&self) -> Option<&'static str> {
        self.has_differed
            .load(Relaxed)
            .then_some("the first use of a static variable, which changed the result of a call")
    }
}

/// Returns all that the search sees of a call.
pub(crate) fn outcome<F: Foreign>(done: &Done<F>) -> Value {
    let (mut sent, mut timers, mut durable) = (Vec::new(), Vec::new(), Vec::new());
    let (panic, view) = match &done.reaction {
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
