//! Finds the sources in a handout that none of its files declares. Only solution code can use them, so they are solutions that lack
//! their marker.

use std::collections::BTreeSet;

use format::{declared_modules, other_layout};

use crate::manifest::normal;
use crate::tree::Tree;

/// Returns a complaint about each such source. The `unselected` files of other labs and parts may declare some, too.
pub(crate) fn find(handout: &Tree, unselected: &Tree) -> Vec<String> {
    let mut declared = BTreeSet::new();
    for (path, file) in handout.0.iter().chain(&unselected.0) {
        if path.ends_with(".rs") {
            declared.extend(modules(path, &file.bytes));
        }
        if path.ends_with(".rs") || path.ends_with("Cargo.toml") {
            declared.extend(named_files(path, &file.bytes));
        }
    }

    let is_undeclared =
        |path: &&String| is_source(path) && !declared.contains(*path) && !is_target(path, handout);
    let complaint = |path| {
        format!(
            "{path}: no file of the handout declares this module; begin it with `// SOLUTION FILE`, declare it in a skeleton, or remove it"
        )
    };
    handout.0.keys().filter(is_undeclared).map(complaint).collect()
}

/// Returns whether a file is a source, or a copy of one, such as `server.rs.bak` or `server.rs~`.
fn is_source(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.rsplit_once(".rs").is_some_and(|(_, rest)| !rest.starts_with(char::is_alphanumeric))
}

/// Returns the paths that the modules of a file may have. They lie beside it if it is the root of a crate, or a `mod.rs`.
fn modules(path: &str, source: &[u8]) -> Vec<String> {
    let folders = [folder_of(path), path.trim_end_matches(".rs")];
    let mut paths = Vec::new();
    for name in declared_modules(source) {
        for folder in folders {
            let file = format!("{folder}/{name}.rs");
            paths.extend([other_layout(&file), file]);
        }
    }
    paths
}

/// Returns the sources that a file names in quotes, as `#[path]`, `include!` and a manifest do.
fn named_files(path: &str, text: &[u8]) -> Vec<String> {
    let text = host::decode(text);
    let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    let quoted = code.flat_map(|line| line.split('"')).filter(|piece| is_source(piece));
    quoted.filter_map(|name| normal(&format!("./{}/{name}", folder_of(path)))).collect()
}

/// Returns whether cargo finds a source by itself.
fn is_target(path: &str, handout: &Tree) -> bool {
    let mut packages = handout.0.keys().filter_map(|manifest| manifest.strip_suffix("Cargo.toml"));
    packages.any(|package| {
        let inside = Vec::from_iter(path.strip_prefix(package).unwrap_or_default().split('/'));
        matches!(
            inside[..],
            ["build.rs"]
                | ["src", "lib.rs" | "main.rs"]
                | ["src", "bin", _]
                | ["src", "bin", _, "main.rs"]
                | ["examples" | "tests", _]
                | ["examples" | "tests", _, "main.rs"]
        )
    })
}

fn folder_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_needs_a_declaration_that_students_get() {
        let mut handout = Tree::default();
        handout.add_text("lab/Cargo.toml", "[[test]]\npath = \"../tests/suite.rs\"");
        handout.add_text(
            "lab/src/lib.rs",
            "pub mod server;\n#[path = \"../course/rules.rs\"]\nmod checks;\n// mod hint;",
        );
        handout.add_text("lab/src/server.rs", "mod log;");
        for path in
            ["tests/suite.rs", "lab/course/rules.rs", "lab/src/server/log/mod.rs", "lab/examples/mine.rs"]
        {
            handout.add_text(path, "");
        }
        assert_eq!(find(&handout, &Tree::default()), [""; 0]);

        let leaks = [
            "lab/src/hint.rs",
            "lab/src/server.rs.bak",
            "lab/src/server/membership.rs",
            "lab/src/server_old.rs",
        ];
        for path in leaks {
            handout.add_text(path, "");
        }
        let found = find(&handout, &Tree::default());
        assert_eq!(Vec::from_iter(found.iter().filter_map(|line| line.split(':').next())), leaks);
    }
}
