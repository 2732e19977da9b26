//! The bounds of a lab, such as `--max-term`: their options, and the statement that an exhausted search makes with them.

use std::collections::BTreeMap;

use clap::{Arg, ArgMatches, value_parser};
use framework::testing::{Bound, System};
use search::{Omission, Settings};
use trace::numbers::counted;

/// Returns the option of a bound.
pub(crate) fn option(bound: &Bound) -> Arg {
    let arg = Arg::new(bound.name).long(bound.name).value_name("N").allow_negative_numbers(true);
    arg.value_parser(value_parser!(u64)).help(bound.help).help_heading("Bounds")
}

/// Returns the bounds that were given, with their numbers.
pub(crate) fn given(bounds: Vec<Bound>, matches: &ArgMatches) -> Vec<(Bound, u64)> {
    bounds.into_iter().filter_map(|bound| Some((bound, *matches.get_one(bound.name)?))).collect()
}

/// Returns the verdict of an exhausted search: `… of 3 servers and 1 command, up to term 2, of any length`.
pub(crate) fn exhausted(
    system: &System,
    bounds: &[(Bound, u64)],
    omissions: &[Omission],
    settings: &Settings,
) -> String {
    let (mut nodes, mut commands) = (BTreeMap::new(), Some(0));
    for (address, node) in system.nodes() {
        match node.as_worker() {
            Some(worker) => commands = commands.zip(worker.command_count()).map(|(sum, more)| sum + more),
            None => *nodes.entry(address.label().to_owned()).or_insert(0) += 1,
        }
    }
    let mut parts: Vec<String> = nodes.iter().map(|(label, count)| counted(*count, label)).collect();
    parts.extend(commands.filter(|count| *count > 0).map(|count| counted(count, "command")));
    let mut limits: Vec<String> = bounds.iter().map(|(bound, max)| format!("{} {max}", bound.unit)).collect();
    let crashes = settings.faults.max_crashes();
    limits.extend((crashes > 0).then(|| format!("{crashes} crash{}", if crashes == 1 { "" } else { "es" })));
    let up_to = if limits.is_empty() { String::new() } else { format!(", up to {}", listed(&limits)) };
    let has = |is_it: fn(&Omission) -> bool| omissions.iter().any(is_it);
    let allowed = if has(|it| matches!(it, Omission::Budget(_) | Omission::Assumed(_))) {
        ", within the bounds that are listed as left out"
    } else if has(|it| matches!(it, Omission::SwitchedOff | Omission::Spared(_) | Omission::Restarts(_)))
        || !omissions.contains(&Omission::Crashes(crashes))
        || settings.prunes.len() > bounds.len()
    {
        ", that the other options allow"
    } else {
        ""
    };
    format!("exhausted: no violation in any execution of {}{up_to}, of any length{allowed}", listed(&parts))
}

fn listed(items: &[String]) -> String {
    match items {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => items.concat(),
    }
}
