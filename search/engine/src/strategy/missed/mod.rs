//! Explains why a goal was missed: the nearest state, the parts that do not hold there, and the obstacles.

mod obstacles;
mod score;
mod words;

use framework::testing::View;
use score::{Distance, Goal, Scorer};

use crate::model::state::State;
use crate::results::missed::{GoalPart, Missed, NearMiss, Obstacles};
use crate::results::{Coverage, Verdict};
use crate::storage::failure::Fallible;
use crate::storage::visited::StateIndex;
use crate::strategy::bfs::Bfs;
use crate::strategy::bfs::explored::Visit;
use crate::strategy::engine::Engine;
use crate::strategy::engine::tally::Tally;
use framework::testing::guard;

/// The nearest state that one thread has seen, and the number of states that are equally near.
struct Nearest<'g> {
    scorer: Scorer<'g>,
    best: Option<Place>,
    states: u64,
}

/// A state with everything by which it is chosen: its distance; whether it can still change, because a state in which
/// everything has happened says more than the first one; its depth; its hash.
type Place = (Distance, bool, u32, u64, StateIndex);

impl Nearest<'_> {
    /// Merges the result of another thread: `states` at this distance, the best of which is `best`.
    fn join(&mut self, best: Place, states: u64) {
        match &self.best {
            Some(known) if known.0 < best.0 => return,
            Some(known) if known.0 == best.0 => self.states += states,
            _ => self.states = states,
        }
        if self.best.is_none_or(|known| best < known) {
            self.best = Some(best);
        }
    }
}

/// Returns the near misses of a finished search, or `None` if no goal was missed.
pub(crate) fn near_misses(
    bfs: &Bfs<'_>,
    verdict: &Verdict,
    starts: &[State],
) -> Fallible<Option<Vec<NearMiss>>> {
    let settings = bfs.engine.settings;
    let missed = matches!(verdict, Verdict::Exhausted | Verdict::BudgetSpent(_));
    if !missed || settings.goals.is_empty() || !settings.explain_missed || bfs.states == 0 {
        return Ok(None);
    }
    settings.goals.iter().map(|goal| near_miss(bfs, goal, starts)).collect::<Fallible<_>>().map(Some)
}

fn near_miss(
    bfs: &Bfs<'_>,
    predicate: &framework::testing::Predicate,
    starts: &[State],
) -> Fallible<NearMiss> {
    let space = &bfs.engine.space;
    let goal = Goal::new(predicate, space.len());
    let make = || Nearest { scorer: Scorer::new(&goal), best: None, states: 0 };
    let nearest = bfs.try_for_each_shard(make, |nearest, shard| {
        bfs.try_for_each_state_of(shard, |Visit { state, depth, ids }| {
            let distance = nearest.scorer.distance(space, ids);
            if nearest.best.is_none_or(|(best, ..)| distance <= best) {
                let place = (distance, space.can_change(ids), depth, space.hash_of(ids), state);
                nearest.join(place, 1);
            }
        })
    })?;
    let nearest = nearest.into_iter().map(|nearest| (nearest.scorer.counts, nearest.best, nearest.states));
    let mut counts = vec![(0, 0); goal.parts.len()];
    let mut all = make();
    for (of_thread, best, states) in bfs.storage.peers.concat(nearest.collect())? {
        for (count, more) in counts.iter_mut().zip(of_thread) {
            *count = (count.0 + more.0, count.1 + more.1);
        }
        if let Some(best) = best {
            all.join(best, states);
        }
    }
    let (_, can_change, .., state) = all.best.expect("a search visits the state it starts from");
    let (trace, state) = bfs.try_way_to(state, starts)?;
    let view: View<'_> = state.view();
    let parts = goal.parts.iter().zip(counts).filter(|(_, (asked, _))| *asked > 0);
    let parts = parts.map(|(part, (asked, holds))| GoalPart {
        name: goal.name(part, &space.addresses),
        nearest: goal.outcome(part, &view, &space.addresses),
        asked,
        holds,
    });
    Ok(NearMiss {
        goal: predicate.name().to_owned(),
        parts: parts.collect(),
        states: all.states,
        at_rest: !can_change,
        trace: trace.with_crashes_in_init(),
        state: state.clone(),
    })
}

/// Adds the obstacles that do not depend on the goal.
pub(crate) fn explain(
    goals: Vec<NearMiss>,
    engine: &Engine<'_>,
    start: &State,
    coverage: &Coverage,
) -> Missed {
    // Printing the names of messages runs student code.
    let tally = guard::catch(|| Tally::of(&engine.space)).unwrap_or_default();
    Missed { obstacles: Obstacles::of(&tally, &engine.settings.delivery, start, coverage), goals }
}
