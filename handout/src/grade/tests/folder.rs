//! A folder of results that is graded without compiling: each upload states its points, of 40.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use clap::Parser;
use format::Judgement;

use crate::grade::intake::Submission;
use crate::grade::intake::tests::{COURSE, folder, zip};
use crate::grade::options::{Options, Outcome};
use crate::grade::report::publish::publish;
use crate::grade::review::questions::Question;
use crate::grade::roster::Roster;
use crate::grade::run::facts::Facts;
use crate::grade::run::one::Task;
use crate::grade::run::pending::Pending;
use crate::grade::run::sources;
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Graded, Grading, SuiteGrade, Worth, earlier_folder};
use crate::grade::store::shard::Shard;
use crate::grade::{marks, regrade};
use crate::results::Record;

pub(super) const LATE: &str =
    "[late]\ndue = 2026-02-10T18:00:00\nzone = 'Europe/Berlin'\npercent_per_day = 10\n";
pub(super) const CANVAS: &str = "Student,ID,SIS Login ID,Section";
pub(super) const WORKSHEET: &str = "Identifier,Full name,Grade,Maximum Grade";

/// Returns an upload. One of no points is unreadable.
pub(super) fn work(points: u8) -> Vec<u8> {
    let file = |name| (format!("labs/echo/src/{name}.rs"), format!("// {points}").into_bytes());
    if points == 0 { b"Rar!\x1a\x07".to_vec() } else { zip(&["server", "tally"].map(file)) }
}

fn grading(fixes: u8) -> Grading {
    let tests = [("t01", 5.0), ("t02", 35.0)];
    let tests = tests.map(|(test, points)| Worth { test: test.to_owned(), points, hidden: false });
    Grading { grading_hash: fixes.to_string(), ..Grading::example([("part2".to_owned(), tests.to_vec())]) }
}

/// Gives the first five of the stated points in t01, and the others in t02. Each fix of that test adds a point.
fn run(task: Task<'_>, fixes: u8) -> Graded {
    let Task { name, content, grading, .. } = task;
    let stated: f64 = portable::decode(&content.tree.written["labs/echo/src/tally.rs"])[3..].parse().unwrap();
    let record = |Worth { test, points, .. }: Worth| {
        let earned = if test == "t01" { stated } else { stated - 5.0 + f64::from(fixes) };
        Record {
            test,
            points,
            earned: earned.clamp(0.0, points),
            verdict: Judgement::Pass,
            ..Record::default()
        }
    };
    let tests = grading.suites["part2"].iter().cloned().map(record).collect();
    Graded {
        origin: content.origin.clone(),
        knows_versions: content.origin.has_history(),
        doubts: content.doubts.clone(),
        notes: content.notes.clone(),
        suites: vec![SuiteGrade { suite: "part2".to_owned(), problem: None, tests }],
        ..Graded::new(name, content.tree.hash())
    }
}

pub(super) fn class_of(submissions: &[Submission]) -> Class {
    let grading = grading(0);
    let graded = submissions.iter().map(|submission| {
        let content = submission.read(&COURSE).unwrap();
        run(Task { name: &submission.name, content: &content, grading: &grading, version: None }, 0)
    });
    Class { graded: graded.collect(), grading, earlier: None }
}

pub(super) fn download(uploads: &[(&str, u8)]) -> tempfile::TempDir {
    folder(&Vec::from_iter(uploads.iter().map(|(name, points)| ((*name).to_owned(), work(*points)))))
}

#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    outcome: Outcome,
    #[arg(long)]
    deadline: Option<String>,
    #[arg(long)]
    since: Option<PathBuf>,
    #[arg(long)]
    tests: Vec<String>,
    #[arg(long)]
    shard: Option<Shard>,
}

