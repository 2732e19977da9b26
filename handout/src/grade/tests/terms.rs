//! Random terms. After each run, every student has the points of a single grading with the same facts, or is listed. The reports agree, and
//! each changed grade was printed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use jiff::ToSpan;

use super::folder::{Folder, LATE};
use super::repositories::clones;
use super::{Dice, Term, laws};
use crate::grade::Platform;
use crate::grade::intake::tests::zip;

const STEPS: usize = 10;

/// Three teams and seven single students.
pub(super) const TEAMS: [&str; 10] = ["1-11", "team_1", "Équipe 7", "", "", "", "", "", "", ""];

/// An instructor with a course platform, and the folders of results so far.
struct Instructor {
    dice: Dice,
    out: Folder,
    earlier: Vec<Folder>,
    /// The roster, whose last column is empty.
    roster: String,
    /// The marks other than reviews, and the options of the first grading.
    marks: String,
    options: Vec<String>,
    /// The platform's grades by row, and those of them that a person typed.
    grades: Vec<String>,
    typed: BTreeMap<usize, String>,
    /// The doubts that were reviewed, by row.
    reviewed: BTreeMap<usize, String>,
    /// The rows whose upload only an older download has. The folder keeps it, and a single grading has never seen it.
    withdrawn: Vec<usize>,
    steps: Vec<&'static str>,
}

impl Instructor {
    fn new(dice: Dice, mut out: Folder, download: &Path) -> Self {
        out.grade_path(download);
        Self {
            dice,
            earlier: Vec::new(),
            roster: out.roster.clone(),
            marks: out.marks.clone(),
            options: out.options.clone(),
            grades: out.imported().into_iter().map(Option::unwrap_or_default).collect(),
            typed: BTreeMap::new(),
            reviewed: BTreeMap::new(),
            withdrawn: Vec::new(),
            steps: Vec::new(),
            out,
        }
    }

    fn export(&mut self) {
        let cells = [""].into_iter().chain(self.grades.iter().map(String::as_str));
        self.out.roster = self.roster.lines().zip(cells).flat_map(|(row, cell)| [row, cell, "\n"]).collect();
    }

    fn add_mark(&mut self, mark: &str) {
        self.marks += mark;
        self.out.marks += mark;
    }

    /// Pastes the offered reviews, and checks that they do what they say.
    fn review(&mut self) {
        let answers = self.out.attention.iter().map(|question| question.answer.as_str());
        let overwrites =
            String::from_iter(answers.filter(|answer| answer.starts_with("# Replaces the grade")));
        self.out.marks += &overwrites;
        for line in &self.out.mark().printed {
            let (_, new) = line.split_once(" → ").unwrap();
            assert!(!laws::is_fall(line), "{line}");
            assert!(overwrites.contains(&format!("now {new}.\n")), "{line}\n{overwrites}");
        }

        // Each award has 9 points.
        for (effect, allowed) in
            [("# Clears the flag", &[][..]), ("# Gives 0 points", &[" → 0", " → 9", " → 18", " → 27"])]
        {
            for question in self.out.attention.iter().filter(|question| question.answer.starts_with(effect)) {
                if !question.text.contains("notes.txt") {
                    self.out.marks += &question.answer;
                }
                for row in &question.students {
                    *self.reviewed.entry(*row).or_default() += &question.text;
                }
            }

            let printed = &self.out.mark().printed;
            let is_allowed =
                |line: &String| allowed.iter().any(|change| line.ends_with(change)) && !laws::is_fall(line);
            assert!(printed.iter().all(is_allowed), "{effect}: {printed:?}");
        }
    }

