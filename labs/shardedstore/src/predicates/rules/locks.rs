//! The rules of two-phase commit. They allow for aborts, for locks on single keys, and for a coordinator without locks of its own.

use framework::testing::predicate::Breach;
use shardgroup::StoreCommand;
use shardmaster::{SHARDS, shard_of};

use super::commands::{Completion, Operation, Write, quoted, shown};
use super::history::{History, Owner, Received, Step};
use super::values;
use crate::design::group_of;
use crate::inspect::Inspect;

fn holds(state: &dyn Inspect, shard: u16, transaction: &Operation) -> bool {
    state.lock_holders(shard).contains(&transaction.holder())
}

/// The transactions that hold a lock on a shard in a state.
fn holders(history: &History<'_>, event: usize, state: &dyn Inspect, shard: u16) -> Vec<Operation> {
    let all = state.lock_holders(shard).into_iter().filter_map(|holder| history.transaction(event, holder));
    all.filter(|transaction| transaction.command.shards(SHARDS).contains(&shard)).collect()
}

/// A step that begins a configuration may also finish a transaction, so only a lock that has left with the shard counts.
pub(super) fn locks_move_along(history: &History<'_>, event: usize) -> Option<Breach> {
    let step = history.step(event).filter(Step::is_single)?;
    step.gained().find_map(|shard| {
        let release = history.release(event, shard).filter(Step::is_single)?;
        let mut held = holders(history, event, release.before, shard).into_iter();
        let lost = held.find(|transaction| !holds(step.after, shard, transaction))?;

        let reason = format!(
            "{} began to serve shard {shard} without the lock that {lost} held when group {} gave the shard away in event {}",
            step.server, release.group, release.event
        );
        holds(release.after, shard, &lost).then(|| Breach::at(event, reason).or_sender(release.event))
    })
}

pub(super) fn locked_key_is_not_written(history: &History<'_>, event: usize) -> Option<Breach> {
    let step = history.step(event).filter(Step::is_single)?;
    history.operations(event, 1)?.iter().find_map(|writer| {
        let StoreCommand::Single(command) = &writer.command else { return None };
        let key = command.key();
        let shard = Some(shard_of(key, SHARDS)).filter(|shard| step.keeps(*shard))?;

        let old = step.before.value(key);
        let written = match writer.write(key)? {
            Write::Append(text) => old.clone().unwrap_or_default() + text,
            Write::Put(value) => value.to_owned(),
            Write::Swap => return None,
        };
        step.after.value(key).filter(|new| *new == written && Some(new) != old.as_ref())?;

        // Once a transaction has written a key, a lock that it still holds protects nothing.
        let is_pending = |holder: &Operation| {
            matches!(holder.write(key), Some(Write::Put(own)) if own != written && !has_had(history, event, holder, key, own))
        };
        let mut held = holders(history, event, step.before, shard).into_iter();
        let holder = held.find(|holder| holds(step.after, shard, holder) && is_pending(holder))?;
        let reason = format!("{} executed {writer} on `{key}`, although {holder} has locked that key", step.server);
        Some(Breach::at(event, reason))
    })
}

/// Whether a key may have had a value between the start of a transaction and an event.
fn has_had(history: &History<'_>, event: usize, transaction: &Operation, key: &str, value: &str) -> bool {
    let Some(asked) = history.asked(event, transaction).filter(|asked| history.is_known(*asked..=event))
    else {
        return true;
    };
    let owners = history.ownership(asked..=event, shard_of(key, SHARDS));
    owners.iter().flatten().any(|owner| owner.state.value(key).is_some_and(|held| held.starts_with(value)))
        || !values::are_reported(history, event)
}

pub(super) fn locked_key_is_not_read(history: &History<'_>, event: usize) -> Option<Breach> {
    let done = history.completion(event).filter(|it| it.asked <= it.replied)?;
    let Completion { operation, server, asked, replied, .. } = &done;

    done.stated().into_iter().find_map(|(key, stated)| {
        let shard = shard_of(&key, SHARDS);
        let owner = history.owners(*replied, shard).next().filter(|it| it.state.value(&key) == stated)?;
        // A replica that lags behind has not seen the lock, and has made another mistake.
        let replica = history.server(*replied, *server)?;
        if replica.last_executed() < history.state(*replied, group_of(*server)?)?.last_executed() {
            return None;
        }

        let is_missed = |holder: &Operation| {
            history.has_result(*asked, holder)
                && matches!(holder.write(&key), Some(Write::Put(own)) if !has_had(history, *replied, holder, &key, own))
        };
        let holder = holders(history, event, owner.state, shard).into_iter().find(is_missed)?;

        let reason = format!(
            "{server} answered {operation} with {} for `{key}`, while that key is locked by {holder}, which has committed another value",
            shown(stated.as_deref())
        );
        Some(Breach::at(*replied, reason))
    })
}

