//! Drawn workloads of the key-value store, for guided tests.

use clientserver::{KvParser, KvWorkload};
use framework::testing::Workload;

/// The heading of a suite's guided tests.
pub const WITHOUT_SCENARIO: &str = "Randomized tests";

/// The claim of a suite's first guided test.
pub const GUIDED_CLAIM: &str =
    "Generated systems are safe under random faults, and make progress once the faults end";

/// Returns a workload for the commands of each drawn client.
///
/// # Panics
///
/// If a command does not parse.
pub fn workloads(clients: &[Vec<String>]) -> Vec<KvWorkload> {
    let parse = |commands| Workload::parse(KvParser, commands).expect("labs draw valid commands");
    clients.iter().cloned().map(parse).collect()
}

/// Describes a drawn system by its options: `3 servers, 1 client, pre-vote, an administrator`.
pub fn described(options: &[(&str, String)]) -> String {
    let words = options.iter().filter_map(|(name, value)| match (*name, value.as_str()) {
        ("workload" | "crashes" | "crash", _) | (_, "false") => None,
        ("admin", _) => Some("an administrator".to_owned()),
        (_, "true") => Some((*name).to_owned()),
        ("servers" | "clients" | "groups", _) => {
            Some(counted(value.parse::<usize>().ok()?, name.trim_end_matches('s')))
        }
        _ => Some(format!("{name} {value}")),
    });
    words.collect::<Vec<_>>().join(", ")
}

/// Returns `1 server`, `3 servers`.
pub fn counted(count: impl Into<usize>, noun: &str) -> String {
    let count = count.into();
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
