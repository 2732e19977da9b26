//! Compares reduced searches with brute force: they reach the same tuples of local states, and the same verdicts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use framework::testing::{Lab, LabOptions, Predicate, System};
use framework::{Address, Context, Node};
use search::{BreadthFirst, Budget, Reduction, Searched, Settings, State, Target, Verdict};
use serde::{Deserialize, Serialize};

use crate::brute_force::{Dice, End, Mishaps, Question, StepClaim, Switches, Table, World, enumerate, table};
use crate::on_disk::run_on_disk;
use crate::random_systems::{Naming, check_steps, claims, end_of, initial, settings};
use crate::sample::{seeds, share};
use crate::together::{report, run_together};

fn reduce(starts: &[State], settings: &Settings) -> Searched {
    BreadthFirst::new(settings).reduce(true).run(starts)
}

pub(crate) fn tuples(searched: &Searched) -> Option<u64> {
    match searched.reduction {
        Some(Reduction::On { tuples, .. }) => Some(tuples),
        _ => None,
    }
}

/// Searches with one thread; for some seeds also with more, with interruptions, or in several processes, to the same result.
pub(crate) fn reduce_in_all_ways(starts: &[State], settings: &Settings, seed: u64) -> Searched {
    let alone = reduce(starts, &settings.clone().threads(1));
    let others = match seed % 16 {
        0 => run_together(2 + (seed % 3) as usize, starts, settings, true),
        1 => {
            let settings = Settings { max_memory: Some(1 << 30), ..settings.clone() };
            vec![run_on_disk(starts, &settings, &mut Dice::new(seed), (true, true))]
        }
        threads @ (2 | 3 | 8) => vec![reduce(starts, &settings.clone().threads(threads as usize))],
        _ => Vec::new(),
    };
    for other in others {
        assert_eq!((report(&other.results), &other.reduction), (report(&alone.results), &alone.reduction));
    }
    alone
}

/// Draws a system, its links and faults, and starts: the initial state, or the goal states of an earlier stage.
fn draw(seed: u64, dice: &mut Dice, panics: u8) -> (Table, Question, Vec<State>, Vec<(World, u32)>) {
    let table = Table { panics, careful: dice.once_in(3), fuel: dice.below(2), ..table(seed ^ 0xbbbb_0000) };
    let table = Table { asleep: if dice.once_in(8) { 1 << dice.below(table.nodes) } else { 0 }, ..table };
    let mut starts = vec![initial(&table).0];
    if dice.once_in(4) {
        let first = Question { goals: claims(&table, dice, 2), max_depth: Some(3), ..Question::default() };
        let goals = search::bfs(&starts[0], &settings(&first)).goal_states;
        starts = if goals.is_empty() { starts } else { goals };
    }
    let worlds = starts.iter().map(|start| (World::of(start), start.depth())).collect();
    let mishaps = if dice.once_in(3) { Mishaps::random(&table, dice) } else { Mishaps::default() };
    (
        table,
        Question { switches: Switches::random(&table, dice), mishaps, ..Question::default() },
        starts,
        worlds,
    )
}

fn tuple_of(world: &World) -> World {
    let mut tuple = world.clone();
    tuple.drop_all();
    tuple
}

/// An unsound reduction: drops a state if another has its tuple and as many messages, whichever they are.
fn tuples_by_count(table: &Table, question: &Question, starts: &[(World, u32)]) -> BTreeSet<World> {
    let mut most: BTreeMap<World, usize> = BTreeMap::new();
    let mut open: Vec<World> = starts.iter().map(|(world, _)| world.clone()).collect();
    while let Some(world) = open.pop() {
        let (count, most) = (world.clone().drop_all().len() + 1, most.entry(tuple_of(&world)).or_default());
        if count > *most {
            *most = count;
            let happenings = world.happenings(table, &question.switches, &question.mishaps);
            open.extend(happenings.into_iter().filter_map(|happening| world.after(table, happening)));
        }
    }
    most.into_keys().collect()
}

