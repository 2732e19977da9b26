//! Changes in which the first, the committed and the newest configuration differ, and commands lie between them.

use framework::testing::predicate::client_has_results;
use raft::predicates::{has_command, new_voters_have_caught_up};
use raft::{Inspect, Reconfigurable};
use raftkit::{
    A1, C1, C2, C3, C4, S1, S2, S3, Script, Setup, about, appends, has, has_learner, has_log_of, joint,
    latest_term, only, settled, with_noop, without_pending,
};
use testkit::{Failed, SearchTest};

/// The states in which a stage looks for violations. These are a few events away.
const NEAR: u64 = 2_000;

/// {1,2,3} → {1,2}, with two commands before C_old,new and two after it. They are acknowledged one by one, so the commit index stops
/// one and two entries before the configuration, at it, and after it.
pub(crate) fn commands_around_a_change<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let workloads = ["a", "b", "c", "d"].map(|value| appends(&[value]));
    let setup = Setup::<D>::changing(3, 3, &with_noop(), workloads, &[&["CHANGE:1,2"]])?;
    setup.changes_and_steps(search);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);

    let led = script.elect("server1 leads a second group", S1, &[S1, S2], &start)?;
    let is_ready = about(S1, "server1 has committed an entry", |node: &D::Server| node.commit_index() > 0);
    let mut state =
        script.reach("server1 commits its empty entry", only(&[S1, S2], &[S1]), is_ready, &led)?;
    let term = latest_term::<D::Server>(&state.view());

    // A design may wait for acknowledgments before it takes or sends more, so it need not get through all of this.
    for sender in [C1, C2, A1, C3, C4] {
        let taken = if sender == A1 {
            has::<D::Server>(S1, &joint(&[S1, S2, S3], &[S1, S2]))
        } else {
            has_command::<D::Server>(S1, sender, 1)
        };
        let pair = [S1, sender];
        let stage = script.stage(
            &format!("server2 stores the command of {sender} (optional)"),
            only(&pair, &pair),
            term,
        );
        let stage = stage.delivery(|delivery| _ = delivery.link(S1, S2, true)).max_depth(state.depth() + 6);
        let Some(stored) =
            stage.situation(taken.and(&has_log_of::<D::Server>(S2, S1))).from(&without_pending(&state))?
        else {
            break;
        };
        state = stored;
    }

    let mut late = state.state().clone();
    late.undrop_messages_from(S2);
    script.some("the acknowledgments arrive one by one", only(&[S1, S2], &[]), NEAR, &late)?;
    let after = has::<D::Server>(S1, &settled(&[S1, S2]));
    script.reach("C_new follows", only(&[S1, S2, A1], &[S1, A1]), after, &without_pending(&state)).map(drop)
}

/// {1,2} → {1} → {1,2}: `server2` has to catch up like any learner, although it was a voter at first.
pub(crate) fn a_first_voter_returns<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let admin: &[&str] = &["CHANGE:1", "LEARN:2", "CHANGE:1,2"];
    let setup = Setup::<D>::changing(2, 2, &with_noop(), [], &[admin])?;
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);

    let both = || only(&[S1, S2, A1], &[S1, A1]);
    let led = script.elect("server1 leads a group of two", S1, &[S1, S2], &start)?;
    let removed = script.reach("server2 is removed", both(), client_has_results(A1, 1), &led)?;

    let cut_off = || only(&[S1, A1], &[S1, A1]);
    let added = has_learner::<D::Server>(S1, S2);
    let added = script.reach(
        "server2 is cut off, and added as a learner",
        cut_off(),
        added,
        &without_pending(&removed),
    )?;
    let stage = script.stage(
        "server2 does not become a voter yet",
        cut_off(),
        latest_term::<D::Server>(&added.view()),
    );
    stage.step_invariant(new_voters_have_caught_up(&setup.group)).bounded(NEAR).from(&added).map(drop)
}

/// {1,2,3} → {1,3} while `server3` lacks a committed entry: the newest configuration has no majority for the commit index.
pub(crate) fn a_lagging_voter_stays<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let setup =
        Setup::<D>::changing(3, 3, &with_noop(), [appends(&["x"]), appends(&["y"])], &[&["CHANGE:1,3"]])?;
    setup.changes_and_steps(search);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);

    let mut state = script.elect("server1 leads a third group", S1, &[S1, S2], &start)?;
    for (follower, client) in [(S3, C1), (S2, C2)] {
        let name = format!("only server1 and {follower} commit the command of {client}");
        let answered = client_has_results(client, 1);
        state = script.reach(
            &name,
            only(&[S1, follower, client], &[S1, client]),
            answered,
            &without_pending(&state),
        )?;
    }
    script.some(
        "the change begins while server3 lags",
        only(&[S1, S2, A1], &[S1, A1]),
        NEAR,
        &without_pending(&state),
    )
}
