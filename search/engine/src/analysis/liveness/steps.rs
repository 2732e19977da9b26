//! The steps of a state when messages can be lost. A handler is one step, together with all its choices.

use std::cell::Cell;
use std::hash::Hash;
use std::rc::Rc;

use ahash::AHashMap;
use framework::Address;
use framework::model::{Links, Sent, Transition, guard};
use framework::testing::{Envelope, Event, Local, PendingTimer};

use super::debts::{Debts, Idle, NO_DEBTS};
use crate::model::state::State;
use crate::results::{Budget, Verdict};
use crate::storage::peers::Peers;
use crate::storage::space::{ComponentId, EventId, Fault, LocalId, Miss, Space};
use crate::strategy::engine::Engine;
use crate::strategy::properties::{Changed, Role};

/// The greatest number of choices in one handler. It may choose forever.
const CHOICES_MAX: usize = 64;

/// The steps that are listed between two looks at the limits.
const STEPS_PER_LOOK: usize = 1 << 10;

/// A list of steps may double, is copied with its debts, and ends up in the graph.
const COPIES_OF_STEPS: u64 = 6;

/// An event with its node.
pub(super) type Place = (usize, EventId);

/// An event with the local at which it happens.
pub(super) type Call = (Place, LocalId);

/// A part of a step.
#[derive(Clone)]
pub(super) enum Move {
    Event(Call),
    /// The network loses a message.
    Lose(Rc<Envelope>),
    /// A delivery that changes nothing, and [ends a debt](super::debts). A trace has it only if it matters.
    Discharge(Call),
}

impl Move {
    pub(super) fn call(&self) -> Option<Call> {
        if let Self::Event(call) = self { Some(*call) } else { None }
    }
}

/// The words that a state has after those of the engine: the number of lost messages, and its debts.
pub(super) const OWN_WORDS: usize = 2;

pub(super) fn lost_word(words: &[ComponentId]) -> usize {
    words.len() - 2
}

pub(super) fn debts_word(words: &[ComponentId]) -> usize {
    words.len() - 1
}

/// Returns the words of a state as the engine has them.
pub(super) fn ids_of(words: &[ComponentId]) -> &[ComponentId] {
    &words[..words.len() - OWN_WORDS]
}

pub(super) fn hash_words<T: Hash>(words: &[T]) -> u64 {
    ahash::RandomState::with_seeds(1, 2, 3, 4).hash_one(words)
}

/// A state, and the moves that led there.
#[derive(Clone, Copy)]
pub(super) struct Step<'a> {
    /// The words of the engine, then the [own](OWN_WORDS) ones.
    pub(super) to: &'a [ComponentId],
    pub(super) moves: &'a [Move],
    /// The event that has its turn; `None` if the step has a crash or a loss.
    pub(super) fair: Option<Place>,
}

/// A list of steps, whose memory is reused from one state to the next.
#[derive(Default)]
pub(super) struct Steps {
    words: Vec<ComponentId>,
    moves: Vec<Move>,
    /// For each step its event, and where its words and its moves end.
    ends: Vec<(Option<Place>, usize, usize)>,
}

impl Steps {
    pub(super) fn push(&mut self, Step { to, moves, fair }: Step<'_>) {
        self.words.extend_from_slice(to);
        self.moves.extend_from_slice(moves);
        self.ends.push((fair, self.words.len(), self.moves.len()));
    }

    pub(super) fn clear(&mut self) {
        self.words.clear();
        self.moves.clear();
        self.ends.clear();
    }

    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    fn bytes(&self) -> u64 {
        (size_of_val(&self.words[..]) + size_of_val(&self.moves[..]) + size_of_val(&self.ends[..])) as u64
    }

    pub(super) fn get(&self, number: usize) -> Step<'_> {
        let (_, first_word, first_move) =
            number.checked_sub(1).map_or((None, 0, 0), |before| self.ends[before]);
        let (fair, words, moves) = self.ends[number];
        Step { to: &self.words[first_word..words], moves: &self.moves[first_move..moves], fair }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Step<'_>> {
        (0..self.len()).map(|number| self.get(number))
    }
}

