//! Edits manifests, so that they name only what the handout has.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use anyhow::{Context, Result, bail};
use toml_edit::{DocumentMut, Item, Table};

use crate::tree::Tree;

/// The package folders of a workspace: those of its members that have a manifest in the tree.
pub(crate) fn packages(tree: &Tree) -> Result<Vec<String>> {
    let root = parse(tree, "Cargo.toml")?;
    Ok(members(&root)?
        .into_iter()
        .filter(|member| tree.0.contains_key(&format!("{member}/Cargo.toml")))
        .collect())
}

/// Reads the name of a suite as users type it: `3` is `part3`.
pub(crate) fn suite_name(text: &str) -> Result<String, Infallible> {
    Ok(if text.parse::<u32>().is_ok() { format!("part{text}") } else { text.to_owned() })
}

pub(crate) fn parse(tree: &Tree, path: &str) -> Result<DocumentMut> {
    tree.text(path)?.parse().with_context(|| format!("`{path}` is not a manifest"))
}

fn members(root: &DocumentMut) -> Result<Vec<String>> {
    let members =
        root.get("workspace").and_then(|workspace| workspace.get("members")).and_then(Item::as_array);
    let members = members.context("`Cargo.toml` has no `members` in its `[workspace]`")?;
    members
        .iter()
        .map(|member| {
            let member = member.as_str().context("a member in `Cargo.toml` is not a text")?;
            if member.contains('*') {
                bail!("the member `{member}` in `Cargo.toml` is a pattern; name each member");
            }
            Ok(member.to_owned())
        })
        .collect()
}

/// Removes from all manifests the members, targets and dependencies that the tree lacks, dependencies for tests that no file
/// uses any more, and the lint that warns of a `todo!`.
///
/// # Errors
///
/// A package that is handed out needs one that is not.
pub(crate) fn edit(tree: &mut Tree) -> Result<()> {
    let mut root = parse(tree, "Cargo.toml")?;
    let packages = packages(tree)?;
    let all = members(&root)?;
    for list in ["members", "default-members"] {
        if let Some(members) = root["workspace"].get_mut(list).and_then(Item::as_array_mut) {
            members
                .retain(|member| member.as_str().is_some_and(|member| packages.iter().any(|p| p == member)));
        }
    }
    let missing: BTreeSet<String> = dependencies_with_paths(&root)
        .into_iter()
        .filter(|(_, path)| !tree.0.contains_key(&format!("{path}/Cargo.toml")))
        .map(|(name, _)| name)
        .collect();
    let mut needed = BTreeSet::new();
    for package in &packages {
        needed.extend(edit_package(tree, package, &packages, &missing)?);
    }
    if let Some(table) = root["workspace"].get_mut("dependencies").and_then(Item::as_table_like_mut) {
        let names: Vec<String> = table.iter().map(|(name, _)| name.to_owned()).collect();
        for name in names {
            if !needed.contains(&name) {
                table.remove(&name);
            }
        }
    }
    // A skeleton is full of `todo!`, and students need not document their fields: an editor that marks all that hides what is wrong,
    // and so do the warnings before each run of the tests.
    if let Some(lints) = root["workspace"].get_mut("lints") {
        for (tool, lint) in [("clippy", "todo"), ("rust", "missing_docs"), ("rust", "unreachable_pub")] {
            let lints = lints.get_mut(tool).and_then(Item::as_table_like_mut);
            lints.and_then(|lints| lints.remove(lint));
        }
    }
    // Untouched where nothing was left out: then the bytes are those of the repository.
    if packages.len() != all.len() || root.to_string() != tree.text("Cargo.toml")? {
        tree.add_text("Cargo.toml", root.to_string());
    }
    Ok(())
}

pub(crate) fn dependencies_with_paths(root: &DocumentMut) -> Vec<(String, String)> {
    let table = root["workspace"].get("dependencies").and_then(Item::as_table_like);
    let path = |item: &Item| Some(item.get("path")?.as_str()?.to_owned());
    table
        .into_iter()
        .flat_map(|table| table.iter())
        .filter_map(|(name, item)| Some((name.to_owned(), path(item)?)))
        .collect()
}

