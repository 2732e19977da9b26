//! An error in the marks changes no grades, and costs no test results.

use std::fs;

use super::folder::{Folder, LATE};
use crate::grade::options::Outcome;
use crate::grade::run::facts::Facts;
use crate::grade::{mark, merge};

const ROSTER: &str = "id,submitted\na,2026-02-11 12:00\nb,2026-02-10 12:00";
const UPLOADS: [(&str, u8); 2] = [("a.zip", 40), ("b.zip", 30)];

/// Returns marks that are wrong for any class.
fn invalid() -> Vec<String> {
    let policies = [
        LATE.replace("Berlin", "Berln"),
        LATE.replace("zone", "# zone"),
        LATE.replace("due", "# due"),
        LATE.replace("2026-02-10T18:00:00", "'2/10/26 18:00'"),
        LATE.replace("T18:00:00", ""),
        LATE.replace("= 10", "= 110"),
    ];
    let tables = [
        "submitted = [{ submission = 'a', at = 'yesterday' }]",
        "extension = [{ submissions = ['a'], until = 2026-02-12 }]",
        "extension = [{ submissions = ['a'], days = 1, until = 2026-02-12T18:00:00 }]",
        "award = [{ submissions = ['a'], points = -1, why = '' }]",
        "deduct = [{ submissions = ['a'], percent = 150, why = '' }]",
        "waive = [{ test = 'part2 t01', earned = 1, at_least = 1, why = '' }]",
    ];
    policies.into_iter().chain(tables.map(|table| format!("{table}\n{LATE}"))).collect()
}

/// Marks that do not fit this class. They lack the late policy, so applying them would change a grade.
const UNFIT: [&str; 6] = [
    "team = [{ submission = 'a', members = ['eve'] }]",
    "award = [{ submissions = ['eve'], points = 1, why = '' }]",
    "waive = [{ test = 'part2 t09', why = '' }]",
    "waive = [{ test = 'part2 t01', earned = 6, why = '' }]",
    "team = [{ submission = 'eve', members = ['a'] }]",
    "extension = [{ submissions = ['a'], days = 1 }]",
];

fn graded() -> Folder {
    let mut out = Folder::new(ROSTER, LATE);
    out.grade(&UPLOADS[..1]);
    assert_eq!(out.last_column("gradebook.csv"), ["36"]);
    out
}

fn reports(out: &Folder) -> [String; 4] {
    ["grades.csv", "students.csv", "results.jsonl", "index.html"].map(|file| out.read(file))
}

/// Corrects the marks, and expects all grades from a `mark` without options.
fn assert_recovers(out: &Folder, grades: [&str; 2]) {
    fs::write(out.path().join("marks.toml"), LATE).unwrap();
    assert!(mark(out.path(), &Outcome::default()).unwrap());
    assert_eq!(out.last_column("gradebook.csv"), grades, "{}", out.marks);
}

#[test]
fn marking_and_resuming_keep_the_reports_and_leave_nothing_to_import() {
    for marks in invalid().into_iter().chain(UNFIT.map(str::to_owned)) {
        let mut out = graded();
        let before = reports(&out);
        let feedback = out.read("submissions/a/feedback.txt");
        out.marks = marks;

        assert!(!mark(out.path(), &out.prepare().outcome).unwrap(), "{}", out.marks);
        assert!(!out.path().join("gradebook.csv").exists(), "{}", out.marks);
        assert_eq!(reports(&out), before, "{}", out.marks);
        assert_eq!(reports(out.grade(&UPLOADS)), before, "{}", out.marks);
        assert_eq!(out.read("submissions/a/feedback.txt"), feedback);
        assert_recovers(&out, ["36", "30"]);
    }
}

#[test]
fn a_new_folder_gets_no_grades_from_invalid_marks() {
    let old = graded();
    for marks in invalid().into_iter().chain(UNFIT[1..].iter().map(ToString::to_string)) {
        for (mut out, grade) in [(Folder::new(ROSTER, ""), "30"), (old.regrade(), "31")] {
            out.marks.clone_from(&marks);
            out.grade(&UPLOADS);

            for file in ["gradebook.csv", "grades.csv"] {
                assert!(!out.path().join(file).exists(), "{file} {marks}");
            }
            assert_recovers(&out, ["36", grade]);
        }
    }
}

