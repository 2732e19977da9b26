//! The extreme timings of a phase: leases last, and waits fire as early as they may, also at nodes whose other timers are quiet.
//!
//! A wait that outlasts a lease makes it overdue. If the holder is not connected, it stays paused until a later phase.

use std::time::Duration;

use framework::model::Stimulus;
use framework::testing::PendingTimer;

use super::cursor::Cursor;
use super::tuning::TUNING;
use crate::model::zone::Guard;
use crate::strategy::walk::table::Move;
use crate::strategy::walk::walker::Walker;

/// A timer of a replayed node that can be this short ends work in progress, such as a write.
const PROMPT: Duration = Duration::from_millis(1);

/// Draws the end of some work of a connected node, which must not wait for a phase in which that node's timeouts fire.
pub(super) fn complete(cursor: &mut Cursor<'_, '_>, connected: &[bool]) -> Option<Move> {
    if !cursor.is_replayed {
        return None;
    }
    let Walker { world, random, .. } = &mut *cursor.walker;
    let nodes = (0..world.len()).filter(|node| connected[*node] && world.local(*node).node.is_replayed());
    let timers = nodes.flat_map(|node| world.fireable(node).map(move |timer| (node, timer)));
    let prompt: Vec<(usize, &PendingTimer)> =
        timers.filter(|(_, timer)| !timer.is_action() && timer.length.at_least() <= PROMPT).collect();
    let &(node, timer) = random.choose(prompt.iter()).filter(|_| random.percent(TUNING.prompt_timer))?;
    let timer = timer.clone();
    Some(world.table.timer(node, timer, world.rules))
}

/// Draws a lease or a wait of a connected node that fires before the next step of a phase, if any does.
#[inline]
pub(super) fn hasten(cursor: &mut Cursor<'_, '_>, connected: &[bool]) -> Option<Move> {
    let Walker { world, random, .. } = &mut *cursor.walker;
    let zone = world.zone.as_deref()?;
    let is_idle =
        !cursor.in_flight.iter().any(|message| connected[message.from()] && connected[message.node()]);
    let mut drawn = Vec::new();
    for node in (0..world.len()).filter(|node| connected[*node]) {
        let local = world.local(node);
        for timer in world.fireable(node).filter(|timer| timer.length.timed().is_some()) {
            let guard = Guard::of(local, Some(Stimulus::Timer(timer)));
            let chances = match local.timers.timed().position(|it| it == timer) {
                _ if zone.obstacle(node, guard).is_some() => continue,
                Some(place) if zone.is_overdue(node, place) => TUNING.overdue_lease,
                _ if timer.length.is_lease() => TUNING.valid_lease,
                _ if zone.outlasts_a_lease(node, guard) => TUNING.outlasting_wait,
                _ => TUNING.sparing_wait,
            };
            drawn.extend(random.percent(chances[usize::from(is_idle)]).then(|| (node, timer.clone())));
        }
    }
    let (node, timer) = random.choose(drawn.iter())?.clone();
    Some(world.table.timer(node, timer, world.rules))
}

/// Returns the timers of a node that can fire without making a lease overdue.
pub(super) fn within_leases(cursor: &mut Cursor<'_, '_>, node: usize) -> Vec<Move> {
    let world = &mut cursor.walker.world;
    let spares = |timer: &&PendingTimer| {
        let guard = || Guard::of(world.local(node), Some(Stimulus::Timer(timer)));
        world.allows_timer(node, timer)
            && world.zone.as_deref().is_none_or(|zone| !zone.outlasts_a_lease(node, guard()))
    };
    let timers: Vec<PendingTimer> = world.fireable(node).filter(spares).cloned().collect();
    timers.into_iter().map(|timer| world.table.timer(node, timer, world.rules)).collect()
}
