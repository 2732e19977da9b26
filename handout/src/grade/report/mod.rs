//! The reports of a graded class, for people and for other programs.

pub(super) mod cluster;
mod csv;
mod feedback;
mod gradescope;
mod html;
pub(super) mod publish;
pub(super) mod recipients;

use std::fmt::Write;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use format::junit;
use portable::titles::title;

use crate::console::count;
use crate::grade::report::recipients::Recipients;
use crate::grade::review::questions::Question;
use crate::grade::review::student::Student;
use crate::grade::store::class::{self, Class};
use crate::grade::store::grades::{Graded, Grading};

pub(super) use feedback::{GROUP_ZIP as GROUP_FEEDBACK, ZIP as FEEDBACK};

pub(super) fn save(path: &Path, text: &str) -> Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, text).with_context(|| format!("cannot write `{}`", path.display()))
}

/// Saves a table. Excel needs a byte order mark to read it as UTF-8.
fn save_csv(path: &Path, text: &str) -> Result<()> {
    save(path, &format!("{}{text}", if text.is_ascii() { "" } else { "\u{feff}" }))
}

/// Writes the reports of a class: those of each submission, and those of all together. `attention` has the things that need a person.
pub(super) fn write(
    class: &Class,
    students: &[Student],
    recipients: &Recipients,
    attention: &[Question],
    out: &Path,
) -> Result<()> {
    for graded in &class.graded {
        write_one(graded, &class.grading, out)?;
    }
    let mut lines = vec![serde_json::to_value(&class.grading)?];
    for graded in &class.graded {
        lines.push(serde_json::to_value(graded)?);
    }
    let mut text = String::new();
    for mut line in lines {
        class::without_times(&mut line);
        let _never_fails = writeln!(text, "{line}");
    }
    save(&out.join("results.jsonl"), &text)?;
    save_csv(&out.join("grades.csv"), &csv::report(class, students))?;
    save_csv(&out.join("students.csv"), &csv::students(students))?;
    feedback::write(class, recipients, out)?;
    save(&out.join("index.html"), &html::page(class, students, attention, recipients.scale))
}

/// Writes the reports of one submission, which may still be running.
pub(super) fn write_one(graded: &Graded, grading: &Grading, out: &Path) -> Result<()> {
    let folder = out.join("submissions").join(&graded.name);
    // Another program may read this file at any time.
    let part = folder.join("results.part");
    save(&part, &gradescope::results(graded, grading, &folder)?)?;
    fs::rename(&part, folder.join("results.json")).context("cannot write the results")?;
    let suites = graded.suites.iter().map(|suite| (&*suite.suite, suite.tests.iter().collect()));
    save(&folder.join("junit.xml"), &junit::of_submission(&suites.collect::<Vec<_>>()))?;
    save(&folder.join("index.html"), &html::submission(graded, grading))
}

/// Returns the text that is printed at the end.
pub(super) fn summary(class: &Class, seconds: u64) -> String {
    let mut text = String::new();
    let all = class.points();
    let mut points: Vec<f64> = class.graded.iter().map(Graded::earned).collect();
    points.sort_by(f64::total_cmp);
    let full = points.iter().filter(|earned| **earned >= all).count();
    let median = points.get(points.len() / 2).copied().unwrap_or(0.0);
    let _never_fails = writeln!(
        text,
        "{} in {seconds} s; {full} with all {all} points, median {median}",
        count(class.graded.len(), "submission")
    );
    for status in ["refused", "does not compile", "look at it"] {
        let names: Vec<&str> =
            class.graded.iter().filter(|one| one.status() == status).map(|one| one.name.as_str()).collect();
        if !names.is_empty() {
            let _never_fails = writeln!(text, "{status}: {}", names.join(", "));
        }
    }
    let late: Vec<&str> =
        class.graded.iter().filter(|one| one.origin.late).map(|one| one.name.as_str()).collect();
    if !late.is_empty() {
        let _never_fails = writeln!(text, "late: {}", late.join(", "));
    }
    for cluster in cluster::clusters(class).iter().filter(|cluster| cluster.members.len() > 1).take(10) {
        let detector = cluster.detector.map(|name| format!(", {}", title(name))).unwrap_or_default();
        let _never_fails = writeln!(
            text,
            "{} share one failure of {}: {}{detector} (see {}; {})",
            count(cluster.members.len(), "submission"),
            cluster.tests_in_words(),
            cluster.cause,
            cluster.exemplar.0.name,
            cluster.id,
        );
    }
    if let Some(earlier) = &class.earlier {
        let changes = class.changes();
        let _never_fails = writeln!(
            text,
            "since version {}: {}",
            earlier.grading.version,
            count(changes.len(), "score change")
        );
        for other in class.grading.other_conditions(&earlier.grading) {
            let _never_fails = writeln!(text, "  {other}");
        }
        for change in changes {
            let _never_fails = writeln!(
                text,
                "  {} {} {}: {} → {}",
                change.name, change.suite, change.test, change.before, change.after
            );
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grade::store::log;

    /// Other programs read these files.
    #[test]
    fn the_files_of_a_class_are_stable() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("results.jsonl"), include_str!("sample.jsonl")).unwrap();
        let (grading, graded) = log::read(&dir.path().join("results.jsonl")).unwrap();
        let class = Class { grading, graded: graded.into_values().collect(), earlier: None };
        save(&dir.path().join("submissions/ada/traces/t02.txt"), "1. server1 votes\n").unwrap();
        write(&class, &[], &Recipients::default(), &[], dir.path()).unwrap();
        let read = |path: &str| format!("== {path}\n{}", fs::read_to_string(dir.path().join(path)).unwrap());
        let each = |file: &str| {
            ["ada", "bob b", "cy", "dee"].map(|name| read(&format!("submissions/{name}/{file}")))
        };
        let data =
            [&[read("results.jsonl"), read("grades.csv")][..], &each("results.json"), &each("junit.xml")];
        insta::assert_snapshot!("data", data.concat().join("\n"));
        let pages = [&[read("index.html")][..], &each("index.html")];
        insta::assert_snapshot!("pages", pages.concat().join("\n"));
    }
}
