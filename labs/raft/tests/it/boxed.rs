// INSTRUCTOR ONLY
//! A system of boxed nodes is still one of the solution's nodes to code that names their types.

use framework::testing::AnyNode;
use raft::predicates::{Group, election_safety, leads};
use raft::{Handout, Installed, RaftClient, RaftServer};
use search::Settings;

use crate::support::{Lab, assert_goal, bfs, clients, server};

fn installed() -> Installed {
    Installed::install::<Handout>();
    Installed::default()
}

#[test]
fn a_boxed_node_has_the_name_and_the_bytes_of_the_node() {
    let describe = |node: &dyn AnyNode| {
        let mut bytes = Vec::new();
        node.encode_into(&mut bytes).unwrap();
        let rebuilt = node.rebuild(&bytes).unwrap();
        let too_long = node.rebuild(&[&bytes[..], &[0]].concat()).unwrap_err();
        assert!(too_long.to_string().ends_with("1 bytes are left over"), "{too_long}");

        let types = (rebuilt.as_any().is::<RaftServer>(), rebuilt.as_any().is::<RaftClient>());
        (node.type_name(), node.speaks(), types, rebuilt.debug(), node.boxed().value(), bytes)
    };
    let typed = Lab::new(&Handout, 3, clients(1, &["PUT:k:v"])).system;
    let boxed = Lab::new(&installed(), 3, clients(1, &["PUT:k:v"])).system;

    let [typed, boxed] =
        [typed, boxed].map(|system| Vec::from_iter(system.nodes().map(|(_, node)| describe(node))));
    assert_eq!(typed, boxed);
}

#[test]
fn typed_properties_see_boxed_servers() {
    let lab = Lab::new(&installed(), 3, Vec::new());
    let group = Group::<RaftServer>::of(&lab.system);
    assert_eq!(group.addresses().count(), 3);

    let settings =
        Settings::default().invariant(election_safety::<RaftServer>()).goal(leads::<RaftServer>(server(1)));
    assert_eq!(assert_goal(&bfs(&lab.start(), &settings)), 3);
}

#[test]
#[should_panic = "a process installs only one design"]
fn a_second_design_does_not_go_unnoticed() {
    installed();
    Installed::install::<raft::Leased>();
}
