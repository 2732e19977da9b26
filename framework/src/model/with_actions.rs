//! A node with its actions, so that they follow it into every copy of its system.

use std::any::{Any, TypeId};
use std::sync::Arc;
use std::time::Duration;

use crate::address::Address;
use crate::context::Durable;
use crate::encoding::{DecodeError, EncodeError};
use crate::model::action::Action;
use crate::model::any_node::{AnyNode, Effects};
use crate::payload::Payload;
use crate::testing::workload::{AnyWorker, Pace};
use crate::value::Value;

struct WithActions {
    node: Box<dyn AnyNode>,
    actions: Arc<[Action]>,
}

/// A copy of a node with one more action.
pub(super) fn with_action(node: &dyn AnyNode, action: &Action) -> Box<dyn AnyNode> {
    let (node, actions) = node.split_actions().unwrap_or((node, &[]));
    Box::new(WithActions { node: node.boxed(), actions: actions.iter().chain([action]).cloned().collect() })
}

/// The actions of a node, in the order in which they were added.
pub(super) fn actions_of(node: &dyn AnyNode) -> &[Action] {
    node.split_actions().map_or(&[], |(_, actions)| actions)
}

impl AnyNode for WithActions {
    fn split_actions(&self) -> Option<(&dyn AnyNode, &[Action])> {
        Some((self.node.as_ref(), &self.actions))
    }
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(Self { node: self.node.boxed(), actions: Arc::clone(&self.actions) })
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        Ok(Box::new(Self { node: self.node.rebuild(bytes)?, actions: Arc::clone(&self.actions) }))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        self.node.encode_into(out)
    }
    fn value(&self) -> Value {
        self.node.value()
    }
    fn debug(&self) -> String {
        self.node.debug()
    }
    fn type_name(&self) -> &'static str {
        self.node.type_name()
    }
    fn node_type(&self) -> TypeId {
        self.node.node_type()
    }
    fn speaks(&self) -> [(TypeId, &'static str); 2] {
        self.node.speaks()
    }
    fn kinds(&self) -> [&'static [&'static str]; 2] {
        self.node.kinds()
    }
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.node.message(bytes)
    }
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.node.timer(bytes)
    }
    fn as_any(&self) -> &dyn Any {
        self.node.as_any()
    }
    fn as_added(&self) -> &dyn Any {
        self.node.as_added()
    }
    fn as_worker(&self) -> Option<&dyn AnyWorker> {
        self.node.as_worker()
    }
    fn set_pace(&mut self, pace: Pace) {
        self.node.set_pace(pace);
    }
    fn harmless_fields(&self) -> &'static [&'static str] {
        self.node.harmless_fields()
    }
    fn may_choose(&self) -> bool {
        self.node.may_choose()
    }
    fn is_replayed(&self) -> bool {
        self.node.is_replayed()
    }
    fn is_view(&self) -> bool {
        self.node.is_view()
    }
    fn own_time(&self) -> Option<Duration> {
        self.node.own_time()
    }
    fn unmodeled(&self, _: &[Action]) -> Vec<String> {
        self.node.unmodeled(&self.actions)
    }
    fn warnings(&self) -> Vec<&'static str> {
        self.node.warnings()
    }
    fn crashed(&self) -> Option<Box<dyn AnyNode>> {
        Some(Box::new(Self { node: self.node.crashed()?, actions: Arc::clone(&self.actions) }))
    }
    fn omit_downtimes(&mut self) -> bool {
        self.node.omit_downtimes()
    }
    fn is_drawn_in_runs(&self, option: &Payload) -> bool {
        self.node.is_drawn_in_runs(option)
    }
    fn causes_of_difference(&self) -> Option<&'static str> {
        self.node.causes_of_difference()
    }
    fn causes_of_hang(&self) -> Option<&'static str> {
        self.node.causes_of_hang()
    }
    fn init(&mut self, address: Address) -> Effects {
        self.node.init(address)
    }
    fn on_message(&mut self, address: Address, from: Address, message: &Payload) -> Effects {
        self.node.on_message(address, from, message)
    }
    fn on_timer(&mut self, address: Address, timer: &Payload) -> Effects {
        self.node.on_timer(address, timer)
    }
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects {
        self.node.recover(address, durable)
    }
}
