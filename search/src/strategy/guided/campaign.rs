//! One campaign: decides where each walk starts, how it is scheduled, and whether it ends with a healing run.

use std::sync::atomic::Ordering;

use framework::testing::{Guidance, Healing};

use super::archive::{Archive, Level};
use super::cursor::{CONFINED_SERVERS, Cursor};
use super::{healing, lookahead, phase};
use crate::strategy::walk::plan::REPLAYED_EVENTS_MAX;
use crate::strategy::walk::sampler::Care;
use crate::strategy::walk::walked::{End, Walked};
use crate::strategy::walk::walker::{Stop, Walker};

/// The number of walks in a row without a step after which a campaign gives up: the system can do nothing.
const BARREN_MAX: u32 = 1_000;

/// The share of events that goes to healing runs.
const HEALING_PERCENT: u64 = 25;

/// The share of events that goes to lookaheads.
const LOOKAHEAD_PERCENT: u64 = 25;

/// The most lookaheads after one walk.
const LOOKAHEADS_MAX: u32 = 4;

/// The share of healing runs that go on to check stability, which takes several times as many events as progress.
const LINGER_PERCENT: usize = 30;

/// The most healing runs after one walk.
const HEALINGS_MAX: u32 = 4;

/// The share of walks that begin at the start, and not in the archive.
const FRESH_PERCENT: usize = 3;

/// The share of walks that begin where a node has [lost](Level::Loss) something.
const LOSS_PERCENT: usize = 15;

/// The share of uniform walks.
const UNIFORM_PERCENT: usize = 4;

/// The factors by which confined and other walks are longer if nodes are replayed, to make up for the replay with which each begins.
const REPLAYED_LENGTH: (usize, usize) = (4, 16);

/// The share of walks of replayed nodes that go beyond their default depth, if the search allows that.
const DEEP_PERCENT: usize = 3;

/// The steps without a new abstract state after which the archive has little more to offer.
const STAGNANT_STEPS: u64 = 400;

/// The share of walks that are then short, uniform and from the start: they try the orders that phases avoid.
const STAGNANT_PERCENT: usize = 50;

/// The number of first steps of a campaign that check everything.
const CAREFUL_STEPS: u64 = 200;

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
        let careful_until = if walker.sampler.is_careful() { u64::MAX } else { CAREFUL_STEPS };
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
            cursor.walker.care = plan.care;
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
    for _ in 0..LOOKAHEADS_MAX {
        let calls = cursor.walker.walked.calls;
        if 100 * *spent > LOOKAHEAD_PERCENT * calls || !cursor.archive.has(Level::Danger) {
            break;
        }
        let Some(saved) = cursor.archive.draw(Level::Danger, &mut cursor.walker.random) else { break };
        cursor.restore(&saved);
        if let Err(Stop::Search(end)) = lookahead::run(cursor, property) {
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
    for run in 0..HEALINGS_MAX {
        let calls = cursor.walker.walked.calls;
        if 100 * *healing_calls > HEALING_PERCENT * calls || run > 0 && cursor.is_spent() {
            break;
        }
        let lingers = property.stability().is_some() && cursor.walker.random.percent(LINGER_PERCENT);
        if run > 0 || lingers {
            cursor.walker.check_invariants()?;
            let random = &mut cursor.walker.random;
            // A server that is cut off right after a rare kind of message is the likeliest to misbehave.
            let levels = if lingers {
                [Level::Kind, Level::Kind, Level::Step]
            } else {
                [Level::Step, Level::Pair, Level::Whole]
            };
            let level = random.pick(&levels);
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
        walker.care = if walker.walked.states < careful_until { Care::Full } else { walker.plan.care };
    };
    choose_care(cursor.walker);
    let walked = &cursor.walker.walked;
    if walked.states >= STAGNANT_STEPS
        && !walked.survey.has_grown(walked.states - STAGNANT_STEPS)
        && cursor.walker.random.percent(STAGNANT_PERCENT)
    {
        cursor.enter()?;
        return cursor.wander(20);
    }
    let random = &mut cursor.walker.random;
    let (is_large, is_after_loss) = (cursor.servers.len() >= CONFINED_SERVERS, random.percent(LOSS_PERCENT));
    // Some systems get nowhere in the small scope, such as one that adds two servers to three.
    let confined = is_large && is_after_loss || random.percent(if is_large { 50 } else { 25 });
    let level = if is_after_loss {
        Level::Loss
    } else if confined {
        Level::Small
    } else {
        random.pick(&[Level::Step, Level::Pair, Level::Whole, Level::Whole])
    };
    let saved = if random.percent(FRESH_PERCENT) {
        None
    } else {
        cursor.archive.draw(level, random).or_else(|| cursor.archive.draw(Level::Small, random))
    };
    let phases_max = match saved {
        None => 10,
        Some(_) if confined => 3,
        Some(_) => 4,
    };
    let (short, long) = if cursor.is_replayed { REPLAYED_LENGTH } else { (1, 1) };
    let phases = 1 + random.below(phases_max * if confined { short } else { long });
    let is_shallow = cursor.is_replayed && !random.percent(DEEP_PERCENT);
    let length = if is_shallow { REPLAYED_EVENTS_MAX as usize } else { usize::MAX };
    match saved {
        Some(saved) => cursor.restore(&saved),
        None => cursor.enter()?,
    }
    if cursor.walker.random.percent(UNIFORM_PERCENT) {
        return cursor.wander(length.min(phases * 10));
    }
    let end = length.saturating_add(cursor.walker.world.path.len());
    for _ in 0..phases {
        if cursor.walker.world.path.len() >= end {
            break;
        }
        choose_care(cursor.walker);
        phase::run(cursor, confined)?;
    }
    Ok(())
}
