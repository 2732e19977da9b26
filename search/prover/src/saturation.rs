//! Closes a set of tuples under the steps of one round.
//!
//! The tuples have no network. Instead, each state has the messages that its node may have sent in this round, on any way to it. A message
//! can arrive in a tuple if its sender's state there has it.
//!
//! The diagram is closed from the bottom up, which is known as saturation. A node gets the messages of the nodes above it as an argument.
//! For one from below, it moves together with those remainders that have sent it. Cached results go stale as more messages become known.
//! That only leaves tuples out, so passes repeat until one learns of no new message; its result is closed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::rc::Rc;

use ahash::{AHashMap, AHashSet};

use crate::diagram::{Diagrams, EMPTY, Edge, Set, Tuples, UNIT};
use crate::events::{Events, Inputs, Mail, NOTHING};
use crate::moves::{Move, Moves};
use crate::nodes::{CLIENTS, StateId};
use crate::problem::Stop;

/// Stands for the events that need no message of this round.
const FREE: Inputs = Inputs::MAX;

/// A set of tuples from which a round continues.
pub(crate) struct Case {
    pub(crate) tuples: Tuples,
    /// The messages that states have sent in this round so far.
    pub(crate) sent: Vec<(StateId, Mail)>,
}

/// The facts about one state in one case.
#[derive(Clone, Default)]
struct Slot {
    /// The messages that it may have sent.
    sent: Mail,
    /// The messages that the top node may have sent to it. A leader that steps down forgets what it sent to each follower.
    inbox: Inputs,
    /// The states to which it moves. They inherit both sets.
    successors: Vec<StateId>,
    /// While its level is being closed: the remainders of its tuples, and whether it has yet to move with them.
    rest: Set,
    is_open: bool,
}

/// The results of one pass.
#[derive(Default)]
struct Caches {
    closed: AHashMap<(Set, Mail), Set>,
    offered: AHashMap<(Set, usize), Inputs>,
    enabling: AHashMap<(Set, Inputs), Set>,
    announced: AHashSet<(Set, Mail)>,
}

/// The states of the level that is being closed.
#[derive(Default)]
struct Level {
    states: Vec<StateId>,
    open: BinaryHeap<Reverse<(u64, StateId)>>,
}

pub(crate) struct Saturation<'m, 't, 'a> {
    moves: &'m mut Moves<'t, 'a>,
    diagrams: Diagrams,
    set: Set,
    /// The node of each level, down to the last that moves in this round.
    order: Vec<usize>,
    /// The messages from before this round.
    old: Mail,
    /// Whether no node may become a leader.
    is_election: bool,
    slots: Vec<Slot>,
    known_moves: AHashMap<(StateId, Inputs), Rc<[Move]>>,
    admitted: AHashMap<(Inputs, Inputs), Inputs>,
    caches: Caches,
    has_learned: bool,
}

impl<'m, 't, 'a> Saturation<'m, 't, 'a> {
    /// Closes a case.
    pub(crate) fn run(
        moves: &'m mut Moves<'t, 'a>,
        case: Case,
        old: Mail,
        is_election: bool,
    ) -> Result<Self, Stop> {
        let Tuples { diagrams, set } = case.tuples;
        let nodes = &moves.table.nodes;
        let mut order = Vec::from_iter(diagrams.first(set).map(|state| nodes[state].node));
        order.retain(|node| moves.round == CLIENTS || !nodes.is_client(*node));

        let mut saturation = Self {
            slots: vec![Slot::default(); nodes.ids().len()],
            moves,
            diagrams,
            set,
            order,
            old,
            is_election,
            known_moves: AHashMap::new(),
            admitted: AHashMap::new(),
            caches: Caches::default(),
            has_learned: false,
        };
        saturation.begin(&case.sent);
        while saturation.pass()? {}
        Ok(saturation)
    }

    fn begin(&mut self, sent: &[(StateId, Mail)]) {
        for &(state, mail) in sent {
            self.learn(state, mail, NOTHING);
        }
        for place in self.diagrams.places(self.set) {
            let Edge { value, rest } = self.diagrams.edge(place);
            self.announce(rest, 1, self.slots[value as usize].sent);
        }
    }

    /// Returns whether another pass is needed.
    fn pass(&mut self) -> Result<bool, Stop> {
        self.has_learned = false;
        let closed = self.close(self.set, 0, NOTHING)?;

        self.caches = Caches::default();
        let live = Tuples::copy_of(&self.diagrams, closed);
        self.diagrams = live.diagrams;
        self.set = live.set;
        Ok(self.has_learned)
    }

    /// Returns the result, with each state replaced by its stand-in.
    pub(crate) fn frozen(self) -> Tuples {
        let tuples = Tuples { diagrams: self.diagrams, set: self.set };
        let mut stand_ins = Vec::from_iter(self.moves.table.nodes.ids());
        for state in tuples.values() {
            stand_ins[state as usize] = self.moves.freeze(state);
        }
        tuples.map(&|state| stand_ins[state as usize])
    }