/// The reason why the steps of a state are unknown.
pub(super) enum Halt {
    /// A handler failed after these moves.
    Fault(Fault, Vec<Move>),
    /// The fold of a history variable failed at the last of these moves: its name, and the reason.
    History((String, String), Vec<Move>),
    /// A handler chooses too often.
    Endless,
    /// A limit was reached while the ways through some choices were listed.
    Spent(Box<Verdict>),
}

/// The effects of a handler that the engine's tables do not have, because they need not change a state.
#[derive(Default)]
pub(super) struct Effects {
    /// In order.
    pub(super) sent: Vec<Envelope>,
    /// The pending timers that it cancelled or reset.
    pub(super) cancelled: Vec<PendingTimer>,
}

impl Effects {
    pub(super) fn of_call(space: &Space, ((node, event), local): Call) -> Self {
        let event = space.event(node, event);
        Self::of(&space.nodes[node].locals[local as usize].local, event.node(), event.transition())
    }

    /// Runs a handler again that the engine has checked.
    fn of(local: &Local, from: Address, transition: Transition<'_>) -> Self {
        let Ok(Ok(applied)) = guard::catch(|| local.clone().apply(from, transition)) else {
            return Self::default();
        };
        let cancelled =
            local.timers.timers().iter().filter(|pending| applied.cancelled.contains(&pending.timer));
        Self {
            cancelled: cancelled.cloned().collect(),
            sent: applied.sent.into_iter().map(|(to, message)| Envelope { from, to, message }).collect(),
        }
    }
}

/// A message in flight.
struct Loss {
    envelope: Rc<Envelope>,
    /// Its place among its sender's messages.
    place: usize,
    /// The word that has those messages without this one, once it was needed.
    word: Cell<Option<ComponentId>>,
    /// Whether its link [may drop it unseen](Links::may_drop_unseen).
    has_later_copy: bool,
}

/// Computes steps from the engine's tables, and extends those as needed.
pub(super) struct Stepper<'s> {
    pub(super) engine: Engine<'s>,
    start: &'s State,
    /// See `Query::losses`.
    budget: u16,
    losses: AHashMap<(usize, ComponentId), Rc<[Loss]>>,
    effects: AHashMap<Call, Rc<Effects>>,
    /// The approximate size of both caches.
    bytes: usize,
    pub(super) debts: Debts,
    /// The moves of the step that is being computed.
    pub(super) moves: Vec<Move>,
    /// Memory for the steps of a state, before their debts are computed.
    pub(super) plain_steps: Steps,
    /// Whether the limits apply. They do not once the graph is built, since its steps are then only listed again.
    pub(super) has_limits: bool,
}

