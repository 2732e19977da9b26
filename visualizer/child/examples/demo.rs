//! The driver of `cargo lab demo`: finds a classic bug in Paxos, as a first look at what all this is for.

// The crate `models` takes ten CPU-seconds to compile, and this is the first command of a newcomer.
#[path = "../../../search/models/src/paxos.rs"]
#[expect(dead_code, unreachable_pub, reason = "it is a module of a library")]
mod paxos;

// For that module: a handout keeps only the dependencies that the package's own files name.
use serde as _;

fn main() -> std::process::ExitCode {
    let demo = child::Demo {
        name: "paxos demo",
        command: "cargo lab demo",
        introduction: "Paxos with 2 proposers (they want A and B), 3 acceptors and one bug: an acceptor accepts lower \
                       numbers than it promised. Searched: all orders of events in which no proposer tries twice.",
        system: paxos::buggy_system(&["A", "B"], 3, paxos::Mistake::ForgetsPromise),
        // Without the prune the states have no end: a proposer may try again and again with higher numbers.
        settings: search::Settings::default().invariant(paxos::agreement()).prune(paxos::second_try()),
        goals: vec![paxos::decided()],
        next: &["cargo lab search pingpong --clients 2 --pings 2"],
    };
    demo.main()
}
