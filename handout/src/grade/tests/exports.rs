//! The platforms' exports, the grades in them, and the files that the platforms take back.

use super::folder::{CANVAS, Folder, LATE, WORKSHEET};

#[test]
fn a_gradebook_has_the_columns_that_its_platform_expects() {
    for (roster, expected) in [
        (
            "Student,team,ID,SIS Login ID,Section,Notes,email,Lab (7),Final Score,TA\nA,Red,1,a,X,n,a@x,,9,t",
            "Student,ID,SIS Login ID,Section,Lab (7)\nA,1,a,X,30\n",
        ),
        (
            "LastName,FirstName,ID,SIS Login ID,Section,Lab (7)\nÅ,B,1,a,X,",
            "LastName,FirstName,ID,SIS Login ID,Section,Lab (7)\nÅ,B,1,a,X,30\n",
        ),
        (
            "Username;End-of-Line Indicator;team\n#a;#;Red",
            "Username,Lab Points Grade,End-of-Line Indicator\n#a,30,#\n",
        ),
        ("Username,team,Lab [Total Pts: 10] |7\na,Red,", "Username,Lab [Total Pts: 10] |7\na,7.5\n"),
        (
            "Lab (7),Quiz,SECTION,id,student\n40,5,,,Points Possible\n,4,X,1,A",
            "Student,ID,Section,Lab (7)\nPoints Possible,,,40\nA,1,X,30\n",
        ),
        ("id,name,team,Quiz\na,É,Red,4", "\u{feff}id,name,Lab\na,É,30\n"),
        ("id;name;max points\na;=1+1;2,5", "id;name;Lab\na;'=1+1;1,88\n"),
    ] {
        let mut out = Folder::new(roster, "");
        assert_eq!(out.with("--column=Lab").grade(&[("a.zip", 30)]).read("gradebook.csv"), expected);
        assert!(out.is_final, "{}", out.flags());
    }

    // Moodle's importer demands the time of the grade, and stores any feedback that a worksheet has.
    let roster = format!(
        "{WORKSHEET},Status,Last modified (grade),Feedback comments\nParticipant 1,A,,100,Submitted,-,old"
    );
    let book = Folder::new(roster, "").grade(&[("a.zip", 30)]).read("gradebook.csv");
    assert_eq!(book, format!("{WORKSHEET},Last modified (grade)\nParticipant 1,A,75,100,-\n"));
}

#[test]
fn canvas_gets_one_assignment_however_its_export_was_saved() {
    let export = "Student|ID|SIS Login ID|Section|Lab 0 (7)|Lab 1 (8)\n|||||Manual Posting\n    Points Possible||||10.00|5.00\n\
                  \"Lee, Kim\"|11|kl1|A|9.50|\n\"Lee, Kim\"|12|kl2|A||\n\"Roe, Zoë\"|13|zr|A||EX\n";
    let expected = "Student,ID,SIS Login ID,Section,Lab 1 (8)\n    Points Possible,,,,5.00\n\"Lee, Kim\",11,kl1,A,0\n\"Lee, Kim\",12,kl2,A,1\n";
    for delimiter in [",", ";", "\t"] {
        for saved in [
            export.to_owned(),
            format!("sep=|\nStudent|grades, spring\n||\n\n{}||\n", export.replace('\n', "||\n")),
        ] {
            let mut out = Folder::new(saved.replace('|', delimiter), "");
            assert_eq!(
                out.with("--column=lab 1")
                    .grade(&[("leekim_12_500_a.zip", 8)])
                    .gives("0 1 0", "")
                    .read("gradebook.csv"),
                expected
            );
        }
    }
}

#[test]
fn an_unusable_export_is_refused_with_advice() {
    for (text, advice) in [
        ("", "no header row"),
        ("ada@gmail.com,7\n", "no header row"),
        ("id\n", "no student"),
        ("name,id\nLee, Kim,7\n", "more cells"),
        ("login,max points\na,n/a", "its maximum `n/a` is not a number"),
        ("PK\u{3}\u{4}", "save it as CSV"),
        (
            &format!("{CANVAS},Quiz (7),Lab (8)\nA,1,a,X,,"),
            "`--column` has to be the whole name of an assignment in the export: Quiz (7), Lab (8)",
        ),
    ] {
        let error =
            Folder::new(text, "").download(&[("a.zip", 30)]).try_run(&["in", "export.csv"]).unwrap_err();
        assert!(error.contains(advice), "{error}");
    }

    let mut out = Folder::new("login\na", "");
    assert!(out.grade(&[("a.zip", 30)]).try_run(&["g/gradebook.csv"]).is_err());
    assert!(out.run(&[]).try_run(&["g/students.csv"]).unwrap_err().contains("the grader wrote it"));
}

#[test]
fn a_column_that_the_platform_would_not_import_is_flagged() {
    for (roster, column, flag) in [
        (format!("{WORKSHEET}\nParticipant 1,A,,40"), "Lab", "reads `Grade` only"),
        (format!("{CANVAS}\nA,1,a,X"), "Final Score", "for a total"),
        ("Name,ID,SIS Login ID,Section\nA,1,a,X".to_owned(), "Lab", "as it exports them"),
    ] {
        Folder::new(roster, "").with(&format!("--column={column}")).grade(&[("a.zip", 40)]).gives("40", flag);
    }
}

