//! The graded tests of part 8 of the Raft lab: members change by joint consensus, with learners.
//!
//! The searches follow a change stage by stage: which servers have C_old,new, which have C_new, and which are not
//! reachable. A stage names servers, links and configurations, never a message, and has an aim that every correct
//! design reaches.

use std::process::ExitCode;

use raft::{Installed, Reconfigurable};
use raftkit::{GUIDED_CLAIM, WITHOUT_SCENARIO, guided};
use testkit::{Part, Test};

#[path = "part8/gaps.rs"]
mod gaps;
#[path = "part8/history.rs"]
mod history;
#[path = "part8/leaders.rs"]
mod leaders;
#[path = "part8/quorums.rs"]
mod quorums;
#[path = "part8/runs.rs"]
mod runs;
#[path = "part8/tiny.rs"]
mod tiny;
#[path = "part8/whole.rs"]
mod whole;

/// The greatest number of states of a stage that looks for violations. The reference and most designs have fewer, and
/// are searched completely; a correct design that sends its entries one by one, or heartbeats separately from entries,
/// may have more.
pub(crate) const FAR: u64 = 500_000;

/// The features of earlier parts that some tests need, and that a student may skip.
const SNAPSHOTS: &str = "snapshots (part 5)";
const CHECK_QUORUM: &str = "check-quorum (part 7)";
const TRANSFER: &str = "leadership transfer (part 7)";

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The suite, for any design.
pub fn part<D: Reconfigurable + Default>() -> Part {
    let part = Part::new("part8", "raft", "Part 8: members change by joint consensus")
        .hint("section 6 of the Raft paper, chapter 4 of Ongaro's dissertation, and labs/raft/docs/part8.md");
    logs::<D>(handovers::<D>(majorities::<D>(small::<D>(runs::<D>(part)))))
        .section(WITHOUT_SCENARIO)
        .test(Test::search(47, "guided", GUIDED_CLAIM, guided::changes::<D, false>).points(4).states(100_000))
        .test(
            Test::search(
                48,
                "guided_with_all_options",
                "Generated systems are safe and make progress with snapshots, reads, pre-vote, check-quorum and transfers",
                guided::changes::<D, true>,
            )
            .points(2)
            .needs(TRANSFER)
            .states(160_000),
        )
}

fn runs<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Runs")
        .test(
            Test::run(
                1,
                "add_learner",
                "A new server catches up without counting for majorities, and becomes a voter on request",
                runs::a_learner_catches_up::<D>,
            )
            .points(3),
        )
        .test(
            Test::run(
                2,
                "add_and_remove",
                "One server joins, and one leaves",
                runs::one_joins_one_leaves::<D>,
            )
            .points(3),
        )
        .test(
            Test::run(
                3,
                "add_two_at_once",
                "Three servers become five in one change",
                runs::two_join_at_once::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                4,
                "replace_group",
                "All servers are replaced while clients continue",
                runs::the_whole_group_is_replaced::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                5,
                "remove_leader",
                "The leader leaves, and the others continue",
                runs::the_leader_leaves::<D>,
            )
            .points(3),
        )
        .test(
            Test::run(
                6,
                "replace_leader",
                "The leader is replaced, and the server that joins leads during the change",
                runs::the_leader_is_replaced::<D>,
            )
            .points(3)
            .needs(TRANSFER),
        )
        .test(
            Test::run(
                7,
                "no_old_majority",
                "A membership change waits until a majority of the old voters is reachable",
                runs::without_the_old_majority::<D>,
            )
            .points(3)
            .needs(TRANSFER),
        )
        .test(
            Test::run(
                8,
                "no_new_majority",
                "A membership change waits until a majority of the new voters is reachable",
                runs::without_the_new_majority::<D>,
            )
            .points(3)
            .needs(TRANSFER),
        )
        .test(
            Test::run(
                9,
                "dead_new_server",
                "A new server that does not answer neither becomes a voter nor delays clients",
                runs::a_dead_server_is_not_a_voter::<D>,
            )
            .points(3),
        )
        .test(
            Test::run(
                10,
                "two_administrators",
                "Of two simultaneous changes one comes first, and all servers agree in the end",
                runs::two_administrators::<D>,
            )
            .points(3),
        )
        .test(
            Test::run(
                11,
                "invalid_changes_are_refused",
                "An invalid change is refused, and nothing changes",
                runs::invalid_changes_are_refused::<D>,
            )
            .points(3)
            .needs(TRANSFER),
        )
        .test(
            Test::run(
                12,
                "removed_servers",
                "Servers that were removed while they were cut off do not disrupt the others",
                runs::removed_servers_do_not_disturb::<D>,
            )
            .points(3)
            .needs(CHECK_QUORUM),
        )
        .test(
            Test::run(
                13,
                "lagging_members",
                "A server that missed several changes gets them all at once, in a snapshot",
                runs::an_absent_server_catches_up::<D>,
            )
            .points(3),
        )
        .test(
            Test::unreliable(
                14,
                "members_come_and_go",
                "The membership changes repeatedly while servers crash and messages are lost",
                runs::members_come_and_go::<D>,
            )
            .points(5),
        )
}

