//! A late upload costs no points that an earlier one has earned.

use std::fs;

use super::folder::{CANVAS, Folder, LATE, WORKSHEET, download};
use super::sources::award;
use crate::grade::merge;

const FLAT: &str = "[late]\npercent = 10\n";
const BY_PLATFORM: &str = "[late]\nby_platform = true\n";
const PUNCTUAL: &str = "a_1_5_a.zip";
const LATE_UPLOAD: &str = "a_LATE_1_6_a.zip";

fn export(grade: &str) -> String {
    format!("{CANVAS},Lab (7)\nA,1,a,X,{grade}")
}

/// Grades an upload at the deadline, and then a late one.
fn twice(marks: &str, punctual: u8, late: u8) -> Folder {
    let mut out = Folder::new(export(""), marks);
    out.grade(&[(PUNCTUAL, punctual)]);
    out.grade(&[(LATE_UPLOAD, late)]);
    out
}

/// Makes a folder look like one of a release that kept no replaced upload.
fn forget_files(out: &Folder) {
    let log = out.read("log.jsonl").replace(r#""versions":[{"#, r#""versions":[{"is_replaced":true,"#);
    fs::write(out.path().join("log.jsonl"), log).unwrap();
    for entry in fs::read_dir(out.path().join("submissions/a_1")).unwrap().flatten() {
        if entry.file_name().to_string_lossy().starts_with("earlier-") {
            fs::remove_dir_all(entry.path()).unwrap();
        }
    }
}

#[test]
fn the_better_upload_counts() {
    for (marks, late, points) in [(FLAT, 40, "36"), (FLAT, 30, "30"), (FLAT, 20, "30"), (LATE, 20, "30")] {
        let mut out = twice(marks, 30, late);
        out.gives(points, "");
        out.grade(&[(LATE_UPLOAD, late)]).gives(points, "").changes(&[]);
        out.again("a", None).unwrap().gives(points, "");
        assert_eq!(out.read("submissions/a_1/feedback.txt").contains("earlier work earns more"), late < 40);
    }
}

#[test]
fn so_it_does_among_uploads_that_are_equally_late() {
    let mut out = twice(FLAT, 20, 40);
    out.grade(&[("a_LATE_1_7_a.zip", 30)]).gives("36", "");
}

#[test]
fn so_it_does_if_the_deadlines_download_is_graded_last() {
    let mut out = Folder::new(export(""), FLAT);
    out.grade(&[(LATE_UPLOAD, 20)]).gives("18", "");
    out.grade(&[(PUNCTUAL, 30)]).gives("30", "");
    out.grade(&[(LATE_UPLOAD, 20)]).gives("30", "");
}

#[test]
fn an_earlier_upload_is_tested_again_after_each_fix() {
    let old = twice(FLAT, 36, 40);
    let mut fixed = old.regrade().with("--tests=t02");
    fixed.grade(&[(LATE_UPLOAD, 40)]).gives("37", "");

    drop(old);
    fixed.regrade().grade(&[(LATE_UPLOAD, 40)]).gives("38", "");
}

#[test]
fn so_is_one_that_the_download_of_the_fix_replaces() {
    let mut old = Folder::new(export(""), FLAT);
    old.grade(&[(PUNCTUAL, 36)]);
    old.regrade().with("--tests=t02").grade(&[(LATE_UPLOAD, 40)]).gives("37", "");
}

#[test]
fn an_upload_keeps_its_time_in_moodle() {
    let sheet = |status: &str, day: u8| {
        let row = format!("Participant 1,A,,40,Submitted for grading{status},2026-02-{day} 12:00");
        format!("{WORKSHEET},Status,Last modified (submission)\n{row}")
    };
    let upload = "A_1_assignsubmission_file/a.zip";

    for is_marked_first in [false, true] {
        let mut out = Folder::new(sheet(" - 18 hours late", 11), LATE);
        out.grade(&[(upload, 30)]).gives("27", "");

        out.roster = sheet(" - 2 days 18 hours late", 13);
        if is_marked_first {
            out.mark().gives("27?", "the roster shows a new upload");
        }
        out.grade(&[(upload, 35)]).gives("27", "");
    }
}

#[test]
fn an_upload_keeps_the_time_that_staff_gave_it() {
    let submitted = |day| format!("{LATE}[[submitted]]\nsubmission = 'a'\nat = 2026-02-{day}T12:00:00\n");
    let mut out = Folder::new(export(""), submitted(12));
    out.grade(&[(LATE_UPLOAD, 30)]).gives("24", "");

    out.marks = submitted(15);
    out.grade(&[("a_LATE_1_7_a.zip", 40)]);
    out.paste().gives("24?", "has changed since its `[[submitted]]`");
}

#[test]
fn an_upload_whose_time_was_never_known_is_flagged() {
    let mut out = Folder::new("id,submitted\na,2026-02-10 12:00", LATE);
    out.grade(&[("a.zip", 10)]);
    out.grade(&[("a.zip", 40)]).gives("40?", "its time in the roster has not");

    out.roster = out.roster.replace("-10", "-13");
    out.grade(&[("a.zip", 20)]);
    out.paste().gives("14?", "40 against 14, if that was punctual");
}

#[test]
fn a_mailed_file_is_a_version_too() {
    let mut out = Folder::new(export(""), LATE);
    out.grade(&[(PUNCTUAL, 30)]);
    out.again("a", Some(35)).unwrap().gives("35", "");

    let punctual = out.marks.clone();
    out.marks += "[[submitted]]\nsubmission = 'a'\nat = 2026-02-12T12:00:00\n";
    out.mark();
    out.paste().gives("28?", "an earlier one earned more: 30 against 28");
    out.regrade().grade(&[(PUNCTUAL, 30)]).gives("28.8?", "an earlier one earned more: 31 against 28.8");

    out.marks = punctual;
    out.mark();
    out.grade(&[(LATE_UPLOAD, 20)]).gives("35", "");
}

#[test]
fn an_older_folder_is_flagged_where_the_lost_files_could_matter() {
    let mut out = twice(FLAT, 40, 30);
    forget_files(&out);
    out.mark();
    out.paste().gives("27?", "an earlier one earned more: 40 against 27");
    out.uncomment().gives("40", "");

    let mut out = twice(FLAT, 30, 40);
    forget_files(&out);
    out.mark().gives("36", "");
    let mut fixed = out.regrade();
    fixed.grade(&[(LATE_UPLOAD, 40)]);
    fixed.paste().gives("36?", "its files were not kept");
    fixed.marks += "[[total]]\nsubmissions = ['a']\npoints = 37\nwhy = 'earlier work'\n";
    fixed.mark().gives("37?", "its files were not kept");
    fixed.grade(&[(PUNCTUAL, 30)]).gives("37", "");
}

#[test]
fn edited_files_do_not_count_as_the_students() {
    let mut out = Folder::new(export(""), FLAT);
    out.grade(&[(PUNCTUAL, 30)]);
    fs::write(out.path().join("submissions/a_1/sources/labs/echo/src/tally.rs"), "// 40").unwrap();
    out.grade(&[(LATE_UPLOAD, 20)]).gives("18?", "30 against 18");
}

#[test]
fn without_a_policy_a_worse_late_upload_is_flagged() {
    let mut out = twice("", 40, 30);
    out.paste().gives("30?", "fell from 40 to 30: another upload counts now, which may be late");
}

#[test]
fn where_the_platform_deducts_a_better_earlier_upload_is_flagged() {
    let reason = "an earlier one earned 30 and may be worth more";
    for (late, exported, flag) in [(20, "16", "?"), (30, "30", "?"), (32, "28", "?"), (40, "36", "")] {
        let mut out = twice(BY_PLATFORM, 30, late);
        out.paste().gives(&format!("{late}?"), reason);
        assert_eq!(out.attention.len(), 1);

        out.roster = export(exported);
        out.mark();
        out.paste().gives(&format!("{late}{flag}"), if flag.is_empty() { "" } else { reason });
    }
}

#[test]
fn so_is_one_that_a_fix_makes_better() {
    let mut old = twice(BY_PLATFORM, 36, 40);
    old.roster = export("36.5");
    old.mark().gives("40", "");
    old.regrade().grade(&[(LATE_UPLOAD, 40)]).gives("40?", "an earlier one earned 37");
}

#[test]
fn a_total_that_the_platform_lowers_is_flagged() {
    let mut out = twice(BY_PLATFORM, 30, 20);
    out.uncomment().gives("30", "");

    out.roster = export("26");
    out.mark();
    out.paste().gives("30?", "has lowered its `[[total]]` from 30 to 26");

    out.roster = export("30");
    out.mark().gives("30", "");
}

#[test]
fn a_total_for_earlier_work_is_flagged_once_that_earns_more() {
    let mut old = twice(BY_PLATFORM, 30, 20);
    old.uncomment().gives("30", "");

    let mut fixed = old.regrade();
    fixed.grade(&[(LATE_UPLOAD, 20)]);
    fixed.paste().gives("30?", "now earns 31 test points");
}

#[test]
fn the_platform_may_deduct_from_a_grade_that_was_imported_before_the_upload() {
    for (late, after_import, flag) in [(40, "36", ""), (20, "26", "?")] {
        let mut out = Folder::new(export(""), BY_PLATFORM);
        out.grade(&[(PUNCTUAL, 30)]);
        out.roster = export("30");
        out.mark();
        out.grade(&[(LATE_UPLOAD, late)]);

        out.roster = export("26");
        out.mark().gives(&format!("{late}?"), "may be worth more");
        out.roster = export(after_import);
        out.mark().gives(&format!("{late}{flag}"), if flag.is_empty() { "" } else { "may be worth more" });
    }
}

#[test]
fn no_offered_line_gives_a_new_upload_the_time_of_the_old_one() {
    let mut out =
        Folder::new(export(""), format!("{LATE}[[submitted]]\nsubmission = 'a'\nat = 2026-02-11T12:00:00\n"));
    out.grade(&[(LATE_UPLOAD, 30)]).gives("27", "");
    out.grade(&[("a_LATE_1_7_a.zip", 40)]);
    out.paste().gives("36?", "has changed since its `[[submitted]]`");
}

#[test]
fn teammates_whom_the_platform_treats_differently_are_flagged() {
    let export =
        |own: &str, other: &str| format!("{CANVAS},team,Lab (7)\nA,1,a,X,t,{own}\nB,2,b,X,t,{other}");
    for (other, points, reason) in [("40", "40? 40?", "different grades: 32, 40"), ("32", "40 40", "")] {
        let mut out = Folder::new(export("", ""), BY_PLATFORM);
        out.grade(&[(LATE_UPLOAD, 40)]).gives("40 40", "");

        out.roster = export("32", other);
        out.mark();
        out.paste().gives(points, reason);
    }
}

#[test]
fn no_offered_line_accepts_a_teammates_worse_upload() {
    let mut out = Folder::new(format!("{CANVAS},team\nA,1,a,X,t\nB,2,b,X,t"), FLAT);
    out.grade(&[(PUNCTUAL, 40), ("b_LATE_2_6_a.zip", 30)]);
    out.paste().gives("27? 27?", "earns less");
    out.uncomment().gives("40 40 ", "");
}

#[test]
fn a_new_name_changes_nothing() {
    type WithName = fn(&str) -> String;
    let platforms: [[WithName; 2]; 3] = [
        [|name| format!("{name}_1_5_a.zip"), |name| format!("{CANVAS}\n{name},1,a,X\nBo,2,b,X")],
        [
            |name| format!("{name}_1_assignsubmission_file/a.zip"),
            |name| format!("{WORKSHEET}\nParticipant 1,{name},,40\nParticipant 2,Bo,,40"),
        ],
        [
            |name| format!("1-7 - {name} - Feb 10, 2026 100 PM - a.zip"),
            |name| format!("Name,Username\n{name},a\nBo,b"),
        ],
    ];
    for [upload, roster] in platforms {
        for order in [["roster", "download"], ["download", "roster"]] {
            let mut out = Folder::new(roster("Ada"), "");
            out.grade(&[(&upload("Ada"), 20)]);
            out.again("Ada", Some(30)).unwrap();
            out.marks += &award("Ada", "talk");
            out.mark().gives("33 0", "");

            let renamed = download(&[(&upload("Adele"), 20)]);
            for change in order {
                if change == "roster" {
                    out.roster = roster("Adele");
                    out.mark().gives("33 0", "").changes(&[]);
                } else {
                    out.grade_path(renamed.path()).gives("33 0", "").changes(&[]);
                }
            }
            out.regrade().grade_path(renamed.path()).gives("34 0", "");
        }
    }
}

#[test]
fn nor_does_it_hide_the_earlier_upload() {
    let mut out = Folder::new(export(""), FLAT);
    out.grade(&[(PUNCTUAL, 40)]);
    out.grade(&[("new_LATE_1_6_a.zip", 20)]).gives("40", "");
}

#[test]
fn a_student_takes_no_work_to_another_group() {
    let roster = |team: &str| format!("{CANVAS},team\nA,1,a,X,{team}\nB,2,b,X,red");
    let mut out = Folder::new(roster("red"), FLAT);
    out.grade(&[("red_1_5_a.zip", 40)]);

    out.roster = roster("blue");
    out.grade(&[("red_2_5_a.zip", 40), ("blue_LATE_1_6_a.zip", 20)]);
    assert_eq!(out.grades, ["18", "40"]);
}

#[test]
fn nor_to_one_that_replaces_their_group_in_the_download() {
    let roster = |team: &str| format!("{CANVAS},team\nA,1,a,X,{team}\nB,2,b,X,blue");
    let mut out = Folder::new(roster("red"), FLAT);
    out.grade(&[("red_1_5_a.zip", 40)]);

    out.roster = roster("blue");
    out.grade(&[("blue_LATE_1_6_a.zip", 20)]);
    assert_eq!(out.grades, ["18", "18"]);
}

#[test]
fn a_teammate_may_change_their_name() {
    let roster = |name: &str| format!("{CANVAS},team\n{name},1,a,X,t\nB,2,b,X,t");
    let mut out = Folder::new(roster("Ada"), FLAT);
    out.grade(&[("ada_1_5_a.zip", 40)]);

    out.roster = roster("Adele");
    out.grade(&[("adele_LATE_1_6_a.zip", 20)]).gives("40 40", "");
}

#[test]
fn so_may_a_student_whose_class_is_graded_in_shards() {
    for name in ["adele", "adela", "addy"] {
        let mut class = Folder::new(export(""), FLAT);
        let mut shards =
            ["--shard=1/2", "--shard=2/2"].map(|shard| Folder::new(export(""), FLAT).with(shard));
        for upload in [("ada_1_5_a.zip", 40), (&*format!("{name}_LATE_1_6_a.zip"), 20)] {
            let folders = shards.each_mut().map(|shard| shard.grade(&[upload]).path().to_owned());
            merge(&folders, class.path(), true, &Default::default()).unwrap();
            class.mark().gives("40", "");
        }
    }
}

#[test]
fn a_download_that_lacks_a_student_costs_no_earlier_upload() {
    let mut out = Folder::new(format!("{}\nB,2,b,X,", export("")), FLAT);
    let all = download(&[(PUNCTUAL, 40), ("b_2_4_a.zip", 10)]);
    out.grade_path(all.path());

    fs::remove_file(all.path().join(PUNCTUAL)).unwrap();
    out.grade_path(all.path()).gives("0? 10", "no longer among the submissions");
    out.grade(&[(LATE_UPLOAD, 20)]).gives("40 10", "");
}

#[test]
fn the_platforms_penalty_stays_if_the_earlier_upload_was_late_too() {
    let mut out = Folder::new(export(""), BY_PLATFORM);
    out.grade(&[(LATE_UPLOAD, 40)]);
    out.grade(&[("a_LATE_1_7_a.zip", 20)]).gives("20?", "an earlier late one earned 40");
    assert!(out.attention[0].answer.contains("to that of the earlier upload"));
}

#[test]
fn the_time_of_a_late_upload_is_not_given_to_the_one_before() {
    let mut out = Folder::new("id\na", LATE);
    out.grade(&[("a.zip", 40)]);
    out.marks += "[[submitted]]\nsubmission = 'a'\nat = 2026-02-12T12:00:00\n";
    out.grade(&[("a.zip", 20)]).gives("16?", "40 against 16, if that was punctual");
}

#[test]
fn a_late_mail_does_not_hide_the_upload_that_it_replaced() {
    let mut out = Folder::new(export(""), LATE);
    out.grade(&[(PUNCTUAL, 30)]);
    out.again("a", Some(40)).unwrap();
    out.marks += "[[submitted]]\nsubmission = 'a'\nat = 2026-02-13T12:00:00\n";
    out.mark();
    out.grade(&[(LATE_UPLOAD, 40)]).gives("28?", "an earlier one earned more: 30 against 28");
}

#[test]
fn a_time_that_was_stated_for_a_replaced_upload_stays_its_own() {
    let mut out =
        Folder::new(export(""), format!("{LATE}[[submitted]]\nsubmission = 'a'\nat = 2026-02-13T12:00:00\n"));
    out.grade(&[(LATE_UPLOAD, 40)]);
    out.again("a", Some(39)).unwrap();
    out.paste().gives("27.3", "");
}

fn worksheet(rows: &[(&str, &str, u8)]) -> String {
    let row = |(at, (name, group, day)): (usize, &(&str, &str, u8))| {
        let late = if *day > 10 { " - 18 hours late" } else { "" };
        format!("\nParticipant {},{name},,40,Submitted for grading{late},2026-02-{day} 12:00,{group}", at + 1)
    };
    format!("{WORKSHEET},Status,Last modified (submission),Group")
        + &String::from_iter(rows.iter().enumerate().map(row))
}

#[test]
fn the_same_files_cost_nothing_if_they_come_again_late() {
    let upload = [("A_1_assignsubmission_file/a.zip", 40)];
    let mut out = Folder::new(worksheet(&[("A", "", 10)]), LATE);
    out.grade(&upload);

    out.roster = worksheet(&[("A", "", 11)]);
    out.grade(&upload);
    out.paste().gives("40", "");
}

/// Grades late files with a worksheet from before their upload, and corrects their time before or after the current worksheet.
fn with_corrected_time(is_stated_first: bool) -> Folder {
    let mut out = Folder::new(worksheet(&[("A", "", 10)]), LATE);
    out.grade(&[("A_1_assignsubmission_file/a.zip", 40)]);

    if !is_stated_first {
        out.roster = worksheet(&[("A", "", 11)]);
        out.mark().gives("40?", "the download has the same files");
    }
    out.marks += "[[submitted]]\nsubmission = 'A_1'\nat = 2026-02-11T12:00:00\n";
    out.mark();

    out.roster = worksheet(&[("A", "", 11)]);
    out.mark();
    out
}

#[test]
fn a_stated_time_corrects_that_of_an_outdated_worksheet() {
    let mut first = with_corrected_time(true);
    first.gives("36?", "the download has the same files");
    first.paste().gives("36", "");

    let mut last = with_corrected_time(false);
    last.gives("36?", "fell from 40 to 36: the submission time");
    last.accept().gives("36", "");
}

#[test]
fn the_corrected_time_stays_with_its_upload() {
    for is_stated_first in [true, false] {
        let mut out = with_corrected_time(is_stated_first);
        out.roster = worksheet(&[("A", "", 12)]);
        out.grade(&[("A_1_assignsubmission_file/a.zip", 20)]).gives("36?", "since its `[[submitted]]`");
    }
}

#[test]
fn an_outdated_worksheet_does_not_make_an_upload_punctual() {
    for marks in [BY_PLATFORM, ""] {
        let mut out = Folder::new(worksheet(&[("A", "", 10)]), marks);
        out.grade(&[("A_1_assignsubmission_file/a.zip", 40)]);
        out.grade(&[("A_1_assignsubmission_file/a.zip", 30)]);
        out.paste().gives("30?", "fell from 40 to 30");
    }
}

#[test]
fn a_student_takes_no_work_to_another_group_in_moodle() {
    let mut out = Folder::new(worksheet(&[("A", "Red", 10), ("B", "Blue", 10)]), LATE);
    let first = download(&[("Red-A_1_assignsubmission_file/a.zip", 40)]);
    out.grade_path(first.path());

    out.roster = worksheet(&[("A", "Blue", 11), ("B", "Blue", 11)]);
    let second = download(&[("Blue-A_1_assignsubmission_file/a.zip", 20)]);
    fs::remove_dir_all(first.path()).unwrap();
    fs::rename(second.path(), first.path()).unwrap();
    out.grade_path(first.path());
    assert_eq!(out.grades, ["18", "18"]);
}

#[test]
fn a_typed_grade_is_not_taken_for_the_penalty_of_a_second_late_upload() {
    let mut out = Folder::new(export(""), BY_PLATFORM);
    out.grade(&[(LATE_UPLOAD, 30)]);
    out.roster = export("26");
    out.mark();
    out.grade(&[("a_LATE_1_7_a.zip", 40)]);

    out.roster = export("11");
    out.mark().gives("?", "was changed on the platform");
}

#[test]
fn a_total_for_earlier_work_is_flagged_if_a_fix_may_make_the_late_upload_better() {
    let mut old = twice(BY_PLATFORM, 30, 33);
    old.uncomment().gives("30", "");
    old.regrade().grade(&[(LATE_UPLOAD, 33)]).gives("30?", "now earns 34 test points");
}

#[test]
fn each_members_copy_in_moodle_has_its_time() {
    let upload = |points| {
        ["Red-A_1_assignsubmission_file/a.zip", "Red-B_2_assignsubmission_file/a.zip"]
            .map(|name| (name, points))
    };
    let mut out = Folder::new(worksheet(&[("A", "Red", 10), ("B", "Red", 10)]), LATE);
    out.grade(&upload(40)).gives("40 40", "");

    out.roster = worksheet(&[("A", "Red", 11), ("B", "Red", 11)]);
    out.grade(&upload(30)).gives("40 40", "");
    assert!(out.attention.is_empty());
}
