//! Writes the tables for `marks.toml` that answer a flag. Each begins with a comment that states its effect on the points.
//! Names are always quoted, also in comments.

use std::fmt::Write;

/// The reason in the `[[total]]` that is offered for the points of earlier work.
pub(crate) const EARLIER_WORK: &str = "earlier work";

/// Returns a TOML string that a terminal and a page show unchanged.
fn quoted(text: &str) -> String {
    let mut quoted = String::new();
    for c in text.chars() {
        let plain = c.to_string();
        let is_invisible =
            c.is_control() || c.is_whitespace() && c != ' ' || portable::printable(&plain) != plain;
        let _never_fails = match c {
            '"' | '\\' => write!(quoted, "\\{c}"),
            _ if is_invisible => write!(quoted, "\\U{:08X}", u32::from(c)),
            _ => write!(quoted, "{c}"),
        };
    }
    format!("\"{quoted}\"")
}

pub(crate) fn list(texts: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    format!("[{}]", Vec::from_iter(texts.into_iter().map(|text| quoted(text.as_ref()))).join(", "))
}

/// `key` is `submissions` or `reasons`, here and in [`zero`].
pub(crate) fn review(key: &str, values: &[&str]) -> String {
    format!("# Clears the flag, and changes no points.\n[[reviewed]]\n{key} = {}\n", list(values))
}

pub(crate) fn zero(key: &str, values: &[&str]) -> String {
    let effect = "Gives 0 points until an upload arrives. Points given by hand stay. You can also wait.";
    format!("# {effect}\n[[zero_if_absent]]\n{key} = {}\n", list(values))
}

pub(crate) fn overwrite(student: &str, grade: &str, computed: f64) -> String {
    let [student, grade] = [student, grade].map(quoted);
    let effect = format!("Replaces the grade {grade} with the computed points, now {computed}.");
    format!("# {effect}\n[[overwrite]]\nstudent = {student}\nplatform_grade = {grade}\n")
}

pub(crate) fn total(submission: &str, points: &str) -> String {
    let effect = format!("Sets the total to {points} test points, whatever the tests and other marks give.");
    let names = list([submission]);
    format!("# {effect}\n[[total]]\nsubmissions = {names}\npoints = {points}\nwhy = \"{EARLIER_WORK}\"\n")
}

pub(crate) fn replace(submission: &str, hash: &str, with: &str) -> String {
    let [old, new] = [submission, with].map(quoted);
    let effect =
        format!("Counts the points of the file {new} instead of the upload {old}. Any late penalty stays.");
    format!("# {effect}\n[[replace]]\nsubmission = {old}\nupload = \"{hash:.8}\"\nwith = {new}\n")
}

pub(crate) fn team(submission: &str, points: f64, members: &[String]) -> String {
    let to = if members.is_empty() { "no student" } else { "the members, before penalties" };
    let effect = format!("Gives the {points} test points of this submission to {to}.");
    format!("# {effect}\n[[team]]\nsubmission = {}\nmembers = {}\n", quoted(submission), list(members))
}

/// Returns a table whose time is refused until it is filled in.
pub(crate) fn submitted(submission: &str) -> String {
    let effect = "Fill in the time. The late penalty then takes off the points for that time.";
    format!("# {effect}\n[[submitted]]\nsubmission = {}\nat = \"YYYY-MM-DD HH:MM\"\n", quoted(submission))
}

/// Returns a table that has no effect until it is uncommented.
pub(crate) fn alternative(table: &str) -> String {
    table.replacen("# ", "# Or, if uncommented: ", 1).trim_end().replace('\n', "\n# ") + "\n"
}

/// Comments out the tables of an answer that would leave a grade lower than it was.
pub(crate) fn disarmed(answer: &str) -> String {
    if answer.lines().all(|line| line.starts_with('#')) {
        return answer.to_owned();
    }

    let lines = answer.lines().flat_map(|line| [if line.starts_with('#') { "" } else { "# " }, line, "\n"]);
    format!("# Uncomment this only if the lower grade is right.\n{}", String::from_iter(lines))
}

pub(crate) const BY_PLATFORM: &str = "# Takes late students' lower grades on the platform for its late penalty. Add it once.\n[late]\nby_platform = true\n";
