//! Writes the `tracing` events of a node's process to standard error, one line each.
//!
//! Clients cause some events at will, so each call site has a rate limit: they must not fill the disk that holds the log.

use std::collections::HashMap;
use std::fmt::{self, Write as _};
use std::io::{self, Write as _};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, mem};

use tracing::callsite::Identifier;
use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing::{Event, Metadata, Subscriber, span};

/// The variable that sets the level.
const LEVEL: &str = "LAB_LOG";

/// The number of lines of one call site in each [`WINDOW`], unless the level is `debug` or `trace`.
const BURST: u64 = 30;
const WINDOW: Duration = Duration::from_secs(60);

/// The longest line, in characters.
const LINE_MAX: usize = 1000;

/// Installs the subscriber, unless the program has its own.
pub(crate) fn install() {
    let given = env::var(LEVEL).ok().filter(|text| !text.is_empty()).map(|text| text.parse());
    let level = given.clone().and_then(Result::ok).unwrap_or(LevelFilter::INFO);
    let _has_its_own = tracing::subscriber::set_global_default(Lines { level, sites: Mutex::default() });
    if let Some(Err(_)) = given {
        tracing::warn!("{LEVEL} is ignored: expected off, error, warn, info, debug or trace");
    }
}

struct Lines {
    level: LevelFilter,
    /// The start of each call site's window, and its events since.
    sites: Mutex<HashMap<Identifier, (Instant, u64)>>,
}

impl Lines {
    /// Returns the number of events that were suppressed before this one; `None` if it is suppressed too.
    fn admit(&self, site: Identifier) -> Option<u64> {
        let mut sites = self.sites.lock().unwrap_or_else(PoisonError::into_inner);
        let (begun, count) = sites.entry(site).or_insert((Instant::now(), 0));
        if begun.elapsed() > WINDOW {
            *begun = Instant::now();
            return Some(mem::replace(count, 1).saturating_sub(BURST));
        }
        *count += 1;
        (*count <= BURST).then_some(0)
    }
}

impl Subscriber for Lines {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= self.level
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(self.level)
    }

    fn event(&self, event: &Event<'_>) {
        let site = event.metadata();
        let admitted = if self.level > LevelFilter::INFO { Some(0) } else { self.admit(site.callsite()) };
        let Some(suppressed) = admitted else { return };
        let mut text = String::new();
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            let _infallible = match field.name() {
                "message" => write!(text, " {value:?}"),
                name => write!(text, " {name}={value:?}"),
            };
        });
        let text: String =
            text.chars().take(LINE_MAX).map(|c| if c.is_control() { ' ' } else { c }).collect();
        let mut line = format!("{} {:<5}{text}", utc(UNIX_EPOCH.elapsed().unwrap_or_default()), site.level());
        if suppressed > 0 {
            let _infallible = write!(line, " ({suppressed} similar lines were suppressed)");
        }
        line.push('\n');
        let _disk_is_full = io::stderr().write_all(line.as_bytes());
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

/// Formats a time since 1970 by RFC 3339.
pub(crate) fn utc(time: Duration) -> String {
    let (mut days, second) = (time.as_secs() / 86_400, time.as_secs() % 86_400);
    let (mut year, mut month) = (1970_u64, 1);
    loop {
        let len = match month {
            2 => {
                28 + u64::from(
                    year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400)),
                )
            }
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        if days < len {
            break;
        }
        (days, year, month) = (days - len, year + month / 12, month % 12 + 1);
    }
    let (day, hour, minute, second) = (days + 1, second / 3600, second / 60 % 60, second % 60);
    format!("{year}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{:03}Z", time.subsec_millis())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_in_utc() {
        assert_eq!(utc(Duration::from_millis(1_709_251_199_500)), "2024-02-29T23:59:59.500Z");
        assert_eq!(utc(Duration::from_secs(1_798_761_600)), "2027-01-01T00:00:00.000Z");
    }
}
