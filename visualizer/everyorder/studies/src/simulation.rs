//! The baseline of a search: plain seeded simulations of the same nodes.

use std::time::Duration;

use framework::testing::System;
use runner::{Failure, Nemesis, Run, Settings};

use crate::scenario::Scenario;

/// The virtual time of one run.
const LENGTH: Duration = Duration::from_secs(10);

/// Runs a system over a lossy network with partitions, and with crashes if the scenario has any.
pub fn simulate(scenario: &Scenario, system: &System, seed: u64) -> Result<(), Failure> {
    let servers = system.nodes().map(|(address, _)| address).filter(|address| address.label() == "server");
    let mut nemesis = Nemesis::new(servers).splits().isolations();
    if scenario.settings.faults.max_crashes() > 0 {
        nemesis = nemesis.crashes(1);
    }
    let settings = Settings::simulated(seed).invariants(scenario.settings.invariants.clone());
    let settings = settings.network(|network| network.unreliable()).schedule(nemesis.schedule(seed, LENGTH));
    Run::new(system, settings)?.run_for(LENGTH)
}
