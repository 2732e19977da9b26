//! Compares the numbers in the analyses of a search with the enumerator: nearest misses, traps and profiles.

use std::collections::{BTreeMap, BTreeSet};

use ahash::{AHashMap, AHashSet};
use framework::Address;
use framework::testing::predicate::Part;
use search::{FinishAnswer, ProfileItem, Settings};
use search_tests::dice::Dice;
use search_tests::queries::{bfs, can_always_finish};
use search_tests::results::fingerprint;
use search_tests::sample::systems;

use super::Tally;
use super::case::Case;
use super::claims::{Claim, Observable, SO_FAR};
use super::enumerator::{Input, Local, World};
use super::generator::Feature::*;
use super::graph::Graph;
use super::liveness::Judge;
use super::nodes::address;
use super::program::{Fields, Program};
use super::safety::Question;

/// Draws a system whose states are the same for safety and for liveness, and perhaps a limit on its depth.
fn draw(seed: u64) -> (Case, Question) {
    let without = [Clocks, Clients, History, Assumption, Choices, InitChoices, RecoverChoices, Fifo];
    let case = Case::draw(seed, &without);
    let question = Question { max_depth: seed.is_multiple_of(4).then_some(4), ..Question::open(&case) };
    (case, question)
}

/// Runs an analysis with one thread, and checks that three threads give the same `text`.
fn with_any_threads<R>(
    settings: &Settings,
    analyze: impl Fn(&Settings) -> R,
    text: impl Fn(&R) -> String,
) -> R {
    let alone = analyze(settings);
    assert_eq!(text(&analyze(&settings.clone().threads(3))), text(&alone));
    alone
}

/// Returns the parts of a claim: the nodes that each is about, and its distance from holding in millionths unless it holds.
fn parts(claim: Claim, program: Program, state: &impl Observable) -> Vec<(Vec<Address>, Option<u64>)> {
    let servers = (0..program.servers).filter(|server| program.is_first_type(*server));
    let up: Vec<(Address, u8)> = servers.filter_map(|it| Some((address(it), state.mode(it)?))).collect();
    let pairs = up.iter().enumerate().flat_map(|(place, a)| up[place + 1..].iter().map(move |b| (a, b)));
    let left = |mode: u8| 1_000_000 - u64::from(mode) * 1_000_000 / SO_FAR as u64;
    match claim {
        Claim::AllAre(wanted) => {
            up.iter().map(|&(it, mode)| (vec![it], (mode != wanted).then(|| left(mode)))).collect()
        }
        Claim::AllDiffer => pairs.map(|(a, b)| (vec![a.0, b.0], (a.1 == b.1).then_some(left(0)))).collect(),
        _ => vec![(Vec::new(), (!claim.holds(program, state)).then_some(left(0)))],
    }
}

/// Returns the number of missing parts, and their distance from holding.
fn distance(claims: &[Claim], program: Program, state: &impl Observable) -> (usize, u64) {
    let missing: Vec<u64> =
        claims.iter().flat_map(|it| parts(*it, program, state)).filter_map(|it| it.1).collect();
    (missing.len(), missing.iter().sum())
}

#[test]
fn the_nearest_miss_is_that_of_the_enumerator() {
    let mut tally = Tally::default();
    let is_sample = systems(100, 1_200, |seed| {
        let (case, question) = draw(seed);
        let program = case.setup.program;
        let dice = &mut Dice::new(seed);
        let claims: Vec<Claim> = (0..2 + dice.below(3)).map(|_| Claim::draw(program, dice)).collect();
        let depths = question.judge(&case).depths;
        let visited = || depths.iter().map(|(state, depth)| (&case.graph.worlds[*state], *depth));
        let (least, depth) =
            visited().map(|(it, depth)| (distance(&claims, program, it), depth)).min().unwrap();
        if least.0 == 0 {
            return;
        }
        let goal =
            (0..).zip(&claims).map(|(number, claim)| claim.predicate(program, &format!("part {number}")));
        let settings = question.query(&case).settings.goal(goal.reduce(|all, part| all.and(&part)).unwrap());
        let results = with_any_threads(&settings, |settings| bfs(&case.starts[0], settings), fingerprint);
        let near = &results.missed.as_ref().unwrap().goals[0];
        assert_eq!(
            (distance(&claims, program, &near.state.view()), near.missing().count()),
            (least, least.0)
        );
        // Of states that are equally near, one in which nothing can change any more is preferred.
        assert!(near.state.depth() == depth || near.at_rest && near.state.depth() > depth);
        let as_near = visited().filter(|(world, _)| distance(&claims, program, *world) == least).count();
        assert_eq!(near.states, as_near as u64);
        assert!(case.follow(&near.trace).0.last().unwrap().is_same_state(&near.state));
        tally.count(if as_near > 1 { "several are as near" } else { "one is nearest" });

        // Each part counts the states in which it applies, and those in which it holds.
        let mut expected: BTreeMap<String, (u64, u64)> = BTreeMap::new();
        for (number, claim) in claims.iter().enumerate() {
            for (about, left) in visited().flat_map(|(world, _)| parts(*claim, program, world)) {
                let counts = expected.entry(Part::name_of(&format!("part {number}"), &about)).or_default();
                *counts = (counts.0 + 1, counts.1 + u64::from(left.is_none()));
            }
        }
        let counted = near.parts.iter().map(|part| (part.name.clone(), (part.asked, part.holds)));
        assert_eq!(counted.collect::<BTreeMap<_, _>>(), expected);

        // States that a budget cuts do not count.
        let results = bfs(&case.starts[0], &settings.max_states(depths.len() as u64 / 2 + 1));
        let near = &results.missed.as_ref().unwrap().goals[0];
        assert!(near.parts.iter().all(|part| part.asked <= results.stats.states));
        assert!(!matches!(claims[0], Claim::Among(_)) || near.parts[0].asked == results.stats.states);
        assert!(visited().any(|(world, _)| world.whole() == near.state.view().whole()));
    });
    tally.require(is_sample, &["several are as near", "one is nearest"]);
}

