//! Handlers that a predicate or a test calls by hand, on a copy of a node.
//!
//! Messages and timers go in and out as payloads, so the caller's code does not depend on their types.

use crate::address::Address;
use crate::context::{Durable, with_picks};
use crate::model::{AnyEffect, Effects, Envelope, PendingTimer};
use crate::payload::Payload;
use crate::testing::test_node::{TestClient, TestNode};

/// A copy of a node after a handler, with the handler's effects.
#[derive(Debug)]
pub struct Handled<N> {
    /// The copy.
    pub node: N,
    /// The messages that it sent, not yet encoded.
    pub sent: Vec<Envelope>,
    /// The timers that it set or cancelled.
    pub timers: Vec<PendingTimer>,
}

/// Delivers a message to a copy of its receiver. Returns `None` if the message has another type, or a new timer has no bytes.
pub fn deliver<N: TestNode>(node: &N, envelope: &Envelope) -> Option<Handled<N>> {
    let Envelope { from, to, message } = envelope;
    let [(message_type, _), _] = node.speaks();
    let is_typed = message.value_type() == message_type;
    let message = if is_typed { message } else { &node.message(message.bytes()).ok()? };
    handle(node, *to, &|node| node.on_message(*to, *from, message))
}

/// Fires a timer at a copy of a node. Returns `None` if the timer has another type, or a new timer has no bytes.
pub fn fire<N: TestNode>(node: &N, own: Address, timer: &Payload) -> Option<Handled<N>> {
    let [_, (timer_type, _)] = node.speaks();
    if timer.value_type() != timer_type {
        return None;
    }
    handle(node, own, &|node| node.on_timer(own, timer))
}

/// Gives a command to a copy of a client. Returns `None` if a timer has no bytes.
pub fn ask<C: TestClient>(client: &C, own: Address, command: &C::Command) -> Option<Handled<C>> {
    handle(client, own, &|client| client.invoke(own, command.clone()))
}

/// Restarts a copy of a node that has never run.
pub fn restart<N: TestNode>(made: &N, own: Address, durable: Option<&Durable>) -> N {
    with_first_options(|| {
        let mut node = made.clone();
        let _effects = node.recover(own, durable.cloned());
        node
    })
}

fn handle<N: TestNode>(node: &N, own: Address, handler: &dyn Fn(&mut N) -> Effects) -> Option<Handled<N>> {
    let (node, effects) = with_first_options(|| {
        let mut node = node.clone();
        let effects = handler(&mut node);
        (node, effects)
    });

    let mut sent = Vec::new();
    let mut timers = Vec::new();
    for effect in effects.ok()? {
        match effect {
            AnyEffect::Send { to, message } => sent.push(Envelope { from: own, to, message }),
            AnyEffect::SetTimer { timer, length } => timers.push(PendingTimer { timer, length }),
            AnyEffect::Persist(_) => {}
        }
    }
    Some(Handled { node, sent, timers })
}

/// Runs `handler` with the first option of each [choice](crate::Context::choose) that it reaches. It begins again after each new
/// choice, so it must make its own copy of the node.
pub fn with_first_options<R>(mut handler: impl FnMut() -> R) -> R {
    let mut picks = Vec::new();
    loop {
        match with_picks(picks, &mut handler) {
            Ok(result) => return result,
            Err(mut undecided) => {
                picks = undecided.picks;
                picks.push(undecided.options.swap_remove(0));
            }
        }
    }
}
