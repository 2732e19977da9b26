//! Configurations in logs: removed, used after a restart, in snapshots, one after the other, and reported to
//! administrators.

use clientserver::{append_same_key_workload, appends_linearizable};
use framework::Address;
use framework::testing::predicate::{client_done, client_has_results, clients_done};
use framework::testing::{Outcome, Predicate, StepPredicate, TestNode};
use raft::predicates::{committed, has_command, leads};
use raft::{AdminResponse, Configuration, Inspect, Options, Reconfigurable, Role};
use raftkit::{
    A1, A2, C1, C2, S1, S2, S3, S4, S5, S6, Script, Setup, about, all_have, appends, crash_and_restart,
    follows, has, has_learner, has_log_of, is_committed, joint, knows, latest_term, none_has, only, settled,
    snapshot_has, uses, with_noop, without_pending,
};
use testkit::{Failed, Reached, SearchTest};

use super::FAR;

const OLD: [Address; 3] = [S1, S2, S3];
const NEW: [Address; 3] = [S1, S4, S5];

/// Only server1 has C_old,new of {1,2,3} → {1,4,5}, and the others continue without it; then it returns.
pub(crate) fn a_change_is_undone<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admins: [&[&str]; 2] = [&["LEARN:4", "LEARN:5", "CHANGE:1,4,5"], &["CHANGE:1,2,4"]];
    let setup = Setup::<D>::changing(3, 5, &with_noop(), [appends(&["x"])], &admins)?;
    setup.changes_and_steps(search);
    let change = joint(&OLD, &NEW);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4, S5], &start)?;
    let followed = has_learner::<D::Server>(S2, S5).and(&knows::<D::Server>(S2, &settled(&OLD)));
    let ready = script.reach("server2 has both learners", only(&[S1, S2], &[S1]), followed, &ready)?;
    let ready = without_pending(&ready);
    let alone = script.change_begun(S1, &[S4, S5], &change, &ready)?;
    let alone = without_pending(&alone);
    let other = script.elect("server2 is leader", S2, &[S2, S3], &alone)?;
    let net = only(&[S2, S3, C1], &[S2, C1]);
    let wrote = script.reach("server2 executes a command", net, committed::<D::Server>(S2, C1, 1), &other)?;
    let gone = none_has::<D::Server>(&[S1], &change).and(&has_command::<D::Server>(S1, C1, 1));
    let net = only(&OLD, &[S2]);
    let undone = script.reach("server1 removes C_old,new", net, gone, &wrote)?;
    let term = latest_term::<D::Server>(&undone.view());
    let undone = without_pending(&undone);
    script
        .stage("the other configuration elects no leader", only(&NEW, &[S1]), term + 1)
        .invariant(leads::<D::Server>(S1).not().named("server1 needs one of server2 and server3"))
        .bounded(FAR)
        .from(&undone)?;
    let again = script.elect("the old configuration elects server1", S1, &[S1, S3], &undone)?;
    let net = only(&[S1, S2, S3, S4, A2], &[S1, A2]);
    let other = joint(&OLD, &[S1, S2, S4]);
    script.reach("another change can begin", net, has::<D::Server>(S1, &other), &again)
}

