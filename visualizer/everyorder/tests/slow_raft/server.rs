//! A small Raft on a write-ahead log. Each leader appends one entry, and syncs it while it replicates it.
//!
//! One rule makes it correct: a message that relies on a record waits until that record is synced. That includes what a server
//! tells itself.

use everyorder::{Address, Context, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::disk::{Disk, Synced, Syncs};
use crate::{CLIENT, SERVERS};

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Mistake {
    /// A follower acknowledges entries before they are synced.
    EarlyAcknowledgment,
    /// A server grants a vote before it is synced.
    EarlyVote,
    /// A leader counts its own copy before it is synced.
    CountsUnsyncedCopy,
    /// A candidate asks for votes before its term is synced. Its own vote waits, but the two others can elect it.
    EarlyCampaign,
    /// Recovery stops at a torn record but leaves it in the file, where it hides all later writes from the next recovery.
    KeepsTornTail,
    /// Recovery skips a damaged record, and reads on.
    SkipsDamage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) term: u8,
    command: char,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    Term {
        term: u8,
        vote: Address,
    },
    /// It replaces the entries from `index` on.
    Entry {
        index: usize,
        entry: Entry,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Message {
    RequestVote { term: u8, last_term: u8 },
    Vote { term: u8 },
    Append { term: u8, log: Vec<Entry> },
    Stored { term: u8 },
    Committed { term: u8, log: Vec<Entry> },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Timer {
    Campaign,
    Disk(Synced),
}

impl From<Synced> for Timer {
    fn from(synced: Synced) -> Self {
        Self::Disk(synced)
    }
}

/// Two of three servers are a majority, so it suffices to remember the first.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Role {
    Follower,
    Candidate { first_vote: Option<Address> },
    Leader { first_copy: Option<Address> },
}

/// A message that waits until the first `length` records are synced.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Waiting {
    length: usize,
    to: Address,
    message: Message,
}

pub(crate) type Ctx = Context<Message, Timer>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Server {
    mistake: Option<Mistake>,
    role: Role,
    pub(crate) term: u8,
    vote: Option<Address>,
    pub(crate) log: Vec<Entry>,
    /// The command that it proposes as a leader. After a restart, that is another one.
    pub(crate) command: char,
    pub(crate) disk: Disk<Record>,
    waiting: Vec<Waiting>,
}

impl Server {
    pub(crate) fn new(mistake: Option<Mistake>, syncs: Syncs) -> Self {
        Self {
            mistake,
            role: Role::Follower,
            term: 0,
            vote: None,
            log: Vec::new(),
            command: 'a',
            disk: Disk::new(syncs),
            waiting: Vec::new(),
        }
    }

    pub(crate) fn leads(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    pub(crate) fn last_term(&self) -> u8 {
        self.log.last().map_or(0, |entry| entry.term)
    }

    fn apply(&mut self, record: Record) {
        match record {
            Record::Term { term, vote } => (self.term, self.vote) = (term, Some(vote)),
            Record::Entry { index, entry } => {
                self.log.truncate(index);
                self.log.push(entry);
            }
        }
    }

    fn write(&mut self, records: Vec<Record>, ctx: &mut Ctx) {
        records.iter().for_each(|record| self.apply(*record));
        self.disk.append(records, ctx);
    }

    /// Sends a message once all writes so far are synced. Even the reply to a duplicate has to wait, although it wrote nothing.
    fn send_synced(&mut self, to: Address, message: Message, ctx: &mut Ctx) {
        if !self.disk.is_syncing() || self.sends_early(&message) {
            self.send(to, message, ctx);
        } else if !self.waiting.iter().any(|other| other.to == to && other.message == message) {
            self.waiting.push(Waiting { length: self.disk.records().len(), to, message });
        }
    }

    fn sends_early(&self, message: &Message) -> bool {
        matches!(
            (self.mistake, self.role, message),
            (Some(Mistake::EarlyAcknowledgment), Role::Follower, Message::Stored { .. })
                | (Some(Mistake::EarlyVote), Role::Follower, Message::Vote { .. })
                | (Some(Mistake::CountsUnsyncedCopy), Role::Leader { .. }, Message::Stored { .. })
                | (Some(Mistake::EarlyCampaign), _, Message::RequestVote { .. })
        )
    }

    fn send(&mut self, to: Address, message: Message, ctx: &mut Ctx) {
        if to == ctx.address() { self.on_message(to, message, ctx) } else { ctx.send(to, message) }
    }

    fn campaign(&mut self, ctx: &mut Ctx) {
        let term = self.term + 1;
        self.role = Role::Candidate { first_vote: None };
        self.write(vec![Record::Term { term, vote: ctx.address() }], ctx);
        for peer in peers(ctx) {
            self.send_synced(peer, Message::RequestVote { term, last_term: self.last_term() }, ctx);
        }
        self.send_synced(ctx.address(), Message::Vote { term }, ctx);
    }

    fn consider(&mut self, candidate: Address, term: u8, ctx: &mut Ctx) {
        if term > self.term {
            self.role = Role::Follower;
            self.write(vec![Record::Term { term, vote: candidate }], ctx);
        }
        if term == self.term && self.vote == Some(candidate) {
            self.send_synced(candidate, Message::Vote { term }, ctx);
        }
    }

    fn lead(&mut self, ctx: &mut Ctx) {
        let Self { term, command, .. } = *self;
        self.role = Role::Leader { first_copy: None };
        self.write(vec![Record::Entry { index: self.log.len(), entry: Entry { term, command } }], ctx);
        // This need not wait, because it does not claim that the leader has stored anything.
        ctx.broadcast(&peers(ctx), &Message::Append { term, log: self.log.clone() });
        self.send_synced(ctx.address(), Message::Stored { term }, ctx);
    }

    fn follow(&mut self, leader: Address, term: u8, log: &[Entry], ctx: &mut Ctx) {
        self.role = Role::Follower;
        let common = self.log.iter().zip(log).take_while(|(own, new)| own.term == new.term).count();
        let mut records = Vec::from_iter((term > self.term).then_some(Record::Term { term, vote: leader }));
        records.extend((common..log.len()).map(|index| Record::Entry { index, entry: log[index] }));
        self.write(records, ctx);
        self.send_synced(leader, Message::Stored { term }, ctx);
    }
}

fn peers(ctx: &Ctx) -> Vec<Address> {
    SERVERS.into_iter().filter(|server| *server != ctx.address()).collect()
}

impl Node for Server {
    type Message = Message;
    type Timer = Timer;
    const CHOOSES: bool = true;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        let own_last_term = self.last_term();
        match (&mut self.role, message) {
            (_, Message::RequestVote { term, last_term }) if last_term >= own_last_term => {
                self.consider(from, term, ctx);
            }
            (_, Message::Append { term, log }) if term >= self.term => self.follow(from, term, &log, ctx),
            (Role::Candidate { first_vote }, Message::Vote { term }) if term == self.term => {
                let is_majority = *first_vote.get_or_insert(from) != from;
                if is_majority {
                    self.lead(ctx);
                }
            }
            (Role::Leader { first_copy }, Message::Stored { term }) if term == self.term => {
                let is_majority = *first_copy.get_or_insert(from) != from;
                if is_majority {
                    ctx.send(CLIENT, Message::Committed { term, log: self.log.clone() });
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx) {
        match timer {
            Timer::Campaign => self.campaign(ctx),
            Timer::Disk(synced) => {
                self.disk.end_sync(synced, ctx);
                while self.waiting.first().is_some_and(|next| next.length <= self.disk.synced()) {
                    let Waiting { to, message, .. } = self.waiting.remove(0);
                    self.send(to, message, ctx);
                }
            }
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Ctx) {
        self.command = 'b';
        let Some(durable) = durable else { return };
        self.disk = Disk::reopen(&durable, ctx);
        let records = self.disk.records().to_vec();
        let whole = records.iter().take_while(|record| record.is_some()).count();
        let (read, kept) = match self.mistake {
            Some(Mistake::KeepsTornTail) => (whole, records.len()),
            Some(Mistake::SkipsDamage) => (records.len(), records.len()),
            _ => (whole, whole),
        };
        records[..read].iter().flatten().for_each(|record| self.apply(*record));
        self.disk.truncate(kept, ctx);
    }
}
