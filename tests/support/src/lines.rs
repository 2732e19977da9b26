//! Replaces the inferred locations in a saved trace by the lines that ran. `cargo lab locate` does the work, so that nothing of it is
//! compiled before a test fails.

use std::collections::BTreeSet;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use trace::text::one_line;

/// The time after which further failures with a known cause keep their inferred locations. The first, which compiles, does not count.
const PATIENCE: Duration = Duration::from_secs(15);

/// Finds the executed lines for the failures of one run of a suite.
#[derive(Debug)]
pub(crate) struct Locator {
    cargo: OsString,
    root: PathBuf,
    /// The time spent, and the causes for which it was spent.
    spent: Mutex<(Duration, BTreeSet<String>)>,
}

impl Locator {
    /// Returns one if a student runs the suite of a lab through cargo, or `TESTKIT_LINES` asks for it.
    pub(crate) fn wanted(root: &Path, lab: &str) -> Option<Self> {
        let is_wanted =
            env::var_os("TESTKIT_LINES").map_or(env::var_os("TESTKIT_OUT").is_none(), |word| word != "off");
        let cargo = env::var_os("CARGO").filter(|_| {
            is_wanted && root.join("labs").join(lab).is_dir() && root.join("visualizer/lab").is_dir()
        })?;
        Some(Self { cargo, root: root.to_owned(), spent: Mutex::default() })
    }

    /// Stores the lines that ran in the file `trace`. The first failure with each `cause` always gets them. An error is a
    /// remark for the explanation that says why the locations are only inferred.
    pub(crate) fn refine(&self, trace: &str, cause: &str) -> Result<(), String> {
        let (spent, causes) = &mut *self.spent.lock().unwrap_or_else(PoisonError::into_inner);
        let is_first = causes.is_empty();
        if !causes.insert(cause.to_owned()) && *spent > PATIENCE {
            return Err(format!(
                "the locations are inferred; for the lines that ran: cargo lab locate {trace}"
            ));
        }
        let began = Instant::now();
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
        let output = cargo.stdin(Stdio::null()).output();
        if !is_first {
            *spent += began.elapsed();
        }
        let problem = match output {
            Ok(output) if output.status.success() => return Ok(()),
            Ok(output) => {
                String::from_utf8_lossy(&output.stderr).lines().last().map(one_line).unwrap_or_default()
            }
            Err(error) => error.to_string(),
        };
        Err(format!("the locations are inferred from the source text; `cargo lab locate` says: {problem}"))
    }
}