/// Returns the names and folders of a package's dependencies of one kind that lie in the workspace, on any platform. `shared` has
/// those of the root manifest.
pub(crate) fn local_dependencies(
    package: &str,
    manifest: &DocumentMut,
    kind: &str,
    shared: &BTreeMap<String, String>,
) -> Vec<(String, String)> {
    let platforms = manifest.get("target").into_iter().flat_map(entries).map(|(_, platform)| platform);
    let tables = platforms.chain([manifest.as_item()]).filter_map(|parent| parent.get(kind));
    let folder = |name: &str, item: &Item| match item.get("path").and_then(Item::as_str) {
        Some(path) => normal(&format!("{package}/{path}")),
        None => shared.get(name).cloned(),
    };
    tables.flat_map(entries).filter_map(|(name, item)| Some((name.to_owned(), folder(name, item)?))).collect()
}

/// Returns the folder and the name of the package that has a program.
pub(crate) fn package_of_program(tree: &Tree, program: &str) -> Result<Option<(String, String)>> {
    for folder in packages(tree)? {
        let manifest = parse(tree, &format!("{folder}/Cargo.toml"))?;
        let mut programs = manifest.get("bin").and_then(Item::as_array_of_tables).into_iter().flatten();
        if programs.any(|target| target.get("name").and_then(Item::as_str) == Some(program)) {
            let name = manifest["package"]["name"].as_str().unwrap_or(&folder).to_owned();
            return Ok(Some((folder, name)));
        }
    }
    Ok(None)
}

/// Edits the manifest of one package; returns the workspace's dependencies that it names.
fn edit_package(
    tree: &mut Tree,
    package: &str,
    packages: &[String],
    missing: &BTreeSet<String>,
) -> Result<BTreeSet<String>> {
    let path = format!("{package}/Cargo.toml");
    let mut manifest = parse(tree, &path)?;
    if let Some(source) = manifest.get("lib").and_then(|lib| lib.get("path")).and_then(Item::as_str)
        && let Some(source) = normal(&format!("{package}/{source}"))
        && !tree.0.contains_key(&source)
    {
        bail!("`{package}` is handed out and needs `{source}`, which is not; select its lab as well");
    }
    let mut sources: BTreeSet<String> = tree
        .0
        .keys()
        .filter(|file| file.ends_with(".rs") && owner(file, packages) == Some(package))
        .cloned()
        .collect();
    // The sources of a library may lie elsewhere.
    let elsewhere = library(package, &manifest).and_then(|root| Some(root.rsplit_once('/')?.0.to_owned()));
    if let Some(folder) = elsewhere {
        let inside = |file: &&String| file.ends_with(".rs") && file.starts_with(&format!("{folder}/"));
        sources.extend(tree.0.keys().filter(inside).cloned());
    }
    for (kind, folder) in
        [("test", "tests"), ("bench", "benches"), ("example", "examples"), ("bin", "src/bin")]
    {
        let Some(targets) = manifest.get_mut(kind).and_then(Item::as_array_of_tables_mut) else { continue };
        targets.retain(|target| {
            let source = target_source(package, target, folder);
            let there = source.as_ref().is_some_and(|source| tree.0.contains_key(source));
            if let Some(source) = source.filter(|_| there) {
                // A suite consists of `tests/part3.rs` and of `tests/part3/`, whichever has its `main`.
                let suite = source.trim_end_matches(".rs").trim_end_matches("/main");
                let belongs = |file: &&String| {
                    let rest = file.strip_prefix(suite).filter(|rest| rest.ends_with(".rs"));
                    rest.is_some_and(|rest| rest == ".rs" || rest.starts_with('/'))
                };
                sources.extend(tree.0.keys().filter(belongs).cloned());
                sources.insert(source);
            }
            there
        });
        if targets.is_empty() {
            manifest.remove(kind);
        }
    }
    let words = sources.iter().map(|source| tree.text(source)).collect::<Result<Vec<_>>>()?;
    let uses = |name: &str| {
        let name = name.replace('-', "_");
        words.iter().any(|text| has_word(text, &name))
    };
    // The name of a lab is also a word in texts: only code can need a package.
    let calls = |name: &str| {
        let path = format!("{}::", name.replace('-', "_"));
        let lines = words.iter().flat_map(|text| text.lines());
        lines.filter(|line| !line.trim_start().starts_with("//")).any(|line| line.contains(&path))
    };
    let mut needed = BTreeSet::new();
    for (kind, only_tests) in
        [("dependencies", false), ("build-dependencies", false), ("dev-dependencies", true)]
    {
        let Some(table) = manifest.get_mut(kind).and_then(Item::as_table_like_mut) else { continue };
        let names: Vec<String> = table.iter().map(|(name, _)| name.to_owned()).collect();
        for name in names {
            let unused = if missing.contains(&name) { !calls(&name) } else { !uses(&name) };
            if only_tests && unused {
                table.remove(&name);
            } else if missing.contains(&name) {
                bail!("`{package}` is handed out and needs `{name}`, which is not; select its lab as well");
            } else {
                needed.insert(name);
            }
        }
        if table.is_empty() {
            manifest.remove(kind);
        }
    }
    let platforms = manifest.get("target").into_iter().flat_map(entries);
    for (_, table) in platforms.flat_map(|(_, platform)| entries(platform)) {
        needed.extend(entries(table).map(|(name, _)| name.to_owned()));
    }
    let text = manifest.to_string();
    if text != tree.text(&path)? {
        tree.add_text(&path, text);
    }
    Ok(needed)
}

