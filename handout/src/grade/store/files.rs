//! Writes and deletes files in the grading folder. One that a person has added or edited is never lost.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use host::output;

use crate::console::note;

/// Writes a file. If a person has put it there or edited it, that one is renamed first.
pub(crate) fn save(path: &Path, bytes: impl AsRef<[u8]>) -> Result<()> {
    let bytes = bytes.as_ref();
    if fs::read(path).is_ok_and(|old| old == bytes && output::was_written(path, bytes)) {
        return Ok(());
    }

    let kept = output::write_over(path, bytes);
    if let Some(kept) = kept.with_context(|| format!("cannot write `{}`", path.display()))? {
        tell(path, &kept);
    }
    Ok(())
}

/// Deletes a file that is outdated. If a person has put it there or edited it, it is renamed instead.
pub(crate) fn discard(path: &Path) -> Result<()> {
    if output::remove(path).with_context(|| format!("cannot remove `{}`", path.display()))? {
        return Ok(());
    }
    set_aside(path)
}

/// Renames a person's file or folder that is in the way.
pub(crate) fn set_aside(path: &Path) -> Result<()> {
    let kept = output::set_aside(path).with_context(|| format!("cannot rename `{}`", path.display()))?;
    tell(path, &kept);
    Ok(())
}

fn tell(path: &Path, kept: &Path) {
    note(format!("`{}` was added or changed by hand, so it is kept as `{}`", path.display(), kept.display()));
}
