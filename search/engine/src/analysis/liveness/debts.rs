//! The messages that a duplicating network still owes.
//!
//! Such a network keeps every message, so a state of the system does not show which of them have yet to arrive. A state of the graph
//! therefore has one more word, its *debts*. A send makes its message owed, and a delivery or a loss ends that. Fairness demands only
//! owed deliveries. The others are duplicates, which may happen and need not.
//!
//! Each retry would double the states, so a debt is *discharged* as soon as its delivery would change nothing, provided that each reply
//! is owed already or can be discharged in turn. This loses no counterexample, since a run with fewer debts can take the same steps as
//! duplicates, and is no less fair. It invents none, since discharging stands for real deliveries. Two shortcuts would be wrong:
//! dropping the replies of such a delivery, and discharging an exchange that never ends.
//!
//! A discharged message might have led to the goal by arriving later. So each trap is confirmed by a search that keeps all debts. More debts
//! only add ways to the goal, so that search keeps the greatest sets for each state, and a graph without a trap needs none.

use std::rc::Rc;

use ahash::{AHashMap, AHashSet};
use hashbrown::HashTable;

use super::steps::{
    Call, Effects, Halt, Move, Place, Step, Stepper, Steps, debts_word, hash_words, lost_word,
};
use crate::storage::peers::Peers;
use crate::storage::space::{Arrival, ComponentId, Miss};

/// The number of a set of owed messages.
pub(super) type DebtsId = u32;

/// The empty set, which is the only one on links that consume messages.
pub(super) const NO_DEBTS: DebtsId = 0;

/// For each message that a handler sends, the event that delivers it. `None` if it cannot arrive.
type Sends = Rc<[Option<Place>]>;

/// The sets of owed messages that have occurred. A message is the event that delivers it, and a set is sorted.
pub(super) struct Debts {
    messages: Vec<Place>,
    /// Set `i` has the messages from `bounds[i]` to `bounds[i + 1]`.
    bounds: Vec<usize>,
    index: HashTable<DebtsId>,
    sends: AHashMap<Call, Sends>,
    sends_bytes: usize,
    /// Deliveries that are known to change their node.
    changing: AHashSet<Call>,
    /// Whether handlers may run in a state before it is expanded, to find out what it can discharge.
    pub(super) looks_ahead: bool,
}

impl Debts {
    pub(super) fn new() -> Self {
        Self {
            messages: Vec::new(),
            bounds: vec![0, 0],
            index: HashTable::new(),
            sends: AHashMap::new(),
            sends_bytes: 0,
            changing: AHashSet::new(),
            looks_ahead: true,
        }
    }

    pub(super) fn get(&self, id: DebtsId) -> &[Place] {
        &self.messages[self.bounds[id as usize]..self.bounds[id as usize + 1]]
    }

    /// Returns whether a set has all messages of another.
    pub(super) fn includes(&self, id: DebtsId, part: DebtsId) -> bool {
        let all = self.get(id);
        self.get(part).iter().all(|message| all.binary_search(message).is_ok())
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.messages[..]) + 16 * self.bounds.len() + self.sends_bytes + 32 * self.changing.len()
    }

    fn intern(&mut self, owed: &[Place]) -> DebtsId {
        if owed.is_empty() {
            return NO_DEBTS;
        }

        let Self { messages, bounds, index, .. } = self;
        let of = |id: &DebtsId| &messages[bounds[*id as usize]..bounds[*id as usize + 1]];
        let next = bounds.len() as DebtsId - 1;
        let id = *index
            .entry(hash_words(owed), |id| of(id) == owed, |id| hash_words(of(id)))
            .or_insert(next)
            .get();

        if id == next {
            messages.extend_from_slice(owed);
            bounds.push(messages.len());
        }
        id
    }
}

/// The treatment of debts that could be discharged.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Idle {
    Discharged,
    Kept,
}

/// A delivery that is being discharged, or one of its replies.
struct Link {
    message: Place,
    /// Whether all its replies are settled.
    is_settled: bool,
}

/// Memory that is reused from one step to the next.
#[derive(Default)]
pub(super) struct Scratch {
    words: Vec<ComponentId>,
    owed: Vec<Place>,
    chain: Vec<Link>,
}

