//! A foreign node as the engine sees it: an immutable view and history, which an input replaces.

use std::any::{Any, TypeId, type_name};
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use framework::testing::{
    AnyEffect, AnyNode, AnyWorker, DecodeError, Effects, EncodeError, Payload, Value, decode, encode,
    encode_into, guard, variants,
};
use framework::{Address, Context, Durable};
use search::record::{is_recording, unrecorded};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128};

use crate::adapter::{Foreign, Outputs};
use crate::audit::Ledger;
use crate::cache;
use crate::history::{History, Input, not_a_history, payload};

/// The parts of a node that all its states share.
pub(crate) struct Shared<F> {
    pub(crate) adapter: F,
    /// Present exactly if the view is the identity, so that no view merges states unaudited.
    pub(crate) ledger: Option<Ledger>,
    /// A hash of the address and the configuration. It also keeps symmetry reduction from swapping nodes, whose objects
    /// cannot be renamed.
    config: [u8; 8],
    /// Unique in the process; a key of caches only.
    owner: u64,
    /// The number of live objects that fit into the memory of a thread.
    capacity: usize,
}

impl<F: Foreign> Shared<F> {
    pub(crate) fn new(address: Address, adapter: F, ledger: Option<Ledger>, capacity: usize) -> Arc<Self> {
        static OWNERS: AtomicU64 = AtomicU64::new(0);
        let config = xxh3_64(format!("{address} {adapter:?}").as_bytes()).to_le_bytes();
        Arc::new(Self { adapter, ledger, config, capacity, owner: OWNERS.fetch_add(1, Ordering::Relaxed) })
    }
}

/// One state of a node.
struct Point<F: Foreign> {
    shared: Arc<Shared<F>>,
    view: F::View,
    /// `None` before the start.
    history: Option<Arc<History>>,
    /// The identity: the view, and under history identity the list of all inputs. So the engine compares whole histories and
    /// counts their memory.
    bytes: Vec<u8>,
    view_len: usize,
    /// The offset of the first input in `bytes`.
    inputs_at: usize,
}

impl<F: Foreign> Point<F> {
    fn unstarted(shared: Arc<Shared<F>>) -> Arc<Self> {
        let view = F::View::default();
        Arc::new(Self { shared, view, history: None, bytes: Vec::new(), view_len: 0, inputs_at: 0 })
    }

    /// Returns an object in this state: a cached one if possible.
    fn live(&self, history: &History) -> Result<Box<F::Live>, EncodeError> {
        let Shared { adapter, owner, .. } = &*self.shared;
        let typed = |live: Box<dyn Any>| live.downcast().expect("an owner has one type of objects");
        let live = match cache::take(*owner, history) {
            Some((live, 0)) => return Ok(typed(live)),
            Some((live, missing)) => history.catch_up(adapter, Some(typed(live)), missing),
            None => history.replay(adapter),
        };
        let view = adapter.view(&live);
        if encode(&view)? != self.bytes[..self.view_len] {
            let hint = if self.shared.ledger.is_some() { ", or the view is too coarse" } else { "" };
            let change = self.change_to(&view);
            fail(format!("a replay of the node's inputs changed {change}; it is not deterministic{hint}"));
        }
        Ok(live)
    }

    /// Describes the first difference from another view.
    fn change_to(&self, view: &F::View) -> String {
        let changes = Value::of(&self.view).changes(&Value::of(view));
        changes.first().map_or_else(|| "the view".to_owned(), |change| format!("`{change}`"))
    }

    /// Handles an input; with `fresh` on a new object, which is not cached.
    fn step(
        self: &Arc<Self>,
        input: &Input,
        fresh: bool,
    ) -> Result<(Arc<Self>, Vec<AnyEffect>), EncodeError> {
        let Shared { adapter, ledger, owner, .. } = &*self.shared;
        let before = self.history.as_ref();
        let live = match before {
            Some(history) if fresh => Some(history.replay(adapter)),
            Some(history) => Some(self.live(history)?),
            None => None,
        };
        if let Some((ledger, before)) = ledger.as_ref().zip(before) {
            ledger.tried(before, input);
        }
        let mut out = Outputs::default();
        let live = input.apply(adapter, live, &mut out);
        let view = adapter.view(&live);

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
            Arc::new(Self { shared, view, history, bytes, view_len, inputs_at })
        };
        Ok((after, out.into_effects()))
    }

    /// Returns whether the engine's second run of this call is made on a new object. A replay is linear in the history, so the
    /// chance falls with the square of its length.
    fn is_double_checked(&self, input: &Input) -> bool {
        self.history.as_ref().is_none_or(|history| {
            let one_in = (history.len as u64).saturating_sub(2).pow(2).max(1);
            xxh3_64_with_seed(input.content(), history.digest).is_multiple_of(one_in)
        })
    }
}

/// Panics without a location, which would be of no use in this file.
fn fail(text: String) -> ! {
    guard::resume(guard::Panic { text })
}

/// An option of the choice at a start.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Seed(u32);