impl<'s> Stepper<'s> {
    pub(super) fn new(engine: Engine<'s>, start: &'s State, budget: u16) -> Self {
        Self {
            engine,
            start,
            budget,
            losses: AHashMap::new(),
            effects: AHashMap::new(),
            bytes: 0,
            debts: Debts::new(),
            moves: Vec::new(),
            plain_steps: Steps::default(),
            has_limits: true,
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes + self.debts.bytes()
    }

    /// Returns the states after all open choices of a start.
    pub(super) fn roots(&mut self, number: usize) -> Result<Steps, Halt> {
        let mut roots = Steps::default();
        let words = [&self.engine.starts[number][..], &[0, NO_DEBTS]].concat();
        roots.push(Step { to: &words, moves: &[], fair: None });

        for node in 0..self.engine.space.len() {
            if !self.local(&words, node).is_choosing() {
                continue;
            }
            for root in std::mem::take(&mut roots).iter() {
                self.moves = root.moves.to_vec();
                self.choose(root.to, node, None, &mut roots)?;
            }
        }
        if self.has_debts() { self.with_first_debts(&roots) } else { Ok(roots) }
    }

    /// Fails if a limit is reached while `steps` grows. Choices multiply, so one state can have more steps than any limit allows.
    pub(super) fn check_limits(&self, steps: &Steps) -> Result<(), Halt> {
        let count = steps.len();
        if !self.has_limits || count == 0 || !count.is_multiple_of(STEPS_PER_LOOK) {
            return Ok(());
        }

        let engine = &self.engine;
        engine.settings.supervision.still_works();
        let bytes = engine.space.bytes() + self.bytes() as u64;
        if engine.settings.max_states.is_some_and(|max| count as u64 > max) {
            Err(Halt::Spent(Box::new(Verdict::BudgetSpent(Budget::States))))
        } else if engine.memory.room(bytes) < COPIES_OF_STEPS * steps.bytes() {
            Err(Halt::Spent(Box::new(Verdict::BudgetSpent(Budget::Memory))))
        } else {
            engine.budget_spent(&[], false).map_or(Ok(()), |verdict| Err(Halt::Spent(Box::new(verdict))))
        }
    }

    /// Replaces `steps` by those of a state in which no choice is open. They leave out most events that change nothing.
    pub(super) fn steps(&mut self, words: &[ComponentId], steps: &mut Steps) -> Result<(), Halt> {
        if self.has_debts() {
            return self.steps_with_debts(words, Idle::Discharged, steps);
        }

        let mut events = self.changing_steps(words, steps)?;
        let mut next = words.to_vec();
        if self.engine.space.links == Links::Fifo {
            let quiet = self.engine.space.quiet_events(words);
            events.extend(quiet.into_iter().map(|place| (place, words[place.0])));
            events.into_iter().try_for_each(|step| self.take_later_copies(words, step, steps))?;
        }

        if self.has_loss_left(words) {
            for node in 0..self.engine.space.len() {
                for loss in self.losses_at(words, node).iter() {
                    next.copy_from_slice(words);
                    self.lose(&mut next, node, loss);
                    next[lost_word(words)] += 1;
                    steps.push(Step {
                        to: &next,
                        moves: &[Move::Lose(Rc::clone(&loss.envelope))],
                        fair: None,
                    });
                }
            }
        }
        Ok(())
    }

    /// Replaces `steps` by those of the events that may change the engine's words. Returns these events, with the component after each.
    pub(super) fn changing_steps(
        &mut self,
        words: &[ComponentId],
        steps: &mut Steps,
    ) -> Result<Vec<(Place, ComponentId)>, Halt> {
        steps.clear();
        self.moves.clear();

        let mut next = words.to_vec();
        let events = self.events(words)?;
        for &(place, successor) in &events {
            let is_fair = !self.engine.space.loses_messages(words, place.0, place.1);
            self.take((words, &mut next), (place, successor), is_fair.then_some(place), steps)?;
        }
        Ok(events)
    }

    /// Adds the steps of the other events on duplicating links. They can still change the debts.
    pub(super) fn add_quiet_steps(&self, words: &[ComponentId], steps: &mut Steps) {
        for place in self.engine.space.quiet_events(words) {
            steps.push(Step { to: words, moves: &[Move::Event(self.call(words, place))], fair: Some(place) });
        }
    }

    pub(super) fn has_loss_left(&self, words: &[ComponentId]) -> bool {
        words[lost_word(words)] < self.budget.into()
    }

    /// Returns whether a system can rely on a step of a state: it is not a fault, a duplicate or an optional action.
    pub(super) fn is_certain(&self, words: &[ComponentId], step: &Step<'_>) -> bool {
        step.fair
            .is_some_and(|place| !self.is_duplicate(words, place) && !self.engine.space.is_optional(place))
    }

    /// Returns whether a prune, an assumption or the capacity keeps a state from being expanded.
    pub(super) fn is_cut(&self, words: &[ComponentId]) -> bool {
        let Engine { space, properties, .. } = &self.engine;
        let finding = properties.with_evaluator(|evaluator| {
            evaluator.check(properties, space, ids_of(words), Changed::Everything, Role::Reached)
        });
        finding.is_some() || (0..space.len()).any(|node| space.is_overfull(words, node))
    }

    pub(super) fn call(&self, words: &[ComponentId], place @ (node, _): Place) -> Call {
        (place, self.engine.space.local_of(node, words[node]))
    }

    /// Adds the steps in which an event delivers a later copy of its message, and the link drops the earlier ones.
    fn take_later_copies(
        &mut self,
        words: &[ComponentId],
        step: (Place, ComponentId),
        steps: &mut Steps,
    ) -> Result<(), Halt> {
        let ((node, event), _) = step;
        let space = &self.engine.space;
        let Event::Deliver(delivered) = space.event(node, space.layer_of(event).1) else { return Ok(()) };
        let sender = space.base_group(event);
        let mut from = words.to_vec();
        loop {
            let losses = self.losses_at(&from, sender);
            let first = losses.iter().find(|loss| *loss.envelope == delivered);
            let Some(first) = first.filter(|loss| loss.has_later_copy) else { break };
            self.lose(&mut from, sender, first);
            self.moves.push(Move::Lose(Rc::clone(&first.envelope)));
            self.take((&from, &mut words.to_vec()), step, None, steps)?;
        }
        self.moves.clear();
        Ok(())
    }

    /// Runs the handlers that some states need, all at once. An error has the place of the state in which one fails.
    pub(super) fn learn<'w>(
        &mut self,
        states: impl Iterator<Item = &'w [ComponentId]>,
    ) -> Result<(), (Fault, usize)> {
        let mut misses = Vec::new();
        for (place, ids) in states.enumerate() {
            self.engine.space.for_each_step(ids, |node, event, successor| {
                let miss = Miss { node: node as u32, component: ids[node], event };
                misses.extend(successor.is_none().then_some((miss, place)));
                true
            });
        }
        if misses.is_empty() {
            return Ok(());
        }
        misses.sort_unstable();
        misses.dedup_by_key(|(miss, _)| *miss);
        let (misses, places): (Vec<Miss>, Vec<usize>) = misses.into_iter().unzip();
        // What is left is computed when its state is expanded.
        let batch = self.engine.next_batch(&mut &misses[..]).unwrap_or_default();
        let faults = self.engine.resolve(batch, Peers::none()).expect("there are no peers to lose");
        let Some(fault) = faults.into_iter().next() else { return Ok(()) };
        let place = places[misses.partition_point(|miss| *miss < fault.miss)];
        Err((fault, place))
    }

