//! The kill matrix: which test finds which bug, and which tests are needed for that.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail};
use host::output;
use serde::{Deserialize, Serialize};

use crate::bugs::{Bug, Kill};
use crate::results::Record;

/// The version of the files.
const SCHEMA: u32 = 2;

/// The bugs of a suite, and the tests that find each. A matrix is a file that grows: bugs that run replace their rows, and the others
/// keep what is known of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Matrix {
    schema: u32,
    suite: String,
    /// All tests of the suite.
    tests: BTreeSet<String>,
    bugs: Vec<Row>,
}

/// One bug.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Row {
    bug: String,
    lab: String,
    about: String,
    /// The state of the repository in which it ran.
    #[serde(flatten)]
    origin: Origin,
    /// Whether all tests ran, or only those that the bug names.
    whole: bool,
    problem: Option<String>,
    seconds: f64,
    /// The tests that find it.
    tests: Vec<Found>,
}

/// A test that finds a bug, without the texts for students.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Found {
    test: String,
    verdict: String,
    cause: Option<String>,
    detector: Option<String>,
    depth: Option<u32>,
    states: Option<u64>,
    seconds: Option<f64>,
}

/// The state of a repository in which bugs ran.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origin {
    /// The day of the commit, as `2026-11-30`.
    day: Option<String>,
    commit: Option<String>,
    /// Whether files differ from the commit.
    changed: bool,
}

impl Origin {
    /// Describes the state of a repository, if git knows it.
    pub(crate) fn of(root: &Path) -> Self {
        let git = |arguments: &[&str]| {
            let output = Command::new("git").arg("-C").arg(root).args(arguments).output().ok()?;
            let text = String::from_utf8(output.stdout).ok()?.trim().to_owned();
            (output.status.success() && !text.is_empty()).then_some(text)
        };
        Self {
            day: git(&["log", "-1", "--format=%cs"]),
            commit: git(&["log", "-1", "--format=%h"]),
            changed: git(&["status", "--porcelain", "--untracked-files=no"]).is_some(),
        }
    }

    fn text(&self) -> String {
        let words = [self.day.as_deref(), self.commit.as_deref(), self.changed.then_some("with changes")];
        words.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }
}

impl Row {
    fn new(kill: &Kill, origin: &Origin, whole: bool) -> Self {
        let found = kill.records().iter().filter(|record| !record.passes()).map(Found::new);
        Self {
            bug: kill.bug.name.clone(),
            lab: kill.bug.lab.clone(),
            about: kill.bug.about.clone(),
            origin: origin.clone(),
            whole,
            problem: kill.problem(),
            seconds: tenths(kill.seconds),
            tests: found.collect(),
        }
    }
}

impl Found {
    fn new(record: &Record) -> Self {
        Self {
            test: record.test.clone(),
            verdict: record.verdict.word().to_owned(),
            cause: record.cause.clone(),
            detector: record.detector.clone(),
            depth: record.stages.last().map(|stage| stage.depth),
            states: record.states,
            seconds: record.seconds.map(tenths),
        }
    }

    /// Describes how the test found the bug: the cause, the depth of the search's last stage, the states, the time.
    fn cell(&self) -> String {
        let mut numbers = Vec::new();
        numbers.extend(self.depth.map(|depth| format!("depth {depth}")));
        numbers.extend(self.states.filter(|states| *states > 0).map(|states| format!("{states} states")));
        numbers.extend(self.seconds.map(|seconds| format!("{seconds:.1} s")));
        let cause = self.cause.as_deref().unwrap_or(&self.verdict);
        if numbers.is_empty() { cause.to_owned() } else { format!("{cause} ({})", numbers.join(", ")) }
    }
}

/// Rounds seconds: more digits would only make files differ.
fn tenths(seconds: f64) -> f64 {
    (seconds * 10.0).round() / 10.0
}

impl Matrix {
    /// Creates the matrix of bugs that ran, all of one suite.
    pub(crate) fn new(suite: &str, kills: &[&Kill], origin: &Origin, whole: bool) -> Self {
        let tests = kills.iter().flat_map(|kill| kill.records()).map(|record| record.test.clone()).collect();
        let bugs = kills.iter().map(|kill| Row::new(kill, origin, whole)).collect();
        Self { schema: SCHEMA, suite: suite.to_owned(), tests, bugs }
    }

    /// Reads the matrix of a suite from a folder, if it is there.
    ///
    /// # Errors
    ///
    /// The file is not a matrix.
    pub(crate) fn read(folder: &Path, suite: &str) -> Result<Option<Self>> {
        let path = folder.join(format!("{suite}.json"));
        let Ok(text) = host::read_text(&path) else { return Ok(None) };
        let matrix: Self = serde_json::from_str(&text).with_context(|| {
            format!("`{}` is not a kill matrix; move it away to begin a new one", path.display())
        })?;
        if matrix.schema != SCHEMA {
            bail!("`{}` has version {} of a kill matrix, not {SCHEMA}", path.display(), matrix.schema);
        }
        Ok(Some(matrix))
    }

