//! Uploads are only added, and results are cached.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;

use super::folder::{CANVAS, Folder, LATE, Machine, WORKSHEET, work};

const ONCE: &str = "[late]\npercent = 10\n";

fn canvas(teams: [&str; 2]) -> String {
    format!("{CANVAS},team\nA,1,a,X,{}\nB,2,b,X,{}", teams[0], teams[1])
}

/// Returns Moodle's worksheet for a student who has last uploaded on a day of February, at noon.
fn worksheet(name: &str, day: u8) -> String {
    let late = if day > 10 { format!(" - {} days 18 hours late", day - 11) } else { String::new() };
    format!(
        "{WORKSHEET},Status,Last modified (submission)\nParticipant 1,{name},,40,Submitted{late},{day} February 2026 12:00 PM"
    )
}

const IN_MOODLE: &str = "A_1_assignsubmission_file/a.zip";

#[test]
fn a_team_keeps_its_punctual_work() {
    for late in ["b_LATE_2_6_a.zip", "a_LATE_1_6_a.zip", "red_LATE_2_6_a.zip"] {
        let mut out = Folder::new(canvas(["Red"; 2]), ONCE);
        out.grade(&[("a_1_5_a.zip", 38)]).grade(&[(late, 40)]).gives("38 38", "");
        assert!(out.read("submissions/a_1/feedback.txt").contains("later work earns no more"));
    }
}

#[test]
fn the_upload_of_a_student_who_leaves_counts_for_the_team_whatever_the_download_is_called() {
    let mut out = Folder::new(
        format!("{}\nC,3,c,X,", canvas(["Red"; 2])),
        "[[adjust]]\nstudents = ['a']\nscore = 1\nwhy = ''",
    );
    out.grade(&[("a_1_5_a.zip", 30), ("c_3_6_a.zip", 20)]).gives("31 30 20", "");

    out.roster = format!("{CANVAS}\nB,2,b,X\nC,3,c,X");
    out.grade(&[("c_3_6_a.zip", 20)]).gives("30 20", "").imports("30 20");
}

#[test]
fn a_groups_upload_stays_with_it_when_its_uploader_moves() {
    let mut out = Folder::new(format!("{}\nC,3,c,X,Blue", canvas(["Red"; 2])), "");
    out.grade(&[("blue_3_4_a.zip", 10), ("red_1_5_a.zip", 40)]);
    out.export(format!("{}\nC,3,c,X,Blue", canvas(["Blue", "Red"]))).gives("10 40? 10", "the teams disagree");
}

#[test]
fn a_new_name_hides_no_earlier_upload() {
    let mut out =
        Folder::new(worksheet("A", 9).replace("Status,", "Group,Status,").replace("40,", "40,Red,"), LATE);
    out.grade(&[("Red-A_1_assignsubmission_file/a.zip", 40)]);
    out.roster = worksheet("A Smith", 11).replace("Status,", "Group,Status,").replace("40,", "40,Red,");
    out.grade(&[("Red-A Smith_1_assignsubmission_file/a.zip", 20)]).gives("40", "");

    Folder::new("", ONCE)
        .grade(&[("a_1_5_a.zip", 40)])
        .grade(&[("smitha_LATE_1_6_a.zip", 20)])
        .gives("40", "");
}

#[test]
fn an_upload_without_work_replaces_none() {
    let mut out = Folder::new(canvas(["Red"; 2]), "");
    out.grade(&[("a_1_5_a.zip", 40), ("b_2_6_a.rar", 0)]).gives("40 40", "");

    let mut out = Folder::new(canvas(["Red"; 2]), "");
    out.grade(&[("a_1_5_a.zip", 30), ("b_2_6_a.rar", 0)])
        .gives("30? 30?", "b_2 (upload")
        .review()
        .imports("30 30");
}

#[test]
fn of_uploads_without_an_order_the_better_counts_until_it_is_discarded() {
    let mut out = Folder::new("", "");
    out.grade(&[("ada.zip", 40), ("bob.zip", 10)]).grade(&[("ada.zip", 20)]).gives("40 10", "");

    let id = out.id(0);
    out.mark(&format!("[[discard]]\nuploads = ['{id}', 'bob']")).gives("20", "");
    assert!(!out.path("g/submissions/bob/feedback.txt").exists());
    out.marks.clear();
    out.mark("").gives("40 10", "");
}

