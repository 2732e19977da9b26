//! Compares the proofs on links that consume messages: dominance, unlimited copies, weaker links, and the skipped search with lazy clients.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use framework::testing::{Pace, Predicate, View};
use search::{PathCursor, Query, Results, State, StepOutcome, Verdict, Weakening};
use search_tests::dice::Dice;
use search_tests::sample::{Doing, systems};

use super::Tally;
use super::case::Case;
use super::claims::{Observable, Sight};
use super::enumerator::Event;
use super::generator::Feature::*;
use super::generator::LINKS;
use super::safety::{Finding, Question};
use super::searches::{self, Comparison, Seen};

/// Some of these searches are infinite.
const STATES_MAX: u64 = 2_000;

/// Returns the query of a question, which notes the states that it sees if the question is open.
fn query(case: &Case, question: &Question, comparison: &Comparison<'_>) -> Query {
    let mut query = question.query(case);
    query.reduce = true;
    query.settings.max_states = Some(STATES_MAX);
    query.settings.minimize = false;
    if question.is_open {
        comparison.record_sights(&mut query.settings);
    }
    query
}

/// Checks that the enumerator has no finding, and no state that a proof has not seen.
pub(super) fn check_proof(question: &Question, comparison: &Comparison<'_>) {
    assert_eq!(comparison.answer.first(), None, "the proof is false");
    if question.is_open {
        let seen = comparison.seen.lock().unwrap().clone();
        assert_eq!(comparison.expected_sights().difference(&seen).next(), None, "the proof misses a state");
    }
}

fn compare_weaker(case: &Case, question: &Question, tally: &mut Tally) {
    let comparison = Comparison::new(case, question);
    for weakening in Weakening::ALL {
        let _doing = Doing(&|| format!("{weakening:?} of {question:?}"));
        let Query { mut settings, assumptions, .. } = query(case, question, &comparison);
        settings.prunes.extend(assumptions.iter().map(Predicate::not));

        if search::is_proved_on(weakening, &comparison.starts, &settings) {
            check_proof(question, &comparison);
            tally.count(format!("proved on {weakening:?}"));
        }
    }
}

/// Checks that no finding or prune lies on the way to a goal. Unlike a trace, a goal state has its events in the order of the search.
fn check_way_to_goal(query: &Query, start: &State, results: &Results) {
    let events = results.goal_state().map(State::history).unwrap_or_default();
    let mut cursor = PathCursor::new(query.settings.clone(), start);
    for event in &events[..events.len().saturating_sub(1)] {
        let outcome = cursor.step(event);
        let is_start = cursor.state().history().iter().all(|it| Event::of(it).cut.is_some());
        assert!(is_start || outcome == StepOutcome::Passed, "{outcome:?} in {events:#?}");
    }
}

/// Checks that a reduced search has a real trace to a state that it has seen.
fn check_reachable(case: &Case, sight: &Sight, history: u8, tally: &mut Tally) {
    let _doing = Doing(&|| format!("the way to {sight:?} with the history {history}"));
    let mut query = Question::open(case).query(case);
    query.reduce = true;
    query.settings.minimize = false;
    let wanted = sight.clone();
    let is_other = move |view: &View<'_>| view.sight() != wanted;
    if case.has(History) {
        let monitor = case
            .setup
            .history()
            .invariant("other", move |it, view| (*it != history || is_other(view)).into());
        query.settings.monitors.push(monitor);
    } else {
        query.settings.invariants.push(Predicate::holds("other", is_other));
    }

    let results = query.run(&&case.starts[..]).unwrap().results;
    let trace = results.trace.expect("the state is found again");
    let states = search::replay(&trace, &query.settings.delivery).unwrap();
    let end = PathCursor::at_end(query.settings.clone(), &states, &trace.events).check();
    assert!(matches!(end, StepOutcome::Failed(Verdict::Violated { .. })), "{:#?}", trace.events);

    let crashes = trace.events.iter().filter(|event| Event::of(event).is_crash());
    assert!(crashes.count() <= case.setup.crashes.into());
    let is_excluded =
        |state: &State| case.excluded.is_some_and(|it| it.holds(case.setup.program, &state.view()));
    assert!(!states.iter().any(is_excluded), "{:#?}", trace.events);

    if case.prune.is_some() {
        let wanted = sight.clone();
        query.settings.invariants.clear();
        query.settings.monitors.clear();
        query.settings.goals.push(Predicate::holds("there", move |view| view.sight() == wanted));
        query.settings.max_states = Some(STATES_MAX);
        check_way_to_goal(&query, &case.starts[0], &query.run(&&case.starts[..]).unwrap().results);
    }
    if trace.events.len() > results.stats.depth as usize {
        tally.count("trace with unrolled loops");
    }
}

