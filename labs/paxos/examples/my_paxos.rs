//! Your own tests: `cargo run --example my_paxos`. They are not graded; `docs/own-tests.md` explains how to write more.

use framework::testing::predicate::results_ok;
use testkit::{Failed, Part, Reached, SearchTest, Test};

fn main() -> std::process::ExitCode {
    let part = Part::new("my_paxos", "paxos", "My own tests");
    testkit::main(part.test(Test::search(
        1,
        "retry",
        "A client that repeats its request does no harm",
        retry,
    )))
}

fn retry(test: &mut SearchTest) -> Result<Reached, Failed> {
    let start = test.lab(&paxos::Paxos, "--servers 3 --clients 1")?;
    let mut script = test.script(&start);
    // "" matches any message or timer. Give a kind, or a part of the text, to choose one.
    script.fire("client1", "")?;
    let here = script.reaches(&results_ok())?;
    test.stage("everything that can follow").bounded(10_000).from(&here)?;
    Ok(here)
}
