//! A token that circles a ring. It has one execution, so its cost shows what a step pays for the nodes that it does not touch.

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{INITIATOR, servers};

const LAPS: u16 = 20;

/// The message is the number of the lap.
type Context = everyorder::Context<u16, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Member {
    successor: Address,
    visits: u16,
}

impl Node for Member {
    type Message = u16;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context) {
        if ctx.address() == INITIATOR {
            ctx.send(self.successor, 1);
        }
    }

    fn on_message(&mut self, _: Address, lap: u16, ctx: &mut Context) {
        self.visits += 1;
        let next = lap + u16::from(ctx.address() == INITIATOR);
        if next <= LAPS {
            ctx.send(self.successor, next);
        }
    }
}

pub(super) fn model(size: u16) -> Model {
    let once =
        Predicate::for_each("one visit in each lap", |_, member: &Member| (member.visits <= LAPS).into());
    servers(size, |place| Member { successor: place.ahead(1), visits: 0 }).invariant(once)
}
