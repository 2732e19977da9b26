//! The settings of a gateway, by etcd's names, and its address.

use std::collections::BTreeMap;
use std::time::Duration;

use deploy::Plan;
use framework::Address;
use framework::testing::{LabOption, LabOptions};

/// The version that is reported: the first of etcd 3.4 whose watch progress Kubernetes trusts.
pub(crate) const VERSION: &str = "3.4.31";

const QUOTA: u64 = 2 << 30;

pub(crate) const OPTIONS: [LabOption; 5] = [
    LabOption {
        name: "auto-compaction-mode",
        help: "The unit of the retention: `periodic` (time) or `revision`",
        default: "periodic",
    },
    LabOption {
        name: "auto-compaction-retention",
        help: "The history to keep: a time such as `30m` (a bare number is hours), or revisions; 0 keeps all",
        default: "0",
    },
    LabOption {
        name: "quota-backend-bytes",
        help: "The size of keys, values and history that raises the alarm NOSPACE; 0 is 2 GiB",
        default: "0",
    },
    LabOption {
        name: "auth-token-ttl",
        help: "The seconds after which an unused token expires",
        default: "300",
    },
    LabOption {
        name: "watch-progress-notify-interval",
        help: "The time between progress notifications of an idle watch",
        default: "10m",
    },
];

/// The history that automatic compaction keeps.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Retention {
    All,
    Time(Duration),
    Revisions(u32),
}

#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) retention: Retention,
    pub(crate) quota: u64,
    pub(crate) token_ttl: Duration,
    pub(crate) progress: Duration,
}

impl Settings {
    pub(crate) fn of(given: &BTreeMap<String, String>) -> Result<Self, String> {
        let [mode, kept, quota, token_ttl, progress] = OPTIONS
            .map(|option| (option.name, given.get(option.name).map_or(option.default, |text| text.trim())));
        let wrong = |(name, text): (&str, &str), what: &str| format!("`--{name} {text}`: expected {what}");
        let time = |option: (&str, &str), unit| {
            duration(option.1, unit)
                .ok_or_else(|| wrong(option, "a time from 1ms to 10 years, such as `90s` or `1h30m`"))
        };
        let retention = match mode.1 {
            "periodic" | "revision" if kept.1.parse() == Ok(0) => Retention::All,
            "periodic" => Retention::Time(time(kept, "h")?),
            "revision" => {
                Retention::Revisions(kept.1.parse().map_err(|_| wrong(kept, "a number of revisions"))?)
            }
            _ => return Err(wrong(mode, "`periodic` or `revision`")),
        };
        let quota = match quota.1.parse().map_err(|_| wrong(quota, "a number of bytes"))? {
            0 => QUOTA,
            bytes => bytes,
        };
        Ok(Self { retention, quota, token_ttl: time(token_ttl, "s")?, progress: time(progress, "s")? })
    }
}

/// Reads a time as Go writes it. A bare number has the given unit.
fn duration(text: &str, unit: &str) -> Option<Duration> {
    let text = if text.parse::<f64>().is_ok() { format!("{text}{unit}") } else { text.to_owned() };
    let (mut rest, mut seconds) = (text.as_str(), 0.0);
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && c != '.')?);
        let (unit, scale) = [("ms", 0.001), ("s", 1.0), ("m", 60.0), ("h", 3600.0)]
            .into_iter()
            .find(|(unit, _)| after.starts_with(unit))?;
        seconds += number.parse::<f64>().ok()? * scale;
        rest = &after[unit.len()..];
    }
    (0.001..=3.2e8).contains(&seconds).then(|| Duration::from_secs_f64(seconds))
}

/// Returns the host and port on which a server listens for clients: the host of its node, and a port of its own.
pub(crate) fn host(plan: &Plan, node: Address) -> Result<String, String> {
    let host =
        plan.nodes.get(&node).and_then(|host| host.rsplit_once(':')).map_or("127.0.0.1", |(host, _)| host);
    let port = port(&plan.options, node)?;
    Ok(format!("{host}:{port}"))
}

fn port(options: &LabOptions, node: Address) -> Result<u16, String> {
    let first: u16 = options.own("client-port")?;
    let port = node.number().and_then(|number| first.checked_add(number.saturating_sub(1)));
    port.ok_or_else(|| {
        format!("there is no port for {node} after {first}; give a lower one with `--client-port`")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_etcd_reads_them() {
        for (text, seconds) in [("2", 7200.0), ("1h30m", 5400.0), ("1.5s", 1.5), ("250ms", 0.25)] {
            assert_eq!(duration(text, "h"), Some(Duration::from_secs_f64(seconds)));
        }
        for text in ["", "0s", "-1", "1d", "1h30", "inf", "99999999999h"] {
            assert_eq!(duration(text, "h"), None, "{text}");
        }
    }
}
