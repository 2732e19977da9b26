//! Guided searches of drawn systems. They try every timing that the bound on drift allows, and servers pause for any time.

use framework::testing::Predicate;
use raft::drawn::{Family, Plan, Threat};
use raft::predicates::{lease_guidance, lease_reads_are_current, lease_rules, reads_make_no_entries};
use raft::{CLOCK_DRIFT, Reconfigurable};
use raftkit::guided::{administered, check_everything, drawn, plans};
use runner::{Run, Settings};
use testkit::{Drawn, Failed, Reached, SearchTest};

use super::runs::await_lease;
use super::{drifting, options};

pub(crate) fn guided<D: Reconfigurable + Default>(
    search: &mut SearchTest,
    threat: Threat,
) -> Result<Reached, Failed> {
    let healthy = drifting::<D>((3, 3), &options(), Vec::new(), &[])?;
    await_lease::<D>(&mut Run::new(&healthy.system, Settings::simulated(search.seed()))?)?;
    search.covering(plans(Family::Leases(threat)), build::<D>)
}

fn build<D: Reconfigurable + Default>(search: &mut SearchTest, plan: &Plan) -> Result<Drawn, Failed> {
    let mut setup = administered::<D>(plan)?;
    setup.system.set_drift(CLOCK_DRIFT);
    check_everything(search, plan, &setup, plan.crashes > 0)?;
    search.invariant(reads_make_no_entries::<D::Server>()).step_invariant(lease_reads_are_current::<D>());
    let start = search.rules(lease_rules::<D>(&setup.group)).start(&setup.system)?;
    Ok(drawn(plan, start, lease_guidance::<D>(&setup.group)).prune(too_many_timers()))
}

/// A correct design may set a wait for every request that arrives, and duplicates arrive without end. A search refuses more than 32.
fn too_many_timers() -> Predicate {
    Predicate::holds("a server has more than 12 pending leases and waits", |view| {
        let timed =
            |node| view.timers(node).iter().filter(|pending| pending.length.timed().is_some()).count();
        view.addresses().any(|node| timed(node) > 12)
    })
}
