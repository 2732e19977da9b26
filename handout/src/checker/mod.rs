//! Makes the public checker: `everyorder` and the crates that it needs, as a workspace without the course.

mod crates;
mod folder;
mod manual;
#[cfg(test)]
mod tests;
mod wording;

use std::path::Path;

use anyhow::{Context, Result, ensure};
use cargo_metadata::semver::Version;

use crate::check::leaks;
use crate::console::{count, note, say};
use crate::markers::{self, Applied};
use crate::tree::Tree;
use crate::{generate, lock, manifest, unit_tests};
use crates::Crates;

/// The files at the root that are taken from the repository.
const ROOT: [&str; 8] = [
    ".cargo/config.toml",
    ".gitattributes",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE",
    "clippy.toml",
    "rust-toolchain.toml",
    "rustfmt.toml",
];

const VIEWER: &str = "visualizer/Cargo.toml";

/// The settings of cargo.
const CONFIG: &str = ".cargo/config.toml";

/// The version and the registry with which the crates will be published.
#[derive(Clone, Copy)]
struct Release<'a> {
    version: &'a Version,
    /// A private registry, by its name in cargo's configuration.
    registry: Option<&'a str>,
}

/// Writes the checker of a repository to a folder; false, with nothing written, if it would leak a secret.
pub(crate) fn run(root: &Path, out: &Path, version: Option<Version>, registry: Option<&str>) -> Result<bool> {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || "-_".contains(c));
    ensure!(registry.is_none_or(is_name), "`--registry` takes a name from cargo's configuration, not a URL");
    let registry = registry.filter(|name| *name != "crates-io");

    let root = root.canonicalize().with_context(|| format!("no `{}`", root.display()))?;
    let source = generate::read_source(&root)?;
    let version = version.map_or_else(|| version_of(source.text("handout/VERSION")?.trim()), Ok)?;
    let tree = build(&source, Release { version: &version, registry })?;

    let found = leaks::find(&tree, &source, &manual::released_lines(&tree), &root.to_string_lossy());
    if !found.is_empty() {
        note(format!("error: the checker would leak, so nothing was written:\n{}", found.join("\n")));
        return Ok(false);
    }

    folder::write(&tree, out)?;
    say(format!("everyorder {version} in {}", out.display()));
    say(format!(
        "  {}, {}; no leak was found",
        count(manifest::packages(&tree)?.len(), "crate"),
        count(tree.0.len(), "file")
    ));
    Ok(true)
}

/// Returns the version of the crates for that of the handout.
fn version_of(handout: &str) -> Result<Version> {
    Version::parse(handout).or_else(|_| Version::parse(&format!("{handout}.0"))).ok().with_context(|| {
        format!(
            "`{handout}` in `handout/VERSION` is not like `2026.7`; give a version with `--crate-version`"
        )
    })
}

fn build(source: &Tree, release: Release<'_>) -> Result<Tree> {
    let source = &without_student_commands(source)?;
    let crates = Crates::read(source)?;
    let mut tree = Tree::default();
    for (path, file) in &source.0 {
        if ROOT.contains(&path.as_str()) || crates.ships(path) {
            tree.0.insert(path.clone(), file.clone());
        }
    }
    manual::add(&mut tree, source, &crates)?;

    for path in Vec::from_iter(tree.0.keys().cloned()) {
        apply_markers(&mut tree, &path)?;
    }
    unit_tests::remove(&mut tree)?;
    manual::remove_dead_links(&mut tree, source)?;

    manifest::edit(&mut tree)?;
    crates.make_public(&mut tree, release.version)?;
    lock::trim(&mut tree)?;
    if let Some(registry) = release.registry {
        crates.name_registry(&mut tree, registry)?;
    }

    // The aliases start the course's programs.
    let mut config = manifest::parse(&tree, CONFIG)?;
    config.remove("alias");
    tree.add_text(CONFIG, config.to_string().trim_start());
    tree.add_text(".gitignore", "/target\n");
    Ok(tree)
}

/// Returns the repository without the viewer's commands for students, such as `submit`.
fn without_student_commands(source: &Tree) -> Result<Tree> {
    let mut tree = source.clone();
    tree.0.retain(|path, _| !path.starts_with("handout/student/src/"));

    for path in ["visualizer/src/lib.rs", "visualizer/src/command.rs", "visualizer/src/stored.rs"] {
        let mut lines = source.text(path)?.split_inclusive('\n');
        let mut text = String::new();
        while let Some(line) = lines.next() {
            // Each item behind the feature has one line.
            if line.trim() == r#"#[cfg(feature = "student")]"# {
                lines.next();
            } else {
                text.push_str(line);
            }
        }
        tree.add_text(path, text);
    }

    let mut viewer = manifest::parse(source, VIEWER)?;
    viewer.remove("features");
    let dependencies = viewer["dependencies"].as_table_mut().context("the viewer has no dependencies")?;
    dependencies.retain(|_, dependency| dependency.get("optional").is_none());
    tree.add_text(VIEWER, viewer.to_string());
    Ok(tree)
}

/// Leaves of a file what a handout would have.
fn apply_markers(tree: &mut Tree, path: &str) -> Result<()> {
    let Ok(text) = tree.text(path) else { return Ok(()) };
    match markers::apply(path, text)? {
        Applied::Unmarked => {}
        Applied::Skeleton(skeleton) => tree.add_text(path, skeleton.text),
        Applied::Gone { .. } => drop(tree.0.remove(path)),
    }
    Ok(())
}
