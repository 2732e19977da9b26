//! The items that commit 3204522f added, with the types of their fields and the signatures of their functions.
//!
//! If this file stops compiling, so do users' programs: change the library, not this file.
#![expect(unused, reason = "compiling is the test")]

use std::fmt::Debug;

use everyorder::{Check, Model};
use framework::Address;
use framework::testing::predicate::{Bearing, Rule, Symptom};
use framework::testing::{Predicate, Requirements, View};
use runner::Settings;
use search::{Omission, Query, State};
use testkit::{Covering, SearchTest, Stage};
use tracefile::TraceFile;
use tracefile::file::WrongStep;

typed_fields! {
    Query { capacity: Option<u16>, no_weaker_links: bool }
    Requirements { end: Option<Predicate> }
}

exhaustive! {
    Bearing { Unrelated, Possible, Likely }
}

variants! {
    Symptom<'static> { Fault, Other, Stall }
}

implements! {
    Bearing: Copy, Debug, Ord;
    Symptom<'static>: Copy, Debug, Eq;
    raft::drawn::Plan: Default;
}

signatures! {
    Check::capacity: (Check, u16) -> Check;
    Check::no_weaker_links: (Check) -> Check;
    Model::ends_when: (Model, Predicate) -> Model;
    Omission::Capacity: (u16) -> Omission;
    Rule::bearing: (&Rule, Symptom<'_>) -> Bearing;
    Rule::leading_to: (Rule, fn(Symptom<'_>) -> Bearing) -> Rule;
    SearchTest::skip_ticks: (&mut SearchTest) -> &mut SearchTest;
    Settings::give_up_when: (Settings, Predicate) -> Settings;
    Settings::give_up_when_stalled: (Settings, fn(&View<'_>) -> u64) -> Settings;
    Symptom::Violation: (&'static str) -> Symptom<'static>;
    TraceFile::other_breaches: (&TraceFile) -> Vec<WrongStep>;
    TraceFile::set_other_breaches: (&mut TraceFile, &[WrongStep]);
}

fn gives_up<'a>(search: &'a mut SearchTest, start: &State, hopeless: Predicate) -> &'a mut SearchTest {
    search.give_up_when(start, hopeless)
}

fn gives_up_in_raft<D: raft::Design + Default>(setup: &raftkit::Setup<D>, settings: Settings) -> Settings {
    setup.giving_up(settings)
}

fn reduced(search: &mut SearchTest, states: u64) -> Stage<'_, Covering> {
    search.stage("every execution").reduced(states)
}

fn inspects(server: &impl shardedstore::Inspect, shard: u16) {
    let awaits: bool = server.awaits(shard);
    let sends: Option<bool> = server.sends(shard);
    let is_leader: Option<bool> = server.is_leader();
    let last_executed: Option<u64> = server.last_executed();
    let lock_holders: Vec<(Address, u64)> = server.lock_holders(shard);
}
