//! The grades of a class: each student's grade with its grounds, the work behind it, and whether it goes into the gradebook.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::Cohort;
use super::candidates::Bound;
use super::flags::{Flag, Flags};
use super::score::{Scores, Tested};
use super::students::Set;
use crate::console::listed;
use crate::grade::marks::quoted;
use crate::grade::roster::Roster;
use crate::grade::store::grades::{Graded, Grading};

/// See the module.
#[derive(Debug)]
pub(crate) struct Grades {
    /// By the position of the student.
    pub(crate) students: BTreeMap<usize, Grade>,
    /// The work that counts for somebody, by the name of its submission. It has only the marks that all its students share.
    pub(crate) graded: Vec<Graded>,
    pub(crate) flags: Vec<Flag>,
    pub(crate) warnings: Vec<String>,
    /// The gradebook's points for one point of the tests.
    pub(crate) scale: f64,
}

/// A student's grade.
#[derive(Debug, Default)]
pub(crate) struct Grade {
    pub(crate) name: String,
    pub(crate) key: String,
    pub(crate) row: Option<usize>,
    /// The submission of the upload that counts.
    pub(crate) submission: Option<String>,
    /// The grade on the scale of the tests, and on that of the gradebook.
    pub(crate) points: f64,
    pub(crate) grade: f64,
    pub(crate) left_out: Option<LeftOut>,
    /// The texts of the flags that hold it back.
    pub(crate) flags: Vec<String>,
    /// The grounds, in words.
    pub(crate) identity: String,
    pub(crate) team: String,
    pub(crate) time: String,
    pub(crate) deadline: String,
    pub(crate) uploads: String,
}

/// The reason why a student is not in the gradebook.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LeftOut {
    #[error("flagged for review")]
    Flagged,
    #[error("the platform's {0} stays")]
    OnPlatform(String),
    /// Importing it again could only undo a later edit.
    #[error("the platform has the grade already")]
    Imported,
}

impl Grades {
    /// # Errors
    ///
    /// A waiver does not fit the tests.
    pub(crate) fn of(cohort: &Cohort<'_>, grading: &Grading, tested: &Tested) -> Result<Self> {
        let scores = Scores::new(cohort, grading, tested)?;
        let mut flags = Flags::new(&scores);
        let mut students = BTreeMap::new();
        let mut counted_uploads = BTreeMap::new();
        for (at, student) in cohort.present() {
            let (counted, graded) = scores.best(student, &cohort.personal[at], Bound::Least);
            flags.check(at, counted, &graded);
            counted_uploads.extend(counted.map(|upload| (at, upload)));

            let mut grade = grade(&scores, at, counted, &graded);
            if let Some((roster, row)) = cohort.roster.zip(student.row) {
                grade.left_out = against_platform(&mut flags, cohort, at, (roster, row), grade.grade);
            }
            students.insert(at, grade);
        }
        flags.check_deadline(&counted_uploads);

        let flags = flags.finish();
        for flag in &flags {
            for at in &flag.students {
                let Some(grade) = students.get_mut(at) else { continue };
                grade.flags.push(flag.text.clone());
                grade.left_out = Some(LeftOut::Flagged);
            }
        }

        let most = scores.scaled(grading.points());
        let above = listed(
            students
                .values()
                .filter(|grade| grade.grade > most)
                .map(|grade| format!("{} ({})", grade.name, grade.grade)),
        );
        let warnings =
            Vec::from_iter((!above.is_empty()).then(|| format!("above the maximum of {most}: {above}")));
        let graded = shared_work(&scores, &counted_uploads, &mut students);
        Ok(Self { students, graded, flags, warnings, scale: scores.scale })
    }
}

