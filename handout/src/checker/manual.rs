//! The pages of the public checker: those of the manual that serve the library's users, and a few of its own.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};

use super::crates::{Crates, PREFIX};
use super::wording::{self, is_marker_of_instructors};
use crate::manifest::normal;
use crate::pages;
use crate::tree::Tree;

/// The folder of the pages that only the checker has. Each has its path there, with the ending `.in`.
const OWN: &str = "handout/checker/";

const CARGO_DOC: &str = "`cargo doc --open -p ";

/// The parts of the book, with their pages in `docs/`.
const CONTENTS: [(&str, &[&str]); 4] = [
    ("Start", &["install", "model-checking", "model", "tutorial", "library", "failures", "viewer"]),
    ("Your protocol", &["clients", "async-tutorial", "foreign", "disks"]),
    (
        "Going further",
        &[
            "predicates",
            "faults",
            "liveness",
            "guided-search",
            "large-searches",
            "clocks",
            "simulation",
            "clusters",
        ],
    ),
    (
        "Reference",
        &[
            "glossary",
            "limits",
            "commands",
            "library-reference",
            "adapter-reference",
            "model-reference",
            "search-reference",
            "liveness-reference",
            "debugging-reference",
            "cluster-reference",
            "formats",
            "benchmarks",
        ],
    ),
];

/// The pages whose text for instructors is not secret: handouts omit it only because they lack the library.
const RELEASED: [&str; 14] = [
    "adapter-reference",
    "async-tutorial",
    "clients",
    "clocks",
    "commands",
    "disks",
    "faults",
    "foreign",
    "guided-search",
    "library",
    "library-reference",
    "liveness",
    "predicates",
    "tutorial",
];

fn path_of(page: &str) -> String {
    format!("docs/{page}.md")
}

/// Adds the pages, their pictures and the book's files. The markers that remain in them still apply.
pub(super) fn add(tree: &mut Tree, source: &Tree, crates: &Crates) -> Result<()> {
    for (path, file) in &source.0 {
        if let Some(path) = path.strip_prefix(OWN).and_then(|path| path.strip_suffix(".in")) {
            tree.0.insert(path.to_owned(), file.clone());
        }
    }

    let mut summary = "# Summary\n\n[About this manual](README.md)\n".to_owned();
    for (part, pages) in CONTENTS {
        summary.push_str(&format!("\n# {part}\n\n"));
        for page in pages {
            let path = path_of(page);
            let text = tree.text(&path).or_else(|_| source.text(&path))?;
            let is_kept = |line: &&str| !(RELEASED.contains(page) && is_marker_of_instructors(line));
            let text: String =
                text.split_inclusive('\n').filter(is_kept).map(|line| with_prefix(line, crates)).collect();
            let text = wording::of_checker(&text);

            let title = text.lines().find_map(|line| line.strip_prefix("# "));
            let title = title.with_context(|| format!("`{path}` has no title"))?;
            summary.push_str(&format!("- [{title}]({page}.md)\n"));

            let is_picture = |name: &&str| name.ends_with(".svg") || name.ends_with(".png");
            let pictures = text.split(['(', ')', '"']).filter(is_picture).map(|name| format!("docs/{name}"));
            tree.0.extend(pictures.filter_map(|path| source.0.get(&path).map(|file| (path, file.clone()))));
            tree.add_text(&path, text);
        }
    }

    tree.add_text("docs/SUMMARY.md", summary);
    tree.add_text("docs/book.toml", source.text("docs/book.toml")?);
    Ok(())
}

/// Renames the crate in a line of a profile, or in `cargo doc`. With the repository's name, a profile leaves the engine unoptimized.
fn with_prefix(line: &str, crates: &Crates) -> String {
    if let Some((before, package)) = line.split_once(CARGO_DOC)
        && crates.is_inner(package.split('`').next().unwrap_or_default())
    {
        return format!("{before}{CARGO_DOC}{PREFIX}{package}");
    }

    let name = line.split([' ', '.']).next().unwrap_or_default();
    let is_renamed = line.contains("opt-level = ") && crates.is_inner(name);
    format!("{}{line}", if is_renamed { PREFIX } else { "" })
}

/// Returns the lines of a checker's pages that a handout must not have, although they are not secret.
pub(super) fn released_lines(tree: &Tree) -> BTreeSet<&str> {
    let pages =
        RELEASED.iter().chain(&["SUMMARY", "install"]).filter_map(|page| tree.text(&path_of(page)).ok());
    pages.flat_map(str::lines).map(str::trim).collect()
}

/// Turns links into plain text if the tree lacks their file or their section.
pub(super) fn remove_dead_links(tree: &mut Tree, source: &Tree) -> Result<()> {
    let left_out = source.0.keys().filter(|path| !tree.0.contains_key(*path));
    let left_out = BTreeMap::from_iter(left_out.map(|path| (path.clone(), String::new())));
    pages::unlink(tree, &left_out)?;

    for path in Vec::from_iter(tree.0.keys().filter(|path| path.ends_with(".md")).cloned()) {
        let lacks_section = |target: &str| {
            let Some((file, anchor)) = target.split_once('#') else { return false };
            let file =
                if file.is_empty() { Some(path.clone()) } else { normal(&format!("{path}/../{file}")) };
            let page = file.filter(|file| file.ends_with(".md")).and_then(|file| tree.text(&file).ok());
            page.is_some_and(|page| !has_anchor(page, anchor))
        };
        let text = pages::without_links(tree.text(&path)?, lacks_section);
        tree.add_text(&path, text);
    }
    Ok(())
}

/// Returns whether a page has a heading with this anchor, as GitHub and mdBook derive it.
pub(super) fn has_anchor(page: &str, anchor: &str) -> bool {
    page.lines().filter(|line| line.starts_with('#')).any(|heading| {
        let title = heading.trim_matches(['#', ' ']).to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).eq(anchor.chars())
    })
}
