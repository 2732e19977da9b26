//! Traces in the formats of other programs: for a report, a browser, a diagram, or another tool.
//!
//! | Format | Is for |
//! |---|---|
//! | `html` | one page with everything, for people without this program; works without a network and without scripts |
//! | `svg` | the space-time diagram alone |
//! | `screen` | a picture of the viewer, for a README |
//! | `text` | what plain mode prints, for a grading report |
//! | `json` | the trace file itself, indented, in the present schema (`cargo lab schema`) |
//! | `itf` | the states, for the tools of Apalache and Quint |
//! | `shiviz` | a log with vector clocks, for ShiViz |
//! | `mermaid` | a sequence diagram, for Markdown |
//!
//! Each exporter is a module that asks the [model](trace::model) and writes the answers.
//! Texts of students may contain anything: every exporter escapes the characters with a meaning in its format.

mod command;
mod cut;
#[cfg(test)]
mod hostile;
mod html;
mod itf;
mod json;
mod markup;
mod mermaid;
mod screen;
mod shiviz;
mod svg;
#[cfg(test)]
mod tests;
mod text;

use std::{fmt, io, str};

use serde::{Serialize, Serializer};
use trace::model::Model;
use trace::model::expression::Expression;

pub(crate) use command::{definition, run};
pub use cut::Cut;

/// The largest export, in bytes. A trace file refers to a value in a few bytes; other formats write it out each time.
const SIZE_MAX: usize = 256 << 20;

/// A format that traces are exported to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// One page with everything.
    Html,
    /// The space-time diagram.
    Svg,
    /// A picture of the viewer.
    Screen,
    /// The Informal Trace Format of Apalache.
    Itf,
    /// A log with vector clocks.
    ShiViz,
    /// A sequence diagram.
    Mermaid,
    /// The report of plain mode.
    Text,
    /// The trace file.
    Json,
}

impl Format {
    /// All, with their names and what they are.
    pub const ALL: [(&'static str, Self, &'static str); 8] = [
        ("html", Self::Html, "a self-contained page that works offline, even without scripts"),
        ("svg", Self::Svg, "the space-time diagram alone"),
        ("screen", Self::Screen, "a screenshot of the viewer, as SVG"),
        ("itf", Self::Itf, "the states, for the tools of Apalache and Quint"),
        ("shiviz", Self::ShiViz, "a log with vector clocks, for ShiViz"),
        ("mermaid", Self::Mermaid, "a sequence diagram, for Markdown"),
        ("text", Self::Text, "the output of `show --plain`"),
        ("json", Self::Json, "the trace file, pretty-printed; `schema` describes it"),
    ];

    /// The format with a name.
    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().find(|(known, ..)| *known == name).map(|(_, format, _)| *format)
    }
}

/// A trace cannot be exported.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExportError {
    /// The export would be too large to open.
    #[error("the export would have more than {SIZE_MAX} bytes; `text` and `json` are the smallest formats")]
    TooLarge,
    /// The format has no place for something in the trace.
    #[error("{0}")]
    Unfit(String),
}

impl From<fmt::Error> for ExportError {
    /// Only a full output refuses a text.
    fn from(_: fmt::Error) -> Self {
        Self::TooLarge
    }
}

impl From<serde_json::Error> for ExportError {
    fn from(error: serde_json::Error) -> Self {
        if error.is_io() { Self::TooLarge } else { Self::Unfit(format!("JSON has no place for it: {error}")) }
    }
}

/// Returns a trace in a format; `name` is its title there, such as the name of its file.
///
/// # Errors
///
/// The export would be too large, or the format has no place for something in the trace.
pub fn export(model: &Model, name: &str, format: Format) -> Result<String, ExportError> {
    export_watching(model, name, format, &[])
}

/// Returns a trace in a format, with watched expressions. Only a page has a place for those.
///
/// # Errors
///
/// As for [`export`]; and there are watched expressions, but the format is not a page.
pub fn export_watching(
    model: &Model,
    name: &str,
    format: Format,
    watches: &[Expression],
) -> Result<String, ExportError> {
    export_with(model, name, format, watches, &html::source::Files::new())
}

/// As [`export_watching`], with the source files of a page.
fn export_with(
    model: &Model,
    name: &str,
    format: Format,
    watches: &[Expression],
    files: &html::source::Files,
) -> Result<String, ExportError> {
    if format != Format::Html && !watches.is_empty() {
        return Err(ExportError::Unfit("only a page (`html`) has a place for what is watched".to_owned()));
    }
    let mut out = Output::default();
    match format {
        Format::Html => html::write(model, name, watches, files, &mut out)?,
        Format::Svg => svg::write(model, name, &mut out)?,
        Format::Screen => screen::write(model, name, &mut out)?,
        Format::Itf => itf::write(model, name, &mut out)?,
        Format::ShiViz => shiviz::write(model, &mut out)?,
        Format::Mermaid => mermaid::write(model, &mut out)?,
        Format::Text => text::write(model, name, &mut out)?,
        Format::Json => json::write(model, &mut out)?,
    }
    Ok(out.text)
}

/// A text of bounded size, to which exporters write.
#[derive(Debug, Default)]
struct Output {
    text: String,
}

impl fmt::Write for Output {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if self.text.len() + text.len() > SIZE_MAX {
            return Err(fmt::Error);
        }
        self.text.push_str(text);
        Ok(())
    }
}

impl io::Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = str::from_utf8(bytes).map_err(io::Error::other)?;
        fmt::Write::write_str(self, text).map_err(io::Error::other)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Output {
    /// Writes a line of JSON.
    fn json(&mut self, value: &impl Serialize) -> Result<(), ExportError> {
        serde_json::to_writer(&mut *self, value)?;
        Ok(fmt::Write::write_str(self, "\n")?)
    }
}

/// An object of JSON whose fields stay in order.
#[derive(Debug)]
struct Object<K, V>(Vec<(K, V)>);

impl<K: Serialize, V: Serialize> Serialize for Object<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

/// Returns a word for every node, of letters, digits and `_`, as similar to its address as possible. No word is in
/// `taken`, and no two differ only in case.
fn words(model: &Model, taken: &[&str]) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for node in 0..model.nodes() {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '_' };
        let mut word: String = model.address(node).chars().take(60).map(plain).collect();
        if !word.starts_with(|c: char| c.is_ascii_alphabetic()) {
            word.insert_str(0, "node_");
        }
        let is_taken = |word: &String| {
            let mut all = words.iter().map(String::as_str).chain(taken.iter().copied());
            all.any(|other| other.eq_ignore_ascii_case(word))
        };
        if is_taken(&word) {
            // There are as many numbers as nodes, so one is free.
            let mut others = (2..).map(|number| format!("{word}_{number}"));
            word = others.find(|other| !is_taken(other)).unwrap_or_default();
        }
        words.push(word);
    }
    words
}

/// Says that a run has failed only after the end of its trace; `None` if it has not.
fn cut_text(model: &Model) -> Option<String> {
    let (saved, all) = (model.number(model.len()), model.file().search.found_len);
    model.is_cut().then(|| format!("the trace ends at event {saved} of {all}, before the run fails"))
}

/// The verdict as it is printed at the step that shows it.
fn verdict_text(model: &Model) -> String {
    let verdict = trace::text::verdict(model.file());
    cut_text(model).map_or_else(|| verdict.clone(), |cut| format!("{cut}: {verdict}"))
}
