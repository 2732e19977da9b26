//! The environment of a view server: it calls the handlers and keeps the timers.

use std::collections::VecDeque;

use framework::testing::{Effect, encode};
use framework::{Address, Context, Node};
use primarybackup::{Design, MessageOf, VIEW_SERVER, View};

type Timer<D> = <<D as Design>::ViewServer as Node>::Timer;

/// A view server with its pending timers.
pub(super) struct Host<D: Design> {
    pub(super) server: D::ViewServer,
    pub(super) timers: VecDeque<Timer<D>>,
}

impl<D: Design> Clone for Host<D> {
    fn clone(&self) -> Self {
        Self { server: self.server.clone(), timers: self.timers.clone() }
    }
}

impl<D: Design> Host<D> {
    pub(super) fn new() -> Self {
        let mut host = Self { server: D::default().view_server(), timers: VecDeque::new() };
        let mut ctx = Context::new(VIEW_SERVER);
        host.server.init(&mut ctx);
        host.keep(ctx);
        host
    }

    /// Delivers a message, and returns the view in the reply.
    pub(super) fn ask(&mut self, from: Address, message: MessageOf<D>) -> Result<View, &'static str> {
        let mut ctx = Context::new(VIEW_SERVER);
        self.server.on_message(from, message, &mut ctx);
        let sent = self.keep(ctx);
        let reply =
            sent.iter().find_map(|(to, message)| D::default().view_in(message).filter(|_| *to == from));
        reply.ok_or("the view server does not reply with a view")
    }

    /// Fires the timer for the next check.
    pub(super) fn check_pings(&mut self) -> Result<(), &'static str> {
        let Some(timer) = self.timers.pop_front() else {
            return Err("the view server has no timer, so it will never notice that a server is dead");
        };
        let mut ctx = Context::new(VIEW_SERVER);
        self.server.on_timer(timer, &mut ctx);
        self.keep(ctx);
        Ok(())
    }

    /// Keeps the timers that a handler has set; returns its messages.
    fn keep(&mut self, ctx: Context<MessageOf<D>, Timer<D>>) -> Vec<(Address, MessageOf<D>)> {
        let mut sent = Vec::new();
        for effect in ctx.into_effects() {
            match effect {
                Effect::Send { to, message } => sent.push((to, message)),
                Effect::SetTimer { timer, length } if length.is_cancel() => {
                    self.timers.retain(|pending| encode(pending).ok() != encode(&timer).ok());
                }
                Effect::SetTimer { timer, .. } => self.timers.push_back(timer),
                Effect::Persist(_) => {}
            }
        }
        sent
    }
}
