//! The effects of one event: changed fields, messages, timers and prints.

use super::wrap::length;
use super::{INDENT, Layout, UNCUT, fit};
use crate::file::{Message, NodeState, Step, Timer, TraceFile};
use crate::model::diff::{Part, smallest, timers};
use crate::model::{Model, label};
use crate::values::{Entry, ValueId, Values};

/// The largest number of changed fields shown for one event.
pub(super) const CHANGES_MAX: usize = 3;

/// The same where lines are not cut.
const CHANGES_UNCUT: usize = 12;

/// The largest number of log lines below the level of a warning that are shown for one event.
const LOGGED_MAX: usize = 3;

/// The largest number of receivers named for one message.
const RECEIVERS_MAX: usize = 5;

/// The largest number of printed lines shown for one event.
const PRINTS_MAX: usize = 12;

/// The changes that a step makes to a replicated application, or `all` if it leaves the application unchanged.
pub(super) fn own_changes(model: &Model, step: usize, all: Vec<(bool, Part)>) -> Vec<(bool, Part)> {
    let own = model.application_changes(step);
    if own.is_empty() { all } else { own.into_iter().map(|change| (false, change)).collect() }
}

/// The changed fields, each with whether it is blamed, the blamed ones first; and the names of those that were also persisted.
pub(super) fn changed(
    trace: &TraceFile,
    node: &str,
    before: &NodeState,
    after: &NodeState,
) -> (Vec<(bool, Part)>, Vec<String>) {
    let changes = |before, after| smallest(&trace.pool, before, after, usize::MAX).into_iter();
    let is_blamed = |change: &Part| {
        let mut blame = trace.verdict.blame.iter();
        // The path of a new item may lack its index.
        let is_item = |field: &str| change.before.is_none() && field.split('[').next() == Some(change.path());
        blame.any(|b| {
            b.node == node
                && !b.field.is_empty()
                && (change.path().starts_with(&b.field) || is_item(&b.field))
        })
    };
    let mut changed: Vec<(bool, Part)> =
        changes(Some(before.fields), Some(after.fields)).map(|change| (is_blamed(&change), change)).collect();
    changed.sort_by_key(|(blamed, _)| !blamed);
    // Most nodes persist fields as they are: then the names are enough.
    let (mut persisted, mut others) = (Vec::new(), Vec::new());
    for change in changes(before.durable, after.durable) {
        let same = changed.iter().filter(|(_, field)| {
            let values = (field.before, field.after) == (change.before, change.after);
            values && !change.key.is_empty() && field.key.ends_with(&change.key)
        });
        // The nearest namesake: `term` is not `log.entries[0].term`. An item of a list is never meant.
        let same = same.filter(|(_, field)| !field.key[..field.key.len() - change.key.len()].contains('['));
        if let Some((_, field)) = same.min_by_key(|(_, field)| field.key.len()) {
            persisted.push(field.path().to_owned());
            continue;
        }
        others.push(change.path().to_owned());
        changed.push((false, Part { key: format!("durable{}", change.key), ..change }));
    }
    // The list must not look complete without the other changes, which a long line of changes leaves out.
    if !persisted.is_empty() {
        persisted.extend(others.iter().take(CHANGES_MAX).cloned());
        persisted.extend((others.len() > CHANGES_MAX).then(|| "…".to_owned()));
    }
    persisted.dedup();
    (changed, persisted)
}

pub(super) fn change_texts(pool: &Values, changes: &[(bool, Part)], layout: &Layout) -> Vec<String> {
    let width = |is_blamed: bool| layout.value_width(is_blamed || changes.len() == 1);
    // Changes of the durable state come last, and mostly repeat those of the fields.
    let of_fields = changes.iter().filter(|(_, change)| !change.key.starts_with("durable")).count();
    let most = if layout.width == UNCUT { of_fields.clamp(CHANGES_MAX, CHANGES_UNCUT) } else { CHANGES_MAX };
    let shown = changes.iter().take(most);
    let mut texts: Vec<String> =
        shown.map(|(is_blamed, change)| change_text(pool, change, width(*is_blamed))).collect();
    let more = changes.len().saturating_sub(most);
    if more > 0 {
        texts.push(format!("… and {more} more"));
    }
    texts
}

pub(super) fn change_text(pool: &Values, change: &Part, width: usize) -> String {
    let text = |id: ValueId| label::abridged(pool, id, width);
    let path = if change.key.is_empty() { String::new() } else { format!("{}: ", change.path()) };
    match (change.before, change.after) {
        (Some(before), Some(after)) => {
            let [before, after] = label::contrasted(pool, [before, after], width);
            format!("{path}{before} → {after}")
        }
        (None, Some(after)) => format!("{path}+ {}", text(after)),
        (Some(before), None) => format!("{path}- {}", text(before)),
        (None, None) => path,
    }
}

