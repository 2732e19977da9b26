//! Reads from the tables of a finished breadth-first search what a query needs beyond its results.

use framework::model::CrashPoints;
use framework::testing::Predicate;

use super::{Remarks, Searched, is_too_large};
use crate::config::Config;
use crate::counterexample::minimize::Target;
use crate::model::state::State;
use crate::results::{Results, Verdict};
use crate::settings::Settings;
use crate::storage::space::pile::Pile;
use crate::storage::visited::SHARDS;
use crate::strategy::bfs::Bfs;
use crate::strategy::engine::Engine;
use crate::strategy::engine::actions::ActionUse;
use crate::strategy::properties::{Changed, Finding, Properties};

/// The number of states from which freeing them takes longer than waking a thread.
const LARGE: u64 = 100_000;

/// Returns the report of a search, with the remarks that do not depend on how it was planned. Symmetry that `is_unasked` promises no
/// least depths of goals.
pub(super) fn report(bfs: Bfs<'_>, mut results: Results, starts: &[State], is_unasked: bool) -> Searched {
    let has_added_symmetry = is_unasked && bfs.engine.space.symmetry.is_some();
    refuse_if_lost(&bfs.engine, &mut results);
    let goal_depths = if results.verdict == Verdict::Exhausted {
        goal_depths(&bfs, starts, !has_added_symmetry)
    } else {
        Vec::new()
    };
    let work = bfs.work();

    let Engine { settings, space, pool, pruned, undecodable, .. } = bfs.engine;
    let actions = ActionUse::of_tables(&starts[0], &space);
    let excludes = pruned[..settings.assumptions.len()].iter().any(|states| *states > 0);
    let may_miss_deadlock = settings.stuck.is_some()
        && (excludes
            || !space.links.consume() && space.messages.len() > 0
            || space.capacity.is_some()
            || space.has_unseen_drops()
            || space.reorders_timers
            || settings.crash_points != CrashPoints::All && settings.faults.can_crash(&starts[0])
            || actions.iter().any(|it| it.action.is_optional()));

    let remarks = Remarks {
        undecodable,
        actions,
        may_miss_deadlock,
        pile: is_too_large(&results).then(|| Pile::of_outboxes(&space).describe(&space)).flatten(),
        crowding: space.crowding(results.verdict == Verdict::Exhausted),
        has_trusted_prunes: bfs.has_trusted_prunes,
        has_added_symmetry,
        goal_depths,
        work,
        ..Remarks::default()
    };

    pool.map(results.stats.states < LARGE, bfs.storage.shards, drop);
    space.free(&pool);
    Searched { remarks, ..Searched::of(results) }
}

/// Replaces a failure that only a full link's loss has made visible. A trace keeps lost messages in the network, so it cannot show that.
fn refuse_if_lost(engine: &Engine<'_>, results: &mut Results) {
    let Some(trace) = results.trace.as_ref().filter(|_| engine.space.loses_overflow()) else { return };
    let (Verdict::Violated { invariant: name, .. } | Verdict::PredicatePanicked { predicate: name, .. }) =
        &results.verdict
    else {
        return;
    };

    if !Target::of(&results.verdict, engine.settings).is_reached_by(&trace.start, &trace.events) {
        let reason = format!(
            "`{name}` fails once a full link has lost a message, which it, a prune or an assumption sees in the network; check it without `capacity`"
        );
        results.verdict = Verdict::Refused { reason };
        results.trace = None;
    }
}

/// Returns for each [sought](Config::sought) goal the least depth of a visited state that satisfies it, which spares a second search.
///
/// It looks for none where that search would do more: keep its own files, or ask whether a goal needs a crash, skips a node, or holds
/// on new objects. Unless it `tries_images`, a symmetric search may have passed over a state of less depth.
fn goal_depths(bfs: &Bfs<'_>, starts: &[State], tries_images: bool) -> Vec<Option<u32>> {
    let Engine { settings, space, .. } = &bfs.engine;
    let is_simple = bfs.storage.is_in_memory()
        && space.faults.is_none()
        && settings.faults.skippable(starts).is_empty()
        && !starts[0].has_views()
        && !settings.supervision.thorough
        && settings.supervision.fatal.is_empty();
    settings.sought.iter().filter(|_| is_simple).map(|goal| goal_depth(bfs, goal, tries_images)).collect()
}

/// Returns `None` if no state satisfies the goal, or if it panics or tells servers apart on the way. Its own search then explains that.
fn goal_depth(bfs: &Bfs<'_>, goal: &Predicate, tries_images: bool) -> Option<u32> {
    let Engine { settings, space, starts, pool, .. } = &bfs.engine;
    let only_goal = Settings { supervision: settings.supervision, ..Settings::default() }.goal(goal.clone());
    let config = Config::new(&only_goal, &[], &[]);
    let properties = Properties::new(&config, space, &starts[0]);

    for (depth, states) in (0..).zip(&bfs.levels).filter(|(_, states)| **states > 0) {
        settings.supervision.still_works();
        let findings = pool.map(*states < 1_000, 0..SHARDS, |shard| {
            let records = bfs.storage.records_at(shard, depth);
            if records.is_empty() {
                return None;
            }

            properties.with_evaluator(|evaluator| {
                let mut worst = None;
                for record in records {
                    let ids = bfs.storage.shards[shard].components(record);
                    let finding = evaluator.check_goals(&properties, space, ids);
                    let difference =
                        space.symmetry.as_deref().filter(|_| tries_images).and_then(|symmetry| {
                            evaluator.difference(
                                &properties,
                                (space, symmetry),
                                ids,
                                Changed::Everything,
                                finding.as_ref(),
                            )
                        });

                    match finding {
                        _ if difference.is_some() => return Some(false),
                        Some(Finding::Panics(..)) => return Some(false),
                        Some(_) => worst = Some(true),
                        None => {}
                    }
                }
                worst
            })
        });

        if let Some(is_reached) = findings.into_iter().flatten().min() {
            return is_reached.then_some(depth);
        }
    }
    None
}
