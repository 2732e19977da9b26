//! Checks deadlock and every liveness property of a system, and compares them with the [judge of liveness](super::liveness).

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use framework::testing::{Links, Predicate};
use search::{Conclusion, FinishAnswer, Liveness, Query, Report, Strategy, Verdict};
use search_tests::dice::Dice;
use search_tests::sample::Doing;

use super::case::Case;
use super::claims::{Claim, Observable};
use super::enumerator::{Event, Input, Step, World, load};
use super::generator::Feature;
use super::graph::Graph;
use super::liveness::{Judge, Property};
use super::program::FIRST_CLIENT;
use super::safety::Question;
use super::{Tally, name};

/// Compares all properties on a graph of whole handlers.
pub(super) fn compare(case: &Case, graph: &Graph, losses: Option<u8>, dice: &mut Dice, tally: &mut Tally) {
    let judge = Judge::new(case, graph);
    if case.cannot_start() {
        let comparison = Comparison { case, judge: &judge, property: Property::Eventually, goal: 0, losses };
        let verdict = comparison.query().run(&case.starts[0]).unwrap().results.verdict;
        return assert!(matches!(verdict, Verdict::Refused { .. }), "every start is excluded: {verdict}");
    }
    compare_states(Comparison {
        case,
        judge: &judge,
        property: Property::CanFinish,
        goal: u128::MAX,
        losses,
    });
    let mut summaries: Vec<u128> =
        (0..128).map(|bit| 1 << bit).filter(|bit| judge.all() & bit != 0).collect();
    let trigger = dice.pick(&summaries) | dice.pick(&summaries);
    let starts = graph.worlds[..graph.starts].iter().fold(0, |set, world| set | 1 << world.summary());
    // Most systems check all properties that hold in one query, as users do.
    let mut holding = (!dice.once_in(6)).then(Vec::new);
    for (property, greatest_goal) in [
        (Property::NoDeadlock, u128::MAX),
        (Property::CanFinish, u128::MAX),
        (Property::Eventually, !starts),
        (Property::LeadsTo { trigger }, !trigger),
        (Property::EventuallyAlways, u128::MAX),
    ] {
        summaries.sort_by_cached_key(|_| dice.roll());
        for goal in borderline_goals(&judge, property, greatest_goal, &summaries) {
            let comparison = Comparison { case, judge: &judge, property, goal, losses };
            let expected = comparison.expected();
            // The engine follows this answer with long healing runs, so only some systems ask for it.
            if (property, expected) == (Property::CanFinish, Conclusion::Undecided) && !dice.once_in(6) {
                continue;
            }
            tally.count(format!("{}: {expected:?}", name(property)));
            match holding.as_mut().filter(|_| expected == Conclusion::Passed) {
                Some(holding) => holding.push(comparison),
                None => comparison.check(expected, dice, tally),
            }
        }
    }
    if let Some((first, others)) = holding.unwrap_or_default().split_first() {
        let mut query = first.query();
        others.iter().for_each(|other| other.add_property(&mut query));
        let report = query.run(&case.starts[0]).unwrap();
        assert_eq!(report.conclusion, Conclusion::Passed, "with {losses:?} losses: {report}");

        // The main search can pass through pruned states while an `init` waits for a choice, and finds deadlocks beyond them.
        let may_evade_prune = case.prune.is_some() && case.has(Feature::InitChoices);
        if case.has(Feature::Duplicating) && !may_evade_prune {
            check_without_duplicates(case, query, tally);
        }
    }
}

/// Checks that what holds on duplicating links is not refuted on links that deliver each message at most once, whose runs they include.
fn check_without_duplicates(case: &Case, mut query: Query, tally: &mut Tally) {
    let mut system = case.setup.system(false);
    system.set_links(Links::AtMostOnce);
    query.settings.max_states = Some(500);

    let report = query.run(&system).unwrap();
    assert!(
        matches!(report.conclusion, Conclusion::Passed | Conclusion::Undecided),
        "at most once: {report}"
    );
    tally.count(format!("at most once: {:?}", report.conclusion));
}

