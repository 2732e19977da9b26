//! A node behind a trait object, so that a course's properties and suites are compiled without the student's solution.
//!
//! A system that has one behaves as if it had the node: names, bytes and handlers are the node's own, and a property may ask for either type.

use std::any::{Any, TypeId};
use std::fmt;

use crate::address::Address;
use crate::client::Client;
use crate::context::Durable;
use crate::encoding::{self, DecodeError, EncodeError};
use crate::model::any_node::{AnyNode, Effects};
use crate::node::{Data, Node};
use crate::payload::Payload;
use crate::testing::test_node::{AnyClient, TestNode};
use crate::testing::workload::AnyWorker;
use crate::value::Value;

/// A node of any type that the trait object `T` [holds](Holds).
pub struct Boxed<T: ?Sized> {
    object: Box<T>,
    copy: fn(&T) -> Box<T>,
    decode: Decode<T>,
}

type Decode<T> = fn(&mut &[u8]) -> Result<Box<T>, DecodeError>;

/// A client of any type with the commands `C` and the responses `R`.
pub type BoxedClient<C, R> = Boxed<dyn AnyClient<Command = C, Response = R>>;

/// A trait object that can hold a node of type `N`. Generic code cannot write this coercion itself.
pub trait Holds<N> {
    /// Puts the node behind the trait object.
    fn hold(node: N) -> Box<Self>;
}

impl<C: Client> Holds<C> for dyn AnyClient<Command = C::Command, Response = C::Response> {
    fn hold(client: C) -> Box<Self> {
        Box::new(client)
    }
}

impl<T: AnyNode + ?Sized> Boxed<T> {
    /// Boxes a node. All code that depends on its type is compiled with the caller.
    pub fn new<N: Node>(node: N) -> Self
    where
        T: Holds<N>,
    {
        Self {
            object: T::hold(node),
            copy: |object| T::hold(object.as_any().downcast_ref::<N>().expect("it holds an `N`").clone()),
            decode: |bytes| encoding::decode_next(bytes).map(T::hold),
        }
    }

    /// Returns the trait object.
    #[inline(always)]
    pub fn object(&self) -> &T {
        &self.object
    }
}

impl<T: ?Sized> Clone for Boxed<T> {
    fn clone(&self) -> Self {
        Self { object: (self.copy)(&self.object), ..*self }
    }
}

impl<T: fmt::Debug + ?Sized> fmt::Debug for Boxed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.object.fmt(f)
    }
}

impl<T: AnyNode + fmt::Debug + ?Sized + 'static> TestNode for Boxed<T> {
    fn decode_next(&self, bytes: &mut &[u8]) -> Result<Self, DecodeError> {
        Ok(Self { object: (self.decode)(bytes)?, ..*self })
    }
}

impl<C: Data, R: Data> AnyClient for BoxedClient<C, R> {
    type Command = C;
    type Response = R;

    fn invoke(&mut self, own: Address, command: C) -> Effects {
        self.object.invoke(own, command)
    }

    fn last_response(&self) -> Option<R> {
        self.object.last_response()
    }
}

// The object is a `Node`, so the methods that no `Node` overrides keep their defaults.
impl<T: AnyNode + fmt::Debug + ?Sized + 'static> AnyNode for Boxed<T> {
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(self.clone())
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        let mut rest = bytes;
        let node = self.decode_next(&mut rest)?;
        if !rest.is_empty() {
            return Err(DecodeError::left_over(self.type_name(), bytes, rest));
        }
        Ok(Box::new(node))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        self.object.encode_into(out)
    }
    fn value(&self) -> Value {
        self.object.value()
    }
    fn debug(&self) -> String {
        self.object.debug()
    }
    fn type_name(&self) -> &'static str {
        self.object.type_name()
    }
    fn node_type(&self) -> TypeId {
        self.object.node_type()
    }
    fn speaks(&self) -> [(TypeId, &'static str); 2] {
        self.object.speaks()
    }
    fn kinds(&self) -> [&'static [&'static str]; 2] {
        self.object.kinds()
    }
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.object.message(bytes)
    }
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.object.timer(bytes)
    }
    fn as_any(&self) -> &dyn Any {
        self.object.as_any()
    }
    fn as_added(&self) -> &dyn Any {
        self
    }
    fn as_worker(&self) -> Option<&dyn AnyWorker> {
        None
    }
    fn harmless_fields(&self) -> &'static [&'static str] {
        self.object.harmless_fields()
    }
    fn may_choose(&self) -> bool {
        self.object.may_choose()
    }
    fn init(&mut self, address: Address) -> Effects {
        self.object.init(address)
    }
    fn on_message(&mut self, address: Address, from: Address, message: &Payload) -> Effects {
        self.object.on_message(address, from, message)
    }
    fn on_timer(&mut self, address: Address, timer: &Payload) -> Effects {
        self.object.on_timer(address, timer)
    }
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects {
        self.object.recover(address, durable)
    }
}
