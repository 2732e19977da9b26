//! The handlers of a random system, as pure functions of its seed. The engine's nodes and the enumerator share only these.
//!
//! A server is a state machine with random rules. Beside that it holds a volatile flag, which clients set and read.

use std::hash::{Hash, Hasher};

use search_tests::dice::Dice;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::Xxh3Default;

use super::generator::Feature::{self, *};

/// Nodes are numbers: up to three servers, then up to two clients.
pub(super) const FIRST_CLIENT: u8 = 3;
pub(super) const NODES: usize = 5;
/// An address without a node.
const NOBODY: u8 = 9;

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Program {
    pub(super) seed: u64,
    pub(super) features: u32,
    pub(super) servers: u8,
    pub(super) modes: u8,
    /// Whether modes only grow, so that runs tend to end.
    pub(super) is_monotonic: bool,
    /// Whether clocks drift by 20%. If not, they are exact.
    pub(super) drifts: bool,
    /// If it is not 0, the history variable is [late](Self::remember_late) by this many steps.
    pub(super) lateness: u8,
    /// Whether nodes send without limit even on links that consume messages.
    pub(super) retries: bool,
}

/// The volatile state of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Fields {
    /// The state of a server's machine, or the number of commands that a client has begun.
    pub(super) mode: u8,
    /// The number of timers that a server has added to those pending. Its limit keeps the system finite.
    pub(super) timers: u8,
    /// The number of messages that a server has sent and not made up for by receiving one. It is limited on links that consume them.
    pub(super) debt: u8,
    flag: bool,
    has_given_up: bool,
    pub(super) results: [Option<bool>; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) enum Body {
    Note(u8),
    Request { number: u8, is_write: bool },
    Reply { number: u8, flag: bool },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Kind {
    Plain,
    Lease,
    Wait,
}

/// A timer with the bounds of its length, in milliseconds. A wait has no maximum, which is written `u8::MAX`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Timer {
    pub(super) value: u8,
    pub(super) kind: Kind,
    pub(super) min: u8,
    pub(super) max: u8,
}

/// A handler with its arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Call {
    Init,
    Recover(Option<u8>),
    Message(u8, Body),
    Timer(u8),
    Command,
}

pub(super) enum Effect {
    Send(u8, Body),
    Set(Timer),
    Cancel(u8),
    Persist(u8),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Message {
    pub(super) from: u8,
    pub(super) to: u8,
    pub(super) body: Body,
}

/// A step of a server, as the history variable sees it.
#[derive(Clone, Copy, Hash)]
pub(super) struct Shown {
    pub(super) node: u8,
    /// The modes before and after, unless it crashes.
    pub(super) modes: Option<(Option<u8>, u8)>,
    pub(super) received: Option<Message>,
    pub(super) fired: Option<u8>,
    pub(super) sent: usize,
}

/// The options of a choice.
pub(super) enum Options {
    Numbers(Vec<u8>),
    Nodes(Vec<u8>),
}

/// Returns an option, or `None` to abandon the handler.
pub(super) type Choose<'a> = &'a mut dyn FnMut(Options) -> Option<u8>;

/// The values of a client's timers.
const RETRY: u8 = 0;
const DEADLINE: u8 = 1;
const DELAY: u8 = 2;

impl Program {
    pub(super) fn draw(features: u32, dice: &mut Dice) -> Self {
        let mut program = Self { seed: dice.roll(), features, ..Self::default() };
        program.servers = dice.pick(if program.has(Clients) { &[1, 2] } else { &[2, 2, 3] });
        program.servers = program.servers.max(1 + u8::from(program.has(Symmetry) || program.has(TwoTypes)));
        program.modes = dice.pick(&[2, 3, 3, 4]);
        program.is_monotonic = dice.once_in(2);
        program.drifts = dice.once_in(2);
        program
    }

    pub(super) fn has(self, feature: Feature) -> bool {
        self.features >> feature as u32 & 1 == 1
    }