#[test]
fn traps_are_counted_as_by_the_enumerator() {
    let mut tally = Tally::default();
    let is_sample = systems(250, 400, |seed| {
        let (mut case, question) = draw(seed);
        // Liveness then has further crashes, so `runs` compares the traps of such a system.
        if case.setup.crashes > 0 && !case.has(ReliableFifo) {
            return tally.count("other states for liveness");
        }
        let dice = &mut Dice::new(seed);
        let goal = (0..128).filter(|_| dice.once_in(2)).map(|summary| 1 << summary).sum();
        let predicate = Claim::Among(goal).predicate(case.setup.program, "goal");
        let searched = question.judge(&case).depths.len() as u64;
        // As in a search for deadlocks, a crash that only uses up a restart is a step.
        let (ends, max_depth) = (Some(Vec::new()), question.max_depth);
        let answer = Question { ends, max_depth, ..Question::open(&case) }.judge(&case);
        // Debts make a trap deeper than its state of the system.
        let has_debts = case.has(Duplicating);
        let is_whole = !answer.is_cut && case.prune.take().is_none() && !(has_debts && max_depth.is_some());
        let Some(owing) = Graph::for_liveness(&case, None) else {
            return tally.count("too many debts");
        };
        let graph = if has_debts { &owing } else { &case.graph };
        let judge = Judge::new(&case, graph);

        let numbers: AHashMap<&World, usize> = case.graph.worlds.iter().zip(0..).collect();
        let visited = |states: Vec<usize>| -> BTreeSet<usize> {
            let number = |state: usize| numbers.get(&graph.worlds[state].system()).copied();
            let systems = states.into_iter().filter_map(number);
            systems.filter(|state| answer.depths.contains_key(state)).collect()
        };
        let goal_states = visited(judge.among(goal).collect()).len() as u64;
        let mut traps = judge.traps(goal);
        let deadlocks = visited(traps.iter().copied().filter(|trap| graph.is_at_rest(*trap)).collect());
        traps = Vec::from_iter(visited(traps));
        let found = with_any_threads(
            &question.query(&case).settings,
            |settings| can_always_finish(&case.starts[0], settings, &predicate),
            |found| format!("{:?}", found.answer),
        );
        assert_eq!(found.search.stats.states, searched);
        match found.answer {
            FinishAnswer::Always { goal_states: counted } => {
                assert!(!answer.is_cut && traps.is_empty() && counted == goal_states);
                tally.count("always");
            }
            FinishAnswer::Trap(trap) => {
                let (states, ends) = case.follow(&trap.trace);
                assert!(
                    traps.contains(ends.first().unwrap())
                        && states.last().unwrap().is_same_state(&trap.state)
                );
                tally.count(if is_whole { "trap" } else { "trap within a limit" });
                if is_whole {
                    assert_eq!(trap.at_rest, deadlocks.len() as u64);
                    assert_eq!(
                        (trap.exhausted, trap.traps, trap.goal_states),
                        (true, traps.len() as u64, goal_states)
                    );
                    // Crashes in `init` are events of the trace, but not steps of the graph.
                    let least = traps.iter().map(|trap| answer.depths[trap]).min().unwrap();
                    let in_init = case.start_depths.iter().map(|(depth, _)| *depth).max().unwrap();
                    assert!(
                        least <= trap.state.depth() && (has_debts || trap.state.depth() <= least + in_init)
                    );
                }
            }
            FinishAnswer::NotDecided { reason, probe } => {
                assert!(!is_whole, "{reason}");
                let probe = probe.unwrap();
                assert!(probe.sampled > 0 && probe.reached + probe.at_rest <= probe.sampled, "{probe:?}");
                tally.count("undecided");
            }
        }
    });
    tally.require(is_sample, &["always", "trap", "trap within a limit", "undecided"]);
}

