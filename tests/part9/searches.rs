//! Searches, mostly guided ones of drawn systems. They try every timing that the bound on drift allows, and servers pause for any time.

use framework::Address;
use framework::testing::Predicate;
use framework::testing::predicate::{client_done, client_has_results};
use raft::drawn::{Family, Plan, Threat};
use raft::predicates::{
    lease_guidance, lease_reads_are_current, lease_rules, reads_alone, term_above, too_many_timers,
};
use raft::{CLOCK_DRIFT, Inspect, Options, Reconfigurable};
use raftkit::guided::{administered, check_part, drawn, plans};
use raftkit::{
    A1, C1, S1, S2, S3, about, appends, crash_and_restart, follows, has_joint, has_log_of, knows, only,
    settled, without_pending,
};
use runner::{Run, Settings};
use testkit::{Aimless, Drawn, Failed, Reached, SearchTest, Stage};

use super::runs::await_lease;
use super::{drifting, options};

/// The events and states within which a stage looks for a state that a design may lack.
const NEAR: u32 = 16;
const STATES: u64 = 5_000;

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
    check_part(search, plan, &setup, plan.crashes > 0, Some(9))?;
    let start = search.rules(lease_rules::<D>(&setup.group)).start(&setup.system)?;
    Ok(drawn(plan, start, lease_guidance::<D>(&setup.group)).prune(too_many_timers()))
}

/// A leader tries to get a lease while `server3` campaigns: from the candidate itself, or from `server2` before it gives its own vote.
/// Walks seldom fit a whole election into one lease. Designs differ in how far they get, so no stage has to reach its goal.
pub(crate) fn campaigns<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    for (pre_vote, promiser, voter) in [(true, S3, S2), (false, S3, S2), (false, S2, S1)] {
        let setup = drifting::<D>((3, 3), &Options { pre_vote, ..options() }, vec![appends(&["x"])], &[])?;
        let mut state = setup.start_changing(search)?;
        search.rules(lease_rules::<D>(&setup.group));
        let campaigns = follows::<D::Server>(S3).not();
        let beside = about(S1, "server1 has a lease", |node| reads_alone::<D>(S1, node)).and(&campaigns);
        let stages: [(_, &[Address], &[Address], _, _); 5] = [
            ("server1 leads", &[S1, S3], &[S1], knows_commit::<D>(S1, 0), 40),
            ("server3 campaigns", &[], &[S3], campaigns, 40),
            ("server1 gets a lease meanwhile", &[S1, promiser], &[S1], beside, 8),
            ("server3 wins", &[S3, voter], &[S3], knows_commit::<D>(voter, 1), 8),
            ("server3 executes a command", &[S2, S3, C1], &[S3], client_done(C1), 8),
        ];
        for (name, nodes, timers, goal, events) in stages {
            let stage = stage::<D>(search, name, nodes, timers).max_depth(state.depth() + events);
            let Some(reached) = stage.situation(goal).from(&state)? else { break };
            state = reached.state().clone();
        }
    }
    Ok(())
}

pub(crate) fn changes<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    unaware_voter::<D>(search)?;
    guided::<D>(search, Threat::Changes)
}

/// `server3` is a voter, but its log still says that it is a learner. It helps the leader to a lease, restarts, and is asked for its vote.
fn unaware_voter<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let setup = drifting::<D>((2, 3), &options(), Vec::new(), &[&["LEARN:3", "CHANGE:1,2,3"]])?;
    let mut state = setup.start_changing(search)?;
    search.rules(lease_rules::<D>(&setup.group));

    let is_unaware = has_joint::<D::Server>(S3).not();
    let has_lease = about(S1, "server1 has a lease", |node| reads_alone::<D>(S1, node));
    let stages: [(_, &[Address], &[Address], _); 7] = [
        ("server1 leads a group of two", &[S1, S2], &[S1], knows_commit::<D>(S1, 0)),
        ("server3 becomes a learner", &[S1, S2, A1], &[S1, A1], client_has_results(A1, 1)),
        ("server3 catches up", &[S1, S3], &[S1], has_log_of::<D::Server>(S3, S1)),
        ("its promotion begins", &[S1, S3, A1], &[S1, A1], has_joint::<D::Server>(S1).and(&is_unaware)),
        (
            "its promotion is committed without it",
            &[S1, S2],
            &[S1],
            knows::<D::Server>(S1, &settled(&[S1, S2, S3])),
        ),
        ("server2 campaigns", &[], &[S2], follows::<D::Server>(S2).not()),
        ("server1 gets a lease from server3", &[S1, S3], &[S1], has_lease.and(&is_unaware)),
    ];
    for (name, nodes, timers, goal) in stages {
        let stage = stage::<D>(search, name, nodes, timers).max_depth(state.depth() + NEAR).states(STATES);
        let Some(reached) = stage.situation(goal).from(&state)? else { return Ok(()) };
        state = without_pending(&reached);
    }

    state = crash_and_restart(&state, S3)?;
    state.undrop_messages_from(S2);
    let stage = stage::<D>(search, "server2 is elected by server3, which has restarted", &[S2, S3], &[S2]);
    stage.max_depth(state.depth() + NEAR).bounded(STATES).from(&state).map(drop)
}

/// A stage of at most two terms that checks the leases.
fn stage<'a, D: Reconfigurable + Default>(
    search: &'a mut SearchTest,
    name: &str,
    nodes: &[Address],
    timers: &[Address],
) -> Stage<'a, Aimless> {
    let stage = search.stage(&format!("{name} (optional)")).delivery(only(nodes, timers));
    let stage = stage.prune(term_above::<D::Server>(2)).prune(too_many_timers());
    stage.step_invariant(lease_reads_are_current::<D>())
}

fn knows_commit<D: Reconfigurable>(server: Address, after: u64) -> Predicate {
    let name = format!("{server} knows an entry of a term after {after} to be committed");
    about(server, name, move |node: &D::Server| {
        node.entry(node.commit_index()).is_some_and(|entry| entry.term > after)
    })
}
