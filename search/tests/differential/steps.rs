//! Compares single steps, later stages and trace files with the enumerator, on systems whose states both count alike.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use framework::testing::{Predicate, StepPredicate};
use search::{Budget, Settings, State, Verdict};
use search_tests::dice::Dice;
use search_tests::queries::{bfs, random_dfs};
use search_tests::sample::systems;
use trace::file::{Happening, Origin};
use trace::model::pending;

use super::case::Case;
use super::claims::{Claim, Observable, Whole};
use super::enumerator::{Event, Input, Semantics, World};
use super::generator::Feature::*;
use super::graph::Graph;
use super::nodes::address;
use super::safety::{Finding, Question};
use super::{Tally, searches};

fn plain_case(seed: u64) -> Case {
    Case::draw(seed, &[Clocks, Clients, History, Assumption, Attributes])
}

type Steps = Arc<Mutex<Vec<(Whole, Event, Whole)>>>;

/// Adds a step invariant that notes all it sees. It reads everything, so none of its results are cached.
fn record_steps(settings: Settings) -> (Settings, Steps) {
    let steps = Steps::default();
    let noted = Arc::clone(&steps);
    let invariant = StepPredicate::new("noted", move |step| {
        noted.lock().unwrap().push((step.before.whole(), Event::of(step.event), step.after.whole()));
        true.into()
    });
    (settings.step_invariant(invariant), steps)
}

fn sorted<T: Ord>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut items = Vec::from_iter(items);
    items.sort();
    items
}

#[test]
fn predicates_see_each_state_and_each_step_once() {
    systems(50, 600, |seed| {
        let case = plain_case(seed);
        let question = Question::open(&case);
        let answer = question.judge(&case);
        let Graph { worlds, edges, .. } = &case.graph;
        let states: Arc<Mutex<Vec<Whole>>> = Arc::default();
        let noted = Arc::clone(&states);
        let settings = question.query(&case).settings.invariant(Predicate::holds("noted", move |view| {
            noted.lock().unwrap().push(view.whole());
            true
        }));
        let (settings, steps) = record_steps(settings.threads(1 + seed as usize % 3));
        assert_eq!(bfs(&case.starts[0], &settings).verdict, Verdict::Exhausted);
        // Afterwards, the query finds out on the first state what the predicate reads.
        assert!(states.lock().unwrap().pop() == Some(worlds[0].whole()), "another last look");
        let expected = answer.depths.keys().map(|state| worlds[*state].whole());
        assert!(sorted(states.lock().unwrap().drain(..)) == sorted(expected), "other states");
        let expected = answer.expanded.iter().flat_map(|&state| {
            let changing = edges[state].iter().filter(|(step, _)| step.changes);
            changing.map(move |(step, to)| (worlds[state].whole(), step.event, worlds[*to].whole()))
        });
        assert!(sorted(steps.lock().unwrap().drain(..)) == sorted(expected), "other steps");

        // A `State` offers the same events as the compact form, and does not know the budgets.
        let start = &case.starts[0];
        let faults = start.fault_events(&settings.faults, &settings.delivery).unwrap();
        let offered =
            start.events(&settings.delivery).into_iter().chain(faults).map(|event| Event::of(&event));
        let offered: BTreeSet<Event> =
            offered.filter(|it| case.setup.crashes > 0 || !it.is_crash()).collect();
        assert_eq!(offered, case.with_all_crashes().edges[0].iter().map(|(step, _)| step.event).collect());
    });
}

#[test]
fn lost_messages_stand_in_for_the_crashes_that_a_search_skips() {
    let mut tally = Tally::default();
    let is_sample = systems(300, 600, |seed| {
        let case = Case::draw(seed, &[ReliableFifo, Clients, History, Assumption, Prune]);
        let seen = Arc::new(Mutex::new(BTreeSet::new()));
        let noted = Arc::clone(&seen);
        let settings = case.setup.settings().invariant(Predicate::holds("noted", move |view| {
            noted.lock().unwrap().insert(view.sight());
            true
        }));
        assert_eq!(bfs(&case.starts[0], &settings).verdict, Verdict::Exhausted);

        let worlds = &case.with_all_crashes().worlds;
        assert_eq!(*seen.lock().unwrap(), worlds.iter().map(Observable::sight).collect());
        tally.count(if worlds.len() > case.graph.worlds.len() { "skips states" } else { "skips none" });
    });
    tally.require(is_sample, &["skips states", "skips none"]);
}

/// A walk ends before its greatest depth only at a pruned state, or if nothing can change any more.
#[test]
fn a_walk_takes_the_steps_of_the_enumerator() {
    let mut tally = Tally::default();
    let is_sample = systems(200, 1_200, |seed| {
        let case = plain_case(seed);
        let question = Question { max_depth: Some(25), ..Question::open(&case) };
        let Graph { worlds, edges, .. } = &case.graph;
        let (settings, steps) = record_steps(question.query(&case).settings);
        let results = random_dfs(&case.starts[0], &settings, seed, Some(1));
        assert_eq!(results.verdict, Verdict::BudgetSpent(Budget::Probes));
        let steps = steps.lock().unwrap();
        let Some((first, ..)) = steps.first() else { return tally.count("no step") };
        let start = (0..case.graph.starts).find(|start| worlds[*start].whole() == *first).unwrap();
        let depth = steps.len() as u64 + u64::from(worlds[start].crashes);
        assert_eq!(results.stats.states, depth + 1);
        let end = steps.iter().fold(start, |state, (before, event, after)| {
            assert_eq!(question.prune_of(&case, state), None);
            let (step, to) = edges[state].iter().find(|(step, _)| step.event == *event).unwrap();
            assert!(
                step.changes && worlds[state].whole() == *before && worlds[*to].whole() == *after,
                "{event:?}"
            );
            tally.count(match (event.input, event.cut) {
                (_, Some(_)) => "crash in a handler",
                (Input::Restart, _) => "restart",
                _ => "other step",
            });
            *to
        });
        if question.prune_of(&case, end).is_some() {
            tally.count("pruned");
        } else if depth < 25 {
            assert!(edges[end].iter().all(|(step, _)| !step.changes));
            tally.count("deadlock");
        }
    });
    tally.require(is_sample, &["crash in a handler", "restart", "pruned", "deadlock"]);
}

