//! Dependencies that lie in a copy of the handout, in its folder `vendor`, for students without a network.

use std::fs;
use std::path::{Path, PathBuf};

/// The folder with the sources of the dependencies.
pub(crate) const FOLDER: &str = "vendor";

/// The settings in which cargo finds them.
pub(crate) const SETTINGS: &str = ".cargo/config.toml";

/// The line that begins what vendoring adds to cargo's settings.
pub const VENDORED: &str = "\n# The dependencies are in `vendor`: nothing is downloaded.\n";

/// Returns a file as it was before dependencies were vendored: only cargo's settings are longer afterwards.
pub fn without_vendored<'a>(path: &str, bytes: &'a [u8]) -> &'a [u8] {
    let text = std::str::from_utf8(bytes).ok().filter(|_| path == SETTINGS);
    text.and_then(|text| text.split_once(VENDORED)).map_or(bytes, |(before, _)| before.as_bytes())
}

/// Returns what vendoring has added to cargo's settings in a folder.
pub(crate) fn added_settings(folder: &Path) -> Option<String> {
    let text = portable::read_text(folder.join(SETTINGS)).ok()?;
    text.split_once(VENDORED).map(|(_, settings)| settings.to_owned())
}

/// Returns the dependencies that a handout brings along: the folder, and the settings for cargo.
pub(crate) fn brought_along(handout: &Path) -> Option<(PathBuf, String)> {
    let folder = handout.join(FOLDER);
    let settings = added_settings(handout)?;
    folder.is_dir().then_some((folder, settings))
}

/// Returns whether a copy has its dependencies in it.
pub fn is_vendored(copy: &Path) -> bool {
    copy.join(FOLDER).is_dir()
}

/// Returns whether the folder `vendor` of a copy has everything that a lock file names.
pub fn vendor_serves(copy: &Path, lock: &str) -> bool {
    let word = |block: &str, key: &str| {
        let line = block.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = \""));
        line.map(|line| line.trim_end_matches('"').to_owned())
    };
    lock.split("[[package]]").skip(1).filter(|block| word(block, "source").is_some()).all(|block| {
        let (Some(name), Some(version)) = (word(block, "name"), word(block, "version")) else { return false };
        let sums = copy.join(FOLDER).join(format!("{name}-{version}")).join(".cargo-checksum.json");
        let known = fs::read_to_string(sums).ok().and_then(|sums| serde_json::from_str(&sums).ok());
        let known: Option<serde_json::Value> = known;
        known.is_some_and(|known| known["package"].as_str() == word(block, "checksum").as_deref())
    })
}
