//! Replaces the inferred locations in a saved trace by the lines that ran. `cargo lab locate` does the work, so that nothing of it is
//! compiled before a test fails.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

use trace::text::one_line;

use crate::causes::Clarity;

/// Finds the executed lines for the failures of one run of a suite.
#[derive(Debug)]
pub(crate) struct Locator {
    cargo: OsString,
    root: PathBuf,
    /// For each cause, the clearest failure that was located.
    clearest: Mutex<BTreeMap<String, Clarity>>,
}

impl Locator {
    /// Returns one if a student runs the suite of a lab through cargo, or `TESTKIT_LINES` asks for it.
    pub(crate) fn wanted(root: &Path, lab: &str) -> Option<Self> {
        let is_wanted =
            env::var_os("TESTKIT_LINES").map_or(env::var_os("TESTKIT_OUT").is_none(), |word| word != "off");
        let cargo = env::var_os("CARGO").filter(|_| {
            is_wanted && root.join("labs").join(lab).is_dir() && root.join("visualizer/lab").is_dir()
        })?;
        Some(Self { cargo, root: root.to_owned(), clearest: Mutex::default() })
    }

    /// Stores the lines that ran in the file `trace`, unless a clearer failure with the same `cause` has them: the summary shows
    /// only that one. An error is a remark for the explanation that says why the locations are only inferred.
    pub(crate) fn refine(&self, trace: &str, cause: &str, clarity: Clarity) -> Result<(), String> {
        let mut clearest = self.clearest.lock().unwrap_or_else(PoisonError::into_inner);
        if clearest.get(cause).is_some_and(|other| *other <= clarity) {
            return Err(format!(
                "the locations are inferred; for the lines that ran: cargo lab locate {trace}"
            ));
        }
        let mut cargo = Command::new(&self.cargo);
        cargo.args(["run", "--quiet", "--bin", "lab", "--", "locate", trace]).current_dir(&self.root);
        // Build scripts watch some of the variables that cargo has set for this test.
        for (name, _) in env::vars_os() {
            if name
                .to_str()
                .is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
            {
                cargo.env_remove(name);
            }
        }
        let problem = match cargo.stdin(Stdio::null()).output() {
            Ok(output) if output.status.success() => {
                clearest.insert(cause.to_owned(), clarity);
                return Ok(());
            }
            Ok(output) => {
                String::from_utf8_lossy(&output.stderr).lines().last().map(one_line).unwrap_or_default()
            }
            Err(error) => error.to_string(),
        };
        Err(format!("the locations are inferred from the source text; `cargo lab locate` says: {problem}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_located_again_only_for_a_clearer_failure_or_after_an_error() {
        let mut locator = Locator { cargo: "false".into(), root: ".".into(), clearest: Mutex::default() };
        let refine =
            |locator: &Locator, cause, steps| locator.refine("t.json", cause, (0, false, steps, None));
        assert!(refine(&locator, "a", 1).unwrap_err().contains("`cargo lab locate` says"));
        locator.cargo = "true".into();
        assert_eq!(refine(&locator, "a", 5), Ok(()));
        assert!(refine(&locator, "a", 6).unwrap_err().ends_with("cargo lab locate t.json"));
        assert_eq!([refine(&locator, "a", 4), refine(&locator, "b", 9)], [Ok(()), Ok(())]);
    }
}