/// A server restarts with C_old,new at the end of its log, committed or not.
pub(crate) fn restarts_in_between<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "LEARN:5", "CHANGE:1,4,5"];
    let setup = Setup::<D>::changing(3, 5, &with_noop(), [], &[admin])?;
    setup.changes_and_steps(search);
    setup.durable(search);
    let (change, after) = (joint(&OLD, &NEW), settled(&NEW));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4, S5], &start)?;
    let ready = without_pending(&ready);
    let alone = script.change_begun(S1, &[S4, S5], &change, &ready)?;
    let term = latest_term::<D::Server>(&alone.view());
    let restarted = script
        .stage("server1 crashes and starts again", only(&[], &[]), term)
        .settings(|settings| {
            settings.faults.crashes(1).restarts(1);
        })
        .goal(follows::<D::Server>(S1).and(&uses::<D::Server>(S1, &change)))
        .from(&alone)?;
    let restarted = without_pending(&restarted);
    for (name, nodes) in [("of the old one", &OLD), ("of the new one", &NEW)] {
        script
            .stage(
                &format!("server1 does not win with only the majority {name}"),
                only(nodes, &[S1]),
                term + 1,
            )
            .invariant(leads::<D::Server>(S1).not().named("both majorities have to vote"))
            .bounded(FAR)
            .from(&restarted)?;
    }
    let again = script.elect("server1 wins with both majorities", S1, &[S1, S2, S4], &restarted)?;
    let net = only(&[S1, S2, S4], &[S1]);
    let committed =
        script.reach("server1 finishes the change", net, knows::<D::Server>(S4, &after), &again)?;
    script
        .stage("crashes at any point of the change", only(&[S1, S2, S4], &[S1]), term)
        .settings(|settings| {
            settings.faults.crashes(1).restarts(1);
        })
        .bounded(80_000)
        .from(&alone)?;
    Ok(committed)
}

/// One crash and restart at any point between the two entries, with elections.
pub(crate) fn crashes_in_between<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let setup = Setup::<D>::changing(3, 4, &with_noop(), [], &[&["LEARN:4", "CHANGE:2,3,4"]])?;
    setup.changes(search);
    setup.durable(search);
    let (change, after) = (joint(&OLD, &[S2, S3, S4]), settled(&[S2, S3, S4]));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4], &start)?;
    let ready = without_pending(&ready);
    let entered = script.change_begun(S1, &[S4], &change, &ready)?;
    let net = only(&[S1, S2, S4], &[S1]);
    let done = script.reach("C_new is committed", net, knows::<D::Server>(S1, &after), &entered)?;
    let term = latest_term::<D::Server>(&entered.view());
    for (name, nodes) in
        [("server1, server2 and server4", [S1, S2, S4]), ("the remaining servers", [S2, S3, S4])]
    {
        for (from, state) in [("C_old,new", &entered), ("C_new", &done)] {
            script
                .stage(&format!("{name} after {from}"), only(&nodes, &nodes), term + 1)
                .settings(|settings| {
                    settings.faults.crashes(1).restarts(1);
                })
                .bounded(50_000)
                .from(state)?;
        }
    }
    Ok(done)
}

/// `server` has a snapshot and no joint configuration.
fn snapshot_replaced<N: TestNode + Inspect>(server: Address) -> Predicate {
    about(server, format!("a snapshot has replaced what {server} had"), |node: &N| {
        node.snapshot().is_some() && node.configuration().is_some_and(|used| !used.is_joint())
    })
}

