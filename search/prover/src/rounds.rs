//! Computes the superset round by round, and each round leader by leader.
//!
//! Steps of different nodes commute, so an execution can be sorted by the rounds in which its steps end, provided that no message has an
//! effect in a round before its sender's. A message that has one counts as sent from the start, and the proof begins again. Sorting keeps
//! the superset small: a server of term 2 may have voted for anyone in term 1, but by then no server counts those votes.

use fixedbitset::FixedBitSet;
use search::{Results, Settings, State};

use crate::diagram::{Diagrams, EMPTY, Tuples};
use crate::events::{EventId, Mail};
use crate::growth::Growth;
use crate::moves::Moves;
use crate::nodes::CLIENTS;
use crate::problem::{Problem, Stop, Suspicion};
use crate::saturation::{Case, Saturation};
use crate::table::Table;
use crate::{audit, confirm, growth, properties};

/// A superset of the reachable states in which all invariants hold.
pub struct Proof {
    /// The names of the goals that no execution reaches. The others may still be unreachable.
    pub unreachable: Vec<String>,
    views: Tuples,
}

/// One attempt to prove a system.
pub struct Prover<'a> {
    table: Table<'a>,
}

impl<'a> Prover<'a> {
    /// Prepares a proof. It calls `may_continue` many times a second, with the number of node states so far.
    pub fn new(problem: &'a Problem, may_continue: &'a mut dyn FnMut(usize) -> bool) -> Self {
        Self { table: Table::new(problem, may_continue) }
    }

    /// Proves the invariants and the step invariants. Call it once.
    ///
    /// # Errors
    ///
    /// With the reason why it has ended early.
    pub fn prove(&mut self) -> Result<Proof, Stop> {
        self.table.start()?;

        let mut early = self.table.network;
        let views = loop {
            let mut moves = Moves::new(&mut self.table, early);
            if let Some(views) = all_rounds(&mut moves)? {
                break views;
            }

            let late = Vec::from_iter(moves.late);
            let late = self.table.events.mail(&late);
            early = self.table.events.join(early, late);
        };

        let unreachable = properties::unreachable_goals(&mut self.table, &views)?;
        Ok(Proof { unreachable, views })
    }

    /// Adds the properties that this prover's proof covers each state and each step. No search within the same bounds may violate them.
    pub fn audit(&self, proof: Proof, settings: &mut Settings) {
        audit::add_properties(&self.table, proof.views, settings);
    }

    /// Returns the likely reason why the proof has not ended so far.
    pub fn growth(&self) -> Option<Growth> {
        growth::likely_reason(&self.table.nodes, self.table.problem.max_round)
    }

    /// Looks for an execution that confirms a suspicion. It is replayed from `start` and judged by `settings` alone, and then minimized.
    pub fn confirm(&mut self, suspicion: &Suspicion, start: &State, settings: &Settings) -> Option<Results> {
        confirm::confirm(&mut self.table, suspicion, start, settings)
    }
}

/// Returns the checked tuples of views, or `None` if more messages must be early.
fn all_rounds(moves: &mut Moves<'_, '_>) -> Result<Option<Tuples>, Stop> {
    let mut initial = moves.table.nodes.initial();
    initial.sort_by_key(|state| moves.table.nodes.is_client(*state as usize));
    let mut diagrams = Diagrams::new();
    let set = diagrams.singleton(&initial);
    let mut tuples = Tuples { diagrams, set };

    let max_round = moves.table.problem.max_round;
    let mut views = None;
    for round in 0..=max_round {
        tuples = one_round(moves, round, tuples)?;
        if round == max_round {
            // All states of the next round are pruned.
            moves.enter(round + 1);
            tuples = Saturation::run(moves, Case { tuples, sent: Vec::new() }, moves.early, false)?.frozen();
        }

        let with_clients = with_clients(moves, &tuples)?;
        if !moves.late.is_empty() {
            return Ok(None);
        }

        // Only the last check is needed, but a bug can make the next round huge.
        let seen = with_clients.map(&|state| moves.table.nodes[state].view);
        properties::check_invariants(moves.table, &seen)?;
        properties::check_steps(moves, &with_clients)?;
        views = Some(seen);
    }
    Ok(views)
}

/// Takes the steps that end in a round: first those before anyone leads, and then the rest for each first leader.
///
/// Any such split is sound. This one pays because followers are nearly independent of each other, given their leader's state.
fn one_round(moves: &mut Moves<'_, '_>, round: u32, tuples: Tuples) -> Result<Tuples, Stop> {
    moves.enter(round);
    let earlier = moves.table.sent_before(tuples.values());
    let nodes = &moves.table.nodes;
    let servers = (0..nodes.addresses.len()).filter(|node| !nodes.is_client(*node)).count();

    let old = old_messages(moves, &tuples, &earlier);
    let mut election = Saturation::run(moves, Case { tuples, sent: Vec::new() }, old, true)?;
    let victories = (0..servers).map(|level| election.victories(level)).collect::<Result<Vec<_>, _>>()?;
    let mut all = election.frozen();

    for (level, cases) in victories.into_iter().enumerate() {
        let mut led = Tuples { diagrams: Diagrams::new(), set: EMPTY };
        for case in cases {
            let old = old_messages(moves, &case.tuples, &earlier);
            led.add(&Saturation::run(moves, case, old, false)?.frozen());
        }
        led.set = led.diagrams.sink(led.set, level);
        all.add(&led);
    }
    Ok(Tuples::copy_of(&all.diagrams, all.set))
}

/// Returns the early messages, and those of earlier rounds that any of the tuples may have sent.
fn old_messages(moves: &mut Moves<'_, '_>, tuples: &Tuples, earlier: &FixedBitSet) -> Mail {
    let table = &mut *moves.table;
    let sent = table.sent_before(tuples.values());
    let old = table.events.mail(&Vec::from_iter(sent.intersection(earlier).map(|it| it as EventId)));
    table.events.join(old, moves.early)
}

/// Takes the steps of the clients. They can come last, because all that clients send is early.
fn with_clients(moves: &mut Moves<'_, '_>, tuples: &Tuples) -> Result<Tuples, Stop> {
    moves.enter(CLIENTS);

    let table = &mut *moves.table;
    let mut sent = Vec::new();
    for state in tuples.values() {
        let mut messages = Vec::from_iter(table.sent_before([state]).ones().map(|it| it as EventId));
        messages.retain(|message| table.nodes.is_client(table.events.node(*message)));
        sent.push((state, table.events.mail(&messages)));
    }

    let case = Case { tuples: Tuples::copy_of(&tuples.diagrams, tuples.set), sent };
    Ok(Saturation::run(moves, case, moves.early, false)?.frozen())
}