#[test]
fn the_verdict_of_a_step_invariant_names_the_event() {
    let case = (0..).map(plain_case).find(|case| case.graph.starts == 1).unwrap();
    let settings =
        case.setup.settings().step_invariant(StepPredicate::new("nothing changes", |_| false.into()));
    for results in [bfs(&case.starts[0], &settings), random_dfs(&case.starts[0], &settings, 0, Some(3))] {
        let Verdict::Violated { invariant, outcome } = &results.verdict else {
            panic!("{}", results.verdict)
        };
        let [event] = &results.trace.as_ref().unwrap().events[..] else { panic!("one step violates it") };
        assert_eq!(invariant, "nothing changes");
        assert_eq!(outcome.reason(), format!("`nothing changes` does not hold (in the step: {event})"));
    }
}

/// Drops the pending messages of a state, apart from those of one sender.
fn drop_messages(state: &mut State, world: &mut World, sender: u8) {
    state.drop_pending_messages();
    state.undrop_messages_from(address(sender));
    world.network.retain(|message| message.from == sender);
}

#[test]
fn a_second_stage_starts_from_all_goal_states() {
    let mut tally = Tally::default();
    let is_sample = systems(100, 1_000, |seed| {
        let mut case = Case::draw(seed, &[Clocks, Clients, History, Assumption, Prune, InitChoices]);
        let dice = &mut Dice::new(seed);
        let first = Question { goals: vec![Claim::draw(case.setup.program, dice)], ..Question::default() };
        let Some((Finding::Goal(_), 1..)) = first.judge(&case).first() else { return };
        let mut states = bfs(&case.starts[0], &first.query(&case).settings).goal_states;
        if !case.has(Crashes) && dice.once_in(3) {
            states.push(case.starts[0].clone());
            tally.count("starts of different depths");
        }
        let sender = (case.has(Duplicating) && !dice.once_in(3)).then(|| dice.below(3));
        let mut worlds = Vec::new();
        for state in &mut states {
            let trace =
                search::Trace { start: case.starts[0].clone(), events: state.history(), found_len: 0 };
            let end = case.follow(&trace).1.pop_first().unwrap();
            let mut world = case.graph.worlds[end].clone();
            // Each stage has its own budgets.
            world.crashes = 0;
            world.restarts = 0;
            sender.inspect(|sender| drop_messages(state, &mut world, *sender));
            worlds.push(world);
        }
        case.setup.draw_switches(dice);
        let Some(graph) = Graph::from(worlds.clone(), &case.setup, Semantics::Safety, 1_000) else { return };
        let number = |world: &World| graph.worlds.iter().position(|other| other == world).unwrap();
        case.start_depths = states.iter().map(State::depth).zip(worlds.iter().map(number)).collect();
        case.graph = graph;
        case.starts = states;
        let mut questions = vec![Question::open(&case)];
        if case.starts.last().unwrap().depth() > 0 {
            questions.push(Question { is_fragile: false, max_depth: None, ..Question::draw(&case, dice) });
        }
        searches::compare(&case, &questions, dice, &mut tally);
        tally.count(if sender.is_some() { "dropped messages" } else { "kept messages" });
    });
    tally.require(is_sample, &["starts of different depths", "dropped messages", "kept messages"]);
}

#[test]
fn a_trace_file_shows_the_network_of_every_state() {
    let mut tally = Tally::default();
    let is_sample = systems(100, 400, |seed| {
        let case = Case::draw(
            seed,
            &[Duplicating, Attributes, Clocks, Clients, Choices, InitChoices, RecoverChoices],
        );
        // A step in a file cannot take back the messages that a crash in `init` prevents.
        if case.graph.starts > 1 {
            return;
        }
        let last = Claim::Among(1 << case.graph.worlds.last().unwrap().summary());
        let question = Question { never: vec![last], ..Question::default() };
        let settings = Settings { minimize: false, ..question.query(&case).settings };
        let results = random_dfs(&case.starts[0], &settings, seed, Some(5));
        let Some(file) = search::record::record(&results, &settings, Origin::default(), "random") else {
            return;
        };
        let model = trace::model::Model::new(file);
        for (step, state) in case.follow(&results.trace.unwrap()).0.iter().enumerate() {
            let shown: Vec<_> =
                (0..model.nodes()).flat_map(|node| pending::messages(&model, node, step)).collect();
            assert_eq!(shown.len(), state.network().len());
            let open = shown.iter().filter(|message| message.blocked.is_none());
            let open = open.map(|message| model.sentence(&Happening::Deliver { message: message.id }, 200));
            let events = state.events(&settings.delivery).into_iter().map(|event| event.to_string());
            let deliveries: BTreeSet<String> = events.filter(|event| event.contains("receives")).collect();
            assert_eq!(open.collect::<BTreeSet<_>>(), deliveries);
            tally.count(if shown.len() > deliveries.len() { "blocked messages" } else { "open messages" });
        }
    });
    tally.require(is_sample, &["blocked messages", "open messages"]);
}
