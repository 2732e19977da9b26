//! Model-based tests of a state machine: all short sequences of inputs, and long random ones.

use std::collections::HashSet;

use framework::testing::guard;
pub use search::Random;
use trace::file::VerdictKind;

use crate::failed::{Failed, Failure};

/// The most states that are extended at each length. It bounds the time for a solution whose states never repeat, such as one
/// that logs its inputs.
const MOST_STATES: usize = 5_000;

/// A solution together with a model that checks each of its transitions.
pub trait Checked: Clone {
    /// An input. Any sequence of them must be valid, since shrinking removes inputs anywhere.
    type Input: Copy;

    /// Gives the solution an input.
    ///
    /// # Errors
    ///
    /// The transition breaks a rule, which the message names.
    fn step(&mut self, input: Self::Input) -> Result<(), Failed>;

    /// Describes the inputs so far, including one that has failed.
    fn history(&self) -> Vec<String>;

    /// Returns the state of the solution and of the model. Of the sequences that reach a state, only the first is extended.
    ///
    /// # Errors
    ///
    /// The solution cannot be serialized.
    fn state(&self) -> Result<Vec<u8>, Failed>;
}

/// Checks all sequences of at most `length` inputs, breadth-first. At most 5,000 states are extended at each length.
///
/// # Errors
///
/// The failure of a shortest sequence that fails.
pub fn check_all<C: Checked>(starts: &[C], inputs: &[C::Input], length: usize) -> Result<(), Failed> {
    let mut seen = HashSet::new();
    let mut level = starts.to_vec();
    for depth in 1..=length {
        for before in std::mem::take(&mut level) {
            for input in inputs {
                let after = run(&before, &[*input])?;
                if depth < length && level.len() < MOST_STATES && seen.insert(after.state()?) {
                    level.push(after);
                }
            }
        }
    }
    Ok(())
}

/// Checks one sequence, and shrinks it if it fails.
///
/// # Errors
///
/// The failure of a subsequence from which no consecutive inputs can be removed.
pub fn check_one<C: Checked>(start: &C, mut inputs: Vec<C::Input>) -> Result<(), Failed> {
    let Err(mut failed) = run(start, &inputs) else { return Ok(()) };
    while let Some(shorter) = shrink(start, &inputs) {
        (inputs, failed) = shorter;
    }
    Err(failed)
}

/// Removes as many consecutive inputs as possible such that the rest still fails.
fn shrink<C: Checked>(start: &C, inputs: &[C::Input]) -> Option<(Vec<C::Input>, Failed)> {
    for kept in 1..inputs.len() {
        for tail in 0..=kept {
            let rest = [&inputs[..kept - tail], &inputs[inputs.len() - tail..]].concat();
            if let Err(failed) = run(start, &rest) {
                return Some((rest, failed));
            }
        }
    }
    None
}

/// Gives inputs to a copy of `start`. A failure or a panic is reported with the inputs that led to it.
fn run<C: Checked>(start: &C, inputs: &[C::Input]) -> Result<C, Failed> {
    let mut checked = start.clone();
    let mut failure = match guard::catch(|| inputs.iter().try_for_each(|input| checked.step(*input))) {
        Ok(Ok(())) => return Ok(checked),
        Ok(Err(failed)) => failed.0.failure,
        Err(panic) => Failure::fail(VerdictKind::Panicked, format!("panicked: {}", panic.text)),
    };
    failure.say(format!("The sequence: {}.", checked.history().join(", ")));
    Err(failure.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check;

    /// Numbers whose sum must not be 7. It panics on 0.
    #[derive(Clone, Default)]
    struct Sum(Vec<u8>);

    impl Checked for Sum {
        type Input = u8;

        fn step(&mut self, input: u8) -> Result<(), Failed> {
            self.0.push(input);
            assert!(input != 0, "zero");
            check!(self.state()? != [7], "seven");
            Ok(())
        }

        fn history(&self) -> Vec<String> {
            self.0.iter().map(u8::to_string).collect()
        }

        fn state(&self) -> Result<Vec<u8>, Failed> {
            Ok(vec![self.0.iter().sum()])
        }
    }

    #[test]
    fn a_shortest_failure_within_the_length_is_reported() {
        let up_to = |length| check_all(&[Sum::default()], &[1, 3], length);
        assert!(up_to(2).is_ok());
        for length in [3, 9] {
            assert_eq!(up_to(length).unwrap_err().0.failure.lines, ["The sequence: 1, 3, 3."]);
        }
    }

    #[test]
    fn a_failing_sequence_shrinks() {
        assert!(check_one(&Sum::default(), vec![2, 2, 2, 2]).is_ok());
        let failed = check_one(&Sum::default(), vec![2, 1, 1, 3, 5, 9]).unwrap_err();
        assert_eq!(failed.0.failure.lines, ["The sequence: 2, 5."]);
    }

    #[test]
    fn a_panic_is_reported_with_its_sequence() {
        let failure = check_one(&Sum::default(), vec![1, 0, 1]).unwrap_err().0.failure;
        assert_eq!(failure.cause, VerdictKind::Panicked);
        assert_eq!(failure.lines, ["The sequence: 0."]);
    }
}