    /// Returns the cases in which the node at a level ends an election, one for each reign. That node is at their top.
    pub(crate) fn victories(&mut self, level: usize) -> Result<Vec<Case>, Stop> {
        let node = self.order[level];
        let lifted = self.diagrams.lift(self.set, level);

        let mut reigns: BTreeMap<u32, Vec<(Edge, Mail)>> = BTreeMap::new();
        for place in self.diagrams.places(lifted) {
            let Edge { value: state, rest } = self.diagrams.edge(place);
            let before = self.slots[state as usize].sent;
            let own = self.events().to(node, before);
            let offered = self.offered(rest, node);

            for (inputs, is_guarded) in [(FREE, false), (own, false), (offered, true)] {
                for Move { to, sent, guard } in self.all_moves(state, inputs)? {
                    let Some(reign) = self.moves.table.nodes[to].reign else { continue };
                    let rest = if is_guarded { self.enabling(rest, node, guard) } else { rest };
                    let sent = self.events().join(before, sent);
                    reigns.entry(reign).or_default().push((Edge { value: to, rest }, sent));
                }
            }
        }

        let mut cases = Vec::new();
        for victories in reigns.into_values() {
            let set = self.diagrams.of(victories.iter().map(|(edge, _)| *edge).collect());
            let tuples = Tuples::copy_of(&self.diagrams, set);
            let earlier = tuples.values().into_iter().map(|state| (state, self.slots[state as usize].sent));
            let sent = earlier.chain(victories.iter().map(|(edge, sent)| (edge.value, *sent))).collect();
            cases.push(Case { tuples, sent });
        }
        Ok(cases)
    }

    fn events(&mut self) -> &mut Events {
        &mut self.moves.table.events
    }

    /// Closes a set at a level, given the messages from above.
    fn close(&mut self, set: Set, depth: usize, above: Mail) -> Result<Set, Stop> {
        if let Some(known) = self.caches.closed.get(&(set, above)) {
            return Ok(*known);
        }

        let mut level = Level::default();
        for place in self.diagrams.places(set) {
            let Edge { value, rest } = self.diagrams.edge(place);
            self.extend(&mut level, value, rest);
        }
        while let Some(Reverse((_, state))) = level.open.pop() {
            self.slots[state as usize].is_open = false;
            self.expand(&mut level, state, depth, above)?;
        }

        level.states.sort_unstable();
        let begun = self.diagrams.begin();
        for state in level.states {
            self.diagrams.push(state, std::mem::take(&mut self.slots[state as usize].rest));
        }

        let closed = self.diagrams.finish(begun);
        self.caches.closed.insert((set, above), closed);
        self.caches.closed.insert((closed, above), closed);
        Ok(closed)
    }

    /// Adds tuples that begin with a state.
    #[inline]
    fn extend(&mut self, level: &mut Level, state: StateId, rest: Set) {
        let slot = &mut self.slots[state as usize];
        let all = self.diagrams.union(slot.rest, rest);
        if all == slot.rest {
            return;
        }

        if slot.rest == EMPTY {
            level.states.push(state);
        }
        slot.rest = all;
        if !slot.is_open {
            slot.is_open = true;
            let marks = self.moves.table.nodes[state].marks;
            level.open.push(Reverse((u64::from(marks.round) << 32 | marks.decided, state)));
        }
    }

    /// Closes the remainders of a state, and passes them on to its successors.
    fn expand(&mut self, level: &mut Level, state: StateId, depth: usize, above: Mail) -> Result<(), Stop> {
        self.moves.table.tick(1)?;
        let node = self.order[depth];

        // The state may answer what the nodes below answer, without changing.
        let (rest, moves) = loop {
            let Slot { sent, inbox, mut rest, .. } = self.slots[state as usize];
            let mut offered = NOTHING;
            if depth + 1 < self.order.len() {
                let below = self.moves.table.events.join_for(&self.order[depth + 1..], above, sent);
                rest = self.close(rest, depth + 1, below)?;
                self.slots[state as usize].rest = rest;
                offered = self.offered(rest, node);
            }

            let from_above = self.admit(node, above, inbox);
            let own = self.events().to(node, sent);
            let certain = self.events().union(from_above, own);
            let moves = [self.moves(state, FREE)?, self.moves(state, certain)?, self.moves(state, offered)?];
            if depth == 0 {
                for staying in moves.iter().filter_map(|moves| moves.first()).filter(|it| it.to == state) {
                    self.announce(rest, 1, staying.sent);
                }
            }
            if self.slots[state as usize].sent == sent {
                break (rest, moves);
            }
        };

        for (moves, is_guarded) in moves.iter().zip([false, false, true]) {
            for &Move { to, sent, guard } in moves.iter().filter(|it| it.to != state) {
                let rest = if is_guarded { self.enabling(rest, node, guard) } else { rest };
                if depth == 0 {
                    self.announce(rest, 1, sent);
                }
                self.extend(level, to, rest);
            }
        }
        Ok(())
    }

