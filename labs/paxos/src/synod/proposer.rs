//! The proposer: it finds out which value it may propose, proposes it, and learns whether it is chosen.
// STUB: #![allow(unused)] // Remove this line when you start.

use std::collections::{BTreeMap, BTreeSet};

use framework::{Address, Node};
use serde::{Deserialize, Serialize};

use crate::synod::message::{Message, Proposal, RETRY, Timer};
use crate::synod::{Context, Decides};

/// A server that wants a value to be chosen, and decides when it knows which one is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Proposer {
    /// The number of proposers. Never changes.
    proposers: u64,
    /// The acceptors. Never changes.
    acceptors: Vec<Address>,
    /// The number of its next or current proposal; at first, its own place among the proposers.
    number: u64,
    /// The value that it proposes.
    value: String,
    // BEGIN SOLUTION
    /// Its progress with this number.
    phase: Phase,
    /// The value that is chosen, once it knows it.
    decision: Option<String>,
    // END SOLUTION
    // STUB: // Your fields.
}
// BEGIN SOLUTION

/// The progress of a proposal.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Phase {
    /// It has not begun.
    Waiting,
    /// Phase 1, with the promises so far, and the proposals that came with them.
    Preparing(BTreeMap<Address, Option<Proposal>>),
    /// Phase 2, with the acceptors that have accepted the proposal.
    Accepting(BTreeSet<Address>),
}
// END SOLUTION

impl Proposer {
    /// Creates proposer `number` (from 1) of `proposers`.
    pub fn new(number: u64, proposers: u64, acceptors: Vec<Address>, value: String) -> Self {
        // BEGIN SOLUTION
        Self { proposers, acceptors, number, value, phase: Phase::Waiting, decision: None }
        // END SOLUTION
        // STUB: Self { proposers, acceptors, number, value }
    }
    // BEGIN SOLUTION

    /// Returns whether this many acceptors are a majority.
    fn is_majority(&self, count: usize) -> bool {
        2 * count > self.acceptors.len()
    }
    // END SOLUTION

    fn on_promise(&mut self, from: Address, number: u64, accepted: Option<Proposal>, ctx: &mut Context) {
        // BEGIN SOLUTION
        let Phase::Preparing(promises) = &mut self.phase else { return };
        if number != self.number {
            return;
        }
        promises.insert(from, accepted);
        let count = promises.len();
        let latest = promises.values().flatten().max_by_key(|proposal| proposal.number).cloned();
        if self.is_majority(count) {
            if let Some(latest) = latest {
                self.value = latest.value;
            }
            self.phase = Phase::Accepting(BTreeSet::new());
            let proposal = Proposal { number, value: self.value.clone() };
            ctx.broadcast(&self.acceptors, &Message::Accept(proposal));
        }
        // END SOLUTION
        // STUB: todo!("part 1: count the promises, and propose when there are enough (docs/synod.md, \"Proposers\")")
    }

    fn on_accepted(&mut self, from: Address, number: u64) {
        // BEGIN SOLUTION
        let Phase::Accepting(accepted) = &mut self.phase else { return };
        if number != self.number {
            return;
        }
        accepted.insert(from);
        let count = accepted.len();
        if self.is_majority(count) {
            self.decision = Some(self.value.clone());
        }
        // END SOLUTION
        // STUB: todo!("part 1: decide when the value is chosen (docs/synod.md, \"Proposers\")")
    }
}

impl Node for Proposer {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        ctx.set_timer(Timer::Propose, RETRY);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Promise { number, accepted } => self.on_promise(from, number, accepted, ctx),
            Message::Accepted { number } => self.on_accepted(from, number),
            // Only proposers send these.
            Message::Prepare { .. } | Message::Accept(_) => {}
        }
    }

    fn on_timer(&mut self, Timer::Propose: Timer, ctx: &mut Context) {
        // BEGIN SOLUTION
        if self.decision.is_some() {
            return;
        }
        if !matches!(self.phase, Phase::Waiting) {
            self.number += self.proposers;
        }
        self.phase = Phase::Preparing(BTreeMap::new());
        ctx.broadcast(&self.acceptors, &Message::Prepare { number: self.number });
        ctx.set_timer(Timer::Propose, RETRY);
        // END SOLUTION
        // STUB: todo!("part 1: ask for promises, with a greater number each time (docs/synod.md, \"Proposers\")")
    }
}

impl Decides for Proposer {
    fn decision(&self) -> Option<&str> {
        // BEGIN SOLUTION
        self.decision.as_deref()
        // END SOLUTION
        // STUB: None // Part 1.
    }
    // BEGIN SOLUTION

    fn ballot_number(&self) -> u64 {
        self.number
    }
    // END SOLUTION
}
