//! Finds the programs of labs in their manifests, through `cargo metadata`.

use std::path::Path;

use cargo_metadata::{Metadata, MetadataCommand, Package, Target};
use host::shell::{Console, ExitCode, Workspace};

/// The packages of a workspace.
pub(crate) struct Packages(Metadata);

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
    pub(crate) fn read(workspace: &Workspace, console: &mut Console<'_>) -> Result<Self, ExitCode> {
        host::shell::cargo::metadata(&workspace.root)
            .and_then(|json| {
                MetadataCommand::parse(json).map_err(|error| (ExitCode::Internal, error.to_string()))
            })
            .map(Self)
            .map_err(|(code, problem)| {
                console.error(problem);
                code
            })
    }

    /// Returns the folder of cargo's programs.
    pub(super) fn target_folder(&self) -> &Path {
        self.0.target_directory.as_std_path()
    }

    /// Returns the folder of cargo's intermediate files.
    pub(super) fn build_folder(&self) -> &Path {
        self.0.build_directory.as_ref().unwrap_or(&self.0.target_directory).as_std_path()
    }

    /// Returns the names of the labs' graded suites, whose sources lie outside `labs`.
    pub(crate) fn suites(&self) -> Vec<&str> {
        let is_suite = |target: &&Target| target.is_test() && target.src_path.iter().any(|part| part == "..");
        self.targets_of_labs().filter(is_suite).map(|target| &*target.name).collect()
    }

    /// Returns the names of the labs' drivers and provers.
    pub(crate) fn programs(&self) -> Vec<&str> {
        self.targets_of_labs().filter(|target| target.is_bin()).map(|target| &*target.name).collect()
    }

    /// Returns the targets of the labs' packages that cargo builds by default.
    fn targets_of_labs(&self) -> impl Iterator<Item = &Target> {
        let labs = self.0.workspace_root.join("labs");
        let packages = self.0.workspace_default_packages().into_iter();
        packages.filter(move |package| package.manifest_path.starts_with(&labs)).flat_map(|it| &it.targets)
    }

    fn in_folder(&self, folder: &str) -> Option<&Package> {
        let manifest = format!("labs/{folder}/Cargo.toml");
        self.0.packages.iter().find(|package| package.manifest_path.ends_with(&manifest))
    }

    /// Returns the program of the package in a folder of a lab.
    pub(super) fn program(&self, lab: &str, folder: &str) -> Option<LabProgram> {
        let package = self.in_folder(&format!("{lab}/{folder}"))?;
        let binaries = package.targets.iter().filter(|target| target.is_bin());
        let binary = binaries.max_by_key(|target| package.name == target.name)?;
        let is_default = self.0.workspace_default_members.contains(&package.id);
        Some(LabProgram {
            name: binary.name.clone(),
            package: (!is_default).then(|| package.name.to_string()),
            release: self.in_folder(lab).is_some_and(|lab| lab.metadata["lab"]["release"] == true),
        })
    }
}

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

        let (suites, programs) = (packages.suites(), packages.programs());
        assert!(suites.contains(&"part3") && suites.contains(&"pingpong") && !suites.contains(&"suites"));
        assert!(programs.contains(&"raft-prover") && !programs.contains(&"etcd-driver"));
    }
}
