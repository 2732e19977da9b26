//! The reports of a graded class, for people and for other programs. Each run writes all of them afresh.

pub(super) mod class;
pub(super) mod cluster;
mod csv;
mod feedback;
mod gradescope;
mod html;
mod recipients;
pub(super) mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::Result;
use format::{junit, paths_below};
use host::output;

use crate::grade::compute::Cohort;
use crate::grade::compute::flags::Flag;
use crate::grade::compute::grades::{Grade, Grades};
use crate::grade::folder::RESULTS;
use crate::grade::marks::Comment;
use crate::grade::store::files::save;
use crate::grade::store::grades::Graded;
use crate::grade::store::results::{self, Results};
use crate::grade::store::work;

use class::Class;

pub(super) use summary::publish;

/// A class whose reports are written.
#[derive(Debug)]
pub(super) struct Written {
    class: Class,
    students: Vec<Grade>,
    pub(super) flags: Vec<Flag>,
    warnings: Vec<String>,
    /// The submissions whose feedback the platform does not take.
    undelivered: Vec<String>,
}

/// Writes all reports but the gradebook.
pub(super) fn write(cohort: &Cohort<'_>, grades: Grades, results: Results<'_>) -> Result<Written> {
    let Grades { students, mut graded, flags, mut warnings, scale } = grades;
    for Comment { cluster: id, text, .. } in &cohort.marks.comment {
        if let Some(id) = id.as_ref().filter(|id| !cluster::comment_on(&mut graded, id, text.trim())) {
            warnings.push(format!("no failure has the cluster `{}` of a `[[comment]]`", &**id));
        }
    }
    let class = Class { grading: results.grading.clone(), graded, scale };
    let out = &results.folder.0.canonicalize()?;

    let mut readers = BTreeMap::<_, Vec<_>>::new();
    students.values().for_each(|one| readers.entry(one.submission.as_ref()).or_default().push(one));
    let mut headings = BTreeMap::new();
    for graded in &class.graded {
        let readers = &readers[&Some(&graded.name)];
        let heading = recipients::heading(graded, &class, readers);
        let copied = copy_work(graded, results, &out.join("submissions").join(&graded.name))?;
        write_one(graded, &class, &heading, &readers[0].uploads, out)?;
        remove_others(&out.join("submissions").join(&graded.name), |path| {
            copied.contains(path) || OF_SUBMISSION.contains(&path)
        })?;
        headings.insert(&*graded.name, heading);
    }

    // A submission that no longer counts must not keep its old grade.
    for entry in fs::read_dir(out.join("submissions"))?.flatten().filter(|entry| entry.path().is_dir()) {
        if !headings.contains_key(&*entry.file_name().to_string_lossy()) {
            remove_others(&entry.path(), |_| false)?;
        }
    }

    let undelivered = feedback::write(&class, &headings, &recipients::addresses(cohort, &students), out)?;
    write_class(&class, &students, &flags, out)?;
    Ok(Written { students: students.into_values().collect(), class, flags, warnings, undelivered })
}

/// The reports in the folder of a submission.
const OF_SUBMISSION: [&str; 4] = ["results.json", "junit.xml", "index.html", feedback::TEXT];

/// Copies the sources and the traces of a submission to its folder. Returns their paths.
fn copy_work(graded: &Graded, results: Results<'_>, folder: &Path) -> Result<BTreeSet<String>> {
    let sources =
        work::read(results.folder, &graded.hash).filter(|_| graded.refused.is_none()).unwrap_or_default();
    let mut files =
        BTreeMap::from_iter(sources.into_iter().map(|(path, bytes)| (format!("sources/{path}"), bytes)));
    for suite in &graded.suites {
        files.extend(work::read_at(&results.place(&graded.hash, &suite.suite)).unwrap_or_default());
    }
    files.remove(results::FILE);

    files.iter().try_for_each(|(path, bytes)| save(&folder.join(path), bytes))?;
    Ok(files.into_keys().collect())
}

/// Removes the files that an earlier run wrote into a folder, except the current ones.
fn remove_others(folder: &Path, is_current: impl Fn(&str) -> bool) -> Result<()> {
    for path in paths_below(folder, &is_current)? {
        output::remove(&folder.join(path))?;
    }
    Ok(())
}

/// Writes the reports of one submission. `uploads` lists those of its students.
fn write_one(graded: &Graded, class: &Class, heading: &str, uploads: &str, out: &Path) -> Result<()> {
    let folder = out.join("submissions").join(&graded.name);
    save(&folder.join("results.json"), gradescope::results(graded, &class.grading, &folder)?)?;
    let suites = graded.suites.iter().map(|suite| (&*suite.suite, suite.tests.iter().collect()));
    save(&folder.join("junit.xml"), junit::of_submission(&suites.collect::<Vec<_>>()))?;
    save(&folder.join("index.html"), html::submission(graded, class, heading, uploads, out))
}

fn write_class(class: &Class, students: &BTreeMap<usize, Grade>, flags: &[Flag], out: &Path) -> Result<()> {
    save_csv(&out.join("grades.csv"), &csv::report(class, students))?;
    save_csv(&out.join("students.csv"), &csv::students(students))?;
    save(&out.join("index.html"), html::page(class, students, flags, out))?;

    let mut lines = vec![serde_json::to_value(&class.grading)?];
    for graded in &class.graded {
        lines.push(serde_json::to_value(graded)?);
    }
    lines.iter_mut().for_each(class::without_times);
    save(&out.join(RESULTS), String::from_iter(lines.iter().map(|line| format!("{line}\n"))))
}

/// Saves a table. Excel needs a byte order mark to read it as UTF-8.
fn save_csv(path: &Path, text: &str) -> Result<()> {
    save(path, format!("{}{text}", if text.is_ascii() { "" } else { "\u{feff}" }))
}

/// Returns the sentence of a failure as people read it. Its handout may be older than the present names of properties.
fn shown(sentence: &str) -> String {
    host::formulas::in_words(&renamed::in_sentence(sentence))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grade::store::grades::{Grading, SuiteGrade};
    use crate::results::Record;

    #[test]
    fn the_median_of_an_even_class_is_between_its_middle_points() {
        let submission = |earned: &f64| {
            let tests = vec![Record { earned: *earned, ..Record::default() }];
            Graded::example("ada", vec![SuiteGrade { suite: "part2".to_owned(), problem: None, tests }])
        };
        for (points, median) in [(&[][..], 0.0), (&[111.0, 0.0], 55.5), (&[9.0, 1.0, 2.0], 2.0)] {
            let graded = points.iter().map(submission).collect();
            let text = summary::overview(&Class { grading: Grading::example([]), graded, scale: 1.0 });
            assert!(text.contains(&format!("median {median}\n")), "{text}");
        }
    }

    /// Other programs read these files.
    #[test]
    fn the_files_of_a_class_are_stable() {
        let dir = tempfile::tempdir().unwrap();
        let mut lines = include_str!("sample.jsonl").lines();
        let grading = serde_json::from_str(lines.next().unwrap()).unwrap();
        let class = Class {
            grading,
            graded: lines.map(|line| serde_json::from_str(line).unwrap()).collect(),
            scale: 1.0,
        };
        let out = &dir.path().canonicalize().unwrap();
        save(&out.join("submissions/ada/traces/t02.txt"), "1. server1 votes\n").unwrap();
        for graded in &class.graded {
            let heading =
                recipients::heading(graded, &class, &[&Grade { grade: graded.earned(), ..Grade::default() }]);
            write_one(graded, &class, &heading, "", out).unwrap();
        }
        write_class(&class, &BTreeMap::new(), &[], out).unwrap();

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