#[test]
fn a_worksheet_dates_the_download_that_it_comes_with() {
    // The worksheet is newer than the download.
    let mut out = Folder::new(worksheet("A", 8), LATE);
    out.grade(&[(IN_MOODLE, 20)])
        .export(worksheet("A", 9))
        .gives("20?", "the worksheet shows a later upload");
    out.download(&[(IN_MOODLE, 30)]).run(&["in"]).gives("30", "");

    // It is older.
    out.grade(&[(IN_MOODLE, 40)]).gives("40?", "no worksheet has it");
    out.export(worksheet("A", 11)).gives("36", "");

    // Either the same files came again, or the first worksheet was outdated.
    let mut out = Folder::new(worksheet("A", 9), LATE);
    out.grade(&[(IN_MOODLE, 40)]).roster = worksheet("A", 12);
    out.grade(&[(IN_MOODLE, 40)]).gives("40?", "its times contradict each other");
    out.mark("[[submitted]]\nupload = 'A'\nat = 2026-02-12T12:00:00").gives("32", "");
}

#[test]
fn staff_can_correct_their_own_column_of_times() {
    let mut out = Folder::new("login,days late\na,", LATE);
    out.grade(&[("a.zip", 20)]).gives("20", "").export("login,days late\na,2").gives("16", "");
    out.grade(&[("a.zip", 40)]).gives("40?", "the grade depends on its time");
    out.export("login,days late\na,3").gives("28", "");

    // The value is that of the earlier upload, so the export may be an old one.
    out.export("login,days late\na,2").gives("40?", "the grade depends on its time");
}

#[test]
fn a_changed_time_that_may_be_a_later_uploads_is_in_doubt() {
    // The export is given before its download.
    let mut out = Folder::new("login,days late\na,", LATE);
    out.grade(&[("a.zip", 40)]).export("login,days late\na,2");
    out.grade(&[("a.zip", 20)]).gives("40?", "its times contradict each other");

    // Staff enter a team's lateness for all members.
    let mut out = Folder::new("login,team,days late\na,Red,\nb,Red,", LATE);
    out.grade(&[("a.zip", 40)]).roster = "login,team,days late\na,Red,2\nb,Red,2".to_owned();
    out.grade(&[("a.zip", 40), ("b.zip", 20)]).gives("40? 40?", "its times contradict each other");
}

#[test]
fn mailed_work_that_may_correct_either_upload_needs_its_time() {
    let mut out = Folder::new(canvas([""; 2]), ONCE);
    out.grade(&[("a_1_5_a.zip", 20)]).write("g/mailed/a/tally.rs", "// 40");
    out.grade(&[("a_LATE_1_6_a.zip", 10)]).gives("40? 0", "may correct any of several uploads");

    // The upload is discarded in the run that adds its correction.
    let mut out = Folder::new(canvas([""; 2]), ONCE);
    out.grade(&[("a_LATE_1_5_a.zip", 40)]).write("g/mailed/a/tally.rs", "// 30");
    let id = out.id(0);
    out.mark(&format!("[[discard]]\nuploads = ['{id}']")).gives("27 0", "");
}

#[test]
fn discarding_the_upload_that_mailed_work_corrects_revives_no_earlier_one() {
    let mut out = Folder::new(canvas([""; 2]), "");
    out.grade(&[("a_1_5_a.zip", 40)]).grade(&[("a_1_6_a.zip", 35)]).write("g/mailed/a/work.zip", work(30));
    let id = out.id(1);
    out.mark("").gives("35 0", "").mark(&format!("[[discard]]\nuploads = ['{id}']")).gives("30 0", "");
}

#[test]
fn a_stated_team_replaces_that_of_the_roster() {
    let mut out = Folder::new("login,team\na,Red\nb,Red\nc,Blue\nd,Blue", "");
    out.grade(&[("a.zip", 30), ("Blue.zip", 40)]).gives("30 30 40 40", "");
    out.mark("[[team]]\nsubmission = 'a'\nstudents = ['a', 'b', 'c']").gives("30 30 30 40", "");

    // The upload of one who moves stays with the team.
    out.marks.clear();
    out.mark("[[team]]\nsubmission = 'Blue'\nstudents = ['a', 'c', 'd']")
        .gives("40 30? 40 40", "the teams disagree");

    out.marks.clear();
    out.mark("[[team]]\nsubmission = 'a'\nstudents = ['a']").gives("30 0? 40 40", "no submission");
}

#[test]
fn a_student_whose_teammate_has_dropped_keeps_later_uploads() {
    let mut out = Folder::new(canvas(["Red"; 2]), "[[team]]\nsubmission = 'a_1'\nstudents = ['b']");
    out.grade(&[("a_1_5_a.zip", 20)]).roster = format!("{CANVAS},team\nB,2,b,X,Red");
    out.grade(&[("b_2_6_a.zip", 40)]).gives("40", "");
}

