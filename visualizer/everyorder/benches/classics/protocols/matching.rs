//! Gale and Shapley's stable matching. A node chooses each preference when it first matters, so a search covers all of them.
//!
//! With the bug, an acceptor that changes its partner rejects the new one.

use std::collections::BTreeSet;

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{Variant, servers};

/// A message to an acceptor is a proposal, and one to a proposer is a rejection.
type Context = everyorder::Context<(), ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Proposer {
    untried: BTreeSet<Address>,
}

impl Proposer {
    fn propose(&mut self, ctx: &mut Context) {
        let favorite = ctx.choose(self.untried.iter().copied());
        self.untried.remove(&favorite);
        ctx.send(favorite, ());
    }
}

impl Node for Proposer {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context) {
        self.propose(ctx);
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context) {
        self.propose(ctx);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Acceptor {
    partner: Option<Address>,
    has_bug: bool,
}

impl Node for Acceptor {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn on_message(&mut self, suitor: Address, (): (), ctx: &mut Context) {
        let Some(partner) = self.partner else {
            self.partner = Some(suitor);
            return;
        };

        let prefers_suitor = ctx.choose([false, true]);
        if prefers_suitor {
            self.partner = Some(suitor);
        }
        ctx.send(if prefers_suitor && !self.has_bug { partner } else { suitor }, ());
    }
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let acceptors: BTreeSet<_> = (size + 1..=2 * size).map(Address::server).collect();
    let mut nodes = servers(size, |_| Proposer { untried: acceptors.clone() });
    for address in acceptors {
        nodes = nodes.node(address, Acceptor { partner: None, has_bug: variant.bug });
    }

    let exclusive = Predicate::for_each_pair::<Acceptor>("no partner is shared", |(_, one), (_, other)| {
        (one.partner.is_none() || one.partner != other.partner).into()
    });
    let matched =
        Predicate::for_each("all are matched", |_, acceptor: &Acceptor| acceptor.partner.is_some().into());

    let model = nodes.invariant(exclusive).goal(matched.clone());
    if variant.live { model.eventually_always(matched) } else { model }
}
