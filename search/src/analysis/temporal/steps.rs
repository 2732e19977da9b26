//! The steps of a state when messages can be lost. A handler is one step, together with all its choices.

use std::rc::Rc;

use ahash::AHashMap;
use framework::Address;
use framework::model::{Input, Sent, Transition, guard};
use framework::testing::{Envelope, Local};

use crate::model::faults::Used;
use crate::model::state::State;
use crate::storage::peers::Peers;
use crate::storage::space::{ComponentId, EventId, Fault, Miss, Space};
use crate::strategy::engine::Engine;

/// The greatest number of choices in one handler. It may choose forever.
const CHOICES_MAX: usize = 64;

/// An event with its node.
pub(super) type Place = (usize, EventId);

/// A part of a step.
#[derive(Clone)]
pub(super) enum Move {
    Event(Place),
    /// The network loses a message.
    Lose(Rc<Envelope>),
    /// The crash came before this message was sent.
    Unsend(Rc<Envelope>),
}

/// A state: the words of the engine, then the number of lost messages.
pub(super) type Words = Vec<ComponentId>;

/// A state, and the moves that led there.
#[derive(Clone)]
pub(super) struct Step {
    pub(super) to: Words,
    pub(super) moves: Vec<Move>,
    /// The event that fairness demands; `None` if the step has a crash or a loss.
    pub(super) fair: Option<Place>,
}

/// The reason why the steps of a state are unknown.
pub(super) enum Halt {
    /// A handler failed after these moves.
    Fault(Fault, Vec<Move>),
    /// A handler chooses too often.
    Endless,
}

/// The messages in flight from one node, each with the node's network word after its loss.
type Losses = Rc<[(Rc<Envelope>, ComponentId)]>;

/// The messages of a handler in order, and how many of them precede its last write.
type Sends = Rc<(Vec<Sent>, usize)>;

/// Computes steps from the engine's tables, and extends those as needed.
pub(super) struct Stepper<'s> {
    pub(super) engine: Engine<'s>,
    start: &'s State,
    /// See [`Query::losses`](crate::Query::losses).
    budget: Option<u16>,
    losses: AHashMap<(usize, ComponentId), Losses>,
    sends: AHashMap<(Place, u32), Sends>,
    /// The approximate size of both caches.
    pub(super) bytes: usize,
}

impl<'s> Stepper<'s> {
    pub(super) fn new(engine: Engine<'s>, start: &'s State, budget: Option<u16>) -> Self {
        Self { engine, start, budget, losses: AHashMap::new(), sends: AHashMap::new(), bytes: 0 }
    }

    /// Returns the states after all open choices of a start, and after crashes between the sends of an `init`.
    pub(super) fn roots(&mut self, number: usize, start: &State) -> Result<Vec<Step>, Halt> {
        let to = [&self.engine.starts[number][..], &[0]].concat();
        let mut roots = vec![Step { to, moves: Vec::new(), fair: None }];
        for node in 0..self.engine.space.len() {
            for root in std::mem::take(&mut roots) {
                if self.local(&root.to, node).is_choosing() {
                    self.choose(&root, node, &mut roots)?;
                    continue;
                }
                if start.is_starting() && self.may_interrupt(&root.to, node) && start.local(node).up {
                    let init = Transition::Handle(Input::Init);
                    let sends = sends_of(&start.local(node).unstarted(), start.addresses()[node], init);
                    self.interrupt(&[], root.clone(), node, &sends, &mut roots)?;
                }
                roots.push(root);
            }
        }
        Ok(roots)
    }

