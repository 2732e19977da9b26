//! A grading folder whose tests compile nothing: each upload states its points, of 40.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Result, ensure};
use clap::Parser;
use format::{Files, Judgement, Selection};

use crate::grade::Grade;
use crate::grade::intake::tests::zip;
use crate::grade::run::{Setup, Task, Tester};
use crate::grade::store::grades::{SuiteGrade, Tests, Worth};
use crate::grade::store::results::Results;
use crate::results::Record;
use crate::{fixture, generate};

pub(super) const LATE: &str =
    "[late]\ndue = 2026-02-10T18:00:00\nzone = 'Europe/Berlin'\npercent_per_day = 10\n";
pub(super) const CANVAS: &str = "Student,ID,SIS Login ID,Section";
pub(super) const WORKSHEET: &str = "Identifier,Full name,Grade,Maximum Grade";

/// The points that a fix of t02 adds.
pub(super) const FIX: u8 = 3;

pub(super) fn sources(points: u8) -> Vec<(String, Vec<u8>)> {
    ["lib", "server", "tally"]
        .map(|name| (format!("labs/echo/src/{name}.rs"), format!("// {points}").into_bytes()))
        .into()
}

/// Returns an upload. One of no points is unreadable.
pub(super) fn work(points: u8) -> Vec<u8> {
    if points == 0 { b"Rar!\x1a\x07".to_vec() } else { zip(&sources(points)) }
}

/// The machine that runs the tests.
#[derive(Default)]
pub(super) struct Machine {
    /// The number of tasks that it has run.
    pub(super) runs: AtomicUsize,
    /// The number after which it fails.
    pub(super) fails_after: Option<usize>,
    /// Whether t02 runs out of time.
    pub(super) is_busy: bool,
}

struct Stated {
    machine: std::sync::Arc<Machine>,
    tests: Tests,
    bonus: u8,
}

impl Tester for Stated {
    fn tests(&self) -> &Tests {
        &self.tests
    }

    /// Gives the first five of the stated points in t01, and the others in t02.
    fn test(&self, _: usize, task: &Task, files: &Files, results: Results<'_>) -> Result<()> {
        ensure!(
            self.machine.fails_after.is_none_or(|most| self.machine.runs.load(Ordering::SeqCst) < most),
            "no power"
        );
        self.machine.runs.fetch_add(1, Ordering::SeqCst);

        let stated: f64 = host::decode(&files["labs/echo/src/tally.rs"])[3..].parse().unwrap_or(0.0);
        let record = |worth: &Worth| match &*worth.test {
            "t02" if self.machine.is_busy => worth.record(Judgement::Fail, "timed-out", "too slow"),
            test => {
                let earned = if test == "t01" { stated } else { stated - 5.0 + f64::from(self.bonus) };
                Record {
                    earned: earned.clamp(0.0, worth.points),
                    cause: None,
                    ..worth.record(Judgement::Pass, "", "")
                }
            }
        };
        let tests = self.tests["echo"].iter().map(record).collect();
        results.put(&task.hash, &SuiteGrade { suite: "echo".to_owned(), problem: None, tests })
    }
}

#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    grade: Grade,
}

/// A directory with the handouts `old` and `fixed`, and the grading folder `g`. Each run saves `roster` and `marks` first.
pub(super) struct Folder {
    dir: tempfile::TempDir,
    pub(super) roster: String,
    pub(super) marks: String,
    /// The options of the next run.
    options: Vec<String>,
    pub(super) machine: std::sync::Arc<Machine>,
    pub(super) is_final: bool,
}

impl Folder {
    pub(super) fn new(roster: impl Into<String>, marks: impl Into<String>) -> Self {
        static HANDOUTS: std::sync::LazyLock<[crate::tree::Tree; 2]> = std::sync::LazyLock::new(|| {
            let course = fixture::course();
            let old = generate::build(course.path(), &Selection::default()).unwrap().tree;
            let suite = course.path().join("tests/echo.rs");
            fs::write(&suite, fs::read_to_string(&suite).unwrap() + "// Fixed.\n").unwrap();
            [old, generate::build(course.path(), &Selection::default()).unwrap().tree]
        });

        let dir = tempfile::tempdir().unwrap();
        HANDOUTS
            .iter()
            .zip(["old", "fixed"])
            .for_each(|(tree, name)| tree.write(&dir.path().join(name)).unwrap());
        let (roster, marks) = (roster.into(), marks.into());
        let options = ["--handout", "old"].map(str::to_owned).into();
        Self { dir, roster, marks, options, machine: Default::default(), is_final: false }
    }

    pub(super) fn with(&mut self, option: &str) -> &mut Self {
        self.options.push(option.to_owned());
        self
    }

    pub(super) fn path(&self, path: &str) -> PathBuf {
        self.dir.path().join(path)
    }

