//! The invariants, the specification of the register, and the abstraction that guides the search.

use framework::Address;
use framework::linearizability::Specification;
use framework::testing::{Healing, Outcome, Predicate, Shape};

use super::server::Command;
use super::view::{Change, Item, Replica};

type Named<'a> = (Address, &'a Replica);

fn agree((a, x): Named<'_>, (b, y): Named<'_>) -> Outcome {
    x.applied.iter().zip(&y.applied).position(|(x, y)| x != y).map_or_else(Outcome::holds, |index| {
        Outcome::fails(format!("{a} and {b} applied different entries at index {index}"))
            .blaming(a, "applied")
            .blaming(b, "applied")
    })
}

fn lost((a, leader): Named<'_>, (b, other): Named<'_>) -> Option<Outcome> {
    let ack = other.acked.iter().find(|ack| leader.leads && leader.vote >= ack.vote && !leader.has(ack))?;
    let reason = format!("{a} leads without the write that {b} acknowledged at index {}", ack.index);
    Some(Outcome::fails(reason).blaming(a, "log").blaming(b, "acked"))
}

pub fn safety() -> Vec<Predicate> {
    vec![
        Predicate::for_each_pair("state machine safety", agree),
        Predicate::for_each_pair("no acknowledged write is lost", |x: Named<'_>, y: Named<'_>| {
            [(x, y), (y, x), (x, x), (y, y)]
                .into_iter()
                .find_map(|(x, y)| lost(x, y))
                .unwrap_or_else(Outcome::holds)
        }),
        Predicate::for_each("the core keeps running", |at, node: &Replica| {
            node.fatal.as_ref().map_or_else(Outcome::holds, |error| {
                Outcome::fails(format!("{at} stopped: {error}")).blaming(at, "fatal")
            })
        }),
    ]
}

pub fn progress() -> Healing {
    Healing::new("a leader applies its whole log").until(|view, _| {
        let is_done = |node: &Replica| node.leads && node.applied.len() == node.purged + node.log.len();
        if view.nodes().any(|(_, node)| is_done(node)) {
            Outcome::holds()
        } else {
            Outcome::fails("none does")
        }
    })
}

pub struct Register;

impl Specification for Register {
    type State = Option<u8>;
    type Command = Command;
    type Response = Option<u8>;

    fn initial(&self) -> Option<u8> {
        None
    }

    fn apply(&self, state: &mut Option<u8>, command: &Command) -> Option<u8> {
        if let Command::Put(value) = command {
            *state = Some(*value);
        }
        *state
    }
}

pub fn shape(node: &Replica, shape: &mut Shape) {
    shape.fact(node.leads).counter(node.vote.0 << 8 | node.vote.1);
    for count in [node.purged, node.unflushed, node.applied.len(), node.snapshot, node.acked.len()] {
        shape.fact(count as u64);
    }
    for Item((term, leader), change) in node.entries() {
        shape.counter(term << 8 | leader).fact(match *change {
            Change::Blank => 0,
            Change::Put(_) => 1,
            Change::Voters(voters) | Change::Joint(_, voters) => 2 + voters,
        });
    }
}
