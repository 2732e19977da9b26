//! Text from other people's machines: the one reader for text files, and escaping for terminals. `os` has the calls and
//! [`counters`] the compiler flags that differ between platforms, and `titles` the names of properties as people see them.

pub mod counters;
#[doc(hidden)]
pub mod os;
#[doc(hidden)]
pub mod titles;

use std::borrow::Cow;
use std::path::Path;
use std::{fs, io};

/// The environment in which a program on `mimalloc` keeps to a memory limit.
///
/// By default, freed memory stays resident for another second, so that a search which has just spilled seems to be past its limit.
/// And the first allocation reserves 1 GiB of address space, which may leave none for threads.
pub const ALLOCATOR_VARIABLES: [(&str, &str); 2] =
    [("MIMALLOC_PURGE_DELAY", "0"), ("MIMALLOC_ARENA_RESERVE", "32MiB")];

/// Reads a text file as [`decode`] does. Use it in place of [`fs::read_to_string`] for any file that a person may have saved.
///
/// # Errors
///
/// The file cannot be read.
pub fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    Ok(decode(&fs::read(path)?).into_owned())
}

/// Reads a stream to its end, as [`decode`] does.
///
/// # Errors
///
/// The stream cannot be read.
pub fn read_all(mut stream: impl io::Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes)?;
    Ok(decode(&bytes).into_owned())
}

/// Decodes UTF-8 or UTF-16, drops a byte order mark, and turns line ends into `\n`. Bytes that are invalid in UTF-8 are read as
/// Windows-1252, which covers Latin-1. Plain UTF-8 is not copied.
pub fn decode(bytes: &[u8]) -> Cow<'_, str> {
    let text = match bytes {
        [0xef, 0xbb, 0xbf, rest @ ..] => utf8(rest),
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        // Without a mark, UTF-16 shows in the zero bytes of its first two characters.
        [1..=255, 0, 1..=255, 0, ..] => utf16(bytes, u16::from_le_bytes),
        [0, 1..=255, 0, 1..=255, ..] => utf16(bytes, u16::from_be_bytes),
        _ => utf8(bytes),
    };
    if !text.contains('\r') {
        return text;
    }
    // A lone CR ends a line only in a file without LF, such as Excel's "CSV (Macintosh)".
    let line_end = if text.contains('\n') { "\r\n" } else { "\r" };
    text.replace(line_end, "\n").into()
}

fn utf8(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|byte| windows_1252(*byte)));
    }
    text.into()
}

fn windows_1252(byte: u8) -> char {
    /// The characters of 0x80 to 0x9f; all other bytes are their own code points.
    const HIGH: &str = "€\u{fffd}‚ƒ„…†‡ˆ‰Š‹Œ\u{fffd}Ž\u{fffd}\u{fffd}‘’“”•–—˜™š›œ\u{fffd}žŸ";
    match byte {
        0x80..=0x9f => HIGH.chars().nth(usize::from(byte - 0x80)).unwrap_or(char::REPLACEMENT_CHARACTER),
        _ => byte.into(),
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Cow<'static, str> {
    let units = bytes.as_chunks().0.iter().map(|pair| unit(*pair));
    char::decode_utf16(units).map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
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
    fn every_encoding_and_line_end_gives_the_same_text() {
        let text = "Zoë;€ 🦀\nsecond\n";
        for mark in ["", "\u{feff}"] {
            for line_end in ["\n", "\r\n", "\r"] {
                let saved = format!("{mark}{}", text.replace('\n', line_end));
                let little = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
                let big = saved.encode_utf16().flat_map(u16::to_be_bytes).collect();
                for bytes in [saved.into_bytes(), little, big] {
                    assert_eq!(decode(&bytes), text, "{bytes:?}");
                }
            }
        }
        assert_eq!(decode(b"Zo\xeb \x80 \x92\x9f"), "Zoë € ’Ÿ");
        assert!(matches!(decode(text.as_bytes()), Cow::Borrowed(_)));
    }

    #[test]
    fn control_codes_become_visible() {
        assert_eq!(printable("a\u{1b}[2J\r\u{9b}\u{202e}é\n\t"), "a\\u{1b}[2J\\r\\u{9b}\\u{202e}é\n\t");
    }
}