fn entries(table: &Item) -> impl Iterator<Item = (&str, &Item)> {
    table.as_table_like().into_iter().flat_map(|table| table.iter())
}

/// The package that a file belongs to: the one with the longest folder.
pub(crate) fn owner<'a>(file: &str, packages: &'a [String]) -> Option<&'a str> {
    let inside =
        |package: &&String| file.strip_prefix(package.as_str()).is_some_and(|rest| rest.starts_with('/'));
    packages.iter().filter(inside).max_by_key(|package| package.len()).map(String::as_str)
}

/// The source of a `[[test]]`, `[[example]]` and so on, from the root of the workspace.
fn target_source(package: &str, target: &Table, folder: &str) -> Option<String> {
    let path = match target.get("path").and_then(Item::as_str) {
        Some(path) => path.to_owned(),
        None => format!("{folder}/{}.rs", target.get("name")?.as_str()?),
    };
    normal(&format!("{package}/{path}"))
}

/// The root of a package's library from the root of the workspace, if the manifest names it.
pub(crate) fn library(package: &str, manifest: &DocumentMut) -> Option<String> {
    let path = manifest.get("lib")?.get("path")?.as_str()?;
    normal(&format!("{package}/{path}"))
}

/// A path without `.` and `..`; `None` if it leaves the root.
pub(crate) fn normal(path: &str) -> Option<String> {
    let mut pieces = Vec::new();
    for piece in path.split('/') {
        match piece {
            "" | "." => {}
            ".." => drop(pieces.pop()?),
            piece => pieces.push(piece),
        }
    }
    Some(pieces.join("/"))
}

fn has_word(text: &str, word: &str) -> bool {
    let part = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(word)
        .any(|(at, _)| !text[..at].ends_with(part) && !text[at + word.len()..].starts_with(part))
}

/// A suite: which test target of which package it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Suite {
    /// The name of the test target: `part3`.
    pub(crate) name: String,
    /// The package: `raft`.
    pub(crate) package: String,
    /// Its folder: `labs/raft`.
    pub(crate) folder: String,
    /// The source with its `main`: `tests/pingpong.rs` or `tests/part3/main.rs`.
    pub(crate) source: String,
    /// Whether it is graded only if it is named.
    pub(crate) is_optional: bool,
}

