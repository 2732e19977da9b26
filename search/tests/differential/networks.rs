//! Random networks of small state machines on FIFO links, and an enumerator for them that calls no code of the engine.
//!
//! The [other systems](super::generator) have few nodes, which all talk to each other. Persistent sets rarely leave out a step there.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use framework::testing::{Links, System, View};
use framework::{Address, Context, Node};
use search_tests::dice::Dice;
use serde::{Deserialize, Serialize};

/// The number of a machine's modes.
pub(super) const MODES: u8 = 4;

/// The rules of all machines.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Network {
    seed: u64,
    pub(super) nodes: u8,
    pub(super) shape: Shape,
}

/// The pattern of rules and links.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum Shape {
    /// Each machine has its own rules, and two neighbors.
    Sparse,
    /// The same, and a third of the rules begin with a choice between two reactions.
    Choosing,
    /// All have the same rules, and send to all others or reply.
    Alike,
    /// The same, but the last one sends its replies in the opposite order.
    AlmostAlike,
}

#[derive(Clone, Copy)]
enum Input {
    Tick,
    Message { from: u8, value: u8 },
}

/// A receiver and a value.
type Send = (u8, u8);

/// A bound on the messages of each link.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bound {
    pub(super) messages: usize,
    /// Whether a message may be lost at any time, even as it is sent.
    pub(super) loses: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    modes: Vec<u8>,
    /// By sender and receiver; none is empty.
    queues: BTreeMap<(u8, u8), Vec<u8>>,
}

/// The results of the enumerator.
#[derive(Default)]
pub(super) struct Reached {
    /// The number of states by depth.
    pub(super) levels: Vec<u64>,
    /// The modes of all machines in each state.
    pub(super) tuples: BTreeSet<Vec<u8>>,
    /// Those of the states in which nothing can change.
    pub(super) ends: BTreeSet<Vec<u8>>,
}

impl Shape {
    fn is_sparse(self) -> bool {
        matches!(self, Self::Sparse | Self::Choosing)
    }
}

impl Input {
    fn kind(self) -> u8 {
        match self {
            Self::Tick => 0,
            Self::Message { value, .. } => 1 + value,
        }
    }
}

impl Network {
    pub(super) fn draw(shape: Shape, dice: &mut Dice) -> Self {
        let nodes = if shape.is_sparse() { dice.pick(&[3, 4, 4, 5]) } else { dice.pick(&[2, 3, 3, 4]) };
        Self { seed: dice.roll(), nodes, shape }
    }

    /// Returns the number of reactions among which a machine chooses.
    fn options(self, node: u8, mode: u8, input: Input) -> u8 {
        let dice = &mut Dice::keyed(self.seed, &[b'c', node, mode, input.kind()]);
        if self.shape == Shape::Choosing { dice.pick(&[1, 1, 2]) } else { 1 }
    }

    /// Returns the next mode of a machine, and its sends.
    fn react(self, node: u8, mode: u8, input: Input, option: u8) -> (u8, Vec<Send>) {
        let rules = if self.shape.is_sparse() { node } else { 0 };
        let dice = &mut Dice::keyed(self.seed, &[rules, mode, input.kind()]);
        if matches!(input, Input::Tick) && !dice.once_in(if mode == 0 { 1 } else { 3 }) {
            return (mode, Vec::new());
        }

        if option > 0 {
            *dice = Dice::new(dice.roll());
        }
        let higher = (mode + 1).min(MODES - 1);
        let any = dice.below(MODES);
        let next = dice.pick(&[mode, higher, higher, any]);

        let sends = match input {
            _ if dice.once_in(if next > mode { 4 } else { 1 }) && !dice.once_in(3) => Vec::new(),
            _ if self.shape.is_sparse() => {
                let count = dice.pick(&[1, 1, 2]);
                (0..count).map(|_| (self.neighbor(node, dice.below(2)), dice.below(2))).collect()
            }
            Input::Tick => {
                let value = dice.below(2);
                (0..self.nodes).filter(|other| *other != node).map(|other| (other, value)).collect()
            }
            Input::Message { from, .. } => {
                let is_odd = self.shape == Shape::AlmostAlike && node + 1 == self.nodes;
                let values = if is_odd { [1, 0] } else { [0, 1] };
                values.map(|value| (from, value)).to_vec()
            }
        };
        (next, sends)
    }

