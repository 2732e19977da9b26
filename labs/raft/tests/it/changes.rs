// INSTRUCTOR ONLY
//! A search says how far a membership change got, and its trace shows the change.

use framework::testing::{Lab, LabOptions};
use raft::predicates::term_above;
use raft::{Raft, RaftServer};
use search::{Query, Report, Strategy};

/// Searches the first term of one voter and one spare server.
fn searched(admin: &str, adapt: impl Fn(&mut Query)) -> (Report, String) {
    let defaults = Raft.options().into_iter().map(|option| (option.name, option.default));
    let own = defaults.chain([("spare", "1"), ("admin", admin)]);
    let own = own.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let options = LabOptions { servers: Some(1), clients: Some(0), own, ..LabOptions::default() };
    let scenario = Raft.scenario(&options).unwrap();

    let mut query = Query::of(&scenario);
    query.settings.prunes.push(term_above::<RaftServer>(1));
    query.tracker = Raft.tracker(&options);
    query.reduce = true;
    adapt(&mut query);

    let report = query.run(&scenario.system).unwrap();
    let tracked = query.tracker.unwrap().progress(false);
    (
        report,
        [tracked.lines, tracked.warnings, Vec::from_iter(tracked.missed.map(|it| format!("missed: {it}")))]
            .concat()
            .join("\n"),
    )
}

#[test]
fn each_change_is_reported() {
    let admins = ["", "CHANGE:1", "CHANGE:2;LEARN:2", "CHANGE:2|LEARN:2", "learn:2;change:1,2;change:1"];
    let reports = admins.map(|admin| format!("--admin '{admin}'\n{}", searched(admin, |_| {}).1));
    insta::assert_snapshot!(reports.join("\n\n"));
}

#[test]
fn the_report_agrees_with_a_search_for_the_joint_configuration() {
    let joint = raftkit::has::<RaftServer>(raftkit::S1, &raftkit::joint(&[raftkit::S1], &[raftkit::S2]));
    let (found, _) = searched("LEARN:2;CHANGE:2", |query| {
        query.reduce = false;
        query.settings.goals.push(joint.clone());
    });
    let first = found.results.stats.depth;

    for (depth, expected) in
        [(first - 1, "never began"), (first + 3, "never committed"), (first + 4, "C_new was committed")]
    {
        let (_, text) = searched("LEARN:2;CHANGE:2", |query| {
            query.reduce = false;
            query.settings.max_depth = Some(depth);
        });
        assert!(text.contains(expected), "depth {depth}: {text}");
    }
}

#[test]
fn walks_report_it_too() {
    let (_, text) = searched("LEARN:2;CHANGE:2", |query| {
        query.reduce = false;
        query.strategy = Strategy::Random;
        query.settings.max_states = Some(20_000);
    });
    assert!(text.ends_with("C_new was committed"), "{text}");
}

#[test]
fn each_kind_of_configuration_has_its_letter() {
    let (report, _) = searched("LEARN:2;CHANGE:1,2;RETAIN:1;FORGET:2", |query| {
        query.settings.goals = query.reachable.clone()
    });
    let state = &report.results.goal_states[0];
    let system = raft::system(&raft::Handout, 1, []).unwrap();

    let row = system.picture().unwrap().row(state.view().any_node(raftkit::S1).unwrap()).unwrap();
    let cells = row.columns().flat_map(|(.., cells)| cells).map(|cell| cell.text.as_str());
    assert_eq!(Vec::from_iter(cells), ["1", "1L", "1J", "1C", "1J", "1C", "1L"]);
}
