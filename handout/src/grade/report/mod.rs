//! The reports of a graded class, for people and for other programs.

mod changes;
pub(super) mod cluster;
mod csv;
mod feedback;
mod gradescope;
mod html;
pub(super) mod publish;
pub(super) mod recipients;

use std::fmt::Write;
use std::path::Path;

use anyhow::Result;
use format::junit;

use crate::console::count;
use crate::grade::report::recipients::Recipients;
use crate::grade::review::questions::Question;
use crate::grade::review::student::Student;
use crate::grade::store::class::{self, Class};
use crate::grade::store::files::save;
use crate::grade::store::grades::{Graded, Grading, cents};
use crate::grade::store::log;

pub(super) use feedback::{GROUP_ZIP as GROUP_FEEDBACK, ZIP as FEEDBACK};

/// Saves a table. Excel needs a byte order mark to read it as UTF-8.
fn save_csv(path: &Path, text: &str) -> Result<()> {
    save(path, format!("{}{text}", if text.is_ascii() { "" } else { "\u{feff}" }))
}

/// Writes the reports of a class: those of each submission, and those of all together. `attention` has the things that need a person.
pub(super) fn write(
    class: &Class,
    students: &[Student],
    recipients: &Recipients,
    attention: &[Question],
    out: &Path,
) -> Result<()> {
    for (graded, heading) in class.graded.iter().zip(&recipients.headings) {
        write_one(graded, &class.grading, &heading.text, out)?;
    }
    save_csv(&out.join("grades.csv"), &csv::report(class, students))?;
    save_csv(&out.join("students.csv"), &csv::students(students))?;
    feedback::write(class, recipients, out)?;
    let page = html::page(class, students, attention, recipients.scale, &out.canonicalize()?);
    save(&out.join("index.html"), &page)?;

    // The next run finds its changes by this file, so it is replaced last.
    let mut lines = vec![serde_json::to_value(&class.grading)?];
    for graded in &class.graded {
        lines.push(serde_json::to_value(graded)?);
    }
    let mut text = String::new();
    for mut line in lines {
        class::without_times(&mut line);
        let _never_fails = writeln!(text, "{line}");
    }
    save(&out.join(log::RESULTS), &text)
}

/// Writes the reports of one submission, which may still be running.
pub(super) fn write_one(graded: &Graded, grading: &Grading, heading: &str, out: &Path) -> Result<()> {
    let folder = out.join("submissions").join(&graded.name);
    let results = gradescope::results(graded, grading, &out.join("submissions").join(graded.folder()))?;
    save(&folder.join("results.json"), results)?;
    let suites = graded.suites.iter().map(|suite| (&*suite.suite, suite.tests.iter().collect()));
    save(&folder.join("junit.xml"), junit::of_submission(&suites.collect::<Vec<_>>()))?;
    save(&folder.join("index.html"), html::submission(graded, grading, heading, &out.canonicalize()?))
}

/// Returns the text that is printed at the end.
pub(super) fn summary(class: &Class, seconds: u64) -> String {
    let all = class.points();
    let mut points: Vec<f64> = class.graded.iter().map(Graded::earned).collect();
    points.sort_by(f64::total_cmp);
    let full = points.iter().filter(|earned| **earned >= all).count();
    let middle = points.iter().zip(points.iter().rev()).nth(points.len() / 2);
    let median = middle.map_or(0.0, |(upper, lower)| cents(upper.midpoint(*lower)));
    let size = count(class.graded.len(), "submission");
    let mut text = format!("{size} in {seconds} s; {full} with all {all} points, median {median}\n");

    for status in ["refused", "does not compile", "look at it", "late"] {
        let has_it = |one: &&Graded| one.status() == status || status == "late" && one.origin.late;
        let names = Vec::from_iter(class.graded.iter().filter(has_it).map(|one| one.name.as_str()));
        if !names.is_empty() {
            text += &format!("{status}: {}\n", names.join(", "));
        }
    }
    for cluster in cluster::clusters(class).iter().filter(|cluster| cluster.members.len() > 1).take(10) {
        text += &format!("{} (see {})\n", cluster.heading(), cluster.exemplar.0.name);
    }
    text.extend(class.differences().map(|other| format!("warning: since the earlier grading, {other}\n")));
    text
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::grade::review::students;
    use crate::grade::store::grades::SuiteGrade;
    use crate::results::Record;

    #[test]
    fn the_median_of_an_even_class_is_between_its_middle_points() {
        let submission = |earned: &f64| {
            let tests = vec![Record { earned: *earned, ..Record::default() }];
            Graded::example("ada", vec![SuiteGrade { suite: "part2".to_owned(), problem: None, tests }])
        };
        for (points, median) in [(&[][..], 0.0), (&[111.0, 0.0], 55.5), (&[9.0, 1.0, 2.0], 2.0)] {
            let graded = points.iter().map(submission).collect();
            let text = summary(&Class { grading: Grading::example([]), graded, earlier: None }, 0);
            assert!(text.contains(&format!("median {median}\n")), "{text}");
        }
    }

    /// Other programs read these files.
    #[test]
    fn the_files_of_a_class_are_stable() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("results.jsonl"), include_str!("sample.jsonl")).unwrap();
        let (grading, graded) = log::read(&dir.path().join("results.jsonl")).unwrap();
        let mut class = Class { grading, graded: graded.into_values().collect(), earlier: None };
        save(&dir.path().join("submissions/ada/traces/t02.txt"), "1. server1 votes\n").unwrap();
        let decided =
            students::decide(&mut class, &Default::default(), None, &mut Default::default(), true).unwrap();
        write(&class, &[], &decided.recipients, &[], dir.path()).unwrap();
        let read = |path: &str| format!("== {path}\n{}", fs::read_to_string(dir.path().join(path)).unwrap());
        let each = |file: &str| {
            ["ada", "bob b", "cy", "dee"].map(|name| read(&format!("submissions/{name}/{file}")))
        };
        let data =
            [&[read("results.jsonl"), read("grades.csv")][..], &each("results.json"), &each("junit.xml")];
        insta::assert_snapshot!("data", data.concat().join("\n"));
        let pages = [&[read("index.html")][..], &each("index.html")];
        insta::assert_snapshot!(
            "pages",
            pages.concat().join("\n").replace(dir.path().canonicalize().unwrap().to_str().unwrap(), "OUT")
        );
    }
}
