//! The rules about the values of keys: they change only by commands of clients, once each, and survive a move.

use std::collections::BTreeSet;

use framework::testing::predicate::Breach;
use shardmaster::{SHARDS, shard_of};

use super::commands::{Operation, Write, shown};
use super::history::History;

/// The number of each client's last commands whose keys are compared in every step. All keys would take quadratic time.
const RECENT: usize = 10;

/// The keys that a rule is about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Writes {
    /// Those to which clients only append.
    Appends,
    /// All others.
    Puts,
}

/// Two successive values of a key.
struct Change {
    key: String,
    old: Option<String>,
    new: Option<String>,
}

impl Change {
    /// Whether some of these commands can have made it, in any order that keeps that of each client.
    fn is_explained(&self, operations: &[Operation]) -> bool {
        let writes = || operations.iter().filter_map(|it| Some((it, it.write(&self.key)?)));
        if self.old == self.new || writes().any(|(_, write)| write == Write::Swap) {
            return true;
        }
        let Some(new) = &self.new else { return false };
        let old = self.old.as_deref().unwrap_or_default();

        let mut puts = writes().filter_map(|(it, write)| match write {
            Write::Put(value) => Some((it, value)),
            _ => None,
        });
        if writes().any(|(_, write)| matches!(write, Write::Append(_))) {
            return new.starts_with(old) || puts.any(|(_, value)| new.starts_with(value));
        }

        let authors = Vec::from_iter(puts.clone().filter(|(_, value)| Some(*value) == self.old.as_deref()));
        let is_older = |put: &Operation| {
            !authors.is_empty()
                && authors.iter().all(|(it, _)| it.client == put.client && it.number > put.number)
        };
        puts.any(|(put, value)| value == new && !is_older(put))
    }

    fn writes(&self, operations: &[Operation]) -> Writes {
        let mut writes = operations.iter().filter_map(|it| it.write(&self.key));
        if writes.all(|write| matches!(write, Write::Append(_))) { Writes::Appends } else { Writes::Puts }
    }
}

fn keys(operations: &[Operation]) -> BTreeSet<String> {
    operations.iter().flat_map(|operation| operation.command.keys()).collect()
}

/// Whether any key has a value after an event. If none has, the student may not have written `Inspect::value` yet.
pub(super) fn are_reported(history: &History<'_>, event: usize) -> bool {
    let has_value =
        |key: &String| history.owners(event, shard_of(key, SHARDS)).any(|it| it.state.value(key).is_some());
    keys(&history.operations(event, RECENT).unwrap_or_default()).iter().any(has_value)
}

/// A shard arrives with the values that it has left with.
pub(super) fn arrive(history: &History<'_>, event: usize, writes: Writes) -> Option<Breach> {
    let step = history.step(event)?;
    step.gained().find_map(|shard| {
        let release = history.release(event, shard)?;
        let all = history.operations(event, usize::MAX)?;

        let in_shard = keys(&all).into_iter().filter(|key| shard_of(key, SHARDS) == shard);
        let mut changes =
            in_shard.map(|key| Change { old: release.before.value(&key), new: step.after.value(&key), key });
        let Change { key, old, new } = changes.find(|it| !it.is_explained(&all) && it.writes(&all) == writes)?;

        let reason = format!(
            "{} began to serve shard {shard} with {} for `{key}`, which had {} when group {} stopped serving it in event {}",
            step.server,
            shown(new.as_deref()),
            shown(old.as_deref()),
            release.group,
            release.event
        );
        Some(Breach::at(event, reason).or_sender(release.event))
    })
}

/// While a group serves a shard, its values only move on.
pub(super) fn stay(history: &History<'_>, event: usize, writes: Writes) -> Option<Breach> {
    let step = history.step(event).or_else(|| history.unordered_step(event))?;
    let recent = history.operations(event, RECENT)?;

    let kept = keys(&recent).into_iter().filter(|key| step.keeps(shard_of(key, SHARDS)));
    let changes = kept.map(|key| Change { old: step.before.value(&key), new: step.after.value(&key), key });
    changes.filter(|change| !change.is_explained(&recent)).find_map(|change| {
        let all = history.operations(event, usize::MAX)?;
        let reason = format!(
            "{} changed `{}` in shard {} from {} to {}, which no later command of a client writes",
            step.server,
            change.key,
            shard_of(&change.key, SHARDS),
            shown(change.old.as_deref()),
            shown(change.new.as_deref())
        );
        (!change.is_explained(&all) && change.writes(&all) == writes).then(|| Breach::at(event, reason))
    })
}

pub(super) fn append_is_applied_once(history: &History<'_>, event: usize) -> Option<Breach> {
    let step = history.step(event)?;
    history.operations(event, RECENT)?.iter().find_map(|operation| {
        let key = operation.command.keys().pop_first()?;
        let shard = Some(shard_of(&key, SHARDS)).filter(|shard| step.keeps(*shard))?;
        let Write::Append(text) = operation.write(&key)? else { return None };

        let count = |value: Option<String>| value.unwrap_or_default().matches(text).count();
        let found = count(step.after.value(&key));
        if found <= count(step.before.value(&key)).max(1)
            || found <= most_occurrences(text, &key, &history.operations(event, usize::MAX)?)?
        {
            return None;
        }

        let again = format!("{} appended `{text}` to `{key}` again, for {operation}", step.server);
        let asked = history.asked(event, operation)?;
        let mut since = history.steps(asked..=event);
        Some(match since.rfind(|it| it.before.serves(shard) && !it.after.serves(shard)) {
            Some(release) if count(release.before.value(&key)) + 1 == found => {
                let reason = format!(
                    "{again}; group {} had executed it before it gave shard {shard} away in event {}",
                    release.group, release.event
                );
                Breach::at(event, reason).or_sender(release.event)
            }
            _ => Breach::at(event, again),
        })
    })
}

/// The number of times that a text may occur in the value of a key; `None` if other values could add up to it.
fn most_occurrences(text: &str, key: &str, operations: &[Operation]) -> Option<usize> {
    let mut count = 0;
    for write in operations.iter().filter_map(|it| it.write(key)) {
        let (Write::Append(value) | Write::Put(value)) = write else { return None };
        if text.is_empty() || text.char_indices().skip(1).any(|(end, _)| value.ends_with(&text[..end])) {
            return None;
        }
        count += value.matches(text).count();
    }
    Some(count)
}
