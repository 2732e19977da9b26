//! A server that appends records to its log, and a writer that sends it two.
//!
//! One rule makes it correct: a message that relies on a record waits until that record is synced.

use std::collections::BTreeSet;
use std::mem;

use everyorder::{Address, Context, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::disk::{Disk, Synced, Syncs};

pub(crate) const SERVER: Address = Address::server(1);
pub(crate) const RECORDS: [char; 2] = ['a', 'b'];

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Mistake {
    /// It confirms a record before the record is synced.
    ConfirmsEarly,
    /// It confirms a duplicate at once, since that writes nothing.
    ConfirmsDuplicateEarly,
    /// Recovery stops at a torn record but leaves it in the file, where it hides all later writes from the next recovery.
    KeepsTornTail,
    /// Recovery skips a damaged record, and reads on.
    SkipsDamage,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    Append { index: usize, record: char },
    Confirm { index: usize },
}

type Ctx = Context<Message, Synced>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Server {
    mistake: Option<Mistake>,
    pub(crate) log: Vec<char>,
    disk: Disk<char>,
    /// The confirmations that wait for a sync.
    waiting: BTreeSet<(Address, usize)>,
}

impl Server {
    pub(crate) fn new(mistake: Option<Mistake>, syncs: Syncs) -> Self {
        Self { mistake, log: Vec::new(), disk: Disk::new(syncs), waiting: BTreeSet::new() }
    }
}

impl Node for Server {
    type Message = Message;
    type Timer = Synced;
    const CHOOSES: bool = true;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        let Message::Append { index, record } = message else { return };
        if index > self.log.len() {
            return;
        }

        let is_new = index == self.log.len();
        if is_new {
            self.log.push(record);
            self.disk.append(vec![record], ctx);
        }

        let haste = if is_new { Mistake::ConfirmsEarly } else { Mistake::ConfirmsDuplicateEarly };
        if self.disk.is_syncing() && self.mistake != Some(haste) {
            self.waiting.insert((from, index));
        } else {
            ctx.send(from, Message::Confirm { index });
        }
    }

    fn on_timer(&mut self, synced: Synced, ctx: &mut Ctx) {
        self.disk.end_sync(synced, ctx);
        if self.disk.synced() == self.disk.records().len() {
            for (writer, index) in mem::take(&mut self.waiting) {
                ctx.send(writer, Message::Confirm { index });
            }
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Ctx) {
        let Some(durable) = durable else { return };
        self.disk = Disk::reopen(&durable, ctx);

        let records = self.disk.records();
        let whole = records.iter().take_while(|record| record.is_some()).count();
        let (read, kept) = match self.mistake {
            Some(Mistake::KeepsTornTail) => (whole, records.len()),
            Some(Mistake::SkipsDamage) => (records.len(), records.len()),
            _ => (whole, whole),
        };
        self.log = records[..read].iter().flatten().copied().collect();
        self.disk.truncate(kept, ctx);
    }
}

/// It needs no retries, since the links may deliver each message again.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Writer {
    pub(crate) confirmed: BTreeSet<usize>,
}

impl Node for Writer {
    type Message = Message;
    type Timer = Synced;

    fn init(&mut self, ctx: &mut Ctx) {
        for (index, record) in RECORDS.into_iter().enumerate() {
            ctx.send(SERVER, Message::Append { index, record });
        }
    }

    fn on_message(&mut self, _: Address, message: Message, _: &mut Ctx) {
        if let Message::Confirm { index } = message {
            self.confirmed.insert(index);
        }
    }
}
