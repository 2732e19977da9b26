//! The driver of `cargo lab demo`: finds a classic bug in Paxos, as a first look at what all this is for.

// The crate `models` takes ten CPU-seconds to compile, and this is the first command of a newcomer.
#[path = "../../../search/models/src/paxos.rs"]
#[expect(dead_code, unreachable_pub, reason = "it is a module of a library")]
mod paxos;

// That module lies outside this package. A handout keeps only the dependencies that a source names.
use relocation as _;

fn main() -> std::process::ExitCode {
    let next = &["cargo lab search pingpong --clients 2 --pings 2"];
    job::Demo::of_paxos("cargo lab demo", next, paxos::demo()).main(&[paxos::promises_are_kept()])
}
