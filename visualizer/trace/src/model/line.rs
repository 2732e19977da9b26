//! A line of text in parts, each with a role: a terminal colours them, a page marks them up, and plain text prints them.

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// The role of a piece of text, which determines its colour. Colour never carries a meaning alone: there is also a sign or a
/// word.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Nothing special.
    #[default]
    Plain,
    /// Less important.
    Dim,
    /// A heading or the name of a thing.
    Strong,
    /// A node.
    Node,
    /// The message or timer of an event.
    Label,
    /// New.
    Added,
    /// Gone.
    Removed,
    /// Different.
    Changed,
    /// Wrong.
    Bad,
    /// Correct.
    Good,
    /// A key to press.
    Key,
    /// On the way from cause to effect.
    Cause,
    /// Found by a search.
    Found,
}

/// A piece of a [`Line`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The text, without control characters.
    pub text: String,
    /// The role.
    pub role: Role,
}

/// A line in parts. Texts of students may contain anything, so control characters are escaped when a part is added.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line {
    spans: Vec<Span>,
    /// The hue of each span.
    hues: Vec<Option<usize>>,
}

impl Line {
    /// The number of colours for the cells of a picture.
    pub const HUES: usize = 5;

    /// An empty line.
    pub fn new() -> Self {
        Self::default()
    }

    /// A line of one part.
    pub fn of(role: Role, text: impl AsRef<str>) -> Self {
        Self::new().with(role, text)
    }

    /// A line of plain text.
    pub fn plain(text: impl AsRef<str>) -> Self {
        Self::of(Role::Plain, text)
    }

    /// Adds a part.
    #[must_use]
    pub fn with(mut self, role: Role, text: impl AsRef<str>) -> Self {
        self.push(role, text);
        self
    }

    /// Adds a part.
    pub fn push(&mut self, role: Role, text: impl AsRef<str>) {
        self.add(role, None, text.as_ref());
    }

    /// Adds a cell of a picture. Equal hues get the same colour.
    pub(crate) fn push_hued(&mut self, role: Role, hue: Option<u64>, text: impl AsRef<str>) {
        self.add(role, hue.and_then(|hue| usize::try_from(hue % Self::HUES as u64).ok()), text.as_ref());
    }

    fn add(&mut self, role: Role, hue: Option<usize>, text: &str) {
        let text = harmless(text);
        if text.is_empty() {
            return;
        }
        match self.spans.last_mut() {
            Some(last) if last.role == role && self.hues.last() == Some(&hue) => last.text.push_str(&text),
            _ => {
                self.spans.push(Span { text, role });
                self.hues.push(hue);
            }
        }
    }

    /// Adds all parts of another line.
    pub fn append(&mut self, other: Self) {
        for (span, hue) in other.spans.into_iter().zip(other.hues) {
            self.add(span.role, hue, &span.text);
        }
    }

    /// Returns the line with the parts of another one appended.
    #[must_use]
    pub fn joined(mut self, other: Self) -> Self {
        self.append(other);
        self
    }

    /// Adds spaces up to a column.
    pub fn pad_to(&mut self, column: usize) {
        let missing = column.saturating_sub(self.width());
        self.push(Role::Plain, " ".repeat(missing));
    }

    /// The parts.
    pub fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// The parts, each with its hue below [`HUES`](Self::HUES) if it is a cell of a picture.
    pub fn hued(&self) -> impl Iterator<Item = (&Span, Option<usize>)> {
        self.spans.iter().zip(self.hues.iter().copied())
    }

    /// Whether the line is empty.
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// The number of columns.
    pub fn width(&self) -> usize {
        self.spans.iter().map(|span| span.text.width()).sum()
    }

    /// Whether the line has at most so many columns.
    pub fn fits(&self, width: usize) -> bool {
        // No character has more columns than bytes, and those are known.
        self.spans.iter().map(|span| span.text.len()).sum::<usize>() <= width || self.width() <= width
    }

