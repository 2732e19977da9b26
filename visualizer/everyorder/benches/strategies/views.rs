//! The view changes of Viewstamped Replication, with a history variable of all committed entries and a shared budget of requests.

use std::collections::BTreeSet;

use everyorder::{Action, Address, Check, Context, HistoryVariable, Model, Node};
use serde::{Deserialize, Serialize};

use crate::SERVERS;

/// An entry is the view in which it was requested.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Prepare { view: u8, log: Vec<u8> },
    Prepared { view: u8, length: usize },
    StartViewChange { view: u8 },
    DoViewChange { view: u8, normal: u8, log: Vec<u8> },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Timer {
    Request,
    Suspect,
}

type Ctx = Context<Message, Timer>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Replica {
    address: Address,
    view: u8,
    /// The last view in which it had the primary's log.
    normal: u8,
    log: Vec<u8>,
    committed: usize,
}

impl Replica {
    fn primary(&self) -> Address {
        SERVERS[usize::from(self.view) % SERVERS.len()]
    }

    fn leads(&self) -> bool {
        self.primary() == self.address && self.normal == self.view
    }

    fn tell(&self, message: &Message, ctx: &mut Ctx) {
        SERVERS.into_iter().filter(|it| *it != self.address).for_each(|it| ctx.send(it, message.clone()));
    }

    fn prepare(&self, ctx: &mut Ctx) {
        self.tell(&Message::Prepare { view: self.view, log: self.log.clone() }, ctx);
    }

    fn enter(&mut self, view: u8, ctx: &mut Ctx) {
        self.view = view;
        if self.primary() != self.address {
            ctx.send(
                self.primary(),
                Message::DoViewChange { view, normal: self.normal, log: self.log.clone() },
            );
        }
    }
}

impl Node for Replica {
    type Message = Message;
    type Timer = Timer;

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx) {
        match timer {
            Timer::Request => {
                self.log.push(self.view);
                self.prepare(ctx);
            }
            Timer::Suspect => {
                self.enter(self.view + 1, ctx);
                self.tell(&Message::StartViewChange { view: self.view }, ctx);
            }
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Prepare { view, log } if view >= self.view => {
                if view > self.normal || log.len() > self.log.len() {
                    self.log = log;
                }
                (self.view, self.normal) = (view, view);
                ctx.send(from, Message::Prepared { view, length: self.log.len() });
            }
            Message::Prepared { view, length } if view == self.view && self.leads() => {
                self.committed = self.committed.max(length);
            }
            Message::StartViewChange { view } if view > self.view => self.enter(view, ctx),
            Message::DoViewChange { view, normal, log } if view == self.view && self.normal < view => {
                if (normal, log.len()) > (self.normal, self.log.len()) {
                    self.log = log;
                }
                self.normal = view;
                self.prepare(ctx);
            }
            _ => {}
        }
    }
}

/// Three replicas, three views and three requests.
pub(crate) fn check() -> Check {
    let mut model = Model::new();
    for address in SERVERS {
        model = model.node(address, Replica { address, view: 0, normal: 0, log: Vec::new(), committed: 0 });
    }
    let entries = HistoryVariable::new(BTreeSet::<(usize, u8)>::new(), |entries, step| {
        if let Some(replica) = step.after::<Replica>() {
            entries.extend(replica.log[..replica.committed].iter().copied().enumerate());
        }
    });
    let agreement = entries.invariant("each place has one entry", |entries, _| {
        entries.iter().all(|a| entries.iter().all(|b| a.0 != b.0 || a == b)).into()
    });
    let model = model
        .action(Action::new(Timer::Request).when(Replica::leads).budget(3))
        .action(Action::new(Timer::Suspect).when(|replica: &Replica| replica.view < 2));
    Check::new(model.monitor(agreement))
}
