//! The search for the goal of a stage. A spent budget does not show that a design is wrong, so a fair run and walks continue where the
//! breadth-first search has to stop.
//!
//! Later stages expect that little else has happened on the way to a goal. So the path is minimized before its last state is handed on.

use std::collections::VecDeque;

use framework::testing::{Envelope, Event, Local, Predicate, guard};
use search::{
    Budget, PathCursor, Query, QueryError, Report, Results, Settings, State, StepOutcome, Strategy, Trace,
    Verdict,
};

use crate::corpus;
use crate::effort::{self, Need, WALK_STEPS};

/// The number of a stage's start states from which the fair run and the walks begin.
const STARTS_MAX: usize = 4;

/// The number of events of a fair run.
const RUN_EVENTS: usize = 5_000;

/// The states and the depth of a [`glance`], and the events of its fair run.
const GLANCE_STATES: u64 = 5_000;
const GLANCE_DEPTH: u32 = 50;
const GLANCE_EVENTS: usize = 200;

/// The number of messages after which a fair run fires the next timer. Some protocols never fall silent.
const BURST: usize = 200;

/// Searches breadth first, to `shallow` at most, and continues if a budget ends that search. A finding replaces the results of the report.
pub(crate) fn seek(
    starts: &[State],
    settings: &Settings,
    need: Need,
    shallow: Option<u32>,
) -> Result<Report, QueryError> {
    let max_depth = settings.max_depth.into_iter().chain(shallow).min();
    let max_memory = effort::modest_memory(settings);
    let mut report = effort::search(starts, &Settings { max_depth, max_memory, ..settings.clone() }, need)?;
    let is_cut = match report.results.verdict {
        Verdict::BudgetSpent(Budget::States | Budget::Memory) => true,
        Verdict::BudgetSpent(Budget::Depth) => max_depth != settings.max_depth,
        _ => false,
    };
    if is_cut && let Some(mut found) = go_on(&starts[..starts.len().min(STARTS_MAX)], settings)? {
        found.stats.states += report.results.stats.states;
        found.stats.elapsed += report.results.stats.elapsed;
        (report.results, report.details.out_of_work) = (found, false);
    }
    Ok(report)
}

/// The result of a [`glance`].
pub(crate) enum Glance {
    /// The result that the whole search would have had.
    Found(Report),
    /// The goal was missed, and a fair run got stuck.
    Stuck(Report),
    Undecided,
}

/// Searches briefly, and then asks whether the nodes get `stuck`. Unfinished code would otherwise spend the whole budget of every test.
pub(crate) fn glance(starts: &[State], settings: &Settings, stuck: &Predicate) -> Result<Glance, QueryError> {
    let brief = Settings {
        max_states: settings.max_states.into_iter().chain([GLANCE_STATES]).min(),
        max_depth: settings.max_depth.into_iter().chain([starts[0].depth() + GLANCE_DEPTH]).min(),
        max_memory: effort::modest_memory(settings),
        ..settings.clone()
    };
    let report = effort::search(starts, &Settings { explain_missed: false, ..brief.clone() }, Need::Goal)?;
    match report.results.verdict {
        Verdict::Exhausted | Verdict::BudgetSpent(_) => {}
        // The small budget may have ended among the goal states.
        Verdict::GoalFound { .. } if settings.max_goal_states > 1 => return Ok(Glance::Undecided),
        _ => return Ok(Glance::Found(report)),
    }

    let mut run = FairRun::new(&starts[0], settings);
    if run.go(GLANCE_EVENTS) || !holds(stuck, run.cursor.state()) {
        return Ok(Glance::Undecided);
    }
    effort::search(starts, &brief, Need::Goal).map(Glance::Stuck)
}