#[test]
fn a_member_who_is_removed_in_gradescope_loses_that_upload() {
    let mut out = Folder::new("Name,SID\nA,1\nB,2", "");
    let mut download = |members: &str, grades: &str| {
        let metadata =
            format!("submission_7:\n  :submitters:\n{members}  :created_at: 2026-02-09 12:00:00 Z\n");
        out.write("in/submission_7/a.zip", work(40));
        out.write("in/submission_metadata.yml", metadata);
        out.run(&["in", "export.csv"]).gives(grades, "");
    };
    let [a, b] = [("A", 1), ("B", 2)].map(|(name, id)| format!("  - :name: {name}\n    :sid: '{id}'\n"));
    download(&format!("{b}{a}"), "40 40");
    download(&a, "40 0");
}

#[test]
fn mailed_work_corrects_the_latest_upload_and_has_its_time() {
    let mut out = Folder::new(canvas([""; 2]), ONCE);
    out.grade(&[("a_LATE_1_5_a.zip", 20)]).write("g/mailed/a/tally.rs", "// 40");
    out.mark("").gives("36 0", "");
    assert_eq!(out.read("submissions/a_1/sources/labs/echo/src/server.rs"), "// 20");

    fs::remove_dir_all(out.path("g/mailed")).unwrap();
    out.write("g/mailed/b/work.zip", work(30));
    out.mark("").gives("36 30?", "the grade depends on its time").review().gives("36 30", "");

    out.write("g/mailed/a/work.zip", work(30));
    out.mark("").gives("36? 30?", "also added for another student");
    out.write("g/mailed/zed/work.zip", work(30));
    assert!(out.try_run(&[]).unwrap_err().contains("no student is called `zed`"));
}

#[test]
fn only_new_work_and_changed_tests_run() {
    let mut out = Folder::new("", "");
    out.machine = Arc::new(Machine { fails_after: Some(1), ..Machine::default() });
    out.grade(&[("a.zip", 10), ("b.zip", 20), ("c.zip", 20)]).gives("10 0? 0?", "not tested yet");

    out.machine = Arc::default();
    for (arguments, grades, runs) in [
        (&[][..], "10 20 20", 1),
        (&["in"], "10 20 20", 0),
        (&["--handout", "fixed"], "13 23 23", 2),
        (&[], "13 23 23", 0),
        (&["--seed", "18446744073709551615"], "13 23 23", 2),
        (&["--seconds", "5"], "13 23 23", 2),
        (&["--again", "a"], "13 23 23", 1),
        (&["--isolation", "limits"], "13 23 23", 0),
    ] {
        assert_eq!(out.run(arguments).gives(grades, "").runs(), runs, "{arguments:?}");
    }
}

#[test]
fn a_failure_of_the_machine_is_flagged_and_can_be_run_again() {
    let mut out = Folder::new("", "");
    out.machine = Arc::new(Machine { is_busy: true, ..Machine::default() });
    out.grade(&[("a.zip", 40)]).gives("5?", "the machine may have caused a failure");

    out.machine = Arc::default();
    out.run(&["--again", "a"]).gives("40", "");
}

#[test]
fn the_folder_keeps_its_hidden_tests_and_its_handout_when_the_originals_are_gone() {
    let mut out = Folder::new("", "");
    out.write("secret/tests/echo.rs", "// Hidden.");
    out.download(&[("a.zip", 10)]).run(&["in", "--hidden", "secret"]).runs();
    let header = |out: &Folder| out.read("results.jsonl").lines().next().unwrap().to_owned();
    let before = header(&out);

    ["secret", "old"].iter().for_each(|name| fs::remove_dir_all(out.path(name)).unwrap());
    assert_eq!(out.grade(&[("b.zip", 20)]).gives("10 20", "").runs(), 1);
    assert!(before.contains("\"hidden\":") && header(&out) == before);
}

#[test]
fn a_students_handout_may_be_any_that_the_folder_was_graded_with() {
    let mut out = Folder::new("", "");
    let edition = fs::read(out.path("old/HANDOUT.json")).unwrap();
    let with_edition = |points| {
        crate::grade::intake::tests::zip(
            &[super::folder::sources(points), vec![("HANDOUT.json".to_owned(), edition.clone())]].concat(),
        )
    };
    out.write("in/a.zip", with_edition(10));
    out.run(&["in", "--handout", "fixed"]).gives("13?", "made with a handout 2026.1");

    out.run(&["--handout", "old"]).write("in/b.zip", with_edition(20));
    out.run(&["in", "--handout", "fixed"]).gives("13 23", "");
}

