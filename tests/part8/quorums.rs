//! Majorities during a joint configuration: both are needed for entries, for votes, for reads, and for a leader to stay
//! leader.

use clientserver::{KvParser, appends_linearizable};
use framework::Address;
use framework::testing::predicate::client_done;
use framework::testing::{Outcome, Predicate, Workload};
use raft::predicates::{has_command, leads, leads_after};
use raft::{Options, Reconfigurable};
use raftkit::{
    A1, C1, C2, S1, S2, S3, S4, S5, Script, Setup, all_have, appends, follows, has, has_joint, has_log_of,
    joint, knows, latest_term, none_has, only, settled, with_noop, without_pending,
};
use testkit::{Failed, Reached, SearchTest};

use super::{FAR, gaps};

const OLD: [Address; 3] = [S1, S2, S3];

/// {1,2,3} → {1,2,3,4}, up to commands under the new configuration.
pub(crate) fn a_change_commits<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "CHANGE:1,2,3,4"];
    let setup = Setup::<D>::changing(3, 4, &with_noop(), [appends(&["x"])], &[admin])?;
    setup.changes_and_steps(search);
    let (change, after) = (joint(&OLD, &[S1, S2, S3, S4]), settled(&[S1, S2, S3, S4]));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4], &start)?;
    let three = || only(&[S1, S2, S4, A1], &[S1, A1]);
    let entered =
        script.reach("C_old,new is in the leader's log", three(), has::<D::Server>(S1, &change), &ready)?;
    let committed =
        script.reach("C_old,new is committed", three(), knows::<D::Server>(S1, &change), &entered)?;
    let settled = script.reach("C_new is committed", three(), knows::<D::Server>(S1, &after), &committed)?;
    let told = script.reach("the administrator gets its answer", three(), client_done(A1), &settled)?;
    let two = latest_term::<D::Server>(&told.view());
    script
        .stage("two of four execute nothing", only(&[S1, S2, C1], &[S1, C1]), two)
        .invariant(client_done(C1).not().named("two of four are not a majority"))
        .bounded(FAR)
        .from(&without_pending(&told))?;
    let net = only(&[S1, S2, S4, C1], &[S1, C1]);
    let done = script.reach("three of four execute commands", net, client_done(C1), &told)?;
    script.some(
        "other orders of the next events",
        only(&[S1, S2, S3, S4, A1, C1], &[S1]),
        60_000,
        &entered,
    )?;

    gaps::commands_around_a_change::<D>(search)?;
    Ok(done)
}

/// {1,2,3} → {3,4,5}: neither majority alone commits or elects, and clients on both sides get no wrong results.
pub(crate) fn no_two_majorities<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "LEARN:5", "CHANGE:3,4,5"];
    let setup = Setup::<D>::changing(3, 5, &with_noop(), [appends(&["x"]), appends(&["y"])], &[admin])?;
    setup.changes(search);
    search.monitor(appends_linearizable());
    let change = joint(&OLD, &[S3, S4, S5]);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S3, &[S2, S3], &[S4, S5], &start)?;
    let ready = without_pending(&ready);
    let new = [S3, S4, S5, A1];
    let split = script.reach(
        "C_old,new is on the new voters only",
        only(&new, &[S3, A1]),
        all_have::<D::Server>(&[S3, S4, S5], &change),
        &ready,
    )?;
    let term = latest_term::<D::Server>(&split.view());
    let new_voters = [S3, S4, S5, C2];
    script
        .stage("the new voters commit nothing", only(&new_voters, &[S3, C2]), term)
        .invariant(knows::<D::Server>(S3, &change).not().named("the new majority is not enough"))
        .invariant(client_done(C2).not().named("client2 is not answered"))
        .bounded(FAR)
        .from(&split)?;
    script
        .stage("the new voters elect no leader", only(&[S3, S4, S5], &[S4, S5]), term + 1)
        .invariant(leads::<D::Server>(S4).not().named("server4 does not win"))
        .invariant(leads::<D::Server>(S5).not().named("server5 does not win"))
        .bounded(FAR)
        .from(&split)?;
    let split = without_pending(&split);
    let old = script.elect("the old majority elects server2", S2, &[S1, S2], &split)?;
    let net = only(&[S1, S2, C1], &[S2, C1]);
    let wrote = script.reach("server2 executes commands", net, client_done(C1), &old)?;
    script
        .stage("the new majority still executes nothing", only(&new_voters, &[S3, S4, C2]), term + 2)
        .invariant(client_done(C2).not().named("client2 is not answered"))
        .bounded(80_000)
        .from(&wrote)?;
    let back = has_command::<D::Server>(S3, C1, 1).and(&none_has::<D::Server>(&[S3], &change));
    let back = script.reach("server3 removes C_old,new", only(&OLD, &[S2]), back, &wrote)?;
    let net = only(&[S2, S3, C2], &[S2, C2]);
    script.reach("the old group continues", net, client_done(C2), &back)
}

