//! The choice of files for students, with a reason for each file that stays. Files that no rule names stay.

use format::Selection;

use crate::markers;

/// The fate of a file of the repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// It is handed out under this path, after its markers were applied.
    Copied(String),
    /// It stays, for this reason.
    LeftOut(&'static str),
}

/// Files at the root that students need.
const ROOT: [&str; 7] = [
    "Cargo.toml",
    "Cargo.lock",
    "LICENSE",
    "clippy.toml",
    "rust-toolchain.toml",
    "rustfmt.toml",
    ".gitignore",
];

/// Crates that are handed out whole, except for their own tests and benchmarks.
const CRATES: [&str; 3] = ["framework", "search", "visualizer"];

/// The folder of pages and settings for students.
const TEMPLATE: &str = "handout/template/";

/// Returns the number of the part that a suite tests: `tests/part3.rs` and all in `tests/part3/` have 3.
pub(crate) fn part(path: &str) -> Option<u32> {
    let rest = path.strip_prefix("tests/part")?;
    let (number, _) = rest.split_once('/').or_else(|| Some((rest.strip_suffix(".rs")?, "")))?;
    number.parse().ok()
}

/// Suites that are called neither like their lab nor like a part of the Raft lab.
const OTHER_SUITES: [(&str, &str); 5] = [
    ("members", "paxos"),
    ("shardmaster", "shardedstore"),
    ("synod", "paxos"),
    ("transactions", "shardedstore"),
    ("viewserver", "primarybackup"),
];

/// Returns the lab that a suite tests, from its path.
fn lab_of_suite(path: &str) -> &str {
    let name = path.split('/').nth(1).unwrap_or_default().trim_end_matches(".rs");
    let other = OTHER_SUITES.iter().find(|(suite, _)| *suite == name);
    if part(path).is_some() { "raft" } else { other.map_or(name, |(_, lab)| lab) }
}

/// Returns the number of the part that a page is about: `labs/raft/docs/part3.md` has 3.
fn part_of_page(path: &str) -> Option<u32> {
    path.strip_prefix("labs/raft/docs/part")?.strip_suffix(".md")?.parse().ok()
}