    /// Adds the rows of an older matrix: those of bugs that still exist and did not run again.
    pub(crate) fn keep(&mut self, older: Self, existing: &[Bug]) {
        let exists = |row: &Row| existing.iter().any(|bug| bug.name == row.bug && bug.part == self.suite);
        let ran: BTreeSet<String> = self.bugs.iter().map(|row| row.bug.clone()).collect();
        self.bugs.extend(older.bugs.into_iter().filter(|row| exists(row) && !ran.contains(&row.bug)));
        self.bugs.sort_by(|a, b| (&a.lab, &a.bug).cmp(&(&b.lab, &b.bug)));
        if self.tests.is_empty() {
            self.tests = older.tests;
        }
    }

    /// Returns the day on which a bug last ran with all tests.
    pub(crate) fn day(&self, bug: &str) -> Option<&str> {
        let row = self.bugs.iter().find(|row| row.bug == bug && row.whole)?;
        row.origin.day.as_deref()
    }

    /// Writes the matrix into a folder, as a page and as data. Returns the page.
    pub(crate) fn write(&self, folder: &Path, existing: &[Bug]) -> Result<String> {
        let page = self.markdown(existing);
        output::write_over(&folder.join(format!("{}.md", self.suite)), page.as_bytes())?;
        output::write_over(&folder.join(format!("{}.json", self.suite)), self.json()?.as_bytes())?;
        Ok(page)
    }

    /// Returns the data with one line for each bug, so that a run changes only the lines of its bugs.
    fn json(&self) -> Result<String> {
        let Self { schema, suite, tests, bugs } = self;
        let (suite, tests) = (serde_json::to_string(suite)?, serde_json::to_string(tests)?);
        let bugs = bugs.iter().map(serde_json::to_string).collect::<Result<Vec<_>, _>>()?.join(",\n");
        Ok(format!("{{\"schema\":{schema},\"suite\":{suite},\"tests\":{tests},\"bugs\":[\n{bugs}\n]}}\n"))
    }

    fn markdown(&self, existing: &[Bug]) -> String {
        let mut page = format!("# Which test of `{}` finds which seeded bug\n", self.suite);
        let columns: Vec<&str> = self.tests.iter().map(|test| short(test)).collect();
        let _never_fails =
            write!(page, "\n| bug | as it says | {} | seconds | last run |\n", columns.join(" | "));
        let _never_fails = writeln!(page, "|---|---|{}---|---|", "---|".repeat(self.tests.len()));
        for row in &self.bugs {
            let cells = self.tests.iter().map(|test| {
                row.tests.iter().find(|found| found.test == *test).map(Found::cell).unwrap_or_default()
            });
            let cells: Vec<String> = cells.collect();
            let verdict = if row.problem.is_none() { "killed" } else { "NO" };
            let named = if row.whole { "" } else { ", named tests only" };
            let _never_fails = writeln!(
                page,
                "| {} | {verdict} | {} | {:.1} | {}{named} |",
                row.bug,
                cells.join(" | "),
                row.seconds,
                row.origin.text()
            );
        }
        // Little follows from a gap where bugs are missing.
        let known = |bug: &Bug| self.bugs.iter().any(|row| row.bug == bug.name && row.whole);
        if existing.iter().filter(|bug| bug.part == self.suite).all(known) {
            let lists = [
                ("Tests that find nothing that no other test finds", self.replaceable()),
                ("Tests that find nothing at all", self.find_nothing()),
            ];
            for (about, tests) in lists.iter().filter(|(_, tests)| !tests.is_empty()) {
                let _never_fails = write!(page, "\n{about}: {}.\n", tests.join(", "));
            }
        }
        page
    }

    /// The tests that could go: each bug that they find is found by another test as well.
    fn replaceable(&self) -> Vec<&str> {
        let alone: BTreeSet<&str> = self
            .bugs
            .iter()
            .filter_map(|row| match row.tests.as_slice() {
                [found] => Some(&*found.test),
                _ => None,
            })
            .collect();
        self.tests.iter().map(|test| &**test).filter(|test| !alone.contains(test)).collect()
    }

    /// The tests that find no bug at all.
    fn find_nothing(&self) -> Vec<&str> {
        let find: BTreeSet<&str> =
            self.bugs.iter().flat_map(|row| &row.tests).map(|found| &*found.test).collect();
        self.tests.iter().map(|test| &**test).filter(|test| !find.contains(test)).collect()
    }
}

