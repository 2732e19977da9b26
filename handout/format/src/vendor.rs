//! Dependencies that lie in a copy of the handout, in its folder `vendor`, for students without a network.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use host::output;

use crate::hash::hash;
use crate::paths::paths_below;

/// The folder with the sources of the dependencies.
pub(crate) const FOLDER: &str = "vendor";

/// The settings in which cargo finds them.
pub(crate) const SETTINGS: &str = ".cargo/config.toml";

/// The file in which cargo lists the hashes of a vendored crate.
const CHECKSUMS: &str = ".cargo-checksum.json";

/// The line that begins what vendoring adds to cargo's settings.
pub const VENDORED: &str = "\n# The dependencies are in `vendor`: nothing is downloaded.\n";

/// Returns a file as it was before dependencies were vendored: only cargo's settings are longer afterwards.
pub fn without_vendored<'a>(path: &str, bytes: &'a [u8]) -> &'a [u8] {
    let text = std::str::from_utf8(bytes).ok().filter(|_| path == SETTINGS);
    text.and_then(|text| text.split_once(VENDORED)).map_or(bytes, |(before, _)| before.as_bytes())
}

/// Returns what vendoring has added to cargo's settings in a folder.
pub(crate) fn added_settings(folder: &Path) -> Option<String> {
    let text = host::read_lossy(folder.join(SETTINGS)).ok()?;
    text.split_once(VENDORED).map(|(_, settings)| settings.to_owned())
}

/// Returns the dependencies that a handout brings along: the folder, and the settings for cargo.
pub(crate) fn brought_along(handout: &Path) -> Option<(PathBuf, String)> {
    let folder = handout.join(FOLDER);
    let settings = added_settings(handout)?;
    folder.is_dir().then_some((folder, settings))
}

/// Returns whether a copy has its dependencies in it.
pub(crate) fn is_vendored(copy: &Path) -> bool {
    copy.join(FOLDER).is_dir()
}

/// Returns whether the folder `vendor` of a copy has everything that a lock file names.
pub(crate) fn vendor_serves(copy: &Path, lock: &str) -> bool {
    let word = |block: &str, key: &str| {
        let line = block.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = \""));
        line.map(|line| line.trim_end_matches('"').to_owned())
    };
    lock.split("[[package]]").skip(1).filter(|block| word(block, "source").is_some()).all(|block| {
        let (Some(name), Some(version)) = (word(block, "name"), word(block, "version")) else { return false };
        let sums = copy.join(FOLDER).join(format!("{name}-{version}")).join(CHECKSUMS);
        let known = fs::read_to_string(sums).ok().and_then(|sums| serde_json::from_str(&sums).ok());
        let known: Option<serde_json::Value> = known;
        known.is_some_and(|known| known["package"].as_str() == word(block, "checksum").as_deref())
    })
}

/// Returns the files of a copy that have something which would be lost with its vendored dependencies: those in `vendor` that are not
/// as cargo wrote them, and cargo's settings if somebody has continued them.
///
/// # Errors
///
/// A file cannot be read.
pub fn edits_of_vendored(copy: &Path) -> io::Result<Vec<String>> {
    #[derive(Default, serde::Deserialize)]
    struct Checksums {
        files: BTreeMap<String, String>,
    }

    let vendor = copy.join(FOLDER);
    let mut edits = Vec::new();
    let mut checksums = BTreeMap::<String, Option<Checksums>>::new();
    for path in paths_below(&vendor, &|_| false)? {
        let (package, inside) = path.split_once('/').unwrap_or_default();
        let read = || serde_json::from_slice(&fs::read(vendor.join(package).join(CHECKSUMS)).ok()?).ok();
        let known = checksums.entry(package.to_owned()).or_insert_with(read).as_ref();
        let is_cargos = |bytes: &[u8]| {
            known.is_some_and(|known| inside == CHECKSUMS || known.files.get(inside) == Some(&hash(bytes)))
        };
        if !output::is_replaceable(&vendor.join(&path), is_cargos)? {
            edits.push(format!("{FOLDER}/{path}"));
        }
    }

    let is_cargos = |line: &str| {
        let starts =
            ["[source.", "replace-with = ", "directory = ", "git = ", "rev = ", "branch = ", "tag = "];
        line.is_empty() || starts.iter().any(|start| line.starts_with(start))
    };
    if added_settings(copy).is_some_and(|settings| !settings.lines().all(is_cargos)) {
        edits.push(SETTINGS.to_owned());
    }
    Ok(edits)
}
