// INSTRUCTOR ONLY
//! The other designs differ from each other, and two of their mistakes give the viewer's fixtures. `tests/suites` grades them.

use raft::predicates as p;
use raft_variants::named::NAIVE;
use raft_variants::{ALL, Flaw, Variant, VariantServer};
use search::{Results, Settings, Verdict};

use crate::support::{Lab, bfs, bfs_from, client, clients, random_dfs, server, story, workload};

/// Three or more servers and two clients with an append each, without part 4's rule.
fn lab(flaw: Flaw, base: Variant, servers: u16, clients: u16) -> Lab<Variant> {
    let clients = (1..=clients).map(|number| (client(number), workload(&["APPEND:k:%a"])));
    Lab::new(&Variant { flaw, ..base }, servers, clients.collect())
}

#[track_caller]
fn assert_violates(results: &Results, expected: &str, depth: u32) {
    let Verdict::Violated { invariant, .. } = &results.verdict else { panic!("{}", story(results)) };
    assert_eq!(invariant, expected, "{}", story(results));
    assert_eq!(results.stats.depth, depth, "{}", story(results));
}

/// The designs differ: no two of them reach the same number of states.
#[test]
fn designs_differ() {
    let mut counts: Vec<(u64, &str)> = ALL
        .map(|(name, variant)| {
            let lab = Lab::new(&variant, 3, clients(1, &["PUT:k:v"]));
            let leader = lab.safety().goal(p::leads::<VariantServer>(server(1)));
            let leader = bfs(&lab.start(), &leader).goal_states;
            let depth = leader[0].depth() + 4;
            (bfs_from(&leader, &lab.safety().max_depth(depth)).stats.states, name)
        })
        .to_vec();
    counts.sort_unstable();
    assert!(counts.windows(2).all(|pair| pair[0].0 != pair[1].0), "{counts:?}");
}

/// Two leaders in one term, because a server voted twice. The viewer's tests use this trace to show that its
/// cause is found with a few keys.
#[test]
fn the_trace_of_a_double_vote_is_the_fixture_of_the_viewer() {
    let lab = lab(Flaw::VotesAgain, NAIVE, 3, 0);
    let settings = Settings::default().invariant(p::election_safety::<VariantServer>()).max_depth(8);
    let found = bfs(&lab.start(), &settings);
    assert_violates(&found, "election safety", 6);
    is_the_fixture("double_vote", &found, &settings, "bfs");
}

/// Two servers that commit different entries at one index, because one of them adopts the leader's
/// `commit_index` without a check.
#[test]
fn the_trace_of_different_entries_is_the_fixture_of_the_viewer() {
    let lab = lab(Flaw::TrustsCommit, NAIVE, 3, 2);
    let settings = Settings::default().invariant(p::state_machine_safety::<VariantServer>()).max_depth(120);
    let found = random_dfs(&lab.start(), &settings, 1, 3000);
    let Verdict::Violated { invariant, .. } = &found.verdict else { panic!("{}", story(&found)) };
    assert_eq!(invariant, "state machine safety", "{}", story(&found));
    is_the_fixture("different_entries", &found, &settings, "random");
}

/// Compares the trace with the viewer's fixture of that name. The fixture is from an older version of this
/// design, without the fields of later parts. With `UPDATE_FIXTURES` set, it is written again.
#[track_caller]
fn is_the_fixture(name: &str, found: &Results, settings: &Settings, strategy: &str) {
    let origin = trace::file::Origin { lab: "raft".to_owned(), ..Default::default() };
    let trace = search::record::record(found, settings, origin, strategy).expect("it was found");
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../visualizer/trace/samples");
    let path = std::path::Path::new(folder).join(format!("{name}.json"));
    if std::env::var_os("UPDATE_FIXTURES").is_some() {
        trace.save(&path).unwrap();
    }
    let fixture = trace::TraceFile::load(&path).unwrap();
    let (expected, now) = (&fixture.verdict, &trace.verdict);
    assert_eq!(
        (&expected.kind, &expected.name),
        (&now.kind, &now.name),
        "run this test with UPDATE_FIXTURES=1"
    );
}
