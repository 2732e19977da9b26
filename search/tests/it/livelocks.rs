//! Compares the search for livelocks with brute force on random small systems.
//!
//! The engine looks for strongly connected components. This module has another method, Emerson and Lei's: from all states it takes
//! away those from which some event cannot have its turn, until nothing changes any more.

use std::collections::{BTreeMap, BTreeSet};

use search::{Budget, Settings, Verdict};

use crate::brute_force::{
    Claim, Dice, End, Happening, Mishaps, Question, Switches, Table, World, enumerate_some, follow, table,
};
use crate::random_systems::{Naming, initial, matrix, settings};
use crate::sample::{seeds, share};

/// Returns how many of `states` a run can start from and stay among them, although every event has its turn: again and again it
/// happens or is impossible.
fn endless(table: &Table, question: &Question, states: &[&World]) -> usize {
    let numbers: BTreeMap<&World, usize> = states.iter().copied().zip(0..).collect();
    let steps_of = |world: &&World| -> BTreeMap<Happening, Option<usize>> {
        let happenings = world.happenings(table, &question.switches, &question.mishaps).into_iter();
        let to = |happening| numbers.get(&world.after(table, happening)?).copied();
        happenings.map(|happening| (happening, to(happening))).collect()
    };
    let steps: Vec<_> = states.iter().map(steps_of).collect();
    // Crashes may happen, and never have to.
    let events: BTreeSet<Happening> =
        steps.iter().flatten().map(|(event, _)| *event).filter(|event| !event.is_crash()).collect();
    let mut rest = vec![true; states.len()];
    loop {
        let before = rest.clone();
        for event in &events {
            let stays = |to: &Option<usize>| to.is_some_and(|to| rest[to]);
            let has_turn = |state: usize| rest[state] && steps[state].get(event).is_none_or(stays);
            let mut reaching: Vec<bool> = (0..states.len()).map(has_turn).collect();
            let mut more = true;
            while more {
                more = false;
                for state in (0..states.len()).filter(|state| rest[*state]) {
                    if !reaching[state] && steps[state].values().flatten().any(|to| reaching[*to]) {
                        (reaching[state], more) = (true, true);
                    }
                }
            }
            rest = reaching;
        }
        if rest == before {
            return rest.into_iter().filter(|stays| *stays).count();
        }
    }
}

#[test]
fn livelocks_are_where_brute_force_finds_runs_without_end() {
    let (mut none, mut stuck, mut endless_runs, mut cut) = (0, 0, 0, 0);
    for seed in seeds(3000) {
        let _naming = Naming("livelock", seed);
        let table = table(seed ^ 0xbbbb_0000);
        let dice = &mut Dice::new(seed);
        let mut question = Question { switches: Switches::random(&table, dice), ..Question::default() };
        if dice.once_in(3) {
            question.mishaps = Mishaps::random(&table, dice);
        }
        if dice.once_in(5) {
            question.prunes.push(Claim::random(&table, dice));
        }
        let claim = Claim::random(&table, dice);
        let (start, worlds) = initial(&table);
        if claim.is_true(&table, &worlds[0].0) {
            continue;
        }
        let asked = settings(&question);
        question.prunes.push(claim);
        question.stuck = Some(vec![claim]);
        let answer = enumerate_some(&table, &worlds, &mut question, 150);
        let is_first = |world: &World| *world == worlds[0].0;
        let ends = |world: &World| {
            !is_first(world) && question.prunes.iter().any(|claim| claim.is_true(&table, world))
        };
        let expanded = answer
            .states
            .iter()
            .filter(|(world, depth)| question.max_depth.is_none_or(|max| **depth < max) && !ends(world));
        let endless = endless(&table, &question, &expanded.map(|(world, _)| world).collect::<Vec<_>>());

        let goal = claim.predicate("goal".to_owned());
        let mut text = None;
        for (threads, commutation) in matrix(seed) {
            let max_depth = question.max_depth;
            let settings = Settings { threads: Some(threads), commutation, max_depth, ..asked.clone() };
            let results = search::livelock(&start, &settings, &goal);
            let this =
                format!("{:?} {:?}", results.verdict, results.trace.as_ref().map(|trace| &trace.events));
            assert_eq!(*text.get_or_insert(this.clone()), this);
            match &results.verdict {
                Verdict::Stuck { .. } => {
                    assert_eq!(answer.end, End::Stuck);
                    stuck += 1;
                }
                Verdict::Livelock { round, .. } => {
                    assert!(matches!(answer.end, End::Exhausted | End::Depth), "{:?}", answer.end);
                    // Of the last level of a limited search, the engine may know the steps as well.
                    assert!(endless > 0 || answer.end == End::Depth);
                    endless_runs += 1;
                    let trace = results.trace.as_ref().unwrap();
                    let states = search::replay(trace, &settings.delivery).unwrap();
                    follow(&table, &question, &states, &trace.events);
                    let worlds: Vec<World> = (0..states.len())
                        .map(|place| World::of(&states[place]).after_faults_in(&trace.events[..place]))
                        .collect();
                    assert!(worlds.iter().all(|world| !ends(world)));
                    let around = &worlds[worlds.len() - 1 - round..];
                    assert!(*round > 0 && around.first() == around.last());
                    let taken: Vec<Happening> =
                        trace.events[trace.events.len() - round..].iter().map(Happening::of).collect();
                    for event in around[0].happenings(&table, &question.switches, &question.mishaps) {
                        let has_turn = |world: &World| {
                            let possible = world.happenings(&table, &question.switches, &question.mishaps);
                            !possible.contains(&event) || world.after(&table, event).as_ref() == Some(world)
                        };
                        assert!(
                            event.is_crash() || taken.contains(&event) || around.iter().any(has_turn),
                            "{event:?} is postponed forever"
                        );
                    }
                }
                Verdict::Exhausted => {
                    assert_eq!((&answer.end, endless), (&End::Exhausted, 0));
                    assert!(results.coverage.prunes.iter().all(|(_, cut)| *cut == 0));
                    none += 1;
                }
                Verdict::BudgetSpent(Budget::States) => {
                    assert_eq!((&answer.end, endless), (&End::Exhausted, 0));
                    assert!(results.coverage.prunes[0].1 > 0);
                }
                Verdict::BudgetSpent(_) => {
                    assert_eq!((&answer.end, endless), (&End::Depth, 0));
                    cut += 1;
                }
                other => panic!("{other}"),
            }
        }
    }
    let all = (none, stuck, endless_runs, cut);
    assert!(
        none > share(100) && stuck > share(100) && endless_runs > share(100) && cut > share(100),
        "{all:?}"
    );
}
