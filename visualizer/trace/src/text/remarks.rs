//! The sentences below the picture of an explanation. Each states a fact of the trace.

use super::effects::{CHANGES_MAX, change_text, sent};
use super::explanation::MESSAGE_MAX;
use super::{one_line, verdict};
use crate::file::{Happening, VerdictKind, WrongStep};
use crate::model::crash::Loss;
use crate::model::culprit::Stall;
use crate::model::diff::Part;
use crate::model::field::{Field, Found};
use crate::model::sentence::interruption;
use crate::model::{Model, label, pending};

/// The largest number of fields that are named for one crash, and the width of each of their values.
const FIELDS_MAX: usize = 6;
const VALUE_WIDTH: usize = 24;
/// The largest number of nodes that are shown whole at the end of a liveness failure.
const WHOLE_NODES_MAX: usize = 4;
/// The largest number of breaches that are shown beside the cause.
const BREACHES_MAX: usize = 2;

/// The failure that followed a wrong step, and the other event in which its bug may be.
pub(super) fn consequence(model: &Model, wrong: &WrongStep) -> Vec<String> {
    let file = model.file();
    let (name, reason) = (&file.verdict.name, one_line(&file.verdict.reason));
    let end = model.number(model.len());
    let result = match model
        .failing_step()
        .map(|step| model.number(step))
        .filter(|_| file.verdict.kind == VerdictKind::Violated)
    {
        Some(last) if last == wrong.event => format!("event {last} violates `{name}`"),
        Some(last) if last > wrong.event && reason.is_empty() => {
            format!("then event {last} violates `{name}`")
        }
        // A run checks its invariants only now and then, and the reason is that of the check.
        Some(last) if last > wrong.event && last < end && file.is_of_run() => {
            format!("then event {last} violates `{name}`; at the end, {reason}")
        }
        Some(last) if last > wrong.event => format!("then event {last} violates `{name}`: {reason}"),
        _ => format!("the result: {}", verdict(file)),
    };
    let sender = wrong.sender.map(|sender| {
        let role = match model.event(sender) {
            _ if model.has_sent(sender, wrong.event) => {
                format!(", which sent the message of event {},", wrong.event)
            }
            Some(event) => format!(", at {},", file.node_of(event)),
            None => String::new(),
        };
        format!("the bug may also be in event {sender}{role} or before it")
    });
    let earlier =
        wrong.is_harm.then(|| format!("the harm shows in event {}; its cause may be earlier", wrong.event));
    [result].into_iter().chain(sender.or(earlier)).collect()
}

/// For a step after which a restart would lose something: whether the handler is to blame, or may have saved it.
pub(super) fn saved(model: &Model, wrong: &WrongStep) -> Option<String> {
    let (event, durability) = (wrong.event, wrong.durability());
    let step = model.step_called(event);
    let node = model.acting(step).filter(|_| durability.persist && durability.recover && step > 0)?;
    if model.number(step) != event || model.is_restart(event) || !model.state(node, step).up {
        return None;
    }

    Some(if model.state(node, step).durable == model.state(node, step - 1).durable {
        format!("event {event} persists nothing new")
    } else {
        format!("event {event} does persist: check what it saves, and what `recover` restores")
    })
}

/// The changes that an event makes to a replicated application. The event itself is often only an acknowledgment.
pub(super) fn executed(model: &Model, event: usize) -> Option<String> {
    let changes = model.application_changes(model.step_called(event));
    let text = |change| change_text(model.pool(), change, 2 * VALUE_WIDTH);
    let mut texts = Vec::from_iter(changes.iter().take(CHANGES_MAX).map(text));

    while texts.len() > 1 && texts.concat().len() > MESSAGE_MAX + 2 * VALUE_WIDTH {
        texts.pop();
    }

    let more = changes.len() - texts.len();
    texts.extend((more > 0).then(|| format!("and {more} more")));
    (!texts.is_empty()).then(|| format!("event {event} changes the replicated store: {}", texts.join(", ")))
}

