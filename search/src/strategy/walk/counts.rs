//! The counts of handlers, messages and timers while probes run, by small numbers. They become a [`Tally`] now and then.

use framework::Address;
use framework::testing::{Payload, PendingTimer};

use super::tables::{Known, Sent};
use crate::strategy::engine::tally::Tally;

/// The number of a kind of message or timer.
pub(crate) type Kind = usize;

/// Stands for the start of a node after a crash, which handles nothing.
const RESTART: Kind = 0;

/// The counts of one thread.
pub(crate) struct Counts {
    nodes: usize,
    /// The words for the kinds, by their numbers.
    kinds: Vec<String>,
    /// By node and source: for each kind the runs of its handler, and those with an effect.
    runs: Vec<Vec<(u64, u64)>>,
    /// By sender and receiver.
    messages: Vec<Vec<u64>>,
    /// By node.
    timers: Vec<Vec<u64>>,
    /// For messages to unknown addresses.
    strays: Vec<(Kind, Address)>,
}

impl Counts {
    pub(crate) fn new(nodes: usize) -> Self {
        Self {
            nodes,
            kinds: vec!["recover".to_owned()],
            runs: vec![Vec::new(); nodes * (nodes + 1)],
            messages: vec![Vec::new(); nodes * (nodes + 1)],
            timers: vec![Vec::new(); nodes],
            strays: Vec::new(),
        }
    }

    /// Returns the number of a payload's kind. The word for it is made by a `Debug`, which is slow.
    pub(crate) fn kind(&mut self, payload: &Payload) -> Kind {
        let word = payload.kind();
        let known = self.kinds.iter().skip(RESTART + 1).position(|known| *known == word);
        known.map_or_else(
            || {
                self.kinds.push(word);
                self.kinds.len() - 1
            },
            |place| place + RESTART + 1,
        )
    }

    /// Returns a hash of a kind. Unlike its number, it is the same on every thread.
    pub(crate) fn hash_of(&self, kind: Kind) -> u64 {
        xxhash_rust::xxh3::xxh3_64(self.kinds[kind].as_bytes())
    }

    /// Counts a new message.
    pub(crate) fn message_sent(&mut self, sent: &Sent) {
        count(&mut self.messages[sent.from * (self.nodes + 1) + sent.receiver], sent.kind);
        let stray = (sent.kind, sent.envelope.to);
        if sent.receiver == self.nodes && !self.strays.contains(&stray) {
            self.strays.push(stray);
        }
    }

    /// Counts the timers in the queue of a node from place `first` on. Those that never fire stay in the queue, so equal
    /// ones count once.
    pub(crate) fn timers_set(&mut self, i: usize, node: &Known, first: usize, fire: bool) {
        let timers: &[PendingTimer] = node.subject.local.timers.as_slice();
        for (place, timer) in node.pending.iter().enumerate().skip(first) {
            if fire || !timers[..place].contains(&timers[place]) {
                count(&mut self.timers[i], timer.kind);
            }
        }
    }

    /// Counts the run of a handler for a message.
    pub(crate) fn message_handled(&mut self, node: usize, from: usize, kind: Kind, effective: bool) {
        let runs = &mut self.runs[node * (self.nodes + 1) + from];
        if runs.len() <= kind {
            runs.resize(kind + 1, (0, 0));
        }
        runs[kind] = (runs[kind].0 + 1, runs[kind].1 + u64::from(effective));
    }

    /// Counts the run of a handler for a timer of this kind, or for a restart.
    pub(crate) fn own_event_handled(&mut self, node: usize, timer: Option<Kind>, effective: bool) {
        self.message_handled(node, self.nodes, timer.unwrap_or(RESTART), effective);
    }

    /// Returns the counts so far, and begins again.
    pub(crate) fn take(&mut self) -> Tally {
        let mut tally = Tally::default();
        let receivers = self.nodes + 1;
        for (place, runs) in self.runs.iter_mut().enumerate() {
            let (node, from) = (place / receivers, place % receivers);
            for (kind, count) in runs.drain(..).enumerate().filter(|(_, (inputs, _))| *inputs > 0) {
                let word = &self.kinds[kind];
                let handler = match kind {
                    RESTART => word.clone(),
                    _ if from == self.nodes => format!("on_timer({word})"),
                    _ => format!("on_message({word})"),
                };
                tally.runs.insert((node, from, handler), count);
            }
        }
        for (place, messages) in self.messages.iter_mut().enumerate() {
            for (kind, count) in messages.drain(..).enumerate().filter(|(_, count)| *count > 0) {
                let key = (place / receivers, place % receivers, self.kinds[kind].clone());
                tally.messages.insert(key, count);
            }
        }
        for (node, timers) in self.timers.iter_mut().enumerate() {
            for (kind, count) in timers.drain(..).enumerate().filter(|(_, count)| *count > 0) {
                tally.timers.insert((node, self.kinds[kind].clone()), count);
            }
        }
        let strays = self.strays.drain(..).map(|(kind, to)| format!("{} to {to}", self.kinds[kind]));
        tally.unknown_receivers = strays.collect();
        tally
    }
}

fn count(counts: &mut Vec<u64>, kind: Kind) {
    if counts.len() <= kind {
        counts.resize(kind + 1, 0);
    }
    counts[kind] += 1;
}