    pub(super) fn features(self) -> Vec<Feature> {
        Feature::all().filter(|feature| self.has(*feature)).collect()
    }

    fn sends_freely(self) -> bool {
        self.has(Duplicating) || self.retries
    }

    pub(super) fn is_timed(self) -> bool {
        self.has(Clocks) || self.has(TimedCommands)
    }

    pub(super) fn clients(self) -> impl Iterator<Item = u8> {
        let count = if self.has(Monitor) { 2 } else { self.has(Clients).into() };
        FIRST_CLIENT..FIRST_CLIENT + count
    }

    pub(super) fn nodes(self) -> impl Iterator<Item = u8> {
        (0..self.servers).chain(self.clients())
    }

    pub(super) fn is_first_type(self, server: u8) -> bool {
        server != 1 || !self.has(TwoTypes)
    }

    /// Returns, for each command of a client, whether it is a write.
    pub(super) fn workload(self, client: u8) -> &'static [bool] {
        match (client == FIRST_CLIENT, self.seed % 3) {
            (true, 0) => &[true, false],
            (true, _) => &[true],
            (false, 1) => &[false, false],
            (false, _) => &[false],
        }
    }

    /// Returns the milliseconds on a node's clock that make one tick of real time: at most for a lease, and at least for a wait.
    pub(super) fn tick(self, kind: Kind) -> u8 {
        match kind {
            Kind::Lease if self.drifts => 8,
            Kind::Wait if self.drifts => 12,
            _ => 10,
        }
    }

    fn timer(self, value: u8, kind: Kind, dice: &mut Dice) -> Timer {
        let length = self.tick(kind) * dice.pick(&[0, 1, 1, 2, 3]);
        let (min, max) = match kind {
            Kind::Plain => (length, length + dice.pick(&[0, 0, 20])),
            Kind::Lease => (0, length),
            Kind::Wait => (length, u8::MAX),
        };
        Timer { value, kind, min, max }
    }

    /// Returns the generator of a server's rule. Symmetric servers of two types differ only in their last mode.
    fn rule(self, node: u8, mode: u8, call: Call) -> Dice {
        let is_alike = self.has(Symmetry) && (self.is_first_type(node) || mode + 1 < self.modes);
        let [handler, first, second] = match call {
            Call::Init | Call::Command => [0, 0, 0],
            Call::Recover(_) => [1, 0, 0],
            Call::Timer(value) => [2, value, 0],
            Call::Message(from, Body::Note(value)) if is_alike => [3, value, (from == node).into()],
            Call::Message(from, Body::Note(value)) => [3, value, from],
            Call::Message(..) => [4, 0, 0],
        };
        Dice::keyed(self.seed, &[if is_alike { 0 } else { node }, mode, handler, first, second])
    }

    /// Returns whether a handler panics at once in the fragile variant of the system.
    pub(super) fn panics(self, node: u8, fields: Fields, call: Call) -> bool {
        node < FIRST_CLIENT && call != Call::Init && self.rule(node, fields.mode, call).roll() >> 60 == 0
    }

    /// Runs a handler.
    pub(super) fn handle(
        self,
        node: u8,
        fields: &mut Fields,
        call: Call,
        choose: Choose<'_>,
    ) -> Option<Vec<Effect>> {
        let mut handler = Handler { program: self, node, fields, call, choose, effects: Vec::new() };
        if node < FIRST_CLIENT { handler.server() } else { handler.client() }?;
        Some(handler.effects)
    }

    /// Returns whether the `init` of a node has a choice between several options.
    pub(super) fn chooses_in_init(self, node: u8) -> bool {
        let mut only = |options| {
            let (Options::Numbers(all) | Options::Nodes(all)) = options;
            all.iter().all(|option| *option == all[0]).then(|| all[0])
        };
        self.handle(node, &mut Fields::default(), Call::Init, &mut only).is_none()
    }

