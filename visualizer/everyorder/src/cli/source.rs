//! The place from which a new project takes `everyorder`.

use std::path::Path;
use std::{env, fs};

use serde_json::Value;

use crate::notices::PACKAGE_PREFIX;

/// The parts of a manifest that name a source.
pub(super) struct Source {
    /// The keys of the dependency.
    pub(super) keys: String,
    /// A `[patch]` table if the source is a package, or nothing.
    pub(super) patch: String,
}

impl Source {
    pub(super) fn git(url: &str, rev: Option<&str>) -> Self {
        let rev = rev.map(|rev| format!(", rev = {}", string(rev))).unwrap_or_default();
        Self { keys: format!("git = {}{rev}", string(url)), patch: String::new() }
    }

    /// A checkout, the crate's folder in one, or its unpacked package.
    pub(super) fn path(given: &Path) -> Result<Self, String> {
        let is_crate = |dir: &Path| {
            fs::read_to_string(dir.join("Cargo.toml"))
                .is_ok_and(|text| text.contains("\nname = \"everyorder\""))
        };
        let folder =
            [given.join("visualizer/everyorder"), given.to_owned()].into_iter().find(|dir| is_crate(dir));
        let folder = folder.and_then(|dir| portable::os::files::canonical(&dir).ok()).ok_or_else(|| {
            format!(
                "`{}` does not contain everyorder; name its source with `--git URL` or `--path DIR`",
                given.display()
            )
        })?;
        let mut patch = String::new();
        if folder.join("Cargo.toml.orig").is_file() {
            patch.push_str("\n# These packages are not published.\n[patch.crates-io]\n");
            for name in inner_packages(&folder)? {
                let package = folder.with_file_name(format!("{name}-{}", env!("CARGO_PKG_VERSION")));
                if !package.is_dir() {
                    return Err(format!(
                        "`{}` is missing; unpack all packages into one folder",
                        package.display()
                    ));
                }
                patch.push_str(&format!("{name}.path = {}\n", string(&package.to_string_lossy())));
            }
        }
        Ok(Self { keys: format!("path = {}", string(&folder.to_string_lossy())), patch })
    }

    /// The source from which this program was installed.
    pub(super) fn of_this_program() -> Result<Self, String> {
        Self::installed_from_git().map_or_else(|| Self::path(Path::new(env!("CARGO_MANIFEST_DIR"))), Ok)
    }

    /// Reads the entry `"everyorder VERSION (git+URL?QUERY#COMMIT)"`, which `cargo install` writes above its `bin` folder.
    fn installed_from_git() -> Option<Self> {
        let list =
            fs::read_to_string(env::current_exe().ok()?.parent()?.with_file_name(".crates.toml")).ok()?;
        let entry = list.lines().find(|line| line.starts_with("\"everyorder "))?;
        let (url, commit) = entry.split_once(" (git+")?.1.rsplit_once(")\"")?.0.rsplit_once('#')?;
        Some(Self::git(url.split('?').next()?, Some(commit)))
    }
}

/// Returns the packages of this project that an unpacked `everyorder` depends on, according to its lock file.
fn inner_packages(folder: &Path) -> Result<Vec<String>, String> {
    let path = folder.join("Cargo.lock");
    let lock =
        portable::read_text(&path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))?;

    let names = lock.lines().filter_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
    Ok(names.filter(|name| name.starts_with(PACKAGE_PREFIX)).map(str::to_owned).collect())
}

/// Quotes a text for TOML, which accepts JSON's escapes.
fn string(text: &str) -> String {
    Value::from(text).to_string()
}
