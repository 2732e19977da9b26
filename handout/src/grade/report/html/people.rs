//! The parts of the class page that are about students: the open questions, and everybody's points.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::{address, escaped, submission_link};
use crate::console::count;
use crate::grade::review::questions::Question;
use crate::grade::review::student::Student;
use crate::grade::store::grades::cents;

/// Escapes a message, and sets its parts between backticks as code.
pub(super) fn message(text: &str) -> String {
    let text = escaped(text);
    if text.matches('`').count() % 2 == 1 {
        return text;
    }
    let part = |(at, part): (usize, &str)| {
        if at % 2 == 1 { format!("<code>{part}</code>") } else { part.to_owned() }
    };
    text.split('`').enumerate().map(part).collect()
}

/// Returns a student's name, with a link to the submission.
fn name(student: &Student) -> String {
    let name = escaped(&student.name);
    match &student.submission {
        Some(submission) => format!("<a href=\"submissions/{}/index.html\">{name}</a>", address(submission)),
        None => name,
    }
}

pub(super) fn questions(page: &mut String, questions: &[Question], students: &[Student]) {
    if questions.is_empty() {
        return;
    }
    let listed = BTreeSet::from_iter(questions.iter().flat_map(|question| &question.students)).len();
    let others = questions.iter().filter(|question| question.students.is_empty()).count();
    let heading = match (listed, others) {
        (0, _) => count(others, "question"),
        (_, 0) => count(listed, "student"),
        _ => format!("{} and {}", count(listed, "student"), count(others, "other question")),
    };
    let advice = message("Once you have checked a case, add its lines to `marks.toml` and run `mark`.");
    let _never_fails = writeln!(page, "<h2>Flagged for review: {heading}</h2>\n<p>{advice}</p>\n<ul>");
    for question in questions {
        let names = Vec::from_iter(question.students.iter().map(|at| name(&students[*at]))).join("; ");
        let _never_fails = if names.is_empty() {
            write!(page, "<li>{}", message(&question.line()))
        } else {
            write!(page, "<li><b>{names}</b><br>{}", message(&question.text))
        };
        if !question.answer.is_empty() {
            let _never_fails = write!(page, "<pre>{}</pre>", escaped(&question.answer));
        }
        page.push_str("</li>\n");
    }
    page.push_str("</ul>\n");
}

/// Lists all students, also those without a submission, with the gradebook's points and their grounds.
pub(super) fn table(page: &mut String, students: &[Student], all: f64, scale: Option<f64>) {
    if students.is_empty() {
        return;
    }
    let most = cents(all * scale.unwrap_or(1.0));
    let grounds = "identified by<th>team<th>time<th>deadline<th>flagged for review";
    *page += &format!(
        "<h2>Students</h2>\n<table><tr><th>student<th>points of {most}<th>submission<th>{grounds}</tr>\n"
    );
    for student in students {
        let [_, _, _, grounds @ ..] = student.cells().map(|cell| message(&cell));
        let _never_fails = writeln!(
            page,
            "<tr><td>{}<td class=n>{}<td>{}<td>{}</tr>",
            escaped(&student.name),
            escaped(student.grade.as_deref().unwrap_or("no grade")),
            student.submission.as_deref().map_or("no submission".to_owned(), submission_link),
            grounds.join("<td>")
        );
    }
    page.push_str("</table>\n");
}
