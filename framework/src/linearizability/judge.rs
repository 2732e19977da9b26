//! The judgement of a history in the form in which a predicate gives it.

use std::fmt::Debug;

use crate::address::Address;
use crate::linearizability::check::{Consistency, STEPS_MAX, Verdict, check};
use crate::linearizability::explain::{Explanation, explain};
use crate::linearizability::history::History;
use crate::linearizability::specification::Specification;
use crate::sorted::SortedMap;
use crate::testing::predicate::Outcome;

/// Whether some order explains the history. If not, the outcome has the reason, and blames the results that conflict.
///
/// `steps_max` bounds the check as that of [`check`](fn@crate::linearizability::check).
///
/// # Panics
///
/// Panics when the specification does, and when the steps do not decide the question, which is neither a pass nor a
/// failure.
pub fn judge<S: Specification>(
    specification: &S,
    history: &History<S::Command, S::Response>,
    consistency: Consistency,
    steps_max: u64,
) -> Outcome {
    match check(specification, history, consistency, steps_max) {
        Ok(Verdict::Consistent { .. }) => Outcome::holds(),
        Ok(Verdict::Inconsistent { .. }) => {
            let explanation = explain(specification, history, consistency, steps_max.min(STEPS_MAX));
            match explanation {
                Ok(Some(explanation)) => outcome(history, &explanation),
                _ => Outcome::fails("no order of the commands explains them"),
            }
        }
        Ok(Verdict::Undecided { steps }) => panic!(
            "whether {} results are {consistency} is not decided after {steps} steps; give the clients fewer commands",
            history.len()
        ),
        Err(error) => Outcome::fails(error.to_string()),
    }
}

fn outcome<C: Debug, R: Debug>(history: &History<C, R>, explanation: &Explanation) -> Outcome {
    let results = explanation.results();
    let mut outcome = Outcome::fails(explanation.sentence());
    let mut places: SortedMap<Address, usize> = SortedMap::new();
    for (i, operation) in history.operations().iter().enumerate() {
        let place = places.entry(operation.client).or_insert(0);
        if results.contains(&i) {
            outcome = outcome.blaming(operation.client, format!("results[{place}]"));
        }
        *place += 1;
    }
    outcome
}