    fn neighbor(self, node: u8, which: u8) -> u8 {
        Dice::keyed(self.seed, &[b'n', node, which]).below(self.nodes)
    }

    /// Visits all states, unless there are more than `limit`.
    pub(super) fn enumerate(self, bound: Option<Bound>, limit: usize) -> Option<Reached> {
        let start = World { modes: vec![0; self.nodes.into()], queues: BTreeMap::new() };
        let mut visited = BTreeSet::from([start.clone()]);
        let mut level = vec![start];
        let mut reached = Reached::default();

        while !level.is_empty() {
            reached.levels.push(level.len() as u64);
            for world in std::mem::take(&mut level) {
                let successors = self.successors(&world, bound);
                if successors.iter().all(|next| *next == world) {
                    reached.ends.insert(world.modes.clone());
                }
                reached.tuples.insert(world.modes);

                level.extend(successors.into_iter().filter(|next| visited.insert(next.clone())));
                if visited.len() > limit {
                    return None;
                }
            }
        }
        Some(reached)
    }

    fn successors(self, world: &World, bound: Option<Bound>) -> Vec<World> {
        let loses = bound.is_some_and(|bound| bound.loses);
        let mut found = Vec::new();
        for node in 0..self.nodes {
            found.extend(self.handle(world.clone(), node, Input::Tick, loses));
        }
        for (&(from, to), queue) in &world.queues {
            let input = Input::Message { from, value: queue[0] };
            found.extend(self.handle(world.without((from, to), 0), to, input, loses));
            if loses {
                found.extend((0..queue.len()).map(|place| world.without((from, to), place)));
            }
        }

        let fits = |queue: &Vec<u8>| bound.is_none_or(|bound| queue.len() <= bound.messages);
        found.retain(|next| next.queues.values().all(fits));
        found
    }

    fn handle(self, world: World, node: u8, input: Input, loses: bool) -> Vec<World> {
        let mode = world.modes[usize::from(node)];
        let reactions =
            (0..self.options(node, mode, input)).map(|option| self.react(node, mode, input, option));
        reactions.flat_map(|reaction| Self::apply(world.clone(), node, reaction, loses)).collect()
    }

    fn apply(mut world: World, node: u8, (mode, sends): (u8, Vec<Send>), loses: bool) -> Vec<World> {
        world.modes[usize::from(node)] = mode;

        let mut worlds = vec![world];
        for (to, value) in sends {
            let lost = if loses { worlds.clone() } else { Vec::new() };
            for world in &mut worlds {
                world.queues.entry((node, to)).or_default().push(value);
            }
            worlds.extend(lost);
        }
        worlds
    }

    pub(super) fn system(self, links: Links) -> System {
        let mut system = System::new();
        system.set_links(links);
        for node in 0..self.nodes {
            system.add_any(address(node), Box::new(Machine { network: self, mode: 0 })).unwrap();
        }
        system
    }
}

impl World {
    fn without(&self, link: (u8, u8), place: usize) -> Self {
        let mut world = self.clone();
        world.queues.get_mut(&link).unwrap().remove(place);
        world.queues.retain(|_, queue| !queue.is_empty());
        world
    }
}

/// A machine as the engine sees it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Machine {
    network: Network,
    pub(super) mode: u8,
}

impl Machine {
    fn take(&mut self, input: Input, ctx: &mut Context<u8, ()>) {
        let node = number(ctx.address());
        let options = self.network.options(node, self.mode, input);
        let option = if options > 1 { ctx.choose(0..options) } else { 0 };

        let (mode, sends) = self.network.react(node, self.mode, input, option);
        self.mode = mode;
        sends.into_iter().for_each(|(to, value)| ctx.send(address(to), value));
    }
}

impl Node for Machine {
    type Message = u8;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.set_timer((), Duration::from_secs(1));
    }

    fn on_message(&mut self, from: Address, value: u8, ctx: &mut Context<u8, ()>) {
        self.take(Input::Message { from: number(from), value }, ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.take(Input::Tick, ctx);
        self.init(ctx);
    }
}

fn address(node: u8) -> Address {
    Address::server((node + 1).into())
}

pub(super) fn number(wanted: Address) -> u8 {
    (0..).find(|node| address(*node) == wanted).unwrap()
}

/// Returns the modes of all machines.
pub(super) fn tuple(view: &View<'_>) -> Vec<u8> {
    view.nodes::<Machine>().map(|(_, machine)| machine.mode).collect()
}
