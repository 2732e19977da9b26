//! Rosters of each platform, and their gradebooks.

use super::*;
use crate::grade::intake::origin::{Origin, Person};
use crate::grade::review::students;
use crate::grade::review::ties::Ties;
use crate::grade::store::class;

/// Returns the gradebook and its problems, for submissions that earn 1, 2, … of 5 points.
fn filled(text: &str, kept: Kept, submissions: &[(&str, Origin)], marks: &str) -> String {
    let tests = [1.0, 2.0, 3.0, 4.0, 5.0].map(|earned| [("t01", "fail", earned)]);
    let mut class = class::tests::class(&Vec::from_iter(
        submissions.iter().zip(&tests).map(|((name, _), tests)| (*name, &tests[..])),
    ));
    class.graded.iter_mut().zip(submissions).for_each(|(graded, (_, origin))| graded.origin = origin.clone());
    let roster = Roster::new(Kept { text: text.to_owned(), ..kept }, None).unwrap();
    let decided = students::decide(
        &mut class,
        &toml_edit::de::from_str(marks).unwrap(),
        Some(&roster),
        &mut Ties::default(),
        true,
    )
    .unwrap();
    let lines = Vec::from_iter(decided.attention.iter().map(|question| question.line()));
    let problems = lines.iter().filter_map(|problem| problem.split(';').next());
    decided.gradebook.unwrap().csv.replace('\u{feff}', "") + &Vec::from_iter(problems).join("\n")
}

fn canvas(name: &str, id: u64) -> (&str, Origin) {
    let person = Person { name: name.to_owned(), canvas: Some(id), ..Person::default() };
    (name, Origin { attachment: Some(id), ..Origin::of(person) })
}

fn moodle(name: &str, id: u64) -> (&str, Origin) {
    (name, Origin::of(Person { name: name.to_owned(), moodle: Some(id), ..Person::default() }))
}

#[test]
fn canvas_gets_one_assignment_however_its_export_was_saved() {
    let export = "Student|ID|SIS Login ID|Section|Lab 0 (7)|Lab 1 (8)\n|||||Manual Posting\n    Points Possible||||10.00|5.00\n\
                  \"Lee, Kim\"|11|kl1|A|9.50|\n\"Lee, Kim\"|12|kl2|A||\n\"Roe, Zoë\"|13|zr|A||EX\n=1+1|14|x|A|-1|\n";
    let expected = "Student,ID,SIS Login ID,Section,Lab 1 (8)\n    Points Possible,,,,5.00\n\
                    \"Lee, Kim\",11,kl1,A,0\n\"Lee, Kim\",12,kl2,A,1\n'=1+1,14,x,A,0\nroezoë: not in the roster";
    for delimiter in [",", ";", "\t"] {
        for saved in [
            export.to_owned(),
            format!("sep=|\nStudent|grades, spring\n||\n\n{}||\n", export.replace('\n', "||\n")),
        ] {
            let kept = Kept { column: Some("lab 1".to_owned()), ..Kept::default() };
            assert_eq!(
                filled(
                    &saved.replace('|', delimiter),
                    kept,
                    &[canvas("leekim", 12), canvas("roezoë", 99)],
                    ""
                ),
                expected
            );
        }
    }
    let added = filled(export, Kept::default(), &[canvas("leekim", 11)], "");
    assert!(
        added.contains("Section,Points\n")
            && added.contains("Possible,,,,5\n")
            && added.contains("kl1,A,1\n")
            && added.contains("in a new column"),
        "{added}"
    );
}

#[test]
fn moodle_is_matched_by_participant_team_or_name() {
    let sheet = "Identifier,Full name,Group,Grade,Maximum Grade\nParticipant 1,Kim Lee,Default group,,100\n\
                 Participant 2,Kim Lee,Default group,,100\nParticipant 3,Ann,Red,,100\nParticipant 4,Bo,Red,,100\n";
    let class = [moodle("Kim Lee", 2), moodle("Red", 1)];
    insta::assert_snapshot!(filled(sheet, Kept { out_of: Some(100.0), ..Kept::default() }, &class, ""), @"
    Identifier,Full name,Grade,Maximum Grade
    Participant 1,Kim Lee,0,100
    Participant 2,Kim Lee,20,100
    Participant 3,Ann,40,100
    Participant 4,Bo,40,100
    ");
    assert!(
        filled(sheet, Kept::default(), &class, "")
            .ends_with("the roster's maximum is 100 and the tests have 5 points")
    );
    let export = "First name,Last name,Assignment: Lab (Real),Course total (Real)\nKim,Lee,-,-\nKim,Lee,-,-\nZoë,de Roe,-,-\nTotal,,,\n";
    insta::assert_snapshot!(filled(export, Kept::default(), &[moodle("Kim Lee", 2), moodle("de Roe Zoe\u{308}", 3)], ""), @"
    First name,Last name,Assignment: Lab (Real)
    Zoë,de Roe,2
    Kim Lee: fits several rows of the roster (Kim Lee, Kim Lee)
    ");
}

#[test]
fn teams_share_a_submission_and_tutorial_groups_do_not() {
    let roster = "E-mail;id;team;group\nada@x;007;;Mon\nbob@x;;;Mon\ncyd@x;21;T;\ndee@x;22;T;\neve@x;;;\n";
    let plain = |name| (name, Origin::default());
    let class = [plain("7"), canvas("cyd", 21), canvas("dee", 22), plain("lab1-eve")];
    let kept = || Kept { out_of: Some(2.5), ..Kept::default() };
    insta::assert_snapshot!(filled(roster, kept(), &class, ""), @"
    E-mail;id;Points
    ada@x;007;0,5
    cyd@x;21;1,5
    dee@x;22;1,5
    lab1-eve: not in the roster (perhaps eve@x)
    bob@x: no submission, but one is not in the roster
    ");
    let decided =
        filled(roster, kept(), &class, "[[team]]\nsubmission = 'lab1-eve'\nmembers = ['eve', 'bob@x']");
    assert!(decided.contains("bob@x;;2\n") && decided.ends_with("eve@x;;2\n"), "{decided}");
}

#[test]
fn an_unusable_roster_is_refused_with_advice() {
    for (text, advice) in [
        ("", "no header row"),
        ("ada@gmail.com,7\n", "no header row"),
        ("id\n", "no student"),
        ("name,id\nLee, Kim,7\n", "more cells"),
    ] {
        let error =
            Roster::new(Kept { text: text.to_owned(), ..Kept::default() }, None).unwrap_err().to_string();
        assert!(error.contains(advice), "{error}");
    }
}