#[test]
fn a_merge_keeps_the_reports_and_fails() {
    let mut shard = Folder::new(ROSTER, LATE).with("--shard=1/1");
    let shards = [shard.grade(&UPLOADS).path().to_owned()];
    for strict in [false, true] {
        let mut out = graded();
        let before = reports(&out);
        out.marks = LATE.replace("Berlin", "Berln");

        let outcome = Outcome { strict, ..out.prepare().outcome };
        assert!(!merge(&shards, out.path(), true, &outcome).unwrap());
        assert!(!out.path().join("gradebook.csv").exists());
        assert_eq!(reports(&out), before);
        assert_recovers(&out, ["36", "30"]);
    }
}

#[test]
fn an_unreadable_file_stops_a_run_before_it_begins() {
    let out = graded();
    let before = reports(&out);
    let options = out.prepare();
    let file = out.path().join("marks.toml");
    let assert_stops = || {
        for error in [mark(out.path(), &options.outcome).unwrap_err(), Facts::read(&options).unwrap_err()] {
            assert!(error.to_string().starts_with("no grades were written"), "{error}");
        }
        assert!(!out.path().join("gradebook.csv").exists());
        assert_eq!(reports(&out), before);
    };

    for text in ["[late", "[late]\npercent_a_day = 10", "[late]\npercent = 'ten'", "[late]\ndue = 2026-02-30"]
    {
        fs::write(&file, text).unwrap();
        assert_stops();
    }

    fs::remove_file(&file).unwrap();
    std::os::unix::fs::symlink("moved.toml", &file).unwrap();
    assert_stops();

    fs::remove_file(&file).unwrap();
    fs::create_dir(&file).unwrap();
    assert_stops();
}

#[test]
fn other_problems_are_only_listed() {
    let mut out = graded();
    out.marks += "[[comment]]\ncluster = '00'\ntext = 'A regrade has ended this failure.'";
    out.grade(&UPLOADS).gives("36 30", "no failure of this class");

    let mut out = graded();
    out.marks += "[[reviewed]]\nsubmissions = ['withdrawn']";
    out.grade(&UPLOADS).gives("36 30", "unknown submission `withdrawn`");

    let mut out = graded();
    out.roster = ROSTER.replace("2026-02-10 12:00", "soon");
    out.grade(&UPLOADS).gives("36 30?", "not an unambiguous time");
}

#[test]
fn a_student_who_has_left_holds_up_no_grades() {
    for table in [
        "extension = [{ submissions = ['eve'], days = 1 }]",
        "team = [{ submission = 'a', members = ['a', 'eve'] }]",
    ] {
        let mut out = Folder::new(format!("{ROSTER}\neve,"), format!("{table}\n{LATE}"));
        out.grade(&UPLOADS[..1]);

        out.roster = ROSTER.to_owned();
        out.mark();
        assert_eq!(out.grade(&UPLOADS).last_column("gradebook.csv"), ["36", "30"], "{table}");
        assert!(out.attention.iter().any(|question| question.text.contains("eve")), "{table}");
    }
}

#[test]
fn a_student_with_a_new_address_has_not_left() {
    let marks = format!("extension = [{{ submissions = ['a@old.org'], days = 1 }}]\n{LATE}");
    let mut out = Folder::new("id,email,submitted\na,a@old.org,2026-02-11 12:00", marks);
    assert_eq!(out.grade(&UPLOADS[..1]).last_column("gradebook.csv"), ["40"]);

    out.roster = out.roster.replace("old", "new");
    assert!(!out.mark().path().join("gradebook.csv").exists());
    assert_eq!(out.grades, ["40"]);
}

#[test]
fn a_teammate_who_was_never_enrolled_holds_up_no_grades() {
    let mut out = graded();
    out.marks += "[[team]]\nsubmission = 'a'\nmembers = ['a', 'auditor']";
    assert_eq!(out.grade(&UPLOADS).last_column("gradebook.csv"), ["36", "30"]);
}
