//! Writes the public checker to a folder, where it replaces only files that an earlier run has written.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use host::output;

use crate::manifest::normal;
use crate::tree::Tree;

/// The list of the written files, with a hash and a path on each line.
const LIST: &str = ".generated";

/// Writes a tree in place of an older one. Files that were added to that stay, as do its history and what was built in it.
///
/// # Errors
///
/// The folder holds something else, or a file would be lost. No file has changed then.
pub(super) fn write(tree: &Tree, out: &Path) -> Result<()> {
    // Until then, a path such as `missing/..` would seem to be empty.
    fs::create_dir_all(out).with_context(|| format!("cannot create `{}`", out.display()))?;

    let old = written_before(out)?;
    for (path, file) in &tree.0 {
        if output::is_replaceable(&out.join(path), |bytes| old.contains(path) || bytes == file.bytes)? {
            continue;
        }
        bail!(
            "`{path}` in `{}` was changed or added by hand; move it away, or give an empty folder",
            out.display()
        );
    }

    // With a list, a first run that is killed can be repeated.
    if !out.join(LIST).exists() {
        output::replace(&out.join(LIST), b"")?;
    }
    for path in old.iter().filter(|path| !tree.0.contains_key(*path)) {
        fs::remove_file(out.join(path)).with_context(|| format!("cannot remove `{path}`"))?;
    }
    tree.write(out)?;

    let list: String =
        tree.0.iter().map(|(path, file)| format!("{}  {path}\n", format::hash(&file.bytes))).collect();
    output::replace(&out.join(LIST), list.as_bytes()).with_context(|| format!("cannot write `{LIST}`"))
}

/// Returns the files of a folder that are still as an earlier run wrote them.
fn written_before(out: &Path) -> Result<Vec<String>> {
    let Ok(list) = fs::read_to_string(out.join(LIST)) else {
        let entries = fs::read_dir(out).with_context(|| format!("cannot read `{}`", out.display()))?;
        if entries.flatten().any(|entry| !matches!(entry.file_name().to_str(), Some(".git" | "target"))) {
            bail!("`{}` holds files and no checker; give an empty folder with `--out`", out.display());
        }
        return Ok(Vec::new());
    };

    let mut unchanged = Vec::new();
    for line in list.lines() {
        let entry = line.split_once("  ").filter(|(_, path)| normal(path).as_deref() == Some(path));
        let (hash, path) = entry.with_context(|| {
            format!("`{LIST}` in `{}` is not a checker's; give an empty folder with `--out`", out.display())
        })?;
        if fs::read(out.join(path)).is_ok_and(|bytes| format::hash(&bytes) == hash) {
            unchanged.push(path.to_owned());
        }
    }
    Ok(unchanged)
}
