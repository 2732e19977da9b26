//! The arrows between the crates, and the paths and package names that sources and settings spell out.

use std::collections::BTreeSet;
use std::fs;

use cargo_metadata::DependencyKind;

use super::{all, packages, root};

/// The top-level folders, from the bottom up, as `ARCHITECTURE.md` has them.
const FOLDERS: [&str; 6] = ["framework", "search", "visualizer", "handout", "labs", "tests"];

/// Paths that are examples, that lie in a lab's folder, or that only older handouts have.
const ELSEWHERE: [&str; 7] = [
    "docs/part1.md",
    "docs/part3.md",
    "docs/pingpong.md",
    "docs/properties.md",
    "tests/name.rs",
    "tests/page.rs",
    "tests/support/src/effort.rs",
];

#[test]
fn dependencies_point_down_and_published_crates_need_no_other() {
    let packages = packages();
    let level = |name: &str| {
        let package = packages.iter().find(|package| package.name == name)?;
        FOLDERS.iter().position(|folder| package.manifest_path.starts_with(root().join(folder)))
    };

    for package in &packages {
        let is_published = package.publish.is_none();
        assert_eq!(is_published, package.name.starts_with("everyorder"), "{}", package.name);

        if package.manifest_path.ends_with("tests/Cargo.toml") {
            continue;
        }
        let ours = package.dependencies.iter().filter(|used| used.path.is_some());
        for used in ours.filter(|used| used.kind != DependencyKind::Development) {
            let arrow = format!("{} depends on {}", package.name, used.name);
            assert!(level(&used.name) <= level(&package.name), "{arrow}");
            assert!(!is_published || used.name.starts_with("everyorder"), "{arrow}");
        }
    }
}

#[test]
fn the_paths_in_sources_exist() {
    let mut missing = BTreeSet::new();
    for (source, text) in all(".rs") {
        let source = source.strip_prefix(root()).unwrap();
        let has = |names: [&str; 2]| source.iter().any(|part| names.iter().any(|name| part == *name));
        let is_test = has(["fixture", "tests.rs"]) || source.iter().skip(1).any(|part| part == "tests");
        if !has(["src", "course"]) || is_test {
            continue;
        }

        let code = text.split("#[cfg(test)]\nmod ").next().unwrap();
        for rest in code.split(['"', '`']).skip(1) {
            let path = rest.split(|c: char| !c.is_alphanumeric() && !"./_-".contains(c)).next().unwrap();
            let top = path.split_once('/').map_or("", |(top, _)| top);
            // In these two, a path without an ending is a prefix or a pattern.
            let is_file = path.contains('.') && matches!(top, "docs" | "tests");
            let is_checked = is_file || matches!(top, "framework" | "search" | "visualizer" | "handout");
            if is_checked && !ELSEWHERE.contains(&path) && !root().join(path).exists() {
                missing.insert(format!("{}: {path}", source.display()));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

/// Cargo ignores a profile for an unknown package, and the engine would be several times slower.
#[test]
fn profiles_name_packages() {
    let packages = packages();
    for file in
        ["handout/template/.cargo/config.toml", "visualizer/lab/src/launch.rs", "handout/scripts/first-build"]
    {
        let text = fs::read_to_string(root().join(file)).unwrap();
        let names = Vec::from_iter(
            text.split("profile.dev.package.").skip(1).filter_map(|rest| rest.split(['.', ']']).next()),
        );

        assert!(!names.is_empty(), "{file}");
        for name in names {
            assert!(packages.iter().any(|package| package.name == name), "{file} names `{name}`");
        }
    }
}