/// A coordinator may abort what a late message has locked, so this judges only lasting obstacles.
pub(super) fn finished_transaction_takes_no_lock(history: &History<'_>, event: usize) -> Option<Breach> {
    let step = history.step(event)?;
    (1..=SHARDS).filter(|shard| step.keeps(*shard)).find_map(|shard| {
        let mut held = holders(history, event, step.after, shard).into_iter();
        let holder = held.find(|holder| !holds(step.before, shard, holder))?;

        let unlocked = last_unlock(history, event, shard, &holder);
        let has_written = |unlocked: &Step<'_>| {
            holder.command.keys().iter().any(|key| unlocked.before.value(key) != unlocked.after.value(key))
        };
        let past = match unlocked {
            Some(unlocked) if history.has_result(event, &holder) || has_written(&unlocked) => {
                format!("is decided, and had released that lock in event {}", unlocked.event)
            }
            _ if history.has_result(event, &holder) => "already has its result".to_owned(),
            _ => return None,
        };
        Some(Breach::at(event, format!("{} locked shard {shard} for {holder}, which {past}", step.server)))
    })
}

/// The last step up to an event in which the owner of a shard has released a transaction's lock, or has given the shard away with it.
fn last_unlock<'a>(history: &History<'a>, event: usize, shard: u16, holder: &Operation) -> Option<Step<'a>> {
    let protects = |state: &dyn Inspect| state.serves(shard) && holds(state, shard, holder);
    history.steps(history.until(event)).rfind(|step| protects(step.before) && !protects(step.after))
}

/// From its decision on, a `MultiPut` has written each key, or still holds its lock. The decision is known once the client has a result.
pub(super) fn commit_is_atomic(history: &History<'_>, event: usize) -> Option<Breach> {
    if let Some(done) = history.completion(event).filter(|it| it.asked <= it.replied) {
        let unlocked = |event| unlocked_unwritten(history, event, &done.operation);
        return unlocked(done.replied)
            .or_else(|| decided_unlocked(history, &done))
            .or_else(|| unlocked(event));
    }

    let step = history.step(event)?;
    let mut released = Vec::new();
    for shard in (1..=SHARDS).filter(|shard| step.after.serves(*shard)) {
        let moved = (!step.before.serves(shard)).then(|| history.release(event, shard)).flatten();
        let held = holders(history, event, moved.map_or(step.before, |release| release.before), shard);
        released.extend(held.into_iter().filter(|holder| !holds(step.after, shard, holder)));
    }
    let mut committed = released.iter().filter(|holder| history.has_result(event, holder));
    committed.find_map(|holder| unlocked_unwritten(history, event, holder))
}

/// A key of a `MultiPut` that is neither written nor locked.
struct Exposed<'a> {
    key: &'a str,
    value: &'a str,
    shard: u16,
    owner: u16,
}

fn exposed<'a>(history: &History<'_>, event: usize, transaction: &'a Operation) -> Option<Exposed<'a>> {
    let StoreCommand::MultiPut { values } = &transaction.command else { return None };
    values.iter().find_map(|(key, value)| {
        let shard = shard_of(key, SHARDS);
        let Owner { group, state } = history.owners(event, shard).next()?;
        if holds(state, shard, transaction) || has_had(history, event, transaction, key, value) {
            return None;
        }

        // A command that needs no second group may have replaced the value within one step.
        let others = history.operations_between(history.asked(event, transaction)?, event)?;
        let is_local = |it: &Operation| it.command.shards(SHARDS).iter().all(|shard| state.serves(*shard));
        let replaces = |it: &Operation| {
            (it.client != transaction.client || it.number > transaction.number)
                && matches!(it.write(key), Some(Write::Put(_) | Write::Swap))
        };
        let may_be_hidden = others.iter().any(|other| replaces(other) && is_local(other));
        (!may_be_hidden).then_some(Exposed { key, value, shard, owner: group })
    })
}

fn unlocked_unwritten(history: &History<'_>, event: usize, transaction: &Operation) -> Option<Breach> {
    let Exposed { key, value, shard, .. } = exposed(history, event, transaction)?;
    let step = last_unlock(history, event, shard, transaction)?;

    let deed = if step.after.serves(shard) {
        format!("took the lock on shard {shard} from {transaction} without writing `{value}` to `{key}`")
    } else {
        format!(
            "gave shard {shard} away, which arrives without the lock of {transaction}, and without `{value}` for `{key}`"
        )
    };
    Some(Breach::at(step.event, format!("{} {deed}, although that transaction commits", step.server)))
}

fn decided_unlocked(history: &History<'_>, done: &Completion) -> Option<Breach> {
    let Completion { operation, server, asked, replied, .. } = done;
    let Exposed { key, shard, owner, .. } = exposed(history, *replied, operation)?;

    // Without any lock in sight, the solution does not report its locks.
    let shards = operation.command.shards(SHARDS);
    history
        .steps(*asked..=*replied)
        .find(|step| shards.iter().any(|it| holds(step.after, *it, operation)))?;

    let reason = format!(
        "{server} reported {operation} as committed, although group {owner} has executed no entry that locks shard {shard} for it or writes `{key}`"
    );
    let client = format!("{:?}", operation.client);
    let is_vote = |it: &Received<'_>| {
        it.sent > *asked && group_of(it.from) == Some(owner) && format!("{:?}", it.message).contains(&client)
    };
    Some(match history.received(*server, *replied).find(is_vote) {
        Some(Received { from, message, sent }) => {
            let reason =
                format!("{reason}; before that, {from} had sent it {} in event {sent}", quoted(message));
            Breach::at(*replied, reason).or_sender(sent)
        }
        None => Breach::at(*replied, reason),
    })
}
