//! Finds the lines that ran in failures. That needs a build with coverage counters, so it has a thread of its own.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Sender};
use std::thread::{self, JoinHandle};

use trace::explainer::Build;

use crate::causes::Clarity;
use crate::diagnosis::{Diagnosis, Explainable, Explained};

/// A failure whose lines are wanted.
struct Wanted {
    test: String,
    cause: String,
    clarity: Clarity,
    failure: Explainable,
}

/// The thread that finds lines.
pub(crate) struct Locator {
    wanted: Sender<Wanted>,
    thread: JoinHandle<BTreeMap<String, Explained>>,
    has_work: bool,
}

impl Locator {
    /// Starts one if a student runs the suite of a lab through cargo, or `TESTKIT_LINES` asks for it.
    pub(crate) fn wanted(root: &Path, lab: &str) -> Option<Self> {
        let is_wanted =
            env::var_os("TESTKIT_LINES").map_or(env::var_os("TESTKIT_OUT").is_none(), |word| word != "off");
        let can_build = env::var_os("CARGO").is_some()
            && root.join("labs").join(lab).is_dir()
            && root.join("visualizer/coverage").is_dir();
        (is_wanted && can_build).then(|| Self::start(root.to_owned()))
    }

    fn start(root: PathBuf) -> Self {
        let (wanted, failures) = mpsc::channel::<Wanted>();
        let thread = thread::spawn(move || {
            host::os::process::lower_thread_priority();
            host::shell::cargo::build_in_background();

            let mut clearest = Clearest::default();
            let mut explained = BTreeMap::new();
            for Wanted { test, cause, clarity, failure } in failures {
                clearest.if_clearer(cause, clarity, || {
                    let found = failure.explain(&root, &Build::Local);
                    let has_succeeded = !found.has_problem;
                    explained.insert(test, found);
                    has_succeeded
                });
            }
            explained
        });
        Self { wanted, thread, has_work: false }
    }

    /// Asks for the lines of a test's failure, if it has any.
    pub(crate) fn ask(&mut self, test: &str, clarity: Clarity, diagnosis: &Diagnosis) {
        let Some(failure) = diagnosis.locatable.clone() else { return };
        let wanted = Wanted { test: test.to_owned(), cause: diagnosis.cause.clone(), clarity, failure };
        self.has_work |= self.wanted.send(wanted).is_ok();
    }

    /// Returns whether it was asked for any lines.
    pub(crate) fn has_work(&self) -> bool {
        self.has_work
    }

    /// Waits for the explanations with lines, and returns them by the names of their tests.
    pub(crate) fn finish(self) -> BTreeMap<String, Explained> {
        drop(self.wanted);
        self.thread.join().unwrap_or_default()
    }
}

/// For each cause, the clearest failure whose lines were found.
#[derive(Default)]
struct Clearest(BTreeMap<String, Clarity>);

impl Clearest {
    /// Calls `locate`, unless it has succeeded for a clearer failure with the same cause: the summary shows only that.
    fn if_clearer(&mut self, cause: String, clarity: Clarity, locate: impl FnOnce() -> bool) {
        if self.0.get(&cause).is_none_or(|other| clarity < *other) && locate() {
            self.0.insert(cause, clarity);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_located_again_only_for_a_clearer_failure_or_after_an_error() {
        let mut clearest = Clearest::default();
        let failures = [("a", 1, false), ("a", 5, true), ("a", 6, true), ("a", 4, true), ("b", 9, true)];
        let tried = failures.map(|(cause, steps, succeeds)| {
            let mut is_tried = false;
            clearest.if_clearer(cause.to_owned(), (0, false, steps, None), || {
                is_tried = true;
                succeeds
            });
            is_tried
        });
        assert_eq!(tried, [true, true, false, true, true]);
    }
}
