//! A grade that falls is flagged, unless a newer upload, changed tests or the marks explain it.

use std::fs;

use super::folder::{CANVAS, Folder, LATE, download};
use super::repositories::clones;

const UPLOADS: [(&str, u8); 2] = [("a.zip", 40), ("b.zip", 20)];
const DEDUCTION: &str = "[[deduct]]\nsubmissions = ['a']\npoints = 1\nwhy = ''\n";

fn roster(team: &str) -> String {
    format!("id,team\na,Red\nb,Blue\nc,{team}")
}

fn class() -> Folder {
    let mut out = Folder::new(roster("Red"), "");
    out.grade(&UPLOADS).gives("40 20 40", "");
    out
}

#[test]
fn the_flag_lasts_until_it_is_accepted_or_the_points_are_back() {
    let mut out = class();
    for (team, flagged) in [("Blue", "40 20 20?"), ("Blue", "40 20 20?"), ("", "40 20 0?")] {
        out.roster = roster(team);
        out.mark().gives(flagged, "c: the computed grade fell from 40");
        out.paste().gives(flagged, "fell");
        out.grade(&UPLOADS).gives(flagged, "fell");
        out.accept().gives(&flagged.replace('?', ""), "");

        out.roster = roster("Red");
        out.mark().gives("40 20 40", "");
    }
}

#[test]
fn an_answer_holds_if_the_scale_changes_with_it() {
    for (team, table, points) in [("Blue", "reviewed", "40 20 20"), ("", "zero_if_absent", "40 20 0")] {
        let mut out = class();
        out.roster = roster(team);
        out.mark().gives(&format!("{points}?"), "fell from 40");

        out.marks += &format!("[[{table}]]\nsubmissions = ['c']");
        out.with("--out-of=7").mark().gives(points, "");
    }
}

#[test]
fn a_canvas_upload_is_not_older_for_lack_of_a_stray_file() {
    let mut out = Folder::new(format!("{CANVAS}\nA,1,a,X"), "");
    let files = download(&[("a_1_5_a.zip", 40)]);
    let strays = ["a_1_6_tally.rs", "a_1_7_server.rs"].map(|name| files.path().join(name));
    strays.iter().for_each(|stray| fs::write(stray, "// 10").unwrap());
    assert_eq!(out.grade_path(files.path()).last_column("gradebook.csv"), ["10"]);

    strays.iter().for_each(|stray| fs::remove_file(stray).unwrap());
    out.grade_path(files.path()).gives("40", "");
}

#[test]
fn uploads_tests_and_marks_explain_a_fall() {
    let mut out = class();
    out.luck = 5;
    out.grade(&[("a.zip", 25)]).gives("30 20 30", "");

    let mut fixed = out.regrade();
    fixed.grade(&[("a.zip", 25), ("b.zip", 20)]).gives("26 21 26", "");
    fixed.marks += DEDUCTION;
    fixed.mark().gives("25 21 25", "");
    fixed.again("b", Some(10)).unwrap().gives("25 11 25", "");
}

#[test]
fn an_explanation_of_something_else_hides_no_fall() {
    let mut out = class();
    out.roster = roster("Blue");
    out.regrade().grade(&UPLOADS).gives("40 21 21?", "the team has changed, and another");

    out.marks += DEDUCTION;
    out.mark().gives("39 20 20?", "fell from 40 to 20");
    out.marks += "[[total]]\nsubmissions = ['c']\npoints = 30\nwhy = ''";
    out.mark().gives("39 30 30", "");
}

#[test]
fn an_older_folder_notices_its_first_fall() {
    let mut out = class();
    fs::remove_file(out.path().join("ties.json")).unwrap();
    out.roster = roster("Blue");
    out.mark().gives("40 20 20?", "fell from 40 to 20");
}

#[test]
fn older_work_is_flagged_and_on_canvas_does_not_count() {
    let attempt = |day| format!("Lab_a_attempt_2026-02-{day}-12-00-00_a.zip");
    for (older, newer, points, reason) in [
        ("a.zip", "a.zip", "20?", "not a newer upload"),
        (&attempt(10), &attempt(11), "20?", "not a newer upload"),
        ("a_1_5_a.zip", "a_1_6_a-1.zip", "40", ""),
    ] {
        let mut out = Folder::new(format!("{CANVAS}\nA,1,a,X"), "");
        out.grade(&[(older, 20)]);
        out.grade(&[(newer, 40)]);

        let mut again = out.regrade();
        again.fixes = 0;
        again.grade(&[(older, 20)]).gives(points, reason);
        out.grade(&[(older, 20)]).gives(points, reason);
    }

    let mut out = Folder::new("login\nada", "").with("--deadline=2026-02-14 18:00 UTC");
    out.grade_path(clones("work 08 20; work 09 40").path());
    out.grade_path(clones("work 08 20").path()).gives("20?", "not a newer upload");
}

#[test]
fn a_worse_run_a_later_time_and_a_smaller_scale_are_flagged() {
    let mut out = Folder::new("id,days late,Max Points\na,,40", LATE);
    out.luck = 10;
    out.grade(&[("a.zip", 20)]);
    out.luck = 0;
    out.again("a", None).unwrap().gives("20?", "the same files earned less");
    out.accept().gives("20", "");

    out.roster = out.roster.replace(",,", ",1,");
    out.mark().gives("18?", "fell from 20 to 18");
    out.accept().gives("18", "");

    let mut out = out.with("--out-of=4");
    out.mark().gives("18?", "fell from 18 to 1.8");
    out.roster = out.roster.replace("40", "4");
    out.mark().gives("18", "");
}

#[test]
fn a_first_gradebook_in_the_column_of_another_lab_is_flagged() {
    let mut out = Folder::new(format!("{CANVAS},Lab (7),Next (8)\nA,1,a,X,35,"), "").with("--column=Lab");
    out.grade(&[("a.zip", 20)]).gives("?", "its 35 stays");
    assert_eq!(out.imported(), [None]);

    out.options.pop();
    out.with("--column=Next").mark().gives("20", "");
}

#[test]
fn no_offered_line_counts_a_worse_file() {
    let mut out = Folder::new(format!("{CANVAS}\nA,1,ada,X"), "");
    out.grade(&[("a_1_5_a.zip", 30)]);
    out.grade(&[("ada.zip", 20)]);
    out.paste().gives("?", "several submissions");
    out.accept().gives("20", "");
}

#[test]
fn neither_a_new_first_column_nor_the_new_teams_upload_hides_a_fall() {
    let mut out = class();
    out.roster = "github,id,team\nx,a,Red\ny,b,Blue\nz,c,Blue".to_owned();
    out.mark().gives("40 20 20?", "fell from 40 to 20");
    out.grade(&[("a.zip", 40), ("b.zip", 25)]).gives("40 25 25?", "fell from 40 to 25");
    out.again("b", Some(26)).unwrap().gives("40 26 26?", "fell from 40 to 26");
}

#[test]
fn a_new_late_policy_explains_a_fall_in_a_resumed_run() {
    let mut out = Folder::new("id\na\nb", "");
    out.grade(&UPLOADS);

    out.marks += LATE;
    out.roster = "id,days late\na,1\nb,0".to_owned();
    out.grade(&UPLOADS).gives("36 20", "");
}