/// The blamed fields at the end of a liveness failure. Without any it is the whole nodes, since the table has only fields that change, and
/// the one that matters may never do so.
pub(super) fn at_the_end(model: &Model) -> Vec<String> {
    let file = model.file();
    let blamed = file.verdict.blame.iter().filter_map(|it| Some((file.node(&it.node)?, it.field.as_str())));
    let mut fields = Vec::from_iter(blamed.take(FIELDS_MAX));
    if fields.is_empty() && file.pictures().is_none() && model.nodes() <= WHOLE_NODES_MAX {
        fields.extend((0..model.nodes()).filter(|node| !model.is_client(*node)).map(|node| (node, "")));
    }

    let sentence = |(node, path): (usize, &str)| {
        let field = Field { node, path: path.to_owned() };
        let Found::Value(value) = model.found(&field, model.len()) else { return None };
        let value = label::abridged(model.pool(), value, 2 * MESSAGE_MAX);
        let dot = if path.is_empty() { "" } else { "." };
        model
            .state(node, model.len())
            .up
            .then(|| format!("at the end, {}{dot}{path} is {value}", model.address(node)))
    };
    fields.into_iter().filter_map(sentence).collect()
}

/// The timers that can still fire in a deadlock. The trace has no step for them, so a retry that is ignored would go unseen.
pub(super) fn futile_timers(model: &Model) -> Vec<String> {
    if model.file().verdict.kind != VerdictKind::Stuck {
        return Vec::new();
    }

    let mut sentences = Vec::new();
    for node in 0..model.nodes() {
        for pending::PendingTimer { timer, blocked, .. } in pending::timers(model, node, model.len()) {
            // An optional action may have an effect, and so may a wait, which need never fire.
            let is_ordinary =
                !timer.is_action() && !timer.is_choice() && !timer.is_invocation() && timer.timed().is_none();
            if is_ordinary && blocked.is_none() {
                sentences.push(format!(
                    "{}'s timer {} keeps firing, but neither it nor any message that it sends changes a node",
                    model.address(node),
                    timer.kind
                ));
            }
        }
    }
    sentences.dedup();
    sentences
}

/// Says that a trace ends before its run, and when the run has settled.
pub(super) fn cut_off(model: &Model) -> Option<String> {
    let file = model.is_cut().then(|| model.file())?;
    let cut = format!("the run was longer, but the trace has only the first {} events", file.event_count());
    if let Some(ending) = file.ending().filter(|ending| ending.event < file.search.found_len) {
        return Some(format!(
            "{cut}; \"the end\" is event {}, where the wait reaches its limit",
            ending.event
        ));
    }
    Some(match file.ending().and_then(|ending| ending.settled) {
        Some(0) => format!("{cut}; nothing in the table ever changes"),
        Some(event) => format!("{cut}; nothing in the table changes after event {event}"),
        None => cut,
    })
}

/// The breaches that are not the cause of the failure.
pub(super) fn other_breaches(model: &Model) -> Vec<String> {
    let breaches = model.file().other_breaches();
    let sentence =
        |breach: &WrongStep| format!("also, in event {}: {}", breach.event, one_line(&breach.reason));
    let mut sentences: Vec<String> = breaches.iter().take(BREACHES_MAX).map(sentence).collect();
    let more = breaches.len().saturating_sub(BREACHES_MAX);
    sentences.extend((more > 0).then(|| format!("and {more} more")));
    sentences
}

