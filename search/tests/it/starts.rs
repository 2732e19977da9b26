//! Searches from several states: a start is never pruned, systems are not mixed, and deep starts are checked.

use std::time::Duration;

use framework::testing::{Predicate, System};
use framework::{Address, Context, Node};
use search::{Budget, Results, Settings, State, Verdict};
use search_tests::queries::{bfs, bfs_from, random_dfs};
use serde::{Deserialize, Serialize};

/// Counts its timer, with a pseudo-random number that does not repeat for a long time.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter {
    n: u64,
    bits: u16,
    padding: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Toss {
    Heads,
    Tails,
}

impl Node for Counter {
    type Message = ();
    type Timer = Toss;

    fn init(&mut self, ctx: &mut Context<(), Toss>) {
        ctx.set_timer(Toss::Heads, Duration::from_millis(1)..=Duration::from_millis(9));
        ctx.set_timer(Toss::Tails, Duration::from_millis(1)..=Duration::from_millis(9));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), Toss>) {}

    fn on_timer(&mut self, toss: Toss, ctx: &mut Context<(), Toss>) {
        self.n += 1;
        self.bits = self.bits << 1 | u16::from(matches!(toss, Toss::Heads));
        ctx.set_timer(toss, Duration::from_millis(1)..=Duration::from_millis(9));
    }
}

fn counter(padding: usize) -> State {
    let mut system = System::new();
    let padding = vec![u64::MAX; padding];
    system.add(Address::server(1), Counter { n: 0, bits: 0, padding }).unwrap();
    State::initial(&system).unwrap()
}

fn count_is(n: u64) -> Predicate {
    Predicate::holds(format!("n is {n}"), move |view| {
        view.nodes::<Counter>().any(|(_, counter)| counter.n == n)
    })
}

fn after(start: &State, events: usize) -> State {
    let delivery = &Settings::default().delivery;
    (0..events).fold(start.clone(), |state, _| state.step(&state.events(delivery)[0], delivery).unwrap())
}

#[test]
fn a_start_is_expanded_also_where_another_start_reaches_it_and_it_would_be_pruned() {
    let begin = counter(0);
    let later = after(&begin, 3);
    let settings = Settings::default().prune(count_is(3)).invariant(count_is(5).not()).max_depth(8);
    let alone = bfs(&later, &settings);
    assert!(matches!(alone.verdict, Verdict::Violated { .. }), "{}", alone.verdict);
    let together = bfs_from(&[begin, later], &settings);
    assert!(matches!(together.verdict, Verdict::Violated { .. }), "{}", together.verdict);
}

#[test]
fn a_start_deeper_than_the_limit_is_checked() {
    let begin = counter(0);
    let later = after(&begin, 5);
    let settings = Settings::default().invariant(count_is(5).not()).max_depth(2);
    let results = bfs_from(&[begin.clone(), later], &settings);
    assert!(matches!(results.verdict, Verdict::Violated { .. }), "{}", results.verdict);
    let results = bfs(&begin, &settings);
    assert_eq!(results.verdict, Verdict::BudgetSpent(Budget::Depth));
}

#[test]
fn an_invariant_comes_before_a_goal_of_the_same_depth_also_in_a_start() {
    let begin = counter(0);
    let later = after(&begin, 2);
    let invariant = Predicate::holds("not both heads", |view| {
        view.nodes::<Counter>().all(|(_, counter)| counter.n < 2 || counter.bits != 3)
    });
    let goal = Predicate::holds("both tails", |view| {
        view.nodes::<Counter>().any(|(_, counter)| counter.n == 2 && counter.bits == 0)
    });
    let settings = Settings::default().invariant(invariant).goal(goal);
    let results = bfs_from(&[begin, later], &settings);
    assert!(matches!(results.verdict, Verdict::Violated { .. }), "{}", results.verdict);
}

#[test]
#[should_panic(expected = "must come from one call of `State::initial`")]
fn states_of_two_systems_are_not_mixed() {
    bfs_from(&[counter(0), counter(0)], &Settings::default().max_depth(1));
}

/// The tables of a random search are emptied when they are full, which changes nothing.
#[test]
fn a_random_search_finds_the_same_with_full_tables() {
    // A pattern that one probe in some thousands shows at its end.
    let pattern = Predicate::holds("not this pattern", |view| {
        view.nodes::<Counter>().all(|(_, counter)| counter.n < 16 || counter.bits & 0xfff != 0xab5)
    });
    let settings = Settings { minimize: false, ..Settings::default().invariant(pattern).max_depth(16) };
    let [small, large] = [0, 500].map(|padding| random_dfs(&counter(padding), &settings, 1, Some(20_000)));
    assert!(matches!(small.verdict, Verdict::Violated { .. }), "{}", small.verdict);
    // A node takes some 20 kilobytes, and many of them are different, so they do not fit.
    assert!(large.stats.states > 20_000, "{} states", large.stats.states);
    let way = |results: &Results| format!("{:?}", results.trace.as_ref().unwrap().events);
    assert_eq!((&small.verdict, way(&small)), (&large.verdict, way(&large)));
}

#[test]
fn a_random_search_without_a_depth_ends_with_its_states() {
    let settings = Settings::default().max_states(1_000);
    let results = random_dfs(&counter(0), &settings, 1, None);
    assert_eq!(results.verdict, Verdict::BudgetSpent(Budget::States));
    assert!(results.stats.states < 1_100, "{}", results.stats.states);
}
