//! Ends a run: writes the gradebook, and prints the grades that changed and the cases that need a person.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::class::Class;
use super::{Written, cluster};
use crate::console::{count, listed, say};
use crate::grade::compute::flags::Flag;
use crate::grade::compute::grades::{Grade, LeftOut};
use crate::grade::compute::students::IN_ROSTER;
use crate::grade::folder::{FEEDBACK, Folder, GRADEBOOK, GROUP_FEEDBACK};
use crate::grade::marks;
use crate::grade::roster::Roster;
use crate::grade::store::grades::{Graded, cents};
use crate::grade::store::{files, stored};

/// The file that has the grades of the last run.
pub(crate) const LAST: &str = "grades.json";

/// Grades by the students' keys.
pub(crate) type LastGrades = BTreeMap<String, LastGrade>;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LastGrade {
    pub(crate) name: String,
    pub(crate) grade: f64,
}

pub(crate) fn publish(written: &Written, mut roster: Option<&mut Roster>, folder: &Folder) -> Result<()> {
    let Written { class, students, .. } = written;
    if let Some(roster) = &mut roster {
        write_gradebook(written, roster, folder)?;
    }

    let last = stored::read_if_present(&folder.stored(LAST))?.map(|last| by_student(last, students));
    let now =
        students.iter().map(|one| (one.key.clone(), LastGrade { name: one.name.clone(), grade: one.grade }));
    let now = LastGrades::from_iter(now);
    say(overview(class).trim_end());
    list("grades changed", last.map(|last| changes(&last, &now)).unwrap_or_default());
    stored::write(&folder.stored(LAST), &now)?;

    written.warnings.iter().for_each(|warning| say(format!("warning: {warning}")));
    list_flags(&written.flags, folder);
    if let Some(roster) = roster {
        list_students(students);
        say(format!("columns read from the export: {}", roster.read_columns()));
        say(format!("the gradebook: {} ({})", folder.join(GRADEBOOK).display(), roster.filled_column()));
    }
    list_feedback(written, folder);
    say(format!("the class: {}", folder.join("index.html").display()));
    Ok(())
}

/// The roster records the grades before anybody can import them.
fn write_gradebook(written: &Written, roster: &mut Roster, folder: &Folder) -> Result<()> {
    let imported = written.students.iter().filter(|one| one.left_out.is_none());
    let grades = BTreeMap::from_iter(imported.filter_map(|one| Some((one.row?, one.grade))));
    for (row, grade) in &grades {
        let key = roster.key(*row);
        roster.kept.history.note_written(key, grade.to_string());
    }

    roster.write(folder)?;
    files::save(&folder.join(GRADEBOOK), roster.gradebook(&grades, written.class.most())?)
}

/// Gives the grade of a submission that had no row in a roster to the students who have it now.
fn by_student(mut last: LastGrades, students: &[Grade]) -> LastGrades {
    let new = students.iter().filter(|one| one.row.is_some() && !last.contains_key(&one.key));
    let matched = Vec::from_iter(new.filter_map(|one| {
        let submission = one.submission.as_ref()?;
        Some((one, submission, last.get(submission)?.grade))
    }));
    for (one, submission, grade) in matched {
        last.remove(submission);
        last.insert(one.key.clone(), LastGrade { name: one.name.clone(), grade });
    }
    last
}

/// Returns a line for each grade that differs, whatever the cause is.
fn changes(last: &LastGrades, now: &LastGrades) -> Vec<String> {
    let line = |key: &String| {
        let before = last.get(key).map_or("no grade".to_owned(), |one| one.grade.to_string());
        let gone = if key.starts_with(IN_ROSTER) {
            "no grade, since the export lacks the student"
        } else {
            "no grade"
        };
        let after = now.get(key).map_or(gone.to_owned(), |one| one.grade.to_string());
        let name = &now.get(key).or(last.get(key))?.name;
        (before != after).then(|| format!("{}: {before} → {after}", listed([name])))
    };
    let mut lines =
        Vec::from_iter(BTreeSet::from_iter(last.keys().chain(now.keys())).into_iter().filter_map(line));
    lines.sort();
    lines
}

