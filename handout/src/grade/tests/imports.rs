//! The gradebook and the feedback, as each platform's importer needs them.

use super::folder::{CANVAS, Folder, WORKSHEET};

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
        ("Username,team,Lab [Total Pts: 40] |7\na,Red,", "Username,Lab [Total Pts: 40] |7\na,30\n"),
        (
            "Lab (7),Quiz,SECTION,id,student\n40,5,,,Points Possible\n,4,X,1,A",
            "Student,ID,Section,Lab (7)\nPoints Possible,,,40\nA,1,X,30\n",
        ),
        ("id,name,team,Quiz\na,É,Red,4", "\u{feff}id,name,Lab\na,É,30\n"),
    ] {
        for roster in [roster, &expected.replace(",30", ",")] {
            let mut out = Folder::new(roster, "").with("--column=Lab");
            assert_eq!(out.grade(&[("a.zip", 30)]).gives("30", "").read("gradebook.csv"), expected);
        }
    }
}

/// Moodle's importer demands the time of the grade, and stores any feedback that a worksheet has.
#[test]
fn a_worksheet_overwrites_no_comments() {
    let roster = format!(
        "{WORKSHEET},Status,Last modified (grade),Feedback comments\nParticipant 1,A,,40,Submitted,-,old"
    );
    let book = Folder::new(roster, "").grade(&[("a.zip", 30)]).read("gradebook.csv");
    assert_eq!(book, format!("{WORKSHEET},Last modified (grade)\nParticipant 1,A,30,40,-\n"));
}

#[test]
fn points_that_would_not_be_imported_are_listed() {
    let sheet = format!("{WORKSHEET},Grade can be changed\nParticipant 1,A,,40,");
    let award = "[[award]]\nsubmissions = ['a']\npoints = 1\nwhy = ''";
    for (roster, marks, column, points, reason) in [
        (format!("{sheet}Yes"), "", "Grade", "40", ""),
        (format!("{sheet}Yes"), award, "Grade", "41?", "Moodle skips a grade above the maximum"),
        (format!("{sheet}No"), "", "Grade", "40?", "locked"),
        (format!("{sheet}Yes"), "", "Lab", "40", "reads `Grade` only"),
        (format!("{CANVAS}\nA,1,a,X"), award, "Lab", "41", ""),
        (format!("{CANVAS}\nA,1,a,X"), "", "Final Score", "40", "for a total"),
        ("Name,ID,SIS Login ID,Section\nA,1,a,X".to_owned(), "", "Lab", "40", "as it exports them"),
    ] {
        Folder::new(roster, marks)
            .with(&format!("--column={column}"))
            .grade(&[("a.zip", 40)])
            .gives(points, reason);
    }
}

#[test]
fn a_teams_feedback_goes_to_its_members_in_moodle() {
    let names = |out: &Folder, file: &str| {
        let archive = zip::ZipArchive::new(std::fs::File::open(out.path().join(file)).unwrap()).unwrap();
        Vec::from_iter(archive.file_names().flatten())
            .join(" ")
            .replace("_assignsubmission_file/feedback.txt", "")
    };
    let uploads = [("Red_3_assignsubmission_file/a.zip", 30), ("Blue_9_assignsubmission_file/a.zip", 20)];
    let rows = "Participant 1,A,,40,Red\nParticipant 2,B,,40,Red\nParticipant 3,C,,40,Blue";
    let mut out = Folder::new(format!("{WORKSHEET},Group\n{rows}"), "");
    out.grade(&uploads).gives("30 30 20", "");
    assert_eq!(names(&out, "feedback.zip"), "A_1 B_2 C_3");
    assert_eq!(names(&out, "feedback-by-group.zip"), "Blue_9 Red_3");

    out.roster = "name,team\nA,Red\nB,Red\nC,Blue".to_owned();
    out.grade(&uploads).gives("30 30 20", "feedback.zip lacks Blue_9, Red_3");
    assert!(!out.path().join("feedback.zip").exists());

    // A student with another name in the roster is not a group.
    let mut out = Folder::new("name\nA\nRobert", "[[team]]\nsubmission = 'Bob'\nmembers = ['Robert']");
    out.grade(&[("A_1_assignsubmission_file/a.zip", 30), ("Bob_2_assignsubmission_file/a.zip", 20)])
        .gives("30 20", "");
    assert_eq!(names(&out, "feedback.zip"), "A_1 Bob_2");
}

#[test]
fn feedback_has_the_points_of_the_gradebook() {
    let mut out = Folder::new(format!("{CANVAS},team\nA,1,a,X,Red\nB,2,b,X,Red"), "").with("--out-of=100");
    let text = out.grade(&[("a_1_5_a.zip", 20), ("b_2_6_a.zip", 30)]).read("submissions/a_1/feedback.txt");
    insta::assert_snapshot!(text.split("\n\n").next().unwrap(), @"
    a_1: 75 of 100 points
    Another upload counts instead of this one: b_2
    Unscaled, after any adjustments: 30 of 40. The points below are unscaled.
    missing, so the skeleton is graded: labs/echo/src/lib.rs
    ");
}
