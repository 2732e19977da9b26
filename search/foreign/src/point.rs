//! One state of a foreign node: an immutable view and history, from which an input leads to the next.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;

use framework::Address;
use framework::testing::{AnyEffect, EncodeError, Value, encode, encode_into, guard, note_calls};
use search::record::{is_recording, unrecorded};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128};

use crate::adapter::{Foreign, Outputs, Void};
use crate::audit::Ledger;
use crate::cache;
use crate::history::{History, Input};
use crate::object::{self, Done, Object, Work};

/// The number of an isolated node's first calls that are made on a spare object first. A lazy static that creates a `HashMap` shifts the hash
/// keys of the one thread that initializes it, which no replay would repeat.
const REHEARSALS: u32 = 32;

/// The parts of a node that all its states share.
pub(crate) struct Shared<F> {
    pub(crate) adapter: F,
    /// Present exactly if the view is the identity, so that no view merges states unaudited.
    pub(crate) ledger: Option<Ledger>,
    /// A hash of the address and the configuration. It also keeps symmetry reduction from swapping nodes, whose objects
    /// cannot be renamed.
    pub(crate) config: u64,
    pub(crate) is_isolated: bool,
    /// A hash of the address, so that nodes with equal seeds draw different numbers.
    pub(crate) salt: u64,
    rehearsed: AtomicU32,
    /// Unique in the process; a key of caches only.
    owner: u64,
    /// The number of live objects that fit into the memory of a thread.
    capacity: usize,
}

impl<F: Foreign> Shared<F> {
    pub(crate) fn new(address: Address, adapter: F, ledger: Option<Ledger>, capacity: usize) -> Arc<Self> {
        static OWNERS: AtomicU64 = AtomicU64::new(0);
        static WARNING: Once = Once::new();
        if isolation::IS_UNSUPPORTED && adapter.wants_isolation() {
            WARNING.call_once(|| {
                let _closed = writeln!(
                    io::stderr(),
                    "warning: the feature `isolation` needs Linux on x86-64 or AArch64 with a shared glibc; \
                     here, hash order, random numbers and `std::time` are not deterministic"
                );
            });
        }
        Arc::new(Self {
            config: xxh3_64(format!("{address} {adapter:?}").as_bytes()),
            is_isolated: isolation::IS_ACTIVE && adapter.wants_isolation(),
            salt: xxh3_64(address.to_string().as_bytes()),
            rehearsed: AtomicU32::new(0),
            owner: OWNERS.fetch_add(1, Ordering::Relaxed),
            adapter,
            ledger,
            capacity,
        })
    }
}

/// One state of a node.
pub(crate) struct Point<F: Foreign> {
    pub(crate) shared: Arc<Shared<F>>,
    pub(crate) view: F::View,
    pub(crate) clock: Option<Duration>,
    /// Whether its last call ended with [`Void::Rest`]. This is part of the identity too.
    pub(crate) is_resting: bool,
    /// `None` before the start.
    history: Option<Arc<History>>,
    /// The identity: the view, and under history identity the list of all inputs. So the engine compares whole histories and
    /// counts their memory.
    pub(crate) bytes: Vec<u8>,
    view_len: usize,
    /// The offset of the first input in `bytes`.
    inputs_at: usize,
}

/// An object after a call, with its outputs and its view.
type Called<F> = (Box<Object<F>>, Outputs<F>, <F as Foreign>::View);

impl<F: Foreign> Point<F> {
    pub(crate) fn unstarted(shared: Arc<Shared<F>>) -> Arc<Self> {
        let view = F::View::default();
        let clock = (shared.adapter.has_clock() && shared.ledger.is_none()).then_some(Duration::ZERO);
        Arc::new(Self {
            shared,
            view,
            clock,
            is_resting: false,
            history: None,
            bytes: Vec::new(),
            view_len: 0,
            inputs_at: 0,
        })
    }

    pub(crate) fn resting(&self) -> Arc<Self> {
        Arc::new(Self {
            shared: Arc::clone(&self.shared),
            view: self.view.clone(),
            history: self.history.clone(),
            bytes: self.bytes.clone(),
            is_resting: true,
            ..*self
        })
    }