    /// Changes something about a student, and runs a command. A new download needs `grade`.
    fn step(&mut self, login: &str, download: &Path, is_new: bool) {
        if self.dice.one_in(2) {
            self.steps.push("review");
            self.review();
        }
        let before = self.out.grades.clone();
        let event = self.dice.pick(&["import", "type", "extension", "award"]);
        match event {
            "import" => {
                for (grade, cell) in self.grades.iter_mut().zip(self.out.imported()) {
                    *grade = cell.unwrap_or(grade.clone());
                }
            }
            "type" => {
                let row = self.dice.below(self.grades.len());
                self.grades[row] = format!("{}.77", self.dice.below(40));
                self.typed.insert(row, self.grades[row].clone());
            }
            "extension" => self.add_mark(&format!("[[extension]]\nsubmissions = ['{login}']\ndays = 2\n")),
            _ => self.add_mark(&format!("[[award]]\nsubmissions = ['{login}']\npoints = 9\nwhy = 'talk'\n")),
        }
        if is_new || event == "type" || self.dice.one_in(2) {
            self.steps.push("export");
            self.export();
        }
        let commands = ["resume", "resume", "regrade", "regrade t02", "mark", "mark", "one student"];
        let command = self.dice.pick(if is_new { &commands[..4] } else { &commands });
        self.steps.extend([event, command]);
        if command.starts_with("regrade") {
            let mut new = self.out.regrade();
            new.options.extend(command.ends_with("t02").then(|| "--tests=t02".to_owned()));
            self.earlier.push(std::mem::replace(&mut self.out, new));
        }
        if command == "mark" {
            self.out.mark();
        } else if command == "one student" {
            if let Err(error) = self.out.again(login, None) {
                assert!(error.to_string().contains("give an upload"), "{error:#}");
                self.out.mark();
            }
        } else {
            self.out.grade_path(download);
        }

        let after = self.out.grades.clone();
        laws::only_certain_grades_are_imported(
            &self.out.imported(),
            &after,
            &self.out.last_column("students.csv"),
        );
        laws::reports_agree(self.out.path(), &after);
        let exported = self.out.last_column("export.csv");
        laws::changes_are_printed(self.out.path(), [&before, &exported, &after], &self.out.printed);
    }

    /// Compares the results with those of a single grading, and returns the number of students that only the term lists.
    fn check(&self, download: &Path) -> usize {
        let mut single = Folder::new(&self.roster, &self.marks);
        (single.options, single.fixes) = (self.options.clone(), self.out.fixes);
        single.grade_path(download);
        let both = [&self.out, &single];
        let context = format!(
            "{} {:?}\n{}",
            self.dice.0,
            self.steps,
            both.map(|out| out.read("students.csv")).concat()
        );
        let [heading, true_heading] = both.map(|out| {
            out.read("gradebook.csv").trim_start_matches('\u{feff}').lines().next().map(str::to_owned)
        });
        assert_eq!(heading, true_heading, "{context}");
        let [has_stray, needs_stray] = both.map(|out| out.read("index.html").contains("notes.txt"));
        assert_eq!(has_stray, needs_stray, "{context}");
        let [grades, true_grades] = both.map(|out| &out.grades);
        let imported = self.out.imported();
        let [doubts, true_doubts] = both.map(|out| out.last_column("students.csv"));
        let students = self.out.read("students.csv");
        let has_earlier =
            Vec::from_iter(students.lines().skip(1).map(|row| row.contains("earlier work that counts")));
        for (row, grade) in grades.iter().enumerate() {
            if let Some(typed) = self.typed.get(&row) {
                assert_eq!((grade, &imported[row]), (typed, &None), "row {row} of {context}");
            } else if has_earlier[row] && *grade != true_grades[row] {
                // The single grading has never seen that upload.
                assert!(
                    grade.parse::<f64>().ok() > true_grades[row].parse().ok() || !doubts[row].is_empty(),
                    "row {row} of {context}"
                );
            } else if doubts[row].is_empty() && !self.withdrawn.contains(&row) {
                let reviewed = self.reviewed.get(&row).map_or("", String::as_str);
                assert!(
                    true_doubts[row].split("; ").all(|doubt| reviewed.contains(doubt)),
                    "row {row} of {context}"
                );
                assert!(imported[row].is_some() || *grade == self.grades[row], "row {row} of {context}");
                // Without its review, the single grading leaves the cell of an absent student empty.
                assert!(*grade == true_grades[row] || true_grades[row].is_empty(), "row {row} of {context}");
            }
        }
        (0..grades.len()).filter(|row| !doubts[*row].is_empty() && true_doubts[*row].is_empty()).count()
    }
}

