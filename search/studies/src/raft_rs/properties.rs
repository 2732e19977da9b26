//! The invariants of Raft, and the abstraction that guides the search.

use framework::Address;
use framework::testing::{Outcome, Predicate, Shape};

use super::view::{Read, Replica};

/// An invariant of ordered pairs; `broken` says what a failure means between the two names.
fn of_pairs(
    name: &str,
    broken: &'static str,
    field: &'static str,
    holds: fn(&Replica, &Replica) -> bool,
) -> Predicate {
    Predicate::for_each_pair(name, move |x: (Address, &Replica), y: (Address, &Replica)| {
        match [(x, y), (y, x)].into_iter().find(|(x, y)| !holds(x.1, y.1)) {
            None => Outcome::holds(),
            Some(((a, _), (b, _))) => {
                Outcome::fails(format!("{a} {broken} {b}")).blaming(a, field).blaming(b, field)
            }
        }
    })
}

pub fn safety() -> Vec<Predicate> {
    vec![
        of_pairs("election safety", "leads in the same term as", "role", |x, y| {
            !(x.leads() && y.leads() && x.disk.term == y.disk.term)
        }),
        of_pairs("log matching", "shares an entry, but not its prefix, with", "disk.log", |x, y| {
            x.disk.log.iter().zip(&*y.disk.log).skip_while(|(x, y)| x == y).all(|(x, y)| x.term != y.term)
        }),
        of_pairs("state machine safety", "has committed another entry than", "disk.log", |x, y| {
            x.disk.committed().iter().zip(y.disk.committed()).all(|(x, y)| x == y)
        }),
        of_pairs("leader completeness", "leads without an entry that is committed at", "disk.log", |x, y| {
            !(x.leads() && x.disk.term >= y.disk.term) || x.disk.log.starts_with(y.disk.committed())
        }),
        Predicate::for_each("reads are fresh", |at, node: &Replica| match node.application.read {
            Some(Read { after, index: Some(index) }) if index < after => {
                Outcome::fails(format!("{at} reads at index {index} after index {after} was applied"))
                    .blaming(at, "application.read")
            }
            _ => Outcome::holds(),
        }),
    ]
}

/// An internal invariant of the library, which is not needed for safety.
pub fn next_index() -> Predicate {
    Predicate::for_each("next index is above match index", |at, node: &Replica| {
        node.progress.iter().find(|peer| peer.next <= peer.matched).map_or_else(Outcome::holds, |peer| {
            Outcome::fails(format!(
                "{at} has next {} and matched {} for server{}",
                peer.next, peer.matched, peer.id
            ))
            .blaming(at, "progress")
        })
    })
}

pub fn shape(node: &Replica, shape: &mut Shape) {
    let disk = &node.disk;
    shape.fact(node.leads()).fact(disk.commit).fact(disk.compacted).fact(node.requested_snapshot);
    shape.fact(node.promotable).fact(disk.members.auto_leave).fact(node.pending_reads.len() as u64);
    shape.fact(node.application.read.map_or(0, |read| 1 + u8::from(read.index.is_some())));
    for entry in disk.log.iter() {
        shape.counter(entry.term);
    }
}