    /// Returns the next value of the history variable, which depends on all that a step shows.
    pub(super) fn remember(self, history: u8, step: Shown) -> u8 {
        if self.lateness > 0 {
            return self.remember_late(history, step);
        }

        let mut hasher = Xxh3Default::new();
        (self.seed, history, step).hash(&mut hasher);
        (history + u8::from(hasher.finish().is_multiple_of(6))).min(2)
    }

    /// Waits until the first server is in its last mode, counts some steps, and only then notes which message arrives. So it tells apart
    /// messages that their receiver treats alike, and does so long after a search has seen all steps of the nodes.
    fn remember_late(self, history: u8, step: Shown) -> u8 {
        let is_last_mode = step.node == 0 && step.modes.is_some_and(|(_, after)| after + 1 == self.modes);
        match step.received {
            _ if history == 0 => is_last_mode.into(),
            // Otherwise a later send would make up for a dropped state.
            _ if step.sent > 0 => u8::MAX,
            _ if history < self.lateness => history + 1,
            Some(Message { from, to: 0, body: Body::Note(value) }) if history == self.lateness => {
                history + 1 + 2 * from + value
            }
            _ => history,
        }
    }

    /// Returns whether serde skips the lowest bit of notes and durable states.
    pub(super) fn skips_a_bit(self) -> bool {
        self.has(Attributes) && self.seed.is_multiple_of(2)
    }

    /// Returns a note or a durable state as it comes off a link or a disk.
    pub(super) fn decoded(self, value: u8) -> u8 {
        if self.skips_a_bit() { value & !1 } else { value }
    }
}

struct Handler<'a, 'c> {
    program: Program,
    node: u8,
    fields: &'a mut Fields,
    call: Call,
    choose: Choose<'c>,
    effects: Vec<Effect>,
}

impl Handler<'_, '_> {
    fn may_choose(&self) -> bool {
        self.program.has(match self.call {
            Call::Init => InitChoices,
            Call::Recover(_) => RecoverChoices,
            _ => Choices,
        })
    }

    fn server(&mut self) -> Option<()> {
        let Self { program, call, .. } = *self;
        // Only the late history variable tells these apart.
        if program.lateness > 0 && self.node == 0 && matches!(call, Call::Message(..)) {
            return Some(());
        }
        if let Call::Recover(durable) = call {
            self.fields.mode = durable.unwrap_or(0);
        }
        let is_start = matches!(call, Call::Init | Call::Recover(_));
        let dice = &mut program.rule(self.node, self.fields.mode, call);
        dice.roll();
        if self.may_choose() && dice.once_in(if is_start { 2 } else { 4 }) {
            *dice = Dice::keyed(dice.roll(), &[(self.choose)(Options::Numbers(vec![1, 0, 1]))?]);
        }
        match call {
            Call::Message(client, Body::Request { number, is_write }) if !dice.once_in(6) => {
                self.fields.flag |= is_write;
                self.effects.push(Effect::Send(client, Body::Reply { number, flag: self.fields.flag }));
            }
            Call::Message(..) => self.fields.debt = self.fields.debt.saturating_sub(1),
            _ => {}
        }
        if dice.once_in(2) && (call != Call::Init || program.has(InitChoices)) {
            let next = (self.fields.mode + 1).min(program.modes - 1);
            self.fields.mode = if program.is_monotonic { next } else { dice.below(program.modes) };
        }
        let count = if is_start { dice.pick(&[1, 2, 2, 3]) } else { dice.pick(&[0, 0, 1, 1, 2, 3]) };
        for _ in 0..count - u8::from(count > 0 && program.has(Clients)) {
            match dice.below(if program.has(Crashes) { 9 } else { 7 }) {
                0..4 => self.send(dice)?,
                4..7 => self.set_timer(dice),
                _ => self.effects.push(Effect::Persist(dice.below(program.modes))),
            }
        }
        if call == Call::Timer(0) && dice.once_in(2) {
            let periodic = self.server_timer(0, dice);
            self.effects.push(Effect::Set(periodic));
        }
        Some(())
    }

