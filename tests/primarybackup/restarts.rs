//! Servers that crash and restart with what they have persisted: for the others they were only slow.

use std::time::Duration;

use clientserver::{append_same_key_workload, appends_linearizable};
use framework::testing::predicate::clients_done;
use primarybackup::{Design, VIEW_SERVER};
use runner::Network;
use storekit::{C1, C2, LONG, S1, S2, appends, crash_and_restart, crashes, linearizable};
use testkit::{Failed, Part, Reached, RunTest, SearchTest, Test};

use super::runs::Group;
use super::searches::{begin, initial, settled, start};
use super::{add, view};

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    add(
        part.section("Step 3: servers restart"),
        [
            Test::run(
                22,
                "both_servers_restart",
                "Nothing is lost when primary and backup crash at the same time",
                t22::<D>,
            )
            .points(10),
            Test::unreliable(
                23,
                "servers_restart",
                "The appends of three clients are linearizable while servers repeatedly crash",
                t23::<D>,
            )
            .points(15),
            Test::search(
                24,
                "crash_at_any_moment",
                "A server may crash and restart at any moment, even between two effects of a handler",
                t24::<D>,
            )
            .points(10),
        ],
    )
}

fn t22<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut group = Group::<D>::with_backup(test, 2)?;
    let mut whole = String::new();
    for (value, order) in [("a", [S1, S2]), ("b", [S2, S1]), ("c", [S1, S2])] {
        group.talk.append(1, value)?;
        whole.push_str(value);
        for server in order {
            group.talk.crash(server)?;
        }
        group.talk.pass(Duration::from_secs(1))?;
        for server in order {
            group.talk.restart(server)?;
        }
        group.talk.expect(2, &whole)?;
        group.complete_view()?;
    }
    Ok(())
}

fn t23<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut draw = test.seed();
    let mut random = move |below: u64| {
        // A simple generator with the constants of Knuth's MMIX.
        draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (draw >> 33) % below
    };
    let mut group = Group::<D>::with_backup(test, 0)?;
    group.talk.run.network(Network::unreliable);
    group.add_clients([(); 3].map(|()| append_same_key_workload(20).every(Duration::from_millis(200))))?;
    for _ in 0..30 {
        group.talk.pass(Duration::from_millis(random(100)))?;
        let server = if random(2) == 0 { S1 } else { S2 };
        group.talk.crash(server)?;
        // Shorter and longer than the time after which it is taken for dead.
        group.talk.pass(Duration::from_millis(random(300)))?;
        group.talk.restart(server)?;
    }
    group.talk.run.wait_for_clients(LONG)?;
    linearizable(&group.talk.run)
}

fn t24<D: Design>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 2, [appends(&["x"]), appends(&["y"])])?;
    search.monitor(appends_linearizable());
    let begun = begin::<D, _>(search, view(2, S1, Some(S2)), false, &start)?;
    let clients = [C1, C2];
    let restarted = crash_and_restart(&begun, S1)?;
    let done = settled(search, "both clients are done after a restart of server1", &clients)
        .goal(clients_done())
        .from(&restarted)?;
    for server in [S1, S2] {
        settled(search, &format!("{server} crashes at any moment, and restarts"), &clients)
            .settings(crashes(&[server], 1))
            .prune(clients_done())
            .bounded(200_000)
            .from(&begun)?;
    }
    let alone = initial::<D>(search, 1, [appends(&["x"]), appends(&["y"])])?;
    search
        .stage("server1 is alone, crashes at any moment, and restarts")
        .settings(crashes(&[S1], 1))
        .delivery(|delivery| {
            delivery.node_timers(VIEW_SERVER, false);
        })
        .prune(clients_done())
        .bounded(100_000)
        .from(&alone)?;
    Ok(done)
}