/// The suites of a workspace: test targets whose source lies in `tests/`, sorted by name.
pub(crate) fn suites(tree: &Tree) -> Result<Vec<Suite>> {
    let mut suites = Vec::new();
    for folder in packages(tree)? {
        let manifest = parse(tree, &format!("{folder}/Cargo.toml"))?;
        let package = manifest["package"]["name"].as_str().unwrap_or(&folder).to_owned();
        let Some(targets) = manifest.get("test").and_then(Item::as_array_of_tables) else { continue };
        let optional = ["metadata", "lab", "optional-suites"]
            .into_iter()
            .try_fold(&manifest["package"], |item, key| item.get(key))
            .and_then(Item::as_array);
        for target in targets {
            let Some(name) = target.get("name").and_then(Item::as_str) else { continue };
            let is_optional =
                optional.is_some_and(|all| all.iter().any(|suite| suite.as_str() == Some(name)));
            let Some(source) = target_source(&folder, target, "tests") else { continue };
            if source.starts_with("tests/") && folder.starts_with("labs/") {
                let (name, package, folder) = (name.to_owned(), package.clone(), folder.clone());
                suites.push(Suite { name, package, folder, source, is_optional });
            }
        }
    }
    suites.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(suites)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::labs::Labs;

    fn workspace() -> Tree {
        let mut tree = Tree::default();
        tree.add_text(
            "Cargo.toml",
            "[workspace]\nmembers = [\"framework\", \"labs/a\", \"labs/b\", \"handout\"]\n\n[workspace.dependencies]\n\
             framework = { path = \"framework\" }\na = { path = \"labs/a\" }\nb = { path = \"labs/b\" }\n# Of `handout` only\n\
             anyhow = \"1\"\nserde = \"1\"\ninsta = \"1\"\nproptest = \"1\"\n\n\
             [workspace.lints.rust]\nunsafe_code = \"forbid\"\nmissing_docs = \"warn\"\n\n\
             [workspace.lints.clippy]\ndbg_macro = \"warn\"\ntodo = \"warn\"\n",
        );
        tree.add_text("framework/Cargo.toml", "[package]\nname = \"framework\"\n[dependencies]\nserde.workspace = true\n[dev-dependencies]\nproptest.workspace = true\n[[bench]]\nname = \"fast\"\n");
        tree.add_text("framework/src/lib.rs", "//! No my_insta here, and no proptesting.");
        tree.add_text(
            "labs/a/Cargo.toml",
            "[package]\nname = \"a\"\n[dependencies]\nframework.workspace = true\n\n[dev-dependencies]\ninsta.workspace = true\n\n\
             [[test]]\nname = \"part1\"\npath = \"../../tests/part1.rs\"\n\n[[test]]\nname = \"part2\"\npath = \"../../tests/part2.rs\"\n",
        );
        tree.add_text("labs/a/src/lib.rs", "//! A.");
        tree.add_text("labs/b/Cargo.toml", "[package]\nname = \"b\"\n[dependencies]\na.workspace = true\n");
        tree.add_text("tests/part1.rs", "use insta::assert_snapshot;");
        tree
    }

    #[test]
    fn a_dependency_of_one_platform_stays() {
        let mut tree = workspace();
        let manifest =
            "[package]\nname = \"b\"\n[target.'cfg(unix)'.dependencies]\nanyhow.workspace = true\n";
        tree.add_text("labs/b/Cargo.toml", manifest);
        edit(&mut tree).unwrap();
        assert!(tree.text("Cargo.toml").unwrap().contains("anyhow = "));
    }

    #[test]
    fn manifests_name_only_what_the_tree_has() {
        let mut tree = workspace();
        tree.0.retain(|path, _| !path.starts_with("labs/b"));
        edit(&mut tree).unwrap();
        let manifests: String = ["Cargo.toml", "framework/Cargo.toml", "labs/a/Cargo.toml"]
            .map(|path| tree.text(path).unwrap())
            .join("---\n");
        insta::assert_snapshot!(manifests, @r#"
        [workspace]
        members = ["framework", "labs/a"]

        [workspace.dependencies]
        framework = { path = "framework" }
        serde = "1"
        insta = "1"

        [workspace.lints.rust]
        unsafe_code = "forbid"

        [workspace.lints.clippy]
        dbg_macro = "warn"
        ---
        [package]
        name = "framework"
        [dependencies]
        serde.workspace = true
        ---
        [package]
        name = "a"
        [dependencies]
        framework.workspace = true

        [dev-dependencies]
        insta.workspace = true

        [[test]]
        name = "part1"
        path = "../../tests/part1.rs"
        "#);
        let suites = suites(&tree).unwrap();
        assert_eq!(suites.len(), 1);
        assert_eq!((suites[0].package.as_str(), suites[0].source.as_str()), ("a", "tests/part1.rs"));
    }

    #[test]
    fn a_package_that_is_needed_must_be_there() {
        let mut tree = workspace();
        tree.0.retain(|path, _| !path.starts_with("labs/a"));
        let error = edit(&mut tree).unwrap_err().to_string();
        assert_eq!(error, "`labs/b` is handed out and needs `a`, which is not; select its lab as well");
    }

    #[test]
    fn a_lab_that_is_only_mentioned_is_not_needed() {
        let mut tree = workspace();
        tree.0.retain(|path, _| !path.starts_with("labs/b"));
        let manifest = "[package]\nname = \"framework\"\n[dev-dependencies]\nb.workspace = true\n";
        tree.add_text("framework/Cargo.toml", manifest);
        tree.add_text("framework/src/lib.rs", "//! As in b::B.\nconst TEXT: &str = \"b\";");
        edit(&mut tree).unwrap();
        assert_eq!(tree.text("framework/Cargo.toml").unwrap(), "[package]\nname = \"framework\"\n");

        let mut tree = workspace();
        tree.0.retain(|path, _| !path.starts_with("labs/b"));
        tree.add_text("framework/Cargo.toml", manifest);
        tree.add_text("framework/src/lib.rs", "//! B.\nuse b::B;");
        let error = edit(&mut tree).unwrap_err().to_string();
        assert_eq!(error, "`framework` is handed out and needs `b`, which is not; select its lab as well");
    }

    #[test]
    fn a_lab_brings_the_labs_it_builds_on() {
        let labs = |names: &[&str]| {
            let names = names.iter().map(|name| (*name).to_owned()).collect();
            Labs::read(&workspace())?
                .with_prerequisites(&names)
                .map(|labs| labs.into_iter().collect::<Vec<_>>().join(" "))
        };
        assert_eq!(labs(&["b"]).unwrap(), "a b");
        assert_eq!(labs(&["a"]).unwrap(), "a");
        assert_eq!(labs(&["c"]).unwrap_err().to_string(), "unknown lab `c`; known labs: a, b");
    }

    #[test]
    fn paths_are_made_normal() {
        assert_eq!(normal("labs/a/../../tests/./x.rs").as_deref(), Some("tests/x.rs"));
        assert_eq!(normal("labs/../../x"), None);
    }

    #[test]
    fn a_lab_needs_the_labs_whose_files_its_packages_compile() {
        let mut tree = workspace();
        let root = tree
            .text("Cargo.toml")
            .unwrap()
            .replace("\"labs/b\", \"handout\"", "\"labs/b\", \"labs/c\", \"labs/c/inner\"");
        tree.add_text("Cargo.toml", root);
        tree.add_text("labs/c/Cargo.toml", "[package]\nname = \"c\"\n");
        tree.add_text(
            "labs/c/inner/Cargo.toml",
            "[package]\nname = \"inner\"\n[lib]\npath = \"../../b/src/lib.rs\"\n",
        );
        let needed = |lab: &str| Labs::read(&tree)?.with_prerequisites(&BTreeSet::from([lab.to_owned()]));
        assert_eq!(needed("c").unwrap().into_iter().collect::<Vec<_>>(), ["a", "b", "c"]);
    }
}
