//! A node behind a pointer, so that generic code over it is not compiled again when the node's fields change.
//!
//! Incremental compilation redoes every instance that has a changed type among its parameters, at any depth, or that needs its layout. So
//! [`Erased`] is a trait object whose parameter is not the node, but a type that leads to it. A system that holds one behaves as if it held
//! the node: names, bytes and handlers are the node's own, and a property may ask for either type.

use std::any::{Any, TypeId};
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::address::Address;
use crate::context::Durable;
use crate::encoding::{self, DecodeError, EncodeError};
use crate::model::any_node::{AnyNode, Effects};
use crate::node::{ContextOf, Node};
use crate::payload::Payload;
use crate::testing::workload::AnyWorker;
use crate::value::Value;

/// Names a type of nodes, and the trait object through which a lab's tests read them.
pub trait Erasure: 'static {
    /// The nodes.
    type Node: Node;
    /// The trait object.
    type Object: AnyNode + ?Sized;

    /// Puts a node behind the trait object.
    fn object(node: Self::Node) -> Box<Self::Object>;

    /// Returns the node behind it, for a downcast.
    fn node(object: &mut Self::Object) -> &mut dyn Any;
}

/// A node of the type that `E` names.
pub struct Erased<E: Erasure> {
    object: Box<E::Object>,
}

impl<E: Erasure> Erased<E> {
    /// Erases the type of a node.
    #[inline(never)]
    pub fn new(node: E::Node) -> Self {
        Self { object: E::object(node) }
    }

    /// Returns the trait object.
    #[inline(always)]
    pub fn object(&self) -> &E::Object {
        &self.object
    }

    /// Returns the node in the form for a system.
    #[inline(never)]
    pub fn hosted(self) -> Box<dyn AnyNode> {
        Box::new(Hosted(self))
    }

    fn node(&self) -> &E::Node {
        self.object.as_any().downcast_ref().expect("`new` has put such a node there")
    }

    fn node_mut(&mut self) -> &mut E::Node {
        E::node(&mut self.object).downcast_mut().expect("`new` has put such a node there")
    }
}

impl<E: Erasure> Clone for Erased<E> {
    #[inline(never)]
    fn clone(&self) -> Self {
        Self::new(self.node().clone())
    }
}

impl<E: Erasure> fmt::Debug for Erased<E> {
    #[inline(never)]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node().fmt(f)
    }
}

impl<E: Erasure> Serialize for Erased<E> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.node().serialize(serializer)
    }
}

impl<'de, E: Erasure> Deserialize<'de> for Erased<E> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        E::Node::deserialize(deserializer).map(Self::new)
    }
}

impl<E: Erasure> Node for Erased<E> {
    type Message = <E::Node as Node>::Message;
    type Timer = <E::Node as Node>::Timer;

    const CHOOSES: bool = E::Node::CHOOSES;
    const HARMLESS: &'static [&'static str] = E::Node::HARMLESS;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        Node::init(self.node_mut(), ctx);
    }

    fn on_message(&mut self, from: Address, message: Self::Message, ctx: &mut ContextOf<Self>) {
        Node::on_message(self.node_mut(), from, message, ctx);
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut ContextOf<Self>) {
        Node::on_timer(self.node_mut(), timer, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        Node::recover(self.node_mut(), durable, ctx);
    }
}

/// An erased node in a system. It has the node's name and type, which the implementation of [`AnyNode`] for all nodes would not give it.
struct Hosted<E: Erasure>(Erased<E>);

impl<E: Erasure> AnyNode for Hosted<E> {
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(Self(self.0.clone()))
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        Ok(Box::new(Self(Erased::new(encoding::decode(bytes)?))))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        self.0.object.encode_into(out)
    }
    fn value(&self) -> Value {
        self.0.object.value()
    }
    fn debug(&self) -> String {
        self.0.object.debug()
    }
    fn type_name(&self) -> &'static str {
        self.0.object.type_name()
    }
    fn node_type(&self) -> TypeId {
        TypeId::of::<E::Node>()
    }
    fn speaks(&self) -> [(TypeId, &'static str); 2] {
        self.0.object.speaks()
    }
    fn kinds(&self) -> [&'static [&'static str]; 2] {
        self.0.object.kinds()
    }
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.0.object.message(bytes)
    }
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.0.object.timer(bytes)
    }
    fn as_any(&self) -> &dyn Any {
        self.0.object.as_any()
    }
    fn as_added(&self) -> &dyn Any {
        &self.0
    }
    fn as_worker(&self) -> Option<&dyn AnyWorker> {
        None
    }
    fn harmless_fields(&self) -> &'static [&'static str] {
        E::Node::HARMLESS
    }
    fn may_choose(&self) -> bool {
        E::Node::CHOOSES
    }
    fn init(&mut self, address: Address) -> Effects {
        self.0.object.init(address)
    }
    fn on_message(&mut self, address: Address, from: Address, message: &Payload) -> Effects {
        self.0.object.on_message(address, from, message)
    }
    fn on_timer(&mut self, address: Address, timer: &Payload) -> Effects {
        self.0.object.on_timer(address, timer)
    }
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects {
        self.0.object.recover(address, durable)
    }
}
