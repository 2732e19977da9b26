//! Parses counts, and formats numbers, times and sizes for readers.

use std::time::Duration;

/// Parses a whole number of at least one, such as `200000`, `200_000`, `200,000`, `200k`, `1.5M` or `2e5`.
///
/// # Errors
///
/// The text is not such a number.
pub fn count(text: &str) -> Result<u64, String> {
    match whole_number(&text.replace('_', "").to_ascii_lowercase()) {
        Some(0) | None => Err(format!("`{text}` is not a number of 1 or more, such as `5`, `200k` or `3M`")),
        Some(number) => Ok(number),
    }
}

fn whole_number(text: &str) -> Option<u64> {
    let (number, suffix) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let exponent: u32 = match suffix {
        "" => 0,
        "k" => 3,
        "m" => 6,
        "g" | "b" => 9,
        _ => suffix.strip_prefix('e')?.parse().ok()?,
    };

    // In `1,5M`, the comma is a decimal one.
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.split(',').skip(1).any(|group| group.len() != 3 || !suffix.is_empty()) {
        return None;
    }

    let digits: u64 = format!("{}{fraction}", whole.replace(',', "")).parse().ok()?;
    let zeros = exponent.checked_sub(fraction.len().try_into().ok()?)?;
    digits.checked_mul(10_u64.checked_pow(zeros)?)
}

/// A whole number with commas: `16,777,216`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// An approximate number: `812`, `180k`, `1.8M`.
pub fn rough(number: f64) -> String {
    match number {
        ..10e3 => format!("{number:.0}"),
        ..1e6 => format!("{:.0}k", number / 1e3),
        ..100e6 => format!("{:.1}M", number / 1e6),
        _ => format!("{:.0}M", number / 1e6),
    }
}

/// A number with its noun: `1 state`, `81 states`.
pub fn counted(number: u64, noun: &str) -> String {
    format!("{} {noun}{}", grouped(number), if number == 1 { "" } else { "s" })
}

/// A duration for readers: `0.01 s`, `75 s`, `3 min 5 s`.
pub fn seconds(elapsed: Duration) -> String {
    match elapsed.as_secs() {
        0..10 => format!("{:.2} s", elapsed.as_secs_f64()),
        10..120 => format!("{:.0} s", elapsed.as_secs_f64()),
        whole => format!("{} min {} s", whole / 60, whole % 60),
    }
}

/// A size for readers: `3 MB`.
pub fn bytes(bytes: u64) -> String {
    match bytes {
        0..10_000 => counted(bytes, "byte"),
        10_000..10_000_000 => format!("{} kB", grouped(bytes / 1_000)),
        10_000_000..10_000_000_000 => format!("{} MB", grouped(bytes / 1_000_000)),
        _ => format!("{} GB", grouped(bytes / 1_000_000_000)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_positive() {
        for text in ["1500000", "1_500_000", "1,500,000", "1500k", "1.5M", "1.5m", "15e5", "0.0015G"] {
            assert_eq!(count(text), Ok(1_500_000), "{text}");
        }
        for text in ["", "0", "-1", "many", "1.5", "1.000", "1,5", "1,500M", "k", "1e30", "0k", "5ms"] {
            assert!(count(text).unwrap_err().starts_with(&format!("`{text}` is not a number of 1 or more")));
        }
    }

    #[test]
    fn numbers_are_printed_for_people() {
        assert_eq!([0, 999, 1_000, 16_777_216].map(grouped), ["0", "999", "1,000", "16,777,216"]);
        assert_eq!([812.4, 180_000.0, 1_775_316.0, 2e8].map(rough), ["812", "180k", "1.8M", "200M"]);
        assert_eq!([1, 2].map(|n| counted(n, "state")), ["1 state", "2 states"]);
        let times = [7, 12_340, 185_000].map(|ms| seconds(Duration::from_millis(ms)));
        assert_eq!(times, ["0.01 s", "12 s", "3 min 5 s"]);
        assert_eq!([81, 44_000, 640_000_000].map(bytes), ["81 bytes", "44 kB", "640 MB"]);
    }
}
