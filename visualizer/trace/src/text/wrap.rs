//! The width of the output, and breaking lines to fit it.

use super::{UNCUT, fit};

/// The columns of a line on a terminal that has so many.
pub(super) const COLUMNS: usize = 100;

/// The columns that a line needs at least.
const COLUMNS_MIN: usize = 40;

/// Returns the width of the lines of the standard output: that in the variable `COLUMNS`, else that of the terminal, but at most 100. If
/// it is not a terminal, a reader can scroll, and lines are not cut.
pub fn columns(is_terminal: bool) -> usize {
    let given = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    if let Some(width) = given.filter(|columns| *columns >= COLUMNS_MIN) {
        return width;
    }
    if !is_terminal {
        return UNCUT;
    }
    host::os::terminal::width().map_or(COLUMNS, |width| width.clamp(COLUMNS_MIN, COLUMNS))
}

/// Breaks a text at spaces into lines of at most `width` columns, and keeps its own line breaks.
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    let options = textwrap::Options::new(width).break_words(false);
    let options = options.word_splitter(textwrap::WordSplitter::NoHyphenation);

    // `fit` shows a control character as `�`, which takes a column. So that comes before measuring.
    let paragraphs = Vec::from_iter(text.lines().map(|line| fit(line.trim_start_matches(' '), UNCUT)));
    let lines = paragraphs.iter().flat_map(|paragraph| textwrap::wrap(paragraph, &options));

    // Only a single word can still be too long.
    lines.map(|line| if line.contains(' ') { line.into_owned() } else { fit(&line, width) }).collect()
}

/// Breaks a line at spaces if it is too long for `width` columns, and indents the rest like its beginning.
pub fn folded(line: &str, width: usize) -> Vec<String> {
    let text = line.trim_start_matches(' ');
    let indent = line.len() - text.len();
    if length(line) <= width || width <= 2 * indent {
        return vec![line.to_owned()];
    }
    wrapped(text, width - indent).iter().map(|part| format!("{:indent$}{part}", "")).collect()
}

pub(super) fn length(text: &str) -> usize {
    text.chars().count()
}
