//! Times, teams and marks that are implausible, contradict the download, or were about another upload.

use super::folder::{CANVAS, Folder, LATE, WORKSHEET, work};
use crate::grade::intake::tests::folder;

/// Returns an export of Gradescope. Each submission has its authors' numbers and its points, and is a day late.
pub(super) fn gradescope(submissions: &[(&[u8], u8)]) -> tempfile::TempDir {
    let (mut entries, mut metadata) = (Vec::new(), String::new());
    for (authors, points) in submissions {
        entries.push((format!("submission_{points}/a.zip"), work(*points)));
        metadata += &format!("submission_{points}:\n  :created_at: 2026-02-11 09:00:00 Z\n  :submitters:\n");
        metadata.extend(authors.iter().map(|id| format!("  - :name: N\n    :sid: {id}\n")));
    }
    entries.push(("submission_metadata.yml".to_owned(), metadata.into()));
    folder(&entries)
}

pub(super) fn award(name: &str, why: &str) -> String {
    format!("[[award]]\nsubmissions = ['{name}']\npoints = 3\nwhy = '{why}'\n")
}

#[test]
fn brightspace_is_read_on_either_clock_and_with_student_numbers() {
    for (name, points) in [
        ("Ada L - 10 February 2026 1759/a.zip", "40"),
        ("Ada L - 10 February 2026 2026/a.zip", "36"),
        ("Ada L - 2026-02-12 0005 - a.zip", "32"),
        ("Ada L - Feb 10, 2026 601 p.m. - a.zip", "36"),
        ("K7 - Addy L- 10 February, 2026 559 PM - a.zip", "40"),
    ] {
        Folder::new("OrgDefinedId,name\n#K7,Ada L", LATE)
            .grade(&[(&format!("5-6 - {name}"), 40)])
            .gives(points, "");
    }
}

#[test]
fn an_implausible_time_is_not_used_in_silence() {
    let until = |end: &str| format!("{LATE}[[extension]]\nsubmissions = [1]\nuntil = '{end}'");
    let due = |due: &str| LATE.replace("2026-02-10T18:00:00", &format!("'{due}'"));
    for (time, marks, points, reason) in [
        ("2062-02-10 12:00", LATE.to_owned(), "40?", "a time is far"),
        ("2025-02-11 12:00", LATE.to_owned(), "40?", "a time is far"),
        ("2026-02-10 18:30 CEST", LATE.to_owned(), "40?", "time of year"),
        ("2026-05-04 18:30", due("2026-05-04 18:00 CEST"), "36", ""),
        ("2026-05-04 18:30", due("2026-05-04 18:00 Europe/London"), "40", ""),
        ("2026-02-11 12:00", until("2025-02-12 18:00"), "36?", "an extension is far"),
        ("2026-04-01 18:30", until("2026-04-01 18:00 +01:00"), "40?", "offset of an extension"),
    ] {
        Folder::new(format!("id,submitted\n1,{time}"), marks).grade(&[("1.zip", 40)]).gives(points, reason);
    }

    let mut out = Folder::new("id,submitted\n1,2026-05-04 18:30", due("2026-05-04 18:00 CEST"));
    out.grade(&[("1.zip", 40)]);
    out.marks = due("2026-05-04 18:00 CET");
    out.mark().gives("36", "time of year");

    let rows = String::from_iter((0..10).map(|id| format!("\n{id},2026-03-10 12:00")));
    let download = folder(&Vec::from_iter((0..10).map(|id| (format!("{id}.zip"), work(40)))));
    let mut out = Folder::new(format!("id,submitted{rows}"), LATE);
    out.grade_path(download.path()).gives(&["0?"; 10].join(" "), "the whole class is late");
}

#[test]
fn gradescope_has_a_say_about_lateness() {
    for heading in ["Lateness (H:M:S)", "Lab - Lateness (H:M:S)"] {
        for (lateness, points, reason) in
            [("00:00:00", "40?", "times disagree"), ("16:00:00", "36", ""), ("0.67", "40?", "not a lateness")]
        {
            let mut out = Folder::new(format!("SID,Lab,{heading}\n1,,{lateness}"), LATE).with("--column=Lab");
            out.grade_path(gradescope(&[(&[1], 40)]).path()).gives(points, reason);
        }
    }
}

