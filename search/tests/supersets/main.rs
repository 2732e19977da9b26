//! The prover against the engine, on random protocols with rounds. `PROOF_SYSTEMS=5000` tries more of them.

mod system;

use std::time::Duration;

use allocator as _;
use framework::testing::{ContextOf, Event, Links, Outcome, Predicate, StepPredicate, View};
use framework::{Address, Node};
use prover::{Growth, Problem, Prover, Stop};
use search::{Query, Random, Settings, State, Strategy, Verdict};
use search_tests::faults::tried_faults;
use serde::{Deserialize, Serialize};

use system::{Client, FACETS, Message, Rules, Server};

fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("PROOF_SYSTEMS").map_or(200, |count| count.parse().expect("it is a number"))
}

/// Ends the proofs of the most chaotic systems. Their supersets contain almost everything, and so would show no mistake.
fn budget() -> impl FnMut(usize) -> bool {
    let mut ticks = 0..10;
    move |_| ticks.next().is_some()
}

fn stop(problem: &Problem) -> Option<Stop> {
    Prover::new(problem, &mut |_| true).prove().err()
}

#[test]
fn every_reachable_state_and_step_is_in_the_superset() {
    let mut exhausted = 0;
    for seed in seeds() {
        let rules = Rules::new(seed);
        let problem = rules.problem();
        let mut budget = budget();
        let mut prover = Prover::new(&problem, &mut budget);
        let proof = match prover.prove() {
            Ok(proof) => proof,
            Err(Stop::Interrupted) => continue,
            Err(stop) => panic!("{rules:?}: {stop:?}"),
        };

        // Walks get deeper into a system that is too large.
        let mut query = Query::new(rules.settings().max_states(5000));
        prover.audit(proof, &mut query.settings);
        for strategy in [Strategy::Bfs, Strategy::Random] {
            query.strategy = strategy;
            let results = query.run(&problem.scenario.system).unwrap().results;
            match results.verdict {
                Verdict::BudgetSpent(_) => continue,
                Verdict::Exhausted => exhausted += 1,
                verdict => {
                    panic!("{rules:?}: {verdict} after {:#?}", results.trace.map(|trace| trace.events))
                }
            }
            break;
        }
    }
    assert!(exhausted > seeds().end / 3, "{exhausted}");
}

/// A step that changes the state, at the end of a random execution.
struct LastStep {
    before: State,
    event: Event,
    after: State,
}

fn walk(start: &State, settings: &Settings, random: &mut Random) -> Option<LastStep> {
    let mut last: Option<LastStep> = None;
    for _ in 0..random.below(40) {
        let before = last.as_ref().map_or(start, |step| &step.after).clone();
        let mut events = before.events(&settings.delivery);
        if !settings.faults.is_off() && random.percent(20) {
            events = tried_faults(&before, &settings.faults, &settings.delivery);
        }
        if events.is_empty() || settings.prunes[0].check(&before.view()).is_ok() {
            break;
        }

        let event = events.swap_remove(random.below(events.len()));
        let after = before.step(&event, &settings.delivery).expect("the event is enabled");
        if !after.is_same_state(&before) {
            last = Some(LastStep { before, event, after });
        }
    }
    last
}

fn read(view: &View<'_>, node: Address, facet: usize) -> Option<u8> {
    let of_server = view.node::<Server>(node).map(|server| server.facet(facet));
    of_server.or_else(|| Some(view.node::<Client>(node)?.answers))
}

/// Returns a test for whether a view agrees with a state on some facets. It reads them in a random order, up to the first difference.
fn resembles(state: &State, random: &mut Random) -> impl Fn(&View<'_>) -> bool + use<> {
    let mut facts = Vec::new();
    for &node in state.addresses() {
        facts.extend((0..FACETS).map(|facet| (node, facet, read(&state.view(), node, facet))));
    }
    facts.retain(|_| random.percent(80));
    random.shuffle(&mut facts);
    move |view| facts.iter().all(|&(node, facet, value)| read(view, node, facet) == value)
}

fn facets(server: &Server) -> [u8; FACETS] {
    std::array::from_fn(|facet| server.facet(facet))
}

/// Adds a property of a random form that this step violates. Returns `None` if the form needs a node that is down.
fn forbid(step: LastStep, problem: &mut Problem, random: &mut Random) -> Option<()> {
    let LastStep { before, event, after } = step;
    let of = |state: &State, node| Some((node, facets(state.view().node(node)?)));
    let was = resembles(&before, random);
    let is = resembles(&after, random);

    let scenario = &mut problem.scenario;
    match random.below(7) {
        0 => {
            let bad = of(&after, event.node())?;
            let check = move |node, server: &Server| Outcome::from((node, facets(server)) != bad);
            scenario.invariants.push(Predicate::for_each("forbidden", check));
        }
        1 => {
            let bad = [of(&after, Address::server(1))?, of(&after, *after.addresses().last()?)?];
            scenario.invariants.push(Predicate::for_each_pair("forbidden", move |a, b| {
                ([a, b].map(|(node, server)| (node, facets(server))) != bad).into()
            }));
        }
        2 => {
            let bad = [of(&before, event.node())?.1, of(&after, event.node())?.1];
            scenario.step_invariants.push(StepPredicate::for_each("forbidden", move |_, old, new, own| {
                (*own != event || [old, new].map(facets) != bad).into()
            }));
        }
        3 | 4 => scenario.invariants.push(Predicate::holds("forbidden", move |view| !is(view))),
        _ => scenario.step_invariants.push(StepPredicate::new("forbidden", move |step| {
            (*step.event != event || !was(step.before) || !is(step.after)).into()
        })),
    }
    Some(())
}

