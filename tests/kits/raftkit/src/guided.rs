//! The guided tests of parts 2 to 8, on the systems of [`raft::drawn`].

use clientserver::store_linearizable;
use framework::testing::{CommandParser, Draw, Guidance, LabOptions};
use raft::drawn::{Family, Plan};
use raft::predicates::{Scope, Topic};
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
        setup.elections(search);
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
        check_part(search, plan, &setup, plan.crashes > 0 || PART == 5, Some(PART))?;
        Ok(drawn(plan, setup.start_open(search)?, setup.group.guidance(D::default().timeouts())))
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
        check_everything(search, plan, &setup, plan.crashes > 0)?;
        // Later parts do not depend on part 7, so only its own test demands what check-quorum promises.
        let (group, timeouts) = (&setup.group, D::default().timeouts());
        let guidance = if plan.features.check_quorum {
            group.stable_guidance(timeouts)
        } else {
            group.guidance(timeouts)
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
        check_everything(search, plan, &setup, plan.crashes > 0)?;
        // A server that waits to be added need not set a timer.
        Ok(drawn(plan, setup.initial(search)?, setup.group.guidance(D::default().timeouts())))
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

/// Makes later stages check all properties that apply to a plan; those of durable state only if it `is_durable`.
///
/// # Errors
///
/// When a command of an administrator cannot be parsed.
pub fn check_everything<D: Design + Default>(
    search: &mut SearchTest,
    plan: &Plan,
    setup: &Setup<D>,
    is_durable: bool,
) -> Result<(), Failed> {
    check_part(search, plan, setup, is_durable, None)
}

/// As [`check_everything`], with the properties that only the test of `part` demands.
#[doc(hidden)]
pub fn check_part<D: Design + Default>(
    search: &mut SearchTest,
    plan: &Plan,
    setup: &Setup<D>,
    is_durable: bool,
    part: Option<u8>,
) -> Result<(), Failed> {
    let commands = plan.admins.iter().flatten().map(|text| AdminParser.command(text));
    let commands: Vec<_> = commands.collect::<Result<_, _>>().map_err(Failed::because)?;
    let scope = Scope {
        features: plan.features.clone(),
        has_leases: plan.lease,
        is_administered: !commands.is_empty(),
        commands,
        is_durable,
        is_thorough: true,
        is_recorded: false,
        is_command: false,
        part,
    };

    let topics = [Topic::Election, Topic::Log, Topic::Persistence, Topic::Membership, Topic::Thorough];
    for invariant in scope.invariants::<D>(&setup.group, &topics) {
        search.invariant(invariant);
    }
    for invariant in scope.step_invariants::<D>(&setup.group) {
        search.step_invariant(invariant);
    }
    if !plan.clients.is_empty() {
        search.monitor(store_linearizable());
    }
    Ok(())
}
