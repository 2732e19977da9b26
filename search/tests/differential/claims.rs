//! Random predicates, which read the engine's states and the enumerator's alike.

use framework::Address;
use framework::testing::{Outcome, Predicate};
use search_tests::dice::Dice;

use super::enumerator::{Input, Message, World};
use super::generator::Feature;
use super::nodes::Machine;
use super::program::{Body, FIRST_CLIENT, Fields, Program, Timer};

/// The parts of a state that predicates see. The engine caches by what a predicate reads, so each part is read by itself.
pub(super) trait Observable {
    fn fields(&self, node: u8) -> Option<Fields>;
    fn timers(&self, server: u8) -> Vec<Timer>;
    fn durable(&self, server: u8) -> Option<u8>;
    /// Returns the messages in flight, sorted.
    fn network(&self) -> Vec<Message>;

    fn mode(&self, server: u8) -> Option<u8> {
        self.fields(server).map(|fields| fields.mode)
    }

    fn results(&self) -> [[Option<bool>; 2]; 2] {
        [FIRST_CLIENT, FIRST_CLIENT + 1].map(|client| self.fields(client).unwrap_or_default().results)
    }

    /// Returns a number below 128 for the modes of the servers. In the place of a third it has the number of results.
    fn summary(&self) -> u8 {
        let digit = |server| self.mode(server).map_or(0, |mode| mode + 1);
        digit(0)
            + 5 * digit(1)
            + 25 * (digit(2) + self.results().as_flattened().iter().flatten().count() as u8)
    }

    fn sight(&self) -> Sight {
        let servers =
            [0, 1, 2].map(|server| (self.fields(server), self.timers(server), self.durable(server)));
        Sight { servers, results: self.results() }
    }

    /// Returns all that predicates see.
    fn whole(&self) -> Whole {
        (self.sight(), self.network())
    }
}

/// The servers and the results of the clients. It does not depend on whether invocations are events.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sight {
    servers: [(Option<Fields>, Vec<Timer>, Option<u8>); 3],
    results: [[Option<bool>; 2]; 2],
}

pub(super) type Whole = (Sight, Vec<Message>);

impl Observable for World {
    fn fields(&self, node: u8) -> Option<Fields> {
        self.local(node).fields
    }

    fn timers(&self, server: u8) -> Vec<Timer> {
        self.local(server).timers.clone()
    }

    fn durable(&self, server: u8) -> Option<u8> {
        self.local(server).durable
    }

    fn network(&self) -> Vec<Message> {
        let mut messages = self.network.clone();
        for open in self.nodes.iter().flat_map(|local| &local.open) {
            if let Input::Message(message) = open.input {
                messages.extend(self.consumes.then_some(message));
            }
        }
        messages.sort_unstable();
        messages
    }
}

/// The number of modes by which a server reports its progress towards [`Claim::AllAre`].
pub(super) const SO_FAR: usize = 7;

/// A claim about a state.
#[derive(Clone, Copy, Debug)]
pub(super) enum Claim {
    /// Two servers have these modes, where `None` is down. The second is read only if the first matches.
    Both([(u8, Option<u8>); 2]),
    /// The mode of a server selects the one that has this mode.
    Selected(u8, u8),
    /// The [summary](Observable::summary) is in this set.
    Among(u128),
    Sent(Message),
    Pending(u8, u8),
    Saved(u8, u8),
    /// The rest are about the servers of the first type that are up.
    AnyIs(u8),
    AnyTwo(u8, u8),
    AllAre(u8),
    AllDiffer,
}

