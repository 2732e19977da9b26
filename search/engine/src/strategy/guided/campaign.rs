//! One campaign: decides where each walk starts, how it is scheduled, and whether it ends with a healing run.

use std::sync::atomic::Ordering;

use framework::testing::{Guidance, Healing};

use super::archive::{Archive, Level};
use super::cursor::Cursor;
use super::tuning::TUNING;
use super::{healing, lookahead, phase};
use crate::strategy::walk::plan::REPLAYED_EVENTS_MAX;
use crate::strategy::walk::sampler::Care;
use crate::strategy::walk::walked::{End, Walked};
use crate::strategy::walk::walker::{Stop, Walker};

/// The number of walks in a row without a step after which a campaign gives up: the system can do nothing.
const BARREN_MAX: u32 = 1_000;

/// Runs a campaign for `steps` steps, or until it has a finding.
pub(super) fn run(walker: Walker<'_>, guidance: &Guidance, steps: u64) -> Walked {
    walker.run(&|walker| walk_all(&mut Cursor::new(walker, guidance, steps)))
}

fn walk_all(cursor: &mut Cursor<'_, '_>) -> Result<(), End> {
    let plan = cursor.walker.plan;
    let property = healing::property(cursor.guidance, &plan.rules);
    let (mut barren, mut healing_calls, mut lookahead_calls) = (0, 0, 0);
    while !cursor.is_spent() && barren < BARREN_MAX && !plan.sizes.is_empty() {
        if cursor.walker.collect_garbage() {
            cursor.archive = Archive::new();
        }
        let walker = &mut *cursor.walker;
        let before = walker.walked.states;
        walker.walked.probes += 1;
        let careful_until = if walker.sampler.is_careful() { u64::MAX } else { TUNING.careful_steps };
        let walked = match walk(cursor, careful_until) {
            // Most walks of replayed nodes end at the greatest depth, and would never be healed. A pruned state must not be.
            Err(Stop::Walk)
                if cursor.is_replayed
                    && cursor.walker.depth() >= plan.deepest
                    && plan.settings.prunes.is_empty() =>
            {
                Ok(())
            }
            walked => walked,
        };
        let walked = walked.and_then(|()| {
            cursor.walker.care = Care::Exact;
            property.map_or(Ok(()), |property| heal(cursor, property, &mut healing_calls))
        });
        if let Err(Stop::Search(end)) = walked {
            return Err(end);
        }
        cursor.walker.check_invariants()?;
        look_ahead(cursor, property, &mut lookahead_calls)?;
        let steps = cursor.walker.walked.states - before;
        plan.steps.fetch_add(steps, Ordering::Relaxed);
        barren = if steps == 0 { barren + 1 } else { 0 };
    }
    Ok(())
}

/// Looks ahead from archived dangerous states, while lookaheads are within their share of the calls.
fn look_ahead(cursor: &mut Cursor<'_, '_>, property: Option<&Healing>, spent: &mut u64) -> Result<(), End> {
    for _ in 0..TUNING.lookaheads {
        let calls = cursor.walker.walked.calls;
        if 100 * *spent > TUNING.lookahead_calls * calls || !cursor.archive.has(Level::Danger) {
            break;
        }
        let Some(saved) = cursor.archive.draw(Level::Danger, &mut cursor.walker.random) else { break };
        cursor.restore(&saved);
        let Some(suspect) = cursor.suspect() else { continue };
        if let Err(Stop::Search(end)) = lookahead::run(cursor, suspect, property) {
            return Err(end);
        }
        cursor.walker.check_invariants()?;
        *spent += cursor.walker.walked.calls - calls;
    }
    Ok(())
}

