//! Two protocols whose checkpoints and traces the release has stored: a lock with leases, and requests with retries.

use std::collections::BTreeSet;
use std::time::Duration;

use everyorder::{
    Address, Context, Drift, HistoryVariable, LabOption, Links, Model, Node, Options, Predicate, Protocol,
};
use serde::{Deserialize, Serialize};

const SERVER: Address = Address::server(1);

pub(crate) const LEASES: Protocol = Protocol::new("leases", leases);

pub(crate) const RETRIES: Protocol = Protocol::new("retries", retries).strict().with_options(&[
    LabOption { name: "rounds", help: "Retry with this many round numbers in turn", default: "1" },
    LabOption { name: "assume", help: "Assume that no client gets past this round", default: "" },
    LabOption { name: "history", help: "Check a history variable", default: "false" },
]);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Acquire,
    Grant,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Expire;

/// Safe below a drift of 10%.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Lock {
    Free,
    Granted,
    Asking,
    Holding,
    Expired,
}

impl Node for Lock {
    type Message = Message;
    type Timer = Expire;

    fn init(&mut self, ctx: &mut Context<Message, Expire>) {
        if let Self::Asking = self {
            ctx.set_lease(Expire, Duration::from_millis(900));
            ctx.send(SERVER, Message::Acquire);
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, Expire>) {
        match (message, &self) {
            (Message::Acquire, Self::Free) => {
                *self = Self::Granted;
                ctx.set_wait(Expire, Duration::from_millis(1100));
                ctx.send(from, Message::Grant);
            }
            (Message::Grant, Self::Asking) => *self = Self::Holding,
            _ => {}
        }
    }

    fn on_timer(&mut self, _: Expire, _: &mut Context<Message, Expire>) {
        *self = if let Self::Granted = self { Self::Free } else { Self::Expired };
    }
}

fn leases(options: &Options) -> Result<Model, String> {
    let holders = options.clients.unwrap_or(2);
    if holders < 2 {
        return Err("a lock needs two clients".to_owned());
    }
    let one_holder = Predicate::for_each_pair::<Lock>("one holder", |(_, a), (_, b)| {
        (!matches!((a, b), (Lock::Holding, Lock::Holding))).into()
    });
    let model = Model::new().node(SERVER, Lock::Free).drift(Drift::percent(9));
    let model = (1..=holders).fold(model, |model, number| model.node(Address::client(number), Lock::Asking));
    Ok(model.invariant(one_holder.while_leases_hold()))
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Retry;

/// A client accepts only the reply of its present round. With one round it never retries; with more it may retry forever.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Peer {
    Echo,
    Waiting { round: u8, rounds: u8 },
    Done,
}

impl Node for Peer {
    type Message = u8;
    type Timer = Retry;

    fn init(&mut self, ctx: &mut Context<u8, Retry>) {
        if let Self::Waiting { round, rounds } = *self {
            ctx.send(SERVER, round);
            if rounds > 1 {
                ctx.set_timer(Retry, Duration::from_millis(100));
            }
        }
    }

    fn on_message(&mut self, from: Address, number: u8, ctx: &mut Context<u8, Retry>) {
        match *self {
            Self::Echo => ctx.send(from, number),
            Self::Waiting { round, .. } if round == number => *self = Self::Done,
            _ => {}
        }
    }

    fn on_timer(&mut self, _: Retry, ctx: &mut Context<u8, Retry>) {
        if let Self::Waiting { round, rounds } = self {
            *round = (*round + 1) % *rounds;
            self.init(ctx);
        }
    }
}

pub(crate) fn answered() -> Predicate {
    Predicate::for_each("all are answered", |_, peer: &Peer| (!matches!(peer, Peer::Waiting { .. })).into())
}

pub(crate) fn before_round(last: u8) -> Predicate {
    Predicate::for_each(format!("before round {last}"), move |_, peer: &Peer| {
        (!matches!(peer, Peer::Waiting { round, .. } if *round >= last)).into()
    })
}

pub(crate) fn requests(clients: u16, rounds: u8) -> Model {
    let client = Peer::Waiting { round: 0, rounds };
    let model = Model::new().node(SERVER, Peer::Echo).links(Links::Duplicating).goal(answered());
    (1..=clients).fold(model, |model, number| model.node(Address::client(number), client.clone()))
}

fn retries(options: &Options) -> Result<Model, String> {
    let rounds = options.own("rounds")?;
    let mut model = requests(options.clients.unwrap_or(1), rounds);
    if !options.own::<String>("assume")?.is_empty() {
        model = model.assume(before_round(options.own("assume")?));
    }
    if options.own("history")? {
        let sent = HistoryVariable::new(BTreeSet::<u8>::new(), |sent, step| {
            sent.extend(step.sent::<u8>().into_iter().map(|(_, round)| round));
        });
        model =
            model.monitor(sent.invariant("few rounds", move |sent, _| (sent.len() <= rounds.into()).into()));
    }
    Ok(model)
}
