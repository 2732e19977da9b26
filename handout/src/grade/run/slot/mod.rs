//! A place where one submission at a time is compiled and run. Its folders stay, so that only the student's code is compiled
//! again.

mod compile;
mod folder_limit;
mod leftovers;
mod lines;
mod run;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::grade::store::stored;
use crate::sandbox::jail::{Limits, Mount};
use crate::sandbox::{Backend, Sandbox};
use crate::tree::Tree;

pub(crate) use compile::{Built, Refusal, Tools};
pub(crate) use lines::Locator;
pub(crate) use run::Run;

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Slot {
    folder: PathBuf,
    sandbox: Sandbox,
    settings: Settings,
    /// The user that tests run as, where the grader may choose one.
    user: u32,
    /// The user that compiles, if it is not the grader's own.
    compiler: Option<u32>,
    /// The processors of this slot; all if empty.
    processors: Vec<usize>,
    shows_progress: bool,
}

/// The settings that all slots of a grading share.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) tools: Tools,
    /// The packages that every build selects: see [`crate::cargo::selection`].
    pub(crate) selection: Vec<String>,
    /// The packages that suites are made of, beside the labs.
    pub(crate) kits: Vec<String>,
    /// The limits of a suite.
    pub(crate) limits: Limits,
    /// The memory of a compilation.
    pub(crate) compile_mib: u64,
    /// The seed of all tests, in place of their own.
    pub(crate) seed: Option<u64>,
    /// Whether a user without rights compiles, so that no source can include what only the grader may read.
    pub(crate) closed: bool,
}

impl Slot {
    /// Makes a slot in a scratch folder.
    pub(crate) fn new(
        scratch: &Path,
        number: usize,
        processors: Vec<usize>,
        backend: &Backend,
        settings: &Settings,
    ) -> Result<Self> {
        let folder = scratch.join(format!("slot-{number}"));
        for name in ["work", "target", "out", "tmp", "private"] {
            fs::create_dir_all(folder.join(name))
                .with_context(|| format!("cannot make `{}`", folder.display()))?;
        }
        // Whatever the umask: tests run as another user. The folder of results decides who gets in.
        for shared in [scratch, &folder, &folder.join("work"), &folder.join("target")] {
            fs::set_permissions(shared, fs::Permissions::from_mode(0o755))?;
        }
        let folder = folder.canonicalize()?;
        if *backend == Backend::LimitsOnly && backend.may_choose_user() {
            // The tests' user has to get there.
            for above in folder.ancestors() {
                if above.metadata()?.permissions().mode() & 0o001 == 0 {
                    bail!(
                        "only you may enter `{}`; choose another folder, or run `chmod o+x` on it",
                        above.display()
                    );
                }
            }
        }
        let user = 61_000 + u32::try_from(number).context("too many jobs")?;
        let compiler = settings.closed.then_some(user + 1000);
        if let Some(compiler) = compiler {
            give(&folder.join("target"), compiler)?;
        }
        let sandbox = Sandbox { backend: backend.clone(), private: folder.join("private") };
        Ok(Self {
            folder,
            sandbox,
            settings: settings.clone(),
            user,
            compiler,
            processors,
            shows_progress: false,
        })
    }

    /// Returns the same slot for a time when no other job runs: it uses all processors, and shows its progress.
    pub(crate) fn alone(&self) -> Self {
        Self { processors: Vec::new(), shows_progress: true, ..self.clone() }
    }

    /// Copies what was built in another slot. Isolating sandboxes see the same paths; in others, cargo compiles the labs again.
    pub(crate) fn copy_from(&self, other: &Self) -> Result<()> {
        other.remember([])?;
        for name in [leftovers::PROGRAMS, "work", "target"] {
            stored::copy(&other.folder.join(name), &self.folder.join(name))?;
        }
        Ok(())
    }

    pub(crate) fn has_build(&self) -> bool {
        self.folder.join("target/debug").exists()
    }

    /// Makes the workspace equal to a tree.
    pub(crate) fn set(&self, workspace: &Tree) -> Result<()> {
        workspace.sync(&self.folder.join("work"), &|path| path == "target")
    }

    /// Returns where the sandbox sees the folder of this name.
    fn seen(&self, name: &str) -> PathBuf {
        if self.sandbox.backend.isolates() { Path::new("/").join(name) } else { self.folder.join(name) }
    }

    /// Returns where a file is that the sandbox sees under this path.
    fn on_host(&self, seen: &Path) -> PathBuf {
        let inside = seen.strip_prefix("/").map(|inside| self.folder.join(inside));
        inside.ok().filter(|_| self.sandbox.backend.isolates()).unwrap_or_else(|| seen.to_owned())
    }

    fn mount(&self, name: &str, write: bool, execute: bool) -> Mount {
        Mount { from: self.folder.join(name), to: self.seen(name), write, execute }
    }

    /// Makes an empty folder for the tests' user.
    fn empty(&self, name: &str) -> Result<PathBuf> {
        let folder = self.folder.join(name);
        let _not_there = fs::remove_dir_all(&folder);
        fs::create_dir(&folder).with_context(|| format!("cannot empty `{}`", folder.display()))?;
        if self.sandbox.backend.may_choose_user() {
            std::os::unix::fs::chown(&folder, Some(self.user), Some(self.user))?;
        }
        Ok(folder)
    }
}

/// Folders and devices of the machine, under their own paths. Those that are missing are left out.
fn of_the_machine(paths: &[&str]) -> Vec<Mount> {
    let there = paths.iter().map(PathBuf::from).filter(|path| path.symlink_metadata().is_ok());
    there
        .map(|path| Mount { from: path.clone(), write: path.starts_with("/dev"), execute: true, to: path })
        .collect()
}

/// Makes a user the owner of a folder and of everything in it.
fn give(folder: &Path, user: u32) -> Result<()> {
    let owner = format!("{user}:{user}");
    let given = Command::new("chown").args(["-R", "-h", "--", &owner]).arg(folder).status()?;
    if !given.success() {
        bail!("cannot change the owner of `{}`", folder.display());
    }
    Ok(())
}
