//! The nodes on which the stored files of all releases replay. `tests/project/stored/check` runs this program.
//!
//! The files depend on the nodes' names, behavior and serialized form, so those must not change. This file has the first release's.

mod fifth;
mod fourth;
mod seventh;
mod sixth;
mod third;

use std::process::ExitCode;
use std::time::Duration;

use framework::testing::{Lab, LabOptions, Predicate, Scenario, System};
use framework::{Address, Context, Node};
use serde::{Deserialize, Serialize};
use testkit::{Failed, Part, Reached, RunTest, SearchTest, Test};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Hello;

/// Greets its peer and counts greetings. The bug: it counts duplicates.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Greeter {
    peer: Address,
    greetings: u8,
}

impl Node for Greeter {
    type Message = Hello;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Hello, ()>) {
        ctx.send(self.peer, Hello);
    }

    fn on_message(&mut self, _: Address, _: Hello, _: &mut Context<Hello, ()>) {
        self.greetings += 1;
    }
}

fn greeted() -> Predicate {
    Predicate::holds("all are greeted", |view| view.nodes::<Greeter>().all(|(_, node)| node.greetings > 0))
}

fn at_most_once() -> Predicate {
    Predicate::holds("at most once", |view| view.nodes::<Greeter>().all(|(_, node)| node.greetings <= 1))
}

struct Greetings;

impl Lab for Greetings {
    fn name(&self) -> &'static str {
        "greetings"
    }

    fn about(&self) -> &'static str {
        "Two servers greet each other"
    }

    fn scenario(&self, _: &LabOptions) -> Result<Scenario, String> {
        let mut system = System::new();
        for (own, peer) in [(1, 2), (2, 1)] {
            let node = Greeter { peer: Address::server(peer), greetings: 0 };
            system.add(Address::server(own), node).map_err(|error| error.to_string())?;
        }
        Ok(Scenario {
            system,
            invariants: vec![at_most_once()],
            goals: vec![greeted()],
            ..Scenario::default()
        })
    }
}

fn system() -> System {
    Greetings.scenario(&LabOptions::default()).expect("the addresses differ").system
}

fn reliable(test: &mut RunTest) -> Result<(), Failed> {
    let settings = test.simulated().invariant(at_most_once());
    test.start(&system(), settings)?.run_for(Duration::from_secs(1))?;
    Ok(())
}

fn duplicates(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = search.start(&system())?;
    search.invariant(at_most_once());
    search.stage("both are greeted").goal(greeted()).from(&start)
}

/// Runs one group of assertions in the folder of a release's files.
fn assert_stored(group: &str) {
    match group {
        "explanations" => fourth::explanations::open().expect("the traces open"),
        "progress" => fourth::progress::resume().expect("the searches resume"),
        "reductions" => fifth::progress::resume(),
        "lossy" => sixth::progress::resume_lossy(),
        "foreign" => sixth::progress::resume_foreign(),
        "queues" => seventh::progress::resume(),
        _ => panic!("unknown group `{group}`"),
    }
}

fn main() -> ExitCode {
    if let [_, command, folder] = &std::env::args().collect::<Vec<_>>()[..]
        && command == "points"
    {
        let results = format::Results::read(folder.as_ref()).expect("the folder has results");
        println!("{} of {} points in {} tests", results.earned(), results.header.points, results.tests.len());
        return ExitCode::SUCCESS;
    }
    match std::env::var("COMPAT").as_deref() {
        Ok("leases") => return everyorder::main(&third::protocols::LEASES),
        Ok("retries") => return everyorder::main(&third::protocols::RETRIES),
        Ok("ledger") => return everyorder::main(&fourth::ledger::Ledger),
        Ok("suite") => return testkit::main(fourth::suite::part()),
        Ok("votes") => return everyorder::main(&fifth::votes::VOTES),
        Ok(group) => {
            assert_stored(group);
            println!("all answers are as released");
            return ExitCode::SUCCESS;
        }
        Err(_) => {}
    }
    if std::env::var_os("LAB_DRIVER").is_some() {
        return driver::lab_main(&Greetings);
    }
    testkit::main(
        Part::new("greetings", "greetings", "Greetings")
            .test(Test::run(1, "reliable", "A greeting counts once", reliable).points(1))
            .test(
                Test::search(2, "duplicates", "A duplicate does not count", duplicates).points(2).states(100),
            ),
    )
}