/// The reverse: C_new is committed, and the old majority must not continue without it.
pub(crate) fn the_old_majority_is_over<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "LEARN:5", "CHANGE:3,4,5"];
    let setup = Setup::<D>::changing(3, 5, &with_noop(), [appends(&["x"]), appends(&["y"])], &[admin])?;
    setup.changes(search);
    search.monitor(appends_linearizable());
    let (change, after) = (joint(&OLD, &[S3, S4, S5]), settled(&[S3, S4, S5]));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S3, &[S2, S3], &[S4, S5], &start)?;
    let begun = script.change_begun(S3, &[S4, S5], &change, &ready)?;
    let net = only(&[S1, S3], &[S3]);
    let stored =
        script.reach("C_old,new is on the old majority", net, has::<D::Server>(S1, &change), &begun)?;
    let term = latest_term::<D::Server>(&stored.view());
    script
        .stage("the old majority alone does not commit C_old,new", only(&[S1, S2, S3, C1], &[S3, C1]), term)
        .invariant(knows::<D::Server>(S3, &change).not().named("the old majority is not enough"))
        .invariant(client_done(C1).not().named("client1 is not answered"))
        .bounded(FAR)
        .from(&stored)?;
    let net = only(&[S1, S3, S4], &[S3]);
    let entered =
        script.reach("the new majority has C_old,new, too", net, knows::<D::Server>(S3, &change), &stored)?;
    let net = only(&[S3, S4], &[S3]);
    let moved =
        script.reach("the new majority commits C_new", net, knows::<D::Server>(S3, &after), &entered)?;
    let net = only(&[S3, S4, C2], &[S3, C2]);
    let wrote = script.reach("the new majority executes commands", net, client_done(C2), &moved)?;
    let wrote = without_pending(&wrote);
    script
        .stage("the old majority elects no leader", only(&[S1, S2, C1], &[S1, S2, C1]), term + 1)
        .invariant(leads::<D::Server>(S1).not().named("server1 does not win"))
        .invariant(leads::<D::Server>(S2).not().named("server2 does not win"))
        .bounded(FAR)
        .from(&wrote)?;
    let next = script.elect("the new majority elects server4", S4, &[S4, S5], &wrote)?;
    let net = only(&[S4, S5, C1], &[S4, C1]);
    script.reach("server4 executes commands without server3", net, client_done(C1), &next)
}

/// The leader fails at every stage of {1,2,3} → {3,4,5}: which servers may win, with whose votes.
pub(crate) fn candidates_need_their_configuration<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "LEARN:5", "CHANGE:3,4,5"];
    let setup = Setup::<D>::changing(3, 5, &with_noop(), [], &[admin])?;
    setup.changes(search);
    let (change, after) = (joint(&OLD, &[S3, S4, S5]), settled(&[S3, S4, S5]));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4, S5], &start)?;
    let alone = script.change_begun(S1, &[S4, S5], &change, &ready)?;
    let net = only(&[S1, S2], &[S1]);
    let two = script.reach("C_old,new is on server2, too", net, has::<D::Server>(S2, &change), &alone)?;
    let net = only(&[S1, S2, S4, S5], &[S1]);
    let committed = knows::<D::Server>(S1, &change);
    let stored = script.reach("C_old,new is committed", net, committed, &two)?;
    let net = only(&[S1, S4, S5], &[S1]);
    let new = all_have::<D::Server>(&[S4, S5], &after);
    let left = script.reach("C_new is on server4 and server5", net, new, &stored)?;
    let term = latest_term::<D::Server>(&left.view());
    let rest = [S2, S3, S4, S5];
    let absent: [(&str, &Reached, &[Address], Address); 5] = [
        ("server2 needs new voters, when it has C_old,new", &two, &[S2, S3], S2),
        ("server2 needs two of the new voters", &two, &[S2, S3, S5], S5),
        ("server3 needs a newer log, when C_old,new is committed", &stored, &[S2, S3], S3),
        ("server4 needs old voters, when it has C_old,new", &stored, &[S4, S5], S4),
        ("server2 cannot win without the new voters", &left, &[S1, S2], S2),
    ];
    for (name, from, nodes, candidate) in absent {
        script
            .stage(name, only(nodes, &[candidate]), term + 1)
            .invariant(leads::<D::Server>(candidate).not().named(format!("{candidate} does not win")))
            .bounded(FAR)
            .from(&without_pending(from))?;
    }
    script.elect(
        "while only server1 has C_old,new, server2 wins with the old majority",
        S2,
        &[S2, S3],
        &without_pending(&alone),
    )?;
    script.elect(
        "once it has C_old,new, server2 wins with both majorities",
        S2,
        &[S2, S3, S4],
        &without_pending(&two),
    )?;
    script.elect(
        "once C_old,new is committed, server4 wins with both majorities",
        S4,
        &[S2, S3, S4],
        &without_pending(&stored),
    )?;
    let last = script.elect(
        "under C_new, server4 wins with the new majority",
        S4,
        &[S4, S5],
        &without_pending(&left),
    )?;
    for (name, from) in [
        ("all orders of messages after C_old,new is on server1", &alone),
        ("all orders of messages after C_old,new is on server2", &two),
        ("all orders of messages after C_old,new is committed", &stored),
        ("all orders of messages after C_new is on server4 and server5", &left),
    ] {
        script.stage(name, only(&rest, &rest), term + 1).bounded(50_000).from(from)?;
    }
    Ok(last)
}