/// Snapshots contain the configuration of their last entry, even a joint one, for restarts and for servers that lag
/// behind.
pub(crate) fn configurations_in_snapshots<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "CHANGE:1,2,4"];
    let options = Options { snapshot_every: Some(1), ..with_noop() };
    let clients = [appends(&["x"]), appends(&["a", "b", "c", "d", "e", "f"])];
    let setup = Setup::<D>::changing(3, 4, &options, clients, &[admin])?;
    setup.changes(search);
    setup.durable(search);
    let new = [S1, S2, S4];
    let (change, after) = (joint(&OLD, &new), settled(&new));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let led = script.elect("server1 is leader", S1, &[S1, S2], &start)?;
    let compacted = client_has_results(A1, 1).and(&has_snapshot_with_learner::<D::Server>(S1, S4));
    let name = "a snapshot replaces the entries that server4 lacks";
    let compacted = after_compaction(&mut script, name, &[S1, S2, A1], compacted, &led)?;
    let compacted = without_pending(&compacted);
    let net = only(&[S1, S4], &[S1]);
    let installed = has_snapshot_with_learner::<D::Server>(S4, S4);
    let installed =
        script.reach("server4 learns the configuration from a snapshot", net, installed, &compacted)?;
    let net = only(&[S1, S2, S4, A1], &[S1, A1]);
    let entered = script.reach("C_old,new is committed", net, knows::<D::Server>(S1, &change), &installed)?;
    let net = only(&[S1, S2, S4], &[S1]);
    let joint_snapshot = snapshot_has::<D::Server>(S2, &change);
    let term = latest_term::<D::Server>(&entered.view());
    let within = script
        .stage("C_old,new is the newest in a snapshot (optional)", net, term)
        .situation(joint_snapshot)
        .from(&entered)?;
    if let Some(within) = &within {
        let again = script
            .stage(
                "server2 restarts from its snapshot, and uses the configuration in it",
                only(&[], &[]),
                term,
            )
            .settings(|settings| {
                settings.faults.crashes(1).restarts(1).node(S1, false);
            })
            .invariant(uses::<D::Server>(S2, &change).or(&has::<D::Server>(S2, &after)).or(&is_down(S2)))
            .bounded(FAR)
            .from(&**within);
        again?;
    }
    let moved = snapshot_has::<D::Server>(S1, &after).and(&client_done(A1));
    let moved = after_compaction(&mut script, "C_new is in a snapshot", &[S1, S2, S4, A1], moved, &entered)?;
    script
        .stage("server1 restarts from its snapshot, and uses the configuration in it", only(&[], &[]), term)
        .settings(|settings| {
            settings.faults.crashes(1).restarts(1);
        })
        .invariant(uses::<D::Server>(S1, &after).or(&is_down(S1)))
        .bounded(FAR)
        .from(&moved)?;
    // server3 is not in the configuration, but it may get messages, and must not replace its state by an older one.
    let net = only(&[S1, S2, S4], &[S1]);
    let lagging = script.reach("server4 follows", net, uses::<D::Server>(S4, &after), &moved)?;
    let next = script.elect("server4 leads with server2", S4, &[S2, S4], &without_pending(&lagging))?;
    let net = only(&[S2, S4, C1], &[S4, C1]);
    let done = script.reach("the new leader executes commands", net, client_done(C1), &next)?;
    script.some("old snapshots and entries arrive late", only(&[S1, S2, S3, S4], &[]), 60_000, &lagging)?;

    a_committed_joint_is_no_result::<D>(search)?;
    super::whole::SNAPSHOTS.search::<D>(search)?;
    Ok(done)
}

/// `server3` knows that C_old,new is committed, lacks C_new, and becomes leader. The administrators still have to wait.
///
/// Many designs send C_new with that news, unless it comes in a snapshot. So commands before the change shift where a snapshot ends.
fn a_committed_joint_is_no_result<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let options = Options { snapshot_every: Some(1), ..with_noop() };
    let (old, rest) = ([S1, S2, S3, S4], [S2, S3, S4]);
    let (change, after) = (joint(&old, &OLD), settled(&OLD));

    for (helper, commands) in [(S3, 0), (S4, 0), (S4, 1), (S4, 2)] {
        let admins: [&[&str]; 2] = [&["CHANGE:1,2,3"], &["CONFIG"]];
        let setup = Setup::<D>::changing(4, 4, &options, [appends(&["a", "b"])], &admins)?;
        let start = setup.start_changing(search)?;
        let mut script = Script::<D::Server>::new(search);

        let mut state = script.elect("server1 leads a group of four", S1, &[S1, S2, helper], &start)?;
        for count in 1..=commands {
            let (nodes, answered) = ([S1, S2, helper, C1], client_has_results(C1, count));
            state = script.reach(
                "client1 is answered",
                only(&nodes, &[S1, C1]),
                answered,
                &without_pending(&state),
            )?;
        }
        let (nodes, entered) = ([S1, S2, helper, A1], knows::<D::Server>(S1, &change));
        let entered = script.reach(
            "server1 commits C_old,new",
            only(&nodes, &[S1, A1]),
            entered,
            &without_pending(&state),
        )?;

        let term = latest_term::<D::Server>(&entered.view());
        let between = knows::<D::Server>(S3, &change).and(&none_has::<D::Server>(&rest, &after));
        let stage =
            script.stage("server3 knows C_old,new to be committed (optional)", only(&[S1, S3], &[S1]), term);
        let stage = stage.max_depth(entered.depth() + 8).situation(between);
        let Some(between) = stage.from(&without_pending(&entered))? else { continue };

        let stage = script.stage("server3 is elected (optional)", only(&rest, &[S3]), term + 1);
        let Some(led) = stage.situation(leads::<D::Server>(S3)).from(&without_pending(&between))? else {
            continue;
        };

        let stage = script.stage("the administrators ask server3", only(&[S3, A1, A2], &[A1, A2]), term + 1);
        let waits = client_done(A1).not().named("a change is not done before C_new is committed");
        return stage
            .invariant(waits)
            .invariant(told_the_truth::<D::Server>(&old))
            .bounded(1_000)
            .from(&led)
            .map(drop);
    }
    Ok(())
}