    fn send(&mut self, dice: &mut Dice) -> Option<()> {
        let others: Vec<u8> = (0..self.program.servers).filter(|other| *other != self.node).collect();
        let note = Body::Note(dice.below(2));
        let receivers = match (dice.below(16), self.call) {
            (0, _) => vec![NOBODY],
            (1..3, _) => vec![self.node],
            (3..9, Call::Message(from, Body::Note(_))) => vec![from],
            _ if others.is_empty() => vec![self.node],
            (9..13, _) if self.may_choose() => vec![(self.choose)(Options::Nodes(others))?],
            _ if self.program.has(Symmetry) => others,
            _ => vec![dice.pick(&others)],
        };
        for to in receivers {
            if self.fields.debt < 2 {
                self.fields.debt += u8::from(!self.program.sends_freely());
                self.effects.push(Effect::Send(to, note));
            }
        }
        Some(())
    }

    fn set_timer(&mut self, dice: &mut Dice) {
        let value = dice.below(2);
        let timer = self.server_timer(value, dice);
        match dice.below(6) {
            0 if self.program.has(Cancels) => self.effects.push(Effect::Cancel(value)),
            1..5 if self.program.has(Cancels) => {
                self.effects.extend([Effect::Cancel(value), Effect::Set(timer)])
            }
            _ if self.fields.timers < 2 => {
                self.fields.timers += 1;
                self.effects.push(Effect::Set(timer));
            }
            _ => {}
        }
    }

    /// Most timers of one value have one length, so that setting one again often changes no state.
    fn server_timer(&self, value: u8, dice: &mut Dice) -> Timer {
        let dice = &mut Dice::keyed(self.program.seed, &[value, dice.pick(&[0, 0, 0, 1, 2])]);
        let kind = dice.pick(&[Kind::Plain, Kind::Lease, Kind::Lease, Kind::Wait, Kind::Wait]);
        self.program.timer(value, if self.program.has(Clocks) { kind } else { Kind::Plain }, dice)
    }

    fn client(&mut self) -> Option<()> {
        self.fields.mode += u8::from(self.call == Call::Command);
        let Some(number) = self.fields.mode.checked_sub(1) else { return Some(()) };
        let Self { program, node, .. } = *self;
        let dice = &mut Dice::keyed(program.seed, &[node, number]);
        let is_write = program.workload(node)[usize::from(number)];
        let is_instant = dice.once_in(2) && program.has(InstantCommands);
        let timer = match dice.below(4) {
            0 | 1 if program.has(TimedCommands) => Some(program.timer(DEADLINE, Kind::Lease, dice)),
            2 if program.has(TimedCommands) => Some(program.timer(DELAY, Kind::Wait, dice)),
            3 => Some(program.timer(RETRY, Kind::Plain, dice)),
            _ => None,
        };
        let result = &mut self.fields.results[usize::from(number)];
        match self.call {
            Call::Command if is_instant => *result = Some(is_write || self.fields.flag),
            Call::Message(_, Body::Reply { number: answered, flag }) => {
                self.fields.flag |= flag;
                if answered == number && result.is_none() && !self.fields.has_given_up {
                    *result = Some(flag);
                    self.effects.extend(timer.map(|timer| Effect::Cancel(timer.value)));
                }
            }
            Call::Timer(DEADLINE) => self.fields.has_given_up = true,
            call => {
                // Endless retries would pile up on other links.
                if call == Call::Command || call == Call::Timer(RETRY) && program.sends_freely() {
                    self.effects.extend(timer.map(Effect::Set));
                }
                if call != Call::Command || timer.is_none_or(|timer| timer.value != DELAY) {
                    let server = match self.may_choose() && dice.once_in(2) {
                        true => (self.choose)(Options::Nodes((0..program.servers).collect()))?,
                        false => dice.pick(&[0, 0, program.servers - 1]),
                    };
                    self.effects.push(Effect::Send(server, Body::Request { number, is_write }));
                }
            }
        }
        Some(())
    }
}
