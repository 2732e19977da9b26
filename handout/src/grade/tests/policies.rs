//! Late policies that the grader does not apply: the platform's, and one that `--deadline` rules out.

use super::folder::{CANVAS, Folder, LATE};
use super::repositories::clones;

const BY_PLATFORM: &str = "[late]\nby_platform = true\n";

fn export(late: &str, punctual: &str) -> String {
    format!("{CANVAS},Lab (7)\nA,1,a,X,{late}\nB,2,b,X,{punctual}")
}

fn class(marks: &str) -> Folder {
    let mut out = Folder::new(export("", ""), marks);
    out.grade(&[("a_LATE_1_5_a.zip", 30), ("b_2_6_a.zip", 30)]).gives("30 30", "");
    out
}

#[test]
fn the_platforms_penalty_freezes_no_grade() {
    let mut out = class(BY_PLATFORM);
    for (exported, old, new) in
        [("26.00", 30, 40), ("36", 40, 20), ("16", 20, 24), ("20", 24, 35), ("35", 35, 38)]
    {
        out.roster = export(exported, "30");
        out.mark().changes(&[]);
        assert_eq!(out.grades, [old.to_string(), "30".to_owned()]);

        out.again("a", Some(new)).unwrap().changes(&[&format!("A: {old} → {new}")]);
        out.uncomment().gives(&format!("{new} 30"), "").changes(&[]);
        assert_eq!(out.imported()[0], Some(new.to_string()));
    }

    let feedback = out.read("submissions/a_1/feedback.txt");
    assert!(feedback.starts_with("a_1: 38 of 40") && feedback.contains("before the platform's late penalty"));
}

/// The grader cannot tell 12 for the penalty from 12 that somebody has typed.
#[test]
fn a_lowered_grade_is_replaced_only_on_request() {
    let mut out = class(BY_PLATFORM);
    out.roster = export("12", "30");
    assert_eq!(out.mark().gives("30 30", "").imported()[0], None);

    out.again("a", Some(40)).unwrap();
    assert_eq!(out.paste().gives("40? 30", "the platform's 12 may be an edit").imported()[0], None);
    assert_eq!(out.uncomment().gives("40 30", "").imported()[0].as_deref(), Some("40"));
}

#[test]
fn grades_that_a_person_gave_still_stay() {
    for exports in [&["0"][..], &["33"], &["26", "10"], &["26", "28"], &["30", "26"]] {
        let mut out = class(BY_PLATFORM);
        for late in exports {
            out.roster = export(late, "25");
            out.mark();
        }
        assert_eq!(out.mark().gives("? ?", "changed on the platform").imported(), [None, None]);
        assert_eq!(out.grades, [exports[exports.len() - 1], "25"]);
    }
}

#[test]
fn the_setting_is_offered_and_works_afterwards() {
    let mut out = class("");
    out.roster = export("26", "30");
    assert!(out.mark().attention[0].answer.contains("# by_platform = true"));
    out.paste().gives("? 30", "its 26 stays");

    out.again("a", Some(40)).unwrap();
    out.marks += BY_PLATFORM;
    out.mark().gives("40? 30", "now earns 40");
    out.uncomment().gives("40 30", "");
}

#[test]
fn the_setting_excludes_the_graders_policy() {
    for (more, error) in
        [("percent = 10", "twice"), ("[[extension]]\nsubmissions = ['a']", "on the platform")]
    {
        let mut out = class(BY_PLATFORM);
        out.marks += more;
        out.mark().gives("30 30", error);
    }
}

#[test]
fn a_policy_that_no_commit_can_meet_is_flagged() {
    let clones = clones("work 09 30; work 11 40");
    let with_grace = format!("{LATE}grace_minutes = 30\n");
    for (marks, deadline, points, reason) in [
        (LATE, "10 18:00", "30", "can never apply"),
        (LATE, "10 18:00:59", "30", "can never apply"),
        (LATE, "10 18:01", "30", "can never apply"),
        (&with_grace, "10 18:30", "30", "can never apply"),
        (LATE, "12 18:00", "36", ""),
        (&LATE.replace("percent_per_day = 10", ""), "10 18:00", "30", ""),
    ] {
        let mut out = Folder::new("login\nada", marks).with(&format!("--deadline=2026-02-{deadline}"));
        out.grade_path(clones.path()).gives(points, reason);
        out.paste().gives(points, reason);
    }
}

#[test]
fn only_the_same_deduction_is_recognized_after_a_regrade() {
    for (before_import, after_import, points, reason) in [
        (true, "36", "40 30", ""),
        (false, "36", "40 30", ""),
        (true, "10", "? 30", "its 10 stays"),
        (false, "10", "? 30", "its 10 stays"),
    ] {
        let mut out = class(BY_PLATFORM);
        if before_import {
            out.again("a", Some(40)).unwrap();
        }
        out.roster = export("26", "30");
        out.mark();
        out.again("a", Some(40)).unwrap();
        out.uncomment();

        out.roster = export(after_import, "30");
        out.mark().gives(points, reason);
    }
}

#[test]
fn a_late_upload_does_not_turn_an_edit_into_a_deduction() {
    let mut out = class(BY_PLATFORM);
    out.roster = export("30", "25");
    out.mark();
    out.grade(&[("a_LATE_1_5_a.zip", 30), ("b_LATE_2_7_a.zip", 30)]).gives("30 ?", "its 25 stays");
}

#[test]
fn a_late_grade_without_a_deduction_gets_none_after_a_regrade() {
    let mut out = class(BY_PLATFORM);
    out.roster = export("30", "30");
    out.again("a", Some(40)).unwrap();

    out.roster = export("10", "30");
    out.mark().gives("? 30", "its 10 stays");
}
