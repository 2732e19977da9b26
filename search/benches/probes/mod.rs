//! Compares the steps per second of random searches: the search on one and two threads, and Stateright's simulation over
//! the same nodes.

mod plain;

use std::time::{Duration, Instant};

use framework::testing::{Lab, LabOptions, Predicate, System};
use search::{Budget, RandomDfs, Settings, State, Verdict};
use stateright::{Checker, Model, UniformChooser};

use crate::peers::world::SharedNodes;
use crate::{say, short};

/// One workload.
pub(crate) struct Case {
    pub(crate) workload: &'static str,
    system: System,
    settings: Settings,
    depth: u32,
    /// Whether Stateright takes the same steps.
    compared: bool,
    /// The least number of steps a second on one thread, and of times the rate of Stateright.
    targets: Option<(f64, f64)>,
}

/// Returns every workload.
pub(crate) fn cases() -> Vec<Case> {
    const TARGETS: Option<(f64, f64)> = Some((300_000.0, 3.0));
    use models::{paxos, raft};
    let values = ["a", "b"];
    let safety = [raft::election_safety(), raft::log_matching(), raft::state_machine_safety()];
    let raft_safety = safety.into_iter().chain([framework::testing::predicate::results_ok()]).collect();
    let of_paxos = vec![paxos::agreement(), paxos::validity(&values)];
    let with = |invariants: Vec<Predicate>| Settings { invariants, ..Settings::default() };
    vec![
        Case {
            workload: "raft, 2 clients",
            system: raft::system(3, 2, 2, 3),
            settings: with(raft_safety),
            depth: 60,
            compared: true,
            targets: TARGETS,
        },
        Case {
            workload: "paxos",
            system: paxos::system(&values, 3),
            settings: with(of_paxos),
            depth: 60,
            compared: true,
            targets: TARGETS,
        },
        of_the_lab(),
    ]
}

/// Returns the Raft of the lab with all its properties, a monitor, crashes and restarts.
fn of_the_lab() -> Case {
    let own = raft_lab::Raft.options().into_iter();
    let own = own.map(|option| (option.name.to_owned(), option.default.to_owned())).collect();
    let options = LabOptions { own, clients: Some(2), ..LabOptions::default() };
    let scenario = raft_lab::Raft.scenario(&options).expect("the options make sense");
    let settings = Settings {
        invariants: scenario.invariants,
        step_invariants: scenario.step_invariants,
        monitors: scenario.monitors,
        ..Settings::default()
    };
    Case {
        workload: "raft of the lab, 2 clients, 3 crashes",
        system: scenario.system,
        settings: settings.crashes(3).restarts(3),
        depth: 200,
        compared: false,
        targets: None,
    }
}

/// Measures the selected workloads and prints the report.
pub(crate) fn run(quick: bool, selected: impl Fn(&str) -> bool) {
    let steps = if quick { 100_000 } else { 1_500_000 };
    say("\n# Random searches: steps per second\n");
    say(
        "| workload | depth | 1 thread | 2 threads | plain loop | Stateright | × Stateright | events tried per step |",
    );
    say("|---|--:|--:|--:|--:|--:|--:|--:|");
    let mut judged = Vec::new();
    for case in cases().iter().filter(|case| selected(case.workload)) {
        let median = |mut rates: Vec<f64>| {
            rates.sort_unstable_by(f64::total_cmp);
            rates[rates.len() / 2]
        };
        let (mut one, mut two, mut peer, mut tried) = (Vec::new(), Vec::new(), Vec::new(), 0.0);
        search(case, 2, steps / 10);
        for _ in 0..3 {
            let (rate, tried_per_step) = search(case, 1, steps);
            one.push(rate);
            tried = tried_per_step;
            two.push(search(case, 2, steps).0);
            if case.compared {
                peer.push(simulate(case, steps / 10));
            }
        }
        let (one, two) = (median(one), median(two));
        let start = State::initial(&case.system).expect("the nodes start");
        // The models' nodes run out of timers.
        let plain = (!case.compared)
            .then(|| per_second(steps, timed(true, || plain::walk(&start, case.depth, steps)).1));
        let peer = (!peer.is_empty()).then(|| median(peer));
        let times = peer.map_or("–".to_owned(), |peer| format!("{:.1}", one / peer));
        say(&format!(
            "| {} | {} | {} | {} | {} | {} | {times} | {tried:.2} |",
            case.workload,
            case.depth,
            short(one),
            short(two),
            plain.map_or("–".to_owned(), short),
            peer.map_or("–".to_owned(), short),
        ));
        if let (Some((rate, times)), Some(peer)) = (case.targets, peer) {
            let verdict = |met: bool| if met { "met" } else { "**missed**" };
            judged.push(format!(
                "| {} | at least {} steps a second on 1 thread: {} | at least {times} × Stateright: {} |",
                case.workload,
                short(rate),
                verdict(one >= rate),
                verdict(one >= times * peer)
            ));
        }
    }
    if !judged.is_empty() {
        say("\n| target | | |\n|---|---|---|");
        judged.iter().for_each(|line| say(line));
    }
}