pub(super) fn stalled(model: &Model, stall: &Stall) -> String {
    let (file, message) = (model.file(), model.message(stall.message));
    let (text, from, to) =
        (label::abridged(model.pool(), message.value, MESSAGE_MAX), &message.from, &message.to);
    let sent = stall.sent.map_or("earlier".to_owned(), |event| format!("in event {event}"));
    let is_dropped = model.lost(model.len()).contains(&stall.message);
    // A search also leaves out a message that arrives without any effect.
    let may_be_ignored = !is_dropped && !file.is_of_run();
    let is_down = file.node(to).is_some_and(|node| !model.state(node, model.len()).up);
    let text = if is_down { format!("{text}; {to} is down at the end") } else { text };
    if let Some(client) = stall.waiting {
        let client = model.address(client);
        let fate = if may_be_ignored { "is lost or has no effect" } else { "does not arrive in this trace" };
        return match stall.ignored {
            Some(event) => format!(
                "waiting: {client} gets no answer. In event {event}, {to} sends nothing new after it receives this from {from}: {text}"
            ),
            None => format!(
                "waiting: {client} gets no answer. The last message for its command, sent by {from} to {to} {sent}, {fate}: {text}"
            ),
        };
    }
    match stall.ignored {
        Some(event) => format!(
            "unanswered: in event {event}, {to} sends nothing when it gets what {from} sent {sent}: {text}"
        ),
        // The path to a missed goal may end before the sender could repeat it.
        None if is_dropped
            && matches!(
                file.verdict.kind,
                VerdictKind::GoalFound | VerdictKind::GoalNotFound | VerdictKind::GoalLost
            ) =>
        {
            format!("lost: what {from} sent {to} {sent} was dropped: {text}")
        }
        None if may_be_ignored => {
            format!(
                "lost or ignored: what {from} sent {to} {sent} has no effect, and is not sent there again in this trace: {text}"
            )
        }
        None => format!(
            "lost: what {from} sent {to} {sent} never arrives, and is not sent there again in this trace: {text}"
        ),
    }
}

/// `None` for a node that stays down, unless it had sent something that it did not get to persist.
pub(super) fn crashed(model: &Model, loss: &Loss) -> Option<String> {
    let step = model.step(loss.crash)?;
    let (node, number) = (model.file().node_of(&step.event), model.number(loss.crash));
    let early = match &step.event {
        Happening::Crash { during: Some(interrupted), .. } => {
            sent(model.file(), step).map(|sends| sends + &interruption(interrupted.before))
        }
        _ => None,
    };
    let crash = match &early {
        Some(deeds) => format!("crash: in event {number}, {node} {deeds}"),
        None => format!("crash: {node} crashes in event {number}"),
    };
    let Some(restart) = loss.restart.map(|step| model.number(step)) else { return early.map(|_| crash) };
    let change = |(first, more): &(Part, usize)| match (change_text(model.pool(), first, VALUE_WIDTH), more) {
        (text, 0) => text,
        (text, more) => format!("{text} (and {more} more there)"),
    };
    let mut changes: Vec<String> = loss.fields.iter().take(FIELDS_MAX).map(change).collect();
    let more = loss.fields.len().saturating_sub(FIELDS_MAX);
    changes.extend((more > 0).then(|| format!("and {more} other fields")));
    let fields = match &changes[..] {
        [] => format!("it has the same fields as before event {number}"),
        changes => {
            format!("these fields differ (only volatile state may be lost): {}", changes.join(", "))
        }
    };
    let timers = loss.timers.iter().map(|kind| format!("; its timer {kind} is gone"));
    Some(format!("{crash}; after its restart in event {restart}, {fields}{}", timers.collect::<String>()))
}

/// The last crash of the node of an event, if the trace does not have its effects.
pub(super) fn crashed_earlier(model: &Model, event: usize) -> Option<String> {
    let node = model.file().node_of(model.event(event)?);
    let is_crash = |it: &Happening| matches!(it, Happening::Crash { .. }) && model.file().node_of(it) == node;
    let crash = (1..=event).rfind(|number| model.event(*number).is_some_and(is_crash))?;
    let advice = format!("the trace lacks its effects, and `replay --step {crash}` computes them");
    (crash <= model.history().len()).then(|| format!("crash: {node} crashes in event {crash}; {advice}"))
}
