//! Compares the persistent sets, the symmetry and the capacity of FIFO links.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use framework::Address;
use framework::testing::{Links, Predicate};
use search::{Query, Results, Settings, State, Target, Verdict};
use search_tests::dice::Dice;
use search_tests::sample::{Doing, systems};

use super::Tally;
use super::case::Case;
use super::claims::Claim;
use super::generator::Feature::*;
use super::networks::{Bound, MODES, Machine, Network, Reached, Shape, number, tuple};
use super::safety::Question;
use super::searches::Comparison;

/// A machine and its mode.
type Local = (u8, u8);

/// Draws a network that is neither trivial nor large.
fn draw(seed: u64, shape: Shape, bound: Option<Bound>) -> (Network, Reached) {
    let dice = &mut Dice::keyed(seed, b"network");
    loop {
        let network = Network::draw(shape, dice);
        if let Some(reached) = network.enumerate(bound, 600).filter(|reached| reached.tuples.len() >= 8) {
            return (network, reached);
        }
    }
}

/// Draws such a network with few links, in which the machines choose if the seed is odd.
fn draw_sparse(seed: u64) -> (Network, Reached) {
    draw(seed, if seed % 2 == 1 { Shape::Choosing } else { Shape::Sparse }, None)
}

fn start(network: Network) -> State {
    State::initial(&network.system(Links::ReliableFifo)).unwrap()
}

fn with_persistent_sets(network: Network, settings: &Settings) -> Results {
    search::with_persistent_sets(&[start(network)], settings).expect("the reduction applies")
}

/// Returns a predicate that always holds, and the tuples that it has seen.
fn noting() -> (Predicate, Arc<Mutex<BTreeSet<Vec<u8>>>>) {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let noted = Arc::clone(&seen);
    let predicate = Predicate::holds("noted", move |view| {
        noted.lock().unwrap().insert(tuple(view));
        true
    });
    (predicate, seen)
}

fn compare_local_states_and_ends(seed: u64, tally: &mut Tally) {
    let (network, reached) = draw_sparse(seed);
    let _doing = Doing(&|| format!("seed {seed}: {network:?}"));

    let locals = Arc::new(Mutex::new(BTreeSet::new()));
    let noted = Arc::clone(&locals);
    let of_each = Predicate::for_each("noted", move |address, machine: &Machine| {
        noted.lock().unwrap().insert((number(address), machine.mode));
        true.into()
    });
    let (of_ends, ends) = noting();
    let mut settings = Settings::default().threads(1).invariant(of_each);
    settings.stuck = Some(vec![of_ends]);
    let results = with_persistent_sets(network, &settings);

    assert_eq!(results.verdict, Verdict::Exhausted);
    let expected = reached.tuples.iter().flat_map(|modes| (0..).zip(modes.iter().copied()));
    assert_eq!(*locals.lock().unwrap(), expected.collect::<BTreeSet<Local>>());
    assert_eq!(*ends.lock().unwrap(), reached.ends);
    if 2 * results.stats.states <= reached.levels.iter().sum() {
        tally.count(format!("half of the states are saved: {:?}", network.shape));
    }
}

/// Without the suspects that have idle steps, the search sees one end of this network only while some machine is choosing.
#[test]
fn persistent_sets_reach_a_deadlock_in_which_choices_change_nothing() {
    compare_local_states_and_ends(563, &mut Tally::default());
}

#[test]
fn persistent_sets_reach_every_local_state_and_every_end() {
    let mut tally = Tally::default();
    let is_sample = systems(200, 200, |seed| compare_local_states_and_ends(seed, &mut tally));
    eprintln!("{:#?}", tally.0);
    tally.require(
        is_sample,
        &["half of the states are saved: Sparse", "half of the states are saved: Choosing"],
    );
}

fn has_pair(modes: &[u8], pair: [Local; 2]) -> bool {
    pair.iter().all(|(node, mode)| modes[usize::from(*node)] == *mode)
}

/// Returns all pairs of locals, with the number of tuples that have each.
fn pairs(network: Network, reached: &Reached) -> BTreeMap<[Local; 2], usize> {
    let locals = Vec::from_iter((0..network.nodes).flat_map(|node| (0..MODES).map(move |mode| (node, mode))));
    let count = |pair| reached.tuples.iter().filter(|modes| has_pair(modes, pair)).count();
    let all = locals.iter().flat_map(|a| locals.iter().filter(|b| a.0 < b.0).map(|b| [*a, *b]));
    all.map(|pair| (pair, count(pair))).collect()
}

