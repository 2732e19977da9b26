//! Searches a handout for solutions and other secrets. It reads the repository in its own, simpler way, so that a mistake in the
//! code that applies markers cannot hide itself.

use std::collections::BTreeSet;

use crate::markers::mentions_marker;
use crate::tree::Tree;

/// Returns whether a file belongs to the instructors' tool or its data.
fn is_of_instructors(path: &str) -> bool {
    let for_students = ["format/", "student/", "viewer/"];
    path.strip_prefix("handout/")
        .is_some_and(|rest| !for_students.iter().any(|start| rest.starts_with(start)))
}

/// The lines of a repository that students may see, and those that they must not.
#[derive(Debug, Default)]
struct Lines<'a> {
    public: BTreeSet<&'a str>,
    secret: Vec<(&'a str, &'a str, usize)>,
}

/// Returns whether a line could give something away: a lone `}` could not.
fn says_something(line: &str) -> bool {
    line.chars().filter(|c| c.is_alphanumeric()).count() >= 6
}

fn lines(source: &Tree) -> Lines<'_> {
    let mut lines = Lines::default();
    for (path, file) in &source.0 {
        let Ok(text) = std::str::from_utf8(&file.bytes) else { continue };
        let first = text.lines().next().unwrap_or_default();
        let lab_test = path.starts_with("labs/") && path.split('/').nth(2) == Some("tests");
        let whole = lab_test || first.contains("SOLUTION FILE") || first.contains("INSTRUCTOR ONLY");
        let is_hidden = path.starts_with('.') && path.contains('/') && !path.starts_with(".cargo/");
        let stays = is_hidden || is_of_instructors(path) && !path.starts_with("handout/template/");
        if stays && !whole {
            continue;
        }
        let mut depth = 0_u32;
        for (line, number) in text.lines().zip(1..) {
            let is = |words: &str| line.contains(words) && line.trim_start().starts_with(['/', '#', '<']);
            if is("BEGIN SOLUTION") || is("BEGIN INSTRUCTOR ONLY") {
                depth += 1;
            } else if is("END SOLUTION") || is("END INSTRUCTOR ONLY") {
                depth = depth.saturating_sub(1);
            } else if depth > 0 || whole {
                lines.secret.push((line.trim(), path, number));
            } else {
                // A stub appears in the handout as its text.
                let text = line.trim();
                let text = text.trim_end_matches(" -->");
                let stub = ["// STUB: ", "# STUB: ", "<!-- STUB: "]
                    .iter()
                    .find_map(|start| text.strip_prefix(start));
                lines.public.insert(stub.unwrap_or(line).trim());
            }
        }
    }
    lines
}

/// Returns everything in the handout that must not be there, in words.
pub(crate) fn find(handout: &Tree, source: &Tree, source_root: &str) -> Vec<String> {
    let lines = lines(source);
    let mut found = Vec::new();
    let mut handed_out = BTreeSet::new();
    for (path, file) in &handout.0 {
        if path.split('/').any(|piece| piece == ".git") || path.ends_with(".patch") || is_of_instructors(path)
        {
            found.push(format!("`{path}` is in the handout"));
        }
        let Ok(text) = std::str::from_utf8(&file.bytes) else { continue };
        for (line, number) in text.lines().zip(1..) {
            if let Some(words) = mentions_marker(line) {
                found.push(format!("{path}:{number}: the words `{words}` are in the handout"));
            }
            if source_root.len() > 1 && line.contains(source_root) {
                found.push(format!("{path}:{number}: the path of this repository is in the handout"));
            }
            handed_out.insert(line.trim());
        }
    }
    for (line, path, number) in lines.secret {
        if says_something(line) && handed_out.contains(line) && !lines.public.contains(line) {
            found.push(format!("{path}:{number}: `{line}` is in the handout"));
        }
    }
    found
}

/// Returns the number of lines of solutions that are searched for.
pub(crate) fn secret_lines(source: &Tree) -> usize {
    let lines = lines(source);
    let secret = |line: &str| says_something(line) && !lines.public.contains(line);
    lines.secret.iter().filter(|(line, _, _)| secret(line)).count()
}

#[cfg(test)]
mod tests {
    use format::Selection;

    use super::*;
    use crate::fixture;
    use crate::generate::{self, NewHandout};

    fn handout() -> NewHandout {
        generate::build(fixture::course().path(), &Selection::default()).unwrap()
    }

    #[test]
    fn a_handout_leaks_nothing() {
        let handout = handout();
        assert!(secret_lines(&handout.source) > 5);
        assert_eq!(find(&handout.tree, &handout.source, "/no/such/path"), Vec::<String>::new());
    }

    /// Returns the findings after a change to a handout.
    fn after(change: impl FnOnce(&mut NewHandout)) -> String {
        let mut handout = handout();
        change(&mut handout);
        find(&handout.tree, &handout.source, "/srv/course").join("\n")
    }

    #[test]
    fn leaks_are_found() {
        let with = |path: &'static str, text: &'static str| {
            after(|handout| {
                let old = handout.tree.text(path).unwrap_or_default().to_owned();
                handout.tree.add_text(path, old + text);
            })
        };
        let line = "        self.count = self.count.saturating_add(more);\n";
        insta::assert_snapshot!(with("labs/echo/src/tally.rs", line), @"labs/echo/src/tally.rs:18: `self.count = self.count.saturating_add(more);` is in the handout");
        insta::assert_snapshot!(with("README.md", "message.chars().collect::<String>()"), @"labs/echo/src/secret.rs:6: `message.chars().collect::<String>()` is in the handout");
        insta::assert_snapshot!(with("README.md", "assert_eq!(tally.count(), u64::MAX);"), @"labs/echo/tests/reference.rs:9: `assert_eq!(tally.count(), u64::MAX);` is in the handout");
        insta::assert_snapshot!(with("a.rs", "// END SOLUTION"), @"a.rs:1: the words `END SOLUTION` are in the handout");
        insta::assert_snapshot!(with(".git/HEAD", "ref"), @"`.git/HEAD` is in the handout");
        insta::assert_snapshot!(with("handout/bugs/a.patch", ""), @"`handout/bugs/a.patch` is in the handout");
        insta::assert_snapshot!(with("a.json", "\"/srv/course/target\""), @"a.json:1: the path of this repository is in the handout");
    }
}
