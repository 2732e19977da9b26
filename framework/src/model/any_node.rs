//! Type-erased nodes, so that the engine is compiled once and not for every lab.

use std::any::{Any, TypeId};
use std::fmt;
use std::time::Duration;

use crate::address::Address;
use crate::context::{Context, Durable, Effect};
use crate::encoding::{self, DecodeError, EncodeError};
use crate::model::action::Action;
use crate::node::Node;
use crate::payload::Payload;
use crate::testing::workload::worker::{AnyWorker, Pace};
use crate::timer::TimerLength;
use crate::value::{Value, variants};

/// One effect of a handler, with types erased.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AnyEffect {
    /// A message was sent.
    Send {
        /// The receiver.
        to: Address,
        /// The message.
        message: Payload,
    },
    /// A timer was set, or [cancelled](TimerLength::is_cancel).
    SetTimer {
        /// The timer.
        timer: Payload,
        /// The time it runs.
        length: TimerLength,
    },
    /// The node's durable state was replaced.
    Persist(Durable),
}

/// Erases the types of a handler's effects. Messages are not encoded yet, since a property that tries a handler never needs their bytes.
pub(crate) fn erase<M: crate::Data, T: crate::Data>(effects: Vec<Effect<M, T>>) -> Effects {
    let mut erased = Vec::with_capacity(effects.len());
    for effect in effects {
        erased.push(match effect {
            Effect::Send { to, message } => AnyEffect::Send { to, message: Payload::late(message) },
            Effect::SetTimer { timer, length } => AnyEffect::SetTimer { timer: Payload::new(timer)?, length },
            Effect::Persist(durable) => AnyEffect::Persist(durable),
        });
    }
    Ok(erased)
}

/// The effects of a handler, or the reason why they have no bytes.
pub type Effects = Result<Vec<AnyEffect>, EncodeError>;

/// A node of any type, implemented by [`Node`]s and by client workers.
pub trait AnyNode: Send + Sync {
    /// A copy, as `Clone` makes it.
    fn boxed(&self) -> Box<dyn AnyNode>;
    /// A copy made from the node's bytes, without anything that is not serialized.
    ///
    /// # Errors
    ///
    /// When the bytes do not decode.
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError>;
    /// Appends the canonical bytes that are the node's identity.
    ///
    /// # Errors
    ///
    /// When the node has no canonical bytes.
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError>;
    /// The fields as a tree.
    fn value(&self) -> Value;
    /// The pretty `Debug` text.
    fn debug(&self) -> String;
    /// The name of the node's type, without its path.
    fn type_name(&self) -> &'static str;
    /// The node's type. [Names](Self::type_name) do not identify types.
    fn node_type(&self) -> TypeId
    where
        Self: 'static,
    {
        TypeId::of::<Self>()
    }
    /// The types of the lab's messages and timers.
    fn speaks(&self) -> [(TypeId, &'static str); 2];
    /// The variants that the lab's message type and its timer type declare; empty for a type that is not an enum.
    fn kinds(&self) -> [&'static [&'static str]; 2];
    /// A message of the lab from its canonical bytes.
    ///
    /// # Errors
    ///
    /// When the bytes are not those of a message.
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError>;
    /// A timer of the lab from its canonical bytes.
    ///
    /// # Errors
    ///
    /// When the bytes are not those of a timer.
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError>;
    /// The node itself, for downcasts; of a client worker, the client.
    fn as_any(&self) -> &dyn Any;
    /// The same, except that a [boxed](crate::testing::Boxed) node stays in its box.
    #[doc(hidden)]
    fn as_added(&self) -> &dyn Any {
        self.as_any()
    }
    /// The node's worker side, if it is a client worker.
    fn as_worker(&self) -> Option<&dyn AnyWorker>;
    /// Sets the pace of a client worker that has not started. Other nodes ignore it.
    fn set_pace(&mut self, _pace: Pace) {}
    /// Called when the node is added to a system or a run. A client worker then takes the default pace, unless it has one.
    fn join_system(&mut self) {}
    /// Returns [`Node::HARMLESS`].
    fn harmless_fields(&self) -> &'static [&'static str] {
        &[]
    }
    /// Returns [`Node::CHOOSES`].
    fn may_choose(&self) -> bool {
        false
    }
    /// Whether an input uses the node up, so that returning to an earlier state replays its inputs.
    fn is_replayed(&self) -> bool {
        false
    }
    /// Whether its bytes are only a view of an object. The first object with a view then stands for all others, so it must come from a
    /// real execution.
    #[doc(hidden)]
    fn is_view(&self) -> bool {
        false
    }
    /// The node's own time, if it keeps one apart from the lengths of its timers.
    fn own_time(&self) -> Option<Duration> {
        None
    }
    /// The behaviors of the real code that this model of it lacks, if it has these actions.
    fn unmodeled(&self, _actions: &[Action]) -> Vec<String> {
        Vec::new()
    }
    /// The reasons to doubt a verdict on this node, each a sentence.
    #[doc(hidden)]
    fn warnings(&self) -> Vec<&'static str> {
        Vec::new()
    }
    /// The node after a crash, if that differs from the node as it was first made.
    #[doc(hidden)]
    fn crashed(&self) -> Option<Box<dyn AnyNode>> {
        None
    }
    /// Makes a node that has not started restart without a choice of its downtime, as in older traces. Returns whether it had that choice.
    #[doc(hidden)]
    fn omit_downtimes(&mut self) -> bool {
        false
    }
    /// Whether a simulation may draw this option of a choice. It must allow at least one.
    #[doc(hidden)]
    fn is_drawn_in_runs(&self, _option: &Payload) -> bool {
        true
    }
    /// The likely causes when two runs of a handler differ, unless they are those of ordinary nodes.
    #[doc(hidden)]
    fn causes_of_difference(&self) -> Option<&'static str> {
        None
    }
    /// The same when a handler does not return.
    #[doc(hidden)]
    fn causes_of_hang(&self) -> Option<&'static str> {
        None
    }
    /// The bare node and its actions, if a system has given it any.
    #[doc(hidden)]
    fn split_actions(&self) -> Option<(&dyn AnyNode, &[Action])> {
        None
    }
    /// Runs [`Node::init`].
    fn init(&mut self, address: Address) -> Effects;
    /// Runs [`Node::on_message`].
    fn on_message(&mut self, address: Address, from: Address, message: &Payload) -> Effects;
    /// Runs [`Node::on_timer`].
    fn on_timer(&mut self, address: Address, timer: &Payload) -> Effects;
    /// Runs [`Node::recover`].
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects;
}

