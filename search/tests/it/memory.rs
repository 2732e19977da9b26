//! The peak resident size stays within 1.15 times the memory limit. Each case runs in a process of its own.
#![cfg(target_os = "linux")]
#![expect(
    clippy::print_stderr,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use allocator as _;
use framework::testing::{Action, Predicate, System};
use framework::{Address, Context, Data, Node};
use search::{Budget, Disk, Liveness, Query, Settings, State, Verdict};
use serde::{Deserialize, Serialize};

use crate::reduced::raft;

const LIMIT: u64 = 128 << 20;

/// Names the case that this process runs.
const CASE: &str = "SEARCH_MEMORY_CASE";

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Growing<T> {
    digits: Vec<u8>,
    ballast: T,
}

impl<T: Data> Node for Growing<T> {
    type Message = ();
    type Timer = u8;

    fn on_timer(&mut self, digit: u8, _: &mut Context<(), u8>) {
        self.digits.push(digit);
    }
    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), u8>) {}
}

fn growing(ballast: impl Data, digits: u8) -> State {
    let mut system = System::new();
    system.add(Address::server(1), Growing { digits: Vec::new(), ballast }).unwrap();
    (0..digits).for_each(|digit| system.add_action(Action::new(digit)).unwrap());
    State::initial(&system).unwrap()
}

/// Runs a case such as `raft spill`.
fn run(case: &str) {
    let (system, how) = case.split_once(' ').unwrap();
    let sets = |count| (0..count).map(|key| (key, BTreeSet::from([key]))).collect::<BTreeMap<u64, _>>();
    let start = match system {
        "small" => growing((), 4),
        "sets" => growing(sets(12), 4),
        "many-sets" => growing(sets(300), 10),
        "buffer" => growing("-".repeat(20_000), 30),
        _ => raft(3, 2, 9).0[0].clone(),
    };
    let folder = tempfile::tempdir().unwrap();
    let mut query = Query::new(Settings { max_memory: Some(LIMIT), threads: Some(2), ..Settings::default() });
    query.reduce = how.starts_with("reduce");
    query.disk = how.ends_with("spill").then(|| Disk::new(folder.path()));
    query.settings.max_states = query.disk.as_ref().map(|_| 2_500_000);
    query.losses = (how == "lose").then_some(1);
    match how {
        "can-finish" => query.liveness.push(Liveness::CanFinish(Predicate::never())),
        "livelock" | "lose" => query.liveness.push(Liveness::Eventually(Predicate::never())),
        _ => {}
    }
    let results = query.run(&start).unwrap().results;
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak =
        status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")).unwrap();
    let ratio = (peak.parse::<u64>().unwrap() << 10) as f64 / LIMIT as f64;
    eprintln!("{case}: {ratio:.2} times the limit, {} states, {}", results.stats.states, results.verdict);
    assert!((0.5..=1.15).contains(&ratio));
    let spills = system == "raft" && how == "spill";
    assert_eq!(results.verdict, Verdict::BudgetSpent(if spills { Budget::States } else { Budget::Memory }));
}

fn hold_the_limit(cases: &[&str]) {
    let fails = |case: &&&str| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", "memory::large_nodes_hold_the_limit", "--nocapture"]).env(CASE, case);
        let output = command.envs(host::ALLOCATOR_VARIABLES).output().unwrap();
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        !output.status.success()
    };
    assert_eq!(cases.iter().filter(fails).collect::<Vec<_>>(), Vec::<&&str>::new());
}

#[test]
fn large_nodes_hold_the_limit() {
    match std::env::var(CASE) {
        Ok(case) => run(&case),
        Err(_) => hold_the_limit(&["sets plain", "buffer plain", "many-sets spill", "buffer lose"]),
    }
}

#[test]
#[ignore = "fills the memory with millions of states"]
fn every_exhaustive_search_holds_the_limit() {
    hold_the_limit(&[
        "small plain",
        "raft plain",
        "raft spill",
        "raft reduce",
        "raft reduce and spill",
        "raft can-finish",
        "raft livelock",
        "raft lose",
    ]);
}