    /// Returns the events that may change a state, with the component after each.
    fn events(&mut self, at: &[ComponentId]) -> Result<Vec<(Place, ComponentId)>, Halt> {
        loop {
            let mut events = Vec::with_capacity(32);
            let is_known = self.engine.space.for_each_step(at, |node, event, successor| {
                events.extend(successor.map(|successor| ((node, event), successor)));
                successor.is_some()
            });
            if is_known {
                return Ok(events);
            }
            self.learn([at].into_iter()).map_err(|(fault, _)| Halt::Fault(fault, self.moves.clone()))?;
        }
    }

    /// Makes `next` the state after one event, and notes the move.
    pub(super) fn advance(
        &mut self,
        (from, next): (&[ComponentId], &mut [ComponentId]),
        ((node, event), successor): (Place, ComponentId),
    ) -> Result<(), Halt> {
        self.moves.push(Move::Event(self.call(from, (node, event))));
        loop {
            next.copy_from_slice(from);
            if self.engine.space.advance(next, node, event, successor) {
                return Ok(());
            }
            let learned = self.engine.learn_step(from, node, event, successor);
            learned.map_err(|fault| Halt::History(fault, self.moves.clone()))?;
        }
    }

    /// Adds every way in which the handler of an event ends.
    fn take(
        &mut self,
        (from, next): (&[ComponentId], &mut [ComponentId]),
        step: (Place, ComponentId),
        fair: Option<Place>,
        steps: &mut Steps,
    ) -> Result<(), Halt> {
        let ((node, event), _) = step;
        let depth = self.moves.len();
        self.advance((from, next), step)?;
        if self.engine.space.has_choices() && self.local(next, node).is_choosing() {
            self.choose(next, node, fair, steps)?;
        } else {
            let fair = fair.filter(|_| !self.engine.space.crashes(event));
            steps.push(Step { to: next, moves: &self.moves, fair });
            self.check_limits(steps)?;
        }
        self.moves.truncate(depth);
        Ok(())
    }

