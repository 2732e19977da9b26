//! The engine, with the real network and in its own order, must find nothing that a proof has missed.

use framework::testing::{Event, Guidance, Lab, LabOptions, StepPredicate, View, variants};
use libtest_mimic::Trial;
use prover::{Problem, Prover, Stop};
use raft::predicates::{describe_shape, term_above};
use raft::{Handout, Inspect, Raft, RaftLab, RaftServer, Reconfigurable};
use raft_prover::{Bounds, Watched};
use raft_variants::Flaw;
use search::{Query, Random, Settings, State, Strategy, Verdict};

use crate::other::{Other, index_above};
use crate::trial;

#[derive(Clone, Copy, Debug)]
struct Case {
    servers: u16,
    clients: u16,
    /// It may name one spare server.
    admin: &'static str,
    max_term: u32,
    max_log: u64,
    crashes: u16,
    /// The states of a reduced search, and the steps of guided walks if that does not end.
    effort: u64,
}

const ELECTION: Case =
    Case { servers: 3, clients: 0, admin: "", max_term: 2, max_log: 8, crashes: 0, effort: 3000 };
const SMALL: [Case; 4] = [
    Case { servers: 1, admin: "LEARN:2;CHANGE:2", crashes: 1, ..ELECTION },
    Case { servers: 2, admin: "LEARN:3;CHANGE:1,3", ..ELECTION },
    Case { clients: 1, max_log: 2, ..ELECTION },
    Case { servers: 2, clients: 1, max_log: 2, crashes: 2, ..ELECTION },
];
const LARGE: Case = Case { admin: "LEARN:4;CHANGE:1,2,4", effort: 100_000, ..ELECTION };

/// A bug can make the states of a node endless.
const STATES_OF_BUG: usize = 10_000;

/// For each small case.
const FORBIDDEN_STEPS: usize = 10;

/// Without `--include-ignored`, one in so many of the other designs and of the flaws is audited.
const SAMPLED: usize = 3;

pub(crate) fn trials() -> Vec<Trial> {
    let sample = designs::sample();
    let is_left_out = |number: usize| number % SAMPLED != sample % SAMPLED;
    let mut trials = vec![
        trial("audit::reference", || is_proved(Handout, &SMALL)),
        trial("audit::reference_large", || is_proved(Handout, &[LARGE])),
        trial("audit::a_real_step_cannot_be_forbidden", real_steps_cannot_be_forbidden),
        // `tests/bugs` runs it with each seeded bug.
        trial("audit::seeded_bug", || is_not_falsely_proved(Handout)).with_ignored_flag(true),
    ];

    for (number, (name, _)) in raft_variants::right().enumerate() {
        let small = trial(format!("audit::design::{name}"), || is_proved(Other::named(name), &SMALL));
        trials.push(small.with_ignored_flag(is_left_out(number)));

        let large = trial(format!("audit::large::{name}"), || is_proved(Other::named(name), &[LARGE]));
        trials.push(large.with_ignored_flag(true));
    }

    let bases = ["quiet", "etcd-like", "batching"];
    for (number, flaw) in variants::<Flaw>()[1..].iter().enumerate() {
        let name = format!("{}+{flaw}", bases[number % bases.len()]);
        let design = Other::named(&name);
        let flawed = trial(format!("audit::flaw::{name}"), move || is_not_falsely_proved(design));
        trials.push(flawed.with_ignored_flag(is_left_out(number / bases.len())));
    }
    trials
}

fn is_proved<D: Reconfigurable<Server: framework::Node> + Default + Copy>(design: D, cases: &[Case]) {
    for case in cases {
        let (problem, query, start) = set_up(design, *case);
        let unreachable = audit(&problem, query, &start, usize::MAX);
        assert!(unreachable.as_ref().is_ok_and(Vec::is_empty), "{case:?}: {unreachable:?}");
    }
}

/// Audits a proof if there is one. Otherwise it audits the superset alone, which then has states that violate properties.
fn is_not_falsely_proved<D: Reconfigurable<Server: framework::Node> + Default + Copy>(design: D) {
    for case in SMALL {
        let (mut problem, mut query, start) = set_up(design, case);
        let mut result = audit(&problem, query.clone(), &start, STATES_OF_BUG);

        if matches!(result, Err(Stop::Suspected(_))) {
            problem.scenario.invariants.clear();
            problem.scenario.step_invariants.clear();
            query.settings.invariants.clear();
            query.settings.step_invariants.clear();
            result = audit(&problem, query, &start, STATES_OF_BUG);
        }
        assert!(!matches!(result, Err(Stop::Unsupported(_) | Stop::ReadsTooMuch(_))), "{case:?}: {result:?}");
    }
}

