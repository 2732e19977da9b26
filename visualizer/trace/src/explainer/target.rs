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

/// The packages that a build compiles with options of its own.
#[derive(Clone, Copy, Debug)]
pub enum Scope<'a> {
    /// Those of all labs.
    AllLabs,
    /// Those of this lab, without the course's crate. Earlier labs stay as they are, and so does all that depends only on them.
    Solution(&'a str),
}

/// The command that builds a target, with some options for each package in a scope.
pub fn build_command<I: IntoIterator<Item = String>>(
    root: &Path,
    (kind, name): (&str, &str),
    scope: Scope<'_>,
    options: impl Fn(&str) -> I,
) -> Command {
    let mut cargo = cargo::command(root);
    // That lab is not among the default members.
    cargo.arg("build").arg(format!("--{kind}={name}")).args((name == "etcd-driver").then_some("--workspace"));

    let labs = root.join("labs");
    let in_scope = match scope {
        Scope::AllLabs => packages(&labs, 3),
        Scope::Solution(lab) => {
            let course = packages(&labs.join(lab).join("course"), 0);
            packages(&labs.join(lab), 2).into_iter().filter(|package| !course.contains(package)).collect()
        }
    };
    cargo.args(in_scope.iter().flat_map(|package| options(package)));
    cargo
}

/// The names of the packages at most `depth` folders below one.
fn packages(folder: &Path, depth: usize) -> Vec<String> {
    let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
    let name = manifest.lines().find_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
    let below = fs::read_dir(folder).into_iter().flatten().flatten().filter(|_| depth > 0);
    below.flat_map(|entry| packages(&entry.path(), depth - 1)).chain(name.map(str::to_owned)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_solution_is_its_lab_without_the_course() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let has = |scope, package: &str| {
            let command = build_command(&root, ("test", "part3"), scope, |package| [package.to_owned()]);
            command.get_args().any(|word| word == package)
        };
        let packages = ["raft", "raft-course", "clientserver"];
        assert_eq!(packages.map(|package| has(Scope::Solution("raft"), package)), [true, false, false]);
        assert_eq!(packages.map(|package| has(Scope::AllLabs, package)), [true; 3]);
        assert!(has(Scope::Solution("shardedstore"), "shardgroup-replica"));
    }
}