/// Searches until so many states are taken. Returns the steps per second, and the events tried per step.
fn search(case: &Case, threads: usize, steps: u64) -> (f64, f64) {
    let start = State::initial(&case.system).expect("the nodes start");
    let settings = Settings { max_states: Some(steps), threads: Some(threads), ..case.settings.clone() };
    // With a number of probes, only events that change something are steps, as in Stateright.
    let random = RandomDfs { seed: 1, probes: case.compared.then_some(u64::MAX) };
    let (results, elapsed) =
        timed(threads == 1, || search::random_dfs(&start, &settings.max_depth(case.depth), random));
    assert_eq!(results.verdict, Verdict::BudgetSpent(Budget::States), "{}", case.workload);
    (per_second(steps, elapsed), results.stats.handler_calls as f64 / steps as f64)
}

/// Lets Stateright take so many steps. Returns its steps per second.
///
/// A step is the same on both sides: an event that changes the state. Both draw another event when one changes nothing, and both
/// begin again after `depth` steps. The first state of each path, which
/// Stateright also counts, is not a step. Stateright draws all events alike, the search prefers messages that are new, and samples its checks.
fn simulate(case: &Case, steps: u64) -> f64 {
    let mut model = SharedNodes::new(&case.system, &case.settings.invariants);
    model.steps_max = Some(case.depth);
    let (states, elapsed) = timed(true, || count_random_states(model, steps));
    let depth = u64::from(case.depth);
    per_second(states * depth / (depth + 1), elapsed)
}

/// Returns a result and the time it took: that of the processor, if one thread works and the system reports it, so that a
/// busy machine changes little.
fn timed<R>(one_thread: bool, work: impl FnOnce() -> R) -> (R, Duration) {
    let (begun, before) = (Instant::now(), processor_time());
    let result = work();
    let elapsed = begun.elapsed();
    let used = before.zip(processor_time()).map(|(before, after)| after - before);
    (result, used.filter(|_| one_thread).unwrap_or(elapsed))
}

/// Returns the processor time of this process so far, in steps of 10 ms.
fn processor_time() -> Option<Duration> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    // The name of the program, in parentheses, may contain blanks.
    let fields = stat.rsplit(')').next()?.split_whitespace().skip(11).take(2);
    let ticks: u64 = fields.map(|ticks| ticks.parse::<u64>().ok()).sum::<Option<u64>>()?;
    Some(Duration::from_millis(ticks * 10))
}

fn per_second(steps: u64, elapsed: Duration) -> f64 {
    steps as f64 / elapsed.as_secs_f64()
}

/// Counts the states of Stateright's random simulation, which ends when there are at least `states`.
///
/// # Panics
///
/// Panics when an invariant fails.
fn count_random_states(model: SharedNodes, states: u64) -> u64 {
    let states = usize::try_from(states).expect("a benchmark has fewer states");
    let builder = model.checker().threads(1).target_state_count(states);
    let checker = builder.spawn_simulation(1, UniformChooser).join();
    assert!(checker.discoveries().is_empty(), "the invariants hold");
    checker.state_count() as u64
}
