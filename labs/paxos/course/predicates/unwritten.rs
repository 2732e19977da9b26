//! The rule that names a method of [`Inspect`] which still answers as in the skeleton. It decides no points.
//!
//! `leads` and `ballot_number` are not judged: a solution can do without them, and the rule would hide its real mistakes.

use clientserver::KvStore;
use framework::testing::predicate::{Breach, Execution};
use framework::testing::{TestNode, encode};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::Group;

/// A method of [`Inspect`] that the skeleton answers with a constant.
struct Method {
    name: &'static str,
    constant: &'static str,
    /// Whether a server gives another answer.
    is_written: fn(&dyn Inspect) -> bool,
    /// Whether the server's other answers rule the constant out.
    is_due: fn(&dyn Inspect) -> bool,
    /// The server's action that rules it out, in words.
    deed: &'static str,
}

const METHODS: [Method; 5] = [
    Method {
        name: "status",
        constant: "`Empty`",
        is_written: |node| slots(node).any(|slot| node.status(slot) != SlotStatus::Empty),
        is_due: |node| node.last_non_empty() > 0 || node.command(1).is_some() || has_executed(node),
        deed: "has taken a command",
    },
    Method {
        name: "last_non_empty",
        constant: "0",
        is_written: |node| node.last_non_empty() > 0,
        is_due: |node| node.status(1) != SlotStatus::Empty,
        deed: "has filled slot 1",
    },
    Method {
        name: "last_executed",
        constant: "0",
        is_written: |node| node.last_executed() > 0,
        is_due: |node| node.status(1) >= SlotStatus::Chosen && has_executed(node),
        deed: "has executed a command",
    },
    Method {
        name: "command",
        constant: "`None`",
        is_written: |node| slots(node).any(|slot| node.command(slot).is_some()),
        is_due: |node| node.status(1) == SlotStatus::Chosen && has_executed(node),
        deed: "has executed a command",
    },
    Method {
        name: "first_non_cleared",
        constant: "1",
        is_written: |node| node.first_non_cleared() != 1,
        is_due: |node| node.status(1) == SlotStatus::Cleared,
        deed: "has cleared slot 1",
    },
];

/// The slots of a server, with slot 1 in case `last_non_empty` is not written.
fn slots(node: &dyn Inspect) -> impl Iterator<Item = u64> {
    1..=node.last_non_empty().max(1)
}

/// Whether a command has changed the store, which the skeleton already shows.
fn has_executed(node: &dyn Inspect) -> bool {
    encode(node.store()).ok() != encode(&KvStore::default()).ok()
}

impl<N: TestNode + Inspect> Group<N> {
    /// When a step rules out the skeleton's answer, some server on the path gives another one.
    pub(super) fn inspect_is_written(path: &Execution<'_>, number: usize) -> Option<Breach> {
        let (server, before, after) = Self::change(path, number)?;
        let is_ever_written = |method: &Method| {
            (0..=path.last()).any(|at| path.after(at).nodes::<N>().any(|(_, node)| (method.is_written)(node)))
        };
        let Method { name, constant, deed, .. } = METHODS.iter().find(|method| {
            !(method.is_written)(after)
                && (method.is_due)(after)
                && !(method.is_due)(before)
                && !is_ever_written(method)
        })?;

        let reason = format!(
            "`Inspect::{name}` still returns {constant}, as in the skeleton, although {server} {deed}"
        );
        Some(Breach::at(number, reason))
    }
}