/// Learners store entries and vote, but do not count for majorities.
pub(crate) fn learners_do_not_count<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "LEARN:5"];
    let setup = Setup::<D>::changing(3, 5, &with_noop(), [appends(&["x"])], &[admin])?;
    setup.changes(search);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4, S5], &start)?;
    let ready = without_pending(&ready);
    let net = || only(&[S1, S4, S5, C1], &[S1, C1]);
    let stored = all_have_command::<D>(&[S4, S5]);
    let stored = script.reach("the learners have a command", net(), stored, &ready)?;
    let term = latest_term::<D::Server>(&stored.view());
    script
        .stage("the learners do not suffice to commit the command", net(), term)
        .invariant(client_done(C1).not().named("one of three is not a majority"))
        .bounded(FAR)
        .from(&ready)?;
    script
        .stage("learners do not start elections", only(&[S1, S4, S5], &[S4, S5]), term + 1)
        .invariant(follows::<D::Server>(S4))
        .invariant(follows::<D::Server>(S5))
        .bounded(FAR)
        .from(&stored)?;
    let stored = without_pending(&stored);
    script
        .stage("the votes of learners do not count", only(&[S2, S4, S5], &[S2]), term + 1)
        .invariant(
            leads::<D::Server>(S2)
                .not()
                .named("a candidate with the votes of only one of three voters is not elected"),
        )
        .bounded(FAR)
        .from(&ready)?;
    let voter = only(&[S1, S2, S4, S5, C1], &[S1, C1]);
    script.reach("the command is committed with a second voter", voter, client_done(C1), &stored)
}

fn all_have_command<D: Reconfigurable>(servers: &[Address]) -> framework::testing::Predicate {
    let all = servers.iter().map(|server| has_command::<D::Server>(*server, C1, 1));
    all.reduce(|all, one| all.and(&one)).unwrap_or_else(framework::testing::Predicate::always)
}

/// A learner that does not know yet that it is a voter. With pre-votes and check-quorum, it also has to notice that the
/// leader is gone.
pub(crate) fn a_voter_without_knowing<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let setup = |options: &Options| {
        Setup::<D>::changing(2, 3, options, [appends(&["x"])], &[&["LEARN:3", "CHANGE:1,2,3"]])
    };
    setup(&with_noop())?.changes(search);
    needed_without_knowing(search, &setup(&with_noop())?)?;
    needed_without_knowing(search, &setup(&Options { check_quorum: true, pre_vote: true, ..with_noop() })?)
}

fn needed_without_knowing<D: Reconfigurable + Default>(
    search: &mut SearchTest,
    setup: &Setup<D>,
) -> Result<Reached, Failed> {
    let (change, after) = (joint(&[S1, S2], &OLD), settled(&OLD));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S3], &start)?;
    let ready = without_pending(&ready);
    let moved = knows::<D::Server>(S1, &after)
        .and(&has::<D::Server>(S2, &after))
        .and(&none_has::<D::Server>(&[S3], &change));
    let moved = moved.named("C_new is committed, and server3 does not know it");
    let name = moved.name().to_owned();
    let net = only(&[S1, S2, S3, A1], &[S1, A1]);
    let moved = script.reach(&name, net, moved, &ready)?;
    let term = latest_term::<D::Server>(&moved.view());
    script
        .stage(
            "a server whose log lists it as a learner does not start an election",
            only(&[S3], &[S3]),
            term + 1,
        )
        .invariant(follows::<D::Server>(S3))
        .bounded(FAR)
        .from(&moved)?;
    script
        .stage("the next commit needs the log of server3", only(&[S1, C1], &[S1, C1]), term)
        .invariant(client_done(C1).not().named("one of three is not a majority"))
        // A leader may append every request that arrives, and then its log grows without end.
        .max_depth(moved.depth() + 30)
        .bounded(FAR)
        .from(&moved)?;
    let next = script
        .stage(
            "server1 is gone, and server2 wins with the vote of server3",
            only(&[S2, S3], &[S2, S3]),
            term + 1,
        )
        .goal(leads_after::<D::Server>(S2, term))
        .from(&without_pending(&moved))?;
    let net = only(&[S2, S3], &[S2]);
    let told = script.reach("server3 learns of the change", net, knows::<D::Server>(S3, &after), &next)?;
    let net = only(&[S2, S3, C1], &[S2, C1]);
    script.reach("server3 counts for a commit", net, client_done(C1), &told)
}

