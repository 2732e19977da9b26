//! Takes the tools' own tests out of a workspace, so that `cargo test` and an editor's check compile only those of the labs.

use anyhow::Result;
use proc_macro2::TokenStream;
use toml_edit::{DocumentMut, Item, Table, TableLike, table, value};

use crate::manifest;
use crate::tree::Tree;

/// A source file, divided.
#[derive(Debug)]
pub(crate) struct Split {
    /// The text without the items that only tests compile.
    pub(crate) code: String,
    /// The modules among those items that have files of their own.
    modules: Vec<String>,
}

/// Returns whether a path is a source of a library or a program outside the labs.
pub(crate) fn is_source_of_tool(path: &str) -> bool {
    is_in_tool(path) && path.ends_with(".rs")
}

fn is_in_tool(path: &str) -> bool {
    !path.starts_with("labs/") && path.contains("/src/")
}

/// Removes the tests, snapshots and development dependencies of all packages but the labs; returns the files that are gone.
pub(crate) fn remove(tree: &mut Tree) -> Result<Vec<String>> {
    let sources: Vec<String> = tree.0.keys().filter(|path| is_source_of_tool(path)).cloned().collect();
    let mut modules = Vec::new();
    for path in sources {
        let Ok(text) = tree.text(&path) else { continue };
        let split = split(text);
        modules.extend(split.modules.iter().map(|name| format!("{}/{name}", folder_of_modules(&path))));
        if split.code != text {
            tree.add_text(&path, split.code);
        }
    }

    for package in manifest::packages(tree)?.iter().filter(|package| !package.starts_with("labs/")) {
        edit_manifest(tree, package)?;
    }

    let is_of_tests = |path: &str| {
        let mut rests = modules.iter().filter_map(|module| path.strip_prefix(module));
        is_in_tool(path) && path.ends_with(".snap")
            || rests.any(|rest| rest == ".rs" || rest.starts_with('/'))
    };
    Ok(tree.0.extract_if(.., |path, _| is_of_tests(path)).map(|(path, _)| path).collect())
}

fn folder_of_modules(source: &str) -> &str {
    let roots = ["/mod.rs", "/lib.rs", "/main.rs", ".rs"];
    roots.iter().find_map(|ending| source.strip_suffix(ending)).unwrap_or(source)
}

/// Divides a file at the top-level items under `#[cfg(test)]`. It relies on rustfmt's layout, since parsing all tools takes seconds.
pub(crate) fn split(text: &str) -> Split {
    let mut kept: Vec<&str> = Vec::new();
    let mut modules = Vec::new();
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let mut rest = &lines[..];

    while let Some(line) = rest.first() {
        let Some(item) = item_of_tests(rest) else {
            let attribute = line.trim();
            if !(attribute.starts_with("#[cfg_attr(test, ") && attribute.ends_with(")]")) {
                kept.push(line);
            }
            rest = &rest[1..];
            continue;
        };
        rest = &rest[item.len()..];

        let declared = item.last().and_then(|line| line.trim_end().strip_suffix(';')?.split_once("mod "));
        modules.extend(declared.map(|(_, name)| name.to_owned()));

        // Its comments and attributes go with it, and so does one of the blank lines around it.
        let is_comment = |line: &str| line.starts_with("//") && !line.starts_with("//!");
        while kept.pop_if(|line| is_comment(line) || line.starts_with("#[")).is_some() {}
        if rest.first().is_none_or(|line| *line == "\n") {
            kept.pop_if(|line| *line == "\n");
        }
    }
    Split { code: kept.concat(), modules }
}

