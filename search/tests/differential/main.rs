//! Compares the engine with an enumerator that is written from the manual, on random systems in which all features meet.
//!
//! | module | job |
//! |---|---|
//! | [`generator`], [`program`], [`claims`] | draw a system, its handlers, and predicates |
//! | [`nodes`] | interprets the system for the engine |
//! | [`enumerator`], [`clocks`], [`graph`] | interpret it without the engine |
//! | [`safety`], [`liveness`] | judge its graph |
//! | [`case`], [`searches`], [`runs`], [`steps`], [`analyses`], [`proofs`], [`weaker`], [`foreign`] | compare the engine with them |
//! | [`networks`], [`queues`] | do the same for sparse networks on FIFO links |
//! | [`laws`] | compares whole queries with each other |

#![expect(
    clippy::unwrap_used,
    clippy::print_stderr,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

mod analyses;
mod case;
mod claims;
mod clocks;
mod enumerator;
mod foreign;
mod generator;
mod graph;
mod laws;
mod liveness;
mod networks;
mod nodes;
mod program;
mod proofs;
mod queues;
mod runs;
mod safety;
mod searches;
mod steps;
mod weaker;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use allocator as _;
use search_tests::dice::Dice;
use search_tests::sample::systems;

use self::case::Case;
use self::claims::Claim;
use self::enumerator::{Input, Step};
use self::generator::Feature::{self, *};
use self::generator::LINKS;
use self::graph::Graph;
use self::program::{FIRST_CLIENT, Kind};
use self::safety::Question;

/// The number of times that each kind of result occurred. A test that only ever sees one kind proves little.
#[derive(Debug, Default)]
struct Tally(BTreeMap<String, usize>);

impl Tally {
    fn count(&mut self, what: impl Into<String>) {
        *self.0.entry(what.into()).or_default() += 1;
    }

    fn of(&self, what: &str) -> usize {
        self.0.get(what).copied().unwrap_or(0)
    }

    /// Checks that each kind occurred several times, if the core of the sample was tested.
    fn require(&self, is_sample: bool, kinds: &[&str]) {
        assert!(!is_sample || kinds.iter().all(|kind| self.of(kind) >= 3), "{kinds:?} in {:#?}", self.0);
    }
}

/// Returns the name of a variant.
fn name(value: impl Debug) -> String {
    format!("{value:?}").chars().take_while(char::is_ascii_alphabetic).collect()
}

/// Returns whether a feature shows in the states or the steps of a system.
fn occurs(feature: Feature, case: &Case, lossy: Option<&Graph>) -> bool {
    let any_step =
        |graph: &Graph, is_it: &dyn Fn(&Step) -> bool| graph.edges.iter().flatten().any(|it| is_it(&it.0));
    let has_step = |is_it: &dyn Fn(&Step) -> bool| any_step(&case.graph, is_it);
    let locals = || case.graph.worlds.iter().flat_map(|world| (0..).zip(&world.nodes));
    let mut choosing = locals().filter_map(|(_, local)| Some(local.open.as_ref()?.input));
    let has_timer = |is_client: bool, kind: Kind| {
        locals().any(|(node, it)| {
            (node >= FIRST_CLIENT) == is_client && it.timers.iter().any(|it| it.kind == kind)
        })
    };
    let has_results = |count| {
        case.graph.worlds.iter().any(|world| {
            world.nodes.iter().filter(|local| local.fields.is_some_and(|it| it.results[0].is_some())).count()
                == count
        })
    };
    case.has(feature)
        && match feature {
            Duplicating | AtMostOnce | Fifo | ReliableFifo | Attributes => {
                has_step(&|step| matches!(step.event.input, Input::Message(_)))
            }
            Crashes => has_step(&|step| step.event.input == Input::Restart),
            Losses => lossy.is_some_and(|graph| any_step(graph, &|step| step.event.input == Input::Loss)),
            Choices => choosing.any(|input| !matches!(input, Input::Init | Input::Restart)),
            InitChoices => choosing.any(|input| input == Input::Init),
            RecoverChoices => choosing.any(|input| input == Input::Restart),
            Actions => has_step(&|step| matches!(step.event.input, Input::Action(_))),
            Cancels => has_step(&|step| step.event.node < FIRST_CLIENT && !step.cancelled.is_empty()),
            Clocks => has_timer(false, Kind::Lease) || has_timer(false, Kind::Wait),
            Clients => has_results(1),
            Monitor => has_results(2),
            InstantCommands => case.graph.edges.iter().enumerate().any(|(from, edges)| {
                let results = |state: usize| claims::Observable::results(&case.graph.worlds[state]);
                edges
                    .iter()
                    .any(|(step, to)| step.event.input == Input::Invoke && results(from) != results(*to))
            }),
            TimedCommands => has_timer(true, Kind::Lease) || has_timer(true, Kind::Wait),
            History => case.graph.worlds.iter().any(|world| world.history > 0),
            Assumption => case.excluded.is_some(),
            Prune => case.prune.is_some(),
            Symmetry | Switches | TwoTypes => true,
        }
}