fn grade(scores: &Scores<'_>, at: usize, counted: Option<usize>, graded: &Graded) -> Grade {
    let cohort = scores.cohort;
    let student = &cohort.students.all[at];
    let lateness = counted.map(|upload| &cohort.lateness[upload]);
    let identity = |upload: usize| {
        if student.own.contains(&upload) {
            &*cohort.students.identified_by[upload]
        } else {
            "a teammate's upload"
        }
    };

    // A repository has too many commits to list.
    let needed = cohort.needed(student);
    let shown = student
        .uploads
        .iter()
        .filter(|upload| needed.contains(upload) || cohort.uploads.all[**upload].origin.commit.is_none());
    let describe = |upload: &usize| {
        let points = needed
            .contains(upload)
            .then(|| scores.scaled(scores.upload(*upload, &cohort.personal[at], Bound::Least).earned()));
        let facts = [
            cohort.uploads.all[*upload].mail.as_ref().map(|_| "mailed".to_owned()),
            Some(cohort.lateness[*upload].time.clone()).filter(|time| !time.is_empty()),
            Some(points.map_or("cannot count".to_owned(), |points| format!("gives {points}"))),
            (counted == Some(*upload)).then(|| "counts".to_owned()),
        ];
        format!(
            "{} ({})",
            cohort.uploads.all[*upload].id,
            Vec::from_iter(facts.into_iter().flatten()).join(", ")
        )
    };
    let mut uploads = Vec::from_iter(shown.map(describe));
    uploads.sort();

    Grade {
        name: student.name.clone(),
        key: student.key.clone(),
        row: student.row,
        submission: counted.map(|_| graded.name.clone()),
        points: graded.earned(),
        grade: scores.scaled(graded.earned()),
        identity: counted.map(identity).unwrap_or_default().to_owned(),
        team: listed(
            student
                .team
                .iter()
                .filter(|member| **member != at)
                .map(|member| &cohort.students.all[*member].name),
        ),
        time: lateness.map(|lateness| lateness.time.clone()).unwrap_or_default(),
        deadline: lateness.map(|lateness| lateness.deadline.clone()).unwrap_or_default(),
        uploads: uploads.join("; "),
        ..Grade::default()
    }
}

/// Compares a grade with the platform's. Somebody else's stays, and is flagged unless it was given with this grade in view.
fn against_platform(
    flags: &mut Flags<'_>,
    cohort: &Cohort<'_>,
    at: usize,
    (roster, row): (&Roster, usize),
    grade: f64,
) -> Option<LeftOut> {
    let (history, key, computed) = (&roster.kept.history, roster.key(row), grade.to_string());
    let foreign = history.foreign(&key).filter(|foreign| !cohort.personal[at].overwrites.contains(foreign));

    if let Some(foreign) = foreign {
        if *foreign == computed {
            return Some(LeftOut::Imported);
        }
        let doubt = match roster.exported_grade(row) {
            // The edit was undone, or the export is an older one.
            Some(shown) if shown != *foreign => Some(format!("this export has {shown}, like an older one")),
            _ if roster.is_excused(row) || history.last_written(&key) == Some(&computed) => None,
            _ => Some(format!("the grade is {computed}")),
        };
        if let Some(doubt) = doubt {
            let [student, stays] = [&roster.identifier(row), foreign].map(|text| quoted(text));
            let advice = format!(
                "# A review keeps {foreign}. This replaces it.\n[[overwrite]]\nstudents = [{student}]\nplatform_grade = {stays}\n"
            );
            flags.about_student(
                at,
                format!("the platform has {foreign} from somebody else, but {doubt}"),
                advice,
            );
        }
        return Some(LeftOut::OnPlatform(foreign.clone()));
    }

    if let Some(why) = roster.skips(row, grade) {
        flags.about_student(at, why, String::new());
    }
    // A later gradebook may have been imported since the export.
    let is_imported = history.platform.get(&key) == Some(&computed)
        && history.written.get(&key).is_some_and(|own| *own == [computed]);
    is_imported.then_some(LeftOut::Imported)
}

/// Returns the work that counts, as the students who share it may see it.
fn shared_work(
    scores: &Scores<'_>,
    counted: &BTreeMap<usize, usize>,
    grades: &mut BTreeMap<usize, Grade>,
) -> Vec<Graded> {
    let cohort = scores.cohort;
    let mut readers = BTreeMap::<(&String, &Set), Set>::new();
    for (student, upload) in counted {
        let work = (&cohort.uploads.all[*upload].name, &cohort.students.sharers[*upload]);
        readers.entry(work).or_default().insert(*student);
    }

    let mut all = Vec::<Graded>::new();
    let mut names = BTreeSet::new();
    for ((name, _), readers) in readers {
        let first = *readers.first().expect("a submission is listed with a reader");
        let marks = readers
            .iter()
            .fold(cohort.personal[first].clone(), |marks, other| marks.shared_with(&cohort.personal[*other]));
        let mut graded = scores.with_total(scores.upload(counted[&first], &marks, Bound::Least), &marks);
        graded.notes.extend(cohort.other_uploads(&cohort.students.all[first], counted[&first]));
        graded
            .comments
            .extend(marks.comment.iter().map(|at| cohort.marks.comment[*at].text.trim().to_owned()));

        // After a team has split, the uploads of one submission may count for different students.
        if !names.insert(name) {
            graded.name = format!("{name}_{}", graded.upload);
        }
        for reader in &readers {
            grades.entry(*reader).and_modify(|grade| grade.submission = Some(graded.name.clone()));
        }
        all.push(graded);
    }
    all
}
