//! The rules about the results that clients get.

use framework::testing::predicate::Breach;
use shardmaster::{SHARDS, shard_of};

use super::commands::{Completion, Write, shown};
use super::history::History;
use super::values;
use crate::design::group_of;

pub(super) fn reply_is_fresh(history: &History<'_>, event: usize) -> Option<Breach> {
    let done = history.completion(event)?;
    let Completion { ref operation, asked, replied, .. } = done;
    if replied >= asked && !done.has_fitting_result() {
        let reason =
            format!("the result that was accepted for {operation} is that of another kind of command");
        return Some(Breach::at(event, reason).or_sender(replied));
    }

    let reason = format!(
        "{} accepted for its command {} a reply that was sent before that command",
        operation.client, operation.number
    );
    (replied < asked).then(|| Breach::at(event, reason))
}

/// A result states a value that the owner of the key had while the client waited. One step may execute a command and give its
/// shard away, so a result that comes during a move is judged again when the shard arrives.
pub(super) fn result_is_from_the_store(history: &History<'_>, event: usize) -> Option<Breach> {
    let first = match history.step(event) {
        Some(step) => step.gained().filter_map(|shard| Some(history.release(event, shard)?.event)).min()?,
        None => event,
    };
    (first..=event).find_map(|completing| {
        let done = history.completion(completing).filter(|it| it.asked <= it.replied)?;
        Some(foreign_result(history, &done, event)?.or_sender(completing))
    })
}

/// Compares a result with the values from its command up to the event `until`.
fn foreign_result(history: &History<'_>, done: &Completion, until: usize) -> Option<Breach> {
    let Completion { operation, server, asked, replied, .. } = done;
    let wait = Some(*asked..=until).filter(|wait| history.is_known(wait.clone()))?;

    done.stated().into_iter().find_map(|(key, stated)| {
        let shard = shard_of(&key, SHARDS);
        let owners = history.ownership(wait.clone(), shard);
        let held = Vec::from_iter(owners.iter().flatten().map(|owner| owner.state.value(&key)));
        owners.last()?.filter(|_| !held.contains(&stated) && values::are_reported(history, until))?;

        let mut writers = history.operations_between(*asked, until - 1)?;
        writers.retain(|it| it.write(&key).is_some());
        let is_alone = writers.iter().all(|it| it.client == operation.client && it.number <= operation.number);
        let writes = Vec::from_iter(writers.iter().filter_map(|it| it.write(&key)));
        // If the shard was on its way at first, its value before these writes is not known.
        if !is_alone && (owners[0].is_none() || may_be_hidden(stated.as_deref().unwrap_or_default(), &writes, &held)) {
            return None;
        }

        let reason = format!(
            "{operation} got a result from {server} as if `{key}` had {}, but its owner never has that during the command, and has {} afterwards{}",
            shown(stated.as_deref()),
            shown(held.last()?.as_deref()),
            position(history, done, shard).unwrap_or_default()
        );
        Some(Breach::at(*replied, reason))
    })
}

/// Whether a key may have had a value between two `writes` that one step has executed. `held` are the values between steps.
fn may_be_hidden(value: &str, writes: &[Write<'_>], held: &[Option<String>]) -> bool {
    let held = || held.iter().map(|held| held.as_deref().unwrap_or_default());
    let may_be_replaced = writes.iter().any(|write| matches!(write, Write::Put(_)));
    writes.iter().any(|write| match write {
        Write::Swap => true,
        Write::Put(put) => value.starts_with(put),
        Write::Append(_) => {
            held().any(|earlier| value.starts_with(earlier))
                && (may_be_replaced || held().any(|later| later.starts_with(value)))
        }
    })
}

/// Says why the server that has replied was in no position to, if that is known.
fn position(history: &History<'_>, done: &Completion, shard: u16) -> Option<String> {
    let server = history.server(done.replied, done.server)?;
    let group = history.state(done.replied, group_of(done.server)?)?;

    if !server.serves(shard) && done.operation.command.shards(SHARDS).len() == 1 {
        return Some(format!(
            "; {} does not serve shard {shard} after the step in which it replies",
            done.server
        ));
    }
    let (own, all) = server.last_executed().zip(group.last_executed())?;
    (own < all).then(|| format!("; {} had executed only {own} of its group's {all} entries", done.server))
}