#[test]
fn a_roster_does_not_join_the_teams_of_the_download() {
    let out = |section: &str| {
        Folder::new(
            format!("{CANVAS},team\nA,1,a,X,Red\nB,2,b,X,Red\nC,3,c,{section},Red\nD,4,d,{section},Red"),
            "",
        )
    };
    let all = "40? 40? 40? 40?";
    out("X").grade_path(gradescope(&[(&[1, 2], 40)]).path()).gives(all, "the roster adds members");
    out("X").grade(&[("red_1_7_a.zip", 20), ("red_3_8_a.zip", 40)]).gives(all, "the roster joins");
    out("Y").grade(&[("a_1_7_a.zip", 20), ("c_3_8_a.zip", 40)]).gives(all, "the roster joins");
    out("X").grade(&[("a_1_7_a.zip", 20), ("c_3_8_a.zip", 40)]).gives("40 40 40 40", "");
}

#[test]
fn canvas_groups_and_british_blackboard_are_understood() {
    let groups = "name,canvas_user_id,user_id,group_name\nA,1,S5,Team 1\nB,2,S6,Team 1";
    Folder::new(groups, "").grade(&[("team1_1_7_a.zip", 30)]).gives("30 30", "");
    let marking = "Username,Lab [Total Pts: 40 Score] |7\na,Needs Marking\nb,Needs Marking";
    Folder::new(marking, "").grade(&[("a.zip", 30)]).gives("30 ?", "the roster shows one");
}

#[test]
fn an_award_counts_once_and_replaces_no_grade() {
    let roster = "id,team,Grade\na,Red,\nb,Red,\nc,,25\nd,,3";
    for (marks, points, reason) in [
        (award("a", "design") + &award("b", "design"), "36? 36?  ", "count one thing twice"),
        (award("a", "design") + &award("b", "the design"), "36? 36?  ", "count one thing twice"),
        (award("a", "design") + &award("a", "talk"), "36 36  ", ""),
        (award("c", "design") + &award("d", "design"), "30 30 ? 3", "the grade stays"),
        (award("c", "design") + "[[reviewed]]\nsubmissions = ['c']", "30 30  ", ""),
    ] {
        let mut out = Folder::new(roster, marks);
        out.grade(&[("a.zip", 30)]).gives(points, reason);
        assert_eq!((&*out.grades[2], &out.imported()[2]), ("25", &None));
    }
}

#[test]
fn a_worksheet_and_a_download_have_to_change_together() {
    let sheet =
        |day: u8| format!("{WORKSHEET},Last modified (submission)\nParticipant 1,A,,40,2026-02-{day} 12:00");
    let upload = |points| [("A_1_assignsubmission_file/a.zip", points)];
    let mut out = Folder::new(sheet(10), LATE);
    out.grade(&upload(20)).gives("20", "");
    for _ in 0..2 {
        out.grade(&upload(30)).gives("30?", "its time in the roster has not");
    }
    out.roster = sheet(11);
    out.grade(&upload(30)).gives("27?", "fell from 30 to 27");
    assert!(!out.read("students.csv").contains("its time in the roster"));
    out.roster = sheet(12);
    out.grade(&upload(30)).gives("27?", "the download has the same files");
    out.grade(&upload(40)).gives("32", "");

    let mut out = Folder::new("id,days late\na,\nb,", LATE);
    out.grade(&[("a.zip", 30)]).gives("30 0", "");
    out.grade(&[("a.zip", 30), ("b.zip", 40)]).gives("30 40?", "its time in the roster has not");
}

#[test]
fn the_time_of_an_unmatched_upload_stays_with_it() {
    for (new, points, reason) in [(30, "27", ""), (40, "36?", "its time in the roster has not")] {
        let mut out = Folder::new("id,days late\nada,1", LATE);
        out.grade(&[("ada-final.zip", 30)]).gives("? 30?", "not in the roster");
        out.marks += "[[team]]\nsubmission = 'ada-final'\nmembers = ['ada']";
        out.grade(&[("ada-final.zip", new)]).gives(points, reason);
    }
}

#[test]
fn a_review_ends_with_its_upload() {
    let review = "[[reviewed]]\nsubmissions = ['b']\n";
    let mut out = Folder::new(format!("{CANVAS}\nA,1,a,X\nB,2,b,X"), "");
    let uploads = [("a_1_5_a.zip", 30), ("b_2_6_a.zip", 0), ("b_2_7_a.zip", 0)];
    out.grade(&uploads[..1]).gives("30 0", "");
    out.marks += review;
    out.grade(&uploads[..2]).gives("30 0?", "RAR archives");
    out.marks += review;
    out.grade(&uploads[..2]).gives("30 0", "");
    out.grade(&uploads).gives("30 0?", "RAR archives");
}

