//! The place from which a new project takes `everyorder`.

use std::path::Path;
use std::{env, fs};

use serde_json::Value;

/// The prefix of the inner packages' names.
pub(super) const PACKAGE_PREFIX: &str = "everyorder-";

/// The indexes by which cargo records crates.io, also if a mirror replaces it.
const CRATES_IO: [&str; 2] =
    ["https://github.com/rust-lang/crates.io-index", "sparse+https://index.crates.io/"];

/// The parts of a manifest that name a source.
pub(super) struct Source {
    /// The keys of the dependency.
    pub(super) keys: String,
    /// A `[patch]` table if the source is a package, or nothing.
    pub(super) patch: String,
}

impl Source {
    /// A git repository.
    pub(super) fn git(url: &str, rev: Option<&str>) -> Self {
        let rev = rev.map(|rev| format!(", rev = {}", string(rev))).unwrap_or_default();
        Self { keys: format!("git = {}{rev}", string(url)), patch: String::new() }
    }

    /// A registry, by its name in cargo's configuration.
    pub(super) fn registry(name: &str) -> Result<Self, String> {
        if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || c == '-' || c == '_') {
            return Err(format!(
                "`{name}` is not the name of a registry; give `crates-io`, or a name from cargo's configuration"
            ));
        }

        let key = if name == "crates-io" { String::new() } else { format!(", registry = {}", string(name)) };
        Ok(Self::published(&key))
    }

    /// The registry that this further key names, or crates.io without one.
    fn published(key: &str) -> Self {
        Self { keys: format!("version = \"{}\"{key}", env!("CARGO_PKG_VERSION")), patch: String::new() }
    }

    /// A checkout of the project, the crate's folder in one, or its unpacked package.
    pub(super) fn path(given: &Path) -> Result<Self, String> {
        let folders = [given.join("visualizer/everyorder"), given.to_owned()];
        let folder = folders.into_iter().find(|dir| has_everyorder(dir));
        let folder = folder.and_then(|dir| host::os::files::canonical(&dir).ok()).ok_or_else(|| {
            format!(
                "`{}` does not contain everyorder; name its source with `--git URL`, `--path DIR` or `--registry NAME`",
                given.display()
            )
        })?;

        let is_package = folder.join("Cargo.toml.orig").is_file();
        Ok(Self {
            keys: format!("path = {}", string(&folder.to_string_lossy())),
            patch: if is_package { patch(&folder)? } else { String::new() },
        })
    }

    /// The source from which this program was installed.
    pub(super) fn of_this_program() -> Result<Self, String> {
        Self::installed().map_or_else(|| Self::path(Path::new(env!("CARGO_MANIFEST_DIR"))), Ok)
    }

    /// Reads the entry `"everyorder VERSION (KIND+URL)"`, which `cargo install` writes above its `bin` folder.
    fn installed() -> Option<Self> {
        let list =
            fs::read_to_string(env::current_exe().ok()?.parent()?.with_file_name(".crates.toml")).ok()?;
        let entry = list.lines().find(|line| line.starts_with("\"everyorder "))?;
        let origin = entry.split_once(" (")?.1.rsplit_once(")\"")?.0;

        let index = match origin.split_once('+')? {
            ("git", place) => {
                let (url, commit) = place.rsplit_once('#')?;
                return Some(Self::git(url.split('?').next()?, Some(commit)));
            }
            ("registry", index) => index,
            ("sparse", _) => origin,
            _ => return None,
        };

        let is_default = CRATES_IO.contains(&index);
        let key = if is_default { String::new() } else { format!(", registry-index = {}", string(index)) };
        Some(Self::published(&key))
    }
}

fn has_everyorder(folder: &Path) -> bool {
    fs::read_to_string(folder.join("Cargo.toml")).is_ok_and(|text| text.contains("\nname = \"everyorder\""))
}

/// Returns the table that leads cargo to the inner packages in the lock file of an unpacked `everyorder`.
fn patch(folder: &Path) -> Result<String, String> {
    let path = folder.join("Cargo.lock");
    let lock =
        host::read_text(&path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))?;

    let mut patch = "\n# These packages are not published.\n[patch.crates-io]\n".to_owned();
    for entry in lock.split("[[package]]") {
        let field = |key: &str| entry.lines().find_map(|line| line.strip_prefix(key)?.split('"').nth(1));
        let name = field("name = ").filter(|name| name.starts_with(PACKAGE_PREFIX));
        let Some((name, version)) = name.zip(field("version = ")) else { continue };

        let package = folder.with_file_name(format!("{name}-{version}"));
        if !package.is_dir() {
            return Err(format!("`{}` is missing; unpack all packages into one folder", package.display()));
        }
        patch.push_str(&format!("{name}.path = {}\n", string(&package.to_string_lossy())));
    }
    Ok(patch)
}

/// Quotes a text for TOML, which accepts JSON's escapes.
fn string(text: &str) -> String {
    Value::from(text).to_string()
}
