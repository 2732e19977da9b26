//! The choice of files for students, with a reason for each file that stays. Files that no rule names stay.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use format::{Selection, folders_around, lab_of};
use serde::Deserialize;

use crate::labs::Labs;
use crate::markers;
use crate::tree::Tree;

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

/// The table `[package.metadata.handout]` of a manifest.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Declared {
    /// Overrides the default of the package's top-level folder: `handout/` stays, and [`CRATES`] are handed out.
    hand_out: Option<bool>,
    /// The folders of the package that stay.
    exclude: Vec<String>,
}

/// Returns what each manifest of a repository declares, by its folder.
fn declarations(source: &Tree) -> Result<BTreeMap<String, Declared>> {
    let mut declared = BTreeMap::new();
    for (path, folder) in source.0.keys().filter_map(|path| Some((path, path.strip_suffix("/Cargo.toml")?))) {
        let read = || -> Result<Option<Declared>> {
            let manifest: serde_json::Value = toml_edit::de::from_str(source.text(path)?)?;
            Ok(Deserialize::deserialize(&manifest["package"]["metadata"]["handout"])?)
        };
        let own = read().with_context(|| format!("cannot read `{path}`"))?;
        declared.insert(folder.to_owned(), own.unwrap_or_default());
    }
    Ok(declared)
}

/// The rules for one selection of labs and parts.
#[derive(Debug)]
pub(crate) struct Plan {
    labs: Labs,
    /// The selection, with the labs that it builds on.
    pub(crate) selection: Selection,
    /// The paths that the selected labs need.
    needed: BTreeSet<String>,
    /// The paths that any lab needs.
    used: BTreeSet<String>,
    /// The declarations of each manifest, by its folder.
    declared: BTreeMap<String, Declared>,
}

impl Plan {
    /// Reads the labs of a repository.
    ///
    /// # Errors
    ///
    /// A selected lab is unknown, or a lab is not a member of the workspace.
    pub(crate) fn new(source: &Tree, selection: &Selection) -> Result<Self> {
        let labs = Labs::read(source)?;
        let all = labs.names();
        let folders =
            source.0.keys().filter_map(|path| path.strip_prefix("labs/")?.strip_suffix("/Cargo.toml"));
        let mut selected =
            folders.filter(|lab| selection.labs.as_ref().is_none_or(|labs| labs.contains(*lab)));
        if let Some(lab) = selected.find(|lab| !lab.contains('/') && !all.contains(*lab)) {
            bail!("`labs/{lab}` is not among the `members` in `Cargo.toml`; add it there");
        }
        let chosen = selection.labs.as_ref().map(|chosen| labs.with_prerequisites(chosen)).transpose()?;
        let (needed, used) = (labs.needs(chosen.as_ref().unwrap_or(&all)), labs.needs(&all));
        let selection = Selection { labs: chosen, parts: selection.parts.clone() };
        Ok(Self { labs, selection, needed, used, declared: declarations(source)? })
    }

    /// Returns the part that a page is about: `docs/part3.md` has 3 in a lab with the suite `part3`.
    fn part_of_page(&self, lab: &str, page: &str) -> Option<u32> {
        let mut suites = self.labs.suites.iter().filter(|suite| lab_of(&suite.folder) == Some(lab));
        part(&suites.find(|suite| page.strip_suffix(".md") == Some(&suite.name))?.source)
    }

