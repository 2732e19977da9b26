//! Turns a graded class, its marks and its roster into each student's points, with their grounds and the open questions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use crate::console::listed;
use crate::grade::class::Class;
use crate::grade::grades::{Graded, total};
use crate::grade::late::{Clues, Ruling};
use crate::grade::marks::{Applied, Marks};
use crate::grade::names::{Names, Target};
use crate::grade::recipients::Recipients;
use crate::grade::roster::{Entry, Gradebook, Roster};
use crate::grade::ties::{Stale, Ties, Uploads};

/// A row of the roster, or a submission that belongs to none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Student {
    pub(crate) name: String,
    pub(crate) submission: Option<String>,
    /// The points, unless the gradebook stays unchanged.
    pub(crate) points: Option<f64>,
    /// The sources of the four facts, in words.
    pub(crate) identity: String,
    pub(crate) team: String,
    pub(crate) time: String,
    pub(crate) deadline: String,
    /// The reasons why a person has to look.
    pub(crate) doubts: Vec<String>,
    /// Whether there is no submission, and no doubt about that.
    pub(crate) is_absent: bool,
}

impl Student {
    pub(crate) const HEADINGS: [&str; 8] =
        ["student", "submission", "points", "identified by", "team", "time", "deadline", "needs a person"];

    pub(crate) fn cells(&self) -> [String; 8] {
        let Self { name, submission, points, identity, team, time, deadline, doubts, .. } = self.clone();
        let points = points.map(|points| points.to_string()).unwrap_or_default();
        [name, submission.unwrap_or_default(), points, identity, team, time, deadline, doubts.join("; ")]
    }
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Decided {
    pub(crate) students: Vec<Student>,
    pub(crate) marks: Applied,
    pub(crate) gradebook: Option<Gradebook>,
    pub(crate) recipients: Recipients,
    /// The things about submissions and students that need a person, one a line.
    pub(crate) attention: Vec<String>,
}

/// Applies the marks to a class. Students without a submission get 0 only if the grading `is_complete`.
pub(crate) fn decide(
    class: &mut Class,
    marks: &Marks,
    roster: Option<&Roster>,
    ties: &mut Ties,
    is_complete: bool,
) -> Result<Decided> {
    let mut applied = Applied::default();
    let teams = marks.teams(&class.graded, &mut applied);
    let matches = roster.map(|roster| roster.matches(&mut class.graded, &teams));
    let matched = roster.zip(matches.as_ref());
    let names = Names::of(&class.graded, matched);
    let Stale { reviews, doubts } =
        ties.update(Uploads { class: &class.graded, matched, is_complete }, marks, &names);
    applied.doubts = doubts;
    marks.apply(class, &names, &reviews, &mut applied);
    let clues = matched.map(|(roster, matches)| roster.clues(matches)).unwrap_or_default();
    let rulings = marks.adjust(class, &names, clues, &mut applied);

    let lapsed = reviews.iter().flat_map(|name| names.candidates(name).0).collect();
    let review = Review { class, marks, applied: &applied, rulings: &rulings, lapsed };
    let mut attention = Vec::new();
    for (at, graded) in class.graded.iter().enumerate() {
        let concerns = review.concerns(at);
        attention.extend((!concerns.is_empty()).then(|| format!("{}: {}", graded.name, concerns.join("; "))));
    }
    let (mut students, mut gradebook) = (Vec::new(), None);
    let mut shown = BTreeSet::<usize>::new();
    if let Some((roster, matches)) = matched {
        let (mut by_doubt, mut points) = (BTreeMap::<String, Vec<String>>::new(), BTreeMap::new());
        for (row, entry) in &matches.entries {
            let doubts = review.doubts(roster, *row, entry);
            for doubt in &doubts {
                by_doubt.entry(doubt.clone()).or_default().push(roster.student(*row));
            }
            let student = review.student(roster, *row, entry, doubts, is_complete);
            points.extend(student.points.map(|points| (*row, points)));
            shown.extend(&entry.candidates);
            students.push(student);
        }
        let book = roster.fill(&points, class.points())?;
        for (row, student) in matches.entries.keys().zip(&mut students) {
            if let Some(why) = book.skipped.get(row).filter(|why| !marks.settles(why)) {
                by_doubt.entry((*why).to_owned()).or_default().push(student.name.clone());
                student.doubts.push((*why).to_owned());
            }
        }
        attention.extend(matches.problems.iter().cloned());
        attention.extend(by_doubt.iter().map(|(doubt, names)| format!("{}: {doubt}", listed(names))));
        attention.extend(book.problems.iter().filter(|problem| !marks.settles(problem)).cloned());
        gradebook = Some(book);
    }
    for at in (0..class.graded.len()).filter(|at| !shown.contains(at)) {
        let mut student = review.submission(at);
        student.doubts.extend(roster.map(|_| "matches no row of the roster".to_owned()));
        students.push(student);
    }
    let recipients =
        matched.map(|(roster, matches)| Recipients::of(class, roster, matches)).unwrap_or_default();
    attention.extend(recipients.problem(class).filter(|problem| !marks.settles(problem)));
    Ok(Decided { students, marks: applied, gradebook, recipients, attention })
}

/// Everything that is known about a marked class.
struct Review<'a> {
    class: &'a Class,
    marks: &'a Marks,
    applied: &'a Applied,
    rulings: &'a [Ruling],
    /// Those whose review was about another upload.
    lapsed: BTreeSet<Target>,
}

