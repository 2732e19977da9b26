//! A folder of results that is graded without compiling: each upload states its points, of 40.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Parser;

use crate::grade::class::{self, Class};
use crate::grade::grades::Graded;
use crate::grade::intake::tests::{COURSE, folder, zip};
use crate::grade::intake::{self, Submission};
use crate::grade::log::Log;
use crate::grade::marks::Marks;
use crate::grade::publish::{publish, tie_before_grading};
use crate::grade::rewind;
use crate::grade::roster::{GradebookOptions, Roster};

pub(super) const LATE: &str =
    "[late]\ndue = 2026-02-10T18:00:00\nzone = 'Europe/Berlin'\npercent_per_day = 10\n";
pub(super) const CANVAS: &str = "Student,ID,SIS Login ID,Section";
pub(super) const WORKSHEET: &str = "Identifier,Full name,Grade,Maximum Grade";

/// Returns an upload. One of no points is unreadable.
pub(super) fn work(points: u8) -> Vec<u8> {
    let file = |name| (format!("labs/echo/src/{name}.rs"), format!("// {points}").into_bytes());
    if points == 0 { b"Rar!\x1a\x07".to_vec() } else { zip(&["server", "tally"].map(file)) }
}

pub(super) fn class_of(submissions: &[Submission]) -> Class {
    let mut class = class::tests::class(&[("any", &[("t01", "pass", 5.0)])]);
    class.grading.suites.get_mut("part2").unwrap()[0].points = 40.0;
    let example = class.graded.remove(0);
    for submission in submissions {
        let Ok(content) = submission.read(&COURSE) else {
            let refused = Graded::refused(&submission.name, "unreadable", &class.grading);
            class.graded.push(Graded { origin: submission.origin.clone(), ..refused });
            continue;
        };
        let (name, hash) = (submission.name.clone(), content.tree.hash());
        let mut graded =
            Graded { name, hash, origin: content.origin, doubts: content.doubts, ..example.clone() };
        graded.suites[0].tests[0].earned =
            portable::decode(&content.tree.written["labs/echo/src/tally.rs"])[3..].parse().unwrap();
        class.graded.push(graded);
    }
    class
}

#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    gradebook: GradebookOptions,
    #[arg(long)]
    deadline: Option<String>,
    #[arg(long)]
    since: Option<PathBuf>,
}

pub(super) struct Folder {
    dir: tempfile::TempDir,
    pub(super) roster: String,
    pub(super) marks: String,
    options: Vec<String>,
    attention: Vec<String>,
}

impl Folder {
    pub(super) fn new(roster: impl Into<String>, marks: impl Into<String>) -> Self {
        let (roster, marks, options) = (roster.into(), marks.into(), vec!["grade".to_owned()]);
        Self { dir: tempfile::tempdir().unwrap(), roster, marks, options, attention: Vec::new() }
    }

    pub(super) fn with(mut self, option: &str) -> Self {
        self.options.push(option.to_owned());
        self
    }

    pub(super) fn path(&self) -> &Path {
        self.dir.path()
    }

    pub(super) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path().join(file)).unwrap()
    }

    /// Grades uploads with their points, as `--resume` does.
    pub(super) fn grade(&mut self, uploads: &[(&str, u8)]) -> &Self {
        let entries =
            Vec::from_iter(uploads.iter().map(|(name, points)| ((*name).to_owned(), work(*points))));
        self.grade_path(folder(&entries).path())
    }

    pub(super) fn grade_path(&mut self, download: &Path) -> &Self {
        let (out, mut arguments) = (self.dir.path(), Arguments::parse_from(&self.options));
        fs::write(out.join("marks.toml"), &self.marks).unwrap();
        fs::write(arguments.gradebook.roster.insert(out.join("export.csv")), &self.roster).unwrap();
        let (roster, marks) =
            (Roster::read(&arguments.gradebook, &[out]).unwrap(), Marks::read(out).unwrap().unwrap());
        let mut submissions = intake::find(&[download.to_owned()], &[], None, &COURSE).unwrap().submissions;
        if let Some(deadline) = &arguments.deadline {
            rewind(&mut submissions, &marks.deadline(deadline).unwrap(), &marks, roster.as_ref(), &COURSE)
                .unwrap();
        }
        tie_before_grading(out, arguments.since.as_deref()).unwrap();
        let mut class = class_of(&submissions);
        class.grading.deadline = arguments.deadline;
        let mut log = Log::open(out, &class.grading, true).unwrap();
        for graded in class.graded {
            log.add(graded).unwrap();
        }
        self.attention = publish(out, roster.as_ref(), &[]).unwrap().attention;
        self
    }

    /// Asserts each student's points, with a `?` for those who are listed, and a part of the reasons. An empty reason expects an empty list.
    #[track_caller]
    pub(super) fn gives(&self, points: &str, reason: &str) -> &Self {
        let rows = csv::Reader::from_path(self.path().join("students.csv")).unwrap().into_records().flatten();
        let got =
            Vec::from_iter(rows.map(|row| row[2].to_owned() + if row[7].is_empty() { "" } else { "?" }));
        let attention = self.attention.join("\n");
        assert_eq!(got.join(" "), points, "{attention}");
        assert!(attention.contains(reason) && attention.is_empty() == reason.is_empty(), "{attention}");
        self
    }
}