fn small<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("The smallest groups")
        .test(
            Test::search(
                15,
                "one_replaces_the_other",
                "From {1} to {2}: the change is safe and completes",
                tiny::one_replaces_the_other::<D>,
            )
            .points(5)
            .credit("C_new is committed", 1)
            .states(2_000_000),
        )
        .test(
            Test::search(
                16,
                "only_one_can_finish",
                "From {1} to {2}: server1 crashes and must be elected again; its own vote counts under C_old,new, but not under C_new",
                tiny::only_one_can_finish::<D>,
            )
            .points(5)
            .states(2_000_000),
        )
        .test(
            Test::search(
                17,
                "one_grows_to_three",
                "From {1} to {1,2,3}: two new servers are a majority of the new group, but not of the old one",
                tiny::one_grows_to_three::<D>,
            )
            .points(5)
            .credit("C_new is committed by two", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                18,
                "one_of_two_is_exchanged",
                "From {1,2} to {1,3}: C_old,new needs all three servers, and C_new only 1 and 3",
                tiny::one_of_two_is_exchanged::<D>,
            )
            .points(5)
            .credit("C_new is committed without server2", 1)
            .states(1_000_000),
        )
}

fn majorities<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Two majorities")
        .test(
            Test::search(
                19,
                "change_commits",
                "C_old,new is committed, then C_new; commands of clients are still committed afterwards",
                quorums::a_change_commits::<D>,
            )
            .points(5)
            .credit("C_old,new is committed", 1)
            .credit("C_new is committed", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                20,
                "no_two_majorities",
                "From {1,2,3} to {3,4,5}: the new majority alone neither commits nor elects",
                quorums::no_two_majorities::<D>,
            )
            .points(6)
            .credit("C_old,new is on the new voters only", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                21,
                "old_majority_is_over",
                "From {1,2,3} to {3,4,5}: the old majority alone cannot decide, during the change or after it",
                quorums::the_old_majority_is_over::<D>,
            )
            .points(6)
            .credit("the new majority commits C_new", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                22,
                "candidates_need_their_configuration",
                "Whenever a leader is lost during a change, a candidate needs the majorities of the latest configuration in its log",
                quorums::candidates_need_their_configuration::<D>,
            )
            .points(6)
            .credit("C_old,new is committed", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                23,
                "learners_do_not_count",
                "Learners store entries, but never count for a majority or start an election",
                quorums::learners_do_not_count::<D>,
            )
            .points(3)
            .credit("the learners have a command", 1)
            .states(500_000),
        )
        .test(
            Test::search(
                24,
                "voter_without_knowing",
                "A server that has not yet learned that it is a voter grants votes, but starts no election",
                quorums::a_voter_without_knowing::<D>,
            )
            .points(4)
            .states(500_000),
        )
        .test(
            Test::search(
                25,
                "catch_up_first",
                "A server that lacks committed entries does not become a voter",
                quorums::catch_up_first::<D>,
            )
            .points(3)
            .states(500_000),
        )
        .test(
            Test::search(
                26,
                "reads_ask_both",
                "A read without a log entry is confirmed by both majorities",
                quorums::reads_ask_both::<D>,
            )
            .points(3)
            .states(1_000_000),
        )
        .test(
            Test::run(
                27,
                "doubts_ask_both",
                "A leader that hears from only one of the two majorities steps down",
                runs::doubts_ask_both::<D>,
            )
            .points(3)
            .needs(CHECK_QUORUM),
        )
}

