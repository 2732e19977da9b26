//! Handlers that a predicate or a test calls by hand, on a copy of a node.
//!
//! Messages and timers go in and out as payloads, so the caller's code does not depend on their types. The functions are never inlined,
//! so that the caller can link to the lab's instances of them.

use crate::address::Address;
use crate::client::Client;
use crate::context::{Context, Durable, Effect, with_picks};
use crate::model::{Envelope, PendingTimer};
use crate::node::{ContextOf, Node};
use crate::payload::Payload;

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

/// Delivers a message to a copy of its receiver. Returns `None` if the message has another type, or a timer has no bytes.
#[inline(never)]
pub fn deliver<N: Node>(node: &N, envelope: &Envelope) -> Option<Handled<N>> {
    let message: N::Message = envelope.message.to().ok()?;
    handle(node, envelope.to, &|node, ctx| node.on_message(envelope.from, message.clone(), ctx))
}

/// Fires a timer at a copy of a node. Returns `None` if the timer has another type, or a new one has no bytes.
#[inline(never)]
pub fn fire<N: Node>(node: &N, own: Address, timer: &Payload) -> Option<Handled<N>> {
    let timer: &N::Timer = timer.get()?;
    handle(node, own, &|node, ctx| node.on_timer(timer.clone(), ctx))
}

/// Gives a command to a copy of a client. Returns `None` if a timer has no bytes.
#[inline(never)]
pub fn ask<C: Client>(client: &C, own: Address, command: &C::Command) -> Option<Handled<C>> {
    handle(client, own, &|client, ctx| client.send_command(command.clone(), ctx))
}

/// Restarts a copy of a node that has never run.
#[inline(never)]
pub fn restart<N: Node>(made: &N, own: Address, durable: Option<&Durable>) -> N {
    with_first_options(|| {
        let mut node = made.clone();
        node.recover(durable.cloned(), &mut Context::new(own));
        node
    })
}

fn handle<N: Node>(
    node: &N,
    own: Address,
    handler: &dyn Fn(&mut N, &mut ContextOf<N>),
) -> Option<Handled<N>> {
    let (node, ctx) = with_first_options(|| {
        let mut node = node.clone();
        let mut ctx = Context::new(own);
        handler(&mut node, &mut ctx);
        (node, ctx)
    });

    let mut sent = Vec::new();
    let mut timers = Vec::new();
    for effect in ctx.into_effects() {
        match effect {
            Effect::Send { to, message } => {
                sent.push(Envelope { from: own, to, message: Payload::late(message) })
            }
            Effect::SetTimer { timer, length } => {
                timers.push(PendingTimer { timer: Payload::new(timer).ok()?, length })
            }
            Effect::Persist(_) => {}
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
