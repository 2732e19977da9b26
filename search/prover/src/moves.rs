//! The steps that end in the current round, and the check that steps can be sorted by their rounds.
//!
//! A node that is still in an earlier round is *frozen*: one state of its class stands in for it. It can only move into the current round, by a message of
//! that round or by an *exit*, which is a step that was found earlier and put off.

use std::collections::BTreeSet;
use std::rc::Rc;

use ahash::AHashMap;

use crate::events::{EventId, Inputs, Mail, NOTHING};
use crate::nodes::{CLIENTS, NodeState, StateId};
use crate::problem::Stop;
use crate::table::{Branch, Table};

/// The steps of one state that have the same effect.
#[derive(Clone, Copy)]
pub(crate) struct Move {
    pub(crate) to: StateId,
    pub(crate) sent: Mail,
    /// The events of which it needs one.
    pub(crate) guard: Inputs,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Step {
    to: StateId,
    sent: Mail,
    event: EventId,
}

pub(crate) struct Moves<'t, 'a> {
    pub(crate) table: &'t mut Table<'a>,
    pub(crate) round: u32,
    /// The messages that count as sent from the start.
    pub(crate) early: Mail,
    /// The further messages that must count so, or the steps cannot be sorted.
    pub(crate) late: BTreeSet<EventId>,
    /// The stand-in for each class, and for the step invariants that its leaders defer.
    stand_ins: AHashMap<(StateId, u64), StateId>,
    /// The states for which each stand-in stands.
    members: AHashMap<StateId, BTreeSet<StateId>>,
    /// The exits of each class: their targets and messages.
    exits: AHashMap<StateId, BTreeSet<(StateId, Mail)>>,
    /// The steps of all members of a stand-in by one message.
    of_members: AHashMap<(StateId, EventId), Vec<Step>>,
}

impl<'t, 'a> Moves<'t, 'a> {
    pub(crate) fn new(table: &'t mut Table<'a>, early: Mail) -> Self {
        Self {
            table,
            round: 0,
            early,
            late: BTreeSet::new(),
            stand_ins: AHashMap::new(),
            members: AHashMap::new(),
            exits: AHashMap::new(),
            of_members: AHashMap::new(),
        }
    }

    pub(crate) fn enter(&mut self, round: u32) {
        self.round = round;
        self.of_members = AHashMap::new();
    }

    /// Returns the state that stands in for this one in later rounds.
    ///
    /// Leaders that can take a step which depends on other nodes are kept apart from those that cannot: their views do not show what they
    /// know about their followers.
    pub(crate) fn freeze(&mut self, state: StateId) -> StateId {
        if self.is_frozen(state) {
            return state;
        }

        let NodeState { class, reign, .. } = self.table.nodes[state];
        let deferring = if reign.is_some() { self.table.deferring[state as usize] } else { 0 };
        let stand_in = *self.stand_ins.entry((class, deferring)).or_insert(state);
        self.members.entry(stand_in).or_default().insert(state);
        stand_in
    }

    /// Returns the step invariants that any member of a stand-in defers, as bits.
    pub(crate) fn deferring(&self, stand_in: StateId) -> u64 {
        self.members[&stand_in].iter().fold(0, |all, member| all | self.table.deferring[*member as usize])
    }

    fn is_frozen(&self, state: StateId) -> bool {
        self.table.nodes[state].marks.round < self.round
    }

    /// Returns the moves that need no message of this round. `old` are the messages from before it.
    pub(crate) fn free(&mut self, state: StateId, old: Inputs) -> Result<Vec<Move>, Stop> {
        if self.is_frozen(state) {
            let exits = self.exits.get(&self.table.nodes[state].class).into_iter().flatten();
            let due = exits.filter(|(to, _)| self.table.nodes[*to].marks.round == self.round);
            return Ok(due.map(|&(to, sent)| Move { to, sent, guard: NOTHING }).collect());
        }

        let mut events = self.table.own_events(state);
        events.extend_from_slice(self.table.events.list(old));
        let steps = self.steps(state, &events)?;
        Ok(self.merge(state, steps))
    }

    /// Returns the moves by some messages of this round.
    pub(crate) fn by(&mut self, state: StateId, messages: Inputs) -> Result<Vec<Move>, Stop> {
        let messages = Rc::clone(self.table.events.list(messages));
        let steps = match self.is_frozen(state) {
            true => self.steps_of_members(state, &messages)?,
            false => self.steps(state, &messages)?,
        };
        Ok(self.merge(state, steps))
    }

    fn steps_of_members(&mut self, stand_in: StateId, messages: &[EventId]) -> Result<Vec<Step>, Stop> {
        let is_new = |message: &EventId| !self.of_members.contains_key(&(stand_in, *message));
        let new = Vec::from_iter(messages.iter().copied().filter(is_new));

        if !new.is_empty() {
            let mut steps = BTreeSet::new();
            for member in self.members[&stand_in].clone() {
                steps.extend(self.steps(member, &new)?);
            }

            self.of_members.extend(new.iter().map(|message| ((stand_in, *message), Vec::new())));
            for step in steps {
                self.of_members.entry((stand_in, step.event)).or_default().push(step);
            }
        }
        Ok(messages.iter().flat_map(|message| &self.of_members[&(stand_in, *message)]).copied().collect())
    }

    /// Returns the steps of a state that end in this round. Those that end later become exits.
    fn steps(&mut self, state: StateId, events: &[EventId]) -> Result<Vec<Step>, Stop> {
        self.table.try_events(state, events)?;

        let table = &*self.table;
        let mut steps = Vec::new();
        for &event in events {
            for &Branch { to, sent, .. } in table.branches(state, event) {
                let round = table.nodes[to].marks.round;
                if round == CLIENTS {
                    let is_early =
                        |it| table.events.contains(table.events.to(table.events.node(it), self.early), it);
                    self.late.extend(table.events.messages(sent).filter(|message| !is_early(*message)));
                    steps.push(Step { to, sent: NOTHING, event });
                } else if round == self.round {
                    steps.push(Step { to, sent, event });
                } else if round > self.round {
                    self.exits.entry(table.nodes[state].class).or_default().insert((to, sent));
                } else if !self.has_early_twin(state, event) {
                    self.late.insert(event);
                }
            }
        }
        Ok(steps)
    }

    /// Returns whether an early message has the same effect, as a request does that a follower has forwarded.
    fn has_early_twin(&self, state: StateId, event: EventId) -> bool {
        let table = &*self.table;
        let early = table.events.list(table.events.to(table.nodes[state].node, self.early));
        early.iter().any(|twin| table.branches(state, *twin) == table.branches(state, event))
    }

    /// Joins the steps with the same effect. All that only send become one move, which is the first.
    fn merge(&mut self, state: StateId, mut steps: Vec<Step>) -> Vec<Move> {
        let events = &mut self.table.events;
        let mut moves = Vec::new();

        let staying = steps.extract_if(.., |step| step.to == state);
        let messages = Vec::from_iter(staying.flat_map(|step| events.messages(step.sent)));
        if !messages.is_empty() {
            moves.push(Move { to: state, sent: events.mail(&messages), guard: NOTHING });
        }

        steps.sort_unstable();
        for group in steps.chunk_by(|a, b| a.to == b.to && a.sent == b.sent) {
            let guard = events.inputs(group.iter().map(|step| step.event).collect());
            moves.push(Move { to: group[0].to, sent: group[0].sent, guard });
        }
        moves
    }
}
