//! Decides which failures of a run are worth a build with coverage counters.

use std::collections::BTreeMap;
use std::env;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use crate::causes::Clarity;

/// For each cause, the clearest failure whose lines were found.
#[derive(Debug, Default)]
pub(crate) struct Locator(Mutex<BTreeMap<String, Clarity>>);

impl Locator {
    /// Returns one if a student runs the suite of a lab through cargo, or `TESTKIT_LINES` asks for it.
    pub(crate) fn wanted(root: &Path, lab: &str) -> Option<Self> {
        let is_wanted =
            env::var_os("TESTKIT_LINES").map_or(env::var_os("TESTKIT_OUT").is_none(), |word| word != "off");
        let can_build = env::var_os("CARGO").is_some()
            && root.join("labs").join(lab).is_dir()
            && root.join("visualizer/coverage").is_dir();
        (is_wanted && can_build).then(Self::default)
    }

    /// Calls `locate`, one failure at a time, unless it has succeeded for a clearer one with the same cause: the summary shows only that.
    pub(crate) fn if_clearest(&self, cause: &str, clarity: Clarity, locate: impl FnOnce() -> bool) {
        let mut clearest = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if clearest.get(cause).is_none_or(|other| clarity < *other) && locate() {
            clearest.insert(cause.to_owned(), clarity);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_located_again_only_for_a_clearer_failure_or_after_an_error() {
        let locator = Locator::default();
        let failures = [("a", 1, false), ("a", 5, true), ("a", 6, true), ("a", 4, true), ("b", 9, true)];
        let tried = failures.map(|(cause, steps, succeeds)| {
            let mut is_tried = false;
            locator.if_clearest(cause, (0, false, steps, None), || {
                is_tried = true;
                succeeds
            });
            is_tried
        });
        assert_eq!(tried, [true, true, false, true, true]);
    }
}
