//! The properties of a group that agrees on one value, and the goals of searches.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{Outcome, Predicate};

use crate::synod::{Accepts, Decides, Design, Message};

/// No two proposers decide different values.
pub fn agreement<D: Design>() -> Predicate {
    Predicate::for_each_pair(
        "agreement",
        |(a, one): (Address, &D::Proposer), (b, other): (Address, &D::Proposer)| match (
            one.decision(),
            other.decision(),
        ) {
            (Some(x), Some(y)) if x != y => Outcome::fails(format!("{a} decided {x}, but {b} decided {y}"))
                .blaming(a, "decision")
                .blaming(b, "decision"),
            _ => Outcome::holds(),
        },
    )
}

/// Every decided value is one of `values`, which the proposers wanted.
pub fn validity<D: Design>(values: &[&str]) -> Predicate {
    let values: BTreeSet<String> = values.iter().map(|value| (*value).to_owned()).collect();
    Predicate::for_each("validity", move |address, proposer: &D::Proposer| {
        match proposer.decision().filter(|value| !values.contains(*value)) {
            Some(value) => Outcome::fails(format!("{address} decided {value}, which no proposer wanted"))
                .blaming(address, "decision"),
            None => Outcome::holds(),
        }
    })
}

/// A majority of the acceptors has accepted the decided value, and no other one since: a chosen value is the only one that is still
/// proposed.
///
/// This fails at the first decision that is made too early, and at the first acceptor that breaks a promise, long before another
/// proposer can decide something else.
pub fn decided_by_majority<D: Design>() -> Predicate {
    Predicate::new("decided values are accepted by a majority", |view| {
        for (address, proposer) in view.nodes::<D::Proposer>() {
            let Some(decision) = proposer.decision() else { continue };
            let all: Vec<_> = view.nodes::<D::Acceptor>().collect();
            let others: Vec<_> = all.iter().filter(|(_, node)| node.accepted() != Some(decision)).collect();
            if 2 * others.len() < all.len() {
                continue;
            }
            let have = others.iter().map(|(acceptor, node)| match node.accepted() {
                Some(other) => format!("{acceptor} has accepted {other}"),
                None => format!("{acceptor} has accepted nothing"),
            });
            let have = have.collect::<Vec<_>>().join(", ");
            let outcome = Outcome::fails(format!("{address} decided {decision}, but {have}"));
            let outcome = outcome.blaming(address, "decision");
            return others
                .iter()
                .fold(outcome, |outcome, (acceptor, _)| outcome.blaming(*acceptor, "accepted"));
        }
        Outcome::holds()
    })
}

/// An acceptor acknowledges no proposal between the one that a promise reports and the number of that promise, in either order.
///
/// Agreement rests on this, and may take several more ballots to fail without it. It says nothing about a design with messages of its own.
/// It does not judge a network with over 200 answers: proposers that never stop would slow a search down until its time limit.
pub fn promises_hide_nothing() -> Predicate {
    Predicate::new("a promise reports the highest proposal accepted", |view| {
        let (mut promises, mut acknowledged) = (Vec::new(), BTreeSet::new());
        let is_crowded = view.any_envelope(|envelope| {
            match envelope.message.get() {
                Some(Message::Promise { number, accepted }) => {
                    promises.push((
                        envelope.from,
                        accepted.as_ref().map(|proposal| proposal.number),
                        *number,
                    ));
                }
                Some(Message::Accepted { number }) => acknowledged.extend([(envelope.from, *number)]),
                _ => {}
            }
            promises.len() + acknowledged.len() > 200
        });
        if is_crowded {
            return Outcome::holds();
        }
        for (acceptor, reported, promised) in promises {
            let latest = acknowledged.range((acceptor, 0)..(acceptor, promised)).next_back();
            if let Some((_, hidden)) = latest.filter(|(_, number)| reported < Some(*number)) {
                let reported = reported.map_or("none".to_owned(), |number| format!("proposal {number}"));
                let reason = format!(
                    "{acceptor} acknowledged proposal {hidden}, but its promise for number {promised} reports {reported}"
                );
                return Outcome::fails(reason).blaming(acceptor, "accepted");
            }
        }
        Outcome::holds()
    })
}

/// Returns the properties of the nodes in a group whose proposers want these values.
pub fn invariants<D: Design>(values: &[&str]) -> Vec<Predicate> {
    vec![agreement::<D>(), validity::<D>(values), decided_by_majority::<D>()]
}

/// `proposer` has decided, whatever the value is.
pub fn has_decided<D: Design>(proposer: Address) -> Predicate {
    Predicate::new(format!("{proposer} has decided"), move |view| {
        match view.node::<D::Proposer>(proposer).map(Decides::decision) {
            Some(Some(_)) => Outcome::holds(),
            Some(None) => Outcome::fails(format!("{proposer} has not decided")).blaming(proposer, "decision"),
            None => Outcome::fails(format!("{proposer} is not a proposer of this design")),
        }
    })
}

/// `proposer` has decided `value`.
pub fn decided<D: Design>(proposer: Address, value: &str) -> Predicate {
    let value = value.to_owned();
    Predicate::holds(format!("{proposer} has decided {value}"), move |view| {
        view.node::<D::Proposer>(proposer).and_then(Decides::decision) == Some(value.as_str())
    })
}

/// Some proposer has decided.
pub fn someone_decided<D: Design>() -> Predicate {
    Predicate::new("a proposer has decided", |view| {
        let decided =
            view.nodes::<D::Proposer>().find_map(|(address, node)| Some((address, node.decision()?)));
        match decided {
            Some((address, value)) => {
                Outcome::holds().because(format!("{address} decided {value}")).blaming(address, "decision")
            }
            None => Outcome::fails("no proposer has decided"),
        }
    })
}

/// `value` is what `acceptor` has accepted.
pub fn has_accepted<D: Design>(acceptor: Address, value: &str) -> Predicate {
    let value = value.to_owned();
    Predicate::holds(format!("{acceptor} has accepted {value}"), move |view| {
        view.node::<D::Acceptor>(acceptor).and_then(Accepts::accepted) == Some(value.as_str())
    })
}
