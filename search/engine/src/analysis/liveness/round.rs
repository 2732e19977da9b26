//! Finds a short cycle in a fair component that is fair by itself: the round of a counterexample.

use std::collections::VecDeque;

use ahash::{AHashMap, AHashSet};
use framework::testing::Envelope;

use super::fairness::{Excluded, Timer, Turn};
use super::graph::Graph;
use super::steps::Place;

/// Something that a fair round has to contain.
#[derive(Clone, PartialEq)]
enum Need {
    /// The turn of a message, an action or a restart.
    Event(Place),
    Timer(Timer),
    /// A step that sends a message of which the round delivers a duplicate.
    Send(Envelope),
}

/// The search for a round.
struct Search<'g, 's> {
    graph: &'g mut Graph<'s>,
    is_inside: &'g dyn Fn(u32) -> bool,
    /// The events whose steps are fresh.
    fresh: AHashSet<Place>,
}

impl Graph<'_> {
    /// Returns a fair cycle through a state. `components` are the [fair ones](Self::fair_components).
    pub(super) fn round(&mut self, begin: u32, components: &[u32]) -> Vec<Turn> {
        let is_inside = &|state: u32| components[state as usize] == components[begin as usize];
        let members: Vec<u32> = self.states().filter(|state| is_inside(*state)).collect();
        let fresh = self.fresh_turns(&members, is_inside).iter().map(|turn| turn.place).collect();
        let mut search = Search { graph: self, is_inside, fresh };
        let mut round: Vec<Turn> = Vec::new();
        loop {
            let here = round.last().map_or(begin, |turn| turn.to);
            let needs = search.unmet(begin, &round);
            if needs.is_empty() && here == begin {
                return round;
            }
            round.extend(search.shortest(here, &|search, turn| match &needs[..] {
                [] => turn.to == begin,
                needs => needs.iter().any(|need| search.meets(need, turn)),
            }));
        }
    }

    /// Returns the timers that are pending throughout a round, because it resets them before they fire.
    pub(super) fn postponed_timers(&self, round: &[Turn]) -> Vec<Timer> {
        let pending = |turn: &Turn| self.timers(turn.to, Excluded::Possible);
        let mut timers = round.first().map(pending).unwrap_or_default();
        timers.dedup();
        for turn in round {
            let there = pending(turn);
            let fires =
                |(node, timer): &Timer| turn.place.0 == *node && self.timer(turn.place) == Some(timer);
            timers.retain(|timer| there.contains(timer) && !fires(timer));
        }
        timers
    }
}

impl Search<'_, '_> {
    /// Returns what a path from `begin` lacks. Each state on it may add timers, and each duplicate needs a sender.
    fn unmet(&self, begin: u32, path: &[Turn]) -> Vec<Need> {
        let graph = &*self.graph;
        let states = path.iter().map(|turn| turn.to).chain([begin]);
        let timers = states.flat_map(|state| graph.timers(state, Excluded::Possible)).map(Need::Timer);
        let events = graph.demanded(begin, Excluded::Possible).into_iter().map(Need::Event);
        let duplicates = path.iter().filter(|turn| turn.is_duplicate);
        let sends = duplicates.filter_map(|turn| graph.duplicable(turn.place)).map(Need::Send);

        let mut needs = Vec::new();
        for need in timers.chain(events).chain(sends) {
            if !needs.contains(&need) {
                needs.push(need);
            }
        }
        needs.retain(|need| !path.iter().any(|turn| self.meets(need, turn)));
        needs
    }

    fn meets(&self, need: &Need, Turn { place, to, effects, .. }: &Turn) -> bool {
        match need {
            Need::Event(event) => {
                place == event || !self.graph.demanded(*to, Excluded::Possible).contains(event)
            }
            Need::Timer((node, timer)) => {
                place.0 == *node
                    && (self.graph.timer(*place) == Some(timer) || effects.cancelled.contains(timer))
            }
            Need::Send(message) => effects.sent.contains(message),
        }
    }

    /// Returns a shortest path of fresh steps within the component whose last step is `wanted`.
    fn shortest(&mut self, from: u32, wanted: &dyn Fn(&Self, &Turn) -> bool) -> Vec<Turn> {
        let mut before: AHashMap<u32, (Turn, u32)> = AHashMap::new();
        let mut open = VecDeque::from([from]);
        while let Some(mut here) = open.pop_front() {
            let mut turns = self.graph.turns(here, self.is_inside);
            turns.retain(|turn| self.fresh.contains(&turn.place));
            for turn in turns {
                if wanted(self, &turn) {
                    let mut path = vec![turn];
                    while let Some((turn, earlier)) = before.remove(&here) {
                        path.push(turn);
                        here = earlier;
                    }
                    path.reverse();
                    return path;
                }
                if turn.to != from && !before.contains_key(&turn.to) {
                    open.push_back(turn.to);
                    before.insert(turn.to, (turn, here));
                }
            }
        }
        unreachable!("a fair component is connected, and meets every need")
    }
}