/// Reaches a goal that needs a snapshot of `server1`, which leads. A design may wait for further entries before it makes one, so `client2`
/// supplies them if necessary.
fn after_compaction<N: TestNode + Inspect>(
    script: &mut Script<'_, N>,
    name: &str,
    nodes: &[Address],
    goal: Predicate,
    from: &Reached,
) -> Result<Reached, Failed> {
    let stage = script.stage(name, only(nodes, &[S1, A1]), latest_term::<N>(&from.view()));
    match stage.step_invariant(leaders_keep_a_configuration::<N>()).perhaps(goal.clone()).from(from)? {
        Some(reached) => Ok(reached),
        None => {
            let nodes = [nodes, &[C2]].concat();
            script.reach(&format!("{name}, after further commands"), only(&nodes, &[S1, A1, C2]), goal, from)
        }
    }
}

/// A leader that forgets its configuration repeats the change forever, and the search for the snapshot would spend its whole budget.
fn leaders_keep_a_configuration<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("compaction keeps the configuration", |server, before: &N, after: &N, _| {
        let has_compacted = after.role() == Role::Leader && after.first_index() > before.first_index();
        match (before.configuration(), after.configuration()) {
            (Some(lost), None) if has_compacted => {
                Outcome::fails(format!("{server} used {lost}, and has no configuration after its snapshot"))
                    .blaming(server, "log")
            }
            _ => Outcome::holds(),
        }
    })
}

fn is_down(server: Address) -> Predicate {
    Predicate::holds(format!("{server} is down"), move |view| !view.is_up(server))
}

/// The snapshot of `server` names `learner` as a learner.
fn has_snapshot_with_learner<N: TestNode + Inspect>(server: Address, learner: Address) -> Predicate {
    about(server, format!("the snapshot of {server} has the learner {learner}"), move |node: &N| {
        let configuration = node.snapshot().and_then(|snapshot| snapshot.configuration);
        configuration.is_some_and(|configuration| configuration.learners.contains(&learner))
    })
}

