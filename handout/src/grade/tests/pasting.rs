//! The lines that come with a question answer it when they are pasted into the marks.

use super::folder::{CANVAS, Folder, LATE, WORKSHEET};
use super::sources::{award, gradescope};

#[test]
fn pasted_lines_clear_the_list() {
    let sheet = format!("{WORKSHEET},Status\nParticipant 1,A,,40,Submitted\nParticipant 2,B,,40,");
    let dropped = [("A_1_assignsubmission_file/a.zip", 40), ("D_4_assignsubmission_file/a.zip", 30)];
    let odd_name = "name,submitted\na,\n\"O'\"\"\\ <b>\u{1b}\u{202e}\n[late]\",2026-02-10 12:00";
    for (roster, marks, uploads, before, after) in [
        (&*sheet, LATE, &dropped[..], "40 ? 30?", "40 0 "),
        (&sheet, &award("A", "talk"), &dropped[..1], "43? 0", "43 0"),
        ("id\na", "", &[("a.zip", 0)], "0?", "0"),
        ("id,team\nada,Red\nbo,Red", "", &[("ada-final.zip", 30)], "? ? 30?", "30 30"),
        ("id,team\na,Red\nb,Red", "", &[("a.zip", 20), ("b.zip", 30)], "? ?", "30 30 "),
        (
            "id\na\nb",
            "[[team]]\nsubmission = 'a'\nmembers = ['a', 'b']\n",
            &[("a.zip", 20), ("b.zip", 30)],
            "20 20 30?",
            "20 20 ",
        ),
        (odd_name, "", &[("a.zip", 30)], "30 ?", "30 0"),
    ] {
        let mut out = Folder::new(roster, marks);
        out.grade(uploads).gives(before, ": ");
        assert!(!out.read("index.html").contains("\\ <b>"));
        out.paste().gives(after, "");
    }
}

#[test]
fn a_dropped_student_takes_no_points_from_a_teammate() {
    let mut out = Folder::new("SID\n1", "");
    out.grade_path(gradescope(&[(&[1, 2], 40)]).path()).gives("?", "not in the roster");
    out.paste().gives("40", "");
}

#[test]
fn a_time_has_to_be_filled_in() {
    let mut out = Folder::new(format!("{CANVAS}\n\"A, X\",1,a,X\n\"B, X\",2,b,X"), LATE).with("--out-of=100");
    out.grade(&[("ax_LATE_1_5_a.zip", 40), ("bx_LATE_2_6_a.zip", 20)]).gives("36? 18?", "unknown time");
    let page = out.read("index.html");
    for text in [
        "Flagged for review: 2 students",
        "ax_1/index.html\">A, X</a>; <a",
        "\n[[submitted]]\nsubmission = &quot;ax_1&quot;",
        "<th>points of 100",
        "<tr><td>A, X<td class=n>90<",
    ] {
        assert!(page.contains(text), "{text}\n{page}");
    }
    out.paste().gives("36? 18?", "not an unambiguous time");
    out.marks = out.marks.replace("YYYY-MM-DD HH:MM", "2026-02-12 12:00");
    out.mark().gives("32 16", "");
}

#[test]
fn the_lines_mention_possible_teammates_and_prefer_a_file_that_was_added_by_hand() {
    let mut out = Folder::new("id,team\nbo,Red\ncy,", "");
    let answer = &out.grade(&[("ada.zip", 30)]).attention[0].answer;
    assert!(answer.contains("add the remaining teammates"), "{answer}");

    let mut out = Folder::new(format!("{CANVAS}\nA,1,ada,X"), "");
    out.grade(&[("a_1_5_a.zip", 20)]);
    out.grade(&[("ada.zip", 30)]).gives("?", "several submissions");
    out.paste().gives("30", "");
}

#[test]
fn a_team_keeps_the_upload_of_a_member_who_leaves() {
    let upload = |login, hour| format!("Lab_{login}_attempt_2026-02-10-{hour}-00-00_a.zip");
    let mut out = Folder::new("login,team\nada,Red\nbo,Red\ncy,Red", "");
    out.grade(&[(&upload("bo", 10), 20), (&upload("ada", 12), 40)]).gives("40 40 40", "");
    out.roster = out.roster.replace("ada,Red\n", "");
    out.mark().gives("20? 20? 40?", "not in the roster").changes(&["bo: 40 → 20", "cy: 40 → 20"]);
    out.paste().gives("20? 20? 40?", "not in the roster");
    out.marks += "[[team]]\nsubmission = 'ada'\nmembers = ['bo', 'cy']\n";
    out.mark().gives("40 40 20?", "it counts for no student");
    out.paste().gives("40 40 ", "");
}

#[test]
fn the_lines_for_a_cell_do_not_dismiss_a_request_to_grade_again() {
    let upload = |day| format!("Lab_a_attempt_2026-02-{day}-12-00-00_a.zip");
    let mut out = Folder::new("login,team,Grade\na,Red,\nb,Red,", "");
    out.grade(&[(&upload(10), 40), (&upload(12), 20)]);
    (out.roster, out.marks) = (out.roster.clone() + "33", LATE.to_owned());
    out.mark();
    out.paste().gives("16? ?", "run `grade` again");
}