    /// Continues a handler with each of its options.
    fn choose(
        &mut self,
        at: &[ComponentId],
        node: usize,
        fair: Option<Place>,
        steps: &mut Steps,
    ) -> Result<(), Halt> {
        let is_own = |part: &&Move| matches!(part, Move::Event(((of, _), _)) if *of == node);
        if self.moves.iter().filter(is_own).count() > CHOICES_MAX {
            return Err(Halt::Endless);
        }
        let mut next = at.to_vec();
        for step @ ((of, _), _) in self.events(at)? {
            if of == node {
                self.take((at, &mut next), step, fair, steps)?;
            }
        }
        Ok(())
    }

    /// Returns the effects of the event that ends a handler.
    pub(super) fn effects(&mut self, call: Call) -> Rc<Effects> {
        Rc::clone(self.effects.entry(call).or_insert_with(|| {
            let effects = Effects::of_call(&self.engine.space, call);
            self.bytes += 160 + 120 * (effects.sent.len() + effects.cancelled.len());
            Rc::new(effects)
        }))
    }

    /// Returns the place of the word that has a node's messages.
    fn network_word(&self, node: usize) -> usize {
        let space = &self.engine.space;
        if space.links.consume() { space.outbox_word(node) } else { node }
    }

    /// Returns the messages in flight from a node.
    fn losses_at(&mut self, ids: &[ComponentId], node: usize) -> Rc<[Loss]> {
        let word = self.network_word(node);
        if let Some(known) = self.losses.get(&(node, ids[word])) {
            return Rc::clone(known);
        }
        let state = self.engine.space.to_state(ids, self.start, &[]);
        let in_flight: Vec<Sent> = state.in_flight(node).cloned().collect();
        let lose = |(place, (to, message)): (usize, &Sent)| Loss {
            envelope: Rc::new(Envelope { from: state.addresses[node], to: *to, message: message.clone() }),
            place,
            word: Cell::new(None),
            has_later_copy: state.links().may_drop_unseen(&in_flight, place),
        };
        let losses: Rc<[Loss]> = in_flight.iter().enumerate().map(lose).collect();
        self.bytes += 80 + 100 * losses.len();
        self.losses.insert((node, ids[word]), Rc::clone(&losses));
        losses
    }

    /// Removes one of its [losses](Self::losses_at) from a node's messages.
    fn lose(&mut self, ids: &mut [ComponentId], node: usize, loss: &Loss) {
        let word = self.network_word(node);
        ids[word] = loss.word.get().unwrap_or_else(|| {
            let state = self.engine.space.to_state(ids, self.start, &[]);
            let mut sent = vec![Vec::new(); state.locals.len()];
            sent[node].extend(state.in_flight(node).cloned());
            sent[node].remove(loss.place);

            let after = self.engine.space.intern(&state.assemble(state.locals.clone(), sent, &[]));
            after.expect("these nodes were encoded before")[word]
        });
        loss.word.set(Some(ids[word]));
    }

    pub(super) fn local(&self, ids: &[ComponentId], node: usize) -> &Local {
        let space = &self.engine.space;
        &space.nodes[node].locals[space.local_of(node, ids[node]) as usize].local
    }
}