#[test]
fn a_property_that_an_execution_violates_is_never_proved() {
    let mut suspected = 0;
    let mut confirmed = 0;
    for case in 0..seeds().end * 5 {
        let rules = Rules::new(case / 5);
        let mut problem = rules.problem();
        let mut random = Random::new(!case);
        let start = State::initial(&problem.scenario.system).unwrap();
        let step = walk(&start, &rules.settings(), &mut random);
        if step.and_then(|step| forbid(step, &mut problem, &mut random)).is_none() {
            continue;
        }

        let mut budget = budget();
        let mut prover = Prover::new(&problem, &mut budget);
        let suspicion = match prover.prove() {
            Err(Stop::Suspected(suspicion)) => suspicion,
            Err(Stop::Interrupted) => continue,
            other => panic!("case {case}, {rules:?}: {:?}", other.err()),
        };
        suspected += 1;

        let mut settings = rules.settings();
        settings.invariants.clone_from(&problem.scenario.invariants);
        settings.step_invariants.clone_from(&problem.scenario.step_invariants);
        if let Some(results) = prover.confirm(&suspicion, &start, &settings) {
            assert!(matches!(results.verdict, Verdict::Violated { .. }), "case {case}: {}", results.verdict);
            search::replay(&results.trace.unwrap(), &settings.delivery).unwrap();
            confirmed += 1;
        }
    }
    assert!(suspected > seeds().end * 3 && confirmed > suspected * 3 / 4, "{confirmed} of {suspected}");
}

#[test]
fn what_the_argument_does_not_cover_is_refused() {
    let refusal = |problem: &Problem| match stop(problem) {
        Some(Stop::Unsupported(feature) | Stop::ReadsTooMuch(feature)) => feature,
        other => panic!("{other:?}"),
    };

    let checks: [fn(&View<'_>) -> bool; 4] = [
        |view| view.envelopes().len() < 1000,
        |view| view.timers(Address::server(1)).len() < 2,
        |view| view.durable(Address::server(1)).is_none_or(|durable| durable.bytes().len() == 2),
        |view| view.node::<Server>(Address::server(1)).cloned().is_none_or(|copy| copy.facet(0) < 2),
    ];
    for check in checks {
        let mut of_states = Rules::new(0).problem();
        of_states.scenario.invariants.push(Predicate::holds("nosy", check));
        assert_eq!(refusal(&of_states), "nosy");

        let mut of_steps = Rules::new(0).problem();
        of_steps.scenario.step_invariants.push(StepPredicate::new("nosy", move |step| {
            (step.event.node() != Address::server(1) || check(step.after)).into()
        }));
        assert_eq!(refusal(&of_steps), "nosy");
    }

    let mut ordered = Rules::new(0).problem();
    ordered.scenario.system.set_links(Links::Fifo);
    assert_eq!(refusal(&ordered), "fifo links");

    let mut large = Rules::new(0);
    large.servers = 13;
    assert_eq!(refusal(&large.problem()), "more than 12 nodes");
}

/// A client that counts its timeouts. Its states are unbounded, unless the count wraps around.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Counter {
    count: u64,
    ballast: String,
    wraps_at: Option<u64>,
    /// Whether each timeout sets one timer too many.
    leaks_timers: bool,
}

impl Node for Counter {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        ctx.set_timer((), Duration::from_millis(1));
    }

    fn on_message(&mut self, _: Address, _: Message, _: &mut ContextOf<Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut ContextOf<Self>) {
        self.count = (self.count + 1) % self.wraps_at.unwrap_or(u64::MAX);
        Node::init(self, ctx);
        if self.leaks_timers {
            Node::init(self, ctx);
        }
    }
}

/// The caller checks its limits of time and memory only when it is asked whether to continue.
#[test]
fn the_caller_is_asked_sooner_if_states_are_large() {
    let states_at_first_call = |bytes| {
        let mut problem = Rules::new(0).problem();
        let counter = Counter { ballast: "x".repeat(bytes), ..Counter::default() };
        problem.scenario.system.add(Address::client(2), counter).unwrap();

        let mut states = 0;
        let mut interrupt = |count| {
            states = count;
            false
        };
        let stop = Prover::new(&problem, &mut interrupt).prove().err();
        assert!(matches!(stop, Some(Stop::Interrupted)), "{stop:?}");
        states
    };

    let small = states_at_first_call(0);
    let large = states_at_first_call(200_000);
    assert!(large * 10 < small, "{large} large states, {small} small ones");
}

#[test]
fn many_states_are_blamed_on_their_cause() {
    let growth = |counter: Counter| {
        let mut problem = Rules::new(0).problem();
        problem.scenario.system.add(Address::client(2), counter).unwrap();

        let mut budget = budget();
        let mut prover = Prover::new(&problem, &mut budget);
        let _whatever_it_says = prover.prove();
        prover.growth()
    };

    assert_eq!(growth(Counter::default()), Some(Growth::Growing("count".to_owned())));
    let bounded = growth(Counter { wraps_at: Some(20), ..Counter::default() });
    assert_eq!(bounded, Some(Growth::Bounded("count".to_owned(), 20)));
    assert_eq!(growth(Counter { wraps_at: Some(3), ..Counter::default() }), None);

    let leaking = growth(Counter { wraps_at: Some(1), leaks_timers: true, ..Counter::default() });
    assert!(matches!(leaking, Some(Growth::Timers(_))), "{leaking:?}");
}