fn handovers<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Leader changes during a reconfiguration")
        .test(
            Test::search(
                28,
                "next_leader_finishes",
                "A new leader that has C_old,new commits it, then C_new, without a new request",
                leaders::the_next_leader_finishes::<D>,
            )
            .points(6)
            .credit("server2 wins", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                29,
                "leader_leaves",
                "A leader that is not in C_new commits it without counting itself, and then steps down",
                leaders::the_leader_leaves::<D>,
            )
            .points(6)
            .credit("C_new is committed", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                30,
                "transfer_in_between",
                "Leadership is transferred during a change, once successfully and once not",
                leaders::a_transfer_in_between::<D>,
            )
            .points(3)
            .needs(TRANSFER)
            .states(1_000_000),
        )
        .test(
            Test::search(
                31,
                "replace_group",
                "From {1,2,3} to {4,5,6}: each stage of the change is safe and completes",
                leaders::the_whole_group_is_replaced::<D>,
            )
            .points(4)
            .credit("C_old,new is committed", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                32,
                "demotion",
                "Voters that become learners count until C_new, but not after it",
                leaders::voters_become_learners::<D>,
            )
            .points(3)
            .states(1_000_000),
        )
        .test(
            Test::search(
                33,
                "removed_are_ignored",
                "A server that is unaware of its removal does not change the terms of others",
                leaders::removed_servers_are_ignored::<D>,
            )
            .points(2)
            .needs(CHECK_QUORUM)
            .states(500_000),
        )
        .test(
            Test::search(
                34,
                "removed_ask_first",
                "With pre-votes, a server that is unaware of its removal does not change the terms of others",
                leaders::removed_servers_ask_first::<D>,
            )
            .points(2)
            .needs(CHECK_QUORUM)
            .states(500_000),
        )
}

fn logs<D: Reconfigurable + Default>(part: Part) -> Part {
    part.section("Configurations in logs")
        .test(
            Test::search(
                35,
                "change_is_undone",
                "A configuration that is removed from the log is no longer used",
                history::a_change_is_undone::<D>,
            )
            .points(6)
            .credit("server2 is leader", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                36,
                "restart_in_between",
                "A server that restarts uses the configuration at the end of its log",
                history::restarts_in_between::<D>,
            )
            .points(3)
            .states(1_000_000),
        )
        .test(
            Test::search(
                37,
                "crash_in_between",
                "A crash anywhere in a change loses nothing",
                history::crashes_in_between::<D>,
            )
            .points(2)
            .states(1_000_000),
        )
        .test(
            Test::search(
                38,
                "snapshots",
                "A snapshot stores the configuration in force at its last index; restarted and lagging servers use it",
                history::configurations_in_snapshots::<D>,
            )
            .points(3)
            .needs(SNAPSHOTS)
            .states(1_000_000),
        )
        .test(
            Test::search(
                39,
                "snapshot_undoes_a_change",
                "A snapshot replaces a configuration that was never committed",
                history::a_snapshot_undoes_a_change::<D>,
            )
            .points(3)
            .needs(SNAPSHOTS)
            .states(1_000_000),
        )
        .test(
            Test::search(
                40,
                "one_change_at_a_time",
                "A second change waits until the first is over",
                history::one_change_at_a_time::<D>,
            )
            .points(3)
            .states(1_000_000),
        )
        .test(
            Test::search(
                41,
                "one_added_one_removed",
                "One leader adds a server and another removes one; only one of the changes succeeds",
                history::one_added_one_removed::<D>,
            )
            .points(2)
            .states(1_000_000),
        )
        .test(
            Test::search(42, "two_added", "Two leaders each add a server; only one of the changes succeeds", history::two_added::<D>)
                .points(2)
                .states(1_000_000),
        )
        .test(
            Test::search(43, "two_removed", "Two leaders each remove a server; only one of the changes succeeds", history::two_removed::<D>)
                .points(2)
                .states(1_000_000),
        )
        .test(
            Test::search(
                44,
                "old_requests",
                "A duplicate request from an administrator is not executed again",
                history::old_requests::<D>,
            )
            .points(3)
            .states(500_000),
        )
        .test(
            Test::search(
                45,
                "administrators_are_told",
                "An administrator gets the answer to a change when C_new is committed, and not before",
                history::administrators_are_told::<D>,
            )
            .points(2)
            .states(1_000_000),
        )
        .test(
            Test::search(
                46,
                "random",
                "Random walks with two changes, two clients and a crash are safe",
                history::random::<D>,
            )
            .points(2)
            .states(5_000_000),
        )
}
