//! The guided tests of Paxos, on the systems of [`paxos::drawn`].

use clientserver::store_linearizable;
use framework::testing::LabOptions;
use paxos::drawn::Plan;
use paxos::predicates::promises_commute;
use paxos::{Design, Reconfigurable};
use storekit::{described, workloads};
use testkit::{Drawn, Failed, Reached, SearchTest};

use crate::Setup;

/// A group whose members stay, with up to `CRASHES` crashes in a walk.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn replication<D: Design + Default, const CRASHES: u16>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    search.covering(
        |draw| Plan::replication(draw, CRASHES),
        |search, plan| {
            // What a crash loses shows in small groups. Without crashes, the deepest bugs need five servers.
            let steps = match (CRASHES, plan.members) {
                (0, ..5) => 8_000,
                (1.., 4..) => 2_000,
                _ => u64::MAX,
            };
            drawn(search, plan, &Setup::<D>::new(plan.members, workloads(&plan.clients))?, steps)
        },
    )
}

/// A group whose members change.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn changes<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.covering(
        |draw| Plan::changes(draw, &LabOptions::default()),
        |search, plan| {
            let servers = plan.members + plan.spare;
            let setup = Setup::<D>::changing(plan.members, servers, plan.alpha, workloads(&plan.clients))?;
            drawn(search, plan, &setup, u64::MAX)
        },
    )
}

fn drawn<D: Design + Default>(
    search: &mut SearchTest,
    plan: &Plan,
    setup: &Setup<D>,
    steps: u64,
) -> Result<Drawn, Failed> {
    search.monitor(store_linearizable());
    let description = described(&plan.options(&LabOptions::default()));
    let start = setup.initial(search)?;
    search.invariant(promises_commute::<D::Server>());
    Ok(Drawn::new(description, start, setup.group.guidance(), steps).crashes(plan.crashes))
}
