//! The graded tests of lab 3 with Paxos: a log of commands that a majority has accepted, under one leader after the other.
//!
//! Source: DSLabs `PaxosTest`, with simulated time instead of time limits and states in place of seconds. Searches in stages reach
//! the situations that runs only reach by chance. A stage names servers, links and timers of nodes, never a message. DSLabs has no
//! crashes: the tests of crashes are for courses that want them, and give no points.

use std::process::ExitCode;

use paxos::{Design, Installed};
use paxoskit::guided;
use storekit::{GUIDED_CLAIM, WITHOUT_SCENARIO};
use testkit::{Part, Test};

#[path = "paxos/crashes.rs"]
mod crashes;
#[path = "paxos/leaders.rs"]
mod leaders;
#[path = "paxos/runs.rs"]
mod runs;
#[path = "paxos/searches.rs"]
mod searches;

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The suite, for any design.
pub fn part<D: Design + Default>() -> Part {
    let part = Part::new("paxos", "paxos", "Lab 3: a key-value store replicated by Paxos")
        .hint("\"In this order\" in labs/paxos/docs/paxos.md");
    crashes::<D>(searches::<D>(unreliable_runs::<D>(runs::<D>(part))))
        .section(WITHOUT_SCENARIO)
        .test(
            Test::search(31, "guided", GUIDED_CLAIM, guided::replication::<D, 0>).points(20).states(450_000),
        )
        .test(
            Test::search(
                32,
                "guided_with_crashes",
                "Generated systems are safe and make progress while servers crash and restart (optional)",
                guided::replication::<D, 6>,
            )
            .states(100_000),
        )
}

