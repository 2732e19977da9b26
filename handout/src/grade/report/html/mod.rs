//! The page of a class: points, failures in groups, tests, submissions. One file, without scripts.

mod people;
mod submission;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use format::Judgement;

use crate::console::count;
use crate::grade::compute::flags::Flag;
use crate::grade::compute::grades::Grade;
use crate::grade::report::class::{Alike, Class};
use crate::grade::report::cluster::{self, Cluster};
use crate::grade::store::grades::{Graded, Grading, cause, cents, total};
use crate::results::Record;

pub(super) use submission::page as submission;

const STYLE: &str = "body{font:15px/1.5 system-ui,sans-serif;max-width:70rem;margin:2rem auto;padding:0 1rem;color:#222}\
h1{font-size:1.5rem}h2{font-size:1.15rem;margin-top:2rem}blockquote{white-space:pre-wrap;border-left:3px solid #4a78b0;margin:.4rem 0;padding:0 .8rem}table{border-collapse:collapse}\
td,th{padding:.15rem .6rem;border-bottom:1px solid #ddd;text-align:left;vertical-align:top}td.n{text-align:right}\
pre{background:#f6f6f6;padding:.6rem;overflow-x:auto;font-size:13px}details{margin:.4rem 0}summary{cursor:pointer}\
.pass,.fail,.other{padding:0 .2rem;color:#222}.pass{background:#dff0d8}.fail{background:#f6d5d5}.other{background:#fdf2cc}rect{fill:#4a78b0}text{font-size:11px;fill:#444}";

/// Escapes a text for HTML.
fn escaped(text: &str) -> String {
    format::escaped(text, &[('\'', "&#39;"), ('\n', "\n")])
}

