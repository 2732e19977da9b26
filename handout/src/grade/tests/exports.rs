//! A fresh or an outdated export loses no grade, column or scale.

use std::fs;

use super::folder::{CANVAS, Folder};
use crate::grade::mark;
use crate::grade::options::Outcome;
use crate::grade::run::facts::Facts;

fn export(a: &str, b: &str) -> String {
    format!("{CANVAS},Lab (7)\nA,1,a,X,{a}\nB,2,b,X,{b}")
}

#[test]
fn a_grade_that_was_changed_on_the_platform_stays() {
    for is_old_folder in [false, true] {
        let mut out = Folder::new(export("", ""), "").with("--out-of=100");
        out.grade(&[("a.zip", 20)]).gives("20 0", "");
        if is_old_folder {
            let mut kept: serde_json::Value = serde_json::from_str(&out.read("roster.json")).unwrap();
            kept.as_object_mut().unwrap().remove("history").unwrap();
            fs::write(out.path().join("roster.json"), kept.to_string()).unwrap();
        }
        out.roster = export("90.00", "0.00");
        let uploads = [("a.zip", 20), ("b.zip", 30)];
        out.grade(&uploads).gives("? 30", "its 90 stays");
        assert_eq!(out.paste().gives(" 30", "").last_column("gradebook.csv"), ["75"]);
        out.regrade().grade(&uploads).gives("? 31", "its 90 stays");
        out.roster = export("", "75");
        out.mark().gives("20 30", "");
    }
}

#[test]
fn so_does_one_that_was_typed_before_the_first_run() {
    let mut out = Folder::new(export("25", "30"), "").with("--column=Lab");
    out.grade(&[("a.zip", 20), ("b.zip", 30)]).gives("? 30", "its 25 stays");
    assert_eq!(out.imported(), [None, None]);

    assert_eq!(out.uncomment().gives("20 30", "").imported(), [Some("20".to_owned()), None]);
}

#[test]
fn a_flagged_grade_is_imported_only_after_its_review() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 0), ("b.zip", 30)]).gives("0? 30", "RAR");
    assert_eq!(out.imported(), [None, Some("30".to_owned())]);
    assert!(out.read("submissions/a/feedback.txt").contains("provisional"));

    assert_eq!(out.paste().gives("0 30", "").last_column("gradebook.csv"), ["0", "30"]);
    assert!(!out.read("submissions/a/feedback.txt").contains("provisional"));
}

#[test]
fn a_typed_grade_stays_although_an_earlier_release_would_have_replaced_it() {
    let mut out = Folder::new(export("25", ""), "[[overwrite]]\nstudent = 'a'\nplatform_grade = 25")
        .with("--column=Lab");
    out.grade(&[("a.zip", 30), ("b.zip", 30)]).gives("30 30", "");
    out.marks.clear();
    fs::remove_file(out.path().join(portable::output::RECORD)).unwrap();

    assert!(mark(out.path(), &out.prepare().outcome).unwrap());
    assert_eq!(out.imported(), [None, Some("30".to_owned())]);
}

#[test]
fn a_run_without_a_new_export_imports_no_grade_twice() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 20), ("b.zip", 30)]);
    out.roster = export("20", "30");
    out.mark();

    fs::write(out.path().join("marks.toml"), "[[deduct]]\nsubmissions = ['b']\npoints = 5\nwhy = ''")
        .unwrap();
    assert!(mark(out.path(), &Outcome::default()).unwrap());
    assert_eq!(out.imported(), [None, Some("25".to_owned())]);
}

#[test]
fn the_gradebook_is_no_roster() {
    let mut out = Folder::new(export("", ""), "");
    let mut options = out.grade(&[("a.zip", 0), ("b.zip", 30)]).prepare();
    options.outcome.gradebook.roster = Some(out.path().join("gradebook.csv"));
    assert!(format!("{:#}", Facts::read(&options).unwrap_err()).contains("may have left students out"));
}