fn runs<D: Design + Default>(part: Part) -> Part {
    part.section("Runs")
        .test(
            Test::run(
                1,
                "client_waits_for_its_response",
                "A client has no response before a majority of the servers can have accepted its command",
                runs::client_waits::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                2,
                "single_client_simple_operations",
                "A client gets the correct response to each command",
                runs::simple_operations::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(3, "progress_with_no_partition", "Five servers execute commands", runs::no_partition::<D>)
                .points(5),
        )
        .test(
            Test::run(
                4,
                "progress_in_majority",
                "Three servers of five continue when the others are cut off",
                runs::progress_in_majority::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                5,
                "no_progress_in_minority",
                "Two servers of five answer no client",
                runs::no_progress_in_minority::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                6,
                "progress_after_partition_healed",
                "When all servers are connected again, the commands that waited are executed once",
                runs::progress_after_heal::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                7,
                "one_server_switches_partitions",
                "A server that is in one majority and then in another carries over what the first has chosen",
                runs::one_switches::<D>,
            )
            .points(10),
        )
        .test(
            Test::run(
                8,
                "multiple_clients_put_get",
                "Ten clients that use separate keys get the correct responses",
                runs::many_clients::<D>,
            )
            .points(10),
        )
        .test(
            Test::run(
                9,
                "multiple_clients_concurrent_appends",
                "Ten clients that append to one key at the same time get linearizable results",
                runs::concurrent_appends::<D>,
            )
            .points(10),
        )
        .test(
            Test::run(
                10,
                "message_count",
                "The leader does not change, a command takes few messages and no retry, and a client that waits retries at a steady rate",
                runs::message_count::<D>,
            )
            .points(10),
        )
        .test(
            Test::run(
                11,
                "old_commands_garbage_collected",
                "Servers forget what all have executed, and a server that was cut off still gets what it missed",
                runs::garbage_collection::<D>,
            )
            .points(15),
        )
}

fn unreliable_runs<D: Design + Default>(part: Part) -> Part {
    part.section("Runs in which messages are lost and servers are cut off")
        .test(
            Test::unreliable(
                12,
                "single_client_simple_operations",
                "A client gets the correct response to each command, although messages are lost and duplicated",
                runs::unreliable_operations::<D>,
            )
            .points(10),
        )
        .test(
            Test::unreliable(
                13,
                "two_sequential_clients",
                "A client sees what another has written before",
                runs::sequential_clients::<D>,
            )
            .points(10),
        )
        .test(
            Test::unreliable(
                14,
                "multiple_clients_put_get",
                "Ten clients that use separate keys get the correct responses, although messages are lost",
                runs::unreliable_many_clients::<D>,
            )
            .points(15),
        )
        .test(
            Test::unreliable(
                15,
                "multiple_clients_concurrent_appends",
                "The appends of ten clients to one key are executed once each, although messages are lost",
                runs::unreliable_appends::<D>,
            )
            .points(15),
        )
        .test(
            Test::run(
                16,
                "single_partition_and_heal",
                "When a minority is cut off while clients send commands, no client waits long, during or after the partition",
                runs::partition_and_heal::<D>,
            )
            .points(15),
        )
        .test(
            Test::run(
                17,
                "constant_repartition",
                "While five servers are repeatedly partitioned, no client waits long",
                runs::constant_repartition::<D>,
            )
            .points(20),
        )
        .test(
            Test::unreliable(
                18,
                "constant_repartition",
                "No client waits long while five servers are repeatedly partitioned, and messages are lost, duplicated and delayed",
                runs::unreliable_repartition::<D>,
            )
            .points(30),
        )
        .test(
            Test::unreliable(
                19,
                "constant_repartition_full_throughput",
                "No client waits long under partitions and lost messages, even if every client sends its next command at once",
                runs::full_throughput::<D>,
            )
            .points(30),
        )
}

fn searches<D: Design + Default>(part: Part) -> Part {
    part.section("Searches")
        .test(
            Test::search(
                20,
                "single_client_simple_operations",
                "Three commands are chosen in turn, lost messages are sent again, and other orders of the next events are safe too",
                searches::simple_operations::<D>,
            )
            .points(20)
            .credit("the first command is done", 5)
            .credit("the client is done", 3)
            .states(1_000_000),
        )
        .test(
            Test::search(
                21,
                "no_progress_in_minority",
                "Two servers of five choose nothing in a bounded search",
                searches::minority::<D>,
            )
            .points(15)
            .credit("three servers of five are enough", 3)
            .states(1_000_000),
        )
        .test(
            Test::search(
                22,
                "two_clients_sequential_appends",
                "What one majority has chosen is seen by every other majority",
                searches::sequential_appends::<D>,
            )
            .points(30)
            .credit("client1 is answered by server1 and server2", 5)
            .credit("client2 is answered by server2 and server3", 5)
            .states(1_000_000),
        )
        .test(
            Test::search(
                23,
                "multiple_leader_changes",
                "A new leader proposes the command of the highest ballot that it finds",
                leaders::changes::<D>,
            )
            .points(20)
            .credit("client2 is answered by servers 3 to 5", 4)
            .states(1_000_000),
        )
        .test(
            Test::search(
                24,
                "logs_with_holes",
                "A new leader that finds a later slot filled and an earlier one empty executes both",
                leaders::holes::<D>,
            )
            .points(10)
            .credit("server1 has the first command", 1)
            .states(1_000_000),
        )
        .test(
            Test::search(
                25,
                "random_three_servers",
                "Three servers with two clients are correct on random walks",
                searches::random_three::<D>,
            )
            .points(10)
            .credit("a client is answered", 3)
            .states(5_000_000),
        )
        .test(
            Test::search(
                26,
                "random_five_servers",
                "Five servers with two clients are correct on random walks",
                searches::random_five::<D>,
            )
            .points(10)
            .credit("a client is answered", 3)
            .states(5_000_000),
        )
        .test(
            Test::search(
                27,
                "group_of_one",
                "A single-server group has a majority",
                searches::group_of_one::<D>,
            )
            .points(10)
            .states(200_000),
        )
}

fn crashes<D: Design + Default>(part: Part) -> Part {
    part.section("Crashes and restarts, for courses that want them")
        .test(
            Test::search(
                28,
                "promises_survive_crashes",
                "A server that has promised to ignore a ballot still does so after a crash",
                crashes::promises::<D>,
            )
            .states(1_000_000),
        )
        .test(
            Test::search(
                29,
                "accepted_commands_survive_crashes",
                "A command that was chosen stays chosen when a server that accepted it crashes",
                crashes::accepted::<D>,
            )
            .states(1_000_000),
        )
        .test(Test::unreliable(
            30,
            "repeated_crashes",
            "Clients get correct results while servers repeatedly crash and restart",
            crashes::repeated::<D>,
        ))
}