/// Decides on one file.
pub(crate) fn fate(path: &str, selection: &Selection) -> Fate {
    if let Some(rest) = path.strip_prefix(TEMPLATE) {
        return Fate::Copied(rest.to_owned());
    }
    if markers::solution_of(path).is_some() {
        return Fate::LeftOut("a skeleton file, handed out under the name of its solution");
    }
    let pieces: Vec<&str> = path.split('/').collect();
    let hidden = |piece: &str| piece.starts_with('.') && !matches!(piece, ".gitignore" | ".cargo");
    if pieces.iter().any(|piece| hidden(piece)) {
        return Fate::LeftOut("hidden files stay");
    }
    let copied = Fate::Copied(path.to_owned());
    let without = |part: u32| selection.parts.as_ref().is_some_and(|parts| !parts.0.contains(&part));
    let selected = |lab: &str| selection.labs.as_ref().is_none_or(|labs| labs.contains(lab));
    match pieces.as_slice() {
        [file] if ROOT.contains(file) => copied,
        [_] => Fate::LeftOut("pages and settings of the maintainers stay"),
        [".cargo", "config.toml"] => copied,
        [root, rest @ ..] if CRATES.contains(root) => {
            if rest.iter().any(|piece| matches!(*piece, "tests" | "benches")) {
                Fate::LeftOut("tests and benchmarks of the checker stay")
            } else {
                copied
            }
        }
        // Pages for instructors and maintainers are marked in their first line.
        ["docs", ..] | ["handout", "format", ..] => copied,
        ["labs", file] if file.ends_with(".toml") => copied,
        ["labs", lab, ..] if !selected(lab) => Fate::LeftOut("the lab was not selected"),
        // Several packages, of which nothing is compiled unless a student asks for it.
        ["labs", "etcd", rest @ ..] if !rest.iter().any(|piece| matches!(*piece, "tests" | "benches")) => {
            copied
        }
        ["labs", _, "docs", ..] if part_of_page(path).is_some_and(without) => {
            Fate::LeftOut("the part was not selected")
        }
        ["labs", _, "src" | "driver" | "docs" | "examples", ..] => copied,
        ["labs", _, "tests" | "benches", ..] => Fate::LeftOut("tests of the reference stay"),
        // A lab may consist of several packages, whose sources are all in `src`.
        ["labs", _, "Cargo.toml" | "README.md"] | ["labs", _, _, "Cargo.toml"] => copied,
        ["labs", _, page] if page.ends_with(".md") => copied,
        ["labs", ..] => Fate::LeftOut("a lab hands out its manifest, pages, src, driver and docs"),
        ["tests", "README.md" | "points.toml"] => copied,
        ["tests", "support", "tests" | "benches" | "fixture", ..] => {
            Fate::LeftOut("tests of the harness stay")
        }
        ["tests", "paxoskit", ..] if !selected("paxos") => Fate::LeftOut("the lab was not selected"),
        ["tests", "raftkit", ..] if !selected("raft") => Fate::LeftOut("the lab was not selected"),
        ["tests", "shardkit", ..] if !selected("shardedstore") => Fate::LeftOut("the lab was not selected"),
        ["tests", "storekit", ..] if !selected("clientserver") => Fate::LeftOut("the lab was not selected"),
        ["tests", "support" | "paxoskit" | "raftkit" | "shardkit" | "storekit", ..] => copied,
        ["tests", _, "src", ..] | ["tests", _, "Cargo.toml"] => {
            Fate::LeftOut("only suites and their harness are handed out")
        }
        ["tests", ..] if !path.ends_with(".rs") => {
            Fate::LeftOut("only suites and their harness are handed out")
        }
        // A suite is a file, and a folder of the same name if it has several.
        ["tests", ..] if !selected(lab_of_suite(path)) => Fate::LeftOut("the lab was not selected"),
        ["tests", ..] if part(path).is_some_and(without) => Fate::LeftOut("the part was not selected"),
        ["tests", ..] => copied,
        _ => Fate::LeftOut("not part of a handout"),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_files_for_students() {
        let selection = Selection {
            labs: Some(BTreeSet::from(["pingpong".to_owned(), "raft".to_owned()])),
            parts: Some("1-2".parse().unwrap()),
        };
        let mut table = String::new();
        for path in [
            "Cargo.toml",
            "CONTRIBUTING.md",
            ".ci/run",
            ".cargo/config.toml",
            ".github/workflows/ci.yml",
            "framework/src/lib.rs",
            "framework/runner/tests/it.rs",
            "search/benches/states.rs",
            "search/models/tests/counts.rs",
            "visualizer/src/snapshots/a.snap",
            "labs/clippy.toml",
            "labs/pingpong/src/server.rs",
            "labs/pingpong/src/server.stub.rs",
            "labs/pingpong/README.md",
            "labs/pingpong/tests/nodes.rs",
            "labs/pingpong/bugs/a.patch",
            "labs/pingpong/referee/Cargo.toml",
            "labs/clientserver/src/lib.rs",
            "labs/raft/docs/design.md",
            "labs/raft/docs/part1.md",
            "labs/raft/docs/part3.md",
            "tests/part2.rs",
            "tests/part3.rs",
            "tests/part2/searches.rs",
            "tests/part3/searches.rs",
            "tests/pingpong.rs",
            "tests/clientserver.rs",
            "tests/synod.rs",
            "tests/paxos/runs.rs",
            "tests/support/src/lib.rs",
            "tests/support/tests/self.rs",
            "tests/support/fixture/main.rs",
            "tests/raftkit/src/lib.rs",
            "tests/designs/src/lib.rs",
            "handout/src/plan.rs",
            "handout/format/src/lib.rs",
            "handout/bugs/raft/a.patch",
            "handout/template/README.md",
            "handout/template/.vscode/settings.json",
        ] {
            let fate = match fate(path, &selection) {
                Fate::Copied(to) => format!("→ {to}"),
                Fate::LeftOut(why) => format!("out: {why}"),
            };
            table.push_str(&format!("{path:40}{fate}\n"));
        }
        insta::assert_snapshot!(table, @"
        Cargo.toml                              → Cargo.toml
        CONTRIBUTING.md                         out: pages and settings of the maintainers stay
        .ci/run                                 out: hidden files stay
        .cargo/config.toml                      → .cargo/config.toml
        .github/workflows/ci.yml                out: hidden files stay
        framework/src/lib.rs                    → framework/src/lib.rs
        framework/runner/tests/it.rs            out: tests and benchmarks of the checker stay
        search/benches/states.rs                out: tests and benchmarks of the checker stay
        search/models/tests/counts.rs           out: tests and benchmarks of the checker stay
        visualizer/src/snapshots/a.snap         → visualizer/src/snapshots/a.snap
        labs/clippy.toml                        → labs/clippy.toml
        labs/pingpong/src/server.rs             → labs/pingpong/src/server.rs
        labs/pingpong/src/server.stub.rs        out: a skeleton file, handed out under the name of its solution
        labs/pingpong/README.md                 → labs/pingpong/README.md
        labs/pingpong/tests/nodes.rs            out: tests of the reference stay
        labs/pingpong/bugs/a.patch              out: a lab hands out its manifest, pages, src, driver and docs
        labs/pingpong/referee/Cargo.toml        → labs/pingpong/referee/Cargo.toml
        labs/clientserver/src/lib.rs            out: the lab was not selected
        labs/raft/docs/design.md                → labs/raft/docs/design.md
        labs/raft/docs/part1.md                 → labs/raft/docs/part1.md
        labs/raft/docs/part3.md                 out: the part was not selected
        tests/part2.rs                          → tests/part2.rs
        tests/part3.rs                          out: the part was not selected
        tests/part2/searches.rs                 → tests/part2/searches.rs
        tests/part3/searches.rs                 out: the part was not selected
        tests/pingpong.rs                       → tests/pingpong.rs
        tests/clientserver.rs                   out: the lab was not selected
        tests/synod.rs                          out: the lab was not selected
        tests/paxos/runs.rs                     out: the lab was not selected
        tests/support/src/lib.rs                → tests/support/src/lib.rs
        tests/support/tests/self.rs             out: tests of the harness stay
        tests/support/fixture/main.rs           out: tests of the harness stay
        tests/raftkit/src/lib.rs                → tests/raftkit/src/lib.rs
        tests/designs/src/lib.rs                out: only suites and their harness are handed out
        handout/src/plan.rs                     out: not part of a handout
        handout/format/src/lib.rs               → handout/format/src/lib.rs
        handout/bugs/raft/a.patch               out: not part of a handout
        handout/template/README.md              → README.md
        handout/template/.vscode/settings.json  → .vscode/settings.json
        ");
    }

    #[test]
    fn all_packages_of_the_lab_that_speaks_grpc_belong_together() {
        for path in ["labs/etcd/Cargo.toml", "labs/etcd/store/src/lib.rs", "labs/etcd/api/clippy.toml"] {
            assert_eq!(fate(path, &Selection::default()), Fate::Copied(path.to_owned()));
            let selection = Selection { labs: Some(BTreeSet::from(["raft".to_owned()])), parts: None };
            assert_eq!(fate(path, &selection), Fate::LeftOut("the lab was not selected"), "{path}");
        }
        let test = fate("labs/etcd/store/tests/it/main.rs", &Selection::default());
        assert_eq!(test, Fate::LeftOut("a lab hands out its manifest, pages, src, driver and docs"));
    }

    #[test]
    fn a_lab_that_is_not_selected_leaves_no_suite_behind() {
        let selection = Selection { labs: Some(BTreeSet::from(["pingpong".to_owned()])), parts: None };
        for path in ["tests/part2.rs", "tests/part3/searches.rs", "tests/clientserver.rs"] {
            assert_eq!(fate(path, &selection), Fate::LeftOut("the lab was not selected"), "{path}");
        }
        let labs = BTreeSet::from(["clientserver".to_owned(), "paxos".to_owned()]);
        let paxos = Selection { labs: Some(labs), parts: None };
        for path in ["tests/synod.rs", "tests/members.rs", "tests/paxos/runs.rs", "tests/paxoskit/src/lib.rs"]
        {
            assert_eq!(fate(path, &paxos), Fate::Copied(path.to_owned()));
        }
        assert_eq!(fate("tests/part2.rs", &Selection::default()), Fate::Copied("tests/part2.rs".to_owned()));
    }
}
