//! Compares the time to a bug of guided search, random walks and Stateright's simulation, on one thread and the same nodes.
//!
//! All three check the invariants of states only, so healing is off.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use clientserver::append_same_key_workload;
use framework::Address;
use framework::testing::{Guidance, Predicate, System};
use raft_lab::predicates::{Group, describe_shape};
use raft_lab::{AdminParser, Design, Options, Reconfigurable, add_servers};
use raft_variants::{ALL, Flaw, Variant, VariantServer};
use search::{RandomDfs, Settings, State};
use stateright::{Checker, Model, UniformChooser};

use crate::peers::world::SharedNodes;
use crate::say;

const DEPTH: u32 = 200;
const JOINT: &str = "LEARN:4;LEARN:5;CHANGE:3,4,5";

/// The bugs, each with the interval of snapshots and the administrator's commands that it needs.
const BUGS: [(Flaw, Option<u64>, &str); 6] = [
    (Flaw::ComparesLengths, None, ""),
    (Flaw::CountsOldTerms, None, ""),
    (Flaw::KeepsTail, Some(2), ""),
    (Flaw::OneCount, None, JOINT),
    (Flaw::NewMajorityAlone, None, JOINT),
    (Flaw::LeaderCounts, None, JOINT),
];

/// Prints the median time of each strategy for each bug.
pub(crate) fn run(quick: bool) {
    let (seeds, limit) = if quick { (1, Duration::from_secs(1)) } else { (3, Duration::from_secs(5)) };
    say("| bug | guided | random | Stateright's simulation |\n|---|--:|--:|--:|");
    for (flaw, snapshot_every, admin) in BUGS {
        let (system, invariants) = system(Variant { flaw, ..ALL[2].1 }, snapshot_every, admin);
        let start = State::initial(&system).expect("the nodes start");
        let all = invariants.iter().fold(Predicate::always(), |all, invariant| all.and(invariant));
        let settings =
            Settings { invariants, minimize: false, max_time: Some(limit), ..Settings::default() }.threads(1);
        let median = |finds: &dyn Fn(u64) -> bool| {
            let time = |seed| {
                let begun = Instant::now();
                if finds(seed) { begun.elapsed() } else { Duration::MAX }
            };
            let mut times: Vec<Duration> = (1..=seeds).map(time).collect();
            times.sort();
            let time = times[times.len() / 2];
            if time > limit { format!("over {limit:?}") } else { format!("{:.2} s", time.as_secs_f64()) }
        };
        let guidance = Guidance::default().abstracting(describe_shape::<VariantServer>);
        let guided =
            median(&|seed| search::guided(&start, &settings, &guidance, seed).results.trace.is_some());
        let random = median(&|seed| {
            search::random_dfs(&start, &settings.clone().max_depth(DEPTH), RandomDfs { seed, probes: None })
                .trace
                .is_some()
        });
        let stateright = median(&|seed| {
            // `discoveries` panics on a simulated path in which an action had no effect, so the invariant records its failure.
            let found = Arc::new(AtomicBool::new(false));
            let (all, flag) = (all.clone(), Arc::clone(&found));
            let watched = Predicate::new("all invariants", move |view| {
                let outcome = all.check(view);
                flag.fetch_or(!outcome.is_ok(), Ordering::Relaxed);
                outcome
            });
            let mut model = SharedNodes::new(&system, &[watched]);
            model.steps_max = Some(DEPTH);
            model.checker().threads(1).timeout(limit).spawn_simulation(seed, UniformChooser).join();
            found.load(Ordering::Relaxed)
        });
        say(&format!("| {flaw:?} | {guided} | {random} | {stateright} |"));
    }
}

/// Returns three members, two spare servers if there is an administrator, and two clients.
fn system(design: Variant, snapshot_every: Option<u64>, admin: &str) -> (System, Vec<Predicate>) {
    let commands = AdminParser::workload(admin, 5).expect("the commands parse");
    let options = Options { snapshot_every, noop: commands.is_some(), ..Options::default() };
    let mut system = System::new();
    let count = if commands.is_some() { 5 } else { 3 };
    let servers = add_servers(&mut system, &design, 3, count, &options).expect("the addresses differ");
    for client in [1, 2].map(Address::client) {
        system
            .add_client(client, design.client(&servers), append_same_key_workload(2))
            .expect("the addresses differ");
    }
    let group = Group::<VariantServer>::of(&system).with_members(servers[..3].iter().copied());
    let mut invariants = group.invariants();
    if let Some(commands) = commands {
        system
            .add_client(Address::named("admin"), design.admin(&servers), commands)
            .expect("the addresses differ");
        invariants.extend(group.membership_invariants());
    }
    (system, invariants)
}
