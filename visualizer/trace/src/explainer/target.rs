//! The cargo target that can run the events of a trace, and the command that builds it.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::TraceFile;
use crate::file::TestOrigin;
use host::shell::{ExitCode, Problem, cargo};

/// The kind and the name of the cargo target that saved a trace.
pub fn target(trace: &TraceFile) -> Result<(&'static str, String), Problem> {
    let (kind, name) = match trace.test() {
        Some(test) if TestOrigin::is_own(&test.suite) => ("example", test.suite),
        Some(test) => ("test", test.suite),
        None => ("bin", format!("{}-driver", trace.origin.lab)),
    };
    // Cargo would expand a pattern.
    if !name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_')) {
        return Err((ExitCode::BadFile, format!("`{name}` is not the name of a suite")));
    }
    Ok((kind, name))
}

/// The command that builds a target, with some options for each package of the labs.
pub fn build_command<I: IntoIterator<Item = String>>(
    root: &Path,
    (kind, name): (&str, &str),
    options: impl Fn(&str) -> I,
) -> Command {
    let mut cargo = cargo::command(root);
    // That lab is not among the default members.
    cargo.arg("build").arg(format!("--{kind}={name}")).args((name == "etcd-driver").then_some("--workspace"));
    cargo.args(packages(&root.join("labs"), 3).iter().flat_map(|package| options(package)));
    cargo
}

/// The names of the packages at most `depth` folders below one.
fn packages(folder: &Path, depth: usize) -> Vec<String> {
    let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
    let name = manifest.lines().find_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
    let below = fs::read_dir(folder).into_iter().flatten().flatten().filter(|_| depth > 0);
    below.flat_map(|entry| packages(&entry.path(), depth - 1)).chain(name.map(str::to_owned)).collect()
}
