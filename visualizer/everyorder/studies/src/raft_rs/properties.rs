//! The invariants of Raft, the goals of the scenarios, and the abstraction that guides the search.

use framework::Address;
use framework::testing::{Outcome, Predicate, Shape};

use super::storage::Command;
use super::view::{Flow, Read, Replica};
use crate::scenario::some_node;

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

pub fn goal(scenario: &str) -> Predicate {
    fn commits(node: &Replica, is_meant: fn(&Command) -> bool) -> bool {
        node.disk.committed().iter().any(|entry| is_meant(&entry.command))
    }
    let (name, holds): (_, fn(&Replica) -> bool) = match scenario {
        "one-term" => ("the leader's entry is committed", |node| node.disk.commit > 0),
        "elections" | "ticks" => ("entries of two terms are committed", |node| {
            node.disk.committed().windows(2).any(|pair| pair[0].term < pair[1].term)
        }),
        "slow-writes" => ("a leader commits an entry that it has not yet synced", |node| {
            node.leads() && node.disk.commit > node.persisted
        }),
        "snapshots" | "slow-snapshot" => {
            ("a leader sends a snapshot", |node| node.progress.iter().any(|peer| peer.flow == Flow::Snapshot))
        }
        "request-snapshot" => {
            ("a follower installs a snapshot", |node| !node.leads() && node.disk.compacted > 0)
        }
        "learners" => ("the learner is promoted", |node| node.disk.members.voters.contains(&4)),
        "joint" | "removed-reader" | "removed-leader" | "combined" => {
            ("a joint change ends", |node| commits(node, |command| *command == Command::LeaveJoint))
        }
        "read-index" => {
            ("a read is served", |node| node.application.read.is_some_and(|read| read.index.is_some()))
        }
        _ => ("a proposal is committed", |node| commits(node, |command| matches!(command, Command::Put(_)))),
    };
    some_node(name, holds)
}

pub fn shape(node: &Replica, shape: &mut Shape) {
    let disk = &node.disk;
    shape.fact(node.leads()).fact(disk.commit).fact(disk.compacted).fact(node.requested_snapshot);
    shape.fact(node.writes > 0);
    shape.fact(node.promotable).fact(disk.members.auto_leave).fact(node.pending_reads.len() as u64);
    shape.fact(node.application.read.map_or(0, |read| 1 + u8::from(read.index.is_some())));
    for entry in disk.log.iter() {
        shape.counter(entry.term);
    }
}