#[test]
fn reaches_the_tuples_of_brute_force() {
    let (mut compared, mut halved, mut caught) = (0, 0, 0);
    for seed in 0..1600 {
        let _naming = Naming("tuples", seed);
        let (table, question, starts, worlds) = draw(seed, &mut Dice::new(seed), 0);
        let Some(answer) = enumerate(&table, &worlds, &question, 300) else { continue };
        let expected: BTreeSet<World> = answer.states.keys().map(tuple_of).collect();
        let seen: Arc<Mutex<BTreeSet<World>>> = Arc::default();
        let note = Arc::clone(&seen);
        let noted = Predicate::holds("noted", move |view| {
            note.lock().unwrap().insert(World::of_nodes(view));
            true
        });
        let searched = reduce_in_all_ways(&starts, &settings(&question).invariant(noted), seed);
        assert_eq!(searched.results.verdict, Verdict::Exhausted);
        assert_eq!(*seen.lock().unwrap(), expected.iter().map(World::shown).collect());
        // Without the reduction, there must have been nothing to reduce.
        assert_eq!(tuples(&searched).unwrap_or(answer.total()), expected.len() as u64);
        compared += 1;
        halved += u32::from(searched.results.stats.states * 2 <= answer.total());
        caught += u32::from(caught < 3 && tuples_by_count(&table, &question, &worlds) != expected);
    }
    assert!(compared > 1000 && halved > 100, "{compared} {halved}");
    assert_eq!(caught, 3, "these systems do not expose an unsound reduction");
}

#[test]
fn has_the_verdicts_of_brute_force() {
    let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
    for seed in seeds(2000) {
        let _naming = Naming("reduced verdicts", seed);
        let dice = &mut Dice::new(seed);
        // One kind of finding at a time: which of several comes first depends on the order of states.
        let kind = dice.below(4);
        let (table, mut question, starts, worlds) = draw(seed, dice, if kind == 0 { 20 } else { 0 });
        question.prunes = claims(&table, dice, 1);
        match kind {
            1 => question.never = claims(&table, dice, 3),
            2 => question.goals = claims(&table, dice, 3),
            3 => question.never_steps = vec![StepClaim::random(&table, dice)],
            _ => {}
        }
        let Some(answer) = enumerate(&table, &worlds, &question, 300) else { continue };
        let settings = Settings { minimize: dice.once_in(2), ..settings(&question) };
        let searched = reduce_in_all_ways(&starts, &settings, seed);
        let results = &searched.results;
        assert_eq!(std::mem::discriminant(&end_of(results)), std::mem::discriminant(&answer.end));
        check_steps(&table, &question, &settings, results);
        for state in &results.goal_states {
            assert!(question.goals.iter().any(|goal| goal.is_true(&table, &World::of(state))));
            let step = |state: State, event| state.step(&event, &search::Delivery::default()).unwrap();
            assert_eq!(
                World::of(&state.history().into_iter().fold(initial(&table).0, step)),
                World::of(state)
            );
        }
        if let Some(tuples) = tuples(&searched) {
            *counts.entry(results.verdict.word()).or_default() += 1;
            if answer.end == End::Exhausted {
                assert_eq!(tuples, answer.states.keys().map(tuple_of).collect::<BTreeSet<_>>().len() as u64);
            }
        }
    }
    assert!(counts.len() == 4 && counts.values().all(|count| *count > share(40)), "{counts:?}");
}

/// The lab's Raft with one command for each client, up to a term.
pub(crate) fn raft(servers: u16, clients: u16, term: u64) -> ([State; 1], Settings) {
    let own = raft_lab::Raft
        .options()
        .into_iter()
        .map(|option| (option.name.to_owned(), option.default.to_owned()))
        .collect();
    let options = LabOptions {
        servers: Some(servers),
        clients: Some(clients),
        workload: Some("PUT:k:v".to_owned()),
        seed: 0,
        own,
    };
    let scenario = raft_lab::Raft.scenario(&options).unwrap();
    let bound = raft_lab::predicates::term_above::<raft_lab::RaftServer>(term);
    (
        [State::initial(&scenario.system).unwrap()],
        Settings { invariants: scenario.invariants, ..Settings::default().prune(bound) },
    )
}

/// The expected numbers come from a separate program, which had no classes of messages.
#[test]
fn exhausts_the_raft_of_the_lab() {
    for ((starts, settings), expected, way) in
        [(raft(3, 1, 1), 6_836, 2), (raft(2, 1, 2), 1_219, 3), (raft(3, 0, 2), 2_073, 0)]
    {
        let searched = reduce_in_all_ways(&starts, &settings, way);
        let (tuples, results) = (tuples(&searched).unwrap(), searched.results);
        assert_eq!((results.verdict, tuples - results.coverage.prunes[0].1), (Verdict::Exhausted, expected));
        assert!(results.stats.states < 2 * tuples, "{} states", results.stats.states);
    }
}

