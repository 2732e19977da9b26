//! Names the cargo target that can run the events of a trace, and the packages of the labs.

use std::fs;
use std::path::Path;

use tools::{ExitCode, Problem};
use trace::TraceFile;
use trace::file::TestOrigin;

/// The kind and the name of the cargo target that saved a trace.
pub fn target(trace: &TraceFile) -> Result<(&'static str, String), Problem> {
    let (kind, name) = match trace.test() {
        Some(test) if TestOrigin::is_own(&test.suite) => ("example", test.suite),
        Some(test) => ("test", test.suite),
        None => ("bin", format!("{}-driver", trace.origin.lab)),
    };
    // Cargo would expand a pattern.
    if !name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_')) {
        return Err((ExitCode::BadFile, format!("`{name}` is not the name of a suite")));
    }
    Ok((kind, name))
}

/// The names of the packages at most `depth` folders below one.
pub fn packages(folder: &Path, depth: usize) -> Vec<String> {
    let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
    let name = manifest.lines().find_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
    let below = fs::read_dir(folder).into_iter().flatten().flatten().filter(|_| depth > 0);
    below.flat_map(|entry| packages(&entry.path(), depth - 1)).chain(name.map(str::to_owned)).collect()
}
