//! Random timed systems, and an enumerator that gives each timer an integer age and lets time tick. It shares no code with the engine.
//!
//! All bounds are closed, so integer times reach the same local states as real ones (Henzinger, Manna and Pnueli, *What Good Are Digital
//! Clocks?*).

use std::collections::{BTreeSet, HashSet};

use serde::{Deserialize, Serialize};

use crate::brute_force::Dice;

/// The seed defines every handler.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Table {
    pub(super) seed: u64,
    pub(super) nodes: u8,
    /// Whether clocks drift by 20%. If not, they are exact.
    pub(super) drifts: bool,
    /// Whether a delivery takes its message out of the network.
    pub(super) consumes: bool,
    pub(super) chooses: bool,
    pub(super) crashes: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Kind {
    Lease,
    Wait,
    /// May fire at any time.
    Plain,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Timer {
    pub(super) value: u8,
    pub(super) kind: Kind,
    /// The longest real time of a lease, or the shortest of a wait.
    pub(super) ticks: u8,
}

#[derive(Clone, Copy)]
pub(super) enum Input {
    Init,
    Recover,
    Message(u8),
    Timer(u8),
}

pub(super) enum Effect {
    Send(u8, u8),
    Set(Timer),
    Cancel(u8),
}

/// The steps that a node has taken, as a bit set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Fields(u16);

/// A system is a tree of this many steps, each triggered by a message or a timer of its parent, or of an `init`. Chains are long, so
/// that a wait often stands between a lease and a later step of its node.
const STEPS: u8 = 8;

struct Step {
    node: u8,
    parent: Option<u8>,
    /// `None` for a message.
    timer: Option<Timer>,
}

impl Table {
    /// The length of a timer on its node's clock: a tick is 10 ms.
    pub(super) fn millis(self, timer: Timer) -> u64 {
        let tick = match timer.kind {
            Kind::Lease if self.drifts => 8,
            Kind::Wait if self.drifts => 12,
            _ => 10,
        };
        tick * u64::from(timer.ticks)
    }

    fn dice(self, purpose: [u8; 3]) -> Dice {
        Dice::new(self.seed << 32 | u64::from(u32::from_le_bytes([purpose[0], purpose[1], purpose[2], 0])))
    }

    fn step(self, number: u8) -> Step {
        let dice = &mut self.dice([0, number, 0]);
        let back = if dice.once_in(6) { dice.below(4) } else { 0 };
        let (parent, node) = (number.checked_sub(1 + back), dice.below(self.nodes));
        let (kind, ticks) = match dice.below(12) {
            0..6 => return Step { node, parent, timer: None },
            6..10 => (Kind::Wait, dice.below(4)),
            10 => (Kind::Lease, dice.below(3)),
            _ => (Kind::Plain, 0),
        };
        let node = parent.map_or(node, |parent| self.step(parent).node);
        Step { node, parent, timer: Some(Timer { value: number, kind, ticks }) }
    }

    /// The number of options of a handler.
    pub(super) fn options(self, input: Input) -> u8 {
        1 + u8::from(
            self.chooses && matches!(input, Input::Message(number) | Input::Timer(number) if number % 3 == 1),
        )
    }

    /// A step happens once. Besides triggering its children, it may set, renew or cancel two timers that trigger nothing.
    pub(super) fn handle(self, node: u8, fields: &mut Fields, input: Input, option: u8) -> Vec<Effect> {
        let number =
            if let Input::Message(number) | Input::Timer(number) = input { Some(number) } else { None };
        let is_first = number.is_none_or(|number| number < STEPS && fields.0 >> number & 1 == 0);
        fields.0 |= number.filter(|_| is_first).map_or(0, |number| 1 << number);
        let mut effects = Vec::new();
        for (child, step) in (0..STEPS).map(|child| (child, self.step(child))) {
            if is_first && step.parent == number && (number.is_some() || step.node == node) {
                effects.push(step.timer.map_or(Effect::Send(step.node, child), Effect::Set));
            }
        }
        let dice = &mut self.dice([1 + option, number.unwrap_or(u8::MAX), node]);
        for _ in 0..1 + dice.below(2) {
            let kind = if dice.once_in(5) { Kind::Wait } else { Kind::Lease };
            let timer = Timer { value: STEPS + dice.below(2), kind, ticks: dice.below(3) };
            match dice.below(12) {
                0 => effects.extend([Effect::Cancel(timer.value), Effect::Set(timer)]),
                _ if !is_first => {}
                1..3 => effects.extend([Effect::Cancel(timer.value), Effect::Set(timer)]),
                3..5 => effects.push(Effect::Set(timer)),
                5 => effects.push(Effect::Cancel(timer.value)),
                _ => {}
            }
        }
        effects
    }
}

/// For each node that is up, its fields and its sorted timers.
pub(super) type Tuple = Vec<Option<(Fields, Vec<Timer>)>>;

/// The tuples of local states that can be reached, and those that can while no lease is overdue.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Reached {
    pub(super) all: BTreeSet<Tuple>,
    pub(super) in_time: BTreeSet<Tuple>,
}