/// Returns the lines of the item that begins here, if only tests compile it.
fn item_of_tests<'a>(lines: &'a [&'a str]) -> Option<&'a [&'a str]> {
    if lines.first() != Some(&"#[cfg(test)]\n") {
        return None;
    }

    let may_end = |line: &str| !line.starts_with([' ', '/']) && line.trim_end().ends_with([';', '}']);
    let mut candidates = (0..lines.len()).filter(|last| may_end(lines[*last])).map(|last| &lines[..=last]);
    // A line of a string may look like the end, but leaves the string open.
    candidates.find(|item| item.concat().parse::<TokenStream>().is_ok())
}

fn edit_manifest(tree: &mut Tree, package: &str) -> Result<()> {
    let path = format!("{package}/Cargo.toml");
    let mut manifest = manifest::parse(tree, &path)?;

    // `--all-targets` would compile a target once more for either of these.
    let untest = |target: &mut Table| target.extend([("test", value(false)), ("bench", value(false))]);
    if tree.0.contains_key(&format!("{package}/src/lib.rs"))
        && let Some(library) = manifest.entry("lib").or_insert(table()).as_table_mut()
    {
        untest(library);
        library["doctest"] = value(false);
    }
    if let Some(programs) = manifest.get_mut("bin").and_then(Item::as_array_of_tables_mut) {
        programs.iter_mut().for_each(untest);
    }

    // Examples may need some; `manifest::edit` removes the others.
    let examples = format!("{package}/examples/");
    if !tree.0.keys().any(|path| path.starts_with(&examples)) {
        remove_dev_dependencies(&mut manifest);
    }

    tree.add_text(&path, manifest.to_string());
    Ok(())
}

fn remove_dev_dependencies(manifest: &mut DocumentMut) {
    manifest.remove("dev-dependencies");

    let platforms = manifest.get_mut("target").and_then(Item::as_table_like_mut);
    for (_, platform) in platforms.into_iter().flat_map(TableLike::iter_mut) {
        if let Some(platform) = platform.as_table_like_mut() {
            platform.remove("dev-dependencies");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::generate;

    #[test]
    fn items_of_tests_go_with_their_comments_and_attributes() {
        let text = "//! A.\n\nmod a;\n#[cfg(test)]\npub(crate) mod sample;\n\n\
                    /// For tests.\n#[derive(Debug)]\n#[cfg(test)]\nstruct Inside;\n\n\
                    #[cfg_attr(test, derive(Schema))]\nstruct Kept;\n\n\
                    #[cfg(test)]\n#[cfg(unix)]\nmod tests {\n    const TEXT: &str = \"\n}\n\";\n}\n";
        let split = split(text);
        assert_eq!(split.code, "//! A.\n\nmod a;\n\nstruct Kept;\n");
        assert_eq!(split.modules, ["sample"]);
    }

    #[test]
    fn the_files_of_tests_go_and_those_of_labs_stay() {
        let mut tree = Tree::default();
        tree.add_text("Cargo.toml", "[workspace]\nmembers = [\"tool\", \"labs/a\"]\n");
        let manifest =
            "[package]\n[[bin]]\n[dev-dependencies]\na = \"1\"\n[target.b.dev-dependencies]\nc = \"1\"\n";
        for package in ["tool", "labs/a"] {
            tree.add_text(&format!("{package}/Cargo.toml"), manifest);
            for file in ["lib.rs", "b.rs"] {
                tree.add_text(&format!("{package}/src/{file}"), "#[cfg(test)]\nmod tests;\n");
            }
            for file in ["tests.rs", "b/tests/mod.rs", "b/testsuite.rs", "snapshots/a.snap"] {
                tree.add_text(&format!("{package}/src/{file}"), "");
            }
        }

        let gone = remove(&mut tree).unwrap();
        assert_eq!(gone, ["tool/src/b/tests/mod.rs", "tool/src/snapshots/a.snap", "tool/src/tests.rs"]);
        assert_eq!(tree.text("labs/a/Cargo.toml").unwrap(), manifest);
        assert_eq!(tree.text("labs/a/src/lib.rs").unwrap(), "#[cfg(test)]\nmod tests;\n");
        insta::assert_snapshot!(tree.text("tool/Cargo.toml").unwrap(), @"
        [package]
        [[bin]]
        test = false
        bench = false

        [lib]
        test = false
        bench = false
        doctest = false
        ");
    }

    #[test]
    fn only_the_labs_of_a_handout_have_tests() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let handout = generate::build(root, &format::Selection::default()).unwrap().tree;

        let has_test = |path: &&String| {
            let text = handout.text(path).unwrap_or_default();
            path.ends_with(".snap")
                || path.ends_with(".rs") && text.lines().any(|line| line.trim() == "#[test]")
        };
        let (of_labs, of_tools): (Vec<_>, Vec<_>) =
            handout.0.keys().filter(has_test).partition(|path| path.starts_with("labs/"));
        assert!(!of_labs.is_empty());
        assert!(of_tools.is_empty(), "{of_tools:#?}");
    }
}