#[test]
fn persistent_sets_find_a_pair_of_local_states_exactly_if_it_occurs() {
    let mut tally = Tally::default();
    let is_sample = systems(60, 80, |seed| {
        let (network, reached) = draw_sparse(seed);
        let mut pairs = Vec::from_iter(pairs(network, &reached));
        let dice = &mut Dice::new(seed);
        pairs.sort_by_cached_key(|(_, count)| (*count, dice.roll()));

        // The rarest pairs are the easiest to miss.
        let absent = pairs.partition_point(|(_, count)| *count == 0);
        for &(pair, count) in pairs.iter().skip(absent.saturating_sub(1)).take(4) {
            let _doing = Doing(&|| format!("seed {seed}: {pair:?} in {network:?}"));
            let local = |(address, machine): (Address, &Machine)| (number(address), machine.mode);
            let invariant =
                Predicate::for_each_pair("apart", move |a, b| ([local(a), local(b)] != pair).into());
            let settings = Settings::default().threads(1).invariant(invariant);
            let results = with_persistent_sets(network, &settings);

            assert_eq!(results.verdict.is_failure(), count > 0, "{}", results.verdict);
            if let Some(trace) = &results.trace {
                assert!(Target::new(&results.verdict, &settings).is_reached_by(&trace.start, &trace.events));
            }
            tally.count(results.verdict.word());

            let of_all = Predicate::holds("apart", move |view| !has_pair(&tuple(view), pair));
            let settings = Settings::default().threads(1).invariant(of_all);
            let results = search::with_persistent_sets(&[start(network)], &settings);
            assert!(results.is_none_or(|it| it.verdict.is_failure() == (count > 0)));
        }
    });
    tally.require(is_sample, &["violated", "exhausted"]);
}

#[test]
fn persistent_sets_have_the_verdict_of_systems_with_other_features() {
    let mut tally = Tally::default();
    let is_sample = systems(200, 200, |seed| {
        let case = Case::draw(seed, &[Duplicating, AtMostOnce, Fifo]);
        if case.cannot_start() {
            return tally.count("cannot start");
        }

        let dice = &mut Dice::new(seed);
        let [first, second] = [(); 2].map(|()| dice.below(case.setup.program.modes));
        let never = |claim| Question { never: vec![claim], ..Question::default() };
        let questions = [
            never(Claim::AnyIs(first.max(1))),
            never(Claim::AnyTwo(first.max(1), second)),
            Question { ends: Some(Vec::new()), ..Question::default() },
            Question { is_fragile: true, ..Question::default() },
            Question::draw(&case, dice),
        ];
        for question in questions {
            let _doing = Doing(&|| format!("{question:?}"));
            let comparison = Comparison::new(&case, &question);
            let Query { mut settings, assumptions, .. } = question.query(&case);
            settings.prunes.extend(assumptions.iter().map(Predicate::not));

            let Some(Results { verdict, trace, .. }) =
                search::with_persistent_sets(&comparison.starts, &settings)
            else {
                tally.count("off");
                continue;
            };
            assert_eq!(verdict == Verdict::Exhausted, comparison.answer.first().is_none(), "{verdict}");
            trace.inspect(|trace| _ = case.follow(trace));
            tally.count(verdict.word());
        }
    });
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &["off", "exhausted", "violated", "handler-panicked"]);
}

fn query(capacity: Option<Bound>) -> Query {
    let mut query = Query::new(Settings::default().threads(1));
    query.capacity = capacity.map(|bound| bound.messages as u16);
    query
}

#[test]
fn symmetry_represents_every_state_on_reliable_links() {
    let mut tally = Tally::default();
    let is_sample = systems(200, 200, |seed| {
        let shape = if seed % 2 == 0 { Shape::Alike } else { Shape::AlmostAlike };
        let bound = (seed % 4 >= 2).then_some(Bound { messages: 2, loses: false });
        let (network, reached) = draw(seed, shape, bound);
        let _doing = Doing(&|| format!("seed {seed}: {network:?}"));

        let mut query = query(bound);
        query.settings.symmetry = true;
        let results = query.run(&network.system(Links::ReliableFifo)).unwrap().results;

        assert_eq!(results.stats.represented, reached.levels);
        let is_on = !results.coverage.symmetry.starts_with("off");
        assert!(is_on || shape == Shape::AlmostAlike, "{}", results.coverage.symmetry);
        assert_eq!(results.stats.levels != reached.levels, is_on);
        tally.count(if is_on { "on" } else { "off" });
    });
    tally.require(is_sample, &["on", "off"]);
}

#[test]
fn a_capacity_leaves_exactly_the_executions_that_fit() {
    let mut tally = Tally::default();
    let is_sample = systems(200, 200, |seed| {
        let bound = Bound { messages: 1 + seed as usize % 2, loses: seed % 4 >= 2 };
        let (network, reached) = draw(seed, Shape::Sparse, Some(bound));
        let _doing = Doing(&|| format!("seed {seed}: {bound:?} in {network:?}"));

        let (invariant, seen) = noting();
        let mut query = query(Some(bound));
        query.settings.invariants.push(invariant);
        let links = if bound.loses { Links::Fifo } else { Links::ReliableFifo };
        let results = query.run(&network.system(links)).unwrap().results;

        assert_eq!(results.verdict, Verdict::Exhausted);
        assert_eq!(*seen.lock().unwrap(), reached.tuples);
        // For the engine, a lost message is one that has not arrived.
        assert!(bound.loses || results.stats.levels == reached.levels);
        if network.enumerate(None, 1_000).is_none() {
            tally.count(format!("large without the bound, on {links} links"));
        }
    });
    tally.require(is_sample, &["large without the bound, on fifo links"]);
    tally.require(is_sample, &["large without the bound, on reliable-fifo links"]);
}
