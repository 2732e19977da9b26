//! The clients of a recorded run of a cluster, of which only the requests are known.

use std::any::{Any, TypeId};

use framework::testing::{
    AnyNode, AnyWorker, DecodeError, Effects, EncodeError, Payload, Value, decode, encode_into,
};
use framework::{Address, Durable};

/// A client of a recorded run, as a node that has sent its requests and does nothing more.
struct Client {
    /// A node of the same lab.
    like: Box<dyn AnyNode>,
}

/// Returns a node that stands for a client of a run. `like` is any node of the same lab.
pub fn recorded_client(like: &dyn AnyNode) -> Box<dyn AnyNode> {
    Box::new(Client { like: like.boxed() })
}

impl AnyNode for Client {
    fn boxed(&self) -> Box<dyn AnyNode> {
        recorded_client(self.like.as_ref())
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        decode::<()>(bytes).map(|()| self.boxed())
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        encode_into(&(), out)
    }
    fn value(&self) -> Value {
        Value::Record { name: self.type_name().to_owned(), fields: Vec::new() }
    }
    fn debug(&self) -> String {
        self.type_name().to_owned()
    }
    fn type_name(&self) -> &'static str {
        "RecordedClient"
    }
    fn speaks(&self) -> [(TypeId, &'static str); 2] {
        self.like.speaks()
    }
    fn kinds(&self) -> [&'static [&'static str]; 2] {
        self.like.kinds()
    }
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.like.message(bytes)
    }
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.like.timer(bytes)
    }
    fn as_any(&self) -> &dyn Any {
        &()
    }
    fn as_worker(&self) -> Option<&dyn AnyWorker> {
        None
    }
    fn init(&mut self, _: Address) -> Effects {
        Ok(Vec::new())
    }
    fn on_message(&mut self, _: Address, _: Address, _: &Payload) -> Effects {
        Ok(Vec::new())
    }
    fn on_timer(&mut self, _: Address, _: &Payload) -> Effects {
        Ok(Vec::new())
    }
    fn recover(&mut self, _: Address, _: Option<Durable>) -> Effects {
        Ok(Vec::new())
    }
}
