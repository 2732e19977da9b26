//! Makes the text of foreign code safe to print on one line.

/// Cuts a line to a width, and removes control characters.
pub fn fit(line: &str, width: usize) -> String {
    let mut text = String::with_capacity(line.len());
    for (column, c) in line.chars().enumerate() {
        if column + 1 >= width && line.chars().nth(width).is_some() {
            text.push('…');
            break;
        }
        text.push(if is_harmless(c) { c } else { '\u{fffd}' });
    }
    text
}

/// Joins the lines of a text from foreign code, and removes control characters.
pub fn one_line(text: &str) -> String {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    fit(&lines.collect::<Vec<_>>().join("; "), usize::MAX)
}

/// Whether a character is neither a control character nor one that reverses the direction of writing.
fn is_harmless(c: char) -> bool {
    !c.is_control()
        && !matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
