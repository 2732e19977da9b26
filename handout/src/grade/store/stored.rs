//! Writes the files in which a folder of results remembers its earlier runs.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde::Serialize;

/// Replaces a JSON file in one step, so that an interrupted run leaves the old one.
pub(crate) fn write(path: &Path, value: &impl Serialize) -> Result<()> {
    let part = path.with_extension("part");
    fs::write(&part, serde_json::to_vec(value)?)
        .and_then(|()| fs::rename(&part, path))
        .with_context(|| format!("cannot write `{}`", path.display()))
}