/// Fields, and timers with their ages, oldest first.
type Local = (Fields, Vec<(Timer, u8)>);

#[derive(Clone, PartialEq, Eq, Hash)]
struct World {
    nodes: Vec<Option<Local>>,
    /// Sender, receiver and message; sorted.
    network: Vec<(u8, u8, u8)>,
    crashes: u8,
}

fn is_overdue((timer, age): &(Timer, u8)) -> bool {
    timer.kind == Kind::Lease && *age > timer.ticks
}

impl World {
    fn handle(mut self, table: Table, node: u8, input: Input, option: u8) -> Self {
        let (fields, timers) = self.nodes[usize::from(node)].get_or_insert_default();
        let mut new = Vec::new();
        for effect in table.handle(node, fields, input, option) {
            match effect {
                Effect::Send(to, message) => self.network.push((node, to, message)),
                Effect::Set(timer) => new.push((timer, 0)),
                Effect::Cancel(value) => {
                    [&mut *timers, &mut new]
                        .into_iter()
                        .for_each(|it| it.retain(|(timer, _)| timer.value != value));
                }
            }
        }
        // They start together, so the shorter lease counts as the older.
        new.sort_by_key(|(timer, _)| (timer.kind, timer.ticks));
        timers.extend(new);
        self.network.sort_unstable();
        if !table.consumes {
            self.network.dedup();
        }
        self
    }

    fn ticked(&self) -> Self {
        let mut next = self.clone();
        for (timer, age) in next.nodes.iter_mut().flatten().flat_map(|(_, timers)| timers) {
            *age = (*age + 1).min(timer.ticks + u8::from(timer.kind == Kind::Lease));
        }
        next
    }

    fn successors(&self, table: Table) -> Vec<Self> {
        let mut all = vec![self.ticked()];
        for (node, local) in (0..).zip(&self.nodes) {
            let Some((_, timers)) = local else {
                all.push(self.clone().handle(table, node, Input::Recover, 0));
                continue;
            };
            if self.crashes < table.crashes {
                let mut crashed = Self { crashes: self.crashes + 1, ..self.clone() };
                crashed.nodes[usize::from(node)] = None;
                all.push(crashed);
            }
            let mut handle = |world: Self, input| {
                all.extend(
                    (0..table.options(input)).map(|option| world.clone().handle(table, node, input, option)),
                );
            };
            let is_paused = timers.iter().any(is_overdue);
            for (place, (_, _, message)) in
                self.network.iter().enumerate().filter(|(_, it)| it.1 == node && !is_paused)
            {
                let mut world = self.clone();
                table.consumes.then(|| world.network.remove(place));
                handle(world, Input::Message(*message));
            }
            for (place, &(timer, age)) in timers.iter().enumerate() {
                let mut older = timers[..place].iter();
                let may_fire = match timer.kind {
                    Kind::Lease => !older.any(|it| is_overdue(it) && it.0.ticks <= timer.ticks),
                    // A node has one clock, whatever its rate.
                    Kind::Wait => {
                        let is_first =
                            |it: Timer| it.kind == Kind::Lease && table.millis(it) < table.millis(timer);
                        age >= timer.ticks && !is_paused && !older.any(|it| is_first(it.0))
                    }
                    Kind::Plain => !is_paused,
                };
                if may_fire && timers[..place].iter().all(|it| it.0 != timer) {
                    let mut world = self.clone();
                    world.nodes[usize::from(node)].as_mut().unwrap().1.remove(place);
                    handle(world, Input::Timer(timer.value));
                }
            }
        }
        all
    }

    fn tuple(&self) -> Tuple {
        let local = |(fields, timers): &Local| {
            let mut timers: Vec<Timer> = timers.iter().map(|(timer, _)| *timer).collect();
            timers.sort_unstable();
            (*fields, timers)
        };
        self.nodes.iter().map(|node| node.as_ref().map(local)).collect()
    }
}

/// Returns `None` if there are more than `limit` states.
pub(super) fn enumerate(table: Table, limit: usize) -> Option<Reached> {
    let empty = World { nodes: vec![None; table.nodes.into()], network: Vec::new(), crashes: 0 };
    let first = (0..table.nodes).fold(empty, |world, node| world.handle(table, node, Input::Init, 0));
    let (mut seen, mut open) = (HashSet::from([first.clone()]), vec![first]);
    while let Some(world) = open.pop() {
        open.extend(world.successors(table).into_iter().filter(|next| seen.insert(next.clone())));
        (seen.len() <= limit).then_some(())?;
    }
    let is_in_time =
        |world: &&World| !world.nodes.iter().flatten().flat_map(|(_, timers)| timers).any(is_overdue);
    let in_time = seen.iter().filter(is_in_time).map(World::tuple).collect();
    Some(Reached { all: seen.iter().map(World::tuple).collect(), in_time })
}
