//! `HANDOUT.json`: which version of the handout a copy has, what is in it, and which files are whose.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize};

use crate::choice::Choice;
use crate::graded::other_layout;
use crate::hash::hash;
use crate::paths::folders_around;
use crate::vendor::without_vendored;

/// The version of the format. Files with a higher one are refused.
const SCHEMA: u32 = 1;

/// The contents of `HANDOUT.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handout {
    /// The version of the format.
    pub schema: u32,
    /// Which handout it is.
    #[serde(flatten)]
    pub edition: Edition,
    /// The labs in it.
    pub labs: Vec<String>,
    /// The suites in it: names for `cargo test --test`.
    pub suites: Vec<String>,
    /// Files that students change, with the hashes of their skeletons. New files beside them are students' as well.
    ///
    /// The file also lists the design pages here, or `update` of release 2026.8 would replace them. They are not graded.
    #[serde(deserialize_with = "without_design_pages")]
    pub student_files: BTreeMap<String, String>,
    /// All other files, with their hashes.
    pub course_files: BTreeMap<String, String>,
    /// The labs and parts that were selected. Older handouts do not say it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selection: Option<Selection>,
    /// The limit that the grader has to set for the test harness. Older handouts do not say it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_limit: Option<MemoryLimit>,
    /// Whether the suites link each package outside the labs, by its folder. Older handouts do not say it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub linked: Option<BTreeMap<String, bool>>,
}

/// The kind of memory that tests fit their searches to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemoryLimit {
    /// The memory in use.
    Resident,
    /// The memory that is mapped, whether used or not.
    AddressSpace,
}

/// A version of the handout, with hashes of what is in it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Edition {
    /// The version, as the instructors count it.
    pub version: String,
    /// A hash of all files but `HANDOUT.json` and vendored dependencies.
    pub hash: String,
    /// A hash of the files that decide on points: see [`Handout::is_graded`]. Equal hashes grade equally.
    pub grading_hash: String,
}

/// Which labs and which parts of the Raft lab a handout has; `None` stands for all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// The labs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labs: Option<BTreeSet<String>>,
    /// The parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parts: Option<Parts>,
}

/// Numbers of parts, written as `1-5` or `1,2,4`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parts(pub BTreeSet<u32>);

impl FromStr for Parts {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |text: &str| {
            text.trim().parse::<u32>().map_err(|_| {
                format!("`{text}` is not the number of a part; write `--parts 1-5` or `--parts 1,2,4`")
            })
        };
        let mut parts = BTreeSet::new();
        for piece in text.split(',') {
            let (from, to) = match piece.split_once('-') {
                Some((from, to)) => (number(from)?, number(to)?),
                None => (number(piece)?, number(piece)?),
            };
            if from > to || to > 99 {
                return Err(format!("`{piece}` is not a range of parts; write `--parts 1-5`"));
            }
            parts.extend(from..=to);
        }
        Ok(Self(parts))
    }
}

/// An error of reading `HANDOUT.json`.
#[derive(Debug, thiserror::Error)]
pub enum HandoutError {
    /// The file is missing.
    #[error(
        "`{0}` is not a copy of a handout: it has no `HANDOUT.json`; the folder that the course gave you has one"
    )]
    Missing(String),
    /// The file cannot be understood.
    #[error("`HANDOUT.json` is damaged: {0}; get it from the course again")]
    Damaged(#[from] serde_json::Error),
    /// A newer program wrote the file.
    #[error(
        "`HANDOUT.json` has format {0}, and this program knows {SCHEMA}; use a newer version of the program"
    )]
    Newer(u32),
}

/// Returns whether a file is a place for students' own tests: theirs to edit, and not graded.
pub(crate) fn is_own_test(path: &str) -> bool {
    path.starts_with("labs/") && path.split('/').nth(2) == Some("examples")
}

/// Returns whether a file of the course is one that students fill in: their own tests, or a design page.
pub(crate) fn is_filled_in(path: &str) -> bool {
    is_own_test(path) || is_design_page(path)
}

fn is_design_page(path: &str) -> bool {
    path.starts_with("labs/") && path.ends_with("/docs/design.md")
}

fn without_design_pages<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, String>, D::Error> {
    let mut files = BTreeMap::<String, String>::deserialize(from)?;
    files.retain(|path, _| !is_design_page(path));
    Ok(files)
}

/// Returns a file as the course made it, if it has this hash apart from encoding, line ends and vendored dependencies.
pub(crate) fn original(path: &str, bytes: &[u8], expected: &str) -> Option<Vec<u8>> {
    let fitting = |bytes: &[u8]| {
        Some(without_vendored(path, bytes)).filter(|bytes| hash(bytes) == expected).map(<[u8]>::to_vec)
    };
    fitting(bytes).or_else(|| fitting(host::decode(bytes).as_bytes()))
}