    fn all_moves(&mut self, state: StateId, inputs: Inputs) -> Result<Vec<Move>, Stop> {
        let table = &self.moves.table;
        let moves = match inputs {
            FREE => self.moves.free(state, table.events.to(table.nodes[state].node, self.old))?,
            _ => self.moves.by(state, inputs)?,
        };
        self.slots.resize_with(self.moves.table.nodes.ids().len(), Slot::default);
        Ok(moves)
    }

    /// Returns the moves of a state, and records what they send.
    fn moves(&mut self, state: StateId, inputs: Inputs) -> Result<Rc<[Move]>, Stop> {
        if let Some(known) = self.known_moves.get(&(state, inputs)) {
            return Ok(Rc::clone(known));
        }

        let mut moves = self.all_moves(state, inputs)?;
        moves.retain(|it| !self.is_election || self.moves.table.nodes[it.to].reign.is_none());
        for &Move { to, sent, .. } in &moves {
            let slot = &mut self.slots[state as usize];
            if to != state && !slot.successors.contains(&to) {
                slot.successors.push(to);
                let Slot { sent, inbox, .. } = *slot;
                self.learn(to, sent, inbox);
            }
            self.learn(to, sent, NOTHING);
        }

        let moves: Rc<[Move]> = moves.into();
        self.known_moves.insert((state, inputs), Rc::clone(&moves));
        Ok(moves)
    }

    /// Adds messages to the sets of a state, and of all that follow it.
    fn learn(&mut self, state: StateId, sent: Mail, inbox: Inputs) {
        let events = &mut self.moves.table.events;
        let mut open = Vec::new();
        let mut next = Some(state);
        while let Some(state) = next {
            let slot = &mut self.slots[state as usize];
            let all_sent = events.join(slot.sent, sent);
            let all_inbox = events.union(slot.inbox, inbox);
            if all_sent != slot.sent || all_inbox != slot.inbox {
                slot.sent = all_sent;
                slot.inbox = all_inbox;
                open.extend_from_slice(&slot.successors);
                self.has_learned = true;
            }
            next = open.pop();
        }
    }

    /// Records that the top node sends messages while the nodes from a level down are in a set.
    fn announce(&mut self, set: Set, depth: usize, sent: Mail) {
        if sent == NOTHING || depth >= self.order.len() || !self.caches.announced.insert((set, sent)) {
            return;
        }

        let events = &mut self.moves.table.events;
        let here = events.to(self.order[depth], sent);
        let below = events.join_for(&self.order[depth + 1..], sent, NOTHING);
        for place in self.diagrams.places(set) {
            let Edge { value, rest } = self.diagrams.edge(place);
            self.learn(value, NOTHING, here);
            self.announce(rest, depth + 1, below);
        }
    }

    /// Returns the messages from above to a node, without those of the top node that its inbox lacks.
    fn admit(&mut self, node: usize, above: Mail, inbox: Inputs) -> Inputs {
        let events = &mut self.moves.table.events;
        let messages = events.to(node, above);
        *self.admitted.entry((messages, inbox)).or_insert_with(|| {
            let mut list = events.list(messages).to_vec();
            list.retain(|it| events.sender(*it) != Some(self.order[0]) || events.contains(inbox, *it));
            events.inputs(list)
        })
    }

    /// Returns the messages to a node that any tuple of a set may have sent.
    fn offered(&mut self, set: Set, node: usize) -> Inputs {
        if let Some(known) = self.caches.offered.get(&(set, node)) {
            return *known;
        }

        let mut parts = Vec::new();
        let mut last = UNIT;
        for place in self.diagrams.places(set) {
            let Edge { value, rest } = self.diagrams.edge(place);
            parts.push(self.moves.table.events.to(node, self.slots[value as usize].sent));
            if rest != last {
                parts.push(self.offered(rest, node));
                last = rest;
            }
        }
        parts.sort_unstable();
        parts.dedup();

        let offered = parts.into_iter().rfold(NOTHING, |all, part| self.events().union(all, part));
        self.caches.offered.insert((set, node), offered);
        offered
    }

    /// Returns the tuples of a set that may have sent a message of a guard. The empty guard needs none.
    fn enabling(&mut self, set: Set, node: usize, guard: Inputs) -> Set {
        if guard == NOTHING {
            return set;
        }
        if let Some(known) = self.caches.enabling.get(&(set, guard)) {
            return *known;
        }

        let begun = self.diagrams.begin();
        let offered = self.offered(set, node);
        if self.events().overlap(guard, offered) {
            for place in self.diagrams.places(set) {
                let Edge { value, rest } = self.diagrams.edge(place);
                let events = &self.moves.table.events;
                let has_sent = events.overlap(guard, events.to(node, self.slots[value as usize].sent));
                let rest = if has_sent { rest } else { self.enabling(rest, node, guard) };
                self.diagrams.push(value, rest);
            }
        }

        let enabling = self.diagrams.finish(begun);
        self.caches.enabling.insert((set, guard), enabling);
        enabling
    }
}