#[test]
fn a_grade_that_was_never_in_a_gradebook_is_not_the_graders() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 0), ("b.zip", 30)]);
    out.roster = export("0", "30");
    assert_eq!(out.grade(&[("a.zip", 20), ("b.zip", 30)]).gives("? 30", "its 0 stays").imported()[0], None);
}

#[test]
fn a_grade_of_an_older_gradebook_is_replaced_only_if_that_was_imported() {
    for (b, points, reason) in [("30", "15 25", ""), ("25", "? 25", "its 20 stays")] {
        let mut out = Folder::new(export("", ""), "");
        out.grade(&[("a.zip", 20), ("b.zip", 30)]);
        out.marks += "[[deduct]]\nsubmissions = ['a', 'b']\npoints = 5\nwhy = ''\n";
        out.mark().gives("15 25", "");
        out.roster = export("20", b);
        out.mark().gives(points, reason);
        out.paste().changes(&[]);
        out.accept().gives("15 25", "");
    }
}

#[test]
fn the_graders_own_grade_does_not_outlast_its_submission() {
    let mut out = Folder::new("id,team,Grade\na,Red,\nb,Red,", "");
    out.grade(&[("a.zip", 40)]).gives("40 40", "");
    out.roster = "id,team,Grade\na,Red,40\nb,Blue,40".to_owned();
    out.mark().gives("40 ?", "an earlier run's 40");
    out.paste().changes(&[]);
    assert_eq!(out.accept().gives("40 0", "").last_column("gradebook.csv"), ["40", "0"]);
}

#[test]
fn the_chosen_column_is_remembered() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 20)]);
    for heading in ["Lab (7)", "Echo (7)"] {
        out.roster = format!("{CANVAS},{heading},Next (8)\nA,1,a,X,20,\nB,2,b,X,0,\n");
        let expected = format!("{CANVAS},{heading}\nA,1,a,X,20\nB,2,b,X,0\n");
        assert_eq!(out.mark().gives("20 0", "").read("gradebook.csv"), expected);
    }
    out.roster = export("", "").replace("Lab (7)", "Next (8)");
    let error = format!("{:#}", Facts::read(&out.prepare()).unwrap_err());
    assert!(error.contains("lacks the column `Echo (7)`"), "{error}");
    out.with("--column=Next").mark().gives("20 0", "");
}

#[test]
fn a_grade_that_is_restored_after_an_import_stays() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 20), ("b.zip", 30)]);
    out.marks += "[[deduct]]\nsubmissions = ['a', 'b']\npoints = 5\nwhy = ''\n";
    for (b, points, reason) in [("30", "15 25", ""), ("25", "? 25", "its 20 stays")] {
        out.roster = export("20", b);
        out.mark().gives(points, reason);
        out.mark().gives(points, reason);
    }
}

#[test]
fn another_column_keeps_its_grades() {
    let mut out = Folder::new(format!("{CANVAS},Lab (7),Next (8)\nA,1,a,X,,35"), "").with("--column=Lab");
    out.grade(&[("a.zip", 20)]);
    out.options.pop();
    out.with("--column=Next").mark().gives("?", "its 35 stays");
}

#[test]
fn a_changed_grade_outlasts_equal_points_and_an_outdated_export() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 20), ("b.zip", 40)]);
    (out.roster, out.marks) = (export("40", "40"), "[[waive]]\ntest = 'part2 t02'\nwhy = ''".to_owned());
    out.mark().gives("40 40", "");
    out.marks.clear();
    out.mark().gives("? 40", "its 40 stays");
    out.roster = export("", "EX");
    assert!(format!("{:#}", Facts::read(&out.prepare()).unwrap_err()).contains("it has no grades"));
}

#[test]
fn a_kept_scale_ends_when_the_maximum_changes() {
    let mut out = Folder::new("id,Grade,Max Points\na,,100", "").with("--out-of=100");
    out.grade(&[("a.zip", 20)]).gives("20", "");
    out.options.pop();
    out.roster = out.roster.replace("100", "200");
    assert_eq!(out.mark().gives("20", "`--out-of 200` scales them").imported(), [None]);
}