/// The names of nodes. Three or more whose numbers follow each other are one range: `server2–4`.
pub(crate) fn ranges(names: &[&str]) -> Vec<String> {
    let number = |name: &str| {
        let label = name.trim_end_matches(|c: char| c.is_ascii_digit());
        Some((label.to_owned(), name[label.len()..].parse::<u32>().ok()?))
    };
    let is_next = |pair: &&[&str]| match (number(pair[0]), number(pair[1])) {
        (Some((label, before)), Some((other, next))) => label == other && before.checked_add(1) == Some(next),
        _ => false,
    };
    let (mut ranges, mut rest) = (Vec::new(), names);
    while let Some(first) = rest.first() {
        let last = rest.windows(2).take_while(is_next).count();
        match number(rest[last]) {
            Some((_, number)) if last >= 2 => {
                ranges.push(format!("{first}–{number}"));
                rest = &rest[last + 1..];
            }
            _ => {
                ranges.push((*first).to_owned());
                rest = &rest[1..];
            }
        }
    }
    ranges
}

/// The kind of a message. By itself, a variant without fields could be a mere value. But `Peer { body: Ack }` is an `Ack` if `Peer`
/// wraps other messages of the trace.
pub(super) fn kind_of<'t>(trace: &'t TraceFile, message: &'t Message) -> &'t str {
    let record = |value: ValueId| match trace.pool.entry(value) {
        Some(Entry::Record(name, fields)) => Some((name.as_str(), fields)),
        _ => None,
    };
    let Some((outer, fields)) = record(message.value).filter(|(name, _)| *name == message.kind) else {
        return &message.kind;
    };

    let inner = fields.iter().filter_map(|(_, field)| record(*field)).filter(|(_, fields)| fields.is_empty());
    let wraps =
        |other: &Message| other.kind != outer && record(other.value).is_some_and(|(name, _)| name == outer);
    match Vec::from_iter(inner)[..] {
        [(name, _)] if trace.messages.iter().any(wraps) => name,
        _ => outer,
    }
}

/// `sends AcceptAck → proposer1`; messages of the same kind are combined.
pub(super) fn sent(trace: &TraceFile, step: &Step) -> Option<String> {
    let mut folded: Vec<(&str, Vec<&str>)> = Vec::new();
    for id in &step.sent {
        let message = &trace.messages[*id as usize];
        let own = kind_of(trace, message);
        match folded.iter_mut().find(|(kind, _)| *kind == own) {
            Some((_, receivers)) => receivers.push(&message.to),
            None => folded.push((own, vec![&message.to])),
        }
    }
    if folded.is_empty() {
        return None;
    }
    let texts: Vec<String> = folded
        .into_iter()
        .map(|(kind, receivers)| {
            let mut receivers = ranges(&receivers);
            let more = receivers.len().saturating_sub(RECEIVERS_MAX);
            receivers.truncate(RECEIVERS_MAX);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            format!("{kind} → {}{more}", receivers.join(", "))
        })
        .collect();
    Some(format!("sends {}", texts.join(", ")))
}

/// `sets Retry`: the timers that became pending in this step, and those that it cancelled.
pub(super) fn timers_set(
    before: &NodeState,
    step: &Step,
    after: &NodeState,
    has_spans: bool,
) -> Option<String> {
    if after.timers.last().is_some_and(Timer::is_choice) {
        return Some("reaches a choice".to_owned());
    }
    let fired = step.event.timer().and_then(|fired| before.timers.iter().position(|timer| timer == fired));
    let left = before.timers.iter().enumerate().filter(|(place, _)| Some(*place) != fired);
    let (mut new, mut gone) = timers(left.map(|(_, timer)| timer), &after.timers);
    new.retain(|timer| !has_spans || timer.timed().is_none());
    // The timer whose handler made a choice leaves the queue only with that choice.
    if !after.up || step.event.timer().is_some_and(Timer::is_choice) {
        gone.clear();
    }
    let texts = [("sets", new), ("cancels", gone)].into_iter().filter_map(|(verb, timers)| {
        let mut kinds: Vec<&str> =
            timers.into_iter().filter(|timer| !timer.is_action()).map(|timer| timer.kind.as_str()).collect();
        kinds.dedup();
        (!kinds.is_empty()).then(|| format!("{verb} timer {}", kinds.join(", ")))
    });
    texts.reduce(|set, cancelled| format!("{set}; {cancelled}"))
}

/// The lines that a handler printed, to stand below its event.
pub(super) fn prints(step: &Step) -> Vec<String> {
    let mut logged = 0;
    let is_shown = |line: &&String| {
        let is_chatter = ["TRACE ", "DEBUG ", "INFO "].iter().any(|level| line.starts_with(level));
        logged += usize::from(is_chatter);
        !is_chatter || logged <= LOGGED_MAX
    };
    let shown: Vec<&String> = step.log.iter().filter(is_shown).take(PRINTS_MAX).collect();
    let more = step.log.len() - shown.len();
    let more = (more > 0).then(|| format!("… and {more} more in the viewer"));
    shown.into_iter().chain(&more).map(|line| format!("{INDENT}| {line}")).collect()
}

/// As many of the texts as fit into a width. Only the first is ever cut.
pub(super) fn first_of(texts: &[String], width: usize) -> String {
    let cut = |count: usize| if count < texts.len() { ", …" } else { "" };
    let some = |count: usize| format!("{}{}", texts[..count].join(", "), cut(count));
    let fitting = (1..=texts.len()).rev().map(some).find(|text| length(text) <= width);
    fitting.unwrap_or_else(|| fit(&texts.join(", "), width))
}
