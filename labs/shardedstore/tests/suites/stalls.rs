// INSTRUCTOR ONLY
//! The explanation of a stall that breaks no rule.

use designs::Ran;
use libtest_mimic::Failed;

pub(crate) fn of_a_move(_: &str, ran: &Ran) -> Result<(), Failed> {
    says(ran, &["on, no group serves shard 1", "unanswered: group 1 keeps sending Order(Install", "[S] [S]"])
}

pub(crate) fn of_requests(_: &str, ran: &Ran) -> Result<(), Failed> {
    says(ran, &["unanswered: group 1 keeps sending Group(Request(", "receives Group(Request("])
}

pub(crate) fn of_a_client(_: &str, ran: &Ran) -> Result<(), Failed> {
    says(ran, &["is the waiting client's last timeout"])
}

pub(crate) fn of_a_lock(_: &str, ran: &Ran) -> Result<(), Failed> {
    let lock = "on, client1's command 1 holds a lock on shard 2; at the end, client1 has its result";
    says(ran, &[lock, "unanswered: group 1 keeps sending Order(Commit", "[L]"])
}

fn says(Ran { printed, .. }: &Ran, facts: &[&str]) -> Result<(), Failed> {
    let text = Vec::from_iter(printed.split_whitespace()).join(" ");
    let table = ["at the end config leader shards", "nothing in the table changes after event"];

    if let Some(missing) = facts.iter().chain(&table).find(|fact| !text.contains(**fact)) {
        return Err(format!("it lacks `{missing}`:\n{printed}").into());
    }
    if text.contains("labs/raft") || text.contains("AppendEntries") {
        return Err(format!("it shows lab 3:\n{printed}").into());
    }
    Ok(())
}