/// A voter is added only when it has the committed entries.
pub(crate) fn catch_up_first<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "CHANGE:1,2,3,4"];
    let setup = Setup::<D>::changing(3, 4, &with_noop(), [appends(&["x"])], &[admin])?;
    setup.changes(search);
    let change = joint(&OLD, &[S1, S2, S3, S4]);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let led = script.elect("server1 is leader", S1, &[S1, S2], &start)?;
    let net = only(&[S1, S2, A1, C1], &[S1, A1, C1]);
    let added = framework::testing::predicate::client_has_results(A1, 1).and(&client_done(C1));
    let added = script.reach("server4 is a learner without any messages", net, added, &led)?;
    let term = latest_term::<D::Server>(&added.view());
    script
        .stage("server4 does not become a voter while it lags", only(&[S1, S2, A1], &[S1, A1]), term)
        .invariant(has_joint::<D::Server>(S1).not().named("server4 has to catch up first"))
        .bounded(FAR)
        .from(&added)?;
    let net = only(&[S1, S4, A1], &[S1, A1]);
    let caught = script.reach("server4 catches up", net, has_log_of::<D::Server>(S4, S1), &added)?;
    let net = only(&[S1, S2, S4, A1], &[S1, A1]);
    let done = script.reach(
        "server4 becomes a voter once it has caught up",
        net,
        all_have::<D::Server>(&[S1, S4], &change),
        &caught,
    )?;

    gaps::a_first_voter_returns::<D>(search)?;
    gaps::a_lagging_voter_stays::<D>(search)?;

    super::whole::WRITE.search::<D>(search)?;
    Ok(done)
}

/// {1,2,3} → {1,4,5}: for a read, and to stay leader, a leader asks both majorities.
pub(crate) fn reads_ask_both<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "LEARN:5", "CHANGE:1,4,5"];
    let options = Options { read_index: true, ..with_noop() };
    let get = Workload::parse(KvParser, ["GET:k"])?;
    let setup = Setup::<D>::changing(3, 5, &options, [appends(&["x"]), get], &[admin])?;
    setup.changes(search);
    let change = joint(&OLD, &[S1, S4, S5]);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4, S5], &start)?;
    let net = only(&[S1, S4, S5, A1], &[S1, A1]);
    let new = all_have::<D::Server>(&[S1, S4, S5], &change);
    let split = script.reach("C_old,new is on the new voters only", net, new, &without_pending(&ready))?;
    let term = latest_term::<D::Server>(&split.view());
    let other = script.elect("the old majority elects server2", S2, &[S2, S3], &without_pending(&split))?;
    let net = only(&[S2, S3, C1], &[S2, C1]);
    let wrote = script.reach("server2 executes a command", net, client_done(C1), &other)?;
    script
        .stage("the new majority answers no read", only(&[S1, S4, S5, C2], &[S1, C2]), term + 1)
        .invariant(unanswered(
            "a read must be confirmed by a majority of the old voters",
            "old voters {1,2,3}",
        ))
        .bounded(FAR)
        .from(&wrote)?;
    script
        .stage("the old majority answers no read", only(&[S1, S2, S3, C2], &[S1, C2]), term)
        .invariant(unanswered(
            "a read must be confirmed by a majority of the new voters",
            "new voters {1,4,5}",
        ))
        .bounded(FAR)
        .from(&without_pending(&split))?;
    let net = only(&[S1, S2, S4, C2], &[S1, C2]);
    let done = script.reach("both majorities together confirm the read", net, client_done(C2), &split)?;

    super::whole::READS.search::<D>(search)?;
    Ok(done)
}

/// `client2` gets no answer while server1 is cut off from the others of these voters.
fn unanswered(name: &str, voters: &'static str) -> Predicate {
    let done = client_done(C2);
    Predicate::new(name, move |view| {
        if !done.check(view).is_ok() {
            return Outcome::holds();
        }
        Outcome::fails(format!("{C2} got an answer, but {S1} could reach only 1 of 3 {voters}"))
            .blaming(C2, "results")
    })
}
