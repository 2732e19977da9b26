//! Finds the states that a fair run can visit again and again. `docs/liveness.md` defines fairness.
//!
//! Such a run ends in a strongly connected component. One that tours a whole component gives a turn to everything that any run in it
//! can, so it is enough to judge that tour.
//!
//! - A network duplicates a packet only finitely often, so a run delivers a message again and again only if it also sends it again and
//!   again. A step is *fresh* unless it delivers a message that no fresh step of the component sends. The greatest such set is the right
//!   one: two nodes that answer each other forever need no duplicate. The other steps are removed, and the components of the rest are judged.
//! - An [owed](super::debts) message, an action or a restart has its turn where it happens, changes nothing or is impossible. If it has none in the component,
//!   it is possible in all its states, and no part of the component is fair either. A duplicate or an optional action needs no turn.
//! - A timer has its turn where it fires, or where a step cancels or resets it. If it has none, a fair run must avoid the
//!   states in which it is pending. So those are removed, and the components of the rest are judged.

use std::rc::Rc;

use ahash::{AHashMap, AHashSet};
use framework::model::Stimulus;
use framework::sorted::SortedSet;
use framework::testing::{Envelope, Event, PendingTimer};

use super::components::Components;
use super::graph::{Edge, Graph, NONE, Status};
use super::steps::{Effects, Move, Place, Step};

/// The view that fairness takes of an event all of whose steps violate an assumption.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Excluded {
    /// It is possible, as if the assumption were a bound. A run that is fair even so is certain to be one of the system.
    Possible,
    /// The environment prevents it. Every state then has a fair continuation, so no property holds vacuously.
    Impossible,
}

/// A pending timer with its node.
pub(super) type Timer = (usize, PendingTimer);

/// A step without a crash or a loss, which may change nothing.
#[derive(Clone)]
pub(super) struct Turn {
    pub(super) place: Place,
    pub(super) to: u32,
    /// Whether it delivers a message that is not owed.
    pub(super) is_duplicate: bool,
    pub(super) moves: Vec<Move>,
    pub(super) effects: Rc<Effects>,
}

