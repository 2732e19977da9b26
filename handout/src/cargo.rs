//! Runs cargo in a folder.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use anyhow::{Context, Result};
use cargo_metadata::{Artifact, Message};

use crate::manifest::Suite;

/// Makes cargo list on its standard output what it built; errors stay readable.
pub(crate) const MESSAGES: &str = "--message-format=json-render-diagnostics";

/// Returns the options that select the packages of these suites, and some others.
///
/// Cargo unifies features over the selected packages, and compiles a crate again for each set of features. All builds in a
/// workspace therefore select the same packages and differ in their targets only, so that the engine is compiled once.
pub(crate) fn selection<'a>(suites: impl IntoIterator<Item = &'a Suite>, others: &[&'a str]) -> Vec<String> {
    let of_suites = suites.into_iter().map(|suite| suite.package.as_str());
    let packages: BTreeSet<&str> = of_suites.chain(others.iter().copied()).collect();
    packages.into_iter().map(|package| format!("--package={package}")).collect()
}

/// Reads the list that cargo prints with [`MESSAGES`]: the files that it built, or found built already.
pub(crate) fn artifacts(stdout: &[u8]) -> Vec<Artifact> {
    let artifact =
        |message| if let Ok(Message::CompilerArtifact(built)) = message { Some(built) } else { None };
    Message::parse_stream(stdout).filter_map(artifact).collect()
}

/// Returns the program of the target with this name in that list.
pub(crate) fn program(stdout: &[u8], name: &str) -> Option<PathBuf> {
    let mut named = artifacts(stdout).into_iter().filter(|built| built.target.name == name);
    named.find_map(|built| built.executable).map(PathBuf::from)
}

/// Cargo for one workspace.
#[derive(Clone, Debug)]
pub(crate) struct Cargo {
    dir: PathBuf,
    target_dir: Option<PathBuf>,
    variables: Vec<(String, String)>,
}

/// The end of a cargo command, and its output.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) status: ExitStatus,
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: String,
}

impl Ended {
    pub(crate) fn success(&self) -> bool {
        self.status.success()
    }

    /// Returns its last lines.
    pub(crate) fn stderr_tail(&self, count: usize) -> String {
        let lines: Vec<&str> = self.stderr.lines().collect();
        lines[lines.len().saturating_sub(count)..].join("\n")
    }
}

impl Cargo {
    /// Cargo for the workspace in `dir`, without the variables that a surrounding cargo sets.
    pub(crate) fn new(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), target_dir: None, variables: Vec::new() }
    }

    /// Builds into this folder.
    pub(crate) fn target_dir(mut self, target_dir: &Path) -> Self {
        self.target_dir = Some(target_dir.to_owned());
        self
    }

    /// Sets a variable of its environment.
    pub(crate) fn variable(mut self, name: &str, value: impl Into<String>) -> Self {
        self.variables.push((name.to_owned(), value.into()));
        self
    }

    /// Downloads nothing.
    pub(crate) fn offline(self) -> Self {
        self.variable("CARGO_NET_OFFLINE", "true")
    }

    /// Runs a command to its end.
    ///
    /// # Errors
    ///
    /// Cargo cannot be started. A command that fails is not an error here.
    pub(crate) fn run(&self, arguments: &[&str]) -> Result<Ended> {
        let mut command = Command::new("cargo");
        command.args(arguments).current_dir(&self.dir).stdin(Stdio::null());
        for (name, _) in std::env::vars() {
            // Variables of a surrounding `cargo run` or `cargo test` are about another package.
            // `CARGO_INCREMENTAL` would override the profile, which compiles labs incrementally and the engine not.
            if name.starts_with("CARGO_PKG_")
                || matches!(name.as_str(), "CARGO_MANIFEST_DIR" | "CARGO_TARGET_DIR" | "CARGO_INCREMENTAL")
            {
                command.env_remove(name);
            }
        }
        command.env("CARGO_TERM_COLOR", "never");
        if let Some(target_dir) = &self.target_dir {
            command.env("CARGO_TARGET_DIR", target_dir);
        }
        command.envs(self.variables.iter().map(|(name, value)| (name, value)));
        let output = command.output().with_context(|| {
            format!(
                "cannot run `cargo` in `{}`; is the folder there, and Rust from rustup.rs?",
                self.dir.display()
            )
        })?;
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        Ok(Ended { status: output.status, stdout: output.stdout, stderr })
    }
}
