//! Random traces with stages, losses, duplicates, crashes and cycles, from a simulated network that knows the fate of each copy.

use framework::testing::{Links, Value};
use trace::TraceFile;
use trace::file::{
    Earlier, Happening, Message, MessageId, NodeInfo, NodeState, Stage, Start, Step, Timer, VerdictKind,
};
use trace::sample::Random;

/// A trace, and what really happened in it.
pub(crate) struct Invented {
    /// The file, which may have earlier stages.
    pub(crate) file: TraceFile,
    /// The steps of all stages.
    pub(crate) steps: Vec<Step>,
    /// The steps that deliver a message of which no copy is in flight.
    pub(crate) duplicates: Vec<usize>,
    /// The number of copies that are dropped before they arrive.
    pub(crate) lost: usize,
}

struct World {
    random: Random,
    trace: Invented,
    nodes: Vec<NodeState>,
    /// The copies in flight, oldest first.
    flying: Vec<MessageId>,
    /// The messages that have arrived and can arrive again.
    arrived: Vec<MessageId>,
}

fn record(name: &str, field: &str, number: usize) -> Value {
    Value::Record { name: name.to_owned(), fields: vec![(field.to_owned(), Value::Int(number as i128))] }
}

/// The trace of a seed. Seeds take turns at searches on each kind of links, and runs.
pub(crate) fn trace(seed: u64) -> Invented {
    let mut world = World::new(seed);
    let len = 20 + world.random.below(30);
    let stage = if world.random.below(3) == 0 { 0 } else { 3 + world.random.below(len - 8) };
    let initial = world.start();
    world.trace.file.start = initial.clone();
    for number in 1..=len {
        world.step(number);
        if number == stage {
            world.trace.file.start = world.start();
        }
    }
    let World { mut trace, mut random, .. } = world;
    let (file, (earlier, own)) = (&mut trace.file, trace.steps.split_at(stage));
    (file.history, file.steps) = (earlier.iter().map(|step| step.event.clone()).collect(), own.to_vec());
    if stage > 0 {
        file.set_earlier(Some(&Earlier::new(initial, earlier.to_vec(), None)));
        file.set_stages(&[Stage::new(0, "opening"), Stage::new(2, "middle"), Stage::new(stage, "last part")]);
    }
    file.verdict.round = if file.is_of_run() { 0 } else { 4 * random.below(2) };
    file.verdict.kind =
        if file.verdict.round > 0 { VerdictKind::Livelock } else { VerdictKind::Violated }.to_owned();
    "the property".clone_into(&mut file.verdict.name);
    file.search.found_len = file.event_count();
    trace
}

impl World {
    fn new(seed: u64) -> Self {
        let (mut random, mut file) = (Random::new(seed), TraceFile::default());
        match seed % 4 {
            0 => "run".clone_into(&mut file.search.strategy),
            1 => {}
            2 => file.set_links(Links::AtMostOnce),
            _ => file.set_links(Links::Fifo),
        }
        let node = |number| NodeInfo { address: format!("server{number}"), type_name: "Node".to_owned() };
        file.nodes = (1..=2 + random.below(4)).map(node).collect();
        let tick = file.pool.add(&record("Tick", "kind", 0));
        let timers = vec![Timer { value: tick, kind: "Tick".to_owned(), min_ns: 10, max_ns: 20 }];
        let state =
            NodeState { fields: file.pool.add(&record("Node", "at", 0)), timers, durable: None, up: true };
        let nodes = vec![state; file.nodes.len()];
        let trace = Invented { file, steps: Vec::new(), duplicates: Vec::new(), lost: 0 };
        Self { random, trace, nodes, flying: Vec::new(), arrived: Vec::new() }
    }

    fn start(&self) -> Start {
        let mut network = [self.flying.clone(), self.arrived.clone()].concat();
        if !self.trace.file.links().consume() {
            network.sort_unstable();
            network.dedup();
        }
        Start { nodes: self.nodes.clone(), network, ..Start::default() }
    }

    fn step(&mut self, number: usize) {
        let node = self.random.below(self.nodes.len());
        let address = self.trace.file.nodes[node].address.clone();
        let event = match (self.nodes[node].up, self.random.below(12)) {
            (false, _) => Happening::Restart { node: address },
            (true, 0) => Happening::Crash { node: address, during: None },
            (true, kind) => match self.arrival(&address, kind, number) {
                Some(message) => Happening::Deliver { message },
                None => Happening::Timer { node: address, timer: self.nodes[node].timers[0].clone() },
            },
        };
        let mut step = Step::of(event);
        self.nodes[node].up = !matches!(step.event, Happening::Crash { .. });
        self.nodes[node].fields = self.trace.file.pool.add(&record("Node", "at", number));
        step.after = Some(self.nodes[node].clone());
        if self.nodes[node].up {
            step.sent = (0..self.random.below(4)).map(|_| self.message(node)).collect();
        }
        self.flying.extend(&step.sent);
        if self.random.below(4) == 0 {
            step.lost.extend(self.loss(&step.sent));
        }
        self.trace.steps.push(step);
    }

    /// Takes a message for a node from the network, if there is one.
    fn arrival(&mut self, address: &str, kind: usize, number: usize) -> Option<MessageId> {
        let (messages, links) = (&self.trace.file.messages, self.trace.file.links());
        let all = if kind < 4 { &self.arrived } else { &self.flying };
        let own = Vec::from_iter(all.iter().filter(|id| messages[**id as usize].to == address));
        let id = **own.get(self.random.below(own.len().max(1)))?;
        let Some(place) = self.flying.iter().position(|other| *other == id) else {
            self.trace.duplicates.push(number);
            return Some(id);
        };
        let link = |id: MessageId| (&messages[id as usize].from, &messages[id as usize].to);
        let (mut before, after) = (self.flying[..place].to_vec(), self.flying.split_off(place + 1));
        before.retain(|other| !links.keep_order() || link(*other) != link(id));
        self.trace.lost += place - before.len();
        self.flying = [before, after].concat();
        self.arrived.extend((!links.consume()).then_some(id));
        Some(id)
    }

    /// One of a few messages, so that equal ones are sent again and again.
    fn message(&mut self, from: usize) -> MessageId {
        let file = &mut self.trace.file;
        let value = file.pool.add(&record("Say", "number", self.random.below(2)));
        let [from, to] = [from, self.random.below(self.nodes.len())].map(|it| file.nodes[it].address.clone());
        let message = Message { from, to, value, kind: "Say".to_owned() };
        let known = file.messages.iter().position(|other| *other == message);
        file.messages.extend(known.is_none().then_some(message));
        MessageId::try_from(known.unwrap_or(file.messages.len() - 1)).unwrap()
    }

    /// A run loses the copies that a step has just sent; a search drops a message with all its copies.
    fn loss(&mut self, sent: &[MessageId]) -> Option<MessageId> {
        let is_run = self.trace.file.is_of_run();
        let all = if is_run { sent.to_vec() } else { [self.flying.clone(), self.arrived.clone()].concat() };
        let id = *all.get(self.random.below(all.len().max(1)))?;
        let mut dropped = self.flying.split_off(if is_run { self.flying.len() - sent.len() } else { 0 });
        self.trace.lost += dropped.iter().filter(|other| **other == id).count();
        dropped.retain(|other| *other != id);
        self.flying.extend(dropped);
        self.arrived.retain(|other| is_run || *other != id);
        Some(id)
    }
}
