//! Follows each copy of a message from its send to its delivery or loss. Every diagram and every list of pending events is made from these.
//!
//! A file names the message of a delivery, but not which of its equal copies arrives. Links that consume messages take the oldest. On
//! duplicating links, the copies that arrive are the latest ones that can, and they arrive in order: a retry replaces a send that never
//! arrived, so a cycle that resends a message also delivers its own copy. A delivery is a duplicate only if no copy is in flight.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use framework::testing::Links;

use super::Model;
use crate::file::{Happening, MessageId, TraceFile};

/// One copy of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Flight {
    /// The message.
    pub id: MessageId,
    /// The step that sends it; 0 if it is there at the start.
    pub sent: usize,
    /// The step that delivers it; 0 if that was before the first step.
    pub arrives: Option<usize>,
    /// The step after which it has been dropped from the network. If it has arrived by then, that only rules out duplicates.
    pub dropped: Option<usize>,
}

impl Flight {
    /// Whether it is dropped without having arrived.
    pub fn is_lost(&self) -> bool {
        self.arrives.is_none() && self.dropped.is_some()
    }

    /// Whether it is on its way after a step.
    pub fn is_in_flight(&self, step: usize) -> bool {
        self.sent <= step && self.arrives.or(self.dropped).is_none_or(|end| step < end)
    }

    /// The one of two copies that stands for their message after a step: the next to arrive, else the newer in flight, else the newer.
    pub(super) fn or_newer<'a>(&'a self, newer: &'a Self, step: usize) -> &'a Self {
        let stays = self.is_in_flight(step) && (self.arrives.is_some() || !newer.is_in_flight(step));
        if stays { self } else { newer }
    }
}

/// All copies in a trace.
#[derive(Clone, Debug, Default)]
pub(super) struct Flights {
    pub(super) links: Links,
    /// In the order of sending.
    all: Vec<Flight>,
    /// The copy of each delivery. That of a duplicate is the last one that has arrived.
    delivered: BTreeMap<usize, usize>,
    /// The lost copies, by the step after which they are dropped.
    lost: BTreeMap<usize, Vec<usize>>,
}

/// The network of a trace while its steps are followed.
struct Network<'a> {
    file: &'a TraceFile,
    links: Links,
    all: Vec<Flight>,
    /// The copies in flight on each link. Without an order, each distinct message has a queue of its own.
    queues: BTreeMap<(&'a str, &'a str, Option<MessageId>), VecDeque<usize>>,
    /// The copies of each message.
    copies: BTreeMap<MessageId, Vec<usize>>,
    /// The messages that arrived before the first step, on duplicating links. The file does not say whether they were sent again.
    earlier: BTreeSet<MessageId>,
    arrived: BTreeSet<MessageId>,
}

impl Network<'_> {
    fn queue(&mut self, id: MessageId) -> (&mut VecDeque<usize>, &mut [Flight]) {
        let message = &self.file.messages[id as usize];
        let key = (message.from.as_str(), message.to.as_str(), (!self.links.keep_order()).then_some(id));
        (self.queues.entry(key).or_default(), &mut self.all)
    }

    fn send(&mut self, id: MessageId, step: usize) {
        let copy = self.all.len();
        self.all.push(Flight { id, sent: step, arrives: None, dropped: None });
        self.copies.entry(id).or_default().push(copy);
        self.queue(id).0.push_back(copy);
    }

    fn deliver(&mut self, id: MessageId, step: usize) {
        let links = self.links;
        let (queue, all) = self.queue(id);
        let copy = if links.consume() {
            let place = queue.iter().position(|copy| all[*copy].id == id);
            // A message whose send is not recorded counts as the newest of its link.
            queue.drain(..place.unwrap_or(queue.len())).for_each(|copy| all[copy].dropped = Some(step));
            queue.pop_front()
        } else {
            queue.pop_back()
        };
        // A test may put a dropped message back. A run does not, but it may duplicate an earlier copy.
        let is_duplicate = !self.arrived.insert(id) && self.file.is_of_run() && !links.consume();
        let last = self.copies.get(&id).and_then(|copies| copies.last().copied());
        let back = last.filter(|last| !is_duplicate && self.all[*last].is_lost());
        if let Some(copy) = copy.or(back) {
            self.all[copy] = Flight { arrives: Some(step), dropped: None, ..self.all[copy] };
        }
    }

    fn drop(&mut self, id: MessageId, step: usize) {
        let Some(last) = self.copies.get(&id).and_then(|copies| copies.last().copied()) else { return };
        let only_own = self.file.is_of_run() && step > 0 && self.all[last].sent == step;
        let (queue, all) = self.queue(id);
        queue.retain(|copy| {
            let flight = &mut all[*copy];
            let is_dropped = flight.id == id && (!only_own || flight.sent == step);
            flight.dropped = is_dropped.then_some(step);
            !is_dropped
        });
        all[last].dropped.get_or_insert(step);
    }

    /// Gives the deliveries of each message to its arriving copies in order.
    fn uncross(&mut self) {
        for copies in self.copies.values() {
            let arriving = Vec::from_iter(copies.iter().filter(|copy| self.all[**copy].arrives.is_some()));
            let arrivals = BTreeSet::from_iter(arriving.iter().map(|copy| self.all[**copy].arrives));
            arriving.into_iter().zip(arrivals).for_each(|(copy, step)| self.all[*copy].arrives = step);
        }
    }
}