impl Edition {
    /// Returns the version with the beginning of the hash, for people.
    pub fn name(&self) -> String {
        format!("{} ({:.12})", self.version, self.hash)
    }
}

impl Handout {
    /// The file's name, at the root of a handout.
    pub const FILE: &str = "HANDOUT.json";

    /// The archive with all other files as they were handed out, below one folder. `cargo lab submit` builds the graded tree from it.
    pub const ORIGINALS: &str = ".handout-originals.tar.gz";

    /// Describes a handout of which nothing but the edition is known yet.
    pub fn new(edition: Edition) -> Self {
        Self { schema: SCHEMA, edition, ..Self::default() }
    }

    /// Reads the file of a handout.
    ///
    /// # Errors
    ///
    /// The file is missing, damaged, or of a newer format.
    pub fn read(root: &Path) -> Result<Self, HandoutError> {
        let text = host::read_text(root.join(Self::FILE));
        let text = text.map_err(|_| HandoutError::Missing(root.display().to_string()))?;
        match crate::newer_schema(&text, SCHEMA) {
            Some(schema) => Err(HandoutError::Newer(schema)),
            None => Ok(serde_json::from_str(&text)?),
        }
    }

    /// Returns the text of the file.
    ///
    /// # Errors
    ///
    /// None: the type has nothing that JSON cannot express.
    pub fn to_json(&self) -> serde_json::Result<String> {
        let mut listed = self.clone();
        listed
            .student_files
            .extend(self.course_files.clone().into_iter().filter(|(path, _)| is_design_page(path)));
        Ok(serde_json::to_string_pretty(&listed)? + "\n")
    }

    /// Returns whether a file of the course decides on points. Pages, settings of editors and packages that no suite links do not.
    pub fn is_graded(&self, path: &str) -> bool {
        let is_linked = match &self.linked {
            Some(linked) => folders_around(path).find_map(|folder| linked.get(folder)).is_none_or(|is| *is),
            None => !path.starts_with("visualizer/"),
        };
        let is_setting = [".vscode/", ".github/", ".cargo/"].iter().any(|start| path.starts_with(start))
            || matches!(path, ".gitattributes" | ".gitignore" | "rustfmt.toml");
        let is_text = path.ends_with(".md") || path.rsplit('/').next() == Some("LICENSE");

        is_linked && !is_setting && !is_text && path != Self::ORIGINALS && !is_own_test(path)
    }

    /// Returns whether students may write a file: a skeleton, or a new source file of a lab. Graders take nothing else.
    pub fn may_be_students(&self, path: &str) -> bool {
        let pieces: Vec<&str> = path.split('/').collect();
        let source = matches!(pieces.as_slice(), ["labs", lab, "src", .., file]
            if file.ends_with(".rs") && self.labs.iter().any(|known| known == lab))
            // Such files belong to an editor or to the system.
            && !pieces.iter().any(|piece| piece.starts_with('.'));
        self.student_files.contains_key(path) || source && !self.course_files.contains_key(path)
    }

    /// Returns whether a path in a lab's `src` has a namesake in the lab's `course`. Older handouts had the course's files there.
    pub fn has_moved(&self, path: &str) -> bool {
        let moved = path.replacen("/src/", "/course/", 1);
        moved != path && [other_layout(&moved), moved].iter().any(|it| self.course_files.contains_key(it))
    }

    /// Returns whether a student's file is still as it was handed out.
    pub fn is_skeleton(&self, path: &str, bytes: &[u8]) -> bool {
        self.student_files.get(path).is_some_and(|skeleton| original(path, bytes, skeleton).is_some())
    }

    /// Returns whether a file of the course is still as it was handed out.
    pub fn is_unchanged(&self, path: &str, bytes: &[u8]) -> bool {
        self.course_files.get(path).is_some_and(|expected| original(path, bytes, expected).is_some())
    }

    /// Returns whether any file is as it was handed out, apart from a [`Choice`].
    pub fn is_untouched(&self, path: &str, bytes: &[u8]) -> bool {
        let Some(before) = self.course_files.get(path).or_else(|| self.student_files.get(path)) else {
            return false;
        };
        let only_chosen =
            |choice: Choice| choice.labs().any(|lab| hash(choice.switched_to(lab).as_bytes()) == *before);
        original(path, bytes, before).is_some() || Choice::of(path, bytes).is_some_and(only_chosen)
    }

    /// Returns the students' files that were changed or deleted in a copy.
    pub fn changed_student_files(&self, copy: &Path) -> Vec<String> {
        changed(&self.student_files, copy)
    }