/// A snapshot covers the index of a configuration that was never committed.
pub(crate) fn a_snapshot_undoes_a_change<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admin: &[&str] = &["LEARN:4", "LEARN:5", "CHANGE:1,4,5"];
    let options = Options { snapshot_every: Some(1), ..with_noop() };
    let workloads = [appends(&["x", "y"])];
    let setup = Setup::<D>::changing(3, 5, &options, workloads, &[admin])?;
    setup.changes(search);
    let change = joint(&OLD, &NEW);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4, S5], &start)?;
    let ready = without_pending(&ready);
    let alone = script.change_begun(S1, &[S4, S5], &change, &ready)?;
    let other = script.elect("server2 is leader", S2, &[S2, S3], &without_pending(&alone))?;
    let net = only(&[S2, S3, C1], &[S2, C1]);
    let wrote = script.reach(
        "server2's snapshot covers the index of the uncommitted configuration",
        net,
        client_done(C1),
        &other,
    )?;
    let net = only(&[S1, S2], &[S2]);
    let replaced = snapshot_replaced::<D::Server>(S1).and(&none_has::<D::Server>(&[S1], &change));
    let replaced = replaced.and(&follows::<D::Server>(S1)).and(&has_log_of::<D::Server>(S1, S2));
    let undone = script.reach("server1 gets the snapshot", net, replaced, &without_pending(&wrote))?;
    let term = latest_term::<D::Server>(&undone.view());
    let undone = without_pending(&undone);
    script
        .stage("C_old,new elects no leader", only(&NEW, &[S1]), term + 1)
        .invariant(leads::<D::Server>(S1).not().named("server1 needs one of server2 and server3"))
        .bounded(FAR)
        .from(&undone)?;
    script.elect("the old configuration elects server1", S1, &[S1, S3], &undone)
}

/// Two administrators: the second change waits until the first is over.
pub(crate) fn one_change_at_a_time<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admins: [&[&str]; 2] = [&["LEARN:4", "CHANGE:1,2,3,4"], &["LEARN:5", "CHANGE:1,2"]];
    let setup = Setup::<D>::changing(3, 5, &with_noop(), [], &admins)?;
    setup.changes_and_steps(search);
    let (first, second) = (joint(&OLD, &[S1, S2, S3, S4]), joint(&[S1, S2, S3, S4], &[S1, S2]));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4], &start)?;
    let ready = without_pending(&ready);
    let entered = script.change_begun(S1, &[S4], &first, &ready)?;
    let term = latest_term::<D::Server>(&entered.view());
    script
        .stage("the second change waits for the first", only(&[S1, A1, A2], &[S1, A1, A2]), term)
        .invariant(uses::<D::Server>(S1, &first))
        .bounded(FAR)
        .from(&entered)?;
    a_change_that_is_found(&mut script, &first, &entered)?;
    let net = only(&[S1, S2, S4, A1], &[S1, A1]);
    let told = script.reach("the first change completes", net, client_done(A1), &entered)?;
    let net = only(&[S1, S2, S4, A2], &[S1, A2]);
    let told = script.reach("there is another learner", net, client_has_results(A2, 1), &told)?;
    let net = only(&[S1, S2, S4, A2], &[S1, A2]);
    let again = script.reach("the second change begins", net, has::<D::Server>(S1, &second), &told)?;
    let net = only(&[S1, S2, S4, A2], &[S1, A2]);
    let done = script.reach("the second change completes", net, client_done(A2), &again)?;
    script.some("both at once", only(&[S1, S2, S4, A1, A2], &[S1, A1, A2]), 60_000, &ready)?;

    super::whole::TWO_ADMINISTRATORS.search::<D>(search)?;
    Ok(done)
}

/// The next leader finds the first change in its log, and the second waits there, too.
fn a_change_that_is_found<N: TestNode + Inspect>(
    script: &mut Script<'_, N>,
    first: &Configuration,
    entered: &Reached,
) -> Result<(), Failed> {
    let stored =
        script.reach("server2 has C_old,new", only(&[S1, S2], &[S1]), has::<N>(S2, first), entered)?;
    let next = script.elect("server2 is leader", S2, &[S2, S3, S4], &without_pending(&stored))?;
    let net = only(&[S2, S3, S4, A2], &[S2, A2]);
    script.some("the second change waits for one that server2 finds", net, 30_000, &next)
}