impl Flights {
    pub(super) fn of(file: &TraceFile) -> Self {
        let links = file.links();
        let earlier = file.history.iter().filter(|_| !links.consume()).filter_map(Happening::message);
        let earlier: BTreeSet<MessageId> = earlier.collect();
        let (all, queues, copies) = Default::default();
        let mut network = Network { file, links, all, queues, copies, arrived: earlier.clone(), earlier };
        let steps = file.steps.iter().map(|step| (step.event.message(), &step.sent, &step.lost));
        let start = (None, &file.start.network, &file.start.lost);
        for (step, (delivered, sent, lost)) in [start].into_iter().chain(steps).enumerate() {
            delivered.into_iter().for_each(|id| network.deliver(id, step));
            sent.iter().for_each(|id| network.send(*id, step));
            lost.iter().for_each(|id| network.drop(*id, step));
        }
        for flight in network.all.iter_mut().take_while(|flight| flight.sent == 0) {
            flight.arrives = flight.arrives.or(network.earlier.contains(&flight.id).then_some(0));
        }
        if !links.consume() {
            network.uncross();
        }
        let mut flights = Self { links, all: network.all, ..Self::default() };
        flights.index(file);
        flights
    }

    fn index(&mut self, file: &TraceFile) {
        let mut last_arrived = BTreeMap::new();
        for (copy, flight) in self.all.iter().enumerate() {
            match (flight.arrives, flight.dropped) {
                (Some(0), _) => last_arrived.extend([(flight.id, copy)]),
                (Some(step), _) => self.delivered.extend([(step, copy)]),
                (None, Some(step)) => self.lost.entry(step).or_default().push(copy),
                (None, None) => {}
            }
        }
        for (step, happened) in (1..).zip(&file.steps).filter(|_| !self.links.consume()) {
            let Some(id) = happened.event.message() else { continue };
            match self.delivered.get(&step) {
                Some(copy) => last_arrived.extend([(id, *copy)]),
                None => self.delivered.extend(last_arrived.get(&id).map(|copy| (step, *copy))),
            }
        }
    }
}

impl Model {
    /// Each copy of a message, in the order of sending.
    pub fn copies(&self) -> &[Flight] {
        &self.flights.all
    }

    /// The copies that are sent up to a step.
    pub(super) fn copies_until(&self, step: usize) -> &[Flight] {
        &self.copies()[..self.copies().partition_point(|flight| flight.sent <= step)]
    }

    /// The copies that a step sends.
    pub fn copies_sent(&self, step: usize) -> &[Flight] {
        let until = self.copies_until(step);
        &until[until.partition_point(|flight| flight.sent < step)..]
    }

    /// The copy that arrives in a step, for the first time or as a duplicate; `None` if the trace does not have its send.
    pub(crate) fn copy_delivered(&self, step: usize) -> Option<&Flight> {
        self.flights.delivered.get(&step).map(|copy| &self.copies()[*copy])
    }

    /// The copies that are lost after a step, whenever they were sent.
    pub fn copies_lost(&self, step: usize) -> impl Iterator<Item = &Flight> {
        self.flights.lost.get(&step).into_iter().flatten().map(|copy| &self.copies()[*copy])
    }

    /// Each copy of a message, with the step that sends it and the one that delivers or drops it. Empty on duplicating links.
    pub fn flights(&self) -> impl Iterator<Item = (MessageId, usize, Option<usize>)> {
        let all = self.copies().iter().filter(|_| self.flights.links.consume());
        all.map(|flight| (flight.id, flight.sent, flight.arrives.or(flight.dropped)))
    }

    /// The number of the event that delivered the copy of a step's message for the first time, if this step delivers it again.
    pub fn repeated_arrival(&self, step: usize) -> Option<usize> {
        let flight = self.copy_delivered(step)?;
        match flight.arrives.filter(|first| *first < step)? {
            0 => Some(1 + self.history().iter().rposition(|event| event.message() == Some(flight.id))?),
            first => Some(self.number(first)),
        }
    }

    /// The messages that were dropped and not sent again, after a step, in the order of their numbers.
    pub fn lost(&self, step: usize) -> Vec<MessageId> {
        let dropped =
            self.current_copies(step).into_values().filter(|it| it.dropped.is_some_and(|at| at <= step));
        dropped.map(|flight| flight.id).collect()
    }

    /// The copy that [stands for](Flight::or_newer) each message after a step.
    pub(super) fn current_copies(&self, step: usize) -> BTreeMap<MessageId, &Flight> {
        let mut current: BTreeMap<MessageId, &Flight> = BTreeMap::new();
        for flight in self.copies_until(step) {
            current.entry(flight.id).and_modify(|old| *old = old.or_newer(flight, step)).or_insert(flight);
        }
        current
    }
}

#[cfg(test)]
mod tests;