/// A call with its result.
struct Call {
    before: Arc<dyn Any + Send + Sync>,
    input: Input,
    after: Arc<dyn Any + Send + Sync>,
    effects: Vec<AnyEffect>,
}

thread_local! {
    /// The engine repeats a call after a preview or a check, but the first run has used the object up.
    static LAST_CALL: Cell<Option<Call>> = const { Cell::new(None) };
}

/// A foreign node.
pub(crate) struct Hosted<F: Foreign> {
    point: Arc<Point<F>>,
    is_rebuilt: bool,
}

impl<F: Foreign> Hosted<F> {
    pub(crate) fn new(shared: Arc<Shared<F>>) -> Self {
        Self { point: Point::unstarted(shared), is_rebuilt: false }
    }

    fn start(&mut self, address: Address, disk: Option<Durable>) -> Effects {
        let seeds = (0..self.point.shared.adapter.seeds()).map(Seed);
        let seed = if self.may_choose() { Context::<(), ()>::new(address).choose(seeds).0 } else { 0 };
        self.handle(if seed == 0 { Input::Start(disk) } else { Input::SeededStart(seed, disk) })
    }

    fn handle(&mut self, input: Input) -> Effects {
        let is_second_run = std::mem::take(&mut self.is_rebuilt);
        if let Some(call) = LAST_CALL.take()
            && std::ptr::addr_eq(Arc::as_ptr(&call.before), Arc::as_ptr(&self.point))
            && call.input == input
            && !(is_recording() || is_second_run && self.point.is_double_checked(&input))
        {
            let (after, effects) = (Arc::clone(&call.after), call.effects.clone());
            LAST_CALL.set(Some(call));
            self.point = after.downcast().expect("a call does not change the type of its node");
            return Ok(effects);
        }
        let (after, effects) = self.point.step(&input, is_second_run)?;
        let before = std::mem::replace(&mut self.point, Arc::clone(&after));
        LAST_CALL.set(Some(Call { before, input, after, effects: effects.clone() }));
        Ok(effects)
    }

    /// Returns the state with these bytes. Other states than the present one need history identity.
    fn decoded(&self, bytes: &[u8]) -> Result<Arc<Point<F>>, DecodeError> {
        let error = || not_a_history(bytes);
        let identity = bytes.strip_prefix(&self.point.shared.config).ok_or_else(error)?;
        if identity == self.point.bytes {
            return Ok(Arc::clone(&self.point));
        }
        let mut point = Point::unstarted(Arc::clone(&self.point.shared));
        if !identity.is_empty() {
            for input in decode::<(F::View, Vec<Input<Vec<u8>>>)>(identity)?.1 {
                let input = Input::decode::<F>(input)?;
                let stepped = guard::catch(|| unrecorded(|| point.step(&input, false)));
                (point, _) = stepped.ok().and_then(Result::ok).ok_or_else(error)?;
            }
        }
        if identity == point.bytes { Ok(point) } else { Err(error()) }
    }
}

/// Returns the name of a type without its path and its parameters.
pub(crate) fn short_name<T>() -> &'static str {
    type_name::<T>().split('<').next().and_then(|path| path.rsplit("::").next()).unwrap_or_default()
}

impl<F: Foreign> AnyNode for Hosted<F> {
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(Self { point: Arc::clone(&self.point), is_rebuilt: self.is_rebuilt })
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        Ok(Box::new(Self { point: self.decoded(bytes)?, is_rebuilt: true }))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        out.extend_from_slice(&self.point.shared.config);
        out.extend_from_slice(&self.point.bytes);
        Ok(())
    }
    fn value(&self) -> Value {
        Value::of(&self.point.view)
    }
    fn debug(&self) -> String {
        format!("{:#?}", self.point.view)
    }
    fn type_name(&self) -> &'static str {
        short_name::<F>()
    }
    fn speaks(&self) -> [(TypeId, &'static str); 2] {
        [
            (TypeId::of::<F::Message>(), short_name::<F::Message>()),
            (TypeId::of::<F::Timer>(), short_name::<F::Timer>()),
        ]
    }
    fn kinds(&self) -> [&'static [&'static str]; 2] {
        [variants::<F::Message>(), variants::<F::Timer>()]
    }
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        payload::<F::Message>(bytes)
    }
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        payload::<F::Timer>(bytes)
    }
    fn as_any(&self) -> &dyn Any {
        &self.point.view
    }
    fn as_worker(&self) -> Option<&dyn AnyWorker> {
        None
    }
    fn is_replayed(&self) -> bool {
        self.point.shared.adapter.is_costly_to_replay()
    }
    fn may_choose(&self) -> bool {
        self.point.shared.adapter.seeds() > 1
    }
    fn init(&mut self, address: Address) -> Effects {
        self.start(address, None)
    }
    fn on_message(&mut self, _: Address, from: Address, message: &Payload) -> Effects {
        self.handle(Input::Message(from, message.clone()))
    }
    fn on_timer(&mut self, _: Address, timer: &Payload) -> Effects {
        self.handle(Input::Timer(timer.clone()))
    }
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects {
        self.start(address, durable)
    }
}
