//! Messages that could have arrived in the other order.

use super::super::Model;
use crate::file::Happening;

/// The largest number of pairs.
const RACES_MAX: usize = 20;
/// The largest number of deliveries at one node that are compared.
const DELIVERIES_MAX: usize = 300;

/// Two deliveries at one node; the second message was already sent when the first arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Race {
    /// The node.
    pub node: usize,
    /// The step that delivers the first.
    pub first: usize,
    /// The step that delivers the second.
    pub second: usize,
    /// The step that sent the second, before the first arrived.
    pub sent: usize,
}

/// The pairs of racing deliveries at one node among some steps, the most informative first: different messages before equal ones
/// (the replies of a quorum race all the time), then the closest.
pub(super) fn races(model: &Model, steps: &[bool]) -> Vec<Race> {
    let mut races = Vec::new();
    for node in 0..model.nodes() {
        let delivers = |step: &usize| {
            steps[*step] && matches!(model.step(*step).map(|s| &s.event), Some(Happening::Deliver { .. }))
        };
        let deliveries: Vec<usize> =
            model.steps_of(node).iter().copied().filter(delivers).rev().take(DELIVERIES_MAX).collect();
        for (i, second) in deliveries.iter().enumerate() {
            let sent = in_network_since(model, *second).unwrap_or_default();
            for first in &deliveries[i + 1..] {
                if sent < *first && !cannot_swap(model, *first, *second) {
                    races.push(Race { node, first: *first, second: *second, sent });
                }
            }
        }
    }
    let kind = |step: usize| {
        let message = model.step(step).and_then(|step| step.event.message());
        message.map(|id| model.message(id).kind.as_str())
    };
    let sender =
        |step: usize| model.step(step).and_then(|step| step.event.message()).map(|id| model.ends(id).0);
    races.sort_by_cached_key(|race| {
        let alike = kind(race.first) == kind(race.second);
        (alike, sender(race.first) == sender(race.second), race.second - race.first, race.first)
    });
    races.truncate(RACES_MAX);
    races
}

/// The step since which the message of a delivery could have arrived. On duplicating links, any copy since the last loss would do.
fn in_network_since(model: &Model, step: usize) -> Option<usize> {
    let own = model.copy_delivered(step)?;
    let earlier =
        model.copies_until(own.sent).iter().rev().filter(|it| it.id == own.id && it.sent < own.sent);
    let kept = earlier.take_while(|it| it.dropped.is_none() && !model.flights.links.consume());
    Some(kept.last().unwrap_or(own).sent)
}

/// Whether two steps deliver the same message, or messages of one ordered link.
fn cannot_swap(model: &Model, a: usize, b: usize) -> bool {
    let message = |step: usize| model.step(step).and_then(|step| step.event.message());
    let link = |step| message(step).map(|id| model.ends(id));
    message(a) == message(b) || model.flights.links.keep_order() && link(a) == link(b)
}