/// A late duplicate of an administrator's request is not executed again, even if the first is only in a snapshot.
pub(crate) fn old_requests<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup =
        |options: &Options| Setup::<D>::changing(1, 2, options, [], &[&["LEARN:2", "FORGET:2", "CHANGE:1"]]);
    setup(&with_noop())?.changes_and_steps(search);
    requests_once(search, &setup(&Options { snapshot_every: Some(1), ..with_noop() })?)?;
    requests_once(search, &setup(&with_noop())?)
}

fn requests_once<D: Reconfigurable + Default>(
    search: &mut SearchTest,
    setup: &Setup<D>,
) -> Result<Reached, Failed> {
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1], &[S2], &start)?;
    let net = || only(&[S1, S2, A1], &[S1, A1]);
    let done = script.reach("the learner is removed", net(), clients_done(), &ready)?;
    let term = latest_term::<D::Server>(&done.view());
    script
        .stage("old requests change nothing", net(), term)
        .invariant(has_learner::<D::Server>(S1, S2).not().named("server2 does not become a learner again"))
        .bounded(FAR)
        .from(&done)?;
    let next = script.elect("server1 is leader again", S1, &[S1], &crash_and_restart(&done, S1)?)?;
    script
        .stage("old requests change nothing at the next leader", net(), term + 1)
        .invariant(has_learner::<D::Server>(S1, S2).not().named("server2 does not become a learner again"))
        .bounded(FAR)
        .from(&next)?;
    Ok(done)
}

/// Answers to administrators are true: a change is done when C_new is committed, and a reported configuration is
/// committed and not joint.
fn told_the_truth<N: TestNode + Inspect>(bootstrap: &[Address]) -> Predicate {
    let bootstrap = settled(bootstrap);
    Predicate::new("administrators receive committed configurations", move |view| {
        for worker in view.workers() {
            for told in worker.results::<AdminResponse>().unwrap_or_default() {
                let AdminResponse::Configuration(told) = told else { continue };
                let known = view.nodes::<N>().any(|(server, _)| knows::<N>(server, told).check(view).is_ok());
                if told.is_joint() || !(known || told.voters == bootstrap.voters) {
                    return Outcome::fails(format!(
                        "{} got {told}, which no server knows to be committed",
                        worker.address()
                    ))
                    .blaming(worker.address(), "results");
                }
            }
        }
        Outcome::holds()
    })
}

/// The times of the answers to administrators.
pub(crate) fn administrators_are_told<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    let admins: [&[&str]; 2] = [&["LEARN:4", "CHANGE:2,3,4"], &["CONFIG"]];
    let setup = Setup::<D>::changing(3, 4, &with_noop(), [], &admins)?;
    setup.changes(search);
    search.invariant(told_the_truth::<D::Server>(&OLD));
    let (change, after) = (joint(&OLD, &[S2, S3, S4]), settled(&[S2, S3, S4]));
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4], &start)?;
    let ready = without_pending(&ready);
    let entered = script.change_begun(S1, &[S4], &change, &ready)?;
    let net = only(&[S1, S2, S4], &[S1]);
    let left = has::<D::Server>(S1, &after).and(&knows::<D::Server>(S1, &after).not());
    let left = script.reach("C_new is in the log", net, left, &entered)?;
    let term = latest_term::<D::Server>(&left.view());
    let nothing = client_has_results(A1, 2).or(&client_has_results(A2, 1)).not();
    for (name, from) in
        [("during the joint configuration", &entered), ("while C_new is not committed", &left)]
    {
        script
            .stage(
                &format!("no administrator gets an answer {name}"),
                only(&[S1, A1, A2], &[S1, A1, A2]),
                term,
            )
            .invariant(nothing.named("no change is done yet"))
            .bounded(FAR)
            .from(&without_pending(from))?;
    }
    // Here C_old,new is committed, and in some designs C_new waits for the leader's timer.
    let (all, timers) = ([S1, S2, S4, A1, A2], [S1, A1, A2]);
    script.some(
        "no early answer when C_old,new is committed",
        only(&all, &timers),
        60_000,
        &without_pending(&entered),
    )?;
    // The leader leaves, so the next one may have to answer.
    let net = only(&[S1, S2, S4], &[S1]);
    let moved = is_committed::<D::Server>(S2, &after).and(&follows::<D::Server>(S1));
    let moved = script.reach("the leader has left", net, moved, &left)?;
    let next = script.lead("server2 leads", S2, &[S2, S4], &without_pending(&moved))?;
    let net = only(&[S2, S4, A1, A2], &[S2, A1, A2]);
    let told = client_done(A1).and(&client_done(A2));
    let done = script.reach("both administrators get their answers", net, told, &next)?;
    script.some("every state nearby", only(&[S1, S2, S4, A1, A2], &[S1, A1, A2]), 60_000, &left)?;
    Ok(done)
}

