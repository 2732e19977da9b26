//! The graded tests of part 5 of the Raft lab: snapshots.
//!
//! Searches produce logs in which a server has discarded entries that another lacks, and then let every old message
//! arrive. A stage names servers, links and timers of nodes, never a message. Servers are free to keep any entries
//! beside their snapshot.

use std::process::ExitCode;

use raft::{Design, Installed};
use raftkit::{GUIDED_CLAIM, WITHOUT_SCENARIO, guided};
use testkit::{Part, Test};

#[path = "part5/runs.rs"]
mod runs;
#[path = "part5/searches.rs"]
mod searches;

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The suite, for any design.
pub fn part<D: Design + Default>() -> Part {
    let part = Part::new("part5", "raft", "Part 5: snapshots")
        .hint("section 7 and Figure 13 of the Raft paper, and labs/raft/docs/part5.md");
    searches::<D>(runs::<D>(part))
        .section(WITHOUT_SCENARIO)
        .test(Test::search(19, "guided", GUIDED_CLAIM, guided::replication::<D, 5>).points(4).states(200_000))
}

fn runs<D: Design + Default>(part: Part) -> Part {
    part.section("Runs")
        .test(
            Test::run(
                1,
                "state_is_bounded",
                "A server's state grows with the stored data, not with the number of writes",
                runs::state_is_bounded::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                2,
                "lagging_follower",
                "A follower that lacks discarded entries gets one snapshot, and then counts for majorities again",
                runs::lagging_follower::<D>,
            )
            .points(5),
        )
        .test(
            Test::unreliable(
                3,
                "lagging_followers",
                "Servers are cut off in turn while messages are lost, duplicated and delayed, and all catch up",
                runs::lagging_followers_unreliable::<D>,
            )
            .points(3),
        )
        .test(
            Test::run(
                4,
                "restart_in_turn",
                "Servers crash in turn and come back with snapshot and log",
                runs::restart_in_turn::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                5,
                "all_crash",
                "All servers repeatedly crash at once, and nothing is lost",
                runs::all_crash::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                6,
                "sessions_in_snapshot",
                "A command from before a snapshot is not executed again by a server that has only the snapshot",
                runs::sessions::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                7,
                "later_writes",
                "State that is saved after a snapshot does not remove the snapshot",
                runs::later_writes::<D>,
            )
            .points(3),
        )
        .test(
            Test::unreliable(
                8,
                "churn",
                "Results are linearizable with random partitions and crashes",
                runs::churn::<D>,
            )
            .points(3),
        )
}

fn searches<D: Design + Default>(part: Part) -> Part {
    part.section("Searches")
        .test(
            Test::search(
                9,
                "install_then_append",
                "A server that lacks discarded entries gets a snapshot, then entries, and its acknowledgments count",
                searches::install_then_append::<D>,
            )
            .points(8)
            .credit("both compact their logs", 2)
            .credit("server3 gets a snapshot", 2)
            .states(500_000),
        )
        .test(
            Test::search(
                10,
                "stale_snapshot",
                "A late snapshot does not undo anything",
                searches::stale_snapshot::<D>,
            )
            .points(8)
            .credit("server3 gets a snapshot", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                11,
                "old_entries",
                "Entries that arrive again after they were discarded change nothing",
                searches::old_entries::<D>,
            )
            .points(8)
            .credit("both compact their logs", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                12,
                "conflicting_tail",
                "Entries after a snapshot that conflict with it are removed",
                searches::conflicting_tail::<D>,
            )
            .points(6)
            .credit("server3 gets a snapshot", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                13,
                "votes",
                "A log that is only a snapshot is as up-to-date as the entries that it replaces",
                searches::votes::<D>,
            )
            .points(5)
            .credit("both compact their logs", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                14,
                "sessions",
                "A server that has a command only from a snapshot does not execute it again",
                searches::sessions::<D>,
            )
            .points(4)
            .credit("server3 gets a snapshot", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                15,
                "crash_alone",
                "A group of one crashes at any moment around a snapshot, and loses nothing",
                searches::crash::<D>,
            )
            .points(5)
            .credit("its client is answered", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                16,
                "crash_of_three",
                "One of three servers crashes while it compacts its log, or gets a snapshot",
                searches::crash_of_three::<D>,
            )
            .points(4)
            .credit("both compact their logs", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                17,
                "crossing",
                "A snapshot does not remove entries that follow it",
                searches::crossing::<D>,
            )
            .points(4)
            .credit("server1 has a command of client2, too", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                18,
                "random",
                "Three servers with snapshots and crashes are correct on random walks",
                searches::random::<D>,
            )
            .points(3)
            .credit("client1 is answered", 1)
            .states(5_000_000),
        )
}