/// Heals the end of a walk, and then archived states, while healing is within its share of the calls. Those states directly follow a
/// rare change, whose messages the healing loses.
fn heal(cursor: &mut Cursor<'_, '_>, property: &Healing, healing_calls: &mut u64) -> Result<(), Stop> {
    for run in 0..TUNING.healings {
        let calls = cursor.walker.walked.calls;
        if 100 * *healing_calls > TUNING.healing_calls * calls || run > 0 && cursor.is_spent() {
            break;
        }
        let lingers = property.stability().is_some() && cursor.walker.random.percent(TUNING.linger);
        if run > 0 || lingers {
            cursor.walker.check_invariants()?;
            let random = &mut cursor.walker.random;
            // A server that is cut off right after a rare step is the likeliest to misbehave.
            let level =
                if lingers { Level::Step } else { random.pick(&[Level::Step, Level::Pair, Level::Whole]) };
            let Some(saved) = cursor.archive.draw(level, random) else { break };
            cursor.restore(&saved);
        }
        let healed = healing::check(cursor, property, lingers);
        *healing_calls += cursor.walker.walked.calls - calls;
        if matches!(healed, Err(Stop::Search(_))) {
            return healed;
        }
    }
    Ok(())
}

/// Takes one walk. Phases that begin before step `careful_until` of the campaign check everything.
fn walk(cursor: &mut Cursor<'_, '_>, careful_until: u64) -> Result<(), Stop> {
    let choose_care = |walker: &mut Walker<'_>| {
        walker.care = if walker.walked.states < careful_until { Care::Full } else { Care::Exact };
    };
    choose_care(cursor.walker);
    let walked = &cursor.walker.walked;
    if walked.states >= TUNING.stagnant_steps
        && !walked.survey.has_grown(walked.states - TUNING.stagnant_steps)
        && cursor.walker.random.percent(TUNING.stagnant_walk)
    {
        cursor.enter()?;
        return if cursor.wander(TUNING.stagnant_length, false)? { Ok(()) } else { Err(Stop::Walk) };
    }
    let random = &mut cursor.walker.random;
    let (is_large, is_after_loss) =
        (cursor.servers.len() >= TUNING.large_group, random.percent(TUNING.loss_walk));
    // Some systems get nowhere in the small scope, such as one that adds two servers to three.
    let confined = is_large && is_after_loss
        || random.percent(if is_large { TUNING.large_confined_walk } else { TUNING.confined_walk });
    let level = if is_after_loss {
        Level::Loss
    } else if confined {
        Level::Small
    } else {
        random.pick(&[Level::Step, Level::Pair, Level::Whole, Level::Whole])
    };
    let saved = if random.percent(TUNING.fresh_walk) {
        None
    } else {
        cursor.archive.draw(level, random).or_else(|| cursor.archive.draw(Level::Small, random))
    };
    let phases_max = match saved {
        None => TUNING.fresh_phases,
        Some(_) if confined => TUNING.confined_phases,
        Some(_) => TUNING.phases,
    };
    let (short, long) = if cursor.is_replayed { TUNING.replayed_length } else { (1, 1) };
    let phases = 1 + random.below(phases_max * if confined { short } else { long });
    let is_shallow = cursor.is_replayed && !random.percent(TUNING.deep_walk);
    let length = if is_shallow { REPLAYED_EVENTS_MAX as usize } else { usize::MAX };
    match saved {
        Some(saved) => cursor.restore(&saved),
        None => cursor.enter()?,
    }
    let end = length.saturating_add(cursor.walker.world.path.len());
    for _ in 0..phases {
        if cursor.walker.world.path.len() >= end {
            break;
        }
        choose_care(cursor.walker);
        if !phase::run(cursor, confined)? && needs_push(cursor) && !cursor.wander(TUNING.push_length, true)? {
            break;
        }
    }
    Ok(())
}

/// Returns whether uniform steps should follow a phase that has stalled.
///
/// Phases lose messages and let few nodes time out, so they rely on a protocol that retries. In one that does not, most walks would end
/// after a step or two, and only the archive would get deeper. An abstraction shows that the walks were fitted to the protocol.
fn needs_push(cursor: &Cursor<'_, '_>) -> bool {
    let Walked { states, probes, .. } = cursor.walker.walked;
    let is_short = !cursor.guidance.abstracts() && !cursor.is_replayed && states < TUNING.mean_walk * probes;
    // Restarts are left to the phases and to healing runs.
    is_short
        && (0..cursor.walker.world.len()).all(|node| cursor.is_up(node) || !cursor.walker.world.may_restart())
}
