//! Draws a system: its features, and the faults, actions and switches around its [handlers](super::program).

use std::collections::BTreeMap;

use framework::testing::Links;

use super::program::Program;

/// Something that a system may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Feature {
    Duplicating,
    AtMostOnce,
    Fifo,
    ReliableFifo,
    Crashes,
    Losses,
    Choices,
    InitChoices,
    RecoverChoices,
    Actions,
    /// Cancelled and reset timers.
    Cancels,
    /// Leases and waits.
    Clocks,
    Clients,
    /// Commands that are answered at once.
    InstantCommands,
    /// Commands that set a lease or a wait.
    TimedCommands,
    Monitor,
    History,
    Assumption,
    Prune,
    /// All servers have the same handlers.
    Symmetry,
    /// Links, timers and crashes that are switched off, and a server that starts late.
    Switches,
    /// The second server is of another type.
    TwoTypes,
    /// Messages and durable states have a field that serde skips, or cannot be decoded.
    Attributes,
}

use Feature::*;
use search_tests::dice::Dice;

/// The kinds of links, in the order of [`Links::ALL`]. A system has one of them.
pub(super) const LINKS: [Feature; 4] = [Duplicating, AtMostOnce, Fifo, ReliableFifo];

/// The other features: each is drawn once in so many systems, and brings along those that it needs.
const ODDS: [(Feature, u8, &[Feature]); 19] = [
    (Crashes, 3, &[]),
    (Losses, 3, &[]),
    (Choices, 3, &[]),
    (InitChoices, 4, &[]),
    (RecoverChoices, 6, &[Crashes]),
    (Actions, 3, &[]),
    (Cancels, 2, &[]),
    (Clocks, 3, &[]),
    (Clients, 20, &[]),
    (InstantCommands, 8, &[Clients]),
    (TimedCommands, 8, &[Clients]),
    (Monitor, 6, &[Clients]),
    (History, 5, &[]),
    (Assumption, 4, &[]),
    (Prune, 4, &[]),
    (Symmetry, 4, &[]),
    (Switches, 4, &[]),
    (TwoTypes, 6, &[]),
    (Attributes, 6, &[]),
];

impl Feature {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        LINKS.into_iter().chain(ODDS.map(|(feature, ..)| feature))
    }
}

/// Returns a set of features, as bits, that has none of `without`.
pub(super) fn features(dice: &mut Dice, without: &[Feature]) -> u32 {
    let mut links = vec![Duplicating, Duplicating, Duplicating, AtMostOnce, Fifo, ReliableFifo];
    links.retain(|kind| !without.contains(kind));
    let mut drawn = vec![dice.pick(&links)];
    for (feature, odds, needs) in ODDS {
        let all = [&[feature], needs].concat();
        let is_refused = feature == Losses && drawn[0] == ReliableFifo;
        if dice.once_in(odds) && !is_refused && !all.iter().any(|it| without.contains(it)) {
            drawn.extend(all);
        }
    }
    drawn.into_iter().fold(0, |bits, feature| bits | 1 << feature as u32)
}

/// An action of the servers of the first type.
#[derive(Clone, Copy, Debug)]
pub(super) struct Action {
    pub(super) value: u8,
    /// The first so many servers have it.
    pub(super) servers: u8,
    /// The mode in which it is disabled.
    pub(super) unless: u8,
    pub(super) budget_per_node: Option<u8>,
    pub(super) budget: Option<u8>,
    pub(super) is_optional: bool,
}

/// A random system.
#[derive(Clone, Debug, Default)]
pub(super) struct Setup {
    pub(super) program: Program,
    pub(super) links: Links,
    pub(super) crashes: u8,
    pub(super) restarts: u8,
    pub(super) losses: Option<u8>,
    /// Whether the engine makes every invocation an event.
    pub(super) is_lazy: bool,
    pub(super) actions: Vec<Action>,
    /// A server that never crashes.
    pub(super) immune: Option<u8>,
    /// A server that has not started.
    pub(super) asleep: Option<u8>,
    /// The switches of links, by sender and receiver. `None` stands for any node.
    pub(super) link_switches: BTreeMap<(Option<u8>, Option<u8>), bool>,
    pub(super) timer_switches: BTreeMap<Option<u8>, bool>,
}

impl Setup {
    pub(super) fn draw(features: u32, dice: &mut Dice) -> Self {
        let program = Program::draw(features, dice);
        let links = Links::ALL[LINKS.iter().position(|kind| program.has(*kind)).unwrap()];
        let mut setup = Self { program, links, ..Self::default() };
        if program.has(Crashes) {
            setup.crashes = dice.pick(&[1, 1, 2]);
            setup.restarts = dice.pick(&[0, 1, 1, 2]).max(program.has(RecoverChoices).into());
        }
        setup.losses = program.has(Losses).then(|| dice.pick(&[0, 1, 1, 2]));
        setup.is_lazy = dice.once_in(4);
        if program.has(Actions) {
            // The first action has the value of a timer.
            setup.actions = (1..=dice.pick(&[1, 1, 2])).map(|value| setup.draw_action(value, dice)).collect();
        }
        if program.has(Switches) {
            setup.draw_switches(dice);
        }
        setup
    }

    fn draw_action(&self, value: u8, dice: &mut Dice) -> Action {
        let Program { servers, modes, .. } = self.program;
        Action {
            value,
            servers: if self.program.has(Switches) { 1 + dice.below(servers) } else { servers },
            unless: dice.below(modes + 1),
            budget_per_node: dice.once_in(2).then(|| dice.pick(&[0, 1, 1, 2])),
            budget: dice.once_in(3).then(|| dice.pick(&[0, 1, 1, 2])),
            is_optional: Dice::keyed(self.program.seed, &[b'o', value]).once_in(3),
        }
    }

    pub(super) fn draw_switches(&mut self, dice: &mut Dice) {
        let servers = self.program.servers;
        let server = |dice: &mut Dice| (!dice.once_in(3)).then(|| dice.below(servers));
        for _ in 0..dice.below(6) {
            self.link_switches.insert((server(dice), server(dice)), dice.once_in(2));
        }
        for _ in 0..dice.below(3) {
            self.timer_switches.insert(server(dice), dice.once_in(2));
        }
        self.immune = dice.once_in(2).then(|| dice.below(servers));
        self.asleep = (self.restarts > 0 && dice.once_in(2)).then(|| dice.below(servers));
        // A query warns of faults that cannot happen.
        if servers == 1 && self.immune.take().is_some() {
            (self.crashes, self.restarts) = (0, self.asleep.map_or(0, |_| self.restarts));
        }
    }

    pub(super) fn has_timers_on(&self, node: u8) -> bool {
        self.timer_switches.get(&Some(node)).or(self.timer_switches.get(&None)) != Some(&false)
    }

    pub(super) fn has_action(&self, node: u8, action: &Action) -> bool {
        node < action.servers && self.program.is_first_type(node)
    }
}