    /// Returns the files of the course that were changed or deleted in a copy. Vendored dependencies are not a change.
    pub fn changed_course_files(&self, copy: &Path) -> Vec<String> {
        changed(&self.course_files, copy)
    }
}

fn changed(files: &BTreeMap<String, String>, copy: &Path) -> Vec<String> {
    let same = |path: &str, expected: &str| {
        fs::read(copy.join(path)).is_ok_and(|bytes| original(path, &bytes, expected).is_some())
    };
    files.iter().filter(|(path, expected)| !same(path, expected)).map(|(path, _)| path.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_ranges_and_lists() {
        let parts = |text: &str| text.parse::<Parts>().map(|parts| parts.0.into_iter().collect::<Vec<_>>());
        assert_eq!(parts("1-3,5"), Ok(vec![1, 2, 3, 5]));
        assert_eq!(parts("4"), Ok(vec![4]));
        for wrong in ["", "a", "3-1", "1-1000", "1-2-3"] {
            assert!(parts(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_file_is_stable_and_reads_back() {
        let files = |path: &str| BTreeMap::from([(path.to_owned(), hash(path.as_bytes()))]);
        let handout = Handout {
            labs: vec!["a".to_owned()],
            suites: vec!["part1".to_owned()],
            student_files: files("labs/a/src/lib.rs"),
            course_files: files("Cargo.toml"),
            selection: Some(Selection { labs: None, parts: Some("1-2".parse().unwrap()) }),
            ..Handout::new(Edition {
                version: "2026.1".to_owned(),
                hash: "0123456789abcdef".to_owned(),
                grading_hash: "fedcba".to_owned(),
            })
        };
        let text = handout.to_json().unwrap();
        insta::assert_snapshot!(text, @r#"
        {
          "schema": 1,
          "version": "2026.1",
          "hash": "0123456789abcdef",
          "grading_hash": "fedcba",
          "labs": [
            "a"
          ],
          "suites": [
            "part1"
          ],
          "student_files": {
            "labs/a/src/lib.rs": "e9afcbe8df1eb3351480df31c4d6392b4a1b49d84b251b23e8f201876acfd6e9"
          },
          "course_files": {
            "Cargo.toml": "2e9d962a08321605940b5a657135052fbcef87b5e360662bb527c96d9a615542"
          },
          "selection": {
            "parts": [
              1,
              2
            ]
          }
        }
        "#);
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(Handout::FILE), &text).unwrap();
        assert_eq!(Handout::read(dir.path()).unwrap(), handout);
        fs::write(dir.path().join(Handout::FILE), text.replace("\"schema\": 1", "\"schema\": 2")).unwrap();
        assert!(matches!(Handout::read(dir.path()), Err(HandoutError::Newer(2))));
    }

    #[test]
    fn only_the_file_lists_a_design_page_as_the_students() {
        let page = "labs/a/docs/design.md";
        let handout =
            Handout { course_files: BTreeMap::from([(page.to_owned(), hash(b"?"))]), ..Handout::default() };
        let text = handout.to_json().unwrap();

        let listed: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(listed["student_files"][page], hash(b"?"));
        assert_eq!(serde_json::from_str::<Handout>(&text).unwrap(), handout);
    }

    #[test]
    fn the_innermost_package_decides_whether_a_file_is_graded() {
        let linked = [("visualizer", false), ("visualizer/trace", true), ("handout/student", false)];
        let linked = linked.map(|(folder, is_linked)| (folder.to_owned(), is_linked));
        let (old, new) = (Handout::default(), Handout { linked: Some(linked.into()), ..Handout::default() });

        for (path, expected) in [
            ("visualizer/src/lib.rs", [false, false]),
            ("visualizer/trace/src/lib.rs", [false, true]),
            ("visualizer/trace/LICENSE", [false, false]),
            ("handout/student/src/main.rs", [true, false]),
            ("tests/part3.rs", [true, true]),
        ] {
            assert_eq!([old.is_graded(path), new.is_graded(path)], expected, "{path}");
        }
    }

    #[test]
    fn students_write_sources_of_labs_and_nothing_else() {
        let handout = Handout {
            labs: vec!["a".to_owned()],
            course_files: BTreeMap::from([("labs/a/src/given.rs".to_owned(), String::new())]),
            ..Handout::default()
        };
        for path in ["labs/a/src/server.rs", "labs/a/src/server/log.rs"] {
            assert!(handout.may_be_students(path), "{path}");
        }
        for path in [
            "labs/a/src/given.rs",
            "labs/a/src/._server.rs",
            "labs/a/src/notes.txt",
            "labs/a/build.rs",
            "labs/b/src/server.rs",
            "tests/a.rs",
        ] {
            assert!(!handout.may_be_students(path), "{path}");
        }
    }
}
