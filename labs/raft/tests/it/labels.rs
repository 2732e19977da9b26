// INSTRUCTOR ONLY
//! The viewer's labels and counts of voters agree with what correct servers do, whatever their messages are.

use framework::testing::predicate::clients_done;
use raft::{Design, Handout};
use raft_variants::ALL;
use search::Settings;
use trace::Model;
use trace::model::picture::Room;

use crate::support::{Lab, clients, random_dfs};

const ROOM: Room = Room { width: 120, nodes: 9 };
const SEEDS: u64 = 12;

/// Random executions of three servers, up to the answers to two commands.
fn executions(design: &impl Design) -> Vec<Model> {
    let lab = Lab::new(design, 3, clients(1, &["PUT:k:v", "PUT:k:w"]));
    let settings = lab.terms_up_to(Settings::default(), 3).goal(clients_done()).max_depth(400);
    let execution = |seed| {
        let found = random_dfs(&lab.start(), &settings, seed, 20_000);
        Model::new(search::record::record(&found, &settings, Default::default(), "dfs").expect("it is found"))
    };
    (0..SEEDS).map(execution).collect()
}

/// A server wins and commits only with a majority on the screen, and a reply that completes one makes it do so.
fn check(name: &str, executions: &[Model], acts_at_once: bool) {
    let mut decisions = 0;
    for (model, step) in executions.iter().flat_map(|model| (1..=model.len()).map(move |step| (model, step)))
    {
        let label = model.label(step, 100);
        let table = Vec::from_iter(model.picture(step, ROOM).iter().map(|line| line.text())).join("\n");
        let is_leader = table.lines().any(|line| line.starts_with('>') && line.contains("leader"));
        let has_majority = table.contains('✓');

        if is_leader && (label.contains(" leads term") || label.contains(" commits ")) {
            assert!(has_majority, "{name}, step {step}: {label}\n{table}");
            decisions += 1;
        } else if acts_at_once && (label.starts_with("accepted") || label.starts_with("vote")) {
            assert!(!has_majority, "{name}, step {step}: {label}\n{table}");
        }
    }
    assert!(decisions >= 3 * executions.len(), "{name} has {decisions} decisions");
}

#[test]
fn the_counts_of_voters_are_those_by_which_correct_servers_decide() {
    check("the reference", &executions(&Handout), true);
    for (name, variant) in ALL {
        check(name, &executions(&variant), true);
    }
}