#[test]
fn teams_are_read_under_their_usual_headings() {
    for heading in [
        "Team",
        "Teams",
        "Team number",
        "Team No.",
        "Team ID",
        "TeamID",
        "Team #",
        "Project team",
        "group_name",
        "Lab 3 team",
    ] {
        Folder::new(format!("login,{heading}\na,1\nb,１\nc,2"), "")
            .grade(&[("a.zip", 40)])
            .gives("40 40 0", "");
    }

    // These may be the points of another assignment.
    Folder::new("login,Team project\na,9\nb,9", "").grade(&[("a.zip", 40), ("b.zip", 20)]).gives("40 20", "");
    Folder::new("login,Team (7),Grade\na,9,\nb,9,", "").grade(&[("a.zip", 40)]).gives("40 0", "");
}

#[test]
fn moodles_sentences_about_groups_make_no_team() {
    for sentence in ["Not a member of any group", "Member of more than one group"] {
        let group = format!("\"{sentence}, so unable to make submissions.\"");
        let mut out = Folder::new(
            format!("{WORKSHEET},Group\nParticipant 1,A,,40,{group}\nParticipant 2,B,,40,{group}"),
            "",
        );
        out.grade(&[("a.zip", 40)]).gives("40 0", "");
    }
}

#[test]
fn added_columns_survive_exports_in_any_order_and_without_some_students() {
    let mut out = Folder::new(format!("{CANVAS},team\nA,1,a,X,Red\nB,2,b,X,\nC,3,c,X,Red"), "");
    out.grade(&[("a_1_5_a.zip", 40)]).gives("40 0 40", "");
    for (rows, grades) in [
        ("C,3,c,X\nA,1,a,X\nB,2,b,X", "40 40 0"),
        ("A,1,a,X\nC,4,namesake,X", "40 0"),
        ("A,1,a,X\nRenamed,3.0,other,X", "40 40"),
    ] {
        out.export(format!("{CANVAS}\n{rows}")).gives(grades, "");
    }
    out.export(format!("{CANVAS},team\nA,1,a,X,\nRenamed,3,other,X,")).gives("40 0", "");

    let canvas = format!("{CANVAS}\nA,1,a,X");
    for (export, heading, cell, marks, upload, grade) in [
        (&*canvas, "submitted", "2026-02-11 12:00", LATE, "a_LATE_1_5_a.zip", "36"),
        (&canvas, "Lateness (H:M:S)", "50:00:00", LATE, "a.zip", "28"),
        (&canvas, "GitHub", "octo", "", "octo.zip", "40"),
        ("id\n1", "name", "Ada", "", "Ada.zip", "40"),
        ("id\n1", "max points", "100", "", "1.zip", "100"),
        ("name\nAda", "group", "Red", "", "Red.zip", "40"),
    ] {
        let mut out =
            Folder::new(format!("{heading},{}", export.replace('\n', &format!("\n{cell},"))), marks);
        out.grade(&[(upload, 40)]).gives(grade, "").export(export).gives(grade, "");
    }
}

fn with_grades(a: &str, b: &str) -> String {
    format!("{CANVAS},Lab (7)\nA,1,a,X,{a}\nB,2,b,X,{b}")
}

#[test]
fn somebody_elses_grade_stays_until_it_is_overwritten() {
    let mut out = Folder::new(with_grades("15.00", ""), "");
    out.with("--column=Lab")
        .grade(&[("a.zip", 30), ("b.zip", 20)])
        .gives("30? 20", "the platform has 15")
        .imports("20");
    out.review().gives("30 20", "").imports("20");
    assert!(out.read("submissions/a/feedback.txt").starts_with("a: 15 of 40"));

    out.mark("[[overwrite]]\nstudents = ['a']\nplatform_grade = '15'").imports("30 20");
    out.export(with_grades("30.00", "25.00")).gives("30 20", "").imports("");
    out.run(&["--handout", "fixed"]).gives("33 23?", "the platform has 25").imports("33");

    // An older export does not show that the edit is gone.
    out.export(with_grades("15.00", "")).imports("33");
}

#[test]
fn a_grade_that_staff_set_back_after_an_import_stays() {
    let mut out = Folder::new(with_grades("", ""), "");
    out.grade(&[("a.zip", 30)]).imports("30 0").export(with_grades("30.00", "0.00"));
    out.grade(&[("b.zip", 20)]).imports("20").export(with_grades("30.00", "20.00")).imports("");
    out.export(with_grades("30.00", "0.00")).imports("");
}

#[test]
fn a_grade_that_returns_to_the_exported_one_is_written_again() {
    let mut out = Folder::new(with_grades("", ""), "");
    out.grade(&[("a.zip", 30)]).export(with_grades("30.00", "0.00")).imports("");
    out.run(&["--handout", "fixed"]).imports("33").run(&["--handout", "old"]).imports("30");
}

