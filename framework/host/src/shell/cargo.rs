//! Starts cargo for the students' tools, and finds the programs that it has built.

use std::cell::Cell;
use std::env;
use std::io::{self, BufRead, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use serde_json::Value;

use crate::shell::{ExitCode, Problem, Reminder};

/// The time after which a build is announced.
const PATIENCE: Duration = Duration::from_secs(2);

thread_local! {
    /// Whether somebody waits for the builds of this thread.
    static IS_AWAITED: Cell<bool> = const { Cell::new(true) };
}

/// Returns the command of the cargo that started this program, or else of the installed one, in a folder.
pub fn command(folder: &Path) -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(folder).stdin(Stdio::null());
    // Build scripts watch some of the variables that cargo has set for this program.
    let is_own = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_own)) {
        cargo.env_remove(name);
    }
    cargo
}

/// Returns the JSON that describes the packages of the workspace around a folder.
///
/// # Errors
///
/// When cargo cannot be started, or rejects a manifest.
pub fn metadata(folder: &Path) -> Result<String, Problem> {
    let output = run(command(folder).args(["metadata", "--no-deps", "--format-version=1"]))?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        return Err((ExitCode::DoesNotCompile, stderr.trim().trim_start_matches("error: ").to_owned()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn run(cargo: &mut Command) -> Result<Output, Problem> {
    cargo.output().map_err(|error| (ExitCode::Internal, format!("cannot start cargo: {error}")))
}

/// Announces a quiet build of `what` on the standard error output, unless the result is dropped soon.
#[must_use]
pub fn announce(cargo: &Command, what: &str) -> Option<Reminder> {
    // Otherwise cargo shows its own progress.
    let is_quiet = cargo.get_args().any(|word| word == "--quiet");
    // Cargo's own setting, with which a user asks for silence.
    let is_muted = env::var_os("CARGO_TERM_QUIET").is_some_and(|value| value == "true");
    let line = format!("compiling {what} ...\n");
    let say = move |_| {
        let _nobody_reads = io::stderr().write_all(line.as_bytes());
    };
    (is_quiet && !is_muted && IS_AWAITED.get()).then(|| Reminder::start([PATIENCE], say))
}

/// Stops announcing the builds of this thread, because another one owns the screen.
pub fn build_in_background() {
    IS_AWAITED.set(false);
}

/// The fate of what the compiler says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Diagnostics {
    /// It is printed.
    Shown,
    /// Only the first error is returned, because an ordinary build has printed the warnings.
    Hidden,
}

/// Runs a [`command`] that builds a target. Returns its program, and the folder of its package.
///
/// # Errors
///
/// When cargo cannot be started, or makes no such program.
pub fn build(
    cargo: &mut Command,
    name: &str,
    diagnostics: Diagnostics,
) -> Result<(PathBuf, PathBuf), Problem> {
    match diagnostics {
        Diagnostics::Shown => cargo.arg("--message-format=json-render-diagnostics").stderr(Stdio::inherit()),
        Diagnostics::Hidden => cargo.args(["--quiet", "--message-format=json"]),
    };
    let _announcement = announce(cargo, &format!("`{name}`"));
    let output = run(cargo)?;

    if output.status.success() {
        let missing = || (ExitCode::Usage, format!("`{name}` is not a program"));
        return built_program(&output.stdout[..], name).ok_or_else(missing);
    }
    let error = messages(&output.stdout[..]).find(|said| said["message"]["level"] == "error");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let why = error.as_ref().and_then(|said| said["message"]["message"].as_str());
    let why =
        why.or_else(|| stderr.lines().find_map(|line| line.strip_prefix("error: "))).unwrap_or("see above");
    Err((ExitCode::DoesNotCompile, format!("`{name}` does not compile; {why}")))
}

/// Returns the program of the target with this name, and the folder of its package, from the messages of
/// `cargo build --message-format=json`. It reads all of them, so that cargo never writes to a closed pipe.
pub fn built_program(said: impl BufRead, name: &str) -> Option<(PathBuf, PathBuf)> {
    let program = |built: Value| {
        let package = Path::new(built["manifest_path"].as_str()?).parent()?;
        Some((built["executable"].as_str()?.into(), package.to_owned()))
    };
    messages(said).filter(|built| built["target"]["name"] == name).filter_map(program).last()
}

fn messages(said: impl BufRead) -> impl Iterator<Item = Value> {
    said.split(b'\n').map_while(Result::ok).filter_map(|line| serde_json::from_slice(&line).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_quiet_build_that_somebody_waits_for_is_announced() {
        let mut cargo = command(Path::new("."));
        assert!(announce(cargo.arg("build"), "it").is_none());
        assert!(announce(cargo.arg("--quiet"), "it").is_some());

        build_in_background();
        assert!(announce(&cargo, "it").is_none());
    }
}
