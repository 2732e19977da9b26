//! Parses the amounts of the command line: durations such as `30s` and sizes such as `4G`.

use std::time::Duration;

/// The largest number of threads.
const THREADS_MAX: usize = 1024;

/// Parses a duration, such as `1.5s` or `1h30m`.
pub fn duration(text: &str) -> Result<Duration, String> {
    match humantime::parse_duration(text) {
        Ok(Duration::ZERO) => Err(format!("`{text}` is too short; give at least `1ms`")),
        // `5M` would be five months.
        Ok(duration) if !text.contains('M') => Ok(duration),
        _ => Err(format!(
            "`{text}` is not a duration: expected a number and a unit, such as `500ms`, `30s`, `2m` or `1h`"
        )),
    }
}

/// Parses a size in bytes: a number followed by `K`, `M`, `G` or `T`, which are powers of 1024.
pub fn size(text: &str) -> Result<u64, String> {
    // Nobody means `4` as four bytes.
    let has_unit = text.to_uppercase().contains(['K', 'M', 'G', 'T']);
    match parse_size::Config::new().with_binary().parse_size(text) {
        Ok(bytes @ 1..) if has_unit => Ok(bytes),
        _ => Err(format!(
            "`{text}` is not a size: expected a number and a unit, such as `512M`, `4G` or `1.5G`"
        )),
    }
}

/// Parses a number of events, which may be 0.
pub(super) fn depth(text: &str) -> Result<u32, String> {
    let count = text.parse().ok().or_else(|| trace::numbers::count(text).ok()?.try_into().ok());
    count.ok_or_else(|| format!("expected a number from 0 to {}", u32::MAX))
}

/// Parses a number of threads.
pub(super) fn threads(text: &str) -> Result<usize, String> {
    match trace::numbers::count(text).map(usize::try_from)? {
        Ok(threads) if threads <= THREADS_MAX => Ok(threads),
        _ => Err(format!("`{text}` threads are too many; give {THREADS_MAX} at the most")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_need_a_unit() {
        assert_eq!(duration("500ms"), Ok(Duration::from_millis(500)));
        assert_eq!(duration("30s"), Ok(Duration::from_secs(30)));
        assert_eq!(duration("2minutes"), duration("120sec"));
        assert_eq!(duration("2m"), Ok(Duration::from_secs(120)));
        assert_eq!(duration("1.5h"), Ok(Duration::from_secs(5400)));
        assert_eq!(duration("1h30m"), duration("1.5h"));
        for text in ["", "30", "s", "-1s", "1.2.3s", "5M", "99999999999999999999999h"] {
            let error = duration(text).unwrap_err();
            assert!(error.starts_with(&format!("`{text}` is not a duration: expected")), "{error}");
        }
        insta::assert_snapshot!(duration("0s").unwrap_err(), @"`0s` is too short; give at least `1ms`");
    }

    #[test]
    fn sizes_are_powers_of_1024() {
        assert_eq!(size("2gb"), size("2G"));
        assert_eq!(size("1K"), Ok(1024));
        assert_eq!(size("512M"), Ok(512 << 20));
        assert_eq!(size("1.5g"), Ok(3 << 29));
        assert_eq!(size("4GiB"), Ok(4 << 30));
        for text in ["", "4", "G", "-1G", "4X", "4B", "4e", "0G", "99999999999T"] {
            assert!(size(text).unwrap_err().starts_with(&format!("`{text}` is not a size")), "{text}");
        }
    }

    #[test]
    fn threads_are_bounded() {
        assert_eq!(threads("8"), Ok(8));
        insta::assert_snapshot!(threads("5000").unwrap_err(), @"`5000` threads are too many; give 1024 at the most");
    }
}
