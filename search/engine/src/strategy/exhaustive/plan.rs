//! The reductions that a breadth-first search uses. Their preconditions are checked while it runs, so the plan can change.

use serde::{Deserialize, Serialize};

use crate::storage::space::Space;

/// The reductions of one attempt.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) mode: Mode,
    /// The difference between servers because of which the search began again without symmetry.
    pub(crate) difference: Option<String>,
}

/// Whether dominated states are dropped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Mode {
    /// It was not requested.
    Plain,
    /// Not yet: the plain search is faster as long as there is nothing to drop.
    UntilReducible,
    Reduced,
    /// It would be unsound, for this reason.
    Unreduced(String),
}

impl Plan {
    /// Gives up symmetry if the servers have turned out to differ: the states that were left out may behave differently.
    pub(crate) fn drops_symmetry(&mut self, space: &Space) -> bool {
        let Some(difference) = space.difference() else { return false };
        self.difference = Some(difference.to_owned());
        true
    }
}
