//! The tables of `marks.toml`.

use super::folder::{CANVAS, Folder, LATE};

/// Returns a class out of 100, in which A and B are a team with 30 of 40 points, and C has no submission.
fn class(marks: &str) -> Folder {
    let rows = "Points Possible,,,,,100\nA,1,a,X,Red,\nB,2,b,X,Red,\nC,3,c,X,,";
    let mut out = Folder::new(format!("{CANVAS},team,Lab (7)\n{rows}"), marks);
    out.download(&[("a_1_5_a.zip", 30)]);
    out
}

#[test]
fn hand_marks_are_on_the_gradebooks_scale_and_for_the_named_students() {
    for (table, grades) in [
        ("[[total]]\nstudents = ['a']\nscore = 80", "80 75 0"),
        ("[[total]]\nstudents = ['b']\npercent = 0", "75 0 0"),
        ("[[total]]\nstudents = ['Red', 3]\npercent = 90", "90 90 90"),
        ("[[total]]\nstudents = ['a']\nscore = 8\nof = 10", "80 75 0"),
        ("[[adjust]]\nstudents = ['a_1']\nscore = -10", "65 75 0"),
        ("[[adjust]]\nstudents = ['Red', 'b', 'C']\nscore = 30", "105 105 30"),
        ("[[adjust]]\nstudents = ['b', 'c']\nscore = -80", "75 0 0"),
        ("[[adjust]]\nstudents = ['b']\npercent = -20", "75 60 0"),
        ("[[waive]]\ntest = 'echo t02'", "100 100 0"),
        ("[[waive]]\ntest = 'echo t02'\nstudents = ['b']\nearned = 15", "75 50 0"),
        ("[[waive]]\ntest = 'echo t02'\nat_least = 15", "75 75 0"),
        ("out_of = 80\n[[adjust]]\nstudents = ['a']\nscore = 20", "80 60 0"),
    ] {
        class(&format!("{table}\nwhy = 'so'")).run(&["in", "export.csv"]).gives(grades, "").imports(grades);
    }
}

#[test]
fn the_feedback_of_a_team_has_only_the_marks_of_all_members() {
    let marks = "[[adjust]]\nstudents = ['Red']\nscore = -5\nwhy = 'no design'\n[[comment]]\nstudents = ['b']\ntext = 'Nice.'\n";
    let mut out = class(marks);
    let beginning =
        |out: &Folder| out.read("submissions/a_1/feedback.txt").split("\n\n").next().unwrap().to_owned();
    insta::assert_snapshot!(beginning(out.run(&["in", "export.csv"])), @"
    a_1: 70 of 100 points
    The tests give 30 of their 40 points, which is 75 of 100.
    5 points off: no design
    Nice.
    ");

    insta::assert_snapshot!(beginning(out.mark("[[total]]\nstudents = ['b']\nscore = 0\nwhy = 'copied'")), @"
    a_1: the members have different grades; see the gradebook
    The work below earns 70 of 100; the course staff decide the grade.
    The tests give 30 of their 40 points, which is 75 of 100.
    5 points off: no design
    Nice.
    ");
}

#[test]
fn the_best_upload_is_the_one_that_earns_most_after_percentages() {
    let mut out = Folder::new("", "[late]\npercent = 10\n");
    out.grade(&[("a_1_5_a.zip", 35)]).grade(&[("a_LATE_1_6_a.zip", 40)]).gives("36", "");
    out.mark("[[adjust]]\nstudents = [1]\npercent = -50\nwhy = ''").gives("17.5", "");
}

#[test]
fn an_error_leaves_nothing_to_import_and_names_its_cause() {
    for (marks, cause) in [
        ("[[total]]\nstudents = ['a']\npoints = 80\nwhy = ''", "write `score`"),
        ("[[award]]\nsubmissions = ['a']\npoints = 8\nwhy = ''", "write `score`"),
        ("[[extension]]\nsubmissions = ['a']", "expected one of `students`"),
        ("[[extension]]\nstudents = ['a']", "needs a `[late]`"),
        ("[[total]]\nstudents = ['z']\nscore = 1\nwhy = ''", "no student is called `z`"),
        ("[[total]]\nstudents = ['a']\nscore = -1\nwhy = ''", "from 0"),
        ("[[adjust]]\nstudents = ['a']\nscore = nan\nwhy = ''", "either a `score`"),
        ("[[waive]]\ntest = 'echo t03'\nwhy = ''", "no such test"),
        ("[[waive]]\ntest = 'echo t01'\nearned = 6\nwhy = ''", "the test has 5"),
        ("[[discard]]\nuploads = ['abc']", "no upload, submission or download is called `abc`"),
        ("[adjust]\nscore = 1", "write `[[adjust]]`"),
        ("[late]\nout_of = 80", "before the first table"),
        ("[[team]]\nsubmission = 'a_1'\nstudents = ['LOGIN']", "no student is called `LOGIN`"),
        (&format!("{LATE}[[submitted]]\nupload = 'a'\nat = 'YYYY-MM-DD HH:MM'"), "is not a time"),
        (&format!("{LATE}[[submitted]]\nupload = 'a'\nat = 2025-02-10T18:00:00"), "more than 120 days"),
        (&format!("{LATE}[[submitted]]\nupload = 'c'\nat = 2026-02-10T18:00:00"), "has no upload"),
        ("[late]\npercent\u{a0}= 10", "no-break space"),
    ] {
        let mut out = class("");
        out.run(&["in", "export.csv"]).marks = marks.to_owned();
        let error = out.try_run(&[]).unwrap_err();
        assert!(error.contains(cause) && error.contains("marks.toml"), "{marks}\n{error}");
        assert!(!out.path("g/gradebook.csv").exists());
    }
}

#[test]
fn a_stated_time_does_not_pass_to_a_later_upload() {
    let mut out = Folder::new("", format!("{LATE}[[submitted]]\nupload = 'a'\nat = 2026-02-11T12:00:00"));
    out.grade(&[("a.zip", 20)]).gives("18", "");
    assert!(out.download(&[("a.zip", 40)]).try_run(&["in"]).unwrap_err().contains("has several uploads"));
}
