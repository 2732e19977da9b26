//! Removes what a compilation has left in a slot. The next submission could include it, and read hidden tests or another student's code.
//!
//! The slot records the programs that cargo reports, and finds all else by name.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use walkdir::WalkDir;

use super::Slot;
use crate::grade::store::stored;

/// The file that lists all programs that were ever built in a slot, by their paths in it. No sandbox sees it.
pub(super) const PROGRAMS: &str = "programs.json";

impl Slot {
    /// Records some programs, under their paths in the sandbox.
    pub(super) fn remember(&self, programs: impl IntoIterator<Item = PathBuf>) -> Result<()> {
        let mut all = programs_in(&self.folder)?;
        for program in programs {
            all.extend(self.on_host(&program).strip_prefix(&self.folder).map(Path::to_owned));
        }
        stored::write(&self.folder.join(PROGRAMS), &all)
    }

    /// Removes the programs of earlier compilations and the libraries that suites are made of, with the compiler's messages about them.
    pub(crate) fn forget_programs(&self) -> Result<()> {
        forget(&self.folder, &self.settings.kits)
    }

    /// Removes also the libraries of these packages, which are those of the submission before.
    pub(crate) fn forget_submission(&self, packages: &[String]) -> Result<()> {
        forget(&self.folder, &[packages, &self.settings.kits].concat())
    }
}

fn programs_in(slot: &Path) -> Result<BTreeSet<PathBuf>> {
    let list = slot.join(PROGRAMS);
    let mut all: BTreeSet<PathBuf> = if list.exists() { stored::read(&list)? } else { BTreeSet::new() };

    // A run that is killed records nothing, nor did earlier releases. `deps` has the outputs of an older handout's toolchain.
    let mut folders = vec![slot.join("target/debug/deps")];
    let builds = entries(&slot.join("target/debug/build")).flat_map(|package| entries(&package));
    folders.extend(builds.map(|build| build.join("out")));

    let programs = folders.iter().flat_map(|folder| entries(folder)).filter(|path| is_program(path));
    all.extend(programs.filter_map(|path| Some(path.strip_prefix(slot).ok()?.to_owned())));
    Ok(all)
}

/// Returns whether a file among the compiler's outputs is a program, and no build script. A linker that is killed leaves one that is not yet
/// executable, so this goes by the name: a program has no ending, and the compiler lists its sources beside it.
fn is_program(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_build_script = name.replace('-', "_").starts_with("build_script_");
    path.extension().is_none() && path.with_extension("d").exists() && !is_build_script
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

fn forget(slot: &Path, packages: &[String]) -> Result<()> {
    // Cargo reports one of several hard links to a program.
    let programs = programs_in(slot)?.into_iter().filter_map(|path| slot.join(path).symlink_metadata().ok());
    let programs = BTreeSet::from_iter(programs.map(|data| data.ino()));
    let libraries = Vec::from_iter(packages.iter().map(|package| package.replace('-', "_")));
    let is_library = |name: &str| {
        let rest = name.strip_prefix("output-lib-").or_else(|| name.strip_prefix("lib")).unwrap_or_default();
        libraries.iter().any(|library| rest.split(['-', '.']).next() == Some(library))
    };

    for entry in WalkDir::new(slot.join("target")) {
        let entry = entry?;
        let (name, data) = (entry.file_name().to_string_lossy(), fs::symlink_metadata(entry.path())?);
        let is_output =
            programs.contains(&data.ino()) || is_library(&name) || name.starts_with("output-test-");
        if is_output && !data.is_dir() {
            fs::remove_file(entry.path())
                .with_context(|| format!("cannot remove `{}`", entry.path().display()))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tree::Tree;

    fn slot(files: &[&str]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        let mut tree = Tree::default();
        files.iter().for_each(|path| tree.add_text(&format!("target/debug/{path}"), ""));
        tree.write(dir.path()).unwrap();
        dir
    }

    fn left(slot: &Path) -> Vec<String> {
        Tree::read(&slot.join("target/debug"), &|_| false).unwrap().0.into_keys().collect()
    }

    #[test]
    fn programs_are_removed_in_any_layout() {
        let kept = ["build/echo-kit/1/out/libecho_kit-1.rlib", "build/echo/2/out/build-script-build"];
        let removed = [
            "build/echo/3/out/part1-3",
            "build/echo/3/fingerprint/output-test-integration-test-part1",
            "build/echo/4/out/libecho-4.rmeta",
            "build/echo/5/out/driver-5",
            "build/echo/4/fingerprint/output-lib-echo",
        ];
        let slot = slot(&[&kept[..], &removed].concat());
        let debug = slot.path().join("target/debug");
        fs::hard_link(debug.join(removed[3]), debug.join("driver")).unwrap();
        let reported = ["target/debug/build/echo/3/out/part1-3", "target/debug/driver", "target/gone"];
        stored::write(&slot.path().join(PROGRAMS), &reported).unwrap();

        forget(slot.path(), &["echo".to_owned()]).unwrap();
        assert_eq!(left(slot.path()), kept);
    }

    #[test]
    fn so_are_those_that_nobody_has_recorded() {
        let kept = [
            "build/echo/2/out/build_script_build",
            "build/echo/2/out/build_script_build.d",
            "build/echo/3/out/part1-3.d",
            "build/echo/4/out/generated",
            "deps/libecho-4.rlib",
            "deps/part1-3.d",
        ];
        let slot = slot(&[&kept[..], &["build/echo/3/out/part1-3", "deps/part1-3"]].concat());

        forget(slot.path(), &[]).unwrap();
        assert_eq!(left(slot.path()), kept);
    }
}
