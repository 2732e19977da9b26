//! The rules about configurations, and about the group that has a shard.

use framework::testing::predicate::Breach;
use framework::testing::{Envelope, Event};
use shardmaster::SHARDS;

use super::commands::quoted;
use super::history::{History, Received, Step};
use crate::design::group_of;
use crate::inspect::Inspect;
use crate::message::Message;

pub(super) fn configuration_never_goes_back(history: &History<'_>, event: usize) -> Option<Breach> {
    let server = history.path.event(event).node();
    let old = history.server(event - 1, server)?.configuration();
    let new = history.server(event, server)?.configuration();
    (new < old).then(|| Breach::at(event, format!("{server} went back from configuration {old} to {new}")))
}

/// One step may execute several configurations, so one counts as skipped only if the group never got it.
pub(super) fn no_configuration_is_skipped(history: &History<'_>, event: usize) -> Option<Breach> {
    let Step { server, group, before, after, .. } = history.step(event)?;
    let old = before.configuration();
    let new = Some(after.configuration()).filter(|new| *new > old + 1)?;

    let was_sent = |number: u64| {
        let has_it = |envelope: &Envelope| {
            group_of(envelope.to) == Some(group)
                && matches!(envelope.message.get(), Some(Message::Configuration(it)) if it.number == number)
        };
        // A test may have dropped the message from the network after it arrived.
        history.path.after(event).any_envelope(has_it)
            || history
                .until(event)
                .any(|at| matches!(history.path.event(at), Event::Deliver(it) if has_it(it)))
    };
    let skipped = (old + 1..new).find(|number| !was_sent(*number)).filter(|_| was_sent(new))?;
    let reason = format!(
        "{server} went from configuration {old} to {new}, although group {group} never got configuration {skipped}"
    );
    Some(Breach::at(event, reason))
}

pub(super) fn only_own_shards_are_taken(history: &History<'_>, event: usize) -> Option<Breach> {
    let step = history.step(event).filter(Step::is_single)?;
    let number = Some(step.after.configuration()).filter(|number| *number == step.before.configuration())?;

    step.gained().find_map(|shard| {
        let assignee = history.assignee(event, number, shard).filter(|group| *group != step.group)?;
        // In some designs, each shard goes through the configurations at its own pace.
        let is_expected =
            step.before.awaits(shard) || history.assignee(event, number + 1, shard) == Some(step.group);
        let reason = format!(
            "{} began to serve shard {shard} in configuration {number}, which assigns it to group {assignee}",
            step.server
        );
        (!is_expected).then(|| Breach::at(event, reason))
    })
}

pub(super) fn shard_is_in_one_place(history: &History<'_>, event: usize) -> Option<Breach> {
    let step = history.step(event)?;
    let server = step.server;
    let (shard, other) = step
        .gained()
        .find_map(|shard| Some((shard, history.owners(event, shard).find(|it| it.group != step.group)?)))?;

    // A group that has begun the same configuration, and has sent the message, should have given the shard up.
    let keeps_it = |at: usize| {
        let state = history.state(at, other.group);
        state.is_some_and(|it| it.configuration() >= step.after.configuration() && it.serves(shard))
    };
    let last = history.received(server, event).find(|it| group_of(it.from) == Some(other.group));
    let is_due = history.assignee(event, other.state.configuration(), shard) != Some(other.group);
    if let Some(Received { from, sent, .. }) = last.filter(|it| is_due && (it.sent..event).all(keeps_it)) {
        let reason = format!(
            "{from} still serves shard {shard} when it sends this step's message to {server}, which begins to serve it in event {event}"
        );
        return Some(Breach::at(sent, reason));
    }

    let reason = format!(
        "{server} began to serve shard {shard} in configuration {}, while group {} serves it in configuration {}",
        step.after.configuration(),
        other.group,
        other.state.configuration()
    );
    Some(Breach::at(event, reason))
}

/// The last copy of a shard is not dropped. A new owner may keep it out of sight for a while, so this judges only lasting obstacles.
pub(super) fn shard_is_kept(history: &History<'_>, event: usize) -> Option<Breach> {
    let step = history.step(event).filter(|_| history.is_known(event..=event))?;
    let has = |state: &dyn Inspect, shard: u16| state.serves(shard) || state.sends(shard) != Some(false);
    let is_nowhere = |shard: u16| {
        history
            .groups()
            .iter()
            .filter_map(|group| history.state(event, *group))
            .all(|state| !has(state, shard))
    };
    let shard = (1..=SHARDS).find(|shard| has(step.before, *shard) && is_nowhere(*shard))?;

    let dropped = format!("{} dropped shard {shard}, which no other group serves or sends", step.server);
    if step.before.serves(shard) {
        return Some(Breach::at(event, dropped));
    }
    if let Some(breach) = left_too_early(history, &step, shard) {
        return Some(breach);
    }

    // Of several messages, it is not known which one this step executes.
    let released = history.release(event, shard).map_or(event, |release| release.event);
    let since = Vec::from_iter(history.received(step.server, event).filter(|it| it.sent > released));
    Some(match since.first().filter(|last| since.iter().all(|it| it.message == last.message)) {
        Some(Received { from, message, sent }) => {
            let reason = format!("{dropped}; before that, {from} had sent it {}", quoted(message));
            Breach::at(event, reason).or_sender(*sent)
        }
        None => Breach::at(event, dropped),
    })
}

/// Finds the step in which either end of a move has left its configuration, before the shard was `dropped`.
fn left_too_early(history: &History<'_>, dropped: &Step<'_>, shard: u16) -> Option<Breach> {
    let number = history.release(dropped.event, shard)?.after.configuration();
    let leaves =
        |step: &Step<'_>| step.before.configuration() == number && step.after.configuration() > number;

    history.steps(history.until(dropped.event - 1)).filter(leaves).find_map(|step| {
        let duty = match (step.before.awaits(shard), step.before.sends(shard)) {
            (true, _) => "waited for",
            (_, Some(true)) => "had to send",
            _ => return None,
        };
        let reason = format!(
            "{} left configuration {number} while it still {duty} shard {shard}; the shard is dropped in event {}, before its new owner has served it",
            step.server, dropped.event
        );
        Some(Breach::at(step.event, reason).or_sender(dropped.event))
    })
}