    /// Returns the steps of a state in which no choice is open.
    pub(super) fn steps(&mut self, words: &[ComponentId]) -> Result<Vec<Step>, Halt> {
        let here = Step { to: words.to_vec(), moves: Vec::new(), fair: None };
        let mut steps = Vec::new();
        for (place, successor) in self.events(&here)? {
            let is_fair = !self.engine.space.loses_messages(words, place.0, place.1);
            self.take(
                &Step { fair: is_fair.then_some(place), ..here.clone() },
                place,
                successor,
                &mut steps,
            )?;
        }
        let lost = words.len() - 1;
        if words[lost] < self.budget.unwrap_or(0).into() {
            for node in 0..self.engine.space.len() {
                for (envelope, word) in self.losses_at(words, node).iter() {
                    let mut to = words.to_vec();
                    (to[self.network_word(node)], to[lost]) = (*word, words[lost] + 1);
                    steps.push(Step { to, moves: vec![Move::Lose(Rc::clone(envelope))], fair: None });
                }
            }
        }
        Ok(steps)
    }

    /// Runs the handlers that some states need, all at once. An error has the place of the state in which one fails.
    pub(super) fn learn(&mut self, states: &[ComponentId]) -> Result<(), (Fault, usize)> {
        let (space, mut misses) = (&self.engine.space, Vec::new());
        for (place, ids) in states.chunks(space.width() + 1).enumerate() {
            space.for_each_step(ids, |node, event, successor| {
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
    fn events(&mut self, at: &Step) -> Result<Vec<(Place, ComponentId)>, Halt> {
        loop {
            let mut events = Vec::new();
            let is_known = self.engine.space.for_each_step(&at.to, |node, event, successor| {
                events.extend(successor.map(|successor| ((node, event), successor)));
                successor.is_some()
            });
            if is_known {
                return Ok(events);
            }
            self.learn(&at.to).map_err(|(fault, _)| Halt::Fault(fault, at.moves.clone()))?;
        }
    }

    /// Returns the state after one event.
    fn advance(&mut self, from: &Step, (node, event): Place, successor: ComponentId) -> Step {
        let mut next = from.clone();
        if !self.engine.space.advance(&mut next.to, node, event, successor) {
            self.engine.learn_step(&from.to, node, event, successor).expect("there are no monitors");
            return self.advance(from, (node, event), successor);
        }
        next.moves.push(Move::Event((node, event)));
        next
    }

    /// Adds every way in which the handler of an event ends.
    fn take(
        &mut self,
        from: &Step,
        place: Place,
        successor: ComponentId,
        steps: &mut Vec<Step>,
    ) -> Result<(), Halt> {
        let (mut next, (node, event)) = (self.advance(from, place, successor), place);
        if self.local(&next.to, node).is_choosing() {
            return self.choose(&next, node, steps);
        }
        let crashes = self.engine.space.crashes(event);
        next.fair = next.fair.filter(|_| !crashes);
        let plain = next.clone();
        if self.may_interrupt(&from.to, node) {
            let sends = self.sends_at(&from.to, place);
            let before = self.losses_at(&from.to, node);
            self.interrupt(&before, next, node, &sends, steps)?;
        }
        steps.push(plain);
        Ok(())
    }

    /// Continues a handler with each of its options.
    fn choose(&mut self, at: &Step, node: usize, steps: &mut Vec<Step>) -> Result<(), Halt> {
        if at.moves.iter().filter(|part| matches!(part, Move::Event((of, _)) if *of == node)).count()
            > CHOICES_MAX
        {
            return Err(Halt::Endless);
        }
        for (place, successor) in self.events(at)? {
            if place.0 == node && !self.engine.space.is_crash(place.1) {
                self.take(at, place, successor, steps)?;
            }
        }
        Ok(())
    }

    fn may_interrupt(&self, ids: &[ComponentId], node: usize) -> bool {
        let space = &self.engine.space;
        let has_crash = |budget| Used::from_word(ids[space.len()]).crash_left(budget);
        self.budget.is_some()
            && space.may_crash(node)
            && space.faults.as_ref().is_some_and(|it| has_crash(it.budget))
    }

    /// Adds the crashes between the sends that end a handler. Each is the whole handler, then a crash, and then its last messages
    /// are taken back. The engine itself tries the crashes before a write. `before` is what the node had in flight.
    fn interrupt(
        &mut self,
        before: &[(Rc<Envelope>, ComponentId)],
        mut at: Step,
        node: usize,
        (sent, kept): &(Vec<Sent>, usize),
        steps: &mut Vec<Step>,
    ) -> Result<(), Halt> {
        if sent.len() == *kept {
            return Ok(());
        }
        at.fair = None;
        if self.local(&at.to, node).up {
            let is_crash = |space: &Space, (of, event)| of == node && space.is_crash(event);
            let crash = self.events(&at)?.into_iter().find(|(place, _)| is_crash(&self.engine.space, *place));
            let Some((place, successor)) = crash else { return Ok(()) };
            at = self.advance(&at, place, successor);
        }
        for (number, message) in sent.iter().enumerate().skip(*kept).rev() {
            let is_it = |(envelope, _): &&(Rc<Envelope>, _)| {
                envelope.to == message.0 && envelope.message == message.1
            };
            let was_sent = sent[..number].contains(message) || before.iter().any(|loss| is_it(&loss));
            let stays = was_sent && !self.engine.space.links.consume();
            if let Some((envelope, word)) = self.losses_at(&at.to, node).iter().rfind(is_it) {
                if !stays {
                    at.to[self.network_word(node)] = *word;
                }
                at.moves.push(Move::Unsend(Rc::clone(envelope)));
                steps.push(at.clone());
            }
        }
        Ok(())
    }

    fn sends_at(&mut self, ids: &[ComponentId], (node, event): Place) -> Sends {
        let space = &self.engine.space;
        let local = space.local_of(node, ids[node]);
        Rc::clone(self.sends.entry(((node, event), local)).or_insert_with(|| {
            let (local, event) = (&space.nodes[node].locals[local as usize].local, space.event(node, event));
            let sends = sends_of(local, event.node(), event.transition());
            self.bytes += 120 + 120 * sends.0.len();
            Rc::new(sends)
        }))
    }

    /// Returns the place of the word that has a node's messages.
    fn network_word(&self, node: usize) -> usize {
        let space = &self.engine.space;
        if space.links.consume() { space.outbox_word(node) } else { node }
    }

    fn losses_at(&mut self, ids: &[ComponentId], node: usize) -> Losses {
        let word = self.network_word(node);
        if let Some(known) = self.losses.get(&(node, ids[word])) {
            return Rc::clone(known);
        }
        let state = self.engine.space.to_state(ids, self.start, &[]);
        let in_flight: Vec<Sent> = state.in_flight(node).cloned().collect();
        let lose = |(place, (to, message)): (usize, &Sent)| {
            let mut sent = vec![Vec::new(); state.locals.len()];
            sent[node] = [&in_flight[..place], &in_flight[place + 1..]].concat();
            let after = self.engine.space.intern(&state.assemble(state.locals.clone(), sent, &[]));
            let envelope = Envelope { from: state.addresses[node], to: *to, message: message.clone() };
            (Rc::new(envelope), after.expect("these nodes were encoded before")[word])
        };
        let losses: Losses = in_flight.iter().enumerate().map(lose).collect();
        self.bytes += 80 + 100 * losses.len();
        self.losses.insert((node, ids[word]), Rc::clone(&losses));
        losses
    }

    fn local(&self, ids: &[ComponentId], node: usize) -> &Local {
        let space = &self.engine.space;
        &space.nodes[node].locals[space.local_of(node, ids[node]) as usize].local
    }
}

/// Runs a handler again that the engine has checked, for the order of its effects.
fn sends_of(local: &Local, address: Address, transition: Transition<'_>) -> (Vec<Sent>, usize) {
    let apply = |transition| {
        guard::catch(|| local.clone().apply(address, transition))
            .ok()
            .and_then(Result::ok)
            .unwrap_or_default()
    };
    let applied = apply(transition);
    let writes =
        if let Transition::CrashIn { persist, .. } = transition { persist } else { applied.crash_points };
    let before =
        |persist| Some(apply(Transition::CrashIn { input: transition.input()?, persist }).sent.len());
    (applied.sent, (0..writes).filter_map(before).max().unwrap_or(0))
}
