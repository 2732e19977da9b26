//! Reads and writes the files in which a grading folder remembers its earlier runs.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) fn read<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let name = path.display();
    let text = host::read_text(path).with_context(|| format!("cannot read `{name}`"))?;
    serde_json::from_str(&text).with_context(|| format!("`{name}` is damaged"))
}

pub(crate) fn read_if_present<T: DeserializeOwned>(path: &Path) -> Result<Option<T>> {
    path.exists().then(|| read(path)).transpose()
}

/// Replaces a JSON file in one step, so that an interrupted run leaves the old one.
pub(crate) fn write(path: &Path, value: &impl Serialize) -> Result<()> {
    write_bytes(path, serde_json::to_vec(value)?)
}

/// Replaces any other file that only the grader writes.
pub(crate) fn write_bytes(path: &Path, bytes: impl AsRef<[u8]>) -> Result<()> {
    host::output::replace(path, bytes.as_ref()).with_context(|| format!("cannot write `{}`", path.display()))
}

/// Replaces a file or a folder of a build by a copy with the same times and permissions. An interrupted run leaves no partial copy there.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<()> {
    let part = to.with_file_name(".copy");
    let _not_there = fs::remove_dir_all(&part).or_else(|_| fs::remove_file(&part));
    fs::create_dir_all(to.parent().unwrap_or(to))?;
    let copied = Command::new("cp").args(["-a", "--reflink=auto", "--"]).args([from, &part]).status()?;
    ensure!(copied.success(), "cannot copy to `{}`", to.display());

    let _not_there = fs::remove_dir_all(to);
    Ok(fs::rename(part, to)?)
}
