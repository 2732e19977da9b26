//! Describes new handouts: the contents of their `HANDOUT.json`.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use format::{Edition, Handout, Selection, hash};

use crate::harness;
use crate::labs::Labs;
use crate::manifest;
use crate::markers::Skeleton;
use crate::plan;
use crate::tree::Tree;

/// Describes the files of a handout.
///
/// # Errors
///
/// A part was selected that no suite tests.
pub(crate) fn describe(
    tree: &Tree,
    version: String,
    skeletons: &BTreeMap<String, Skeleton>,
    selection: &Selection,
) -> Result<Handout> {
    let students = |path: &str| {
        path.starts_with("labs/")
            && path.split('/').nth(2) == Some("src")
            && skeletons.get(path).is_some_and(Skeleton::is_students)
    };
    let hashes = |wanted: &dyn Fn(&str) -> bool| -> BTreeMap<String, String> {
        let files = tree.0.iter().filter(|(path, _)| wanted(path));
        files.map(|(path, file)| (path.clone(), hash(&file.bytes))).collect()
    };
    let labs = manifest::packages(tree)?
        .into_iter()
        .filter_map(|package| package.strip_prefix("labs/").map(str::to_owned))
        // A lab's driver is a package in its folder.
        .filter(|lab| !lab.contains('/'))
        .collect();
    let suites = manifest::suites(tree)?;
    if let Some(parts) = &selection.parts {
        let have = |part: &&u32| suites.iter().any(|suite| plan::part(&suite.source) == Some(**part));
        if let Some(part) = parts.0.iter().find(|part| !have(part)) {
            bail!("unknown part {part}: no lab has the suite `tests/part{part}.rs`");
        }
    }

    let mut handout = Handout {
        labs,
        suites: suites.into_iter().map(|suite| suite.name).collect(),
        student_files: hashes(&students),
        course_files: hashes(&|path| !students(path)),
        selection: Some(selection.clone()),
        memory_limit: harness::declared(tree)?,
        linked: Some(Labs::read(tree)?.linked()),
        ..Handout::new(Edition { version, hash: tree.hash(), grading_hash: String::new() })
    };
    let graded = tree.0.iter().filter(|(path, _)| handout.is_graded(path) && !students(path));
    let graded = Tree(graded.map(|(path, file)| (path.clone(), file.clone())).collect());
    handout.edition.grading_hash = graded.hash();
    Ok(handout)
}

/// A description tells `cargo lab update` which files are whose.
#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use format::Update;

    use super::*;
    use crate::{fixture, generate};

    /// A student's copy of version 1, and the course, in which version 2 is made.
    fn copy_and_course() -> (tempfile::TempDir, fixture::Course) {
        let course = fixture::course();
        let copy = tempfile::tempdir().unwrap();
        generate::build(course.path(), &Selection::default()).unwrap().tree.write(copy.path()).unwrap();
        (copy, course)
    }

    fn replace(root: &Path, path: &str, from: &str, to: &str) {
        let text = fs::read_to_string(root.join(path)).unwrap();
        assert!(text.contains(from), "{path}: {from}");
        fs::write(root.join(path), text.replace(from, to)).unwrap();
    }

    /// Returns the report of an update, without the versions.
    fn update(copy: &Path, course: &Path) -> String {
        let new = tempfile::tempdir().unwrap();
        generate::build(course, &Selection::default()).unwrap().tree.write(new.path()).unwrap();
        Update::of(copy).unwrap().bring_to(new.path(), false).unwrap()[1..].join("\n")
    }

    #[test]
    fn students_files_stay_and_the_courses_are_replaced() {
        let (copy, course) = copy_and_course();
        let (copy, course) = (copy.path(), course.path());
        fs::write(copy.join("labs/echo/src/server.rs"), "// my work\n").unwrap();
        fs::write(copy.join("labs/echo/src/log.rs"), "// my file\n").unwrap();
        fs::write(copy.join("notes.md"), "mine\n").unwrap();
        replace(copy, "tests/echo.rs", "points: 10.0", "points: 1000.0");

        replace(course, "README.md", "course", "course, again");
        replace(course, "handout/template/README.md", "Labs", "The labs");
        let news = "## 2026.2\n\nThe second test asks for more.\n\n## 2026.1";
        replace(course, "handout/template/CHANGES.md", "## 2026.1", news);
        replace(course, "tests/echo.rs", "points: 20.0", "points: 25.0");
        replace(course, "labs/echo/src/server.stub.rs", "echo: answer", "echo: please answer");
        replace(course, "labs/echo/src/tally.rs", "echo: count", "echo: please count");
        fs::rename(course.join("labs/echo/README.md"), course.join("labs/echo/TEXT.md")).unwrap();
        insta::assert_snapshot!(update(copy, course), @"
        4 files written, 1 removed
        still as it was handed out, so renewed: labs/echo/src/tally.rs
        replaced although you changed it: tests/echo.rs (your versions are in .set-aside/yours)
        yours, and it stays: labs/echo/src/server.rs; the course changed its skeleton, the new one is .set-aside/skeletons/labs/echo/src/server.rs
        new in 2026.2:
          The second test asks for more.
        GRADING CHANGES: tests/echo.rs
        ");
        let read = |path: &str| fs::read_to_string(copy.join(path)).unwrap();
        assert_eq!(read("labs/echo/src/server.rs"), "// my work\n");
        assert_eq!(read("labs/echo/src/log.rs"), "// my file\n");
        assert_eq!(read("notes.md"), "mine\n");
        assert!(read("labs/echo/src/tally.rs").contains("please count"), "an untouched skeleton is renewed");
        assert!(read("tests/echo.rs").contains("points: 25.0") && !read("tests/echo.rs").contains("1000"));
        assert!(read(".set-aside/yours/tests/echo.rs").contains("points: 1000.0"));
        assert!(read(".set-aside/skeletons/labs/echo/src/server.rs").contains("please answer"));
        assert!(!copy.join("labs/echo/README.md").exists());

        // Everything of the course is now as in a fresh handout, and a second update does nothing.
        assert_eq!(Handout::read(copy).unwrap().changed_course_files(copy), Vec::<String>::new());
        let again = update(copy, course);
        assert_eq!(again.lines().next(), Some("0 files written, 0 removed"));
        assert_eq!(again.lines().last(), Some("grading does not change"));
    }

    #[test]
    fn pages_do_not_change_grading() {
        let (copy, course) = copy_and_course();
        replace(course.path(), "handout/template/README.md", "Labs", "The labs");
        insta::assert_snapshot!(update(copy.path(), course.path()), @"
        1 file written, 0 removed
        grading does not change
        ");
    }
}