fn list(heading: &str, lines: Vec<String>) {
    say(format!("{heading}: {}", lines.len()));
    lines.iter().for_each(|line| say(format!("  {line}")));
}

pub(super) fn overview(class: &Class) -> String {
    let mut points: Vec<f64> =
        class.graded.iter().map(|graded| cents(graded.earned() * class.scale)).collect();
    points.sort_by(f64::total_cmp);
    let most = class.most();
    let full = points.iter().filter(|earned| **earned >= most).count();
    let middle = points.iter().zip(points.iter().rev()).nth(points.len() / 2);
    let median = middle.map_or(0.0, |(upper, lower)| cents(upper.midpoint(*lower)));
    let mut text = format!(
        "{}; {full} with all {most} points, median {median}\n",
        count(class.graded.len(), "submission")
    );

    for status in ["refused", "does not compile", "look at it", "not tested", "late"] {
        let has_it = |one: &&Graded| one.status() == status || status == "late" && one.origin.late;
        let names = listed(class.graded.iter().filter(has_it).map(|one| &one.name));
        if !names.is_empty() {
            text += &format!("{status}: {names}\n");
        }
    }
    for cluster in cluster::clusters(class).iter().filter(|cluster| cluster.members.len() > 1).take(10) {
        text += &format!("{} (see {})\n", cluster.heading(), cluster.exemplar.0.name);
    }
    text + &format!("suites that count: {}\n", class.grading.shares())
}

fn list_flags(flags: &[Flag], folder: &Folder) {
    say(format!("flagged for review: {}", flags.len()));
    for flag in flags {
        let id = flag.id.as_ref().map(|id| format!("[{id}] ")).unwrap_or_default();
        say(format!("  {id}{}", flag.line().replace('\n', "\\n")));
        flag.advice.lines().for_each(|line| say(format!("      {line}")));
    }

    if let Some(id) = flags.iter().find_map(|flag| flag.id.as_ref()) {
        let file = folder.join(marks::FILE);
        say(format!("to accept a case as it is, add its ID to {}, and run again:", file.display()));
        say(format!("  [[reviewed]]\n  flags = [\"{id}\"]"));
    }
}

fn list_students(students: &[Grade]) {
    let enrolled = || students.iter().filter(|one| one.row.is_some());
    let absent = Vec::from_iter(enrolled().filter(|one| one.submission.is_none()).map(|one| &one.name));
    if !absent.is_empty() {
        say(format!("{} without a submission: {}", count(absent.len(), "student"), listed(absent)));
    }

    let left_out = Vec::from_iter(enrolled().filter_map(|one| Some((one, one.left_out.as_ref()?))));
    if !left_out.is_empty() {
        say(format!("left out of the gradebook: {}", left_out.len()));
    }
    for (one, why) in left_out.iter().filter(|(_, why)| matches!(why, LeftOut::OnPlatform(_))) {
        say(format!("  {}: {why}, in place of {}", listed([&one.name]), one.grade));
    }
    for reason in [LeftOut::Flagged, LeftOut::Imported] {
        let names = listed(left_out.iter().filter(|(_, why)| **why == reason).map(|(one, _)| &one.name));
        if !names.is_empty() {
            say(format!("  {names}: {reason}"));
        }
    }
}

fn list_feedback(written: &Written, folder: &Folder) {
    let [feedback, by_group] = [FEEDBACK, GROUP_FEEDBACK].map(|name| folder.join(name));
    if feedback.exists() {
        say(format!("the feedback to upload: {}", feedback.display()));
        written
            .undelivered
            .iter()
            .for_each(|name| say(format!("  it lacks submissions/{name}/feedback.txt; send that yourself")));
    }
    if by_group.exists() {
        say(format!(
            "warning: some versions of Moodle need {} for teams; check the names on its confirmation page",
            by_group.display()
        ));
    }
}