    pub(super) fn write(&self, path: &str, bytes: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), bytes).unwrap();
    }

    /// Reads a file of the grading folder.
    pub(super) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path("g").join(file)).unwrap()
    }

    pub(super) fn table(&self, file: &str) -> Vec<BTreeMap<String, String>> {
        csv::Reader::from_path(self.path("g").join(file)).unwrap().deserialize().map(Result::unwrap).collect()
    }

    /// Runs the command. An argument that names something in the directory is a path.
    pub(super) fn try_run(&mut self, arguments: &[&str]) -> Result<(), String> {
        self.write("export.csv", &self.roster);
        self.write("g/marks.toml", format!("# Ours.\n{}", self.marks));
        let mut words = std::mem::take(&mut self.options);
        words.retain(|word| !arguments.contains(&"--handout") || word != "--handout" && word != "old");
        words.extend(arguments.iter().map(|word| (*word).to_owned()));
        let in_place = |word: String| {
            if self.path(&word).exists() { self.path(&word).into_os_string() } else { word.into() }
        };
        let words = ["grade".to_owned(), "g".to_owned()].into_iter().chain(words).map(in_place);

        let done = Arguments::parse_from(words).grade.run_with(&|setup: Setup<'_>| {
            let tests = [("t01", 5.0), ("t02", 35.0)].map(|(test, points)| Worth {
                test: test.to_owned(),
                points,
                hidden: false,
            });
            let is_fixed = setup.exam.tree.text("tests/echo.rs")?.contains("Fixed");
            let (machine, tests) = (self.machine.clone(), [("echo".to_owned(), tests.into())].into());
            Ok(Box::new(Stated { machine, tests, bonus: if is_fixed { FIX } else { 0 } }))
        });
        self.is_final = done.map_err(|error| format!("{error:#}"))?;
        Ok(())
    }

    #[track_caller]
    pub(super) fn run(&mut self, arguments: &[&str]) -> &mut Self {
        self.try_run(arguments).unwrap();
        self
    }

    /// Saves a download of uploads with their points.
    pub(super) fn download(&mut self, uploads: &[(&str, u8)]) -> &mut Self {
        let _not_there = fs::remove_dir_all(self.path("in"));
        uploads.iter().for_each(|(name, points)| self.write(&format!("in/{name}"), work(*points)));
        self
    }

    /// Grades such a download, with the roster if there is one.
    #[track_caller]
    pub(super) fn grade(&mut self, uploads: &[(&str, u8)]) -> &mut Self {
        let files = if self.roster.is_empty() { &["in"][..] } else { &["in", "export.csv"] };
        self.download(uploads).run(files)
    }

    /// Gives a new export alone.
    #[track_caller]
    pub(super) fn export(&mut self, roster: impl Into<String>) -> &mut Self {
        self.roster = roster.into();
        self.run(&["export.csv"])
    }

    /// Adds to the marks, and runs without files.
    #[track_caller]
    pub(super) fn mark(&mut self, tables: &str) -> &mut Self {
        self.marks += &format!("\n{tables}\n");
        self.run(&[])
    }

    /// Returns the flags on the class page.
    pub(super) fn flags(&self) -> String {
        let page = self
            .read("index.html")
            .replace("<code>", "`")
            .replace("</code>", "`")
            .replace("&#39;", "'")
            .replace("&quot;", "\"");
        page.split_once("<h2>Flagged").map_or("", |(_, rest)| rest.split("</ul>").next().unwrap()).to_owned()
    }

    /// Reviews all flags.
    pub(super) fn review(&mut self) -> &mut Self {
        let flags = self.flags();
        let ids = Vec::from_iter(flags.lines().filter_map(|line| line.strip_prefix("<li>`")?.get(..8)));
        self.mark(&format!("[[reviewed]]\nflags = {ids:?}"))
    }

    /// Returns the ID of the upload that was added at this position.
    pub(super) fn id(&self, position: usize) -> String {
        self.uploads()[position]["id"].as_str().unwrap().to_owned()
    }

    pub(super) fn stored(&self, file: &str) -> serde_json::Value {
        serde_json::from_str(&self.read(&format!("store/{file}"))).unwrap()
    }

    pub(super) fn uploads(&self) -> Vec<serde_json::Value> {
        self.stored("uploads.json")["all"].as_array().unwrap().clone()
    }

    /// Returns all grades, each with `?` if it is flagged.
    pub(super) fn grades(&self) -> String {
        let grade = |row: &BTreeMap<String, String>| {
            format!("{}{}", row["grade"], if row["needs a person"].is_empty() { "" } else { "?" })
        };
        Vec::from_iter(self.table("students.csv").iter().map(grade)).join(" ")
    }

    /// Asserts the grades, and that a flag has this text. An empty one means that nothing is flagged.
    #[track_caller]
    pub(super) fn gives(&mut self, grades: &str, flag: &str) -> &mut Self {
        let flags = self.flags();
        assert_eq!((&*self.grades(), self.is_final), (grades, flag.is_empty()), "{flags}");
        assert!(flags.contains(flag), "{flags}");
        self
    }

    /// Asserts the last cells of the gradebook's rows.
    #[track_caller]
    pub(super) fn imports(&mut self, grades: &str) -> &mut Self {
        let book = self.read("gradebook.csv");
        let rows = book.lines().skip(1).filter(|row| !row.contains("Points Possible"));
        assert_eq!(Vec::from_iter(rows.filter_map(|row| row.rsplit(',').next())).join(" "), grades, "{book}");
        self
    }

    /// Returns the number of tasks since the last call.
    pub(super) fn runs(&self) -> usize {
        self.machine.runs.swap(0, Ordering::SeqCst)
    }
}
