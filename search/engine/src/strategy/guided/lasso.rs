//! Turns a stalled healing run into a short trace: a minimized prefix, and one round of the events that repeat.

use std::cell::RefCell;
use std::time::Duration;

use ahash::{AHashMap, AHashSet};
use framework::order;
use framework::sorted::{SortedMap, SortedSet};
use framework::testing::{Event, Guidance, Healing};

use super::cursor::Cursor;
use super::healing::{self, Judging, Stall, Taken};
use crate::config::Config;
use crate::counterexample::minimize::{self, Alive};
use crate::model::pool::Running;
use crate::model::state::State;
use crate::results::{Results, Trace, Verdict};
use crate::settings::Settings;
use crate::strategy::walk::plan::{Way, sizes};
use crate::strategy::walk::prepare;
use crate::strategy::walk::sampler::Care;
use crate::strategy::walk::survey::Trial;
use crate::strategy::walk::walker::Walker;

/// Candidates of the minimizer run for this fraction of the deadline; the result is confirmed with all of it.
const HASTE: u32 = 8;

/// The number of events after healing that are shown of a run whose states never repeat.
const SHOWN: usize = 24;

/// Minimizes the trace of a stall, and appends what happens after healing.
pub(super) fn explain(results: &mut Results, settings: &Config, guidance: &Guidance, trial: Trial) {
    let (Some(trace), Some(property)) = (results.trace.clone(), guidance.healing().cloned()) else { return };
    let Settings { faults, minimize, cancel, supervision, handler_time, max_memory, .. } =
        Settings::clone(settings);
    let prunes = settings.prunes[..settings.assumptions.len()].to_vec();
    let bare = Settings { faults, prunes, minimize, cancel, supervision, max_memory, ..Settings::default() };
    let bare = settings.with(bare);
    let work = move |alive: &Alive| minimized(trace, &bare, &property, &trial, alive);
    if let Ok(Some((verdict, trace))) = minimize::watched(Vec::new(), handler_time, work) {
        (results.verdict, results.trace) = (verdict, Some(trace));
    }
}

fn minimized(
    trace: Trace,
    settings: &Config,
    property: &Healing,
    trial: &Trial,
    alive: &Alive,
) -> Option<(Verdict, Trace)> {
    let (plan, _) = prepare(&trace.start, settings, 0).ok()?;
    let (way, guidance) = (Way::default(), Guidance::default());
    let running: &Running = &alive.running;
    let walker = RefCell::new(Walker::new(&plan, 0, &way, running));
    let heal = |state: &State, patience: Duration, judging: Judging| {
        let mut walker = walker.borrow_mut();
        walker.load(state, &sizes(state).ok()?);
        walker.care = if judging == Judging::Exact { Care::Exact } else { Care::Fast };
        // Without a budget, the cursor archives nothing.
        healing::run(&mut Cursor::new(&mut walker, &guidance, 0), property, trial, patience, judging).ok()?
    };
    let confirmed = |events: Vec<Event>| {
        let end =
            events.iter().try_fold(trace.start.clone(), |state, event| state.step(event, &settings.delivery));
        Some((heal(&end.ok()?, property.patience(), Judging::Exact)?, events))
    };
    let stalls = |state: &State| heal(state, property.patience() / HASTE, Judging::Sampled).is_some();
    let short = minimize::ending_in(trace.clone(), &stalls, settings, alive);
    let (Stall { outcome, events: taken, deadlocked }, mut events) =
        confirmed(short.events).or_else(|| confirmed(trace.events.clone()))?;

    let walker = walker.into_inner();
    let event = |at: usize| walker.world.table[taken[at].step].event.clone();
    let mut reason = format!("{} (that period begins with event {})", outcome.reason(), events.len() + 1);
    // A detour may have renewed a lease, without which later events are too late.
    let is_timely = |steps: &[usize]| {
        let mut all = events.iter().cloned().chain(steps.iter().copied().map(event));
        let step = |state: State, event| state.step(&event, &settings.delivery);
        trace.start.drift().is_none() || all.try_fold(trace.start.clone(), step).is_ok()
    };
    let lasso = if deadlocked { None } else { lasso(&taken) };
    let lasso = lasso.filter(|(stem, round)| is_timely(&[&stem[..], round, round].concat()));
    let (stem, round) = lasso.unwrap_or_else(|| {
        let all: Vec<usize> = (0..taken.len()).collect();
        let mut stem =
            Some(without_detours(&taken, all.clone())).filter(|stem| is_timely(stem)).unwrap_or(all);
        if deadlocked {
            reason += "; then no message is in flight and no timer is set";
        } else {
            stem.truncate(SHOWN);
            reason += &format!(
                "; what keeps repeating: {}",
                most_frequent((taken.len() / 2..taken.len()).map(event))
            );
        }
        (stem, Vec::new())
    });
    let verdict = Verdict::Livelock {
        goal: property.name().to_owned(),
        outcome: outcome.because(reason),
        round: round.len(),
    };
    events.extend(stem.into_iter().chain(round).map(event));
    Some((verdict, Trace { events, found_len: trace.found_len + taken.len(), start: trace.start }))
}