/// Returns for each row whether the download has its upload.
fn has_upload(term: &Term) -> Vec<bool> {
    term.parties.iter().flat_map(|party| party.members.iter().map(|_| party.upload.is_some())).collect()
}

pub(super) fn seeds() -> std::ops::Range<usize> {
    0..std::env::var("TERMS").map_or(2, |seeds| seeds.parse().unwrap())
}

/// Saves a download, with an entry that is not a submission, under one of two names.
fn save(term: &Term, folder: &Path) -> PathBuf {
    let mut entries = term.download();
    if term.platform == Platform::Blackboard {
        entries.push(("notes.txt".to_owned(), Vec::new()));
    }
    let path = folder.join(term.dice.pick(&["all.zip", "all (1).zip"]));
    fs::write(&path, zip(&entries)).unwrap();
    path
}

#[test]
fn a_term_on_any_platform_ends_like_a_single_grading() {
    let (mut all, mut listed) = (0, 0);
    for platform in <Platform as clap::ValueEnum>::value_variants() {
        for seed in seeds() {
            let (mut term, downloads) = (Term::of(*platform, seed, &TEAMS), tempfile::tempdir().unwrap());
            let heading = if *platform == Platform::Moodle { ",Grade\n" } else { ",Lab (7)\n" };
            let roster = |term: &Term| term.roster().replace(",Grade\n", heading);
            let mut download = save(&term, downloads.path());
            let mut instructor =
                Instructor::new(term.dice.about("term"), Folder::new(roster(&term), &term.marks), &download);
            for _ in 0..STEPS {
                let is_new = term.dice.one_in(3);
                if is_new {
                    let had_upload = has_upload(&term);
                    for party in term.parties.iter_mut().filter(|_| term.dice.one_in(6)) {
                        let at = party.upload.as_ref().map_or(&term.due, |(at, _)| at) + 5.hours();
                        party.upload = (!term.dice.one_in(4)).then(|| (at, term.dice.pick(&[3, 25, 35])));
                    }
                    let lost = had_upload.iter().zip(has_upload(&term)).map(|(had, has)| *had && !has);
                    instructor
                        .withdrawn
                        .extend(lost.enumerate().filter(|(_, lost)| *lost).map(|(row, _)| row));
                    instructor.withdrawn.retain(|row| !has_upload(&term)[*row]);
                    (download, instructor.roster) = (save(&term, downloads.path()), roster(&term));
                }
                let login = term.parties[1 + term.dice.below(4)].members[0].login();
                instructor.step(&login, &download, is_new);
                listed += instructor.check(&download);
                all += instructor.grades.len();
            }
        }
    }
    assert!(listed * 8 <= all, "{listed} of {all} are listed only because of earlier runs");
}

#[test]
fn so_does_a_term_with_repositories() {
    for seed in seeds() {
        let dice = Dice(format!("repositories {seed}"), 0.into());
        let work = |day| format!("work {day} {}\n", 8 * dice.below(4) + day - 5);
        let history = || [10, 11, 13, 15].map(work).concat();
        let branch = "git switch -c side; work 05 20; git switch main";
        let clones = clones(&format!("cp -r . ../bo; {branch}; {} cd ../bo; {}", history(), history()));
        let out = Folder::new("login,Grade\nada,\nbo,\ncy,\ndee,\n", [LATE, ""][seed % 2])
            .with("--deadline=2026-02-12 18:00 Europe/Berlin");
        let mut instructor = Instructor::new(dice.about("term"), out, clones.path());
        for _ in 0..STEPS {
            instructor.step(dice.pick(&["ada", "bo"]), clones.path(), false);
            instructor.check(clones.path());
        }
    }
}