impl Claim {
    pub(super) fn draw(program: Program, dice: &mut Dice) -> Self {
        let [server, other] = [(); 2].map(|()| dice.below(program.servers));
        let mode = 1 + dice.below(program.modes - 1);
        match dice.below(12) {
            0 | 1 => Self::Both([(server, Some(mode)), (other, Some(dice.below(program.modes)))]),
            2 => Self::Selected(server, mode),
            3 | 4 => Self::Among((0..128).filter(|_| dice.once_in(8)).map(|summary| 1 << summary).sum()),
            5 => Self::Sent(Message { from: server, to: other, body: Body::Note(dice.below(2)) }),
            6 => Self::Pending(server, dice.below(2)),
            7 if program.has(Feature::Crashes) => Self::Saved(server, mode),
            7 | 8 => Self::AnyIs(mode),
            9 => Self::AnyTwo(mode, dice.below(program.modes)),
            10 => Self::AllAre(mode),
            _ => Self::AllDiffer,
        }
    }

    /// Draws a claim that cuts the same runs short whether or not it is evaluated while a choice is open. The other nodes act while an
    /// `init` chooses, so it is then about one server.
    pub(super) fn draw_bound(program: Program, dice: &mut Dice) -> Self {
        let [server, other] = [(); 2].map(|()| dice.below(program.servers));
        let mode = Some(1 + dice.below(program.modes - 1));
        match dice.below(4) {
            _ if program.has(Feature::InitChoices) => Self::Both([(server, mode); 2]),
            0 if program.has(Feature::Crashes) => Self::Both([(server, None), (other, None)]),
            _ => Self::Both([(server, mode), (other, Some(dice.below(program.modes)))]),
        }
    }

    pub(super) fn holds(self, program: Program, state: &impl Observable) -> bool {
        let modes =
            || (0..program.servers).filter(|it| program.is_first_type(*it)).filter_map(|it| state.mode(it));
        let pairs =
            || modes().enumerate().flat_map(|(place, x)| modes().skip(place + 1).map(move |y| (x, y)));
        match self {
            Self::Both(servers) => servers.iter().all(|(server, mode)| state.mode(*server) == *mode),
            Self::Selected(server, mode) => {
                state.mode(state.mode(server).unwrap_or(0) % program.servers) == Some(mode)
            }
            Self::Among(set) => set >> state.summary() & 1 == 1,
            Self::Sent(message) => state.network().contains(&message),
            Self::Pending(server, value) => state.timers(server).iter().any(|timer| timer.value == value),
            Self::Saved(server, value) => state.durable(server) == Some(value),
            Self::AnyIs(mode) => modes().any(|it| it == mode),
            Self::AnyTwo(x, y) => pairs().any(|pair| pair == (x, y)),
            Self::AllAre(mode) => modes().all(|it| it == mode),
            Self::AllDiffer => pairs().all(|(x, y)| x != y),
        }
    }

    /// Returns the predicate that it holds, by the narrowest constructor.
    pub(super) fn predicate(self, program: Program, name: &str) -> Predicate {
        match self {
            Self::AllAre(mode) => Predicate::for_each(name, move |_, it: &Machine<0>| {
                Outcome::from(it.fields.mode == mode).so_far(it.fields.mode.into(), SO_FAR)
            }),
            Self::AllDiffer => for_each_pair(name, |(x, y)| x != y),
            _ => Predicate::holds(name, move |view| self.holds(program, view)),
        }
    }

    /// Returns the predicate that it does not hold, likewise.
    pub(super) fn negation(self, program: Program, name: &str) -> Predicate {
        match self {
            Self::AnyIs(mode) => {
                Predicate::for_each(name, move |_, it: &Machine<0>| (it.fields.mode != mode).into())
            }
            Self::AnyTwo(x, y) => for_each_pair(name, move |pair| pair != (x, y)),
            _ => Predicate::holds(name, move |view| !self.holds(program, view)),
        }
    }
}

fn for_each_pair(name: &str, holds: impl Fn((u8, u8)) -> bool + Send + Sync + 'static) -> Predicate {
    type Server<'a> = (Address, &'a Machine<0>);
    Predicate::for_each_pair(name, move |(_, a): Server<'_>, (_, b): Server<'_>| {
        holds((a.fields.mode, b.fields.mode)).into()
    })
}
