//! The counts of handlers, messages and timers while walks run, by small numbers. They become a [`Tally`] at the end.

use super::table::{FAULT, Move, Sort, Table};
use super::world::World;
use crate::strategy::engine::actions::{Performed, performed};
use crate::strategy::engine::tally::Tally;

/// The counts of one walker.
pub(crate) struct Counts {
    nodes: usize,
    /// By node and source: for each kind the runs of its handler, and those with an effect.
    runs: Vec<Vec<(u64, u64)>>,
    /// By sender and receiver.
    messages: Vec<Vec<u64>>,
    /// By node.
    timers: Vec<Vec<u64>>,
    /// The messages to unknown addresses, as `Ping to server9`.
    strays: Vec<String>,
    actions: Performed,
}

impl Counts {
    pub(crate) fn new(nodes: usize) -> Self {
        Self {
            nodes,
            runs: vec![Vec::new(); nodes * (nodes + 1)],
            messages: vec![Vec::new(); nodes * (nodes + 1)],
            timers: vec![Vec::new(); nodes],
            strays: Vec::new(),
            actions: Performed::new(),
        }
    }

    /// Counts new messages.
    pub(crate) fn sent(&mut self, messages: &[Move], table: &Table) {
        for message in messages {
            let kind = table[*message].kind;
            *at(&mut self.messages[message.from() * (self.nodes + 1) + message.node()], kind) += 1;
            if message.node() == self.nodes {
                let stray = format!("{} to {}", table.kinds[kind].0, table.envelope(*message).to);
                if !self.strays.contains(&stray) {
                    self.strays.push(stray);
                }
            }
        }
    }

    /// Counts the timers in the queue of a node from place `first` on. Those that never fire stay in the queue, so equal
    /// ones count once.
    pub(crate) fn timers_set(&mut self, world: &mut World<'_>, node: usize, first: usize) {
        let timers = world.local(node).timers.timers().to_vec();
        for (place, timer) in timers.iter().enumerate().skip(first) {
            if world.rules.fires[node] || !timers[..place].contains(timer) {
                let timer = world.table.timer(node, timer.clone(), world.rules);
                *at(&mut self.timers[node], world.table[timer].kind) += 1;
            }
        }
    }

    /// Counts the run of a handler.
    pub(crate) fn handled(&mut self, step: Move, table: &Table, effective: bool) {
        if step.sort != Sort::Crash {
            let source = if step.is_message() { step.from() } else { self.nodes };
            let runs = at(&mut self.runs[step.node() * (self.nodes + 1) + source], table[step].kind);
            *runs = (runs.0 + 1, runs.1 + u64::from(effective));
        }
        if step.sort == Sort::Timer {
            self.actions.extend(performed(&table[step].event));
        }
    }

    pub(crate) fn tally(&self, table: &Table) -> Tally {
        let mut tally = Tally { actions: self.actions.clone(), ..Tally::default() };
        let (receivers, name) = (self.nodes + 1, |kind: usize| &table.kinds[kind].0);
        for (place, runs) in self.runs.iter().enumerate() {
            let (node, from) = (place / receivers, place % receivers);
            for (kind, count) in runs.iter().enumerate().filter(|(_, (inputs, _))| *inputs > 0) {
                let handler = match kind {
                    FAULT => "recover".to_owned(),
                    _ if from == self.nodes => format!("on_timer({})", name(kind)),
                    _ => format!("on_message({})", name(kind)),
                };
                tally.runs.insert((node, from, handler), *count);
            }
        }
        for (place, messages) in self.messages.iter().enumerate() {
            for (kind, count) in messages.iter().enumerate().filter(|(_, count)| **count > 0) {
                tally.messages.insert((place / receivers, place % receivers, name(kind).clone()), *count);
            }
        }
        for (node, timers) in self.timers.iter().enumerate() {
            for (kind, count) in timers.iter().enumerate().filter(|(_, count)| **count > 0) {
                tally.timers.insert((node, name(kind).clone()), *count);
            }
        }
        tally.unknown_receivers = self.strays.iter().cloned().collect();
        tally
    }
}

/// Returns the count of a kind.
fn at<T: Clone + Default>(counts: &mut Vec<T>, kind: usize) -> &mut T {
    if counts.len() <= kind {
        counts.resize(kind + 1, T::default());
    }
    &mut counts[kind]
}
