//! Excerpts of long values. Appends leave long common prefixes, so the beginning of a value says least.

/// The numbers of characters that are kept before and after a difference.
const BEFORE: usize = 10;
const AFTER: usize = 20;

/// Returns the parts of two texts around their first difference.
#[doc(hidden)]
pub fn around_difference(texts: [&str; 2]) -> [String; 2] {
    let common = texts[0].chars().zip(texts[1].chars()).take_while(|(one, other)| one == other).count();
    let start = common.saturating_sub(BEFORE);
    let end = common + AFTER;
    texts.map(|text| {
        let part: String = text.chars().take(end).skip(start).collect();
        let head = if start > 0 { "…" } else { "" };
        let tail = if text.chars().count() > end { "…" } else { "" };
        format!("{head}{part}{tail}")
    })
}

/// Returns a text without its middle, if it is too wide for a column of the picture.
pub(crate) fn both_ends(text: &str) -> String {
    const HEAD: usize = 8;
    const TAIL: usize = 23;

    let all: Vec<char> = text.chars().collect();
    if all.len() <= HEAD + 1 + TAIL {
        return text.to_owned();
    }
    all[..HEAD].iter().chain(&['…']).chain(&all[all.len() - TAIL..]).collect()
}