impl Graph<'_> {
    /// Returns for each state a member of its fair component among the states `within`, or [`NONE`].
    pub(super) fn fair_components(&mut self, within: &[bool], excluded: Excluded) -> Vec<u32> {
        let mut fair = vec![NONE; within.len()];
        let mut within: Vec<bool> =
            self.states().map(|state| within[state as usize] && self.is(state, Status::Expanded)).collect();

        // For each state, the number of the set of deliveries that were fresh in the last component around it.
        let mut fresh_sets: Vec<AHashSet<Place>> = Vec::new();
        let mut fresh_at = vec![NONE; within.len()];

        while within.contains(&true) {
            let counts =
                |edge: &Edge| self.may_recur(edge, fresh_sets.get(fresh_at[edge.to as usize] as usize));
            let components = Components::new(&within, |state| self.fair(state), counts);
            within.fill(false);

            for members in components.iter() {
                let is_inside = |state: u32| components.are_together(members[0], state);
                let is_cut_off = excluded == Excluded::Impossible && self.is_cut_off(members, &is_inside);
                if !is_cut_off && !self.is_weakly_fair(members, &is_inside, excluded) {
                    continue;
                }

                let known = fresh_sets.get(fresh_at[members[0] as usize] as usize);
                if let Some(fresh) = self.fewer_fresh(members, &is_inside, known) {
                    for &state in members {
                        within[state as usize] = true;
                        fresh_at[state as usize] = fresh_sets.len() as u32;
                    }
                    fresh_sets.push(fresh);
                    continue;
                }

                let starved =
                    if is_cut_off { SortedSet::new() } else { self.starved(members, &is_inside, excluded) };
                for &state in members {
                    if starved.is_empty() {
                        fair[state as usize] = members[0];
                    } else if members.len() > 1 {
                        within[state as usize] =
                            !self.timers(state, excluded).iter().any(|it| starved.contains(it));
                    }
                }
            }
        }
        fair
    }

    /// Returns whether a step can be part of a cycle, if only these deliveries are fresh. An owed message was sent within any cycle.
    fn may_recur(&self, edge: &Edge, fresh: Option<&AHashSet<Place>>) -> bool {
        !edge.is_duplicate() || fresh.is_none_or(|fresh| fresh.contains(&self.place(edge)))
    }

    /// Returns the fresh events of a component, if it was formed with a duplicate that is not among them.
    fn fewer_fresh(
        &mut self,
        members: &[u32],
        is_inside: &dyn Fn(u32) -> bool,
        known: Option<&AHashSet<Place>>,
    ) -> Option<AHashSet<Place>> {
        let mut duplicates = AHashSet::new();
        for &state in members {
            let inner = self.fair(state).iter().filter(|edge| edge.to != state && is_inside(edge.to));
            let used = inner.filter(|edge| edge.is_duplicate() && self.may_recur(edge, known));
            duplicates.extend(used.map(|edge| self.place(edge)));
        }
        if duplicates.is_empty() {
            return None;
        }

        let fresh = AHashSet::from_iter(self.fresh_turns(members, is_inside).iter().map(|turn| turn.place));
        (!duplicates.is_subset(&fresh)).then_some(fresh)
    }

    /// Returns whether only crashes, losses, duplicates, optional actions and excluded steps leave a component.
    fn is_cut_off(&self, members: &[u32], is_inside: &dyn Fn(u32) -> bool) -> bool {
        let mut edges = members.iter().flat_map(|state| self.certain(*state));
        edges.all(|edge| is_inside(edge.to) || self.is(edge.to, Status::Excluded))
    }

    fn is_weakly_fair(&self, members: &[u32], is_inside: &dyn Fn(u32) -> bool, excluded: Excluded) -> bool {
        let mut waiting = self.demanded(members[0], excluded);
        for (number, &state) in members.iter().enumerate() {
            if waiting.is_empty() {
                break;
            }
            if number > 0 {
                let demanded = self.demanded(state, excluded);
                waiting.retain(|place| demanded.contains(place));
            }
            for edge in self.fair(state).iter().filter(|edge| is_inside(edge.to)) {
                waiting.retain(|place| *place != self.place(edge));
            }
        }
        waiting.is_empty()
    }

    /// Returns the timers that are pending somewhere in a component, and have no turn in it.
    fn starved(
        &mut self,
        members: &[u32],
        is_inside: &dyn Fn(u32) -> bool,
        excluded: Excluded,
    ) -> SortedSet<Timer> {
        let mut waiting: SortedSet<Timer> =
            members.iter().flat_map(|state| self.timers(*state, excluded)).collect();
        if !waiting.is_empty() {
            for Turn { place, effects, .. } in self.fresh_turns(members, is_inside) {
                for timer in self.timer(place).into_iter().chain(&effects.cancelled) {
                    waiting.remove(&(place.0, timer.clone()));
                }
            }
        }
        waiting
    }

    /// Returns the fresh steps within a component, one for each event with its effects.
    pub(super) fn fresh_turns(&mut self, members: &[u32], is_inside: &dyn Fn(u32) -> bool) -> Vec<Turn> {
        let mut turns = AHashMap::new();
        for &state in members {
            let inside = self.turns(state, is_inside).into_iter();
            turns.extend(inside.map(|turn| ((turn.place, Rc::as_ptr(&turn.effects)), turn)));
        }
        let mut turns: Vec<Turn> = turns.into_values().collect();
        loop {
            let effects: Vec<Rc<Effects>> = turns.iter().map(|turn| Rc::clone(&turn.effects)).collect();
            let sent: AHashSet<&Envelope> = effects.iter().flat_map(|effects| &effects.sent).collect();
            turns.retain(|turn| self.duplicable(turn.place).is_none_or(|message| sent.contains(&message)));
            if turns.len() == effects.len() {
                return turns;
            }
        }
    }

    /// Returns the steps of a state that end where `is_inside` holds.
    pub(super) fn turns(&mut self, state: u32, is_inside: &dyn Fn(u32) -> bool) -> Vec<Turn> {
        let mut steps: Vec<(Place, u32, Vec<Move>)> = Vec::new();
        if self.fair(state).iter().any(|edge| is_inside(edge.to)) {
            let again = self.steps_again(state);
            let fair = again.iter().filter(|step| step.fair.is_some()).zip(self.fair(state));
            let inside = fair.filter(|(_, edge)| is_inside(edge.to));
            steps.extend(inside.map(|(step, edge)| (self.place(edge), edge.to, step.moves.to_vec())));
        }
        let words = self.words(state).to_vec();
        for Step { moves, fair, .. } in self.stepper.loops(&words).iter() {
            steps.extend(fair.map(|place| (place, state, moves.to_vec())));
        }

        let turn = |(place, to, moves): (Place, u32, Vec<Move>)| {
            let last = moves.iter().rev().find_map(Move::call).expect("a fair step has an event");
            let is_duplicate = self.stepper.is_duplicate(&words, place);
            Turn { place, to, is_duplicate, effects: self.stepper.effects(last), moves }
        };
        steps.into_iter().map(turn).collect()
    }

    /// Returns the owed messages, actions and restarts that wait for their turn in a state.
    pub(super) fn demanded(&self, state: u32, excluded: Excluded) -> Vec<Place> {
        let mut places = self.space().postponed(self.ids(state));
        places.retain(|place| !self.stepper.is_duplicate(self.words(state), *place));
        places.splice(..0, self.certain(state).map(|edge| self.place(edge)));
        places.retain(|place| self.timer(*place).is_none() && !self.space().is_optional(*place));
        if excluded == Excluded::Impossible {
            places.retain(|place| !self.is_held_up(state, place.0) || self.is_allowed(state, *place));
        }
        places
    }

    /// Returns the timers that wait for their turn in a state.
    pub(super) fn timers(&self, state: u32, excluded: Excluded) -> Vec<Timer> {
        let (space, ids) = (self.space(), self.ids(state));
        let mut timers = Vec::new();
        for node in 0..space.len() {
            if excluded == Excluded::Impossible && self.is_held_up(state, node) {
                let own = space.own_events(node, ids[node]).map(|event| (node, event));
                let allowed = own.filter(|place| self.is_allowed(state, *place));
                timers.extend(allowed.filter_map(|place| Some((node, self.timer(place)?.clone()))));
            } else {
                timers.extend(
                    self.stepper.local(ids, node).timers.timers().iter().map(|it| (node, it.clone())),
                );
            }
        }
        timers.retain(|(node, timer)| {
            space.delivery.may_fire(space.addresses[*node]) || !Stimulus::from(timer).is_stoppable()
        });
        timers
    }

    /// Returns a step of each event all of whose steps violate an assumption.
    pub(super) fn prevented(&self, state: u32) -> impl Iterator<Item = &Edge> {
        let is_prevented = move |edge: &&Edge| {
            self.is(edge.to, Status::Excluded) && !self.is_allowed(state, self.place(edge))
        };
        self.certain(state).filter(is_prevented)
    }

    /// Returns whether an assumption prevents an event at a node. Its later timers wait behind a timer, and all its events behind the
    /// expiry of an overdue lease.
    fn is_held_up(&self, state: u32, node: usize) -> bool {
        self.prevented(state).any(|edge| self.place(edge).0 == node)
    }

    /// Returns whether an event has a step that violates no assumption.
    fn is_allowed(&self, state: u32, place: Place) -> bool {
        self.fair(state).iter().any(|edge| self.place(edge) == place && !self.is(edge.to, Status::Excluded))
    }

    /// Returns the timer that an event fires.
    pub(super) fn timer(&self, (node, event): Place) -> Option<&PendingTimer> {
        self.space().entry_of(node, event).filter(|entry| !entry.is_offer())
    }

    /// Returns the message that an event delivers, if it may be a duplicate.
    pub(super) fn duplicable(&self, (node, event): Place) -> Option<Envelope> {
        match self.space().event(node, event) {
            Event::Deliver(envelope) if !self.space().links.consume() => Some(envelope),
            _ => None,
        }
    }
}
