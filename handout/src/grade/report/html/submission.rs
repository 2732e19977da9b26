//! The page of one submission, for office hours.

use std::fmt::Write;
use std::path::Path;

use super::{STYLE, escaped, folder, outcome, points, ran, remarks, replay, said, trace_links};
use crate::grade::report::class::Class;
use crate::grade::store::grades::Graded;

/// Returns the page. `uploads` lists those of its students.
pub(crate) fn page(graded: &Graded, class: &Class, heading: &str, uploads: &str, out: &Path) -> String {
    let name = escaped(&graded.name);
    let mut page = format!(
        "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\"><title>{name}</title>\n<style>{STYLE}</style>\n\
         <p><a href=\"../../index.html\">the class</a></p>\n<h1>{name}</h1>\n"
    );
    page.extend(heading.lines().map(|line| format!("<p>{}</p>\n", escaped(line))));
    let (grading, all) = (&class.grading, class.points());
    let result = format!("{} of {all} points, {}", points(graded, grading), graded.status());
    page += &format!("<p>This work: {result}. <a href=\"results.json\">results.json</a></p>\n");
    if !uploads.is_empty() {
        page += &format!("<p>Uploads: {}</p>\n", escaped(uploads));
    }
    for comment in &graded.comments {
        let _never_fails = writeln!(page, "<blockquote>{}</blockquote>", escaped(comment));
    }
    let notes = graded.remarks(class.scale);
    if !notes.is_empty() {
        page.push_str("<ul>\n");
        for note in notes {
            let _never_fails = writeln!(page, "<li>{}</li>", escaped(&note));
        }
        page.push_str("</ul>\n");
    }
    for suite in &graded.suites {
        let _never_fails = writeln!(page, "<h2>{}</h2>", escaped(&suite.suite));
        if let Some(problem) = &suite.problem {
            let _never_fails = writeln!(page, "<pre>{}</pre>", escaped(problem));
        }
        page.push_str("<table><tr><th>test<th>points<th>outcome</tr>\n");
        for record in &suite.tests {
            let (kind, word) = outcome(record);
            // A reason that all tests share is above.
            let block = if record.passes() || !ran(record) {
                String::new()
            } else {
                format!("<pre>{}</pre>", escaped(&said(record)))
            };
            let _never_fails = writeln!(
                page,
                "<tr><td>{}<td class=n>{}/{}<td><span class=\"{kind}\">{}</span>{}{}{block}</tr>",
                escaped(&record.test),
                record.earned,
                record.points,
                escaped(word),
                trace_links(&format!("../../{}", folder(graded)), record),
                remarks(record) + &replay(graded, record, out),
            );
        }
        page.push_str("</table>\n");
    }
    page.push_str("</html>\n");
    page
}