/// Declares the last step of random executions wrong, beside the states that the other servers have then. No proof may succeed.
fn real_steps_cannot_be_forbidden() {
    let mut random = Random::new(0);
    for case in SMALL {
        let (problem, query, _) = set_up(Handout, case);
        for _ in 0..FORBIDDEN_STEPS {
            let (before, event) = last_step(&problem, &query.settings, &mut random);
            let standings = standings(&before.view());
            let description = format!("{case:?}: {event:?} in {standings:?}");

            let mut problem = problem.clone();
            problem.scenario.invariants.clear();
            problem.scenario.step_invariants = vec![StepPredicate::new("forbidden", move |step| {
                (*step.event != event || self::standings(step.before) != standings).into()
            })];
            let stop = Prover::new(&problem, &mut |_| true).prove().err();
            assert!(matches!(stop, Some(Stop::Suspected(_))), "{description}: {stop:?}");
        }
    }
}

/// Returns the term, the last index and the commit index of each server.
fn standings(view: &View<'_>) -> Vec<[u64; 3]> {
    let servers = view.nodes::<Watched<RaftServer>>();
    servers.map(|(_, it)| [it.current_term(), it.last_index(), it.commit_index()]).collect()
}

/// Walks within the bounds of a problem, and returns the last step that changes the standing of a server.
fn last_step(problem: &Problem, settings: &Settings, random: &mut Random) -> (State, Event) {
    let is_within = |state: &State| {
        let standing = |node| problem.protocol.standing(state.view().any_node(node)?);
        state
            .addresses()
            .iter()
            .filter_map(|node| standing(*node))
            .all(|it| !it.is_pruned && it.round <= problem.max_round)
    };

    let mut state = State::initial(&problem.scenario.system).expect("the nodes start");
    let mut last = None;
    for _ in 0..50 + random.below(400) {
        let mut events = state.events(&settings.delivery);
        let event = events.swap_remove(random.below(events.len()));
        let next = state.step(&event, &settings.delivery).expect("the event is enabled");
        if !is_within(&next) {
            continue;
        }

        if standings(&next.view()) != standings(&state.view()) {
            last = Some((state, event));
        }
        state = next;
    }
    last.expect("a server has timed out")
}

/// Proves a system, and searches it for a violation or a state or a step outside the superset. Returns the unreachable goals.
fn audit(problem: &Problem, mut query: Query, start: &State, max_states: usize) -> Result<Vec<String>, Stop> {
    let mut may_continue = |states| states < max_states;
    let mut prover = Prover::new(problem, &mut may_continue);
    let proof = prover.prove()?;
    let unreachable = proof.unreachable.clone();
    prover.audit(proof, &mut query.settings);

    for strategy in [Strategy::Bfs, Strategy::Guided] {
        query.strategy = strategy;
        query.reduce = strategy == Strategy::Bfs;
        let results = query.run(start).expect("the options combine").results;
        match results.verdict {
            Verdict::Exhausted => break,
            Verdict::BudgetSpent(_) => {}
            verdict => {
                panic!("a false proof: {verdict} after {:#?}", results.trace.map(|trace| trace.events))
            }
        }
    }
    Ok(unreachable)
}

fn set_up<D: Reconfigurable<Server: framework::Node> + Default + Copy>(
    design: D,
    case: Case,
) -> (Problem, Query, State) {
    let spare = if case.admin.is_empty() { "0" } else { "1" };
    let defaults = Raft.options().into_iter().map(|option| (option.name, option.default));
    let own = defaults.chain([("admin", case.admin), ("spare", spare)]);
    let options = LabOptions {
        servers: Some(case.servers),
        clients: Some(case.clients),
        workload: Some("PUT:k:v".to_owned()),
        seed: 0,
        own: own.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
    };

    let bounds =
        Bounds { max_term: case.max_term, max_log: Some(case.max_log), has_crashes: case.crashes > 0 };
    let problem = raft_prover::problem(design, &options, bounds).expect("the options are valid");

    let mut scenario = RaftLab::scenario_of(&design, &options).expect("the options are valid");
    scenario.goals.clear();
    scenario.monitors.clear();
    let mut query = Query::of(&scenario);
    query.settings =
        query.settings.threads(1).max_states(case.effort).crashes(case.crashes).restarts(case.crashes);
    query.settings.prunes =
        vec![term_above::<D::Server>(case.max_term.into()), index_above::<D::Server>(case.max_log)];
    query.guidance = Guidance::default().abstracting(describe_shape::<D::Server>);

    // A search prunes nothing while an `init` waits for a choice.
    let mut start = State::initial(&scenario.system).expect("the nodes start");
    let delivery = &query.settings.delivery;
    let is_choice = |event: &Event| matches!(event, Event::Fire { timer, .. } if timer.is_choice());
    while let Some(choice) = start.events(delivery).into_iter().rfind(is_choice) {
        start = start.step(&choice, delivery).expect("the option is offered");
    }
    (problem, query, start)
}