#[test]
fn other_marks_do_not_pass_to_the_next_upload_in_silence() {
    for (marks, before, after) in [
        (award("a", "design"), "23", "33"),
        (award("a", "style").replace("award", "deduct"), "17", "27"),
        ("[[waive]]\ntest = 'part2 t02'\nsubmissions = ['a']\nwhy = ''\n".to_owned(), "40", "40"),
        (format!("{LATE}[[submitted]]\nsubmission = 'a'\nat = 2026-02-10T12:00:00\n"), "20", "30"),
    ] {
        let mut old = Folder::new("id\na", &marks);
        old.grade(&[("a.zip", 20)]).gives(before, "");
        // Folders of earlier releases lack the file.
        std::fs::remove_file(old.path().join("ties.json")).unwrap();
        let regraded = Folder::new("id\na", &marks).with(&format!("--since={}", old.path().display()));
        for mut out in [regraded, old] {
            out.grade(&[("a.zip", 30)]).gives(&format!("{after}?"), "which still applies");
            out.marks += "[[reviewed]]\nsubmissions = ['a']";
            out.grade(&[("a.zip", 30)]).gives(after, "");
        }
    }
}

#[test]
fn a_fixed_zone_warns_only_if_daylight_saving_time_would_change_a_penalty() {
    for (zone, due, submitted, points, place) in [
        ("EST", "02-10", "02-11 12:00", "36", None),
        ("mst", "02-10", "02-11 12:00", "36", None),
        ("GMT", "02-10", "02-10 17:30 UTC", "40", None),
        ("CET", "02-10", "02-11 12:00", "36", None),
        ("UTC", "02-10", "02-11 12:00", "36", None),
        ("UTC", "06-10", "06-10 17:30 UTC", "40", None),
        ("GMT", "06-10", "06-10 17:30", "40", None),
        ("GMT", "06-10", "06-10 18:30 UTC", "36", None),
        ("GMT", "06-10", "06-10 17:30 UTC", "40", Some("`Europe/London` the penalty would be 10%, not 0%")),
        ("mst", "06-10", "06-11 00:30 UTC", "40", Some("`America/Denver` the penalty would be 10%, not 0%")),
        (
            "EST",
            "03-07",
            "03-08 22:30 UTC",
            "36",
            Some("`America/New_York` the penalty would be 20%, not 10%"),
        ),
    ] {
        let marks = LATE.replace("Europe/Berlin", zone).replace("02-10", due);
        let mut out = Folder::new(format!("id,submitted\n1,2026-{submitted}"), marks);
        out.grade(&[("1.zip", 40)]).gives(points, "");

        let warning = place.map(|place| format!("1: `zone` has no daylight saving time; with {place}"));
        assert_eq!(out.warnings, Vec::from_iter(warning), "{zone} {submitted}");
    }
}

#[test]
fn extra_credit_gets_a_warning_and_needs_no_person() {
    let mut out = Folder::new("id\na\nb\nc", award("a", "talk") + &award("b", "talk"));
    out.marks += "[[award]]\nsubmissions = ['c']\npoints = 41\nwhy = 'oral exam'\n";
    out.grade(&[("a.zip", 40), ("b.zip", 37)]).gives("43 40 41", "");
    assert_eq!(
        out.warnings,
        [
            "a: an award raises the points above the maximum: 43 of 40",
            "c: an award raises the points above the maximum: 41 of 40"
        ]
    );

    out.marks += "[[reviewed]]\nreasons = ['an award raises']";
    assert_eq!(out.mark().warnings, [""; 0]);
}

#[test]
fn a_fence_or_a_total_is_no_student() {
    for (last, points) in [
        ("```", "40"),
        ("Total,17", "40"),
        ("Class average:,", "40"),
        ("Total (2 students),", "40"),
        ("Sum,", "40"),
        ("Sum,2", "40 0"),
        ("Total Ng,2", "40 0"),
    ] {
        Folder::new(format!("```csv\nname,id\nA,1\n{last}"), "").grade(&[("1.zip", 40)]).gives(points, "");
    }
}

#[test]
fn the_same_files_do_not_become_late_in_silence() {
    let mut out = Folder::new("id,submitted\na,2026-02-10 12:00", LATE);
    out.grade(&[("a.zip", 40)]).gives("40", "");
    out.roster = out.roster.replace("-10", "-12");
    out.grade(&[("a.zip", 40)]).changes(&["a: 40 → 32"]);
}
