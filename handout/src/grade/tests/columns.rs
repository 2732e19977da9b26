//! The columns that staff add to a roster survive new exports.

use super::folder::{CANVAS, Folder, LATE, WORKSHEET};

#[test]
fn a_team_survives_exports_in_any_order_and_without_some_students() {
    let mut out = Folder::new(format!("{CANVAS},team\nA,1,a,X,Red\nB,2,b,X,\nC,3,c,X,Red"), "");
    out.grade(&[("a_1_5_a.zip", 40)]).gives("40 0 40", "");

    for (rows, points) in [
        ("C,3,c,X\nA,1,a,X\nB,2,b,X", "40 40 0"),
        ("A,1,a,X\nC,4,namesake,X", "40 0"),
        ("A,1,a,X\nRenamed,3.0,other,X", "40 40"),
    ] {
        out.roster = format!("{CANVAS}\n{rows}");
        assert!(!out.mark().gives(points, "").read("gradebook.csv").contains("Red"));
    }
    out.regrade().grade(&[("a_1_5_a.zip", 40)]).gives("40 40", "");
}

#[test]
fn every_kind_of_column_survives() {
    let sheet = format!("{WORKSHEET}\nParticipant 1,A,,40");
    let canvas = format!("{CANVAS}\nA,1,a,X");
    for (export, heading, cell, marks, upload, points) in [
        (&*canvas, "submitted", "2026-02-11 12:00", LATE, "a_LATE_1_5_a.zip", "36"),
        (&canvas, "Days Late", "2", LATE, "a_LATE_1_5_a.zip", "32"),
        (&canvas, "Lateness (H:M:S)", "50:00:00", LATE, "a.zip", "28"),
        (&canvas, "GitHub", "octo", "", "octo.zip", "40"),
        (&canvas, "submission", "final", "", "final.zip", "40"),
        (&sheet, "login", "ada", "", "ada.zip", "40"),
        ("id\n1", "name", "Ada", "", "Ada.zip", "40"),
        ("name\nAda", "group", "Red", "", "Red.zip", "40"),
        ("id\n1", "tutor", "Tuesday", "", "1.zip", "40"),
    ] {
        let mut out =
            Folder::new(format!("{heading},{}", export.replace('\n', &format!("\n{cell},"))), marks);
        let book = out.grade(&[(upload, 40)]).gives(points, "").read("gradebook.csv");

        for roster in [export, &book, export] {
            roster.clone_into(&mut out.roster);
            assert_eq!(out.mark().gives(points, "").changes(&[]).read("gradebook.csv"), book);
        }
    }
}

#[test]
fn a_new_column_replaces_the_kept_one() {
    for roster in ["id,team\na,\nb,", "id,Team Name\na,Red\nb,Blue"] {
        let mut out = Folder::new("id,team\na,Red\nb,Red", "");
        out.grade(&[("a.zip", 40)]);

        for roster in [roster, "id\na\nb"] {
            roster.clone_into(&mut out.roster);
            out.mark().gives("40 0?", "fell from 40 to 0");
        }
    }
}

#[test]
fn the_grades_of_a_removed_assignment_do_not_come_back() {
    for (student, row, other) in [(CANVAS, "A,1,a,X", "Quiz (8)"), ("login", "a", "Quiz: One (Real)")] {
        let mut out = Folder::new(format!("{student},{other},Grade\n{row},9,"), "");
        out.grade(&[("a.zip", 40)]);

        out.roster = format!("{student},Grade\n{row},40\n");
        assert_eq!(out.mark().read("gradebook.csv"), out.roster);
    }
}

#[test]
fn the_teams_of_one_section_leave_those_of_the_others() {
    let mut out = Folder::new("id,team\na,Red\nb,\nc,Red", "");
    out.grade(&[("a.zip", 40)]);

    for roster in ["id,team\nb,Blue", "id\na\nb\nc"] {
        roster.clone_into(&mut out.roster);
        out.mark();
    }
    out.gives("40 0 40", "");
}

#[test]
fn a_corrected_id_moves_neither_teams_nor_earlier_grades() {
    for (students, a, b, c) in [(CANVAS, "A,1,a,X", "B,2,b,X", "C,3,c,X"), ("login", "a", "b", "c")] {
        for heading in ["github", "submission", "email", "user"] {
            let roster = format!("{students},{heading},team\n{a},octo,Red\n{b},kitty,\n{c},,Red");
            let mut out = Folder::new(roster, "");
            out.grade(&[("octo.zip", 40), ("kitty.zip", 20)]).gives("40 20 40", "");

            out.roster = format!("{students},{heading}\n{a},kitty\n{b},octo\n{c},");
            assert_eq!(out.mark().gives("20? 40 20?", "fell from 40 to 20").printed.len(), 3);
        }
    }
}