/// Two leaders that do not know each other each change the group.
struct Divergence {
    members: u16,
    count: u16,
    learners: &'static [Address],
    first: &'static [&'static str],
    second: &'static str,
    old: &'static [Address],
    changes: [&'static [Address]; 2],
    /// The servers that get the first change, and might follow server1 later.
    with_first: &'static [Address],
    /// The servers that get the second change.
    with_second: &'static [Address],
}

/// The scenarios in which changes of one server at a time, as first described in the dissertation, split a group.
/// (Ongaro, "bug in single-server membership changes", raft-dev, 2015)
fn diverge<D: Reconfigurable + Default>(
    search: &mut SearchTest,
    plan: &Divergence,
) -> Result<Reached, Failed> {
    let admins: [&[&str]; 2] = [plan.first, &[plan.second]];
    let workloads = [appends(&["x"]), appends(&["y"])];
    let setup = Setup::<D>::changing(plan.members, plan.count, &with_noop(), workloads, &admins)?;
    setup.changes(search);
    search.monitor(appends_linearizable());
    let [first, second] = plan.changes;
    let change = joint(plan.old, first);
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let majority = [S1, S2, S3];
    let led = script.elect("server1 is leader", S1, &majority, &start)?;
    let ready = if plan.learners.is_empty() {
        let own = commits_in_its_term::<D::Server>(S1);
        script.reach("server1 knows which entries are committed", only(&majority, &[S1]), own, &led)?
    } else {
        script.learners_added(S1, &majority, plan.learners, &led)?
    };
    let ready = without_pending(&ready);
    let with_admin = [plan.with_first, &[A1]].concat();
    let stored = all_have::<D::Server>(plan.with_first, &change);
    let split = script.reach("server1 begins one change", only(&with_admin, &[S1, A1]), stored, &ready)?;
    let other = script.elect("server2 is leader", S2, &[S2, S3, S4], &without_pending(&split))?;
    let other = script.all_follow(S2, plan.with_second, &other)?;
    let with_admin = [plan.with_second, &[A2]].concat();
    // Each round of replication is a stage, since the states of several rounds multiply.
    let own = commits_in_its_term::<D::Server>(S2);
    let other = script.reach(
        "server2 knows which entries are committed",
        only(plan.with_second, &[S2]),
        own,
        &other,
    )?;
    let begun = has::<D::Server>(S2, &joint(plan.old, second));
    let begun = script.reach("server2 begins another change", only(&with_admin, &[S2, A2]), begun, &other)?;
    let moved = knows::<D::Server>(S2, &settled(second));
    let moved = script.reach("server2 finishes its change", only(&with_admin, &[S2, A2]), moved, &begun)?;
    let with_client = [plan.with_second, &[C2]].concat();
    let wrote = script.reach(
        "server2's group executes a command",
        only(&with_client, &[S2, C2]),
        client_done(C2),
        &moved,
    )?;
    let term = latest_term::<D::Server>(&wrote.view());
    let others = [plan.with_first, &[S4, C1]].concat();
    script
        .stage("server1's group commits nothing", only(&others, &[S1, C1]), term + 1)
        .invariant(leads::<D::Server>(S1).not().or(&stays_first::<D::Server>(term)))
        .invariant(client_done(C1).not().named("client1 is not answered"))
        // A leader may append every request that arrives, and then its log grows without end.
        .max_depth(wrote.depth() + 30)
        .bounded(FAR)
        .from(&without_pending(&wrote))?;
    let all = [plan.with_second, &[S1, C1]].concat();
    script.reach(
        "both groups together execute the next command",
        only(&all, &[S2, C1]),
        client_done(C1),
        &wrote,
    )
}

