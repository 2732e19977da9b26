//! The nodes of a replay as invariants see them.

use std::ops::ControlFlow;

use framework::Address;
use framework::testing::guard::{self, Panic};
use framework::testing::{Envelope, Local, Locals, Predicate, View};

use super::outcome::Problem;
use super::player::Player;

/// The nodes as predicates see them. A run does not keep its messages, so the network is empty.
pub(super) struct Nodes<'a>(Vec<(Address, &'a Local)>);

impl<'a> Nodes<'a> {
    pub(super) fn of(players: &'a [Player]) -> Self {
        Self(players.iter().map(|player| (player.address, &player.local)).collect())
    }

    pub(super) fn replace(&mut self, i: usize, local: &'a Local) {
        self.0[i].1 = local;
    }
}

impl Locals for Nodes<'_> {
    fn len(&self) -> usize {
        self.0.len()
    }
    fn address(&self, i: usize) -> Address {
        self.0[i].0
    }
    fn local(&self, i: usize) -> &Local {
        self.0[i].1
    }
    fn messages(&self, _: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {}
}

/// The judgement of an invariant about a state.
pub(super) enum Judgement {
    Holds,
    AsksForMessages,
    Broken(Problem),
}

/// Evaluates an invariant.
pub(super) fn judge(invariant: &Predicate, nodes: &Nodes<'_>) -> Judgement {
    let view = View::new(nodes);
    match guard::catch(|| invariant.check(&view)) {
        Err(panic) => Judgement::Broken(panicked(invariant.name(), panic)),
        Ok(_) if view.read_set().network() => Judgement::AsksForMessages,
        Ok(outcome) if outcome.is_ok() => Judgement::Holds,
        Ok(outcome) => {
            let outcome = guard::catch(|| invariant.explained(&view)).unwrap_or(outcome);
            Judgement::Broken(Problem::Violated { invariant: invariant.name().to_owned(), outcome })
        }
    }
}

pub(super) fn panicked(name: &str, panic: Panic) -> Problem {
    Problem::PredicatePanicked { name: name.to_owned(), panic: panic.text }
}