/// Compares all searches and properties on the system of a seed. Returns the features that occur in it.
fn compare(seed: u64, tally: &mut Tally) -> Vec<Feature> {
    let case = Case::draw(seed, &[]);
    let dice = &mut Dice::new(seed);
    searches::compare(&case, &[Question::open(&case), Question::draw(&case, dice)], dice, tally);
    let lossy = compare_liveness(&case, dice, tally);
    Feature::all().filter(|feature| occurs(*feature, &case, lossy.as_ref())).collect()
}

/// Compares deadlock and liveness, without and with the system's losses. Returns the graph with losses.
fn compare_liveness(case: &Case, dice: &mut Dice, tally: &mut Tally) -> Option<Graph> {
    let mut compare = |losses| {
        let graph = Graph::for_liveness(case, losses);
        tally.count(if graph.is_some() { "graphs for liveness" } else { "too many debts" });
        runs::compare(case, graph.as_ref()?, losses, dice, tally);
        graph
    };
    compare(None);
    case.setup.losses.and_then(|losses| compare(Some(losses)))
}

#[test]
fn discharging_debts_changes_no_verdict() {
    let mut tally = Tally::default();
    let is_sample = systems(80, 160, |seed| {
        let case = Case::draw(seed, &[AtMostOnce, Fifo, ReliableFifo, Clients, Symmetry, Attributes]);
        compare_liveness(&case, &mut Dice::new(seed), &mut tally);
    });
    eprintln!("{:#?}", tally.0);

    assert!(!is_sample || 4 * tally.of("too many debts") < tally.of("graphs for liveness"));
    tally.require(is_sample, &["liveness: stuck", "liveness: livelock", "CanFinish: Trapped"]);
    tally.require(is_sample, &["at most once: Passed", "liveness beside another search"]);
}

#[test]
fn every_search_agrees_with_the_enumerator() {
    search::audit_enabled_events();
    let features: Vec<Feature> = Feature::all().collect();
    let mut pairs = BTreeSet::new();
    let mut tally = Tally::default();
    let is_sample = systems(800, 400, |seed| {
        let occurred = compare(seed, &mut tally);
        pairs.extend(occurred.iter().flat_map(|a| occurred.iter().map(|b| (*a, *b))));
        occurred.iter().for_each(|feature| tally.count(format!("with {feature:?}")));
        tally.count("systems");
    });
    eprintln!("{:#?}", tally.0);
    if !is_sample {
        return;
    }

    let excludes = |a, b| LINKS.contains(&a) && LINKS.contains(&b) || (a, b) == (ReliableFifo, Losses);
    let all = features.iter().flat_map(|a| features.iter().map(|b| (*a, *b)));
    let missing: Vec<_> =
        all.filter(|&(a, b)| a < b && !excludes(a, b) && !pairs.contains(&(a, b))).collect();
    assert!(missing.is_empty(), "these features never occurred together: {missing:?}");
    for property in ["NoDeadlock", "Eventually", "LeadsTo", "EventuallyAlways"] {
        for conclusion in ["Passed", "Failed", "Undecided"] {
            tally.require(is_sample, &[&format!("{property}: {conclusion}")]);
        }
    }
    for finding in ["Panic", "Violation", "LateViolation", "StaleRead", "StepViolation", "Deadlock", "Goal"] {
        tally.require(is_sample, &[&format!("safety: {finding}")]);
    }
    tally.require(is_sample, &["CanFinish: Passed", "CanFinish: Trapped", "CanFinish: Undecided"]);
    tally.require(
        is_sample,
        &["a capacity fits", "within a capacity: Failed", "within a capacity: Undecided"],
    );
    tally.require(is_sample, &["liveness: stuck", "liveness: livelock", "keep going: 2 failures"]);
    tally.require(is_sample, &["symmetry saves states", "reduction saves states", "way: Processes"]);
    tally.require(
        is_sample,
        &["reduction saves states with a history", "reduction saves states with a budget"],
    );
    tally.require(is_sample, &["default: Passed", "default: Failed"]);
    for strategy in ["random", "guided", "auto"] {
        let [found, missed] = ["found", "missed"].map(|word| tally.of(&format!("{strategy}: {word}")));
        assert!(found >= 19 * missed, "{strategy} finds too little");
    }
}

#[test]
fn the_reduction_keeps_the_messages_that_a_history_variable_tells_apart_late() {
    let mut tally = Tally::default();
    let is_sample = systems(200, 200, |seed| {
        let case = Case::draw_late(seed);
        searches::compare_reduced(&case, &Question::open(&case), &mut tally);
    });
    tally.require(is_sample, &["reduction saves states with a history"]);
}
