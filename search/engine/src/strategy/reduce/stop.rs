//! The reasons for which a reduced search stops.

use crate::results::Verdict;
use crate::storage::disk::DiskError;
use crate::storage::failure::Failure;
use crate::storage::peers::Lost;
use crate::strategy::engine::Ending;

/// The end of a reduced search.
pub(crate) enum Stop {
    Ended(Ending),
    /// The reduction cannot be used, for this reason.
    Unsound(String),
    /// The networks are too many or too long to compare, for this reason.
    Crowded(String),
    Failed(Failure),
}

impl From<Verdict> for Stop {
    fn from(verdict: Verdict) -> Self {
        Self::Ended(Ending::Verdict(verdict, None))
    }
}

impl From<Lost> for Stop {
    fn from(lost: Lost) -> Self {
        Self::Failed(lost.into())
    }
}

impl From<DiskError> for Stop {
    fn from(error: DiskError) -> Self {
        Self::Failed(error.into())
    }
}