impl Review<'_> {
    /// Drops the doubts that a person has reviewed.
    fn open(&self, target: Target, mut doubts: Vec<String>) -> Vec<String> {
        doubts.retain(|doubt| !self.applied.reviewed.contains(&target) && !self.marks.settles(doubt));
        if !doubts.is_empty() && self.lapsed.contains(&target) {
            doubts.push(
                "the upload has changed since its review; name it in another `[[reviewed]]`".to_owned(),
            );
        }
        doubts
    }

    fn of_marks(&self, target: Target) -> impl Iterator<Item = String> {
        self.applied.doubts.get(&target).into_iter().flatten().cloned()
    }

    /// Returns whether the awards of a student without a submission would replace a grade.
    fn would_overwrite(&self, roster: &Roster, row: usize) -> bool {
        self.applied
            .awarded
            .get(&row)
            .is_some_and(|points| roster.has_other_grade(row, *points, self.class.points()))
    }

    fn concerns(&self, at: usize) -> Vec<String> {
        let own = self.class.graded[at].concerns().into_iter().chain(self.of_marks(Target::Submission(at)));
        self.open(Target::Submission(at), own.chain(self.rulings[at].doubts.iter().cloned()).collect())
    }

    /// Returns the doubts about a student that are not those of the submission.
    fn doubts(&self, roster: &Roster, row: usize, entry: &Entry) -> Vec<String> {
        if entry.problem.is_some() || roster.is_excused(row) {
            return Vec::new();
        }
        let mut doubts = entry.doubts.clone();
        doubts.extend(roster.contradiction(row, entry));
        let Some(at) = entry.submission else {
            let is_extended =
                self.applied.extended.contains(&Target::Absent(row)) || roster.extension(row).is_some();
            doubts.extend(is_extended.then(|| "no submission, but an extension".to_owned()));
            if self.would_overwrite(roster, row) {
                doubts.push(
                    "no submission, but an award and a grade in the roster; the grade stays".to_owned(),
                );
            }
            doubts.extend(self.of_marks(Target::Absent(row)));
            return self.open(Target::Absent(row), doubts);
        };
        let graded = &self.class.graded;
        let better = entry.candidates.iter().find(|other| graded[**other].earned() > graded[at].earned());
        doubts.extend(better.map(|other| {
            format!(
                "the latest submission counts, but earns less: {} after {}",
                graded[at].name, graded[*other].name
            )
        }));
        self.open(Target::Submission(at), doubts)
    }

    fn submission(&self, at: usize) -> Student {
        let (graded, Ruling { time, deadline, error, .. }) =
            (&self.class.graded[at], self.rulings[at].clone());
        let mut doubts = self.concerns(at);
        doubts.extend(error.into_iter().chain(self.applied.misnamed(Target::Submission(at))));
        let (name, points) = (graded.name.clone(), Some(graded.earned()));
        let identity = "its name in the download".to_owned();
        Student {
            submission: Some(name.clone()),
            name,
            identity,
            points,
            time,
            deadline,
            doubts,
            ..Student::default()
        }
    }

    fn student(
        &self,
        roster: &Roster,
        row: usize,
        entry: &Entry,
        doubts: Vec<String>,
        is_complete: bool,
    ) -> Student {
        let mut student = entry.submission.map(|at| self.submission(at)).unwrap_or_default();
        (student.name, student.team) = (roster.student(row), entry.team.clone());
        student.doubts.extend(doubts.into_iter().chain(entry.problem.clone()));
        if let Some(at) = entry.submission {
            student.identity = entry.own.get(&at).map_or("a teammate's upload", String::as_str).to_owned();
        } else {
            student.doubts.extend(self.applied.misnamed(Target::Absent(row)));
            student.doubts.extend((!is_complete).then(|| "the grading is incomplete".to_owned()));
            student.is_absent = student.doubts.is_empty() && !roster.is_excused(row);
            let awards = self.applied.awarded.get(&row);
            let is_free = roster.is_ungraded(row) || awards.is_some() && !self.would_overwrite(roster, row);
            if student.is_absent && is_free {
                student.points = Some(total(awards.copied()));
            }
        }
        if roster.is_excused(row) {
            (student.points, student.deadline) = (None, "excused in the roster".to_owned());
        }
        student
    }
}

/// Returns the extensions of each submission before it is graded, for choosing its commit.
pub(crate) fn extensions(
    class: &mut [Graded],
    marks: &Marks,
    roster: Option<&Roster>,
) -> BTreeMap<usize, Clues> {
    // The marks' problems are reported after grading.
    let mut applied = Applied::default();
    let teams = marks.teams(class, &mut applied);
    let matches = roster.map(|roster| roster.matches(class, &teams));
    let mut clues = BTreeMap::new();
    marks.extend(&Names::of(class, roster.zip(matches.as_ref())), &mut clues, &mut applied);
    clues
}
