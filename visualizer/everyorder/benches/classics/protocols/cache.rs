//! Directory-based cache coherence with the modes of MSI. It never terminates, and its caches are symmetric.
//!
//! With the bug, the directory waits only for the first acknowledgment of its invalidations.

use std::collections::{BTreeSet, VecDeque};

use everyorder::{Action, Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{Place, Variant, servers};

const DIRECTORY: Address = Address::named("directory");

type Context = everyorder::Context<Message, Mode>;

#[derive(Clone, Copy, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
enum Mode {
    Invalid,
    Shared,
    Modified,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Get(Mode),
    Grant(Mode),
    Invalidate,
    Ack,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Cache {
    mode: Mode,
    is_waiting: bool,
}

impl Cache {
    fn excludes(&self, other: &Self) -> bool {
        self.mode == Mode::Modified && other.mode != Mode::Invalid
    }
}

impl Node for Cache {
    type Message = Message;
    type Timer = Mode;

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Grant(mode) => {
                self.mode = mode;
                self.is_waiting = false;
            }
            Message::Invalidate => {
                self.mode = Mode::Invalid;
                ctx.send(DIRECTORY, Message::Ack);
            }
            Message::Get(_) | Message::Ack => {}
        }
    }

    fn on_timer(&mut self, wanted: Mode, ctx: &mut Context) {
        self.is_waiting = true;
        ctx.send(DIRECTORY, Message::Get(wanted));
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Request {
    cache: Address,
    mode: Mode,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Directory {
    holders: BTreeSet<Address>,
    is_exclusive: bool,
    requests: VecDeque<Request>,
    awaited_acks: usize,
    has_bug: bool,
}

impl Directory {
    /// Grants requests in order, until one must wait for invalidations.
    fn serve(&mut self, ctx: &mut Context) {
        while self.awaited_acks == 0
            && let Some(&Request { cache, mode }) = self.requests.front()
        {
            let needs_exclusion = self.is_exclusive || mode == Mode::Modified;
            if needs_exclusion && !self.holders.is_empty() {
                self.invalidate(ctx);
            } else {
                self.requests.pop_front();
                self.grant(cache, mode, ctx);
            }
        }
    }

    fn invalidate(&mut self, ctx: &mut Context) {
        ctx.broadcast(&self.holders, &Message::Invalidate);
        self.awaited_acks = self.holders.len();

        self.holders.clear();
        self.is_exclusive = false;
    }

    fn grant(&mut self, cache: Address, mode: Mode, ctx: &mut Context) {
        self.holders.insert(cache);
        self.is_exclusive = mode == Mode::Modified;
        ctx.send(cache, Message::Grant(mode));
    }
}

impl Node for Directory {
    type Message = Message;
    type Timer = Mode;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Get(mode) => self.requests.push_back(Request { cache: from, mode }),
            Message::Ack if self.has_bug => self.awaited_acks = 0,
            Message::Ack => self.awaited_acks -= 1,
            Message::Grant(_) | Message::Invalidate => {}
        }

        self.serve(ctx);
    }
}

fn upgrade(wanted: Mode) -> Action {
    Action::new(wanted).when(move |cache: &Cache| !cache.is_waiting && cache.mode < wanted)
}

fn waits(address: Address) -> Predicate {
    Predicate::holds(format!("{address} waits"), move |view| {
        view.node::<Cache>(address).is_some_and(|cache| cache.is_waiting)
    })
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let caches = servers(size, |_| Cache { mode: Mode::Invalid, is_waiting: false });
    let directory = Directory { has_bug: variant.bug, ..Directory::default() };

    let coherent = Predicate::for_each_pair::<Cache>("a writer is alone", |(_, one), (_, other)| {
        (!one.excludes(other) && !other.excludes(one)).into()
    });

    let mut model = caches
        .node(DIRECTORY, directory)
        .action(upgrade(Mode::Shared))
        .action(upgrade(Mode::Modified))
        .invariant(coherent);
    if variant.live {
        for address in Place::all(size).map(Place::address) {
            model = model.leads_to(waits(address), waits(address).not());
        }
    }
    model
}
