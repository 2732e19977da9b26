//! Finds the programs of labs in their manifests, through `cargo metadata`.

use std::env;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use shell::{Console, ExitCode, Workspace};

/// The packages of a workspace.
pub(super) struct Packages(Value);

/// A program in a lab's folder.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct LabProgram {
    pub(super) name: String,
    /// Its package, if cargo needs it because it is not among the `default-members`.
    pub(super) package: Option<String>,
    /// Whether the lab has `release = true` in `[package.metadata.lab]`.
    pub(super) release: bool,
}

impl Packages {
    /// Asks cargo. The error is the exit code; the reason has been printed.
    pub(super) fn read(workspace: &Workspace, console: &mut Console<'_>) -> Result<Self, ExitCode> {
        let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.args(["metadata", "--no-deps", "--format-version", "1"]).current_dir(&workspace.root);
        let output = cargo.output().map_err(|problem| {
            console.error(format_args!("cannot start `{}`: {problem}", cargo.get_program().display()));
            ExitCode::Internal
        })?;
        serde_json::from_slice(&output.stdout).map(Self).map_err(|_| {
            console.error(String::from_utf8_lossy(&output.stderr).trim().trim_start_matches("error: "));
            ExitCode::DoesNotCompile
        })
    }

    fn in_folder(&self, folder: &str) -> Option<&Value> {
        let is_there = |manifest: &str| Path::new(manifest).ends_with(format!("labs/{folder}/Cargo.toml"));
        self.0["packages"]
            .as_array()?
            .iter()
            .find(|package| package["manifest_path"].as_str().is_some_and(is_there))
    }

    /// Returns the program of the package in a folder of a lab.
    pub(super) fn program(&self, lab: &str, folder: &str) -> Option<LabProgram> {
        let package = self.in_folder(&format!("{lab}/{folder}"))?;
        let binaries = package["targets"].as_array()?.iter().filter(|target| target["kind"][0] == "bin");
        let binary = binaries.max_by_key(|target| target["name"] == package["name"])?;
        let is_default = self.0["workspace_default_members"].as_array()?.contains(&package["id"]);
        Some(LabProgram {
            name: binary["name"].as_str()?.to_owned(),
            package: package["name"].as_str().filter(|_| !is_default).map(str::to_owned),
            release: self.in_folder(lab).is_some_and(|lab| lab["metadata"]["lab"]["release"] == true),
        })
    }
}
// BEGIN INSTRUCTOR ONLY

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn manifests_say_how_programs_are_built() {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console::buffered(&mut out, &mut err, ".".into());
        let packages = Packages::read(&Workspace::of_this_program().unwrap(), &mut console).unwrap();
        for (lab, folder, apart) in
            [("raft", "driver", false), ("etcd", "driver", true), ("etcd", "bench", true)]
        {
            let name = format!("{lab}-{folder}");
            let expected = LabProgram { package: apart.then(|| name.clone()), name, release: apart };
            assert_eq!(packages.program(lab, folder), Some(expected));
        }
        assert_eq!(packages.program("raft", "bench"), None);
    }
}
// END INSTRUCTOR ONLY
