//! Continuing after a failure, against the enumerator: every distinct failure, each with a shortest trace.

use std::collections::{BTreeMap, BTreeSet};

use framework::testing::System;
use framework::{Address, Context, Node};
use search::{RandomDfs, Results, Settings, State, Verdict};
use serde::{Deserialize, Serialize};

use crate::brute_force::{Dice, End, Question, Table, World, table};
use crate::random_systems::{Naming, check_steps, claims, end_of, initial, settings};

const DEPTH: usize = 4;

/// Returns the least depth of each violated invariant, and under `None` that of a panic; and the number of states.
fn failures(table: &Table, question: &Question) -> (BTreeMap<Option<usize>, usize>, u64) {
    let mut level = vec![World::initial(table)];
    let (mut seen, mut found) = (BTreeSet::from_iter(level.clone()), BTreeMap::new());
    for depth in 0..=DEPTH {
        for world in std::mem::take(&mut level) {
            for number in (0..question.never.len()).filter(|n| question.never[*n].is_true(table, &world)) {
                found.entry(Some(number)).or_insert(depth);
            }
            let happenings = world.happenings(table, &question.switches, &question.mishaps);
            for happening in happenings.into_iter().filter(|_| depth < DEPTH) {
                match world.after(table, happening) {
                    Some(next) => level.extend(seen.insert(next.clone()).then_some(next)),
                    None => _ = found.entry(None).or_insert(depth + 1),
                }
            }
        }
    }
    (found, seen.len() as u64)
}

#[test]
fn finds_every_failure_once() {
    let mut several = 0;
    for seed in 0..300 {
        let _naming = Naming("keep going", seed);
        let dice = &mut Dice::new(seed);
        let table = Table { panics: 15, links: dice.below(4), ..table(seed ^ 0x7272_0000) };
        let question =
            Question { never: claims(&table, dice, 4), max_depth: Some(DEPTH as u32), ..Question::default() };
        let (start, settings, (expected, states)) =
            (initial(&table).0, settings(&question), failures(&table, &question));
        let checked = |results: &Results| {
            check_steps(&table, &question, &settings, results);
            let number = if let End::Violated(number) = end_of(results) { Some(number) } else { None };
            (number, results.trace.as_ref().unwrap().events.len())
        };
        let found = search::keep_going(&settings, |settings| search::bfs(&start, settings));
        assert_eq!(found.failures.iter().map(checked).collect::<BTreeMap<_, _>>(), expected);
        assert_eq!((found.failures.len(), found.rest.stats.states), (expected.len(), states));
        several += u32::from(expected.len() > 1);

        let walked = search::keep_going(&settings, |settings| {
            search::random_dfs(&start, settings, RandomDfs { seed, probes: Some(30) })
        });
        assert!(walked.failures.iter().map(checked).all(|(failure, len)| expected[&failure] <= len));
        assert!(walked.rest.trace.is_none(), "{}", walked.rest.verdict);
    }
    assert!(several > 100, "{several}");
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Fragile;

impl Node for Fragile {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        (0..3).for_each(|number| ctx.send(ctx.address(), number));
    }

    fn on_message(&mut self, _: Address, number: u8, _: &mut Context<u8, ()>) {
        assert!(number == 2, "got {number}");
        panic!("elsewhere");
    }
}

#[test]
fn panics_differ_by_location_and_are_not_deadlocks() {
    let mut system = System::new();
    system.add(Address::server(1), Fragile).unwrap();
    let (start, settings) =
        (State::initial(&system).unwrap(), Settings { stuck: Some(Vec::new()), ..Settings::default() });
    let found = search::keep_going(&settings, |settings| search::bfs(&start, settings));
    let words: Vec<&str> = found.failures.iter().map(|results| results.verdict.word()).collect();
    assert_eq!((words, found.rest.verdict), (vec!["handler-panicked"; 2], Verdict::Exhausted));
}