    /// Decides on one file.
    pub(crate) fn fate(&self, path: &str) -> Fate {
        let selection = &self.selection;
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

        let package = folders_around(path).find_map(|folder| self.declared.get_key_value(folder));
        if let Some((folder, declared)) = package {
            let is_excluded = |inner: &String| path.starts_with(&format!("{folder}/{inner}/"));
            if declared.hand_out == Some(false) || declared.exclude.iter().any(is_excluded) {
                return Fate::LeftOut("its manifest says that it stays");
            }
            if CRATES.contains(&pieces[0]) && !self.labs.packages.contains_key(folder) {
                return Fate::LeftOut("its package is not a member of the workspace");
            }
        }
        let is_offered = package.is_some_and(|(_, declared)| declared.hand_out == Some(true));

        let copied = Fate::Copied(path.to_owned());
        let without = |part: u32| selection.parts.as_ref().is_some_and(|parts| !parts.0.contains(&part));
        let selected = |lab: &str| selection.labs.as_ref().is_none_or(|labs| labs.contains(lab));
        let has_tests = |pieces: &[&str]| pieces.iter().any(|piece| matches!(*piece, "tests" | "benches"));
        let is_package = |folder: &str| self.labs.packages.contains_key(folder);
        let entry = self.labs.entry_of_tests(path).unwrap_or_default();
        match pieces.as_slice() {
            [file] if ROOT.contains(file) => copied,
            [_] => Fate::LeftOut("pages and settings of the maintainers stay"),
            [".cargo", "config.toml"] => copied,
            [root, rest @ ..] if CRATES.contains(root) || *root == "handout" && is_offered => {
                if has_tests(rest) {
                    Fate::LeftOut("tests and benchmarks of the checker stay")
                } else {
                    copied
                }
            }
            // Pages for instructors and maintainers are marked in their first line.
            ["docs", ..] => copied,
            ["labs", file] if file.ends_with(".toml") => copied,
            ["labs", lab, ..] if !selected(lab) => Fate::LeftOut("the lab was not selected"),
            ["labs", lab, "docs", page] if self.part_of_page(lab, page).is_some_and(without) => {
                Fate::LeftOut("the part was not selected")
            }
            ["labs", _, "src" | "course" | "driver" | "docs" | "examples", ..]
            | ["labs", _, "Cargo.toml"] => copied,
            ["labs", _, rest @ ..] if has_tests(rest) => Fate::LeftOut("tests of the reference stay"),
            ["labs", lab, package, ..] if is_package(&format!("labs/{lab}/{package}")) => copied,
            ["labs", _, page] if page.ends_with(".md") => copied,
            ["labs", ..] => {
                Fate::LeftOut("a lab hands out its manifest, pages, src, course, driver and docs")
            }
            ["tests", "README.md" | "points.toml"] => copied,
            ["tests", rest @ ..]
                if !self.used.contains(entry)
                    || has_tests(rest)
                    || !is_package(entry) && !path.ends_with(".rs") =>
            {
                Fate::LeftOut("only suites and their harness are handed out")
            }
            ["tests", ..] if !self.needed.contains(entry) => Fate::LeftOut("the lab was not selected"),
            ["tests", ..] if part(path).is_some_and(without) => Fate::LeftOut("the part was not selected"),
            ["tests", ..] => copied,
            _ => Fate::LeftOut("not part of a handout"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{fixture, generate};

    fn plan(source: &Tree, labs: &[&str], parts: Option<&str>) -> Plan {
        let labs = (!labs.is_empty()).then(|| labs.iter().map(|lab| (*lab).to_owned()).collect());
        Plan::new(source, &Selection { labs, parts: parts.map(|parts| parts.parse().unwrap()) }).unwrap()
    }

    fn repository() -> Tree {
        generate::read_source(Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()).unwrap()
    }

    #[test]
    fn the_files_for_students() {
        let plan = plan(&repository(), &["pingpong", "raft"], Some("1-2"));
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
            "search/tests/it/model_counts.rs",
            "visualizer/src/snapshots/a.snap",
            "visualizer/fuzz/Cargo.toml",
            "visualizer/everyorder/src/lib.rs",
            "labs/clippy.toml",
            "labs/pingpong/src/server.rs",
            "labs/pingpong/src/server.stub.rs",
            "labs/pingpong/README.md",
            "labs/pingpong/tests/nodes.rs",
            "labs/pingpong/bugs/a.patch",
            "labs/pingpong/driver/Cargo.toml",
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
            "tests/testkit/src/lib.rs",
            "tests/testkit/tests/self.rs",
            "tests/testkit/fixture/main.rs",
            "tests/kits/raftkit/src/lib.rs",
            "tests/project/designs/src/lib.rs",
            "handout/src/plan.rs",
            "handout/format/src/lib.rs",
            "handout/bugs/raft/a.patch",
            "handout/steps/raft/a.patch",
            "handout/template/README.md",
            "handout/template/.vscode/settings.json",
        ] {
            let fate = match plan.fate(path) {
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
        search/tests/it/model_counts.rs         out: tests and benchmarks of the checker stay
        visualizer/src/snapshots/a.snap         → visualizer/src/snapshots/a.snap
        visualizer/fuzz/Cargo.toml              out: its package is not a member of the workspace
        visualizer/everyorder/src/lib.rs        out: its manifest says that it stays
        labs/clippy.toml                        → labs/clippy.toml
        labs/pingpong/src/server.rs             → labs/pingpong/src/server.rs
        labs/pingpong/src/server.stub.rs        out: a skeleton file, handed out under the name of its solution
        labs/pingpong/README.md                 → labs/pingpong/README.md
        labs/pingpong/tests/nodes.rs            out: tests of the reference stay
        labs/pingpong/bugs/a.patch              out: a lab hands out its manifest, pages, src, course, driver and docs
        labs/pingpong/driver/Cargo.toml         → labs/pingpong/driver/Cargo.toml
        labs/clientserver/src/lib.rs            → labs/clientserver/src/lib.rs
        labs/raft/docs/design.md                → labs/raft/docs/design.md
        labs/raft/docs/part1.md                 → labs/raft/docs/part1.md
        labs/raft/docs/part3.md                 out: the part was not selected
        tests/part2.rs                          → tests/part2.rs
        tests/part3.rs                          out: the part was not selected
        tests/part2/searches.rs                 → tests/part2/searches.rs
        tests/part3/searches.rs                 out: the part was not selected
        tests/pingpong.rs                       → tests/pingpong.rs
        tests/clientserver.rs                   → tests/clientserver.rs
        tests/synod.rs                          out: the lab was not selected
        tests/paxos/runs.rs                     out: the lab was not selected
        tests/testkit/src/lib.rs                → tests/testkit/src/lib.rs
        tests/testkit/tests/self.rs             out: only suites and their harness are handed out
        tests/testkit/fixture/main.rs           out: its manifest says that it stays
        tests/kits/raftkit/src/lib.rs           → tests/kits/raftkit/src/lib.rs
        tests/project/designs/src/lib.rs        out: only suites and their harness are handed out
        handout/src/plan.rs                     out: not part of a handout
        handout/format/src/lib.rs               → handout/format/src/lib.rs
        handout/bugs/raft/a.patch               out: not part of a handout
        handout/steps/raft/a.patch              out: not part of a handout
        handout/template/README.md              → README.md
        handout/template/.vscode/settings.json  → .vscode/settings.json
        ");
    }

    #[test]
    fn packages_suites_and_kits_go_with_their_lab() {
        let source = repository();
        let (all, first) = (plan(&source, &[], None), plan(&source, &["pingpong"], None));
        for (lab, paths) in [
            (
                "etcd",
                &["labs/etcd/Cargo.toml", "labs/etcd/store/src/lib.rs", "labs/etcd/api/clippy.toml"][..],
            ),
            (
                "raft",
                &[
                    "tests/part2.rs",
                    "tests/part3/searches.rs",
                    "tests/clientserver.rs",
                    "tests/kits/storekit/src/lib.rs",
                ],
            ),
            (
                "paxos",
                &[
                    "tests/synod.rs",
                    "tests/members.rs",
                    "tests/paxos/runs.rs",
                    "tests/kits/paxoskit/src/lib.rs",
                ],
            ),
        ] {
            let own = plan(&source, &[lab], None);
            for path in paths {
                let copied = Fate::Copied((*path).to_owned());
                assert_eq!([&own.fate(path), &all.fate(path)], [&copied; 2]);
                assert_eq!(first.fate(path), Fate::LeftOut("the lab was not selected"), "{path}");
            }
        }
        for path in ["labs/etcd/store/tests/it/main.rs", "labs/raft/tests/variants/src/lib.rs"] {
            assert_eq!(all.fate(path), Fate::LeftOut("tests of the reference stay"));
        }
    }

    #[test]
    fn suites_and_kits_have_any_names() {
        let mut source = generate::read_source(fixture::course().path()).unwrap();
        let root = source
            .text("Cargo.toml")
            .unwrap()
            .replace("members = [", "members = [\"labs/abd\", \"tests/aid\", \"tests/ours\", ");
        source.add_text("Cargo.toml", root);
        let manifest = "[package]\nname = \"abd\"\n[dev-dependencies]\naid.path = \"../../tests/aid\"\nours.path = \"../../tests/ours\"\n\
                        [[test]]\nname = \"part9\"\npath = \"../../tests/part9.rs\"\n";
        source.add_text("labs/abd/Cargo.toml", manifest);
        source.add_text(
            "tests/aid/Cargo.toml",
            "[package]\nname = \"aid\"\n[dependencies]\necho.workspace = true\n",
        );
        source.add_text("tests/ours/Cargo.toml", "[package]\nname = \"ours\"\n");
        source.add_text("tests/part9.rs", "// Not ours::x.\nmod common;\nuse aid::x;\n");
        source.add_text("tests/common/mod.rs", "");
        let paths = [
            "tests/part9.rs",
            "tests/common/mod.rs",
            "tests/aid/src/lib.rs",
            "tests/echo.rs",
            "tests/ours/src/lib.rs",
        ];
        let copied =
            |lab| paths.map(|path| matches!(plan(&source, &[lab], None).fate(path), Fate::Copied(_)));
        assert_eq!(copied("abd"), [true, true, true, true, false]);
        assert_eq!(copied("echo"), [false, false, false, true, false]);
    }
}
