//! Writes the tables for `marks.toml` that answer a question. Names are always quoted, also in comments.

use std::fmt::Write;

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

pub(crate) fn review(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    format!("[[reviewed]]\nsubmissions = {}\n", list(names))
}

pub(crate) fn settle(reasons: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    format!("[[reviewed]]\nreasons = {}\n", list(reasons))
}

pub(crate) fn team(submission: &str, members: &[String]) -> String {
    format!("[[team]]\nsubmission = {}\nmembers = {}\n", quoted(submission), list(members))
}

/// Returns a table whose time is refused until it is filled in.
pub(crate) fn submitted(submission: &str) -> String {
    format!("[[submitted]]\nsubmission = {}\nat = \"YYYY-MM-DD HH:MM\"\n", quoted(submission))
}

/// Returns a table as a comment, below the condition for using it.
pub(crate) fn alternative(condition: &str, table: &str) -> String {
    [condition].into_iter().chain(table.lines()).flat_map(|line| ["# ", line, "\n"]).collect()
}
