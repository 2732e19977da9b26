//! The graded tests of part 3 of lab 3 with Paxos: the members of a group are in its store, and decide `alpha` slots later.
//!
//! The members change by ordinary commands of ordinary clients, so a test can send them like others. Searches begin in small groups, where
//! few events lead from one set of members to the next.

use std::process::ExitCode;

use paxos::{Installed, Reconfigurable};
use paxoskit::guided;
use storekit::{GUIDED_CLAIM, WITHOUT_SCENARIO};
use testkit::{Part, Test};

#[path = "members/handover.rs"]
mod handover;
#[path = "members/late.rs"]
mod late;
#[path = "members/runs.rs"]
mod runs;
#[path = "members/searches.rs"]
mod searches;

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The suite, for any design.
pub fn part<D: Reconfigurable + Default>() -> Part {
    let part = Part::new("members", "paxos", "Lab 3, part 3: the members of a Paxos group change")
        .hint("\"The rules\" in labs/paxos/docs/members.md");
    searches::<D>(runs::<D>(part))
        .section(WITHOUT_SCENARIO)
        .test(Test::search(17, "guided", GUIDED_CLAIM, guided::changes::<D>).points(4).states(200_000))
}

fn runs<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Runs")
        .test(
            Test::run(
                1,
                "one_joins",
                "A server joins, gets all that was executed, and counts for majorities",
                runs::one_joins::<D>,
            )
            .points(8),
        )
        .test(
            Test::run(
                2,
                "crashed_server_is_replaced",
                "A new server replaces one that has failed permanently",
                runs::crashed_is_replaced::<D>,
            )
            .points(8),
        )
        .test(
            Test::run(
                3,
                "replace_group",
                "All servers are replaced, and the old ones can be shut down",
                runs::all_are_replaced::<D>,
            )
            .points(8),
        )
        .test(
            Test::run(
                4,
                "every_server_leaves_once",
                "Each server leaves and returns, including the leader",
                runs::each_leaves_once::<D>,
            )
            .points(8),
        )
        .test(
            Test::run(
                5,
                "without_other_commands",
                "A change takes effect although no client sends another command",
                runs::without_other_commands::<D>,
            )
            .points(8),
        )
        .test(
            Test::run(
                6,
                "several_changes",
                "Changes within a few slots take effect in order; invalid values and fixed groups change nothing",
                runs::several_changes::<D>,
            )
            .points(6),
        )
        .test(
            Test::run(
                7,
                "removed_servers_are_quiet",
                "Servers that missed a change while they were cut off do not disrupt the others for long",
                runs::removed_are_quiet::<D>,
            )
            .points(4),
        )
        .test(
            Test::unreliable(
                8,
                "members_come_and_go",
                "The membership changes repeatedly while servers crash and messages are lost",
                runs::come_and_go::<D>,
            )
            .points(4),
        )
        .test(
            Test::unreliable(
                9,
                "one_after_the_other",
                "A group of one moves from server to server, although messages are lost",
                runs::one_after_the_other::<D>,
            )
            .points(4),
        )
}

fn searches<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Searches")
        .test(
            Test::search(
                10,
                "one_replaces_the_other",
                "From {1} to {2}: the new server has the store before the old one stops",
                searches::one_replaces_the_other::<D>,
            )
            .points(8)
            .credit("server2 decides alone", 2),
        )
        .test(
            Test::search(
                11,
                "one_becomes_two",
                "From {1} to {1,2}: from the right slot on, both have to accept",
                searches::one_becomes_two::<D>,
            )
            .points(6),
        )
        .test(
            Test::search(
                12,
                "next_leader_finishes",
                "A change is completed although its leader fails",
                searches::next_leader_finishes::<D>,
            )
            .points(6),
        )
        .test(
            Test::search(
                13,
                "new_majority_decides",
                "From {1,2,3} to {1,3,4}: neither the old majority nor a part of the new one decides alone",
                searches::new_majority_decides::<D>,
            )
            .points(8),
        )
        .test(
            Test::search(
                14,
                "no_slot_before_its_members",
                "A leader proposes nothing in slots whose members it does not know",
                searches::no_slot_before_its_members::<D>,
            )
            .points(4),
        )
        .test(
            Test::search(
                15,
                "crash_in_between",
                "A server that restarts during a change knows who decides",
                searches::crash_in_between::<D>,
            )
            .points(4),
        )
        .test(
            Test::search(
                16,
                "random",
                "Two changes and two clients are correct on random walks",
                searches::random::<D>,
            )
            .points(2),
        )
}
