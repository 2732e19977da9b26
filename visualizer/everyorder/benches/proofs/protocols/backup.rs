//! Primary-backup without failover. Clients and the primary retry, and the backup relies on the order of its link.

use std::collections::BTreeMap;

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::register::{Clients, Message, WRITTEN};
use super::{RETRY, SERVERS};

const PRIMARY: Address = SERVERS[0];
const BACKUP: Address = SERVERS[1];

type Context = everyorder::Context<Message<Peer>, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Peer {
    Update { version: u8, value: u8 },
    Updated { version: u8 },
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Answer {
    number: u8,
    value: u8,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Primary {
    version: u8,
    value: u8,
    answered: BTreeMap<Address, Answer>,
    /// The write that waits for the backup.
    open: Option<(Address, Answer)>,
}

impl Primary {
    fn answer(&mut self, client: Address, answer: Answer, ctx: &mut Context) {
        self.answered.insert(client, answer);
        ctx.send(client, Message::Reply { number: answer.number, value: answer.value });
    }

    fn update_backup(&self, ctx: &mut Context) {
        ctx.send(BACKUP, Message::Peer(Peer::Update { version: self.version, value: self.value }));
        ctx.set_timer((), RETRY);
    }
}

impl Node for Primary {
    type Message = Message<Peer>;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message<Peer>, ctx: &mut Context) {
        match message {
            Message::Request { number, write } => match (self.answered.get(&from).copied(), write) {
                (Some(last), _) if number == last.number => self.answer(from, last, ctx),
                (Some(last), _) if number < last.number => {}
                _ if self.open.is_some() => {}
                (_, None) => self.answer(from, Answer { number, value: self.value }, ctx),
                (_, Some(value)) => {
                    self.version += 1;
                    self.value = value;
                    self.open = Some((from, Answer { number, value: WRITTEN }));
                    self.update_backup(ctx);
                }
            },
            Message::Peer(Peer::Updated { version }) if version == self.version => {
                if let Some((client, answer)) = self.open.take() {
                    ctx.cancel_timer(());
                    self.answer(client, answer, ctx);
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context) {
        self.update_backup(ctx);
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Backup {
    version: u8,
    value: u8,
    went_back: bool,
}

impl Node for Backup {
    type Message = Message<Peer>;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message<Peer>, ctx: &mut Context) {
        let Message::Peer(Peer::Update { version, value }) = message else { return };
        self.went_back |= version < self.version;
        self.version = version;
        self.value = value;
        ctx.send(from, Message::Peer(Peer::Updated { version }));
    }
}

pub(super) fn model(count: u8) -> Model {
    let model = Model::new()
        .node(PRIMARY, Primary::default())
        .node(BACKUP, Backup::default())
        .invariant(Predicate::for_each("in order", |_, backup: &Backup| (!backup.went_back).into()));
    Clients { count, servers: &[PRIMARY], retries: true }.join::<Peer>(model)
}