pub(super) struct Folder {
    dir: tempfile::TempDir,
    pub(super) roster: String,
    pub(super) marks: String,
    pub(super) options: Vec<String>,
    /// The number of times that t02 was fixed.
    pub(super) fixes: u8,
    /// The points that t02 now gives besides, as on a less busy machine.
    pub(super) luck: u8,
    /// Each student's grade in the last reports, whether or not the gradebook has it.
    pub(super) grades: Vec<String>,
    pub(super) printed: Vec<String>,
    pub(super) attention: Vec<Question>,
    pub(super) warnings: Vec<String>,
}

impl Folder {
    pub(super) fn new(roster: impl Into<String>, marks: impl Into<String>) -> Self {
        let (roster, marks, options) = (roster.into(), marks.into(), vec!["grade".to_owned()]);
        Self {
            dir: tempfile::tempdir().unwrap(),
            roster,
            marks,
            options,
            fixes: 0,
            luck: 0,
            grades: Vec::new(),
            printed: Vec::new(),
            attention: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Fixes t02, and returns the folder for a regrade.
    pub(super) fn regrade(&self) -> Self {
        let new = Self { fixes: self.fixes + 1, ..Self::new(&self.roster, &self.marks) };
        new.with(&format!("--since={}", self.path().display()))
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
        self.grade_path(download(uploads).path())
    }

    /// Writes the marks and the roster, and returns the options of a run.
    pub(super) fn prepare(&self) -> Options {
        let Arguments { mut outcome, deadline, since, tests, shard } = Arguments::parse_from(&self.options);
        let out = self.path().to_owned();
        fs::write(out.join("marks.toml"), &self.marks).unwrap();
        fs::write(outcome.gradebook.roster.insert(out.join("export.csv")), &self.roster).unwrap();
        Options { out, outcome, deadline, since, only: tests, shard, resume: true, ..Options::default() }
    }

    pub(super) fn grade_path(&mut self, download: &Path) -> &Self {
        let options = Options { submissions: vec![download.to_owned()], ..self.prepare() };
        let facts = Facts::read(&options).unwrap();
        let intake = facts.intake(&COURSE).unwrap();
        let submissions = facts.submissions(&intake.submissions, &COURSE).unwrap();
        let pending = Pending::open(&facts, &COURSE, grading(self.fixes)).unwrap();
        pending.receive(&intake).unwrap();
        assert_eq!(pending.grade(&submissions, 2, |_, task| self.run(task)).unwrap(), [].into());
        self.publish(facts.roster.as_ref())
    }

    fn run(&self, task: Task<'_>) -> anyhow::Result<Graded> {
        let place = task.version.map_or(task.name.to_owned(), |id| earlier_folder(task.name, id));
        sources::keep(&task.content.tree, &self.path().join("submissions").join(place))?;
        Ok(run(task, self.fixes + self.luck))
    }

    /// Grades one student again, as `regrade` does, perhaps on a new upload with some points.
    pub(super) fn again(&mut self, student: &str, upload: Option<u8>) -> anyhow::Result<&Self> {
        let mail = upload.map(|points| download(&[("fixed.zip", points)]));
        self.again_with(student, mail.as_ref().map(|mail| mail.path().join("fixed.zip")))
    }

    pub(super) fn again_with(&mut self, student: &str, upload: Option<PathBuf>) -> anyhow::Result<&Self> {
        let submissions = Vec::from_iter(upload);
        let options = Options { submissions, since: None, ..self.prepare() };
        let facts = Facts::read(&options)?;
        let work = regrade::choose(&facts, &COURSE, student)?.unwrap();

        let pending = Pending::open(&facts, &COURSE, grading(self.fixes))?;
        pending.again(&work.record, &work.content, &|task| self.run(task))?;
        if let Some(table) = &work.table {
            marks::append(table, self.path())?;
            self.marks = self.read("marks.toml");
        }
        Ok(self.publish(facts.roster.as_ref()))
    }

    #[track_caller]
    pub(super) fn changes(&self, lines: &[&str]) -> &Self {
        assert_eq!(self.printed, lines);
        self
    }

    pub(super) fn mark(&mut self) -> &Self {
        let roster = Roster::read(&self.prepare().outcome.gradebook, &[self.path()]).unwrap();
        self.publish(roster.as_ref())
    }

    fn publish(&mut self, roster: Option<&Roster>) -> &Self {
        let published = publish(self.dir.path(), roster).unwrap();
        assert_eq!(
            self.path().join("gradebook.csv").exists(),
            roster.is_some() && !published.is_withheld && published.class.grading.shard.is_none()
        );
        if !published.is_withheld {
            let in_roster = published.students.iter().filter(|student| student.row.is_some());
            self.grades = in_roster.map(|student| student.grade.clone().unwrap_or_default()).collect();
        }
        self.attention = published.attention;
        self.printed = published.changes;
        self.warnings = published.warnings;
        self
    }

    /// Adds the lines of all questions to the marks, as a terminal shows them, and applies these.
    pub(super) fn paste(&mut self) -> &Self {
        self.marks
            .extend(self.attention.iter().map(|question| portable::printable(&question.answer).to_string()));
        self.mark()
    }

    /// Applies the alternatives that the questions offer as comments.
    pub(super) fn uncomment(&mut self) -> &Self {
        for (_, table) in self.attention.iter().filter_map(|one| one.answer.split_once("if uncommented:")) {
            self.marks += &format!("#{}", table.replace("\n# ", "\n"));
        }
        self.mark()
    }

    /// Applies the lines that are commented out because they accept a lower grade.
    pub(super) fn accept(&mut self) -> &Self {
        let answers = self.attention.iter().filter(|one| one.answer.starts_with("# Uncomment this only"));
        let lines = answers.flat_map(|one| one.answer.lines().take_while(|line| !line.starts_with("# Or")));
        for line in lines.filter(|line| line.starts_with("# [") || line.contains(" = ")) {
            self.marks += &format!("\n{}\n", &line[2..]);
        }
        self.mark()
    }

    /// Returns the cells in the last column of a table, without its heading.
    pub(super) fn last_column(&self, file: &str) -> Vec<String> {
        let rows = csv::Reader::from_path(self.path().join(file)).unwrap().into_records().map(Result::unwrap);
        rows.map(|row| row[row.len() - 1].to_owned()).collect()
    }

    /// Returns the gradebook's cell for each row of the export, if it has that row.
    pub(super) fn imported(&self) -> Vec<Option<String>> {
        let rows = |file: &str| {
            let text = self.read(file);
            let mut reader = csv::Reader::from_reader(text.trim_start_matches('\u{feff}').as_bytes());
            Vec::from_iter(reader.deserialize::<BTreeMap<String, String>>().map(Result::unwrap))
        };
        let book = rows("gradebook.csv");
        let column =
            self.read("gradebook.csv").lines().next().unwrap().rsplit(',').next().unwrap().to_owned();

        let cell = |student: BTreeMap<String, String>| {
            let fits = |(heading, cell): (&String, &String)| *heading == column || student[heading] == *cell;
            Some(book.iter().find(|row| row.iter().all(fits))?[&column].clone())
        };
        rows("export.csv").into_iter().map(cell).collect()
    }

    /// Asserts each student's points, with a `?` for those who are listed, and a part of the reasons. An empty reason expects an empty list.
    #[track_caller]
    pub(super) fn gives(&self, points: &str, reason: &str) -> &Self {
        let rows = csv::Reader::from_path(self.path().join("students.csv")).unwrap().into_records().flatten();
        let got =
            Vec::from_iter(rows.map(|row| row[2].to_owned() + if row[7].is_empty() { "" } else { "?" }));
        let attention = Vec::from_iter(self.attention.iter().map(Question::line)).join("\n");
        assert_eq!(got.join(" "), points, "{attention}");
        assert!(attention.contains(reason) && attention.is_empty() == reason.is_empty(), "{attention}");
        self
    }
}
