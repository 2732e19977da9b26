//! The guided tests of parts 2 to 8, on the systems of [`raft::drawn`].

use clientserver::store_linearizable;
use framework::CommandParser;
use framework::testing::{Draw, Guidance, LabOptions};
use raft::drawn::{Family, Plan};
use raft::predicates::{
    answers_keep_the_leader, changes_happen_once, handover_stops_commands, matching_entries_stay,
    new_voters_have_caught_up, pre_votes_keep_the_term, reads_make_no_entries, reads_need_a_majority,
    snapshot_is_persisted,
};
use raft::{AdminParser, Design, Reconfigurable};
use search::State;
use storekit::{described, workloads};
use testkit::{Drawn, Failed, Reached, SearchTest};

use crate::Setup;

/// Part 2.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn elections<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.covering(plans(Family::Part(2)), |search, plan| {
        let setup = Setup::<D>::servers(plan.members)?;
        setup.group.election_invariants().into_iter().fold(&mut *search, SearchTest::invariant);
        setup.group.election_step_invariants().into_iter().fold(&mut *search, SearchTest::step_invariant);
        setup.group.cause_invariants(false).into_iter().fold(&mut *search, SearchTest::step_invariant);
        Ok(drawn(plan, setup.start_open(search)?, setup.group.election_guidance()))
    })
}

/// Parts 3 to 6.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn replication<D: Design + Default, const PART: u8>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.covering(plans(Family::Part(PART)), |search, plan| {
        let setup = Setup::<D>::with_options(plan.members, &plan.features, workloads(&plan.clients))?;
        match (PART, plan.features.snapshot_every) {
            (5, Some(every)) => setup.snapshots(search, every),
            _ => check_log(search, plan, &setup),
        }
        if PART == 6 {
            search.invariant(reads_make_no_entries::<D::Server>());
            search.invariant(reads_need_a_majority::<D>(&setup.group));
        }
        check_causes(search, plan, &setup);
        Ok(drawn(plan, setup.start_open(search)?, setup.group.guidance()))
    })
}

/// Part 7.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn transfers<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.covering(plans(Family::Part(7)), |search, plan| {
        let setup = administered::<D>(plan)?;
        check_log(search, plan, &setup);
        if !plan.admins.is_empty() {
            search.step_invariant(handover_stops_commands::<D::Server>());
        }
        check_causes(search, plan, &setup);
        // Later parts do not depend on part 7, so only its own test demands what check-quorum promises.
        let guidance = if plan.features.check_quorum {
            search.invariant(answers_keep_the_leader(&setup.group));
            setup.group.stable_guidance()
        } else {
            setup.group.guidance()
        };
        Ok(drawn(plan, setup.start_open(search)?, guidance))
    })
}

/// Part 8: with what it needs of parts 3 and 4 only, or `COMBINED` with parts 5 to 7.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn changes<D: Reconfigurable + Default, const COMBINED: bool>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let family = if COMBINED { Family::Part(8) } else { Family::Changes };
    search.covering(plans(family), |search, plan| {
        let setup = administered::<D>(plan)?;
        check_log(search, plan, &setup);
        setup.group.membership_invariants().into_iter().fold(&mut *search, SearchTest::invariant);
        let parsed =
            plan.admins.iter().flatten().map(|text| AdminParser.command(text).map_err(Failed::because));
        search.invariant(changes_happen_once(&setup.group, parsed.collect::<Result<_, _>>()?));
        search.step_invariant(new_voters_have_caught_up(&setup.group));
        check_causes(search, plan, &setup);
        // A server that waits to be added need not set a timer.
        Ok(drawn(plan, setup.initial(search)?, setup.group.guidance()))
    })
}

/// Returns the plans of a family, for [`SearchTest::covering`].
pub fn plans(family: Family) -> impl Fn(&mut Draw<'_>) -> Plan {
    move |draw| family.draw(draw, &LabOptions::default())
}

/// Builds the system of a plan, with its administrators.
///
/// # Errors
///
/// As [`Setup::changing`].
pub fn administered<D: Reconfigurable + Default>(plan: &Plan) -> Result<Setup<D>, Failed> {
    let commands: Vec<Vec<&str>> =
        plan.admins.iter().map(|list| list.iter().map(String::as_str).collect()).collect();
    let admins: Vec<&[&str]> = commands.iter().map(Vec::as_slice).collect();
    Setup::changing(plan.members, plan.servers, &plan.features, workloads(&plan.clients), &admins)
}

/// Returns a system with the description and the crashes of its plan.
pub fn drawn(plan: &Plan, start: State, guidance: Guidance) -> Drawn {
    Drawn::of(described(&plan.options(&LabOptions::default())), start, guidance).crashes(plan.crashes)
}

fn check_log<D: Design + Default>(search: &mut SearchTest, plan: &Plan, setup: &Setup<D>) {
    setup.everything(search);
    if plan.crashes > 0 {
        setup.durable(search);
        search.invariant(snapshot_is_persisted(&setup.group));
    }
}

/// Checks that every change of a log, a term or a role has a cause, and that the clients' results have an explanation.
fn check_causes<D: Design>(search: &mut SearchTest, plan: &Plan, setup: &Setup<D>) {
    search.step_invariant(matching_entries_stay::<D::Server>());
    if plan.features.pre_vote {
        search.step_invariant(pre_votes_keep_the_term::<D::Server>());
    }
    if !plan.clients.is_empty() {
        search.monitor(store_linearizable());
    }
    setup
        .group
        .cause_invariants(!plan.admins.is_empty())
        .into_iter()
        .fold(search, SearchTest::step_invariant);
}
