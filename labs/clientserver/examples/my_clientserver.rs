//! Your own tests: `cargo run --example my_clientserver`. They are not graded; `docs/own-tests.md` explains how to write more.

use framework::testing::predicate::clients_done;
use testkit::{Failed, Part, Reached, SearchTest, Test};

fn main() -> std::process::ExitCode {
    let part = Part::new("my_clientserver", "clientserver", "My own tests");
    testkit::main(part.test(Test::search(1, "duplicate", "A duplicated request does no harm", duplicate)))
}

fn duplicate(test: &mut SearchTest) -> Result<Reached, Failed> {
    let start = test.lab(&clientserver::ClientServer, "--clients 1 --workload APPEND:k:v")?;
    let mut script = test.script(&start);
    // "" matches any message or timer. Give a kind, or a part of the text, to choose one.
    script.deliver("client1", "server1", "")?;
    script.deliver("client1", "server1", "")?;
    script.deliver("server1", "client1", "")?;
    let here = script.reaches(&clients_done())?;
    test.stage("everything that can follow").bounded(10_000).from(&here)?;
    Ok(here)
}
