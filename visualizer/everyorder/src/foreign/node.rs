//! A foreign node as the engine sees it.

use std::any::{Any, TypeId, type_name};
use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use framework::testing::{
    Action, AnyEffect, AnyNode, AnyWorker, DecodeError, Effects, EncodeError, Payload, Value, decode, guard,
    variants,
};
use framework::{Address, Context, Durable};
use search::record::{is_recording, unrecorded};
use serde::{Deserialize, Serialize};

use crate::foreign::adapter::Foreign;
use crate::foreign::calendar::Downtime;
use crate::foreign::history::{Input, not_a_history, payload};
use crate::foreign::point::Point;
use crate::foreign::shared::Shared;

/// The usual causes of an event of an async node that does not end.
const ASYNC_HANG: &str = "its tasks never all wait. Until a task yields, no other one runs, and without isolation `tokio::time::Instant` stands still; let a loop that waits for either use `tokio::time::sleep`. Periodic work that blocks for longer than its period does not end either";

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
    /// See [`AnyNode::omit_downtimes`].
    omits_downtimes: bool,
}

impl<F: Foreign> Hosted<F> {
    pub(crate) fn new(shared: Arc<Shared<F>>) -> Self {
        Self { point: Point::unstarted(shared, None), is_rebuilt: false, omits_downtimes: false }
    }

    fn start(&mut self, address: Address, disk: Option<Durable>) -> Effects {
        let Point { shared, calendar, .. } = &*self.point;
        let (mut context, seeds) = (Context::<(), ()>::new(address), shared.adapter.seeds());
        let seed = if seeds > 1 { context.choose((0..seeds).map(Seed)).0 } else { 0 };
        self.handle(match (calendar.crash(), seed) {
            (Some(crash), _) => Input::Restart(seed, disk, crash + context.choose(Downtime::ALL).length()),
            (None, 0) => Input::Start(disk),
            (None, _) => Input::SeededStart(seed, disk),
        })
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

    /// Returns the first bytes of the node's identity.
    fn prefix(&self, is_resting: bool, has_crashed: bool) -> [u8; 8] {
        (self.point.shared.config ^ u64::from(is_resting) ^ u64::from(has_crashed) << 1).to_le_bytes()
    }

    /// Returns the state with these bytes. Other states than the present one need history identity.
    fn decoded(&self, bytes: &[u8]) -> Result<Arc<Point<F>>, DecodeError> {
        let error = || not_a_history(bytes);
        if let Some(crash) = bytes.strip_prefix(&self.prefix(false, true)) {
            return Ok(Point::unstarted(Arc::clone(&self.point.shared), Some(decode(crash)?)));
        }
        let is_resting = bytes.starts_with(&self.prefix(true, false));
        let identity = bytes.strip_prefix(&self.prefix(is_resting, false)).ok_or_else(error)?;
        if identity == self.point.bytes && is_resting == self.point.is_resting {
            return Ok(Arc::clone(&self.point));
        }
        let mut point = Point::unstarted(Arc::clone(&self.point.shared), None);
        if !identity.is_empty() {
            for input in decode::<(F::View, Vec<Input<Vec<u8>>>)>(identity)?.1 {
                let input = Input::decode::<F>(input)?;
                let stepped = guard::catch(|| unrecorded(|| point.step(&input, false)));
                (point, _) = stepped.ok().and_then(Result::ok).ok_or_else(error)?;
            }
        }
        let point = if is_resting { point.resting() } else { point };
        if identity == point.bytes { Ok(point) } else { Err(error()) }
    }
}

/// Returns the name of a type without its path and its parameters.
pub(crate) fn short_name<T>() -> &'static str {
    type_name::<T>().split('<').next().and_then(|path| path.rsplit("::").next()).unwrap_or_default()
}

impl<F: Foreign> AnyNode for Hosted<F> {
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(Self { point: Arc::clone(&self.point), ..*self })
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        Ok(Box::new(Self { point: self.decoded(bytes)?, is_rebuilt: true, ..*self }))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        out.extend_from_slice(&self.prefix(self.point.is_resting, self.point.has_crashed()));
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
    fn is_view(&self) -> bool {
        self.point.shared.ledger.is_some()
    }
    fn own_time(&self) -> Option<Duration> {
        self.point.clock
    }
    fn unmodeled(&self, actions: &[Action]) -> Vec<String> {
        self.point.shared.unmodeled(actions)
    }

    fn warnings(&self) -> Vec<&'static str> {
        self.point.shared.warnings()
    }
    fn crashed(&self) -> Option<Box<dyn AnyNode>> {
        let Point { shared, calendar, .. } = &*self.point;
        let crash = calendar.crash().filter(|_| !self.omits_downtimes || calendar.would_notice_setback())?;
        Some(Box::new(Self {
            point: Point::unstarted(Arc::clone(shared), Some(crash)),
            is_rebuilt: false,
            ..*self
        }))
    }
    fn omit_downtimes(&mut self) -> bool {
        self.omits_downtimes = true;
        self.point.shared.has_calendar()
    }
    fn is_drawn_in_runs(&self, option: &Payload) -> bool {
        // The run has kept the node down for a time of its own, which a quick restart would take back.
        !matches!(option.get(), Some(Downtime::QuickRestart))
    }
    fn causes_of_difference(&self) -> Option<&'static str> {
        Some(self.point.shared.causes_of_difference())
    }
    fn causes_of_hang(&self) -> Option<&'static str> {
        self.point.shared.adapter.is_async().then_some(ASYNC_HANG)
    }
    fn may_choose(&self) -> bool {
        self.point.shared.adapter.seeds() > 1 || self.point.shared.has_calendar()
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