/// Removes an item of a profile from a state, and returns its values.
fn take(item: &str, world: &mut World, servers: u8) -> Vec<String> {
    if item.starts_with("message") {
        return world.network.drain(..).map(|message| format!("{message:?}")).collect();
    }
    let locals = world.nodes[..servers.into()].iter_mut();
    if item.starts_with("timer") {
        return locals.flat_map(|local| local.timers.drain(..)).map(|timer| format!("{timer:?}")).collect();
    }
    let value = |local: &mut Local| {
        let mut down = Fields::default();
        let fields = local.fields.as_mut().unwrap_or(&mut down);
        match item {
            "Machine.fields" => format!("{:?}", std::mem::take(fields)),
            "Machine.fields.mode" => std::mem::take(&mut fields.mode).to_string(),
            "Machine.fields.timers" => std::mem::take(&mut fields.timers).to_string(),
            _ => panic!("unexpected item `{item}`"),
        }
    };
    locals.map(value).collect()
}

/// Returns the number of deliveries that change a node or what it has sent, and of those that do so again if they are repeated.
fn second_deliveries(case: &Case) -> (u64, u64) {
    let component = |state: usize, node: u8| {
        let world = &case.graph.worlds[state];
        (world.local(node), Vec::from_iter(world.network.iter().filter(|message| message.from == node)))
    };
    let mut repeated = AHashSet::new();
    for (state, edges) in case.graph.edges.iter().enumerate() {
        for (step, once) in edges.iter().filter(|(step, _)| !step.is_fault && step.changes) {
            let Input::Message(message) = step.event.input else { continue };
            let (again, _) =
                case.graph.edges[*once].iter().find(|(again, _)| again.event == step.event).unwrap();
            repeated.insert((component(state, message.to), message, again.changes));
        }
    }
    (repeated.len() as u64, repeated.into_iter().filter(|(.., changes)| *changes).count() as u64)
}

#[test]
fn a_profile_counts_what_the_enumerator_counts() {
    let mut tally = Tally::default();
    let is_sample = systems(100, 600, |seed| {
        let without = [Clocks, Clients, Choices, InitChoices, RecoverChoices, Attributes, TwoTypes, Actions];
        let case = Case::draw(
            seed,
            &[&without[..], &[AtMostOnce, Fifo, ReliableFifo, History, Assumption]].concat(),
        );
        let question = Question::default();
        let visited = question.judge(&case).depths;
        let settings = case.setup.settings();
        let profile = |settings: &Settings| search::Query::new(settings.clone()).profile(&case.starts[0]);
        let whole = with_any_threads(&settings, profile, |profile| format!("{:?}", profile.rows));
        assert_eq!(whole.states, visited.len() as u64);
        assert!(whole.rows.is_sorted_by_key(|row| row.without));
        for row in &whole.rows {
            let item = row.item.to_string();
            let mut rests: Vec<World> =
                visited.keys().map(|state| case.graph.worlds[*state].clone()).collect();
            let values: Vec<_> =
                rests.iter_mut().map(|it| take(&item, it, case.setup.program.servers)).collect();
            assert_eq!(row.without, AHashSet::from_iter(rests).len() as u64, "{item}");
            let absent = usize::from(!matches!(row.item, ProfileItem::Field { .. }));
            assert_eq!(row.distinct as usize, BTreeSet::from_iter(values.concat()).len() + absent, "{item}");
            for (bound, within) in &row.bounds {
                let is_small =
                    |values: &&Vec<String>| values.iter().all(|it| it.parse::<u64>().unwrap() <= *bound);
                assert_eq!(*within, values.iter().filter(is_small).count() as u64, "{item} {bound}");
            }
            tally.count(item.split([' ', '.']).next().unwrap());
        }
        if !case.has(Crashes) {
            // There is one type of node and one kind of message, which is not listed unless it has repeated effects.
            let expected = Some(second_deliveries(&case)).filter(|(_, changed)| *changed > 0);
            assert!(whole.repeats.iter().map(|repeat| (repeat.repeated, repeat.changed)).eq(expected));
            tally.count(if expected.is_some() { "repeats" } else { "no repeats" });
        }
        let cut = profile(&settings.max_states(whole.states / 2 + 1));
        assert!(
            cut.states == cut.search.stats.states && cut.rows.iter().all(|row| row.without <= cut.states)
        );
    });
    tally.require(is_sample, &["Machine", "message", "timer", "repeats", "no repeats"]);
}
