//! The graded tests of part 7 of the Raft lab: pre-vote, check-quorum, and leadership transfer.
//!
//! A server stops hearing from its leader when its own timers fire. So a stage determines by the timers that fire which
//! servers still hear from their leader.

use std::process::ExitCode;

use raft::{Installed, Options, Reconfigurable};
use raftkit::{GUIDED_CLAIM, WITHOUT_SCENARIO, guided};
use testkit::{Part, Test};

#[path = "part7/runs.rs"]
mod runs;
#[path = "part7/transfer.rs"]
mod transfer;
#[path = "part7/votes.rs"]
mod votes;

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The options of all servers of this part.
fn options() -> Options {
    Options { noop: true, pre_vote: true, check_quorum: true, ..Options::default() }
}

/// The suite, for any design.
pub fn part<D: Reconfigurable + Default>() -> Part {
    let part = Part::new("part7", "raft", "Part 7: pre-vote, check-quorum, transfer")
        .hint("sections 3.10, 4.2.3, 6.2 and 9.6 of Ongaro's dissertation, and labs/raft/docs/part7.md");
    transfers::<D>(votes::<D>(runs::<D>(part)))
        .section(WITHOUT_SCENARIO)
        .test(Test::search(16, "guided", GUIDED_CLAIM, guided::transfers::<D>).points(4).states(110_000))
}

fn runs<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Runs")
        .test(
            Test::run(
                1,
                "rejoining_server",
                "A server that was cut off returns without changing any term",
                runs::rejoining_server::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                2,
                "one_way_cut",
                "A leader that hears from no majority steps down, although all others hear it",
                runs::one_way_cut::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                3,
                "later_term",
                "A server that has moved to a later term can rejoin the group",
                runs::later_term::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                4,
                "transfer_completes",
                "Each server is made leader in turn, without an election timeout",
                runs::transfer_completes::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                5,
                "transfer_aborts",
                "A transfer to an unreachable server ends, and a leader without a majority steps down during one",
                runs::transfer_aborts::<D>,
            )
            .points(5),
        )
        .test(
            Test::unreliable(
                6,
                "transfer_under_load",
                "Leaders change constantly while clients append, and every command is executed once",
                runs::transfer_under_load::<D>,
            )
            .points(4),
        )
}

fn votes<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Searches of elections")
        .test(
            Test::search(
                7,
                "prevote_keeps_term",
                "A server starts an election only if a pre-vote shows that it can win",
                votes::keeps_term::<D>,
            )
            .points(8)
            .credit("server1 leads, and server2 knows it", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                8,
                "late_answers",
                "Late or duplicate answers to pre-votes and votes neither start nor win an election",
                votes::late_answers::<D>,
            )
            .points(5)
            .credit("server3 starts an election", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                9,
                "still_live",
                "A server that can win is elected, whatever the terms of the others",
                votes::still_live::<D>,
            )
            .points(6)
            .credit("server1 leads, and server2 knows it", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                10,
                "vote_refused",
                "A server that hears from a leader ignores candidates, but only with check-quorum",
                votes::refused::<D>,
            )
            .points(4)
            .credit("server1 leads, and server2 knows it", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                11,
                "check_quorum",
                "A leader that a majority does not answer steps down, but one that is alone in its group does not",
                votes::check_quorum::<D>,
            )
            .points(5)
            .credit("server1 is leader", 1)
            .states(500_000),
        )
}

fn transfers<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Searches of transfers")
        .test(
            Test::search(
                12,
                "transfer",
                "A server that lacks an entry becomes leader after it has received it",
                transfer::completes::<D>,
            )
            .points(4)
            .credit("client1 is answered by server1 and server2", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                13,
                "transfer_ends",
                "A leader whose transfer fails continues to lead",
                transfer::ends::<D>,
            )
            .points(3)
            .credit("server1 is leader", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                14,
                "old_transfer",
                "An old request to start an election has no effect in a later term",
                transfer::old::<D>,
            )
            .points(2)
            .credit("server3 is leader", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                15,
                "random",
                "Servers that transfer leadership and crash are correct on random walks",
                transfer::random::<D>,
            )
            .points(2)
            .credit("server1 is leader", 1)
            .states(5_000_000),
        )
}
