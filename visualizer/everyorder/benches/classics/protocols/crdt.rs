//! A grow-only set on a ring of replicas, each of which adds one element.
//!
//! A replica sends its set to its successor at each change, or periodically. With the bug, it ignores a set unless that is larger
//! than its own. That is a deadlock in the first case, and a livelock in the second.

use std::time::Duration;

use everyorder::{Action, Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{Variant, servers};

const PERIOD: Duration = Duration::from_secs(1);

/// A bit for each replica's element.
type Set = u16;
type Context = everyorder::Context<Set, Input>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Input {
    Add,
    Gossip,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Replica {
    successor: Address,
    element: Set,
    has_added: bool,
    set: Set,
    is_periodic: bool,
    has_bug: bool,
}

impl Replica {
    fn merge(&mut self, other: Set, ctx: &mut Context) {
        let is_news = other & !self.set != 0;
        let is_ignored = self.has_bug && other.count_ones() <= self.set.count_ones();
        if !is_news || is_ignored {
            return;
        }

        self.set |= other;
        if !self.is_periodic {
            ctx.send(self.successor, self.set);
        }
    }
}

impl Node for Replica {
    type Message = Set;
    type Timer = Input;

    fn init(&mut self, ctx: &mut Context) {
        if self.is_periodic {
            ctx.set_timer(Input::Gossip, PERIOD);
        }
    }

    fn on_message(&mut self, _: Address, set: Set, ctx: &mut Context) {
        self.merge(set, ctx);
    }

    fn on_timer(&mut self, input: Input, ctx: &mut Context) {
        match input {
            Input::Add => {
                self.has_added = true;
                self.merge(self.set | self.element, ctx);
            }
            Input::Gossip => {
                ctx.send(self.successor, self.set);
                ctx.set_timer(Input::Gossip, PERIOD);
            }
        }
    }
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let replicas = servers(size, |place| Replica {
        successor: place.ahead(1),
        element: 1 << place.index,
        has_added: false,
        set: 0,
        is_periodic: variant.periodic,
        has_bug: variant.bug || variant.stall,
    });
    let add = Action::new(Input::Add).when(|replica: &Replica| !replica.has_added);

    let everything: Set = (1 << size) - 1;
    let kept = Predicate::for_each("a replica has what it added", |_, replica: &Replica| {
        let has_element = replica.set & replica.element != 0;
        (has_element == replica.has_added).into()
    });
    let converged =
        Predicate::for_each("converged", move |_, replica: &Replica| (replica.set == everything).into());

    let model = replicas.action(add).invariant(kept).goal(converged.clone());
    if variant.live { model.eventually_always(converged) } else { model }
}
