// INSTRUCTOR ONLY
//! The systems that the `lab` command builds.

use std::collections::BTreeMap;

use framework::testing::{Lab, LabOptions};
use paxos::Paxos;

fn options() -> LabOptions {
    let own = [("proposers", "0"), ("alpha", "0"), ("spare", "0")]
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    LabOptions { own: BTreeMap::from(own), ..LabOptions::default() }
}

#[test]
fn checks_everything_about_states_and_steps() {
    let scenario = Paxos.scenario(&options()).unwrap();
    assert_eq!(scenario.system.len(), 4);

    let steps = scenario.step_invariants.iter().map(|invariant| invariant.name());
    let invariants = scenario.invariants.iter().map(|invariant| invariant.name());
    insta::assert_snapshot!(Vec::from_iter(invariants.chain(steps)).join("\n"), @r"
    slot statuses agree with the first and last slot that the server reports
    at most one command is chosen per slot
    chosen commands are accepted by a majority
    a slot is garbage-collected only after all servers have executed it
    acknowledged writes were accepted by a majority
    the order of promises does not matter
    every client gets the right results
    chosen commands never change
    accepted commands are never forgotten
    ");
}

#[test]
fn part_1_has_proposers_and_acceptors() {
    let mut options = options();
    options.own.insert("proposers".to_owned(), "2".to_owned());
    let scenario = Paxos.scenario(&options).unwrap();
    assert_eq!((scenario.system.len(), scenario.goals[0].name()), (5, "a proposer has decided"));
}

#[test]
fn refusals_name_what_to_give() {
    let refusal = |options: LabOptions| Paxos.scenario(&options).unwrap_err();
    let none = LabOptions { servers: Some(0), ..options() };
    insta::assert_snapshot!(refusal(none), @"a group needs a server; give `--servers 1` or more");
    let mut spare = options();
    spare.own.insert("spare".to_owned(), "1".to_owned());
    insta::assert_snapshot!(refusal(spare), @"the spare servers can never join; give `--alpha 2` or the like");
}

#[test]
fn members_that_can_change_have_properties_of_their_own() {
    let mut options = options();
    options
        .own
        .extend([("spare", "1"), ("alpha", "2")].map(|(name, value)| (name.to_owned(), value.to_owned())));
    let scenario = Paxos.scenario(&options).unwrap();
    assert_eq!(scenario.system.len(), 5);
    assert!(
        scenario
            .invariants
            .iter()
            .any(|invariant| invariant.name() == "servers agree on each slot's membership")
    );
}
