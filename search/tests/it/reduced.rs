//! Reduced searches of Raft and of endless systems: their counts, their budgets, and why they turn themselves off.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use framework::testing::{Lab, LabOptions, Predicate, System};
use framework::{Address, Context, Node};
use search::{Budget, Reduction, Report, Settings, State, Target, Verdict};
use search_tests::dice::Dice;
use search_tests::queries::{self, bfs_from};
use search_tests::results::report;
use serde::{Deserialize, Serialize};

use crate::on_disk::run_on_disk;
use crate::together::run_together;

fn reduce(starts: &[State], settings: &Settings) -> Report {
    search::certify_proofs();
    queries::reduced(starts, settings)
}

pub(crate) fn tuples(searched: &Report) -> Option<u64> {
    match searched.details.reduction {
        Some(Reduction::On { tuples, .. }) => Some(tuples),
        _ => None,
    }
}

/// Searches with one thread; for some seeds also with more, with interruptions, or in several processes, to the same result.
pub(crate) fn reduce_in_all_ways(starts: &[State], settings: &Settings, seed: u64) -> Report {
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
        assert_eq!(
            (report(&other.results), &other.details.reduction),
            (report(&alone.results), &alone.details.reduction)
        );
    }
    alone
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
        assert_eq!(searched.details.reduction.unwrap().to_string(), reason);
        assert_eq!(report(&searched.results), report(&bfs_from(&starts, &settings)));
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
        let mut query = queries::query(&settings);
        query.max_handler_calls = Some(5_000);
        let searched = query.run(&chatter(1, None)[0]).unwrap();
        assert!(searched.details.out_of_work);
        // State n handles n messages.
        assert_eq!((searched.results.stats.states, searched.results.stats.handler_calls), (100, 5_050));
    }
}
