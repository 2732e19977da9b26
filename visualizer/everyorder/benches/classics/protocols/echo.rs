//! The echo algorithm, which builds a spanning tree, on a ring with links between opposite nodes.
//!
//! The size must be even, and at least 4. With the bug, a node answers its parent one message early.

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{INITIATOR, Variant, servers};

type Context = everyorder::Context<(), ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Member {
    neighbors: [Address; 3],
    is_root: bool,
    parent: Option<Address>,
    /// The number of messages that it still awaits. With the bug, one more arrives.
    awaited: i8,
}

impl Node for Member {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context) {
        if self.is_root {
            ctx.broadcast(&self.neighbors, &());
        }
    }

    fn on_message(&mut self, from: Address, (): (), ctx: &mut Context) {
        if !self.is_root && self.parent.is_none() {
            self.parent = Some(from);
            ctx.broadcast(self.neighbors.iter().filter(|neighbor| **neighbor != from), &());
        }

        self.awaited -= 1;
        if self.awaited == 0
            && let Some(parent) = self.parent
        {
            ctx.send(parent, ());
        }
    }
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let members = servers(size, |place| Member {
        neighbors: [place.ahead(1), place.ahead(size - 1), place.ahead(size / 2)],
        is_root: place.address() == INITIATOR,
        parent: None,
        awaited: if variant.bug { 2 } else { 3 },
    });

    let decided = Predicate::holds("the root decided", |view| {
        view.node::<Member>(INITIATOR).is_some_and(|root| root.awaited <= 0)
    });
    let spanning = Predicate::for_each("all are in the tree", |_, member: &Member| {
        (member.is_root || member.parent.is_some()).into()
    });

    let model = members.invariant(decided.implies(&spanning)).goal(decided.clone());
    if variant.live { model.eventually_always(decided) } else { model }
}
