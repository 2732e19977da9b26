//! Text from other people's machines: the one reader for text files, and escaping for terminals.

use std::borrow::Cow;
use std::path::Path;
use std::{fs, io};

/// Reads a file as [`text`] does. Use it in place of [`fs::read_to_string`] for any setting or list that a person may have saved.
///
/// # Errors
///
/// The file cannot be read, or has another encoding.
pub fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    Ok(text(&fs::read(path)?)?.into_owned())
}

/// Reads a file as [`decode`] does. Use it for sources and pages that are only shown, and for logs that may end inside a character.
///
/// # Errors
///
/// The file cannot be read.
pub fn read_lossy(path: impl AsRef<Path>) -> io::Result<String> {
    Ok(decode(&fs::read(path)?).into_owned())
}

/// Reads a stream to its end, as [`text`] does.
///
/// # Errors
///
/// The stream cannot be read, or has another encoding.
pub fn read_all(mut stream: impl io::Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes)?;
    Ok(text(&bytes)?.into_owned())
}

/// Decodes UTF-8, or UTF-16 with a byte order mark, and turns CRLF into `\n`. Invalid bytes become replacement characters.
pub fn decode(bytes: &[u8]) -> Cow<'_, str> {
    let (text, ..) = encoding_rs::UTF_8.decode(bytes);
    without_crlf(text)
}

/// Decodes as [`decode`] does, but refuses any other encoding.
///
/// # Errors
///
/// The bytes are invalid, or have zeros, as UTF-16 without a mark does.
pub fn text(bytes: &[u8]) -> io::Result<Cow<'_, str>> {
    let (text, _, is_invalid) = encoding_rs::UTF_8.decode(bytes);
    if is_invalid || text.contains('\0') {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it is not UTF-8; save it as UTF-8"));
    }
    Ok(without_crlf(text))
}

fn without_crlf(text: Cow<'_, str>) -> Cow<'_, str> {
    if text.contains('\r') { text.replace("\r\n", "\n").into() } else { text }
}

/// Escapes the characters that a terminal would obey: control codes other than newline and tab, and overrides of the text's
/// direction.
pub fn printable(text: &str) -> Cow<'_, str> {
    let is_code = |c: char| {
        c.is_control() && !matches!(c, '\n' | '\t')
            || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    if !text.contains(is_code) {
        return text.into();
    }
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        if is_code(c) {
            escaped.extend(c.escape_default());
        } else {
            escaped.push(c);
        }
    }
    escaped.into()
}

/// The beginning of the panic of a `todo!`, which has no other mark.
pub const TODO: &str = "not yet implemented";

/// Returns the rest of a text that reports the panic of a `todo!`.
pub fn after_todo(text: &str) -> Option<&str> {
    Some(text.split_once(TODO)?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utf_8_and_marked_utf_16_give_the_same_text() {
        let clean = "Zoë;€ 🦀\nsecond\n";
        for line_end in ["\n", "\r\n"] {
            let plain = clean.replace('\n', line_end);
            let marked = format!("\u{feff}{plain}");
            let little = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for bytes in [plain.into_bytes(), marked.into_bytes(), little, big] {
                assert_eq!([text(&bytes).unwrap(), decode(&bytes)], [clean; 2], "{bytes:?}");
            }
        }
    }

    #[test]
    fn other_encodings_are_never_guessed() {
        assert!(text(b"Zo\xeb").is_err() && text(b"Z\0o\0").is_err());
        assert_eq!(decode(b"Zo\xeb"), "Zo\u{fffd}");
    }

    #[test]
    fn control_codes_become_visible() {
        assert_eq!(printable("a\u{1b}[2J\r\u{9b}\u{202e}é\n\t"), "a\\u{1b}[2J\\r\\u{9b}\\u{202e}é\n\t");
    }
}
