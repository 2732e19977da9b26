//! The folders in which handouts are built to validate them.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::cargo::Cargo;

/// The place of one job. Its workspace and what is built of it stay, so that only changes are compiled again.
///
/// It lies outside the repository, where cargo and its tools would find settings that a student does not have. Each workspace has
/// a target folder of its own: cargo names what it builds by paths relative to the workspace, and would confuse those of two
/// jobs.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    /// A folder that the jobs of a repository share.
    pub(crate) scratch: PathBuf,
    /// The workspace.
    pub(crate) work: PathBuf,
    pub(crate) target: PathBuf,
}

impl Place {
    /// Makes the place of one of several jobs.
    pub(crate) fn of_job(root: &Path, job: usize) -> Result<Self> {
        let name = format::hash(root.to_string_lossy().as_bytes());
        let scratch = cache().join("cargo-handout").join(&name[..12]);
        let place = Self {
            work: scratch.join(format!("work-{job}")),
            target: scratch.join(format!("target-{job}")),
            scratch,
        };
        // Other users of this machine must not read solutions.
        fs::create_dir_all(&place.work)
            .and_then(|()| fs::set_permissions(&place.scratch, Permissions::from_mode(0o700)))
            .with_context(|| format!("cannot make `{}`", place.work.display()))?;
        Ok(place)
    }

    /// Returns cargo for the workspace.
    pub(crate) fn cargo(&self) -> Cargo {
        Cargo::new(&self.work).target_dir(&self.target).offline()
    }
}

/// Returns the folder for the caches of this user.
fn cache() -> PathBuf {
    let given = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|folder| folder.is_absolute());
    given.or_else(|| Some(std::env::home_dir()?.join(".cache"))).unwrap_or_else(std::env::temp_dir)
}

/// Returns whether cargo made a file of a workspace.
pub(crate) fn is_built(path: &str) -> bool {
    path == "target"
}