impl Stepper<'_> {
    /// Returns whether states have debts.
    pub(super) fn has_debts(&self) -> bool {
        !self.engine.space.links.consume()
    }

    /// Returns whether an event delivers a message that a state does not owe.
    pub(super) fn is_duplicate(&self, words: &[ComponentId], place: Place) -> bool {
        self.has_debts()
            && self.engine.space.delivered(place).is_some()
            && !self.debts.get(words[debts_word(words)]).contains(&place)
    }

    /// Returns some starts with their debts. A start owes all its messages.
    pub(super) fn with_first_debts(&mut self, starts: &Steps) -> Result<Steps, Halt> {
        let mut roots = Steps::default();
        for Step { to, moves, fair } in starts.iter() {
            let mut scratch = Scratch { owed: self.engine.space.deliveries(to), ..Scratch::default() };
            moves.clone_into(&mut self.moves);
            if self.look_ahead(to, &scratch.owed)? {
                self.discharge(to, &mut scratch)?;
            }

            let mut words = to.to_vec();
            words[debts_word(to)] = self.debts.intern(&scratch.owed);
            roots.push(Step { to: &words, moves: &self.moves, fair });
            self.check_limits(&roots)?;
        }
        Ok(roots)
    }

    /// Replaces `steps` by those of a state with debts, apart from its [loops](Self::loops).
    pub(super) fn steps_with_debts(
        &mut self,
        words: &[ComponentId],
        idle: Idle,
        steps: &mut Steps,
    ) -> Result<(), Halt> {
        let mut plain = std::mem::take(&mut self.plain_steps);
        self.changing_steps(words, &mut plain)?;
        let changing = plain.len();
        self.add_quiet_steps(words, &mut plain);

        let mut scratch = Scratch::default();
        steps.clear();
        for (number, step) in plain.iter().enumerate() {
            self.update_debts(words, step, idle, &mut scratch)?;
            if number < changing || scratch.words != words {
                steps.push(Step { to: &scratch.words, moves: &self.moves, fair: step.fair });
            }
        }
        self.plain_steps = plain;

        if self.has_loss_left(words) {
            self.add_lost_debts(words, &mut scratch, steps)?;
        }
        Ok(())
    }

    /// Returns the steps of an expanded state that change nothing, not even its debts.
    pub(super) fn loops(&mut self, words: &[ComponentId]) -> Steps {
        let mut loops = Steps::default();
        let mut scratch = Scratch::default();
        for place in self.engine.space.quiet_events(words) {
            let step = Step { to: words, moves: &[Move::Event(self.call(words, place))], fair: Some(place) };
            if !self.has_debts() {
                loops.push(step);
                continue;
            }

            let known = self.update_debts(words, step, Idle::Discharged, &mut scratch);
            assert!(known.is_ok(), "the state was expanded before");
            if scratch.words == words {
                loops.push(Step { moves: &self.moves, ..step });
            }
        }
        loops
    }

    /// Adds the losses of owed messages. A lost message stays in the network: if it arrives after all, it was only late.
    fn add_lost_debts(
        &mut self,
        words: &[ComponentId],
        scratch: &mut Scratch,
        steps: &mut Steps,
    ) -> Result<(), Halt> {
        let before = self.debts.get(words[debts_word(words)]).to_vec();
        for &lost @ (node, event) in &before {
            let envelope = self.engine.space.messages.envelope(event.group(), node, event.bit());
            self.moves.clear();
            self.moves.push(Move::Lose(Rc::new(envelope.clone())));

            scratch.owed.clone_from(&before);
            scratch.owed.retain(|message| *message != lost);
            self.discharge(words, scratch)?;

            words.clone_into(&mut scratch.words);
            scratch.words[lost_word(words)] += 1;
            scratch.words[debts_word(words)] = self.debts.intern(&scratch.owed);
            steps.push(Step { to: &scratch.words, moves: &self.moves, fair: None });
        }
        Ok(())
    }

    /// Leaves the state after a step in `scratch`, and its moves with their discharges in the stepper.
    fn update_debts(
        &mut self,
        from: &[ComponentId],
        step: Step<'_>,
        idle: Idle,
        scratch: &mut Scratch,
    ) -> Result<(), Halt> {
        self.debts.get(from[debts_word(from)]).clone_into(&mut scratch.owed);
        self.owe(step.moves, &mut scratch.owed);
        step.moves.clone_into(&mut self.moves);

        if idle == Idle::Discharged && !scratch.owed.is_empty() {
            let is_known = step.to == from || self.look_ahead(step.to, &scratch.owed)?;
            if is_known || !self.debts.looks_ahead {
                self.discharge(step.to, scratch)?;
            } else {
                // The state is cut with any debts, so they do not matter.
                scratch.owed.clear();
            }
        }

        step.to.clone_into(&mut scratch.words);
        scratch.words[debts_word(from)] = self.debts.intern(&scratch.owed);
        Ok(())
    }

    /// Removes the message that a step delivers from some debts, and adds those that it sends.
    fn owe(&mut self, moves: &[Move], owed: &mut Vec<Place>) {
        let space = &self.engine.space;
        let mut calls = moves.iter().filter_map(Move::call);
        if let Some(delivered) = calls.clone().next().and_then(|(place, _)| space.delivered(place)) {
            owed.retain(|message| *message != delivered);
        }

        // A handler that chooses sends with its last choice.
        let Some(last) = calls.next_back() else { return };
        for message in self.sends(last).iter().flatten() {
            if let Err(place) = owed.binary_search(message) {
                owed.insert(place, *message);
            }
        }
    }

    fn sends(&mut self, call @ ((node, event), local): Call) -> Sends {
        let space = &self.engine.space;
        if let Some(known) = self.debts.sends.get(&call) {
            return Rc::clone(known);
        }

        // This includes the handlers that are passed over because they end the process.
        let is_ignored = space.is_no_op(node, local, event);
        let sent = if is_ignored { Vec::new() } else { Effects::of_call(space, call).sent };
        let sends: Sends = sent.iter().map(|envelope| space.delivery_of(node, envelope)).collect();

        self.debts.sends_bytes += 64 + size_of_val(&sends[..]);
        self.debts.sends.insert(call, Rc::clone(&sends));
        sends
    }

    /// Returns the effect of a delivery. That of a handler which has run on the same node before is often clear without the engine's
    /// tables, in which every state that is only looked at would otherwise get all its successors.
    fn arrival(&self, at: &[ComponentId], message: Place) -> Arrival {
        let space = &self.engine.space;
        let arrival = space.arrival(at, message);
        if arrival != Arrival::Unknown {
            return arrival;
        }

        let call = self.call(at, message);
        let has_news = |sends: &Sends| sends.iter().flatten().any(|sent| !space.is_in_flight(at, *sent));
        let matters =
            self.debts.changing.contains(&call) || self.debts.sends.get(&call).is_some_and(has_news);
        if matters { Arrival::Matters } else { Arrival::Unknown }
    }

    /// Runs the handlers of some sorted messages in a state, as far as their effects are unknown. Returns `false` if that is not allowed,
    /// since the state is cut or lies at the depth limit.
    fn look_ahead(&mut self, at: &[ComponentId], messages: &[Place]) -> Result<bool, Halt> {
        let unknown = messages.iter().filter(|message| self.arrival(at, **message) == Arrival::Unknown);
        let unknown = Vec::from_iter(unknown.copied());
        if unknown.is_empty() {
            return Ok(true);
        }
        if !self.debts.looks_ahead || self.is_cut(at) {
            return Ok(false);
        }

        let miss = |&(node, event): &Place| Miss { node: node as u32, component: at[node], event };
        let misses = Vec::from_iter(unknown.iter().map(miss));
        let faults = self.engine.resolve(&misses, Peers::none()).expect("there are no peers to lose");
        if let Some(fault) = faults.into_iter().next() {
            return Err(Halt::Fault(fault, self.moves.clone()));
        }

        for message in unknown {
            let call = self.call(at, message);
            if self.engine.space.changes_local(at, message) {
                self.debts.changing.insert(call);
            } else {
                self.sends(call);
            }
        }
        Ok(true)
    }

    /// Discharges what it can of the debts in `scratch`, and notes the deliveries among the moves.
    fn discharge(
        &mut self,
        at: &[ComponentId],
        Scratch { owed, chain, .. }: &mut Scratch,
    ) -> Result<(), Halt> {
        let mut place = 0;
        while let Some(&message) = owed.get(place) {
            let depth = self.moves.len();
            chain.clear();
            if self.settles(at, message, owed, chain)? {
                owed.remove(place);
            } else {
                self.moves.truncate(depth);
                place += 1;
            }
        }
        Ok(())
    }

    /// Returns whether a message can arrive now without changing the state or leaving a new debt. `chain` has the messages that were met on
    /// the way to it.
    fn settles(
        &mut self,
        at: &[ComponentId],
        message: Place,
        owed: &[Place],
        chain: &mut Vec<Link>,
    ) -> Result<bool, Halt> {
        let call = self.call(at, message);
        let mut arrival = self.arrival(at, message);
        if arrival == Arrival::Unknown && self.look_ahead(at, &[message])? {
            arrival = self.arrival(at, message);
        }

        match arrival {
            Arrival::Never => return Ok(true),
            Arrival::Ignored => {
                self.moves.push(Move::Discharge(call));
                return Ok(true);
            }
            Arrival::Repeats => {}
            Arrival::KeepsComponent if self.keeps_state(at, message)? => {}
            Arrival::KeepsComponent | Arrival::Matters | Arrival::Unknown => return Ok(false),
        }
        self.moves.push(Move::Discharge(call));

        let own = chain.len();
        chain.push(Link { message, is_settled: false });
        for &reply in self.sends(call).iter().flatten() {
            // A message that is met again before it is settled belongs to an endless exchange.
            let is_settled = match chain.iter().find(|link| link.message == reply) {
                Some(link) => link.is_settled,
                None => owed.contains(&reply) || self.settles(at, reply, owed, chain)?,
            };
            if !is_settled {
                return Ok(false);
            }
        }
        chain[own].is_settled = true;
        Ok(true)
    }

    /// Returns whether an event that keeps its node's component also keeps the history variables and the zone.
    fn keeps_state(&mut self, at: &[ComponentId], place: Place) -> Result<bool, Halt> {
        let mut next = at.to_vec();
        self.advance((at, &mut next), (place, at[place.0]))?;
        self.moves.pop();
        Ok(next == at)
    }
}