/// Returns the first goal or failure that a fair run or walks find.
fn go_on(starts: &[State], settings: &Settings) -> Result<Option<Results>, QueryError> {
    let by_run = starts.iter().find_map(|start| finding(FairRun::new(start, settings).run(), settings));
    if by_run.is_some() {
        return Ok(by_run);
    }
    let max_states = Some(WALK_STEPS / starts.len() as u64);
    // The depth limit applies to the minimized path.
    let mut query = Query::new(Settings { max_states, max_depth: None, minimize: false, ..settings.clone() });
    query.strategy = Strategy::Guided;
    for start in starts {
        let walked = query.run(start)?.results;
        let found = match (&walked.verdict, walked.trace.clone()) {
            (Verdict::BudgetSpent(_), _) => None,
            (Verdict::GoalFound { .. }, Some(trace)) => finding(trace, settings),
            (_, Some(trace)) => Some(failure(walked.verdict, trace, settings))
                .filter(|found| found.trace.iter().all(|trace| is_within_depth(trace, settings))),
            (_, None) => Some(walked),
        };
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Returns the first failure on a path, or else the goal in which it ends, as the end of a minimal path within the limits of the stage.
fn finding(trace: Trace, settings: &Settings) -> Option<Results> {
    let failure_on = |trace: &Trace| {
        corpus::failure_on(settings, trace).map(|(verdict, failing)| failure(verdict, failing, settings))
    };
    if let Some(failure) = failure_on(&trace) {
        return Some(failure);
    }
    let last = search::replay(&trace, &settings.delivery).ok()?.pop()?;
    let goal = settings.goals.iter().find(|goal| holds(goal, &last))?;
    let verdict = Verdict::GoalFound { goal: goal.name().to_owned() };
    // The minimizer ignores prunes. Most of them stay true once they hold, so it is enough to exclude them at the end.
    let avoided = settings.prunes.iter().filter(|prune| !holds(prune, &last));
    let unpruned = avoided.fold(goal.clone(), |goal, prune| goal.and(&prune.not())).named(goal.name());
    let minimizing = Settings { goals: vec![unpruned], minimize: true, ..settings.clone() };
    let (_, short) = search::shorten(verdict.clone(), trace.clone(), &minimizing);
    [short, trace].into_iter().filter(|trace| is_within_depth(trace, settings)).find_map(|trace| {
        let mut states = search::replay(&trace, &settings.delivery).ok()?;
        let last = states.pop()?;
        if states.iter().skip(1).any(|state| is_pruned(state, settings)) {
            return None;
        }
        if let Some(failure) = failure_on(&trace) {
            return Some(failure);
        }
        let mut results = corpus::results(verdict.clone(), trace);
        (results.stats.depth, results.goal_states) = (last.depth(), vec![last]);
        Some(results)
    })
}

fn failure(verdict: Verdict, trace: Trace, settings: &Settings) -> Results {
    let (verdict, trace) = search::shorten(verdict, trace, settings);
    let mut results = corpus::results(verdict, trace);
    // Only the trace of a breadth-first search may be called a shortest one.
    results.stats.probes = 1;
    results
}

fn is_within_depth(trace: &Trace, settings: &Settings) -> bool {
    settings.max_depth.is_none_or(|max| trace.start.depth() as usize + trace.events.len() <= max as usize)
}

fn holds(predicate: &Predicate, state: &State) -> bool {
    guard::catch(|| predicate.check(&state.view()).is_ok()) == Ok(true)
}

fn is_pruned(state: &State, settings: &Settings) -> bool {
    settings.prunes.iter().any(|prune| holds(prune, state))
}

/// A run in which messages arrive in the order of their sending, and the timers take turns whenever no message is left. It passes over the
/// events that the stage disables or prunes, where the healing run of a guided search would end.
struct FairRun<'a> {
    settings: &'a Settings,
    trace: Trace,
    /// It checks only goals and prunes: a failure counts only within the depth limit, which a run may exceed.
    cursor: PathCursor,
    in_flight: VecDeque<Envelope>,
    tried: usize,
}

impl<'a> FairRun<'a> {
    fn new(start: &State, settings: &'a Settings) -> Self {
        let trace = Trace { start: start.clone(), events: Vec::new(), found_len: 0 };
        let unchecked = Settings {
            invariants: Vec::new(),
            step_invariants: Vec::new(),
            monitors: Vec::new(),
            ..settings.clone()
        };
        let cursor = PathCursor::new(unchecked, start);
        Self { settings, trace, cursor, in_flight: start.network().into(), tried: 0 }
    }

    /// Returns the events up to the first goal state, faulty handler or panic, or all.
    fn run(mut self) -> Trace {
        self.go(RUN_EVENTS);
        self.trace
    }

    /// Tries about this many events. Returns whether one of them has ended the run.
    fn go(&mut self, events: usize) -> bool {
        let mut timers = VecDeque::new();
        while self.tried < events {
            let end = self.tried + BURST;
            while self.tried < end
                && let Some(message) = self.in_flight.pop_front()
            {
                if self.take(Event::Deliver(message)) {
                    return true;
                }
            }
            if timers.is_empty() {
                let events = self.cursor.state().events(&self.settings.delivery).into_iter();
                timers.extend(events.filter(|event| matches!(event, Event::Fire { .. })));
            }
            match timers.pop_front() {
                Some(timer) if self.take(timer.clone()) => return true,
                None if self.in_flight.is_empty() => break,
                _ => {}
            }
        }
        false
    }

    /// Takes an event if the stage allows it. Returns whether the run ends with it.
    fn take(&mut self, event: Event) -> bool {
        self.tried += 1;
        let mut next = self.cursor.clone();
        let is_last = match next.step(&event) {
            StepOutcome::Impossible(_) | StepOutcome::Pruned => return false,
            StepOutcome::HandlerFailed(_) | StepOutcome::Failed(_) | StepOutcome::Goal(_) => true,
            StepOutcome::Passed => false,
        };

        if !is_last {
            // The network does not show a message that is sent again.
            for message in sent_in(self.cursor.state(), &event) {
                if !self.in_flight.contains(&message) {
                    self.in_flight.push_back(message);
                }
            }
        }

        self.cursor = next;
        self.trace.events.push(event);
        self.trace.found_len += 1;
        is_last
    }
}

fn sent_in(state: &State, event: &Event) -> Vec<Envelope> {
    let from = event.node();
    let node = state.addresses().iter().position(|address| *address == from);
    let applied = node.and_then(|node| Local::clone(state.local(node)).apply(from, event.transition()).ok());
    applied.into_iter().flat_map(|it| it.sent).map(|(to, message)| Envelope { from, to, message }).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use framework::testing::System;
    use framework::{Address, Context, Node};
    use serde::{Deserialize, Serialize};

    use super::*;

    const SERVER: Address = Address::server(1);

    /// Climbs by messages to itself, one level for each. Its timers count on four dials, so that few states reach far.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Climber {
        level: u32,
        dials: [u32; 4],
        /// Whether a timer fired before the first message arrived, which no fair run allows.
        was_late: bool,
        is_fragile: bool,
    }

    impl Node for Climber {
        type Message = u32;
        type Timer = u8;

        fn init(&mut self, ctx: &mut Context<u32, u8>) {
            ctx.send(SERVER, 0);
            (0..4).for_each(|dial| self.on_timer(dial, ctx));
            *self = Self { is_fragile: self.is_fragile, ..Self::default() };
        }

        fn on_message(&mut self, _: Address, level: u32, ctx: &mut Context<u32, u8>) {
            if level == self.level && level < 20 {
                self.level += 1;
                ctx.send(SERVER, self.level);
            }
        }

        fn on_timer(&mut self, dial: u8, ctx: &mut Context<u32, u8>) {
            assert!(!(self.is_fragile && self.level == 20 && dial == 0), "it falls");
            self.was_late |= self.level == 0;
            self.dials[usize::from(dial)] += 1;
            ctx.set_timer(dial, Duration::from_millis(1)..=Duration::from_millis(9));
        }
    }

    fn about(name: &str, holds: fn(&Climber) -> bool) -> Predicate {
        Predicate::holds(name, move |view| view.node(SERVER).is_some_and(holds))
    }

    /// Returns the verdict of a stage with 100 states, and the depth of its finding.
    fn outcome(settings: Settings, shallow: Option<u32>) -> (&'static str, Option<usize>) {
        outcome_of(Climber::default(), settings, shallow)
    }

    fn outcome_of(node: Climber, settings: Settings, shallow: Option<u32>) -> (&'static str, Option<usize>) {
        let mut system = System::new();
        system.add(SERVER, node).unwrap();
        let starts = [State::initial(&system).unwrap()];
        let results = seek(&starts, &settings.max_states(100), Need::Goal, shallow).unwrap().results;
        let depth = results.trace.map(|trace| trace.events.len());
        assert!(results.goal_states.iter().all(|state| Some(state.depth() as usize) == depth));
        (results.verdict.word(), depth)
    }

    fn top() -> Settings {
        Settings::default().goal(about("top", |node| node.level == 20 && node.dials[3] > 0))
    }

    #[test]
    fn a_fair_run_reaches_a_deep_goal_on_a_minimal_path() {
        assert_eq!(outcome(top(), None), ("goal-found", Some(21)));
        assert_eq!(outcome(top(), Some(1)), ("goal-found", Some(21)));
    }

    #[test]
    fn walks_reach_a_goal_that_needs_an_unfair_order() {
        let late = Settings::default().goal(about("late", |node| node.level == 20 && node.was_late));
        assert_eq!(outcome(late, None), ("goal-found", Some(21)));
    }

    #[test]
    fn prunes_and_a_depth_limit_still_apply() {
        assert_eq!(outcome(top().max_depth(21), None), ("goal-found", Some(21)));
        assert_eq!(outcome(top().max_depth(20), None), ("budget-states", None));
        assert_eq!(outcome(top().max_depth(1), None), ("budget-depth", None));
        assert_eq!(
            outcome(top().prune(about("halfway", |node| node.level == 10)), None),
            ("budget-states", None)
        );
    }

    #[test]
    fn a_failure_counts_also_if_the_minimal_path_avoids_it() {
        let still = about("still", |node| node.level < 20 || node.dials[0] == 0);
        assert_eq!(outcome(top().invariant(still), None), ("violated", Some(21)));
        let fragile = Climber { is_fragile: true, ..Climber::default() };
        assert_eq!(outcome_of(fragile, top(), None), ("handler-panicked", Some(21)));
        let panics = about("panics", |node| node.level != 15 || panic!("it cannot tell"));
        assert_eq!(outcome(top().invariant(panics), None), ("predicate-panicked", Some(15)));
    }

    #[test]
    fn a_violation_on_the_way_is_reported() {
        let low = about("low", |node| node.level != 15);
        assert_eq!(outcome(top().invariant(low.clone()), None), ("violated", Some(15)));
        let never = Settings::default().goal(about("never", |node| node.level > 20));
        assert_eq!(outcome(never.invariant(low), None), ("violated", Some(15)));
    }
}
