//! The limits on time and memory, and the user's interrupt, for work that may last long between two looks at the budgets.
//!
//! Such work has the same pieces whatever the clock says, so that its results do not depend on it. If a limit is reached, the remaining
//! pieces are left out, and the search must end with that verdict.

use std::sync::OnceLock;
use std::time::Instant;

use host::supervisor::CancelToken;

use super::memory::Ceiling;
use crate::results::{Budget, Verdict};

/// The number of steps that are worth a look at the clock and at the memory.
const MANY_STEPS: usize = 1 << 16;

/// Limits that any thread can look at. The default has none.
#[derive(Default)]
pub(crate) struct Limits {
    pub(super) cancel: Option<CancelToken>,
    pub(super) deadline: Option<Instant>,
    pub(super) memory: Option<Ceiling>,
    pub(super) reached: OnceLock<Verdict>,
}

impl Limits {
    /// Looks at the limits, and returns whether one was reached.
    pub(crate) fn look(&self) -> bool {
        let verdict = if self.cancel.as_ref().is_some_and(CancelToken::is_canceled) {
            Verdict::Canceled
        } else if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            Verdict::BudgetSpent(Budget::Time)
        } else if self.memory.is_some_and(Ceiling::is_reached) {
            Verdict::BudgetSpent(Budget::Memory)
        } else {
            return self.is_reached();
        };

        self.reached.get_or_init(|| verdict);
        true
    }

    /// Looks at the limits after a piece of work, unless it was small.
    pub(crate) fn look_after(&self, steps: usize) {
        if steps >= MANY_STEPS {
            self.look();
        }
    }

    /// Returns whether an earlier look has found a limit reached.
    pub(crate) fn is_reached(&self) -> bool {
        self.reached.get().is_some()
    }

    /// Returns the verdict of that look.
    pub(crate) fn verdict(&self) -> Option<Verdict> {
        self.reached.get().cloned()
    }
}
