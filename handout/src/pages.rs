//! Edits pages: a link to a page that was left out of a handout becomes plain text.

use std::collections::BTreeMap;

use anyhow::Result;

use crate::manifest::normal;
use crate::tree::Tree;

/// Removes the links to left-out files from all pages, list items that are nothing but such a link, and sections that have
/// one as their heading.
pub(crate) fn unlink(tree: &mut Tree, left_out: &BTreeMap<String, String>) -> Result<()> {
    let pages: Vec<String> = tree.0.keys().filter(|path| path.ends_with(".md")).cloned().collect();
    for path in pages {
        let text = tree.text(&path)?;
        let edited = unlinked(&path, text, tree, left_out);
        if edited != text {
            tree.add_text(&path, edited);
        }
    }
    Ok(())
}

/// Removes the pictures outside the labs that only the left-out files of the `source` name, and returns their paths.
pub(crate) fn remove_unused_pictures(tree: &mut Tree, source: &Tree) -> Vec<String> {
    let names = |tree: &Tree, name: &str| {
        tree.0.keys().any(|path| tree.text(path).is_ok_and(|text| text.contains(name)))
    };
    let is_picture =
        |path: &&String| !path.starts_with("labs/") && (path.ends_with(".png") || path.ends_with(".svg"));
    let is_unused = |path: &&String| {
        let name = path.rsplit('/').next().unwrap_or(path);
        names(source, name) && !names(tree, name)
    };

    let unused = Vec::from_iter(tree.0.keys().filter(is_picture).filter(is_unused).cloned());
    tree.0.retain(|path, _| !unused.contains(path));
    unused
}

/// Returns a page of the template as it reads in a handout's root. Its links are written to work in the repository.
pub(crate) fn from_root(text: &str) -> String {
    text.replace("](../../", "](")
}

/// Returns what [`unlink`] makes of one page.
pub(crate) fn unlinked(path: &str, text: &str, tree: &Tree, left_out: &BTreeMap<String, String>) -> String {
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    let dead = |target: &str| {
        let file = target.split('#').next().unwrap_or_default();
        normal(&format!("{folder}/{file}")).is_some_and(|file| {
            left_out.contains_key(&file) || has_folder(left_out, &file) && !has_folder(&tree.0, &file)
        })
    };
    let is_dead_link = |line: &str, marker: &str| {
        let item = line.trim().strip_prefix(marker).and_then(|item| item.strip_suffix(')')?.split_once("]("));
        item.is_some_and(|(_, target)| dead(target))
    };
    let (mut kept, mut is_in_dead_section) = (String::new(), false);
    for line in text.split_inclusive('\n') {
        if line.starts_with("## ") {
            is_in_dead_section = is_dead_link(line, "## [");
        }
        if !is_in_dead_section && !is_dead_link(line, "- [") {
            kept.push_str(line);
        }
    }
    without_links(&kept, dead)
}

fn has_folder<T>(files: &BTreeMap<String, T>, folder: &str) -> bool {
    let prefix = format!("{folder}/");
    files.range(prefix.clone()..).next().is_some_and(|(path, _)| path.starts_with(&prefix))
}

/// Replaces `[words](target)` by `words` for some targets.
pub(crate) fn without_links(text: &str, meant: impl Fn(&str) -> bool) -> String {
    let mut edited = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("](") {
        let link = before.rfind('[').zip(after.split_once(')'));
        match link.filter(|(_, (target, _))| meant(target)) {
            Some((at, (_, behind))) => {
                edited.push_str(&before[..at]);
                edited.push_str(&before[at + 1..]);
                rest = behind;
            }
            None => {
                edited.push_str(before);
                edited.push_str("](");
                rest = after;
            }
        }
    }
    edited.push_str(rest);
    edited
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_to_missing_pages_become_words() {
        let mut tree = Tree::default();
        tree.add_text(
            "labs/raft/README.md",
            "| 2 | [elections](docs/part2.md) | 5.1 |\n| 3 | [the log](docs/part3.md#hints) | [5.3](x) |\n`a[0](b)`\n",
        );
        tree.add_text("labs/raft/docs/part2.md", "[next](part3.md), [all](../README.md)\n");
        let left_out = BTreeMap::from([("labs/raft/docs/part3.md".to_owned(), "not selected".to_owned())]);
        unlink(&mut tree, &left_out).unwrap();
        assert_eq!(
            tree.text("labs/raft/README.md").unwrap(),
            "| 2 | [elections](docs/part2.md) | 5.1 |\n| 3 | the log | [5.3](x) |\n`a[0](b)`\n"
        );
        assert_eq!(tree.text("labs/raft/docs/part2.md").unwrap(), "next, [all](../README.md)\n");
    }

    #[test]
    fn a_picture_stays_behind_only_with_the_pages_that_show_it() {
        let mut tree = Tree::default();
        tree.add_text("docs/students.md", "![](both.png) ![](my%20figure.png)");
        for picture in ["docs/both.png", "docs/my figure.png", "docs/lecture.svg"] {
            tree.add_text(picture, "");
        }
        let mut source = tree.clone();
        source.add_text("docs/teaching.md", "![](both.png) ![](lecture.svg)");

        assert_eq!(remove_unused_pictures(&mut tree, &source), ["docs/lecture.svg"]);
        assert_eq!(tree.0.len(), 3);
    }

    #[test]
    fn the_section_about_a_missing_lab_is_left_out() {
        let left_out = BTreeMap::from([("a.md".to_owned(), "not selected".to_owned())]);
        let page = "# Labs\n## [A](a.md)\nRun a.\n## [B](b.md)\nRun b.\n";
        assert_eq!(
            unlinked("README.md", page, &Tree::default(), &left_out),
            "# Labs\n## [B](b.md)\nRun b.\n"
        );
    }

    #[test]
    fn a_table_of_contents_lists_only_pages_of_the_handout() {
        let mut tree = Tree::default();
        tree.add_text(
            "docs/SUMMARY.md",
            "- [A](a.md)\n  - [B](b.md)\nSee [the bugs](../bugs/) and [all](.).\n",
        );
        let left_out = ["docs/b.md", "bugs/a.patch"].map(|path| (path.to_owned(), String::new()));
        unlink(&mut tree, &left_out.into()).unwrap();
        assert_eq!(tree.text("docs/SUMMARY.md").unwrap(), "- [A](a.md)\nSee the bugs and [all](.).\n");
    }
}
