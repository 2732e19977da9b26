//! Goals that the search for violations has reached, so that they need no search of their own.

use framework::testing::Predicate;

use super::vacuity::{self, Usage};
use engine::model::state::State;
use engine::strategy::exhaustive::Remarks;

/// A state that satisfies a goal, among those of the search for violations.
#[derive(Clone, Copy, Debug)]
pub(super) struct Witness {
    /// Its depth, if no state of less depth satisfies the goal.
    pub(super) least_depth: Option<u32>,
    pub(super) usage: Usage,
}

/// Returns the witness that a search has found for each of the first goals.
pub(super) fn witnesses(goals: &[Predicate], remarks: &Remarks, start: &State) -> Vec<Option<Witness>> {
    let witness = |(goal, depth): (&Predicate, &Option<u32>)| {
        depth.map(|depth| Witness {
            least_depth: (!remarks.has_persistent_sets && !remarks.has_added_symmetry).then_some(depth),
            usage: vacuity::of_predicate(goal, start),
        })
    };
    goals.iter().zip(&remarks.goal_depths).map(witness).collect()
}
