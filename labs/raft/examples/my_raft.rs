//! Your own tests: `cargo run --example my_raft`. They are not graded; `docs/own-tests.md` explains how to write more.
//! The test below needs the election of part 2 and the recovery of part 4.

use framework::testing::predicate::results_ok;
use testkit::{Failed, Part, Reached, SearchTest, Test};

fn main() -> std::process::ExitCode {
    let part = Part::new("my_raft", "raft", "My own tests");
    testkit::main(part.test(Test::search(
        1,
        "voter_crashes",
        "A server that has voted may crash",
        voter_crashes,
    )))
}

fn voter_crashes(test: &mut SearchTest) -> Result<Reached, Failed> {
    let start = test.lab(&raft::Raft, "--servers 3 --clients 1")?;
    let mut script = test.script(&start);
    // "" matches any message or timer. Give a kind, or a part of the text, to choose one.
    // If your server counts ticks until it stands for election, repeat the next line for each tick.
    script.fire("server1", "")?;
    script.deliver("server1", "server2", "")?;
    script.crash("server2")?;
    script.restart("server2")?;
    let here = script.reaches(&results_ok())?;
    test.stage("everything that can follow").bounded(10_000).from(&here)?;
    Ok(here)
}