#[test]
fn a_restored_team_does_not_outvote_the_last_import() {
    let roster = |red, other| format!("id,team,Grade\na,Red,{red}\nb,Red,{red}\nc,Red,{red}\nd,,{other}");
    let mut out = Folder::new(roster("", ""), "");
    out.grade(&[("a.zip", 40), ("d.zip", 40)]);
    out.marks += "[[deduct]]\nsubmissions = ['a', 'd']\npoints = 5\nwhy = ''\n";
    out.mark().gives("35 35 35 35", "");
    out.roster = roster("40", "35");
    out.mark().gives("? ? ? 35", "its 40 stays");
}

#[test]
fn an_older_export_does_not_undo_a_changed_grade_in_silence() {
    let mut out = Folder::new(export("", "0"), "").with("--column=Lab");
    out.marks += "[[overwrite]]\nstudent = 'b'\nplatform_grade = 0\n";
    out.grade(&[("a.zip", 20), ("b.zip", 30)]);
    out.roster = export("38", "EX");
    out.mark().gives("? ", "its 38 stays");
    for (a, b) in [("20", "30"), ("20", "30"), ("", "0"), ("", "0")] {
        out.roster = export(a, b);
        assert_eq!(out.mark().gives("? ?", "a person had given 38").imported(), [None, None]);
        assert_eq!(out.grades[0], "38");
    }
    out.roster = export("20", "30");
    assert_eq!(out.mark().grades, ["38", "EX"]);
    out.paste().changes(&[]);
    out.uncomment().gives("20 30", "").changes(&["A: 38 → 20", "B: EX → 30"]);
}

#[test]
fn a_grade_that_is_restored_a_second_time_is_asked_about_again() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 20), ("b.zip", 30)]);
    out.marks += "[[deduct]]\nsubmissions = ['a']\npoints = 5\nwhy = ''\n";
    for _ in 0..2 {
        out.mark().gives("15 30", "");
        out.roster = export("20", "30");
        out.mark().gives("? 30", "its 20 stays");
        out.marks += "[[reviewed]]\nsubmissions = ['a']\n";
        out.mark().gives("15 30", "").changes(&["A: 20 → 15"]);
        out.roster = export("15", "30");
    }
}

#[test]
fn a_restored_grade_outlasts_an_export_without_its_row() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 20), ("b.zip", 30)]);
    out.marks += "[[deduct]]\nsubmissions = ['a']\npoints = 5\nwhy = ''\n";
    let section = format!("{CANVAS},Lab (7)\nB,2,b,X,30");
    for roster in [export("", ""), export("15", "30"), export("20", "30"), section, export("15", "30")] {
        out.roster = roster;
        out.mark();
    }
    assert_eq!(out.gives("? 30", "a person had given 20").last_column("gradebook.csv"), ["30"]);
}

#[test]
fn a_new_attempt_on_blackboard_does_not_empty_a_changed_grade() {
    let roster = |a, b| format!("Username,Lab [Total Pts: 40 Score] |7\na,{a}\nb,{b}");
    let mut out = Folder::new(roster("", ""), "");
    out.grade(&[("a.zip", 20), ("b.zip", 30)]);
    for (cell, reason) in [("38", "its 38 stays"), ("Needs Grading", "a person had given 38")] {
        out.roster = roster(cell, "30");
        out.mark().gives("? 30", reason);
    }
}

#[test]
fn an_export_right_after_an_import_lets_a_single_grade_change_later() {
    let mut out = Folder::new(export("", ""), "");
    out.grade(&[("a.zip", 20)]);
    out.roster = export("20", "0");
    out.mark();

    out.grade(&[("b.zip", 30)]).gives("20 30", "");
    out.again("b", Some(35)).unwrap();
    out.mark().gives("20 35", "");
}