/// `t04_search_large_tally` → `t04`.
fn short(test: &str) -> &str {
    test.split('_').next().unwrap_or(test)
}

#[cfg(test)]
mod tests_of_the_matrix {
    use super::*;
    use crate::bugs::Expected;
    use crate::patched::Patch;
    use crate::results;
    use crate::suite::Outcome;

    fn kill(name: &str, failing: &[&str]) -> Kill {
        let expected =
            |test: &&str| Expected { test: (*test).to_owned(), cause: "violated".to_owned(), detector: None };
        let bug = Bug {
            name: name.to_owned(),
            lab: "x".to_owned(),
            about: String::new(),
            part: "part2".to_owned(),
            expected: failing.iter().map(expected).collect(),
            patch: Patch::parse("--- a/x\n+++ b/x\n@@ -1 +1 @@\n-a\n+b\n", 1).unwrap(),
        };
        let line = |test: &str| {
            let end = if failing.contains(&test) {
                r#""fail","cause":"violated","states":81,"seconds":0.25,"stages":[{"depth":4},{"depth":7}],"earned":0"#
            } else {
                r#""pass","earned":1"#
            };
            format!(r#"{{"record":"test","test":"{test}","points":1,"verdict":{end}}}"#)
        };
        let lines = ["t01_a", "t02_b", "t03_c"].map(line).join("\n");
        Kill { bug, outcome: Outcome::Ran(results::parse(&lines).unwrap()), seconds: 1.0 }
    }

    fn origin() -> Origin {
        let (day, commit) = (Some("2026-11-21".to_owned()), Some("c0ffee".to_owned()));
        Origin { day, commit, changed: false }
    }

    #[test]
    fn the_matrix_shows_findings_and_spare_tests() {
        let mut survivor = kill("survives", &[]);
        survivor.bug.expected = kill("", &["t01_a"]).bug.expected;
        let kills = [kill("one", &["t01_a"]), kill("both", &["t01_a", "t02_b"]), survivor];
        let existing: Vec<Bug> = kills.iter().map(|kill| kill.bug.clone()).collect();
        let matrix = Matrix::new("part2", &kills.iter().collect::<Vec<_>>(), &origin(), true);
        insta::assert_snapshot!(matrix.markdown(&existing), @"
        # Which test of `part2` finds which seeded bug

        | bug | as it says | t01 | t02 | t03 | seconds | last run |
        |---|---|---|---|---|---|---|
        | one | killed | violated (depth 7, 81 states, 0.3 s) |  |  | 1.0 | 2026-11-21 c0ffee |
        | both | killed | violated (depth 7, 81 states, 0.3 s) | violated (depth 7, 81 states, 0.3 s) |  | 1.0 | 2026-11-21 c0ffee |
        | survives | NO |  |  |  | 1.0 | 2026-11-21 c0ffee |

        Tests that find nothing that no other test finds: t02_b, t03_c.

        Tests that find nothing at all: t03_c.
        ");
        assert_eq!(matrix.bugs[2].problem.as_deref(), Some("survives: `t01_a` passes"));

        // Where a bug is missing, it does not say that a test is not needed.
        let part = Matrix::new("part2", &[&kills[0]], &origin(), true);
        assert!(!part.markdown(&existing).contains("no other test"), "{}", part.markdown(&existing));
    }

    #[test]
    fn rows_stay_until_their_bugs_run_again_or_go() {
        let folder = tempfile::tempdir().unwrap();
        let kills = [kill("a", &["t01_a"]), kill("b", &["t02_b"]), kill("gone", &["t03_c"])];
        let existing: Vec<Bug> = kills[..2].iter().map(|kill| kill.bug.clone()).collect();
        let old = Matrix::new("part2", &kills.iter().collect::<Vec<_>>(), &Origin::default(), true);
        old.write(folder.path(), &existing).unwrap();

        let data = std::fs::read_to_string(folder.path().join("part2.json")).unwrap();
        assert_eq!(data.lines().count(), kills.len() + 2, "{data}");

        let mut new = Matrix::new("part2", &[&kill("b", &["t01_a", "t02_b"])], &origin(), true);
        new.keep(Matrix::read(folder.path(), "part2").unwrap().unwrap(), &existing);
        let rows: Vec<(&str, usize)> = new.bugs.iter().map(|row| (&*row.bug, row.tests.len())).collect();
        assert_eq!(rows, [("a", 1), ("b", 2)]);
        assert_eq!((new.day("a"), new.day("b"), new.day("gone")), (None, Some("2026-11-21"), None));

        std::fs::write(folder.path().join("part2.json"), "{}").unwrap();
        let error = format!("{:#}", Matrix::read(folder.path(), "part2").unwrap_err());
        assert!(error.contains("is not a kill matrix"), "{error}");
    }
}
