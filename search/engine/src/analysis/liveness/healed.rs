//! Continues a system from some states in a [fair run](FairRun), with every link and every node up.

use std::sync::{Arc, Mutex};
use std::time::Instant;

use framework::testing::Predicate;

use super::trap::Probe;
use crate::config::Config;
use crate::model::pool::Running;
use crate::model::state::State;
use crate::results::Verdict;
use crate::settings::Settings;
use crate::strategy::walk::fair::FairRun;
use crate::strategy::walk::plan::{Plan, Way};
use crate::strategy::walk::walked::{End, Sum, Walked};
use crate::strategy::walk::walker::{Stop, Walker};
use crate::strategy::walk::{Search, lock, prepare};

/// Continues from each of the states until the goal holds, for at most `events_max` events.
pub(super) fn probe(states: &[State], config: &Config, goal: &Predicate, events_max: usize) -> Probe {
    let Settings { handler_time, cancel, supervision, max_memory, .. } = Settings::clone(config);
    let settings = Settings { handler_time, cancel, supervision, max_memory, ..Settings::default() };
    let settings =
        Config::new(&settings.goal(goal.clone()).restarts(u16::MAX).threads(1), states, &config.assumptions);
    let mut probe = Probe { sampled: states.len(), reached: 0, at_rest: 0, events_max };
    for (state, seed) in states.iter().zip(0..) {
        let Ok((plan, start)) = prepare(state, &settings, seed) else { continue };
        let sum = Arc::new(Mutex::new(Sum::new(start, u64::MAX, false)));
        let own = Arc::clone(&sum);
        let work = move |plan: &Plan, way: &Way, running: &Running| {
            let walked = Walker::new(plan, 0, way, running).run(&|walker| run(walker, events_max));
            lock(&own).take(0, walked, &plan.blocks);
        };
        // A handler that does not return costs a thread, so it ends all runs.
        if Search::new(plan, 1, Instant::now()).watch(1, &sum, Arc::new(work)).is_err() {
            break;
        }
        let Walked { end, .. } = &lock(&sum).all;
        match end {
            Some(End::Found(found)) => {
                probe.reached += usize::from(matches!(found.verdict, Verdict::GoalFound { .. }))
            }
            Some(End::Verdict(Verdict::Exhausted)) => probe.at_rest += 1,
            _ => {}
        }
    }
    probe
}

/// Takes the events of one run. It ends as exhausted if none is left.
fn run(walker: &mut Walker<'_>, events_max: usize) -> Result<(), End> {
    let (connected, in_flight) = (vec![true; walker.world.len()], walker.world.messages().to_vec());
    let mut run = FairRun::new(&mut walker.world, connected, &in_flight, walker.plan.seed);
    while run.events < events_max && !walker.is_over() {
        let step = run.pop().ok_or(End::Verdict(Verdict::Exhausted))?;
        match walker.take(step, false) {
            Ok(effects) if run.follow(&mut walker.world, step, &effects) => {}
            Err(Stop::Search(end)) => return Err(end),
            _ => break,
        }
    }
    Ok(())
}