    /// The line cut to a width; `more` is the last character of a line that was cut.
    #[must_use]
    pub fn fit(&self, width: usize, more: &str) -> Self {
        if self.fits(width) {
            return self.clone();
        }
        let room = width.saturating_sub(more.width());
        let (mut cut, mut used) = (Self::new(), 0);
        let mut role = Role::Plain;
        'cut: for (span, hue) in self.hued() {
            role = span.role;
            for c in span.text.chars() {
                let wide = c.width().unwrap_or_default();
                if used + wide > room {
                    break 'cut;
                }
                used += wide;
                cut.add(role, hue, c.encode_utf8(&mut [0; 4]));
            }
        }
        if more.width() <= width {
            cut.push(role, more);
        }
        cut
    }

    /// The line without spaces at its end.
    #[must_use]
    pub fn trim_end(mut self) -> Self {
        while let Some(last) = self.spans.last_mut() {
            last.text.truncate(last.text.trim_end().len());
            if !last.text.is_empty() {
                break;
            }
            self.spans.pop();
            self.hues.pop();
        }
        self
    }

    /// The same line with one role for all parts.
    #[must_use]
    pub(crate) fn all(&self, role: Role) -> Self {
        Self::of(role, self.text())
    }

    /// The text without roles.
    pub fn text(&self) -> String {
        self.spans.iter().map(|span| span.text.as_str()).collect()
    }

    /// The text with the escape sequences for a terminal's own colours.
    pub fn coloured(&self) -> String {
        const CELLS: [&str; Line::HUES] = ["30;47", "30;46", "30;42", "30;43", "30;45"];
        let part = |(span, hue): (&Span, Option<usize>)| {
            let style = match (hue, span.role) {
                (Some(hue), _) => CELLS[hue],
                (None, Role::Dim) => "2",
                (None, Role::Strong) => "1",
                (None, Role::Node) => "1;34",
                (None, Role::Added | Role::Good) => "32",
                (None, Role::Removed) => "31",
                (None, Role::Changed) => "1;33",
                (None, Role::Bad) => "1;31",
                (None, _) => return span.text.clone(),
            };
            format!("\x1b[{style}m{}\x1b[0m", span.text)
        };
        self.hued().map(part).collect()
    }
}

/// Escapes the characters that would move the cursor, change colours or reverse the direction of writing.
pub fn harmless(text: &str) -> String {
    let mut rest = text.as_bytes();
    // Printable ASCII needs no table lookup.
    while let [b' '..=b'~', after @ ..] = rest {
        rest = after;
    }
    if text[text.len() - rest.len()..].chars().all(is_harmless) {
        return text.to_owned();
    }
    let mut safe = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        if is_harmless(c) {
            safe.push(c);
        } else {
            safe.extend(c.escape_default());
        }
    }
    safe
}

fn is_harmless(c: char) -> bool {
    let direction =
        matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    // A terminal draws a character without width over the one before, if at all; some treat a separator as the end of the line.
    let invisible = c.width().unwrap_or_default() == 0 || matches!(c, '\u{2028}' | '\u{2029}');
    !c.is_control() && !direction && !invisible
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cuts_by_columns_and_keeps_roles() {
        let line = Line::plain("ab").with(Role::Bad, "漢字");
        assert_eq!(line.width(), 6);
        assert_eq!(line.fit(6, "…"), line);
        assert_eq!(line.fit(5, "…").text(), "ab漢…");
        assert_eq!(line.fit(4, "…").text(), "ab…");
        assert_eq!(line.fit(4, ">").spans().last().unwrap().role, Role::Bad);
        assert_eq!(line.fit(1, "…").text(), "…");
        assert_eq!(line.fit(0, "…").text(), "");
    }

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(
            harmless("a\u{1b}[2Jb\u{202e}c\n\u{200b}\u{0301}"),
            "a\\u{1b}[2Jb\\u{202e}c\\n\\u{200b}\\u{301}"
        );
        assert_eq!(Line::plain("é \t").text(), "é \\t");
    }
}
