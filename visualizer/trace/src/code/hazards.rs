//! Finds the uses of ordinary Rust that cannot work in a node, in a lab's source text.

use std::collections::BTreeSet;
use std::path::Path;

use super::{locate, scan};

/// The identifiers of each kind of hazard, and the advice.
const HAZARDS: [(&[&str], &str); 4] = [
    (&["HashMap", "HashSet"], "iterates in a random order; use `BTreeMap` or `BTreeSet`"),
    (
        &["Rc", "RefCell"],
        "cannot be shared with the search's threads; own the value, or use `Arc` without mutation",
    ),
    (&["Instant", "SystemTime"], "reads a clock, which a handler must not; set a timer, or count its ticks"),
    (
        &["rand", "fastrand"],
        "is not available to handlers; give a timer a range of durations, or use `ctx.choose`",
    ),
];

/// Returns one hint for each kind of hazard in a lab and in the labs that it depends on, with its first location.
pub fn hazards(root: &Path, lab: &str) -> Vec<String> {
    let files = locate::read(root, lab, &BTreeSet::new());
    let tokens: Vec<_> = files.iter().map(|(file, text)| (file, scan::tokens(text))).collect();
    let hint = |(names, advice): &(&[&str], &str)| {
        tokens.iter().find_map(|(file, tokens)| {
            // A variable may be called `rand`.
            let is_use = |pair: &&[scan::Token<'_>]| {
                names.contains(&pair[0].text)
                    && (pair[0].text.starts_with(char::is_uppercase) || pair[1].text == "::")
            };
            let found = tokens.windows(2).find(is_use)?[0];
            Some(format!("hint: {file}:{}: `{}` {advice}", found.line, found.text))
        })
    };
    HAZARDS.iter().filter_map(hint).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn each_kind_is_named_once_also_in_an_earlier_lab() {
        let dir = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("labs/late/Cargo.toml", "[dependencies]\nearly.workspace = true\n"),
            ("labs/late/src/a.rs", "// No Rc here.\nlet rand = \"Instant\";\nlet x = rand::random();\n"),
            ("labs/early/src/b.rs", "\nstruct A(HashMap<u8, u8>, HashSet<u8>);\n"),
        ] {
            let path = dir.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let hints = hazards(dir.path(), "late");
        let places: Vec<_> = hints.iter().map(|hint| hint.split("` ").next().unwrap()).collect();
        assert_eq!(places, ["hint: labs/early/src/b.rs:2: `HashMap", "hint: labs/late/src/a.rs:3: `rand"]);
    }
}
