// INSTRUCTOR ONLY
//! A system of erased servers is still one of the solution's servers to code that names their type.

use framework::testing::AnyNode;
use raft::predicates::{Group, election_safety, leads};
use raft::{ErasedDesign, Handout, RaftServer};
use search::Settings;

use crate::support::{Lab, assert_goal, bfs, clients, server};

#[test]
fn an_erased_server_has_the_name_and_the_bytes_of_the_server() {
    let describe = |node: &dyn AnyNode| {
        let mut bytes = Vec::new();
        node.encode_into(&mut bytes).unwrap();
        (node.type_name(), node.as_any().is::<RaftServer>(), node.debug(), node.value(), bytes)
    };
    let typed = Lab::new(&Handout, 3, clients(1, &["PUT:k:v"])).system;
    let erased = Lab::new(&ErasedDesign(Handout), 3, clients(1, &["PUT:k:v"])).system;

    let [typed, erased] =
        [typed, erased].map(|system| Vec::from_iter(system.nodes().map(|(_, node)| describe(node))));
    assert_eq!(typed, erased);
}

#[test]
fn typed_properties_see_erased_servers() {
    let lab = Lab::new(&ErasedDesign(Handout), 3, Vec::new());
    let group = Group::<RaftServer>::of(&lab.system);
    assert_eq!(group.addresses().count(), 3);

    let settings =
        Settings::default().invariant(election_safety::<RaftServer>()).goal(leads::<RaftServer>(server(1)));
    assert_eq!(assert_goal(&bfs(&lab.start(), &settings)), 3);
}
