//! Random terms in which students upload on time, and then again after the deadline.

use std::fs;

use jiff::ToSpan;

use super::Term;
use super::folder::Folder;
use super::terms::{TEAMS, seeds};
use crate::grade::Platform;
use crate::grade::intake::tests::zip;

const ROUNDS: i64 = 3;
const BY_PLATFORM: &str = "[late]\nby_platform = true\n";

/// Returns a term in which all uploads are on time, and no student has an extension.
fn punctual_term(platform: Platform, seed: usize) -> Term {
    let mut term = Term::of(platform, seed, &TEAMS);
    term.marks = term.marks.split("[[extension]]").next().unwrap().to_owned();
    for (at, _) in term.parties.iter_mut().flat_map(|party| &mut party.upload) {
        *at = &term.due - 3.hours();
    }
    term
}

/// Returns the grader's policies, the platform's, and none if the platform shows lateness without a deadline.
fn policies(term: &Term) -> Vec<String> {
    let mut all = vec![term.marks.clone(), term.marks.replace("_per_day", ""), BY_PLATFORM.to_owned()];
    all.extend(matches!(term.platform, Platform::Canvas | Platform::Moodle).then(String::new));
    all
}

fn upload_late(term: &mut Term, round: i64) {
    for party in term.parties.iter_mut().filter(|_| term.dice.one_in(3)) {
        let at = &term.due + (20 * round).hours();
        party.upload = Some((at, term.dice.pick(&[8, 19, 22, 29, 33, 39])));
    }
}

/// Exports the platform's grades.
fn export(term: &Term, grades: &[String]) -> String {
    let cells = [""].into_iter().chain(grades.iter().map(String::as_str)).chain(std::iter::repeat(""));
    term.roster().lines().zip(cells).flat_map(|(row, cell)| [row, cell, "\n"]).collect()
}

fn grade(term: &Term, out: &mut Folder, downloads: &tempfile::TempDir) {
    let path = downloads.path().join("all.zip");
    fs::write(&path, zip(&term.download())).unwrap();
    out.grade_path(&path);
}

/// Returns the platform's grades after an import. If it deducts, it takes 4 points a day.
fn import(term: &Term, out: &Folder, before: &[String]) -> Vec<String> {
    let uploads = term.parties.iter().flat_map(|party| party.members.iter().map(|_| &party.upload));
    let deduct =
        |(cell, upload): (String, &Option<(jiff::ZonedDateTime, u8)>)| match (cell.parse::<f64>(), upload) {
            (Ok(points), Some((at, _))) if out.marks.starts_with(BY_PLATFORM) && *at > term.due => {
                let days = at.duration_since(&term.due).as_hours() / 24 + 1;
                (points - 4.0 * days as f64).max(0.0).to_string()
            }
            _ => cell,
        };
    let cells = out.imported().into_iter().zip(uploads).enumerate();
    let kept = |row: usize| before.get(row).cloned().unwrap_or_default();
    cells.map(|(row, (cell, upload))| cell.map_or_else(|| kept(row), |cell| deduct((cell, upload)))).collect()
}

#[test]
fn a_late_upload_never_lowers_a_grade_without_a_flag() {
    let mut falls = 0;
    for platform in <Platform as clap::ValueEnum>::value_variants() {
        for seed in seeds() {
            for policy in policies(&punctual_term(*platform, seed)) {
                let (mut term, downloads) = (punctual_term(*platform, seed), tempfile::tempdir().unwrap());
                let mut out = Folder::new(term.roster(), policy);
                grade(&term, &mut out, &downloads);
                let mut grades = import(&term, &out, &[]);

                for round in 1..ROUNDS {
                    upload_late(&mut term, round);
                    out.roster = export(&term, &grades);
                    grade(&term, &mut out, &downloads);
                    let before = grades;
                    grades = import(&term, &out, &before);
                    out.roster = export(&term, &grades);
                    out.mark();

                    // The offered lines must not accept a fall either.
                    out.paste();
                    for (row, flags) in out.last_column("students.csv").iter().enumerate().take(grades.len())
                    {
                        let has_fallen = grades[row].parse::<f64>().ok() < before[row].parse().ok();
                        let context = format!("{}\n{}\n{}", term.dice.0, out.marks, out.read("students.csv"));
                        assert!(!has_fallen || !flags.is_empty(), "row {row} had {}: {context}", before[row]);
                        falls += usize::from(has_fallen);
                    }
                }
            }
        }
    }
    assert!(falls > 0);
}

#[test]
fn fixing_a_test_gives_the_grades_of_a_term_in_which_it_was_always_right() {
    let mut earlier_counts = 0;
    for platform in <Platform as clap::ValueEnum>::value_variants() {
        for seed in seeds() {
            let (mut term, downloads) = (punctual_term(*platform, seed), tempfile::tempdir().unwrap());
            let [mut right, mut fixed] = [(); 2].map(|()| Folder::new(term.roster(), &term.marks));
            right.fixes = 1;
            let mut old = None;
            let fixed_after = 1 + term.dice.below(2) as i64;

            for round in 0..ROUNDS {
                if round > 0 {
                    upload_late(&mut term, round);
                }
                let login = term.parties[3 + term.dice.below(7)].members[0].login() + "@example.org";
                let mailed = term.dice.pick(&[17, 27, 37]);
                for out in [&mut right, &mut fixed] {
                    out.roster = term.roster();
                    grade(&term, out, &downloads);
                    let _may_be_ambiguous = out.again(&login, Some(mailed));
                }

                if round == fixed_after {
                    let mut new = fixed.regrade();
                    new.options.extend(term.dice.one_in(2).then(|| "--tests=t02".to_owned()));
                    grade(&term, &mut new, &downloads);
                    old = Some(std::mem::replace(&mut fixed, new));
                }
            }

            let students = [&right, &fixed].map(|out| out.read("students.csv"));
            let [expected, grades] = [&right, &fixed].map(|out| &out.grades);
            assert_eq!(grades, expected, "{}\n{}", term.dice.0, students.concat());
            earlier_counts += students[1].matches("the earlier work that counts").count();
            drop(old);
        }
    }
    assert!(earlier_counts > 0);
}
