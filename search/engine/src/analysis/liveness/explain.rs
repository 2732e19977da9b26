//! Turns paths of the graph into traces and reasons.

use ahash::AHashSet;
use framework::testing::{Envelope, Outcome, View, guard};

use super::graph::{Edge, Graph, Status, events};
use super::steps::{Move, Place};
use crate::model::state::State;
use crate::results::Trace;

/// The most events that are listed on the way to an event that an assumption prevents.
const EVENTS_MAX: usize = 15;

impl Graph<'_> {
    /// Returns the trace of some moves from one of `starts`, and its losses in words.
    pub(super) fn trace(
        &self,
        starts: &[State],
        (start, moves): &(usize, Vec<Move>),
    ) -> (Trace, Vec<String>) {
        let start = &starts[*start];
        let before = usize::from(start.crashes_in_init());
        let describe = |(place, part): (usize, &Move)| match (part, before + events(&moves[..place]).len()) {
            (Move::Event(_) | Move::Discharge(_), _) => None,
            (Move::Lose(envelope), 0) => Some(format!("{} is lost at the start", text(envelope))),
            (Move::Lose(envelope), event) => Some(format!("{} is lost after event {event}", text(envelope))),
        };
        let losses = moves.iter().enumerate().filter_map(describe).collect();
        let events: Vec<_> =
            events(moves).into_iter().map(|(node, event)| self.space().event(node, event)).collect();
        (Trace { start: start.clone(), found_len: events.len(), events }.with_crashes_in_init(), losses)
    }

    /// Returns a shortest trace to a state, with its losses in words, and the whole state.
    pub(super) fn way_to(&mut self, starts: &[State], state: u32) -> (Trace, Vec<String>, State) {
        let way = self.moves_to(state);
        self.way_of(starts, state, &way)
    }

    /// Does the same for a deadlock or a trap, and shows why no message is left to help there.
    pub(super) fn way_into(&mut self, starts: &[State], state: u32) -> (Trace, Vec<String>, State) {
        let ends = self.certain_closure(state);
        let mut way = self.moves_to(state);
        self.reveal(&mut way.1, &ends);

        let (trace, mut remarks, whole) = self.way_of(starts, state, &way);
        let is_inside = |to: u32| ends.binary_search(&to).is_ok();
        remarks.extend(self.missing_duplicate(&way.1, &ends, &is_inside));
        (trace, remarks, whole)
    }

    fn way_of(&self, starts: &[State], state: u32, way: &(usize, Vec<Move>)) -> (Trace, Vec<String>, State) {
        let (trace, losses) = self.trace(starts, way);
        let whole = self.space().to_state(self.ids(state), &trace.start, &trace.events);
        (trace, losses, whole)
    }

    /// Returns the states to which certain steps lead from a state, sorted.
    pub(super) fn certain_closure(&self, state: u32) -> Vec<u32> {
        let mut is_reached = vec![false; self.status.len()];
        let mut open = vec![state];
        while let Some(state) = open.pop() {
            if !std::mem::replace(&mut is_reached[state as usize], true) {
                open.extend(self.certain(state).map(|edge| edge.to));
            }
        }
        self.states().filter(|state| is_reached[*state as usize]).collect()
    }

    /// Turns the last discharge of a message into an event if a duplicate of it has an effect in one of `ends`. Otherwise the trace would
    /// seem to withhold that message.
    pub(super) fn reveal(&self, moves: &mut [Move], ends: &[u32]) {
        let mut unshown: AHashSet<Place> = self.duplicates(ends).map(|edge| self.place(edge)).collect();
        for part in moves.iter_mut().rev() {
            if let Move::Event(call) | Move::Discharge(call) = *part
                && unshown.remove(&call.0)
            {
                *part = Move::Event(call);
            }
        }
    }

    /// Names a message that has arrived, and whose duplicate would lead from one of `ends` to other nodes, outside the failure.
    pub(super) fn missing_duplicate(
        &self,
        moves: &[Move],
        ends: &[u32],
        is_inside: &dyn Fn(u32) -> bool,
    ) -> Option<String> {
        let systems: AHashSet<&[u32]> = ends.iter().map(|state| self.ids(*state)).collect();
        let leaves = |edge: &&Edge| {
            !is_inside(edge.to) && !self.is_outside(edge.to) && !systems.contains(self.ids(edge.to))
        };
        let is_lost = |envelope: &Envelope| {
            moves.iter().any(|part| matches!(part, Move::Lose(lost) if **lost == *envelope))
        };

        let mut messages =
            self.duplicates(ends).filter(leaves).filter_map(|edge| self.duplicable(self.place(edge)));
        let message = messages.find(|envelope| !is_lost(envelope))?;
        Some(format!(
            "a duplicate of {} would have an effect, but the network need not deliver one",
            text(&message)
        ))
    }

    fn duplicates(&self, states: &[u32]) -> impl Iterator<Item = &Edge> {
        states.iter().flat_map(|state| self.fair(*state)).filter(|edge| edge.is_duplicate())
    }

    /// Returns the reason why a state is not a goal, followed by remarks.
    pub(super) fn outcome(
        &self,
        state: u32,
        why: &dyn Fn(&View<'_>) -> Outcome,
        remarks: Vec<String>,
    ) -> Outcome {
        let state = self.space().state_ref(self.ids(state));
        let outcome = guard::catch(|| why(&View::new(&state))).unwrap_or_default();
        let parts: Vec<String> = [outcome.reason().to_owned()]
            .into_iter()
            .chain(remarks)
            .filter(|part| !part.is_empty())
            .collect();
        outcome.because(parts.join("; "))
    }

    /// Describes an event that an assumption prevents in a state, and the way there.
    pub(super) fn prevention(&mut self, starts: &[State], state: u32) -> String {
        let when = self.when(starts, state);
        // An event may also choose between an excluded state and no change.
        let excluded = self.certain(state).filter(|edge| self.is(edge.to, Status::Excluded));
        let edge = self.prevented(state).chain(excluded).next().expect("the caller found one");
        let (node, event) = self.place(edge);
        let excluded = self.space().state_ref(self.ids(edge.to));
        let assumption = self.stepper.engine.settings.excluding(&View::new(&excluded)).unwrap_or_default();
        let event = printed(&|| self.space().event(node, event).to_string());
        format!("the assumption `{assumption}` rules out that {event} {when}")
    }

    /// Describes the way to a state: `after: server1's timer Tick fires; …`.
    pub(super) fn when(&mut self, starts: &[State], state: u32) -> String {
        let (trace, losses, _) = self.way_to(starts, state);
        let first = trace.events.len().saturating_sub(EVENTS_MAX);
        let listed = trace.events[first..].iter().map(|event| printed(&|| event.to_string()));
        let earlier = (first > 0).then(|| format!("{first} earlier events"));
        let way: Vec<String> = earlier.into_iter().chain(listed).chain(losses).collect();
        if way.is_empty() { "at the start".to_owned() } else { format!("after: {}", way.join("; ")) }
    }
}

fn text(Envelope { from, to, message }: &Envelope) -> String {
    format!("{} from {from} to {to}", printed(&|| format!("{message:?}")))
}

/// Returns a text that has values of the user's types in it, whose `Debug` may panic.
pub(super) fn printed(text: &dyn Fn() -> String) -> String {
    guard::catch(text).unwrap_or_else(|_| "(a value that cannot be printed)".to_owned())
}