/// Splits a run into the events that lead into a cycle and those of the cycle, if its second half only repeats itself.
///
/// Once no new message is sent, nodes are independent: each returns to an earlier local state by itself.
fn lasso(taken: &[Taken]) -> Option<(Vec<usize>, Vec<usize>)> {
    let steady = taken.iter().rposition(|step| step.sent_new).map_or(0, |last| last + 1);
    let half = Some(taken.len() / 2).filter(|half| steady <= *half)?;
    let (mut stem, mut round): (Vec<usize>, Vec<usize>) = ((0..steady).collect(), Vec::new());
    for node in taken.iter().map(|taken| taken.step.node()).collect::<SortedSet<_>>() {
        let own: Vec<usize> = (steady..taken.len()).filter(|at| taken[*at].step.node() == node).collect();
        let (early, late) = own.split_at(own.partition_point(|at| *at < half));
        stem.extend(early);
        if !late.is_empty() {
            let (before, cycle) = fair_cycle(taken, late)?;
            stem.extend(before);
            let mut seen = AHashSet::new();
            let matters =
                |at: &&usize| seen.insert(taken[**at].step) || taken[**at].locals.0 != taken[**at].locals.1;
            round.extend(cycle.iter().filter(matters));
        }
    }
    order::sort(&mut stem);
    order::sort(&mut round);
    Some((without_detours(taken, stem), round))
}

/// Returns the first cycle among the steps of one node that has each of their events, and the steps before it.
fn fair_cycle<'s>(taken: &[Taken], steps: &'s [usize]) -> Option<(&'s [usize], &'s [usize])> {
    let all: AHashSet<_> = steps.iter().map(|at| taken[*at].step).collect();
    (0..steps.len().min(SHOWN)).find_map(|first| {
        let (mut missing, local) = (all.clone(), taken[steps[first]].locals.0);
        let last = steps[first..].iter().position(|at| {
            missing.remove(&taken[*at].step);
            missing.is_empty() && taken[*at].locals.1 == local
        })?;
        Some((&steps[..first], &steps[first..=first + last]))
    })
}

/// Drops the steps that bring a node back to an earlier local state without sending anything new.
fn without_detours(taken: &[Taken], steps: Vec<usize>) -> Vec<usize> {
    let mut kept = SortedSet::new();
    let mut silent: AHashMap<usize, Vec<usize>> = AHashMap::new();
    for at in steps {
        let recent = silent.entry(taken[at].step.node()).or_default();
        kept.insert(at);
        recent.push(at);
        if taken[at].sent_new {
            recent.clear();
        } else if let Some(first) =
            recent.iter().position(|earlier| taken[*earlier].locals.0 == taken[at].locals.1)
        {
            for detour in recent.drain(first..) {
                kept.remove(&detour);
            }
        }
    }
    kept.into_iter().collect()
}

/// Names the handlers that run most often.
fn most_frequent(events: impl Iterator<Item = Event>) -> String {
    let mut counts: SortedMap<String, usize> = SortedMap::new();
    events.for_each(|event| *counts.entry(event.handler()).or_default() += 1);
    let mut handlers: Vec<&str> = counts.keys().map(String::as_str).collect();
    order::sort_by_key(&mut handlers, |handler| std::cmp::Reverse(counts[*handler]));
    handlers.truncate(5);
    handlers.join(", ")
}
