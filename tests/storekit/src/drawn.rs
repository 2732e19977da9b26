//! Drawn workloads of the key-value store, for guided tests.

use clientserver::{KvCommand, KvWorkload};
use framework::testing::Workload;
use search::Random;

/// The heading of a suite's guided tests.
pub const WITHOUT_SCENARIO: &str = "Without a scenario";

/// The claim of a suite's first guided test.
pub const GUIDED_CLAIM: &str =
    "Random systems are safe under random faults, and make progress after healing without new commands";

/// Draws `length` commands on one key for each of `clients` clients. Every append has a value of its own, so a lost or repeated one
/// shows in later results. `reads` is the chance in percent that a read follows a write, where a stale result would show.
pub fn drawn_workloads(random: &mut Random, clients: usize, length: usize, reads: usize) -> Vec<KvWorkload> {
    let mut values = ('a'..='z').cycle().map(String::from);
    let workload = |client: usize| {
        let mut may_read = client + 1 == clients && length > 1 && random.percent(60);
        let commands = values.by_ref().take(length).map(|value| {
            let (key, is_read) = ("k".to_owned(), may_read && random.percent(reads));
            may_read = !is_read;
            if is_read { KvCommand::Get { key } } else { KvCommand::Append { key, value } }
        });
        Workload::commands(commands.collect::<Vec<_>>())
    };
    (0..clients).map(workload).collect()
}

/// Returns `1 server`, `3 servers`.
pub fn counted(count: impl Into<usize>, noun: &str) -> String {
    let count = count.into();
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
