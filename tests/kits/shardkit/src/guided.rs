//! The guided tests of lab 4, on the systems of [`shardedstore::drawn`].

use framework::testing::{LabOptions, Workload};
use shardedstore::drawn::{Family, Plan};
use shardedstore::predicates::{layout_guidance, transactions_linearizable};
use shardedstore::{Design, Inspect as _, MasterParser, StoreParser};
use storekit::described;
use testkit::{Drawn, Failed, Reached, SearchTest};

use crate::stages::start_open;

/// Clients work on a few keys while shards move, with or without `TRANSACTIONS`.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn movement<D: Design, const TRANSACTIONS: bool>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let family = Family { transactions: TRANSACTIONS, replicated: false };
    search.covering(|draw| Plan::draw(draw, family, None), build::<D>)
}

/// The claim of the tests that call [`failover`].
pub const FAILOVER_CLAIM: &str = "Generated systems with groups of three are safe, and make progress once a majority of each group is reconnected";

/// The same as [`movement`] in groups that have to replace their leaders.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn failover<D: Design, const TRANSACTIONS: bool>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let family = Family { transactions: TRANSACTIONS, replicated: true };
    search.covering(|draw| Plan::draw(draw, family, None), build::<D>)
}

fn build<D: Design>(search: &mut SearchTest, plan: &Plan) -> Result<Drawn, Failed> {
    let workloads = plan.clients.iter().map(|commands| Workload::parse(StoreParser, commands.clone()));
    let workloads = workloads.collect::<Result<Vec<_>, _>>()?;
    let operator = Workload::parse(MasterParser { servers: plan.layout.servers }, plan.orders.clone())?;
    let start = start_open::<D, _>(search, plan.layout, operator, |client| client, workloads)?;
    search.monitor(transactions_linearizable());
    // A server that has never run has no log, so this answer would excuse every run.
    if plan.layout.servers > 1 && start.view().nodes::<D::Server>().any(|(_, node)| node.awaits_command()) {
        search.leave_undecided("progress after a failover (needs Inspect::awaits_command)");
    }
    let description = described(&plan.options(&LabOptions::default()));
    let steps = if plan.layout.servers < 3 { 4_000 } else { 8_000 };
    let drawn = Drawn::new(description, start, layout_guidance::<D>(plan.layout), steps);
    Ok(plan.layout.masters().into_iter().fold(drawn.crashes(plan.crashes), Drawn::sparing))
}