fn commits_in_its_term<N: TestNode + Inspect>(server: Address) -> Predicate {
    about(server, "an entry of its term is committed", |node: &N| {
        node.entry(node.commit_index()).is_some_and(|entry| entry.term == node.current_term())
    })
}

/// server1 does not lead in a term after `term`.
fn stays_first<N: TestNode + Inspect>(term: u64) -> Predicate {
    about(S1, format!("the term of server1 does not rise above {term}"), move |node: &N| {
        node.current_term() <= term
    })
}

/// One server is added, one removed.
pub(crate) fn one_added_one_removed<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    diverge::<D>(
        search,
        &Divergence {
            members: 4,
            count: 5,
            learners: &[S5],
            first: &["LEARN:5", "CHANGE:1,2,3,4,5"],
            second: "CHANGE:2,3,4",
            old: &[S1, S2, S3, S4],
            changes: [&[S1, S2, S3, S4, S5], &[S2, S3, S4]],
            with_first: &[S1, S5],
            with_second: &[S2, S3, S4],
        },
    )
}

/// Two servers are added.
pub(crate) fn two_added<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    diverge::<D>(
        search,
        &Divergence {
            members: 4,
            count: 6,
            learners: &[S5, S6],
            first: &["LEARN:5", "LEARN:6", "CHANGE:1,2,3,4,5"],
            second: "CHANGE:1,2,3,4,6",
            old: &[S1, S2, S3, S4],
            changes: [&[S1, S2, S3, S4, S5], &[S1, S2, S3, S4, S6]],
            with_first: &[S1, S5],
            with_second: &[S2, S3, S4, S6],
        },
    )
}

/// Two servers are removed.
pub(crate) fn two_removed<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    diverge::<D>(
        search,
        &Divergence {
            members: 4,
            count: 4,
            learners: &[],
            first: &["CHANGE:1,3,4"],
            second: "CHANGE:2,3,4",
            old: &[S1, S2, S3, S4],
            changes: [&[S1, S3, S4], &[S2, S3, S4]],
            with_first: &[S1],
            with_second: &[S2, S3, S4],
        },
    )
}

/// Everything at once, on random paths.
pub(crate) fn random<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let admins: [&[&str]; 2] = [&["LEARN:4", "CHANGE:2,3,4"], &["CHANGE:1,2"]];
    let workloads = vec![append_same_key_workload(2); 2];
    let setup = Setup::<D>::changing(3, 4, &with_noop(), workloads, &admins)?;
    setup.changes_and_steps(search);
    search.monitor(appends_linearizable());
    let start = setup.start_changing(search)?;
    let mut script = Script::<D::Server>::new(search);
    let ready = script.learners_ready(S1, &[S1, S2], &[S4], &start)?;
    let net = only(&[S1, S2, S4, A1], &[S1, A1]);
    let over = knows::<D::Server>(S1, &settled(&[S2, S3, S4]));
    let moved = script.reach("the first change is over", net, over, &ready)?;
    for (name, from) in
        [("from the start", &start), ("from the learner", ready.state()), ("from the change", moved.state())]
    {
        search
            .stage(&format!("random walks {name}"))
            .settings(|settings| {
                settings.faults.crashes(1).restarts(1);
            })
            .random(40)
            .max_depth(200)
            .from(from)?;
    }
    Ok(moved)
}