fn compare_retrying(case: &Case, question: &Question, dice: &mut Dice, tally: &mut Tally) {
    let _doing = Doing(&|| format!("{question:?}"));
    let comparison = Comparison::new(case, question);
    let query = query(case, question, &comparison);
    let report = query.run(&&comparison.starts[..]).unwrap();
    if let Some(trace) = &report.results.trace {
        let target = search::Target::new(&report.results.verdict, &query.settings);
        assert!(target.is_reached_by(&trace.start, &trace.events), "{report}: {:#?}", trace.events);
        check_way_to_goal(&query, &comparison.starts[0], &report.results);
        return tally.count("finding");
    }
    if report.results.verdict != Verdict::Exhausted {
        return tally.count(if question.is_open { "states undecided" } else { "question undecided" });
    }

    check_proof(question, &comparison);
    if question.is_open && report.is_reduced() {
        tally.count("states exhausted");
        case.setup.program.features().iter().for_each(|feature| tally.count(format!("with {feature:?}")));

        let seen: Seen = comparison.seen.lock().unwrap().iter().filter(|it| it.2).cloned().collect();
        let expected = comparison.expected_sights();
        let any = seen.iter().nth(dice.roll() as usize % seen.len());
        for (sight, history, _) in seen.difference(&expected).take(8).chain(any) {
            check_reachable(case, sight, *history, tally);
        }
    }
}

#[test]
fn finite_systems_have_the_states_of_the_enumerator() {
    let mut tally = Tally::default();
    let is_sample = systems(400, 400, |seed| {
        let mut other_links = LINKS.to_vec();
        other_links.remove(seed as usize % LINKS.len());
        let case = Case::draw(seed, &other_links);
        if case.cannot_start() {
            return tally.count("cannot start");
        }
        for question in [Question::open(&case), Question::draw(&case, &mut Dice::new(seed))] {
            searches::compare_reduced(&case, &question, &mut tally);
            compare_weaker(&case, &question, &mut tally);
        }
    });
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &["reduction saves states", "reduction saves states with a history"]);
    tally.require(is_sample, &["proved on Lossy", "proved on BetweenServers", "proved on Duplicating"]);
}

#[test]
fn a_deadlock_within_a_depth_is_real_although_choices_may_not_count() {
    let mut tally = Tally::default();
    let is_sample = systems(800, 0, |seed| {
        let case = Case::draw(seed, &[Clients, Clocks, Assumption, Fifo]);
        if case.has(Choices) && case.is_countable() && !case.cannot_start() {
            for depth in 1..=5 {
                let question =
                    Question { ends: Some(Vec::new()), max_depth: Some(depth), ..Question::default() };
                searches::compare_reduced(&case, &question, &mut tally);
            }
        }
    });
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &["deadlock beyond the depth in events"]);
}

#[test]
fn retrying_systems_have_the_states_of_the_bounded_enumerator_and_only_real_ones() {
    let mut tally = Tally::default();
    let is_sample = systems(300, 400, |seed| {
        let case = Case::draw_retrying(seed);
        if case.cannot_start() {
            return tally.count("cannot start");
        }

        // The capacity of links causes deadlocks, and makes ways longer.
        let dice = &mut Dice::new(seed);
        let drawn = Question { ends: None, max_depth: None, ..Question::draw(&case, dice) };
        for question in [Question::open(&case), drawn] {
            if !case.has(ReliableFifo) {
                compare_retrying(&case, &question, dice, &mut tally);
            }
            compare_weaker(&case, &question, &mut tally);
        }
    });
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &["finding", "trace with unrolled loops", "proved on Lossy"]);
    for feature in [AtMostOnce, Fifo, Crashes, Choices, Actions, Clients, History, Assumption, Prune] {
        tally.require(is_sample, &[&format!("with {feature:?}")]);
    }
    assert!(!is_sample || tally.of("states exhausted") >= 4 * tally.of("states undecided"));
}

/// The enumerator's clients are always lazy.
#[test]
fn a_search_that_skips_lazy_clients_has_their_servers_and_their_verdict() {
    let mut tally = Tally::default();
    let is_sample = systems(400, 400, |seed| {
        let case = Case::draw(seed, &[Clocks, TimedCommands, History, Assumption, Symmetry]);
        if !case.has(Clients) {
            return tally.count("no clients");
        }

        let question = Question { is_monitored: case.has(Monitor), ..Question::open(&case) };
        let mut query = question.query(&case);
        let seen = Arc::new(Mutex::new(BTreeSet::new()));
        let noted = Arc::clone(&seen);
        query.reduce = true;
        query.settings.invariants.push(Predicate::holds("noted", move |view| {
            noted.lock().unwrap().insert([0, 1].map(|server| view.fields(server)));
            true
        }));
        let mut system = case.setup.system(false);
        system.set_pace(Pace::AdaptiveThenLazy);
        let report = query.run(&system).unwrap();

        let answer = question.judge(&case);
        assert_eq!(report.results.verdict.is_failure(), answer.findings.contains_key(&Finding::StaleRead));
        if report.notes.iter().any(|note| note.starts_with("lazy clients needed no search")) {
            let worlds = answer.depths.keys().map(|state| &case.graph.worlds[*state]);
            let expected = BTreeSet::from_iter(worlds.map(|world| [0, 1].map(|server| world.fields(server))));
            assert_eq!(*seen.lock().unwrap(), expected);
            tally.count("skipped");
        }
    });
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &["skipped"]);
}