/// Checks that the engine's graph has the enumerator's states, given the question whether any state is reachable.
fn compare_states(comparison: Comparison<'_>) {
    let Comparison { case, judge, losses, .. } = comparison;
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let (noted, excluded, program) = (Arc::clone(&seen), case.excluded, case.setup.program);
    let goal = Predicate::holds("noted", move |view| {
        if !excluded.is_some_and(|claim| claim.holds(program, view)) {
            noted.lock().unwrap().insert(view.sight());
        }
        true
    });
    let mut query = comparison.query();
    query.liveness = vec![Liveness::CanFinish(goal)];
    let report = query.run(&case.starts[0]).unwrap();
    let expected: BTreeSet<_> =
        judge.among(u128::MAX).map(|state| judge.graph.worlds[state].sight()).collect();
    let seen = seen.lock().unwrap().clone();
    // The check for vacuity also shows the start, whose choices may be open.
    let unreachable = seen.difference(&expected).find(|sight| **sight != case.starts[0].view().sight());
    assert_eq!(unreachable, None, "with {losses:?} losses, a state is unreachable");
    assert_eq!(expected.difference(&seen).next(), None, "with {losses:?} losses, a state is missing");
    let FinishAnswer::Always { goal_states } = report.can_finish[0].1.answer else { panic!("{report}") };
    if case.is_countable() {
        assert_eq!(goal_states, judge.graph.count(judge.among(u128::MAX)), "with {losses:?} losses");
    }
}

/// Returns a minimal goal with the conclusion of the greatest, and one that lacks a further summary. A wrong step or a wrong rule of
/// fairness is most likely to show there.
fn borderline_goals(judge: &Judge<'_>, property: Property, mut goal: u128, summaries: &[u128]) -> Vec<u128> {
    let best = judge.conclude(property, goal);
    if best == Conclusion::Failed {
        return vec![goal];
    }
    let mut needed = None;
    for summary in summaries {
        match goal & summary == 0 || judge.conclude(property, goal & !summary) == best {
            true => goal &= !summary,
            false => needed = Some(summary),
        }
    }
    [Some(goal), needed.map(|summary| goal & !summary)].into_iter().flatten().collect()
}

struct Comparison<'a> {
    case: &'a Case,
    judge: &'a Judge<'a>,
    property: Property,
    goal: u128,
    losses: Option<u8>,
}

