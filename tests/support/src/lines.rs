//! Replaces the inferred locations of a failure by the lines that ran. `cargo lab locate` does the work, so that nothing of it is
//! compiled before a test fails.

use std::env;
use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use trace::text::{fit, one_line};

/// The time after which further failures of one run keep their inferred locations. The first, which compiles, does not count.
const PATIENCE: Duration = Duration::from_secs(15);
/// The heading of the locations.
const WHERE: &str = "Where:";

/// Finds the executed lines for the failures of one run of a suite.
#[derive(Debug)]
pub(crate) struct Locator {
    cargo: OsString,
    /// The time spent; `None` before the first failure.
    spent: Mutex<Option<Duration>>,
}

impl Locator {
    /// Returns one if a student runs the suite of a lab through cargo, or `TESTKIT_LINES` asks for it.
    pub(crate) fn wanted(root: &Path, lab: &str) -> Option<Self> {
        let is_wanted =
            env::var_os("TESTKIT_LINES").map_or(env::var_os("TESTKIT_OUT").is_none(), |word| word != "off");
        let cargo = env::var_os("CARGO").filter(|_| {
            is_wanted && root.join("labs").join(lab).is_dir() && root.join("visualizer/lab").is_dir()
        })?;
        Some(Self { cargo, spent: Mutex::new(None) })
    }

    /// Rewrites the locations in the lines of a failure, or says why they are only inferred.
    pub(crate) fn refine(&self, lines: &mut Vec<String>, root: &Path, trace: &str, width: usize) {
        let Some(first) = lines.iter().position(|line| line == WHERE) else { return };
        let end = first + 1 + lines[first + 1..].iter().take_while(|line| line.starts_with("  ")).count();
        let Ok(mut spent) = self.spent.lock() else { return };
        if spent.is_some_and(|spent| spent > PATIENCE) {
            return lines
                .insert(end, format!("  (inferred; for the lines that ran: cargo lab locate {trace})"));
        }
        let began = Instant::now();
        let mut cargo = Command::new(&self.cargo);
        cargo.args(["run", "--quiet", "--bin", "lab", "--", "locate", trace]).current_dir(root);
        // Build scripts watch some of the variables that cargo has set for this test.
        for (name, _) in env::vars_os() {
            if name
                .to_str()
                .is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
            {
                cargo.env_remove(name);
            }
        }
        let output = cargo.env("COLUMNS", width.to_string()).stdin(Stdio::null()).output();
        *spent = Some(spent.map_or(Duration::ZERO, |spent| spent + began.elapsed()));
        let problem = match output {
            Ok(output) if output.status.success() => {
                lines.splice(
                    first..end,
                    String::from_utf8_lossy(&output.stdout).lines().map(|line| fit(line, usize::MAX)),
                );
                return;
            }
            Ok(output) => {
                String::from_utf8_lossy(&output.stderr).lines().last().map(one_line).unwrap_or_default()
            }
            Err(error) => error.to_string(),
        };
        lines.insert(end, format!("  (inferred from the source text; `cargo lab locate` says: {problem})"));
    }
}
