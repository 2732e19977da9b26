//! Guided searches of drawn systems: no scenario says which views begin.

use clientserver::store_linearizable;
use framework::Address;
use framework::testing::LabOptions;
use primarybackup::drawn::Plan;
use primarybackup::predicates::{finished_appends_are_kept, guidance, views_follow_each_other};
use primarybackup::{Design, VIEW_SERVER, system};
use storekit::{GUIDED_CLAIM, WITHOUT_SCENARIO, described, workloads};
use testkit::{Drawn, Failed, Part, Reached, SearchTest, Test};

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    part.section(WITHOUT_SCENARIO)
        .test(Test::search(25, "guided", GUIDED_CLAIM, drawn::<D, 0>).points(10).states(125_000))
        .test(
            Test::search(
                26,
                "guided_with_crashes",
                "Generated systems are safe and make progress while servers crash and restart",
                drawn::<D, 6>,
            )
            .points(5)
            .states(100_000),
        )
}

pub(crate) fn drawn<D: Design, const CRASHES: u16>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.covering(|draw| Plan::draw(draw, CRASHES), build::<D>)
}

fn build<D: Design>(search: &mut SearchTest, plan: &Plan) -> Result<Drawn, Failed> {
    let clients = (1..).map(Address::client).zip(workloads(&plan.clients));
    search.rules(primarybackup::rules::<D::ViewServer, D::Server>());
    let start = search.start(&system(&D::default(), plan.servers, clients)?)?;
    search
        .invariant(finished_appends_are_kept::<D::ViewServer, D::Server>())
        .step_invariant(views_follow_each_other::<D::ViewServer>())
        .monitor(store_linearizable());
    let description = described(&plan.options(&LabOptions::default()));
    let drawn = Drawn::of(description, start, guidance::<D::ViewServer, D::Server>());
    Ok(drawn.crashes(plan.crashes).sparing(VIEW_SERVER))
}