impl Comparison<'_> {
    fn expected(&self) -> Conclusion {
        let Self { case, judge, property, goal, .. } = *self;
        // The main search may get past the prune while an `init` waits for a choice, and find a deadlock there.
        if property == Property::NoDeadlock && case.prune.is_some() && case.graph.worlds[0].is_starting() {
            let question = Question { ends: Some(vec![Claim::Among(goal)]), ..Question::open(case) };
            if question.judge(case).first().is_some() {
                return Conclusion::Failed;
            }
        }
        judge.conclude(property, goal)
    }

    fn query(&self) -> Query {
        let program = self.case.setup.program;
        let mut query = self.case.query();
        query.losses = self.losses.map(u16::from);
        query.settings.prunes.extend(self.case.prune.map(|prune| prune.predicate(program, "prune")));
        if program.has(Feature::History) {
            query.settings.monitors.push(self.case.setup.history().invariant("any", |_, _| true.into()));
        }
        self.add_property(&mut query);
        query
    }

    fn add_property(&self, query: &mut Query) {
        let program = self.case.setup.program;
        let goal = Claim::Among(self.goal).predicate(program, &name(self.property));
        match self.property {
            Property::NoDeadlock => query.settings.stuck = Some(vec![goal]),
            Property::CanFinish => query.liveness.push(Liveness::CanFinish(goal)),
            Property::Eventually => query.liveness.push(Liveness::Eventually(goal)),
            Property::EventuallyAlways => query.liveness.push(Liveness::EventuallyAlways(goal)),
            Property::LeadsTo { trigger } => {
                query
                    .liveness
                    .push(Liveness::LeadsTo(Claim::Among(trigger).predicate(program, "trigger"), goal));
            }
        }
    }

    fn check(&self, expected: Conclusion, dice: &mut Dice, tally: &mut Tally) {
        let Self { case, judge, property, goal, losses } = *self;
        let _doing = Doing(&|| {
            let summaries = Vec::from_iter((0..128).filter(|bit| (judge.all() & !goal) >> bit & 1 == 1));
            format!("{property:?} with {losses:?} losses, where the goal lacks {summaries:?}")
        });
        let run = |query: &Query| {
            let report = query.run(&case.starts[0]).unwrap();
            self.check_trace(
                &report,
                query.settings.max_depth.is_some() || query.settings.max_states.is_some(),
            );
            report
        };
        let mut query = self.query();
        let report = run(&query);
        assert_eq!(report.conclusion, expected, "{report}");
        tally.count(format!("liveness: {}", report.results.verdict.word()));

        if !case.has(Feature::Duplicating) && case.is_countable() {
            self.check_capacities(expected, tally);
        }

        let is_deadlock = property == Property::NoDeadlock && losses.is_none();
        match dice.below(if is_deadlock { 8 } else { 24 }) {
            0 => {
                query.settings.threads = Some(2);
                let text = |it: &Report| {
                    format!("{:?}", (it.conclusion, it.results.trace.as_ref().map(|it| &it.events)))
                };
                assert_eq!(text(&run(&query)), text(&report));
            }
            1 => {
                match dice.once_in(2) {
                    true => query.settings.max_depth = Some(2 + u32::from(dice.below(6))),
                    false => query.settings.max_states = Some(1 + u64::from(dice.below(60))),
                }
                let report = run(&query);
                assert!(
                    [expected, Conclusion::Undecided].contains(&report.conclusion),
                    "within a limit: {report}"
                );
                tally.count(format!("within a limit: {:?}", report.conclusion));
            }
            2 if is_deadlock => {
                query.settings.symmetry = true;
                assert_eq!(run(&query).conclusion, expected, "with symmetry");
            }
            4 => {
                // Whatever searches for violations, liveness has the same search.
                let mut other = query.clone();
                match dice.below(3) {
                    0 => other.strategy = Strategy::Auto,
                    1 => other.reduce = true,
                    _ => other.settings.symmetry = true,
                }
                assert_eq!(run(&other).conclusion, expected, "{other:?}");
                tally.count("liveness beside another search");
            }
            3 if is_deadlock => {
                query.strategy = dice.pick(&[Strategy::Random, Strategy::Guided]);
                query.settings.max_states = Some(100);
                let report = run(&query);
                assert!(
                    report.conclusion != Conclusion::Failed || expected == Conclusion::Failed,
                    "{report}"
                );
            }
            _ => {}
        }
    }

    /// Checks that a capacity causes no failure, and changes nothing if all messages fit.
    fn check_capacities(&self, expected: Conclusion, tally: &mut Tally) {
        let longest = |worlds: &[World]| {
            let loads =
                worlds.iter().flat_map(|world| world.network.iter().map(|it| load(&world.network, *it)));
            loads.max().unwrap_or(0).max(1)
        };
        let Graph { worlds, starts, .. } = self.judge.graph;
        let needed = longest(worlds).max(longest(&self.case.graph.worlds));

        for capacity in longest(&worlds[..*starts])..=needed {
            let mut query = self.query();
            query.capacity = Some(capacity as u16);
            let report = query.run(&self.case.starts[0]).unwrap();
            let conclusion = report.conclusion;

            if capacity == needed {
                assert_eq!(conclusion, expected, "with a capacity of {capacity}: {report}");
                tally.count("a capacity fits");
            } else {
                let is_real = matches!(conclusion, Conclusion::Passed | Conclusion::Undecided)
                    || conclusion == expected;
                assert!(is_real, "with a capacity of {capacity}: {report}");
                tally.count(format!("within a capacity: {conclusion:?}"));
            }
        }
    }

    /// Checks that a counterexample is a path of the system, and ends as one of the enumerator's does.
    fn check_trace(&self, report: &Report, is_limited: bool) {
        let Self { case, judge, property, goal, losses } = *self;
        let trap = report.can_finish.iter().find_map(|(_, found)| match &found.answer {
            FinishAnswer::Trap(trap) => Some(trap),
            _ => None,
        });
        let Some(trace) = report.results.trace.as_ref().or(trap.map(|trap| &trap.trace)) else {
            return assert!(
                matches!(report.conclusion, Conclusion::Passed | Conclusion::Undecided),
                "{report}"
            );
        };
        let _doing = Doing(&|| format!("{report}\n{:#?}", trace.events));
        let (states, ends) = case.follow_in(case.with_all_crashes(), trace);
        let last = states.last().unwrap();
        let sight = last.view().sight();
        let is_end = |state: &usize| judge.graph.worlds[*state].sight() == sight;
        let round = match (&report.results.verdict, property) {
            (_, Property::CanFinish) => {
                let (trap, traps) = (trap.unwrap(), judge.traps(goal));
                if trap.exhausted && case.is_countable() {
                    assert_eq!(trap.traps, judge.graph.count(traps.iter().copied()));
                    // This graph also has the later copies of a FIFO link, which a deadlock leaves out.
                    let deadlocks = traps.iter().copied().filter(|state| judge.graph.is_at_rest(*state));
                    assert!(trap.at_rest == judge.graph.count(deadlocks) || case.has(Feature::Fifo));
                }
                return assert!(traps.iter().any(is_end), "it is not a trap");
            }
            (Verdict::Stuck { .. }, Property::NoDeadlock) => {
                let mut deadlocks = judge.among(!goal).filter(|state| judge.graph.is_at_rest(*state));
                let rests = ends.iter().any(|end| case.with_all_crashes().stands_still(*end))
                    && goal >> last.view().summary() & 1 == 0;
                return assert!(rests || deadlocks.any(|state| is_end(&state)), "it is not a deadlock");
            }
            (Verdict::Stuck { .. }, _) => 0,
            (Verdict::Livelock { round: round @ 1.., .. }, _) => *round,
            (other, _) => panic!("unexpected verdict: {other}"),
        };
        let begin = trace.events.len() - round;
        let events: Vec<Event> = trace.events[begin..].iter().map(Event::of).collect();
        // In a deadlock, timers may still change their order.
        let is_idle = |step: &Step| if round == 0 { !step.moves } else { !step.changes };
        let usable =
            |step: &Step| is_idle(step) || step.event.node >= FIRST_CLIENT || events.contains(&step.event);
        let mut cycles = judge.counterexamples(property, goal, &usable);
        cycles.retain(|cycle| cycle.iter().any(is_end));
        assert!(!cycles.is_empty(), "the round is not fair, or reaches the goal");
        let starves = |step: &Step, steps: &[&Step]| {
            let mut cancelled =
                step.cancelled.iter().map(|it| Event::new(step.event.node, Input::Timer(*it)));
            case.setup.has_timers_on(step.event.node)
                && cancelled.any(|it| !steps.iter().any(|step| step.event == it))
        };
        // A state in which only a blocked timer starves is both a deadlock and a livelock.
        let fits_word = |cycle: &Vec<usize>| {
            let steps = judge.steps_within(cycle, &|_| true);
            // Duplicates can lead from a deadlock to states that owe more, and back.
            let rests = cycle.iter().any(|state| judge.graph.is_at_rest(*state));
            let moves = cycle.iter().any(|state| !judge.graph.is_at_rest(*state));
            // A node whose lease is overdue stays paused if its timers are off. That stops a run, but is not a deadlock.
            let is_paused =
                !judge.graph.untimely[cycle[0]].is_empty() && steps.iter().all(|step| !step.moves);
            if round == 0 {
                rests || is_paused
            } else {
                // A limit may hide that the options which a round passes up change nothing either.
                moves
                    || is_limited && case.has(Feature::Choices)
                    || steps.iter().any(|step| starves(step, &steps))
            }
        };
        assert!(cycles.iter().any(fits_word), "the verdict has the wrong word");
        // A replay keeps the lost messages, also those that a FIFO link drops before an equal one.
        let verdict = report.results.verdict.to_string();
        let has_loss = verdict.contains(" is lost ");
        assert!(
            losses.is_some() || has_loss || states[begin].is_same_state(last),
            "the round does not close"
        );
        assert_eq!(states[begin].view().sight(), sight, "the round does not close");
    }
}