#[test]
fn the_download_of_another_assignment_can_be_discarded_as_a_whole() {
    let mut out = Folder::new("", "");
    out.grade(&[("a_1_10_a.zip", 40), ("b_2_11_a.zip", 30)]);
    out.grade(&[("a_1_20_a.zip", 10), ("b_2_21_a.zip", 10), ("c_3_22_a.zip", 10)]).gives("10 10 10", "");
    out.mark("[[discard]]\nuploads = ['download 2']").gives("40 30", "");
    out.run(&["in"]).gives("40 30", "");

    // Only Cy's upload belongs to this assignment.
    out.grade(&[("c_3_22_a.zip", 10)]).gives("40 30 10", "");
}

#[test]
fn a_download_that_broke_off_adds_nothing() {
    let mut out = Folder::new("", "");
    let whole = crate::grade::intake::tests::zip(&[("b.zip".to_owned(), super::folder::work(20))]);
    out.grade(&[("a.zip", 40)]).write("half.zip", &whole[..whole.len() / 2]);
    assert!(out.try_run(&["half.zip"]).unwrap_err().contains("cannot unpack"));
    out.run(&[]).gives("40", "");
}

/// Returns Moodle's worksheet for a group of two.
fn group_worksheet(group: &str, day: u8) -> String {
    let sheet = worksheet("A", day);
    let (header, row) = sheet.split_once('\n').unwrap();
    format!("{header},Group\n{row},{group}\n{},{group}", row.replace("Participant 1,A", "Participant 2,B"))
}

#[test]
fn each_members_copy_of_a_groups_upload_has_its_time() {
    let copies = [("Red-A_1_assignsubmission_file/a.zip", 40), ("Red-B_2_assignsubmission_file/a.zip", 40)];
    Folder::new(group_worksheet("Red", 12), LATE).grade(&copies).gives("32 32", "");
}

#[test]
fn the_earlier_upload_of_a_renamed_group_holds_back_its_members() {
    let mut out = Folder::new(group_worksheet("Red", 9), LATE);
    out.grade(&[("Red_7_assignsubmission_file/a.zip", 30)]).roster = group_worksheet("Crabs", 12);
    out.grade(&[("Crabs_7_assignsubmission_file/a.zip", 20)]).imports("");
    out.mark("[[team]]\nsubmission = 'Red_7'\nstudents = ['Crabs']").gives("30 30", "");
}

#[test]
fn deleting_the_roster_takes_back_the_export_of_another_assignment() {
    let mut out = Folder::new(worksheet("A", 12), LATE);
    out.grade(&[(IN_MOODLE, 40)]).export(worksheet("A", 9)).gives("40?", "its times contradict each other");

    fs::remove_file(out.path("g/store/roster.json")).unwrap();
    out.roster = worksheet("A", 12);
    out.grade(&[(IN_MOODLE, 40)]).gives("32", "");
}

#[test]
fn mailed_work_and_its_feedback_go_with_a_sender_who_leaves_the_team() {
    let comment = "[[comment]]\nstudents = ['b']\ntext = 'Only for B.'";
    for (teams, mark) in
        [(["Red", "Green"], ""), (["Red"; 2], "[[team]]\nsubmission = 'a_1'\nstudents = ['a']")]
    {
        let mut out = Folder::new(canvas(["Red"; 2]), comment);
        out.grade(&[("a_1_5_a.zip", 20)]).write("g/mailed/b/work.zip", work(40));
        out.mark("").gives("40 40", "").mark(mark).export(canvas(teams)).gives("20 40", "");

        let feedback = |row: &BTreeMap<String, String>| {
            out.read(&format!("submissions/{}/feedback.txt", row["submission"]))
        };
        let [a, b] = [0, 1].map(|at| feedback(&out.table("students.csv")[at]));
        assert!(a.contains("20 of 40") && !a.contains("Only for B."), "{a}");
        assert!(b.contains("40 of 40") && b.contains("Only for B."), "{b}");
    }
}

#[test]
fn a_discarded_download_takes_no_time_from_the_roster() {
    let mut out = Folder::new("login,days late\na,", LATE);
    out.grade(&[("a.zip", 40)]).grade(&[("a.zip", 10)]).mark("[[discard]]\nuploads = ['download 2']");
    out.export("login,days late\na,2").gives("32", "");
}