    /// Gives an input to an object in this state: a cached one if possible, unless it must be `fresh`.
    fn call(&self, input: &Input, fresh: bool) -> Result<Called<F>, EncodeError> {
        let (shared, before) = (&self.shared, self.history.as_ref());
        if shared.is_isolated && shared.rehearsed.load(Ordering::Relaxed) < REHEARSALS && !is_recording() {
            object::react(shared, before, input);
            shared.rehearsed.fetch_add(1, Ordering::Relaxed);
        }
        let mut work = Work { is_last: fresh, ..Work::fresh(before, input) };
        work.out.was_resting = self.is_resting;
        work.out.calls = is_recording().then(Vec::new);
        let mut object =
            match before.filter(|_| !fresh).and_then(|history| cache::take(shared.owner, history)) {
                Some((object, missing)) => {
                    work.missing = missing;
                    object.downcast().expect("an owner has one type of objects")
                }
                None => Box::new(Object::new(shared, &work)),
            };
        let Done { replayed, reaction } = object.perform(shared, work);
        if let Some(view) = replayed.filter(|_| !fresh)
            && encode(&view)? != self.bytes[..self.view_len]
        {
            let hint = if shared.ledger.is_some() { ", or the view is too coarse" } else { "" };
            let change = self.change_to(&view);
            fail(format!("a replay of the node's inputs changed {change}; it is not deterministic{hint}"));
        }
        let (mut out, view) = reaction.unwrap_or_else(|panic| guard::resume(panic));
        note_calls(out.calls.take().unwrap_or_default());
        Ok((object, out, view.unwrap_or_else(|| self.view.clone())))
    }

    /// Describes the first difference from another view.
    fn change_to(&self, view: &F::View) -> String {
        let changes = Value::of(&self.view).changes(&Value::of(view));
        changes.first().map_or_else(|| "the view".to_owned(), |change| format!("`{change}`"))
    }

    /// Handles an input; with `fresh` on a new object, which is not cached.
    pub(crate) fn step(
        self: &Arc<Self>,
        input: &Input,
        fresh: bool,
    ) -> Result<(Arc<Self>, Vec<AnyEffect>), EncodeError> {
        let Shared { ledger, owner, .. } = &*self.shared;
        let before = self.history.as_ref();
        if let Some((ledger, before)) = ledger.as_ref().zip(before) {
            ledger.tried(before, input);
        }
        let (live, mut out, view) = self.call(input, fresh)?;
        if let Some(void) = out.void.take() {
            unrecorded(|| drop(live));
            let (after, more) = match void {
                Void::Instead(timer) => self.step(&Input::Timer(timer), fresh)?,
                Void::Rest => (self.resting(), Vec::new()),
            };
            return Ok((after, [out.into_effects(), more].concat()));
        }

        let mut bytes = Vec::with_capacity(self.bytes.len() + 48);
        encode_into(&view, &mut bytes)?;
        let (view_len, mut inputs_at) = (bytes.len(), bytes.len());
        let is_ignored = out.is_unchanged() && before.is_some();
        if is_ignored && bytes != self.bytes[..self.view_len] {
            fail(format!("the adapter called `unchanged`, but changed {}", self.change_to(&view)));
        }
        if ledger.is_none() && !is_ignored {
            encode_into(&before.map_or(1, |before| before.len + 1), &mut bytes)?;
            inputs_at = bytes.len();
            bytes.extend_from_slice(&self.bytes[self.inputs_at..]);
            input.encode_into(&mut bytes)?;
        }
        let unchanged = before.filter(|_| is_ignored || bytes == self.bytes);
        let identity = unchanged.map_or_else(|| xxh3_128(&bytes), |before| before.identity);
        let extended = || History::new(before, input.clone(), identity);
        if let Some(ledger) = ledger {
            ledger.reached(identity, extended);
        }
        if fresh {
            unrecorded(|| drop(live));
        } else {
            cache::put(*owner, identity, live, self.shared.capacity);
        }
        let after = if unchanged.is_some() {
            Arc::clone(self)
        } else {
            let (shared, history) = (Arc::clone(&self.shared), Some(extended()));
            let clock = self.clock.map(|before| out.clock.unwrap_or(before));
            Arc::new(Self { shared, view, clock, is_resting: false, history, bytes, view_len, inputs_at })
        };
        Ok((after, out.into_effects()))
    }

    /// Returns whether the engine's second run of this call is made on a new object. A replay is linear in the history, so the
    /// chance falls with the square of its length.
    pub(crate) fn is_double_checked(&self, input: &Input) -> bool {
        self.history.as_ref().is_none_or(|history| {
            let one_in = (history.len as u64).saturating_sub(2).pow(2).max(1);
            xxh3_64_with_seed(input.content(), history.digest).is_multiple_of(one_in)
        })
    }
}

/// Panics without a location, which would be of no use in this file.
pub(crate) fn fail(text: String) -> ! {
    guard::resume(guard::Panic { text })
}