#[test]
fn symmetry_loses_no_servers_of_raft() {
    let (starts, settings) = raft(3, 0, 3);
    let [all, with_images] = [false, true].map(|symmetry| {
        let seen: Arc<Mutex<BTreeSet<Vec<u8>>>> = Arc::default();
        let note = Arc::clone(&seen);
        let noted = Predicate::holds("noted", move |view| {
            let servers: Vec<_> = view.nodes::<raft_lab::RaftServer>().collect();
            note.lock().unwrap().insert(framework::testing::encode(&servers).unwrap());
            true
        });
        let results =
            reduce(&starts, &Settings { symmetry, invariants: vec![noted], ..settings.clone() }).results;
        assert_eq!(
            (results.verdict, results.coverage.symmetry.contains("are alike")),
            (Verdict::Exhausted, symmetry)
        );
        seen.lock().unwrap().clone()
    });
    assert!(all.len() > 2_000 && all == with_images, "{} {}", all.len(), with_images.len());
}

#[test]
fn a_budget_of_states_is_spent_exactly() {
    let (starts, settings) = raft(3, 1, 2);
    for (way, budget) in [(0, 777), (1, 100), (2, 3_001)] {
        let results = reduce_in_all_ways(&starts, &settings.clone().max_states(budget), way).results;
        assert_eq!((results.verdict, results.stats.states), (Verdict::BudgetSpent(Budget::States), budget));
        assert_eq!(results.coverage.complete_depth, None);
    }
}

#[test]
fn says_why_it_is_off() {
    let (starts, settings) = raft(3, 0, 1);
    let few = Predicate::holds("few messages", |view| view.envelopes().len() < 12);
    for (settings, reason) in [
        (settings.clone().invariant(few), "off: the predicate `few messages` reads the network"),
        (settings.clone().max_depth(5), "off: a depth limit counts every event"),
        (settings.stuck_unless(Predicate::never()), "off: a dominated state may be deadlocked"),
    ] {
        let searched = reduce(&starts, &settings);
        assert_eq!(searched.reduction.unwrap().to_string(), reason);
        assert_eq!(report(&searched.results), report(&search::bfs_from(&starts, &settings)));
    }
}

/// Sends itself ever greater numbers.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Chatter {
    /// The greatest number so far that is a multiple of `every`.
    noted: u32,
    every: u32,
    hangs_at: Option<u32>,
}

impl Node for Chatter {
    type Message = u32;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u32, ()>) {
        ctx.send(ctx.address(), 1);
    }

    fn on_message(&mut self, from: Address, number: u32, ctx: &mut Context<u32, ()>) {
        if self.hangs_at == Some(number) {
            std::thread::sleep(Duration::from_secs(3600));
        }
        if number.is_multiple_of(self.every) {
            self.noted = self.noted.max(number);
        }
        ctx.send(from, number + 1);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<u32, ()>) {}
}

fn chatter(every: u32, hangs_at: Option<u32>) -> [State; 1] {
    let mut system = System::new();
    system.add(Address::server(1), Chatter { noted: 0, every, hangs_at }).unwrap();
    [State::initial(&system).unwrap()]
}

#[test]
fn endless_silent_steps_hide_nothing() {
    let settings = Settings::default()
        .invariant(Predicate::for_each("nothing noted", |_, node: &Chatter| (node.noted == 0).into()));
    let results = reduce(&chatter(150, None), &settings).results;
    let trace = results.trace.unwrap();
    assert_eq!((results.verdict.word(), trace.events.len()), ("violated", 150));
    assert!(
        results.stats.states < 10
            && search::is_one_minimal(&trace, &Target::new(&results.verdict, &settings))
    );
}

#[test]
fn a_handler_that_hangs_in_saturation_has_a_trace() {
    let searched = reduce(
        &chatter(100, Some(7)),
        &Settings { handler_time: Duration::from_secs(1), ..Settings::default() },
    );
    assert!(tuples(&searched).is_some());
    assert_eq!(
        (searched.results.verdict.word(), searched.results.trace.unwrap().events.len()),
        ("handler-hung", 7)
    );
}

#[test]
fn handler_calls_bound_a_narrow_deep_space() {
    for threads in [1, 3] {
        let settings = Settings::default().max_states(150_000).threads(threads);
        let searched = BreadthFirst::new(&settings).max_handler_calls(5_000).run(&chatter(1, None));
        assert!(searched.out_of_work);
        // State n handles n messages.
        assert_eq!((searched.results.stats.states, searched.results.stats.handler_calls), (100, 5_050));
    }
}
