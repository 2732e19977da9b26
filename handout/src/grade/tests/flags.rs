//! The cases that need a person.

use super::folder::{CANVAS, Folder, LATE, WORKSHEET};

#[test]
fn each_doubt_holds_its_students_back_until_it_is_reviewed() {
    let extension = |name: &str| format!("{LATE}[[extension]]\nstudents = ['{name}']\ndays = 1\n");
    let twice = "[[adjust]]\nstudents = [1]\nscore = -1\nwhy = 'design'\n".repeat(2);
    let sheet = |status: &str| format!("{WORKSHEET},Status\nParticipant 1,Ann,,40,{status}");
    let cases: [(&[&str], String, &str, &str, &str); 19] = [
        (&["ann_1_5_a.zip"], format!("days late,{CANVAS}\n2,Ann,1,a,A"), LATE, "40?", "its times contradict"),
        (&["ann_LATE_1_5_a.zip"], format!("{CANVAS}\nAnn,1,a,A"), LATE, "36?", "all that is known is: late"),
        (&["1.zip"], "id,submitted\n1,3/2/2026 00:10".to_owned(), LATE, "40?", "could be swapped"),
        (
            &["1.zip"],
            "id,days late\n1,\n2,".to_owned(),
            &extension("2"),
            "40 0?",
            "no submission, but an extension",
        ),
        (
            &["red_1_5_a.zip"],
            format!("{CANVAS}\nAnn,1,a,A\nBo,2,b,A"),
            "",
            "40 0?",
            "uploads are named after groups",
        ),
        (
            &["red_1_5_a.zip"],
            format!("team,{CANVAS}\nBlue,Ann,1,a,A\nRed,Bo,2,b,A"),
            "",
            "0 40?",
            "the teams disagree",
        ),
        (
            &["red_1_5_a.zip", "blue_2_6_a.zip"],
            format!("team,{CANVAS}\nRed,Ann,1,a,A\nRed,Bo,2,b,A"),
            "",
            "39? 39?",
            "may not be one team",
        ),
        (
            &["ann_1_5_a.zip", "bo_2_6_a.zip"],
            format!("team,{CANVAS}\n7,Ann,1,a,A\n7,Bo,2,b,B"),
            "",
            "39? 39?",
            "may not be one team",
        ),
        (&["1.zip"], "id,team\n1,Red\n2,red".to_owned(), "", "40 0?", "nearly the same name"),
        (
            &["1.zip"],
            "id,Lab group\n1,Mon\n2,Mon\n3,Tue".to_owned(),
            "",
            "40 0? 0",
            "call their column `team`",
        ),
        (&["1.zip"], "id,team\n1,2\n2,1".to_owned(), "", "0? 0? 40", "fits several students"),
        (
            &["x_11_22_33_a.zip"],
            format!("{CANVAS}\nAnn,11,a,A\nBo,22,b,A"),
            "",
            "0? 0? 40",
            "fits several students",
        ),
        (
            &["bo_1_5_a.zip", "cy_3_6_a.zip"],
            "id,name\n1,Ann\n3,Cy".to_owned(),
            "",
            "0? 39 40",
            "not in the roster",
        ),
        (
            &["Ann_1_assignsubmission_file/a.zip"],
            sheet("Draft (not submitted)"),
            "",
            "40?",
            "its status is `Draft",
        ),
        (&["Ann_9_assignsubmission_file/a.zip"], sheet("Submitted"), "", "0? 40", "(perhaps Ann)"),
        (&["1.zip"], "id,name\n#1,Ann\n2,Lee, Bo".to_owned(), "", "40", "more cells than the header"),
        (
            &["ann.zip", "bob.xlsx"],
            "login\nann\nbob\ncy".to_owned(),
            "",
            "40 0? 0",
            "belongs to no submission",
        ),
        (&["1.zip"], "id\n1".to_owned(), &twice, "38?", "the same reason"),
        (
            &["1.zip"],
            format!("{WORKSHEET},id,Grade can be changed\nParticipant 9,A,,40,1,No"),
            "",
            "40?",
            "locked",
        ),
    ];
    for (names, roster, marks, grades, flag) in cases {
        let mut out = Folder::new(roster, marks);
        out.grade(&Vec::from_iter(names.iter().zip([40, 39]).map(|(name, points)| (*name, points))))
            .gives(grades, flag);
        out.review().gives(&grades.replace('?', ""), "");
    }
}

#[test]
fn a_review_does_not_clear_the_flag_of_a_later_upload() {
    let mut out = Folder::new("", "");
    out.grade(&[("a_1_5_a.rar", 0)]).gives("0?", "a_1 (upload").review().gives("0", "");
    out.grade(&[("a_1_6_a.rar", 0)]).gives("0?", "a_1 (upload");
}

#[test]
fn a_time_is_asked_for_only_if_the_grade_depends_on_it() {
    let mut out = Folder::new("", LATE);
    out.grade(&[("a_1_5_a.zip", 37)]).grade(&[("a_LATE_1_6_a.zip", 40)]).gives("37", "");

    // Within the extension, the worse upload would be the last on time.
    let mut out = Folder::new("", format!("{LATE}[[extension]]\nstudents = [1]\ndays = 2\n"));
    out.grade(&[("a_1_5_a.zip", 40)])
        .grade(&[("a_LATE_1_6_a.zip", 20)])
        .gives("20?", "the grade depends on its time");
}

#[test]
fn a_total_does_not_wait_for_the_upload_of_another_student() {
    let mut out =
        Folder::new("login\nada\nkim\nlee", "[[total]]\nstudents = ['kim']\npercent = 80\nwhy = 'oral exam'");
    out.grade(&[("ada.zip", 40), ("hal.zip", 30)])
        .gives("40 32 0? 30", "`hal` is not in the roster")
        .imports("40 32");
    out.mark("[[team]]\nsubmission = 'hal'\nstudents = ['lee']").gives("40 32 30", "");
}

#[test]
fn where_the_platform_deducts_an_earlier_upload_is_flagged() {
    let mut out = Folder::new(format!("{CANVAS}\nA,1,a,X\nB,2,b,X"), "[late]\nby_platform = true\n");
    out.grade(&[("a_1_5_a.zip", 38), ("b_LATE_2_6_a.zip", 30)]).gives("38 30", "");
    out.grade(&[("a_LATE_1_7_a.zip", 40)]).gives("40? 30", "earns 40, but an earlier one earned 38");
}

#[test]
fn a_class_in_which_nobody_is_on_time_is_flagged() {
    let names = Vec::from_iter((0..10).map(|id| format!("{id}.zip")));
    let roster = String::from_iter((0..10).map(|id| format!("{id},2026-02-11 12:00\n")));
    let mut out = Folder::new(format!("id,submitted\n{roster}"), LATE);
    out.grade(&Vec::from_iter(names.iter().map(|name| (&**name, 40))))
        .gives(&["36?"; 10].join(" "), "the whole class is late");
}