#[test]
fn a_rounded_grade_is_the_graders_own() {
    for (exported, imported) in [("1.1", "1.2"), ("1", "1.2"), ("1.10", ""), ("1.0", "")] {
        let sheet = |grade| format!("Identifier,Full name,Maximum Grade,Grade\nParticipant 1,A,1.5,{grade}");
        let mut out = Folder::new(sheet(""), "");
        out.grade(&[("a.zip", 29)]).imports("1.09").export(sheet(exported));
        out.run(&["--handout", "fixed"]).imports(imported);
    }
}

#[test]
fn the_column_is_found_again_and_another_keeps_its_grades() {
    let mut out = Folder::new(format!("{CANVAS},Quiz (6),Lab (7)\nA,1,a,X,30,"), "");
    out.with("--column=Lab").grade(&[("a.zip", 30)]);
    for heading in ["Raft (7)", "Raft（7）"] {
        out.export(format!("{CANVAS},Quiz (6),{heading}\nA,1,a,X,30,9")).imports("");
    }
    out.run(&["--column=Quiz", "--handout", "fixed"]).gives("33?", "the platform has 30");
}

#[test]
fn a_wrong_column_is_refused_or_can_be_taken_back() {
    let mut out = Folder::new(format!("{CANVAS},Quiz (6),Lab (7)\nA,1,a,X,,"), "");
    out.with("--column=Lab").grade(&[("a.zip", 30)]);
    out.export(format!("{CANVAS},Quiz (6),Lab (7)\nA,1,a,X,,30"));

    assert!(out.try_run(&["--column=Lap"]).unwrap_err().contains("Quiz (6), Lab (7)"));
    out.run(&["--column=Quiz"]).run(&["--column=Lab", "--handout", "fixed"]).imports("33");
}

#[test]
fn feedback_goes_to_the_latest_upload_of_each_member() {
    let names = |out: &Folder, file: &str| {
        let archive = zip::ZipArchive::new(std::fs::File::open(out.path("g").join(file)).unwrap()).unwrap();
        Vec::from_iter(archive.file_names().flatten())
            .join(" ")
            .replace("_assignsubmission_file/feedback.txt", "")
    };
    let rows = "Participant 1,A,,40,Red\nParticipant 2,B,,40,Red\nParticipant 3,C,,40,Blue";
    let mut out = Folder::new(format!("{WORKSHEET},Group\n{rows}"), "");
    out.grade(&[("Red_3_assignsubmission_file/a.zip", 30), ("Blue_9_assignsubmission_file/a.zip", 20)])
        .gives("30 30 20", "");
    assert_eq!(
        [names(&out, "feedback.zip"), names(&out, "feedback-by-group.zip")],
        ["A_1 B_2 C_3", "Blue_9 Red_3"]
    );

    let mut out = Folder::new(format!("{CANVAS},team\nA,1,a,X,Red\nB,2,b,X,Red"), "[late]\npercent = 10");
    out.grade(&[("a_LATE_1_7_a.zip", 10), ("b_2_5_a.zip", 20)])
        .grade(&[("a_1_6_a.zip", 30)])
        .gives("30 30", "");
    assert_eq!(names(&out, "feedback.zip"), "a_1_7_feedback.zip b_2_5_feedback.zip");
}

#[test]
fn an_export_in_which_an_edit_is_undone_may_be_an_old_one() {
    let export = |grade: &str| format!("{CANVAS},Lab (7)\nA,1,a,X,{grade}");
    let mut out = Folder::new(export(""), "");
    out.grade(&[("a.zip", 30)]).export(export("30")).export(export("0")).gives("30", "").imports("");
    out.export(export("30")).gives("30?", "this export has 30, like an older one");
    out.mark("[[overwrite]]\nstudents = ['a']\nplatform_grade = '0'").gives("30", "").imports("30");
}

#[test]
fn an_uploader_who_changes_teams_gets_the_feedback_of_the_new_team() {
    let roster = |team: &str| format!("{CANVAS},team\nA,1,a,X,{team}\nB,2,b,X,Red\nC,3,c,X,Blue");
    let mut out = Folder::new(roster("Red"), "[[comment]]\nstudents = ['b']\ntext = 'Only for B.'");
    out.grade(&[("red_1_7_a.zip", 30), ("blue_3_6_a.zip", 20)]);
    out.export(roster("Blue")).review().gives("20 30 20", "");

    let mut all = zip::ZipArchive::new(std::fs::File::open(out.path("g/feedback.zip")).unwrap()).unwrap();
    let mut inner = Vec::new();
    std::io::copy(&mut all.by_name("red_1_7_feedback.zip").unwrap(), &mut inner).unwrap();
    let mut inner = zip::ZipArchive::new(std::io::Cursor::new(inner)).unwrap();
    let text = std::io::read_to_string(inner.by_name("feedback.txt").unwrap()).unwrap();
    assert!(text.contains("20 of 40") && !text.contains("Only for B."), "{text}");
}