/// Escapes a part of an address: names of submissions may have spaces.
fn address(text: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./@+".contains(&byte);
    text.bytes()
        .map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

/// Returns the page.
pub(super) fn page(class: &Class, students: &BTreeMap<usize, Grade>, flags: &[Flag], out: &Path) -> String {
    let mut page =
        String::from("<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\"><title>Grades</title>\n");
    let enrolled = match students.values().filter(|student| student.row.is_some()).count() {
        0 => String::new(),
        number => count(number, "student") + ", ",
    };
    let size = count(class.graded.len(), "submission");
    page += &format!("<style>{STYLE}</style>\n<h1>{enrolled}{size}</h1>\n");
    page.extend(conditions(class).iter().map(|text| format!("<p>{}.</p>\n", escaped(text))));

    people::flags(&mut page, flags, students);
    distribution(&mut page, class);
    groups(&mut page, class, out);
    tests(&mut page, class);
    equal(&mut page, class);
    alike(&mut page, class);
    people::table(&mut page, students, class.most());
    submissions(&mut page, class);
    page.push_str("</html>\n");
    page
}

/// Returns sentences about the tests that the class was graded on.
fn conditions(class: &Class) -> Vec<String> {
    let grading = &class.grading;
    let all = class.points();
    let mut first = format!("Graded with handout {} ({:.12}), {all} points", grading.version, grading.hash);
    if grading.hides() {
        let [public, hidden] = [false, true].map(|hidden| grading.points_in(hidden));
        first += &format!(", {public} in tests that students have and {hidden} in hidden ones");
    }
    vec![first, format!("Suites that count: {}", grading.shares())]
}

/// Draws the distribution of points, in ten bars.
fn distribution(page: &mut String, class: &Class) {
    let all = class.points().max(f64::MIN_POSITIVE);
    let mut bars = [0_usize; 10];
    for graded in &class.graded {
        let tenth = total([graded.earned() / all * 10.0]) as usize;
        bars[tenth.min(9)] += 1;
    }
    let most = bars.iter().copied().max().unwrap_or(0).max(1);
    page.push_str("<h2>Points</h2>\n<svg width=\"530\" height=\"150\" role=\"img\" aria-label=\"submissions by points\">\n");
    for (at, number) in bars.iter().enumerate() {
        let height = number * 100 / most;
        let (x, y) = (at * 52, 115 - height);
        let _never_fails = writeln!(page, "<rect x=\"{x}\" y=\"{y}\" width=\"46\" height=\"{height}\"/>");
        let _never_fails = writeln!(page, "<text x=\"{}\" y=\"{}\">{number}</text>", x + 18, y - 4);
        let _never_fails =
            writeln!(page, "<text x=\"{}\" y=\"130\">{}–{}%</text>", x + 4, at * 10, at * 10 + 10);
    }
    page.push_str("</svg>\n");
}

fn groups(page: &mut String, class: &Class, out: &Path) {
    page.push_str("<h2>Failures, the same ones together</h2>\n");
    let clusters = cluster::clusters(class);
    if clusters.is_empty() {
        page.push_str("<p>None.</p>\n");
    }
    for cluster in &clusters {
        let Cluster { tests, members, exemplar: (graded, record), .. } = cluster;
        let tests =
            Vec::from_iter(tests.iter().map(|(suite, test)| escaped(&format!("{suite} {test}")))).join(", ");
        let _never_fails = writeln!(
            page,
            "<details><summary>{}</summary>\n<p>{}</p>\n<p>In {tests}</p>\n<p>Shortest: {}{}</p>\n{}<pre>{}</pre>\n\
             <p>To comment on it: <code>cluster = \"{}\"</code> in <code>marks.toml</code></p></details>",
            people::message(&cluster.heading()),
            members.iter().map(|name| submission_link(name)).collect::<Vec<_>>().join(", "),
            submission_link(&graded.name),
            trace_links(&folder(graded), record),
            remarks(record) + &replay(graded, record, out),
            escaped(&said(record)),
            cluster.id,
        );
    }
}

/// Returns the remarks of instructors about a record.
fn remarks(record: &Record) -> String {
    let mut text = String::new();
    if let Some(why) = &record.waived {
        let before = record.earned_in_run.unwrap_or_default();
        let _never_fails = writeln!(text, "<p>Waived, the run earned {before}: {}</p>", escaped(why));
    }
    if let Some(comment) = &record.comment {
        let _never_fails = writeln!(text, "<blockquote>{}</blockquote>", escaped(comment));
    }
    text
}

/// Returns the command that replays a failure's trace, from any directory.
fn replay(graded: &Graded, record: &Record, out: &Path) -> String {
    let Some(trace) = &record.trace else { return String::new() };
    let path = format!("{}/submissions/{}/{trace}", out.display(), graded.name);
    let command = format!("cargo handout replay '{}'", path.replace('\'', r"'\''"));
    format!("<p>Replay it in the sandbox: <code>{}</code></p>\n", escaped(&command))
}

/// Returns the folder of a submission, relative to the page of the class.
fn folder(graded: &Graded) -> String {
    format!("submissions/{}/", address(&graded.name))
}

/// Returns the name of a submission, with a link to its page.
fn submission_link(name: &str) -> String {
    format!("<a href=\"submissions/{}/index.html\">{}</a>", address(name), escaped(name))
}

/// Returns links to the page of a failure's trace, and to the trace itself for `cargo lab show`. `folder` is that of the
/// submission.
fn trace_links(folder: &str, record: &Record) -> String {
    let link = |word: &str, path: &str| format!("<a href=\"{folder}{}\">{word}</a>", address(path));
    let links: Vec<String> = [(&record.page, "step through it"), (&record.trace, "trace")]
        .into_iter()
        .filter_map(|(path, word)| Some(link(word, path.as_ref()?)))
        .collect();
    if links.is_empty() { String::new() } else { format!(" ({})", links.join(", ")) }
}

/// Returns the harness's text for the student.
fn said(record: &Record) -> String {
    if record.block.is_empty() {
        return super::shown(record.message.as_deref().or(record.detector.as_deref()).unwrap_or_default());
    }
    // Times differ from run to run, and the page must not.
    let lines = record.block.iter().filter(|line| !line.contains("states/s"));
    lines.map(String::as_str).collect::<Vec<_>>().join("\n")
}

fn tests(page: &mut String, class: &Class) {
    page.push_str(
        "<h2>Tests</h2>\n<table><tr><th>suite<th>test<th>points<th>passed<th>failed<th>inconclusive<th>did not run</tr>\n",
    );
    for (suite, worth) in class.tests() {
        let records = || {
            let all = class.graded.iter().flat_map(Graded::tests);
            all.filter(|(of, record)| *of == suite && record.test == worth.test).map(|(_, record)| record)
        };
        let number = |verdict| records().filter(|record| ran(record) && record.verdict == verdict).count();
        let _never_fails = writeln!(
            page,
            "<tr><td>{}<td>{}<td class=n>{}<td class=n>{}<td class=n>{}<td class=n>{}<td class=n>{}</tr>",
            escaped(suite),
            escaped(&worth.test),
            worth.points,
            number(Judgement::Pass),
            number(Judgement::Fail),
            number(Judgement::Inconclusive),
            records().filter(|record| !ran(record)).count(),
        );
    }
    page.push_str("</table>\n");
}

/// Returns whether the test ran. Otherwise its record is about the submission, not about the test.
fn ran(record: &Record) -> bool {
    !matches!(
        record.cause.as_deref(),
        Some(cause::REFUSED | cause::NO_PROGRAM | cause::TAMPERED | cause::UNTESTED)
    )
}

fn equal(page: &mut String, class: &Class) {
    let equal = class.equal();
    if !equal.is_empty() {
        page.push_str("<h2>Submissions with the same bytes</h2>\n<ul>\n");
        for names in equal {
            let _never_fails = writeln!(page, "<li>{}</li>", escaped(&names.join(", ")));
        }
        page.push_str("</ul>\n");
    }
}

/// Lists submissions that behave alike. Two equal designs may be among them, so it proves nothing.
fn alike(page: &mut String, class: &Class) {
    let alike = class.alike();
    if !alike.is_empty() {
        page.push_str(
            "<h2>Submissions that behave alike</h2>\n<p>Their files differ, but their searches visited exactly as many states, \
             to the same depths, in every stage. Renaming and moving code changes nothing in that; other messages, fields \
             or timers do. It is a reason to compare the files, and no proof.</p>\n<ul>\n",
        );
        for Alike { names, stages, states } in alike {
            let _never_fails = writeln!(
                page,
                "<li>{}: {}, {} in all</li>",
                escaped(&names.join(", ")),
                count(stages, "stage"),
                count(usize::try_from(states).unwrap_or(usize::MAX), "state")
            );
        }
        page.push_str("</ul>\n");
    }
}

/// Returns the result of a test: the class of its style, and a word.
fn outcome(record: &Record) -> (&'static str, &str) {
    match record.verdict {
        Judgement::Pass => ("pass", "pass"),
        _ if record.waived.is_some() => ("other", record.cause.as_deref().unwrap_or("waived")),
        Judgement::Fail => ("fail", record.word()),
        Judgement::Inconclusive => ("other", record.word()),
    }
}

/// Returns the points of a submission, with the part of hidden tests.
fn points(graded: &Graded, grading: &Grading) -> String {
    let [public, hidden] = [false, true].map(|hidden| graded.earned_in(grading, hidden));
    let parts = if grading.hides() { format!(" ({public} + {hidden} hidden)") } else { String::new() };
    format!("{}{parts}", cents(graded.earned()))
}

fn submissions(page: &mut String, class: &Class) {
    page.push_str(
        "<h2>Submissions</h2>\n<table><tr><th>submission<th>unscaled points<th>status<th>tests<th>notes</tr>\n",
    );
    for graded in &class.graded {
        let mut cells = String::new();
        for (suite, record) in graded.tests() {
            let (kind, word) = outcome(record);
            let short = record.test.split('_').next().unwrap_or(&record.test);
            let link = record.page.as_ref().or(record.trace.as_ref());
            let (open, close) = match link {
                Some(path) => (format!("<a href=\"{}{}\"", folder(graded), address(path)), "a"),
                None => ("<span".to_owned(), "span"),
            };
            let _never_fails = write!(
                cells,
                "{open} class=\"{kind}\" title=\"{} {}: {}\">{}</{close}> ",
                escaped(suite),
                escaped(&record.test),
                if record.waived.is_some() { format!("{}, waived", escaped(word)) } else { escaped(word) },
                escaped(short),
            );
        }
        let points = points(graded, &class.grading);
        let notes = graded.remarks(class.scale);
        let _never_fails = writeln!(
            page,
            "<tr><td>{}<td class=n>{}<td>{}<td>{cells}<td>{}</tr>",
            submission_link(&graded.name),
            points,
            graded.status(),
            escaped(&notes.join("; ")),
        );
    }
    page.push_str("</table>\n");
}

#[cfg(test)]
mod tests_of_escaping {
    use super::*;

    #[test]
    fn texts_of_submissions_cannot_become_markup() {
        assert_eq!(escaped("<script>'\"&\u{1b}"), "&lt;script&gt;&#39;&quot;&amp;\u{fffd}");
        assert_eq!(address("a b/\"x\".json"), "a%20b/%22x%22.json");
    }
}