impl dyn AnyNode + '_ {
    /// The node, if it is an `N` or was added to its system as one.
    #[doc(hidden)]
    pub fn of_type<N: Any>(&self) -> Option<&N> {
        self.as_added().downcast_ref().or_else(|| self.as_any().downcast_ref())
    }
}

impl Clone for Box<dyn AnyNode> {
    fn clone(&self) -> Self {
        self.as_ref().boxed()
    }
}

impl fmt::Debug for Box<dyn AnyNode> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.debug())
    }
}

/// Converts to the node's own message or timer type; the payload has another type only if the engine mixed up two labs.
fn expect_payload<T: crate::Data>(payload: &Payload) -> T {
    payload.to().expect("a system's nodes have one message and one timer type, checked when they are added")
}

impl<N: Node> AnyNode for N {
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(self.clone())
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        Ok(Box::new(encoding::decode::<N>(bytes)?))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        encoding::encode_into(self, out)
    }
    fn value(&self) -> Value {
        Value::of(self)
    }
    fn debug(&self) -> String {
        format!("{self:#?}")
    }
    fn type_name(&self) -> &'static str {
        encoding::short_type_name::<N>()
    }
    fn speaks(&self) -> [(TypeId, &'static str); 2] {
        [
            (TypeId::of::<N::Message>(), encoding::short_type_name::<N::Message>()),
            (TypeId::of::<N::Timer>(), encoding::short_type_name::<N::Timer>()),
        ]
    }
    fn kinds(&self) -> [&'static [&'static str]; 2] {
        [variants::<N::Message>(), variants::<N::Timer>()]
    }
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        Payload::decoded::<N::Message>(bytes)
    }
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        Payload::decoded::<N::Timer>(bytes)
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
    fn as_worker(&self) -> Option<&dyn AnyWorker> {
        None
    }
    fn harmless_fields(&self) -> &'static [&'static str] {
        N::HARMLESS
    }
    fn may_choose(&self) -> bool {
        N::CHOOSES
    }
    fn init(&mut self, address: Address) -> Effects {
        let mut ctx = Context::new(address);
        Node::init(self, &mut ctx);
        erase(ctx.into_effects())
    }
    fn on_message(&mut self, address: Address, from: Address, message: &Payload) -> Effects {
        let mut ctx = Context::new(address);
        Node::on_message(self, from, expect_payload(message), &mut ctx);
        erase(ctx.into_effects())
    }
    fn on_timer(&mut self, address: Address, timer: &Payload) -> Effects {
        let mut ctx = Context::new(address);
        Node::on_timer(self, expect_payload(timer), &mut ctx);
        erase(ctx.into_effects())
    }
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects {
        let mut ctx = Context::new(address);
        Node::recover(self, durable, &mut ctx);
        erase(ctx.into_effects())
    }
}
