//! Builds the labs with coverage counters, and reads the counters with the program `coverage`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use crate::explainer::{Scope, build_command};
use crate::file::relative_path;
use host::counters;
use host::shell::cargo::{self, Diagnostics};
use host::shell::{ExitCode, Problem};

/// The folder of the profiles.
pub const FOLDER: &str = "target/lab-coverage";
/// The factor for time limits, since instrumented labs are not optimized.
pub const SLOWER: u32 = 20;

/// A region of a lab's source.
#[derive(Debug)]
pub struct Region {
    /// The index of the pair of profiles.
    pub pair: usize,
    /// The number of times that it ran.
    pub count: u64,
    /// Its lines.
    pub lines: std::ops::RangeInclusive<usize>,
    /// The path, relative to the workspace.
    pub file: String,
}

/// Returns the problem for an error of the system while doing something.
pub fn internal(what: &str) -> impl Fn(io::Error) -> Problem {
    move |error| (ExitCode::Internal, format!("cannot {what}: {error}"))
}

/// Builds an instrumented target, such as `("test", "part3")`. Returns its program and the folder of its package.
pub fn build(root: &Path, target: (&str, &str), scope: Scope<'_>) -> Result<(PathBuf, PathBuf), Problem> {
    let mut cargo = build_command(root, target, scope, counters::arguments);
    cargo.env("RUSTC_WRAPPER", reader(root)?).envs(counters::wrapper_variables());
    cargo::build(&mut cargo, target.1, Diagnostics::Hidden)
}

/// Builds the reader of coverage data, and returns its program.
pub fn reader(root: &Path) -> Result<PathBuf, Problem> {
    let mut cargo = cargo::command(root);
    Ok(cargo::build(cargo.args(["build", "--package", "coverage"]), "coverage", Diagnostics::Hidden)?.0)
}

/// Returns the regions of the labs' sources; `mode` and `profiles` are the reader's arguments.
pub fn read(
    root: &Path,
    reader: &Path,
    mode: &str,
    program: &Path,
    profiles: &[PathBuf],
) -> Result<Vec<Region>, Problem> {
    let output = Command::new(reader).arg(mode).arg(program).args(profiles).output();
    let output = output.map_err(internal("start the reader of coverage data"))?;
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr);
        return Err((ExitCode::Internal, format!("cannot read the coverage data: {why}")));
    }
    let canonical = host::os::files::canonical(root).map_err(internal("find the workspace"))?;
    let region = |line: &str| {
        let mut words = line.splitn(5, '\t');
        let (pair, count) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        let lines = words.next()?.parse().ok()?..=words.next()?.parse().ok()?;
        let path = Path::new(words.next()?);
        // Lab 4 includes the files of lab 3 through `..`.
        let file = relative_path(
            path.strip_prefix(&canonical).or_else(|_| path.strip_prefix(root)).ok()?.to_str()?,
        )?;
        file.starts_with("labs/").then_some(Region { pair, count, lines, file })
    };
    let mut regions: Vec<Region> =
        String::from_utf8_lossy(&output.stdout).lines().filter_map(region).collect();
    add_matches(&mut regions, root);
    Ok(regions)
}

/// Adds a region for each `match` that has no count although an arm ran: with guards, rustc may count it in a block that never runs.
fn add_matches(regions: &mut Vec<Region>, root: &Path) {
    let mut files: BTreeMap<(&str, usize), Vec<&Region>> = BTreeMap::new();
    regions.iter().for_each(|region| files.entry((&region.file, region.pair)).or_default().push(region));
    let mut added = Vec::new();
    for ((file, pair), regions) in files {
        let source = crate::code::source(root, file).unwrap_or_default();
        let source: Vec<&str> = source.lines().collect();
        let indent = |line: &str| line.len() - line.trim_start().len();
        let of_match = |first: usize| {
            let head = source.get(first.checked_sub(1)?)?.split("//").next()?.trim_end();
            if !head.ends_with('{') || !head.split_whitespace().any(|word| word == "match") {
                return None;
            }
            let arms =
                source[first..].iter().take_while(|line| line.is_empty() || indent(line) > indent(head));
            let arms = first + 1..=first + arms.count();
            let ran = regions.iter().filter(|region| region.count > 0 && arms.contains(region.lines.start()));
            let count = ran.min_by_key(|region| region.lines.start())?.count;
            Some(Region { pair, count, lines: first..=first, file: file.to_owned() })
        };
        added.extend(regions.iter().filter(|it| it.count == 0).filter_map(|it| of_match(*it.lines.start())));
    }
    regions.extend(added);
}

/// A folder for the profiles of this process, which is removed with this value.
#[derive(Debug)]
pub struct Scratch(pub PathBuf);

impl Scratch {
    /// Creates it inside another folder.
    pub fn within(folder: &Path) -> Result<Self, Problem> {
        let scratch = Self(folder.join(std::process::id().to_string()));
        let _not_there = fs::remove_dir_all(&scratch.0);
        fs::create_dir_all(&scratch.0).map_err(internal("create a folder for the coverage data"))?;
        Ok(scratch)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _left_over = fs::remove_dir_all(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_match_has_run_if_one_of_its_arms_has() {
        let dir = tempfile::tempdir().unwrap();
        let text = "match a {\n    A if b => c(),\n    _ => d(),\n}\nmatch e {\n    _ => f(),\n}\ng();\n";
        fs::write(dir.path().join("a.rs"), text).unwrap();
        let region = |(line, count)| Region { pair: 0, count, lines: line..=line, file: "a.rs".to_owned() };
        let mut regions = Vec::from([(1, 0), (2, 0), (3, 7), (5, 0), (6, 0), (8, 9)].map(region));
        add_matches(&mut regions, dir.path());
        let added: Vec<_> = regions[6..].iter().map(|region| (region.lines.clone(), region.count)).collect();
        assert_eq!(added, [(1..=1, 7)]);
    }
}
