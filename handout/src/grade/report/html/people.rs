//! The parts of the class page that are about students: the open flags, and everybody's points.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::{address, escaped, submission_link};
use crate::grade::compute::flags::Flag;
use crate::grade::compute::grades::Grade;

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
fn name(student: &Grade) -> String {
    let name = escaped(&student.name);
    match &student.submission {
        Some(submission) => format!("<a href=\"submissions/{}/index.html\">{name}</a>", address(submission)),
        None => name,
    }
}

pub(super) fn flags(page: &mut String, flags: &[Flag], students: &BTreeMap<usize, Grade>) {
    if flags.is_empty() {
        return;
    }
    let advice = message(
        "To accept a case as it is, add its ID to `flags` under `[[reviewed]]` in `marks.toml`, and run `grade` again.",
    );
    *page += &format!("<h2>Flagged for review: {}</h2>\n<p>{advice}</p>\n<ul>\n", flags.len());

    for flag in flags {
        let id = flag.id.as_ref().map(|id| format!("<code>{id}</code> ")).unwrap_or_default();
        *page += &format!("<li>{id}{}", message(&flag.line()));
        let names = Vec::from_iter(flag.students.iter().filter_map(|at| students.get(at)).map(name));
        if !names.is_empty() {
            *page += &format!("<br>Held back: <b>{}</b>", names.join("; "));
        }
        if !flag.advice.is_empty() {
            *page += &format!("<pre>{}</pre>", escaped(&flag.advice));
        }
        page.push_str("</li>\n");
    }
    page.push_str("</ul>\n");
}

/// Lists all students, also those without a submission, with their grades and the grounds.
pub(super) fn table(page: &mut String, students: &BTreeMap<usize, Grade>, most: f64) {
    if students.is_empty() {
        return;
    }
    let grounds = "identified by<th>teammates<th>time<th>deadline<th>left out of the gradebook";
    *page += &format!(
        "<h2>Students</h2>\n<table><tr><th>student<th>points of {most}<th>submission<th>{grounds}</tr>\n"
    );

    for student in students.values() {
        let left_out = student.left_out.as_ref().map(ToString::to_string).unwrap_or_default();
        let grounds = [&student.identity, &student.team, &student.time, &student.deadline, &left_out]
            .map(|cell| message(cell));
        let _never_fails = writeln!(
            page,
            "<tr><td>{}<td class=n>{}<td>{}<td>{}</tr>",
            escaped(&student.name),
            student.grade,
            student.submission.as_deref().map_or("no submission".to_owned(), submission_link),
            grounds.join("<td>")
        );
    }
    page.push_str("</table>\n");
}
