//! The graded tests of part 6 of the Raft lab: reads that are not in the log.
//!
//! In a search, the results of all clients are compared with one store that executes one command at a time: a read must
//! not return an older value than the one at its beginning. Designs are free in how a leader confirms its leadership.

use std::process::ExitCode;

use raft::{Design, Installed, Options};
use raftkit::{GUIDED_CLAIM, WITHOUT_SCENARIO, guided};
use testkit::{Part, Test};

#[path = "part6/runs.rs"]
mod runs;
#[path = "part6/searches.rs"]
mod searches;

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The options of all servers of this part.
fn options() -> Options {
    Options { noop: true, read_index: true, ..Options::default() }
}

/// The suite, for any design.
pub fn part<D: Design + Default>() -> Part {
    let part = Part::new("part6", "raft", "Part 6: reads that are not in the log").hint(
        "section 8 of the Raft paper, section 6.4 of Ongaro's dissertation, and labs/raft/docs/part6.md",
    );
    part.section("Runs")
        .test(
            Test::run(
                1,
                "reads_add_no_entries",
                "Reads do not add entries to logs, and return what was written",
                runs::no_entries::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                2,
                "reads_after_failover",
                "A new leader answers reads even without new writes",
                runs::after_failover::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                3,
                "cut_off_leader",
                "A leader that is cut off does not answer reads",
                runs::cut_off_leader::<D>,
            )
            .points(4),
        )
        .test(
            Test::unreliable(
                4,
                "mixed_reads",
                "Reads and writes are linearizable while partitions come and go",
                runs::mixed::<D>,
            )
            .points(4),
        )
        .section("Searches")
        .test(
            Test::search(
                5,
                "stale_leader",
                "A deposed leader that does not know it yet does not return old values",
                searches::stale_leader::<D>,
            )
            .points(9)
            .credit("client1 is answered", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                6,
                "new_leader",
                "A new leader does not answer before it knows what is committed",
                searches::new_leader::<D>,
            )
            .points(7)
            .credit("client1 is answered", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                7,
                "old_confirmations",
                "Messages that confirmed an earlier read do not confirm a later one",
                searches::old_confirmations::<D>,
            )
            .points(6)
            .credit("client2 has its first answer", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                8,
                "deposed_leader",
                "A read that waits while its leader is deposed finally gets a correct answer",
                searches::deposed_leader::<D>,
            )
            .points(3)
            .credit("server1 is leader", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                9,
                "group_of_one",
                "A server that is alone in its group answers reads",
                searches::group_of_one::<D>,
            )
            .points(2)
            .states(200_000),
        )
        .test(
            Test::search(
                10,
                "random",
                "Reads and writes of three clients are linearizable on random walks",
                searches::random::<D>,
            )
            .points(3)
            .credit("server1 is leader", 1)
            .states(5_000_000),
        )
        .section(WITHOUT_SCENARIO)
        .test(Test::search(11, "guided", GUIDED_CLAIM, guided::replication::<D, 6>).points(3).states(75_000))
}
